//! Whether a run passes as a test, and whether a suite of them does.

use danso_judge::expectation::expectation;
use danso_record::Judgement;
use danso_reports::suite::{Outcome, State, Suite};
use danso_vocab::{Plan, Verdict};

/// The anomalies found, each name once.
pub fn anomalies(judgement: &Judgement) -> Vec<String> {
    let mut names = Vec::new();
    for anomaly in judgement.anomalies() {
        let name = anomaly.name.to_string();
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// The outcome of a run, given its plan; `cut` is the reason if it was interrupted.
pub fn judged(plan: &Plan, judgement: &Judgement, cut: Option<&str>) -> (Outcome, String) {
    let reason = &danso_record::reason_with_count(judgement);
    match (expectation(plan, judgement), judgement.verdict, cut) {
        // An interrupted run has no verdict of its own.
        (_, Verdict::Unknown, Some(cut)) => (Outcome::Unknown, format!("{cut}: {reason}")),
        (Ok(()), ..) => (Outcome::Passed, reason.clone()),
        (Err(_), Verdict::Unknown, None) => (Outcome::Unknown, reason.clone()),
        (Err(_), Verdict::Invalid, _) if plan.expect.verdict == Verdict::Valid => {
            (Outcome::Failed, reason.clone())
        }
        (Err(why), ..) => (Outcome::Failed, format!("{why}: {reason}")),
    }
}

/// The verdict of the worst test of a suite. One that had no run to judge is `unknown`.
pub fn verdict_of_suite(suite: &Suite) -> Verdict {
    let verdicts = suite.tests.iter().map(|test| match test.outcome {
        Outcome::Failed => Verdict::Invalid,
        Outcome::NotRun => Verdict::Unknown,
        outcome if suite.is_bad(outcome) => Verdict::Unknown,
        _ => Verdict::Valid,
    });
    // A test that was not run has not passed.
    let is_complete =
        suite.state == State::Ended && suite.tests.iter().any(|test| test.outcome.is_over());
    verdicts.fold(if is_complete { Verdict::Valid } else { Verdict::Unknown }, Verdict::max)
}
