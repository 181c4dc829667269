//! Whether a run ended as its plan expects.

use std::collections::BTreeSet;

use danso_vocab::stored::Expectation;
use danso_vocab::{Plan, Results, Verdict};

/// Whether `results` match the expectations of `plan`: its verdict and, if that is `invalid` and it
/// names anomalies, one of these.
///
/// # Errors
/// One line: the expected and the actual result.
pub(crate) fn expectation(plan: &Plan, results: &Results) -> Result<(), String> {
    let (expect, verdict) = (&plan.expect, results.verdict);
    if verdict != expect.verdict {
        return Err(format!("expected {}, got {verdict}", wanted(plan)));
    }
    let anomalies = results.findings.iter().flat_map(|f| &f.anomalies);
    let found: BTreeSet<&str> = anomalies.map(|a| &*a.name).collect();
    let named = verdict == Verdict::Invalid && !expect.anomalies.is_empty();
    if named && !expect.anomalies.iter().any(|name| found.contains(name.as_str())) {
        let found: Vec<_> = found.into_iter().collect();
        return Err(format!("expected {}, found {}", wanted(plan), found.join(", ")));
    }
    Ok(())
}

/// The outcome; `None` if only `valid` was expected, since the verdict is sufficient then.
pub(crate) fn outcome(plan: &Plan, results: &Results) -> Option<Expectation> {
    if plan.expect.verdict == Verdict::Valid {
        return None;
    }
    let levels = || results.levels.values();
    let is_open = levels().next().is_some() && levels().all(|levels| levels.required.is_empty());
    Some(match expectation(plan, results) {
        Ok(()) => Expectation::Met(format!("{}: as expected", wanted(plan))),
        // The verdict is `valid` if any level holds, whatever else was found.
        Err(_) if results.verdict == Verdict::Valid && is_open => Expectation::Met(format!(
            "{}: not judged, since no consistency level was required",
            wanted(plan)
        )),
        Err(why) if results.verdict == Verdict::Valid => Expectation::NotMet(format!(
            "{why} (correct if you removed the cause; if not, try another seed or a longer load)"
        )),
        Err(why) => Expectation::NotMet(why),
    })
}

/// The expectations of `plan`, as text: `invalid with stale-read or lost-write`.
pub(crate) fn wanted(plan: &Plan) -> String {
    let expect = &plan.expect;
    match (expect.verdict, expect.anomalies.as_slice()) {
        (Verdict::Invalid, [_, ..]) => {
            format!("{} with {}", expect.verdict, expect.anomalies.join(" or "))
        }
        _ => expect.verdict.to_string(),
    }
}
