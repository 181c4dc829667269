//! [`ErasedModel`]: any model behind a pointer, so that the checker is not generic over it.
//!
//! Only code that visits many states knows their type, since there it saves an allocation for each:
//! the transitions of the search, and replays.

use std::any::Any;
use std::borrow::Cow;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use danso_vocab::{Access, DataFlow, Model, Op, Parts, Ret, Unit, Value};
use index_vec::IndexSlice;

use super::stepper::{ModelStepper, Stepper};
use super::{ClassIdx, OpClass, argument};

/// A model of any type.
pub(crate) type ErasedModel = dyn AnyModel;

/// A model whose states are behind pointers.
pub(crate) struct BoxedModel<M>(pub(crate) M);

/// [`Model`] without its type of states.
pub(crate) trait AnyModel: Model<State = State> {
    /// The model's transitions over numbered states and classes.
    fn stepper<'a>(
        &'a self,
        classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>,
    ) -> Box<dyn Stepper + 'a>;

    /// Whether `f(arg)` with result `ret` changes the initial state; `None` if it is impossible.
    fn changes_init(&self, f: &str, arg: &Value, ret: Ret<'_>) -> Option<bool>;

    /// Whether these operations are possible one after the other.
    fn accepts(&self, ops: &mut dyn Iterator<Item = Op<'_>>) -> bool;
}

impl<M: Model + 'static> Model for BoxedModel<M> {
    type State = State;

    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn init(&self) -> State {
        State(Arc::new(self.0.init()))
    }

    fn step(&self, state: &State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<State> {
        let next = self.0.step(state.downcast::<M>()?, f, arg, ret)?;
        Some(State(Arc::new(next)))
    }

    fn probe(&self, state: &State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<State> {
        Some(State(Arc::new(self.0.probe(state.downcast::<M>()?, f, arg, ret)?)))
    }

    fn prefetch(&self, steps: &mut dyn Iterator<Item = (&State, &str, &Value, Ret<'_>)>) {
        let mut steps =
            steps.filter_map(|(state, f, arg, ret)| Some((state.downcast::<M>()?, f, arg, ret)));
        self.0.prefetch(&mut steps);
    }

    fn step_cost(&self, state: &State) -> u64 {
        state.downcast::<M>().map_or(0, |state| self.0.step_cost(state))
    }

    fn step_in_place(&self, state: &mut State, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        // A state that something else still refers to is copied.
        let own = Arc::get_mut(&mut state.0).and_then(|own| (own as &mut dyn Any).downcast_mut());
        match own {
            Some(own) => self.0.step_in_place(own, f, arg, ret),
            None => self.step(state, f, arg, ret).map(|next| *state = next).is_some(),
        }
    }

    fn knows(&self, f: &str, arg: &Value) -> bool {
        self.0.knows(f, arg)
    }

    fn is_read(&self, f: &str) -> bool {
        self.0.is_read(f)
    }

    fn overwrites<'a>(&self, f: &str, arg: &'a Value) -> Option<&'a Value> {
        self.0.overwrites(f, arg)
    }

    fn access<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<Access<'a>> {
        self.0.access(f, arg, ret)
    }

    fn parts<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Parts<'a> {
        self.0.parts(f, arg, ret)
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        self.0.unit(f, arg, ret)
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        self.0.data_flow(f, arg, ret)
    }

    fn ignores(&self, f: &str) -> bool {
        self.0.ignores(f)
    }

    fn by_process(&self) -> bool {
        self.0.by_process()
    }

    fn allowed_results(&self, state: &State, f: &str, arg: &Value) -> Option<Vec<Value>> {
        self.0.allowed_results(state.downcast::<M>()?, f, arg)
    }

    fn describe(&self, state: &State) -> String {
        state.downcast::<M>().map_or_else(String::new, |state| self.0.describe(state))
    }
}

impl<M: Model + 'static> AnyModel for BoxedModel<M> {
    fn stepper<'a>(
        &'a self,
        classes: &'a IndexSlice<ClassIdx, [OpClass<'a>]>,
    ) -> Box<dyn Stepper + 'a> {
        Box::new(ModelStepper::new(&self.0, classes))
    }

    fn changes_init(&self, f: &str, arg: &Value, ret: Ret<'_>) -> Option<bool> {
        let init = self.0.init();
        self.0.step(&init, f, arg, ret).map(|next| next != init)
    }

    fn accepts(&self, ops: &mut dyn Iterator<Item = Op<'_>>) -> bool {
        let (mut state, by_process) = (self.0.init(), self.0.by_process());
        for op in ops {
            let arg = if by_process { Cow::Owned(argument(op, &self.0)) } else { op.arg() };
            let ret = op.ret();
            let saw = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            if !self.0.step_in_place(&mut state, op.f(), &arg, saw) {
                return false;
            }
        }
        true
    }
}

/// A state of a model of any type.
#[derive(Clone, Debug)]
pub(crate) struct State(Arc<dyn AnyState>);

impl State {
    /// The state, cast to the state type of this model. A state is never passed to another model.
    fn downcast<M: Model + 'static>(&self) -> Option<&M::State> {
        (&*self.0 as &dyn Any).downcast_ref()
    }
}

pub(crate) trait AnyState: Any + Debug + Send + Sync {
    fn equals(&self, other: &dyn AnyState) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
}

impl<S: Any + Eq + Hash + Debug + Send + Sync> AnyState for S {
    fn equals(&self, other: &dyn AnyState) -> bool {
        (other as &dyn Any).downcast_ref() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

impl PartialEq for State {
    fn eq(&self, other: &State) -> bool {
        self.0.equals(&*other.0)
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.hash_into(hasher);
    }
}
