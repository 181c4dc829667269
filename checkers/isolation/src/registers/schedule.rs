//! [`guess`]: an order of versions, found by running the transactions again, each at one instant
//! between its invocation and its completion.
//!
//! A transaction can run if it reads what the registers contain, and if it replaces no version that
//! another one has yet to read. Transactions that only read run as soon as they can. Of the others,
//! those whose versions are replaced first run first. If no transaction can run, the last choices are
//! changed. On histories of a strictly serializable store this finds such an order with few wrong
//! choices; on others it continues where there is none. The order is verified later.
//!
//! This is a backtracking search in the manner of Wing and Gong, with a cache of dead ends. Invariant:
//! `state` is the result of running `ran`. It backtracks only so often, so its cost is linear in the
//! number of transactions.

use danso_vocab::sort::SortByU32;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashSet;

use super::RegisterVersions;
use super::accesses::VersionAccesses;
use super::precedence::Precedence;
use crate::ids::{KeyId, Position, Rank, TxnId, VersionId};
use crate::index_rows::IndexRows;

/// Wrong choices after which a transaction runs although it cannot.
const MAX_BACKTRACKS: usize = 1_000;

/// Open transactions that are examined, for each one that runs, before the rest is ordered by time.
const VISITS_PER_TXN: usize = 1_000;

/// The positions of the versions in the order in which their transactions ran.
pub(super) fn guess(registers: &RegisterVersions<'_, '_>) -> IndexVec<VersionId, u64> {
    let mut accesses = VersionAccesses::new(registers);
    let precedence = Precedence::new(registers, &mut accesses);
    let position = Scheduler::new(&accesses, &precedence).run();
    registers.versions.iter().map(|version| position[version.writer].raw().into()).collect()
}

struct Scheduler<'r> {
    accesses: &'r VersionAccesses<'r>,
    precedence: &'r Precedence,
    /// The versions that each transaction reads and writes, and its known successors.
    reads: IndexRows<TxnId, VersionId>,
    writes: IndexRows<TxnId, VersionId>,
    after: IndexRows<TxnId, TxnId>,
    /// Which transaction runs first if several can: the one with the lowest number.
    priority: IndexVec<TxnId, u64>,
    /// The known predecessors of each transaction that have not run.
    waits: IndexVec<TxnId, u32>,
    /// The readers of each version that have not run, and whether it was replaced nevertheless.
    unread: IndexVec<VersionId, u32>,
    gone: IndexVec<VersionId, bool>,
    /// The current version of each register, and those that were replaced.
    state: IndexVec<KeyId, VersionId>,
    replaced: Vec<VersionId>,
    /// The transactions in the order in which they begin, and those that began and have not run.
    queue: Vec<TxnId>,
    begun: usize,
    open: Vec<TxnId>,
    /// Those that ran, and whether there was no other choice.
    ran: Vec<(TxnId, bool)>,
    /// The Zobrist hash of the set of those that ran, and those of sets after which the rest cannot
    /// run.
    hash: u64,
    dead_ends: FxHashSet<u64>,
    /// Choices before this one are final.
    fixed: usize,
    /// The search does not backtrack before this many have run.
    greedy_until: usize,
    deepest: usize,
    /// Wrong choices since the last final one, and those that are left in all.
    backtracks: usize,
    backtracks_left: usize,
    /// The open transactions that may still be examined.
    visits_left: usize,
}

impl<'r> Scheduler<'r> {
    fn new(accesses: &'r VersionAccesses<'_>, precedence: &'r Precedence) -> Scheduler<'r> {
        let registers = accesses.registers;
        let (txns, spans) = (registers.txns, &precedence.spans);
        let writes = registers.versions.iter_enumerated().map(|(id, version)| (version.writer, id));
        let mut waits = index_vec![0; txns.len()];
        precedence.pairs.iter().for_each(|(_, after)| waits[*after] += 1);
        let unread = accesses.versions().map(|version| accesses.readers(version).count() as u32);
        let unread: IndexVec<VersionId, u32> = unread.collect();
        // The latest invocation of those that read what a transaction writes.
        let mut last: IndexVec<TxnId, Rank> = spans.iter().map(|span| span.inv).collect();
        for (id, version) in registers.versions.iter_enumerated() {
            let readers = accesses.readers(id).map(|reader| spans[reader].inv);
            last[version.writer] = readers.fold(last[version.writer], Rank::max);
        }
        let priority = txns.ids().map(|txn| {
            let time = u64::from(spans[txn].res.raw()) + u64::from(last[txn].raw());
            time << 31 | u64::from(txn.raw())
        });
        let mut queue: Vec<TxnId> = txns.ids().filter(|txn| registers.committed[*txn]).collect();
        queue.sort_by_u32(|txn| spans[*txn].inv);
        Scheduler {
            accesses,
            precedence,
            reads: accesses.reads(),
            writes: IndexRows::new(txns.len(), writes),
            after: IndexRows::new(txns.len(), precedence.pairs.iter().copied()),
            priority: priority.collect(),
            waits,
            gone: index_vec![false; unread.len()],
            unread,
            state: txns.keys().map(|key| accesses.initial(key)).collect(),
            replaced: Vec::new(),
            begun: 0,
            open: Vec::new(),
            ran: Vec::with_capacity(queue.len()),
            hash: 0,
            dead_ends: FxHashSet::default(),
            fixed: 0,
            greedy_until: 0,
            deepest: 0,
            backtracks: 0,
            backtracks_left: queue.len() / 4 + 10 * MAX_BACKTRACKS,
            visits_left: (queue.len() + VISITS_PER_TXN) * VISITS_PER_TXN,
            queue,
        }
    }

    /// The position of each transaction in the order in which they run.
    fn run(mut self) -> IndexVec<TxnId, Position> {
        // The choice that was wrong.
        let mut wrong = None;
        while self.ran.len() < self.queue.len() && self.visits_left > self.open.len() {
            self.visits_left -= self.open.len();
            match self.choose(wrong.take()) {
                Some((txn, only)) => self.step(txn, only),
                None => wrong = self.backtrack(),
            }
        }
        let mut position = index_vec![Position::ABSENT; self.waits.len()];
        self.ran.iter().enumerate().for_each(|(at, (txn, _))| position[*txn] = at.into());
        self.queue.retain(|txn| position[*txn] == Position::ABSENT);
        self.queue.sort_by_u32(|txn| self.precedence.spans[*txn].res);
        (self.ran.len()..).zip(&self.queue).for_each(|(at, txn)| position[*txn] = at.into());
        position
    }

    /// The next transaction, and whether there is no other choice. With `wrong`, the one after that.
    fn choose(&mut self, wrong: Option<u64>) -> Option<(TxnId, bool)> {
        let spans = &self.precedence.spans;
        let mut end = self.open.iter().map(|txn| spans[*txn].res).fold(Rank::NEVER, Rank::min);
        while let Some(txn) = self.queue.get(self.begun).filter(|txn| spans[**txn].inv < end) {
            end = end.min(spans[*txn].res);
            self.open.push(*txn);
            self.begun += 1;
        }
        if wrong.is_none() && !self.dead_ends.is_empty() && self.dead_ends.contains(&self.hash) {
            return None;
        }
        let mut best = None;
        for txn in &self.open {
            let rank = self.priority[*txn];
            let is_next = best.is_none_or(|(other, _)| rank < other) && Some(rank) > wrong;
            let only_reads = self.writes[*txn].is_empty();
            if (is_next || only_reads)
                && self.waits[*txn] == 0
                && spans[*txn].inv < end
                && self.can_run(*txn)
            {
                if only_reads {
                    return Some((*txn, true));
                }
                best = Some((rank, *txn));
            }
        }
        best.map(|(_, txn)| (txn, false))
    }

    /// Whether a transaction reads what the registers contain, and replaces nothing that another one
    /// has yet to read.
    fn can_run(&self, txn: TxnId) -> bool {
        let reads = &self.reads[txn];
        let current = |version: VersionId| self.state[self.accesses.key(version)];
        reads.iter().all(|read| current(*read) == *read || self.gone[*read])
            && self.writes[txn].iter().all(|version| {
                let current = current(*version);
                self.unread[current] == u32::from(reads.contains(&current))
            })
    }

    fn step(&mut self, txn: TxnId, only: bool) {
        self.open.retain(|other| *other != txn);
        for version in &self.reads[txn] {
            self.unread[*version] -= 1;
        }
        for version in &self.writes[txn] {
            let state = &mut self.state[self.accesses.key(*version)];
            self.gone[*state] = self.unread[*state] > 0;
            self.replaced.push(std::mem::replace(state, *version));
        }
        for next in &self.after[txn] {
            self.waits[*next] -= 1;
        }
        self.hash ^= mix(txn);
        self.ran.push((txn, only));
    }

    /// Reverts the last choice that can be changed, and returns its priority.
    fn backtrack(&mut self) -> Option<u64> {
        self.deepest = self.deepest.max(self.ran.len());
        self.backtracks += 1;
        if self.ran.len() < self.greedy_until || self.backtracks_left == 0 {
            return self.force();
        }
        self.backtracks_left -= 1;
        while self.backtracks <= MAX_BACKTRACKS && self.ran.len() > self.fixed {
            self.dead_ends.insert(self.hash);
            let (txn, only) = self.ran.pop()?;
            self.hash ^= mix(txn);
            for next in &self.after[txn] {
                self.waits[*next] += 1;
            }
            for version in self.writes[txn].iter().rev() {
                let state = &mut self.state[self.accesses.key(*version)];
                *state = self.replaced.pop().unwrap_or(*state);
            }
            for version in &self.reads[txn] {
                self.unread[*version] += 1;
            }
            self.open.push(txn);
            if !only {
                return Some(self.priority[txn]);
            }
        }
        self.greedy_until = self.deepest + 1;
        self.force()
    }

    /// Runs the transaction that ends first, although it cannot run.
    fn force(&mut self) -> Option<u64> {
        let end = |txn: &TxnId| self.precedence.spans[*txn].res;
        if let Some(txn) = self.open.iter().copied().min_by_key(end) {
            self.step(txn, true);
        }
        (self.fixed, self.backtracks) = (self.ran.len(), 0);
        self.dead_ends.clear();
        None
    }
}

/// A pseudo-random number for a transaction, such that different sets have different hashes.
fn mix(txn: TxnId) -> u64 {
    let mixed = (u64::from(txn.raw()) + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    (mixed ^ mixed >> 29).wrapping_mul(0xBF58_476D_1CE4_E5B9)
}
