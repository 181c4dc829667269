//! A number that is read and incremented atomically.

use danso_checkers_common::spec::{INITIAL_NUMBER, Spec};
use danso_vocab::{DataFlow, Model, Ret, Value};

use super::with;
use crate::alphabet::numbers::fetches;
use crate::linearizable::Linearizability;
use crate::linearizable::polynomial::Tickets;

/// The checker `fetch-and-increment`.
pub const FETCH_AND_INCREMENT: Spec<dyn Linearizability> = Spec {
    name: "fetch-and-increment",
    about: "fetch-and-increment (fai, inc, next, generate) -> the number before",
    params: &[INITIAL_NUMBER],
    make: |params| {
        let initial = params.int("initial", i64::MIN..=i64::MAX)?;
        Ok(with(FetchAndIncrement::new(initial), Tickets::new(initial)))
    },
};

/// A ticket counter: `fetch-and-increment` (also `fai`, `inc`, `next`, `generate`) returns the
/// number and increments it by one. Some systems return the new number: their initial value is one
/// higher.
#[derive(Clone, Debug, Default)]
pub struct FetchAndIncrement {
    initial: i64,
}

impl FetchAndIncrement {
    /// A ticket counter whose first result is `initial`.
    pub fn new(initial: i64) -> Self {
        FetchAndIncrement { initial }
    }
}

impl Model for FetchAndIncrement {
    type State = i64;

    fn name(&self) -> &'static str {
        "fetch-and-increment"
    }

    fn init(&self) -> i64 {
        self.initial
    }

    fn step(&self, state: &i64, f: &str, arg: &Value, ret: Ret<'_>) -> Option<i64> {
        let known = fetches(f) && arg.is_nil();
        let right = match ret {
            Ret::Saw(ret) => ret.int() == Some(*state),
            Ret::Unknown => true,
        };
        (known && right).then(|| state.wrapping_add(1))
    }

    fn data_flow<'a>(&self, f: &str, _: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        match ret {
            _ if !fetches(f) => None,
            Ret::Saw(ret) if ret.int().is_none() => Some(DataFlow::new([ret], [])),
            _ => Some(DataFlow::default()),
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
    fn answers_the_old_number() {
        let (model, nil) = (FetchAndIncrement::new(3), Value::Nil);
        for f in ["fetch-and-increment", "fai", "inc", "next", "generate"] {
            assert_eq!(model.step(&3, f, &nil, Ret::Saw(&3.into())), Some(4));
            assert_eq!(model.step(&3, f, &nil, Ret::Saw(&4.into())), None);
            assert_eq!(model.step(&3, f, &nil, Ret::Unknown), Some(4));
            assert_eq!(model.step(&3, f, &2.into(), Ret::Unknown), None);
        }
        assert_eq!(model.step(&3, "read", &nil, Ret::Unknown), None);
    }
}
