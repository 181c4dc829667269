//! Pruning for registers: knowledge about values rules out configurations before they are explored.
//! The rules are about later operations, but only look at the open ones and at the next events.

use super::super::object::Access;
use super::demand::Demand;
use super::mask::Mask;
use super::timeline::{End, Open};
use super::{Candidate, Config, Search};

/// The number of events that are read in advance, for each slot. An operation is open for about two.
const LOOKAHEAD: usize = 8;

/// Up to this number of slots, a dead end costs less than reading in advance to avoid it, unless there
/// are pools. It is lower in tests, since their histories are small.
const FEW: usize = if cfg!(test) { 1 } else { 12 };

/// Later than every event.
const END: u32 = u32::MAX;

impl<M: Mask> Search<'_, '_, M> {
    /// Whether linearizing the candidate replaces a value that another operation still needs and
    /// that no operation can write again in time. Also records which value the register holds
    /// afterwards.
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
        let leaves = |open: &Open| demand.touch(open.class).leaves() == Some(value);
        if !self.reductions.suppliers || self.waiting(config).any(leaves) {
            return false;
        }
        let deadline = match demand.supplied_from(value, config.place.event) {
            true => self.needed_before_supplied(demand, config, value, candidate.item),
            false => self.is_needed(demand, config, value, candidate.item).then_some(END),
        };
        deadline.is_some_and(|by| !self.any_available(config, demand.pools_supplying(value), by))
    }

    /// The response of an operation other than `except` that is not linearized and needs this value,
    /// if it comes soon and before the next invocation of an operation that leaves the value.
    fn needed_before_supplied(
        &self,
        demand: &Demand,
        config: &Config<M>,
        value: u32,
        except: u32,
    ) -> Option<u32> {
        if self.line.slots <= FEW && self.line.pools.is_empty() {
            return None;
        }
        let mut linearized = config.place.mask.clone();
        let events = config.place.event..self.line.len();
        for at in events.take(LOOKAHEAD * self.line.slots) {
            let (End::Invocation(item) | End::Response(item)) = self.line.event(at);
            let Open { class, slot, .. } = self.line.entry(item);
            if self.line.event(at) == End::Invocation(item) {
                if demand.touch(class).leaves() == Some(value) {
                    return None;
                }
                linearized.take(slot);
            } else if demand.touch(class).needs() == Some(value)
                && item != except
                && !linearized.has(slot)
            {
                return Some(at);
            }
        }
        None
    }

    /// Whether an operation other than `except` that has to be linearized needs this value.
    fn is_needed(&self, demand: &Demand, config: &Config<M>, value: u32, except: u32) -> bool {
        let needs = |o: &Open| demand.touch(o.class).needs() == Some(value) && o.item != except;
        demand.needed_from(value, config.place.event) || self.waiting(config).any(needs)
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
        !self.is_awaited(demand, config, value)
            && !self.any_available(config, demand.pools_needing(value), config.place.event)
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
        demand.needed_from(value, config.place.event)
            || demand.missed_from(config.place.event)
            || self.any_available(config, demand.pools_needing(value), END)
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

    /// The next operation of a pool, if it is invoked by this event. If it is missing because others
    /// were used, records that a decision depends on their lack.
    pub(super) fn available(&self, config: &Config<M>, pool: u32, by: u32) -> Option<u32> {
        let items = &self.line.pools[pool as usize];
        let item = items.next(self.used.of(config.used, pool), by);
        if item.is_none() && items.next(0, by).is_some() {
            self.lacked.set(self.lacked.get() | 1 << (pool % 64));
        }
        item
    }

    /// Whether one of these pools has such an operation. Only if not, it depends on their lack.
    fn any_available(&self, config: &Config<M>, pools: &[u32], by: u32) -> bool {
        let before = self.lacked.get();
        let found = pools.iter().any(|pool| self.available(config, *pool, by).is_some());
        if found {
            self.lacked.set(before);
        }
        found
    }
}
