//! [`Logs`]: the offset of each message, as sends returned it and polls show it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_vocab::{History, Limits, Op, Process, Status, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::offsets::{Offsets, Tail};
use super::{malformed, offsets, report};

/// All logs, by key.
pub(super) struct Logs<'h> {
    pub(super) all: BTreeMap<String, Log<'h>>,
    /// The last end of a send, as a rank.
    pub(super) sent: u32,
}

/// One log.
#[derive(Default)]
pub(super) struct Log<'h> {
    /// Messages sent, each with its most conclusive send: acknowledged, else unknown, else failed.
    pub(super) sends: FxHashMap<Value, Op<'h>>,
    pub(super) offsets: Offsets<'h>,
    pub(super) tail: Tail<'h>,
    /// The messages and the offsets that a poll has shown.
    pub(super) polled: FxHashSet<Value>,
    pub(super) shown: FxHashSet<i64>,
    /// The offsets that were reported as lost.
    pub(super) lost: FxHashSet<i64>,
}

/// Messages, each with its offset.
pub(super) type Messages<'a> = Vec<(i64, &'a Value)>;

/// The messages a poll shows, by key.
pub(super) fn shown(answer: &Value) -> Option<Vec<(&str, Messages<'_>)>> {
    answer.map()?.iter().map(|(key, list)| Some((key.as_str(), messages(list)?))).collect()
}

fn messages(list: &Value) -> Option<Messages<'_>> {
    let pairs = list.list()?.iter().map(Value::pair);
    pairs.map(|pair| pair.and_then(|(offset, message)| Some((offset.int()?, message)))).collect()
}

/// The name of an operation's key.
fn key_name(op: Op<'_>) -> Option<String> {
    op.key().map(|key| key.str().map_or_else(|| key.to_string(), str::to_owned))
}

impl<'h> Logs<'h> {
    /// Collects the messages and offsets of a history.
    ///
    /// # Errors
    /// If an operation has an unexpected form, or the time limit is reached.
    pub(super) fn new(
        history: &'h History,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Logs<'h>, CheckError> {
        let mut logs = Logs { all: BTreeMap::new(), sent: 0 };
        // Sends first: a poll may show a message before its send has ended.
        for (nth, op) in history.ops().enumerate().filter(|(_, op)| op.f() == "send") {
            poll_stop(nth, limits)?;
            logs.send(op, builder)?;
        }
        for op in history.ops().filter(|op| op.f() == "poll" && op.is_ok()) {
            let answer = op.ret().ok_or_else(|| malformed(op))?;
            for (key, messages) in shown(&answer).ok_or_else(|| malformed(op))? {
                let log = logs.all.entry(key.to_owned()).or_default();
                for (offset, message) in messages {
                    log.offsets.record(key, offset, Cow::Owned(message.clone()), op, builder);
                    log.tail.record(offset, op);
                    log.polled.insert(message.clone());
                    log.shown.insert(offset);
                }
            }
        }
        Ok(logs)
    }

    fn send(&mut self, op: Op<'h>, builder: &mut FindingBuilder) -> Result<(), CheckError> {
        let key = match key_name(op) {
            Some(key) => key,
            None if op.status() == Status::Fail => return Ok(()),
            None => return Err(malformed(op)),
        };
        let message = op.arg().into_owned();
        let log = self.all.entry(key.clone()).or_default();
        if op.status() != Status::Fail {
            // A send of unknown outcome may take effect at any time, so final polls do not have to
            // wait for its end.
            self.sent = self.sent.max(if op.is_ok() { op.res_rank() } else { 0 });
        }
        let weight = |op: &Op<'_>| match op.status() {
            Status::Ok => 2,
            Status::Fail => 0,
            _ => 1,
        };
        match log.sends.get(&message) {
            Some(other) if weight(other) > 0 && weight(&op) > 0 => {
                return Err(CheckError::Input(format!(
                    "message {message} was sent to log {key} twice ({} and {}), so the two cannot be distinguished",
                    other.id(),
                    op.id()
                )));
            }
            Some(other) if weight(other) >= weight(&op) => {}
            _ => drop(log.sends.insert(message.clone(), op)),
        }
        if op.is_ok() {
            let offset = op.ret().and_then(|ret| ret.int()).ok_or_else(|| malformed(op))?;
            builder.count("acknowledged", 1);
            log.offsets.record(&key, offset, Cow::Owned(message), op, builder);
        }
        Ok(())
    }

    /// Reports processes whose later message got a smaller offset.
    pub(super) fn check_send_order(history: &History, builder: &mut FindingBuilder) {
        let mut last = FxHashMap::<(Process, String), Op<'_>>::default();
        for op in history.ops().filter(|op| op.f() == "send" && op.is_ok()) {
            let Some(key) = key_name(op) else { continue };
            let offset = |op: Op<'_>| op.ret().and_then(|ret| ret.int()).unwrap_or(0);
            let before = last.insert((op.process(), key.clone()), op);
            if let Some(before) = before.filter(|before| offset(*before) >= offset(op)) {
                report(builder, "nonmonotonic-send", &key, [op, before], || {
                    format!(
                        "{} sent message {} to log {key} and got offset {}, but its message before that had got offset {}",
                        op.process(),
                        op.arg(),
                        offset(op),
                        offset(before)
                    )
                });
            }
        }
    }
}

/// The offsets from which a poll was to begin.
pub(super) fn asked(op: Op<'_>) -> Result<BTreeMap<String, i64>, CheckError> {
    let arg = op.arg();
    let asked = offsets(&arg).ok_or_else(|| malformed(op))?;
    Ok(asked.map(|(key, offset)| (key.to_owned(), offset)).collect())
}
