//! Committed messages that no poll returned.
//!
//! | evidence | result |
//! | --- | --- |
//! | a consumer skipped it | `lost-write` |
//! | a poll returned its offset or a greater one | `lost-write`, or unknown if a poll with an unknown result may have consumed it |
//! | the final polls of its log end with an empty one | `lost-write` |
//! | they end before that, or another consumer of its log ends with an empty poll after all sends | unknown: it may only be late |
//! | none of these | it is counted: the history ends before a consumer reached it |
//!
//! A message that was polled is lost, too, if the final polls end before it. Retention deletes only the
//! beginning of a log, but that may be all of it.

use danso_checkers_common::finding::FindingBuilder;
use danso_vocab::Op;

use super::consumers::{Consumers, Jump};
use super::messages::Messages;
use super::parse::{LogIdx, Transactions};
use crate::kafka::report;

/// Judges all committed messages that no poll returned.
pub(super) fn judge(
    transactions: &Transactions<'_>,
    messages: &Messages<'_>,
    consumers: &Consumers<'_>,
    builder: &mut FindingBuilder,
) {
    let skips = Skips::new(&consumers.jumps);
    let all = transactions.all.iter().enumerate();
    for (nth, transaction) in all.filter(|(nth, _)| messages.has_committed(*nth)) {
        let op = transaction.op;
        for send in &transaction.sends {
            let log = &messages.logs[send.key];
            if log.polled.contains(send.message) {
                continue;
            }
            let key = transactions.keys.name(send.key);
            let sent = || {
                let at = send.offset.map(|at| format!(" at offset {at}")).unwrap_or_default();
                let how = match op.is_ok() {
                    true => "was acknowledged",
                    false => "was sent by a transaction whose other messages were polled",
                };
                format!(
                    "message {}{at} of log {key} ({}) {how}, but no poll shows it",
                    send.message,
                    op.id()
                )
            };
            let lost = |builder: &mut FindingBuilder, poll: Op<'_>, why: &dyn Fn() -> String| {
                report(builder, "lost-write", key, [poll, op], || {
                    format!("{}, and {}", sent(), why())
                });
            };
            let skip = send.offset.and_then(|offset| skips.over(send.key, offset));
            let passed =
                log.tail.0.filter(|(highest, _)| send.offset.is_some_and(|at| at <= *highest));
            let last = consumers.last[send.key];
            let last = last.filter(|last| messages.committed[nth] < last.op.inv_rank());
            match (skip, passed, consumers.may_have_polled(send.key, op), last) {
                (Some(Jump { from, to, ops: [_, poll], .. }), ..) => lost(builder, poll, &|| {
                    let from = from.map_or("the beginning".to_owned(), |at| format!("offset {at}"));
                    format!("{} went from {from} to offset {to} ({})", poll.process(), poll.id())
                }),
                (_, Some((highest, poll)), None, _) => {
                    lost(builder, poll, &|| format!("{} shows offset {highest}", poll.id()));
                }
                (.., Some(last)) if last.is_final && last.is_empty => {
                    builder.may_be_late(1);
                    lost(builder, last.op, &|| {
                        format!(
                            "the final polls end with one that shows nothing ({})",
                            last.op.id()
                        )
                    });
                }
                (_, Some(_), Some(poll), _) => builder.undecided(|| {
                    format!("{}, unless it is {}, whose result is unknown", sent(), poll.id())
                }),
                (.., Some(last)) if last.is_final || last.is_empty => builder.undecided(|| {
                    format!(
                        "{}: it is lost, or later than the last poll ({})",
                        sent(),
                        last.op.id()
                    )
                }),
                _ => builder.count("unpolled", 1),
            }
        }
    }
    for (key, log) in messages.logs.iter_enumerated() {
        let last = consumers.last[key].filter(|last| last.is_final && last.is_empty);
        let Some((last, (offset, poll))) = last.zip(log.tail.0) else { continue };
        let key = transactions.keys.name(key);
        match last.from {
            // Another consumer has reached the end meanwhile.
            _ if last.rewound.unwrap_or(last.op).inv_rank() < poll.res_rank() => {}
            Some(from) => log.tail.judge(key, from, last.op, builder),
            None if last.rewound.is_some() => builder.undecided(|| {
                let (poll, last) = (poll.id(), last.op.id());
                format!(
                    "{poll} shows offset {offset} of log {key}, but the final polls from its beginning do not ({last}): \
                     it is lost, unless retention deleted it or a failed poll consumed it"
                )
            }),
            None => {}
        }
    }
}

/// The jumps over messages, by key and beginning; each ends later than the ones before it.
struct Skips<'h>(Vec<Jump<'h>>);

impl<'h> Skips<'h> {
    fn new(jumps: &[Jump<'h>]) -> Skips<'h> {
        let mut all: Vec<Jump<'h>> =
            jumps.iter().copied().filter(|it| it.skipped.is_some()).collect();
        all.sort_by_key(|jump| (jump.key, jump.from));
        all.dedup_by(|next, kept| next.key == kept.key && next.to <= kept.to);
        Skips(all)
    }

    /// A jump over this offset.
    fn over(&self, key: LogIdx, offset: i64) -> Option<Jump<'h>> {
        let begun = self.0.partition_point(|jump| (jump.key, jump.from) < (key, Some(offset)));
        self.0[..begun].last().copied().filter(|jump| jump.key == key && offset < jump.to)
    }
}
