//! A number that is incremented and decremented.

use danso_checkers_common::spec::{INITIAL_NUMBER, Spec};
use danso_vocab::{DataFlow, Model, Ret, Value};

use super::with;
pub use crate::alphabet::numbers::added;
use crate::linearizable::Linearizability;
use crate::linearizable::polynomial::Counting;

/// The checker `counter`.
pub const COUNTER: Spec<dyn Linearizability> = Spec {
    name: "counter",
    about: "read -> number, add n, inc [n], dec [n]",
    params: &[INITIAL_NUMBER],
    make: |params| Ok(counter(params.int("initial", i64::MIN..=i64::MAX)?)),
};

/// A checker of counters with the value `initial` before the first operation.
pub fn counter(initial: i64) -> Box<dyn Linearizability> {
    with(Counter::new(initial), Counting::new(initial))
}

/// A counter: `add n`, `inc` or `increment` (by one, or by `n`), `dec` or `decrement` likewise, and
/// `read`, which returns the number, or nil for the initial one. The results of the other operations are ignored: where an
/// increment returns the number before it, the object is a
/// [`FetchAndIncrement`](super::FetchAndIncrement).
#[derive(Clone, Debug, Default)]
pub struct Counter {
    initial: i64,
}

impl Counter {
    /// A counter with the value `initial` before the first operation.
    pub fn new(initial: i64) -> Self {
        Counter { initial }
    }
}

impl Model for Counter {
    type State = i64;

    fn name(&self) -> &'static str {
        "counter"
    }

    fn init(&self) -> i64 {
        self.initial
    }

    fn step(&self, state: &i64, f: &str, arg: &Value, ret: Ret<'_>) -> Option<i64> {
        match (f, ret) {
            ("read", Ret::Saw(Value::Nil)) => (*state == self.initial).then_some(*state),
            ("read", Ret::Saw(value)) => (value.int() == Some(*state)).then_some(*state),
            ("read", Ret::Unknown) => Some(*state),
            _ => Some(state.wrapping_add(added(f, arg)?)),
        }
    }

    fn is_read(&self, f: &str) -> bool {
        f == "read"
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        match (f, ret) {
            // Numbers are sums of additions; any other value must have another origin.
            ("read", Ret::Saw(ret)) if ret.int().is_none() && !ret.is_nil() => {
                Some(DataFlow::new([ret], []))
            }
            ("read", _) => Some(DataFlow::default()),
            _ => added(f, arg).map(|_| DataFlow::default()),
        }
    }

    fn describe(&self, state: &i64) -> String {
        state.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts() {
        let model = Counter::new(5);
        let step = |f, arg: &Value| model.step(&5, f, arg, Ret::Unknown);
        assert_eq!(model.init(), 5);
        for (f, by, to) in [("add", 3, 8), ("inc", 3, 8), ("decrement", 3, 2), ("add", -3, 2)] {
            assert_eq!(step(f, &by.into()), Some(to), "{f} {by}");
        }
        for (f, to) in [("inc", Some(6)), ("increment", Some(6)), ("dec", Some(4)), ("add", None)] {
            assert_eq!(step(f, &Value::Nil), to, "{f}");
        }
        let read = |ret: &Value| model.step(&5, "read", &Value::Nil, Ret::Saw(ret));
        assert_eq!((read(&5.into()), read(&4.into()), read(&Value::Nil)), (Some(5), None, Some(5)));
        assert_eq!(model.step(&6, "read", &Value::Nil, Ret::Saw(&Value::Nil)), None);
        assert_eq!(step("enqueue", &1.into()), None);
        assert_eq!(step("dec", &i64::MIN.into()), None);
    }
}
