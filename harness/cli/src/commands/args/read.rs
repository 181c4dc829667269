//! The arguments that say how to read a history.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use danso_import::history::{FieldRole, FileFormat, Order, ReadOptions, TimeUnit};
use danso_runner::check::load::LoadOptions;

/// How to read histories that danso did not record.
#[derive(Args, Clone, Default)]
pub(crate) struct ReadArgs {
    /// The format: jsonl, edn, txt, log, kv, json, records, csv or plume. Default: detected.
    /// gzip and zstd files are always decompressed.
    #[arg(long, value_name = "FORMAT")]
    pub(crate) format: Option<FileFormat>,
    /// Repair an ill-formed history where that is safe, and report the repairs.
    #[arg(long)]
    pub(crate) lenient: bool,
    /// Values are [key value] pairs, one object per key. Default: detected from the operations;
    /// --independent=false disables this.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) independent: Option<bool>,
    /// Treat a compare-and-set that failed because of a mismatch as an observation of another
    /// value. Only valid if the system guarantees this. By default it constrains nothing.
    #[arg(long)]
    pub(crate) strict_fail: bool,
    /// What determines the order of events: the lines of the file, or their timestamps. Without it,
    /// the lines, unless they contradict the timestamps. `process`: there is no common clock, only
    /// the order within each process is known.
    #[arg(long, value_name = "lines|time|process", hide_possible_values = true)]
    pub(crate) order: Option<OrderArg>,
    /// The unit of timestamps: s, ms, us or ns. Without it, the unit is detected.
    #[arg(long, value_name = "UNIT")]
    pub(crate) time_unit: Option<TimeUnit>,
    /// Treat operation FROM as TO, as in `--as publish=enqueue`. May be repeated.
    #[arg(long = "as", value_name = "FROM=TO", value_parser = renaming)]
    pub(crate) rename: Vec<(String, String)>,
    /// Say what a field or column means, as in `--field received=result`. May be repeated.
    ///
    /// NAME is a bare name or a path such as Output.Value. ROLE is process, f, key, value, old, new,
    /// result, found, input, output, start, end, latency, status, ok, error, node, operations or
    /// ignore; in events also type, time or index. NAME:VALUE=OUTCOME gives one value of a field the
    /// outcome ok, fail, info or missing, as in `--field timed_out:true=info` or
    /// `--field applied:false=fail`.
    ///
    /// With --saga, ROLE is saga, step, at, outcome, id, amount, object or ignore, and a value can
    /// mean done, refused, undo or compensated, as in `--field status:OK=done`.
    #[arg(long = "field", value_name = "NAME=ROLE")]
    pub(crate) fields: Vec<FieldRole>,
    /// Read several files as one history ordered by time, for example one file per client. A
    /// folder stands for all histories in it.
    #[arg(long)]
    pub(crate) merge: bool,
}

/// The argument of `--order`.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum OrderArg {
    Lines,
    Time,
    Process,
}

impl ReadArgs {
    /// The options for loading a history; `more` are its files after the first one.
    pub(crate) fn options(&self, more: &[PathBuf]) -> LoadOptions {
        let mut options = ReadOptions::default();
        options.format = self.format;
        options.lenient = self.lenient;
        options.independent = self.independent;
        options.order = match self.order {
            Some(OrderArg::Lines) => Some(Order::Lines),
            Some(OrderArg::Time) => Some(Order::Time),
            Some(OrderArg::Process) | None => None,
        };
        options.process_order = self.order == Some(OrderArg::Process);
        options.time_unit = self.time_unit;
        options.rename = self.rename.clone();
        options.fields = self.fields.clone();
        LoadOptions {
            read: options,
            strict_fail: self.strict_fail,
            merge: self.merge,
            more: more.to_owned(),
        }
    }
}

/// Parses the argument of `--as`.
fn renaming(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((from, to)) if !from.is_empty() && !to.is_empty() => Ok((from.into(), to.into())),
        _ => Err("expected FROM=TO, as in publish=enqueue".to_owned()),
    }
}
