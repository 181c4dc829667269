//! Pruning for registers: knowledge about values rules out configurations before they are explored.
//! The rules are about later operations, but only look at the open ones and at the next events.

use super::super::object::{Access, ClassIdx, ValueIdx};
use super::demand::ValueDemand;
use super::mask::Mask;
use super::timeline::{EventIdx, ItemIdx, OpenOp, PoolIdx, TimelineEvent};
use super::{Candidate, Configuration, Search};

/// The number of events that are read in advance, for each slot. An operation is open for about two.
const LOOKAHEAD: usize = 8;

/// Up to this number of slots, a dead end costs less than reading in advance to avoid it, unless there
/// are pools. It is lower in tests, since their histories are small.
const MAX_SLOTS_WITHOUT_LOOKAHEAD: usize = if cfg!(test) { 1 } else { 12 };

impl<M: Mask> Search<'_, '_, M> {
    /// Whether linearizing the candidate replaces a value that another operation still needs and
    /// that no operation can write again in time. Also records which value the register holds
    /// afterwards.
    pub(super) fn is_ruled_out(
        &mut self,
        config: &Configuration<M>,
        candidate: &Candidate,
        class: ClassIdx,
    ) -> bool {
        let Some(demand) = &self.demand else { return false };
        if candidate.state == config.key.state {
            return false;
        }
        let state = candidate.state;
        if self.held.len() <= state {
            self.held.resize(state.index() + 1, None);
        }
        self.held[state] = self.held[state].or(demand.access(class).leaves());
        let Some(value) = self.held[config.key.state] else { return false };
        let leaves = |open: &OpenOp| demand.access(open.class).leaves() == Some(value);
        if !self.reductions.needed_values || self.waiting(config).any(leaves) {
            return false;
        }
        let deadline = match demand.supplied_from(value, config.key.event) {
            true => self.needed_before_supplied(demand, config, value, candidate.item),
            false => {
                self.is_needed(demand, config, value, candidate.item).then_some(EventIdx::NEVER)
            }
        };
        deadline.is_some_and(|by| !self.any_available(config, demand.pools_supplying(value), by))
    }

    /// The response of an operation other than `except` that is not linearized and needs this value,
    /// if it comes soon and before the next invocation of an operation that leaves the value.
    fn needed_before_supplied(
        &self,
        demand: &ValueDemand,
        config: &Configuration<M>,
        value: ValueIdx,
        except: ItemIdx,
    ) -> Option<EventIdx> {
        if self.line.slots <= MAX_SLOTS_WITHOUT_LOOKAHEAD && self.line.pools.is_empty() {
            return None;
        }
        let mut linearized = config.key.mask.clone();
        let events = (config.key.event.index()..self.line.len()).map(EventIdx::new);
        for at in events.take(LOOKAHEAD * self.line.slots) {
            let (TimelineEvent::Invocation(item) | TimelineEvent::Response(item)) =
                self.line.event(at);
            let OpenOp { class, slot, .. } = self.line.entry(item);
            if self.line.event(at) == TimelineEvent::Invocation(item) {
                if demand.access(class).leaves() == Some(value) {
                    return None;
                }
                linearized.take(slot);
            } else if demand.access(class).needs() == Some(value)
                && item != except
                && !linearized.has(slot)
            {
                return Some(at);
            }
        }
        None
    }

    /// Whether an operation other than `except` that has to be linearized needs this value.
    fn is_needed(
        &self,
        demand: &ValueDemand,
        config: &Configuration<M>,
        value: ValueIdx,
        except: ItemIdx,
    ) -> bool {
        let needs = |o: &OpenOp| demand.access(o.class).needs() == Some(value) && o.item != except;
        demand.needed_from(value, config.key.event) || self.waiting(config).any(needs)
    }

    /// Whether operations of this class are unconditional writes that no operation can observe.
    pub(super) fn is_blind_write(&self, config: &Configuration<M>, class: ClassIdx) -> bool {
        let Some(demand) = &self.demand else { return false };
        let Access::Writes(value) = demand.access(class) else { return false };
        !self.is_observed_later(demand, config, value) && !self.is_awaited(demand, config, value)
    }

    /// Whether using an operation of unknown outcome of this class now is useless, because no
    /// invoked operation could observe it. If it is ever useful, it is useful right before the
    /// operation that observes it.
    pub(super) fn is_pointless(&self, config: &Configuration<M>, class: ClassIdx) -> bool {
        let Some(demand) = &self.demand else { return false };
        let Some(value) = demand.access(class).leaves() else { return false };
        !self.is_awaited(demand, config, value)
            && !self.any_available(config, demand.pools_needing(value), config.key.event)
    }

    /// Whether an open operation that is not linearized may observe this value.
    fn is_awaited(&self, demand: &ValueDemand, config: &Configuration<M>, value: ValueIdx) -> bool {
        self.waiting(config).any(|o| match demand.access(o.class) {
            Access::Reads(v) | Access::Swaps { old: v, .. } => v == value,
            Access::Misses(v) => v != value,
            Access::Writes(_) => false,
        })
    }

    fn is_observed_later(
        &self,
        demand: &ValueDemand,
        config: &Configuration<M>,
        value: ValueIdx,
    ) -> bool {
        demand.needed_from(value, config.key.event)
            || demand.missed_from(config.key.event)
            || self.any_available(config, demand.pools_needing(value), EventIdx::NEVER)
    }

    /// The open writes, other than `item`, whose value no operation can observe any more, if `item`
    /// is an unconditional write: they can be linearized just before it without any cost.
    pub(super) fn absorbed(&self, config: &Configuration<M>, item: ItemIdx) -> Vec<OpenOp> {
        let Some(demand) = &self.demand else { return Vec::new() };
        if demand.all_needed_from(config.key.event)
            || !matches!(demand.access(self.line.entry(item).class), Access::Writes(_))
        {
            return Vec::new();
        }
        let unobserved_later = |open: &&OpenOp| match demand.access(open.class) {
            Access::Writes(value) => {
                open.item != item && !self.is_observed_later(demand, config, value)
            }
            _ => false,
        };
        let mut absorbed: Vec<OpenOp> =
            self.waiting(config).filter(unobserved_later).copied().collect();
        if absorbed.is_empty() {
            return absorbed;
        }
        // The check of `is_awaited`, for many values at once.
        let (mut wanted, mut missed) = (Vec::new(), Vec::new());
        for open in self.waiting(config) {
            match demand.access(open.class) {
                Access::Reads(value) | Access::Swaps { old: value, .. } => wanted.push(value),
                Access::Misses(value) => missed.push(value),
                Access::Writes(_) => {}
            }
        }
        wanted.sort_unstable();
        missed.dedup();
        let is_awaited = |value: ValueIdx| {
            wanted.binary_search(&value).is_ok() || missed.iter().any(|m| *m != value)
        };
        absorbed.retain(|o| !demand.access(o.class).leaves().is_some_and(is_awaited));
        absorbed
    }

    /// The open operations that are not linearized.
    pub(super) fn waiting<'s>(
        &'s self,
        config: &'s Configuration<M>,
    ) -> impl Iterator<Item = &'s OpenOp> {
        self.cursor.open().iter().filter(|open| !config.key.mask.has(open.slot))
    }

    /// The next operation of a pool, if it is invoked by this event. If it is missing because others
    /// were used, records that a decision depends on the exhaustion of the pool.
    pub(super) fn available(
        &self,
        config: &Configuration<M>,
        pool: PoolIdx,
        by: EventIdx,
    ) -> Option<ItemIdx> {
        let items = &self.line.pools[pool];
        let item = items.next(self.used.count(config.used, pool), by);
        if item.is_none() && items.next(0, by).is_some() {
            self.exhausted.set(self.exhausted.get() | pool.bit());
        }
        item
    }

    /// Whether one of these pools has such an operation. Only if not, the decision depends on their
    /// exhaustion.
    fn any_available(&self, config: &Configuration<M>, pools: &[PoolIdx], by: EventIdx) -> bool {
        let before = self.exhausted.get();
        let found = pools.iter().any(|pool| self.available(config, *pool, by).is_some());
        if found {
            self.exhausted.set(before);
        }
        found
    }
}
