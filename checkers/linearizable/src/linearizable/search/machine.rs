//! [`Machine`]: a model over small integers. States are interned and transitions cached, so that
//! the search never touches a value.

use danso_vocab::Model;
use danso_vocab::history::Interner;
use rustc_hash::FxHashMap;

use super::super::object::Class;
use super::super::object::erased::{Erased, owned};

/// Marks a transition that does not exist.
const ILLEGAL: u32 = u32::MAX;

/// The number of cached transitions beyond which the table is cleared: it is only a cache.
const CACHE: usize = 1 << 20;

/// The model's side, behind a pointer so that the search is compiled once and not per model.
pub(crate) trait Stepper: Send {
    fn step(&mut self, state: u32, class: u32) -> u32;
    fn describe(&self, state: u32) -> String;
    fn bytes(&self) -> usize;
}

/// The numbers of states and classes up to which transitions are kept in a plain table.
const SMALL: (u32, usize) = (64, 1024);

/// Marks a transition that has not been computed yet.
const UNASKED: u32 = u32::MAX - 1;

/// A model over interned states and operation classes.
pub(crate) struct Machine<'a> {
    stepper: Box<dyn Stepper + 'a>,
    /// The transitions of the first states, state by state, if there are few classes.
    table: Vec<u32>,
    classes: usize,
    /// The other transitions.
    cache: FxHashMap<u64, u32>,
}

impl<'a> Machine<'a> {
    /// State 0 is the initial one.
    pub(crate) const INIT: u32 = 0;

    pub(crate) fn new(model: &'a Erased, classes: &'a [Class<'a>]) -> Machine<'a> {
        Machine {
            table: Vec::new(),
            classes: classes.len(),
            stepper: model.stepper(classes),
            cache: FxHashMap::default(),
        }
    }

    /// The state after an operation of `class` in `state`, if that is possible.
    #[inline(always)]
    pub(crate) fn step(&mut self, state: u32, class: u32) -> Option<u32> {
        let next = match self.table.get(state as usize * self.classes + class as usize) {
            Some(&next) if next != UNASKED => next,
            _ => self.compute(state, class),
        };
        (next != ILLEGAL).then_some(next)
    }

    fn compute(&mut self, state: u32, class: u32) -> u32 {
        if state < SMALL.0 && self.classes <= SMALL.1 {
            let first = state as usize * self.classes;
            self.table.resize(self.table.len().max(first + self.classes), UNASKED);
            self.table[first + class as usize] = self.stepper.step(state, class);
            return self.table[first + class as usize];
        }
        if self.cache.len() >= CACHE {
            self.cache.clear();
        }
        let key = u64::from(state) << 32 | u64::from(class);
        *self.cache.entry(key).or_insert_with(|| self.stepper.step(state, class))
    }

    /// The state as text.
    pub(crate) fn describe(&self, state: u32) -> String {
        self.stepper.describe(state)
    }

    /// Bytes held.
    pub(crate) fn bytes(&self) -> usize {
        self.stepper.bytes() + self.cache.capacity() * 18 + self.table.capacity() * 4
    }
}

/// The transitions of one model.
pub(crate) struct Typed<'a, M: Model> {
    model: &'a M,
    classes: &'a [Class<'a>],
    states: Interner<M::State>,
    /// Bytes that the states own.
    owned: usize,
}

impl<'a, M: Model> Typed<'a, M> {
    /// State 0 is the initial one.
    pub(crate) fn new(model: &'a M, classes: &'a [Class<'a>]) -> Typed<'a, M> {
        let mut states = Interner::default();
        states.intern(model.init());
        Typed { model, classes, states, owned: 0 }
    }
}

impl<M: Model + 'static> Stepper for Typed<'_, M> {
    fn step(&mut self, state: u32, class: u32) -> u32 {
        let class = &self.classes[class as usize];
        let next = self.model.step(self.states.get(state), class.f, &class.arg, class.ret());
        // A full interner would need 2³² states: memory limits end a search long before.
        let known = self.states.len();
        let next = next.and_then(|next| self.states.intern(next)).unwrap_or(ILLEGAL);
        if self.states.len() > known {
            self.owned += owned(self.states.get(next));
        }
        next
    }

    fn describe(&self, state: u32) -> String {
        self.model.describe(self.states.get(state))
    }

    fn bytes(&self) -> usize {
        self.states.len() * (size_of::<M::State>() + 24) + self.owned
    }
}
