//! The arguments that commands share, and their conversion to the options of the stages.

mod limits;
mod model;
mod read;

use clap::Args;
use danso_runner::plan::options::TestOptions;

pub(crate) use self::limits::LimitArgs;
pub(crate) use self::model::{ModelArgs, without_transactions};
pub(crate) use self::read::ReadArgs;

/// The options that are about histories of operations, or that `[saga]` replaces.
pub(crate) const NOT_FOR_SAGAS: [&str; 8] =
    ["model", "params", "initial", "consistency", "rename", "order", "independent", "strict_fail"];

/// What decides a run.
#[derive(Args, Clone, Default)]
pub(crate) struct TestArgs {
    /// A target's name (see `danso list targets`) or a test file ending in .toml.
    #[arg(value_name = "TEST.toml|NAME", value_hint = clap::ValueHint::FilePath)]
    pub(crate) test: String,
    /// The operations of clients (see `danso list workloads`).
    #[arg(long, value_name = "NAME")]
    pub(crate) workload: Option<String>,
    /// Fault kinds, as in partition,kill. `auto` uses those that a correct system must tolerate,
    /// `swarm` a random half of them at random intervals, `none` none
    /// (see `danso list faults`).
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
    /// Advance all clocks whenever the run is idle, and let the whole deadline pass. With `=wait`,
    /// make the same run in true time; `=false` turns it off (see `danso help skip-idle`).
    #[arg(long, value_name = "HOW", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", value_parser = ["true", "false", "wait"], overrides_with = "skip_idle", hide_possible_values = true)]
    pub(crate) skip_idle: Option<String>,
}

impl TestArgs {
    /// The arguments that say what is tested: all but the faults, the time and the seed of one run.
    pub(crate) fn defining_arguments(&self) -> Vec<String> {
        let options = [
            ("--workload", Vec::from_iter(self.workload.clone())),
            ("--nodes", Vec::from_iter(self.nodes.map(|nodes| nodes.to_string()))),
            ("--processes", Vec::from_iter(self.processes.map(|count| count.to_string()))),
            ("--rate", Vec::from_iter(self.rate.map(|rate| rate.to_string()))),
            ("--bug", Vec::from_iter(self.bug.clone())),
            ("--set", self.settings()),
            ("--param", self.params.clone()),
            ("--consistency", Vec::from_iter(self.consistency.clone())),
            ("--network", Vec::from_iter(self.network.clone())),
            ("--ip", Vec::from_iter(self.ip.clone())),
        ];
        let mut arguments = vec![self.test.clone()];
        for (flag, values) in options {
            arguments.extend(values.into_iter().flat_map(|value| [flag.to_owned(), value]));
        }
        arguments
    }

    /// Those of `--set`, and the flag that is short for one.
    fn settings(&self) -> Vec<String> {
        let skip_idle = self.skip_idle.iter().map(|how| format!("skip-idle={how}"));
        self.set.iter().cloned().chain(skip_idle).collect()
    }

    pub(crate) fn options(&self) -> TestOptions {
        let args = self.clone();
        TestOptions {
            test: args.test,
            workload: args.workload,
            faults: args.faults,
            time: args.time,
            seed: args.seed,
            nodes: args.nodes,
            processes: args.processes,
            rate: args.rate,
            bug: args.bug,
            set: self.settings(),
            params: args.params,
            consistency: args.consistency,
            network: args.network,
            ip: args.ip,
        }
    }
}
