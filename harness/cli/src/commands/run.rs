//! `danso run`: start a cluster, run clients, inject faults, heal, check, report.

use std::path::Path;

use danso_engine::network::{self, Choice, NetworkError};
use danso_engine::progress::Interrupt;
use danso_engine::site::Site;
use danso_vocab::{NodeId, Plan, Verdict, codec};

use crate::args::{RunArgs, TestArgs};
use crate::check::Budget;
use crate::exit::{Exit, usage};
use crate::launch::Launch;
use crate::parts::Parts;
use crate::spec::{Spec, is_test_file};
use crate::suite::single;
use crate::terminal::say;
use crate::{display, draw, github, signals};

/// Runs a test.
pub(crate) fn run(args: &RunArgs) -> anyhow::Result<Exit> {
    let budget = Budget::from_args(&args.limits)?;
    let plan = plan(&args.test)?;
    let parts = Parts::new(&plan)?;
    say!("{}", display::headline(&plan));
    parts.target.fits().map_err(usage)?;
    for reason in &plan.left_out {
        say!("left out: {reason}");
    }
    // Before any thread is started: a rootless network moves this process into a namespace.
    let choice: Choice = plan.network.parse().map_err(|e: NetworkError| usage(e.to_string()))?;
    let prepared = network::prepare(choice).map_err(|e| usage(e.to_string()))?;
    let watch = args.check_live.then(|| parts.watch(&budget)).transpose()?;
    let interrupt = Interrupt::default();
    signals::listen_for_signals(&interrupt)?;
    let mut ended = Launch {
        plan: &plan,
        parts: &parts,
        exe: &std::env::current_exe()?,
        out: &args.out,
        budget: &budget,
        pcap: args.pcap,
        traffic: args.traffic,
        watch,
        interrupt,
        reproduce: reproduce(&plan),
        shown: true,
    }
    .run(&prepared)?;
    display::print_summary(&ended.loaded, &ended.results);
    ended.whole()?;
    say!("report      {}", ended.site.report().display());
    if args.discard_data && ended.results.verdict == Verdict::Valid {
        discard_data(&ended.site, &plan);
    }
    let mut suite = single::of_run(&plan, &ended.loaded, &ended.results);
    suite.file = Some(args.test.test.clone()).filter(|file| is_test_file(file));
    github::tell(&suite)?;
    Ok(Exit::from_verdict(ended.results.verdict))
}

/// Deletes the data folders of the nodes. A folder that stays does not change the verdict.
fn discard_data(site: &Site, plan: &Plan) {
    for folder in NodeId::all(plan.target.nodes()).into_iter().map(|node| site.data(node)) {
        match std::fs::remove_dir_all(&folder) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                say!("note: --discard-data: {}: {error}; remove it by hand", folder.display());
            }
            _ => {}
        }
    }
}

/// The requested plan: drawn, or read from a plan.json.
fn plan(args: &TestArgs) -> anyhow::Result<Plan> {
    if Path::new(&args.test).extension().is_some_and(|e| e.eq_ignore_ascii_case("json")) {
        let only_file = TestArgs { test: args.test.clone(), ..TestArgs::default() };
        if *args != only_file {
            return Err(usage("a plan.json is complete: it takes no further settings"));
        }
        let bytes = std::fs::read(&args.test).map_err(|e| usage(format!("{}: {e}", args.test)))?;
        return codec::plan::read(&bytes).map_err(|e| usage(format!("{}: {e}", args.test)));
    }
    let spec = Spec::from_args(args)?;
    let seed = match spec.seed {
        Some(seed) => seed,
        None => draw::fresh_seed()?,
    };
    draw::draw(&spec, seed)
}

/// The command that reproduces the run.
fn reproduce(plan: &Plan) -> String {
    let mut words: Vec<String> = std::env::args().skip(1).collect();
    // The words after `--` are arguments of a node's program.
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let flags = &words[..end];
    let is_plan = flags.iter().any(|w| w.ends_with(".json"));
    if !is_plan && !flags.iter().any(|w| w == "--seed" || w.starts_with("--seed=")) {
        words.splice(end..end, ["--seed".to_owned(), plan.seed.to_string()]);
    }
    display::shell(std::iter::once("danso").chain(words.iter().map(String::as_str)))
}
