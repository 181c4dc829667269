//! [`RegisterVersions`]: what transactions on registers read from each other.
//!
//! A transaction that took effect installs one version of each register that it writes: the last
//! value. One of unknown outcome took effect if another transaction read from it; otherwise it is
//! left out, since each transaction can then read what it read without it.
//!
//! | source of the order of versions | applies |
//! | --- | --- |
//! | the initial version is the first one | always |
//! | no cycle that the level forbids, see `partial` | always |
//! | the numbers that the database gave them | where it returned them |
//! | the transactions of a process see versions in order | with `sequential-keys` |
//! | transactions see versions in real-time order | with `linearizable-keys` |
//! | a transaction that reads and then writes installs a later version | with `wfr-keys` |

pub(crate) mod accesses;
mod evidence;
mod given;
mod precedence;
mod schedule;
#[cfg(test)]
mod tests;
mod updates;

use danso_checkers_common::index::OptionIdx;
use danso_vocab::Status;
use index_vec::{IndexVec, index_vec};

use crate::assumptions::Assumptions;
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, Rank, TxnId, ValueId, VersionId};
use crate::index_rows::IndexRows;
use crate::local_anomaly::{LocalAnomaly, LocalAnomalyKind};
use crate::partial::PartialGraph;
use crate::txns::{Mop, Txns};
use crate::weak::ReadsFrom;

pub(crate) use evidence::RegisterEvidence;

/// See the [module](self).
pub(crate) struct RegisterVersions<'t, 'h> {
    txns: &'t Txns<'h>,
    /// Whether each transaction took effect.
    committed: IndexVec<TxnId, bool>,
    versions: IndexVec<VersionId, Version>,
    /// What each transaction reads from others, in order.
    reads: IndexRows<TxnId, ExternalRead>,
    /// Anomalies that need no order of versions.
    pub(crate) local_anomalies: Vec<LocalAnomaly>,
}

/// A version of a register.
#[derive(Clone, Copy, Debug)]
struct Version {
    key: KeyId,
    value: ValueId,
    writer: TxnId,
}

/// A read of another transaction's value.
#[derive(Clone, Copy, Debug)]
struct ExternalRead {
    key: KeyId,
    /// The writer, or [`TxnId::INITIAL`].
    from: TxnId,
    /// The version, unless the value is the initial one, or one that its writer overwrote.
    version: OptionIdx<VersionId>,
    /// Whether this is the first that the transaction sees of the register.
    first: bool,
}

impl ExternalRead {
    /// Whether it shows a version, which may be the initial one.
    fn shows_version(&self) -> bool {
        self.from == TxnId::INITIAL || self.version.is_some()
    }
}

/// Who wrote a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Writer {
    Unknown,
    /// A transaction that failed.
    Failed(TxnId),
    /// One transaction, and whether it was its last value.
    One(TxnId, bool),
}

impl<'t, 'h> RegisterVersions<'t, 'h> {
    /// For transactions of which no two that did not fail write the same value.
    pub(crate) fn new(txns: &'t Txns<'h>) -> RegisterVersions<'t, 'h> {
        let mut registers = RegisterVersions {
            txns,
            committed: txns.ids().map(|txn| txns.status(txn) == Status::Ok).collect(),
            versions: IndexVec::new(),
            reads: IndexRows::default(),
            local_anomalies: Vec::new(),
        };
        let writers = writers(txns);
        let values = registers.read(&writers);
        registers.install(&values);
        registers.lost_updates();
        registers
    }

    /// Finds the writer of each value that was read. Returns the value of each item of `reads`.
    fn read(&mut self, writers: &IndexVec<ValueId, Writer>) -> Vec<ValueId> {
        let (txns, mut values) = (self.txns, Vec::new());
        // The transaction that used each register last, and the value that it must read next.
        let mut known: IndexVec<KeyId, (OptionIdx<TxnId>, ValueId)> =
            index_vec![(OptionIdx::NONE, ValueId::INITIAL); txns.key_count()];
        // The transaction that wrote each register last, and the value.
        let mut written = known.clone();
        for txn in txns.ids() {
            let mops = if txns.status(txn) == Status::Ok { txns.mops(txn) } else { &[] };
            for (at, mop) in mops.iter().enumerate() {
                match *mop {
                    Mop::Write { key, value } => {
                        known[key] = (txn.into(), value);
                        written[key] = (txn.into(), value);
                    }
                    Mop::Read { key, value } => {
                        let (by, expected) = known[key];
                        let first = by != txn;
                        if !first && expected != value {
                            let kind = LocalAnomalyKind::Internal { expected };
                            self.local_anomalies.push(LocalAnomaly {
                                kind,
                                txn,
                                other: None,
                                key,
                                value,
                            });
                        }
                        let (writer, own) = written[key];
                        if writer == txn && own != value {
                            let kind = LocalAnomalyKind::MissedOwnWrite { own };
                            self.local_anomalies.push(LocalAnomaly {
                                kind,
                                txn,
                                other: None,
                                key,
                                value,
                            });
                        }
                        if writer == txn && mops[..at].contains(&Mop::Write { key, value }) {
                            continue;
                        }
                        known[key] = (txn.into(), value);
                        if let Some(from) = self.source(txn, key, value, writers) {
                            self.reads.push(ExternalRead {
                                key,
                                from,
                                version: OptionIdx::NONE,
                                first,
                            });
                            values.push(value);
                        }
                    }
                    _ => {}
                }
            }
            self.reads.end_row();
        }
        values
    }

    /// The transaction from which `txn` reads a value.
    fn source(
        &mut self,
        txn: TxnId,
        key: KeyId,
        value: ValueId,
        writers: &IndexVec<ValueId, Writer>,
    ) -> Option<TxnId> {
        if value == ValueId::INITIAL {
            return Some(TxnId::INITIAL);
        }
        let (kind, other) = match writers[value] {
            Writer::One(from, true) if from != txn => {
                self.committed[from] = true;
                return Some(from);
            }
            Writer::One(from, _) if from == txn => (LocalAnomalyKind::FutureRead, None),
            Writer::One(from, _) => {
                self.committed[from] = true;
                (LocalAnomalyKind::IntermediateValue, Some(from))
            }
            Writer::Failed(writer) => (LocalAnomalyKind::AbortedRead, Some(writer)),
            Writer::Unknown if self.txns.is_anonymous(value) => return None,
            Writer::Unknown => (LocalAnomalyKind::InventedValue, None),
        };
        self.local_anomalies.push(LocalAnomaly { kind, txn, other, key, value });
        other.filter(|_| kind == LocalAnomalyKind::IntermediateValue)
    }

    /// Numbers the versions, and adds them to `reads`, which have these values.
    fn install(&mut self, values: &[ValueId]) {
        let mut versions: IndexVec<ValueId, _> =
            index_vec![OptionIdx::NONE; self.txns.value_count()];
        each_write(self.txns, |writer, key, value, last| {
            if last && self.committed[writer] {
                versions[value] = self.versions.push(Version { key, value, writer }).into();
            }
        });
        for (read, value) in self.reads.items_mut().iter_mut().zip(values) {
            read.version = versions.get(*value).copied().unwrap_or(OptionIdx::NONE);
        }
    }

    /// Reports transactions that read the same version of a register and both write it.
    fn lost_updates(&mut self) {
        // The first transaction that replaced each version, and the initial version of each key.
        let mut updates: IndexVec<VersionId, OptionIdx<TxnId>> =
            index_vec![OptionIdx::NONE; self.versions.len()];
        let mut first: IndexVec<KeyId, _> = index_vec![OptionIdx::NONE; self.txns.key_count()];
        let mut local_anomalies = Vec::new();
        self.each_update(|from, to| {
            let Version { key, writer, .. } = self.versions[to];
            let slot = match from {
                Some(from) => &mut updates[from],
                None => &mut first[key],
            };
            if slot.is_none() {
                *slot = writer.into();
                return;
            }
            let (kind, other) = (LocalAnomalyKind::LostUpdate, slot.get());
            local_anomalies.push(LocalAnomaly {
                kind,
                txn: writer,
                other,
                key,
                value: self.value(from),
            });
        });
        self.local_anomalies.append(&mut local_anomalies);
    }

    /// Calls `update` with each version that a transaction read, or `None` if it was the initial one,
    /// and the version by which it replaced it.
    fn each_update(&self, mut update: impl FnMut(Option<VersionId>, VersionId)) {
        // The transaction that read each register last, and the version that it read first.
        let mut seen: IndexVec<KeyId, (OptionIdx<TxnId>, OptionIdx<VersionId>)> =
            index_vec![(OptionIdx::NONE, OptionIdx::NONE); self.txns.key_count()];
        let mut previous = None;
        for (id, version) in self.versions.iter_enumerated() {
            let txn = version.writer;
            if previous.replace(txn) != Some(txn) {
                for read in self.reads(txn).iter().filter(|read| read.first && read.shows_version())
                {
                    seen[read.key] = (txn.into(), read.version);
                }
            }
            let (by, from) = seen[version.key];
            if by == txn {
                update(from.get(), id);
            }
        }
    }

    /// The value of a version; `None` is the initial one.
    fn value(&self, version: Option<VersionId>) -> ValueId {
        version.map_or(ValueId::INITIAL, |version| self.versions[version].value)
    }

    /// Whether the database returned numbers of versions.
    pub(crate) fn is_numbered(&self) -> bool {
        let mut all = self.txns.ids().filter_map(|t| self.txns.op(t).ret_micro_ops());
        all.any(|mut mops| mops.any(|mop| mop.version.is_some()))
    }

    /// Whether a transaction took effect.
    pub(crate) fn committed(&self, txn: TxnId) -> bool {
        self.committed[txn]
    }

    fn reads(&self, txn: TxnId) -> &[ExternalRead] {
        &self.reads[txn]
    }

    /// The dependencies, where the order of versions is open except for what is assumed. What
    /// contradicts itself among the assumptions is reported and left out.
    pub(crate) fn partial_graph(
        &self,
        assumptions: Assumptions,
    ) -> (PartialGraph, Vec<LocalAnomaly>) {
        self.dependencies(assumptions, &schedule::guess(self), |_, _| true)
    }

    /// The dependencies with this guess of the position of each version. Of the reads, `counts` selects
    /// those that precede the next version.
    fn dependencies(
        &self,
        assumptions: Assumptions,
        guess: &IndexVec<VersionId, u64>,
        counts: impl Fn(TxnId, &ExternalRead) -> bool,
    ) -> (PartialGraph, Vec<LocalAnomaly>) {
        let txns = self.txns;
        let mut partial = PartialGraph::new(txns.spans(), txns.key_count());
        partial.follows_real_time = true;
        for (version, guess) in self.versions.iter().zip(guess) {
            partial.add_version(version.key, version.writer, *guess);
        }
        let committed = txns.ids().filter(|txn| self.committed[*txn]);
        partial.fixed.add_processes(txns.processes(committed.clone()));
        for txn in committed {
            for read in self.reads(txn) {
                if read.from != TxnId::INITIAL {
                    partial.fixed.add(read.from, txn, EdgeKinds::WR);
                }
                if read.shows_version() && counts(txn, read) {
                    partial.add_read(txn, read.key, read.version.get());
                }
            }
        }
        let (given, local_anomalies) = given::orders(self, assumptions);
        given.into_iter().for_each(|(before, after)| partial.add_order(before, after));
        (partial, local_anomalies)
    }

    /// The first completion and the last invocation among the transactions that wrote or read each
    /// version.
    fn spans(&self) -> IndexVec<VersionId, (Rank, Rank)> {
        let span = |txn| (self.txns.res(txn), self.txns.inv(txn));
        let mut spans: IndexVec<VersionId, _> =
            self.versions.iter().map(|v| span(v.writer)).collect();
        for txn in self.txns.ids() {
            for version in self.reads(txn).iter().filter_map(|read| read.version.get()) {
                let (end, begin) = &mut spans[version];
                *end = self.txns.res(txn).min(*end);
                *begin = self.txns.inv(txn).max(*begin);
            }
        }
        spans
    }

    /// What transactions read from each other, for the levels that cycles do not decide.
    pub(crate) fn reads_from(&self, assumptions: Assumptions) -> ReadsFrom {
        let mut reads_from = ReadsFrom::new(self.txns.key_count());
        let mut versions = self.versions.iter().peekable();
        for txn in self.txns.ids() {
            self.reads(txn).iter().for_each(|read| reads_from.read(read.key, read.from));
            while let Some(version) = versions.next_if(|version| version.writer == txn) {
                reads_from.write(version.key);
            }
            reads_from.end_txn();
        }
        for (before, after) in given::orders(self, assumptions).0 {
            let (before, after) = (self.versions[before], self.versions[after]);
            reads_from.precedes(before.key, before.writer, after.writer);
        }
        reads_from.set_sessions(|txn| self.txns.process(txn));
        reads_from
    }
}

/// Who wrote each value.
fn writers(txns: &Txns<'_>) -> IndexVec<ValueId, Writer> {
    let mut writers = index_vec![Writer::Unknown; txns.value_count()];
    each_write(txns, |txn, _, value, last| {
        let writer = &mut writers[value];
        *writer = match *writer {
            known if txns.status(txn) == Status::Fail => match known {
                Writer::Unknown => Writer::Failed(txn),
                known => known,
            },
            Writer::One(_, was_last) => Writer::One(txn, last || was_last),
            Writer::Unknown | Writer::Failed(_) => Writer::One(txn, last),
        };
    });
    writers
}

/// Calls `write` with each write of each transaction: the register, the value, and whether it is the
/// last one of that register.
fn each_write(txns: &Txns<'_>, mut write: impl FnMut(TxnId, KeyId, ValueId, bool)) {
    let mut later: IndexVec<KeyId, OptionIdx<TxnId>> =
        index_vec![OptionIdx::NONE; txns.key_count()];
    for txn in txns.ids() {
        for mop in txns.mops(txn).iter().rev() {
            if let Mop::Write { key, value } = *mop {
                let last = std::mem::replace(&mut later[key], txn.into()) != txn;
                write(txn, key, value, last);
            }
        }
    }
}
