//! How far reads were behind: a statistic, not an anomaly.

use danso_vocab::Op;
use danso_vocab::sort::SortByU32;

use super::key::KeyHistory;
use super::report::Findings;

/// Measures each read whose write is known: `write_of` returns the write of a value, and
/// `Some(None)` for the initial value.
///
/// A read of *w* is behind by at least the acknowledged writes that began after *w* had ended and
/// ended before the read began; it has been stale since the first of them ended. Both are lower
/// bounds from real time alone. O(n log n).
pub(super) fn measure<'h>(
    key: &KeyHistory<'h>,
    write_of: impl Fn(i64) -> Option<Option<Op<'h>>>,
    report: &mut Findings,
) {
    // By invocation; and by end, as indices into the former.
    let writes: Vec<Op<'h>> = key.updates.iter().filter(|op| op.is_ok()).copied().collect();
    let mut ended: Vec<u32> = (0..writes.len() as u32).collect();
    ended.sort_by_u32(|place| writes[*place as usize].res_rank());
    // The earliest end among the writes from an index on.
    let mut first_end: Vec<u64> = writes.iter().map(|op| end(*op)).collect();
    for place in (1..first_end.len()).rev() {
        first_end[place - 1] = first_end[place - 1].min(first_end[place]);
    }
    let mut completed = FenwickTree::new(writes.len());
    let mut ended = ended.into_iter().peekable();
    for read in &key.reads {
        let began = read.op.inv_rank();
        while let Some(place) = ended.next_if(|p| writes[*p as usize].res_rank() < began) {
            completed.add(place);
        }
        let Some(write) = write_of(read.state) else { continue };
        // The writes that began after this write had ended: a suffix.
        let from = write.map_or(0, |w| writes.partition_point(|op| op.inv_rank() < w.res_rank()));
        let behind = completed.count_from(from as u32);
        let since = first_end.get(from).copied().filter(|_| behind > 0);
        report.versions.push(behind);
        report.ages.push(since.map_or(0, |since| read.op.inv_time().0.saturating_sub(since)));
    }
}

fn end(op: Op<'_>) -> u64 {
    op.res_time().map_or(u64::MAX, |time| time.0)
}

/// Counts the marked indices from a given index on: a binary indexed tree (Fenwick 1994), O(log n)
/// for each update and query.
struct FenwickTree {
    tree: Vec<u32>,
    marked: u32,
}

impl FenwickTree {
    fn new(places: usize) -> FenwickTree {
        FenwickTree { tree: vec![0; places + 1], marked: 0 }
    }

    fn add(&mut self, place: u32) {
        self.marked += 1;
        let mut at = place as usize + 1;
        while at < self.tree.len() {
            self.tree[at] += 1;
            at += at.isolate_lowest_one();
        }
    }

    fn count_from(&self, place: u32) -> u32 {
        let (mut at, mut before) = (place as usize, 0);
        while at > 0 {
            before += self.tree[at];
            at &= at - 1;
        }
        self.marked - before
    }
}
