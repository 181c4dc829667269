//! Whole hunts in simulated time, on the sites and costs that real hunts have recorded. A bug counts as
//! found at the end of the first run with an experiment that is known to show it.

mod first_pass_calls;
mod recoveries;
mod services;

use std::collections::{BTreeMap, BTreeSet};

use danso_runner::plan::options::TestOptions;
use danso_vocab::Plan;

use super::*;
use crate::choose::strategy::EndedRun;
use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::PointAction::{HoldThenKill, Kill, PowerFailure, Stall};
use crate::experiment::site::{Experiment, Role, Situation};
use crate::experiment::{Observation, Purpose};
use crate::keep::tally;

const BUDGET: Duration = Duration::from_secs(600);
/// The clusters of these systems that two processors can run.
const JOBS: usize = 3;

/// A bug of `ci/measure/real-bugs`, and whether an experiment in a run of some plan shows it.
type Bug = (&'static str, fn(&Experiment, &Plan) -> bool);

fn is_at(experiment: &Experiment, call: &str, file: &str) -> bool {
    let point = experiment.site.point.to_string();
    point.starts_with(call) && point.ends_with(file)
}

/// Whether lost writes would show.
fn keeps_data(plan: &Plan) -> bool {
    ["set", "register"].contains(&&*plan.workload.name)
}

/// Tells the search of a valid run, all of whose faults took effect.
fn end_run(
    search: &mut PlanSearch,
    (plan, purpose): (&Plan, &Purpose),
    observed: &Observation,
    took: Duration,
) {
    let faults =
        &Vec::from_iter(plan.schedule.injections.iter().map(|it| it.fault.kind.to_string()));
    let anomalies = &BTreeSet::new();
    search
        .learn(EndedRun {
            plan,
            purpose,
            took,
            is_valid: true,
            observed,
            pairs: &[],
            anomalies,
            faults,
        })
        .unwrap();
}

#[test]
fn every_fault_at_every_role_comes_before_any_other_run_of_each_shard() {
    let test =
        danso_testing::root().join("docs/examples/services/services.toml").display().to_string();
    let options =
        TestOptions { test, faults: Some("kill,pause".to_owned()), ..TestOptions::default() };
    for index in 1..=3 {
        let mut corpus = Corpus::default();
        corpus.crash_points.focus.shard = Some(Shard { index, count: 3, fingerprint: 0 });
        let mut search =
            PlanSearch::new(HuntedSystem::new(&options).unwrap(), corpus, true, 1, BUDGET);
        let roles = search.system.capabilities(0, 0).roles.clone();
        let mut tried = BTreeSet::new();
        loop {
            let Proposal { plan, purpose, .. } = search.next_run(BUDGET).unwrap();
            match purpose.kind {
                RunKind::Random | RunKind::Survey => break,
                // Restarts are so slow that a run has time for three turns.
                RunKind::EachFault => {
                    tried.extend(plan.schedule.injections.iter().take(3).map(|it| {
                        let danso_vocab::Nodes::These(nodes) = &it.fault.nodes else {
                            panic!("{it:?}")
                        };
                        (it.fault.kind.clone(), roles.of(nodes[0]))
                    }))
                }
                _ => {}
            }
            end_run(
                &mut search,
                (&plan, &purpose),
                &Observation::simulated(Vec::new(), 3, plan.load.time),
                plan.load.time,
            );
        }
        assert_eq!(tried.len(), 2 * roles.names().len(), "{tried:?}");
    }
}

/// The time at which a hunt finds each bug, or its budget, and the identities of its experiments.
fn hunt(
    options: &TestOptions,
    recorded: &str,
    bugs: &[Bug],
    budget: Duration,
    seed: u64,
    shard: Option<Shard>,
) -> (Vec<Duration>, BTreeSet<u64>) {
    let (mut corpus, mut tried) = (Corpus::default(), BTreeSet::new());
    corpus.crash_points.focus.shard = shard;
    let rows: Vec<Vec<&str>> =
        recorded.lines().skip(1).map(|it| it.split('\t').collect()).collect();
    let surveys: Vec<_> = rows.chunk_by(|a, b| a[0] == b[0]).collect();
    let mut search =
        PlanSearch::new(HuntedSystem::new(options).unwrap(), corpus, true, seed, budget);
    let (mut now, mut running, mut found) =
        (Duration::ZERO, BTreeMap::new(), vec![budget; bugs.len()]);
    for number in 0.. {
        let Proposal { plan, purpose, .. } = search.next_run(budget - now).unwrap();
        let is_alike = |rows: &&&[Vec<&str>]| (rows[0][1] == "1") == (plan.target.nodes() == 1);
        let rows = *surveys.iter().find(is_alike).unwrap_or(&surveys[0]);
        let [overhead, pace] = [2, 3].map(|it| Duration::from_millis(rows[0][it].parse().unwrap()));
        let planned = match purpose.kind {
            RunKind::EachFault => plan.schedule.injections.len(),
            _ => purpose.survey.as_ref().map_or(purpose.experiments.len(), Vec::len),
        };
        let count = planned.min(plan.load.time.div_duration_f64(pace).ceil() as usize);
        let load = if planned == 0 { plan.load.time } else { pace * count as u32 };
        let end = now + overhead + load;
        for ((_, shows), time) in bugs.iter().zip(&mut found) {
            if purpose.experiments.iter().take(count).any(|(_, it)| shows(it, &plan)) {
                *time = end.min(*time);
            }
        }
        tried.extend(
            purpose
                .experiments
                .iter()
                .take(count)
                .map(|(_, it)| tally::identity_at(&it.site, it.action)),
        );
        let observed = Observation::simulated(
            rows.iter().map(|it| it[7].parse().unwrap()).collect(),
            count,
            load,
        );
        running.insert((end, number), (plan, purpose, rows, observed, end - now));
        if running.len() < JOBS {
            continue;
        }
        let ((end, _), (plan, purpose, rows, observed, took)) = running.pop_first().unwrap();
        end_run(&mut search, (&plan, &purpose), &observed, took);
        if purpose.survey.is_some() {
            search.enumeration.adopt_rows(&purpose, rows, &observed, took);
        }
        now = end;
        if found.iter().all(|time| *time <= now) {
            break;
        }
    }
    (found, tried)
}

/// The test of a system and its recorded sites, if it can be hunted here.
fn recorded(system: &str) -> Option<(TestOptions, String)> {
    let options = TestOptions { test: system.to_owned(), ..TestOptions::default() };
    let lack = HuntedSystem::new(&options)
        .map_or_else(|why| Some(why.to_string()), |it| it.points_unavailable());
    if let Some(why) = lack {
        danso_testing::skip(&format!("{system} with crash points: {why}"));
        return None;
    }
    let file = danso_testing::root().join(format!("ci/measure/real-bugs/sites/{system}.tsv"));
    Some((options, std::fs::read_to_string(file).unwrap()))
}

/// The sites of a system that has each of its files in this many folders.
fn with_copies(recorded: &str, copies: usize) -> String {
    let rows = recorded.lines().flat_map(|row| {
        let copies = if row.contains(" etcd/") { copies } else { 1 };
        (0..copies).map(move |copy| row.replace(" etcd/", &format!(" etcd{}/", "x".repeat(copy))))
    });
    rows.collect::<Vec<_>>().join("\n")
}

/// How many times as many distinct experiments `count` shards try as the mean hunt without shards.
fn gain_of_shards(count: u16, copies: usize, budget: Duration) -> Option<f64> {
    let (options, recorded) = recorded("etcd")?;
    let recorded = with_copies(&recorded, copies);
    // One hunt nearly exhausts a single node.
    let options = TestOptions { nodes: Some(3), workload: Some("set".to_owned()), ..options };
    let tried =
        |seed, shard| hunt(&options, &recorded, &[("none", |_, _| false)], budget, seed, shard).1;
    let whole: Vec<u64> = (1..=4).flat_map(|seed| tried(seed, None)).collect();
    let divided: Vec<u64> = (1..=count)
        .flat_map(|index| tried(1, Some(Shard { index, count, fingerprint: 0 })))
        .collect();
    let distinct = |all: &[u64]| BTreeSet::from_iter(all).len();
    println!("4 hunts: {} distinct of {}", distinct(&whole), whole.len());
    println!("{count} shards: {} distinct of {}", distinct(&divided), divided.len());
    Some(4.0 * distinct(&divided) as f64 / whole.len() as f64)
}

#[test]
#[ignore = "nightly"]
fn four_shards_try_different_experiments() {
    let Some(gain) = gain_of_shards(4, 1, BUDGET) else { return };
    assert!(gain >= 3.5, "{gain}");
}

#[test]
#[ignore = "nightly"]
fn a_hundred_shards_try_different_experiments() {
    let Some(gain) = gain_of_shards(100, 10, BUDGET / 3) else { return };
    assert!(gain >= 75.0, "{gain}");
}

/// Most hunts find each bug. Prints the times.
fn assert_found(system: &str, bugs: &[Bug]) {
    let Some((options, recorded)) = recorded(system) else { return };
    let seeds = if danso_testing::is_nightly() { 12 } else { 1 };
    let hunts: Vec<_> =
        (0..seeds).map(|seed| hunt(&options, &recorded, bugs, BUDGET, seed, None).0).collect();
    let mut missed: Vec<&&str> = Vec::new();
    for (i, (name, _)) in bugs.iter().enumerate() {
        let mut seconds: Vec<_> = hunts.iter().map(|it| it[i].as_secs()).collect();
        seconds.sort_unstable();
        println!("{name}: mean {} s of {seconds:?}", seconds.iter().sum::<u64>() / seeds);
        missed.extend((seconds[seconds.len() * 3 / 4] == BUDGET.as_secs()).then_some(name));
    }
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
fn hunts_reach_the_bugs_of_etcd() {
    assert_found(
        "etcd",
        &[
            ("etcd-14370", |it, plan| {
                let is_lost = is_at(it, "write", ".wal") && it.action == HoldThenKill
                    || is_at(it, "", ".wal") && it.action == PowerFailure;
                is_lost
                    && it.site.situation == Situation::Load
                    && plan.target.nodes() == 1
                    && keeps_data(plan)
            }),
            ("etcd-10219", |it, _| {
                let is_unsaved = is_at(it, "create", ".snap") || is_at(it, "write", ".snap");
                is_unsaved
                    && it.action.is_crash()
                    && (&it.site.situation, it.site.role) == (&Situation::CatchUp, Role::Starting)
            }),
            ("etcd-15247", |it, plan| {
                is_at(it, "", ".wal")
                    && (it.action, it.site.role) == (Stall, Role::Leader)
                    && plan.workload.name == "lease"
            }),
        ],
    );
}

#[test]
#[ignore = "nightly"]
fn hunts_reach_the_bugs_of_zookeeper() {
    assert_found(
        "zookeeper",
        &[
            ("zookeeper-2332", |it, _| {
                is_at(it, "write", "log.#")
                    && (it.site.opened_by.is_some()
                        || it.site.role == Role::Starting && it.nth == 1)
                    && [Kill, HoldThenKill].contains(&it.action)
            }),
            ("zookeeper-4643", |it, plan| {
                is_at(it, "create", "log.#")
                    && it.action.is_crash()
                    && !it.is_brief
                    && it.site.situation == Situation::QuorumChange
                    && keeps_data(plan)
            }),
        ],
    );
}
