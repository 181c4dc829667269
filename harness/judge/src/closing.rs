//! Whether the closing operations have read back what the system holds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_engine::run::CLOSING_STOPPED;
use danso_vocab::stored::{Promise, RunPlan, RunRule};
use danso_vocab::time::human;
use danso_vocab::{History, Op, Time};
use danso_workloads::{custom, late};

use super::case::{Case, phase};
use super::errors::quoted;
use super::system;

/// What they have left out.
pub(crate) fn missing(Case { history, .. }: Case<'_>, plan: &RunPlan) -> Vec<String> {
    Vec::from_iter(after_healing(history, plan).or_else(|| unread_keys(history, plan)))
}

/// What limits a valid verdict.
pub(crate) fn remarks(history: &History, plan: &RunPlan) -> Vec<String> {
    let mut remarks = Vec::new();
    if stopped_closing(history, plan).is_some() {
        let limit = human(limit(history, plan));
        remarks.push(format!(
            "the closing operations were stopped after {limit}, so some were not made"
        ));
    }
    let period = phase(history, "closing").zip(phase(history, "end"));
    let Some((rules, (from, to))) = plan.rules_with(RunRule::CloseUntilDeadline).zip(period) else {
        return remarks;
    };
    let mut failed = last_attempts(history, plan, from);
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

/// The time limit of the last round that did not finish, if the run has recorded one.
fn recorded_limit(history: &History) -> Option<Duration> {
    let (_, _, note) = history.notes().filter(|(_, _, it)| it.f == CLOSING_STOPPED).last()?;
    Some(Duration::from_millis(note.value.int().unwrap_or_default().unsigned_abs()))
}

fn limit(history: &History, plan: &RunPlan) -> Duration {
    recorded_limit(history).unwrap_or_else(|| crate::plan::closing::timeout(plan))
}

/// Problems with the closing operations, which read back what the system holds once all faults are
/// healed.
fn after_healing(history: &History, plan: &RunPlan) -> Option<String> {
    let Some(from) = phase(history, "closing") else {
        return Some("the run never reached its closing operations".to_owned());
    };
    let closing = || history.ops().filter(|op| op.inv_time() >= from);
    let total = closing().count();
    if total == 0 {
        let needs_none = system::judges_results(plan) || crate::plan::pairs::is_serial(plan);
        if plan.workload.name != custom::NAME || !needs_none {
            return Some("there are no closing operations".to_owned());
        }
        return not_recovered(history).map(|why| format!("after healing, {why}"));
    }
    let limit = limit(history, plan);
    if danso_workloads::promises_final_reads(&plan.workload.params)
        && timed_out(history, plan, from) == Some(true)
    {
        let nodes = not_recovered(history).map_or_else(String::new, |why| format!("; {why}"));
        let (limit, errors) = (human(limit), quoted(closing()));
        return Some(format!("the final reads did not finish within {limit}{errors}{nodes}"));
    }
    let ok = closing().filter(|op| op.is_ok()).count();
    let least = plan.expect.ok_rate;
    if ok as f64 / total as f64 >= least || answered(history, plan, from) {
        return None;
    }
    let nodes = not_recovered(history).map_or_else(String::new, |why| format!("; {why}"));
    Some(format!(
        "after healing only {ok} of {total} operations succeeded, less than expect.ok-rate = \
         {least}{}{nodes}",
        quoted(closing()),
    ))
}

/// When the closing operations began, if they were still being made at their time limit.
fn stopped_closing(history: &History, plan: &RunPlan) -> Option<Time> {
    let from = phase(history, "closing")?;
    let last = history.ops().map(|op| op.res_time().unwrap_or(op.inv_time())).max()?;
    let is_late = plan.follows(RunRule::CloseUntilDeadline)
        || last >= from + crate::plan::closing::timeout(plan).mul_f64(0.95);
    (is_late && timed_out(history, plan, from)?).then_some(from)
}

/// The objects of a `[workload]` that no closing operation reached before the time limit.
fn unread_keys(history: &History, plan: &RunPlan) -> Option<String> {
    let from = stopped_closing(history, plan).filter(|_| plan.workload.name == custom::NAME)?;
    let [used, read] = [false, true].map(|is_closing| {
        let ops = history.ops().filter(|op| op.is_ok() && (op.inv_time() >= from) == is_closing);
        ops.filter_map(Op::key).collect::<BTreeSet<_>>()
    });
    let (unread, all) = (used.difference(&read).count(), used.len());
    let limit = human(limit(history, plan));
    (unread > 0).then(|| {
        format!("{unread} of {all} keys were not read back within {limit}: use fewer keys, or more clients")
    })
}

/// Whether the time limit stopped the last round of closing operations; `None` if they never ended.
fn timed_out(history: &History, plan: &RunPlan, from: Time) -> Option<bool> {
    let took = phase(history, "end")? - from;
    // The finding on late effects reports damaged notes.
    let wait = crate::plan::closing::wait(plan).and_then(|wait| wait.recorded(history).ok());
    let last = wait.and_then(|mut wait| wait.rounds.pop());
    Some(match last {
        Some(last) => !last.whole,
        None if plan.follows(RunRule::CloseUntilDeadline) => recorded_limit(history).is_some(),
        None => took >= crate::plan::closing::timeout(plan),
    })
}

/// Why a node was not ready after healing, if one was not.
pub(crate) fn not_recovered(history: &History) -> Option<&str> {
    let notes = history.notes().filter(|(_, _, n)| n.f == danso_engine::cluster::NOT_RECOVERED);
    notes.filter_map(|(_, _, n)| n.value.str()).next()
}

/// Whether enough closing operations finally succeeded, however often they were tried. Only applies if
/// they were not stopped by the time limit: otherwise some may not have been tried at all.
fn answered(history: &History, plan: &RunPlan, from: Time) -> bool {
    let least = match plan.rules_with(RunRule::CloseUntilDeadline) {
        _ if timed_out(history, plan, from) != Some(false) => return false,
        // They only finish with a success, but each attempt may have another value.
        Some(_) if plan.workload.name == custom::NAME => return true,
        Some(_) => plan.expect.ok_rate,
        None => 1.0,
    };
    let last = last_attempts(history, plan, from);
    last.iter().filter(|op| op.is_ok()).count() as f64 / last.len() as f64 >= least
}

/// The last attempt of each worker at each of its calls since `from`.
fn last_attempts<'h>(history: &'h History, plan: &RunPlan, from: Time) -> Vec<Op<'h>> {
    // A worker's next process has its number plus that of all workers.
    let workers = plan.load.workers().max(1);
    let mut last = BTreeMap::new();
    for op in history.ops().filter(|op| op.inv_time() >= from) {
        last.insert((op.process().0 % workers, op.f_id(), op.key_id(), op.arg_id()), op);
    }
    last.into_values().collect()
}
