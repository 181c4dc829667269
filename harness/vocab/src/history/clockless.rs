//! Histories without a common clock: only the order of the operations of each process is known.

use rustc_hash::FxHashMap;

use super::History;

impl History {
    /// Whether an operation that completes before another is invoked is known to precede it.
    ///
    /// If not, all operations are concurrent by their ranks and have no times, and those of each
    /// process are in the order of their rows. An anomaly is then certain, but its absence says
    /// nothing about a guarantee that involves real time.
    pub fn has_real_time(&self) -> bool {
        !self.clockless
    }

    /// These operations without their real-time order; see [`History::has_real_time`].
    #[must_use]
    pub fn without_real_time(mut self) -> History {
        self.clockless = true;
        self.retime(|_| 0);
        // Back to the order of the file, in which the operations of each process are, too.
        if !self.by_id.is_empty() {
            let in_file = std::mem::take(&mut self.by_id);
            self.reorder(&in_file);
        }
        // An operation that sets up the initial state precedes the others by definition.
        let is_setup = |op: super::Op<'_>| op.f() == "init" && op.is_ok();
        let setup = usize::from(self.ops().next().is_some_and(is_setup));
        self.interleave(setup);
        let mut ranks = 0..;
        let (setup, others) = self.rows.split_at_mut(setup);
        for rows in [setup, others] {
            for (row, rank) in rows.iter_mut().zip(&mut ranks) {
                row.inv_rank = rank;
            }
            let ended = rows.iter_mut().filter(|row| row.res_rank != History::NEVER);
            for (row, rank) in ended.zip(&mut ranks) {
                row.res_rank = rank;
            }
        }
        self
    }

    /// Lets the processes take turns from row `first` on, if they are listed one after the other.
    /// Searches try the order of the rows first, and this one is closer to what happened.
    fn interleave(&mut self, first: usize) {
        let mut counts = FxHashMap::<u32, (u64, u64)>::default();
        self.rows[first..].iter().for_each(|row| counts.entry(row.process).or_default().1 += 1);
        if self.rows[first..].chunk_by(|a, b| a.process == b.process).count() > counts.len() {
            return;
        }
        let mut progress = vec![0; first];
        for row in &self.rows[first..] {
            let (done, all) = counts.entry(row.process).or_default();
            progress.push((*done << 32) / *all);
            *done += 1;
        }
        let mut rows: Vec<u32> = (0..self.len() as u32).collect();
        rows.sort_by_key(|row| progress[*row as usize]);
        self.reorder(&rows);
    }
}
