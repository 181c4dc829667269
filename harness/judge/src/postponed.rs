//! Generated faults that waited for nodes to start until the load had no time left for them.

use danso_record::Timeline;
use danso_record::fault::{RequiredEffect, is_action};
use danso_vocab::compact::CompactCollect;
use danso_vocab::stored::RunPlan;

use super::status::JudgedFault;
use crate::case::Case;

const ADVICE: &str = "raise load.time, and schedule.gap to the time that a node needs to restart";

/// The kinds of which the test requires one that was skipped.
pub(crate) fn missing(Case { timeline, faults, .. }: Case<'_>, plan: &RunPlan) -> Vec<String> {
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
    let kinds = required.map(|(_, fault)| &fault.kind).collect_set();
    let words = |kind| format!("{kind} was skipped because nodes were restarting ({ADVICE})");
    kinds.into_iter().map(words).collect()
}

/// What the reason of a valid run says about them.
pub(crate) fn remark(timeline: &Timeline<'_>) -> Option<String> {
    let count = timeline.faults.skipped.len();
    let verb = if count == 1 { "was" } else { "were" };
    (count > 0).then(|| format!("{count} {verb} skipped because nodes were restarting ({ADVICE})"))
}
