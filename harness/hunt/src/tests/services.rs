//! A hunt of a job queue on a busy machine, with one cluster at a time. Its workers hang indefinitely if the
//! connection on which they fetch jobs is half-open.

use super::*;
use crate::choose::search::LEAST_TIME;
use crate::experiment::site::PointAction;

const TEST: &str = r#"
load = { processes = 3, rate = 20, time = "15s", timeout = "2s" }
faults = "kill,reset,hold"
workload.ops.submit.value = { unique = "job-" }
client = { kind = "command", command = ["true"], role = "api" }
check = [{ run = "true" }]
[target]
kind = "process"
command = ["true"]
ready = "log started"
role = [{ name = "db", nodes = 1 }, { name = "api", nodes = 1 }, { name = "worker", nodes = 2 }]
"#;
const START: Duration = Duration::from_millis(9_700);
/// The time after a load, and that of one in which the workers hang.
const END: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(15));

/// The kinds of the faults of a hunt, and the number of its runs that show the bug.
fn hunt(seed: u64, budget: Duration) -> Option<(BTreeSet<String>, u32)> {
    let dir = tempfile::tempdir().unwrap();
    let test = dir.path().join("jobs.toml").display().to_string();
    std::fs::write(&test, TEST).unwrap();
    let system = HuntedSystem::new(&TestOptions { test, ..TestOptions::default() }).unwrap();
    danso_testing::require!(system.calls_unavailable().is_none(), "the network switch");
    let recorded = std::fs::read_to_string(
        danso_testing::root().join("ci/measure/real-bugs/sites/pg-boss.tsv"),
    )
    .unwrap();
    let mut search = PlanSearch::new(system, Corpus::default(), true, seed, budget);
    let (mut left, mut kinds, mut shown) = (budget, BTreeSet::new(), 0);
    while left > LEAST_TIME {
        let Proposal { plan, purpose, .. } = &search.next_run(left).unwrap();
        let bug = purpose
            .experiments
            .iter()
            .map(|(_, it)| it)
            .find(|it| it.action == PointAction::HalfOpen && is_at(it, "worker", "WITH next"));
        let all = &plan.schedule.injections;
        let faults = &Vec::from_iter(
            all.iter().map(|it| system::named::name(&it.fault, &search.system.kinds)),
        );
        let observed = &Observation::simulated(Vec::new(), all.len(), plan.load.time).with_calls(
            &recorded,
            &["db", "api", "worker", "worker"],
            START,
        );
        let took = START + plan.load.time + if bug.is_some() { END.1 } else { END.0 };
        let anomalies = &BTreeSet::from_iter(bug.map(|_| "no-recovery".to_owned()));
        search
            .learn(EndedRun {
                plan,
                purpose,
                took,
                is_valid: bug.is_none(),
                observed,
                pairs: &[],
                anomalies,
                faults,
            })
            .unwrap();
        bug.iter().for_each(|it| search.separate(purpose.kind, &it.site.point));
        shown += u32::from(bug.is_some());
        kinds.extend(faults.clone());
        left = left.saturating_sub(took);
    }
    Some((kinds, shown))
}

#[test]
fn short_hunts_reach_each_named_fault_despite_slow_starts() {
    for (kinds, _) in (1..=3).map_while(|seed| hunt(seed, Duration::from_secs(100))) {
        assert!(["kill", "reset", "hold"].iter().all(|kind| kinds.contains(*kind)), "{kinds:?}");
    }
}

#[test]
fn hunts_reach_the_half_open_connection_and_then_try_other_calls() {
    for (_, shown) in (1..=3).map_while(|seed| hunt(seed, BUDGET)) {
        assert!((1..=2).contains(&shown), "{shown}");
    }
}
