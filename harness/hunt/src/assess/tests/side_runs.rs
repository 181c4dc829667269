//! What becomes of the anomalies of runs that make tests, or confirm the causes of known bugs.

use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::Hunt;
use danso_record::{Anomaly, Symptom};
use danso_runner::shrink::deadline::Deadline::{self, Real, Shortened};
use danso_vocab::Verdict;

use super::driver::SimulatedHunt;
use super::runs::{Outcome, Run, anomaly, crash, known_test, label, plan, purpose, violated_check};
use crate::assess::{Event, Requirements, RunId, WrittenTest};

const SIDE_RUN: RunId = RunId::Numbered(100);

fn findings(results: &Hunt) -> Vec<String> {
    results.found.iter().map(|found| Symptom::join(&found.anomalies)).collect()
}

fn after_finding(anomalies: &[&Anomaly]) -> SimulatedHunt {
    let mut hunt = SimulatedHunt::start(Requirements::default());
    hunt.run(plan(&["kill", "pause"]), Outcome::invalid(anomalies));
    hunt
}

/// Ends the work on the test of the first finding, in which a run has shown these anomalies.
fn write_test(hunt: &mut SimulatedHunt, anomalies: &[&Anomaly], deadline: Deadline) {
    let (plan, outcome) = (plan(&["kill"]), Outcome::invalid(anomalies));
    let witness = Some((label(SIDE_RUN), outcome.judgement(&plan)));
    let run = Run { id: SIDE_RUN, purpose: purpose(&plan), plan, outcome };
    let run = run.finished(&hunt.requirements.known_tests).judged().unwrap().clone();
    hunt.submit(Event::TestWritten(Box::new(WrittenTest {
        name: Some("small.toml".to_owned()),
        witness,
        side_runs: vec![(run, deadline)],
        ..WrittenTest::default()
    })));
}

#[test]
fn another_crash_in_a_confirming_run_is_a_finding_of_its_own() {
    let [first, second] = ["fatal: the pid file exists", "fatal: the index is corrupt"].map(crash);
    for deadline in [Real, Shortened] {
        let mut hunt = after_finding(&[&first]);
        write_test(&mut hunt, &[&second], deadline);
        let results = hunt.end();
        assert_eq!(findings(&results), [&first, &second].map(|it| Symptom::exact(it).to_string()));
        let folders = Vec::from_iter(results.found.iter().map(|it| it.folder.clone().unwrap()));
        assert_eq!(folders, [RunId::Numbered(1), SIDE_RUN].map(|id| label(id).name));
        assert!(hunt.discarded.is_empty());
    }
}

#[test]
fn an_anomaly_that_has_a_finding_gets_no_other() {
    let [lost, stale] = ["lost-write", "stale-read"].map(anomaly);
    let mut hunt = after_finding(&[&lost]);
    hunt.run(plan(&["pause"]), Outcome::invalid(&[&stale]));
    write_test(&mut hunt, &[&lost, &stale], Real);
    assert_eq!(findings(&hunt.end()), ["lost-write", "stale-read"]);
    assert_eq!(hunt.discarded, [SIDE_RUN]);
}

#[test]
fn the_run_of_a_test_keeps_the_anomaly_of_the_headline() {
    let [lost, stale] = ["lost-write", "stale-read"].map(anomaly);
    let mut hunt = after_finding(&[&stale, &lost]);
    write_test(&mut hunt, &[&lost, &stale], Real);
    let found = hunt.end().found.remove(0);
    assert_eq!(found.folder, Some(label(SIDE_RUN).name));
    assert_eq!((&*found.explanation.unwrap().name, found.reason), ("stale-read", stale.because));
}

#[test]
fn what_a_shortened_deadline_may_have_caused_is_not_a_finding() {
    let lost = anomaly("lost-write");
    for late in [violated_check("stock"), anomaly(NO_RECOVERY)] {
        let mut hunt = after_finding(&[&lost]);
        write_test(&mut hunt, &[&late], Shortened);
        hunt.submit(Event::Idle);
        assert_eq!(findings(&hunt.end()), ["lost-write"]);
        assert!(hunt.messages.iter().any(|line| line.contains("only with a shortened deadline")));
    }
    let mut hunt = after_finding(&[&lost]);
    write_test(&mut hunt, &[&violated_check("stock")], Real);
    assert_eq!(findings(&hunt.end()), ["lost-write", "check-violated: stock"]);
}

#[test]
fn no_recovery_in_the_run_of_a_test_is_repeated_alone() {
    let [lost, stuck] = ["lost-write", NO_RECOVERY].map(anomaly);
    for (alone, count) in [(Outcome::invalid(&[&stuck]), 2), (Outcome::valid(), 1)] {
        let mut hunt = after_finding(&[&lost]);
        write_test(&mut hunt, &[&stuck], Real);
        hunt.submit(Event::Idle);
        hunt.answer(alone);
        assert_eq!(hunt.end().found.len(), count);
    }
}

#[test]
fn a_rerun_for_one_known_bug_tolerates_another_only_with_its_cause() {
    let [lost, stale] = ["lost-write", "stale-read"].map(anomaly);
    for (cause, verdict) in [("pause", Verdict::Valid), ("partition", Verdict::Invalid)] {
        let known_tests =
            vec![known_test(0, plan(&["kill"]), &lost), known_test(1, plan(&[cause]), &stale)];
        let mut hunt =
            SimulatedHunt::start(Requirements { known_tests, ..Requirements::default() });
        hunt.answer(Outcome::invalid(&[&lost]));
        hunt.answer(Outcome::invalid(&[&stale]));
        hunt.run(plan(&["kill", "pause"]), Outcome::invalid(&[&lost]));
        // This is the rerun with only the pause.
        hunt.answer(Outcome::invalid(&[&stale]));
        assert_eq!(hunt.end().verdict, verdict);
    }
}
