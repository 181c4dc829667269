//! `danso run`: start a cluster, run clients, inject faults, heal, check, report.

use std::path::PathBuf;

use clap::Args;
use danso_engine::record::run_dir::RunDir;
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_record::explanation::Explanation;
use danso_record::notes::FailedRehearsal;
use danso_runner::common::error::usage;
use danso_runner::common::observer::Observer;
use danso_runner::common::shell;
use danso_runner::plan::headline;
use danso_runner::plan::parts::Parts;
use danso_runner::plan::spec::is_test_file;
use danso_runner::run::junit;
use danso_runner::run::launch::{FinishedRun, Launch};
use danso_runner::run::live_check::LiveCheck;
use danso_sandbox::network::{self, Ability, Choice};
use danso_vocab::point::PointTable;
use danso_vocab::{NodeId, Plan, Verdict};

use crate::commands::args::{LimitArgs, TestArgs};
use crate::commands::exit::Exit;
use crate::commands::{command_line, plan, signals};
use crate::terminal::{Terminal, github, json, points, say, summary};

#[derive(Args, Clone, Default)]
pub(crate) struct RunArgs {
    #[command(flatten, next_help_heading = "The test")]
    pub(crate) test: TestArgs,
    /// Folder for run folders.
    #[arg(
        help_heading = "Recording and output",
        long,
        value_name = "DIR",
        default_value = "danso-runs"
    )]
    pub(crate) out: PathBuf,
    /// Capture the packets of each node in nodes/*.pcap.
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) pcap: bool,
    /// Record the sender, receiver, size and fate of messages in traffic.jsonl.
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) traffic: bool,
    /// List the file operations and writes to peers at which faults can begin.
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) points: bool,
    /// Check during the run and end the load at the first violation. The complete history is
    /// checked again after the run.
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) check_live: bool,
    /// Delete the data folders of the nodes after a valid run. History, logs and report stay.
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) discard_data: bool,
    /// Print results as JSON; all other output goes to stderr (see `danso help json`).
    #[arg(help_heading = "Recording and output", long)]
    pub(crate) json: bool,
    #[command(flatten, next_help_heading = "Limits of the checker")]
    pub(crate) limits: LimitArgs,
}

/// Runs a test.
pub(crate) fn run(args: &RunArgs) -> anyhow::Result<Exit> {
    let budget = args.limits.budget()?;
    let (mut plan, places) = plan::requested(&args.test.options())?;
    if args.points {
        plan.records_points = true;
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
    let test_file =
        is_test_file(&args.test.test).then(|| std::path::absolute(&args.test.test)).transpose()?;
    let mut ended = Launch {
        plan: &plan,
        parts: &parts,
        exe: &std::env::current_exe()?,
        out: &args.out,
        budget: &budget,
        pcap: args.pcap,
        traffic: args.traffic,
        live_check,
        places,
        test_file: test_file.map(|file| file.to_string_lossy().into_owned()),
        interrupt,
        reproduce: reproduce(&plan),
        observer: &Terminal,
    }
    .run(&prepared)?;
    if let Some(table) = PointTable::from_history(&ended.loaded.history).filter(|_| args.points) {
        points::print(&table);
        points::print_serving_processes(&ended.loaded.history);
    }
    let complete = ended.ensure_complete();
    let last =
        [("report", ended.run_dir.report().display().to_string()), ("next", next(args, &ended))];
    summary::print(&ended.loaded, &ended.judgement, if complete.is_ok() { &last } else { &[] });
    complete?;
    if args.discard_data && ended.judgement.verdict == Verdict::Valid {
        discard_data(&ended.run_dir, &plan);
    }
    let mut suite = junit::from_run(&plan, &ended.loaded, &ended.judgement);
    suite.file = Some(args.test.test.clone()).filter(|file| is_test_file(file));
    github::report(&suite)?;
    if args.json {
        json::print_stored(&danso_record::results::write(&ended.judgement), ended.run_dir.root())?;
    }
    Ok(Exit::from_verdict(ended.judgement.verdict))
}

/// The command that finds out more, with its purpose; empty if there is none.
fn next(args: &RunArgs, ended: &FinishedRun) -> String {
    let test = &args.test.test;
    let run = shell::quote([&*args.out.join("latest").to_string_lossy()]);
    let pairs = ended.loaded.plan.as_ref().and_then(danso_judge::plan::pairs::list);
    match (ended.judgement.verdict, ended.judgement.explanations.first()) {
        (Verdict::Valid, _) if pairs.is_some() => String::new(),
        (_, Some(Explanation { pair: Some(_), .. }))
            if pairs.is_some_and(|it| it.pairs.len() > 1) =>
        {
            format!("danso shrink --schedule {run}  # a test of each pair")
        }
        (Verdict::Valid, _) if !test.ends_with(".json") => {
            let hunt = [vec!["hunt".to_owned()], args.test.defining_arguments()].concat();
            format!("{}  # tries other faults", shell::danso(&hunt))
        }
        (_, Some(Explanation { next: Some(next), .. })) => {
            format!("{next} {run}  # which faults it needs")
        }
        _ if FailedRehearsal::from_history(&ended.loaded.history)
            .is_some_and(|it| it.failing.is_some()) =>
        {
            "danso help clients".to_owned()
        }
        (Verdict::Invalid, Some(first)) => shell::quote(["danso", "help", &first.name]),
        (Verdict::Unknown, None) => "danso help unknown".to_owned(),
        _ => String::new(),
    }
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

/// The command that reproduces the run.
fn reproduce(plan: &Plan) -> String {
    let args = command_line();
    // A plan has its own seed. The words after `--` are arguments of a node's program.
    let is_plan = args.iter().take_while(|arg| *arg != "--").any(|arg| arg.ends_with(".json"));
    if is_plan { shell::danso(&args) } else { shell::danso_with_seed(&args, plan.seed) }
}
