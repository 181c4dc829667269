//! Finds the times in a result.

use std::sync::LazyLock;

use danso_vocab::{Timestamp, Value};
use regex::Regex;

/// What replaces a time.
pub(super) const TIME: &str = "<time>";
/// A time of day with seconds, and the date before it as in RFC 3339 or in HTTP.
pub(super) static TIMES: LazyLock<Regex> = LazyLock::new(|| {
    let form =
        r"(?-u)(\d{4}-\d\d-\d\d[T ]|\w{3}, \d\d \w{3} \d{4} |\b)[0-2]\d:[0-5]\d:[0-6]\d(\.\d+)?";
    Regex::new(form).expect("it is a constant")
});

/// A number, or a text that is one.
pub(super) fn number(value: &Value) -> Option<f64> {
    value.int().map(|it| it as f64).or_else(|| value.str()?.parse().ok())
}

/// The seconds of a number that could be a time since 1970: in seconds, or a thousandth, millionth or billionth of them.
fn since_1970(value: &Value) -> Option<f64> {
    let number = number(value)?;
    [1.0, 1e3, 1e6, 1e9]
        .iter()
        .map(|unit| number / unit)
        .find(|seconds| (1.5e9..4e9).contains(seconds))
}

/// Whether a normalized value could be a time. Concurrent operations may get the same one.
pub(super) fn is_time(value: &Value) -> bool {
    value.str().is_some_and(|text| text.contains(TIME)) || since_1970(value).is_some()
}

/// A time in a result.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    /// Since 1970, or else since midnight.
    pub(super) seconds: f64,
    /// Without a date, it may also be a duration.
    pub(super) has_date: bool,
}

/// The times in a number or a text.
pub(super) fn moments(value: &Value) -> impl Iterator<Item = Moment> {
    let text = value.str().unwrap_or_default();
    let written = TIMES.captures_iter(text).filter_map(|found| {
        if found[1].is_empty() {
            return Some(Moment { seconds: since_midnight(&found[0])?, has_date: false });
        }
        let without_weekday =
            text[found.get(0)?.start()..].trim_start_matches(|c: char| !c.is_ascii_digit());
        let seconds = Timestamp::read(without_weekday)?.0.since_1970().as_secs_f64();
        Some(Moment { seconds, has_date: true })
    });
    written.chain(since_1970(value).map(|seconds| Moment { seconds, has_date: true }))
}

/// The seconds of `09:30:00`.
fn since_midnight(time: &str) -> Option<f64> {
    let mut seconds = 0.0;
    for part in time.split(':') {
        seconds = seconds * 60.0 + part.parse::<f64>().ok()?;
    }
    Some(seconds)
}
