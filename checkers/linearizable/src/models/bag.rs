//! Elements without an order.

use danso_checkers_common::spec::Spec;
use danso_vocab::{AnyOf, DataFlow, Model, Nondeterministic, Ret, Unit, Value};

use super::words::{ContainerOp, data_flow, inserted, listed, nothing, unit};
use crate::linearizable::{Linearizability, polynomial};

/// The checker `bag`.
pub const BAG: Spec<dyn Linearizability> = Spec {
    name: "bag",
    about: "add value, remove -> any or nil",
    params: &[],
    make: |_| Ok(super::with(DeferredBag, polynomial::Bag)),
};

/// A bag (multiset, pool) that is empty at first.
///
/// | operation | answer |
/// | --- | --- |
/// | `add v` (`insert`, `put`, `enqueue`) | anything but `false` |
/// | `remove` (`take`, `poll`, `dequeue`) | any element, removed; `nil` or `empty` if there is none |
///
/// Elements are anything but `nil` and `empty`. Wrap it in [`AnyOf`] to get a
/// model: a removal of unknown result may have taken any element.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bag;

impl Bag {
    /// What an operation does.
    pub(crate) fn word(f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_bag(f)
    }
}

impl Nondeterministic for Bag {
    /// In ascending order.
    type State = Vec<Value>;

    fn name(&self) -> &'static str {
        "bag"
    }

    fn init(&self) -> Vec<Vec<Value>> {
        vec![Vec::new()]
    }

    fn steps(&self, state: &Vec<Value>, f: &str, arg: &Value, ret: Ret<'_>) -> Vec<Vec<Value>> {
        let without = |at: usize| [&state[..at], &state[at + 1..]].concat();
        match (Bag::word(f), ret) {
            (Some(ContainerOp::Insert), ret) if inserted(ret) && !nothing(arg) => {
                let (less, more) = state.split_at(state.partition_point(|v| v < arg));
                vec![[less, std::slice::from_ref(arg), more].concat()]
            }
            (Some(ContainerOp::Remove), Ret::Unknown) if arg.is_nil() && state.is_empty() => {
                vec![Vec::new()]
            }
            (Some(ContainerOp::Remove), Ret::Unknown) if arg.is_nil() => {
                (0..state.len()).map(without).collect()
            }
            (Some(ContainerOp::Remove), Ret::Saw(ret)) if arg.is_nil() && nothing(ret) => {
                if state.is_empty() { vec![Vec::new()] } else { Vec::new() }
            }
            (Some(ContainerOp::Remove), Ret::Saw(ret)) if arg.is_nil() => {
                state.binary_search(ret).map(without).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        unit(Bag::word(f), arg, ret)
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        data_flow(Bag::word(f), arg, ret)
    }

    fn describe(&self, state: &Vec<Value>) -> String {
        listed(state)
    }
}

/// Accepts the same as `AnyOf(Bag)`, whose state lists all that removals of unknown result can have
/// left: exponentially many bags.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeferredBag;

impl Model for DeferredBag {
    /// The elements, and nil for each removal that took one of those before it. Between two such
    /// removals they ascend. Every prefix has more elements than removals, so each element can be left.
    type State = Vec<Value>;

    fn name(&self) -> &'static str {
        Bag.name()
    }

    fn init(&self) -> Vec<Value> {
        Vec::new()
    }

    fn step(&self, state: &Vec<Value>, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<Value>> {
        let mut next = state.clone();
        self.step_in_place(&mut next, f, arg, ret).then_some(next)
    }

    fn step_in_place(&self, state: &mut Vec<Value>, f: &str, arg: &Value, ret: Ret<'_>) -> bool {
        match (Bag::word(f), ret) {
            (Some(ContainerOp::Insert), ret) if inserted(ret) && !nothing(arg) => {
                let before = state.iter().rposition(|other| other.is_nil() || other < arg);
                state.insert(before.map_or(0, |at| at + 1), arg.clone());
                return true;
            }
            (word, _) if word != Some(ContainerOp::Remove) || !arg.is_nil() => return false,
            (_, Ret::Unknown) if state.is_empty() => {}
            (_, Ret::Unknown) => state.push(Value::Nil),
            (_, Ret::Saw(ret)) if nothing(ret) => return state.is_empty(),
            // Earlier copies are of use to more removals.
            (_, Ret::Saw(ret)) => match state.iter().rposition(|element| element == ret) {
                Some(at) => drop(state.remove(at)),
                None => return false,
            },
        }
        let removals = state.iter().enumerate().filter(|(_, element)| element.is_nil());
        let balanced = (1..).zip(removals).filter(|(count, (at, _))| at + 1 == 2 * count);
        state.drain(..balanced.last().map_or(0, |(count, _)| 2 * count));
        true
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        AnyOf(Bag).unit(f, arg, ret)
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        Bag.data_flow(f, arg, ret)
    }

    fn describe(&self, state: &Vec<Value>) -> String {
        let runs = state.chunk_by(|a, b| a.is_nil() == b.is_nil());
        let mut runs = runs.map(|run| (run[0].is_nil(), run));
        let first = listed(runs.next().map_or(&[], |(_, run)| run));
        runs.fold(first, |text, (removes, run)| match removes {
            true => format!("{text} minus any {}", run.len()),
            false => format!("{text} plus {}", listed(run)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deferred_removals_allow_the_same_results() {
        let mut rng = danso_vocab::Rng::new(1);
        for _ in 0..3_000 {
            let (mut all, mut deferred) = (AnyOf(Bag).init(), DeferredBag.init());
            for _ in 0..30 {
                let value = Value::Int(rng.below(4) as i64);
                let (f, arg, ret) = match rng.below(8) {
                    0..3 => ("add", &value, Ret::Unknown),
                    3 => ("remove", &Value::Nil, Ret::Unknown),
                    4 => ("remove", &Value::Nil, Ret::Saw(&Value::Nil)),
                    _ => ("remove", &Value::Nil, Ret::Saw(&value)),
                };
                let wanted = AnyOf(Bag).step_in_place(&mut all, f, arg, ret);
                let found = DeferredBag.step_in_place(&mut deferred, f, arg, ret);
                assert_eq!(found, wanted, "{f} {ret:?} {all:?} {deferred:?}");
            }
        }
    }

    #[test]
    fn any_element_may_leave() {
        let state: Vec<Value> = vec![1.into(), 1.into(), 2.into()];
        let saw = |ret: Value| Bag.steps(&state, "remove", &Value::Nil, Ret::Saw(&ret));
        assert_eq!(saw(1.into()), [vec![Value::Int(1), Value::Int(2)]]);
        assert_eq!(saw(2.into()), [vec![Value::Int(1), Value::Int(1)]]);
        assert!(saw(3.into()).is_empty());
        assert!(saw(Value::Nil).is_empty());
        assert_eq!(Bag.steps(&state, "remove", &Value::Nil, Ret::Unknown).len(), 3);
        assert_eq!(Bag.steps(&vec![], "take", &Value::Nil, Ret::Saw(&Value::Nil)), [vec![]]);
        let add = Bag.steps(&vec![2.into()], "add", &1.into(), Ret::Unknown);
        assert_eq!(add, [vec![Value::Int(1), Value::Int(2)]]);
    }
}
