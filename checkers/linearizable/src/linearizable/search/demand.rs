//! [`ValueDemand`]: which values of a register are still needed, and which can still be written.

use index_vec::{IndexVec, index_vec};

use super::super::object::{Access, ClassIdx, Object, ValueIdx};
use super::timeline::{EventIdx, PoolIdx, Timeline};

/// For each value, the last event at which an operation that must be linearized is invoked and
/// needs or leaves the value, and the pools that do.
pub(super) struct ValueDemand {
    accesses: IndexVec<ClassIdx, Access>,
    /// The event after the last such invocation.
    needed_until: IndexVec<ValueIdx, EventIdx>,
    supplied_until: IndexVec<ValueIdx, EventIdx>,
    needed_by: IndexVec<ValueIdx, Vec<PoolIdx>>,
    supplied_by: IndexVec<ValueIdx, Vec<PoolIdx>>,
    /// The event after the last invocation of an operation that needs any value but one.
    missed_until: EventIdx,
    /// The least of `needed_until` among the values that are written.
    all_needed_until: EventIdx,
}

impl ValueDemand {
    /// `None` if the object is not a register.
    pub(super) fn new(object: &Object<'_>, line: &Timeline) -> Option<ValueDemand> {
        let access = object.classes.iter().map(|class| class.access.filter(|_| object.register));
        let accesses = access.collect::<Option<_>>()?;
        let values = object.values.len();
        let mut demand = ValueDemand {
            accesses,
            needed_until: index_vec![EventIdx::FIRST; values],
            supplied_until: index_vec![EventIdx::FIRST; values],
            needed_by: index_vec![Vec::new(); values],
            supplied_by: index_vec![Vec::new(); values],
            missed_until: EventIdx::FIRST,
            all_needed_until: EventIdx::FIRST,
        };
        for (access, &until) in demand.accesses.iter().zip(&line.invoked_until) {
            let extend = |known: &mut EventIdx| *known = until.max(*known);
            if let Some(value) = access.needs() {
                extend(&mut demand.needed_until[value]);
            }
            if let Some(value) = access.leaves() {
                extend(&mut demand.supplied_until[value]);
            }
            if matches!(access, Access::Misses(_)) {
                extend(&mut demand.missed_until);
            }
        }
        let written = demand.accesses.iter().filter_map(|access| access.leaves());
        let least = written.map(|value| demand.needed_until[value]).min();
        demand.all_needed_until = least.unwrap_or(EventIdx::NEVER);
        for (pool, members) in line.pools.iter_enumerated() {
            let access = demand.access(members.class);
            if let Some(value) = access.needs() {
                demand.needed_by[value].push(pool);
            }
            if let Some(value) = access.leaves() {
                demand.supplied_by[value].push(pool);
            }
        }
        Some(demand)
    }

    /// What operations of this class do.
    pub(super) fn access(&self, class: ClassIdx) -> Access {
        self.accesses[class]
    }

    /// Whether an operation invoked at `event` or later needs this value.
    pub(super) fn needed_from(&self, value: ValueIdx, event: EventIdx) -> bool {
        self.needed_until[value] > event
    }

    /// Whether that is true of every value that is written.
    pub(super) fn all_needed_from(&self, event: EventIdx) -> bool {
        self.all_needed_until > event
    }

    /// Whether an operation invoked at `event` or later leaves this value.
    pub(super) fn supplied_from(&self, value: ValueIdx, event: EventIdx) -> bool {
        self.supplied_until[value] > event
    }

    /// Whether an operation invoked at `event` or later needs any value but one.
    pub(super) fn missed_from(&self, event: EventIdx) -> bool {
        self.missed_until > event
    }

    /// The pools that need this value.
    pub(super) fn pools_needing(&self, value: ValueIdx) -> &[PoolIdx] {
        &self.needed_by[value]
    }

    /// The pools that leave this value.
    pub(super) fn pools_supplying(&self, value: ValueIdx) -> &[PoolIdx] {
        &self.supplied_by[value]
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        self.accesses.len() * size_of::<Access>() + self.needed_until.len() * 56
    }
}
