//! What the name and the values of an unused field suggest. This only decides whether to ask the
//! user, and which setting to propose.

use danso_vocab::codec::history::words;

use super::attempt::Attempt;
use super::status;
use crate::saga::table::condition::ANY;

const SUCCESSES: &str = "complete finished executed confirmed approved processed passed pass \
    succeed fulfilled settled";
const REFUSALS: &str = "refused rejected declined denied forbidden unauthorized insufficient \
    conflict soldout skipped duplicate noop ignored deduplicated";
const FAILURES: &str = "fail failed failure error errored err exception timeout timedout crashed \
    faulted unsuccessful unavailable aborted nack nok fatal";
const UNFINISHED: &str = "pending started start starting begin running scheduled inprogress \
    processing requested queued waiting retrying executing compensating rollingback cancelling \
    canceling cancelled canceled terminated";
/// The beginnings of words for compensations.
const UNDO_STEMS: &str = "compensate compensati undo rollback rolledback rollingback revert \
    revers backward refund released voided";
/// In the name of a field whose values say nothing about an outcome.
const HARMLESS_NAMES: &str = "host hostname region zone country city address pod node service \
    user customer currency vip attempt attempts retry retries retried retryable retriable count \
    max policy cached sampled item product sku email amount by";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

fn is_undo(word: &str) -> bool {
    UNDO_STEMS.split(' ').any(|stem| word.starts_with(stem)) || word == "cancel"
}

/// What the name of a field suggests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Status,
    /// It is set if the step succeeded.
    Success,
    Grpc,
    /// It may be an outcome, but also a product's code or a booking's number.
    Code,
    /// It is set if the step failed.
    Error,
    /// It is set in a compensation.
    Undo,
    /// A cell without a name.
    Position,
    Other,
    Harmless,
}

/// What a value suggests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    Attempt(Attempt),
    /// The row is that of a compensation.
    Undo(Attempt),
    /// A word of a status that is not known.
    Unknown,
    /// A truth value in a field whose name suggests nothing.
    Flag,
    None,
}

impl Topic {
    /// The topic of the field with these words in its own name.
    pub(super) fn new(name: &[String]) -> Topic {
        let has = |list: &str| name.iter().any(|word| is_in(list, word));
        let ends = |list: &str| name.last().is_some_and(|word| is_in(list, word));
        let is_alone = name.len() == 1;
        match () {
            () if is_alone && name[0].parse::<usize>().is_ok() => Topic::Position,
            () if has("grpc rpc") && has("status code") => Topic::Grpc,
            () if has(HARMLESS_NAMES) && !ends("status result outcome error") => Topic::Harmless,
            () if has(
                "error errors err errno errmsg exception failure failed fault stacktrace traceback",
            ) || has("rejected refused declined skipped timedout timed") =>
            {
                Topic::Error
            }
            () if has("status statuscode state outcome verdict disposition")
                && !ends("at time message text") =>
            {
                Topic::Status
            }
            () if name
                .iter()
                .any(|word| is_undo(word) || is_in("rolled cancelled canceled", word)) =>
            {
                if has("needs can has requires") { Topic::Harmless } else { Topic::Undo }
            }
            () if has(
                "ok success succeeded successful done completed applied committed acked accepted",
            ) || has(SUCCESSES) =>
            {
                Topic::Success
            }
            () if ends("result rc http response exitcode returncode")
                || ends("code") && (is_alone || has("http exit return response result")) =>
            {
                Topic::Code
            }
            () => Topic::Other,
        }
    }

    /// Whether it only matters that such a field is set.
    pub(super) fn is_switch(self) -> bool {
        matches!(self, Topic::Success | Topic::Error | Topic::Undo)
    }

    /// What this text suggests in such a field. It is empty if the field is.
    pub(super) fn meaning(self, text: &str) -> Meaning {
        let done_if =
            |is_done| Meaning::Attempt(if is_done { Attempt::Done } else { Attempt::Failed });
        let (truth, number) = (words::truth(text), text.trim_end_matches(".0").parse::<i64>().ok());
        match (self, words::http_status(text), number) {
            (Topic::Harmless, ..) => Meaning::None,
            (Topic::Error, ..) => done_if(truth == Some(false) || words::reports_no_error(text)),
            (Topic::Success | Topic::Status, ..) if text.is_empty() => done_if(false),
            (Topic::Success, ..) => truth.map(done_if).or(self.word(text)).unwrap_or(done_if(true)),
            (Topic::Undo, ..) if truth == Some(true) || text == ANY => Meaning::Undo(Attempt::Done),
            (Topic::Undo, ..) => Meaning::None,
            (Topic::Grpc, _, Some(code)) => Meaning::Attempt(status::grpc(code)),
            (Topic::Status | Topic::Code | Topic::Position, Some(code), _) => {
                Meaning::Attempt(status::http(code.into()))
            }
            (_, Some(code), _) if text.starts_with("HTTP") => {
                Meaning::Attempt(status::http(code.into()))
            }
            (Topic::Status, _, Some(_)) | (Topic::Code, _, Some(-128..100)) => Meaning::Unknown,
            (Topic::Status | Topic::Code, ..) if truth.is_some() => done_if(truth == Some(true)),
            _ if truth.is_some() => Meaning::Flag,
            (Topic::Status, ..) => self.word(text).unwrap_or(Meaning::Unknown),
            _ => self.word(text).unwrap_or(Meaning::None),
        }
    }

    fn word(self, text: &str) -> Option<Meaning> {
        let is_status = self <= Topic::Code;
        // Ids, numbers and dates make up most values.
        if !is_status && text.bytes().filter(u8::is_ascii_digit).count() * 3 > text.len() {
            return None;
        }
        let mut parts = words::split(text);
        let (whole, is_short) = (parts.concat(), parts.len() <= 3);
        parts.push(whole.clone());
        let has = |list: &str| parts.iter().any(|word| is_in(list, word));
        let attempt = match status::grpc_code(text).filter(|_| is_status && whole != "aborted") {
            Some(code) => Some(status::grpc(code)),
            None if has(REFUSALS) && is_short && !has("connection") => Some(Attempt::Refused),
            None if has(FAILURES)
                || has(REFUSALS)
                || words::reports_failure(text)
                || is_short && (is_status || !text.contains(' ')) && has(UNFINISHED)
                || is_status
                    && (words::mentions_failure(text) && !is_undo(&whole) || has("not")) =>
            {
                Some(Attempt::Failed)
            }
            None if has(SUCCESSES) || parts.iter().any(|word| words::is_success(word)) => {
                Some(Attempt::Done)
            }
            None => None,
        };
        // `refundable` and `compensatable` describe a step.
        match is_short && !whole.ends_with("ble") && parts.iter().any(|word| is_undo(word)) {
            true if whole.ends_with("ing") => Some(Meaning::Undo(Attempt::Failed)),
            true => Some(Meaning::Undo(attempt.unwrap_or(Attempt::Done))),
            false => attempt.map(Meaning::Attempt),
        }
    }
}
