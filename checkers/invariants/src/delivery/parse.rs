//! The names of queue operations and the form of their results.

use std::borrow::Cow;

use danso_checkers_common::known::Fit;
use danso_checkers_common::limits::CheckError;
use danso_linearizable::models::words::nothing;
use danso_vocab::{History, Op, Status, Value};

/// An operation of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QueueOp {
    Enqueue,
    Dequeue,
    Ack,
    Drain,
    DeadLetters,
}

/// The operation called `f`, if the checker accounts for it. It ignores `nack`: rejecting a message
/// does not change the guarantees for it.
pub(super) fn queue_op(f: &str) -> Option<QueueOp> {
    match f {
        "enqueue" | "enq" => Some(QueueOp::Enqueue),
        "dequeue" | "deq" => Some(QueueOp::Dequeue),
        "ack" => Some(QueueOp::Ack),
        "drain" => Some(QueueOp::Drain),
        "dead-letters" => Some(QueueOp::DeadLetters),
        _ => None,
    }
}

/// How an operation fits a queue.
pub(super) fn fit(op: Op<'_>) -> Fit {
    match queue_op(op.f()) {
        Some(QueueOp::Enqueue) if nothing(&op.arg()) => {
            Fit::Malformed("expected a message; nil and `empty` stand for none")
        }
        Some(QueueOp::Drain | QueueOp::DeadLetters)
            if op.ret().is_some_and(|ret| !is_lists(&ret)) =>
        {
            Fit::Malformed("expected a list of messages, or a map with the list `values`")
        }
        Some(_) => Fit::Known,
        None if matches!(op.f(), "nack" | "peek") => Fit::Irrelevant,
        None => Fit::other(op),
    }
}

fn is_lists(ret: &Value) -> bool {
    ret.is_nil() || ret.list().is_some() || ret.get("values").is_some_and(|v| v.list().is_some())
}

/// The outcome of an enqueue: one that returned `false` was refused.
pub(super) fn outcome(op: Op<'_>) -> Status {
    let refused = op.ret().is_some_and(|ret| *ret == Value::Bool(false));
    if refused { Status::Fail } else { op.status() }
}

/// Whether an acknowledgement was sent without a confirmation that it arrived.
pub(super) fn only_sent(op: Op<'_>) -> bool {
    op.ret().is_some_and(|ret| ret.str() == Some("sent"))
}

/// A value for comparisons that is not copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ValueRef<'h> {
    Int(i64),
    Other(&'h Value),
}

impl<'h> ValueRef<'h> {
    /// The value itself.
    pub(super) fn value(self) -> Value {
        match self {
            ValueRef::Int(int) => Value::Int(int),
            ValueRef::Other(value) => value.clone(),
        }
    }

    pub(super) fn new(value: &'h Value) -> ValueRef<'h> {
        value.int().map_or(ValueRef::Other(value), ValueRef::Int)
    }
}

/// A reference to an operation's argument or result.
pub(super) fn value_ref(value: Cow<'_, Value>) -> ValueRef<'_> {
    match value {
        Cow::Borrowed(value) => ValueRef::new(value),
        Cow::Owned(Value::Int(int)) => ValueRef::Int(int),
        // A history stores every other value.
        Cow::Owned(other) => unreachable!("{other} is not lent by its history"),
    }
}

/// A delivered message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Item<'h> {
    pub(super) value: ValueRef<'h>,
    /// Its offset in its partition, if known.
    pub(super) offset: Option<i64>,
    /// The number of this delivery, from 1, if known.
    pub(super) attempt: Option<i64>,
    /// The identifier that an acknowledgement uses.
    pub(super) delivery: Option<ValueRef<'h>>,
}

impl<'h> Item<'h> {
    fn bare(value: ValueRef<'h>) -> Item<'h> {
        Item { value, offset: None, attempt: None, delivery: None }
    }

    /// Parses an element of a list, or the result of a dequeue: a map with `value` and the broker's
    /// other fields, or a bare value.
    fn new(value: &'h Value) -> Item<'h> {
        let rich = value.get("delivery").is_some() || value.get("offset").is_some();
        let Some(inner) = value.get("value").filter(|_| rich) else {
            return Item::bare(ValueRef::new(value));
        };
        let int = |name| value.get(name).and_then(Value::int);
        Item {
            value: ValueRef::new(inner),
            offset: int("offset"),
            attempt: int("attempt"),
            delivery: value.get("delivery").map(ValueRef::new),
        }
    }
}

/// The message that an `ok` dequeue took; `None` if the queue was empty.
pub(super) fn taken<'h>(op: Op<'h>) -> Option<Item<'h>> {
    match op.ret()? {
        Cow::Borrowed(ret) if nothing(ret) => None,
        Cow::Borrowed(ret) => Some(Item::new(ret)),
        owned => Some(Item::bare(value_ref(owned))),
    }
}

/// The lists of an `ok` drain, or of dead letters: the messages taken and the messages left.
///
/// # Errors
/// If the result is neither a list nor a map with the list `values`.
pub(super) fn lists<'h>(op: Op<'h>) -> Result<[Vec<Item<'h>>; 2], CheckError> {
    let list = |value: Option<&'h Value>| value.and_then(Value::list);
    let items = |list: &'h [Value]| list.iter().map(Item::new).collect::<Vec<_>>();
    if let Some(Cow::Borrowed(ret)) = op.ret() {
        if let Some(all) = ret.list() {
            return Ok([items(all), Vec::new()]);
        }
        if let Some(values) = list(ret.get("values")) {
            return Ok([items(values), items(list(ret.get("left")).unwrap_or_default())]);
        }
        if ret.is_nil() {
            return Ok([Vec::new(), Vec::new()]);
        }
    }
    Err(CheckError::Input(format!(
        "{} `{}` answers neither a list nor a map with the list `values`",
        op.id(),
        op.f()
    )))
}

/// Whether a history has an `ack`, or a delivery with an id for one.
pub(super) fn can_acknowledge(history: &History) -> bool {
    history.ops().any(|op| match queue_op(op.f()) {
        Some(QueueOp::Ack) => true,
        Some(QueueOp::Dequeue) => taken(op).is_some_and(|item| item.delivery.is_some()),
        _ => false,
    })
}
