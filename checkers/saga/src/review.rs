//! What keeps rows from being judged, once all have been read: cells that cannot be read, fields that
//! no row has, ids in several spellings, and [`unused`] fields that may have outcomes.
//!
//! Each doubt keeps the verdict from being valid. It affects only the sagas that it is about, so an
//! anomaly of another saga is still reported.

mod doubts;
mod unused;

use std::collections::BTreeMap;

use danso_checkers_common::brief::brief;
use danso_import::history::words::plain;
use rustc_hash::{FxHashMap, FxHashSet};

use self::doubts::Review;
use crate::effects::cells;
use crate::effects::log::{Attempt, Defect, Log, Place, SagaIdx};
use crate::effects::survey::Column;
use crate::judge::verdict::Remarks;
use crate::table::condition::{key, quoted};
use crate::table::{Action, SagaTable};

pub(crate) use self::doubts::Origin;

/// In the name of a field with timestamps.
const TIME_WORDS: [&str; 6] = ["at", "ts", "time", "timestamp", "created", "updated"];

/// Finds the sagas that cannot be judged, and adds what the verdict must say about the rows.
pub(crate) fn review(
    table: &SagaTable,
    log: &mut Log,
    origin: Origin,
    show: &dyn Fn(Place) -> String,
    remarks: &mut Remarks,
) {
    let (effects, unjudged) = (log.by_saga(), std::mem::take(&mut log.unjudged));
    let mut review = Review { table, log, effects, origin, show, remarks, unjudged };
    missing_fields(&mut review);
    missing_items(&mut review);
    unused::review(&mut review);
    defects(&mut review);
    spellings(&mut review);
    item_spellings(&mut review);
    units(&mut review);
    log.unjudged = review.unjudged;
    log.reading = Default::default();
}

fn missing_fields(review: &mut Review<'_>) {
    let (table, log) = (review.table, review.log);
    let (fields, reading) = (&table.effect, &log.reading);
    if !log.effects.is_empty() && !log.effects.iter().any(|it| it.is_proven()) {
        let lacks = |(field, _): &_| format!("no row has a value of `effect.done` in `{field}`");
        review.remarks.doubts.extend(fields.done.iter().map(lacks));
    }
    if reading.rows.is_empty() {
        return;
    }
    if !fields.ignores(&fields.at) {
        missing_times(review);
    }
    let lacks = |field: &dyn std::fmt::Display, key: &str| {
        format!("no row has the field `{field}`; correct or remove `{key}`")
    };
    if let Some(id) = fields.id.as_ref().filter(|_| !reading.has_ids) {
        review.doubt_if(log.sagas.indices(), lacks(id, "effect.id"), |case| case.has_repeats());
    }
    let mut outcomes = log.sagas.iter().map(|it| it.committed.is_some() || it.aborted.is_some());
    if review.origin == Origin::Files
        && fields.outcome.is_declared()
        && !reading.has_outcome_field
        && !outcomes.any(|is_known| is_known)
    {
        review.remarks.doubts.push(lacks(&fields.outcome, "effect.outcome"));
    }
    for (q, quantity) in table.conserved.iter().enumerate() {
        let moving = log.effects.iter().filter(|it| {
            it.is_proven() && !it.action.is_undo && quantity.steps() & it.action.mask() != 0
        });
        let has = moving.map(|it| [it.moves[q].amount.is_some(), it.moves[q].object.is_some()]);
        let Some([amount, object]) = has.reduce(|a, b| [a[0] || b[0], a[1] || b[1]]) else {
            continue;
        };
        let amount = amount || reading.defects.contains_key(&Defect::Amount);
        let missing = [(&quantity.amount, amount, "amount"), (&quantity.object, object, "object")];
        for (field, _, key) in missing.iter().filter(|(_, is_found, _)| !is_found) {
            review
                .remarks
                .doubts
                .extend(field.iter().map(|it| lacks(it, &format!("conserved.{key}"))));
        }
    }
}

/// Questions the rows that do not say which item they are about.
fn missing_items(review: &mut Review<'_>) {
    let (table, log) = (review.table, review.log);
    for (i, field) in
        table.steps.iter().enumerate().filter_map(|(i, it)| Some((i, it.item.as_ref()?)))
    {
        let lacking = log.effects.iter().filter(|it| {
            it.action.step() == i && it.item.is_none() && it.attempt != Attempt::Refused
        });
        let Some(first) = lacking.clone().next() else { continue };
        let (name, place) = (table.name(first.action), (review.show)(first.place));
        let why = format!(
            "{name} ({place}) has no item in `{field}`; record it, or correct `item` of the step"
        );
        review.doubt(lacking.map(|it| it.saga), why);
    }
}

/// Questions rows that have no timestamp, but should, or that have dates in another field.
fn missing_times(review: &mut Review<'_>) {
    let (table, reading) = (review.table, &review.log.reading);
    let at = &table.effect.at;
    let is_named = |it: &Column| it.words.iter().any(|word| TIME_WORDS.contains(&word.as_str()));
    let dated = reading.survey.columns.values().filter(|it| !it.dates.is_empty());
    let column = dated.rev().max_by_key(|it| (is_named(it), it.dates.len()));
    let fix = column.map_or("correct or remove `effect.at`".to_owned(), |it| {
        format!("set `at = {}` in `effect`", quoted(&it.field.to_string()))
    });
    if !reading.has_times && at.is_declared() {
        let why = format!("no row has a timestamp in `{at}`; {fix}");
        return review.doubt_if(review.log.sagas.indices(), why, |case| case.is_pending());
    }
    let Some(column) = column.filter(|it| is_named(it) || it.words.len() == 1) else { return };
    let (name, ignore) = (brief(&column.field), unused::ignoring(table, [&column.field]));
    let dates = column.dates.iter().map(|(row, time)| (&reading.rows[*row as usize], *time));
    let mut rows: Vec<_> = dates.map(|(row, time)| (row.saga, time, row.action)).collect();
    if reading.has_times {
        let why = format!(
            "some rows have a date in `{name}`, but none in `{at}`; rename that field, or set {ignore}"
        );
        return review.doubt_if(rows.iter().map(|it| it.0), why, |case| case.is_pending());
    }
    // Steps in the order of the table, then compensations in reverse, are legal in any saga.
    let rank = |it: Action| if it.is_undo { u8::MAX - it.step } else { it.step };
    rows.sort_unstable_by_key(|(saga, time, action)| (*saga, *time, rank(*action)));
    let depends = |rows: &&[(SagaIdx, i128, Action)]| {
        let case = review.case(rows[0].0);
        !rows.is_sorted_by_key(|it| rank(it.2))
            || review.origin == Origin::Files && case.is_pending()
    };
    let sagas: Vec<_> =
        rows.chunk_by(|a, b| a.0 == b.0).filter(depends).map(|it| it[0].0).collect();
    let why = format!("the dates in `{name}` may show an anomaly; {fix}, or else set {ignore}");
    review.doubt_if(sagas, why, |_| false);
}

fn defects(review: &mut Review<'_>) {
    let (table, log) = (review.table, review.log);
    for (defect, found) in &log.reading.defects {
        let what = format!("`{}` ({})", brief(&found.text), (review.show)(found.place));
        let sagas = found.sagas.iter().filter_map(|id| log.find(id));
        let ignore = unused::ignoring(table, [&table.effect.at]);
        let why = match defect {
            Defect::Time if !log.reading.has_times => continue,
            Defect::Time => format!(
                "{what} cannot be read as a time; write a Unix time with all its digits or a date such as \
                 2026-03-02 09:00:01.250, empty the cell, or set {ignore}"
            ),
            Defect::OddTime => format!(
                "the time {what} does not fit the dates of other rows; correct or empty the cell, or set {ignore}"
            ),
            Defect::Amount => format!("{what} cannot be read as an amount; write it as in 1200.50"),
            Defect::Misplaced => format!(
                "the step {what} is not in `{}`; rename its field, or add that to `effect.ignore`",
                table.effect.step
            ),
            Defect::Step(name) => format!("{what} resembles the step `{name}`; correct the name"),
            Defect::Outcome(word) => {
                let known = table
                    .outcomes
                    .iter()
                    .find(|(known, _)| crate::effects::log::is_near(&plain(word), known));
                match known {
                    Some((known, meaning)) => format!(
                        "{what} resembles the outcome `{known}`; add `{} = \"{}\"` to `outcomes`",
                        key(word),
                        meaning.word()
                    ),
                    None => {
                        let is_open = |saga: &SagaIdx| review.case(*saga).claim().is_none();
                        let sagas: Vec<_> = sagas.filter(is_open).collect();
                        let why = format!(
                            "the outcome {what} is not defined; add `{} = \"{}\"` to `outcomes`, or its true meaning",
                            key(word),
                            unused::likely_outcome(table, word).word()
                        );
                        review.doubt_if(sagas, why, |_| false);
                        continue;
                    }
                }
            }
        };
        match defect {
            // Without all its times, a saga may seem to have been idle.
            Defect::Time | Defect::OddTime => review.doubt_if(sagas, why, |case| case.is_pending()),
            _ if sagas.clone().next().is_none() => review.remarks.doubts.push(why),
            _ => review.doubt(sagas, why),
        }
    }
}

/// Questions sagas that may be parts of one, and those that may be several.
fn spellings(review: &mut Review<'_>) {
    let log = review.log;
    let mut firsts = FxHashMap::default();
    let mut pairs = Vec::new();
    for (at, saga) in log.sagas.iter_enumerated() {
        let first = *firsts.entry(cells::loose_id(&saga.id)).or_insert(at);
        // Two sagas would begin with the same step.
        let both = || review.case(first).applied & review.case(at).applied;
        let is_started = saga.start.is_some() && log.sagas[first].start.is_some();
        if first != at && !is_started && both() & review.table.mask(|step| step.needs == 0) == 0 {
            pairs.push([first, at]);
        }
    }
    if let Some([a, b]) = pairs.first().map(|pair| pair.map(|at| brief(&log.sagas[at].id))) {
        review.doubt(
            pairs.concat(),
            format!("`{a}` and `{b}` may be one id; write each id in one way"),
        );
    }
    if log.sagas.iter().all(|saga| cells::may_be_rounded(&saga.id)) {
        let merged: Vec<_> =
            log.sagas.indices().filter(|at| review.case(*at).has_repeats()).collect();
        review.doubt(
            merged,
            "the ids seem to be rounded to 15 digits; export them as text".to_owned(),
        );
    }
}

/// Questions sagas in which a step or compensation may have an item only in another spelling.
fn item_spellings(review: &mut Review<'_>) {
    let mut actions = BTreeMap::<_, BTreeMap<&str, FxHashSet<Action>>>::new();
    for effect in &review.log.effects {
        if let Some(item) = effect.item.as_deref() {
            let spellings = actions.entry((effect.saga, cells::loose_id(item))).or_default();
            spellings.entry(item).or_default().insert(effect.action);
        }
    }
    let pairs = actions.iter().filter_map(|((saga, _), spellings)| {
        let ((a, of_a), (b, of_b)) = (spellings.first_key_value()?, spellings.last_key_value()?);
        of_a.is_disjoint(of_b).then_some((*saga, [a, b].map(brief)))
    });
    if let Some((_, [a, b])) = pairs.clone().next() {
        let why = format!("`{a}` and `{b}` may be one item; write each item in one way");
        review.doubt(pairs.map(|(saga, _)| saga), why);
    }
}

/// Names the unit that was assumed, and asks for it where the verdict depends on it.
fn units(review: &mut Review<'_>) {
    let (log, clock) = (review.log, &review.log.clock);
    let has_open = || log.sagas.indices().any(|at| review.case(at).is_pending());
    let is_needed = || clock.skew() > 0 || review.origin == Origin::Files && has_open();
    if clock.may_count_days() && is_needed() {
        let why = "the timestamps may count days, as those of spreadsheets do; set `unit = \"d\"` \
                   or `unit = \"s\"` in `effect`";
        review.remarks.doubts.push(why.to_owned());
    } else if clock.has_counters() && clock.has_unit() {
        review
            .remarks
            .note("timestamps were read as seconds; `effect.unit` changes that".to_owned());
    } else if clock.has_counters() && clock.skew() > 0 {
        let why =
            "max-skew needs the unit of the timestamps; set it in `effect`, as in `unit = \"ms\"`";
        review.remarks.doubts.push(why.to_owned());
    }
}
