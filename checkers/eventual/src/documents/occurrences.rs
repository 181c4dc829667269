//! [`Prefixes`]: finds unique values, such as `todo-12`, in the texts and the names of fields of a state.
//!
//! A value occurs only as a whole: no digit follows it, and if it begins with a letter, no letter
//! precedes it. So `todo-1` is in neither `todo-12` nor `subtodo-1`, but in `todo-7todo-1`.

use std::collections::BTreeSet;

use danso_vocab::Value;
use rustc_hash::FxHashMap;

/// The prefixes of some values. There are few, so a state is searched once for each.
pub(super) struct Prefixes(BTreeSet<String>);

impl Prefixes {
    /// Those of the texts that are a prefix and a number.
    pub(super) fn of<'t>(texts: impl Iterator<Item = &'t str>) -> Prefixes {
        Prefixes(texts.filter_map(prefix).map(str::to_owned).collect())
    }

    /// How often each value with one of these prefixes occurs in a state.
    pub(super) fn count<'s>(&self, state: &'s Value) -> FxHashMap<&'s str, u32> {
        let mut counts = FxHashMap::default();
        texts(state, &mut |text| {
            for value in self.0.iter().flat_map(|prefix| values_in(text, prefix)) {
                *counts.entry(value).or_default() += 1;
            }
        });
        counts
    }

    /// The first path at which the state at `path` has this value.
    pub(super) fn path_of(&self, value: &str, state: &Value, path: String) -> Option<String> {
        let has = |text: &str| self.0.iter().any(|it| values_in(text, it).any(|own| own == value));
        match state {
            Value::Str(text) => has(text).then_some(path),
            Value::List(list) => {
                list.iter().find_map(|it| self.path_of(value, it, format!("{path}[]")))
            }
            Value::Map(map) if map.keys().any(|name| has(name)) => Some(path),
            Value::Map(map) => {
                map.iter().find_map(|(name, it)| self.path_of(value, it, format!("{path}.{name}")))
            }
            Value::Nil | Value::Bool(_) | Value::Int(_) => None,
        }
    }
}

/// The prefix of a text that is a prefix and a number.
pub(super) fn prefix(text: &str) -> Option<&str> {
    let prefix = text.trim_end_matches(|c: char| c.is_ascii_digit());
    (1..text.len()).contains(&prefix.len()).then_some(prefix)
}

fn values_in<'s>(text: &'s str, prefix: &str) -> impl Iterator<Item = &'s str> {
    // A prefix ends without a digit, so each value ends with a whole run of digits.
    let runs = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let mut end = 0;
    runs.filter_map(move |run| {
        end += run.len();
        if !run[0].is_ascii_digit() {
            return None;
        }
        let before = text[..end - run.len()].strip_suffix(prefix)?;
        let is_part =
            prefix.starts_with(char::is_alphabetic) && before.ends_with(char::is_alphabetic);
        (!is_part).then(|| &text[before.len()..end])
    })
}

/// Visits the texts of a value, and the names of its fields.
pub(super) fn texts<'v>(value: &'v Value, visit: &mut dyn FnMut(&'v str)) {
    match value {
        Value::Str(text) => visit(text),
        Value::List(list) => {
            for element in list {
                texts(element, visit);
            }
        }
        Value::Map(map) => {
            for (name, field) in map {
                visit(name);
                texts(field, visit);
            }
        }
        Value::Nil | Value::Bool(_) | Value::Int(_) => {}
    }
}
