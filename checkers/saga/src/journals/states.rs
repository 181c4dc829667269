//! The amounts that journals and orders require of each state.
//!
//! A state that says how many entries it includes (`journal`) holds their sum. The last state of a
//! service holds what committed sagas ordered, and perhaps what sagas in progress did.

use std::collections::BTreeMap;

use danso_checkers_common::numbering::stored;
use danso_vocab::Op;

use super::{Journals, UNIT};
use crate::effects::clock::number;
use crate::journals::evidence::{EffectIdx, EffectKind, Record, State};
use crate::journals::unchecked::Unchecked;
use crate::judge::balance::{Balance, Bounds};
use crate::judge::tally::AnomalyTally;
use crate::table::Quantity;

impl Journals<'_> {
    /// O(n + s·o) steps in ordered maps, for n effects and s states of o objects.
    pub(super) fn check_states(&self, tally: &mut AnomalyTally, unchecked: &mut Unchecked) {
        let includes = |it: &State<'_>| usize::try_from(it.value.get("journal")?.int()?).ok();
        for quantity in &self.table.conserved {
            let step = quantity.take.trailing_zeros() as usize;
            let journal = &self.evidence.journals[self.journal[step]];
            let mut states: Vec<_> =
                self.evidence.states.iter().filter(|it| it.service == journal.service).collect();
            let Some(last) = states.iter().map(|it| self.op(it.row).inv_rank()).max() else {
                unchecked.state(&journal.service);
                continue;
            };
            states.sort_by_key(|state| includes(state));
            let (mut net, mut done) = (Some(BTreeMap::new()), 0);
            for state in states {
                let op = self.op(state.row);
                let read = [(state.value, op.id())];
                let mut balance =
                    Balance::new(quantity, &read, |it| Some(i128::from(it.int()?) * UNIT));
                balance.check_sum(tally);
                // It may include entries that no client read.
                if let Some(count) = includes(state).filter(|count| *count <= journal.len()) {
                    let entries = journal.effects_in(std::mem::replace(&mut done, count)..count);
                    net = net.and_then(|net| self.add(net, step, entries));
                    if let Some(net) = &net {
                        let source = format!("the first {count} entries of its journal add up to");
                        balance.check_net(net, &source, tally);
                    }
                }
                if op.inv_rank() == last
                    && let Some((bounds, in_progress)) = self.ordered(quantity, op, unchecked)
                {
                    let [least, more] = [bounds.min, bounds.max - bounds.min].map(number);
                    let source = format!(
                        "sagas that had committed ordered {least}, and those that may have \
                         been in progress ({in_progress}) explain at most {more} more"
                    );
                    balance.check_total(bounds, &source, tally);
                }
                for field in balance.needed() {
                    unchecked.field(&format!("the state of {}", journal.service), &field.name());
                }
            }
        }
    }

    /// Adds the entries of one step to the net amounts; `None` if one lacks its amount or object.
    fn add<'s>(
        &'s self,
        mut net: BTreeMap<&'s str, Bounds>,
        step: usize,
        entries: impl Iterator<Item = EffectIdx>,
    ) -> Option<BTreeMap<&'s str, Bounds>> {
        let effects = &self.evidence.effects;
        for at in entries.filter(|at| usize::from(effects.step[*at]) == step) {
            let unit = match effects.act[at] {
                EffectKind::Apply => UNIT,
                EffectKind::Compensate => -UNIT,
                EffectKind::Null | EffectKind::Idle => continue,
            };
            let (amount, object) = self.moved(at);
            net.entry(object?).or_default().add(i128::from(amount?) * unit, true);
        }
        Some(net)
    }

    /// What the orders allow a state to hold, and the number of sagas that may have been in progress.
    fn ordered(
        &self,
        quantity: &Quantity,
        read: Op<'_>,
        unchecked: &mut Unchecked,
    ) -> Option<(Bounds, u64)> {
        let is_known = |op: Op<'_>| op.res_rank() < read.inv_rank();
        let field = quantity.amount.as_ref().map(|field| field.name());
        let (mut bounds, mut in_progress) = (Bounds::default(), 0);
        for (saga, order) in self.evidence.orders.iter_enumerated() {
            if order.row.is_none() && self.records.of(saga).is_empty() {
                continue;
            }
            // Without an order, the amount that this saga moves is unknown.
            let op = self.op(order.row.get()?);
            let amount =
                field.as_ref().map_or(Some(1), |field| stored(op.arg())?.get(field)?.int());
            if let (None, Some(field)) = (amount, &field) {
                unchecked.field("orders", field);
            }
            let amount = i128::from(amount.filter(|it| *it >= 0)?) * UNIT;
            let has_ended = |how: Record| {
                let end = self.first_record(saga, &[how]);
                end.is_some_and(|at| is_known(self.op(self.evidence.decisions.row[at])))
            };
            if order.committed && is_known(op) || has_ended(Record::Committed) {
                bounds.add(amount, true);
            } else if !has_ended(Record::Aborted) && op.inv_rank() < read.res_rank() {
                bounds.add(amount, false);
                in_progress += 1;
            }
        }
        Some((bounds, in_progress))
    }
}
