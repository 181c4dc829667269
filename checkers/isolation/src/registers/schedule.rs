//! [`guess`]: an order of versions, found by running the transactions again, each at one instant
//! between its invocation and its completion.
//!
//! A transaction can run if it reads what the registers contain, and if it replaces no version that
//! another one has yet to read. Transactions that only read run as soon as they can. Of the others,
//! those whose versions are replaced first run first. If no transaction can run, the last choices are
//! changed. On histories of a strictly serializable store this finds such an order with few wrong
//! choices; on others it continues where there is none. The order is verified later.

use danso_checkers_common::rows::Rows;
use rustc_hash::FxHashSet;

use super::accesses::Accesses;
use super::precedence::Precedence;
use super::{NONE, Registers};

/// Wrong choices after which a transaction runs although it cannot.
const TRIES: usize = 1_000;

/// Open transactions that are looked at, for each one that runs, before the rest is ordered by time.
const LOOKS: usize = 1_000;

/// The places of the versions in the order in which their transactions ran.
pub(super) fn guess(registers: &Registers<'_, '_>) -> Vec<u64> {
    let mut accesses = Accesses::new(registers);
    let precedence = Precedence::new(registers, &mut accesses);
    let place = Schedule::new(&accesses, &precedence).run();
    registers.versions.iter().map(|version| place[version.writer as usize].into()).collect()
}

struct Schedule<'r> {
    accesses: &'r Accesses<'r>,
    precedence: &'r Precedence,
    /// By transaction: the versions that it reads and writes, and its known successors.
    reads: Rows,
    writes: Rows,
    after: Rows,
    /// Which transaction runs first if several can: the one with the lowest number.
    rank: Vec<u64>,
    /// The known predecessors of each transaction that have not run.
    waits: Vec<u32>,
    /// The readers of each version that have not run, and whether it was replaced nevertheless.
    unread: Vec<u32>,
    gone: Vec<bool>,
    /// The current version of each register, and those that were replaced.
    state: Vec<u32>,
    replaced: Vec<u32>,
    /// The transactions in the order in which they begin, and those that began and have not run.
    queue: Vec<u32>,
    begun: usize,
    open: Vec<u32>,
    /// Those that ran, and whether there was no other choice.
    ran: Vec<(u32, bool)>,
    /// The set of those that ran, and such sets after which the rest cannot run.
    hash: u64,
    dead: FxHashSet<u64>,
    /// Choices before this one are final. Up to the next one, none is changed.
    fixed: usize,
    hurry: usize,
    deepest: usize,
    /// Wrong choices since the last final one, and those that are left in all.
    tries: usize,
    left: usize,
    /// The open transactions that may still be looked at.
    looks: usize,
}

impl<'r> Schedule<'r> {
    fn new(accesses: &'r Accesses<'_>, precedence: &'r Precedence) -> Schedule<'r> {
        let registers = accesses.registers;
        let (count, keys) = (registers.txns.len(), registers.txns.keys() as u32);
        let spans = &precedence.spans;
        let writes = (0..).zip(&registers.versions).map(|(number, v)| (v.writer, number));
        let mut waits = vec![0; count];
        precedence.pairs.iter().for_each(|(_, after)| waits[*after as usize] += 1);
        let unread = (0..accesses.initial(keys)).map(|v| accesses.readers(v).count() as u32);
        let unread: Vec<u32> = unread.collect();
        // The latest invocation of those that read what a transaction writes.
        let mut last: Vec<u32> = spans.iter().map(|(begin, _)| *begin).collect();
        for (number, version) in (0..).zip(&registers.versions) {
            let last = &mut last[version.writer as usize];
            let readers = accesses.readers(number).map(|reader| spans[reader as usize].0);
            *last = readers.max().unwrap_or(0).max(*last);
        }
        let rank = (0..).zip(spans).zip(last);
        let rank = rank.map(|((txn, (_, end)), last)| (u64::from(*end) + u64::from(last), txn));
        let rank = rank.map(|(time, txn): (u64, u32)| time << 31 | u64::from(txn));
        let mut queue: Vec<u32> =
            (0..count as u32).filter(|txn| registers.committed[*txn as usize]).collect();
        queue.sort_by_key(|txn| spans[*txn as usize].0);
        Schedule {
            accesses,
            precedence,
            reads: accesses.reads(),
            writes: Rows::new(count, writes),
            after: Rows::new(count, precedence.pairs.iter().copied()),
            rank: rank.collect(),
            waits,
            gone: vec![false; unread.len()],
            unread,
            state: (0..keys).map(|key| accesses.initial(key)).collect(),
            replaced: Vec::new(),
            begun: 0,
            open: Vec::new(),
            ran: Vec::with_capacity(queue.len()),
            hash: 0,
            dead: FxHashSet::default(),
            fixed: 0,
            hurry: 0,
            deepest: 0,
            tries: 0,
            left: queue.len() / 4 + 10 * TRIES,
            looks: (queue.len() + LOOKS) * LOOKS,
            queue,
        }
    }

    /// The place of each transaction in the order in which they run.
    fn run(mut self) -> Vec<u32> {
        // The choice that was wrong.
        let mut wrong = None;
        while self.ran.len() < self.queue.len() && self.looks > self.open.len() {
            self.looks -= self.open.len();
            match self.choose(wrong.take()) {
                Some((txn, only)) => self.step(txn, only),
                None => wrong = self.back(),
            }
        }
        let mut place = vec![NONE; self.waits.len()];
        (0..).zip(&self.ran).for_each(|(at, (txn, _))| place[*txn as usize] = at);
        self.queue.retain(|txn| place[*txn as usize] == NONE);
        self.queue.sort_by_key(|txn| self.precedence.spans[*txn as usize].1);
        let rest = (self.ran.len() as u32..).zip(&self.queue);
        rest.for_each(|(at, txn)| place[*txn as usize] = at);
        place
    }

    /// The next transaction, and whether there is no other choice. With `wrong`, the one after that.
    fn choose(&mut self, wrong: Option<u64>) -> Option<(u32, bool)> {
        let spans = &self.precedence.spans;
        let ends = self.open.iter().map(|txn| spans[*txn as usize].1);
        let mut end = ends.min().unwrap_or(u32::MAX);
        while let Some(txn) = self.queue.get(self.begun).filter(|t| spans[**t as usize].0 < end) {
            end = end.min(spans[*txn as usize].1);
            self.open.push(*txn);
            self.begun += 1;
        }
        if wrong.is_none() && !self.dead.is_empty() && self.dead.contains(&self.hash) {
            return None;
        }
        let mut best = None;
        for txn in &self.open {
            let (at, rank) = (*txn as usize, self.rank[*txn as usize]);
            let is_next = best.is_none_or(|(other, _)| rank < other) && Some(rank) > wrong;
            let only_reads = self.writes.of(*txn).is_empty();
            if (is_next || only_reads)
                && self.waits[at] == 0
                && spans[at].0 < end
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
    fn can_run(&self, txn: u32) -> bool {
        let reads = self.reads.of(txn);
        let current = |version: u32| self.state[self.accesses.key(version) as usize];
        reads.iter().all(|read| current(*read) == *read || self.gone[*read as usize])
            && self.writes.of(txn).iter().all(|version| {
                let current = current(*version);
                self.unread[current as usize] == u32::from(reads.contains(&current))
            })
    }

    fn step(&mut self, txn: u32, only: bool) {
        self.open.retain(|other| *other != txn);
        for version in self.reads.of(txn) {
            self.unread[*version as usize] -= 1;
        }
        for version in self.writes.of(txn) {
            let state = &mut self.state[self.accesses.key(*version) as usize];
            self.gone[*state as usize] = self.unread[*state as usize] > 0;
            self.replaced.push(std::mem::replace(state, *version));
        }
        for next in self.after.of(txn) {
            self.waits[*next as usize] -= 1;
        }
        self.hash ^= mix(txn);
        self.ran.push((txn, only));
    }

    /// Takes back the last choice that can be changed, and returns it.
    fn back(&mut self) -> Option<u64> {
        self.deepest = self.deepest.max(self.ran.len());
        self.tries += 1;
        if self.ran.len() < self.hurry || self.left == 0 {
            return self.force();
        }
        self.left -= 1;
        while self.tries <= TRIES && self.ran.len() > self.fixed {
            self.dead.insert(self.hash);
            let (txn, only) = self.ran.pop()?;
            self.hash ^= mix(txn);
            for next in self.after.of(txn) {
                self.waits[*next as usize] += 1;
            }
            for version in self.writes.of(txn).iter().rev() {
                let state = &mut self.state[self.accesses.key(*version) as usize];
                *state = self.replaced.pop().unwrap_or(*state);
            }
            for version in self.reads.of(txn) {
                self.unread[*version as usize] += 1;
            }
            self.open.push(txn);
            if !only {
                return Some(self.rank[txn as usize]);
            }
        }
        self.hurry = self.deepest + 1;
        self.force()
    }

    /// Runs the transaction that ends first, although it cannot run.
    fn force(&mut self) -> Option<u64> {
        let end = |txn: &u32| self.precedence.spans[*txn as usize].1;
        if let Some(txn) = self.open.iter().copied().min_by_key(end) {
            self.step(txn, true);
        }
        (self.fixed, self.tries) = (self.ran.len(), 0);
        self.dead.clear();
        None
    }
}

/// A number for a transaction, such that sets have different sums.
fn mix(txn: u32) -> u64 {
    let mixed = (u64::from(txn) + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    (mixed ^ mixed >> 29).wrapping_mul(0xBF58_476D_1CE4_E5B9)
}
