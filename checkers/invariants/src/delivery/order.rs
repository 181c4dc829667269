//! Messages that were delivered out of order.
//!
//! With unique values, `b` overtook `a` if the enqueue of `a` had ended before that of `b` began,
//! and the removal of `b` had ended before that of `a` began (the pair of Gibbons and Korach, and
//! of Henzinger, Sezgin and Vafeiadis). One sweep over the enqueues in order of rank finds such a
//! pair: of all messages whose enqueue had ended by then, only the one whose delivery began last
//! matters. O(n log n).

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::index::Row;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_vocab::{Limits, Status};

use super::accounts::{Accounts, MessageIdx, Observation, ObservedAs, PartitionIdx};
use super::parse::outcome;
use super::{Order, Removal, at, report};

/// A message with one enqueue and a delivery.
#[derive(Clone, Copy)]
struct DeliveredMessage {
    /// The partition, and the producer if each producer has an order of its own.
    stream: (PartitionIdx, u32),
    message: MessageIdx,
    send: Row,
    /// Ranks of the invocation and the completion of the enqueue.
    sent: [u32; 2],
    /// The delivery that ended first.
    take: Observation,
    /// The rank by which it had certainly been delivered once.
    delivered_by: u32,
    /// The rank before which it had certainly not been delivered; 0 if that is unknown.
    undelivered_until: u32,
}

/// Finds messages that were first delivered after a message that was sent later.
pub(super) fn check(
    order: Order,
    accounts: &Accounts<'_>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    if order == Order::Any {
        return Ok(());
    }
    let mut delivered = Vec::new();
    for message in accounts.messages() {
        poll_stop(message.index(), limits)?;
        delivered.extend(delivered_message(order, message, accounts));
    }
    across_operations(&mut delivered, accounts, limits, builder)?;
    within_drains(&mut delivered, accounts, limits, builder)
}

fn delivered_message(
    order: Order,
    message: MessageIdx,
    accounts: &Accounts<'_>,
) -> Option<DeliveredMessage> {
    let (sends, takes) = accounts.account(message);
    let mut sent = sends.iter().filter(|send| outcome(accounts.op(**send)) != Status::Fail);
    // A value that was sent twice has no order.
    let (send, None) = (*sent.next()?, sent.next()) else { return None };
    let op = accounts.op(send);
    let took = || takes.iter().filter(|take| take.is_delivery());
    let take = *took().min_by_key(|take| (accounts.op(take.row).res_rank(), take.place))?;
    let begins = took().map(|take| accounts.op(take.row).inv_rank()).min()?;
    let home = accounts.home[message];
    let unseen = accounts.removal == Removal::OnAck && !took().any(|take| take.attempt == 1) && {
        let is_redelivery = took().all(|take| take.attempt > 1);
        let crashed = &accounts.partitions[home].crashed;
        is_redelivery || crashed.iter().any(|row| accounts.op(*row).inv_rank() < begins)
    };
    let producer = if order == Order::PerProducer { op.process().0 } else { 0 };
    Some(DeliveredMessage {
        stream: (home, producer),
        message,
        send,
        sent: [op.inv_rank(), op.res_rank()],
        take,
        delivered_by: accounts.op(take.row).res_rank(),
        undelivered_until: if unseen { 0 } else { begins },
    })
}

/// Finds pairs that were delivered by different operations.
fn across_operations(
    delivered: &mut [DeliveredMessage],
    accounts: &Accounts<'_>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    let mut ended: Vec<DeliveredMessage> = delivered.to_vec();
    ended.sort_unstable_by_key(|p| (p.stream, p.sent[1]));
    delivered.sort_unstable_by_key(|p| (p.stream, p.sent[0]));
    let mut ended = ended.into_iter().peekable();
    // Of the messages of this stream whose enqueue has ended, the one whose delivery began last.
    let mut last: Option<DeliveredMessage> = None;
    for (step, later) in delivered.iter().enumerate() {
        poll_stop(step, limits)?;
        last = last.filter(|last| last.stream == later.stream);
        while let Some(in_by_now) = ended.next_if(|p| {
            p.stream < later.stream || p.stream == later.stream && p.sent[1] < later.sent[0]
        }) {
            if in_by_now.stream == later.stream
                && last.is_none_or(|last| last.undelivered_until < in_by_now.undelivered_until)
            {
                last = Some(in_by_now);
            }
        }
        if let Some(earlier) = last.filter(|earlier| later.delivered_by < earlier.undelivered_until)
        {
            report_reordering(&earlier, later, accounts, builder);
        }
    }
    Ok(())
}

/// Finds pairs that were delivered by one drain, in the order of its list.
fn within_drains(
    delivered: &mut Vec<DeliveredMessage>,
    accounts: &Accounts<'_>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    delivered.retain(|p| p.take.how == ObservedAs::Drained);
    delivered.sort_unstable_by_key(|p| (p.stream, p.take.row, p.take.place));
    // Of the messages earlier in this list, the one that was sent last.
    let mut last: Option<DeliveredMessage> = None;
    for (step, next) in delivered.iter().enumerate() {
        poll_stop(step, limits)?;
        last = last.filter(|last| (last.stream, last.take.row) == (next.stream, next.take.row));
        // The message may also have been delivered before this drain.
        let first_here = next.undelivered_until == accounts.op(next.take.row).inv_rank();
        if let Some(later) = last.filter(|later| first_here && next.sent[1] < later.sent[0]) {
            report_reordering(next, &later, accounts, builder);
        }
        if last.is_none_or(|last| last.sent[0] < next.sent[0]) {
            last = Some(*next);
        }
    }
    Ok(())
}

fn report_reordering(
    earlier: &DeliveredMessage,
    later: &DeliveredMessage,
    accounts: &Accounts<'_>,
    builder: &mut FindingBuilder,
) {
    report("reordered", accounts, builder, || {
        let value = |p: &DeliveredMessage| accounts.value(p.message);
        let time = |row: Row| at(accounts.op(row));
        let (a, b) = (value(earlier), value(later));
        let how = if later.take.row == earlier.take.row {
            format!("{} lists message {b} before message {a}", time(later.take.row))
        } else {
            format!(
                "message {b} was delivered by {} before message {a} was by {}",
                time(later.take.row),
                time(earlier.take.row)
            )
        };
        let because = format!(
            "{how}, although {a} had been sent by {} before {b} was by {}",
            time(earlier.send),
            time(later.send),
        );
        let mark = marks::wrong(accounts.op(later.take.row), format_args!("{b} comes before {a}"));
        (because, vec![earlier.take.row, later.take.row, earlier.send, later.send], vec![mark])
    });
}
