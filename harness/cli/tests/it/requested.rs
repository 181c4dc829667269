//! A run is judged against the faults that its test asks for, and not only those of its plan.

use std::time::Duration;

use danso_engine::nemesis::is_outage;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_vocab::Plan;

use crate::harness::{danso, shell, turn};

/// The plans of `raft-kv` with these settings and several seeds.
fn plans(sets: &[&str]) -> Vec<Plan> {
    let set = sets.iter().map(ToString::to_string).collect();
    let options = TestOptions { test: "raft-kv".to_owned(), set, ..TestOptions::default() };
    let spec = Spec::from_options(&options).unwrap();
    (0..20).map(|seed| planner::draw(&spec, seed).unwrap()).collect()
}

#[test]
fn every_named_kind_is_planned() {
    let kinds = "kill,pause,stop,restart-rolling,crash-loop";
    for plan in plans(&[&format!("faults={kinds}"), "load.time=4s", "schedule.keep-quorum=true"]) {
        for kind in kinds.split(',') {
            assert!(plan.schedule.injections.iter().any(|it| it.fault.kind == kind), "{plan:?}");
        }
        assert_eq!(plan.left_out, [""; 0]);
    }
}

#[test]
fn a_dropped_repetition_is_only_listed() {
    let kills = "fault=[{ kind = 'kill', args = { at = ['1s', '20s'], for = '1s' } }]";
    let plan = &plans(&[kills, "schedule={ storm = '5s', recover = '1m' }"])[0];
    assert_eq!((plan.left_out.len(), plan.requested.unmet.len()), (1, 0));
}

#[test]
fn one_outage_outlasts_the_failover_if_it_fits() {
    for (setting, load, outlasts, is_met) in [
        ("load.rate=9", 100, true, true),
        ("load.time=55s", 55, true, true),
        ("load.time=40s", 40, false, false),
        ("schedule.lasts=1s", 30, false, true),
        ("faults=delay", 30, false, true),
    ] {
        for plan in plans(&["faults=kill,pause", "schedule.failover=40s", setting]) {
            let mut outages =
                plan.schedule.injections.iter().filter(|it| is_outage(&it.fault.kind));
            assert_eq!(outages.any(|it| it.lasts > Duration::from_secs(40)), outlasts, "{setting}");
            assert_eq!(plan.load.time.as_secs(), load, "{setting}");
            assert_eq!(plan.requested.unmet.is_empty(), is_met, "{setting}: {:?}", plan.left_out);
        }
    }
}

#[test]
fn a_fault_that_cannot_happen_is_unknown_unless_it_is_optional() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let danso = |command: &str, options: &str| {
        shell(
            dir.path(),
            &format!("$DANSO {command} raft-kv --time 2s --rate 100 --seed 1 {options}"),
        )
    };
    let kill = |args: &str| {
        danso(
            "run",
            &format!(
                "--set schedule.keep-quorum=true --set \"fault=[{{ kind = 'kill', args = {{ {args} }} }}]\""
            ),
        )
    };
    kill("nodes = 'all', at = '1s', for = '100ms'").exits(2).says("a requested fault was left out");
    shell(dir.path(), "$DANSO check danso-runs/latest").exits(2).says("would break the quorum");
    kill("nodes = 'all', at = '1s', for = '100ms', effect = 'optional'")
        .exits(0)
        .says("all faults were left out");
    let slow = "--faults pause --set schedule.failover=10s";
    danso("run", slow).exits(2).says("set load.time to 25s");
    danso("hunt", &format!("{slow} --guide random --budget 1s"))
        .exits(2)
        .says("no outage can outlast");
}

#[test]
fn proxies_cut_listed_links_if_both_directions_are_listed() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |links: &str| {
        let test = format!(
            "target.kind = 'raft-kv'\n[[fault]]\nkind = 'partition'\n\
             args = {{ shape = 'links', links = {links} }}"
        );
        std::fs::write(dir.path().join("t.toml"), test).unwrap();
        danso(dir.path(), &["plan", "t.toml", "--network", "proxy"])
    };
    plan("[['n1', 'n2'], ['n2', 'n1']]").exits(0);
    plan("[['n1', 'n2'], ['n2', 'n1'], ['n1', 'n3']]").exits(254).says("one-way cut");
}
