//! [`Stepper`]: the transitions of a model between interned states.

use std::hash::{Hash, Hasher};

use danso_checkers_common::index_types;
use danso_vocab::history::Interner;
use danso_vocab::{Model, Ret, Value};
use index_vec::IndexSlice;

use super::{ClassIdx, OpClass};

index_types! {
    /// A state of a model, numbered in the order in which a [`Stepper`] reached it.
    pub(crate) struct StateIdx;
}

impl StateIdx {
    /// The state before the first operation.
    pub(crate) const INITIAL: StateIdx = StateIdx::from_raw_unchecked(0);
}

/// The transitions of any model, so that the search does not depend on the type of its states.
pub(crate) trait Stepper: Send {
    /// The state after an operation of `class` in `state`, if that is possible. Adds 1 and
    /// [`Model::step_cost`] to `cost`.
    fn step(&mut self, state: StateIdx, class: ClassIdx, cost: &mut u64) -> Option<StateIdx>;

    /// As [`Model::is_certain`].
    fn is_certain(&self, state: StateIdx, class: ClassIdx) -> bool;

    /// As [`Model::prefetch`].
    fn prefetch(&self, steps: &mut dyn Iterator<Item = (StateIdx, ClassIdx)>);

    /// All results that an operation of `class` may have in `state`, if the model lists them.
    fn allowed_results(&self, state: StateIdx, class: ClassIdx) -> Option<Vec<Value>>;

    /// If an operation of `class`, which is impossible in `state`, could return `result` there:
    /// whether it would change the state.
    fn would_change(&self, state: StateIdx, class: ClassIdx, result: &Value) -> Option<bool>;

    /// The state as text.
    fn describe(&self, state: StateIdx) -> String;

    /// Bytes held.
    fn bytes(&self) -> usize;
}

/// The transitions of one model.
pub(super) struct ModelStepper<'a, M: Model> {
    model: &'a M,
    classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>,
    states: Interner<M::State>,
    /// Bytes that the states own.
    heap: usize,
}

impl<'a, M: Model> ModelStepper<'a, M> {
    pub(super) fn new(model: &'a M, classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>) -> Self {
        let mut states = Interner::default();
        states.intern(model.init());
        ModelStepper { model, classes, states, heap: 0 }
    }
}

impl<M: Model> Stepper for ModelStepper<'_, M> {
    fn step(&mut self, state: StateIdx, class: ClassIdx, cost: &mut u64) -> Option<StateIdx> {
        let (state, class) = (self.states.get(state.raw()), &self.classes[class]);
        *cost += 1 + self.model.step_cost(state);
        let next = self.model.step(state, class.f, &class.arg, class.ret())?;
        // A full interner would need 2³² states: memory limits end a search long before.
        let known = self.states.len();
        let next = self.states.intern(next)?;
        if self.states.len() > known {
            self.heap += heap_bytes(self.states.get(next));
        }
        Some(StateIdx::from_raw(next))
    }

    fn is_certain(&self, state: StateIdx, class: ClassIdx) -> bool {
        let class = &self.classes[class];
        self.model.is_certain(self.states.get(state.raw()), class.f, &class.arg, class.ret())
    }

    fn prefetch(&self, steps: &mut dyn Iterator<Item = (StateIdx, ClassIdx)>) {
        self.model.prefetch(&mut steps.map(|(state, class)| {
            let class = &self.classes[class];
            (self.states.get(state.raw()), class.f, &class.arg, class.ret())
        }));
    }

    fn allowed_results(&self, state: StateIdx, class: ClassIdx) -> Option<Vec<Value>> {
        let class = &self.classes[class];
        self.model.allowed_results(self.states.get(state.raw()), class.f, &class.arg)
    }

    fn would_change(&self, state: StateIdx, class: ClassIdx, result: &Value) -> Option<bool> {
        let class = &self.classes[class];
        let step = |state: &M::State, ret| self.model.step(state, class.f, &class.arg, ret);
        // A model that has failed continues in a state that accepts both results.
        let has_failed = |next: &M::State| {
            [class.ret(), Ret::Saw(result)]
                .iter()
                .all(|ret| step(next, *ret).as_ref() == Some(next))
        };
        let state = self.states.get(state.raw());
        step(state, Ret::Saw(result)).filter(|next| !has_failed(next)).map(|next| next != *state)
    }

    fn describe(&self, state: StateIdx) -> String {
        self.model.describe(self.states.get(state.raw()))
    }

    fn bytes(&self) -> usize {
        self.states.len() * (size_of::<M::State>() + 24) + self.heap
    }
}

/// Bytes of memory that a state owns: about three for each byte that distinguishes it from others.
fn heap_bytes(state: &impl Hash) -> usize {
    struct Length(usize);

    impl Hasher for Length {
        fn write(&mut self, bytes: &[u8]) {
            self.0 += bytes.len();
        }

        fn finish(&self) -> u64 {
            0
        }
    }

    let mut length = Length(0);
    state.hash(&mut length);
    3 * length.0
}
