//! Refuting without search: an operation that read a value which no operation had written.
//!
//! [`Model::data_flow`] returns the values that an operation can only have read if another
//! operation wrote them before. If all operations that write such a value failed, or began after
//! the operation had completed, no order explains it, whatever else is in the history. One pass
//! over the operations finds the first such operation, in time linear in the values they read and
//! write.

use danso_vocab::Value;
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::object::erased::ErasedModel;
use super::object::{ClassIdx, Item, Object};

/// An operation that read a value which no operation had written.
pub(super) struct Unwritten {
    /// The operation.
    pub(super) item: Item,
    /// The value.
    pub(super) value: Value,
    /// The first operation that writes it, if there is one: it began after the other had completed.
    pub(super) later: Option<Item>,
}

/// The wording of the anomaly: anomaly names are stored in files, and sets and queues have their
/// own.
pub(super) struct Wording {
    pub(super) thin_air: &'static str,
    pub(super) future: &'static str,
    pub(super) wrote: &'static str,
    pub(super) write: &'static str,
    /// The initial value to suggest for the object, given the value and the whole result.
    pub(super) initial: for<'v> fn(&'v Value, Option<&'v Value>) -> Option<&'v Value>,
}

impl Wording {
    /// For registers.
    pub(super) const REGISTER: Wording = Wording {
        thin_air: "thin-air",
        future: "future-read",
        wrote: "wrote",
        write: "write",
        initial: |value, _| Some(value),
    };

    /// For the objects of a model.
    pub(super) fn for_model(name: &str) -> Wording {
        match name {
            "fifo-queue" | "drained-queue" | "stack" | "priority-queue" | "bag" | "lin-set" => {
                Wording {
                    thin_air: "thin-air-read",
                    future: "from-the-future",
                    wrote: "added",
                    write: "add",
                    initial: |_, _| None,
                }
            }
            "multi-register" => Wording::REGISTER,
            "kv" | "lin-bank" => Wording { initial: |_, ret| ret, ..Wording::REGISTER },
            _ => Wording { initial: |_, _| None, ..Wording::REGISTER },
        }
    }
}

/// The first two operations that write a value: an operation does not explain its own read.
type Writers = [Option<Item>; 2];

/// The first such operation to complete, if there is one.
pub(super) fn find(object: &Object<'_>, model: &ErasedModel) -> Option<Unwritten> {
    all(object, model).into_iter().min_by_key(|found| found.item.res)
}

/// All such operations. On registers, [`super::impossible`] finds more.
pub(super) fn all(object: &Object<'_>, model: &ErasedModel) -> Vec<Unwritten> {
    let flows = object.classes.iter().map(|it| model.data_flow(it.f, &it.arg, it.ret()));
    let flows: Option<IndexVec<ClassIdx, _>> = flows.collect();
    let Some(flows) = flows.filter(|_| !object.register) else {
        return Vec::new();
    };
    let mut writers: FxHashMap<&Value, Writers> = FxHashMap::default();
    for item in &object.items {
        for value in &flows[item.class].writes {
            let [first, second] = writers.entry(&**value).or_default();
            if first.is_none() {
                *first = Some(*item);
            } else if second.is_none() {
                *second = Some(*item);
            }
        }
    }
    let unwritten = |item: &Item| {
        flows[item.class].reads.iter().find_map(|value| {
            let writers = writers.get(&**value).copied().unwrap_or_default();
            let first = writers.into_iter().flatten().find(|writer| writer.row != item.row);
            let value = || value.clone().into_owned();
            let late = first.is_none_or(|writer| writer.inv > item.res);
            late.then(|| Unwritten { item: *item, value: value(), later: first })
        })
    };
    object.items.iter().filter(|item| item.is_required()).filter_map(unwritten).collect()
}
