//! The messages that polls show, and those they skip.

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::words::counted_as;
use danso_vocab::{History, Limits, Op, Status, Time, Value};
use rustc_hash::FxHashMap;

use super::logs::{Log, Logs, asked, shown};
use super::{malformed, report};

/// Judges all polls. Those that begin at `end` or later, when all sends are over, are final. The
/// `closing` phase begins a little earlier.
///
/// # Errors
/// If a poll has an unexpected form, or the time limit is reached.
pub(super) fn judge(
    history: &History,
    logs: &mut Logs<'_>,
    closing: Option<Time>,
    end: Time,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    Logs::check_send_order(history, builder);
    // For each key, the empty final poll with the smallest offset.
    let mut empty_poll = FxHashMap::<String, (i64, Op<'_>)>::default();
    // The same among those that follow all polls of the greatest offset. Another node may lag, so
    // a poll of the closing phase proves that the log still has that offset.
    let mut after_tail = empty_poll.clone();
    let polls = history.ops().filter(|op| op.f() == "poll" && op.is_ok());
    for (nth, op) in polls.enumerate() {
        poll_stop(nth, limits)?;
        builder.count("polls", 1);
        let answer = op.ret().ok_or_else(|| malformed(op))?;
        let mut asked = asked(op)?;
        for (key, messages) in shown(&answer).ok_or_else(|| malformed(op))? {
            let Some(log) = logs.all.get_mut(key) else { continue };
            check_sent(key, log, &messages, op, builder)?;
            let from = asked.get(key).copied();
            check_order(key, from, &messages, op, builder);
            check_skips(key, log, from, &messages, op, builder);
            if !messages.is_empty() {
                asked.remove(key);
            }
        }
        if op.inv_time() >= end && op.inv_rank() > logs.sent {
            for (key, from) in asked {
                let tail = logs.all.get(&key).and_then(|log| log.tail.0);
                let follows = tail.is_some_and(|(_, by)| {
                    by.res_rank() < op.inv_rank() && closing.is_none_or(|it| by.inv_time() < it)
                });
                for polls in [&mut empty_poll].into_iter().chain(follows.then_some(&mut after_tail))
                {
                    let least = polls.entry(key.clone()).or_insert((from, op));
                    if from < least.0 {
                        *least = (from, op);
                    }
                }
            }
        }
    }
    for (key, log) in &logs.all {
        unpolled(key, log, empty_poll.get(key).copied(), builder);
        if let Some((from, poll)) = after_tail.get(key) {
            log.tail.judge(key, *from, *poll, builder);
        }
    }
    Ok(())
}

/// Reports messages that were not sent.
///
/// # Errors
/// If a message is recorded in another form than it was sent.
fn check_sent(
    key: &str,
    log: &Log<'_>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    for (offset, message) in messages {
        let send = log.sends.get(*message).copied();
        let (name, why) = match send {
            Some(send) if send.status() == Status::Fail => {
                ("aborted-read", format!("the send of it ({}) failed", send.id()))
            }
            Some(send) if send.inv_rank() < op.res_rank() => continue,
            Some(send) => {
                ("invented-value", format!("ended before the send of it ({}) began", send.id()))
            }
            None => match retyped(message).filter(|retyped| log.sends.contains_key(retyped)) {
                Some(retyped) => {
                    return Err(CheckError::Input(type_mismatch(op, message, &retyped)));
                }
                None => ("invented-value", "no operation sends it there".to_owned()),
            },
        };
        report(builder, name, key, [op].into_iter().chain(send), || {
            format!(
                "{} shows message {message} at offset {offset} of log {key}, but {why}",
                op.id()
            )
        });
    }
    Ok(())
}

/// Reports offsets that do not increase, or that are smaller than the requested one.
fn check_order(
    key: &str,
    from: Option<i64>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    builder: &mut FindingBuilder,
) {
    if let (Some(from), Some((first, _))) = (from, messages.first())
        && *first < from
    {
        report(builder, "nonmonotonic-poll", key, [op], || {
            format!(
                "{} polls log {key} from offset {from} on, but begins with offset {first}",
                op.id()
            )
        });
    }
    if let Some(pair) = messages.windows(2).find(|pair| pair[1].0 <= pair[0].0) {
        report(builder, "nonmonotonic-poll", key, [op], || {
            format!(
                "{} shows offset {} of log {key} after offset {}",
                op.id(),
                pair[1].0,
                pair[0].0
            )
        });
    }
}

/// Reports known offsets that the poll skips, up to the last one that it shows.
fn check_skips(
    key: &str,
    log: &mut Log<'_>,
    from: Option<i64>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    builder: &mut FindingBuilder,
) {
    let mut offsets: Vec<i64> = messages.iter().map(|(offset, _)| *offset).collect();
    offsets.sort_unstable();
    let (Some(first), Some(last)) = (offsets.first().copied(), offsets.last().copied()) else {
        return;
    };
    let from = from.unwrap_or(first).min(last);
    for (offset, (_, by)) in log.offsets.known.range(from..=last) {
        // A lost message is reported only once.
        if log.lost.contains(offset) || offsets.binary_search(offset).is_ok() {
            continue;
        }
        let is_shown = log.shown.contains(offset);
        log.lost.extend((!is_shown).then_some(offset));
        let name = if is_shown { "poll-skip" } else { "lost-write" };
        report(builder, name, key, [op, *by], || {
            let never = if is_shown { "" } else { "; no poll shows it" };
            format!(
                "{} polls log {key} from offset {from} to {last} and skips the message at offset {offset} ({}){never}",
                op.id(),
                by.id()
            )
        });
    }
}

/// Reports acknowledged messages that no poll showed.
fn unpolled(
    key: &str,
    log: &Log<'_>,
    empty_poll: Option<(i64, Op<'_>)>,
    builder: &mut FindingBuilder,
) {
    let mut unpolled: Vec<(i64, Op<'_>)> = log
        .sends
        .iter()
        .filter(|(message, send)| send.is_ok() && !log.polled.contains(*message))
        .filter_map(|(_, send)| Some((send.ret()?.int()?, *send)))
        .filter(|(offset, _)| !log.lost.contains(offset))
        .collect();
    unpolled.sort_by_key(|(offset, send)| (*offset, send.row()));
    let mut open = 0;
    for (offset, send) in unpolled {
        match empty_poll {
            Some((from, poll)) if from <= offset => {
                builder.may_be_late(1);
                report(builder, "lost-write", key, [poll, send], || {
                    format!(
                        "message {} was acknowledged at offset {offset} of log {key} ({}), but no poll shows it, and the final one from offset {from} on shows nothing ({})",
                        send.arg(),
                        send.id(),
                        poll.id()
                    )
                });
            }
            _ => open += 1,
        }
    }
    if open > 0 {
        builder.undecided(|| {
            let open = counted_as(open, "acknowledged message", "acknowledged messages");
            format!(
                "no poll shows {open} of log {key}, and no final poll covers that part of the log"
            )
        });
    }
}
