//! Refuting without search: a stale read in an object that consists of several values, or of text.
//!
//! A read returns what the last update of its cell left: the value of a write, or text that ends with
//! that of an append. It is impossible if all such updates that can come before it had completed before
//! another update began, which completed before the read began. This is the criterion of
//! `impossible.rs` for objects that are not one register. O(*n* log *n*).

use std::collections::BTreeSet;

use danso_vocab::{Ret, Value};
use rustc_hash::FxHashMap;

use super::object::{Item, Object};

/// What an operation does with a cell.
pub enum CellAccess {
    /// It is only possible if the cell had this value before it.
    Reads(Value),
    /// It leaves this value.
    Writes(Value),
    /// It leaves text that ends with this.
    Appends(String),
}

/// A model whose state consists of named cells.
pub trait Cells: Send + Sync {
    /// All updates that an operation may make, and some of its reads. One with a result does make them.
    fn accesses(&self, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<(Value, CellAccess)>>;

    /// What a cell holds before the first operation.
    fn initial_value(&self, cell: &Value) -> &Value;
}

/// A read of a value that was gone.
pub(super) struct Overwritten {
    pub(super) read: Item,
    pub(super) value: Value,
    /// The update between them.
    pub(super) by: Item,
    /// The last update that can have left the value; none for the initial value.
    pub(super) source: Option<Item>,
}

/// Updates by invocation: the stamp of each, and the one that completes last among it and the earlier.
type Updates = Vec<(u64, Item)>;

#[derive(Default)]
struct Cell {
    reads: Vec<(Item, Value)>,
    updates: Vec<Item>,
    writes: FxHashMap<Value, Updates>,
    appends: FxHashMap<String, Updates>,
}

/// The first such read to complete, if there is one.
pub(super) fn find(object: &Object<'_>, model: &dyn Cells) -> Option<Overwritten> {
    let mut cells = FxHashMap::<Value, Cell>::default();
    let mut items = object.items.clone();
    items.sort_by_key(|item| item.inv);
    for item in items {
        let class = object.class(&item);
        for (name, access) in model.accesses(class.f, &class.arg, class.ret())? {
            let cell = cells.entry(name).or_default();
            let same = match access {
                CellAccess::Reads(value) => {
                    cell.reads.extend(item.is_required().then_some((item, value)));
                    continue;
                }
                CellAccess::Writes(value) => cell.writes.entry(value).or_default(),
                CellAccess::Appends(text) => cell.appends.entry(text).or_default(),
            };
            let later = same.last().map(|(_, last)| *last).filter(|last| last.res > item.res);
            same.push((item.inv, later.unwrap_or(item)));
            cell.updates.push(item);
        }
    }
    let found = cells.iter().filter_map(|(name, cell)| cell.find(model.initial_value(name)));
    found.min_by_key(|found| (found.read.res, found.by.row))
}

impl Cell {
    fn find(&self, initial: &Value) -> Option<Overwritten> {
        // Of each update and the later ones, the one that completes first.
        let mut first = self.updates.clone();
        for at in (1..first.len()).rev() {
            first[at - 1] = std::cmp::min_by_key(first[at - 1], first[at], |item| item.res);
        }
        let lengths: BTreeSet<usize> = self.appends.keys().map(String::len).collect();
        let stale = |(read, value): &(Item, Value)| {
            let text = value.str().unwrap_or_default();
            let ends = lengths.range(..=text.len()).filter_map(|len| text.get(text.len() - len..));
            let all = ends.filter_map(|end| self.appends.get(end)).chain(self.writes.get(value));
            let begun =
                all.filter_map(|all| all[..all.partition_point(|it| it.0 < read.res)].last());
            let source = begun.map(|(_, last)| *last).max_by_key(|item| item.res);
            let next = match source {
                Some(source) => self.updates.partition_point(|item| item.inv < source.res),
                None => (value == initial).then_some(0)?,
            };
            let by = *first.get(next).filter(|by| by.res < read.inv)?;
            Some(Overwritten { read: *read, value: value.clone(), by, source })
        };
        self.reads.iter().filter_map(stale).min_by_key(|found| found.read.res)
    }
}
