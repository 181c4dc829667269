//! Whether a run tested what it was meant to test. Any gap makes the verdict `unknown`, and is
//! reported with the errors that clients received.

use std::collections::BTreeSet;

use danso_record::notes::{NodeNote, Phase};
use danso_record::{Finding, Timeline, fault};
use danso_vocab::{History, Op, Plan, Time};
use danso_workloads::saga;

use super::case::Case;
use super::errors::quoted;
use super::{closing, effects, postponed, recovery, unaffected_roles, unchecked};
use crate::plan::{Operation, asked_for, declared};

/// The name of the finding.
pub(crate) const NAME: &str = "coverage";
/// Fewer successes of one kind of operation are mentioned if most of its operations failed.
const MIN_SUCCESSES: u64 = 5;
/// The maximum number of such kinds that are mentioned.
const MAX_RARE: usize = 3;
/// Operations of Jepsen that always end with `info`.
const NEVER_OK: [&str; 2] = ["crash", "debug-topic-partitions"];

/// Why the history is not that of a whole run.
pub(crate) fn incomplete(case: Case<'_>) -> Vec<String> {
    let cut = case.interrupted.map(|reason| format!("the run was cut short: {reason}"));
    let empty = case.history.is_empty().then(|| "the history has no operation".to_owned());
    cut.into_iter().chain(empty).collect()
}

/// Kinds of operations that never succeeded, and too few successes in all.
pub(crate) fn too_few_successes(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let mut missing = never_succeeded(case.history, plan, case.ops);
    missing.extend(too_few(case.history, plan));
    missing.extend(never_wrote(case, plan));
    missing
}

/// All writes are left to the client, which has chosen none.
fn never_wrote(case: Case<'_>, plan: &Plan) -> Option<String> {
    let write = declared(plan).find(|op| !op.reads)?.f;
    case.ops.iter().all(|op| op.reads).then(|| {
        format!(
            "the run only read, since {write} has weight 0 and the client never chose it: check the \
             name of the method that chooses, or give {write} a weight, or remove it"
        )
    })
}

/// Whether the run tested what it was meant to test, if the rules have found this `missing`.
pub(crate) fn finding(case: Case<'_>, mut missing: Vec<String>) -> Finding {
    let Case { history, plan, faults, interrupted, .. } = case;
    if interrupted.is_none()
        && case.timeline.phase(Phase::Load).is_none()
        && plan.is_some_and(crashes_first_start)
    {
        let why = closing::not_recovered(case).unwrap_or("a node exited");
        let reason = format!("the load never began: after a crash of the first start, {why}");
        return Finding::unknown(NAME, reason);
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
        Some(plan) if let Some(summary) = super::pairs::summary(history, plan) => summary,
        Some(plan) if faults.is_empty() && !plan.left_out.is_empty() => {
            "every kind of operation succeeded; all faults were left out".to_owned()
        }
        Some(_) if faults.is_empty() => {
            "every kind of operation succeeded; no faults were requested".to_owned()
        }
        Some(plan) => {
            format!("every kind of operation succeeded and {}", effects::summary(plan, faults))
        }
    }];
    reasons.extend(postponed::remark(case));
    if let Some(plan) = plan {
        reasons.extend(unaffected_roles::remark(case, plan));
        reasons.extend(closing::remarks(case, plan));
        reasons.extend(unchecked::remarks(case));
    }
    reasons.extend(rarely_succeeded(history));
    reasons.extend(recovery::measure::remarks(case));
    Finding::valid(NAME, reasons.join("; "))
}

fn crashes_first_start(plan: &Plan) -> bool {
    plan.schedule.injections.iter().any(|it| fault::is_at_first_start(&it.fault))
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
fn never_succeeded(history: &History, plan: &Plan, ops: &[Operation]) -> Vec<String> {
    let (counts, asked) = (history.counts(), asked_for(plan));
    let count = |f: &str| counts.get(f).copied().unwrap_or_default();
    let asked = |op: &&Operation| asked.as_ref().is_none_or(|a| a.contains(&*op.f));
    let failed = ops.iter().filter(asked).filter(|op| count(&op.f).ok == 0);
    let failed = failed.filter(|op| op.reads || !sagas_ran(history, plan));
    let mut failed: Vec<&Operation> = failed.collect();
    if crate::plan::pairs::list(plan).is_some() {
        failed.retain(|op| count(&op.f).total() > 0);
    }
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
fn sagas_ran(history: &History, plan: &Plan) -> bool {
    let reads = history.ops().filter(|op| matches!(op.f(), "outcome" | "effects"));
    let mut results = reads.filter_map(Op::ret);
    plan.workload.name == saga::NAME
        && results.any(|result| !result.is_nil() && result.list().is_none_or(|it| !it.is_empty()))
}

/// Fewer operations than the test requires.
fn too_few(history: &History, plan: &Plan) -> Option<String> {
    let (ok, least) = (history.counts().values().map(|c| c.ok).sum::<u64>(), plan.expect.min_ops);
    let errors = || quoted(history.ops());
    (ok < least).then(|| {
        format!("{ok} operations succeeded, fewer than expect.min-ops = {least}{}", errors())
    })
}

/// Nodes of unknown state, because the connection to their host was lost.
pub(crate) fn lost(timeline: &Timeline<'_>) -> Vec<String> {
    let lost = timeline.nodes.events.iter().filter(|event| matches!(event.what, NodeNote::Lost(_)));
    let nodes: BTreeSet<_> = lost.flat_map(|event| event.nodes).collect();
    nodes.into_iter().map(|node| format!("the connection to the host of {node} was lost")).collect()
}

/// Faults during which fewer operations succeeded than the test requires.
pub(crate) fn during_faults(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let Case { history, timeline, faults, .. } = case;
    let missed = plan.schedule.injections.iter().zip(faults).filter_map(|(injection, fault)| {
        let least = fault::ok_rate(&injection.fault).filter(|least| *least > 0.0)?;
        let (start, stop) = fault.start.zip(timeline.faults.get(fault.id)?.lifted())?;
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
