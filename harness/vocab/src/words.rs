//! Numbers, lists, durations and long values in messages.
//!
//! For a duration, choose one of these formats, or
//! [`human`](crate::time::human) for a measurement, instead of adding another.

use std::fmt::{self, Display, Write};
use std::time::Duration;

/// A number of things: `1 node`, `3 nodes`.
pub fn counted(count: impl Display, noun: &str) -> String {
    counted_as(count, noun, &format!("{noun}s"))
}

/// A number, and the words that agree with it: `1 watch was`, `2 watches were`.
pub fn counted_as(count: impl Display, singular: &str, plural: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { singular } else { plural })
}

/// `once`, `3 times`.
pub fn times(count: impl Display) -> String {
    let count = count.to_string();
    if count == "1" { "once".to_owned() } else { format!("{count} times") }
}

/// A number with separated thousands.
pub fn number(n: u64) -> String {
    let digits = n.to_string();
    let mut out = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push('\u{202f}');
        }
        out.push(digit);
    }
    out
}

/// `a, b and c`, with this conjunction before the last item.
pub fn joined(items: impl IntoIterator<Item: Display>, conjunction: &str) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} {conjunction} {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

/// The first `max_chars` characters of `value`, and an ellipsis if it has more. The rest is never
/// formatted: a value may be a megabyte.
pub fn brief(value: impl Display, max_chars: usize) -> String {
    let mut truncated = Truncated { text: String::new(), remaining: max_chars };
    // An error only means that the limit was reached.
    match write!(truncated, "{value}") {
        Ok(()) => truncated.text,
        Err(_) => truncated.text + "…",
    }
}

struct Truncated {
    text: String,
    remaining: usize,
}

impl Write for Truncated {
    fn write_str(&mut self, more: &str) -> fmt::Result {
        for letter in more.chars() {
            self.remaining = self.remaining.checked_sub(1).ok_or(fmt::Error)?;
            self.text.push(letter);
        }
        Ok(())
    }
}

/// `0.0 s`, `3.2 s`, `900.0 s`.
pub fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

/// As [`seconds`], but in milliseconds below a second: `0.4 ms`, `40 ms`.
pub fn seconds_or_millis(time: Duration) -> String {
    match time.as_secs_f64() {
        0.9995.. => seconds(time),
        secs @ 0.0095.. => format!("{:.0} ms", secs * 1e3),
        secs => format!("{:.1} ms", secs * 1e3),
    }
}

/// As [`seconds`], but in whole minutes from ten minutes on: `15 min`.
pub fn seconds_or_minutes(time: Duration) -> String {
    match time.as_secs() {
        0..600 => seconds(time),
        secs => format!("{} min", secs / 60),
    }
}

/// A duration as on a stopwatch, rounded down: `12.3 s`, `1 min 02 s`, `1 h 02 min`.
pub fn stopwatch(time: Duration) -> String {
    match time.as_secs() {
        secs @ 0..60 => format!("{secs}.{} s", time.subsec_millis() / 100),
        secs @ 60..3600 => format!("{} min {:02} s", secs / 60, secs % 60),
        secs => format!("{} h {:02} min", secs / 3600, secs % 3600 / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nouns_agree_with_their_number() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "node")), ["0 nodes", "1 node", "2 nodes"]);
        assert_eq!(counted_as(1, "watch was", "watches were"), "1 watch was");
        assert_eq!(counted_as(11, "watch was", "watches were"), "11 watches were");
    }

    #[test]
    fn the_conjunction_precedes_the_last_item() {
        let lists = [0, 1, 2, 3].map(|length| joined(1..=length, "or"));
        assert_eq!(lists, ["", "1", "1 or 2", "1, 2 or 3"]);
    }

    #[test]
    fn only_a_truncated_text_has_an_ellipsis() {
        assert_eq!([2, 3, 4].map(|max_chars| brief("äöü", max_chars)), ["äö…", "äöü", "äöü"]);
    }

    #[test]
    fn durations_change_their_unit_at_the_limits() {
        let time = Duration::from_micros;
        assert_eq!(seconds(time(900_060_000)), "900.1 s");
        let short = [9_400, 9_600, 999_400, 999_600].map(time);
        assert_eq!(short.map(seconds_or_millis), ["9.4 ms", "10 ms", "999 ms", "1.0 s"]);
        let long = [599_900_000, 600_000_000].map(time);
        assert_eq!(long.map(seconds_or_minutes), ["599.9 s", "10 min"]);
        let elapsed = [59_990_000, 60_000_000, 3_600_000_000].map(time);
        assert_eq!(elapsed.map(stopwatch), ["59.9 s", "1 min 00 s", "1 h 00 min"]);
    }
}
