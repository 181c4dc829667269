//! [`Log`]: the effects and outcomes of all sagas, whatever they were read from.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use danso_checkers_common::brief::brief;
use danso_checkers_common::index::indices;
use danso_checkers_common::index_types;
use danso_checkers_common::rows::Rows;
use danso_import::history::words::plain;
use danso_vocab::words::joined;
use danso_vocab::{OpId, Value};
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use super::clock::{Clock, Interval};
use super::resolution::{OUTCOMES, SOURCES, Values};
use super::survey::Survey;
use super::unseen::Unseen;
use super::{attempt, cells, rows};
use crate::table::condition::{is_blank, setting};
use crate::table::{Action, Field, Reported, SagaTable, decimal};

pub use super::attempt::Attempt;
pub(crate) use super::attempt::Uncertainty;

/// The number of different unknown names that are kept.
const MAX_NAMES: usize = 1_000;
/// The number of different defects from which no more unknown outcomes are questioned.
pub(crate) const MAX_DEFECTS: usize = 16;
/// The number of fields that a message lists.
const MAX_FIELDS: usize = 12;

index_types! {
/// A saga, by first appearance.
pub(crate) struct SagaIdx;
/// An effect, by first appearance.
pub(crate) struct EffectIdx;
}

/// Where something was read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Place {
    /// The id of the operation that shows it.
    pub(crate) op: u32,
    /// The number of its file.
    pub(crate) file: u32,
    /// Its line in that file, or its row in the result of that operation; from 1.
    pub(crate) line: u32,
    /// The number of its span, if it is one; from 1.
    pub(crate) span: u32,
}

impl Place {
    pub(crate) fn op(self) -> OpId {
        OpId(self.op)
    }
}

/// A row of a step or of a compensation.
#[derive(Clone)]
pub(crate) struct Effect {
    pub(crate) saga: SagaIdx,
    pub(crate) action: Action,
    pub(crate) attempt: Attempt,
    /// Of a failed attempt.
    pub(crate) uncertainty: Uncertainty,
    /// Its item, if its step occurs once for each.
    pub(crate) item: Option<Arc<str>>,
    pub(crate) time: Option<Interval>,
    pub(crate) place: Place,
    /// What it moves of each conserved quantity; empty if its step moves none.
    pub(crate) moves: Box<[Movement]>,
    /// [`Log::add`] takes these.
    pub(crate) details: Option<Box<Details>>,
}

/// What only few rows show.
#[derive(Clone, Default)]
pub(crate) struct Details {
    /// It is the row of a step, which its compensation has updated.
    implies_step: bool,
    failure: Option<(Field, String)>,
    bad_amount: Option<String>,
}

/// What takes effect at most once: an action of a saga, for one item.
type Occurrence = (SagaIdx, Action, Option<Arc<str>>);

impl Effect {
    /// Says which value of which field shows that it failed.
    pub(crate) fn set_failure(&mut self, field: Field, value: String) {
        self.details.get_or_insert_default().failure.get_or_insert((field, value));
    }

    fn occurrence(&self) -> Occurrence {
        (self.saga, self.action, self.item.clone())
    }

    /// The source of its timestamp, and that timestamp.
    pub(crate) fn moment(&self) -> Option<(usize, Interval)> {
        Some((self.action.step(), self.time?))
    }

    /// Whether it is a failed attempt of this kind.
    pub(crate) fn is_uncertain(&self, why: Uncertainty) -> bool {
        self.attempt == Attempt::Failed && self.uncertainty == why
    }

    pub(crate) fn is_proven(&self) -> bool {
        self.attempt == Attempt::Done
    }
}

/// The amount that an effect moves, in billionths. What its row lacks is `None`.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Movement {
    pub(crate) amount: Option<i128>,
    /// Empty for a quantity without objects.
    pub(crate) object: Option<Box<str>>,
}

/// An outcome that the application reported.
#[derive(Clone)]
pub(crate) struct Claim {
    /// In the user's words; empty for a `start` that failed.
    pub(crate) word: Box<str>,
    pub(crate) place: Place,
    pub(crate) time: Option<Interval>,
}

/// What is known about a saga apart from its effects.
#[derive(Default)]
pub(crate) struct Saga {
    pub(crate) id: Arc<str>,
    pub(crate) start: Option<OpId>,
    /// Whether it may belong to a `start` that returned no id.
    pub(crate) is_unnamed: bool,
    /// The first report of each end.
    pub(crate) committed: Option<Box<Claim>>,
    pub(crate) aborted: Option<Box<Claim>>,
    /// The last report that it has not ended, or that an accepted saga is unknown.
    pub(crate) open: Option<Box<Claim>>,
    /// The report that it has ended, which does not say how. No effect follows it.
    pub(crate) ended: Option<Box<Claim>>,
    /// Whether the evidence has all of it, from its beginning to its end.
    pub(crate) is_whole: bool,
}

impl Saga {
    /// The timestamps of its outcomes, with their source.
    pub(crate) fn moments(&self) -> impl Iterator<Item = (usize, Interval)> {
        let claims =
            [&self.open, &self.committed, &self.aborted, &self.ended].into_iter().flatten();
        claims.filter_map(|claim| Some((OUTCOMES, claim.time?)))
    }
}

/// What is wrong with a cell.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Defect {
    Time,
    /// A time such as 0 or 1970-01-01 among dates.
    OddTime,
    Amount,
    /// The name of a step in another field, in a row without a step.
    Misplaced,
    /// Another spelling of this step.
    Step(String),
    /// This word, which `outcomes` does not define.
    Outcome(String),
}

/// The first cell with a defect, and the ids of the sagas of all.
pub(crate) struct Defective {
    pub(crate) text: String,
    pub(crate) place: Place,
    pub(crate) sagas: Vec<Box<str>>,
}

/// A row that may be an effect.
pub(crate) struct Row {
    pub(crate) saga: SagaIdx,
    pub(crate) action: Action,
    pub(crate) place: Place,
    pub(crate) is_done: bool,
}

/// What is known about rows apart from their effects, until they are reviewed.
#[derive(Default)]
pub(crate) struct Reading {
    pub(crate) rows: Vec<Row>,
    pub(crate) survey: Survey,
    pub(crate) defects: BTreeMap<Defect, Defective>,
    pub(crate) has_times: bool,
    pub(crate) has_ids: bool,
    pub(crate) has_outcome_field: bool,
    pub(crate) failed_outcomes: Vec<((SagaIdx, Reported, Claim), Attempt)>,
    /// The times that are not dates of this century, and the cell of the first.
    undated: Vec<(SagaIdx, i128)>,
    first_undated: Option<(String, Place)>,
    /// The compensations that imply their steps; then both, once those were added.
    updated: Vec<EffectIdx>,
    unordered: Vec<EffectIdx>,
}

impl Reading {
    pub(crate) fn defect(&mut self, defect: Defect, saga: &str, text: &str, place: Place) {
        let first = || Defective { text: text.to_owned(), place, sagas: Vec::new() };
        self.defects.entry(defect).or_insert_with(first).sagas.push(saga.into());
    }
}

/// The effects and outcomes of all sagas.
#[derive(Default)]
pub(crate) struct Log {
    pub(crate) sagas: IndexVec<SagaIdx, Saga>,
    pub(crate) effects: IndexVec<EffectIdx, Effect>,
    pub(crate) clock: Clock,
    pub(crate) reading: Reading,
    pub(crate) unseen: Unseen,
    /// The sagas whose rows may have been misread, and why.
    pub(crate) unjudged: FxHashMap<SagaIdx, Arc<str>>,
    /// For each action, a field and its values in failed attempts.
    failures: BTreeMap<Action, (Field, Vec<String>)>,
    /// The names that are neither a step nor a compensation, with their numbers of rows.
    pub(crate) ignored: BTreeMap<String, u64>,
    /// The steps that have any row, and those whose compensation has one.
    pub(crate) seen: [u32; 2],
    /// The same for rows in the results of other services.
    elsewhere: [u32; 2],
    ids: FxHashMap<Arc<str>, SagaIdx>,
    /// The values of `effect.id`.
    effect_ids: FxHashSet<(Occurrence, Box<str>)>,
    /// The steps that have each item of a saga.
    item_steps: FxHashMap<(SagaIdx, Arc<str>), u32>,
    /// The sets of steps that have an item in common.
    pub(crate) shared_items: BTreeSet<u32>,
}

impl Log {
    pub(crate) fn find(&self, id: &str) -> Option<SagaIdx> {
        self.ids.get(&*cells::canonical_id(id)).copied()
    }

    /// The saga with this id, which is added if it is new.
    pub(crate) fn saga(&mut self, id: &str) -> SagaIdx {
        self.find(id).unwrap_or_else(|| {
            let id: Arc<str> = id.into();
            let saga = self.sagas.push(Saga { id: id.clone(), ..Saga::default() });
            let canonical = cells::canonical_id(&id);
            self.ids.insert(if *canonical == *id { id.clone() } else { canonical.into() }, saga);
            saga
        })
    }

    /// All timestamps, with their sources.
    pub(crate) fn moments(&self) -> impl Iterator<Item = (usize, Interval)> {
        let effects = self.effects.iter().filter_map(Effect::moment);
        effects.chain(self.sagas.iter().flat_map(Saga::moments))
    }

    /// Gives the clock its resolutions, once all rows have been read.
    pub(crate) fn measure_clock(&mut self, table: &SagaTable) {
        let mut values = [Values::default(); SOURCES];
        for (source, time) in self.moments() {
            // A span has its uncertainty in its interval.
            values[source].add(if time.start == time.end { time.start } else { 1 });
        }
        let mut times: Vec<_> =
            self.effects.iter().filter_map(|it| Some((it.saga, it.time?.start))).collect();
        times.sort_unstable();
        self.clock.measure(table, &values, times.windows(2).any(|pair| pair[0] == pair[1]));
    }

    /// The effects of each saga.
    pub(crate) fn by_saga(&self) -> Rows<EffectIdx, SagaIdx> {
        let sagas = self.effects.iter().map(|effect| effect.saga);
        Rows::new(self.sagas.len(), sagas.zip(indices(self.effects.len())))
    }

    pub(crate) fn ignore(&mut self, name: &str) {
        if let Some(count) = self.ignored.get_mut(name) {
            *count += 1;
        } else if self.ignored.len() < MAX_NAMES {
            self.ignored.insert(name.to_owned(), 1);
        }
    }

    /// Adds the rows of these steps in a result of `effects`. Services that share a table also
    /// return the rows of the others.
    pub(crate) fn add_read(
        &mut self,
        table: &SagaTable,
        steps: u32,
        result: &Value,
        place: Place,
    ) -> Result<(), String> {
        let fields = &table.effect;
        rows::for_each(result, fields, &mut |row, line| {
            let place = Place { line, ..place };
            let name = fields.step.text(row).ok_or_else(|| lacks(row, "step", &fields.step))?;
            match table.action(&name).map(|named| fields.action(row, named)) {
                None => self.ignore_row(table, row, &name, place),
                Some(action) if action.mask() & steps == 0 => {
                    self.elsewhere[usize::from(action.is_undo)] |= action.mask();
                }
                action => _ = self.add_row(table, row, action, place)?,
            }
            Ok(())
        })?;
        self.add_implied_steps();
        Ok(())
    }

    /// Adds the row of an effect, or of an outcome. Returns its saga and its time.
    pub(crate) fn add_row(
        &mut self,
        table: &SagaTable,
        row: &Value,
        action: Option<Action>,
        place: Place,
    ) -> Result<(SagaIdx, Option<Interval>), String> {
        let fields = &table.effect;
        let id = fields.saga.text(row).ok_or_else(|| lacks(row, "saga", &fields.saga))?;
        let effect_id = effect_id(table, row);
        effect_id.as_deref().into_iter().chain([&*id]).try_for_each(cells::check_id)?;
        let (saga, cell) = (self.saga(&id), time_cell(table, row));
        let read =
            cell.and_then(|cell| self.clock.read(cell, action.map(Action::step), fields.unit));
        match (cell, read) {
            (Some(cell), None) => self.reading.defect(Defect::Time, &id, &text(cell), place),
            (Some(cell), Some((time, false))) => {
                self.reading.first_undated.get_or_insert_with(|| (text(cell), place));
                self.reading.undated.push((saga, time.start));
            }
            _ => {}
        }
        let (time, reading) = (read.map(|(time, _)| time), &mut self.reading);
        // If the third cell only has words, it is not a timestamp.
        let is_named = fields.at.is_declared() || row.list().is_none();
        let has_time = time.is_some()
            || cell.is_some_and(|it| is_named || text(it).contains(|c: char| c.is_ascii_digit()));
        reading.has_times |= has_time;
        reading.has_ids |= effect_id.is_some();
        if let Some(action) = action {
            let effect = effect(table, row, saga, action, time, place);
            if effect.attempt != Attempt::Refused {
                reading.survey.add(table, row, reading.rows.len() as u32, has_time);
                reading.rows.push(Row { saga, action, place, is_done: effect.is_proven() });
            }
            self.add(effect, effect_id);
        }
        Ok((saga, time))
    }

    /// Counts a row whose step is not in the table, and notes if that is misspelled.
    pub(crate) fn ignore_row(&mut self, table: &SagaTable, row: &Value, name: &str, place: Place) {
        self.ignore(name);
        let (found, id) = (plain(name), table.effect.saga.text(row).unwrap_or_default());
        let mut names = table.steps.iter().flat_map(|step| step.undo.iter().chain([&step.name]));
        if let Some(known) = names.find(|known| plain(known) == found) {
            self.reading.defect(Defect::Step(known.clone()), &id, name, place);
        }
    }

    /// Notes if a row without a step has the name of one in another field.
    pub(crate) fn skip_row(&mut self, table: &SagaTable, row: &Value, place: Place) {
        let texts =
            row.map().into_iter().flatten().filter_map(|(name, it)| Some((name, it.str()?)));
        let mut steps = texts.filter(|(_, text)| table.action(text).is_some());
        if let Some((_, step)) = steps.find(|(name, _)| !table.effect.ignores(&Field::new(name))) {
            let id = table.effect.saga.text(row).unwrap_or_default();
            self.reading.defect(Defect::Misplaced, &id, step, place);
        }
    }

    /// Adds an effect, unless one with this id is known.
    pub(crate) fn add(&mut self, mut effect: Effect, id: Option<Box<str>>) {
        let Details { implies_step, failure, bad_amount } =
            effect.details.take().map(|it| *it).unwrap_or_default();
        if let Some(text) = bad_amount {
            self.reading.defect(Defect::Amount, &self.sagas[effect.saga].id, &text, effect.place);
        }
        if let Some((field, value)) = failure.filter(|_| effect.is_uncertain(Uncertainty::Error)) {
            let (first, values) =
                self.failures.entry(effect.action).or_insert_with(|| (field.clone(), Vec::new()));
            if values.len() < MAX_FIELDS && !values.contains(&value) && first.is(&field) {
                values.push(value);
            }
        }
        if let Some(item) = &effect.item {
            let steps = self.item_steps.entry((effect.saga, item.clone())).or_default();
            *steps |= effect.action.mask();
            self.shared_items.extend((steps.count_ones() > 1).then_some(*steps));
        }
        let id = id.filter(|_| effect.is_proven());
        if id.is_none_or(|id| self.effect_ids.insert((effect.occurrence(), id))) {
            self.seen[usize::from(effect.action.is_undo)] |= effect.action.mask();
            let at = self.effects.push(effect);
            self.reading.updated.extend(implies_step.then_some(at));
        }
    }

    /// Adds the steps of the rows that were updated in place, unless they have rows of their own.
    fn add_implied_steps(&mut self) {
        let updated = std::mem::take(&mut self.reading.updated);
        if updated.is_empty() {
            return;
        }
        let proven = self.effects.iter().filter(|effect| effect.is_proven());
        let mut known: FxHashSet<_> = proven.map(Effect::occurrence).collect();
        for at in updated {
            let undo = self.effects[at].clone();
            let step = Effect {
                action: Action::forward(undo.action.step()),
                attempt: Attempt::Done,
                ..undo
            };
            if known.insert(step.occurrence()) {
                self.reading.unordered.extend([at, self.effects.next_idx()]);
                self.add(step, None);
            }
        }
    }

    /// Ends reading, and corrects the times that order nothing. `others` are those of outcomes.
    pub(crate) fn settle<'t>(&mut self, others: impl Iterator<Item = &'t mut Option<Interval>>) {
        self.add_implied_steps();
        if self.clock.keep_only_dates()
            && let Some((text, place)) = self.reading.first_undated.take()
        {
            let mut odd = FxHashSet::default();
            for (saga, time) in std::mem::take(&mut self.reading.undated) {
                self.reading.defect(Defect::OddTime, &self.sagas[saga].id, &text, place);
                odd.insert(time);
            }
            let clear =
                |time: &mut Option<Interval>| _ = time.take_if(|it| odd.contains(&it.start));
            self.effects.iter_mut().map(|effect| &mut effect.time).for_each(clear);
            others.for_each(clear);
        }
        // The time of a row that was updated may be that of the step or of the compensation.
        let mut extents = FxHashMap::<SagaIdx, Interval>::default();
        for effect in self.effects.iter().filter(|_| !self.reading.unordered.is_empty()) {
            let Some(time) = effect.time else { continue };
            let all = extents.entry(effect.saga).or_insert(time);
            *all = all.hull(time);
        }
        for &at in &self.reading.unordered {
            self.effects[at].time = extents.get(&self.effects[at].saga).copied();
        }
    }

    /// The setting that makes the failed attempts of an action refusals, as the end of a sentence.
    pub(crate) fn refusal_advice(&self, table: &SagaTable, action: Action) -> String {
        let Some(failure) = self.failures.get(&action) else { return String::new() };
        let setting = setting("refused", &table.effect.refused, &vec![failure.clone()]);
        format!("; if such attempts never take effect, set `{setting}` in `effect`")
    }

    /// A mistake in the table that would explain why no row at all has this action.
    pub(crate) fn misnamed(&self, table: &SagaTable, action: Action) -> Option<String> {
        let (name, side) = (table.name(action), usize::from(action.is_undo));
        if self.seen[side] & action.mask() != 0 {
            return None;
        }
        if self.elsewhere[side] & action.mask() != 0 {
            return Some(format!("only other services have rows of {name}; correct its `service`"));
        }
        let other = self.ignored.keys().find(|other| resembles(other, name))?;
        Some(format!(
            "no row has the step `{name}`, but some have `{}`; correct the name",
            brief(other)
        ))
    }
}

/// The effect that a row describes.
pub(crate) fn effect(
    table: &SagaTable,
    row: &Value,
    saga: SagaIdx,
    action: Action,
    time: Option<Interval>,
    place: Place,
) -> Effect {
    let fields = &table.effect;
    let (action, attempt) = (fields.action(row, action), Attempt::from_row(fields, row));
    let mut bad_amount = None;
    let is_moved = table.conserved.iter().any(|quantity| quantity.steps() & action.mask() != 0);
    let moves = table.conserved.iter().filter(|_| is_moved).map(|quantity| Movement {
        amount: match &quantity.amount {
            // A ledger may write what it takes as a negative amount.
            Some(field) => field.get(row).and_then(|cell| {
                let amount = cells::amount(cell);
                if amount.is_none()
                    && attempt == Attempt::Done
                    && !(action.is_undo && is_blank(cell))
                {
                    bad_amount = Some(text(cell));
                }
                amount
            }),
            None => decimal(&Value::Int(1)).map(|(one, _)| one),
        },
        object: quantity.object.as_ref().map_or(Some("".into()), |it| it.text(row).map(Into::into)),
    });
    let moves = moves.collect();
    let implies_step =
        !fields.compensated.is_empty() && fields.action(row, Action::forward(0)).is_undo;
    let failure = if attempt == Attempt::Failed { attempt::failure(fields, row) } else { None };
    let details = (implies_step || failure.is_some() || bad_amount.is_some())
        .then(|| Box::new(Details { implies_step, failure, bad_amount }));
    let uncertainty =
        Uncertainty::timeout_if(attempt == Attempt::Failed && attempt::shows_timeout(table, row));
    let item = table.steps[action.step()].item.as_ref().and_then(|field| field.text(row));
    let item = item.map(|text| cells::canonical_id(&text).into());
    Effect { saga, action, attempt, uncertainty, item, time, place, moves, details }
}

fn text(cell: &Value) -> String {
    cell.str().map_or_else(|| brief(cell), str::to_owned)
}

/// The cell with the timestamp. The third cell of a row without names may have something else.
fn time_cell<'r>(table: &SagaTable, row: &'r Value) -> Option<&'r Value> {
    let fields = &table.effect;
    let cell = fields.at.get(row).filter(|_| !fields.ignores(&fields.at))?;
    if fields.at.is_declared() || row.list().is_none() {
        return Some(cell);
    }
    let mut others = table.value_fields().chain(fields.condition_fields()).chain(&fields.ignore);
    let is_taken = others.any(|field| field.get(row).is_some_and(|it| std::ptr::eq(it, cell)));
    (!is_taken).then_some(cell)
}

pub(crate) fn effect_id(table: &SagaTable, row: &Value) -> Option<Box<str>> {
    table.effect.id.as_ref()?.text(row).map(|id| cells::canonical_id(&id).into())
}

/// The message for a row without the field that `effect.KEY` names.
pub(crate) fn lacks(row: &Value, key: &str, field: &dyn std::fmt::Display) -> String {
    let fix = match row.map() {
        Some(map) if !map.is_empty() => {
            let names = map.keys().take(MAX_FIELDS).map(|name| format!("\"/{}\"", brief(name)));
            joined(names, "or")
        }
        _ => "its position, as in \"/0\"".to_owned(),
    };
    format!("the row {} has no {key} in `{field}`; set effect.{key} to {fix}", brief(row))
}

/// Whether a name in rows may be another spelling of a name in the table.
fn resembles(found: &str, declared: &str) -> bool {
    let (found, declared) = (plain(found), plain(declared));
    declared.len() > 3 && (found.contains(&declared) || difference(&found, &declared) <= 2)
}

/// Whether the letters and digits of a word are those of `declared`, except perhaps for one.
pub(crate) fn is_near(letters: &str, declared: &str) -> bool {
    difference(letters, &plain(declared)) <= usize::from(declared.len() > 6)
}

/// The length of the longer name, without the beginning and the end that both have.
fn difference(a: &str, b: &str) -> usize {
    let prefix = a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count();
    let suffix = a.bytes().rev().zip(b.bytes().rev()).take_while(|(a, b)| a == b).count();
    a.len().max(b.len()).saturating_sub(prefix + suffix)
}
