//! Histories of logs as Jepsen and Maelstrom record them: operations are lists of micro-operations,
//! and a poll names no offset.
//!
//! | operation | argument | result |
//! | --- | --- | --- |
//! | `send`, `poll`, `txn` | a list of `[send key message]` and `[poll]` | `[send key [offset message]]`, `[poll {key [[offset message] …]}]` |
//! | `assign`, `subscribe` | `[key …]` | |
//! | `crash` | | |
//!
//! Every list is a transaction, and consumers read committed messages. A transaction of unknown
//! outcome has committed if a poll returns one of its messages. The polls of a transaction count
//! whatever its outcome is. Sends of different transactions may interleave.
//!
//! | module | anomalies |
//! | --- | --- |
//! | `messages` | `inconsistent-offsets`, `duplicate`, `invented-value`, `aborted-read`, `nonmonotonic-send` |
//! | `consumers` | `poll-skip`, `nonmonotonic-poll` |
//! | `loss` | `lost-write` |
//! | `visibility` | `precommitted-read`, `G1c` |
//! | `consumption` | `duplicate-consumption` |

mod consumers;
mod consumption;
mod loss;
mod messages;
mod parse;
#[cfg(test)]
mod tests;
mod visibility;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::CheckError;
use danso_vocab::words::counted_as;
use danso_vocab::{History, Limits, Op, Time};

use consumers::Consumers;
use messages::Messages;
use parse::Transactions;

pub(super) const KNOWN: KnownOps = KnownOps {
    names: &["send", "poll", "txn", "assign", "subscribe", "crash"],
    certain: &[],
    before: &[
        "poll-skip",
        "nonmonotonic-poll",
        "nonmonotonic-send",
        "inconsistent-offsets",
        "duplicate",
        "invented-value",
        "aborted-read",
        "precommitted-read",
        "G1c",
        "duplicate-consumption",
    ],
};

/// How an operation fits. One of another form ends the check with its own reason.
pub(super) fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        f if KNOWN.names.contains(&f) => Fit::Known,
        "debug-topic-partitions" => Fit::Irrelevant,
        _ => Fit::other(op),
    }
}

/// Whether a history has this form, by its first operation that sends or polls.
pub(super) fn is_used_by(history: &History) -> bool {
    let first = history.ops().find(|op| parse::is_transaction(*op));
    first.is_some_and(|op| op.key_id().is_none() && op.arg().list().is_some())
}

/// Judges a history. If it marks its closing phase, the final polls are those from `end` on.
///
/// # Errors
/// If an operation has another form, or the time limit is reached.
pub(super) fn judge(
    history: &History,
    end: Option<Time>,
    exactly_once: bool,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    let transactions = Transactions::parse(history, limits)?;
    let messages = Messages::collect(&transactions, limits, builder)?;
    visibility::judge(&transactions, &messages, limits, builder)?;
    let consumers = Consumers::follow(history, &transactions, &messages, end, limits, builder)?;
    loss::judge(&transactions, &messages, &consumers, builder);
    consumers.report(&transactions.keys, builder);
    // Consumers outside of a group usually read the same messages.
    if exactly_once || history.fs().any(|f| f == "subscribe") {
        consumption::judge(&transactions, &messages, exactly_once, builder);
    }
    if builder.stat("polls") == 0 {
        builder
            .undecided(|| "no poll succeeded, so it is unknown what the logs contain".to_owned());
    }
    Ok(())
}

/// What a valid verdict does not cover, as the end of a sentence.
pub(super) fn unchecked(builder: &FindingBuilder) -> String {
    let mut parts = Vec::new();
    match builder.stat("unpolled") {
        0 => {}
        1 => parts.push(
            "whether 1 message at the end of its log is lost, since no poll reached it".to_owned(),
        ),
        n if builder.stat("polled") == 0 => parts.push(format!(
            "whether any of the {n} messages can be read, since no poll returned one"
        )),
        n => parts.push(format!(
            "whether {n} messages at the ends of their logs are lost, since no poll reached them"
        )),
    }
    let moves = [
        ("moved-by-assign", "after an `assign`"),
        ("moved-by-rebalance", "under `subscribe`, where a rebalance may explain that"),
        ("moved-by-abort", "after a failed transaction whose polls are not recorded"),
    ];
    for (figure, when) in moves {
        match builder.stat(figure) {
            0 => {}
            n => parts.push(format!(
                "{} messages {when}",
                counted_as(n, "poll that skips or repeats", "polls that skip or repeat")
            )),
        }
    }
    match builder.stat("unknown-polls") {
        0 => {}
        n => parts.push(format!("{} of unknown outcome", counted_as(n, "poll", "polls"))),
    }
    if let n @ 1.. = builder.stat("consumed-twice") {
        parts.push(format!(
            "{} that two committed transactions consumed; if transactions commit the offsets of \
             their polls, pass --param exactly-once=true",
            counted_as(n, "message", "messages")
        ));
    }
    if parts.is_empty() { String::new() } else { format!("; not checked: {}", parts.join("; ")) }
}
