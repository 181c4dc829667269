//! `danso run`: start a cluster, run clients, inject faults, heal, check, report.

use std::path::{Path, PathBuf};

use clap::Args;
use danso_engine::record::run_dir::RunDir;
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_sandbox::network::{self, Ability, Choice};
use danso_vocab::point::{self, PointTable};
use danso_vocab::{NodeId, Plan, Verdict, codec};

use crate::commands::args::{LimitArgs, TestArgs};
use crate::commands::exit::Exit;
use crate::commands::{command_line, signals};
use crate::common::error::usage;
use crate::common::observer::Observer;
use crate::common::shell;
use crate::plan::options::TestOptions;
use crate::plan::parts::Parts;
use crate::plan::spec::{Spec, is_test_file};
use crate::plan::{headline, planner};
use crate::run::junit;
use crate::run::launch::Launch;
use crate::run::live_check::LiveCheck;
use crate::terminal::{Terminal, github, json, points, say, summary};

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
    /// List the file operations and writes to peers at which faults can begin.
    #[arg(long)]
    pub(crate) points: bool,
    /// Check during the run and end the load at the first violation. The complete history is
    /// checked again after the run.
    #[arg(long)]
    pub(crate) check_live: bool,
    /// Delete the data folders of the nodes after a valid run. History, logs and report stay.
    #[arg(long)]
    pub(crate) discard_data: bool,
    /// Print results as JSON; all other output goes to stderr (see `danso help json`).
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

/// Runs a test.
pub(crate) fn run(args: &RunArgs) -> anyhow::Result<Exit> {
    let budget = args.limits.budget()?;
    let mut plan = plan(&args.test.options())?;
    if args.points {
        point::record(&mut plan);
    }
    let parts = Parts::new(&plan)?;
    say!("{}", headline(&plan));
    parts.target.fits().map_err(usage)?;
    for reason in &plan.left_out {
        say!("left out: {reason}");
    }
    // Before any thread is started: a rootless network moves this process into a namespace.
    let choice: Choice = plan.network.parse().map_err(usage)?;
    if parts.target.has_images() {
        danso_sandbox::container::ids::enter().map_err(usage)?;
    }
    let prepared = network::prepare(choice).map_err(usage)?;
    if args.points {
        let capabilities = Capabilities::for_target(prepared.backend, &parts.target);
        capabilities.have(Need::Points).map_err(|why| usage(format!("--points: {why}")))?;
        if let Err(why) = capabilities.have(Need::Link(Ability::Calls))
            && plan.target.nodes() > 1
        {
            Terminal.message(&format!("left out: calls between services: {why}"));
        }
    }
    let live_check = args.check_live.then(|| LiveCheck::from_parts(&parts, &budget)).transpose()?;
    let interrupt = signals::listen()?;
    let mut ended = Launch {
        plan: &plan,
        parts: &parts,
        exe: &std::env::current_exe()?,
        out: &args.out,
        budget: &budget,
        pcap: args.pcap,
        traffic: args.traffic,
        live_check,
        interrupt,
        reproduce: reproduce(&plan),
        observer: &Terminal,
    }
    .run(&prepared)?;
    if let Some(table) = PointTable::from_history(&ended.loaded.history).filter(|_| args.points) {
        points::print(&table);
        points::print_serving_processes(&ended.loaded.history);
    }
    summary::print(&ended.loaded, &ended.results);
    ended.ensure_complete()?;
    say!("report      {}", ended.run_dir.report().display());
    if args.discard_data && ended.results.verdict == Verdict::Valid {
        discard_data(&ended.run_dir, &plan);
    }
    let mut suite = junit::from_run(&plan, &ended.loaded, &ended.results);
    suite.file = Some(args.test.test.clone()).filter(|file| is_test_file(file));
    github::report(&suite)?;
    if args.json {
        json::print_stored(&codec::results::write(&ended.results), ended.run_dir.root())?;
    }
    Ok(Exit::from_verdict(ended.results.verdict))
}

/// Deletes the data folders of the nodes. A folder that stays does not change the verdict.
fn discard_data(run_dir: &RunDir, plan: &Plan) {
    for folder in NodeId::all(plan.target.nodes()).into_iter().map(|node| run_dir.data(node)) {
        match std::fs::remove_dir_all(&folder) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                say!("note: --discard-data: {}: {error}; remove it by hand", folder.display());
            }
            _ => {}
        }
    }
}

/// The requested plan: drawn, or read from a plan.json.
fn plan(args: &TestOptions) -> anyhow::Result<Plan> {
    if Path::new(&args.test).extension().is_some_and(|e| e.eq_ignore_ascii_case("json")) {
        let only_file = TestOptions { test: args.test.clone(), ..TestOptions::default() };
        if *args != only_file {
            return Err(usage("a plan.json is complete: it takes no further settings"));
        }
        let bytes = std::fs::read(&args.test).map_err(|e| usage(format!("{}: {e}", args.test)))?;
        return codec::plan::read(&bytes).map_err(|e| usage(format!("{}: {e}", args.test)));
    }
    let spec = Spec::from_options(args)?;
    let seed = planner::seed_or_random(spec.seed)?;
    planner::draw(&spec, seed)
}

/// The command that reproduces the run.
fn reproduce(plan: &Plan) -> String {
    let args = command_line();
    // A plan has its own seed. The words after `--` are arguments of a node's program.
    let is_plan = args.iter().take_while(|arg| *arg != "--").any(|arg| arg.ends_with(".json"));
    if is_plan { shell::danso(&args) } else { shell::danso_with_seed(&args, plan.seed) }
}
