//! Operations of which a file has only the completion.
//!
//! A process runs one operation at a time, so such an operation began after the previous completion
//! of its process, or before everything else if there is none. Nothing more is known.

use rustc_hash::FxHashMap;

use super::{History, NONE};

impl History {
    /// Whether the operation in `row` has no invocation of its own.
    pub(super) fn is_alone(&self, row: usize) -> bool {
        let events = &self.events[row];
        events.inv_index == events.res_index && events.inv_index != NONE
    }

    /// Gives the invocations of these operations their times and ranks. The rows must be in the order
    /// of the file. `timed` is whether events with equal timestamps are concurrent.
    pub(super) fn invoke_alone(&mut self, timed: bool) {
        // The place of an event of rank r is 2r + 1; the new ones come between.
        let mut events: Vec<(u64, u32, bool)> = Vec::with_capacity(2 * self.len());
        let place = |rank: u32| 2 * u64::from(rank) + 1;
        let first_of_time = self.first_ranks_of_times();
        // The last operation of each process, and the place of its invocation.
        let mut last = FxHashMap::<u32, (usize, u64)>::default();
        for row in 0..self.len() {
            let process = self.rows[row].process;
            let begun = match last.get(&process).copied() {
                _ if !self.is_alone(row) => place(self.rows[row].inv_rank),
                None => 0,
                Some((before, its_begin)) => {
                    let (rank, ended) = (self.rows[before].res_rank, self.events[before]);
                    if rank == History::NEVER || ended.res_index > self.events[row].res_index {
                        self.events[row].inv_time = ended.inv_time;
                        its_begin
                    } else {
                        self.events[row].inv_time = ended.res_time;
                        let first = first_of_time[rank as usize];
                        let next = first_of_time.get(rank as usize + 1);
                        let is_tied = timed && (first < rank || next == Some(&first));
                        if is_tied { its_begin.max(place(first) - 1) } else { place(rank) + 1 }
                    }
                }
            };
            last.insert(process, (row, begun));
            events.push((begun, row as u32, false));
            if self.rows[row].res_rank != History::NEVER {
                events.push((place(self.rows[row].res_rank), row as u32, true));
            }
        }
        events.sort_unstable();
        for (rank, (_, row, ends)) in (0..).zip(&events) {
            let row = &mut self.rows[*row as usize];
            *(if *ends { &mut row.res_rank } else { &mut row.inv_rank }) = rank;
        }
        let invoked = events.iter().filter(|(_, _, ends)| !ends).map(|(_, row, _)| *row);
        self.reorder(&invoked.collect::<Vec<_>>());
    }

    /// For each rank, the first of the neighbouring ranks whose events have the same timestamp.
    fn first_ranks_of_times(&self) -> Vec<u32> {
        let mut times = Vec::new();
        for (row, events) in self.rows.iter().zip(&self.events) {
            times.extend([(row.inv_rank, events.inv_time), (row.res_rank, events.res_time)]);
        }
        times.retain(|(rank, _)| *rank != History::NEVER);
        times.sort_unstable();
        let runs = times.chunk_by(|a, b| a.1 == b.1);
        runs.flat_map(|run| run.iter().map(|_| run[0].0)).collect()
    }
}
