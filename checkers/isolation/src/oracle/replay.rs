//! Runs whole transactions on a store: every order of them, or of their starts and commits.

use rustc_hash::FxHashSet;

use super::{SmallHistory, SmallStep, TimeOrder};

/// The values of all keys: a list, or the value of a register.
type State = Vec<Vec<u32>>;

/// Whether the transactions can have run one after the other.
pub(crate) fn serializable(small: &SmallHistory, order: TimeOrder) -> bool {
    Search::new(small, order, false).finds(0, 0, &mut vec![small.initial.clone(); small.keys])
}

/// Whether each transaction can have run on the state at its start, with no commit between its
/// start and its own commit that writes what it writes.
pub(crate) fn snapshot(small: &SmallHistory, order: TimeOrder) -> bool {
    Search::new(small, order, true).finds(0, 0, &mut vec![small.initial.clone(); small.keys])
}

struct Search<'a> {
    small: &'a SmallHistory,
    /// Whether a transaction may commit later than it starts.
    snapshots: bool,
    earlier: Vec<u64>,
    /// The transactions that committed or may have. One of unknown outcome whose writes are read by
    /// none is left out: without it, each transaction still reads what it read.
    useful: u64,
    dead: FxHashSet<(u64, u64, State)>,
}

impl<'a> Search<'a> {
    fn new(small: &'a SmallHistory, order: TimeOrder, snapshots: bool) -> Self {
        let steps = || small.txns.iter().flat_map(|txn| &txn.steps);
        let read = |key: usize, value: u32| {
            steps().any(
                |step| matches!(step, SmallStep::Read(k, v) if *k == key && v.contains(&value)),
            )
        };
        let mut useful = small.certain();
        for (nth, txn) in small.txns.iter().enumerate() {
            let writes = |step: &SmallStep| matches!(step, SmallStep::Write(k, v) if read(*k, *v));
            useful |= u64::from(txn.steps.iter().any(writes)) << nth;
        }
        let earlier = small.earlier(order);
        Search { small, snapshots, earlier, useful, dead: FxHashSet::default() }
    }

    /// Whether the rest can follow, where `started` includes `committed`.
    fn finds(&mut self, started: u64, committed: u64, state: &mut State) -> bool {
        if self.small.certain() & !committed == 0 {
            return true;
        }
        if self.dead.contains(&(started, committed, state.clone())) {
            return false;
        }
        let (txns, useful) = (&self.small.txns, self.useful);
        for (nth, txn) in txns.iter().enumerate() {
            let set = 1 << nth;
            if committed & set != 0 || useful & set == 0 {
                continue;
            }
            let runs = started & set != 0
                || (self.earlier[nth] & useful & !committed == 0 && self.runs(nth, state));
            if !runs {
                continue;
            }
            let open = started & !committed & !set;
            let conflict =
                |other: usize| open >> other & 1 == 1 && txns[other].written() & txn.written() != 0;
            if !(0..txns.len()).any(conflict) {
                let mut next = state.clone();
                self.write(nth, &mut next);
                if self.finds(started | set, committed | set, &mut next) {
                    return true;
                }
            }
            // Only a transaction that reads and writes has a reason to start early.
            let reads = txn.steps.iter().any(|step| matches!(step, SmallStep::Read(..)));
            let splits = self.snapshots && reads && txn.written() != 0 && started & set == 0;
            if splits && self.finds(started | set, committed, state) {
                return true;
            }
        }
        self.dead.insert((started, committed, state.clone()));
        false
    }

    /// Whether a transaction reads what it read if it runs on this state.
    fn runs(&self, nth: usize, state: &State) -> bool {
        let mut state = state.clone();
        self.small.txns[nth].steps.iter().all(|step| match step {
            SmallStep::Read(key, seen) => state[*key] == *seen,
            SmallStep::Write(key, value) => {
                self.put(&mut state[*key], *value);
                true
            }
        })
    }

    fn write(&self, nth: usize, state: &mut State) {
        for step in &self.small.txns[nth].steps {
            if let SmallStep::Write(key, value) = step {
                self.put(&mut state[*key], *value);
            }
        }
    }

    fn put(&self, object: &mut Vec<u32>, value: u32) {
        if !self.small.lists {
            object.clear();
        }
        object.push(value);
    }
}
