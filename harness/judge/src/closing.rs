//! Whether the closing operations have read back what the system holds.

use crate::plan::end_of_run;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::notes::Phase;
use danso_vocab::plan::Promise;
use danso_vocab::time::human;
use danso_vocab::{Op, Plan, Time, Value};
use danso_workloads::UsedKeys;
use danso_workloads::end_of_run::{Closing, EndOfRun};

use super::case::Case;
use super::errors::quoted;
use super::system;

const NO_READ: &str = "nothing reads back the keys that the workload has written: add an operation with `reads = true`, or a [[check]]";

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
    let period =
        case.timeline.first_phase(Phase::Closing).zip(case.timeline.first_phase(Phase::End));
    let Some((from, to)) = period else { return remarks };
    let (rules, end) = (plan.rules, end_of_run(plan));
    let mut failed = last_attempts(case, plan, from);
    failed.retain(|op| !op.is_ok());
    if to - from >= rules.deadline && !failed.is_empty() && end.closing != Closing::Insists {
        let (count, errors) = (failed.len(), quoted(failed.into_iter()));
        remarks.push(format!("{count} of the closing operations never succeeded{errors}"));
    }
    if end.forbids_duplicates {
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
        let may_have_none = matches!(end_of_run(plan).closing, Closing::Insists | Closing::Absent);
        if !may_have_none || !needs_none {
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

/// The keys with an acknowledged write that no closing operation has read back.
fn unread_keys(case: Case<'_>, plan: &Plan) -> Option<String> {
    let EndOfRun { closing: kind, keys: place, .. } = end_of_run(plan);
    let (from, reads) = (case.timeline.phase(Phase::Closing)?, crate::plan::reads(plan));
    let successes = || case.history.ops().filter(|op| op.is_ok());
    let writes = || successes().filter(|op| op.inv_time() < from && !reads.contains(op.f()));
    let closing = successes().filter(|op| op.inv_time() >= from);
    let is_stopped = stopped_closing(case, plan).is_some();
    let (written, read) = match kind {
        Closing::Absent => {
            let is_judged =
                system::judges_results(plan) || crate::plan::pairs::list(plan).is_some();
            let has_keys = writes().any(|op| op.key_id().is_some());
            return (!is_judged && has_keys).then(|| NO_READ.to_owned());
        }
        // Otherwise each of them has succeeded. A key has none if they need an earlier call.
        Closing::Insists => is_stopped.then(|| (keys(writes()), keys(closing)))?,
        Closing::Tries | Closing::Waits | Closing::Watches => {
            let used = UsedKeys::new(place?);
            (used.keys_of(writes(), true), used.keys_of(closing, false))
        }
    };
    let (unread, all) = (written.difference(&read).count(), written.len());
    let why = if is_stopped {
        format!(" within {}: use fewer keys, or more clients", human(limit(case, plan)))
    } else {
        quoted(case.history.ops().filter(|op| op.inv_time() >= from))
    };
    (unread > 0).then(|| format!("{unread} of {all} keys were not read back{why}"))
}

fn keys<'h>(ops: impl Iterator<Item = Op<'h>>) -> BTreeSet<Value> {
    ops.filter_map(|op| Some(op.key()?.into_owned())).collect()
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
    if end_of_run(plan).closing == Closing::Insists {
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
