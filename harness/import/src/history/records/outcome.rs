//! The outcome of an operation, in the words and codes that applications use.

use danso_vocab::Status;

use super::cell::brief;
use super::column::Column;
use super::record::{Record, RecordError};
use crate::history::fields::{Fields, Mark, option, status, words};

/// The outcome that a record states.
#[derive(Debug, Default)]
pub(super) struct StatedOutcome {
    pub(super) status: Option<Status>,
    pub(super) reason: Option<String>,
    /// Whether it is a read that found nothing.
    pub(super) missing: bool,
    /// The value of a field such as `ok`. What false means is decided later.
    pub(super) flag: Option<bool>,
    /// The word or code of its status, if users should know how that was read.
    pub(super) notable: Option<(String, Mark)>,
}

/// What an HTTP status says about an operation.
fn http(code: u16, f: &str) -> Mark {
    match code {
        404 | 410 if words::answers(f) => Mark::Missing,
        // The response to a second attempt, after the first one has removed the object.
        404 | 410 if matches!(f, "delete" | "remove") => Mark::Info,
        _ => mark(status::http(code.into())),
    }
}

fn mark(status: Status) -> Mark {
    match status {
        Status::Ok => Mark::Ok,
        Status::Fail => Mark::Fail,
        Status::Info => Mark::Info,
    }
}

/// The outcome in the field `status`, and whether users should know how it was read.
fn status(text: &str, f: &str) -> Option<(Mark, bool)> {
    if let Some(status) = words::outcome(text) {
        return Some((mark(status), status == Status::Fail && text != "fail"));
    }
    if let Some(code) = words::http_status(text) {
        let mark = http(code, f);
        return Some((mark, mark != Mark::Ok || code == 202));
    }
    match text {
        // What curl writes if there was no response.
        "000" => Some((Mark::Info, true)),
        _ if words::is_not_found(text) => Some((http(404, f), true)),
        _ => None,
    }
}

/// The outcome that a record of the operation `f` states.
///
/// # Errors
/// If it uses an unknown word.
pub(super) fn stated(
    record: &Record<'_>,
    f: &str,
    fields: &Fields,
) -> Result<StatedOutcome, RecordError> {
    let error = record.get(Column::Error).text().filter(|text| !words::reports_no_error(text));
    let unknown = |column: Column, text: &str, what: &str| {
        let marked = format!("{}:{}", fields.path(record.entry(column).id), brief(text));
        RecordError::at(
            column,
            format!("{what}; say which it is, as in {}", option(&marked, "info")),
        )
    };
    let mut stated = StatedOutcome::default();
    let mut body: Option<(Mark, String)> = None;
    let mut say = |mark: Mark, text: &str| {
        if body.as_ref().is_none_or(|(other, _)| *other < mark) {
            body = Some((mark, if mark == Mark::Ok { String::new() } else { text.to_owned() }));
        }
    };
    let word = record.get(Column::Status).text().filter(|text| !text.is_empty());
    if let Some(text) = &word {
        let (mark, notable) = status(text, f).ok_or_else(|| {
            let expected = "expected ok, fail (it did not take effect) or info (unknown)";
            unknown(Column::Status, text, &format!("unknown outcome `{}`: {expected}", brief(text)))
        })?;
        stated.notable = notable.then(|| (brief(text), mark));
        say(mark, text);
    }
    if let Some(text) = record.get(Column::Succeeded).text().filter(|text| !text.is_empty()) {
        stated.flag = words::truth(&text);
        match (stated.flag, words::outcome(&text)) {
            (Some(true), _) => say(Mark::Ok, &text),
            (Some(false), _) => {}
            (None, Some(status)) => say(mark(status), &text),
            (None, None) => {
                let what = format!("`{}` is neither true nor false", brief(&text));
                return Err(unknown(Column::Succeeded, &text, &what));
            }
        }
    }
    match &record.mark {
        Some((Mark::Missing, _)) if !words::answers(f) => {}
        // A flag for refusals may be set because the request ended with an error.
        Some((Mark::Fail, text))
            if word.is_none() && error.as_deref().is_some_and(words::is_timeout) =>
        {
            say(Mark::Info, text)
        }
        Some((mark, text)) => say(*mark, text),
        None => {}
    }
    let not_found = |text: &str| words::is_not_found(text) || words::http_status(text) == Some(404);
    let mark = match &body {
        _ if words::answers(f) && error.as_deref().is_some_and(not_found) => {
            stated.notable = error.as_deref().map(|text| (brief(text), Mark::Missing));
            Some(Mark::Missing)
        }
        Some((mark, _)) => Some(*mark),
        None => error.is_some().then_some(Mark::Info),
    };
    stated.missing = mark == Some(Mark::Missing);
    stated.flag = stated.flag.filter(|_| !stated.missing);
    stated.status = mark.map(|mark| match mark {
        Mark::Ok | Mark::Missing => Status::Ok,
        Mark::Fail => Status::Fail,
        Mark::Info => Status::Info,
    });
    stated.reason = error.map(|text| text.into_owned()).or(body.map(|(_, text)| text));
    Ok(stated)
}

/// How a word or code was read, for a note.
pub(super) fn explained(word: &str, mark: Mark) -> String {
    match mark {
        Mark::Ok => format!(
            "operations with the outcome `{word}` count as complete; where they may take effect later, give it the outcome `info` with --field"
        ),
        Mark::Missing => format!("reads with the outcome `{word}` found nothing and return nil"),
        Mark::Fail => format!(
            "operations with the outcome `{word}` did not take effect; where that is not certain, write `info`"
        ),
        Mark::Info => {
            format!("operations with the outcome `{word}` may or may not have taken effect")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcomes_are_known_by_their_usual_words_and_codes() {
        for (mark, f, words) in [
            (Mark::Ok, "write", "ok OK :ok Success true 200 201 204.0"),
            (Mark::Fail, "write", "fail failed rejected 400 403 404 409 412 429 NOT_FOUND"),
            (Mark::Info, "write", "info timeout timed_out ERROR false unknown"),
            (Mark::Info, "write", "000 100 303 408 499 500 502 503 504"),
            (Mark::Missing, "read", "404 410 not_found ErrNoKey"),
            (Mark::Info, "delete", "404"),
        ] {
            for word in words.split(' ') {
                assert_eq!(status(word, f).map(|(mark, _)| mark), Some(mark), "{word}");
            }
        }
        assert_eq!(status("503 Service Unavailable", "read"), Some((Mark::Info, true)));
        for word in ["0", "maybe", "600", "2000"] {
            assert_eq!(status(word, "read"), None, "{word}");
        }
    }
}
