//! Generated faults that waited for nodes to start until the load had no time left for them.

use std::collections::BTreeSet;

use danso_engine::nemesis::{RequiredEffect, is_action};
use danso_engine::schedule::FAULTS_SKIPPED;
use danso_vocab::stored::FaultStatus;
use danso_vocab::{FaultId, History, Plan};

use super::status::JudgedFault;

const ADVICE: &str = "raise load.time, and schedule.gap to the time that a node needs to restart";

fn skipped(history: &History) -> BTreeSet<FaultId> {
    let notes = history.notes().filter(|(_, _, note)| note.f == FAULTS_SKIPPED);
    let ids = notes.filter_map(|(_, _, note)| note.value.list()).flatten();
    ids.filter_map(|id| id.int()?.try_into().ok()).map(FaultId).collect()
}

/// Says in their reports why they never began.
pub(crate) fn mark(history: &History, faults: &mut [JudgedFault]) {
    let skipped = skipped(history);
    for fault in faults.iter_mut().filter(|fault| skipped.contains(&fault.id)) {
        fault.omit(FaultStatus::Skipped, "the load ended while faults waited for nodes to restart");
    }
}

/// The kinds of which the test requires one that was skipped.
pub(crate) fn missing(history: &History, plan: &Plan, faults: &[JudgedFault]) -> Vec<String> {
    let skipped = skipped(history);
    let planned = plan.schedule.injections.iter().zip(faults);
    let required =
        planned.filter(|(_, fault)| skipped.contains(&fault.id)).filter(|(injection, fault)| {
            let stands_in = |other: &JudgedFault| other.kind == fault.kind && other.took_effect();
            match RequiredEffect::from_fault(&injection.fault) {
                RequiredEffect::Each => true,
                RequiredEffect::Some => {
                    !is_action(&injection.fault) && !faults.iter().any(stands_in)
                }
                RequiredEffect::Optional => false,
            }
        });
    let kinds: BTreeSet<_> = required.map(|(_, fault)| &fault.kind).collect();
    let words = |kind| format!("{kind} was skipped because nodes were restarting ({ADVICE})");
    kinds.into_iter().map(words).collect()
}

/// What the reason of a valid run says about them.
pub(crate) fn remark(history: &History) -> Option<String> {
    let count = skipped(history).len();
    let verb = if count == 1 { "was" } else { "were" };
    (count > 0).then(|| format!("{count} {verb} skipped because nodes were restarting ({ADVICE})"))
}
