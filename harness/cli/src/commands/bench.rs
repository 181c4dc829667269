//! `danso bench`: the overhead of danso itself, and the throughput of a healthy bundled cluster.

use clap::Args;
use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_runner::check::budget::Budget;
use danso_runner::common::error::usage;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::parts::Parts;
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_runner::run::launch::{Launch, conclude};
use danso_sandbox::network::{self, Choice, Spec as NetworkSpec};
use danso_vocab::NodeId;
use danso_vocab::history::Counts;

use crate::commands::exit::Exit;
use crate::commands::timed;
use crate::terminal::Terminal;

/// The cases: target, and the expected operations per second.
const CASES: &[(&str, f64)] = &[("noop", 40_000.0), ("raft-kv", 3_000.0)];

#[derive(Args)]
pub(crate) struct BenchArgs {
    /// Duration of each measurement.
    #[arg(long, value_name = "TIME", default_value = "10s")]
    time: String,
}

/// Measures and prints figures and ratios; a slow machine is not an error.
pub(crate) fn bench(args: &BenchArgs) -> anyhow::Result<Exit> {
    let prepared = network::prepare(Choice::Auto).map_err(usage)?;
    let (exe, budget) = (std::env::current_exe()?, Budget::with_defaults(&Terminal));
    let out = std::env::temp_dir().join(format!("danso-bench-{}", std::process::id()));
    println!("target    clients   ops/s   wanted   ratio   controller µs/op   ready     verdict");
    let mut worst = Exit::Valid;
    for (target, wanted) in CASES {
        let test = TestOptions {
            test: (*target).to_owned(),
            faults: Some("none".to_owned()),
            time: Some(args.time.clone()),
            seed: Some(1),
            ..TestOptions::default()
        };
        let plan = planner::draw(&Spec::from_options(&test)?, 1)?;
        let parts = Parts::new(&plan)?;
        let run_dir = RunDir::create(&out, target, "bench")?;
        std::fs::write(run_dir.plan(), danso_vocab::codec::plan::write(&plan))?;
        let nodes = NodeId::all(plan.target.nodes());
        let network = prepared.open(&NetworkSpec::new(nodes, parts.target.ports.clone()))?;
        let launch = Launch {
            places: Vec::new(),
            test_file: None,
            plan: &plan,
            parts: &parts,
            exe: &exe,
            out: &out,
            budget: &budget,
            pcap: false,
            traffic: false,
            live_check: None,
            interrupt: Interrupt::default(),
            reproduce: String::new(),
            observer: &Terminal,
        };
        let facts = launch.execute(&run_dir, network)?;
        let (results, checked) = timed(|| conclude(&run_dir, &parts, &budget, None));
        let (_, results) = results?;
        let ops: u64 = results.counts.values().copied().map(Counts::total).sum();
        let rate = ops as f64 / plan.load.time.as_secs_f64();
        println!(
            "{target:<9} {:>7} {rate:>7.0} {wanted:>8.0} {:>7.2} {:>18.1} {:>7.3} s {:>9} (checked {ops} operations in {checked:.2?})",
            plan.load.workers(),
            rate / wanted,
            facts.cpu.as_secs_f64() * 1e6 / ops.max(1) as f64,
            facts.ready.as_secs_f64(),
            results.verdict,
        );
        worst = worst.max(Exit::from_verdict(results.verdict));
    }
    std::fs::remove_dir_all(&out)?;
    Ok(worst)
}
