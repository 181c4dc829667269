//! Whether unused fields probably carry meaning, and the options that say which.
//!
//! These are the signs:
//!
//! - Updates lack a value, or a compare-and-set lacks its old value.
//! - Reads lack a result, but have a field that only reads have, or that contains written values.
//! - A field divides the operations into groups, as a key, a part of a key or a client would.
//! - A boolean, a status word or a code differs between operations that count as successful.
//! - No field states the outcome, but only some operations have a text, or a message names a
//!   failure.
//!
//! Ids of requests and traces, constants, latencies, counts of retries and log levels only get a
//! note.

use rustc_hash::FxHashSet;

use super::groups::Groups;
use super::names::Topic;
use super::reason::Reason;
use super::survey::{Survey, Total, Unused};
use super::{Ambiguity, Role, flags, option, words};

/// The number of fields that are offered for one role.
const MAX_SUGGESTIONS: usize = 4;

/// All reasons in one message. Each field is suspected once.
pub(super) fn find(survey: &Survey) -> Option<Ambiguity> {
    const MAX_SHOWN: usize = 8;
    let mut reasons: Vec<Reason<'_>> = Vec::new();
    let suspected = |reasons: &[Reason<'_>], field: &Unused| {
        let within = |path: &&str| {
            field
                .path
                .strip_prefix(path)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        reasons.iter().flat_map(|reason| &reason.fields).any(within)
    };
    for gap in [value, old, result] {
        for (f, total) in survey.totals.iter().enumerate() {
            let Some((role, mut fields)) = gap(survey, f, total) else { continue };
            let before = fields.len();
            fields.retain(|field| !suspected(&reasons, field));
            // The options for another operation may close this gap as well.
            if fields.len() == before || role == Role::Old {
                reasons.extend(offer(f, total, role, &fields));
            }
        }
    }
    for field in survey.fields.iter().filter(|field| !field.is_object && !field.samples.is_empty())
    {
        if reasons.len() < MAX_SHOWN && !suspected(&reasons, field) {
            let groups = || Groups::new(survey, field).reason();
            reasons.extend(flags::reason(survey, field).or_else(groups));
        }
    }
    reasons.truncate(MAX_SHOWN);
    let place = reasons.first()?.place;
    let texts: Vec<&str> = reasons.iter().map(|reason| &*reason.text).collect();
    let fields = reasons.iter().flat_map(|reason| &reason.fields);
    let ignore: Vec<String> = fields.map(|path| option(path, "ignore")).collect();
    let (subject, object) = match ignore.len() {
        1 => ("an unused field probably carries", "it does"),
        _ => ("unused fields probably carry", "they do"),
    };
    let message = format!(
        "{subject} meaning, so there is no verdict: {}; if {object} not matter, add {}",
        texts.join("; "),
        ignore.join(" ")
    );
    Some(Ambiguity { place, message })
}

/// The fields that may be what the operations of one name lack.
type Gap<'s> = Option<(Role, Vec<&'s Unused>)>;

fn offer<'s>(f: usize, total: &Total, role: Role, fields: &[&'s Unused]) -> Option<Reason<'s>> {
    let place = fields.first()?.usage(f).first;
    let paths: Vec<&str> = fields.iter().take(MAX_SUGGESTIONS).map(|field| &*field.path).collect();
    let options: Vec<String> = paths.iter().map(|path| option(path, role.name())).collect();
    let (name, options) = (&total.f, options.join(" or "));
    let text = match role {
        Role::Value if name == "cas" && paths.len() > 1 => format!(
            "no `cas` has values: try {} {} or the reverse",
            option(paths[0], "old"),
            option(paths[1], "new")
        ),
        Role::Old => format!("no `cas` has an old value: try {options}"),
        Role::Value if total.with_value > 0 => {
            format!("some `{name}` have no value: try {options}")
        }
        Role::Result if total.with_result > 0 => {
            format!("some `{name}` have no result: try {options}")
        }
        _ => format!("no `{name}` has a {}: try {options}", role.name()),
    };
    Some(Reason { fields: paths, place, text })
}

/// Whether a field has one of these values in an operation of this name.
fn shares(survey: &Survey, field: &Unused, f: usize, values: &FxHashSet<u64>) -> bool {
    field.samples.iter().any(|(at, hash)| survey.samples[*at].0 == f && values.contains(hash))
}

/// Whether a field is in operations of other names that are complete without it.
fn is_elsewhere(survey: &Survey, field: &Unused, f: usize) -> bool {
    let complete = |total: &Total| total.with_value + total.with_result > 0;
    let mut others = survey.totals.iter().enumerate().filter(|(other, _)| *other != f);
    others.any(|(other, total)| field.usage(other).all > 0 && complete(total))
}

/// Whether any operation has a value or a result.
fn is_complete(survey: &Survey) -> bool {
    survey.totals.iter().any(|total| total.with_value + total.with_result > 0)
}

/// Whether a field only labels records: it is in all of them, and it is an id, a constant or a
/// property of the client.
fn is_label(survey: &Survey, field: &Unused) -> bool {
    let mut totals = survey.totals.iter().enumerate();
    totals.all(|(f, total)| field.usage(f).all >= total.all)
        && Groups::new(survey, field).is_label()
}

/// The best of the candidates: those with a value that occurs elsewhere in the history, else those
/// that are not metadata.
fn best(mut fields: Vec<&Unused>, matches: impl Fn(&Unused) -> bool) -> Vec<&Unused> {
    let rank = |field: &Unused| {
        let matches = matches(field);
        (!field.topic.is_metadata() || matches && field.has_text, matches)
    };
    let top = fields.iter().map(|field| rank(field)).max();
    fields.retain(|field| Some(rank(field)) == top);
    // The fields of an object come before the object as a whole.
    fields.sort_by_key(|field| field.is_object);
    fields
}

/// Updates without an argument.
fn value<'s>(survey: &'s Survey, f: usize, total: &Total) -> Gap<'s> {
    let name = total.f.as_str();
    let needs = words::stores(name)
        || matches!(name, "cas" | "set" | "txn" | "transfer" | "publish" | "produce" | "broadcast");
    if !needs && !words::steps(name) && !matches!(name, "remove" | "contains") {
        return None;
    }
    let read = |field: &Unused| shares(survey, field, f, &survey.returned);
    let fits = |field: &&Unused| {
        let usage = field.usage(f);
        // The result of an update may be the value that the server chose.
        let certain = needs && total.with_value == 0 && total.with_result == 0;
        let plausible = || {
            !field.topic.is_metadata() && field.topic != Topic::Outcome && !is_label(survey, field)
        };
        usage.all > 0
            && usage.without_value == usage.all
            && (certain
                || plausible() && (!field.is_flag() || !field.has_text && words::steps(name)))
    };
    let mut fields: Vec<&Unused> = survey.fields.iter().filter(fits).collect();
    if name != "cas" {
        return Some((Role::Value, best(fields, read)));
    }
    fields.sort_by_key(|field| {
        (field.topic.is_metadata() || field.is_flag() && field.has_text, field.is_object)
    });
    fields.truncate(2);
    Some((Role::Value, fields))
}

/// Compare-and-sets with a new value only.
fn old<'s>(survey: &'s Survey, f: usize, total: &Total) -> Gap<'s> {
    if total.f != "cas" || total.with_value == 0 || total.with_list > 0 {
        return None;
    }
    let fields = survey.fields.iter().filter(|field| field.usage(f).all > 0).collect();
    Some((Role::Old, best(fields, |field| shares(survey, field, f, &survey.written))))
}

/// Reads without a result. Nil is a result like any other, so the field has to look like one.
fn result<'s>(survey: &'s Survey, f: usize, total: &Total) -> Gap<'s> {
    let name = total.f.as_str();
    let needs = matches!(name, "generate" | "leader" | "contains" | "fai" | "fetch-and-increment");
    if !needs && !words::answers(name) {
        return None;
    }
    let written = |field: &Unused| shares(survey, field, f, &survey.written);
    let fits = |field: &&Unused| {
        let usage = field.usage(f);
        if usage.ok == 0 || usage.without_result < usage.ok {
            return false;
        }
        let own = !is_elsewhere(survey, field, f);
        if needs {
            total.with_result == 0
        } else if total.with_result > 0 || usage.with_result_field > 0 {
            // Counts and sequence numbers are often equal to a small value by chance.
            written(field) && own && (field.has_text || !field.topic.is_metadata())
        } else if field.topic.is_metadata() {
            let text = matches!(field.topic, Topic::Message | Topic::Level | Topic::Id);
            written(field) && field.has_text || own && !text && is_complete(survey)
        } else {
            let each = || field.values.iter().map(|seen| seen.text.as_str());
            let is_outcome = |text| words::is_success(text) || words::is_not_found(text);
            let flag = !own && field.is_flag() && field.has_text || each().all(is_outcome);
            let label = || {
                field.topic == Topic::Outcome
                    || !each().any(words::confirms) && is_label(survey, field)
            };
            written(field) || !flag && (own || !label())
        }
    };
    Some((Role::Result, best(survey.fields.iter().filter(fits).collect(), written)))
}
