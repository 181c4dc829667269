//! [`Frontier`]: all that the orders of a history can leave at one instant.
//!
//! **Algorithm.** Just-in-time linearization (Lowe 2017), breadth first. Unlike the search it can
//! continue from any instant, and an operation can be optional although it has a deadline. An
//! operation that is possible without changing the state becomes optional; that needs no hint from
//! the model.
//!
//! **Invariant.** Every order of the events so far is covered by a configuration with its state
//! that owes no more and has used no more. While [`Frontier::is_exact`], the converse holds too.
//! Merging two configurations keeps the invariant, since the result owes and has used only what both do.
//!
//! **Cost.** For each completion, the number of configurations times that of open operations.

use std::collections::BTreeMap;
use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::super::beam::Path;
use super::super::object::stepper::StateIdx;
use super::super::object::{ClassIdx, Item, NEVER};
use super::effort::{Effort, Exhausted};
use super::timeline::ItemIdx;

/// The number of configurations that differ only in the operations of unknown outcome that they
/// used. Further ones are merged.
const MAX_ALTERNATIVES: usize = 6;

/// The number of configurations whose steps are announced to the model at once.
const BATCH: usize = 128;

/// An estimate of the bytes of a configuration, with its part of the tables and orders.
const CONFIGURATION_BYTES: usize = 256;

/// The invocations and completions of some operations, in order.
pub(in crate::linearizable) struct Events<'i> {
    items: &'i [Item],
    /// The stamp, and the position among the items.
    events: Vec<(u64, usize)>,
}

impl<'i> Events<'i> {
    pub(in crate::linearizable) fn new(items: &'i [Item]) -> Self {
        let both = items.iter().enumerate().flat_map(|(at, item)| [(item.inv, at), (item.res, at)]);
        let mut events: Vec<_> = both.filter(|(stamp, _)| *stamp != NEVER).collect();
        events.sort_unstable();
        Events { items, events }
    }

    /// The stamp from which on this number of events precede the stamp `end`, or all of them.
    pub(super) fn stamp_before(&self, end: u64, events: usize) -> u64 {
        let at = self.events.partition_point(|(stamp, _)| *stamp < end).saturating_sub(events);
        self.events.get(at).map_or(end, |(stamp, _)| end.min(*stamp))
    }
}

/// What an order has done with the open operations, which have one bit each.
#[derive(Clone)]
struct Configuration {
    state: StateIdx,
    /// Those that still have to take effect.
    owed: u64,
    /// Those that have changed the state.
    spent: u64,
    /// For each pool of which some operations have changed the state, in order: how many.
    used: Rc<[(usize, u32)]>,
    /// The order itself, if it is recorded and nothing was merged into it. Of an operation that occurs
    /// twice, the first occurrence has changed nothing.
    order: Option<Path<ItemIdx>>,
    /// Whether its moves are covered, except by operations that began after the last closure.
    is_expanded: bool,
}

impl Configuration {
    fn uses(&self, pool: usize) -> u32 {
        let at = self.used.binary_search_by_key(&pool, |(pool, _)| *pool);
        at.map_or(0, |at| self.used[at].1)
    }

    /// Whether it can continue in every way in which `other`, with the same state, can.
    fn covers(&self, other: &Configuration) -> bool {
        self.owed & !other.owed == 0
            && self.spent & !other.spent == 0
            && (Rc::ptr_eq(&self.used, &other.used)
                || self.used.iter().all(|(pool, uses)| *uses <= other.uses(*pool)))
    }

    fn with_use(&self, pool: usize) -> Rc<[(usize, u32)]> {
        let mut used = self.used.to_vec();
        match used.binary_search_by_key(&pool, |(pool, _)| *pool) {
            Ok(at) => used[at].1 += 1,
            Err(at) => used.insert(at, (pool, 1)),
        }
        used.into()
    }

    /// The configuration after `item` has led to this state.
    fn after(&self, item: ItemIdx, state: StateIdx) -> Configuration {
        let mut next = Configuration { state, is_expanded: false, ..self.clone() };
        next.order.iter_mut().for_each(|order| order.push(item));
        next
    }

    /// Makes it cover `other` too.
    fn merge(&mut self, other: &Configuration) {
        let common = self.used.iter().map(|(pool, n)| (*pool, other.uses(*pool).min(*n)));
        self.used = common.filter(|(_, uses)| *uses > 0).collect();
        (self.owed, self.spent) = (self.owed & other.owed, self.spent & other.spent);
        (self.order, self.is_expanded) = (None, false);
    }
}

/// An open operation with a deadline.
#[derive(Clone, Copy)]
struct Open {
    item: ItemIdx,
    class: ClassIdx,
}

/// The operations of one class without a deadline that have begun.
#[derive(Clone)]
struct Pool {
    class: ClassIdx,
    items: Vec<ItemIdx>,
    /// Whether one began after the last closure.
    is_new: bool,
}

/// A closure that is being computed.
#[derive(Clone, Default)]
struct Closure {
    by_state: FxHashMap<StateIdx, Vec<Configuration>>,
    /// By their number of changes, so that a configuration comes before those that it covers.
    todo: BTreeMap<u32, Vec<Configuration>>,
    /// The next ones, whose steps have been announced.
    batch: Vec<Configuration>,
    /// The number of configurations in all of these.
    len: usize,
}

impl Closure {
    fn push(&mut self, it: Configuration) {
        let changes = it.spent.count_ones() + it.used.iter().map(|(_, uses)| uses).sum::<u32>();
        self.todo.entry(changes).or_default().push(it);
        self.len += 1;
    }
}

/// The configurations after some events.
#[derive(Clone)]
pub(in crate::linearizable) struct Frontier {
    /// The number of events that it has passed.
    passed: usize,
    /// By bit: the open operation.
    slots: Vec<Option<Open>>,
    pools: Vec<Pool>,
    /// The bits of the open operations, of those that began after the last closure, and of those
    /// that the model calls observers.
    open: u64,
    new: u64,
    observers: u64,
    /// Empty while there is a `closure`, which an exhausted effort has interrupted.
    configurations: Vec<Configuration>,
    closure: Option<Closure>,
    /// An order that reached the last completion.
    last_order: Option<Path<ItemIdx>>,
    /// Whether it is part of a search, and not of an explanation.
    decides: bool,
    is_stuck: bool,
    /// Whether all configurations with the same state are merged.
    pub(super) is_coarse: bool,
    exact: bool,
    /// The greatest number of states that it had at once, and that it may have.
    pub(in crate::linearizable) widest: usize,
    pub(in crate::linearizable) max_states: usize,
}

impl Frontier {
    /// Before the first event.
    pub(in crate::linearizable) fn new(state: StateIdx) -> Frontier {
        let first = Configuration {
            state,
            owed: 0,
            spent: 0,
            used: Rc::new([]),
            order: None,
            is_expanded: true,
        };
        Frontier {
            passed: 0,
            slots: Vec::new(),
            pools: Vec::new(),
            configurations: vec![first],
            open: 0,
            new: 0,
            observers: 0,
            closure: None,
            last_order: None,
            decides: false,
            is_stuck: false,
            is_coarse: false,
            exact: true,
            widest: 1,
            max_states: usize::MAX,
        }
    }

    /// As [`Frontier::new`], but it records orders, and makes the model report no error in a state that
    /// the history may exclude.
    pub(super) fn deciding(state: StateIdx) -> Frontier {
        let mut frontier = Frontier { decides: true, ..Frontier::new(state) };
        frontier.configurations[0].order = Some(Path::default());
        frontier
    }

    /// Whether it cannot continue, even with more effort.
    pub(super) fn is_stuck(&self) -> bool {
        self.is_stuck
    }

    /// An order of the events so far, without a completion that has refuted them.
    pub(super) fn order(&self) -> Option<Vec<ItemIdx>> {
        let order = match self.is_refuted() {
            true => self.last_order.as_ref()?,
            false => self.configurations.iter().find_map(|it| it.order.as_ref())?,
        };
        let mut seen = FxHashSet::default();
        let mut order: Vec<ItemIdx> = order.backwards().filter(|it| seen.insert(*it)).collect();
        order.reverse();
        Some(order)
    }

    /// Whether the events so far have no order.
    pub(in crate::linearizable) fn is_refuted(&self) -> bool {
        self.configurations.is_empty() && self.closure.is_none()
    }

    /// The operation whose completion left no configuration.
    pub(in crate::linearizable) fn refuted_by(&self, events: &Events<'_>) -> Option<ItemIdx> {
        self.is_refuted().then(|| ItemIdx::new(events.events[self.passed - 1].1))
    }

    /// Whether every configuration belongs to an order.
    pub(in crate::linearizable) fn is_exact(&self) -> bool {
        self.exact
    }

    /// The stamp of the next event; [`NEVER`] at the end.
    pub(in crate::linearizable) fn next_stamp(&self, events: &Events<'_>) -> u64 {
        events.events.get(self.passed).map_or(NEVER, |(stamp, _)| *stamp)
    }

    /// The states that are possible now.
    pub(in crate::linearizable) fn states(
        &mut self,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Vec<StateIdx>, Exhausted> {
        self.close(effort)?;
        let mut states: Vec<StateIdx> = self.configurations.iter().map(|it| it.state).collect();
        states.sort_unstable();
        states.dedup();
        Ok(states)
    }

    /// Passes the events before the stamp `end`. Of the operations that are open or begin, only the
    /// `required` ones have to take effect. After an error it can be called again with the same ones.
    pub(in crate::linearizable) fn advance(
        &mut self,
        events: &Events<'_>,
        end: u64,
        required: &dyn Fn(&Item) -> bool,
        effort: &mut Effort<'_, '_>,
    ) -> Result<(), Exhausted> {
        let optional =
            self.among(self.open).filter(|(_, it)| !required(&events.items[it.item.index()]));
        let optional = optional.fold(0, |all, (bit, _)| all | bit);
        self.configurations.iter_mut().for_each(|it| it.owed &= !optional);
        while self.next_stamp(events) < end && !self.is_refuted() {
            let (stamp, at) = events.events[self.passed];
            let item = &events.items[at];
            let open = Open { item: ItemIdx::new(at), class: item.class };
            if stamp != item.inv {
                self.close(effort)?;
                self.complete(open.item);
            } else if item.is_required() {
                self.begin(open, required(item), effort.machine.is_observer(item.class))?;
            } else {
                self.add_to_pool(open);
            }
            self.passed += 1;
            effort.spend(self.configurations.len())?;
        }
        Ok(())
    }

    /// The open operations with these bits.
    fn among(&self, bits: u64) -> impl Iterator<Item = (u64, Open)> {
        let rests = std::iter::successors(Some(bits), |rest| Some(rest & rest.wrapping_sub(1)));
        let slots = rests.take_while(|rest| *rest != 0).map(u64::trailing_zeros);
        slots.filter_map(|slot| Some((1 << slot, self.slots[slot as usize]?)))
    }

    fn add_to_pool(&mut self, Open { item, class }: Open) {
        match self.pools.iter_mut().find(|pool| pool.class == class) {
            Some(pool) => {
                pool.items.push(item);
                pool.is_new = true;
            }
            None => self.pools.push(Pool { class, items: vec![item], is_new: true }),
        }
    }

    fn begin(&mut self, open: Open, required: bool, observer: bool) -> Result<(), Exhausted> {
        let slot = self.open.trailing_ones() as usize;
        if slot >= u64::BITS as usize {
            self.is_stuck = true;
            return Err(Exhausted);
        }
        self.slots.resize(self.slots.len().max(slot + 1), None);
        self.slots[slot] = Some(open);
        (self.open, self.new) = (self.open | 1 << slot, self.new | 1 << slot);
        self.observers = self.observers & !(1 << slot) | u64::from(observer) << slot;
        self.configurations.iter_mut().for_each(|it| it.owed |= u64::from(required) << slot);
        Ok(())
    }

    fn complete(&mut self, item: ItemIdx) {
        let Some((bit, _)) = self.among(self.open).find(|(_, it)| it.item == item) else { return };
        self.open &= !bit;
        if self.decides {
            let ordered = self.configurations.iter().filter(|it| it.order.is_some());
            let plainest = ordered.min_by_key(|it| (it.used.len(), it.spent.count_ones()));
            self.last_order = plainest.and_then(|it| it.order.clone());
        }
        self.configurations.retain(|it| it.owed & bit == 0);
        self.configurations.iter_mut().for_each(|it| it.spent &= !bit);
    }

    /// The bits of the open operations that remain to be tried in a configuration.
    fn untried(&self, from: &Configuration) -> u64 {
        let all = if from.is_expanded { self.new } else { self.open };
        all & !from.spent & (from.owed | !self.observers)
    }

    /// The same for the pools: the position and the next operation of each.
    fn untried_pools(&self, from: &Configuration) -> impl Iterator<Item = (usize, Open)> {
        let pools = self.pools.iter().enumerate().filter(|(_, it)| it.is_new || !from.is_expanded);
        pools.filter_map(|(at, pool)| {
            Some((at, Open { item: *pool.items.get(from.uses(at) as usize)?, class: pool.class }))
        })
    }

    fn steps(&self, from: &Configuration) -> impl Iterator<Item = (StateIdx, ClassIdx)> {
        let open = self.among(self.untried(from)).map(|(_, it)| it);
        open.chain(self.untried_pools(from).map(|(_, it)| it)).map(|it| (from.state, it.class))
    }

    /// Adds all that the open operations lead to.
    fn close(&mut self, effort: &mut Effort<'_, '_>) -> Result<(), Exhausted> {
        if self.new == 0 && !self.pools.iter().any(|pool| pool.is_new) {
            return Ok(());
        }
        let mut closure = self.closure.take().unwrap_or_default();
        self.configurations.drain(..).for_each(|it| closure.push(it));
        while let Some(from) = self.next(&mut closure, effort) {
            let mut work = self.expand(from, &mut closure, effort);
            // Optional operations lead to new states, which are slow in another process.
            if self.max_states != usize::MAX && !self.decides {
                work += effort.machine.cost as usize;
            }
            self.widest = self.widest.max(closure.by_state.len());
            self.is_stuck |= closure.by_state.len() > self.max_states;
            effort.bytes = closure.len * CONFIGURATION_BYTES;
            if effort.spend(work).is_err() || self.is_stuck {
                self.closure = Some(closure);
                return Err(Exhausted);
            }
        }
        self.configurations = closure.by_state.into_values().flatten().collect();
        self.pools.iter_mut().for_each(|pool| pool.is_new = false);
        self.new = 0;
        Ok(())
    }

    fn next(&self, closure: &mut Closure, effort: &Effort<'_, '_>) -> Option<Configuration> {
        if closure.batch.is_empty() {
            let mut first = closure.todo.first_entry()?;
            closure.batch = match first.get().len().saturating_sub(BATCH) {
                0 => first.remove(),
                rest => first.get_mut().split_off(rest),
            };
            effort.machine.prefetch(closure.batch.iter().flat_map(|it| self.steps(it)));
        }
        closure.len -= 1;
        closure.batch.pop()
    }

    /// Whether the untried steps of a configuration may be taken. Otherwise the frontier is stuck.
    fn may_step(&mut self, from: &Configuration, effort: &Effort<'_, '_>) -> bool {
        let is_certain = |(state, class)| effort.machine.is_certain(state, class);
        self.is_stuck |= self.decides && from.order.is_none() && !self.steps(from).all(is_certain);
        !self.is_stuck
    }

    /// Adds a configuration and its moves, unless it is covered. Returns the work.
    fn expand(
        &mut self,
        mut from: Configuration,
        closure: &mut Closure,
        effort: &mut Effort<'_, '_>,
    ) -> usize {
        let (state, owed) = (from.state, from.owed & self.untried(&from));
        let known = closure.by_state.entry(state).or_default();
        let work = 1 + owed.count_ones() as usize + known.len();
        if known.iter().any(|it| it.covers(&from)) || !self.may_step(&from, effort) {
            return work;
        }
        for (bit, open) in self.among(owed) {
            if effort.machine.step(state, open.class) == Some(state) {
                from = Configuration { owed: from.owed & !bit, ..from.after(open.item, state) };
            }
        }
        let mut alike = known.iter().filter(|it| (it.owed, it.spent) == (from.owed, from.spent));
        if let Some(other) =
            if self.is_coarse { known.first() } else { alike.nth(MAX_ALTERNATIVES - 1) }
        {
            from.merge(other);
            self.exact = false;
        }
        if !self.may_step(&from, effort) {
            return work;
        }
        closure.len -= known.extract_if(.., |it| from.covers(it)).count();
        known.push(Configuration { is_expanded: true, ..from.clone() });
        closure.len += 1;
        effort.visited += u64::from(!from.is_expanded);
        let mut tried = 0;
        let mut changed = |open: Open| {
            tried += 1;
            let next = effort.machine.step(state, open.class).filter(|next| *next != state)?;
            Some(from.after(open.item, next))
        };
        for (bit, open) in self.among(self.untried(&from)) {
            let Some(next) = changed(open) else { continue };
            closure.push(Configuration { owed: from.owed & !bit, spent: from.spent | bit, ..next });
        }
        for (pool, open) in self.untried_pools(&from) {
            let Some(next) = changed(open) else { continue };
            closure.push(Configuration { used: from.with_use(pool), ..next });
        }
        work + tried
    }
}
