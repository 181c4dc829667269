//! [`Entries`]: one saga of the journals, as the judge reads it.

use danso_checkers_common::index::Row;

use super::{Journals, UNIT};
use crate::effects::log::{Attempt, Claim, Effect, Log, Movement, Place, Saga};
use crate::journals::evidence::{
    EffectIdx, EffectKind, NO_AMOUNT, Order, Record, RecordIdx, SagaIdx,
};
use crate::judge::precedence::Event;
use crate::table::Action;

/// The `file` of a place in the decider's journal, and of one in no journal. Others are a `JournalIdx`.
pub(super) const DECIDER: u32 = u32::MAX;
pub(super) const NO_JOURNAL: u32 = u32::MAX - 1;

impl Journals<'_> {
    pub(super) fn effect_place(&self, at: EffectIdx) -> Place {
        let journal = self.journal[usize::from(self.evidence.effects.step[at])];
        let line = self.evidence.journals[journal].position(at);
        Place { file: journal.raw(), line, ..self.op_place(self.evidence.effects.row[at]) }
    }

    pub(super) fn record_place(&self, at: RecordIdx) -> Place {
        Place { file: DECIDER, line: at.raw(), ..self.op_place(self.evidence.decisions.row[at]) }
    }

    pub(super) fn op_place(&self, row: Row) -> Place {
        Place { op: self.op(row).id().0, file: NO_JOURNAL, ..Place::default() }
    }

    /// The entry of a service at this place.
    pub(super) fn effect_at(&self, place: Place) -> Option<EffectIdx> {
        Some(self.evidence.journals.raw.get(place.file as usize)?.range.start + place.line as usize)
    }

    /// The amount and the object of an entry, as far as it has them.
    pub(super) fn moved(&self, at: EffectIdx) -> (Option<i64>, Option<&str>) {
        let effects = &self.evidence.effects;
        let object = effects.object[at].get().map(|object| self.evidence.objects[object]);
        (Some(effects.measure[at]).filter(|amount| *amount != NO_AMOUNT), object)
    }

    pub(super) fn moves(&self, at: EffectIdx) -> Box<[Movement]> {
        let ((amount, object), step) = (self.moved(at), self.evidence.effects.step[at]);
        let moves = self.table.conserved.iter().map(|quantity| match quantity.take & 1 << step {
            0 => Movement::default(),
            _ => Movement {
                amount: amount.map(|it| i128::from(it) * UNIT),
                object: object.map(Into::into),
            },
        });
        moves.collect()
    }

    /// The first record of a saga that is one of these.
    pub(super) fn first_record(&self, saga: SagaIdx, kinds: &[Record]) -> Option<RecordIdx> {
        let mut records = self.records.of(saga).iter().copied();
        records.find(|at| kinds.contains(&self.evidence.decisions.record[*at]))
    }
}

pub(super) struct Entries<'a> {
    pub(super) all: &'a Journals<'a>,
    pub(super) saga: SagaIdx,
    pub(super) order: Order,
    /// This saga alone.
    pub(super) log: &'a Log,
    /// The first of each decision, and of the null compensations of each step.
    pub(super) events: Vec<(Event, Place)>,
    pub(super) steps: Steps,
    /// The decider's first record of its beginning or of a decision, and that of its end.
    pub(super) begun: Option<RecordIdx>,
    pub(super) ended: Option<RecordIdx>,
}

/// The steps of a saga, by what their journals show.
#[derive(Default)]
pub(super) struct Steps {
    /// Whether some are in force, but not all.
    pub(super) is_partial: bool,
    /// Those that were applied after a compensation of their own, even one without effect.
    pub(super) late: u32,
    /// Of those, the ones that had been applied before: the compensation, and the late entry.
    pub(super) reapplied: Vec<(Event, EffectIdx)>,
}

impl<'a> Entries<'a> {
    /// Replaces the content of `log` by this saga.
    pub(super) fn new(all: &'a Journals<'a>, saga: SagaIdx, log: &'a mut Log) -> Entries<'a> {
        use Record::{Abort, Aborted, Begin, Commit, Committed};
        let (order, mut events) = (all.evidence.orders[saga], Vec::new());
        log.sagas.clear();
        log.effects.clear();
        let steps = copy_effects(all, saga, log, &mut events);
        let record =
            |kinds: &[Record]| all.first_record(saga, kinds).map(|at| all.record_place(at));
        for (event, kind) in [(Event::Begin, Begin), (Event::Commit, Commit), (Event::Abort, Abort)]
        {
            events.extend(record(&[kind]).map(|place| (event, place)));
        }
        let begun = all.first_record(saga, &[Begin, Commit, Abort]);
        let ended = all.first_record(saga, &[Committed, Aborted]);
        let request = order.row.get().map(|row| all.op_place(row));
        let open = match all.evidence.decisions.asked {
            true => begun.filter(|_| ended.is_none()).map(|at| all.record_place(at)),
            // Then only its effects show that a saga has not ended.
            false => request.filter(|_| steps.is_partial && !order.committed && !order.aborted),
        };
        let claim = |word: &str, place: Option<Place>| {
            place.map(|place| Box::new(Claim { word: word.into(), place, time: None }))
        };
        log.sagas.push(Saga {
            id: all.evidence.sagas[saga].into(),
            start: request.map(Place::op),
            committed: claim(
                "committed",
                record(&[Commit, Committed]).or(request.filter(|_| order.committed)),
            ),
            aborted: claim(
                "aborted",
                record(&[Abort, Aborted]).or(request.filter(|_| order.aborted)),
            ),
            open: claim("open", open),
            ..Saga::default()
        });
        Entries { all, saga, order, log, events, steps, begun, ended }
    }

    /// The entries of the services, one journal after another.
    pub(super) fn effects(&self) -> impl Iterator<Item = EffectIdx> + use<'a> {
        self.all.effects.of(self.saga).iter().copied()
    }
}

fn copy_effects(
    all: &Journals<'_>,
    saga: SagaIdx,
    log: &mut Log,
    nulls: &mut Vec<(Event, Place)>,
) -> Steps {
    let (effects, mut steps) = (&all.evidence.effects, Steps::default());
    let (mut applied, mut compensated, mut null) = (0_u32, 0, 0);
    for &at in all.effects.of(saga) {
        let (step, kind, place) = (effects.step[at], effects.act[at], all.effect_place(at));
        let action = Action { step, is_undo: kind != EffectKind::Apply };
        let mask = action.mask();
        match kind {
            EffectKind::Idle => continue,
            EffectKind::Null => {
                nulls.extend((null & mask == 0).then_some((Event::Null(step), place)));
                null |= mask;
                continue;
            }
            EffectKind::Compensate => compensated |= mask,
            EffectKind::Apply if (compensated | null) & applied & mask != 0 => {
                let after = if compensated & mask != 0 {
                    Event::Compensate(step)
                } else {
                    Event::Null(step)
                };
                steps.reapplied.extend((steps.late & mask == 0).then_some((after, at)));
                steps.late |= mask;
                continue;
            }
            EffectKind::Apply => {
                applied |= mask;
                steps.late |= (compensated | null) & mask;
            }
        }
        let (saga, attempt) = (log.sagas.next_idx(), Attempt::Done);
        log.effects.push(Effect {
            saga,
            action,
            attempt,
            uncertainty: Default::default(),
            item: None,
            time: None,
            place,
            moves: all.moves(at),
            details: None,
        });
    }
    steps.is_partial =
        (1..all.table.steps.len()).contains(&((applied & !compensated).count_ones() as usize));
    steps
}
