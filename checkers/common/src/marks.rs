//! The last right and the first wrong observation of an anomaly, as lines of its `explain`.
//!
//! They say where to look for the cause, and never decide a verdict.

use std::fmt::Display;
use std::time::Duration;

use danso_vocab::codec::mark::MarkKind;
use danso_vocab::{Anomaly, NodeId, Op};

use crate::brief::brief;

/// For this long, a replica that lacks an update is assumed to be only behind.
pub const USUAL_LAG: Duration = Duration::from_secs(1);

/// Marks the last right observation.
pub fn right(op: Op<'_>, label: impl Display) -> String {
    MarkKind::Right.line(op.id(), brief(label))
}

/// Marks the first wrong observation.
pub fn wrong(op: Op<'_>, label: impl Display) -> String {
    MarkKind::Wrong.line(op.id(), brief(label))
}

/// Labels another operation.
pub fn related(op: Op<'_>, label: impl Display) -> String {
    MarkKind::Related.line(op.id(), brief(label))
}

/// The anomaly, whose first operation is the wrong one and has this label.
pub fn labelled(mut anomaly: Anomaly, label: impl Display) -> Anomaly {
    anomaly.explain.extend(anomaly.ops.first().map(|op| MarkKind::Wrong.line(*op, brief(label))));
    anomaly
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
) -> Vec<String> {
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
