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
//! O(n log n) for n operations and events, and for each read one step for each key.

mod changes;
mod parse;
mod streams;
#[cfg(test)]
mod tests;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, check_memory, poll_stop};
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{Checker, Finding, History, Limits, Op};

use self::changes::Changes;
use self::parse::Parsed;
pub use self::parse::{Change, Response, WatchEvent, opened, responses};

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
        ]
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Ok(())
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let ops = match parse_all(history, limits) {
            Ok(ops) => ops,
            Err(error) => return Finding::unknown(self.name(), error),
        };
        let mut builder = FindingBuilder::default();
        if let Err(error) = judge(&ops, limits, &mut builder) {
            builder.undecided(|| error.into());
        }
        let fit = |op: Op<'_>| match ops[op.row()].1 {
            Parsed::Unreadable(fit) => fit,
            _ => Fit::Known,
        };
        KNOWN.check(history, fit, || builder.finish(self.name(), summary))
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

fn judge(
    ops: &[(Op<'_>, Parsed)],
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    let mut implied = Vec::new();
    let changes = Changes::collect(ops, &mut implied, limits, builder)?;
    streams::judge(ops, &changes, limits, builder)?;
    if builder.stat("events") == 0 {
        builder.undecided(|| "no watch delivered an event".to_owned());
    }
    Ok(())
}

/// The reason of the verdict `valid`.
fn summary(builder: &FindingBuilder) -> String {
    let [watches, events, changes, refused, unwatched] =
        ["watches", "events", "changes", "compacted", "unwatched"].map(|name| builder.stat(name));
    let mut reason = format!(
        "{watches} watches delivered {events} events of {changes} changes in order, once and \
         without gaps, and no revision decreased"
    );
    if refused > 0 {
        reason += &format!("; {refused} watches were refused as compacted");
    }
    if unwatched > 0 {
        reason += &format!("; not checked: {unwatched} changes that no watch reached");
    }
    reason
}
