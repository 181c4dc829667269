//! Generated faults that were skipped, because they waited for nodes to start or for operations to work
//! again until the load had no time left for them.

use std::collections::BTreeSet;

use danso_record::fault::{RequiredEffect, is_action};
use danso_record::inert;
use danso_record::notes::{AwaitedOperation, Recorded};
use danso_vocab::{History, Plan};

use super::status::JudgedFault;
use crate::case::Case;

/// The most characters of an operation with its key that are shown.
const MAX_OPERATION_CHARS: usize = 80;

fn awaited(history: &History) -> Option<AwaitedOperation> {
    AwaitedOperation::intact(history).pop().map(|(.., awaited)| awaited)
}

/// The effect of such a fault in its report.
pub(crate) fn effect(history: &History) -> &'static str {
    match awaited(history) {
        Some(_) => "the load ended while faults waited for operations to work again",
        None => "the load ended while faults waited for nodes to restart",
    }
}

/// Why they were skipped, and what to do.
fn cause(history: &History) -> String {
    let Some(AwaitedOperation { operation, waited_ms }) = awaited(history) else {
        return "nodes were restarting (raise load.time, and schedule.gap to the time that a node \
                needs to restart)"
            .to_owned();
    };
    format!(
        "restarts waited {:.1} s for operations to work again, longest for {} (if the system needs \
         that long, raise expect.deadline)",
        waited_ms as f64 / 1_000.0,
        inert::brief(operation, MAX_OPERATION_CHARS)
    )
}

/// The kinds of which the test requires one that was skipped.
pub(crate) fn missing(
    Case { history, timeline, faults, .. }: Case<'_>,
    plan: &Plan,
) -> Vec<String> {
    let skipped = &timeline.faults.skipped;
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
    kinds.into_iter().map(|kind| format!("{kind} was skipped because {}", cause(history))).collect()
}

/// What the reason of a valid run says about them.
pub(crate) fn remark(Case { history, timeline, faults, .. }: Case<'_>) -> Option<String> {
    let skipped = &timeline.faults.skipped;
    let count = skipped.len();
    if count == 0 {
        return None;
    }
    let verb = if count == 1 { "was" } else { "were" };
    let mut remark = format!("{count} {verb} skipped because {}", cause(history));
    let was_injected = |kind: &str| faults.iter().any(|it| it.kind == kind && it.start.is_some());
    let kinds = faults.iter().filter(|fault| skipped.contains(&fault.id)).map(|it| &*it.kind);
    let left_out =
        Vec::from_iter(kinds.filter(|kind| !was_injected(kind)).collect::<BTreeSet<_>>());
    if !left_out.is_empty() {
        remark += &format!(", so the run had no {}", left_out.join(", "));
    }
    Some(remark)
}
