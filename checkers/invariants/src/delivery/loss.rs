//! Messages that were acknowledged and never delivered.

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::index::Row;
use danso_checkers_common::late::MISSING;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::of_key;
use danso_vocab::words::counted_as;
use danso_vocab::{Evidence, Limits, Op, Status};
use index_vec::IndexVec;

use super::accounts::{Accounts, MessageIdx, ObservedAs, Partition, PartitionIdx, paired};
use super::parse::outcome;
use super::{Delivery, Removal, at, report, times};

/// The messages missing from one partition.
#[derive(Default)]
struct Missing {
    /// Messages that a drain should have returned, and how many of each.
    lost: Vec<(MessageIdx, usize)>,
    /// Number of messages that were acknowledged too late for any drain.
    late: usize,
}

/// Finds lost and stuck messages.
///
/// A message is missing if it was acknowledged and no delivery (or, in queues that keep messages
/// until acknowledged, no acknowledged delivery), drain or dead letter settles it. A missing
/// message is lost only if the partition was drained to the end afterwards, and only if there are
/// more missing messages than crashed dequeues, each of which may have taken one; a crashed drain
/// may have taken all.
pub(super) fn check(
    delivery: &Delivery,
    accounts: &Accounts<'_>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    if delivery.may_lose() {
        return Ok(());
    }
    let mut missing = IndexVec::<PartitionIdx, _>::new();
    missing.resize_with(accounts.partitions.len(), Missing::default);
    for message in accounts.messages() {
        poll_stop(message.index(), limits)?;
        let home = accounts.home[message];
        classify(message, &accounts.partitions[home], accounts, &mut missing[home], builder);
    }
    for (partition, missing) in accounts.partitions.iter().zip(missing) {
        judge(partition, &missing, accounts, builder);
    }
    Ok(())
}

/// Checks whether this message is missing.
fn classify(
    message: MessageIdx,
    partition: &Partition,
    accounts: &Accounts<'_>,
    missing: &mut Missing,
    builder: &mut FindingBuilder,
) {
    let (sends, takes) = accounts.account(message);
    let sends = sends.iter().map(|send| accounts.op(*send));
    let sent = sends.filter(|op| outcome(*op) == Status::Ok);
    let settled = || {
        let settling = takes.iter().filter(|take| accounts.settles(take));
        settling.map(|take| accounts.op(take.row).res_rank())
    };
    let count = |drained: u32| {
        let due = sent.clone().filter(|op| op.res_rank() < drained);
        due.clone().count() - paired(due.map(|op| op.inv_rank()), settled())
    };
    let all = count(u32::MAX);
    if all == 0 {
        return;
    }
    let Some(drained_by) = partition.drained_by else {
        missing.late += all;
        return;
    };
    let due = count(accounts.op(drained_by).inv_rank());
    missing.late += all - due;
    // Messages that an earlier drain left may have been settled since.
    let stuck =
        || takes.iter().filter(|take| take.how == ObservedAs::Left && take.row == drained_by);
    match stuck().next_back() {
        Some(take) if due > 0 && stuck().count() >= due => {
            builder.may_be_late(due as u64);
            report("stuck-message", accounts, builder, || {
                let mut rows = vec![take.row];
                let sent = sent.clone().next();
                rows.extend(sent.map(Row::from));
                rows.extend(takes.iter().filter(|t| t.is_delivery()).map(|t| t.row));
                let because = format!(
                    "message {} was sent by {} and is still in the queue, but is not delivered: the drain {} ended without it",
                    accounts.value(message),
                    sent.map(at).unwrap_or_default(),
                    at(accounts.op(take.row)),
                );
                (because, rows, loss_marks(message, drained_by, accounts))
            });
        }
        _ if due > 0 => missing.lost.push((message, due)),
        _ => {}
    }
}

/// Decides whether the missing messages of a partition are lost.
fn judge(
    partition: &Partition,
    missing: &Missing,
    accounts: &Accounts<'_>,
    builder: &mut FindingBuilder,
) {
    let name = |row: Row| of_key(accounts.op(row).key().as_deref());
    if missing.late > 0 {
        let (late, drained_by) = (missing.late, partition.drained_by);
        builder.count("undecided", late as u64);
        let (messages, were, they_are) =
            if late == 1 { ("message", "was", "it is") } else { ("messages", "were", "they are") };
        builder.undecided(|| match (drained_by, accounts.removal) {
            (Some(row), _) => format!(
                "{late} {messages}{} {were} acknowledged after the last drain began, and never came",
                name(row)
            ),
            (None, Removal::OnDelivery) => format!(
                "{late} acknowledged {messages} never came, but the queue was never drained to the end, so it is unknown whether {they_are} lost"
            ),
            (None, Removal::OnAck) => format!(
                "{late} {messages} {were} sent and never consumed, but no drain ended before the dead letters were listed, so it is unknown whether {they_are} lost"
            ),
        });
    }
    let lost: usize = missing.lost.iter().map(|(_, count)| count).sum();
    let Some(drained_by) = partition.drained_by.filter(|_| lost > 0) else { return };
    let (messages, them) = if lost == 1 { ("message", "it") } else { ("messages", "them") };
    let during = |row: &&Row| accounts.op(**row).inv_rank() < accounts.op(drained_by).res_rank();
    if let Some(unknown_removal) = partition.unknown_removal.filter(|row| during(&row)) {
        builder.count(MISSING, lost as u64);
        builder.count("possibly-lost", lost as u64);
        builder.undecided(|| {
            format!(
                "{lost} acknowledged {messages}{} never came, but {} may have taken {them}",
                name(drained_by),
                at(accounts.op(unknown_removal)),
            )
        });
        return;
    }
    let crashed = match accounts.removal {
        Removal::OnDelivery => partition.crashed.iter().filter(during).count(),
        // The messages of a crashed consumer are redelivered.
        Removal::OnAck => 0,
    };
    if lost <= crashed {
        builder.count(MISSING, lost as u64);
        builder.count("possibly-lost", lost as u64);
        builder.undecided(|| format!(
            "{lost} acknowledged {messages}{} never came, but {} of unknown outcome may have taken {them}",
            name(drained_by),
            counted_as(crashed, "dequeue", "dequeues"),
        ));
        return;
    }
    for (message, count) in &missing.lost {
        builder.may_be_late(*count as u64);
        report("lost-message", accounts, builder, || {
            lost_message(*message, *count, drained_by, (lost, crashed), accounts)
        });
    }
}

fn lost_message(
    message: MessageIdx,
    count: usize,
    drained_by: Row,
    (lost, crashed): (usize, usize),
    accounts: &Accounts<'_>,
) -> (String, Vec<Row>, Vec<Evidence>) {
    let (sends, takes) = accounts.account(message);
    let drained = accounts.op(drained_by).inv_rank();
    let sent = sends.iter().map(|send| accounts.op(*send));
    let sent: Vec<Op<'_>> =
        sent.filter(|op| outcome(*op) == Status::Ok && op.res_rank() < drained).collect();
    let mut rows: Vec<Row> = sent.first().copied().map(Row::from).into_iter().collect();
    rows.push(drained_by);
    let got: Vec<Row> = takes.iter().filter(|t| t.is_delivery()).map(|t| t.row).collect();
    let settled = takes.iter().any(|take| accounts.settles(take));
    let value = accounts.value(message);
    let first = sent.first().copied().map(at).unwrap_or_default();
    let mut because = match got.last() {
        Some(last) if !settled => format!(
            "message {value}, sent by {first}, was delivered by {}, was never acknowledged and did not come again",
            at(accounts.op(*last)),
        ),
        _ if settled => format!(
            "message {value} was acknowledged {}, first by {first}, but {count} of these messages never came",
            times(sent.len()),
        ),
        _ if count > 1 => {
            format!(
                "message {value} was acknowledged {}, first by {first}, and never came",
                times(count)
            )
        }
        _ => format!("message {value} was acknowledged by {first} and never came"),
    };
    because += &format!(": the drain {} ended without it", at(accounts.op(drained_by)));
    if crashed > 0 {
        because += &format!(
            "; {lost} messages are missing, and only {} of unknown outcome may have taken one each",
            counted_as(crashed, "dequeue", "dequeues")
        );
    }
    rows.extend(got);
    (because, rows, loss_marks(message, drained_by, accounts))
}

/// Marks the last sign of a message, and the drain that lacks it. If it was never delivered, it is
/// first missed when one is delivered that was sent much later.
fn loss_marks(message: MessageIdx, drain: Row, accounts: &Accounts<'_>) -> Vec<Evidence> {
    let sent = |message| accounts.account(message).0.first().map(|row| accounts.op(*row));
    let deliveries = |message| {
        let takes = accounts.account(message).1.iter();
        takes.filter(|take| take.is_delivery()).map(|take| accounts.op(take.row))
    };
    let (value, drain, delivered) =
        (accounts.value(message), accounts.op(drain), deliveries(message).next_back());
    let Some(last) = delivered.or(sent(message)) else { return Vec::new() };
    let due = last.res_time().unwrap_or(last.inv_time()) + marks::USUAL_LAG;
    let is_later = |other: &MessageIdx| {
        accounts.home[*other] == accounts.home[message]
            && sent(*other).is_some_and(|send| send.inv_time() >= due)
    };
    let later =
        accounts.messages().filter(is_later).flat_map(deliveries).min_by_key(|op| op.res_rank());
    let lacks = format!("does not deliver {value}");
    let mut lines = match later.filter(|op| delivered.is_none() && op.res_rank() < drain.inv_rank())
    {
        Some(op) => vec![
            marks::wrong(op, format_args!("sent after {value}, which never comes")),
            marks::related(drain, lacks),
        ],
        None => vec![marks::wrong(drain, lacks)],
    };
    lines.extend((last.res_rank() < drain.inv_rank()).then(|| marks::right(last, "")));
    lines
}
