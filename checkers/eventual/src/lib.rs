//! Eventual consistency: once updates have stopped, all replicas converge to the same state, and
//! that state follows from the updates.
//!
//! What is judged, for each key:
//!
//! | anomaly | it means |
//! | --- | --- |
//! | `divergence` | the last reads of two replicas, after the last update had ended, differ |
//! | `invented-value` | a read shows a value that no update had requested by then |
//! | `aborted-read` | a read shows a value that only failed updates had requested |
//! | `lost-write` | a register ends with a value although a later write was acknowledged, or without any value |
//! | `duplicate-element` | a read lists an element of a set twice |
//! | `lost-element`, `resurrected-element` | a set ends without an element that no removal can have taken away, or with one whose every addition was removed |
//! | `lost-increment`, `wrong-sum` | a counter ends with a value that no possible sum of its additions explains |
//! | `same-updates-different-state` | two replicas that had received the same updates (`{value, seen}`) were in different states: no strong eventual consistency |
//!
//! A replica is the node that an operation names. If no operation names a node, replicas cannot be
//! compared, and only the last read of all is final; it counts if a second client read the same, or
//! if there is only one client or replica.
//! Reads that overlap have no order: if the last ones differ, the verdict is unknown. It is also
//! unknown if the final read of a replica is missing, or if the history ends before a key is quiet.
//!
//! Every read that is marked as final (Jepsen's `:final? true`) must show all updates that had been
//! acknowledged when it began. Such reads may differ by updates of unknown outcome.
//!
//! An update is over when its client received the outcome or gave up; an update that is still open
//! at the end of a history keeps its key from becoming quiet. If a history marks its closing phase,
//! no key is quiet before that phase.
//!
//! Memory, in addition to the history: 8 bytes for every operation, and up to 95 for each operation
//! of the key being checked (measured by the benchmark `eventual`) with 4 for each element of each
//! distinct read of a set. Time: O(n log n).
//!
//! | module | content |
//! | --- | --- |
//! | `register`, `counter`, `set` | the rules for each type of object; `observed` has the removals of a set |
//! | `key`, `elements` | the operations on one key, and their values |
//! | `replicas`, `quiescence` | the replica of each read, and the time from which a key is quiet |
//! | `final_reads`, `uncertain` | whether the final reads agree, given the updates of unknown outcome |
//! | `staleness` | how long reads lag behind writes |
//! | `documents` | the checker of replicas without a model, which has its own rules and tests |
//! | `report`, `format` | the finding and its sentences |
//! | [`specs`] | the checkers by name, with their parameters |
//!
//! **Tests.** `tests/anomalies.rs` has a history for each anomaly. `tests/oracle.rs` compares the checker
//! with an enumeration of all executions, on the random histories of `tests/simulate.rs`.
//! `ci/test danso-eventual` runs them.

mod counter;
#[doc(hidden)]
pub mod documents;
mod elements;
mod final_reads;
mod format;
mod key;
mod observed;
mod quiescence;
mod register;
mod replicas;
mod report;
mod set;
pub mod specs;
mod staleness;
#[cfg(test)]
mod tests;
mod uncertain;

use std::time::Duration;

use danso_checkers_common::index::Row;
use danso_checkers_common::known::KnownOps;
use danso_checkers_common::limits::{CheckError, check_memory};
use danso_vocab::{Checker, Finding, History, Limits, Op, UnknownCause, Value};

use format::StateFormatter;
use key::{Context, KeyHistory};
use quiescence::Quiescence;
use replicas::Replicas;
use report::Findings;
use uncertain::UncertainUpdates;

/// The type of the replicated object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    /// `read`, `write v`, `cas [old new]`: replicas may end with any of the values written.
    Register,
    /// Like [`Object::Register`], but the last write in real time wins: every acknowledged write
    /// overwrites all writes that ended before it began.
    LastWriteRegister,
    /// `add n` (`inc`, `increment`) with n ≥ 0, and `read`.
    GCounter,
    /// Like [`Object::GCounter`], but with any n (`dec`, `decrement`).
    PnCounter,
    /// `add v` (`broadcast`) and `read`, which returns a list.
    GSet,
    /// `add v`, `remove v` and `read`. A removal takes away the additions it has observed and no
    /// others. If `add` returns a tag and `remove` the list of the tags it took away, the expected
    /// state is known exactly. Otherwise a removal certainly observed what had been added or read at
    /// its own node before it began, and certainly not what was added after it ended. A result that
    /// repeats the argument is no tag.
    OrSet,
}

impl Object {
    fn name(self) -> &'static str {
        match self {
            Object::Register => "eventual-register",
            Object::LastWriteRegister => "last-write-register",
            Object::GCounter => "g-counter",
            Object::PnCounter => "pn-counter",
            Object::GSet => "g-set",
            Object::OrSet => "or-set",
        }
    }

    /// Its operations.
    fn names(self) -> &'static [&'static str] {
        match self {
            Object::Register | Object::LastWriteRegister => &["write", "read", "cas"],
            Object::GCounter | Object::PnCounter | Object::GSet => &["add", "read"],
            Object::OrSet => &["add", "read", "remove"],
        }
    }
}

/// Checks that the replicas of an object converge; see the [module](self).
#[derive(Clone, Debug)]
pub struct Eventual {
    object: Object,
    initial: Value,
    replicas: Option<u16>,
    grace: Duration,
}

/// A checker for the replicas of an object that begins with `initial`. A counter begins with 0 if
/// that is not an integer; a set begins empty.
pub fn eventual(object: Object, initial: Value) -> Eventual {
    Eventual { object, initial, replicas: None, grace: Duration::ZERO }
}

impl Eventual {
    /// Requires final reads of at least this many replicas.
    #[must_use]
    pub fn replicas(mut self, count: u16) -> Self {
        self.replicas = Some(count);
        self
    }

    /// Gives replicas this long to converge: earlier reads are not final.
    #[must_use]
    pub fn grace(mut self, grace: Duration) -> Self {
        self.grace = grace;
        self
    }
}

/// Maximum memory per operation in bytes, without the elements of distinct sets.
const OP_BYTES: u64 = 100;

impl Checker for Eventual {
    fn name(&self) -> &'static str {
        self.object.name()
    }

    fn decides(&self) -> &'static str {
        match self.object {
            Object::Register => {
                "once writes stop, all replicas converge to the same value, one that was written"
            }
            Object::LastWriteRegister => {
                "once writes stop, all replicas converge to the value written last"
            }
            Object::GCounter | Object::PnCounter => {
                "once additions stop, all replicas converge to their sum"
            }
            Object::GSet => "once additions stop, all replicas converge to all that was added",
            Object::OrSet => {
                "once updates stop, all replicas converge to what was added and not removed since"
            }
        }
    }

    fn anomalies(&self) -> &'static [&'static str] {
        match self.object {
            Object::Register | Object::LastWriteRegister => &[
                "divergence",
                "lost-write",
                "invented-value",
                "aborted-read",
                "same-updates-different-state",
            ],
            Object::GCounter | Object::PnCounter => {
                &["divergence", "lost-increment", "wrong-sum", "same-updates-different-state"]
            }
            Object::GSet | Object::OrSet => &[
                "divergence",
                "lost-element",
                "resurrected-element",
                "invented-value",
                "aborted-read",
                "duplicate-element",
                "same-updates-different-state",
            ],
        }
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        key::rejection(self.object, op)
    }

    /// O(n log n); see the [module](self) for memory.
    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if let Err(why) = check_memory(history, OP_BYTES, limits) {
            return Finding::unknown(self.name(), why);
        }
        let known = KnownOps {
            names: self.object.names(),
            certain: CERTAIN_ANOMALIES,
            before: PREFIX_ANOMALIES,
        };
        known.check(history, |op| key::fit(self.object, op), || self.judge(history, limits))
    }
}

/// Anomalies that hold regardless of the effects of unknown operations.
const CERTAIN_ANOMALIES: &[&str] = &["duplicate-element"];

/// Anomalies that hold if all unknown operations began later.
const PREFIX_ANOMALIES: &[&str] =
    &["invented-value", "aborted-read", "same-updates-different-state"];

impl Eventual {
    /// The initial value of a counter.
    fn initial_count(&self) -> i64 {
        self.initial.int().unwrap_or(0)
    }

    fn judge(&self, history: &History, limits: &Limits) -> Finding {
        let kinds = history.fs().map(|f| key::op_kind(self.object, f)).collect();
        let replicas = Replicas::new(history, self.replicas);
        let context = Context { kinds, replicas, closing: Quiescence::closing(history), limits };
        let mut report = Findings::default();
        let rows = key::by_key(history);
        limits.progress.objects(rows.chunk_by(|a, b| a.0 == b.0).count() as u64);
        for rows in rows.chunk_by(|a, b| a.0 == b.0) {
            if let Err(why) = self.judge_key(history, rows, &context, &mut report) {
                return Finding::unknown(self.name(), why);
            }
            limits.progress.decided();
        }
        let unanswered = |op: &Op<'_>| op.is_final() && op.f() == "read" && !op.is_ok();
        report.unanswered = history.ops().filter(unanswered).count() as u64;
        report.finding(self.name(), &context.replicas)
    }

    /// Judges one key; the error names an operation of another form, or says that the time limit
    /// was reached.
    fn judge_key(
        &self,
        history: &History,
        rows: &[(u32, Row)],
        context: &Context<'_>,
        report: &mut Findings,
    ) -> Result<(), CheckError> {
        let mut elements = elements::Elements::default();
        let key = KeyHistory::new(self, history, rows, context, &mut elements)?;
        final_reads::same_updates(&key, report);
        let mut finals = final_reads::select(&key, self.grace, report);
        let uncertain = UncertainUpdates::new(self.object, &key, &mut elements);
        let formatter = StateFormatter { object: self.object, elements: &elements };
        final_reads::agreement(&key, &finals, &formatter, &uncertain, report);
        finals.extend(final_reads::premature(&key, self.grace));
        match self.object {
            Object::Register | Object::LastWriteRegister => {
                let rule = (self.object == Object::LastWriteRegister, &self.initial);
                register::judge(&key, &finals, rule, &mut elements, report)?;
            }
            Object::GCounter | Object::PnCounter => {
                let initial = self.initial_count();
                counter::judge(&key, &finals, initial, report);
            }
            Object::GSet | Object::OrSet => {
                set::judge(&key, &finals, &mut elements, report)?;
            }
        }
        Ok(())
    }
}
