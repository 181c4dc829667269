//! The arguments that commands share. Meaning comes later: [`crate::spec`] and [`crate::draw`] resolve it.

mod read;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::model::ModelArgs;

pub(crate) use self::read::ReadArgs;

/// What decides a run.
#[derive(Args, Clone, Default, PartialEq)]
pub(crate) struct TestArgs {
    /// A target's name (see `danso list targets`) or a test file ending in .toml.
    #[arg(value_name = "TEST.toml|NAME")]
    pub(crate) test: String,
    /// The operations of clients (see `danso list workloads`).
    #[arg(long, value_name = "NAME")]
    pub(crate) workload: Option<String>,
    /// Fault kinds, as in partition,kill. `auto` uses all that this machine supports, `swarm` a
    /// random half of them at random intervals, `none` none (see `danso list faults`).
    #[arg(long, value_name = "KINDS")]
    pub(crate) faults: Option<String>,
    /// Duration of the load, as in 30s or 2m.
    #[arg(long, value_name = "TIME")]
    pub(crate) time: Option<String>,
    /// Seed of all random choices. Default: a random one, which is printed.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Cluster size.
    #[arg(long, value_name = "N")]
    pub(crate) nodes: Option<u16>,
    /// Number of concurrent clients.
    #[arg(long, value_name = "N")]
    pub(crate) processes: Option<u32>,
    /// Operations per second of all clients together. Default: unlimited.
    #[arg(long, value_name = "N")]
    pub(crate) rate: Option<u32>,
    /// A planted bug of the target (see `danso list TARGET`); `none` disables the one of a test file.
    #[arg(long, value_name = "NAME")]
    pub(crate) bug: Option<String>,
    /// Any other setting, as in params.keys=4, options.heartbeat-ms=50, load.timeout=500ms, or
    /// target.env.MODE=fast for a target described in a file.
    #[arg(long, value_name = "PATH=VALUE")]
    pub(crate) set: Vec<String>,
    /// A parameter of the workload: `--param keys=4` is short for `--set params.keys=4`.
    #[arg(long = "param", value_name = "NAME=VALUE")]
    pub(crate) params: Vec<String>,
    /// The isolation level that transactions must have, or the consistency level of other operations:
    /// short for `--param consistency=LEVEL`.
    #[arg(long, visible_alias = "consistency-models", value_name = "LEVEL")]
    pub(crate) consistency: Option<String>,
    /// Network backend: auto, switch, nft, proxy or none.
    #[arg(long, value_name = "BACKEND")]
    pub(crate) network: Option<String>,
    /// Address family of the nodes: v4 or v6.
    #[arg(long, value_name = "VERSION")]
    pub(crate) ip: Option<String>,
}

#[derive(Args, Clone, Default)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    pub(crate) test: TestArgs,
    /// Folder for run folders.
    #[arg(long, value_name = "DIR", default_value = "danso-runs")]
    pub(crate) out: PathBuf,
    /// Capture the packets of each node in nodes/*.pcap.
    #[arg(long)]
    pub(crate) pcap: bool,
    /// Record the sender, receiver, size and fate of messages in traffic.jsonl.
    #[arg(long)]
    pub(crate) traffic: bool,
    /// Check during the run and end the load at the first violation. The complete history is
    /// checked again after the run.
    #[arg(long)]
    pub(crate) check_live: bool,
    /// Delete the data folders of the nodes after a valid run. History, logs and report stay.
    #[arg(long)]
    pub(crate) discard_data: bool,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

/// How much checking may cost.
#[derive(Args, Clone)]
pub(crate) struct LimitArgs {
    /// Time limit for reading and checking a history and writing its certificate; beyond it the
    /// verdict is unknown.
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) timeout: String,
    /// Memory limit for reading a history, and for checking it; beyond it the verdict is unknown.
    #[arg(long, value_name = "SIZE", default_value = "4GiB")]
    pub(crate) memory: String,
    /// Threads for checking. Default: one per processor.
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
}

impl Default for LimitArgs {
    fn default() -> Self {
        LimitArgs { timeout: "60s".to_owned(), memory: "4GiB".to_owned(), threads: None }
    }
}

#[derive(Args, Clone)]
pub(crate) struct CheckArgs {
    /// Histories in any known format, run folders, or store folders of Jepsen or Maelstrom; `-` is
    /// standard input.
    #[arg(required = true, value_name = "HISTORY|RUN")]
    pub(crate) histories: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) select: ModelArgs,
    #[command(flatten)]
    pub(crate) read: ReadArgs,
    /// The algorithm. `auto` uses a polynomial procedure if one applies, otherwise the search.
    #[arg(long, value_enum, default_value = "auto")]
    pub(crate) algorithm: AlgorithmArg,
    /// Print results as JSON.
    #[arg(long)]
    pub(crate) json: bool,
    /// Write an HTML report to this file (one history only).
    #[arg(long, value_name = "FILE.html")]
    pub(crate) report: Option<PathBuf>,
    /// Write a proof of the verdict for `danso verify` to this file (one history only). A valid
    /// history without a proof counts as unknown.
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
    #[command(flatten)]
    pub(crate) elle: ElleArgs,
}

/// Options of elle-cli without an equivalent, so that its command lines work.
#[derive(Args, Clone, Default)]
pub(crate) struct ElleArgs {
    #[arg(long, hide = true)]
    cycle_search_timeout: Option<String>,
    #[arg(long, hide = true)]
    directory: Option<String>,
    #[arg(long, hide = true)]
    plot_format: Option<String>,
    #[arg(long, hide = true)]
    plot_timeout: Option<String>,
    #[arg(long, hide = true)]
    max_plot_bytes: Option<String>,
    #[arg(long, hide = true)]
    verbose: bool,
}

impl ElleArgs {
    /// A note for each option that was given.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let given = |option: &Option<String>| option.is_some();
        let all = [
            (
                "cycle-search-timeout",
                given(&self.cycle_search_timeout),
                "--timeout limits checking",
            ),
            ("directory", given(&self.directory), "--report FILE.html writes a report"),
            ("plot-format", given(&self.plot_format), "reports contain SVG"),
            ("plot-timeout", given(&self.plot_timeout), "reports contain all figures"),
            ("max-plot-bytes", given(&self.max_plot_bytes), "reports contain all figures"),
            ("verbose", self.verbose, "--json prints everything"),
        ];
        let given = all.into_iter().filter(|(_, given, _)| *given);
        given.map(|(name, _, instead)| format!("--{name} has no effect; {instead}"))
    }
}

impl CheckArgs {
    /// The same with all files as one history, if they are to be merged.
    pub(crate) fn merged(&self) -> CheckArgs {
        let mut args = self.clone();
        if args.read.merge && !args.histories.is_empty() {
            args.read.more = args.histories.split_off(1);
        }
        args
    }
}

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// A file written by `danso check --certificate`.
    #[arg(value_name = "CERTIFICATE")]
    pub(crate) certificate: PathBuf,
    /// The history or run folder that it proves; `-` reads standard input.
    #[arg(value_name = "HISTORY|RUN")]
    pub(crate) history: PathBuf,
    /// More files of the same history, with --merge.
    #[arg(value_name = "HISTORY")]
    pub(crate) more: Vec<PathBuf>,
    /// Require this model. Default: the one named in the certificate.
    #[arg(long, value_name = "NAME")]
    pub(crate) model: Option<String>,
    /// Require this initial value. Default: the one named in the certificate.
    #[arg(long, value_name = "VALUE")]
    pub(crate) initial: Option<String>,
    #[command(flatten)]
    pub(crate) read: ReadArgs,
}

#[derive(Args)]
pub(crate) struct ReportArgs {
    /// The run folder.
    #[arg(value_name = "RUN")]
    pub(crate) run: PathBuf,
}

#[derive(Args)]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    pub(crate) test: TestArgs,
    /// Print the stored form, plan.json.
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Args)]
pub(crate) struct DoctorArgs {
    /// Remove everything that killed runs have left behind.
    #[arg(long)]
    pub(crate) clean: bool,
    /// Folder with run folders.
    #[arg(long, value_name = "DIR", default_value = "danso-runs")]
    pub(crate) out: PathBuf,
}

#[derive(Args)]
pub(crate) struct BenchArgs {
    /// Duration of each measurement.
    #[arg(long, value_name = "TIME", default_value = "10s")]
    pub(crate) time: String,
}

/// How to decide linearizability.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum AlgorithmArg {
    /// A polynomial procedure if one applies, otherwise the search.
    Auto,
    /// The search.
    Search,
    /// A polynomial procedure; unknown if none applies.
    Polynomial,
    /// Both; unknown if they disagree.
    Both,
}

/// What `new` writes.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Made {
    /// A test file for your own system.
    Target,
    /// A workload and its model, in Rust.
    Workload,
}
