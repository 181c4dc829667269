//! Whether the closing operations have read back what the system holds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::notes::Phase;
use danso_vocab::plan::Promise;
use danso_vocab::time::human;
use danso_vocab::{Op, Plan, Time};
use danso_workloads::{custom, late};

use super::case::Case;
use super::errors::quoted;
use super::system;

/// What they have left out.
pub(crate) fn missing(case: Case<'_>, plan: &Plan) -> Vec<String> {
    Vec::from_iter(after_healing(case, plan).or_else(|| unread_keys(case, plan)))
}

/// What limits a valid verdict.
pub(crate) fn remarks(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let mut remarks = Vec::new();
    if stopped_closing(case, plan).is_some() {
        let limit = human(limit(case, plan));
        remarks.push(format!(
            "the closing operations were stopped after {limit}, so some were not made"
        ));
    }
    let period = case.timeline.phase(Phase::Closing).zip(case.timeline.phase(Phase::End));
    let Some((from, to)) = period else { return remarks };
    let rules = plan.rules;
    let mut failed = last_attempts(case, plan, from);
    failed.retain(|op| !op.is_ok());
    if to - from >= rules.deadline && !failed.is_empty() && plan.workload.name != custom::NAME {
        let (count, errors) = (failed.len(), quoted(failed.into_iter()));
        remarks.push(format!("{count} of the closing operations never succeeded{errors}"));
    }
    if late::forbids_duplicates(&plan.workload.name, &plan.workload.params) {
        let can_watch = rules.promise != Promise::Test && crate::plan::closing::can_watch(plan);
        let advice = if can_watch { " (set expect.deadline to watch longer)" } else { "" };
        let seconds = (to - from).as_secs_f64();
        remarks
            .push(format!("danso watched for duplicates for {seconds:.1} s after healing{advice}"));
    }
    remarks
}

fn limit(case: Case<'_>, plan: &Plan) -> Duration {
    case.timeline.closing_limit.unwrap_or_else(|| crate::plan::closing::timeout(plan))
}

/// Problems with the closing operations, which read back what the system holds once all faults are
/// healed.
fn after_healing(case: Case<'_>, plan: &Plan) -> Option<String> {
    let Some(from) = case.timeline.phase(Phase::Closing) else {
        return Some("the run never reached its closing operations".to_owned());
    };
    let closing = || case.history.ops().filter(|op| op.inv_time() >= from);
    let total = closing().count();
    if total == 0 {
        let needs_none = system::judges_results(plan) || crate::plan::pairs::is_serial(plan);
        if plan.workload.name != custom::NAME || !needs_none {
            return Some("there are no closing operations".to_owned());
        }
        return not_recovered(case).map(|why| format!("after healing, {why}"));
    }
    let limit = limit(case, plan);
    if danso_workloads::promises_final_reads(&plan.workload.params)
        && timed_out(case, plan) == Some(true)
    {
        let nodes = not_recovered(case).map_or_else(String::new, |why| format!("; {why}"));
        let (limit, errors) = (human(limit), quoted(closing()));
        return Some(format!("the final reads did not finish within {limit}{errors}{nodes}"));
    }
    let ok = closing().filter(|op| op.is_ok()).count();
    let least = plan.expect.ok_rate;
    if ok as f64 / total as f64 >= least || answered(case, plan, from) {
        return None;
    }
    let nodes = not_recovered(case).map_or_else(String::new, |why| format!("; {why}"));
    let after = if case.faults.is_empty() { "the load" } else { "healing" };
    Some(format!(
        "after {after} only {ok} of {total} operations succeeded, less than expect.ok-rate = \
         {least}{}{nodes}",
        quoted(closing()),
    ))
}

/// When the closing operations began, if they were still being made at their time limit.
fn stopped_closing(case: Case<'_>, plan: &Plan) -> Option<Time> {
    let from = case.timeline.phase(Phase::Closing)?;
    timed_out(case, plan)?.then_some(from)
}

/// The objects of a `[workload]` that no closing operation reached before the time limit.
fn unread_keys(case: Case<'_>, plan: &Plan) -> Option<String> {
    let from = stopped_closing(case, plan).filter(|_| plan.workload.name == custom::NAME)?;
    let [used, read] = [false, true].map(|is_closing| {
        let ops =
            case.history.ops().filter(|op| op.is_ok() && (op.inv_time() >= from) == is_closing);
        ops.filter_map(Op::key).collect::<BTreeSet<_>>()
    });
    let (unread, all) = (used.difference(&read).count(), used.len());
    let limit = human(limit(case, plan));
    (unread > 0).then(|| {
        format!("{unread} of {all} keys were not read back within {limit}: use fewer keys, or more clients")
    })
}

/// Whether the time limit stopped the last round of closing operations; `None` if they never ended.
fn timed_out(case: Case<'_>, plan: &Plan) -> Option<bool> {
    case.timeline.phase(Phase::End)?;
    // The finding on late effects reports damaged notes.
    let wait = crate::plan::closing::wait(plan).and_then(|wait| wait.recorded(case.history).ok());
    let last = wait.and_then(|mut wait| wait.rounds.pop());
    Some(match last {
        Some(last) => !last.whole,
        None => case.timeline.closing_limit.is_some(),
    })
}

/// Why a node was not ready after healing, if one was not.
pub(crate) fn not_recovered(case: Case<'_>) -> Option<&str> {
    case.timeline.nodes.not_recovered().map(|(_, reason)| reason).next()
}

/// Whether enough closing operations finally succeeded, however often they were tried. Only applies if
/// they were not stopped by the time limit: otherwise some may not have been tried at all.
fn answered(case: Case<'_>, plan: &Plan, from: Time) -> bool {
    if timed_out(case, plan) != Some(false) {
        return false;
    }
    // They only finish with a success, but each attempt may have another value.
    if plan.workload.name == custom::NAME {
        return true;
    }
    let last = last_attempts(case, plan, from);
    last.iter().filter(|op| op.is_ok()).count() as f64 / last.len() as f64 >= plan.expect.ok_rate
}

/// The last attempt of each worker at each of its calls since `from`.
fn last_attempts<'h>(case: Case<'h>, plan: &Plan, from: Time) -> Vec<Op<'h>> {
    // A worker's next process has its number plus that of all workers.
    let workers = plan.load.workers().max(1);
    let mut last = BTreeMap::new();
    for op in case.history.ops().filter(|op| op.inv_time() >= from) {
        last.insert((op.process().0 % workers, op.f_id(), op.key_id(), op.arg_id()), op);
    }
    last.into_values().collect()
}
