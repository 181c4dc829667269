//! [`Registers`]: what transactions on registers read from each other.
//!
//! A transaction that took effect installs one version of each register that it writes: the last
//! value. One of unknown outcome took effect if another transaction read from it; otherwise it is
//! left out, since each transaction can then read what it read without it.
//!
//! | source of the order of versions | applies |
//! | --- | --- |
//! | the initial version is the first one | always |
//! | no cycle that the level forbids, see `open` | always |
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

use danso_checkers_common::rows::Rows;
use danso_vocab::Status;

use super::faults::{Fault, FaultKind};
use super::graph::Kinds;
use super::open::Open;
use super::txns::{Mop, NIL_VALUE, Txns};
use super::weak::{Flow, INITIAL};
pub(crate) use evidence::RegisterEvidence;
pub(crate) use given::Assumptions;

/// No transaction, no version.
const NONE: u32 = u32::MAX;

/// See the [module](self).
pub(crate) struct Registers<'t, 'h> {
    txns: &'t Txns<'h>,
    /// Whether each transaction took effect.
    committed: Vec<bool>,
    versions: Vec<Version>,
    /// What each transaction reads from others, in order.
    reads: Rows<Source>,
    /// Anomalies that need no order of versions.
    pub(crate) faults: Vec<Fault>,
    /// A value that was read, and the two transactions that wrote it.
    pub(crate) ambiguous: Option<(u32, u32, u32)>,
}

/// A version of a register.
#[derive(Clone, Copy, Debug)]
struct Version {
    key: u32,
    value: u32,
    writer: u32,
}

/// A read of another transaction's value.
#[derive(Clone, Copy, Debug)]
struct Source {
    key: u32,
    /// The writer, or [`INITIAL`].
    from: u32,
    /// The version, if it is one and not the initial one.
    version: u32,
    /// Whether this is the first that the transaction sees of the register.
    first: bool,
}

/// Who wrote a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Writer {
    Unknown,
    /// A transaction that failed.
    Failed(u32),
    /// One transaction, and whether it was its last value.
    One(u32, bool),
    Several(u32, u32),
}

impl<'t, 'h> Registers<'t, 'h> {
    pub(crate) fn new(txns: &'t Txns<'h>) -> Registers<'t, 'h> {
        let count = txns.len();
        let is_ok = |txn| txns.status(txn) == Status::Ok;
        let mut registers = Registers {
            txns,
            committed: (0..count as u32).map(is_ok).collect(),
            versions: Vec::new(),
            reads: Rows::default(),
            faults: Vec::new(),
            ambiguous: None,
        };
        let writers = writers(txns);
        registers.read(&writers);
        registers.install(&writers);
        registers.lost_updates();
        registers
    }

    /// Finds the writer of each value that was read.
    fn read(&mut self, writers: &[Writer]) {
        // By register: the transaction, and the value that it must read next.
        let txns = self.txns;
        let mut known = vec![(NONE, NIL_VALUE); txns.keys()];
        // By register: the transaction that wrote it last, and the value.
        let mut written = known.clone();
        for txn in 0..txns.len() as u32 {
            let mops = if txns.status(txn) == Status::Ok { txns.mops(txn) } else { &[] };
            for (at, mop) in mops.iter().enumerate() {
                match *mop {
                    Mop::Write { key, value } => {
                        known[key as usize] = (txn, value);
                        written[key as usize] = (txn, value);
                    }
                    Mop::Read { key, value } => {
                        let (by, must) = known[key as usize];
                        let first = by != txn;
                        if !first && must != value {
                            let kind = FaultKind::Internal { must };
                            self.faults.push(Fault { kind, txn, other: None, key, value });
                        }
                        let (writer, own) = written[key as usize];
                        if writer == txn && own != value {
                            let kind = FaultKind::MissedOwnWrite { own };
                            self.faults.push(Fault { kind, txn, other: None, key, value });
                        }
                        if writer == txn && mops[..at].contains(&Mop::Write { key, value }) {
                            continue;
                        }
                        known[key as usize] = (txn, value);
                        if let Some(from) = self.source(txn, key, value, writers) {
                            self.reads.push(Source { key, from, version: value, first });
                        }
                    }
                    _ => {}
                }
            }
            self.reads.end();
        }
    }

    /// The transaction from which `txn` reads a value.
    fn source(&mut self, txn: u32, key: u32, value: u32, writers: &[Writer]) -> Option<u32> {
        if value == NIL_VALUE {
            return Some(INITIAL);
        }
        let (kind, other) = match writers[value as usize] {
            Writer::One(from, true) if from != txn => {
                self.committed[from as usize] = true;
                return Some(from);
            }
            Writer::One(from, _) if from == txn => (FaultKind::Future, None),
            Writer::One(from, _) => {
                self.committed[from as usize] = true;
                (FaultKind::Replaced, Some(from))
            }
            Writer::Failed(writer) => (FaultKind::Aborted, Some(writer)),
            Writer::Unknown => (FaultKind::Unwritten, None),
            Writer::Several(one, two) => {
                self.ambiguous.get_or_insert((value, one, two));
                return None;
            }
        };
        self.faults.push(Fault { kind, txn, other, key, value });
        other.filter(|_| kind == FaultKind::Replaced)
    }

    /// Numbers the versions, and replaces the values in `reads` by them.
    fn install(&mut self, writers: &[Writer]) {
        let mut number = vec![NONE; self.txns.values()];
        each_write(self.txns, |writer, key, value, last| {
            if last && self.committed[writer as usize] {
                if matches!(writers[value as usize], Writer::One(..)) {
                    number[value as usize] = self.versions.len() as u32;
                }
                self.versions.push(Version { key, value, writer });
            }
        });
        for read in self.reads.items_mut() {
            read.version = number.get(read.version as usize).copied().unwrap_or(NONE);
        }
    }

    /// Reports transactions that read the same version of a register and both write it.
    fn lost_updates(&mut self) {
        let mut updates = vec![NONE; self.versions.len()];
        let mut first = vec![NONE; self.txns.keys()];
        let mut faults = Vec::new();
        self.each_update(|from, to| {
            let Version { key, writer, .. } = self.versions[to as usize];
            let slot = match from {
                Some(from) => &mut updates[from as usize],
                None => &mut first[key as usize],
            };
            if *slot == NONE {
                *slot = writer;
                return;
            }
            let value = from.map_or(NIL_VALUE, |from| self.versions[from as usize].value);
            let (kind, other) = (FaultKind::LostUpdate, Some(*slot));
            faults.push(Fault { kind, txn: writer, other, key, value });
        });
        self.faults.append(&mut faults);
    }

    /// Calls `update` with each version that a transaction read, or `None` if it was the initial one,
    /// and the version by which it replaced it.
    fn each_update(&self, mut update: impl FnMut(Option<u32>, u32)) {
        // By register: the transaction, and the version that it read first.
        let mut seen = vec![(NONE, NONE); self.txns.keys()];
        let mut txn = NONE;
        for (number, version) in (0..).zip(&self.versions) {
            if version.writer != txn {
                txn = version.writer;
                let known =
                    |read: &&Source| read.first && (read.from == INITIAL || read.version != NONE);
                for read in self.reads(txn).iter().filter(known) {
                    seen[read.key as usize] = (txn, read.version);
                }
            }
            let (by, from) = seen[version.key as usize];
            if by == txn {
                update((from != NONE).then_some(from), number);
            }
        }
    }

    /// Whether the database returned numbers of versions.
    pub(crate) fn is_numbered(&self) -> bool {
        let mut all = (0..self.txns.len() as u32).filter_map(|t| self.txns.op(t).ret_micro_ops());
        all.any(|mut mops| mops.any(|mop| mop.version.is_some()))
    }

    /// Whether a transaction took effect.
    pub(crate) fn committed(&self, txn: u32) -> bool {
        self.committed[txn as usize]
    }

    fn reads(&self, txn: u32) -> &[Source] {
        self.reads.of(txn)
    }

    /// The dependencies, where the order of versions is open except for what is assumed. What
    /// contradicts itself among the assumptions is reported and left out.
    pub(crate) fn open(&self, assumptions: Assumptions) -> (Open, Vec<Fault>) {
        self.dependencies(assumptions, &schedule::guess(self), |_, _| true)
    }

    /// The same, with a guess of the place of each version. Of the reads, `counts` selects those that
    /// precede the next version.
    fn dependencies(
        &self,
        assumptions: Assumptions,
        guess: &[u64],
        counts: impl Fn(u32, &Source) -> bool,
    ) -> (Open, Vec<Fault>) {
        let txns = self.txns;
        let mut open = Open::new(txns.spans(), txns.keys());
        for (version, guess) in self.versions.iter().zip(guess) {
            open.version(version.key, version.writer, *guess);
        }
        let committed = (0..txns.len() as u32).filter(|txn| self.committed[*txn as usize]);
        open.fixed.add_processes(txns.processes(committed.clone()));
        for txn in committed {
            for read in self.reads(txn) {
                if read.from != INITIAL {
                    open.fixed.add(read.from, txn, Kinds::WR);
                }
                if (read.from == INITIAL || read.version != NONE) && counts(txn, read) {
                    open.read(txn, read.key, (read.version != NONE).then_some(read.version));
                }
            }
        }
        let (given, faults) = given::orders(self, assumptions);
        given.into_iter().for_each(|(before, after)| open.precede(before, after));
        (open, faults)
    }

    /// The first completion and the last invocation among the transactions that wrote or read each
    /// version.
    fn spans(&self) -> Vec<(u32, u32)> {
        let span = |txn| (self.txns.res(txn), self.txns.inv(txn));
        let mut spans: Vec<_> = self.versions.iter().map(|v| span(v.writer)).collect();
        for txn in 0..self.txns.len() as u32 {
            for read in self.reads(txn).iter().filter(|read| read.version != NONE) {
                let (end, begin) = &mut spans[read.version as usize];
                *end = self.txns.res(txn).min(*end);
                *begin = self.txns.inv(txn).max(*begin);
            }
        }
        spans
    }

    /// What transactions read from each other, for the levels that cycles do not decide.
    pub(crate) fn flow(&self, assumptions: Assumptions) -> Flow {
        let mut flow = Flow::new(self.txns.keys());
        let mut versions = self.versions.iter().peekable();
        for txn in 0..self.txns.len() as u32 {
            self.reads(txn).iter().for_each(|read| flow.read(read.key, read.from));
            while let Some(version) = versions.next_if(|version| version.writer == txn) {
                flow.write(version.key);
            }
            flow.next();
        }
        for (before, after) in given::orders(self, assumptions).0 {
            let (before, after) = (self.versions[before as usize], self.versions[after as usize]);
            flow.precedes(before.key, before.writer, after.writer);
        }
        flow.sessions(|txn| self.txns.process(txn));
        flow
    }
}

/// Who wrote each value.
fn writers(txns: &Txns<'_>) -> Vec<Writer> {
    let mut writers = vec![Writer::Unknown; txns.values()];
    each_write(txns, |txn, _, value, last| {
        let writer = &mut writers[value as usize];
        *writer = match *writer {
            known if txns.status(txn) == Status::Fail => match known {
                Writer::Unknown => Writer::Failed(txn),
                known => known,
            },
            Writer::Unknown | Writer::Failed(_) => Writer::One(txn, last),
            Writer::One(other, was_last) if other == txn => Writer::One(txn, last || was_last),
            Writer::One(other, _) => Writer::Several(other, txn),
            several @ Writer::Several(..) => several,
        };
    });
    writers
}

/// Calls `write` with each write of each transaction: the register, the value, and whether it is the
/// last one of that register.
fn each_write(txns: &Txns<'_>, mut write: impl FnMut(u32, u32, u32, bool)) {
    let mut later = vec![NONE; txns.keys()];
    for txn in 0..txns.len() as u32 {
        for mop in txns.mops(txn).iter().rev() {
            if let Mop::Write { key, value } = *mop {
                let last = std::mem::replace(&mut later[key as usize], txn) != txn;
                write(txn, key, value, last);
            }
        }
    }
}
