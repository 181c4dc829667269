//! Whether each kind of operation worked again after the last fault.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::errors::is_refusal;
use danso_record::notes::Phase;
use danso_record::notes::recovery::{Attempts, QuietPeriod, Recovery, Reliability};
use danso_vocab::plan::IdleTime;
use danso_vocab::{FaultId, Op, Plan, Value};

use super::case::Case;
use super::errors::quoted_counts;

/// A fault has healed, but nothing was tried again. What was tried and failed has its own finding.
pub(crate) fn missing(Case { history, faults, .. }: Case<'_>, _: &Plan) -> Vec<String> {
    let has_healed = faults.iter().any(|fault| fault.stop.is_some());
    let why = "the run ended before it had tried all operations again after the last fault";
    Vec::from_iter(
        (has_healed && Recovery::from_history(history).is_none()).then(|| why.to_owned()),
    )
}

/// The time from the end of the last fault until an operation had succeeded, and so had each kind at
/// each node that first had errors. `None` without faults, or if the system did not recover,
/// even after an earlier fault.
pub(crate) fn duration(case: Case<'_>) -> Option<Duration> {
    let healed = case.faults.iter().filter_map(|fault| fault.stop).max()?;
    if !QuietPeriod::all(case.history).is_ok_and(|periods| periods.is_empty()) {
        return None;
    }
    // For each kind and node: whether it had an error before its first success, and when that ended.
    let mut kinds = BTreeMap::new();
    for op in case.history.ops().filter(|op| op.inv_time() >= healed) {
        match kinds.entry((op.f(), op.node())).or_insert((false, None)) {
            (_, Some(_)) => {}
            (_, first_ok) if op.is_ok() => *first_ok = op.res_time(),
            (had_error, _) => *had_error |= !op.reason().is_some_and(is_refusal),
        }
    }
    let mut kinds: Vec<_> = kinds.into_values().collect();
    for (.., attempts) in Recovery::from_history(case.history).unwrap_or_default().all() {
        if attempts.has_only_errors() || attempts.is_partial() {
            return None;
        }
        kinds.push((!attempts.errors.is_empty(), attempts.first_ok));
    }
    let first = kinds.iter().filter_map(|(_, first_ok)| *first_ok).min();
    let last =
        kinds.iter().filter_map(|(had_error, first_ok)| first_ok.filter(|_| *had_error)).max();
    Some(first.max(last)? - healed)
}

/// The kinds of a valid run that did not succeed again, or only late.
pub(crate) fn remarks(case: Case<'_>) -> Vec<String> {
    let deadline = case.plan.map(|plan| plan.rules.deadline);
    let slow = deadline.zip(duration(case)).filter(|(deadline, took)| took > deadline);
    let slow = slow.map(|(deadline, took)| {
        let seconds = took.as_secs_f64();
        if has_waited_without_calls(case) {
            format!(
                "no operation was tried while the deadline passed, so recovery may have taken up to \
                 {seconds:.1} s"
            )
        } else {
            format!("recovery took {seconds:.1} s; expect.deadline = {deadline:?} begins when all nodes \
                 are ready, and again when the load has ended")
        }
    });
    let recovery = Recovery::from_history(case.history).unwrap_or_default();
    let since = since(recovery.after);
    let without_success = recovery.overall().filter(|(_, it)| it.ok == 0 && !it.has_only_errors());
    let words = without_success.map(|(f, attempts)| match attempts.refused {
        0 => format!("{f} was not tested after {since}: the workload no longer called it"),
        n => format!(
            "after {since}, {f} was refused {n} times and never succeeded{}",
            errors(attempts)
        ),
    });
    words.chain(unconfirmed(&recovery)).chain(slow).collect()
}

/// Whether the closing operations began only at the deadline, as they may with `skip-idle`.
fn has_waited_without_calls(case: Case<'_>) -> bool {
    let rules = case.plan.map(|plan| plan.rules);
    let Some((rules, closing)) = rules.zip(case.timeline.phase(Phase::Closing)) else {
        return false;
    };
    let wait = closing..closing + rules.deadline;
    rules.idle_time != IdleTime::Avoided
        && !case.history.ops().any(|op| wait.contains(&op.inv_time()))
}

/// What a valid run has not seen to work reliably.
fn unconfirmed(recovery: &Recovery) -> Vec<String> {
    let mut remarks = Vec::new();
    for (f, attempts) in recovery.overall() {
        if let Some(reliability @ Reliability { before, after, .. }) = attempts.worst_reliability()
            && after.outages > 0
            && (!reliability.is_steady() || reliability.relapses > 0)
        {
            remarks.push(format!(
                "{} of {} {f} operations failed after healing, and {} of {} before any fault",
                after.outages, after.all, before.outages, before.all
            ));
        }
    }
    let mut keys = recovery
        .all()
        .filter(|(.., it)| it.ok == 0 && it.refused == 0)
        .filter_map(|((f, _), key, attempts)| Some((f, key?, attempts)));
    if let Some((f, key, attempts)) = keys.next() {
        let others = if keys.next().is_some() { " and others" } else { "" };
        let fate = if attempts.count() == 0 {
            "was not tried again after its last outage"
        } else {
            "still fails, as it did before any fault"
        };
        remarks.push(format!("{f} on key {key}{others} {fate}"));
    }
    remarks
}

/// Whether the errors of an operation on a key are no news: its kind failed as often before any fault,
/// or it failed on that key then, and has never worked there.
pub(crate) fn failed_as_often_before(
    case: Case<'_>,
    f: &str,
    key: &Value,
    attempts: &Attempts,
) -> bool {
    let doubtful = attempts.doubtful().filter(|_| !attempts.has_more_outages());
    let Some(reliability) = doubtful.or(attempts.reliability).filter(|it| it.before.outages > 0)
    else {
        return false;
    };
    let is_as_before = match doubtful {
        Some(doubtful) => !doubtful.was_better_before(),
        None => reliability.is_as_before(),
    };
    let first_fault = case.begun().first().map_or(case.history.end(), |fault| fault.period.0);
    let ops = || case.history.ops().filter(|op| op.f() == f && op.key().as_deref() == Some(key));
    is_as_before
        || !ops().any(Op::is_ok) && ops().filter_map(Op::res_time).any(|end| end < first_fault)
}

fn since(fault: Option<FaultId>) -> String {
    fault.map_or_else(|| "the last restart of a node".to_owned(), |id| id.to_string())
}

pub(crate) fn errors(attempts: &Attempts) -> String {
    quoted_counts(attempts.errors.iter().map(|(error, count)| (error.as_str(), *count)))
}
