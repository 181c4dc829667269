//! Looks for an order of commits that satisfies a level.
//!
//! An order is assumed that satisfies what is known. Only those versions can contradict it that come
//! after the one that a transaction reads, and before that transaction: it must not see them. Those
//! that it sees must come first, which gives the next order, until nothing contradicts it or there is
//! none. Each round takes time for the transactions that each reader sees and that are newer than what
//! it reads. With fresh reads these are few.

use danso_checkers_common::rows::Rows;
use danso_vocab::Stop;
use rustc_hash::FxHashSet;

use super::super::reach::Stopped;
use super::order::{Forced, arrange};
use super::{Breach, Flow, INITIAL, Level, Read};

/// No transaction.
const NONE: u32 = u32::MAX;

/// Why a history does not satisfy a level; `None` if it does. Reads of values that were not
/// committed must have been judged before. With `sessions`, the order of each process counts.
///
/// # Errors
/// If `stop` was tripped.
pub fn breach(
    flow: &Flow,
    level: Level,
    sessions: bool,
    stop: &Stop,
) -> Result<Option<Breach>, Stopped> {
    Search::new(flow, sessions).breach(level, stop)
}

/// Decides one level.
struct Search<'f> {
    flow: &'f Flow,
    sessions: bool,
    /// The transaction before each one in its session, if sessions count.
    before: Vec<u32>,
    /// The place of each transaction in the assumed order.
    place: Vec<u32>,
    /// The last reader that was found to see each transaction.
    seen: Vec<u32>,
    stack: Vec<u32>,
    /// The pairs that are in `forced`.
    known: FxHashSet<(u32, u32)>,
    forced: Vec<Forced>,
}

impl<'f> Search<'f> {
    fn new(flow: &'f Flow, sessions: bool) -> Search<'f> {
        Search {
            flow,
            sessions,
            before: flow.predecessors(sessions),
            place: vec![0; flow.len()],
            seen: vec![NONE; flow.len()],
            stack: Vec::new(),
            known: FxHashSet::default(),
            forced: Vec::new(),
        }
    }

    /// See [`breach`].
    fn breach(&mut self, level: Level, stop: &Stop) -> Result<Option<Breach>, Stopped> {
        loop {
            if stop.is_tripped() {
                return Err(Stopped);
            }
            let order = match arrange(self.flow, self.sessions, &self.forced) {
                Ok(order) => order,
                Err(cycle) => return Ok(Some(cycle)),
            };
            let known = self.forced.len();
            if level > Level::ReadCommitted
                && let Some(initial) = self.contradict(level, &order, stop)?
            {
                return Ok(Some(initial));
            }
            if self.forced.len() == known {
                return Ok(None);
            }
        }
    }
}

impl Search<'_> {
    /// Adds the orders that the assumed one contradicts. Returns a transaction that reads the initial
    /// version of an object although it sees another one.
    fn contradict(
        &mut self,
        level: Level,
        order: &[u32],
        stop: &Stop,
    ) -> Result<Option<Breach>, Stopped> {
        let flow = self.flow;
        (0..).zip(order).for_each(|(place, txn)| self.place[*txn as usize] = place);
        self.seen.fill(NONE);
        let writes =
            order.iter().flat_map(|txn| flow.writes.of(*txn).iter().map(|key| (*key, *txn)));
        let writers = Rows::new(flow.keys, writes);
        for (nth, reader) in order.iter().enumerate() {
            if nth % 256 == 0 && stop.is_tripped() {
                return Err(Stopped);
            }
            let reads = flow.reads.of(*reader);
            let newer = |places: &[u32], read: &Read| {
                let first = places.get(read.from as usize).map_or(0, |place| place + 1);
                between(places, writers.of(read.key), first, nth as u32)
            };
            let oldest = reads.iter().filter_map(|read| newer(&self.place, read).first());
            let Some(oldest) = oldest.map(|txn| self.place[*txn as usize]).min() else { continue };
            if level > Level::MonotonicAtomicView {
                self.see(level, *reader, oldest);
            }
            for step in reads.split_inclusive(|read| !read.with_next) {
                for (read, seen) in step
                    .iter()
                    .flat_map(|read| newer(&self.place, read).iter().map(move |seen| (read, seen)))
                {
                    if self.seen[*seen as usize] != *reader
                        || !self.known.insert((*seen, read.from))
                    {
                        continue;
                    }
                    let (reader, seen, key) = (*reader, *seen, read.key);
                    if read.from == INITIAL {
                        return Ok(Some(Breach::Initial { reader, seen, key }));
                    }
                    self.forced.push(Forced { from: seen, to: read.from, reader, key });
                }
                for read in step.iter().filter(|read| read.from != INITIAL) {
                    self.seen[read.from as usize] = *reader;
                }
            }
        }
        Ok(None)
    }

    /// Marks what a transaction sees from its beginning, as far back as a place in the order.
    fn see(&mut self, level: Level, reader: u32, oldest: u32) {
        if level == Level::ReadAtomic {
            let mut txn = self.before[reader as usize];
            while txn != NONE && self.place[txn as usize] >= oldest {
                self.seen[txn as usize] = reader;
                txn = self.before[txn as usize];
            }
            for read in self.flow.reads.of(reader).iter().filter(|read| read.from != INITIAL) {
                self.seen[read.from as usize] = reader;
            }
            return;
        }
        self.stack.push(reader);
        while let Some(txn) = self.stack.pop() {
            let reads = self.flow.reads.of(txn).iter().map(|read| read.from);
            for other in reads.chain([self.before[txn as usize]]) {
                // The writer of initial versions has the same number as none.
                if other != INITIAL
                    && self.seen[other as usize] != reader
                    && self.place[other as usize] >= oldest
                {
                    self.seen[other as usize] = reader;
                    self.stack.push(other);
                }
            }
        }
    }
}

/// Those of the transactions, in the assumed order, from one place to before another one.
fn between<'t>(place: &[u32], txns: &'t [u32], first: u32, end: u32) -> &'t [u32] {
    let from = txns.partition_point(|txn| place[*txn as usize] < first);
    let rest = &txns[from..];
    &rest[..rest.partition_point(|txn| place[*txn as usize] < end)]
}
