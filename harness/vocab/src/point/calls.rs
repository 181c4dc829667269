//! What a run records of the calls between its nodes, besides their rows in the table of points.

use std::collections::BTreeSet;

use super::{CLIENTS, POINTS, Point};
use crate::{History, NodeId, Time, Value};

/// One of the two messages of a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Message {
    /// From the caller to the callee.
    #[default]
    Request,
    /// The answer to it.
    Reply,
}

impl Message {
    /// The words, in the order of the variants.
    pub const WORDS: [&str; 2] = ["request", "reply"];

    /// Its word in test files and notes.
    pub fn word(self) -> &'static str {
        Message::WORDS[self as usize]
    }
}

/// One call in the log of a run. It has no values, headers or logins.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LoggedCall {
    /// Its number in the run, from 1. The note of a fault at it has this number as `call`.
    pub number: u64,
    /// Its roles and its name.
    pub point: Point,
    /// The node that sent the request. If a client did, this is the callee too.
    pub caller: NodeId,
    /// The node that it was for. If it was for a client, this is the caller too.
    pub callee: NodeId,
    /// The number of its TCP connection.
    pub connection: u64,
    /// The number of its transaction on that connection.
    pub transaction: Option<u64>,
    /// Whether it may change anything durably on its own, unlike a read or a statement in a
    /// transaction.
    pub has_effect: bool,
    /// When the caller sent the request.
    pub sent: Time,
    /// When the request continued, if a fault held it and did not drop it.
    pub delivered: Option<Time>,
    /// When the callee replied. A fault may have kept that from the caller.
    pub replied: Option<Time>,
    /// The status of the reply, as in `200` or `UPDATE 1`; empty without one.
    pub status: String,
    /// Whether a fault ended its connection before a reply came.
    pub is_cut: bool,
    /// The operations that it belongs to, each by the time of its invocation.
    pub ops: Vec<Time>,
    /// Whether these are guessed, because it has no value that only one operation has.
    pub is_guess: bool,
}

impl LoggedCall {
    /// A call that has just been sent.
    pub fn new(point: Point, caller: NodeId, callee: NodeId, sent: Time) -> LoggedCall {
        LoggedCall {
            number: 0,
            point,
            caller,
            callee,
            connection: 0,
            transaction: None,
            has_effect: false,
            sent,
            delivered: None,
            replied: None,
            status: String::new(),
            is_cut: false,
            ops: Vec::new(),
            is_guess: false,
        }
    }

    /// Whether one end is a client of the workload. Calls within a node are never recorded.
    pub fn has_client(&self) -> bool {
        self.caller == self.callee
    }

    /// Whether a client of the workload sent the request.
    pub fn is_from_client(&self) -> bool {
        self.has_client() && self.point.as_request().is_some_and(|(caller, ..)| caller == CLIENTS)
    }
}

/// What the calls of a run can do, which decides the faults that are worth trying at them. It is
/// stored in the note of the points.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Effects {
    /// The points of calls that [have an effect](LoggedCall::has_effect).
    pub writes: BTreeSet<Point>,
    /// The points of calls of which one was answered.
    pub answered: BTreeSet<Point>,
}

impl Effects {
    const KEYS: [&str; 2] = ["writes", "answered"];

    /// Those of a run.
    pub fn from_history(history: &History) -> Effects {
        let note = history.notes().filter(|(_, _, note)| &*note.f == POINTS).last();
        let [writes, answered] = Effects::KEYS.map(|key| {
            let points = note.and_then(|(_, _, note)| note.value.get(key)?.list());
            points.into_iter().flatten().filter_map(|point| point.str()?.parse().ok()).collect()
        });
        Effects { writes, answered }
    }

    /// Adds them to the value of the note of the points.
    pub fn store(&self, note: &mut Value) {
        let Value::Map(note) = note else { return };
        for (key, points) in Effects::KEYS.into_iter().zip([&self.writes, &self.answered]) {
            if !points.is_empty() {
                let points = points.iter().map(|point| point.to_string().into()).collect();
                note.insert(key.to_owned(), Value::List(points));
            }
        }
    }
}
