//! [`Order`]: assigns ranks to events as they arrive.

use super::row::Row;

/// Gives each event its rank: its position in the file, except that among neighbours with the same
/// timestamp invocations come before completions, since operations that only touch are concurrent.
///
/// Only neighbours are compared, so a clock that steps back does not reorder events. If all
/// timestamps are equal or missing, only the file's order counts. That is known only at the end, so
/// runs to be sorted are stored until then.
#[derive(Debug, Default)]
pub(super) struct Order {
    next: u32,
    untimed: bool,
    /// Whether two timestamps differ.
    moves: bool,
    stamp: u64,
    /// The events with the current timestamp.
    run: Vec<u32>,
    /// Whether they contain a completion followed by an invocation.
    ended: bool,
    mixed: bool,
    /// Runs to be sorted: their first rank and their length; and their events.
    mixed_runs: Vec<(u32, u32)>,
    mixed_events: Vec<u32>,
}

/// An event: its operation's row and whether it is the completion.
fn event(row: u32, completion: bool) -> u32 {
    row << 1 | u32::from(completion)
}

impl Order {
    /// The events have no timestamps.
    pub(super) fn untimed(&mut self) {
        self.untimed = true;
        self.run = Vec::new();
        self.mixed_runs = Vec::new();
        self.mixed_events = Vec::new();
    }

    /// Multiplies the timestamps so far.
    pub(super) fn rescale(&mut self, factor: u64) {
        self.stamp = self.stamp.saturating_mul(factor);
    }

    /// The rank of the next event, by its position in the file.
    #[inline]
    pub(super) fn place(&mut self, time: u64, row: u32, completion: bool) -> u32 {
        let rank = self.next;
        self.next += 1;
        if self.untimed {
            return rank;
        }
        if time != self.stamp && !self.run.is_empty() {
            self.close();
            self.moves = true;
        }
        self.stamp = time;
        self.run.push(event(row, completion));
        self.mixed |= self.ended && !completion;
        self.ended |= completion;
        rank
    }

    fn close(&mut self) {
        if self.mixed {
            let len = self.run.len() as u32;
            self.mixed_runs.push((self.next - 1 - len, len));
            self.mixed_events.extend_from_slice(&self.run);
        }
        self.run.clear();
        (self.ended, self.mixed) = (false, false);
    }

    /// Corrects the ranks of events with equal timestamps. Returns whether they are concurrent.
    pub(super) fn finish(mut self, rows: &mut [Row]) -> bool {
        // The last run ends before an event that does not exist.
        self.next += 1;
        self.close();
        if self.untimed || !self.moves {
            return false;
        }
        let mut events = self.mixed_events.as_slice();
        for (first, len) in self.mixed_runs {
            let (run, rest) = events.split_at(len as usize);
            let invocations = run.iter().filter(|e| **e & 1 == 0);
            let completions = run.iter().filter(|e| **e & 1 == 1);
            for (rank, event) in (first..).zip(invocations.chain(completions)) {
                let row = &mut rows[(event >> 1) as usize];
                *(if event & 1 == 0 { &mut row.inv_rank } else { &mut row.res_rank }) = rank;
            }
            events = rest;
        }
        true
    }
}
