//! The usual words for operations, outcomes and truth values.

pub use super::names::{plain, split};
use danso_vocab::Status;

/// Whether the only value of an operation is its result.
pub(in super::super) fn answers(f: &str) -> bool {
    reads(f) || removes(f) || matches!(f, "drain" | "generate" | "leader")
}

/// Whether an operation returns the value of an object.
pub(in super::super) fn reads(f: &str) -> bool {
    matches!(f, "read" | "get" | "r")
}

/// Whether an operation returns an element of a container, or nothing if it is empty.
pub(in super::super) fn removes(f: &str) -> bool {
    matches!(f, "peek" | "dequeue" | "deq" | "pop" | "poll" | "receive" | "take" | "front" | "top")
}

/// Whether an operation stores its argument, which it therefore needs.
pub(in super::super) fn stores(f: &str) -> bool {
    matches!(
        f,
        "write" | "w" | "put" | "append" | "add" | "insert" | "enqueue" | "enq" | "push" | "send"
    )
}

/// Whether an operation changes a number by its argument, or else by 1.
pub(in super::super) fn steps(f: &str) -> bool {
    matches!(f, "increment" | "inc" | "decrement" | "dec")
}

/// The truth value that text stands for.
pub fn truth(text: &str) -> Option<bool> {
    let is = |words: [&str; 6]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is(["true", "1", "yes", "t", "y", "1.0"]) {
        return Some(true);
    }
    is(["false", "0", "no", "f", "n", "0.0"]).then_some(false)
}

/// Whether text is the value that the user wrote. `true` and `false` include their other spellings.
pub fn same(given: &str, text: &str) -> bool {
    given.eq_ignore_ascii_case(text) || given.parse().is_ok_and(|given| truth(text) == Some(given))
}

/// The outcome that a word stands for.
pub(in super::super) fn outcome(text: &str) -> Option<Status> {
    if text.len() > 32 {
        return None;
    }
    Some(match plain(text).as_str() {
        "ok" | "success" | "successful" | "succeeded" | "true" | "yes" | "done" | "completed" => {
            Status::Ok
        }
        "fail" | "failed" | "failure" | "rejected" | "refused" | "aborted" => Status::Fail,
        "info" | "unknown" | "indeterminate" | "timeout" | "timedout" | "error" | "err"
        | "false" | "no" | "exception" | "pending" | "crashed" | "cancelled" | "canceled"
        | "lost" | "unavailable" => Status::Info,
        _ => return None,
    })
}

/// Whether text says exactly that a key does not exist.
pub(in super::super) fn is_not_found(text: &str) -> bool {
    if text.len() > 32 {
        return false;
    }
    let text = plain(text);
    let text = text.strip_prefix("err").unwrap_or(&text);
    matches!(text, "notfound" | "keynotfound" | "nokey" | "nosuchkey")
}

/// The HTTP status in `404`, `404.0`, `404 Not Found` or `HTTP 404`.
pub fn http_status(text: &str) -> Option<u16> {
    let text = text.strip_prefix("HTTP ").unwrap_or(text);
    let (code, rest) = text.split_at_checked(3)?;
    let whole = rest.is_empty() || rest == ".0" || rest.starts_with(' ');
    code.parse().ok().filter(|code| whole && (100..600).contains(code))
}

/// Whether a result only says that the operation worked.
pub(in super::super) fn confirms(text: &str) -> bool {
    ["ok", "success", "done"].iter().any(|word| word.eq_ignore_ascii_case(text))
}

/// Whether text reports success.
pub fn is_success(text: &str) -> bool {
    let more = ["ack", "acked", "applied", "commit", "committed", "accepted", "none", "good"];
    outcome(text) == Some(Status::Ok)
        || more.iter().any(|word| word.eq_ignore_ascii_case(text))
        || http_status(text).is_some_and(|code| code / 100 == 2)
}

/// Whether a sentence reports that a request failed or got no response.
pub fn reports_failure(text: &str) -> bool {
    let text = text.chars().take(200).collect::<String>().to_ascii_lowercase();
    ["timed out", "deadline exceeded", "failed", "refused", "connection reset", "no response"]
        .iter()
        .any(|phrase| text.contains(phrase))
        || text == "timeout"
}

/// Whether the text of an error says that a request timed out.
pub fn is_timeout(text: &str) -> bool {
    let text = plain(&text.chars().take(400).collect::<String>());
    ["timeout", "timedout", "deadline"].iter().any(|word| text.contains(word))
}

/// Whether text contains a word for a failure or an unknown outcome.
pub fn mentions_failure(text: &str) -> bool {
    const WORDS: &str = "timeout timedout deadline expired fail failed failure error err exception \
        refused rejected aborted abort denied conflict mismatch unavailable unreachable unknown \
        indeterminate ambiguous maybe cancelled canceled lost dropped nack broken reset eof \
        disconnected rollback etimedout econnreset econnrefused epipe";
    let words = split(&text.chars().take(200).collect::<String>());
    reports_failure(text) || words.iter().any(|word| WORDS.split_whitespace().any(|w| w == word))
}

/// Whether text is the level of a log entry.
pub fn is_level(text: &str) -> bool {
    let levels = ["trace", "debug", "info", "notice", "warn", "warning", "error", "fatal"];
    levels.iter().any(|level| level.eq_ignore_ascii_case(text))
}

/// How languages, databases and spreadsheets write that there is no value.
const NO_VALUE: [&str; 14] = [
    "NULL",
    "Null",
    "nil",
    "<nil>",
    "None",
    "\\N",
    "NaN",
    "nan",
    "NaT",
    "NA",
    "N/A",
    "n/a",
    "#N/A",
    "undefined",
];

/// The word for no value that a cell of a table consists of.
pub fn no_value(text: &str) -> Option<&'static str> {
    NO_VALUE.into_iter().find(|word| *word == text.trim())
}

/// Whether text looks like a number that a spreadsheet has shortened: `1.76E+18`.
pub(in super::super) fn is_rounded(text: &str) -> bool {
    let Some((mantissa, exponent)) = text.split_once("E+") else { return false };
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    digits(exponent) && digits(&mantissa.replacen(['.', ','], "", 1).replacen('-', "", 1))
}

/// Whether a number has an exponent in place of the last digits of its whole part.
pub fn lacks_digits(text: &str) -> bool {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count();
    let before = mantissa.find(['.', ',']).unwrap_or(digits);
    let exponent: i64 = exponent.parse().unwrap_or(0);
    is_rounded(text) || (before as i64).saturating_add(exponent) > digits as i64
}

/// Whether the content of a field for errors means that there was none.
pub fn reports_no_error(text: &str) -> bool {
    let words = ["", "none", "nil", "null", "<nil>", "no", "false", "0", "-", "ok"];
    words.iter().any(|word| word.eq_ignore_ascii_case(text))
}
