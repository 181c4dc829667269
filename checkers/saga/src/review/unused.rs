//! Unused fields that may mark failed attempts, compensations or the outcomes of sagas, and the
//! settings that would use them.

use danso_checkers_common::brief::brief;
use danso_import::history::field_kind::{FieldKind, Meaning};
use danso_import::history::outcomes::{MIN_SETTING_ROWS, Suggestion, UnusedField};
use danso_import::history::words;
use danso_vocab::Status;
use danso_vocab::words::joined;
use rustc_hash::{FxHashMap, FxHashSet};

use super::doubts::{Origin, Review};
use crate::effects::attempt::{self, Attempt};
use crate::effects::log::{Row, SagaIdx};
use crate::effects::survey::{Column, MAX_VALUES};
use crate::table::condition::{ANY, Condition, key, quoted, setting};
use crate::table::{Action, Field, Reported, SagaOutcome, SagaTable};

/// The number of unused fields that a verdict names.
const MAX_LISTED: usize = 8;
/// The number of letters that `booked` must share with `book_flight`.
const STEM: usize = 4;

/// A value of a field, with its meaning in view of all rows.
struct Entry<'c> {
    text: &'c str,
    rows: Vec<&'c Row>,
    attempt: Attempt,
    /// Whether the other values may be the ones that mark failures.
    is_guess: bool,
    /// Whether it is a truth value of a boolean field that no condition names.
    is_flag: bool,
    /// Whether it suggests a compensation in rows that were read as steps.
    is_undo: bool,
}

/// The settings to propose, and the rows that they would change.
#[derive(Default)]
struct Proposal<'c> {
    done: Condition,
    undo: Condition,
    compensated: Condition,
    refused: Condition,
    /// The refusals together with the other failures.
    failed: Condition,
    fields: Vec<&'c Field>,
    example: Option<String>,
    failed_rows: FxHashSet<*const Row>,
    sagas: Vec<SagaIdx>,
}

pub(super) fn review(review: &mut Review<'_>) {
    let (fields, survey) = (&review.table.effect, &review.log.reading.survey);
    let mut columns: Vec<&Column> = survey.columns.values().filter(|it| it.filled > 0).collect();
    columns.sort_by_key(|column| column.kind);
    let mut sizes = FxHashMap::<SagaIdx, usize>::default();
    review.log.reading.rows.iter().for_each(|row| *sizes.entry(row.saga).or_default() += 1);
    let mut totals = FxHashMap::<Action, u64>::default();
    let done = review.log.reading.rows.iter().filter(|row| row.is_done);
    done.for_each(|row| *totals.entry(row.action).or_default() += 1);
    let (mut proposal, mut names, mut has_status) = (Proposal::default(), Vec::new(), false);
    for column in columns {
        let is_outcome = review.origin == Origin::Files && fields.outcome.is(&column.field);
        let is_named = fields.condition_fields().any(|field| field.is(&column.field));
        let mut entries = entries(review, column, &totals);
        entries.retain(|it| {
            !is_outcome || !it.text.is_empty() && !review.table.outcomes.contains_key(it.text)
        });
        // The error of an earlier attempt stays in a row whose status has changed.
        let is_stale = has_status && column.words.iter().any(|it| it == "last" || it == "previous");
        let is_flag = entries.iter().any(|it| it.is_flag) && !is_outcome;
        if !is_named && !is_flag && is_about_sagas(review, column, &entries, &sizes) {
            ask_for_outcomes(review, column, &entries);
        } else if !is_stale || is_flag {
            has_status |= column.kind <= FieldKind::Success;
            proposal.add(review, column, &entries);
        }
        if !is_outcome && !is_named && !proposal.fields.iter().any(|it| it.is(&column.field)) {
            names.push(format!("`{}`", brief(&column.field)));
        }
    }
    if let Some(why) = proposal.message(review.table) {
        review.doubt(proposal.sagas, why);
    }
    if !names.is_empty() {
        let noun = if names.len() == 1 { "field" } else { "fields" };
        let more = (names.len() > MAX_LISTED).then(|| "others".to_owned());
        let names = joined(names.into_iter().take(MAX_LISTED).chain(more), "and");
        review.remarks.note(format!("ignored the {noun} {names}"));
    }
}

/// What the values of a field suggest, by the rules that histories have too.
fn suggestions(
    review: &Review<'_>,
    column: &Column,
    groups: &[(&str, Vec<&Row>)],
    totals: &FxHashMap<Action, u64>,
) -> (Vec<Suggestion>, bool) {
    let mut filled = FxHashMap::<Action, u64>::default();
    let rows = groups.iter().filter(|(text, _)| !text.is_empty()).flat_map(|(_, rows)| rows);
    rows.filter(|row| row.is_done).for_each(|row| *filled.entry(row.action).or_default() += 1);
    let done = |rows: &[&Row]| rows.iter().filter(|row| row.is_done).count() as u64;
    let is_sparse = column.filled < review.log.reading.rows.len();
    let field = UnusedField {
        path: &column.field.name(),
        values: groups.iter().map(|(text, rows)| (*text, done(rows))).collect(),
        has_more: column.has_more,
        is_sparse,
        is_partial: !column.has_more && filled.iter().any(|(action, with)| *with < totals[action]),
        may_be_setting: !is_sparse || filled.values().all(|with| *with >= MIN_SETTING_ROWS),
        has_effects: true,
        is_stated: !review.table.effect.done.is_empty(),
    };
    (field.suggestions(column.kind), field.is_boolean())
}

/// The values of a field with their rows. A row that lacks a boolean field has the empty one.
fn groups<'c>(column: &'c Column, all: &'c [Row]) -> Vec<(&'c str, Vec<&'c Row>)> {
    let rows = |numbers: &[u32]| numbers.iter().map(|at| &all[*at as usize]).collect::<Vec<_>>();
    let mut groups: Vec<_> =
        column.values.iter().map(|(text, it)| (&**text, rows(&it.rows))).collect();
    if column.values.keys().all(|text| words::truth(text) == Some(true)) {
        let present: FxHashSet<u32> =
            column.values.values().flat_map(|it| &it.rows).copied().collect();
        let actions: FxHashSet<Action> =
            present.iter().map(|at| all[*at as usize].action).collect();
        let lacking = (0..)
            .zip(all)
            .filter(|(at, row)| actions.contains(&row.action) && !present.contains(at));
        let lacking: Vec<&Row> = lacking.map(|(_, row)| row).collect();
        groups.extend((!lacking.is_empty()).then_some(("", lacking)));
    }
    groups
}

/// `totals` has the number of rows of each action that count as done.
fn entries<'c>(
    review: &Review<'c>,
    column: &'c Column,
    totals: &FxHashMap<Action, u64>,
) -> Vec<Entry<'c>> {
    let (table, groups) = (review.table, groups(column, &review.log.reading.rows));
    let (suggestions, is_boolean) = suggestions(review, column, &groups, totals);
    let is_named = table.effect.condition_fields().any(|field| field.is(&column.field));
    let meaning = |text: &str| column.values.get(text).map_or(Meaning::None, |it| it.meaning);
    let has_success = groups
        .iter()
        .any(|(text, _)| !text.is_empty() && meaning(text) == Meaning::Outcome(Status::Ok));
    let entry = |((text, rows), suggestion): ((&'c str, Vec<&'c Row>), Suggestion)| {
        let stem =
            text.get(..STEM).map(str::to_lowercase).filter(|_| words::split(text).len() == 1);
        let actions: FxHashSet<_> = rows.iter().map(|row| row.action).collect();
        let repeats_step = stem.is_some_and(|stem| {
            !has_success
                && !text.to_lowercase().ends_with("ing")
                && actions.iter().all(|it| table.name(*it).to_lowercase().contains(&stem))
        });
        let is_undo = matches!(meaning(text), Meaning::Undo(_))
            && !repeats_step
            && !(column.words.iter().any(|it| it == "next") && table.action(text).is_some())
            && actions.iter().any(|action| !action.is_undo);
        let attempt = match meaning(text) {
            _ if repeats_step || is_boolean && (is_named || is_undo) => Attempt::Done,
            Meaning::Outcome(outcome) if text == ANY => outcome.into(),
            _ => suggestion.outcome.into(),
        };
        Entry {
            text,
            rows,
            attempt,
            is_guess: suggestion.is_guess,
            is_flag: is_boolean && !is_named,
            is_undo,
        }
    };
    groups.into_iter().zip(suggestions).map(entry).collect()
}

/// Whether a field has the status of whole sagas: each has one value in all its rows, and the name,
/// the words or the rows show that it is not the status of steps.
fn is_about_sagas(
    review: &Review<'_>,
    column: &Column,
    entries: &[Entry<'_>],
    sizes: &FxHashMap<SagaIdx, usize>,
) -> bool {
    let table = review.table;
    if column.kind != FieldKind::Status {
        return false;
    }
    let mut owners = words::split(&table.effect.saga.name());
    owners.retain(|word| {
        word != "id" && Some(word) != words::split(&table.effect.step.name()).first()
    });
    let has = |word: &str| column.words.iter().any(|it| it == word);
    let is_named = ["saga", "workflow", "overall"].into_iter().any(has) && !has("step")
        || table.effect.outcome.is_declared() && table.effect.outcome.is(&column.field);
    let is_constant = |entry: &Entry<'_>| {
        let sagas: FxHashSet<SagaIdx> = entry.rows.iter().map(|row| row.saga).collect();
        sagas.iter().map(|saga| sizes[saga]).sum::<usize>() == entry.rows.len()
    };
    is_named
        || entries.iter().all(is_constant)
            && (owners.iter().any(|word| has(word)) && !has("step")
                || entries.iter().all(|it| table.outcomes.contains_key(it.text)))
}

/// The meaning to propose for a word.
pub(super) fn likely_outcome(table: &SagaTable, word: &str) -> Reported {
    let known = table.outcomes.iter().find(|(known, _)| known.eq_ignore_ascii_case(word));
    let plain = words::plain(word);
    known.map(|(_, meaning)| *meaning).unwrap_or_else(|| match FieldKind::Status.meaning(word) {
        _ if plain.ends_with("ing") || matches!(&*plain, "started" | "inprogress" | "new" | "") => {
            Reported::Open
        }
        Meaning::Outcome(Status::Ok) | Meaning::Unknown => Reported::Committed,
        _ => Reported::Aborted,
    })
}

/// The settings that make a field the outcome of sagas.
fn as_outcome(table: &SagaTable, column: &Column) -> String {
    let new = column.values.keys().filter(|it| !it.is_empty() && !table.outcomes.contains_key(*it));
    let new = new.map(|word| format!("{} = \"{}\"", key(word), likely_outcome(table, word).word()));
    let new = new.collect::<Vec<_>>().join(", ");
    let add = if new.is_empty() { new } else { format!(" and add `{new}` to `outcomes`") };
    format!("set `outcome = {}` in `effect`{add}", quoted(&column.field.to_string()))
}

/// Questions the sagas whose effects do not fit the outcome that a field may give them.
fn ask_for_outcomes(review: &mut Review<'_>, column: &Column, entries: &[Entry<'_>]) {
    let (table, mut sagas) = (review.table, Vec::new());
    for entry in entries.iter().filter(|_| review.origin == Origin::Files) {
        let outcome = likely_outcome(table, entry.text);
        let own: FxHashSet<SagaIdx> = entry.rows.iter().map(|row| row.saga).collect();
        sagas.extend(own.into_iter().filter(|saga| {
            let case = review.case(*saga);
            case.claim().is_none()
                && match outcome {
                    Reported::Committed => !case.is_complete(),
                    Reported::Aborted => {
                        case.pivots() != 0 || !case.gaps(Some(SagaOutcome::Aborted)).is_empty()
                    }
                    Reported::Ended => !case.gaps(None).is_empty(),
                    Reported::Open => false,
                }
        }));
    }
    let why = format!(
        "the field `{}` may have the outcomes of sagas; {}, or else set {}",
        brief(&column.field),
        as_outcome(table, column),
        ignoring(table, [&column.field])
    );
    review.doubt_if(sagas, why, |_| false);
}

/// The setting that also ignores these fields.
pub(super) fn ignoring<'f>(
    table: &'f SagaTable,
    fields: impl IntoIterator<Item = &'f Field>,
) -> String {
    let names: Vec<_> =
        table.effect.ignore.iter().chain(fields).map(|it| quoted(&it.to_string())).collect();
    format!("`ignore = [{}]` in `effect`", names.join(", "))
}

impl<'c> Proposal<'c> {
    fn add(&mut self, review: &Review<'_>, column: &'c Column, entries: &[Entry<'_>]) {
        let (table, fields) = (review.table, &review.table.effect);
        let condition = |has: &dyn Fn(&Entry<'_>) -> bool| -> Condition {
            let values: Vec<String> =
                entries.iter().filter(|it| has(it)).map(|it| it.text.to_owned()).collect();
            if values.is_empty() { Vec::new() } else { vec![(column.field.clone(), values)] }
        };
        // The user has decided what these values mean.
        let is_given = |it: &Entry<'_>| {
            fields.done.iter().any(|(field, values)| {
                field.is(&column.field) && values.iter().any(|v| words::same(v, it.text))
            })
        };
        let is_undo = |it: &Entry<'_>| it.is_undo && !is_given(it);
        let is_failed =
            |it: &Entry<'_>| it.attempt != Attempt::Done && (it.is_flag || fields.done.is_empty());
        let Some(first) = entries.iter().find(|it| is_undo(it) || is_failed(it)) else { return };
        self.fields.push(&column.field);
        let doubtful =
            || entries.iter().filter(|it| is_undo(it) || is_failed(it)).flat_map(|it| &it.rows);
        self.sagas.extend(doubtful().map(|row| row.saga));
        // The more common of two unknown words may be the one for failure.
        let unknown = entries.iter().filter(|it| it.is_guess);
        self.sagas.extend(unknown.flat_map(|it| &it.rows).map(|row| row.saga));
        let undo_rows: FxHashSet<_> = entries
            .iter()
            .filter(|it| is_undo(it))
            .flat_map(|it| &it.rows)
            .map(|it| (it.saga, it.action))
            .collect();
        let all = &review.log.reading.rows;
        let marked: usize = entries.iter().filter(|it| is_undo(it)).map(|it| it.rows.len()).sum();
        let is_in_place =
            all.iter().filter(|it| undo_rows.contains(&(it.saga, it.action))).count() == marked;
        let is_whole = |it: &Entry<'_>| is_undo(it) && is_in_place && it.attempt == Attempt::Done;
        if self.undo.is_empty() && self.compensated.is_empty() {
            self.compensated = condition(&is_whole);
            self.undo = condition(&|it| is_undo(it) && !is_whole(it));
            if fields.done.len() == 1 && fields.done[0].0.is(&column.field) {
                self.done =
                    condition(&|it| is_undo(it) && !is_whole(it) && it.attempt == Attempt::Done);
            }
        }
        let known = self.failed_rows.len();
        self.failed_rows.extend(
            entries
                .iter()
                .filter(|it| is_failed(it))
                .flat_map(|it| &it.rows)
                .map(|row| std::ptr::from_ref(*row)),
        );
        if self.failed_rows.len() > known {
            let mut done = condition(&|it| !is_failed(it) && !is_whole(it))
                .pop()
                .map_or(Vec::new(), |it| it.1);
            let has_status = !fields.done.is_empty() || doubtful().any(|row| row.place.span != 0);
            let is_timeout = attempt::is_timeout(&column.field.name(), first.text);
            if done.len() >= MAX_VALUES / 2 && column.kind != FieldKind::Status
                || first.is_flag && has_status && !is_timeout
            {
                // Free text has no list of values for success, and `done` would override a status.
                self.refused = condition(&is_failed);
            } else {
                let is_absent =
                    column.present < all.len() && entries.iter().all(|it| !it.text.is_empty());
                done.extend(is_absent.then(String::new));
                done.extend(done.is_empty().then(|| usual_success(column, first.text).to_owned()));
                self.done.push((column.field.clone(), done));
            }
            if self.failed.is_empty() && self.refused.is_empty() {
                self.refused = condition(&|it| it.attempt == Attempt::Refused);
                self.failed = condition(&|it| {
                    is_failed(it) && !attempt::is_timeout(&column.field.name(), it.text)
                });
            }
        }
        self.example.get_or_insert_with(|| {
            let place = first.rows.first().map(|row| (review.show)(row.place)).unwrap_or_default();
            let value = match first.text {
                "" => "empty".to_owned(),
                ANY => "set".to_owned(),
                text => format!("`{}`", brief(text)),
            };
            let what = if is_undo(first) { "a compensation" } else { "a failed attempt" };
            // Usually a saga stops at a failed step, so its other rows have another status.
            let sagas: FxHashSet<_> = first.rows.iter().map(|row| row.saga).collect();
            let is_constant =
                all.iter().filter(|row| sagas.contains(&row.saga)).count() == first.rows.len();
            let or = match is_constant
                && first.rows.len() > sagas.len()
                && column.kind == FieldKind::Status
                && review.origin == Origin::Files
            {
                true => format!(
                    " (if it is the status of the whole saga, {})",
                    as_outcome(table, column)
                ),
                false => String::new(),
            };
            format!(
                "the field `{}` is {value} in {place}, which may mark {what}{or}",
                brief(&column.field)
            )
        });
    }

    fn message(&self, table: &SagaTable) -> Option<String> {
        let (example, given) = (self.example.as_ref()?, &table.effect);
        let settings = [
            ("done", &given.done, &self.done),
            ("refused", &given.refused, &self.refused),
            ("undo", &given.undo, &self.undo),
            ("compensated", &given.compensated, &self.compensated),
        ];
        let settings = settings.into_iter().filter(|(.., new)| !new.is_empty());
        let settings: Vec<_> =
            settings.map(|(name, given, new)| setting(name, given, new)).collect();
        let [certain, all] =
            [&self.refused, &self.failed].map(|it| setting("refused", &given.refused, it));
        let more = match self.failed.iter().any(|(_, it)| it.len() <= MAX_LISTED) && certain != all
        {
            true => format!(", with `{all}` if such attempts never take effect"),
            false => String::new(),
        };
        let ignore = ignoring(table, self.fields.iter().copied());
        Some(format!(
            "{example}; set `{}` in `effect`{more}, or else set {ignore}",
            settings.join(", ")
        ))
    }
}

/// A value for success, where all rows have one like `failure`.
fn usual_success(column: &Column, failure: &str) -> &'static str {
    match (column.kind, words::truth(failure)) {
        (_, Some(true)) => "false",
        (_, Some(false)) => "true",
        (FieldKind::Error, _) => "",
        _ if words::http_status(failure).is_some() => "200",
        _ => "ok",
    }
}
