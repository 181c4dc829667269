//! Unused fields that may state the outcome of an operation.

use super::names::{Topic, failure_value};
use super::reason::Reason;
use super::survey::{Place, Survey, Unused, ValueCount};
use super::{option, words};

/// Why a field may state outcomes, if it may.
pub(super) fn reason<'s>(survey: &Survey, field: &'s Unused) -> Option<Reason<'s>> {
    let (place, text) = if field.is_flag() { flag(survey, field) } else { status(survey, field) }?;
    Some(Reason { fields: vec![&field.path], place, text })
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
fn flag(survey: &Survey, field: &Unused) -> Option<(Place, String)> {
    let count = |truth: bool| -> u64 {
        field.usage.iter().map(|usage| usage.truths[usize::from(truth)].0).sum()
    };
    let named = failure_value(&field.path);
    let everywhere =
        survey.totals.iter().enumerate().all(|(f, total)| field.usage(f).ok >= total.ok);
    let suspect = match (count(false), count(true)) {
        // An operation that timed out must not count as failed.
        (_, 0) if named == Some(true) => return timed_out(field),
        (0, 0) => return None,
        (1.., 1..) => named.unwrap_or(count(true) <= count(false)),
        (no, _) => {
            let truth = no == 0;
            let mut uses = survey.totals.iter().enumerate().filter(|(f, _)| field.usage(*f).ok > 0);
            // Programs leave out false, so true in some operations is a difference.
            let partial = truth && uses.clone().any(|(f, total)| field.usage(f).ok < total.ok);
            // A setting such as `sync` is in all operations of some names.
            let setting = |(f, total): (usize, &super::survey::Total)| {
                words::answers(&total.f) || total.f != "cas" && field.usage(f).ok >= 3
            };
            let harmless = match named {
                Some(bad) => bad != truth && !partial,
                None => {
                    !partial
                        && (!field.has_text
                            || everywhere && survey.totals.len() > 1
                            || uses.all(setting))
                }
            };
            if harmless {
                return None;
            }
            named.unwrap_or(truth)
        }
    };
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
    if named.is_none() {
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
fn status(survey: &Survey, field: &Unused) -> Option<(Place, String)> {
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
    let values: Vec<&ValueCount> = field.values.iter().filter(|seen| seen.ok > 0).collect();
    let levels = values.iter().all(|seen| words::is_level(&seen.text))
        && values.iter().any(|seen| !seen.text.eq_ignore_ascii_case("error"));
    if field.topic.is_metadata() || levels {
        return None;
    }
    let mut totals = survey.totals.iter().enumerate();
    let sparse = totals.clone().any(|(f, total)| field.usage(f).ok < total.ok);
    let partial = totals.any(|(f, total)| (1..total.ok).contains(&field.usage(f).ok));
    let named = field.topic == Topic::Outcome;
    // Text in only some operations of one name may be an error message.
    let unexplained = partial
        && field.has_text
        && field.topic == Topic::Unknown
        && field.usage.iter().all(|usage| usage.stated == 0);
    let codes =
        !field.has_more && values.iter().all(|seen| words::http_status(&seen.text).is_some());
    let good = |seen: &ValueCount| words::is_success(&seen.text) || named && seen.text == "0";
    // Numbers are codes only if the most usual one is among them.
    let has_good = values.iter().any(|seen| match field.has_text {
        true => good(seen),
        false => codes && seen.text.starts_with("200"),
    });
    let others = || values.iter().filter(|seen| !good(seen));
    let worded = others().find(|seen| words::mentions_failure(&seen.text));
    let differs = values.len() > 1 || sparse;
    let seen = match worded {
        Some(seen) if differs || named => seen,
        _ if unexplained
            || has_good && !field.has_more
            || named && (values.len() > 1 || partial || codes || sparse && field.has_text) =>
        {
            others().min_by_key(|seen| seen.ok)?
        }
        _ => return None,
    };
    let understood = |seen: &ValueCount| {
        let text = &seen.text;
        words::outcome(text).is_some()
            || words::http_status(text).is_some()
            || words::is_not_found(text)
    };
    let fix = if field.values.iter().all(understood) {
        option(path, "status")
    } else if sparse && !has_good {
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
