//! Where the values of a register came from, and which later operations saw them.

use danso_checkers_common::index::Row;

use super::super::super::object::{Item, NEVER, ValueIdx};
use super::RegisterCase;

impl RegisterCase<'_, '_> {
    /// Operations that prove that `writer` took effect before `than` began, unless its own
    /// completion does: the first needs the value that it left, each other one the value that the
    /// one before left, and the last had completed by then. `None` if there are none.
    pub(super) fn proof(&self, writer: &Item, than: &Item) -> Option<Vec<Item>> {
        let mut proof: Vec<Item> = Vec::new();
        let mut last = *writer;
        while !self.ended(&last, than) {
            let value = self.object.leaves(&last)?;
            let needs = |item: &&Item| {
                item.is_required() && item.res < than.inv && self.object.needs(item) == Some(value)
            };
            last = *self.items.iter().filter(needs).min_by_key(|item| item.res)?;
            if last.row == writer.row || proof.iter().any(|item| item.row == last.row) {
                return None;
            }
            proof.push(last);
        }
        Some(proof)
    }

    /// The rows that show the origin of a value: its last writer before `than`, and the operations
    /// that prove that this one took effect.
    pub(super) fn origin(&self, value: ValueIdx, than: &Item) -> Vec<Row> {
        let leaves = |item: &&Item| {
            item.row != self.x.row && item.inv < than.res && self.object.leaves(item) == Some(value)
        };
        let key = |item: &&Item| if item.res == NEVER { (0, item.inv) } else { (1, item.res) };
        let Some(writer) = self.items.iter().filter(leaves).max_by_key(key) else {
            return Vec::new();
        };
        let mut rows = vec![writer.row];
        if !self.object.op(writer).is_ok() {
            let needs = |item: &&Item| item.is_required() && self.object.needs(item) == Some(value);
            rows.extend(self.items.iter().filter(needs).min_by_key(|i| i.res).map(|i| i.row));
        }
        rows
    }

    /// The rows that show the origin of the value of *x*, with the operations that prove that it
    /// was written before `later` began.
    pub(super) fn origin_before(&self, later: &Item) -> Vec<Row> {
        let mut rows = self.origin(self.value, &self.x);
        let writer = self.items.iter().find(|item| Some(&item.row) == rows.first());
        let proof = writer.and_then(|writer| self.proof(writer, later)).unwrap_or_default();
        rows.extend(proof.iter().map(|item| item.row));
        rows
    }

    /// Operations that began after *x* had completed and needed `value`, until an operation wrote
    /// the value of *x* again.
    pub(super) fn later(&self, value: ValueIdx) -> Vec<&Item> {
        let after = self.all.iter().filter(|item| item.inv > self.x.res);
        let until = after.map(|item| item.inv).min().unwrap_or(NEVER);
        let needs = |item: &&Item| {
            item.is_required()
                && item.inv > self.x.res
                && item.res < until
                && self.object.needs(item) == Some(value)
        };
        self.items.iter().filter(needs).collect()
    }
}
