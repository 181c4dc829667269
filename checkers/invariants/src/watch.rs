//! [`Watch`]: the streams of changes of a store that numbers its changes with revisions.
//!
//! **The store.** Each write that changes something has a revision of its own, which is greater
//! than every revision that any client saw before the write began. Revisions need not be
//! consecutive. `changes` collects what is known about each revision, from acknowledged writes,
//! events and reads.
//!
//! **A watch** delivers the changes of one key or of all, from a revision on: in order, once, those
//! of one revision together, and without a gap. A progress notification promises that nothing up to
//! its revision follows. A watch may be delayed, may end, and may be refused as compacted at any
//! time; so a change is missing only if the watch has delivered a later one. A resumed watch is a
//! new one from the next revision. `streams` checks this.
//!
//! **The state.** If these rules find nothing, `outcomes` looks for one sequence of writes that agrees
//! with every result: reads, previous values, and whether deletions found their keys.
//!
//! Apart from that search, O(n log n) for n operations and events, and for each read one step for
//! each key.

mod changes;
mod facts;
mod outcomes;
mod parse;
mod revisions;
mod streams;
#[cfg(test)]
mod tests;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, check_memory, poll_stop};
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::words::counted_as;
use danso_vocab::{Checker, Finding, History, Limits, Op, UnknownCause};

use self::changes::Changes;
use self::parse::Parsed;
pub use self::parse::{Change, Response, WatchEvent, opened, responses};
use crate::backtrack::complete;

/// The checker `watch`.
pub const WATCH: Spec<dyn Checker> = Spec {
    name: "watch",
    about: "put, delete, batch -> revision; read; compact; watch {id, from}, poll {id} -> events: \
            complete, ordered, once",
    params: &[],
    make: |_| whole(Watch),
};

/// The estimated memory for an operation with a few events.
const BYTES_PER_OP: u64 = 1_000;

const KNOWN: KnownOps = KnownOps {
    names: &["put", "read", "delete", "batch", "compact", "watch", "poll"],
    certain: &[
        "duplicate-event",
        "reordered-event",
        "split-revision",
        "unrequested-event",
        "stale-progress",
        "conflicting-revision",
        "revision-decreased",
    ],
    before: &[
        "missing-event",
        "early-progress",
        "invented-event",
        "wrong-read",
        "wrong-previous-value",
        "wrong-deletion",
    ],
};

/// Checks watches against the writes of a store with revisions; `parse` lists the operations.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch;

impl Checker for Watch {
    fn name(&self) -> &'static str {
        "watch"
    }

    fn decides(&self) -> &'static str {
        "a watch delivers every change once and in order, and revisions never decrease"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "missing-event",
            "duplicate-event",
            "reordered-event",
            "split-revision",
            "unrequested-event",
            "invented-event",
            "early-progress",
            "stale-progress",
            "conflicting-revision",
            "revision-decreased",
            "wrong-read",
            "wrong-previous-value",
            "wrong-deletion",
        ]
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        match Parsed::new(op) {
            Parsed::Unreadable(fit) => fit.rejection(),
            _ => None,
        }
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let ops = match parse_all(history, limits) {
            Ok(ops) => ops,
            Err(error) => return Finding::unknown(self.name(), error),
        };
        let fit = |op: Op<'_>| match ops[op.row()].1 {
            Parsed::Unreadable(fit) => fit,
            _ => Fit::Known,
        };
        KNOWN.check(history, fit, || judge(&ops, limits))
    }
}

/// All operations, by invocation.
fn parse_all<'h>(
    history: &'h History,
    limits: &Limits,
) -> Result<Vec<(Op<'h>, Parsed)>, CheckError> {
    check_memory(history, BYTES_PER_OP, limits)?;
    let mut ops = Vec::with_capacity(history.len());
    for op in history.ops() {
        poll_stop(op.row(), limits)?;
        ops.push((op, Parsed::new(op)));
    }
    Ok(ops)
}

fn judge(ops: &[(Op<'_>, Parsed)], limits: &Limits) -> Finding {
    let (mut implied, mut builder) = (Vec::new(), FindingBuilder::default());
    let judged = Changes::collect(ops, &mut implied, limits, &mut builder)
        .and_then(|changes| Ok((streams::judge(ops, &changes, limits, &mut builder)?, changes)));
    let (passed, changes) = match judged {
        Ok(judged) => judged,
        Err(error) => {
            builder.undecided(|| error.into());
            return builder.finish(WATCH.name, summary);
        }
    };
    if builder.stat("events") == 0 {
        builder.undecided(|| "no watch delivered an event".to_owned());
    }
    complete(builder.finish(WATCH.name, summary), || {
        outcomes::search(ops, &changes, passed, limits)
    })
}

/// The reason of the verdict `valid`.
fn summary(builder: &FindingBuilder) -> String {
    let [watches, events, changes, refused, unwatched] =
        ["watches", "events", "changes", "compacted", "unwatched"].map(|name| builder.stat(name));
    let mut reason = format!(
        "{} delivered {} of {} in order, once and without gaps, and no revision decreased",
        counted_as(watches, "watch", "watches"),
        counted_as(events, "event", "events"),
        counted_as(changes, "change", "changes")
    );
    if refused > 0 {
        reason +=
            &format!("; {} refused as compacted", counted_as(refused, "watch was", "watches were"));
    }
    if unwatched > 0 {
        let changes = counted_as(unwatched, "change", "changes");
        reason += &format!("; not checked: {changes} that no watch reached");
    }
    reason
}
