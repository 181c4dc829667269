//! A queue whose element with the highest priority leaves first.

use danso_checkers_common::spec::{Made, Spec};
use danso_vocab::{DataFlow, Ret, Unit, Value};

use super::with;
use super::words::{self, ContainerOp, container_model};
use crate::linearizable::{Linearizability, polynomial};

/// The checker `priority-queue`.
pub const PRIORITY_QUEUE: Spec<dyn Linearizability> = Spec {
    name: "priority-queue",
    about: "insert value, poll -> least or nil, peek -> least or nil",
    params: &[],
    make: |_| checker(PriorityQueue::min()),
};

/// The checker `max-priority-queue`.
pub const MAX_PRIORITY_QUEUE: Spec<dyn Linearizability> = Spec {
    name: "max-priority-queue",
    about: "as priority-queue, the greatest first",
    params: &[],
    make: |_| checker(PriorityQueue::max()),
};

fn checker(queue: PriorityQueue) -> Made<dyn Linearizability> {
    Ok(with(queue, polynomial::PriorityQueue::new(queue.max)))
}

/// A priority queue that is initially empty. Elements are their own priority: numbers as numbers,
/// text as text, lists by their first element, then the next (so `[priority payload]` works if no
/// two elements have the same priority).
///
/// | operation | answer |
/// | --- | --- |
/// | `insert v` (`add`, `enqueue`, `push`) | anything but `false` |
/// | `poll` (`dequeue`, `pop`, `delete-min` or `delete-max`) | the first element; `nil` or `empty` if there is none |
/// | `peek` (`peek-min` or `peek-max`) | the same, without removing it |
///
/// Elements are anything but `nil` and `empty`.
#[derive(Clone, Copy, Debug)]
pub struct PriorityQueue {
    max: bool,
}

impl Default for PriorityQueue {
    fn default() -> Self {
        PriorityQueue::min()
    }
}

impl PriorityQueue {
    /// The least element leaves first.
    pub fn min() -> Self {
        PriorityQueue { max: false }
    }

    /// The greatest element leaves first.
    pub fn max() -> Self {
        PriorityQueue { max: true }
    }

    /// What an operation does.
    pub(crate) fn word(self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_priority_queue(f, self.max)
    }

    /// The element that leaves next.
    fn foremost(self, state: &[Value]) -> Option<&Value> {
        if self.max { state.last() } else { state.first() }
    }

    /// What a possible operation does to the elements.
    fn change(self, state: &mut Vec<Value>, word: ContainerOp, arg: &Value) {
        match word {
            ContainerOp::Insert => state.insert(state.partition_point(|v| v < arg), arg.clone()),
            ContainerOp::Remove => {
                let end = if self.max { state.len() } else { state.len().min(1) };
                drop(state.drain(end.saturating_sub(1)..end));
            }
            ContainerOp::Peek => {}
        }
    }
}

container_model!(PriorityQueue, "priority-queue");

#[cfg(test)]
mod tests {
    use danso_vocab::Model;

    use super::*;

    #[test]
    fn the_foremost_leaves_first() {
        let (min, max) = (PriorityQueue::min(), PriorityQueue::max());
        let state: Vec<Value> = vec![2.into(), 5.into()];
        let saw = |model: PriorityQueue, f, ret: Value| {
            model.step(&state, f, &Value::Nil, Ret::Saw(&ret))
        };
        let insert = min.step(&state, "insert", &3.into(), Ret::Unknown);
        assert_eq!(insert, Some(vec![2.into(), 3.into(), 5.into()]));
        assert_eq!(saw(min, "poll", 2.into()), Some(vec![5.into()]));
        assert_eq!(saw(min, "delete-min", 5.into()), None);
        assert_eq!(saw(min, "delete-max", 5.into()), None);
        assert_eq!(saw(max, "delete-max", 5.into()), Some(vec![2.into()]));
        assert_eq!(saw(max, "peek-max", 5.into()), Some(state.clone()));
        assert_eq!(saw(min, "poll", Value::Nil), None);
        assert_eq!(min.step(&state, "poll", &Value::Nil, Ret::Unknown), Some(vec![5.into()]));
        assert_eq!(max.step(&vec![], "pop", &Value::Nil, Ret::Unknown), Some(vec![]));
    }
}
