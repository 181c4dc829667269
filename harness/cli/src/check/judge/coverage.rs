//! Whether a run tested what it was meant to test. Any gap makes the verdict `unknown`, and is
//! reported with the errors that clients received.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis;
use danso_vocab::event::note;
use danso_vocab::stored::RunPlan;
use danso_vocab::{Finding, History, Note, Op, Time};
use danso_workloads::{custom, saga};

use super::errors::quoted;
use super::faults::in_force;
use super::status::JudgedFault;
use super::{asked_for, effects, postponed, recovery, system};
use crate::plan::workload::Operation;

/// The name of the finding.
pub(super) const NAME: &str = "coverage";
/// Fewer successes of one kind of operation are mentioned if most of its operations failed.
const MIN_SUCCESSES: u64 = 5;
/// The maximum number of such kinds that are mentioned.
const MAX_RARE: usize = 3;
/// Operations of Jepsen that always end with `info`.
const NEVER_OK: [&str; 2] = ["crash", "debug-topic-partitions"];

/// Whether the run tested what it was meant to test.
pub(super) fn coverage(
    history: &History,
    plan: Option<&RunPlan>,
    ops: &[Operation],
    faults: &[JudgedFault],
    interrupted: Option<&str>,
) -> Finding {
    let mut missing = Vec::new();
    if let Some(reason) = interrupted {
        missing.push(format!("the run was cut short: {reason}"));
    } else if phase(history, "load").is_none() && plan.is_some_and(crashes_first_start) {
        let why = not_recovered(history).unwrap_or("a node exited");
        let reason = format!("the load never began: after a crash of the first start, {why}");
        return Finding::unknown(NAME, reason);
    }
    if history.is_empty() {
        missing.push("the history has no operation".to_owned());
    }
    if let Some(plan) = plan {
        missing.extend(never_succeeded(history, plan, ops));
        missing.extend(too_few(history, plan));
        if interrupted.is_none() {
            missing.extend(after_healing(history, plan).or_else(|| unread_keys(history, plan)));
            missing.extend(recovery::missing(history, plan, faults));
            missing.extend(during_faults(history, plan, faults));
        }
        missing.extend(effects::missing(plan, faults));
        missing.extend(postponed::missing(history, plan, faults));
        missing.extend(lost(history));
    }
    if missing.is_empty() && !history.ops().any(Op::is_ok) {
        let errors = quoted(history.ops());
        missing.push(format!("none of {} operations succeeded{errors}", history.len()));
    }
    if !missing.is_empty() {
        return Finding::unknown(NAME, missing.join("; "));
    }
    let mut reasons = vec![match plan {
        None => "the history has operations that succeeded".to_owned(),
        Some(_) if faults.is_empty() => {
            "every kind of operation succeeded; no faults were requested".to_owned()
        }
        Some(plan) => {
            format!("every kind of operation succeeded and {}", effects::summary(plan, faults))
        }
    }];
    reasons.extend(postponed::remark(history));
    if let Some(plan) = plan.filter(|plan| stopped_closing(history, plan).is_some()) {
        let limit = danso_vocab::time::human(crate::plan::closing::timeout(plan));
        reasons.push(format!(
            "the closing operations were stopped after {limit}, so some were not made"
        ));
    }
    reasons.extend(rarely_succeeded(history));
    reasons.extend(recovery::remarks(history));
    Finding::valid(NAME, reasons.join("; "))
}

fn crashes_first_start(plan: &RunPlan) -> bool {
    plan.schedule.injections.iter().any(|it| nemesis::is_at_first_start(&it.fault))
}

/// Kinds of operations that succeeded so rarely that the verdict says little about them. That can
/// be correct, as for a contended lock, so it is only mentioned.
fn rarely_succeeded(history: &History) -> Vec<String> {
    let is_rare = |ok: u64, total: u64| ok * 10 < total || ok < MIN_SUCCESSES && ok * 2 < total;
    let rare =
        history.counts().into_iter().filter(|(_, counts)| is_rare(counts.ok, counts.total()));
    let words = rare.filter(|(f, _)| !NEVER_OK.contains(f)).take(MAX_RARE).map(|(f, counts)| {
        let errors = quoted(history.ops().filter(|op| op.f() == f));
        format!("only {} of {} {f} operations succeeded{errors}", counts.ok, counts.total())
    });
    words.collect()
}

/// Kinds of operations in the load that never succeeded.
fn never_succeeded(history: &History, plan: &RunPlan, ops: &[Operation]) -> Vec<String> {
    let (counts, asked) = (history.counts(), asked_for(plan));
    let count = |f: &str| counts.get(f).copied().unwrap_or_default();
    let asked = |op: &&Operation| asked.as_ref().is_none_or(|a| a.contains(&*op.f));
    let failed = ops.iter().filter(asked).filter(|op| count(&op.f).ok == 0);
    let failed = failed.filter(|op| op.reads || !sagas_ran(history, plan));
    let mut failed: Vec<&Operation> = failed.collect();
    // Those that were never tried usually depend on the others, whose errors show the cause.
    failed.sort_by_key(|op| count(&op.f).total() == 0);
    let words = failed.into_iter().map(|op| {
        let errors = quoted(history.ops().filter(|o| o.f() == op.f));
        let tried = count(&op.f).total();
        let why = op.precondition.as_ref().filter(|_| tried == 0);
        let why = why.map(|why| format!(": {why}")).unwrap_or_default();
        format!("no {} ever succeeded, of {tried} tried{errors}{why}", op.f)
    });
    words.collect()
}

/// Whether the outcomes or the effects of a `[saga]` show sagas. Then `start` has worked, even if
/// each one waited for its saga for longer than the timeout.
fn sagas_ran(history: &History, plan: &RunPlan) -> bool {
    let reads = history.ops().filter(|op| matches!(op.f(), "outcome" | "effects"));
    let mut results = reads.filter_map(Op::ret);
    plan.workload.name == saga::NAME
        && results.any(|result| !result.is_nil() && result.list().is_none_or(|it| !it.is_empty()))
}

/// Fewer operations than the test requires.
fn too_few(history: &History, plan: &RunPlan) -> Option<String> {
    let (ok, least) = (history.counts().values().map(|c| c.ok).sum::<u64>(), plan.expect.min_ops);
    let errors = || quoted(history.ops());
    (ok < least).then(|| {
        format!("{ok} operations succeeded, fewer than expect.min-ops = {least}{}", errors())
    })
}

/// Nodes of unknown state, because the connection to their host was lost.
fn lost(history: &History) -> impl Iterator<Item = String> + '_ {
    let lost = history.notes().filter(|(_, _, n)| n.f == danso_engine::target::remote::NODE_LOST);
    let nodes: BTreeSet<danso_vocab::NodeId> = lost.flat_map(|(_, _, n)| n.nodes.clone()).collect();
    nodes.into_iter().map(|node| format!("the connection to the host of {node} was lost"))
}

/// When a phase of the run began.
pub(super) fn phase(history: &History, name: &str) -> Option<Time> {
    let is = |n: &Note| n.f == note::PHASE && n.value.str() == Some(name);
    history.notes().find_map(|(_, time, n)| is(n).then_some(time))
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
        if plan.workload.name != custom::NAME || !system::judges_results(plan) {
            return Some("there are no closing operations".to_owned());
        }
        return not_recovered(history).map(|why| format!("after healing, {why}"));
    }
    let limit = crate::plan::closing::timeout(plan);
    if danso_workloads::promises_final_reads(&plan.workload.params)
        && timed_out(history, plan, from) == Some(true)
    {
        let nodes = not_recovered(history).map_or_else(String::new, |why| format!("; {why}"));
        let (limit, errors) = (danso_vocab::time::human(limit), quoted(closing()));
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
    let is_late = last >= from + crate::plan::closing::timeout(plan).mul_f64(0.95);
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
    let limit = danso_vocab::time::human(crate::plan::closing::timeout(plan));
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
    Some(last.map_or(took >= crate::plan::closing::timeout(plan), |last| !last.whole))
}

/// Why a node was not ready after healing, if one was not.
fn not_recovered(history: &History) -> Option<&str> {
    let notes = history.notes().filter(|(_, _, n)| n.f == danso_engine::cluster::NOT_RECOVERED);
    notes.filter_map(|(_, _, n)| n.value.str()).next()
}

/// Whether every closing operation finally succeeded, however often it was tried. Only applies if
/// they were not stopped by the time limit: otherwise some may not have been tried at all.
fn answered(history: &History, plan: &RunPlan, from: Time) -> bool {
    if timed_out(history, plan, from) != Some(false) {
        return false;
    }
    let workers = plan.load.workers().max(1);
    let mut last = BTreeMap::new();
    for op in history.ops().filter(|op| op.inv_time() >= from) {
        // A worker's next process has its number plus that of all workers.
        let call = (op.process().0 % workers, op.f_id(), op.key_id(), op.arg_id());
        let latest = last.entry(call).or_insert((op.inv_rank(), op.is_ok()));
        *latest = (*latest).max((op.inv_rank(), op.is_ok()));
    }
    last.values().all(|(_, ok)| *ok)
}

/// Faults during which fewer operations succeeded than the test requires.
fn during_faults(history: &History, plan: &RunPlan, faults: &[JudgedFault]) -> Vec<String> {
    let missed = plan.schedule.injections.iter().zip(faults).filter_map(|(injection, fault)| {
        let least = nemesis::ok_rate(&injection.fault).filter(|least| *least > 0.0)?;
        let (start, stop) = in_force(history, fault)?;
        // An operation that succeeded only after healing is not evidence for the time before.
        let late = |op: &Op<'_>| op.is_ok() && op.res_time().is_some_and(|time| time > stop);
        let begun = || begun_within(history, start, stop).filter(|op| !late(op));
        let (ok, total) = (begun().filter(|op| op.is_ok()).count(), begun().count());
        if total > 0 && ok as f64 / total as f64 >= least {
            return None;
        }
        let (id, kind, percent) = (fault.id, &fault.kind, least * 100.0);
        Some(format!(
            "during fault {id} ({kind}) only {ok} of {total} operations succeeded, less than the \
             {percent:.0}% that ok-rate requires{}",
            quoted(begun())
        ))
    });
    missed.collect()
}

/// The operations invoked between these times. They are in order of invocation.
fn begun_within(history: &History, start: Time, stop: Time) -> impl Iterator<Item = Op<'_>> {
    let (mut low, mut high) = (0, history.len());
    while low < high {
        let middle = low.midpoint(high);
        if history.row(middle).inv_time() < start { low = middle + 1 } else { high = middle }
    }
    let rest = (low..history.len()).map(|row| history.row(row));
    rest.take_while(move |op| op.inv_time() <= stop)
}
