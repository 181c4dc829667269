//! The cycles that levels below snapshot isolation prohibit: a transaction sees another one, and
//! misses one of its writes.
//!
//! | anomaly | the reader sees the writer because |
//! | --- | --- |
//! | `observed-transaction-vanishes` | an earlier read of it shows a version of the writer |
//! | `fractured-read` | any read does |
//! | `fractured-read-process` | the same process executed the writer before |
//! | `causality-violation` | a chain of reads leads from the writer to it |
//! | `causality-violation-process` | a chain of reads and of orders of processes does |

use danso_checkers_common::index::Row;
use danso_vocab::Op;
use danso_vocab::certificate::{Dependency, DependencyKind};

use super::facts::{HistoryFacts, KeyAccess};
use crate::ids::KeyId;

impl<'h> HistoryFacts<'h> {
    /// The anomalies of the table of which a cycle is an instance. Its dependencies must hold.
    pub(super) fn missed_write(&self, cycle: &[Dependency]) -> Vec<&'static str> {
        self.anomalies(cycle).unwrap_or_default()
    }

    fn anomalies(&self, cycle: &[Dependency]) -> Option<Vec<&'static str>> {
        let at = cycle.iter().position(|step| step.kind == DependencyKind::Rw)?;
        let (misses, reader) = (&cycle[at], self.history.op(cycle[at].op)?);
        // From the writer to the reader, and where in the next transaction each read is.
        let chain: Vec<&Dependency> = cycle[at + 1..].iter().chain(&cycle[..at]).collect();
        let mut reads = Vec::new();
        for (step, next) in chain.iter().zip(chain.iter().skip(1).chain([&misses])) {
            let (from, to) = (self.history.op(step.op)?, self.history.op(next.op)?);
            reads.push(match step.kind {
                DependencyKind::Process => None,
                DependencyKind::Wr => Some(self.first_read(from, to)?),
                _ => return None,
            });
        }
        Some(match reads[..] {
            [None] => vec!["fractured-read-process", "causality-violation-process"],
            [Some(read)] => {
                let writer = self.history.op(chain[0].op)?;
                let vanishes = self.misses_after(reader, read, writer, misses)?;
                let vanishes = vanishes.then_some("observed-transaction-vanishes");
                vanishes.into_iter().chain(["fractured-read", "causality-violation"]).collect()
            }
            _ if reads.contains(&None) => vec!["causality-violation-process"],
            _ => vec!["causality-violation"],
        })
    }

    /// The row of the transaction whose version a step of `reader` shows: that of the last element
    /// which the reader did not write itself.
    fn source(&self, reader: Op<'h>, key: KeyId, step: &KeyAccess<'_>) -> Option<Row> {
        let mut writers = step.seen()?.iter().rev().map(|value| self.origin(reader, key, *value));
        writers.find(|row| *row != Some(Row::from(reader)))?
    }

    /// The position of the first step of `reader` that shows a version of `writer`.
    fn first_read(&self, writer: Op<'h>, reader: Op<'h>) -> Option<usize> {
        let row = Some(Row::from(writer));
        self.steps(reader).iter().position(|(key, step)| self.source(reader, *key, step) == row)
    }

    /// Whether a read that causes this rw dependency on `writer` comes after a position.
    fn misses_after(
        &self,
        reader: Op<'h>,
        position: usize,
        writer: Op<'h>,
        by: &Dependency,
    ) -> Option<bool> {
        let key = self.key(reader, by.key.as_ref()?)?;
        let written = self.writes(writer, key);
        let version = by.version.and_then(|id| self.history.op(id)).map(Row::from);
        let misses = |step: &KeyAccess<'_>| match *step {
            KeyAccess::Write(_) => false,
            KeyAccess::List(list) => written.iter().any(|value| !list.contains(value)),
            KeyAccess::Value(None) => version.is_none(),
            KeyAccess::Value(Some(value)) if version.is_none() => {
                self.sees_initial(reader, key, &[value])
            }
            KeyAccess::Value(Some(value)) => self.origin(reader, key, value) == version,
        };
        Some(self.steps(reader)[position + 1..].iter().any(|(of, step)| *of == key && misses(step)))
    }
}
