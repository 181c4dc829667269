//! The options for an unused field that may state the outcome of an operation.

use danso_vocab::Status;

use super::names::Topic;
use super::outcomes::{MIN_SETTING_ROWS, UnusedField};
use super::reason::Reason;
use super::survey::{Place, Survey, Unused, ValueCount};
use super::{option, words};

/// Why a field may state outcomes, if it may.
pub(super) fn reason<'s>(survey: &Survey, field: &'s Unused) -> Option<Reason<'s>> {
    let uses = || survey.totals.iter().enumerate().map(|(f, total)| (field.usage(f).ok, total));
    let is_sparse = uses().any(|(with, total)| with < total.ok);
    let unused = UnusedField {
        path: &field.path,
        values: successful(field).map(|seen| (&*seen.text, seen.ok)).collect(),
        has_more: field.has_more,
        is_sparse,
        is_partial: uses().any(|(with, total)| (1..total.ok).contains(&with)),
        may_be_setting: !is_sparse && survey.totals.len() > 1
            || uses().all(|(with, total)| {
                with == 0
                    || words::answers(&total.f)
                    || total.f != "cas" && with >= MIN_SETTING_ROWS
            }),
        has_effects: false,
        is_stated: field.usage.iter().any(|usage| usage.stated > 0),
    };
    let (place, text) = match unused.is_boolean() {
        true => flag(survey, field, &unused).or_else(|| timed_out(field)),
        false => status(field, &unused),
    }?;
    Some(Reason { fields: vec![&field.path], place, text })
}

/// The values in operations that count as successful.
fn successful(field: &Unused) -> impl Iterator<Item = &ValueCount> {
    field.values.iter().filter(|seen| seen.ok > 0)
}

/// The options that give one value of a field an outcome.
fn marks(field: &Unused, value: &str) -> String {
    let marked = format!("{}:{value}", field.path);
    format!(
        "{} if the outcome is then unknown, {} if the operation then had no effect",
        option(&marked, "info"),
        option(&marked, "fail")
    )
}

/// A truth value that distinguishes operations which all count as successful.
fn flag(survey: &Survey, field: &Unused, unused: &UnusedField<'_>) -> Option<(Place, String)> {
    let (suspect, is_guess) = unused.failing_truth(unused.kind())?;
    let first = |truth: bool| {
        let truths = field.usage.iter().map(|usage| usage.truths[usize::from(truth)]);
        truths.filter(|(count, _)| *count > 0).map(|(_, place)| place).min()
    };
    let (here, place) =
        [suspect, !suspect].into_iter().find_map(|truth| Some((truth, first(truth)?)))?;
    let path = &field.path;
    let mut text = format!(
        "`{path}` is {here} here, in an operation that counts as successful: try {}",
        marks(field, &suspect.to_string())
    );
    if is_guess {
        text += &format!(" (or the same with `:{}`)", !suspect);
        let mut totals = survey.totals.iter().enumerate();
        if totals.any(|(f, total)| words::answers(&total.f) && field.usage(f).ok > 0) {
            text += &format!(", {} if it says whether a read found a value", option(path, "found"));
        }
        if !field.has_text {
            text += &format!(", {} if it names the object", option(path, "key"));
        }
    }
    Some((place, text))
}

/// A flag for timeouts on an operation that counts as failed.
fn timed_out(field: &Unused) -> Option<(Place, String)> {
    let name = super::plain(&field.path);
    let unknown = ["timeout", "timedout", "unknown", "indeterminate", "ambiguous", "uncertain"];
    let is_set = |seen: &&ValueCount| seen.failed > 0 && words::truth(&seen.text) == Some(true);
    let seen =
        field.values.iter().find(is_set).filter(|_| unknown.iter().any(|w| name.contains(w)))?;
    let (path, option) = (&field.path, option(&format!("{}:true", field.path), "info"));
    let text = format!(
        "`{path}` is true here, in an operation that counts as failed: try {option} if the outcome is then unknown"
    );
    Some((seen.place, text))
}

/// Words or codes that distinguish operations which all count as successful.
fn status(field: &Unused, unused: &UnusedField<'_>) -> Option<(Place, String)> {
    let path = &field.path;
    if let Some((text, place)) = &field.failure {
        let fix = match field.topic {
            Topic::Message => marks(field, text),
            _ => option(path, "error"),
        };
        let text = format!(
            "`{path}` is `{text}` here, in an operation that counts as successful: try {fix}"
        );
        return Some((*place, text));
    }
    let suggestions = successful(field).zip(unused.suggestions(unused.kind()));
    let failures = suggestions.filter(|(_, it)| it.outcome != Status::Ok);
    let (seen, _) = failures.min_by_key(|(seen, it)| (it.is_guess, seen.ok))?;
    let understood = |seen: &ValueCount| {
        let text = &seen.text;
        words::outcome(text).is_some()
            || words::http_status(text).is_some()
            || words::is_not_found(text)
    };
    let fix = if field.values.iter().all(understood) {
        option(path, "status")
    } else if unused.is_sparse && !successful(field).any(|seen| words::is_success(&seen.text)) {
        format!("{} if it is an error, {}", option(path, "error"), marks(field, &seen.text))
    } else {
        marks(field, &seen.text)
    };
    let text = &seen.text;
    Some((
        seen.place,
        format!("`{path}` is `{text}` here, in an operation that counts as successful: try {fix}"),
    ))
}
