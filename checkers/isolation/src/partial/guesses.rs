//! [`Guesses`]: the order of versions from which the search for a bound begins.
//!
//! The first guess follows real time. Where that explains few reads, as in histories without a common
//! clock, bounds without real-time order get a guess from `pruning`.

use danso_vocab::Stop;
use index_vec::IndexVec;

use super::links::AccessIndex;
use super::orders::VersionOrder;
use super::{PartialGraph, pruning};
use crate::classes::{CycleBound, CycleClass, OrderKind};
use crate::graph::EdgeKinds;
use crate::ids::TxnId;

/// Up to this many wrong reads, and one for this many transactions, are corrected one by one. Tests
/// need the other guesses for small histories.
const FEW_WRONG_READS: (usize, usize) = (if cfg!(test) { 1 } else { 50 }, 20);

/// One read in this many is looked at.
const SAMPLED_READS: usize = if cfg!(test) { 1 } else { 8 };

#[derive(Clone, Copy, PartialEq, Eq)]
enum Basis {
    RealTime,
    /// The order of invocations, which never has a cycle of writes.
    Invocations,
    Serial,
    Snapshots,
}

/// A time for each transaction, and the order of versions that follows from these.
type Guess = (Basis, IndexVec<TxnId, u64>, VersionOrder);

/// See the [module](self).
pub(super) struct Guesses {
    /// Its times belong to `orders`.
    pub(super) index: AccessIndex,
    pub(super) orders: VersionOrder,
    current: Basis,
    /// The others that were made; `None` if the first one is good for all bounds.
    others: Option<Vec<Guess>>,
}

impl Guesses {
    pub(super) fn new(partial: &PartialGraph) -> Guesses {
        let (index, orders) = (AccessIndex::new(partial), VersionOrder::new(partial));
        let few = FEW_WRONG_READS.0 + partial.txn_count() / FEW_WRONG_READS.1;
        let is_poor = partial.follows_real_time && wrong_reads(partial, &index, &orders) > few;
        let others = is_poor.then(Vec::new);
        Guesses { index, orders, current: Basis::RealTime, others }
    }

    /// Whether real time explains most reads.
    pub(super) fn is_timely(&self) -> bool {
        self.others.is_none()
    }

    /// Changes to the best guess for a bound.
    pub(super) fn select(&mut self, partial: &PartialGraph, bound: CycleBound, stop: &Stop) {
        let basis = match (bound.order, bound.class) {
            (_, CycleClass::G0) => Basis::Invocations,
            (OrderKind::Realtime, CycleClass::G1c) => self.current,
            (OrderKind::Realtime, _) => Basis::RealTime,
            (_, CycleClass::G2Item | CycleClass::G1c) => Basis::Serial,
            (_, CycleClass::GSingle | CycleClass::GNonadjacent) => Basis::Snapshots,
        };
        let Some(others) = self.others.as_mut().filter(|_| basis != self.current) else { return };
        let known = others.extract_if(.., |(other, ..)| *other == basis).next();
        let guess = known.or_else(|| {
            let times = match basis {
                Basis::Invocations => (0..partial.txn_count() as u64).collect(),
                _ => pruning::times(partial, &self.index, basis == Basis::Snapshots, stop)?,
            };
            let mut orders = self.orders.clone();
            orders.sort_by(|version| times[partial.versions[version].writer]);
            orders.apply_given(partial);
            Some((basis, times, orders))
        });
        let Some((_, times, orders)) = guess else { return };
        others.push((
            std::mem::replace(&mut self.current, basis),
            std::mem::replace(&mut self.index.times, times),
            std::mem::replace(&mut self.orders, orders),
        ));
        self.index.is_reordered = basis != Basis::RealTime;
    }
}

/// About how many reads show a version that is written later, or that their process knows to be old.
fn wrong_reads(partial: &PartialGraph, index: &AccessIndex, orders: &VersionOrder) -> usize {
    let (mut known, mut early) = (index.times.clone(), 0);
    for (from, to, kind) in partial.fixed.iter() {
        if kind == EdgeKinds::PROCESS {
            known[to] = known[to].max(known[from]);
        } else {
            early += usize::from(partial.fixed.spans()[to].res < partial.fixed.spans()[from].inv);
        }
    }
    let sample = partial.reads.iter().step_by(SAMPLED_READS);
    let replaced = |read| orders.next(read).map(|next| index.times[partial.versions[next].writer]);
    let old = sample.filter(|(txn, read)| replaced(*read).is_some_and(|time| time < known[*txn]));
    early + old.count() * SAMPLED_READS
}
