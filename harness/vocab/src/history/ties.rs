//! Clocks so coarse that operations which a process ran one after the other seem concurrent.

use rustc_hash::{FxHashMap, FxHashSet};

use super::History;
use super::row::Row;

/// What to assume about events with equal timestamps. A [`History`] treats them as concurrent, even
/// those of one process, which in fact runs one operation after the other. Ranks cannot express
/// exactly that if several processes continue at the same time. So there are assumptions that imply
/// it, and one that is implied by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ties {
    /// All processes that continue do so at the same instant. Assumes more than is known.
    Together,
    /// Events happened in the order of the file. Assumes more than is known.
    File,
    /// At each time, one process runs one operation after the other: the n-th of those that
    /// continue, counted from 0 and again from the first. Assumes less than is known.
    Single(usize),
}

/// An event with a rank: its operation's row, shifted, and whether it is the completion.
#[derive(Clone, Copy)]
struct Ranked {
    rank: u32,
    row: u32,
    end: bool,
}

/// After all levels of processes that continue.
const LAST: u32 = u32::MAX;

/// Processes below this are looked up by position.
const MAX_DENSE_PROCESS: usize = 1 << 16;

impl History {
    /// The greatest number of processes that continue at the same time with an operation that seems
    /// concurrent with their previous one.
    pub fn tied(&self) -> usize {
        // By process; the first ones need no hash.
        let mut low = Vec::<u32>::new();
        let mut high = FxHashMap::<u32, u32>::default();
        let mut tied = FxHashMap::<u64, FxHashSet<u32>>::default();
        for (row, Row { process, inv_rank, res_rank, .. }) in self.rows.iter().enumerate() {
            let at = *process as usize;
            if at >= low.len() && at < MAX_DENSE_PROCESS {
                low.resize((2 * at).clamp(64, MAX_DENSE_PROCESS), 0);
            }
            let ended = match low.get_mut(at) {
                Some(ended) => ended,
                None => high.entry(*process).or_default(),
            };
            if *ended != History::NEVER && *inv_rank < *ended {
                tied.entry(self.events[row].inv_time).or_default().insert(*process);
            }
            *ended = *res_rank;
        }
        tied.values().map(FxHashSet::len).max().unwrap_or(0)
    }

    /// This history with this assumption about equal timestamps.
    #[must_use]
    pub fn with_ties(&self, ties: Ties) -> History {
        let mut events = Vec::with_capacity(2 * self.len());
        for (row, Row { inv_rank, res_rank, .. }) in (0..).zip(&self.rows) {
            let both = [(*inv_rank, false), (*res_rank, true)];
            let both = both.map(|(rank, end)| Ranked { rank, row, end });
            events.extend(both.into_iter().filter(|event| event.rank != History::NEVER));
        }
        events.sort_unstable_by_key(|event| event.rank);
        let ranks: Vec<u32> = events.iter().map(|event| event.rank).collect();
        // Without an invocation, the first operation of a process began before all others.
        let time = |event: &Ranked| {
            let (row, events) = (event.row as usize, &self.events[event.row as usize]);
            match event.end {
                true => Some(events.res_time),
                false => Some(events.inv_time).filter(|time| *time > 0 || !self.is_alone(row)),
            }
        };
        for tied in events.chunk_by_mut(|a, b| time(a).is_some() && time(a) == time(b)) {
            if tied.len() > 1 {
                self.order(tied, ties);
            }
        }
        let mut history = self.clone();
        for (event, rank) in events.iter().zip(ranks) {
            let row = &mut history.rows[event.row as usize];
            *(if event.end { &mut row.res_rank } else { &mut row.inv_rank }) = rank;
        }
        history
    }

    /// Orders events with equal timestamps.
    fn order(&self, tied: &mut [Ranked], ties: Ties) {
        let row = |event: &Ranked| event.row as usize;
        tied.sort_unstable_by_key(|event| match event.end {
            true => self.events[row(event)].res_index,
            false => self.events[row(event)].inv_index,
        });
        if ties == Ties::File {
            return;
        }
        // The number of operations that each process has ended, and of those it began afterwards.
        let mut ended = FxHashMap::<u32, u32>::default();
        let mut continues = FxHashMap::<u32, u32>::default();
        let mut in_order = Vec::new();
        let mut levels = Vec::with_capacity(tied.len());
        for event in &*tied {
            let process = self.rows[row(event)].process;
            let ended = ended.entry(process).or_default();
            levels.push(*ended);
            if event.end {
                *ended += 1;
            } else if *ended > 0 && continues.insert(process, *ended).is_none() {
                in_order.push(process);
            }
        }
        if let (Ties::Single(nth), false) = (ties, in_order.is_empty()) {
            let single = in_order[nth % in_order.len()];
            continues.retain(|process, _| *process == single);
        }
        // On each level, invocations come before completions, so that processes are concurrent.
        let place = |event: &Ranked, level: u32| match (
            continues.get(&self.rows[row(event)].process),
            event.end,
        ) {
            (None, false) => (0, false),
            (None, true) => (LAST, true),
            (Some(last), true) if level >= *last => (LAST, true),
            (Some(_), end) => (level, end),
        };
        let mut placed: Vec<_> =
            tied.iter().zip(levels).map(|(event, level)| (place(event, level), *event)).collect();
        placed.sort_by_key(|(place, _)| *place);
        for (event, (_, placed)) in tied.iter_mut().zip(placed) {
            *event = placed;
        }
    }
}
