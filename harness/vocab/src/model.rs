//! [`Model`]: the sequential specification of one object.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

use crate::Value;

/// What is known of an operation's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ret<'a> {
    /// The client received this.
    Saw(&'a Value),
    /// The operation is `info`: if it happened, its result is unknown.
    Unknown,
}

/// What an operation does to an object whose state is a single value: a register. `V` is the value,
/// or its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterAccess<V> {
    /// Possible exactly while this is the value; changes nothing.
    Reads(V),
    /// Possible exactly while this is *not* the value; changes nothing.
    Misses(V),
    /// Always possible; leaves this value.
    Writes(V),
    /// Possible exactly while the value is `old`; leaves `new`. With [`Ret::Unknown`] it may
    /// instead have changed nothing, whatever the value.
    Swaps {
        /// The value it needs.
        old: V,
        /// The value it leaves.
        new: V,
    },
}

/// The access that a model returns.
pub type Access<'a> = RegisterAccess<&'a Value>;

impl<V: Copy + PartialEq> RegisterAccess<V> {
    /// The one value it needs.
    pub fn needs(self) -> Option<V> {
        match self {
            RegisterAccess::Reads(value) | RegisterAccess::Swaps { old: value, .. } => Some(value),
            RegisterAccess::Writes(_) | RegisterAccess::Misses(_) => None,
        }
    }

    /// The value it leaves, if it may change the value.
    pub fn leaves(self) -> Option<V> {
        match self {
            RegisterAccess::Writes(value) | RegisterAccess::Swaps { new: value, .. } => Some(value),
            RegisterAccess::Reads(_) | RegisterAccess::Misses(_) => None,
        }
    }

    /// This access with numbers for the values. A swap that changes nothing becomes a read.
    pub fn numbered<N>(self, mut number: impl FnMut(V) -> N) -> RegisterAccess<N> {
        match self {
            RegisterAccess::Reads(value) => RegisterAccess::Reads(number(value)),
            RegisterAccess::Misses(value) => RegisterAccess::Misses(number(value)),
            RegisterAccess::Writes(value) => RegisterAccess::Writes(number(value)),
            RegisterAccess::Swaps { old, new } if old == new => RegisterAccess::Reads(number(old)),
            RegisterAccess::Swaps { old, new } => {
                RegisterAccess::Swaps { old: number(old), new: number(new) }
            }
        }
    }
}

/// The parts of an object that an operation accesses, if the object consists of independent parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parts<'a> {
    /// The object has no parts, or the operation accesses all of them.
    All,
    /// It accesses these, at least one.
    Of(Vec<&'a Value>),
}

/// What can be removed from a history without making a linearizable one non-linearizable. If the
/// rest is not linearizable, then neither is the whole history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit<'a> {
    /// It is not known that the operation can be removed on its own.
    Fixed,
    /// It can be removed: where it is possible it does not change the state.
    Observer,
    /// It can be removed together with all other operations of this unit (an element and all
    /// operations on it), if every operation belongs to a unit.
    Of(&'a Value),
}

/// The values an operation reads and writes; see [`Model::data_flow`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataFlow<'a> {
    /// Values without which the operation is impossible in every state, and which the object has
    /// only after another operation wrote them: neither initial values nor the operation's own.
    pub reads: Vec<Cow<'a, Value>>,
    /// The values it may write.
    pub writes: Vec<Cow<'a, Value>>,
}

impl<'a> DataFlow<'a> {
    /// The data flow of an operation that reads and writes these.
    pub fn new(
        reads: impl IntoIterator<Item = &'a Value>,
        writes: impl IntoIterator<Item = &'a Value>,
    ) -> Self {
        DataFlow {
            reads: reads.into_iter().map(Cow::Borrowed).collect(),
            writes: writes.into_iter().map(Cow::Borrowed).collect(),
        }
    }
}

/// A sequential specification: the results of one object when operations run one after another.
///
/// Pure: the same state and step give the same result. Operations of different keys go to different
/// objects, so a model never receives a key. Every `f` of the alphabet must accept
/// [`Ret::Unknown`], or correct systems would be called invalid whenever a client times out.
pub trait Model: Send + Sync {
    /// A state of the object; small and cheap to clone.
    type State: Clone + Eq + Hash + Debug + Send + Sync;

    /// The name users give on the command line.
    fn name(&self) -> &'static str;

    /// The state before the first operation.
    fn init(&self) -> Self::State;

    /// The state after `f(arg)` returned `ret` in `state`; `None` if that cannot happen.
    fn step(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Self::State>;

    /// As [`Model::step`], but changes `state` itself; returns whether the operation is possible,
    /// and if it is not, `state` remains as it was. Worth implementing for models with large
    /// states: an order of 100,000 operations is replayed with it.
    fn step_in_place(&self, state: &mut Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        let next = self.step(state, f, arg, ret);
        next.map(|next| *state = next).is_some()
    }

    /// As [`Model::step`], in a state that the history may exclude. The answer only guides the search, so
    /// a model that reports errors of its steps must not report this one.
    #[doc(hidden)]
    fn probe(
        &self,
        state: &Self::State,
        f: &str,
        arg: &Value,
        ret: Ret<'_>,
    ) -> Option<Self::State> {
        self.step(state, f, arg, ret)
    }

    /// Whether [`Model::step`] would answer without reporting an error. Like [`Model::probe`], this
    /// reports nothing itself.
    #[doc(hidden)]
    fn is_certain(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        let _ = (state, f, arg, ret);
        true
    }

    /// Announces steps, so that a model in another process can compute them in one round trip.
    #[doc(hidden)]
    fn prefetch(&self, steps: &mut dyn Iterator<Item = (&Self::State, &str, &Value, Ret<'_>)>) {
        let _ = steps;
    }

    /// How many moves of a search take as long as a step from this state, if that is much.
    #[doc(hidden)]
    fn step_cost(&self, state: &Self::State) -> u64 {
        let _ = state;
        0
    }

    /// Whether `f(arg)` is an operation of this model. A history with any other is `unknown`.
    fn knows(&self, f: &str, arg: &Value) -> bool {
        self.step(&self.init(), f, arg, Ret::Unknown).is_some()
    }

    /// Whether `f` never changes any state, whatever it returns. Returning true makes checking much
    /// faster; returning true wrongly makes verdicts wrong.
    fn is_read(&self, f: &str) -> bool {
        let _ = f;
        false
    }

    /// The value that an *unconditional* write `f(arg)` leaves, if a state is nothing but the last
    /// such value and `f` is such a write. Lets a checker remove writes that no operation observed.
    fn overwrites<'a>(&self, f: &str, arg: &'a Value) -> Option<&'a Value> {
        let _ = (f, arg);
        None
    }

    /// What `f(arg)` with result `ret` does, if a state is nothing but one value and every
    /// operation is one of the four kinds of [`Access`]. It must agree with [`Model::step`]. Lets a
    /// checker reason about values, which reduces the search and improves explanations. If the
    /// object has several [`Model::parts`], this is about the part that the operation accesses.
    fn access<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<Access<'a>> {
        let _ = ret;
        self.overwrites(f, arg).map(Access::Writes)
    }

    /// The parts that `f(arg)` with result `ret` accesses, if the specification is the conjunction
    /// of one specification per part (maps by key, sets by element). Each part is then decided on
    /// its own; an operation on several parts joins them. Horn and Kroening 2015 call this
    /// P-compositionality. Queues, stacks and objects with a size or a scan have no parts.
    fn parts<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Parts<'a> {
        let _ = (f, arg, ret);
        Parts::All
    }

    /// What can be removed together with `f(arg)` that returned `ret`, so that counterexamples can
    /// be shrunk. Allowing too much makes them wrong.
    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        match self.access(f, arg, ret) {
            Some(Access::Reads(_) | Access::Misses(_)) => Unit::Observer,
            _ if self.is_read(f) => Unit::Observer,
            _ => Unit::Fixed,
        }
    }

    /// The values that `f(arg)` with result `ret` reads and writes; `None` if they are unknown.
    /// Lets a checker report a value that no operation wrote without a search, provided that the
    /// data flow of all operations of the object is known. A model that can hold equal values in
    /// several places, such as keys, includes the place: `{x: 1}`.
    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        let _ = (f, arg, ret);
        None
    }

    /// Whether `f` does not concern this object: a lock does not depend on the other operations of
    /// its holder. Such operations are left out, and the finding reports that.
    fn ignores(&self, f: &str) -> bool {
        let _ = f;
        false
    }

    /// Whether the calling process matters. If so, `arg` reaches the model as `[process arg]`.
    fn by_process(&self) -> bool {
        false
    }

    /// All results that `f(arg)` may return in `state`; `None` if the model cannot list them. Only
    /// explanations use this. Without it, they try the results that occur in the history.
    fn allowed_results(&self, state: &Self::State, f: &str, arg: &Value) -> Option<Vec<Value>> {
        let _ = (state, f, arg);
        None
    }

    /// The state as text, for counterexamples.
    fn describe(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

/// A sequential specification that allows several results: it returns all states that may follow.
/// Wrap it in [`AnyOf`] to check against it.
pub trait Nondeterministic: Send + Sync {
    /// A state of the object; small and cheap to clone.
    type State: Clone + Ord + Hash + Debug + Send + Sync;

    /// The name users give on the command line.
    fn name(&self) -> &'static str;

    /// The states possible before the first operation.
    fn init(&self) -> Vec<Self::State>;

    /// All states in which `f(arg)`, returning `ret` in `state`, may leave the object; none if that
    /// cannot happen.
    fn steps(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Vec<Self::State>;

    /// As [`Model::unit`].
    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        let _ = (f, arg, ret);
        Unit::Fixed
    }

    /// As [`Model::data_flow`].
    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        let _ = (f, arg, ret);
        None
    }

    /// As [`Model::allowed_results`].
    fn allowed_results(&self, state: &Self::State, f: &str, arg: &Value) -> Option<Vec<Value>> {
        let _ = (state, f, arg);
        None
    }

    /// A state as text, for counterexamples.
    fn describe(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

/// The deterministic [`Model`] of a [`Nondeterministic`] one: its state is the set of states
/// possible (the power-set construction).
#[derive(Clone, Debug)]
pub struct AnyOf<N>(pub N);

impl<N: Nondeterministic> Model for AnyOf<N> {
    type State = BTreeSet<N::State>;

    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn init(&self) -> Self::State {
        self.0.init().into_iter().collect()
    }

    fn step(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Self::State> {
        let next: Self::State =
            state.iter().flat_map(|state| self.0.steps(state, f, arg, ret)).collect();
        (!next.is_empty()).then_some(next)
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        match (self.0.unit(f, arg, ret), ret) {
            // It excludes some of the possible states, so it may not take effect at any time.
            (Unit::Observer, Ret::Saw(ret)) => Unit::Of(ret),
            (Unit::Observer, Ret::Unknown) => Unit::Fixed,
            (unit, _) => unit,
        }
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        self.0.data_flow(f, arg, ret)
    }

    fn allowed_results(&self, state: &Self::State, f: &str, arg: &Value) -> Option<Vec<Value>> {
        let mut results = BTreeSet::new();
        for state in state {
            results.extend(self.0.allowed_results(state, f, arg)?);
        }
        Some(results.into_iter().collect())
    }

    fn describe(&self, state: &Self::State) -> String {
        let words: Vec<String> = state.iter().map(|state| self.0.describe(state)).collect();
        words.join(" or ")
    }
}
