//! The operations of queues, stacks, priority queues and bags, and their results.

use danso_vocab::{Ret, Value};

/// An operation of a container of elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ContainerOp {
    /// Inserts the element.
    Insert,
    /// Removes an element and returns it.
    Remove,
    /// Returns the element that would be removed next.
    Peek,
}

impl ContainerOp {
    /// The operation with this name of a FIFO queue.
    pub(crate) fn parse_queue(f: &str) -> Option<ContainerOp> {
        match f {
            "enqueue" | "enq" => Some(ContainerOp::Insert),
            "dequeue" | "deq" => Some(ContainerOp::Remove),
            "peek" | "front" => Some(ContainerOp::Peek),
            _ => None,
        }
    }

    /// The operation with this name of a stack.
    pub(crate) fn parse_stack(f: &str) -> Option<ContainerOp> {
        match f {
            "push" => Some(ContainerOp::Insert),
            "pop" => Some(ContainerOp::Remove),
            "peek" | "top" => Some(ContainerOp::Peek),
            _ => None,
        }
    }

    /// The operation with this name of a bag.
    pub(crate) fn parse_bag(f: &str) -> Option<ContainerOp> {
        match f {
            "add" | "insert" | "put" | "enqueue" => Some(ContainerOp::Insert),
            "remove" | "take" | "poll" | "dequeue" => Some(ContainerOp::Remove),
            _ => None,
        }
    }

    /// The operation with this name of a priority queue, whose greatest element leaves first if
    /// `max` is set.
    pub(crate) fn parse_priority_queue(f: &str, max: bool) -> Option<ContainerOp> {
        match f {
            "insert" | "add" | "enqueue" | "push" => Some(ContainerOp::Insert),
            "poll" | "dequeue" | "pop" => Some(ContainerOp::Remove),
            "peek" => Some(ContainerOp::Peek),
            "delete-min" if !max => Some(ContainerOp::Remove),
            "delete-max" if max => Some(ContainerOp::Remove),
            "peek-min" if !max => Some(ContainerOp::Peek),
            "peek-max" if max => Some(ContainerOp::Peek),
            _ => None,
        }
    }
}

/// Whether a result means that the container is empty.
pub fn nothing(ret: &Value) -> bool {
    ret.is_nil() || ret.str() == Some("empty")
}

/// Whether an insertion may have this result: any except `false`, which means that it was refused.
pub(crate) fn inserted(ret: Ret<'_>) -> bool {
    ret != Ret::Saw(&Value::Bool(false))
}
