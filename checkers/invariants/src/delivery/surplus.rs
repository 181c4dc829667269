//! Messages that should not have been delivered: never sent, delivered too often, or already
//! acknowledged.

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::index::Row;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::{Limits, Status, Value};

use super::accounts::{Accounts, MessageIdx, Observation, ObservedAs, paired};
use super::parse::{only_sent, outcome};
use super::{Delivery, Guarantee, Removal, at, report, times};

/// Checks each message, and counts the deliveries that are not anomalies.
pub(super) fn check(
    delivery: &Delivery,
    accounts: &Accounts<'_>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    for name in ["delivered", "duplicated", "recovered", "dead"] {
        builder.count(name, 0);
    }
    let mut never_sent = 0;
    for message in accounts.messages() {
        poll_stop(message.index(), limits)?;
        let (sends, takes) = accounts.account(message);
        if takes.is_empty() {
            continue;
        }
        let message = Message { message, sends, takes, accounts };
        if sends.is_empty() {
            never_sent += 1;
            // If one message is recorded in another form, all are, so only the first is checked.
            if never_sent == 1
                && let Some(why) = message.type_mismatch()
            {
                return Err(CheckError::Input(why));
            }
        }
        message.count(builder);
        if !message.unsent(builder) && !message.after_ack(builder) {
            message.repeated(delivery, builder);
        }
    }
    Ok(())
}

/// Number of messages of a list that are looked up among those sent.
const MAX_LOOKUPS: usize = 16;

struct Message<'l, 'h> {
    message: MessageIdx,
    sends: &'l [Row],
    takes: &'l [Observation],
    accounts: &'l Accounts<'h>,
}

impl Message<'_, '_> {
    /// The rows of enqueues that added the message or may have added it.
    fn sent(&self) -> impl Iterator<Item = Row> + Clone {
        let sent = |send: &Row| outcome(self.accounts.op(*send)) != Status::Fail;
        self.sends.iter().copied().filter(sent)
    }

    fn deliveries(&self) -> impl Iterator<Item = &Observation> + Clone {
        self.takes.iter().filter(|take| take.is_delivery())
    }

    fn begin(&self, row: Row) -> u32 {
        self.accounts.op(row).inv_rank()
    }

    fn end(&self, row: Row) -> u32 {
        self.accounts.op(row).res_rank()
    }

    fn value(&self) -> String {
        self.accounts.value(self.message)
    }

    fn at(&self, row: Row) -> String {
        at(self.accounts.op(row))
    }

    fn count(&self, builder: &mut FindingBuilder) {
        let delivered = self.deliveries().count();
        let sent = self.sent().count();
        let sure = |row: &Row| outcome(self.accounts.op(*row)) == Status::Ok;
        let recovered = delivered.min(sent).saturating_sub(self.sent().filter(sure).count());
        builder.count("delivered", delivered as u64);
        builder.count("duplicated", delivered.saturating_sub(sent.max(1)) as u64);
        builder.count("recovered", recovered as u64);
        let dead = self.takes.iter().filter(|take| take.how == ObservedAs::Dead).count();
        builder.count("dead", dead as u64);
    }

    /// Why this message, which no operation sends, may still have been sent: it is recorded in
    /// another form. O(n).
    fn type_mismatch(&self) -> Option<String> {
        let op = self.accounts.op(self.takes.first()?.row);
        let value = self.accounts.value_ref(self.message)?.value();
        let sent = |value: &Value| {
            self.accounts.sends.items().iter().any(|send| *self.accounts.op(*send).arg() == *value)
        };
        if let Some(retyped) = retyped(&value).filter(sent) {
            return Some(type_mismatch(op, &value, &retyped));
        }
        let batch = value.list().filter(|list| !list.is_empty())?;
        batch.iter().take(MAX_LOOKUPS).all(sent).then(|| {
            format!(
                "{} answers {value}, a list of messages: record it as `drain`, or each message as a dequeue",
                op.id()
            )
        })
    }

    /// Reports a message that was seen before any operation that may have sent it.
    fn unsent(&self, builder: &mut FindingBuilder) -> bool {
        let first = self.takes.iter().min_by_key(|take| self.end(take.row));
        let Some(seen) = first.map(|take| take.row) else { return false };
        let early = |row: &Row| self.begin(*row) < self.end(seen);
        if self.sent().any(|row| early(&row)) {
            return false;
        }
        let mut failed = self.sends.iter().copied().filter(early);
        let (name, other, why) = match (failed.next(), self.sent().next()) {
            (Some(failed), _) => (
                "aborted-delivered",
                Some(failed),
                format!("but {}, which was to send it, failed", self.at(failed)),
            ),
            (None, Some(sent)) => (
                "unexpected-message",
                Some(sent),
                format!(
                    "which ended before the first operation that may have sent it began ({})",
                    self.at(sent)
                ),
            ),
            (None, None) => ("unexpected-message", None, "but no operation had sent it".to_owned()),
        };
        let rows = [seen].into_iter().chain(other).collect();
        report(name, self.accounts, builder, || {
            let (value, seen_at) = (self.value(), self.at(seen));
            let mark =
                marks::wrong(self.accounts.op(seen), format_args!("{value} had not been sent"));
            (format!("message {value} was returned by {seen_at}, {why}"), rows, vec![mark])
        });
        true
    }

    /// The row of the operation that certainly settled a delivery, for queues that keep messages
    /// until then.
    fn settled_by(&self, take: &Observation) -> Option<Row> {
        let row = match take.how {
            ObservedAs::Dequeued => take.ack.get()?,
            ObservedAs::Drained if self.accounts.removal == Removal::OnAck => take.row,
            _ => return None,
        };
        Some(row).filter(|row| self.end(*row) != u32::MAX && !only_sent(self.accounts.op(*row)))
    }

    /// Reports a message that was delivered after its acknowledgement.
    fn after_ack(&self, builder: &mut FindingBuilder) -> bool {
        for take in self.takes {
            let Some(settled_by) = self.settled_by(take) else { continue };
            // Without offsets, two copies of a message are indistinguishable.
            if take.offset == i64::MIN && self.sent().count() > 1 {
                return false;
            }
            let again = |other: &&Observation| {
                other.offset == take.offset && self.begin(other.row) > self.end(settled_by)
            };
            let Some(again) = self.deliveries().find(again) else { continue };
            report("delivered-after-ack", self.accounts, builder, || {
                let because = format!(
                    "message {} was delivered by {} although {} had acknowledged it",
                    self.value(),
                    self.at(again.row),
                    self.at(settled_by)
                );
                let label = format!("{} again, after its acknowledgement", self.value());
                (
                    because,
                    vec![again.row, settled_by, take.row],
                    vec![marks::wrong(self.accounts.op(again.row), label)],
                )
            });
            return true;
        }
        false
    }

    /// Reports a message that was consumed, or is stored in the queue, more often than it was sent.
    fn repeated(&self, delivery: &Delivery, builder: &mut FindingBuilder) {
        let consumed = |take: &&Observation| match (delivery.guarantee, self.accounts.removal) {
            (Guarantee::ExactlyOnce, Removal::OnAck) => self.settled_by(take).is_some(),
            _ => true,
        };
        let consumed = || self.deliveries().filter(consumed);
        if !delivery.may_repeat() {
            let explained = paired(
                self.sent().map(|row| self.begin(row)),
                consumed().map(|take| self.end(take.row)),
            );
            if consumed().count() > explained {
                self.duplicate(consumed(), "", builder);
                return;
            }
        }
        let placed = || self.deliveries().filter(|take| take.offset != i64::MIN);
        if (delivery.idempotent || delivery.guarantee == Guarantee::ExactlyOnce)
            && placed().nth(self.sent().count()).is_some()
        {
            let mut copies: Vec<&Observation> = placed().collect();
            copies.sort_by_key(|take| take.offset);
            copies.dedup_by_key(|take| take.offset);
            if copies.len() > self.sent().count() {
                let offsets: Vec<String> = copies.iter().map(|t| t.offset.to_string()).collect();
                let why = format!(": it is in the queue at offsets {}", offsets.join(" and "));
                self.duplicate(copies.into_iter(), &why, builder);
            }
        }
    }

    fn duplicate<'t>(
        &self,
        takes: impl Iterator<Item = &'t Observation>,
        why: &str,
        builder: &mut FindingBuilder,
    ) {
        report("duplicate-delivery", self.accounts, builder, || {
            let mut rows: Vec<Row> = takes.map(|take| take.row).collect();
            rows.sort_by_key(|row| std::cmp::Reverse(self.end(*row)));
            let sent: Vec<Row> = self.sent().collect();
            let got: Vec<String> = rows.iter().rev().map(|row| self.at(*row)).collect();
            let because = format!(
                "message {} was sent {} and came {}, by {}{why}",
                self.value(),
                times(sent.len()),
                times(rows.len()),
                got.join(" and "),
            );
            let mark =
                marks::wrong(self.accounts.op(rows[0]), format_args!("{} again", self.value()));
            rows.extend(sent);
            (because, rows, vec![mark])
        });
    }
}
