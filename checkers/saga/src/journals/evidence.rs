//! The sagas of a history, in columns: orders, effects, decisions, final states.
//!
//! An effect takes 51 bytes and an entry in the table of idempotency keys, a decider's record 14.

use danso_checkers_common::brief::malformed;
use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::index_types;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::numbering::stored;
use danso_vocab::{History, Op, Status, Value};
use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::definition::Definition;
use super::entry::{Entry, EntryKind};
use super::pages::{Page, Pages};

index_types! {
/// A saga, by first appearance.
pub(super) struct SagaIdx;
/// An entry in the journal of a service. Those of one journal have consecutive indices.
pub(super) struct EffectIdx;
/// A position in the journal of the decider.
pub(super) struct RecordIdx;
/// The journal of a service, in the order of [`Definition::services`].
pub(super) struct JournalIdx;
/// Something of which a service has an amount, such as an item or a customer's account.
pub(super) struct ObjectIdx;
}

/// An amount that is missing, or not an integer.
pub(super) const NO_AMOUNT: i64 = i64::MIN;

/// The effect of a journal entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub(super) enum EffectKind {
    /// T: the step was applied.
    Apply,
    /// C: the step was compensated.
    Compensate,
    /// C came before any T: there was nothing to compensate, and a later T must be refused.
    Null,
    /// No effect: a refusal, or a repetition that was recognized.
    Idle,
}

/// Effects of all services, one service after another, in journal order.
#[derive(Default)]
pub(super) struct Effects<'h> {
    pub(super) saga: IndexVec<EffectIdx, SagaIdx>,
    pub(super) step: IndexVec<EffectIdx, u8>,
    pub(super) act: IndexVec<EffectIdx, EffectKind>,
    pub(super) is_refusal: IndexVec<EffectIdx, bool>,
    /// How many of the decider's records had been written when this effect was requested.
    pub(super) after: IndexVec<EffectIdx, u32>,
    pub(super) at: IndexVec<EffectIdx, Option<&'h Value>>,
    /// None if the entry does not name it.
    pub(super) object: IndexVec<EffectIdx, OptionIdx<ObjectIdx>>,
    /// [`NO_AMOUNT`] if the entry has none.
    pub(super) measure: IndexVec<EffectIdx, i64>,
    pub(super) key: IndexVec<EffectIdx, Option<&'h Value>>,
    /// The read that first showed it.
    pub(super) row: IndexVec<EffectIdx, Row>,
}

/// One service's part of the effects.
pub(super) struct Journal {
    pub(super) service: String,
    /// Positions in [`Effects`].
    pub(super) range: std::ops::Range<EffectIdx>,
    /// The read that reached its end.
    pub(super) end: Option<Row>,
}

impl Journal {
    /// Its effects, in its order.
    pub(super) fn effects(&self) -> impl DoubleEndedIterator<Item = EffectIdx> + use<> {
        self.effects_in(0..self.len())
    }

    /// The effects at these positions.
    pub(super) fn effects_in(
        &self,
        positions: std::ops::Range<usize>,
    ) -> impl DoubleEndedIterator<Item = EffectIdx> + use<> {
        let start = self.range.start;
        positions.map(move |position| start + position)
    }

    /// The position of an effect in this journal.
    pub(super) fn position(&self, effect: EffectIdx) -> u32 {
        (effect - self.range.start).raw()
    }

    pub(super) fn len(&self) -> usize {
        (self.range.end - self.range.start).index()
    }
}

/// The decider's records, in journal order.
#[derive(Default)]
pub(super) struct Decisions {
    pub(super) saga: IndexVec<RecordIdx, SagaIdx>,
    pub(super) record: IndexVec<RecordIdx, Record>,
    pub(super) row: IndexVec<RecordIdx, Row>,
    pub(super) end: Option<Row>,
    /// Whether a client read the decider's journal.
    pub(super) asked: bool,
}

/// A record of the decider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Record {
    Begin,
    Commit,
    Abort,
    /// The decider received the confirmation that this step was applied or, if the flag is set,
    /// compensated.
    Done(u8, bool),
    Committed,
    Aborted,
    /// A record that the checker does not use.
    Idle,
}

/// The clients' view of a saga.
#[derive(Clone, Copy, Debug)]
pub(super) struct Order {
    /// The row of its first order; none if no client ordered it.
    pub(super) row: OptionIdx<Row>,
    pub(super) committed: bool,
    /// It was aborted, or its only order failed, so that nothing happened.
    pub(super) aborted: bool,
    /// The number of orders. If there are several, the failure of one does not decide the outcome.
    attempts: u32,
    failed: bool,
}

/// A service's state as a client read it.
pub(super) struct State<'h> {
    pub(super) service: &'h str,
    pub(super) value: &'h Value,
    pub(super) row: Row,
}

/// All evidence in a history.
#[derive(Default)]
pub(super) struct SagaEvidence<'h> {
    pub(super) sagas: IndexVec<SagaIdx, &'h str>,
    pub(super) orders: IndexVec<SagaIdx, Order>,
    pub(super) objects: IndexVec<ObjectIdx, &'h str>,
    pub(super) effects: Effects<'h>,
    pub(super) journals: IndexVec<JournalIdx, Journal>,
    pub(super) decisions: Decisions,
    pub(super) states: Vec<State<'h>>,
    /// Descriptions of missing evidence.
    pub(super) missing: Vec<String>,
    /// Journals whose reads contradict each other: service, position and the two reads.
    pub(super) rewritten: Vec<(String, usize, Row, Row)>,
    saga_ids: FxHashMap<&'h str, SagaIdx>,
    object_ids: FxHashMap<&'h str, ObjectIdx>,
}

impl<'h> SagaEvidence<'h> {
    /// Reads a history. O(n) for n operations and entries, except for sorting the pages.
    ///
    /// # Errors
    /// If an order or an entry does not belong to this kind of saga; one line.
    pub(super) fn read(
        history: &'h History,
        definition: &'h Definition,
    ) -> Result<SagaEvidence<'h>, CheckError> {
        let mut all = SagaEvidence::default();
        let mut pages: FxHashMap<&'h str, Vec<Page<'h>>> = FxHashMap::default();
        let mut asked: Vec<&'h str> = Vec::new();
        for op in history.ops() {
            if op.f() == definition.begin {
                all.order(history, op)?;
            } else if (op.f() == "journal" || op.f() == "state") && op.status() != Status::Fail {
                let (service, from, whole) = parse_request(op)?;
                asked.extend((op.f() == "journal" && !asked.contains(&service)).then_some(service));
                let Some(ret) = op.ret_id() else { continue };
                let value = stored(history.value(ret));
                let row = Row::from(op);
                if op.f() == "state" {
                    let Some(value) = value.filter(|v| v.is_nil() || v.map().is_some()) else {
                        return Err(malformed(op, "a map"));
                    };
                    all.states.push(State { service, value, row });
                } else {
                    let Some(entries) = value.and_then(Value::list) else {
                        return Err(malformed(op, "a list of maps"));
                    };
                    pages.entry(service).or_default().push(Page { row, from, entries, whole });
                }
            }
        }
        for order in all.orders.iter_mut().filter(|o| o.attempts == 1 && o.failed) {
            order.aborted = true;
        }
        let known = |s: &&str| definition.services().contains(s) || *s == definition.decider;
        if let Some(unknown) = asked.iter().find(|s| !known(s)) {
            return Err(CheckError::Input(format!(
                "there is a journal of `{unknown}`, but the services are {} and the decider {}",
                definition.services().join(", "),
                definition.decider
            )));
        }
        for service in definition.services() {
            let pages = Pages::join(history, pages.remove(service).unwrap_or_default());
            all.journal(definition, service, pages)?;
        }
        all.decisions.asked = asked.contains(&&*definition.decider);
        let pages = pages.remove(&*definition.decider).unwrap_or_default();
        let pages = Pages::join(history, pages);
        all.decider(definition, pages)?;
        Ok(all)
    }

    /// Bytes of memory in addition to the history.
    #[cfg(test)]
    pub(super) fn bytes(&self) -> usize {
        let e = &self.effects;
        let columns = (e.saga.raw.capacity() + e.after.raw.capacity() + e.object.raw.capacity())
            * 4
            + e.row.raw.capacity() * 4
            + e.step.raw.capacity()
            + e.act.raw.capacity()
            + e.is_refusal.raw.capacity()
            + (e.measure.raw.capacity() + e.at.raw.capacity()) * 8
            + e.key.raw.capacity() * 8;
        let d = &self.decisions;
        let records =
            d.saga.raw.capacity() * 4 + d.record.raw.capacity() * 3 + d.row.raw.capacity() * 4;
        // Groups and windows: three positions per effect and one per record, an offset per saga.
        let derived = e.saga.len() * 12 + d.saga.len() * 4 + self.sagas.len() * 8;
        let sagas = self.sagas.raw.capacity() * 16
            + self.orders.raw.capacity() * size_of::<Order>()
            + self.saga_ids.capacity() * 25;
        // The temporary table of idempotency keys: a reference and a position per effect.
        columns + records + derived + sagas + e.saga.len() * 25 * 8 / 7
    }

    /// The id of this saga.
    fn saga(&mut self, name: &'h str) -> SagaIdx {
        let id = self.sagas.next_idx();
        let id = *self.saga_ids.entry(name).or_insert(id);
        if id == self.sagas.len() {
            self.sagas.push(name);
            self.orders.push(Order {
                row: OptionIdx::NONE,
                committed: false,
                aborted: false,
                attempts: 0,
                failed: false,
            });
        }
        id
    }

    /// The id of this object; the empty name stands for a service that has none.
    fn object(&mut self, name: &'h str) -> ObjectIdx {
        let id = self.objects.next_idx();
        let id = *self.object_ids.entry(name).or_insert(id);
        if id == self.objects.len() {
            self.objects.push(name);
        }
        id
    }

    fn order(&mut self, history: &'h History, op: Op<'h>) -> Result<(), CheckError> {
        let saga = stored(op.arg()).and_then(|arg| arg.get("saga")?.str());
        let saga = match saga {
            Some(saga) => saga,
            None if op.status() == Status::Fail => return Ok(()),
            None => return Err(malformed(op, "{saga: …}")),
        };
        let saga = self.saga(saga);
        let outcome = op.ret_id().and_then(|ret| stored(history.value(ret))?.get("outcome")?.str());
        let order = &mut self.orders[saga];
        if order.row.is_none() {
            order.row = Row::from(op).into();
        }
        order.attempts += 1;
        match (op.status(), outcome) {
            (Status::Ok, Some("committed")) => order.committed = true,
            (Status::Ok, Some("aborted")) => order.aborted = true,
            (Status::Ok, _) => {
                return Err(malformed(op, "the outcome committed or aborted"));
            }
            (Status::Fail, _) => order.failed = true,
            (Status::Info, _) => {}
        }
        Ok(())
    }

    fn journal(
        &mut self,
        definition: &Definition,
        service: &str,
        pages: Pages<'h>,
    ) -> Result<(), CheckError> {
        self.note_defects(service, &pages);
        let start = self.effects.saga.next_idx();
        for (at, (entry, row)) in pages.entries.iter().enumerate() {
            let place = |why: String| {
                CheckError::Input(format!("journal of {service}, position {at}: {why}"))
            };
            let entry = Entry::parse(entry).map_err(place)?;
            let act = match entry.kind {
                EntryKind::Apply => EffectKind::Apply,
                EntryKind::Compensate => EffectKind::Compensate,
                EntryKind::Null => EffectKind::Null,
                EntryKind::Idle(_) => EffectKind::Idle,
                kind => return Err(place(format!("only the decider writes {kind:?}"))),
            };
            let step = definition.steps.iter().position(|s| Some(&*s.name) == entry.step);
            let Some(step) = step.filter(|i| definition.steps[*i].service == service) else {
                let name = entry.step.unwrap_or("none");
                return Err(place(format!("its step is {name}, which is none of this service")));
            };
            let ledger = definition.steps[step].ledger.as_ref();
            let object = ledger.and_then(|l| l.object.as_deref());
            let object = object.map_or(Some(""), |field| entry.fields.get(field)?.str());
            let measure = ledger.and_then(|l| l.measure.as_deref());
            let measure = measure.map_or(Some(1), |field| entry.fields.get(field)?.int());
            let saga = self.saga(entry.saga);
            let object = object.map(|name| self.object(name)).into();
            let effects = &mut self.effects;
            effects.saga.push(saga);
            effects.step.push(step as u8);
            effects.act.push(act);
            effects.is_refusal.push(entry.kind == EntryKind::Idle(true));
            effects.after.push(entry.after);
            effects.object.push(object);
            effects.measure.push(measure.unwrap_or(NO_AMOUNT));
            effects.at.push(entry.at);
            effects.key.push(entry.key);
            effects.row.push(*row);
        }
        let range = start..self.effects.saga.next_idx();
        self.journals.push(Journal { service: service.to_owned(), range, end: pages.end });
        Ok(())
    }

    fn decider(&mut self, definition: &Definition, pages: Pages<'h>) -> Result<(), CheckError> {
        if !self.decisions.asked {
            return Ok(());
        }
        self.note_defects(&definition.decider, &pages);
        self.decisions.end = pages.end;
        for (at, (entry, row)) in pages.entries.iter().enumerate() {
            let place = |why: String| {
                CheckError::Input(format!(
                    "journal of {}, position {at}: {why}",
                    definition.decider
                ))
            };
            let entry = Entry::parse(entry).map_err(place)?;
            let what = match entry.kind {
                EntryKind::Begin => Record::Begin,
                EntryKind::Decide(true) => Record::Commit,
                EntryKind::Decide(false) => Record::Abort,
                EntryKind::End(true) => Record::Committed,
                EntryKind::End(false) => Record::Aborted,
                EntryKind::Done(compensated) => {
                    let step = definition.steps.iter().position(|s| Some(&*s.name) == entry.step);
                    let step =
                        step.ok_or_else(|| place("its step is none of the saga's".into()))?;
                    Record::Done(step as u8, compensated)
                }
                EntryKind::Idle(_) => Record::Idle,
                kind => return Err(place(format!("a decider writes no {kind:?}"))),
            };
            let saga = self.saga(entry.saga);
            self.decisions.saga.push(saga);
            self.decisions.record.push(what);
            self.decisions.row.push(*row);
        }
        Ok(())
    }

    fn note_defects(&mut self, service: &str, pages: &Pages<'_>) {
        if let Some((at, one, other)) = pages.rewritten {
            self.rewritten.push((service.to_owned(), at, one, other));
        }
        if let Some(at) = pages.gap {
            self.missing.push(format!("no client read position {at} of the journal of {service}"));
        } else if pages.entries.is_empty() && pages.end.is_none() {
            self.missing.push(format!("no client read the journal of {service}"));
        } else if pages.end.is_none() {
            self.missing.push(format!("no client read the journal of {service} to its end"));
        }
    }
}

/// The service whose journal or state `op` reads, the first position, and whether it reads all of
/// it.
fn parse_request<'h>(op: Op<'h>) -> Result<(&'h str, usize, bool), CheckError> {
    let arg = stored(op.arg());
    if let Some(service) = arg.and_then(Value::str) {
        return Ok((service, 0, true));
    }
    let service = arg.and_then(|arg| arg.get("service")?.str());
    let from = arg.and_then(|arg| arg.get("from")?.int());
    match (service, from.and_then(|from| usize::try_from(from).ok())) {
        (Some(service), Some(from)) => Ok((service, from, false)),
        _ => Err(malformed(op, "a service, or {service, from}")),
    }
}
