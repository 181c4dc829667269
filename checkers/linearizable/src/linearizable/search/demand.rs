//! [`Demand`]: which values of a register are still needed, and which can still be written.

use super::super::object::{Access, Object};
use super::timeline::Timeline;

/// For each value, the last event at which an operation that must be linearized is invoked and
/// needs or leaves the value, and the pools that do.
pub(super) struct Demand {
    /// By class.
    touch: Vec<Access>,
    /// By value: one more than the event of the last such invocation.
    needed_until: Vec<u32>,
    supplied_until: Vec<u32>,
    /// By value: pools.
    needed_by: Vec<Vec<u32>>,
    supplied_by: Vec<Vec<u32>>,
    /// The same for operations that need any value but one.
    missed_until: u32,
    /// The least of `needed_until` among the values that are written.
    all_needed_until: u32,
}

impl Demand {
    /// `None` if the object is not a register.
    pub(super) fn new(object: &Object<'_>, line: &Timeline) -> Option<Demand> {
        let access = object.classes.iter().map(|class| class.access.filter(|_| object.register));
        let touch: Option<Vec<Access>> = access.collect();
        let values = object.values.len();
        let mut demand = Demand {
            touch: touch?,
            needed_until: vec![0; values],
            supplied_until: vec![0; values],
            needed_by: vec![Vec::new(); values],
            supplied_by: vec![Vec::new(); values],
            missed_until: 0,
            all_needed_until: 0,
        };
        for (touch, &until) in demand.touch.iter().zip(&line.invoked_until) {
            let extend = |known: &mut u32| *known = until.max(*known);
            if let Some(value) = touch.needs() {
                extend(&mut demand.needed_until[value as usize]);
            }
            if let Some(value) = touch.leaves() {
                extend(&mut demand.supplied_until[value as usize]);
            }
            if matches!(touch, Access::Misses(_)) {
                extend(&mut demand.missed_until);
            }
        }
        let written = demand.touch.iter().filter_map(|touch| touch.leaves());
        let least = written.map(|value| demand.needed_until[value as usize]).min();
        demand.all_needed_until = least.unwrap_or(u32::MAX);
        for (pool, class) in (0..).zip(line.pools.iter().map(|pool| pool.class)) {
            let touch = demand.touch(class);
            if let Some(value) = touch.needs() {
                demand.needed_by[value as usize].push(pool);
            }
            if let Some(value) = touch.leaves() {
                demand.supplied_by[value as usize].push(pool);
            }
        }
        Some(demand)
    }

    /// What operations of this class do.
    pub(super) fn touch(&self, class: u32) -> Access {
        self.touch[class as usize]
    }

    /// Whether an operation invoked at `event` or later needs this value.
    pub(super) fn needed_from(&self, value: u32, event: u32) -> bool {
        self.needed_until[value as usize] > event
    }

    /// Whether that is true of every value that is written.
    pub(super) fn all_needed_from(&self, event: u32) -> bool {
        self.all_needed_until > event
    }

    /// Whether an operation invoked at `event` or later leaves this value.
    pub(super) fn supplied_from(&self, value: u32, event: u32) -> bool {
        self.supplied_until[value as usize] > event
    }

    /// Whether an operation invoked at `event` or later needs any value but one.
    pub(super) fn missed_from(&self, event: u32) -> bool {
        self.missed_until > event
    }

    /// The pools that need this value.
    pub(super) fn pools_needing(&self, value: u32) -> &[u32] {
        &self.needed_by[value as usize]
    }

    /// The pools that leave this value.
    pub(super) fn pools_supplying(&self, value: u32) -> &[u32] {
        &self.supplied_by[value as usize]
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        self.touch.len() * size_of::<Access>() + self.needed_until.len() * 56
    }
}
