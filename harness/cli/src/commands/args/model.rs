//! The arguments that select a checker.

use clap::{Arg, Args};
use danso_runner::check::model::ModelOptions;
use danso_vocab::Value;

/// The options that select a checker.
#[derive(Args, Clone, Default)]
pub(crate) struct ModelArgs {
    /// The model or checker (see `danso list models`), a Python file with a class, or a command (see
    /// `danso help models`). Run folders contain theirs.
    #[arg(long, value_name = "NAME|FILE.py|COMMAND")]
    pub(crate) model: Option<String>,
    /// A parameter of the model, as in `--param lease=10ms` (see `danso list MODEL`). May be
    /// repeated.
    #[arg(long = "param", value_name = "NAME=VALUE")]
    pub(crate) params: Vec<String>,
    /// Initial value of the object, as JSON. Default: nil, or the convention of the format or
    /// model, which a note then reports.
    #[arg(long, value_name = "VALUE")]
    pub(crate) initial: Option<String>,
    #[command(flatten)]
    isolation: IsolationArgs,
}

/// Short forms of parameters that models of transactions have, with the names of elle-cli.
#[derive(Args, Clone, Default)]
pub(crate) struct IsolationArgs {
    /// Levels that the history must satisfy: isolation levels of transactions, as in
    /// snapshot-isolation (default: strict-serializable), or consistency levels of other objects, as in
    /// causal. `all` reports which levels hold (see `danso help isolation` and `danso help consistency`).
    #[arg(long, visible_alias = "consistency-models", value_name = "LEVELS", help_heading = TRANSACTIONS)]
    consistency: Option<String>,
    /// Further anomalies that the history must not have, as in G-single,G1c.
    #[arg(long, value_name = "NAMES", help_heading = TRANSACTIONS)]
    anomalies: Option<String>,
    /// Each register is linearizable: its versions follow real time.
    #[arg(long, help_heading = TRANSACTIONS)]
    linearizable_keys: bool,
    /// Each register is sequentially consistent: its versions follow the order of each process.
    #[arg(long, help_heading = TRANSACTIONS)]
    sequential_keys: bool,
    /// Writes follow reads: a transaction that reads a register and writes it installs a later
    /// version.
    #[arg(long, help_heading = TRANSACTIONS)]
    wfr_keys: bool,
}

/// The heading of these options in `--help`.
const TRANSACTIONS: &str = "Transactions";

/// Hides the options for transactions from the help of a command that rejects transactions.
pub(crate) fn without_transactions(arg: Arg) -> Arg {
    if arg.get_help_heading() == Some(TRANSACTIONS) { arg.hide(true) } else { arg }
}

impl IsolationArgs {
    /// The flags that were given, as parameters.
    fn params(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let text = |text: &Option<String>| text.as_deref().map(Value::from);
        let flag = |given: bool| given.then_some(Value::Bool(true));
        let all = [
            ("consistency", text(&self.consistency)),
            ("anomalies", text(&self.anomalies)),
            ("linearizable-keys", flag(self.linearizable_keys)),
            ("sequential-keys", flag(self.sequential_keys)),
            ("wfr-keys", flag(self.wfr_keys)),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }
}

impl ModelArgs {
    pub(crate) fn options(&self) -> ModelOptions {
        let ModelArgs { model, params, initial, isolation } = self.clone();
        ModelOptions { model, params, initial, flags: isolation.params().collect() }
    }
}
