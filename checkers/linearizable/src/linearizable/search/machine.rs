//! [`StateMachine`]: a model over small integers. States are interned and transitions cached, so that
//! the search never touches a value.

use danso_checkers_common::index::OptionIdx;
use danso_vocab::Value;
use index_vec::IndexSlice;
use rustc_hash::FxHashMap;

use super::super::object::erased::ErasedModel;
use super::super::object::stepper::{StateIdx, Stepper};
use super::super::object::{ClassIdx, OpClass};

/// The number of cached transitions beyond which the table is cleared: it is only a cache.
const MAX_CACHED: usize = 1 << 20;

/// The numbers of states and classes up to which transitions are kept in a plain table.
const TABLE_STATES: usize = 64;
const TABLE_CLASSES: usize = 1024;

/// Marks a transition that has not been computed yet.
const NOT_COMPUTED: StateIdx = StateIdx::from_raw_unchecked(u32::MAX - 1);

/// A model over interned states and operation classes.
pub(crate) struct StateMachine<'a> {
    stepper: Box<dyn Stepper + 'a>,
    /// The transitions of the first states, state by state, if there are few classes.
    table: Vec<OptionIdx<StateIdx>>,
    classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>,
    /// The other transitions. State and class are one key, because that is hashed fastest.
    cache: FxHashMap<u64, OptionIdx<StateIdx>>,
    /// The cost of the steps that no share has counted yet.
    pub(super) cost: u64,
}

impl<'a> StateMachine<'a> {
    pub(crate) fn new(
        model: &'a ErasedModel,
        classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>,
    ) -> Self {
        StateMachine {
            table: Vec::new(),
            classes,
            cost: 0,
            stepper: model.stepper(classes),
            cache: FxHashMap::default(),
        }
    }

    /// The state after an operation of `class` in `state`, if that is possible.
    #[inline(always)]
    pub(crate) fn step(&mut self, state: StateIdx, class: ClassIdx) -> Option<StateIdx> {
        let next = match self.table.get(state.index() * self.classes.len() + class.index()) {
            Some(&next) if next != NOT_COMPUTED => next,
            _ => self.compute(state, class),
        };
        next.get()
    }

    fn compute(&mut self, state: StateIdx, class: ClassIdx) -> OptionIdx<StateIdx> {
        if state < TABLE_STATES && self.classes.len() <= TABLE_CLASSES {
            let first = state.index() * self.classes.len();
            self.table
                .resize(self.table.len().max(first + self.classes.len()), NOT_COMPUTED.into());
            let next = self.stepper.step(state, class, &mut self.cost).into();
            self.table[first + class.index()] = next;
            return next;
        }
        if self.cache.len() >= MAX_CACHED {
            self.cache.clear();
        }
        let ask = || self.stepper.step(state, class, &mut self.cost).into();
        *self.cache.entry(key(state, class)).or_insert_with(ask)
    }

    fn is_cached(&self, state: StateIdx, class: ClassIdx) -> bool {
        match self.table.get(state.index() * self.classes.len() + class.index()) {
            Some(&next) => next != NOT_COMPUTED,
            None => self.cache.contains_key(&key(state, class)),
        }
    }

    /// Whether the model would report nothing new about this step.
    pub(super) fn is_certain(&self, state: StateIdx, class: ClassIdx) -> bool {
        self.is_cached(state, class) || self.stepper.is_certain(state, class)
    }

    /// As [`Stepper::prefetch`].
    pub(super) fn prefetch(&self, steps: impl Iterator<Item = (StateIdx, ClassIdx)>) {
        self.stepper.prefetch(&mut steps.filter(|(state, class)| !self.is_cached(*state, *class)));
    }

    /// As [`OpClass::observer`].
    pub(super) fn is_observer(&self, class: ClassIdx) -> bool {
        self.classes[class].observer
    }

    /// As [`Stepper::allowed_results`].
    pub(crate) fn allowed_results(&self, state: StateIdx, class: ClassIdx) -> Option<Vec<Value>> {
        self.stepper.allowed_results(state, class)
    }

    /// As [`Stepper::would_change`].
    pub(crate) fn would_change(
        &self,
        state: StateIdx,
        class: ClassIdx,
        result: &Value,
    ) -> Option<bool> {
        self.stepper.would_change(state, class, result)
    }

    /// The state as text.
    pub(crate) fn describe(&self, state: StateIdx) -> String {
        self.stepper.describe(state)
    }

    /// Bytes held.
    pub(crate) fn bytes(&self) -> usize {
        self.stepper.bytes() + self.cache.capacity() * 18 + self.table.capacity() * 4
    }
}

fn key(state: StateIdx, class: ClassIdx) -> u64 {
    u64::from(state.raw()) << 32 | u64::from(class.raw())
}
