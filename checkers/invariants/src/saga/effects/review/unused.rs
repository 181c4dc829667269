//! Unused fields that may mark failed attempts, compensations or the outcomes of sagas, and the
//! settings that would use them.

use danso_checkers_common::brief::{brief, joined};
use danso_vocab::codec::history::words;
use rustc_hash::{FxHashMap, FxHashSet};

use super::doubts::{Origin, Review};
use crate::saga::effects::attempt::Attempt;
use crate::saga::effects::log::{Row, SagaIdx};
use crate::saga::effects::meaning::{Meaning, Topic};
use crate::saga::effects::survey::{Column, Group, MAX_VALUES};
use crate::saga::table::condition::{ANY, Condition, key, quoted, setting};
use crate::saga::table::{Field, Reported, SagaOutcome, SagaTable};

/// The number of unused fields that a verdict names.
const MAX_LISTED: usize = 8;
/// The number of letters that `booked` must share with `book_flight`.
const STEM: usize = 4;

/// A value of a field, with its meaning in view of all rows.
struct Entry<'c> {
    text: &'c str,
    rows: Vec<&'c Row>,
    attempt: Attempt,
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
    failed_rows: FxHashSet<u32>,
    sagas: Vec<SagaIdx>,
}

pub(super) fn review(review: &mut Review<'_>) {
    let (fields, survey) = (&review.table.effect, &review.log.reading.survey);
    let mut columns: Vec<&Column> = survey.columns.values().filter(|it| it.filled > 0).collect();
    columns.sort_by_key(|column| column.topic);
    let mut sizes = FxHashMap::<SagaIdx, usize>::default();
    review.log.reading.rows.iter().for_each(|row| *sizes.entry(row.saga).or_default() += 1);
    let (mut proposal, mut names, mut has_status) = (Proposal::default(), Vec::new(), false);
    for column in columns {
        let is_outcome = review.origin == Origin::Files && fields.outcome.is(&column.field);
        let is_named = fields.condition_fields().any(|field| field.is(&column.field));
        let mut entries = entries(review, column);
        entries.retain(|it| {
            !is_outcome || !it.text.is_empty() && !review.table.outcomes.contains_key(it.text)
        });
        // The error of an earlier attempt stays in a row whose status has changed.
        let is_stale = has_status && column.words.iter().any(|it| it == "last" || it == "previous");
        if !is_named && is_about_sagas(review, column, &entries, &sizes) {
            ask_for_outcomes(review, column, &entries);
        } else if !is_stale {
            has_status |= column.topic <= Topic::Success;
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

fn entries<'c>(review: &Review<'c>, column: &'c Column) -> Vec<Entry<'c>> {
    let (table, all) = (review.table, &review.log.reading.rows);
    let rows = |group: &Group| group.rows.iter().map(|at| &all[*at as usize]).collect::<Vec<_>>();
    let sagas = |group: &Group| rows(group).iter().map(|it| it.saga).collect::<FxHashSet<_>>();
    let groups = || column.values.iter().filter(|(text, _)| !text.is_empty());
    let has_success = groups().any(|(_, it)| it.meaning == Meaning::Attempt(Attempt::Done));
    let most_common = groups()
        .filter(|(_, it)| matches!(it.meaning, Meaning::Unknown | Meaning::Flag))
        .max_by_key(|(text, it)| (it.rows.len(), words::truth(text)));
    // Amounts can look like HTTP statuses, and the states of a country are no statuses either.
    let has_amounts = column.topic == Topic::Position
        && !column.values.keys().any(|it| matches!(it.as_str(), "200" | "201" | "202" | "204"));
    let has_places = column.words.last().is_some_and(|it| it == "state")
        && groups().all(|(text, _)| text.len() == 2 && text != "KO");
    let has_flags = groups().all(|(_, it)| it.meaning == Meaning::Flag);
    let entry = |(text, group): (&'c String, &'c Group)| {
        let rows = rows(group);
        let is_usual = most_common.is_some_and(|(usual, _)| usual == text) && !has_success;
        let stem =
            text.get(..STEM).map(str::to_lowercase).filter(|_| words::split(text).len() == 1);
        let actions: FxHashSet<_> = rows.iter().map(|row| row.action).collect();
        let repeats_step = stem.is_some_and(|stem| {
            !has_success
                && !text.to_lowercase().ends_with("ing")
                && actions.iter().all(|it| table.name(*it).to_lowercase().contains(&stem))
        });
        // A flag that changes within a saga, and only in those that do not complete.
        let marks_aborts = || {
            let (own, usual) =
                (sagas(group), most_common.map(|it| sagas(it.1)).unwrap_or_default());
            let is_troubled = |saga: &SagaIdx| {
                let case = review.case(*saga);
                !case.is_complete() || case.has_repeats() || case.saga.aborted.is_some()
            };
            !own.is_disjoint(&usual)
                && (column.topic == Topic::Position || own.iter().all(is_troubled))
        };
        let attempt = match group.meaning {
            _ if repeats_step || has_places => Attempt::Done,
            _ if has_amounts && words::http_status(text).is_some() => Attempt::Done,
            Meaning::Attempt(attempt) | Meaning::Undo(attempt) => attempt,
            Meaning::Unknown
                if !is_usual && (column.topic != Topic::Code || groups().count() <= 4) =>
            {
                Attempt::Failed
            }
            Meaning::Flag if has_flags && !is_usual && marks_aborts() => Attempt::Failed,
            Meaning::Unknown | Meaning::Flag | Meaning::None => Attempt::Done,
        };
        let is_undo = matches!(group.meaning, Meaning::Undo(_))
            && !repeats_step
            && !(column.words.iter().any(|it| it == "next") && table.action(text).is_some())
            && actions.iter().any(|action| !action.is_undo);
        Entry { text, rows, attempt, is_undo }
    };
    column.values.iter().map(entry).collect()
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
    if column.topic != Topic::Status {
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
    known.map(|(_, meaning)| *meaning).unwrap_or_else(|| match Topic::Status.meaning(word) {
        _ if plain.ends_with("ing") || matches!(&*plain, "started" | "inprogress" | "new" | "") => {
            Reported::Open
        }
        Meaning::Attempt(Attempt::Done) | Meaning::Unknown => Reported::Committed,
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
        let is_failed = |it: &Entry<'_>| it.attempt != Attempt::Done && fields.done.is_empty();
        let Some(first) = entries.iter().find(|it| is_undo(it) || is_failed(it)) else { return };
        self.fields.push(&column.field);
        let doubtful =
            || entries.iter().filter(|it| is_undo(it) || is_failed(it)).flat_map(|it| &it.rows);
        self.sagas.extend(doubtful().map(|row| row.saga));
        // The more common of two unknown words may be the one for failure.
        let unknown = entries.iter().filter(|it| {
            matches!(column.values[it.text].meaning, Meaning::Unknown | Meaning::Flag)
        });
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
            entries.iter().filter(|it| is_failed(it)).flat_map(|it| &column.values[it.text].rows),
        );
        if self.failed_rows.len() > known {
            let mut done = condition(&|it| !is_failed(it) && !is_whole(it))
                .pop()
                .map_or(Vec::new(), |it| it.1);
            if done.len() >= MAX_VALUES / 2 && column.topic != Topic::Status {
                // Free text has no list of values for success.
                self.refused = condition(&is_failed);
            } else {
                done.extend((column.present < all.len()).then(String::new));
                done.extend(done.is_empty().then(|| usual_success(column, first.text).to_owned()));
                self.done.push((column.field.clone(), done));
            }
            if self.failed.is_empty() && self.refused.is_empty() {
                self.refused = condition(&|it| it.attempt == Attempt::Refused);
                let is_timeout = |it: &Entry<'_>| it.text.to_lowercase().contains("time");
                self.failed = condition(&|it| is_failed(it) && !is_timeout(it));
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
                && column.topic == Topic::Status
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
    match (column.topic, words::truth(failure)) {
        (_, Some(true)) => "false",
        (_, Some(false)) => "true",
        (Topic::Error, _) => "",
        _ if words::http_status(failure).is_some() => "200",
        _ => "ok",
    }
}
