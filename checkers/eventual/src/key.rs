//! [`KeyHistory`]: the operations of one key, grouped by kind.

use danso_checkers_common::brief::{brief, malformed};
use danso_checkers_common::index::Row;
use danso_checkers_common::known::Fit;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::{index_types, marks};
use danso_linearizable::models::lin_set::{LinSet, SetWord};
use danso_linearizable::models::{counter, register};
use danso_vocab::sort::SortByU32;
use danso_vocab::{Evidence, History, Limits, Op, OpId, Status, UnknownCause, Value};
use index_vec::IndexVec;

use super::elements::Elements;
use super::quiescence::Quiescence;
use super::replicas::Replicas;
use super::{Eventual, Object};

/// The kind of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpKind {
    Update,
    Read,
    /// The object has no such operation.
    Other,
}

pub(super) fn op_kind(object: Object, f: &str) -> OpKind {
    let updates = match object {
        _ if f == "read" => return OpKind::Read,
        Object::Register | Object::LastWriteRegister => matches!(f, "write" | "cas" | "delete"),
        Object::GCounter | Object::PnCounter => counter::added(f, &Value::Int(1)).is_some(),
        Object::GSet => f == "broadcast" || LinSet::word(f) == Some(SetWord::Add),
        Object::OrSet => matches!(LinSet::word(f), Some(SetWord::Add | SetWord::Remove)),
    };
    if updates { OpKind::Update } else { OpKind::Other }
}

/// How an operation fits `object`. An operation of another form ends the check with its own reason.
pub(super) fn fit(object: Object, op: Op<'_>) -> Fit {
    if op_kind(object, op.f()) != OpKind::Other {
        return Fit::Known;
    }
    match (object, LinSet::word(op.f())) {
        (Object::GSet | Object::OrSet, Some(SetWord::Contains)) => Fit::Irrelevant,
        (Object::GSet, Some(SetWord::Remove)) => {
            Fit::Malformed("a g-set only grows; --model or-set knows removals")
        }
        _ => Fit::other(op),
    }
}

/// Why `object` cannot have this operation, whatever its result is.
pub(super) fn rejection(object: Object, op: Op<'_>) -> Option<UnknownCause> {
    match op_kind(object, op.f()) {
        OpKind::Update => changes_object(object, op).err()?.rejection(),
        _ => fit(object, op).rejection(),
    }
}

/// The data shared by all keys.
pub(super) struct Context<'a> {
    /// The kind of each operation, by the id of its name.
    pub(super) kinds: Vec<OpKind>,
    pub(super) replicas: Replicas,
    /// No key is quiet before this.
    pub(super) closing: Quiescence,
    pub(super) limits: &'a Limits,
}

/// A successful read: the state of the replica as a comparable number, whose meaning depends on the
/// object, and the updates that the replica reported to have received.
#[derive(Clone, Copy)]
pub(super) struct Read<'h> {
    pub(super) op: Op<'h>,
    pub(super) state: i64,
    pub(super) seen: Option<u32>,
}

index_types! {
/// One of the updates of a key, by invocation.
pub(super) struct UpdateIdx;
}

/// One key: its updates of every outcome and its successful reads, both by invocation.
pub(super) struct KeyHistory<'h> {
    pub(super) history: &'h History,
    pub(super) replicas: &'h Replicas,
    pub(super) value: Option<Value>,
    pub(super) updates: IndexVec<UpdateIdx, Op<'h>>,
    pub(super) reads: Vec<Read<'h>>,
    pub(super) quiet: Quiescence,
    /// Reads that list an element twice.
    pub(super) doubled: Vec<OpId>,
}

/// The operations as pairs of key and row, sorted. Operations without a key have the greatest key.
pub(super) fn by_key(history: &History) -> Vec<(u32, Row)> {
    let key = |op: Op<'_>| op.key_id().unwrap_or(u32::MAX);
    let mut rows: Vec<(u32, Row)> = history.ops().map(|op| (key(op), op.into())).collect();
    rows.sort_unstable();
    rows
}

impl<'h> KeyHistory<'h> {
    /// Collects the operations in these rows; the error names an operation of another form.
    pub(super) fn new(
        eventual: &Eventual,
        history: &'h History,
        rows: &[(u32, Row)],
        context: &'h Context<'_>,
        elements: &mut Elements,
    ) -> Result<KeyHistory<'h>, CheckError> {
        let mut key = KeyHistory {
            history,
            replicas: &context.replicas,
            value: None,
            updates: IndexVec::new(),
            reads: Vec::new(),
            quiet: context.closing,
            doubled: Vec::new(),
        };
        for (nth, (_, row)) in rows.iter().enumerate() {
            poll_stop(nth, context.limits)?;
            let op = row.op(history);
            key.value = key.value.or_else(|| op.key().map(std::borrow::Cow::into_owned));
            match context.kinds[usize::from(op.f_id())] {
                OpKind::Update => {
                    if changes_object(eventual.object, op)? {
                        key.updates.push(op);
                    }
                }
                OpKind::Read => {
                    if let Some(id) = op.ret_id() {
                        let (state, seen) = key.state(eventual, op, id, elements)?;
                        key.reads.push(Read { op, state, seen });
                    }
                }
                OpKind::Other => {}
            }
        }
        key.updates.raw.sort_by_u32(|op| op.inv_rank());
        key.reads.sort_by_key(|read| read.op.inv_rank());
        key.quiet = key.quiet.after(&key.updates.raw);
        Ok(key)
    }

    /// The state that a read returned.
    fn state(
        &mut self,
        eventual: &Eventual,
        op: Op<'h>,
        id: u32,
        elements: &mut Elements,
    ) -> Result<(i64, Option<u32>), CheckError> {
        if let Some(known) = elements.answers.get(&id) {
            return Ok(*known);
        }
        let answer = self.history.value(id);
        let (value, seen) = match &*answer {
            Value::Map(map) if map.len() == 2 && map.contains_key("seen") => {
                let value = map.get("value").ok_or_else(|| malformed(op, "{value, seen}"))?;
                (value, map.get("seen"))
            }
            plain => (register::plain(plain), None),
        };
        let seen = seen.map(|seen| elements.seen.id(seen));
        Ok(match eventual.object {
            Object::Register | Object::LastWriteRegister if std::ptr::eq(value, &*answer) => {
                (i64::from(id), seen)
            }
            Object::Register | Object::LastWriteRegister => {
                (value_id(self.history, value, elements), seen)
            }
            Object::GCounter | Object::PnCounter => match value {
                Value::Nil => (eventual.initial_count(), seen),
                value => (value.int().ok_or_else(|| malformed(op, "a number"))?, seen),
            },
            Object::GSet | Object::OrSet => {
                let list = match value {
                    Value::Nil => &[],
                    value => value.list().ok_or_else(|| malformed(op, "a list"))?,
                };
                let (set, doubled) = elements.set(list);
                self.doubled.extend(doubled.then(|| op.id()));
                elements.answers.insert(id, (set, seen));
                (set, seen)
            }
        })
    }
}

/// Whether this operation, if it happened, changed the object; the error says what was expected.
fn changes_object(object: Object, op: Op<'_>) -> Result<bool, CheckError> {
    let wrong = |why: &str| match op.status() {
        Status::Fail => Ok(false),
        _ => Err(CheckError::Malformed(format!("cannot read `{}`: {why}", brief(op)))),
    };
    match object {
        Object::Register | Object::LastWriteRegister if op.f() == "cas" => {
            if register::swap(&op.arg()).is_none() {
                return wrong("expected [old new]");
            }
            Ok(!op.ret().is_some_and(|ret| register::refused(&ret)))
        }
        Object::Register | Object::LastWriteRegister => Ok(true),
        Object::GCounter | Object::PnCounter => match counter::added(op.f(), &op.arg()) {
            None => wrong("expected a number"),
            Some(n) if n < 0 && object == Object::GCounter => {
                wrong("a g-counter only grows; --model pn-counter also counts down")
            }
            Some(_) => Ok(true),
        },
        Object::GSet | Object::OrSet if op.arg().is_nil() => wrong("expected an element, not nil"),
        Object::GSet | Object::OrSet => Ok(true),
    }
}

/// The value that an update of a register writes.
pub(super) fn written(history: &History, op: Op<'_>, elements: &mut Elements) -> i64 {
    match (op.f(), register::swap(&op.arg())) {
        ("write", _) => i64::from(op.arg_id()),
        ("cas", Some((_, new))) => value_id(history, new, elements),
        _ => value_id(history, &Value::Nil, elements),
    }
}

/// A number for a value of a register: its id, or a number greater than all ids if it has none.
pub(super) fn value_id(history: &History, value: &Value, elements: &mut Elements) -> i64 {
    match history.value_id(value) {
        Some(id) => i64::from(id),
        None => (1 << 32) + i64::from(elements.id(value).raw()),
    }
}

/// Whether an update may have happened.
pub(super) fn may_have_happened(op: Op<'_>) -> bool {
    op.status() != Status::Fail
}

impl<'h> KeyHistory<'h> {
    /// The marks of an update whose effect the read `last` does not show.
    pub(super) fn marks(
        &self,
        update: Op<'h>,
        last: Op<'h>,
        shows: &dyn Fn(&Read<'_>) -> bool,
        labels: [&str; 2],
    ) -> Vec<Evidence> {
        marks::missing_effect(
            update,
            last,
            &mut self.reads.iter().map(|read| (read.op, shows(read))),
            labels,
        )
    }
}
