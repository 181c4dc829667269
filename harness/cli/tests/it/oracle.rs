//! A sample of the cases of `ci/oracle`, and its property that needs no cluster.

use std::path::Path;

use danso_engine::nemesis::{NEMESES, Nemesis};
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_runner::shrink::test_file;
use danso_testing::random::{reduced, seed};

use crate::harness::{alone, danso, has_programs, project, shell};

#[test]
fn no_feature_hides_a_bug() {
    let _turn = alone();
    danso_testing::require!(
        ["switch", "nft"]
            .iter()
            .all(|it| danso(&project(), &["plan", "probe", "--network", it]).code == Some(0)),
        "the networks switch and nft: `danso doctor` says how to enable them"
    );
    if has_programs(&["python3", "curl"]) {
        let out = env!("CARGO_TARGET_TMPDIR");
        let line =
            format!("python3 -B ci/oracle/run.py --sample 4 --seed {} --out '{out}'", seed(1));
        shell(&project(), &line).exits(0);
    }
}

const DECLARED: &str = r#"
workload = "register"
client = { kind = "command", command = ["true"] }
actions.compact.run = "run true"
target.kind = "process"
target.ready = "tcp {addr}"
target.role = [{ name = "a", nodes = 2, command = ["true"] }, { name = "b", nodes = 1, command = ["true"] }]
target.upgrade = [{ version = "2", program = "false" }]
"#;

/// A test in which a kind of fault is possible, and the arguments that it needs.
fn test_of(nemesis: &Nemesis) -> (&'static str, &'static str) {
    match nemesis.kind() {
        "lose-request" | "lose-reply" | "deliver-late" | "close-after-reply" => {
            (DECLARED, "point = 'a -> b POST /x'")
        }
        "stall" | "fail-call" => (DECLARED, "point = 'fsync *'"),
        "custom" => (DECLARED, "inject = 'true'\nheal = 'true'"),
        "upgrade" | "action" => (DECLARED, ""),
        "byzantine" => ("target.kind = 'ledger'", ""),
        "http" => ("target.kind = 'raft-kv'\nnetwork = 'proxy'", ""),
        _ => ("target.kind = 'raft-kv'", ""),
    }
}

/// Writes the plan of a test as a test, and loads that. The outer error is a mistake in the first test.
fn round_trip(dir: &Path, test: &str, seed: u64) -> anyhow::Result<Result<(), String>> {
    let (file, written) = (dir.join("t.toml"), dir.join("written.toml"));
    std::fs::write(&file, format!("load.time = '2s'\n{test}"))?;
    let plan = planner::draw(&Spec::from_file(&file)?, seed)?;
    let text = match test_file::write(&plan, Some(&file), &written, &[]) {
        Ok(text) => text,
        Err(why) => return Ok(Err(format!("{why:#}, with seed {seed}, for\n{test}"))),
    };
    std::fs::write(&written, &text)?;
    let again = planner::draw(&Spec::from_file(&written).unwrap(), seed).unwrap();
    // The shape of a partition only says how its links were chosen, and many seeds decide nothing.
    let faults = |plan: danso_vocab::Plan| {
        Vec::from_iter(plan.schedule.injections.into_iter().map(|it| {
            let mut args = it.fault.all_args();
            let mut cut = args.remove("cut").map(|cut| cut.list().unwrap().to_vec());
            cut.iter_mut().for_each(|links| links.sort());
            let of_shape = ["shape", "spare"];
            args.retain(|name, _| {
                name != "seed" && !(cut.is_some() && of_shape.contains(&name.as_str()))
            });
            (it.start, it.lasts, it.fault.kind, cut.ok_or(it.fault.nodes), args)
        }))
    };
    let (before, after) = (faults(plan), faults(again));
    Ok(if before == after { Ok(()) } else { Err(format!("{before:?}\nbecame\n{after:?}")) })
}

#[test]
fn every_kind_of_fault_is_written_as_a_test_that_loads_with_the_same_faults() {
    let dir = tempfile::tempdir().unwrap();
    let mut problems = Vec::new();
    for nemesis in NEMESES {
        let kind = nemesis.kind();
        let (test, args) = test_of(nemesis);
        let listed = format!(
            "{test}\n[[fault]]\nkind = '{kind}'\n[fault.args]\nat = '1s'\nfor = '1s'\n{args}\n"
        );
        if let Err(why) = round_trip(dir.path(), &listed, 0) {
            assert!(danso(dir.path(), &["plan", "t.toml"]).lacks_fault(), "{kind}: {why}");
            continue;
        }
        let mut tests = vec![listed.clone()];
        if args.is_empty() {
            tests.push(format!("faults = '{kind}'\n{test}"));
        }
        for seed in (seed(1)..).take(reduced(2).max(1) as usize) {
            problems.extend(
                tests.iter().filter_map(|test| round_trip(dir.path(), test, seed).unwrap().err()),
            );
        }
        // Some examples need another argument.
        let examples =
            nemesis.args().iter().map(|arg| format!("{listed}{} = {}", arg.name, arg.example));
        problems
            .extend(examples.filter_map(|test| round_trip(dir.path(), &test, seed(1)).ok()?.err()));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}
