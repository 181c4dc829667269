//! [`Frontier`]: all that the orders of a history can leave at one instant.
//!
//! **Algorithm.** Just-in-time linearization (Lowe 2017), breadth first. Unlike the search it can
//! continue from any instant, and an operation can be optional although it has a deadline. An
//! operation that is possible without changing the state becomes optional; that needs no hint from
//! the model.
//!
//! **Invariant.** Every order of the events so far is covered by a configuration with its state
//! that owes no more and has used no more. While [`Frontier::is_exact`], the converse holds too.
//!
//! **Cost.** For each completion, the number of configurations times that of open operations.

use std::collections::VecDeque;
use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::super::super::object::stepper::StateIdx;
use super::super::super::object::{ClassIdx, Item, NEVER};
use super::effort::{Effort, Exhausted};

/// The number of configurations that differ only in the operations of unknown outcome that they
/// used. Further ones are merged.
const MAX_ALTERNATIVES: usize = 6;

/// The invocations and completions of some operations, in order.
pub(super) struct Events<'i> {
    items: &'i [Item],
    /// The stamp, and the position among the items.
    events: Vec<(u64, usize)>,
}

impl<'i> Events<'i> {
    pub(super) fn new(items: &'i [Item]) -> Self {
        let both = items.iter().enumerate().flat_map(|(at, item)| [(item.inv, at), (item.res, at)]);
        let mut events: Vec<_> = both.filter(|(stamp, _)| *stamp != NEVER).collect();
        events.sort_unstable();
        Events { items, events }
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
}

/// The configurations after some events.
#[derive(Clone)]
pub(super) struct Frontier {
    /// The number of events that it has passed.
    passed: usize,
    /// By bit: the open operation.
    slots: Vec<Option<Item>>,
    /// The operations without a deadline: each class, and how many have begun.
    pools: Vec<(ClassIdx, u32)>,
    configurations: Vec<Configuration>,
    /// Whether every move of a configuration leads to one that is covered.
    closed: bool,
    exact: bool,
    /// The greatest number of states that it had at once, and that it may have.
    pub(super) widest: usize,
    pub(super) max_states: usize,
}

impl Frontier {
    /// Before the first event.
    pub(super) fn new(state: StateIdx) -> Frontier {
        let first = Configuration { state, owed: 0, spent: 0, used: Rc::new([]) };
        Frontier {
            passed: 0,
            slots: Vec::new(),
            pools: Vec::new(),
            configurations: vec![first],
            closed: true,
            exact: true,
            widest: 1,
            max_states: usize::MAX,
        }
    }

    /// Whether the events so far have no order.
    pub(super) fn is_refuted(&self) -> bool {
        self.configurations.is_empty()
    }

    /// The operation whose completion left no configuration.
    pub(super) fn refuted_by(&self, events: &Events<'_>) -> Option<Item> {
        self.is_refuted().then(|| events.items[events.events[self.passed - 1].1])
    }

    /// Whether every configuration belongs to an order.
    pub(super) fn is_exact(&self) -> bool {
        self.exact
    }

    /// The stamp of the next event; [`NEVER`] at the end.
    pub(super) fn next_stamp(&self, events: &Events<'_>) -> u64 {
        events.events.get(self.passed).map_or(NEVER, |(stamp, _)| *stamp)
    }

    /// The states that are possible now.
    pub(super) fn states(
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
    /// `required` ones have to take effect.
    pub(super) fn advance(
        &mut self,
        events: &Events<'_>,
        end: u64,
        required: &dyn Fn(&Item) -> bool,
        effort: &mut Effort<'_, '_>,
    ) -> Result<(), Exhausted> {
        let optional = self.open().filter(|(_, item)| !required(item));
        let optional = optional.fold(0, |all, (bit, _)| all | bit);
        self.configurations.iter_mut().for_each(|it| it.owed &= !optional);
        while self.next_stamp(events) < end && !self.is_refuted() {
            let (stamp, at) = events.events[self.passed];
            let item = events.items[at];
            effort.spend(self.configurations.len())?;
            if stamp == item.inv {
                self.begin(item, required(&item))?;
            } else {
                self.close(effort)?;
                self.complete(&item);
            }
            self.passed += 1;
        }
        Ok(())
    }

    fn open(&self) -> impl Iterator<Item = (u64, &Item)> {
        self.slots.iter().enumerate().filter_map(|(slot, item)| Some((1 << slot, item.as_ref()?)))
    }

    fn begin(&mut self, item: Item, required: bool) -> Result<(), Exhausted> {
        self.closed = false;
        if !item.is_required() {
            match self.pools.iter_mut().find(|(class, _)| *class == item.class) {
                Some((_, begun)) => *begun += 1,
                None => self.pools.push((item.class, 1)),
            }
            return Ok(());
        }
        let slot = self.slots.iter().position(Option::is_none).unwrap_or(self.slots.len());
        if slot >= u64::BITS as usize {
            return Err(Exhausted);
        }
        self.slots.resize(self.slots.len().max(slot + 1), None);
        self.slots[slot] = Some(item);
        self.configurations.iter_mut().for_each(|it| it.owed |= u64::from(required) << slot);
        Ok(())
    }

    fn complete(&mut self, item: &Item) {
        let is_its = |open: &Option<Item>| open.is_some_and(|open| open.row == item.row);
        let Some(slot) = self.slots.iter().position(is_its) else { return };
        self.slots[slot] = None;
        self.configurations.retain(|it| it.owed >> slot & 1 == 0);
        self.configurations.iter_mut().for_each(|it| it.spent &= !(1 << slot));
    }

    /// Adds all that the open operations lead to.
    fn close(&mut self, effort: &mut Effort<'_, '_>) -> Result<(), Exhausted> {
        if self.closed {
            return Ok(());
        }
        let open: Vec<(u64, ClassIdx)> = self.open().map(|(bit, item)| (bit, item.class)).collect();
        let mut by_state = FxHashMap::<StateIdx, Vec<Configuration>>::default();
        let mut todo = VecDeque::from(std::mem::take(&mut self.configurations));
        while let Some(mut from) = todo.pop_front() {
            let state = from.state;
            for (bit, class) in &open {
                if from.owed & bit != 0 && effort.machine.step(state, *class) == Some(state) {
                    from.owed &= !bit;
                }
            }
            let known = by_state.entry(state).or_default();
            effort.spend(open.len() + known.len())?;
            if known.iter().any(|it| it.covers(&from)) {
                continue;
            }
            let alike = || known.iter().filter(|it| (it.owed, it.spent) == (from.owed, from.spent));
            if let Some(other) = alike().nth(MAX_ALTERNATIVES - 1) {
                let common = from.used.iter().map(|(pool, n)| (*pool, other.uses(*pool).min(*n)));
                from.used = common.filter(|(_, uses)| *uses > 0).collect();
                self.exact = false;
            }
            known.retain(|it| !from.covers(it));
            known.push(from.clone());
            if by_state.len() > self.max_states {
                return Err(Exhausted);
            }
            effort.spend(open.len() + self.pools.len())?;
            let mut changed = |class| effort.machine.step(state, class).filter(|it| *it != state);
            for (bit, class) in open.iter().filter(|(bit, _)| from.spent & bit == 0) {
                let Some(state) = changed(*class) else { continue };
                let (owed, spent) = (from.owed & !bit, from.spent | bit);
                todo.push_back(Configuration { state, owed, spent, used: from.used.clone() });
            }
            for (pool, (class, begun)) in self.pools.iter().enumerate() {
                if from.uses(pool) < *begun
                    && let Some(state) = changed(*class)
                {
                    todo.push_back(Configuration { state, used: from.with_use(pool), ..from });
                }
            }
        }
        self.widest = self.widest.max(by_state.len());
        self.configurations = by_state.into_values().flatten().collect();
        self.closed = true;
        Ok(())
    }
}
