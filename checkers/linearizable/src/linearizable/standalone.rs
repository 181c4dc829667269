//! Shrinks the histories of models whose removal rules keep every change.

use danso_checkers_common::index::Row;
use danso_vocab::{Anomaly, History, Limits, Op};

use super::Decider;
use super::object::{Object, parts};
use super::violation::counterexample::{self, MAX_OPS};
use super::violation::prober::{Prober, until};
use super::violation::{NON_LINEARIZABLE, RecordedObject, is_opaque};

impl Decider {
    /// As [`Linearizability::standalone`](super::Linearizability::standalone).
    pub(super) fn standalone(
        &self,
        history: &History,
        anomaly: &Anomaly,
        limits: &Limits,
    ) -> Option<Vec<u32>> {
        let model = &*self.model;
        let blamed = history.op(*anomaly.ops.first()?)?;
        if anomaly.name != NON_LINEARIZABLE || !blamed.is_ok() {
            return None;
        }
        let of_object = |op: &Op<'_>| op.key_id() == blamed.key_id() && !model.ignores(op.f());
        let rows: Vec<Row> = history.ops().filter(of_object).map(Row::from).collect();
        let parts = parts::split(history, &rows, model);
        let rows = parts.iter().find(|rows| rows.contains(&Row::from(blamed)))?;
        let object = Object::new(history, rows, model).ok()?;
        let x = *object.items.iter().find(|item| item.row == Row::from(blamed))?;
        let prefix = until(&object.items, x.res);
        let keeps_many = || {
            let changes = prefix.iter().filter(|item| !object.class(item).observer);
            changes.count() > MAX_OPS
                && self.removal_rules(history, &anomaly.ops, false).keep_all_changes()
        };
        if !is_opaque(model, &object) && !keeps_many() {
            return None;
        }
        let whole = RecordedObject { model, history, rows, chosen: false };
        let mut prober = Prober::new(whole, &object, self.object_checker(limits, 1, true).budget());
        let rows = counterexample::standalone(&mut prober, &prefix, x)?;
        Some(rows.into_iter().map(Row::raw).collect())
    }
}
