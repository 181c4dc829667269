//! Whether a run ended as its plan expects, and whether it can.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers::linearizable::{ANOMALIES, OTHER_ANOMALIES};
use danso_checkers::{CHECKERS, isolation};
use danso_vocab::plan::Expect;
use danso_vocab::suggest::no_such;
use danso_vocab::{Checker, Params, Plan, Results, Verdict, Workload};

use super::{availability, faults};

/// Replaces other names of the expected anomalies by those in results.
///
/// # Errors
/// The index of an anomaly that no checker can report, and why. One that only checkers of other
/// workloads can report is accepted beside others, because a suite has one list for all of its
/// workloads.
pub(crate) fn resolve(
    mut expect: Expect,
    workload: &Workload,
    params: &Params,
) -> Result<Expect, (usize, String)> {
    let checkers = (workload.checkers)(params);
    let of_runs = [faults::CRASHED, availability::UNAVAILABLE];
    let usual = checkers.iter().flat_map(|checker| checker.anomalies()).copied();
    let usual: Vec<&str> = usual.chain(of_runs).collect();
    let is_possible = |name: &str| {
        usual.contains(&name) || checkers.iter().any(|checker| can_report(&**checker, name))
    };
    let is_known = |name: &str| {
        let all = CHECKERS.iter().filter_map(|spec| spec.checker(&BTreeMap::new()).ok());
        all.into_iter().any(|checker| can_report(&*checker, name))
    };
    for (i, name) in expect.anomalies.iter_mut().enumerate() {
        match isolation::anomaly(name).filter(|name| is_possible(name)) {
            _ if is_possible(name) => {}
            Some(known) => known.clone_into(name),
            None if is_known(name) => {}
            None => return Err((i, no_such("anomaly", name, &usual))),
        }
    }
    let first = expect.anomalies.first().filter(|_| expect.verdict == Verdict::Invalid);
    if let Some(first) = first
        && !expect.anomalies.iter().any(|name| is_possible(name))
    {
        let (name, usual) = (workload.name, usual.join(", "));
        return Err((0, format!("no checker of {name} reports `{first}`; they report {usual}")));
    }
    Ok(expect)
}

/// Whether a checker can report this anomaly.
fn can_report(checker: &dyn Checker, name: &str) -> bool {
    // The search reports anomalies of registers for other objects, too.
    let is_linearizable = checker.name() == "linearizable";
    let others = || [ANOMALIES, OTHER_ANOMALIES].concat();
    checker.anomalies().contains(&name) || is_linearizable && others().contains(&name)
}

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

/// The outcome as text; `None` if only `valid` was expected, since the verdict is sufficient then.
pub(crate) fn outcome(plan: &Plan, results: &Results) -> Option<String> {
    if plan.expect.verdict == Verdict::Valid {
        return None;
    }
    let levels = || results.levels.values();
    let is_open = levels().next().is_some() && levels().all(|levels| levels.required.is_empty());
    Some(match expectation(plan, results) {
        Ok(()) => format!("{}: as expected", wanted(plan)),
        // The verdict is `valid` if any level holds, whatever else was found.
        Err(_) if results.verdict == Verdict::Valid && is_open => {
            format!("{}: not judged, since no consistency level was required", wanted(plan))
        }
        Err(why) if results.verdict == Verdict::Valid => format!(
            "not met: {why} (correct if you removed the cause; if not, try another seed or a \
             longer load)"
        ),
        Err(why) => format!("not met: {why}"),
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
