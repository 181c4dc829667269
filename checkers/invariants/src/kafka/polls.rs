//! The messages that polls show, and those they skip.

use danso_checkers_common::ledger::{FindingBuilder, in_time};
use danso_checkers_common::objects::{misread, twin};
use danso_vocab::{History, Limits, Op, Status, Time, Value};
use rustc_hash::FxHashMap;

use super::logs::{Log, Logs, asked, shown};
use super::{blame, strange};

/// Judges all polls. Those that begin at `end` or later, when all sends are over, are final.
///
/// # Errors
/// If a poll has an unexpected form, or the time limit is reached.
pub(super) fn judge(
    history: &History,
    logs: &mut Logs<'_>,
    end: Time,
    limits: &Limits,
    ledger: &mut FindingBuilder,
) -> Result<(), String> {
    Logs::orders(history, ledger);
    // For each key, the empty final poll with the smallest offset.
    let mut nothing = FxHashMap::<String, (i64, Op<'_>)>::default();
    let polls = history.ops().filter(|op| op.f() == "poll" && op.is_ok());
    for (nth, op) in polls.enumerate() {
        in_time(nth, limits)?;
        ledger.count("polls", 1);
        let answer = op.ret().ok_or_else(|| strange(op))?;
        let mut asked = asked(op)?;
        for (key, messages) in shown(&answer).ok_or_else(|| strange(op))? {
            let Some(log) = logs.all.get_mut(key) else { continue };
            explained(key, log, &messages, op, ledger)?;
            let from = asked.get(key).copied();
            in_order(key, from, &messages, op, ledger);
            whole(key, log, from, &messages, op, ledger);
            if !messages.is_empty() {
                asked.remove(key);
            }
        }
        if op.inv_time() >= end && op.inv_rank() > logs.sent {
            for (key, from) in asked {
                let least = nothing.entry(key).or_insert((from, op));
                if from < least.0 {
                    *least = (from, op);
                }
            }
        }
    }
    for (key, log) in &logs.all {
        unseen(key, log, nothing.get(key).copied(), ledger);
    }
    Ok(())
}

/// Reports messages that were not sent.
///
/// # Errors
/// If a message is recorded in another form than it was sent.
fn explained(
    key: &str,
    log: &Log<'_>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    ledger: &mut FindingBuilder,
) -> Result<(), String> {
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
            None => match twin(message).filter(|twin| log.sends.contains_key(twin)) {
                Some(twin) => return Err(misread(op, message, &twin)),
                None => ("invented-value", "no operation sends it there".to_owned()),
            },
        };
        blame(ledger, name, key, [op].into_iter().chain(send), || {
            format!("{} shows {message} at offset {offset} of {key}, but {why}", op.id())
        });
    }
    Ok(())
}

/// Reports offsets that do not increase, or that are smaller than the requested one.
fn in_order(
    key: &str,
    from: Option<i64>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    ledger: &mut FindingBuilder,
) {
    if let (Some(from), Some((first, _))) = (from, messages.first())
        && *first < from
    {
        blame(ledger, "nonmonotonic-poll", key, [op], || {
            format!("{} polls {key} from offset {from} on, but begins with {first}", op.id())
        });
    }
    if let Some(pair) = messages.windows(2).find(|pair| pair[1].0 <= pair[0].0) {
        blame(ledger, "nonmonotonic-poll", key, [op], || {
            format!("{} shows offset {} of {key} after {}", op.id(), pair[1].0, pair[0].0)
        });
    }
}

/// Reports known offsets that the poll skips, up to the last one that it shows.
fn whole(
    key: &str,
    log: &mut Log<'_>,
    from: Option<i64>,
    messages: &[(i64, &Value)],
    op: Op<'_>,
    ledger: &mut FindingBuilder,
) {
    let mut there: Vec<i64> = messages.iter().map(|(offset, _)| *offset).collect();
    there.sort_unstable();
    let (Some(first), Some(last)) = (there.first().copied(), there.last().copied()) else { return };
    let from = from.unwrap_or(first).min(last);
    for (offset, entry) in log.known.range_mut(from..=last) {
        // A lost message is reported only once.
        if entry.lost || there.binary_search(offset).is_ok() {
            continue;
        }
        entry.lost = !entry.shown;
        let name = if entry.shown { "poll-skip" } else { "lost-write" };
        blame(ledger, name, key, [op, entry.by], || {
            let never = if entry.shown { "" } else { "; no poll shows it" };
            format!(
                "{} polls {key} from offset {from} to {last} and skips the message at {offset} ({}){never}",
                op.id(),
                entry.by.id()
            )
        });
    }
}

/// Reports acknowledged messages that no poll showed.
fn unseen(key: &str, log: &Log<'_>, nothing: Option<(i64, Op<'_>)>, ledger: &mut FindingBuilder) {
    let mut unseen: Vec<(i64, Op<'_>)> = log
        .sends
        .iter()
        .filter(|(message, send)| send.is_ok() && !log.is_shown(message))
        .filter_map(|(_, send)| Some((send.ret()?.int()?, *send)))
        .filter(|(offset, _)| log.known.get(offset).is_none_or(|entry| !entry.lost))
        .collect();
    unseen.sort_by_key(|(offset, send)| (*offset, send.row()));
    let mut open = 0;
    for (offset, send) in unseen {
        match nothing {
            Some((from, poll)) if from <= offset => {
                blame(ledger, "lost-write", key, [poll, send], || {
                    format!(
                        "{} was acknowledged at offset {offset} of {key} ({}), but no poll shows it, and the final one from offset {from} on shows nothing ({})",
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
        ledger.doubt(|| {
            format!("{open} acknowledged messages of {key} are in no poll, and no final poll covers them")
        });
    }
}
