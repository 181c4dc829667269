//! What holds for every simulated hunt. The conditions are those of `docs/guarantees/verdicts.md` and of
//! "Known bugs in a hunt" in `docs/reference/suites.md`, and are evaluated on the list of all runs.

use std::collections::BTreeSet;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::Hunt;
use danso_record::judgement::{Cause, Doubt};
use danso_record::shard::Shard;
use danso_record::{Anomaly, Symptom};
use danso_testing::{assert_coverage, random};
use danso_vocab::{Rng, Verdict};

use super::driver::{SimulatedHunt, merge};
use super::runs::{Run, WRITING_CALL, has_pairs, label, points};
use super::simulation::Simulation;
use crate::assess::{KnownTest, RunId};
use crate::keep::recorded::BugCause;

/// The number of hunts for each property.
const HUNTS: u64 = 3_000;

/// Random hunts, each with its seed.
fn simulations() -> impl Iterator<Item = (u64, Simulation)> {
    let first = random::seed(1) << 32;
    (first..first + random::cases(HUNTS)).map(|seed| (seed, Simulation::new(seed)))
}

fn shows(run: &Run, symptom: &Symptom) -> bool {
    run.outcome.anomalies.iter().any(|anomaly| Symptom::new(anomaly) == *symptom)
}

/// Whether a run had the cause that the test of a known bug has.
fn has_cause(hunt: &SimulatedHunt, run: &Run, anomaly: &Anomaly, test: &KnownTest) -> bool {
    let kinds = match &test.cause {
        BugCause::Faults(kinds) => kinds,
        BugCause::Point(point) => {
            return !run.outcome.has_no_effect && points(&run.plan).contains(point);
        }
        BugCause::Pair(pair) => return anomaly.pair.as_ref() == Some(pair),
        BugCause::Undetermined => return false,
    };
    let symptom = Symptom::new(anomaly);
    let is_known = |kind: &String| {
        let mut tests = hunt.requirements.known_tests.iter();
        tests.any(|other| {
            let mut faults = other.plan.schedule.injections.iter();
            other.symptoms.contains(&symptom) && faults.any(|known| known.fault.kind == *kind)
        })
    };
    let rules_out_others = |rerun: &Run| {
        rerun.plan.seed == run.plan.seed
            && !rerun.outcome.has_no_history
            && rerun.outcome.verdict() != Verdict::Unknown
            && !shows(rerun, &symptom)
    };
    let are_others_ruled_out = run.effective_kinds().iter().all(is_known)
        || hunt.reruns.iter().any(rules_out_others)
        || hunt.is_interrupted
        || hunt.requested.is_some();
    kinds.is_empty() || kinds.is_subset(&run.effective_kinds()) && are_others_ruled_out
}

/// Whether the three conditions hold under which a hunt may tolerate an anomaly.
fn may_be_tolerated(hunt: &SimulatedHunt, run: &Run, anomaly: &Anomaly) -> bool {
    let symptom = Symptom::new(anomaly);
    let mut tests =
        hunt.requirements.known_tests.iter().filter(|test| test.symptoms.contains(&symptom));
    // The test of a known bug is run to show its anomalies. A rerun leaves those of its run to that run.
    let is_test = hunt.requirements.known_tests.iter().any(|test| test.plan == run.plan);
    let mut runs = hunt.searched.iter().chain(&hunt.reruns).filter(|other| other.id != run.id);
    let is_repeated = runs.any(|other| other.plan.seed == run.plan.seed && shows(other, &symptom));
    if matches!(run.id, RunId::ForKnownBug(_)) && (is_test || is_repeated) {
        return tests.next().is_some();
    }
    tests.any(|test| {
        let is_reproduction = |rerun: &Run| rerun.plan == test.plan && shows(rerun, &symptom);
        hunt.reruns.iter().any(is_reproduction)
            && test.plan.target == run.plan.target
            && has_cause(hunt, run, anomaly, test)
    })
}

/// Whether the results have a finding for an anomaly.
fn is_listed(results: &Hunt, anomaly: &Anomaly) -> bool {
    results.found.iter().flat_map(|found| [found].into_iter().chain(&found.related)).any(|found| {
        found.anomalies.contains(&Symptom::exact(anomaly))
            || anomaly.pair.is_some() && found.pair() == anomaly.pair.as_ref()
    })
}

#[test]
fn an_unexplained_anomaly_is_never_lost() {
    let mut unexplained_beside_known = 0;
    let mut valid_with_anomalies = 0;
    for (seed, Simulation { hunt, results, .. }) in simulations() {
        for run in hunt.searched.iter().chain(&hunt.reruns) {
            for anomaly in &run.outcome.anomalies {
                if may_be_tolerated(&hunt, run, anomaly) {
                    valid_with_anomalies += u32::from(results.verdict == Verdict::Valid);
                    continue;
                }
                unexplained_beside_known += u32::from(!hunt.requirements.known_tests.is_empty());
                // It needs a second run to become a finding, and is a doubt until then.
                if anomaly.name == NO_RECOVERY {
                    assert_ne!(results.verdict, Verdict::Valid, "seed {seed}: {run:?}");
                    continue;
                }
                assert_eq!(results.verdict, Verdict::Invalid, "seed {seed}: {run:?}");
                // The last finding of `--until NAME` has only that anomaly.
                let has_named_goal = hunt.is_stopped && !hunt.requirements.goal.names.is_empty();
                assert!(has_named_goal || is_listed(&results, anomaly), "seed {seed}: {run:?}");
            }
        }
    }
    assert_coverage!(unexplained_beside_known > 500 && valid_with_anomalies > 200);
}

#[test]
fn each_finding_has_an_anomaly_that_a_run_has_shown_and_keeps_that_run() {
    for (seed, Simulation { hunt, results, .. }) in simulations() {
        assert!(results.verdict != Verdict::Invalid || !results.found.is_empty(), "seed {seed}");
        let discarded = BTreeSet::from_iter(hunt.discarded.iter().map(|id| label(*id).name));
        for found in &results.found {
            assert!(!found.anomalies.is_empty(), "seed {seed}: {found:?}");
            let runs = hunt.searched.iter().chain(&hunt.reruns);
            let shown = runs.flat_map(|run| &run.outcome.anomalies).map(Symptom::exact);
            let shown = BTreeSet::from_iter(shown);
            assert!(found.anomalies.iter().all(|anomaly| shown.contains(anomaly)), "seed {seed}");
            assert!(!discarded.contains(found.folder.as_ref().unwrap()), "seed {seed}");
        }
    }
}

/// The most serious doubt of a run that counts in its hunt. A system that stays down because of a known
/// bug explains all but those of evidence.
fn worst_doubt(run: &Run) -> Option<&Doubt> {
    let cause = run.outcome.doubts.iter().map(|doubt| doubt.cause).max()?;
    let stays_down = run.outcome.anomalies.iter().any(|anomaly| anomaly.name == NO_RECOVERY);
    if stays_down && cause != Cause::Evidence {
        return None;
    }
    run.outcome.doubts.iter().find(|doubt| doubt.cause == cause)
}

/// Whether a doubt of evidence has occurred, or one of the system has not gone away.
fn has_lasting_doubt(hunt: &SimulatedHunt) -> bool {
    let mut rules = BTreeSet::new();
    let mut open_repetitions = 0;
    for run in &hunt.searched {
        if run.purpose.is_repetition && !run.outcome.has_no_history {
            open_repetitions -= 1;
        }
        match worst_doubt(run) {
            Some(Doubt { cause: Cause::Evidence, .. }) => return true,
            Some(Doubt { cause: Cause::System, rule, .. }) => {
                if run.purpose.is_repetition || !rules.insert(rule) {
                    return true;
                }
                open_repetitions += 1;
            }
            _ => {}
        }
    }
    let mut doubts_of_reruns = hunt.reruns.iter().flat_map(|run| &run.outcome.doubts);
    open_repetitions > 0 || doubts_of_reruns.any(|doubt| doubt.cause == Cause::Evidence)
}

#[test]
fn a_doubt_that_recurs_rules_out_valid() {
    let mut lasting = 0;
    let mut valid_after_repetition = 0;
    for (seed, Simulation { hunt, results, .. }) in simulations() {
        if has_lasting_doubt(&hunt) {
            assert_ne!(results.verdict, Verdict::Valid, "seed {seed}: {}", results.reason);
            lasting += 1;
        } else if hunt.searched.iter().any(|run| run.purpose.is_repetition) {
            valid_after_repetition += u32::from(results.verdict == Verdict::Valid);
        }
    }
    assert_coverage!(lasting > 300 && valid_after_repetition > 50);
}

/// Whether each kind of fault that the test names has taken effect in a run that was decided.
fn has_named_faults(hunt: &SimulatedHunt) -> bool {
    let is_decided =
        |run: &&Run| !run.outcome.has_no_history && run.outcome.verdict() != Verdict::Unknown;
    let tried = hunt.searched.iter().filter(is_decided).flat_map(Run::effective_kinds);
    hunt.requirements.named_faults.is_subset(&tried.collect())
}

#[test]
fn stopping_early_never_gives_valid_without_the_named_faults() {
    let mut valid_with_named_faults = 0;
    for (seed, Simulation { hunt, interim, results }) in simulations() {
        // These are the results that a killed hunt leaves.
        assert!(interim.iter().all(|results| results.verdict != Verdict::Valid), "seed {seed}");
        let is_invalid = |results: &Hunt| results.verdict == Verdict::Invalid;
        assert!(interim.iter().chain([&results]).map(is_invalid).is_sorted(), "seed {seed}");
        if results.verdict == Verdict::Valid {
            assert!(has_named_faults(&hunt), "seed {seed}: {}", results.reason);
            assert!(!hunt.is_interrupted && !hunt.is_stopped && !hunt.is_settled, "seed {seed}");
            assert!(hunt.requested.is_none(), "seed {seed}");
            valid_with_named_faults += u32::from(!hunt.requirements.named_faults.is_empty());
        }
    }
    assert_coverage!(valid_with_named_faults > 100);
}

/// The definition of `valid` for a hunt without known bugs, none of whose runs has an anomaly.
fn is_valid_by_definition(hunt: &SimulatedHunt) -> bool {
    let runs = &hunt.searched;
    let is_valid = |run: &&Run| !run.outcome.has_no_history && run.outcome.doubts.is_empty();
    let valid = Vec::from_iter(runs.iter().filter(is_valid));
    let is_counted = |run: &&Run| worst_doubt(run).is_none_or(|doubt| doubt.cause != Cause::Missed);
    let has_experiment = |run: &&Run| has_pairs(&run.plan) || !run.effective_kinds().is_empty();
    let has_hit_writing_call = |run: &&Run| {
        !run.outcome.has_no_effect && points(&run.plan).contains(&WRITING_CALL.parse().unwrap())
    };
    let has_writing_call = runs.iter().any(|run| run.outcome.has_writing_call);
    let has_assertion_held = runs.iter().filter_map(|run| run.outcome.assertion).max();
    !hunt.is_interrupted
        && !has_lasting_doubt(hunt)
        && valid.len() * 2 >= runs.iter().filter(is_counted).count()
        && valid.iter().any(has_experiment)
        && (!has_writing_call || valid.iter().any(has_hit_writing_call))
        && has_assertion_held != Some(false)
        && has_named_faults(hunt)
}

#[test]
fn a_hunt_without_anomalies_is_valid_exactly_if_its_definition_says_so() {
    let mut verdicts = Vec::new();
    for (seed, Simulation { hunt, results, .. }) in simulations() {
        let mut runs = hunt.searched.iter().chain(&hunt.reruns);
        let has_anomaly = runs.any(|run| !run.outcome.anomalies.is_empty());
        if has_anomaly || !hunt.requirements.known_tests.is_empty() {
            continue;
        }
        let expected =
            if is_valid_by_definition(&hunt) { Verdict::Valid } else { Verdict::Unknown };
        assert_eq!(results.verdict, expected, "seed {seed}: {}", results.reason);
        verdicts.push(expected);
    }
    let count = |verdict| verdicts.iter().filter(|other| **other == verdict).count();
    assert_coverage!(count(Verdict::Valid) > 200 && count(Verdict::Unknown) > 200);
}

#[test]
fn merging_shards_never_improves_a_verdict() {
    let rng = &mut Rng::new(random::seed(1));
    let mut simulations = simulations();
    let mut verdicts = Vec::new();
    loop {
        let count = 1 + rng.below(3) as u16;
        let mut shards = Vec::new();
        let mut is_whole = true;
        for index in 1..=count {
            let Some((_, Simulation { interim, results, .. })) = simulations.next() else { break };
            let is_killed = rng.chance(1, 8);
            let mut shard = if is_killed { rng.pick(&interim).unwrap().clone() } else { results };
            shard.shard = Some(Shard { index, count, fingerprint: 7 });
            // A shard may be missing, or there twice.
            let copies = if rng.chance(1, 10) { 2 * rng.below(2) as usize } else { 1 };
            is_whole &= copies == 1;
            shards.push(vec![shard; copies]);
        }
        if shards.len() < usize::from(count) {
            break;
        }
        let shards = shards.concat();
        let (verdict, suite, _) = merge(&shards);
        let best = if is_whole { Verdict::Valid } else { Verdict::Unknown };
        let worst = shards.iter().map(|shard| shard.verdict).fold(best, Verdict::max);
        assert_eq!(verdict, worst, "{shards:#?}");
        let tries = suite.tests.iter().flat_map(|test| &test.tries);
        let reported = BTreeSet::from_iter(tries.flat_map(|tried| tried.anomalies.clone()));
        for anomaly in
            shards.iter().flat_map(|shard| &shard.found).flat_map(|found| &found.anomalies)
        {
            assert!(reported.contains(&anomaly.to_string()), "{shards:#?}");
        }
        verdicts.push(verdict);
    }
    assert_coverage!(BTreeSet::from_iter(verdicts).len() == 3);
}
