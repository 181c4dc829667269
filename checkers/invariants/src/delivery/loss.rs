//! Messages that were acknowledged and never delivered.

use danso_checkers_common::ledger::{FindingBuilder, in_time};
use danso_vocab::{Limits, Op, Status};

use super::accounts::{Accounts, How, Partition, paired};
use super::reading::fate;
use super::{Delivery, Removal, at, enter, times};

/// The messages missing from one partition.
#[derive(Default)]
struct Missing {
    /// Messages that a drain should have returned, and how many of each.
    lost: Vec<(usize, usize)>,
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
    promise: &Delivery,
    accounts: &Accounts<'_>,
    limits: &Limits,
    ledger: &mut FindingBuilder,
) -> Result<(), String> {
    if promise.may_lose() {
        return Ok(());
    }
    let mut missing = Vec::new();
    missing.resize_with(accounts.partitions.len(), Missing::default);
    for message in 0..accounts.messages() {
        in_time(message, limits)?;
        let home = accounts.home[message] as usize;
        look(message, &accounts.partitions[home], accounts, &mut missing[home], ledger);
    }
    for (partition, missing) in accounts.partitions.iter().zip(missing) {
        judge(partition, &missing, accounts, ledger);
    }
    Ok(())
}

/// Checks whether this message is missing.
fn look(
    message: usize,
    partition: &Partition,
    accounts: &Accounts<'_>,
    missing: &mut Missing,
    ledger: &mut FindingBuilder,
) {
    let (sends, takes) = accounts.account(message);
    let sends = sends.iter().map(|send| accounts.op(*send));
    let sent = sends.filter(|op| fate(*op) == Status::Ok);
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
    let Some(cover) = partition.cover else {
        missing.late += all;
        return;
    };
    let due = count(accounts.op(cover).inv_rank());
    missing.late += all - due;
    // Messages that an earlier drain left may have been settled since.
    let stuck = || takes.iter().filter(|take| take.how == How::Left && take.row == cover);
    match stuck().next_back() {
        Some(take) if due > 0 && stuck().count() >= due => {
            enter("stuck-message", accounts, ledger, || {
                let mut rows = vec![take.row];
                let sent = sent.clone().next();
                rows.extend(sent.map(|op| op.row() as u32));
                rows.extend(takes.iter().filter(|t| t.is_delivery()).map(|t| t.row));
                let because = format!(
                    "{} was sent by {} and is still in the queue, but is not delivered: the drain {} ended without it",
                    accounts.value(message),
                    sent.map(at).unwrap_or_default(),
                    at(accounts.op(take.row)),
                );
                (because, rows)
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
    ledger: &mut FindingBuilder,
) {
    let name = |row: u32| match accounts.op(row).key() {
        Some(key) => format!(" of {key}"),
        None => String::new(),
    };
    if missing.late > 0 {
        let (late, cover) = (missing.late, partition.cover);
        ledger.count("undecided", late as u64);
        ledger.doubt(|| match (cover, accounts.removal) {
            (Some(row), _) => format!(
                "{late} messages{} were acknowledged after the last drain began, and never came",
                name(row)
            ),
            (None, Removal::OnDelivery) => format!(
                "{late} acknowledged messages never came, but the queue was never drained to the end, so it is unknown whether they are lost"
            ),
            (None, Removal::OnAck) => format!(
                "{late} messages were sent and never consumed, but no drain ended before the dead letters were listed, so it is unknown whether they are lost"
            ),
        });
    }
    let lost: usize = missing.lost.iter().map(|(_, count)| count).sum();
    let Some(cover) = partition.cover.filter(|_| lost > 0) else { return };
    let during = |row: &&u32| accounts.op(**row).inv_rank() < accounts.op(cover).res_rank();
    if let Some(greedy) = partition.greedy.filter(|row| during(&row)) {
        ledger.count("possibly-lost", lost as u64);
        ledger.doubt(|| {
            format!(
                "{lost} acknowledged messages{} never came, but {} may have taken them",
                name(cover),
                at(accounts.op(greedy)),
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
        ledger.count("possibly-lost", lost as u64);
        ledger.doubt(|| format!(
            "{lost} acknowledged messages{} never came, but {crashed} dequeues of unknown outcome may have taken them",
            name(cover),
        ));
        return;
    }
    for (message, count) in &missing.lost {
        enter("lost-message", accounts, ledger, || {
            lost_message(*message, *count, cover, (lost, crashed), accounts)
        });
    }
}

fn lost_message(
    message: usize,
    count: usize,
    cover: u32,
    (lost, crashed): (usize, usize),
    accounts: &Accounts<'_>,
) -> (String, Vec<u32>) {
    let (sends, takes) = accounts.account(message);
    let drained = accounts.op(cover).inv_rank();
    let sent = sends.iter().map(|send| accounts.op(*send));
    let sent: Vec<Op<'_>> =
        sent.filter(|op| fate(*op) == Status::Ok && op.res_rank() < drained).collect();
    let mut rows: Vec<u32> = sent.first().map(|op| op.row() as u32).into_iter().collect();
    rows.push(cover);
    let got: Vec<u32> = takes.iter().filter(|t| t.is_delivery()).map(|t| t.row).collect();
    let settled = takes.iter().any(|take| accounts.settles(take));
    let value = accounts.value(message);
    let first = sent.first().copied().map(at).unwrap_or_default();
    let mut because = match got.last() {
        Some(last) if !settled => format!(
            "{value}, sent by {first}, was delivered by {}, was never acknowledged and did not come again",
            at(accounts.op(*last)),
        ),
        _ if settled => format!(
            "{value} was acknowledged {}, first by {first}, but {count} of these messages never came",
            times(sent.len()),
        ),
        _ if count > 1 => {
            format!("{value} was acknowledged {}, first by {first}, and never came", times(count))
        }
        _ => format!("{value} was acknowledged by {first} and never came"),
    };
    because += &format!(": the drain {} ended without it", at(accounts.op(cover)));
    if crashed > 0 {
        because += &format!(
            "; {lost} messages are missing, and only {crashed} dequeues of unknown outcome may have taken one each"
        );
    }
    rows.extend(got);
    (because, rows)
}
