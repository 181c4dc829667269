//! How long recovery took, and what a valid run has not tried again.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::error_code::ErrorClass;

use crate::case::Case;

/// The time from the end of the last fault until an operation had succeeded, and each kind that first had
/// errors had an answer at each node. `None` without faults, or if any obligation was not met.
pub(crate) fn duration(case: Case<'_>) -> Option<Duration> {
    let healed = case.faults.iter().filter_map(|fault| fault.stop).max()?;
    case.liveness.filter(|liveness| liveness.failures.is_empty())?;
    let later = || case.history.ops().filter(|op| op.inv_time() >= healed);
    // For each kind and node: whether it had an error before its first answer, and when that ended.
    let mut kinds = BTreeMap::new();
    for op in later() {
        let is_answer = op.is_ok() || op.error_class() == Some(ErrorClass::Refusal);
        match kinds.entry((op.f_id(), op.node())).or_insert((false, None)) {
            (_, Some(_)) => {}
            (_, answered) if is_answer => *answered = op.res_time(),
            (had_error, _) => *had_error = true,
        }
    }
    let first = later().find(|op| op.is_ok())?.res_time();
    let last = kinds
        .into_values()
        .filter(|(had_error, _)| *had_error)
        .filter_map(|(_, answered)| answered)
        .max();
    Some(first.max(last)? - healed)
}

/// What limits a valid verdict on recovery.
pub(crate) fn remarks(case: Case<'_>) -> Vec<String> {
    let (Some(plan), Some(liveness)) = (case.plan, case.liveness) else { return Vec::new() };
    let (keys, kinds): (Vec<_>, Vec<_>) = liveness.uncalled.iter().partition(|it| it.key.is_some());
    let mut remarks = Vec::new();
    for kind in kinds {
        remarks.push(format!(
            "{kind} was not tested after the last fault: the workload no longer called it"
        ));
    }
    if let Some(first) = keys.first() {
        let others = if keys.len() > 1 { " and others" } else { "" };
        remarks.push(format!("{first}{others} was not tried again after its last error"));
    }
    let deadline = plan.rules.deadline;
    if let Some(took) = duration(case).filter(|took| *took > deadline) {
        remarks.push(format!(
            "recovery may have taken up to {:.1} s; expect.deadline = {deadline:?} runs only while all nodes \
             are ready and the operation is tried",
            took.as_secs_f64()
        ));
    }
    remarks
}
