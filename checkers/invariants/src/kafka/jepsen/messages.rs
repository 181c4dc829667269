//! [`Messages`]: the sender and the offset of each message.

use std::borrow::Cow;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::{History, Limits, Op, Status, Value};
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use super::parse::{LogIdx, Transactions};
use crate::kafka::offsets::{Offsets, Tail};
use crate::kafka::report;

/// What is known of one log.
#[derive(Default)]
pub(super) struct Log<'h> {
    /// The transaction that sent each message; a failed one only if there is no other.
    pub(super) senders: FxHashMap<&'h Value, usize>,
    /// The offsets that polls or committed sends returned.
    pub(super) offsets: Offsets<'h>,
    pub(super) polled: FxHashSet<&'h Value>,
    pub(super) tail: Tail<'h>,
}

/// All logs.
pub(super) struct Messages<'h> {
    pub(super) logs: IndexVec<LogIdx, Log<'h>>,
    /// By transaction: the rank from which on it is known to have committed, or [`History::NEVER`].
    pub(super) committed: Vec<u32>,
}

impl<'h> Messages<'h> {
    /// Collects the messages, and reports those with a wrong offset or without a sender.
    ///
    /// # Errors
    /// If messages cannot be distinguished, or the time limit is reached.
    pub(super) fn collect(
        transactions: &Transactions<'h>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Messages<'h>, CheckError> {
        let acknowledged = |op: Op<'_>| if op.is_ok() { op.res_rank() } else { History::NEVER };
        let mut messages = Messages {
            logs: (0..transactions.keys.len()).map(|_| Log::default()).collect(),
            committed: transactions.all.iter().map(|it| acknowledged(it.op)).collect(),
        };
        messages.find_senders(transactions, limits)?;
        messages.explain_polls(transactions, limits, builder)?;
        for (nth, transaction) in transactions.all.iter().enumerate() {
            poll_stop(nth, limits)?;
            let op = transaction.op;
            builder.count("acknowledged", transaction.sends.len() as u64 * u64::from(op.is_ok()));
            builder.count("polls", transaction.polls.len() as u64 * u64::from(op.is_ok()));
            let sends = transaction.sends.iter().filter(|_| messages.has_committed(nth));
            let sent = sends.filter_map(|send| Some((send.key, send.offset?, send.message)));
            for (key, offset, message) in sent.chain(transaction.polled()).collect::<Vec<_>>() {
                messages.logs[key].offsets.record(
                    transactions.keys.name(key),
                    offset,
                    Cow::Borrowed(message),
                    op,
                    builder,
                );
            }
        }
        builder.count("polled", messages.logs.iter().map(|log| log.polled.len() as u64).sum());
        messages.judge_producers(transactions, builder);
        Ok(messages)
    }

    pub(super) fn has_committed(&self, transaction: usize) -> bool {
        self.committed[transaction] != History::NEVER
    }

    fn find_senders(
        &mut self,
        transactions: &Transactions<'h>,
        limits: &Limits,
    ) -> Result<(), CheckError> {
        for (nth, transaction) in transactions.all.iter().enumerate() {
            poll_stop(nth, limits)?;
            for send in &transaction.sends {
                let senders = &mut self.logs[send.key].senders;
                let other = senders.get(send.message).map(|other| transactions.all[*other].op);
                match other {
                    Some(_) if transaction.op.status() == Status::Fail => {}
                    Some(other) if other.status() != Status::Fail => {
                        return Err(CheckError::Input(format!(
                            "message {} was sent to log {} twice ({} and {}), so the two cannot be distinguished",
                            send.message,
                            transactions.keys.name(send.key),
                            other.id(),
                            transaction.op.id()
                        )));
                    }
                    _ => drop(senders.insert(send.message, nth)),
                }
            }
        }
        Ok(())
    }

    /// Reports polled messages that no transaction can have committed, and learns of those that did.
    fn explain_polls(
        &mut self,
        transactions: &Transactions<'h>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        for (nth, transaction) in transactions.all.iter().enumerate() {
            poll_stop(nth, limits)?;
            let op = transaction.op;
            for (key, offset, message) in transaction.polled() {
                let log = &mut self.logs[key];
                log.polled.insert(message);
                log.tail.record(offset, op);
                let sender = log.senders.get(message).map(|at| (*at, transactions.all[*at].op));
                let (name, why) = match sender {
                    Some((at, _)) if at == nth => {
                        ("precommitted-read", "the same transaction sent it".to_owned())
                    }
                    Some((_, send)) if send.status() == Status::Fail => {
                        ("aborted-read", format!("the send of it ({}) failed", send.id()))
                    }
                    Some((at, send)) if send.inv_rank() < op.res_rank() => {
                        // A poll of unknown outcome proves the commit, but not when it happened.
                        let by = op.res_rank().min(History::NEVER - 1);
                        self.committed[at] = self.committed[at].min(by);
                        continue;
                    }
                    Some((_, send)) => (
                        "invented-value",
                        format!("ended before the send of it ({}) began", send.id()),
                    ),
                    None => {
                        match retyped(message).filter(|retyped| log.senders.contains_key(retyped)) {
                            Some(retyped) => {
                                return Err(CheckError::Input(type_mismatch(
                                    op, message, &retyped,
                                )));
                            }
                            None => ("invented-value", "no operation sends it there".to_owned()),
                        }
                    }
                };
                let key = transactions.keys.name(key);
                let send = sender.filter(|(at, _)| *at != nth).map(|(_, send)| send);
                report(builder, name, key, [op].into_iter().chain(send), || {
                    format!(
                        "{} shows message {message} at offset {offset} of log {key}, but {why}",
                        op.id()
                    )
                });
            }
        }
        Ok(())
    }

    /// Reports processes whose later message got a smaller offset, in one transaction or in two.
    fn judge_producers(&self, transactions: &Transactions<'h>, builder: &mut FindingBuilder) {
        let mut last = FxHashMap::default();
        let all = transactions.all.iter().enumerate();
        for (_, transaction) in all.filter(|(nth, _)| self.has_committed(*nth)) {
            let op = transaction.op;
            for send in &transaction.sends {
                let polled = || self.logs[send.key].offsets.get(send.message);
                let Some(offset) = send.offset.or_else(polled) else { continue };
                let before = last.insert((op.process(), send.key), (offset, op));
                let Some((earlier, by)) = before.filter(|(earlier, _)| *earlier >= offset) else {
                    continue;
                };
                let key = transactions.keys.name(send.key);
                report(builder, "nonmonotonic-send", key, [op, by], || {
                    format!(
                        "{} sent message {} to log {key} ({}) and got offset {offset}, but its message before that ({}) had got offset {earlier}",
                        op.process(),
                        send.message,
                        op.id(),
                        by.id()
                    )
                });
            }
        }
    }
}
