//! Histories in the notation of another checker of the same object.

use danso_checkers_common::known::is_blank;
use danso_linearizable::models::kv::keyed;
use danso_vocab::{History, Op, Value, Wording};

use super::execution::read_value;
use super::object::ObjectKind;

/// The history with each operation rewritten; `None` if nothing changes.
fn reworded(history: &History, rewrite: impl Fn(Op<'_>) -> Wording) -> Option<History> {
    let differs = |op| rewrite(op) != Wording::default();
    history.ops().any(differs).then(|| history.reworded(rewrite))
}

/// For models that expect the plain results of a single replica: the results of updates do not
/// count, and a counter that was never incremented may return nothing.
pub(super) fn for_model(history: &History, object: ObjectKind, initial: &Value) -> Option<History> {
    let is_counter = matches!(object, ObjectKind::Counter | ObjectKind::GrowingCounter);
    reworded(history, |op| {
        let f = (op.f() == "broadcast").then_some("add");
        let ret = op.ret().and_then(|ret| {
            let new = match op.f() {
                "read" if is_counter && read_value(&ret).is_nil() => initial.clone(),
                "read" => read_value(&ret).clone(),
                "contains" | "member" | "cas" => return None,
                _ => Value::Nil,
            };
            (new != *ret).then_some(new)
        });
        Wording { f, ret, ..Wording::default() }
    })
}

/// The operations of all keys of a store as those of single keys.
pub(super) fn by_key(history: &History) -> History {
    history.reworded(|op| {
        let arg = op.arg();
        let Some((key, rest)) = keyed(op.f(), &arg) else { return Wording::default() };
        let ret = op.ret().and_then(|ret| match ret.pair() {
            Some((of, value)) if of == key && arg.pair().is_some() => Some(value.clone()),
            _ => None,
        });
        let key = match op.key() {
            Some(outer) => Value::List(vec![outer.into_owned(), key.clone()]),
            None => key.clone(),
        };
        let ret = ret.filter(|_| matches!(op.f(), "get" | "read"));
        Wording { f: None, key: Some(key), arg: Some(rest), ret }
    })
}

/// The operations of a key as those of a register.
pub(super) fn as_register(history: &History, deleted: &Value) -> Option<History> {
    reworded(history, |op| match op.f() {
        "get" => Wording { f: Some("read"), ..Wording::default() },
        "put" => Wording { f: Some("write"), ..Wording::default() },
        "delete" if !deleted.is_nil() => {
            Wording { f: Some("write"), arg: Some(deleted.clone()), ..Wording::default() }
        }
        _ => Wording::default(),
    })
}

/// The operations of a log as those of a set.
pub(super) fn as_set(history: &History) -> Option<History> {
    reworded(history, |op| {
        let f = match op.f() {
            "append" => Some("add"),
            "read" if !is_blank(&op.arg()) => Some("contains"),
            _ => None,
        };
        Wording { f, ..Wording::default() }
    })
}

/// The operations of any queue as those of a total queue. A drain may leave elements, and so counts as
/// deliveries only.
pub(super) fn as_queue(history: &History) -> Option<History> {
    reworded(history, |op| {
        let f = match op.f() {
            "insert" | "add" | "push" | "put" => Some("enqueue"),
            "remove" | "take" | "poll" | "pop" | "delete-min" | "delete-max" => Some("dequeue"),
            "front" | "top" | "peek-min" | "peek-max" => Some("peek"),
            "drain" => Some("dead-letters"),
            _ => None,
        };
        Wording { f, ..Wording::default() }
    })
}
