//! Pruning for registers: knowledge about values rules out configurations before they are explored.
//! Both rules are about later operations, so that they only cost a look at the open ones.

use super::super::object::Access;
use super::demand::Demand;
use super::mask::Mask;
use super::timeline::Open;
use super::{Candidate, Config, Search};

impl<M: Mask> Search<'_, '_, M> {
    /// Whether linearizing the candidate replaces a value that another operation still needs and
    /// that no operation can write again. Also records which value the register holds afterwards.
    pub(super) fn is_ruled_out(
        &mut self,
        config: &Config<M>,
        candidate: &Candidate,
        class: u32,
    ) -> bool {
        let Some(demand) = &self.demand else { return false };
        if candidate.state == config.place.state {
            return false;
        }
        let state = candidate.state as usize;
        if self.held.len() <= state {
            self.held.resize(state + 1, None);
        }
        self.held[state] = self.held[state].or(demand.touch(class).leaves());
        let Some(value) = self.held[config.place.state as usize] else { return false };
        self.reductions.suppliers
            && !self.is_supplied(demand, config, value)
            && self.is_needed(demand, config, value, candidate.item)
    }

    /// Whether an operation other than `except` that has to be linearized needs this value.
    fn is_needed(&self, demand: &Demand, config: &Config<M>, value: u32, except: u32) -> bool {
        let needs = |o: &Open| demand.touch(o.class).needs() == Some(value) && o.item != except;
        demand.needed_from(value, config.place.event) || self.waiting(config).any(needs)
    }

    /// Whether any operation not linearized yet may leave this value.
    fn is_supplied(&self, demand: &Demand, config: &Config<M>, value: u32) -> bool {
        let leaves = |o: &Open| demand.touch(o.class).leaves() == Some(value);
        let unused = |pool| self.has_unused(config, pool);
        demand.supplied_from(value, config.place.event)
            || self.any(demand.pools_supplying(value), unused)
            || self.waiting(config).any(leaves)
    }

    /// Whether operations of this class are unconditional writes that no operation can observe.
    pub(super) fn is_blind_write(&self, config: &Config<M>, class: u32) -> bool {
        let Some(demand) = &self.demand else { return false };
        let Access::Writes(value) = demand.touch(class) else { return false };
        !self.is_observed_later(demand, config, value) && !self.is_awaited(demand, config, value)
    }

    /// Whether using an operation of unknown outcome of this class now is useless, because no
    /// invoked operation could observe it. If it is ever useful, it is useful right before the
    /// operation that observes it.
    pub(super) fn is_pointless(&self, config: &Config<M>, class: u32) -> bool {
        let Some(demand) = &self.demand else { return false };
        let Some(value) = demand.touch(class).leaves() else { return false };
        let available = |pool| self.available(config, pool).is_some();
        !self.is_awaited(demand, config, value) && !self.any(demand.pools_needing(value), available)
    }

    /// Whether an open operation that is not linearized may observe this value.
    fn is_awaited(&self, demand: &Demand, config: &Config<M>, value: u32) -> bool {
        self.waiting(config).any(|o| match demand.touch(o.class) {
            Access::Reads(v) | Access::Swaps { old: v, .. } => v == value,
            Access::Misses(v) => v != value,
            Access::Writes(_) => false,
        })
    }

    fn is_observed_later(&self, demand: &Demand, config: &Config<M>, value: u32) -> bool {
        let unused = |pool| self.has_unused(config, pool);
        demand.needed_from(value, config.place.event)
            || demand.missed_from(config.place.event)
            || self.any(demand.pools_needing(value), unused)
    }

    /// The open writes, other than `item`, whose value no operation can observe any more, if `item`
    /// is an unconditional write: they can be linearized just before it without any cost.
    pub(super) fn absorbed(&self, config: &Config<M>, item: u32) -> Vec<Open> {
        let Some(demand) = &self.demand else { return Vec::new() };
        if demand.all_needed_from(config.place.event)
            || !matches!(demand.touch(self.line.entry(item).class), Access::Writes(_))
        {
            return Vec::new();
        }
        let unobserved_later = |open: &&Open| match demand.touch(open.class) {
            Access::Writes(value) => {
                open.item != item && !self.is_observed_later(demand, config, value)
            }
            _ => false,
        };
        let mut absorbed: Vec<Open> =
            self.waiting(config).filter(unobserved_later).copied().collect();
        if absorbed.is_empty() {
            return absorbed;
        }
        // The same check as `is_awaited`, for many values at once.
        let (mut wanted, mut missed) = (Vec::new(), Vec::new());
        for open in self.waiting(config) {
            match demand.touch(open.class) {
                Access::Reads(value) | Access::Swaps { old: value, .. } => wanted.push(value),
                Access::Misses(value) => missed.push(value),
                Access::Writes(_) => {}
            }
        }
        wanted.sort_unstable();
        missed.dedup();
        let is_awaited =
            |value: u32| wanted.binary_search(&value).is_ok() || missed.iter().any(|m| *m != value);
        absorbed.retain(|o| !demand.touch(o.class).leaves().is_some_and(is_awaited));
        absorbed
    }

    /// The open operations that are not linearized.
    pub(super) fn waiting<'s>(&'s self, config: &'s Config<M>) -> impl Iterator<Item = &'s Open> {
        self.cursor.open().iter().filter(|open| !config.place.mask.has(open.slot))
    }

    /// The operation of a pool that can be used now.
    pub(super) fn available(&self, config: &Config<M>, pool: u32) -> Option<u32> {
        let (pools, event) = (&self.line.pools[pool as usize], config.place.event);
        let item = pools.next(self.used.of(config.used, pool), event);
        if item.is_none() && pools.next(0, event).is_some() {
            self.lack(pool);
        }
        item
    }

    /// Whether a pool has operations left, now or later.
    fn has_unused(&self, config: &Config<M>, pool: u32) -> bool {
        let used = self.used.of(config.used, pool) as usize;
        let unused = used < self.line.pools[pool as usize].items.len();
        if !unused {
            self.lack(pool);
        }
        unused
    }

    /// Whether this is true of one of these pools. Only if not, it depends on their lack.
    fn any(&self, pools: &[u32], test: impl Fn(u32) -> bool) -> bool {
        let before = self.lacked.get();
        let found = pools.iter().any(|pool| test(*pool));
        if found {
            self.lacked.set(before);
        }
        found
    }

    /// Records that a decision depends on the lack of operations of this pool.
    fn lack(&self, pool: u32) {
        self.lacked.set(self.lacked.get() | 1 << (pool % 64));
    }
}
