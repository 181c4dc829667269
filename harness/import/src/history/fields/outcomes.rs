//! [`UnusedField`]: whether an unused field may say that some rows which count as successful are not.
//!
//! Histories and sagas both ask here. A boolean field that varies is questioned whatever its name. In
//! other fields, a value is questioned if it means a failure, or differs from one that means success.

use danso_vocab::Status;

use super::field_kind::{FieldKind, Meaning};
use super::names::{Topic, failure_value};
use super::words;

/// The number of rows of one operation from which a boolean that never varies counts as a setting.
pub const MIN_SETTING_ROWS: u64 = 3;
/// The greatest number of different small numbers that are taken for codes of outcomes.
const MAX_CODES: usize = 4;

/// An unused field in the rows that count as successful.
pub struct UnusedField<'a> {
    /// Its name after those of the objects around it, with dots between them.
    pub path: &'a str,
    /// Its different values, with their numbers of rows.
    pub values: Vec<(&'a str, u64)>,
    /// Whether it has more values than those.
    pub has_more: bool,
    /// Whether some rows lack it.
    pub is_sparse: bool,
    /// Whether only some rows of one operation or step have it.
    pub is_partial: bool,
    /// Whether it has enough rows to be a setting such as `sync`, if it has only one value.
    pub may_be_setting: bool,
    /// Whether another field states the success of its rows.
    pub is_stated: bool,
    /// Whether its rows are the effects of a saga. These have data of the application, such as the
    /// code of an airport, and no result that could outweigh the level of a log entry.
    pub has_effects: bool,
}

/// What a value suggests about its rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suggestion {
    /// Their likely outcome.
    pub outcome: Status,
    /// Whether that follows only from how often the value occurs, so that the reverse may be true.
    pub is_guess: bool,
}

/// Whether a value is neither a number nor a date.
pub(super) fn is_text(value: &str) -> bool {
    !value.starts_with(|c: char| c.is_ascii_digit() || c == '-')
        || !value.bytes().all(|b| b.is_ascii_digit() || b"-+.,:/ TZe".contains(&b))
}

/// Whether these are the values of a boolean field. Counts such as `retries` may be just 0 and 1.
pub(super) fn is_boolean<'v>(
    path: &str,
    mut values: impl Iterator<Item = &'v str> + Clone,
) -> bool {
    let is_count = || Topic::new(path).is_metadata() && failure_value(path).is_none();
    values.clone().all(|text| words::truth(text).is_some()) && (values.any(is_text) || !is_count())
}

impl UnusedField<'_> {
    fn texts(&self) -> impl Iterator<Item = &str> + Clone {
        self.values.iter().map(|(text, _)| *text).filter(|text| !text.is_empty())
    }

    fn name(&self) -> Vec<String> {
        words::split(self.path.rsplit('.').next().unwrap_or_default())
    }

    /// Whether it has only truth values.
    pub fn is_boolean(&self) -> bool {
        !self.has_more && is_boolean(self.path, self.texts())
    }

    /// What its name suggests.
    pub fn kind(&self) -> FieldKind {
        FieldKind::new(&self.name())
    }

    /// For a boolean field that is questioned: the value that may mark failures, and whether that
    /// is a guess.
    pub(super) fn failing_truth(&self, kind: FieldKind) -> Option<(bool, bool)> {
        let count = |truth: bool| -> u64 {
            let same = self.values.iter().filter(|(text, _)| words::truth(text) == Some(truth));
            same.map(|(_, count)| count).sum()
        };
        let has_text = self.texts().any(is_text);
        let named = failure_value(self.path).or(match kind {
            FieldKind::Error | FieldKind::Undo | FieldKind::Grpc => Some(true),
            FieldKind::Success => Some(false),
            FieldKind::Status | FieldKind::Code if has_text => Some(false),
            _ => None,
        });
        let (falses, trues) = (count(false), count(true));
        // Programs leave out false, so true in only some rows is a difference.
        let varies = trues > 0 && (falses > 0 || self.is_partial);
        let rarer = falses == 0 || (1..=falses).contains(&trues);
        let is_questioned = varies
            || falses + trues > 0
                && named.map_or(has_text && !self.may_be_setting, |failing| failing == rarer);
        is_questioned.then_some((named.unwrap_or(rarer), named.is_none()))
    }

    /// What each of its values suggests. The empty text stands for the rows that lack the field.
    pub fn suggestions(&self, kind: FieldKind) -> Vec<Suggestion> {
        let failing_if = |fails: bool, is_guess: bool| Suggestion {
            outcome: if fails { Status::Info } else { Status::Ok },
            is_guess,
        };
        if self.is_boolean() {
            let (failing, is_guess) = self.failing_truth(kind).unzip();
            let truths = self.values.iter().map(|(text, _)| words::truth(text).unwrap_or(false));
            return truths
                .map(|it| failing_if(Some(it) == failing, is_guess == Some(true)))
                .collect();
        }
        let topic = Topic::new(self.path);
        let (count, has_text) = (self.texts().count(), self.texts().any(is_text));
        let is_named = topic == Topic::Outcome;
        // Amounts can look like HTTP statuses, and the states of a country are not statuses either.
        let has_codes = !self.has_more
            && self.texts().all(|text| words::http_status(text).is_some())
            && self.texts().any(|text| matches!(words::http_status(text), Some(200..=202 | 204)));
        let has_places = self.name().last().is_some_and(|word| word == "state")
            && self.texts().all(|text| text.len() == 2 && is_text(text) && text != "KO");
        let has_levels = self.texts().all(words::is_level)
            && self.texts().any(|text| !text.eq_ignore_ascii_case("error"));
        let is_description = topic.is_metadata() || has_levels;
        let meaning = |text: &str| match kind {
            _ if has_places || has_levels && !self.has_effects => Meaning::None,
            FieldKind::Other if has_codes && !is_description => FieldKind::Code.meaning(text),
            FieldKind::Position if !has_codes && !is_text(text) => Meaning::None,
            _ if is_named && text == "0" && kind != FieldKind::Success => Meaning::Unknown,
            _ => kind.meaning(text),
        };
        let has_success = self.texts().any(|text| match kind <= FieldKind::Code {
            true => meaning(text) == Meaning::Outcome(Status::Ok),
            false => is_text(text) && words::is_success(text),
        });
        let usual = (self.values.iter().filter(|(text, _)| !text.is_empty()))
            .filter(|(text, _)| matches!(meaning(text), Meaning::Unknown | Meaning::None))
            .max_by_key(|(text, count)| (*text == "0", *count))
            .filter(|(text, _)| *text == "0" || !has_success && !self.is_partial);
        // Text in only some rows of one operation may be an error message.
        let is_unexplained =
            self.is_partial && has_text && topic == Topic::Unknown && !self.is_stated;
        let suggest = |&(text, _): &(&str, u64)| {
            let is_unusual = usual.is_none_or(|(usual, _)| *usual != text);
            match meaning(text) {
                Meaning::Outcome(outcome) | Meaning::Undo(outcome) => {
                    Suggestion { outcome, is_guess: false }
                }
                Meaning::Unknown => {
                    failing_if(is_unusual && (kind != FieldKind::Code || count <= MAX_CODES), true)
                }
                Meaning::None if text.is_empty() || has_places || is_description => {
                    failing_if(false, false)
                }
                Meaning::None if words::mentions_failure(text) => {
                    failing_if(count > 1 || self.is_sparse || is_named, false)
                }
                Meaning::None if words::is_success(text) => failing_if(false, false),
                Meaning::None => {
                    let is_code = is_named && !self.has_more && !self.has_effects;
                    let differs = has_success && !self.has_more || is_code && is_unusual;
                    failing_if(is_unexplained || differs, is_code)
                }
            }
        };
        self.values.iter().map(suggest).collect()
    }
}
