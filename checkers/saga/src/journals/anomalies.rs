//! The anomalies of one saga that only journals and orders can show.

use danso_checkers_common::numbering::stored;
use danso_vocab::Value;

use super::entries::Entries;
use crate::journals::evidence::{EffectIdx, EffectKind};
use crate::journals::unchecked::Unchecked;
use crate::judge::balance;
use crate::judge::case::{Case, Coverage, Journal};
use crate::judge::precedence::Event;
use crate::judge::violation::{Mark, Violation};
use crate::table::{Action, members};

impl Entries<'_> {
    pub(super) fn violations(&self, case: &Case<'_>, unchecked: &mut Unchecked) -> Vec<Violation> {
        let (all, effects, mut found) = (self.all, &self.all.evidence.effects, Vec::new());
        let mut report =
            |name, because: String, mark| found.push(Violation::new(case, name, &because, mark));
        for undo in
            members(case.compensations & !case.applied).filter_map(|i| case.first(Action::undo(i)))
        {
            let step = &all.table.steps[undo.action.step()].name;
            let because = format!(": {step} was compensated, but it had never been applied");
            report(
                "orphan-compensation",
                because,
                Mark::Rows(vec![undo.place], "its step never happened"),
            );
        }
        for &(after, at) in &self.steps.reapplied {
            let (action, place) = (Action::forward(effects.step[at].into()), all.effect_place(at));
            let (step, shown) = (all.table.name(action), self.show(place));
            let because = format!(": {step} was applied again after its compensation ({shown})");
            report("orphan-step", because, Mark::Repeated(after, action, place));
        }
        // A message in flight cannot explain a step that was requested after the decision to abort.
        if let Some(&(_, abort)) = self.events.iter().find(|(event, _)| *event == Event::Abort) {
            for step in members(case.applied & !self.steps.late)
                .filter_map(|i| case.first(Action::forward(i)))
            {
                if all.effect_at(step.place).is_some_and(|at| effects.after[at] > abort.line) {
                    let (name, shown) = (all.table.name(step.action), self.show(abort));
                    let because =
                        format!(": {name} was requested after the decision to abort ({shown})");
                    report(
                        "orphan-step",
                        because,
                        Mark::Late(Event::Abort, case.event(step.action)),
                    );
                }
            }
        }
        if let Some((name, why)) = self.unrecorded(case) {
            report(name, format!(" {why} ({})", case.progress()), Mark::None);
        }
        found.extend(self.effects().filter_map(|at| self.compare_with_order(at, unchecked)));
        found
    }

    /// The anomaly of a saga with effects that the decider never began, or that no client ordered.
    fn unrecorded(&self, case: &Case<'_>) -> Option<(&'static str, String)> {
        let (all, evidence) = (self.all, self.all.evidence);
        if !evidence.decisions.asked {
            let is_orphan = self.order.row.is_none() && case.applied & !case.compensations != 0;
            return is_orphan
                .then(|| ("orphan-step", "has effects, but no client ordered it".into()));
        }
        // The decider records the beginning before any effect, so a later read would show it.
        let end = all.op(evidence.decisions.end?);
        let is_earlier = |at| all.op(evidence.effects.row[at]).res_rank() < end.inv_rank();
        if self.begun.or(self.ended).is_some()
            || case.applied == 0
            || !self.effects().any(is_earlier)
        {
            return None;
        }
        let (name, why) = match self.order.row.get() {
            None => ("orphan-step", "has effects without an order"),
            // An effect that remains is a missing compensation.
            _ if self.order.aborted => return None,
            _ if self.steps.is_partial => {
                ("incomplete-saga", "is neither completed nor compensated")
            }
            _ => ("orphan-step", "has effects"),
        };
        Some((name, format!("{why}, and {} has no record of it", self.decider())))
    }

    /// Checks that an effect moved the amount and the object that its order specified.
    fn compare_with_order(&self, at: EffectIdx, unchecked: &mut Unchecked) -> Option<Violation> {
        let (all, effects) = (self.all, &self.all.evidence.effects);
        let step = &all.definition.steps[usize::from(effects.step[at])];
        let (ledger, name) = match effects.act[at] {
            EffectKind::Apply => (step.ledger.as_ref()?, &step.name),
            EffectKind::Compensate => (step.ledger.as_ref()?, &step.undo),
            EffectKind::Null | EffectKind::Idle => return None,
        };
        let (measure, object) = (ledger.measure.as_deref(), ledger.object.as_deref());
        let lacking = |(amount, name): (Option<i64>, Option<&str>)| {
            [measure.filter(|_| amount.is_none()), object.filter(|_| name.is_none())]
                .into_iter()
                .flatten()
        };
        let moved = all.moved(at);
        lacking(moved)
            .for_each(|field| unchecked.field(&format!("the journal of {}", step.service), field));
        let order = all.op(self.order.row.get()?);
        let field = |name: Option<&str>| stored(order.arg())?.get(name?);
        let ordered = (field(measure).and_then(Value::int), field(object).and_then(Value::str));
        lacking(ordered).for_each(|field| unchecked.field("orders", field));
        if moved.0.zip(ordered.0).is_none_or(|(a, b)| a == b)
            && moved.1.zip(ordered.1).is_none_or(|(a, b)| a == b)
        {
            return None;
        }
        let [moved, ordered] = [moved, ordered].map(|(amount, object)| {
            let words = amount.map(|it| it.to_string()).into_iter().chain(object.map(Into::into));
            words.collect::<Vec<String>>().join(" ")
        });
        let (saga, place) = (all.evidence.sagas[self.saga], all.effect_place(at));
        let (shown, order) = (self.show(place), order.id());
        let because =
            format!("{name} of saga {saga} moved {moved} ({shown}), but {order} ordered {ordered}");
        Some(Violation {
            name: balance::NAME,
            because,
            mark: Mark::Rows(vec![place], "not as ordered"),
        })
    }
}
