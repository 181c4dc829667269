use std::collections::BTreeSet;
use std::path::Path;

use danso_record::shard::Shard;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::parts::Parts;
use danso_runner::shrink::test_file;

use super::*;
use crate::experiment::Observation;

const TEST: &str = r#"
workload = "set"
load = { processes = 2, rate = 300, time = "10s" }
faults = "kill,pause,partition"
schedule.failover = "6s"
client = { kind = "command", command = ["true"], role = "app" }
[target]
kind = "process"
command = ["true"]
ready = "log started"
role = [{ name = "db", nodes = 1 }, { name = "app", nodes = 2 }]
"#;
const AMPLE: (Duration, Duration) = (Duration::from_secs(600), Duration::MAX);

fn system(set: &[&str]) -> HuntedSystem {
    system_in(tempfile::tempdir().unwrap().path(), set)
}

fn system_in(folder: &Path, set: &[&str]) -> HuntedSystem {
    let test = folder.join("t.toml").display().to_string();
    std::fs::write(&test, TEST).unwrap();
    let set = set.iter().map(ToString::to_string).collect();
    HuntedSystem::new(&TestOptions { test, set, ..TestOptions::default() }).unwrap()
}

/// The names and the plans of all runs that begin with these times, in order. Each takes effect.
fn runs(
    system: &HuntedSystem,
    corpus: &mut Corpus,
    times: (Duration, Duration),
) -> Vec<(String, Plan)> {
    let (mut outages, mut runs) = (SingleOutages::new(system).unwrap(), Vec::new());
    while let Some((plan, purpose)) = outages.propose(times, system, corpus, &Rng::new(1)).unwrap()
    {
        let run = EndedRun {
            plan: &plan,
            purpose: &purpose,
            took: plan.load.time,
            is_valid: true,
            observed: &Observation::default(),
            pairs: &[],
            anomalies: &BTreeSet::new(),
            faults: &[plan.schedule.injections[0].fault.kind.to_string()],
        };
        outages.learn(&run, corpus);
        runs.push((outages.0[purpose.outage.unwrap()].name(), plan));
    }
    runs
}

fn names(set: &[&str]) -> Vec<String> {
    runs(&system(set), &mut Corpus::default(), AMPLE).into_iter().map(|(name, _)| name).collect()
}

fn lengths(set: &[&str]) -> Vec<u64> {
    let outages = system(set).outages().unwrap();
    Vec::from_iter(BTreeSet::from_iter(outages.iter().map(|it| it.injection.lasts.as_secs())))
}

#[test]
fn each_target_begins_with_its_longest_outage_and_one_node_comes_before_all() {
    let names = names(&[]);
    assert_eq!(names.len(), 9 * 4);
    assert_eq!(names[..2], ["partition of db for 60000ms", "partition of app for 60000ms"]);
    assert_eq!(names[6], "partition of all app nodes for 60000ms");
    assert_eq!(names[9], "partition of db for 8000ms");
}

#[test]
fn lengths_begin_above_the_failover_and_double_up_to_a_minute() {
    assert_eq!(lengths(&[]), [8, 16, 32, 60]);
    assert_eq!(lengths(&["schedule.failover=100ms"]), [2, 4, 8, 16, 32, 60]);
    assert_eq!(lengths(&["schedule.failover=80s"]), [101]);
}

#[test]
fn outages_obey_the_test() {
    assert_eq!(lengths(&["schedule.lasts=['1s','20s']"]), [8, 20]);
    assert_eq!(lengths(&["schedule.storm=12s", "schedule.calm=3s"]), [8, 12]);
    for (set, forbidden) in [
        ("faults=kill,pause", "partition"),
        ("schedule.weights.kill=0", "kill"),
        ("schedule.spare=db", "db"),
        ("schedule.keep-quorum=true", "kill of all app"),
    ] {
        let names = names(&[set]);
        assert!(!names.is_empty() && names.iter().all(|name| !name.contains(forbidden)), "{set}");
    }
}

#[test]
fn an_outage_begins_only_if_its_verdict_is_due_within_the_budget() {
    let longest = |left, allowance| {
        let times = (Duration::from_secs(left), Duration::from_secs(allowance));
        let runs = runs(&system(&[]), &mut Corpus::default(), times);
        runs.iter().map(|(_, plan)| plan.schedule.injections[0].lasts.as_secs()).max()
    };
    assert_eq!([30, 120, 300].map(|left| longest(left, 600)), [None, Some(16), Some(60)]);
    assert_eq!(longest(300, 25), Some(8));
}

#[test]
fn a_run_has_one_fault_a_light_load_and_a_longer_deadline_that_its_test_keeps() {
    let dir = tempfile::tempdir().unwrap();
    for (set, deadline) in [("expect.deadline=10s", "130s"), ("params.settle=45000", "165s")] {
        let runs = runs(&system_in(dir.path(), &[set]), &mut Corpus::default(), AMPLE);
        // Those of one node, of the leader, and of a whole role.
        for (name, plan) in [0, 1, 6].map(|position| &runs[position]) {
            assert_eq!((plan.schedule.injections.len(), plan.load.rate), (1, Some(30)));
            assert!(!plan.workload.params.contains_key("settle") && Parts::new(plan).is_ok());
            let rules = plan.rules;
            assert_eq!(format!("{:?}", rules.deadline), deadline);
            let text = test_file::write(plan, None, &dir.path().join("found.toml"), &[]).unwrap();
            assert!(text.contains(&format!("deadline = \"{deadline}\"")), "{name}: {text}");
        }
    }
}

#[test]
fn shards_begin_with_different_outages() {
    let system = system(&[]);
    let [first, second] = [1, 2].map(|index| {
        let mut corpus = Corpus::default();
        corpus.crash_points.focus.shard = Some(Shard { index, count: 2, fingerprint: 0 });
        let runs = runs(&system, &mut corpus, AMPLE);
        BTreeSet::from_iter(runs.into_iter().take(10).map(|(name, _)| name))
    });
    assert!(first.len() == 10 && first.is_disjoint(&second), "{first:?} {second:?}");
}

#[test]
fn a_later_hunt_begins_with_the_outages_that_its_corpus_lacks() {
    let (system, mut corpus) = (system(&["schedule.failover=1s"]), Corpus::default());
    let earlier = runs(&system, &mut corpus, (Duration::from_secs(120), Duration::MAX));
    let later = runs(&system, &mut corpus, AMPLE);
    let (new, _) = later.split_at(later.len() - earlier.len());
    assert!(!new.is_empty() && !earlier.is_empty());
    assert!(new.iter().all(|(name, _)| earlier.iter().all(|(tried, _)| tried != name)));
}

#[test]
fn an_outage_leaves_time_for_the_first_election() {
    let start = |set| system(&[set]).outages().unwrap()[0].injection.start.earliest().since_start();
    assert_eq!(start("schedule.failover=2s"), Duration::from_secs(6));
    assert_eq!(start("schedule.failover=80s"), Duration::from_secs(12));
}
