//! Searches for an order of commits that satisfies a level. This is our own lazy form of the saturation
//! of Biswas and Enea: it infers only those orders that a candidate contradicts.
//!
//! An order is assumed that satisfies what is known. Only those versions can contradict it that come
//! after the one that a transaction reads, and before that transaction: it must not see them. Those
//! that it sees must come first, which gives the next order, until nothing contradicts it or there is
//! none. Invariant: every inferred order holds in every order of commits that satisfies the level.
//!
//! Each round costs a topological sort, and time for the transactions that each reader sees and that
//! are newer than what it reads. With fresh reads these are few.

use std::ops::Range;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Stop;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashSet;

use super::order::{InferredOrder, commit_order};
use super::{ReadEdge, ReadsFrom, WeakLevel, WeakViolation};
use crate::ids::{Position, TxnId, positions};
use crate::index_rows::IndexRows;

/// Why a history does not satisfy a level; `None` if it does. Reads of values that were not
/// committed must have been checked before. With `sessions`, the order of each process counts.
///
/// # Errors
/// If `stop` was tripped.
pub fn find_violation(
    reads_from: &ReadsFrom,
    level: WeakLevel,
    sessions: bool,
    stop: &Stop,
) -> Result<Option<WeakViolation>, LimitExceeded> {
    Search::new(reads_from, sessions).find_violation(level, stop)
}

/// Decides one level.
struct Search<'f> {
    reads_from: &'f ReadsFrom,
    sessions: bool,
    /// The transaction before each one in its session, if sessions count.
    before: IndexVec<TxnId, OptionIdx<TxnId>>,
    /// The position of each transaction in the assumed order.
    position: IndexVec<TxnId, Position>,
    /// The last reader that was found to see each transaction.
    seen: IndexVec<TxnId, OptionIdx<TxnId>>,
    stack: Vec<TxnId>,
    /// The pairs that are in `inferred`.
    known: FxHashSet<(TxnId, TxnId)>,
    inferred: Vec<InferredOrder>,
}

impl<'f> Search<'f> {
    fn new(reads_from: &'f ReadsFrom, sessions: bool) -> Search<'f> {
        Search {
            reads_from,
            sessions,
            before: reads_from.predecessors(sessions),
            position: IndexVec::new(),
            seen: index_vec![OptionIdx::NONE; reads_from.len()],
            stack: Vec::new(),
            known: FxHashSet::default(),
            inferred: Vec::new(),
        }
    }

    /// See [`find_violation`].
    fn find_violation(
        &mut self,
        level: WeakLevel,
        stop: &Stop,
    ) -> Result<Option<WeakViolation>, LimitExceeded> {
        loop {
            check_time(stop)?;
            let order = match commit_order(self.reads_from, self.sessions, &self.inferred) {
                Ok(order) => order,
                Err(cycle) => return Ok(Some(cycle)),
            };
            let known = self.inferred.len();
            if level > WeakLevel::ReadCommitted
                && let Some(initial) = self.contradict(level, &order, stop)?
            {
                return Ok(Some(initial));
            }
            if self.inferred.len() == known {
                return Ok(None);
            }
        }
    }

    /// Adds the orders that the assumed one contradicts. Returns a transaction that reads the initial
    /// version of a key although it sees another one.
    fn contradict(
        &mut self,
        level: WeakLevel,
        order: &[TxnId],
        stop: &Stop,
    ) -> Result<Option<WeakViolation>, LimitExceeded> {
        let reads_from = self.reads_from;
        self.position = positions(order);
        self.seen.raw.fill(OptionIdx::NONE);
        let writes =
            order.iter().flat_map(|txn| reads_from.writes[*txn].iter().map(|key| (*key, *txn)));
        let writers = IndexRows::new(reads_from.key_count, writes);
        for (nth, reader) in order.iter().copied().enumerate() {
            if nth % 256 == 0 && stop.is_tripped() {
                return Err(LimitExceeded::Time);
            }
            let reads = &reads_from.reads[reader];
            let newer = |position: &IndexVec<TxnId, Position>, read: &ReadEdge| {
                let first = position.get(read.from).map_or(0, |position| position.index() + 1);
                between(position, &writers[read.key], first..nth)
            };
            let oldest = reads.iter().filter_map(|read| newer(&self.position, read).first());
            let Some(oldest) = oldest.map(|txn| self.position[*txn]).min() else { continue };
            if level > WeakLevel::MonotonicAtomicView {
                self.mark_visible(level, reader, oldest);
            }
            for step in reads.split_inclusive(|read| !read.with_next) {
                for (read, seen) in step.iter().flat_map(|read| {
                    newer(&self.position, read).iter().map(move |seen| (read, *seen))
                }) {
                    if self.seen[seen] != reader || !self.known.insert((seen, read.from)) {
                        continue;
                    }
                    let key = read.key;
                    if read.from == TxnId::INITIAL {
                        return Ok(Some(WeakViolation::InitialRead { reader, seen, key }));
                    }
                    self.inferred.push(InferredOrder { from: seen, to: read.from, reader, key });
                }
                for read in step.iter().filter(|read| read.from != TxnId::INITIAL) {
                    self.seen[read.from] = reader.into();
                }
            }
        }
        Ok(None)
    }

    /// Marks what a transaction sees from its beginning, as far back as a position in the order.
    fn mark_visible(&mut self, level: WeakLevel, reader: TxnId, oldest: Position) {
        if level == WeakLevel::ReadAtomic {
            let mut txn = reader;
            while let Some(before) =
                self.before[txn].get().filter(|txn| self.position[*txn] >= oldest)
            {
                self.seen[before] = reader.into();
                txn = before;
            }
            for read in
                self.reads_from.reads[reader].iter().filter(|read| read.from != TxnId::INITIAL)
            {
                self.seen[read.from] = reader.into();
            }
            return;
        }
        self.stack.push(reader);
        while let Some(txn) = self.stack.pop() {
            let writers = self.reads_from.reads[txn].iter().map(|read| read.from);
            for other in
                writers.filter(|from| *from != TxnId::INITIAL).chain(self.before[txn].get())
            {
                if self.seen[other] != reader && self.position[other] >= oldest {
                    self.seen[other] = reader.into();
                    self.stack.push(other);
                }
            }
        }
    }
}

/// Those of the transactions, which are in the assumed order, whose positions are in a range.
fn between<'t>(
    position: &IndexVec<TxnId, Position>,
    txns: &'t [TxnId],
    range: Range<usize>,
) -> &'t [TxnId] {
    let from = txns.partition_point(|txn| position[*txn] < range.start);
    let rest = &txns[from..];
    &rest[..rest.partition_point(|txn| position[*txn] < range.end)]
}
