//! The flags of `maelstrom test`, all of them, and what danso adds.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use danso_vocab::time::parse_duration;

/// The flags of `maelstrom test`. Of one given twice the last counts, as there.
#[derive(Args)]
#[command(args_override_self = true)]
pub(crate) struct MaelstromArgs {
    /// The workload: echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, kafka,
    /// txn-list-append, txn-rw-register.
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv")]
    pub(super) workload: String,
    /// The program to run as a node.
    #[arg(long, value_name = "FILE")]
    pub(super) bin: PathBuf,
    /// Its arguments; those that begin with a hyphen after `--`.
    #[arg(value_name = "ARGS")]
    pub(super) args: Vec<String>,
    /// Cluster size. Nodes are called n0, n1, … then; without it there are five, n1 to n5.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(super) node_count: Option<u16>,
    /// The nodes' names, separated by commas.
    #[arg(long, value_name = "NAMES")]
    pub(super) nodes: Option<String>,
    /// The name of a node. May be repeated.
    #[arg(short, long, value_name = "NAME")]
    pub(super) node: Vec<String>,
    /// A file of nodes' names, one per line.
    #[arg(long, value_name = "FILE")]
    pub(super) nodes_file: Option<PathBuf>,
    /// Concurrent clients; 2n means two per node.
    #[arg(long, value_name = "N", default_value = "1n")]
    pub(super) concurrency: String,
    /// Duration of the load in seconds, or with a unit.
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    #[arg(value_parser = |text: &str| whole(text, Duration::from_secs(1), 1))]
    pub(super) time_limit: u32,
    /// Operations per second of all clients together.
    #[arg(long, value_name = "N", default_value_t = 5.0, value_parser = from_zero)]
    pub(super) rate: f64,
    /// The mean latency of messages between nodes, in milliseconds or with a unit.
    #[arg(long, value_name = "MS", default_value_t = 0)]
    #[arg(value_parser = |text: &str| whole(text, Duration::from_millis(1), 0))]
    pub(super) latency: u32,
    /// The distribution of latencies: constant, uniform (up to twice the mean) or exponential
    /// (approximated by a Pareto distribution).
    #[arg(long, value_name = "WORD", default_value = "constant")]
    #[arg(value_parser = ["constant", "uniform", "exponential"])]
    pub(super) latency_dist: String,
    /// Kinds of faults, as in partition,kill.
    #[arg(long, value_name = "KINDS")]
    pub(super) nemesis: Option<String>,
    /// Seconds from the start of a fault to its end, and from there to the next. Without it: 10,
    /// or a quarter of the time limit if that is less.
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub(super) nemesis_interval: Option<f64>,
    /// Which nodes are neighbours: grid, line, total, tree, tree3 or tree4.
    #[arg(long, value_name = "SHAPE", default_value = "grid")]
    pub(super) topology: String,
    /// The share of operations that must succeed: total, or a number from 0 to 1.
    #[arg(long, value_name = "SHARE")]
    pub(super) availability: Option<String>,
    /// How many times to run the test. It ends at the first run that is not valid.
    #[arg(long, value_name = "N", default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) test_count: u32,
    /// Keys in use at once, in transactions and kafka.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) key_count: Option<u32>,
    /// The most operations of a transaction.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) max_txn_length: Option<u32>,
    /// Writes to a key before another replaces it, in transactions.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) max_writes_per_key: Option<u32>,
    /// Record traffic between nodes in traffic.jsonl of the run folder.
    #[arg(long)]
    pub(super) log_net_send: bool,
    /// Another name for --log-net-send.
    #[arg(long)]
    pub(super) log_net_recv: bool,
    /// Seed of all random choices. Default: a random one, which is printed.
    #[arg(long, value_name = "N")]
    pub(super) seed: Option<u64>,
    /// Isolation levels that transactions must satisfy. Default: strict-serializable.
    #[arg(long, value_name = "MODELS")]
    pub(super) consistency_models: Option<String>,
    /// Network backend: auto, switch, nft, proxy or none.
    #[arg(long, value_name = "BACKEND")]
    pub(super) network: Option<String>,
    /// Folder for the test file and run folders.
    #[arg(long, value_name = "DIR", default_value = "danso-runs")]
    pub(super) out: PathBuf,
    #[command(flatten)]
    pub(super) ignored: IgnoredArgs,
}

/// Flags that are accepted, so that command lines for Maelstrom work, and change nothing.
#[derive(Args)]
#[command(next_help_heading = "Accepted, without effect")]
pub(crate) struct IgnoredArgs {
    /// Standard error of nodes is always recorded, in nodes/*/stderr.log of the run folder.
    #[arg(long)]
    log_stderr: bool,
    /// Nodes run on this machine.
    #[arg(long, value_name = "NAME")]
    username: Option<String>,
    /// Nodes run on this machine.
    #[arg(long, value_name = "WORD")]
    password: Option<String>,
    /// Nodes run on this machine.
    #[arg(long)]
    strict_host_key_checking: bool,
    /// Nodes run on this machine.
    #[arg(long)]
    no_ssh: bool,
    /// Nodes run on this machine.
    #[arg(long, value_name = "FILE")]
    ssh_private_key: Option<PathBuf>,
    /// Nodes end with the run.
    #[arg(long)]
    leave_db_running: bool,
    /// History and results are JSON in any case.
    #[arg(long)]
    logging_json: bool,
}

impl IgnoredArgs {
    /// A note for each flag that was given.
    pub(super) fn notices(&self) -> Vec<String> {
        let here = "nodes run on this machine";
        let flags = [
            (
                self.log_stderr,
                "--log-stderr",
                "standard error is always recorded, in nodes/*/stderr.log of the run folder",
            ),
            (self.username.is_some(), "--username", here),
            (self.password.is_some(), "--password", here),
            (self.strict_host_key_checking, "--strict-host-key-checking", here),
            (self.no_ssh, "--no-ssh", here),
            (self.ssh_private_key.is_some(), "--ssh-private-key", here),
            (self.leave_db_running, "--leave-db-running", "nodes end with the run"),
            (self.logging_json, "--logging-json", "history and results are JSON in any case"),
        ];
        let given = flags.into_iter().filter(|(given, ..)| *given);
        given.map(|(_, flag, why)| format!("{flag} has no effect: {why}")).collect()
    }
}

/// A number of `unit`, at least `min`; or a duration that is one.
fn whole(text: &str, unit: Duration, min: u32) -> Result<u32, String> {
    let nanos = parse_duration(text).ok().map(|time| time.as_nanos());
    let count = match nanos.filter(|nanos| nanos.is_multiple_of(unit.as_nanos())) {
        Some(nanos) => u32::try_from(nanos / unit.as_nanos()).ok(),
        None => text.parse().ok(),
    };
    let wrong = || format!("expected an integer from {min}, or a duration in steps of {unit:?}");
    count.filter(|count| *count >= min).ok_or_else(wrong)
}

/// A number of seconds, or a duration.
fn seconds(text: &str) -> Result<f64, String> {
    from_zero(text).or_else(|_| parse_duration(text).map(|time| time.as_secs_f64()))
}

/// A number that is not negative.
fn from_zero(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite() && *number >= 0.0);
    number.ok_or_else(|| "expected a number from 0".to_owned())
}
