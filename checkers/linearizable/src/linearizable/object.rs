//! [`Object`]: the operations of one object, as the search needs them.
//!
//! A history splits by key, because linearizability is local (Herlihy and Wing 1990): a history
//! is linearizable exactly if its restriction to each object is.

pub(super) mod erased;
pub(super) mod events;
pub(super) mod parts;
pub(super) mod stepper;

use std::borrow::Cow;
use std::collections::hash_map::Entry;
use std::sync::OnceLock;

use danso_checkers_common::index::Row;
use danso_checkers_common::index_types;
use danso_checkers_common::numbering::Values;
use danso_vocab::{History, Model, Op, Parts, RegisterAccess, Ret, Status, Unit, Value};
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use erased::ErasedModel;

index_types! {
    /// A position in [`Object::classes`].
    pub(crate) struct ClassIdx;
    /// A value of one register. Values are numbered in order of appearance.
    pub(crate) struct ValueIdx;
}

/// Stamps are twice the event rank, so that a deadline fits between two events.
pub(super) const NEVER: u64 = u64::MAX;

/// An operation that may be or must be linearized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Item {
    /// Its row in the history.
    pub(super) row: Row,
    /// Its class in [`Object::classes`].
    pub(super) class: ClassIdx,
    /// The stamp of its invocation.
    pub(super) inv: u64,
    /// The stamp by which it must have been linearized; [`NEVER`] if it need not be at all.
    pub(super) res: u64,
}

impl Item {
    /// Whether every linearization contains it.
    pub(super) fn is_required(&self) -> bool {
        self.res != NEVER
    }
}

/// An access to a register, with numbered values.
pub(super) type Access = RegisterAccess<ValueIdx>;

/// All operations with the same `f`, argument and result: the model cannot tell them apart.
#[derive(Clone, Debug)]
pub(super) struct OpClass<'h> {
    pub(super) f: &'h str,
    pub(super) arg: Value,
    /// The result; `None` if it is unknown.
    pub(super) ret: Option<Value>,
    /// It changes no state in which it is possible.
    pub(super) observer: bool,
    /// Its access to a register; `None` if the object is not a register.
    pub(super) access: Option<Access>,
}

impl OpClass<'_> {
    /// The result in the form a model takes.
    pub(super) fn ret(&self) -> Ret<'_> {
        self.ret.as_ref().map_or(Ret::Unknown, Ret::Saw)
    }
}

/// The operations of one object.
pub(super) struct Object<'h> {
    pub(super) history: &'h History,
    pub(super) key: Option<Value>,
    pub(super) classes: IndexVec<ClassIdx, OpClass<'h>>,
    /// The values the classes touch.
    pub(super) values: Values,
    /// By invocation.
    pub(super) items: Vec<Item>,
    /// See [`Object::events`].
    pub(super) events: OnceLock<Vec<u32>>,
    /// Every class has an `access`, to the same part.
    pub(super) register: bool,
    /// The value before the first operation, if any class touches it.
    pub(super) initial: Option<ValueIdx>,
    /// Other independent parts of the object are decided separately, so a state covers only this
    /// part.
    pub(super) partial: bool,
}

impl<'h> Object<'h> {
    /// The object whose operations are in these rows. Failed operations and reads with unknown
    /// results constrain nothing and are left out.
    ///
    /// # Errors
    /// An operation the model does not know at all. Reporting the history as invalid because of it
    /// would blame the database for a wrong choice of model.
    pub(super) fn new(
        history: &'h History,
        rows: &[Row],
        model: &ErasedModel,
    ) -> Result<Object<'h>, Op<'h>> {
        let mut object = Object {
            history,
            key: rows.first().and_then(|row| row.op(history).key()?.into_owned().into()),
            classes: IndexVec::new(),
            values: Values::default(),
            items: Vec::with_capacity(rows.len()),
            events: OnceLock::new(),
            register: true,
            initial: None,
            partial: false,
        };
        let by_process = model.by_process();
        let mut known = FxHashMap::default();

        for op in history.ops_in(rows) {
            if op.status() == Status::Fail || op.status() == Status::Info && model.is_read(op.f()) {
                continue;
            }
            let class = *match known.entry(signature(op, by_process)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let arg = argument(op, model);
                    if !model.knows(op.f(), &arg) {
                        return Err(op);
                    }
                    let class = classify(op, arg, model, &mut object.values);
                    new.insert(object.classes.push(class))
                }
            };
            // An observer without a known result constrains nothing.
            if op.is_ok() || !object.classes[class].observer {
                object.items.push(item(op, class));
            }
        }

        object.initial = object.classes.iter().find_map(|class| initial(class, model));
        object.register = object.classes.iter().all(|class| class.access.is_some())
            && is_one_part(object.classes.iter().map(|it| model.parts(it.f, &it.arg, it.ret())));
        Ok(object)
    }

    /// The operation of an item.
    pub(super) fn op(&self, item: &Item) -> Op<'h> {
        item.row.op(self.history)
    }

    /// The value with this number.
    pub(super) fn value(&self, value: ValueIdx) -> &Value {
        self.values.get(value.raw())
    }

    /// The class of an item.
    pub(super) fn class(&self, item: &Item) -> &OpClass<'h> {
        &self.classes[item.class]
    }

    /// An item's access to the register.
    pub(super) fn access(&self, item: &Item) -> Option<Access> {
        self.class(item).access
    }

    /// The value that an item needs to find in the register.
    pub(super) fn needs(&self, item: &Item) -> Option<ValueIdx> {
        self.access(item)?.needs()
    }

    /// The value that an item leaves there.
    pub(super) fn leaves(&self, item: &Item) -> Option<ValueIdx> {
        self.access(item)?.leaves()
    }
}

/// Everything that a model sees of an operation, as one number because that is hashed fastest.
#[inline(always)]
fn signature(op: Op<'_>, by_process: bool) -> u128 {
    let process = if by_process { op.process().0 } else { 0 };
    let kind = u32::from(op.f_id()) << 8 | op.status() as u32;
    let parts = [kind, process, op.arg_id(), op.ret_id().unwrap_or(0)];
    parts.into_iter().fold(0, |all, part| all << 32 | u128::from(part))
}

fn item(op: Op<'_>, class: ClassIdx) -> Item {
    let stamp = |rank: u32| if rank == History::NEVER { NEVER } else { u64::from(rank) * 2 };
    Item { row: Row::from(op), class, inv: stamp(op.inv_rank()), res: stamp(op.res_rank()) }
}

/// Whether all operations access the same part of the object, if it has parts.
fn is_one_part<'p>(mut parts: impl Iterator<Item = Parts<'p>>) -> bool {
    let first = parts.next();
    parts.all(|part| Some(&part) == first.as_ref())
}

/// The initial value, if `class` reveals it.
fn initial(class: &OpClass<'_>, model: &ErasedModel) -> Option<ValueIdx> {
    let access = class.access?;
    let changes = model.changes_init(class.f, &class.arg, class.ret())?;
    match access {
        Access::Reads(value) if class.ret.is_some() => Some(value),
        // In any other state it is impossible or, with an unknown result, changes nothing.
        Access::Swaps { old, .. } if changes => Some(old),
        _ => None,
    }
}

/// The argument in the form the model takes.
pub(super) fn argument<M: Model + ?Sized>(op: Op<'_>, model: &M) -> Value {
    let arg = op.arg().into_owned();
    if model.by_process() {
        Value::List(vec![Value::Int(i64::from(op.process().0)), arg])
    } else {
        arg
    }
}

fn classify<'h>(op: Op<'h>, arg: Value, model: &ErasedModel, ids: &mut Values) -> OpClass<'h> {
    let ret = op.ret().map(Cow::into_owned);
    let saw = ret.as_ref().map_or(Ret::Unknown, Ret::Saw);
    let mut number = |value| ValueIdx::from_raw(ids.id(value));
    let access = model.access(op.f(), &arg, saw).map(|it| it.numbered(&mut number));
    let seen = matches!(access, Some(Access::Reads(_) | Access::Misses(_)));
    let observer = seen || model.is_read(op.f()) || model.unit(op.f(), &arg, saw) == Unit::Observer;
    OpClass { f: op.f(), arg, ret, observer, access }
}
