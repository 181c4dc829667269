//! Tries every order of commits. A level says which earlier transactions are visible to a
//! transaction; it must read the latest visible version of each key. The fewest visible
//! transactions are the best choice, so nothing else has to be tried.

use rustc_hash::FxHashMap;

use super::{OracleLevel, SmallHistory, SmallStep, TimeOrder, readings};

/// Whether some order of commits satisfies the level.
pub(crate) fn holds(small: &SmallHistory, level: OracleLevel, order: TimeOrder) -> bool {
    readings::any(small, |small| search(small, level, order, false))
}

/// Whether some order of commits satisfies read committed and loses no update: if a transaction reads
/// a key and then writes it, no other one writes it in between.
pub(crate) fn keeps_updates(small: &SmallHistory, order: TimeOrder) -> bool {
    readings::any(small, |small| search(small, OracleLevel::ReadCommitted, order, true))
}

fn search(small: &SmallHistory, level: OracleLevel, order: TimeOrder, cursor: bool) -> bool {
    let views: Option<Vec<View>> = (0..small.txns.len()).map(|nth| view(small, nth)).collect();
    let Some(views) = views else { return false };
    if level >= OracleLevel::ReadAtomic && views.iter().any(|view| view.inconsistent) {
        return false;
    }
    let count = small.txns.len();
    let written = small.txns.iter().map(super::SmallTxn::written).collect();
    let (place, sees) = (vec![0; count], vec![0; count]);
    let earlier = small.earlier(order);
    Search { small, level, cursor, views, written, earlier, place, sees }.finds(0, &mut Vec::new())
}

/// What a transaction read from others.
#[derive(Default)]
struct View {
    reads: Vec<ReadFrom>,
    /// Whether its reads contradict its own earlier reads.
    inconsistent: bool,
}

struct ReadFrom {
    key: usize,
    /// The transaction that wrote the version; `None` is the initial state.
    from: Option<usize>,
    /// For a list: the transactions that wrote it so far, in order.
    list: Vec<usize>,
    /// For a list that contains own elements: no other transaction may have written by then.
    whole: bool,
    /// Whether this is the first that the transaction does with the key.
    first: bool,
}

/// What a transaction read from others, or `None` if no order of whole transactions can explain it:
/// values that were not written, or not committed, or overwritten by their own transaction; or a
/// read that does not show what the transaction has written itself.
fn view(small: &SmallHistory, nth: usize) -> Option<View> {
    let mut view = View::default();
    // By key: what the transaction must see if it reads again, and what it wrote itself.
    let mut known = FxHashMap::<usize, (Option<Vec<u32>>, Vec<u32>)>::default();
    if !small.txns[nth].ok {
        return Some(view);
    }
    for step in &small.txns[nth].steps {
        match step {
            SmallStep::Write(key, value) => {
                let (state, own) = known.entry(*key).or_default();
                own.push(*value);
                match state {
                    Some(state) if small.lists => state.push(*value),
                    _ if small.lists => {}
                    state => *state = Some(vec![*value]),
                }
            }
            SmallStep::Read(key, seen) => {
                let (state, own) = known.entry(*key).or_default();
                let first = state.is_none() && own.is_empty();
                let visible = if small.lists { 0 } else { own.len().saturating_sub(1) };
                if !seen.ends_with(&own[visible..]) {
                    return None;
                }
                view.inconsistent |= state.as_ref().is_some_and(|state| state != seen);
                let read = if small.lists {
                    *state = Some(seen.clone());
                    let list = writers(small, *key, &seen[..seen.len() - own.len()])?;
                    let whole = !own.is_empty();
                    ReadFrom { key: *key, from: list.last().copied(), list, whole, first }
                } else {
                    if !own.is_empty() {
                        continue;
                    }
                    *state = Some(seen.clone());
                    let from = writers(small, *key, seen)?.last().copied();
                    ReadFrom { key: *key, from, list: Vec::new(), whole: false, first }
                };
                if read.from == Some(nth) || read.list.contains(&nth) {
                    return None;
                }
                view.reads.push(read);
            }
        }
    }
    Some(view)
}

/// The transactions that wrote these values of a key, if they are all that each of them wrote in
/// the end.
fn writers(small: &SmallHistory, key: usize, mut values: &[u32]) -> Option<Vec<usize>> {
    let mut writers = Vec::new();
    while let Some(value) = values.first() {
        let wrote = |txn: &super::SmallTxn| {
            let writes = txn.steps.iter().filter_map(|step| match step {
                SmallStep::Write(k, v) if *k == key => Some(*v),
                _ => None,
            });
            let all: Vec<u32> = writes.collect();
            if small.lists { all } else { all.last().copied().into_iter().collect() }
        };
        let by = small.txns.iter().position(|txn| wrote(txn).contains(value))?;
        values = values.strip_prefix(wrote(&small.txns[by]).as_slice())?;
        writers.push(by);
    }
    Some(writers)
}

struct Search<'a> {
    small: &'a SmallHistory,
    level: OracleLevel,
    /// Whether updates must not be lost.
    cursor: bool,
    views: Vec<View>,
    written: Vec<u64>,
    earlier: Vec<u64>,
    /// The places of the transactions that have committed, from 1.
    place: Vec<usize>,
    /// The transactions that each of these sees.
    sees: Vec<u64>,
}

impl Search<'_> {
    fn finds(&mut self, placed: u64, commits: &mut Vec<usize>) -> bool {
        if self.small.certain() & !placed == 0 {
            return true;
        }
        for nth in 0..self.small.txns.len() {
            if placed >> nth & 1 == 1 || !self.fits(nth, placed, commits) {
                continue;
            }
            commits.push(nth);
            self.place[nth] = commits.len();
            if self.finds(placed | 1 << nth, commits) {
                return true;
            }
            commits.pop();
        }
        false
    }

    /// Whether a transaction can commit next. Then `sees` has what is visible to it.
    fn fits(&mut self, nth: usize, placed: u64, commits: &[usize]) -> bool {
        // One of unknown outcome has no successor that must wait for it.
        if self.earlier[nth] & self.small.certain() & !placed != 0 {
            return false;
        }
        let writes = |txn: usize, key: usize| self.written[txn] >> key & 1 == 1;
        let at = |from: Option<usize>| from.map_or(0, |from| self.place[from]);
        let reads = &self.views[nth].reads;
        for read in reads {
            let mut before = commits.iter().copied().filter(|by| writes(*by, read.key));
            let committed = read.from.is_none_or(|from| placed >> from & 1 == 1);
            let listed = read.list.iter().all(|by| before.next() == Some(*by));
            if !committed || !listed || (read.whole && before.next().is_some()) {
                return false;
            }
        }
        let later = |seen: usize, read: &ReadFrom| {
            writes(seen, read.key) && self.place[seen] > at(read.from)
        };
        let is_lost = |read: &ReadFrom| {
            read.first && writes(nth, read.key) && commits.iter().any(|by| later(*by, read))
        };
        if self.cursor && reads.iter().any(is_lost) {
            return false;
        }
        if self.level < OracleLevel::ReadAtomic {
            // Each read sees the transactions that were read from before it.
            let fits = |(so_far, read): (usize, &ReadFrom)| {
                !reads[..so_far].iter().filter_map(|r| r.from).any(|seen| later(seen, read))
            };
            return self.level == OracleLevel::ReadCommitted || reads.iter().enumerate().all(fits);
        }
        let visible = self.visible(nth, placed, commits);
        let seen = || commits.iter().copied().filter(|by| visible >> by & 1 == 1);
        let fits = !reads.iter().any(|read| seen().any(|by| later(by, read)));
        self.sees[nth] = visible;
        fits
    }

    /// The fewest transactions that must be visible to one that commits next.
    fn visible(&self, nth: usize, placed: u64, commits: &[usize]) -> u64 {
        let from = self.views[nth].reads.iter().filter_map(|read| read.from);
        let mut set = from.fold(self.earlier[nth] & placed, |set, from| set | 1 << from);
        if self.level >= OracleLevel::ParallelSnapshot {
            let both = |by: &&usize| self.written[**by] & self.written[nth] != 0;
            set = commits.iter().filter(both).fold(set, |set, by| set | 1 << by);
        }
        let has = |set: u64, by: usize| set >> by & 1 == 1;
        match self.level {
            OracleLevel::Serializable => placed,
            OracleLevel::Snapshot => {
                let last = commits.iter().rposition(|by| has(set, *by)).map_or(0, |at| at + 1);
                commits[..last].iter().fold(0, |set, by| set | 1 << by)
            }
            OracleLevel::Causal | OracleLevel::ParallelSnapshot => {
                let seen = commits.iter().filter(|by| has(set, **by));
                seen.fold(set, |set, by| set | self.sees[*by])
            }
            _ => set,
        }
    }
}
