//! The log of calls: one line for each [`LoggedCall`], in the order in which they ended.
//!
//! ```text
//! {"format":1,"kind":"calls"}
//! {"number":7,"point":"app -> db COMMIT","caller":2,"callee":1,"connection":3,"sent":1200,"replied":9100,"status":"COMMIT","ops":[800]}
//! ```
//!
//! Times are those of the history, in nanoseconds.

use serde::{Deserialize, Serialize};

use super::{FORMAT, ReadError, check_format};
use crate::point::LoggedCall;
use crate::{NodeId, Time};

#[derive(Deserialize)]
struct Head {
    format: u32,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    number: u64,
    point: String,
    caller: std::num::NonZeroU16,
    callee: std::num::NonZeroU16,
    connection: u64,
    #[serde(skip_serializing_if = "Option::is_none", default)]
    transaction: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    effect: bool,
    sent: u64,
    #[serde(skip_serializing_if = "Option::is_none", default)]
    delivered: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none", default)]
    replied: Option<u64>,
    #[serde(skip_serializing_if = "String::is_empty", default)]
    status: String,
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    cut: bool,
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    ops: Vec<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    guess: bool,
}

/// The first line of a log.
pub fn head() -> String {
    format!("{{\"format\":{FORMAT},\"kind\":\"calls\"}}\n")
}

/// The line of a call.
pub fn line(call: &LoggedCall) -> String {
    let node = |node: NodeId| node.0.try_into().unwrap_or(std::num::NonZeroU16::MAX);
    let stored = Stored {
        number: call.number,
        point: call.point.to_string(),
        caller: node(call.caller),
        callee: node(call.callee),
        connection: call.connection,
        transaction: call.transaction,
        effect: call.has_effect,
        sent: call.sent.0,
        delivered: call.delivered.map(|time| time.0),
        replied: call.replied.map(|time| time.0),
        status: call.status.clone(),
        cut: call.is_cut,
        ops: call.ops.iter().map(|time| time.0).collect(),
        guess: call.is_guess,
    };
    serde_json::to_string(&stored).expect("a call has only texts and numbers") + "\n"
}

/// Reads a log, and returns its calls in the order of their numbers. A last line without an end is
/// ignored: the controller may have been killed while it wrote that.
///
/// # Errors
/// If a line is not a call.
pub fn read(bytes: &[u8]) -> Result<Vec<LoggedCall>, ReadError> {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));
    let mut calls = Vec::new();
    for (line, text) in (1..).zip(lines) {
        let unreadable = |error| ReadError { line, ..ReadError::json(&error) };
        if line == 1 {
            check_format(serde_json::from_slice::<Head>(text).map_err(unreadable)?.format)?;
            continue;
        }
        let stored: Stored = serde_json::from_slice(text).map_err(unreadable)?;
        let point = stored.point.parse().map_err(|message| ReadError { line, column: 1, message });
        calls.push(LoggedCall {
            number: stored.number,
            point: point?,
            caller: NodeId(stored.caller.get()),
            callee: NodeId(stored.callee.get()),
            connection: stored.connection,
            transaction: stored.transaction,
            has_effect: stored.effect,
            sent: Time(stored.sent),
            delivered: stored.delivered.map(Time),
            replied: stored.replied.map(Time),
            status: stored.status,
            is_cut: stored.cut,
            ops: stored.ops.into_iter().map(Time).collect(),
            is_guess: stored.guess,
        });
    }
    calls.sort_by_key(|call| call.number);
    Ok(calls)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::point::Point;

    #[test]
    fn a_log_is_read_as_it_was_written() {
        let point = Point::request("app", "db", "SELECT \"a\"");
        let first = LoggedCall::new(point, NodeId(2), NodeId(1), Time(5));
        let (replied, ops) = (Some(Time(9)), vec![Time(1)]);
        let second = LoggedCall { number: 2, replied, ops, is_guess: true, ..first.clone() };
        let text = [head(), line(&second), line(&first)].concat();
        assert_eq!(read(format!("{text}{{\"numb").as_bytes()).unwrap(), [first, second]);
        assert_eq!(read(format!("{text}{{}}\n").as_bytes()).unwrap_err().line, 4);
    }
}
