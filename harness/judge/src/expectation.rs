//! Whether a run ended as its plan expects.

use std::collections::BTreeSet;

use danso_record::judgement::Expectation;
use danso_record::{Judgement, Symptom};
use danso_vocab::{Plan, Verdict};

use crate::plan::point_of;

/// Whether a judgement matches the expectations of `plan`: its verdict and, if that is `invalid` and it
/// names anomalies, one of these.
///
/// # Errors
/// One line: the expected and the actual result.
pub fn expectation(plan: &Plan, judgement: &Judgement) -> Result<(), String> {
    let (expect, verdict) = (&plan.expect, judgement.verdict);
    if verdict != expect.verdict {
        let is_gone = verdict == Verdict::Valid && !finding(plan).is_empty();
        let fix =
            if is_gone { " (if the bug is fixed, set expect.verdict = \"valid\")" } else { "" };
        return Err(format!("expected {}, got {verdict}{fix}", wanted(plan)));
    }
    let anomalies = judgement.anomalies();
    let found: BTreeSet<&str> = anomalies.map(|a| &*a.name).collect();
    let named = verdict == Verdict::Invalid && !expect.anomalies.is_empty();
    if named && !expect.anomalies.iter().any(|name| found.contains(name.as_str())) {
        let found: Vec<_> = found.into_iter().collect();
        return Err(format!("expected {}, found {}", wanted(plan), found.join(", ")));
    }
    // The run has compared its symptoms.
    match &judgement.expectation {
        Some(Expectation::NotMet(why)) if !finding(plan).is_empty() => Err(why.clone()),
        _ => Ok(()),
    }
}

/// `expect.finding`, if the plan expects that bug.
fn finding(plan: &Plan) -> Vec<String> {
    match plan.expect.verdict {
        Verdict::Invalid => plan.inspection.finding.clone(),
        _ => Vec::new(),
    }
}

/// As [`outcome`], and compares the anomalies with `expect.finding`.
pub fn outcome_of_run(plan: &Plan, judgement: &Judgement) -> Option<Expectation> {
    let listed = finding(plan);
    if listed.is_empty() || judgement.verdict != Verdict::Invalid {
        return outcome(plan, judgement);
    }
    let symptoms = judgement.anomalies().map(|anomaly| Symptom::new(anomaly).to_string());
    let others: BTreeSet<String> = symptoms.filter(|it| !listed.contains(it)).collect();
    let has_points = plan.schedule.injections.iter().any(|it| point_of(it).is_some());
    let why = if !others.is_empty() {
        format!("expect.finding does not list {}", super::system::listed(&Vec::from_iter(others)))
    } else if has_points && reached_points(plan, judgement).is_empty() {
        "the anomaly has another cause, since the test never reached its point".to_owned()
    } else {
        return outcome(plan, judgement);
    };
    Some(Expectation::NotMet(why))
}

/// The points of a plan at which one of its faults began.
pub fn reached_points(plan: &Plan, judgement: &Judgement) -> BTreeSet<String> {
    let faults = plan.schedule.injections.iter().zip(&judgement.faults);
    faults.filter(|(_, report)| report.start.is_some()).filter_map(|(it, _)| point_of(it)).collect()
}

/// The outcome; `None` if only `valid` was expected, since the verdict is sufficient then.
pub fn outcome(plan: &Plan, judgement: &Judgement) -> Option<Expectation> {
    if plan.expect.verdict == Verdict::Valid {
        return None;
    }
    let levels = || judgement.levels.values();
    let is_open = levels().next().is_some() && levels().all(|levels| levels.required.is_empty());
    Some(match expectation(plan, judgement) {
        Ok(()) => Expectation::Met(format!("{}: as expected", wanted(plan))),
        // The verdict is `valid` if any level holds, whatever else was found.
        Err(_) if judgement.verdict == Verdict::Valid && is_open => Expectation::Met(format!(
            "{}: not judged, since no consistency level was required",
            wanted(plan)
        )),
        Err(why) if judgement.verdict == Verdict::Valid && finding(plan).is_empty() => {
            Expectation::NotMet(format!(
                "{why} (correct if you removed the cause; if not, try another seed or a longer load)"
            ))
        }
        Err(why) => Expectation::NotMet(why),
    })
}

/// The expectations of `plan`, as text: `invalid with stale-read or lost-write`.
pub fn wanted(plan: &Plan) -> String {
    described(plan.expect.verdict, &plan.expect.anomalies, &finding(plan))
}

/// The same for the keys `verdict`, `anomaly` and `finding`.
pub fn described(verdict: Verdict, anomalies: &[String], finding: &[String]) -> String {
    match (verdict, if anomalies.is_empty() { finding } else { anomalies }) {
        (Verdict::Invalid, names @ [_, ..]) => format!("{verdict} with {}", names.join(" or ")),
        _ => verdict.to_string(),
    }
}

#[cfg(test)]
mod tests;
