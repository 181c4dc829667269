//! Logs with offsets, as in Kafka and in Maelstrom's workload of that name: clients append messages
//! and receive their offsets, poll from an offset on, and commit the offsets they have read.
//!
//! | operation | answer |
//! | --- | --- |
//! | `send message` of a key | its offset |
//! | `poll {key: offset …}` | `{key: [[offset message] …]}`: the following messages, as many as the server returns |
//! | `commit-offsets {key: offset …}` | nothing |
//! | `list-committed-offsets [key …]` | `{key: offset …}`; 0, or nothing, for a log without a commit |
//!
//! `assign`, `subscribe` and `crash` are ignored among these operations: a poll specifies where it
//! begins. Jepsen and Maelstrom record another form, in which it does not; see `kafka/jepsen.rs`.
//!
//! What is judged, for each key. An offset is *known* if a send returned it or a poll showed it;
//! not every offset needs to hold a message.
//!
//! | anomaly | it means |
//! | --- | --- |
//! | `lost-write` | a message was acknowledged and no poll shows it, although one shows later messages, or a final poll from its offset or earlier is empty; or polls showed it, but the final ones end before it |
//! | `poll-skip` | a poll skips a known offset, between the requested one and the last that it shows |
//! | `nonmonotonic-poll` | the offsets of a poll do not increase, or begin before the requested one |
//! | `nonmonotonic-send` | a message got a smaller offset than an earlier message of the same process |
//! | `inconsistent-offsets` | one offset holds two messages |
//! | `duplicate` | one message has two offsets |
//! | `invented-value`, `aborted-read` | a poll shows a message that no client had sent by then, or whose send failed |
//! | `invented-commit` | an offset is listed as committed although messages before it were not: a client that starts there misses them |
//!
//! A server may delay a message for any time, so a message that is in no poll is lost only if a
//! final poll shows that there are no more messages. A poll is final if it began when all sends
//! were over and, if the history marks its closing phase, `settle` after the beginning of that
//! phase. A message that no final poll covers makes the verdict unknown.
//!
//! Time: O(n log n + messages shown). Memory in addition to the history: about 200 bytes for each
//! message.

mod commits;
mod jepsen;
mod logs;
mod offsets;
mod polls;
#[cfg(test)]
mod tests;

use std::time::Duration;

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, check_memory};
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::words::counted_as;
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, ParamSpec, Time, UnknownCause, Value,
};

use logs::Logs;

/// The checker `kafka`.
pub const KAFKA: Spec<dyn Checker> = Spec {
    name: "kafka",
    about: "send, poll, commit-offsets, list-committed-offsets, or Jepsen's form: logs with offsets",
    params: &[
        ParamSpec {
            name: "settle",
            about: "how long after the load servers may take to show all their messages",
            default: || "0s".into(),
        },
        ParamSpec {
            name: "exactly-once",
            about: "whether each `txn` commits the offsets that it polled, so that no two may consume the same message",
            default: || false.into(),
        },
    ],
    make: |params| {
        whole(Kafka {
            settle: params.duration("settle")?,
            exactly_once: params.flag("exactly-once")?,
        })
    },
};

/// Checks logs with offsets; see the [module](self).
#[derive(Clone, Copy, Debug, Default)]
pub struct Kafka {
    settle: Duration,
    exactly_once: bool,
}

/// Maximum memory per operation in bytes.
const OP_BYTES: u64 = 300;

impl Kafka {
    /// Gives servers this long after the load to show all their messages.
    #[must_use]
    pub fn settle(settle: Duration) -> Kafka {
        Kafka { settle, exactly_once: false }
    }

    /// When the closing phase begins, if the history's notes mark it.
    fn closing(history: &History) -> Option<Time> {
        history.closing_phase().map(|(_, time)| time)
    }
}

impl Checker for Kafka {
    fn name(&self) -> &'static str {
        "kafka"
    }

    fn decides(&self) -> &'static str {
        "messages keep their offsets, and polls show all of them in order"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "lost-write",
            "poll-skip",
            "nonmonotonic-poll",
            "nonmonotonic-send",
            "inconsistent-offsets",
            "duplicate",
            "invented-value",
            "aborted-read",
            "invented-commit",
            "precommitted-read",
            "G1c",
            "duplicate-consumption",
        ]
    }

    fn rejects(&self, history: &History, _: Op<'_>) -> Option<UnknownCause> {
        self.collect(history, &Limits::default(), &mut FindingBuilder::default()).err()?.rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let judge = || self.judge(history, limits);
        match jepsen::is_used_by(history) {
            true => jepsen::KNOWN.check(history, jepsen::fit, judge),
            false => KNOWN.check(history, fit, judge),
        }
    }
}

const KNOWN: KnownOps = KnownOps {
    names: &["send", "poll", "commit-offsets", "list-committed-offsets"],
    certain: &["nonmonotonic-poll"],
    before: &[
        "poll-skip",
        "nonmonotonic-send",
        "inconsistent-offsets",
        "duplicate",
        "invented-value",
        "aborted-read",
        "invented-commit",
    ],
};

/// How an operation fits a log. An operation of another form ends the check with its own reason.
fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        f if KNOWN.names.contains(&f) => Fit::Known,
        "assign" | "subscribe" | "crash" | "debug-topic-partitions" => Fit::Irrelevant,
        _ => Fit::other(op),
    }
}

impl Kafka {
    /// Adds the anomalies of a history in either form to `builder`.
    fn collect(
        self,
        history: &History,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        let closing = Kafka::closing(history);
        let end = closing.map(|time| time + self.settle);
        if jepsen::is_used_by(history) {
            return jepsen::judge(history, end, self.exactly_once, limits, builder);
        }
        let mut logs = Logs::new(history, limits, builder)?;
        polls::judge(history, &mut logs, closing, end.unwrap_or(Time::ZERO), limits, builder)?;
        commits::judge(history, &logs, builder)
    }

    fn judge(self, history: &History, limits: &Limits) -> Finding {
        if let Err(why) = check_memory(history, OP_BYTES, limits) {
            return Finding::unknown(self.name(), why);
        }
        let mut builder = FindingBuilder::default();
        if let Err(why) = self.collect(history, limits, &mut builder) {
            return Finding::unknown(self.name(), why);
        }
        if builder.stat("acknowledged") == 0 {
            builder.undecided(|| "no send succeeded, so no message could be lost".to_owned());
        }
        builder.finish(self.name(), |builder| {
            let [sent, polls] = ["acknowledged", "polls"].map(|name| builder.stat(name));
            let unchecked = jepsen::unchecked(builder);
            let sent = counted_as(
                sent,
                "acknowledged message kept its offset",
                "acknowledged messages kept their offsets",
            );
            format!("{sent} in {}{unchecked}", counted_as(polls, "poll", "polls"))
        })
    }
}

/// Reports an anomaly of this name.
fn report<'h>(
    builder: &mut FindingBuilder,
    name: &'static str,
    key: &str,
    ops: impl IntoIterator<Item = Op<'h>> + Clone,
    because: impl FnOnce() -> String,
) {
    builder.anomaly(name, || {
        let evidence = ops.clone().into_iter().map(|op| Evidence::Reasoning(brief(&op))).collect();
        Anomaly { evidence, ..anomaly(Some(key.into()), ops, because()) }
    });
}

/// An operation as text, truncated because polls are long.
fn brief(op: &Op<'_>) -> String {
    const MAX_CHARS: usize = 200;
    let mut text = op.to_string();
    if let Some((end, _)) = text.char_indices().nth(MAX_CHARS) {
        text.truncate(end);
        text += " …";
    }
    text
}

/// Keys and offsets: the argument of a poll or commit, or the result of listing committed offsets.
fn offsets(value: &Value) -> Option<impl Iterator<Item = (&str, i64)>> {
    let map = value.map()?;
    map.values()
        .all(|offset| offset.int().is_some())
        .then(|| map.iter().filter_map(|(key, offset)| Some((key.as_str(), offset.int()?))))
}

/// The error for an operation whose argument or result has an unexpected form.
fn malformed(op: Op<'_>) -> CheckError {
    let expected = match op.f() {
        "send" => "a message with a key, answered with its offset",
        "poll" => "{key: offset …}, answered with {key: [[offset message] …]}",
        "commit-offsets" => "{key: offset …}",
        _ => "[key …], answered with {key: offset …}",
    };
    CheckError::Malformed(format!("cannot read `{}`: expected {expected}", brief(&op)))
}
