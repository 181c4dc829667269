//! First in, first out.

use danso_checkers_common::spec::Spec;
use danso_vocab::{AnyOf, DataFlow, Model, Nondeterministic, Ret, Unit, Value};

use super::words::{self, ContainerOp, container_model};
use crate::linearizable::{Linearizability, polynomial};

/// The checker `fifo-queue`.
pub const FIFO_QUEUE: Spec<dyn Linearizability> = Spec {
    name: "fifo-queue",
    about: "enqueue value, dequeue -> oldest or nil, peek -> oldest or nil",
    params: &[],
    make: |_| Ok(super::with(FifoQueue, polynomial::FifoQueue)),
};

/// The checker `drained-queue`.
pub const DRAINED_QUEUE: Spec<dyn Linearizability> = Spec {
    name: "drained-queue",
    about: "as fifo-queue, and drain -> list of the oldest",
    params: &[],
    make: |_| Ok(super::with(AnyOf(DrainedQueue), polynomial::Drains)),
};

/// A queue that is initially empty.
///
/// | operation | answer |
/// | --- | --- |
/// | `enqueue v` (`enq`) | anything but `false` |
/// | `dequeue` (`deq`) | the oldest element; `nil` or `empty` if there is none |
/// | `peek` (`front`) | the same, without removing it |
///
/// Elements are anything but `nil` and `empty`. For histories with `drain`, see [`DrainedQueue`].
#[derive(Clone, Copy, Debug, Default)]
pub struct FifoQueue;

impl FifoQueue {
    /// What an operation does.
    pub(crate) fn word(self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_queue(f)
    }

    /// The element that leaves next.
    fn foremost(self, state: &[Value]) -> Option<&Value> {
        state.first()
    }

    /// What a possible operation does to the elements.
    fn change(self, state: &mut Vec<Value>, word: ContainerOp, arg: &Value) {
        match word {
            ContainerOp::Insert => state.push(arg.clone()),
            ContainerOp::Remove => drop(state.drain(..state.len().min(1))),
            ContainerOp::Peek => {}
        }
    }
}

container_model!(FifoQueue, "fifo-queue");

/// A [`FifoQueue`] with one more operation, `drain`: it removes some of the oldest elements and
/// returns them as a list, oldest first. A drain of unknown result may have taken any number.
///
/// Here a drain is one atomic step. If the client really dequeues in a loop while others do too,
/// record the dequeues. Wrap it in [`AnyOf`] to get a model.
#[derive(Clone, Copy, Debug, Default)]
pub struct DrainedQueue;

impl Nondeterministic for DrainedQueue {
    type State = Vec<Value>;

    fn name(&self) -> &'static str {
        "drained-queue"
    }

    fn init(&self) -> Vec<Vec<Value>> {
        vec![Vec::new()]
    }

    fn steps(&self, state: &Vec<Value>, f: &str, arg: &Value, ret: Ret<'_>) -> Vec<Vec<Value>> {
        match (f, ret) {
            ("drain", _) if !arg.is_nil() => Vec::new(),
            ("drain", Ret::Unknown) => {
                (0..=state.len()).map(|taken| state[taken..].to_vec()).collect()
            }
            ("drain", Ret::Saw(ret)) => {
                let left = ret.list().and_then(|taken| state.strip_prefix(taken));
                left.map(<[Value]>::to_vec).into_iter().collect()
            }
            _ => FifoQueue.step(state, f, arg, ret).into_iter().collect(),
        }
    }

    fn unit<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        FifoQueue.unit(f, arg, ret)
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        match (f, ret) {
            ("drain", Ret::Saw(ret)) => Some(DataFlow::new(ret.list()?, [])),
            ("drain", Ret::Unknown) => Some(DataFlow::default()),
            _ => FifoQueue.data_flow(f, arg, ret),
        }
    }

    fn describe(&self, state: &Vec<Value>) -> String {
        words::listed(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_leave_in_order() {
        let step = |state: &Vec<Value>, f, arg: Value, ret: Value| {
            FifoQueue.step(state, f, &arg, Ret::Saw(&ret))
        };
        let one = step(&vec![], "enqueue", 1.into(), Value::Nil).unwrap();
        let two = step(&one, "enq", 2.into(), true.into()).unwrap();
        assert_eq!(two, [1.into(), 2.into()]);
        assert_eq!(step(&two, "dequeue", ().into(), 1.into()), Some(vec![2.into()]));
        assert_eq!(step(&two, "front", ().into(), 1.into()), Some(two.clone()));
        assert_eq!(step(&two, "dequeue", ().into(), 2.into()), None);
        assert_eq!(step(&two, "dequeue", ().into(), "empty".into()), None);
        assert_eq!(step(&vec![], "deq", ().into(), "empty".into()), Some(vec![]));
        assert_eq!(step(&vec![], "peek", ().into(), Value::Nil), Some(vec![]));
        assert_eq!(step(&vec![], "enqueue", 1.into(), false.into()), None);
        assert_eq!(step(&vec![], "enqueue", Value::Nil, Value::Nil), None);
    }

    #[test]
    fn unknown_results_are_possible_everywhere() {
        let unknown = |state: &Vec<Value>, f| FifoQueue.step(state, f, &Value::Nil, Ret::Unknown);
        assert_eq!(unknown(&vec![], "dequeue"), Some(vec![]));
        assert_eq!(unknown(&vec![1.into()], "dequeue"), Some(vec![]));
        assert_eq!(unknown(&vec![1.into()], "peek"), Some(vec![1.into()]));
        assert_eq!(unknown(&vec![], "pop"), None);
    }

    #[test]
    fn a_drain_takes_the_oldest() {
        let state: Vec<Value> = vec![1.into(), 2.into()];
        let drain = |ret: Ret<'_>| DrainedQueue.steps(&state, "drain", &Value::Nil, ret);
        let saw = |ret: Vec<i64>| drain(Ret::Saw(&ret.into()));
        assert_eq!(saw(vec![1]), [vec![Value::Int(2)]]);
        assert_eq!(saw(vec![]), std::slice::from_ref(&state));
        assert!(saw(vec![2]).is_empty());
        assert_eq!(drain(Ret::Unknown).len(), 3);
    }
}
