//! What the name and the values of an unused field suggest. This only decides whether to ask the
//! user, and which setting to propose.

use danso_vocab::Status;

use super::{status, words};

/// Stands for a value that is not empty, and whose text does not matter.
pub const ANY: &str = "*";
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
pub enum FieldKind {
    /// It has a word or a code for the outcome.
    Status,
    /// It is set if the step succeeded.
    Success,
    /// It has a gRPC status.
    Grpc,
    /// It may be an outcome, but also a product's code or a booking's number.
    Code,
    /// It is set if the step failed.
    Error,
    /// It is set in a compensation.
    Undo,
    /// A cell without a name.
    Position,
    /// Its name suggests nothing.
    Other,
    /// It describes the request, so words in it are not outcomes.
    Harmless,
}

/// What a value suggests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The request had this outcome.
    Outcome(Status),
    /// The row is that of a compensation.
    Undo(Status),
    /// A word of a status that is not known.
    Unknown,
    /// It suggests nothing.
    None,
}

impl FieldKind {
    /// The kind of the field with these words in its own name.
    pub fn new(name: &[String]) -> FieldKind {
        let has = |list: &str| name.iter().any(|word| is_in(list, word));
        let ends = |list: &str| name.last().is_some_and(|word| is_in(list, word));
        let is_alone = name.len() == 1;
        match () {
            () if is_alone && name[0].parse::<usize>().is_ok() => FieldKind::Position,
            () if has("grpc rpc") && has("status code") => FieldKind::Grpc,
            () if has(HARMLESS_NAMES) && !ends("status result outcome error") => {
                FieldKind::Harmless
            }
            () if has(
                "error errors err errno errmsg exception failure failed fault stacktrace traceback",
            ) || has("rejected refused declined skipped timedout timed") =>
            {
                FieldKind::Error
            }
            () if has("status statuscode state outcome verdict disposition")
                && !ends("at time message text") =>
            {
                FieldKind::Status
            }
            () if name
                .iter()
                .any(|word| is_undo(word) || is_in("rolled cancelled canceled", word)) =>
            {
                if has("needs can has requires") { FieldKind::Harmless } else { FieldKind::Undo }
            }
            () if has(
                "ok success succeeded successful done completed applied committed acked accepted",
            ) || has(SUCCESSES) =>
            {
                FieldKind::Success
            }
            () if ends("result rc http response exitcode returncode")
                || ends("code") && (is_alone || has("http exit return response result")) =>
            {
                FieldKind::Code
            }
            () => FieldKind::Other,
        }
    }

    /// Whether it only matters that such a field is set.
    pub fn is_switch(self) -> bool {
        matches!(self, FieldKind::Success | FieldKind::Error | FieldKind::Undo)
    }

    /// What this text suggests in such a field. It is empty if the field is.
    pub fn meaning(self, text: &str) -> Meaning {
        let done_if = |is_done| Meaning::Outcome(if is_done { Status::Ok } else { Status::Info });
        let (truth, number) = (words::truth(text), text.trim_end_matches(".0").parse::<i64>().ok());
        match (self, words::http_status(text), number) {
            (FieldKind::Harmless, ..) => Meaning::None,
            (FieldKind::Error, ..) => {
                done_if(truth == Some(false) || words::reports_no_error(text))
            }
            (FieldKind::Success | FieldKind::Status, ..) if text.is_empty() => done_if(false),
            (FieldKind::Success, ..) => {
                truth.map(done_if).or(self.word(text)).unwrap_or(done_if(true))
            }
            (FieldKind::Undo, ..) if truth == Some(true) || text == ANY => {
                Meaning::Undo(Status::Ok)
            }
            (FieldKind::Undo, ..) => Meaning::None,
            (FieldKind::Grpc, _, Some(code)) => Meaning::Outcome(status::grpc(code)),
            (FieldKind::Status | FieldKind::Code | FieldKind::Position, Some(code), _) => {
                Meaning::Outcome(status::http(code.into()))
            }
            (_, Some(code), _) if text.starts_with("HTTP") => {
                Meaning::Outcome(status::http(code.into()))
            }
            (FieldKind::Status, _, Some(_)) | (FieldKind::Code, _, Some(-128..100)) => {
                Meaning::Unknown
            }
            (FieldKind::Status | FieldKind::Code, ..) if truth.is_some() => {
                done_if(truth == Some(true))
            }
            _ if truth.is_some() => Meaning::None,
            (FieldKind::Status, ..) => self.word(text).unwrap_or(Meaning::Unknown),
            _ => self.word(text).unwrap_or(Meaning::None),
        }
    }

    fn word(self, text: &str) -> Option<Meaning> {
        let is_status = self <= FieldKind::Code;
        // Ids, numbers and dates make up most values.
        if !is_status && text.bytes().filter(u8::is_ascii_digit).count() * 3 > text.len() {
            return None;
        }
        let mut parts = words::split(text);
        let (whole, is_short) = (parts.concat(), parts.len() <= 3);
        parts.push(whole.clone());
        let has = |list: &str| parts.iter().any(|word| is_in(list, word));
        let outcome = match status::grpc_code(text).filter(|_| is_status && whole != "aborted") {
            Some(code) => Some(status::grpc(code)),
            None if has(REFUSALS) && is_short && !has("connection") => Some(Status::Fail),
            None if has(FAILURES)
                || has(REFUSALS)
                || words::reports_failure(text)
                || is_short && (is_status || !text.contains(' ')) && has(UNFINISHED)
                || is_status
                    && (words::mentions_failure(text) && !is_undo(&whole) || has("not")) =>
            {
                Some(Status::Info)
            }
            None if has(SUCCESSES) || parts.iter().any(|word| words::is_success(word)) => {
                Some(Status::Ok)
            }
            None => None,
        };
        // `refundable` and `compensatable` describe a step.
        match is_short && !whole.ends_with("ble") && parts.iter().any(|word| is_undo(word)) {
            true if whole.ends_with("ing") => Some(Meaning::Undo(Status::Info)),
            true => Some(Meaning::Undo(outcome.unwrap_or(Status::Ok))),
            false => outcome.map(Meaning::Outcome),
        }
    }
}
