//! The first pass of a hunt of an outbox: `api` writes to `db`, which `worker` polls.

use danso_vocab::point::Point;

use super::*;
use crate::experiment::site::PointAction;

const TEST: &str = r#"
load = { processes = 3, rate = 20, time = "15s", timeout = "2s" }
workload.ops.submit.value = { unique = "job-" }
client = { kind = "command", command = ["true"], role = "api" }
check = [{ run = "true" }]
[target]
kind = "process"
command = ["true"]
ready = "log started"
role = [{ name = "db", nodes = 1 }, { name = "api", nodes = 1 }, { name = "worker", nodes = 1 }]
"#;
const CALLS: &str = "node\tcount\tduring start\tin load\twrites\tcall
2\t60\t0\t1\t1\tapi -> db COMMIT
2\t60\t0\t1\t1\tapi -> db INSERT
3\t60\t0\t1\t0\tworker -> db SELECT";
const WRITE: &str = "api -> db COMMIT";
const ALL_FAULTS: &str = "faults=kill,reset,hold";
const SECOND: Duration = Duration::from_secs(1);

/// The runs of the first pass with these settings, this period of the polls, and a known bug at this call.
fn first_pass(set: &[&str], period: Duration, known: Option<&str>) -> Option<Vec<Proposal>> {
    let dir = tempfile::tempdir().unwrap();
    let test = dir.path().join("outbox.toml").display().to_string();
    std::fs::write(&test, TEST).unwrap();
    let set = set.iter().map(ToString::to_string).collect();
    let system = HuntedSystem::new(&TestOptions { test, set, ..TestOptions::default() }).unwrap();
    let has_calls = system.calls_unavailable().is_none();
    danso_testing::require!(has_calls, "the network switch");
    let mut search = PlanSearch::new(system, Corpus::default(), true, 1, BUDGET);
    if let Some(point) = known {
        search.corpus.crash_points.focus.add_known(&point.parse().unwrap(), None);
    }
    let mut runs = Vec::new();
    while runs.is_empty() || search.required.first_pass().next().is_some() {
        let run = search.next_run(BUDGET).unwrap();
        let (faults, load) = (run.plan.schedule.injections.len(), run.plan.load.time);
        let observed = Observation::simulated(Vec::new(), faults, load)
            .with_calls(CALLS, &["db", "api", "worker"], SECOND)
            .with_polls("worker", period);
        end_run(&mut search, (&run.plan, &run.purpose), &observed, load);
        runs.push(run);
    }
    Some(runs)
}

/// For how long these runs hold the write because of polls.
fn holds(runs: &[Proposal]) -> BTreeSet<Duration> {
    let mut holds = BTreeSet::new();
    for Proposal { plan, purpose, .. } in runs {
        for (name, experiment) in &purpose.experiments {
            if experiment.action == PointAction::OutlastPoll && is_at(experiment, WRITE, "") {
                let sequence = experiment::chain::select(plan, &[name], SECOND).schedule;
                holds.extend(sequence.injections.iter().map(|injection| injection.lasts));
            }
        }
    }
    holds
}

#[test]
fn a_write_is_held_for_longer_than_a_poll_but_within_the_timeout() {
    for (period, least) in [(SECOND, SECOND * 13 / 10), (SECOND * 5, SECOND * 3 / 2)] {
        let Some(runs) = first_pass(&[ALL_FAULTS], period, None) else { return };
        let holds = holds(&runs);
        let fits = |hold: &Duration| (least..SECOND * 2).contains(hold);
        assert!(!holds.is_empty() && holds.iter().all(fits), "{holds:?} for {period:?}");
    }
}

#[test]
fn no_write_is_held_unless_the_test_allows_it() {
    for set in [&["faults=kill,reset"][..], &[ALL_FAULTS, "hunt.exclude=['calls']"]] {
        let Some(runs) = first_pass(set, SECOND, None) else { return };
        assert_eq!(holds(&runs), BTreeSet::new(), "{set:?}");
    }
}

#[test]
fn the_call_of_a_known_bug_gets_each_fault_in_a_run_of_its_own() {
    let Some(runs) = first_pass(&[ALL_FAULTS], SECOND, Some(WRITE)) else { return };
    let known: Point = WRITE.parse().unwrap();
    let experiments = |run: &Proposal| {
        Vec::from_iter(
            run.purpose.experiments.iter().map(|(_, it)| (it.action, it.site.point == known)),
        )
    };
    let mut at_known: Vec<_> = runs.iter().map(experiments).collect();
    at_known.retain(|run| run.iter().any(|(_, is_known)| *is_known));
    let [run] = &at_known[..] else { panic!("{at_known:?}") };
    let expected = BTreeSet::from(PointAction::AT_CALLS.map(|action| (action, true)));
    assert_eq!(BTreeSet::from_iter(run.iter().copied()), expected);
}
