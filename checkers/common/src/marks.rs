//! The last right and the first wrong observation of an anomaly, as its evidence.
//!
//! They say where to look for the cause, and never decide a verdict.

use std::fmt::Display;
use std::time::Duration;

use danso_vocab::evidence::{Mark, MarkKind};
use danso_vocab::{Anomaly, Evidence, NodeId, Op};

use crate::brief::brief;

/// For this long, a replica that lacks an update is assumed to be only behind.
pub const USUAL_LAG: Duration = Duration::from_secs(1);

/// Marks the last right observation.
pub fn right(op: Op<'_>, label: impl Display) -> Evidence {
    Mark::right(op.id(), brief(label)).into()
}

/// Marks the first wrong observation.
pub fn wrong(op: Op<'_>, label: impl Display) -> Evidence {
    Mark::wrong(op.id(), brief(label)).into()
}

/// Labels another operation.
pub fn related(op: Op<'_>, label: impl Display) -> Evidence {
    Mark::related(op.id(), brief(label)).into()
}

/// The anomaly, whose first operation is the wrong one and has this label.
pub fn labelled(mut anomaly: Anomaly, label: impl Display) -> Anomaly {
    anomaly.evidence.extend(anomaly.ops.first().map(|op| Mark::wrong(*op, brief(label)).into()));
    anomaly
}

/// The anomalies whose first operation is the wrong one unless their checker marks another, and what is
/// wrong with it.
const LABELS: &[(&str, &str)] = &[
    ("G1c", "must precede itself"),
    ("aborted-read", "shows a write that failed"),
    ("broken-chain", "a block does not follow the one before"),
    ("conflicting-revision", "its revision has another change"),
    ("divergent-offset", "the offset has another value too"),
    ("double-add", "the element had been added"),
    ("double-grant", "the lock was held"),
    ("double-remove", "the element had been removed"),
    ("double-spend", "a coin is spent again"),
    ("duplicate", "the message has another offset too"),
    ("duplicate-consumption", "the message had been consumed"),
    ("duplicate-delivery", "the message had been delivered"),
    ("duplicate-element", "has an element twice"),
    ("duplicate-event", "repeats an event"),
    ("duplicate-id", "this id had been given out"),
    ("early-expiry", "the lease had to be alive"),
    ("early-progress", "an event is still to come"),
    ("ended-lease-accepted", "the lease had ended"),
    ("fencing-token-not-monotonic", "a later token had been given out"),
    ("from-the-future", "this was written only later"),
    ("future-read", "this was written only later"),
    ("inconsistent-offsets", "the offset has another message too"),
    ("internal", "contradicts its own read or write"),
    ("invented-commit", "no client committed this"),
    ("invented-event", "no write made this change"),
    ("invented-value", "no client sent this"),
    ("key-outlived-lease", "its lease had ended"),
    ("long-fork", "sees two writes in the other order"),
    ("lost-element", "misses an element"),
    ("lost-update", "misses an update"),
    ("lost-write", "lacks an acknowledged write"),
    ("missed-own-write", "misses its own write"),
    ("missing-event", "skips an event"),
    ("non-empty", "misses an element"),
    ("non-linearizable", "fits no order"),
    ("non-monotonic-read", "a later state had been seen"),
    ("nonmonotonic-poll", "goes back to an earlier offset"),
    ("nonmonotonic-send", "gets an earlier offset"),
    ("over-granted", "too many permits were held"),
    ("poll-skip", "skips a message"),
    ("precommitted-read", "sees an open transaction"),
    ("refused-while-free", "the lock was free"),
    ("refused-while-held-by-itself", "it held the lock itself"),
    ("release-without-hold", "it held nothing"),
    ("renewal-refused", "the lease had to be alive"),
    ("reordered", "another element had to come first"),
    ("reordered-event", "goes back to an earlier revision"),
    ("resurrected-value", "this value had been replaced"),
    ("revision-decreased", "a later revision had been seen"),
    ("skipped", "skips a value"),
    ("split-revision", "has only a part of a revision"),
    ("stale-progress", "goes back to an earlier revision"),
    ("stale-read", "misses an earlier operation"),
    ("term-regression", "a later term had been seen"),
    ("thin-air", "no operation wrote this"),
    ("thin-air-read", "no operation wrote this"),
    ("two-leaders", "this term has another leader"),
    ("unexpected-spend", "no client requested a spend in it"),
    ("unexpected-value", "this value had not been written"),
    ("unrequested-event", "the watch did not ask for this"),
    ("wrong-deletion", "contradicts the other changes"),
    ("wrong-echo", "differs from the request"),
    ("wrong-previous-value", "the key had another value"),
    ("wrong-read", "differs from the changes up to its revision"),
    ("wrong-refusal", "had to succeed"),
];

/// The anomaly, with the label of its name unless its checker has marked a wrong operation.
pub fn with_label(anomaly: Anomaly) -> Anomaly {
    let is_marked = anomaly.marks().any(|mark| mark.kind == MarkKind::Wrong);
    match LABELS.iter().find(|(name, _)| anomaly.name == *name) {
        Some((_, label)) if !is_marked => labelled(anomaly, label),
        _ => anomaly,
    }
}

fn node(op: Op<'_>) -> Option<NodeId> {
    op.answered_by().or(op.node())
}

/// The marks of an `update` whose effect the read `last` does not show. `reads` are in order of
/// invocation, each with whether it shows the effect. The labels are for those that do, and that do not.
pub fn missing_effect<'h>(
    update: Op<'h>,
    last: Op<'h>,
    reads: &mut dyn Iterator<Item = (Op<'h>, bool)>,
    [shown, missing]: [&str; 2],
) -> Vec<Evidence> {
    let reads: Vec<_> = reads.filter(|(read, _)| read.res_rank() > update.inv_rank()).collect();
    let last_right = |is_wanted: &dyn Fn(Op<'_>) -> bool| {
        reads
            .iter()
            .rfind(|(read, shows)| *shows && is_wanted(*read))
            .map_or(update, |(read, _)| *read)
    };
    let lacking_after = |right: Op<'h>| {
        let lacking = reads.iter().filter(|(_, shows)| !shows).map(|(read, _)| *read);
        lacking.filter(move |read| {
            right.res_rank() < read.inv_rank() && read.inv_rank() <= last.inv_rank()
        })
    };
    // The effect is gone once the node that showed it last no longer does.
    let anywhere = last_right(&|_| true);
    let gone = lacking_after(anywhere).find(|read| node(*read) == node(anywhere));
    let (last_right, first_wrong) = gone.map(|read| (anywhere, read)).unwrap_or_else(|| {
        let here =
            last_right(&|read| node(read) == node(last) && read.res_rank() < last.inv_rank());
        let is_due = |read: &Op<'_>| {
            node(here) == node(last) || read.inv_time() - here.inv_time() >= USUAL_LAG
        };
        (
            here,
            lacking_after(here)
                .filter(is_due)
                .find(|read| node(*read) == node(last))
                .unwrap_or(last),
        )
    });
    let label = if last_right.id() == update.id() { "" } else { shown };
    let mut marks = vec![wrong(first_wrong, missing)];
    marks
        .extend((last_right.res_rank() < first_wrong.inv_rank()).then(|| right(last_right, label)));
    marks.extend((first_wrong.id() != last.id()).then(|| related(last, missing)));
    marks
}
