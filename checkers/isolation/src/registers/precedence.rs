//! [`Precedence`]: which transactions took effect before others, if each did so at one instant between
//! its invocation and its completion.
//!
//! A register has a version from its writer to the last reader, and no other transaction writes it in
//! between. So if the writer of one version precedes a transaction that wrote or read another one, all
//! readers of the first version precede the writer of the second one. What follows from that is added
//! until nothing changes. This is a bounded form of the constraint pruning in Cobra (Tan et al.).
//!
//! The result only guides a guess that is verified later, so it may be incomplete or wrong. Cost: at
//! most `MAX_ROUNDS` rounds, each linear in the pairs and in the versions times `MAX_COMPARED`.

use index_vec::{IndexVec, index_vec};

use super::RegisterVersions;
use super::accesses::VersionAccesses;
use crate::ids::{Position, Rank, Span, TxnId, VersionId, positions};
use crate::topological::{postorder, predecessors};

/// Rounds after which the search begins with what is known.
const MAX_ROUNDS: usize = 12;

/// Versions of a register with which each one is compared, for a history may have any number of open
/// transactions.
const MAX_COMPARED: usize = 256;

/// If there is less than one new pair for this many transactions, the search decides the rest.
const TXNS_PER_NEW_PAIR: usize = 512;

/// How far back the predecessors of a transaction are known, in transactions. The times at which they
/// took effect order others.
const WINDOW: usize = 512;

/// The predecessors of a transaction among the last [`WINDOW`] ones, by their position modulo
/// [`WINDOW`].
type NearbyAncestors = [u64; WINDOW / 64];

/// See the [module](self).
pub(super) struct Precedence {
    /// When each transaction took effect: its own span, narrowed by the pairs.
    pub(super) spans: IndexVec<TxnId, Span>,
    /// Pairs of transactions, the earlier one first.
    pub(super) pairs: Vec<(TxnId, TxnId)>,
    /// The position of each transaction in an order that satisfies the pairs.
    position: IndexVec<TxnId, Position>,
    near: IndexVec<TxnId, NearbyAncestors>,
}

impl Precedence {
    /// Reads that contradict what is known about others are removed from `accesses`.
    pub(super) fn new(
        registers: &RegisterVersions<'_, '_>,
        accesses: &mut VersionAccesses<'_>,
    ) -> Precedence {
        let txns = registers.txns;
        let pairs = registers
            .versions
            .iter_enumerated()
            .flat_map(|(id, version)| accesses.readers(id).map(|reader| (version.writer, reader)));
        let mut found = Precedence {
            spans: txns.spans(),
            pairs: pairs.collect(),
            position: IndexVec::new(),
            near: index_vec![NearbyAncestors::default(); txns.len()],
        };
        for round in 0.. {
            found.close();
            if round == MAX_ROUNDS || !found.extend(accesses) {
                break;
            }
        }
        // Pairs on cycles contradict each other.
        let position = &found.position;
        let is_wrong = |(before, after): &(TxnId, TxnId)| position[*before] > position[*after];
        for (reader, writer) in found.pairs.iter().filter(|pair| is_wrong(pair)) {
            for read in registers.reads(*reader) {
                let mut written = txns.mops(*writer).iter().filter(|mop| mop.written().is_some());
                if written.any(|mop| mop.key() == read.key) {
                    let version = read.version.get().unwrap_or(accesses.initial(read.key));
                    accesses.forget(version, *reader);
                }
            }
        }
        found.pairs.retain(|pair| !is_wrong(pair));
        found
    }

    /// Orders the transactions, and finds what follows from the pairs.
    fn close(&mut self) {
        let before = predecessors(self.spans.len(), &self.pairs);
        let order = postorder(&before);
        self.position = positions(&order);
        for txn in order.iter().copied() {
            let (to, mut near) = (self.position[txn], NearbyAncestors::default());
            for earlier in before[txn].iter().copied() {
                let from = self.position[earlier];
                // Where pairs contradict each other, some are ignored.
                if from < to {
                    self.spans[txn].inv = self.spans[txn].inv.max(self.spans[earlier].inv);
                    absorb(&mut near, self.near[earlier], from.index(), to.index());
                }
            }
            self.near[txn] = near;
        }
        for txn in order.iter().copied().rev() {
            for earlier in before[txn].iter().copied() {
                if self.position[earlier] < self.position[txn] {
                    self.spans[earlier].res = self.spans[earlier].res.min(self.spans[txn].res);
                }
            }
        }
    }

    /// Whether it is known that `a` took effect before `b`.
    fn precedes(&self, a: TxnId, b: TxnId) -> bool {
        if self.spans[a].res < self.spans[b].inv {
            return true;
        }
        let (from, to) = (self.position[a].index(), self.position[b].index());
        from < to && to - from <= WINDOW && self.near[b][from % WINDOW / 64] >> (from % 64) & 1 == 1
    }

    /// Adds the pairs that follow for each register; `false` if they are too few to look for others.
    fn extend(&mut self, accesses: &mut VersionAccesses<'_>) -> bool {
        let (known, mut wrong) = (self.pairs.len(), Vec::new());
        let mut versions = Vec::new();
        // Versions that may be read later, and until when.
        let mut open = Vec::<(VersionId, Rank)>::new();
        for key in accesses.registers.txns.keys() {
            versions.clear();
            versions.extend_from_slice(&accesses.of_key[key]);
            versions.sort_unstable_by_key(|version| self.spans[accesses.writer(*version)].inv);
            let mut first: Vec<TxnId> = accesses.readers(accesses.initial(key)).collect();
            open.clear();
            for version in &versions {
                let writer = accesses.writer(*version);
                let begin = self.spans[writer].inv;
                first.retain(|reader| self.spans[*reader].res >= begin);
                first.truncate(MAX_COMPARED);
                first.iter().for_each(|reader| self.add(*reader, writer));
                if open.len() > 2 * MAX_COMPARED {
                    open.drain(..MAX_COMPARED);
                }
                open.retain(|(_, end)| *end >= begin);
                for (other, _) in &open {
                    self.relate(accesses, *other, *version, &mut wrong);
                }
                let ends = accesses.readers(*version).map(|txn| self.spans[txn].res);
                open.push((*version, ends.fold(self.spans[writer].res, Rank::max)));
            }
        }
        wrong.into_iter().for_each(|(version, reader)| accesses.forget(version, reader));
        self.pairs.len() - known > self.spans.len() / TXNS_PER_NEW_PAIR
    }

    fn add(&mut self, before: TxnId, after: TxnId) {
        if before != after && !self.precedes(before, after) && !self.precedes(after, before) {
            self.pairs.push((before, after));
        }
    }

    /// Adds what follows for two versions of a register.
    fn relate(
        &mut self,
        accesses: &VersionAccesses<'_>,
        one: VersionId,
        two: VersionId,
        wrong: &mut Vec<(VersionId, TxnId)>,
    ) {
        let (first, second) = (accesses.writer(one), accesses.writer(two));
        let leads = |writer: TxnId, other: TxnId, version: VersionId| {
            let mut readers = accesses.readers(version).filter(|reader| *reader != writer);
            self.precedes(writer, other) || readers.any(|reader| self.precedes(writer, reader))
        };
        let (version, writer) = match (leads(first, second, two), leads(second, first, one)) {
            (false, false) => return,
            (true, false) => (one, second),
            (false, true) => (two, first),
            (true, true) => {
                // A transaction read a version that had been replaced.
                for (version, by, other) in [(one, first, second), (two, second, first)] {
                    let late = accesses
                        .readers(version)
                        .filter(|reader| self.precedes(by, other) && self.precedes(other, *reader));
                    wrong.extend(late.map(|reader| (version, reader)));
                }
                return;
            }
        };
        accesses.readers(version).for_each(|reader| self.add(reader, writer));
        self.add(accesses.writer(version), writer);
    }
}

/// Adds a transaction at the position `from`, with its predecessors, to those of one at the position
/// `to`.
fn absorb(near: &mut NearbyAncestors, mut others: NearbyAncestors, from: usize, to: usize) {
    if to - from > WINDOW {
        return;
    }
    // The bits of the positions between the two refer to others, which are too far back.
    let (mut at, mut left) = (from % WINDOW, to - from);
    while left > 0 {
        let length = left.min(64 - at % 64);
        others[at / 64] &= !(u64::MAX >> (64 - length) << (at % 64));
        (at, left) = ((at + length) % WINDOW, left - length);
    }
    near.iter_mut().zip(others).for_each(|(near, others)| *near |= others);
    near[from % WINDOW / 64] |= 1 << (from % 64);
}
