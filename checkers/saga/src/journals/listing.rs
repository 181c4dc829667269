//! All entries of one saga as rows for reports, in an order that the journals allow.

use danso_vocab::Status;
use danso_vocab::evidence::{RowResult, SagaRow};

use super::entries::Entries;
use crate::effects::clock::Clock;
use crate::effects::log::Place;
use crate::explain::{CLIENT, amounts};
use crate::journals::evidence::{EffectIdx, EffectKind, Record, RecordIdx};
use crate::table::Action;

impl Entries<'_> {
    pub(super) fn listing(&self) -> Vec<(Place, SagaRow)> {
        let all = self.all;
        let mut effects: Vec<EffectIdx> = self.effects().collect();
        let is_timed = effects.iter().all(|at| all.timestamps.get(*at).is_some());
        effects
            .sort_by_key(|at| (all.timestamps.get(*at).filter(|_| is_timed), all.windows.low[*at]));
        let [request, response] = self.client_rows();
        let mut rows = Vec::from_iter(request);
        let mut records = all.records.of(self.saga).iter().copied().peekable();
        for at in effects {
            while let Some(record) = records.next_if(|it| it.raw() < all.windows.low[at]) {
                rows.extend(self.record_row(record));
            }
            rows.push(self.effect_row(at));
        }
        rows.extend(records.filter_map(|record| self.record_row(record)).chain(response));
        rows
    }

    /// The first order, and its answer.
    fn client_rows(&self) -> [Option<(Place, SagaRow)>; 2] {
        let Some(order) = self.order.row.get() else { return [None, None] };
        let (op, place) = (self.all.op(order), self.all.op_place(order));
        let result = op.ret().unwrap_or_default();
        let answer = match op.status() {
            Status::Ok => result.get("outcome").and_then(|it| it.str()),
            Status::Fail => Some("failed"),
            Status::Info => None,
        };
        [(Some(op.f()), RowResult::Requested), (answer, RowResult::Reported)].map(
            |(word, result)| {
                let mut row = SagaRow::new(CLIENT, word?, result);
                row.op = Some(op.id());
                Some((place, row))
            },
        )
    }

    fn effect_row(&self, at: EffectIdx) -> (Place, SagaRow) {
        let (all, effects) = (self.all, &self.all.evidence.effects);
        let (number, place) = (usize::from(effects.step[at]), all.effect_place(at));
        let step = &all.definition.steps[number];
        let (name, result) = match effects.act[at] {
            EffectKind::Apply => (&step.name, RowResult::Done),
            EffectKind::Compensate => (&step.undo, RowResult::Done),
            EffectKind::Null => (&step.undo, RowResult::NoEffect),
            EffectKind::Idle if effects.is_refusal[at] => (&step.name, RowResult::Refused),
            EffectKind::Idle => (&step.name, RowResult::NoEffect),
        };
        let (mut row, mut clock) = (SagaRow::new(&step.service, name, result), Clock::default());
        let time = effects.at[at].and_then(|time| clock.read(time, None, None));
        row.time = time.map(|(time, _)| clock.show(time.start)).unwrap_or_default();
        row.amounts = amounts(&all.table, number, &all.moves(at));
        (place, row)
    }

    fn record_row(&self, at: RecordIdx) -> Option<(Place, SagaRow)> {
        let (words, result) = match self.all.evidence.decisions.record[at] {
            Record::Begin => ("begin", RowResult::Reported),
            Record::Commit => ("decide commit", RowResult::Reported),
            Record::Abort => ("decide abort", RowResult::Reported),
            Record::Committed => ("end committed", RowResult::Reported),
            Record::Aborted => ("end aborted", RowResult::Reported),
            Record::Done(step, is_undo) => {
                (self.all.table.name(Action { step, is_undo }), RowResult::Confirmed)
            }
            Record::Idle => return None,
        };
        Some((self.all.record_place(at), SagaRow::new(&self.all.definition.decider, words, result)))
    }
}
