//! Messages that should not have been delivered: never sent, delivered too often, or already
//! acknowledged.

use danso_checkers_common::ledger::{FindingBuilder, in_time};
use danso_checkers_common::objects::{misread, twin};
use danso_vocab::{Limits, Status, Value};

use super::accounts::{Accounts, How, NONE, Take, paired};
use super::reading::{fate, only_sent};
use super::{Delivery, Guarantee, Removal, at, enter, times};

/// Checks each message, and counts the deliveries that are not anomalies.
pub(super) fn check(
    promise: &Delivery,
    accounts: &Accounts<'_>,
    limits: &Limits,
    ledger: &mut FindingBuilder,
) -> Result<(), String> {
    for name in ["delivered", "duplicated", "recovered", "dead"] {
        ledger.count(name, 0);
    }
    let mut strangers = 0;
    for message in 0..accounts.messages() {
        in_time(message, limits)?;
        let (sends, takes) = accounts.account(message);
        if takes.is_empty() {
            continue;
        }
        let message = Message { message, sends, takes, accounts };
        if sends.is_empty() {
            strangers += 1;
            // If one message is recorded in another form, all are, so only the first is checked.
            if strangers == 1
                && let Some(why) = message.misread()
            {
                return Err(why);
            }
        }
        message.count(ledger);
        if !message.unsent(ledger) && !message.after_ack(ledger) {
            message.repeated(promise, ledger);
        }
    }
    Ok(())
}

/// Number of messages of a list that are looked up among those sent.
const BATCH: usize = 16;

struct Message<'l, 'h> {
    message: usize,
    sends: &'l [u32],
    takes: &'l [Take],
    accounts: &'l Accounts<'h>,
}

impl Message<'_, '_> {
    /// The rows of enqueues that added the message or may have added it.
    fn sent(&self) -> impl Iterator<Item = u32> + Clone {
        let sent = |send: &u32| fate(self.accounts.op(*send)) != Status::Fail;
        self.sends.iter().copied().filter(sent)
    }

    fn deliveries(&self) -> impl Iterator<Item = &Take> + Clone {
        self.takes.iter().filter(|take| take.is_delivery())
    }

    fn begin(&self, row: u32) -> u32 {
        self.accounts.op(row).inv_rank()
    }

    fn end(&self, row: u32) -> u32 {
        self.accounts.op(row).res_rank()
    }

    fn value(&self) -> String {
        self.accounts.value(self.message)
    }

    fn at(&self, row: u32) -> String {
        at(self.accounts.op(row))
    }

    fn count(&self, ledger: &mut FindingBuilder) {
        let delivered = self.deliveries().count();
        let sent = self.sent().count();
        let sure = |row: &u32| fate(self.accounts.op(*row)) == Status::Ok;
        let recovered = delivered.min(sent).saturating_sub(self.sent().filter(sure).count());
        ledger.count("delivered", delivered as u64);
        ledger.count("duplicated", delivered.saturating_sub(sent.max(1)) as u64);
        ledger.count("recovered", recovered as u64);
        let dead = self.takes.iter().filter(|take| take.how == How::Dead).count();
        ledger.count("dead", dead as u64);
    }

    /// Why this message, which no operation sends, may still have been sent: it is recorded in
    /// another form. O(n).
    fn misread(&self) -> Option<String> {
        let op = self.accounts.op(self.takes.first()?.row);
        let value = self.accounts.atom(self.message)?.value();
        let sent = |value: &Value| {
            self.accounts.sends.items().iter().any(|send| *self.accounts.op(*send).arg() == *value)
        };
        if let Some(twin) = twin(&value).filter(sent) {
            return Some(misread(op, &value, &twin));
        }
        let batch = value.list().filter(|list| !list.is_empty())?;
        batch.iter().take(BATCH).all(sent).then(|| {
            format!(
                "{} answers {value}, a list of messages: record it as `drain`, or each message as a dequeue",
                op.id()
            )
        })
    }

    /// Reports a message that was seen before any operation that may have sent it.
    fn unsent(&self, ledger: &mut FindingBuilder) -> bool {
        let first = self.takes.iter().min_by_key(|take| self.end(take.row));
        let Some(seen) = first.map(|take| take.row) else { return false };
        let early = |row: &u32| self.begin(*row) < self.end(seen);
        if self.sent().any(|row| early(&row)) {
            return false;
        }
        let mut failed = self.sends.iter().copied().filter(early);
        let (value, seen_at) = (self.value(), self.at(seen));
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
        enter(name, self.accounts, ledger, || {
            (format!("{value} was returned by {seen_at}, {why}"), rows)
        });
        true
    }

    /// The row of the operation that certainly settled a delivery, for queues that keep messages
    /// until then.
    fn done(&self, take: &Take) -> Option<u32> {
        let row = match take.how {
            How::Dequeued if take.ack != NONE => take.ack,
            How::Drained if self.accounts.removal == Removal::OnAck => take.row,
            _ => return None,
        };
        Some(row).filter(|row| self.end(*row) != u32::MAX && !only_sent(self.accounts.op(*row)))
    }

    /// Reports a message that was delivered after its acknowledgement.
    fn after_ack(&self, ledger: &mut FindingBuilder) -> bool {
        for take in self.takes {
            let Some(done) = self.done(take) else { continue };
            // Without offsets, two copies of a message are indistinguishable.
            if take.offset == i64::MIN && self.sent().count() > 1 {
                return false;
            }
            let again = |other: &&Take| {
                other.offset == take.offset && self.begin(other.row) > self.end(done)
            };
            let Some(again) = self.deliveries().find(again) else { continue };
            enter("delivered-after-ack", self.accounts, ledger, || {
                let because = format!(
                    "{} was delivered by {} although {} had acknowledged it",
                    self.value(),
                    self.at(again.row),
                    self.at(done)
                );
                (because, vec![again.row, done, take.row])
            });
            return true;
        }
        false
    }

    /// Reports a message that was consumed, or is stored in the queue, more often than it was sent.
    fn repeated(&self, promise: &Delivery, ledger: &mut FindingBuilder) {
        let consumed = |take: &&Take| match (promise.guarantee, self.accounts.removal) {
            (Guarantee::ExactlyOnce, Removal::OnAck) => self.done(take).is_some(),
            _ => true,
        };
        let consumed = || self.deliveries().filter(consumed);
        if !promise.may_repeat() {
            let explained = paired(
                self.sent().map(|row| self.begin(row)),
                consumed().map(|take| self.end(take.row)),
            );
            if consumed().count() > explained {
                self.duplicate(consumed(), "", ledger);
                return;
            }
        }
        let placed = || self.deliveries().filter(|take| take.offset != i64::MIN);
        if (promise.idempotent || promise.guarantee == Guarantee::ExactlyOnce)
            && placed().nth(self.sent().count()).is_some()
        {
            let mut copies: Vec<&Take> = placed().collect();
            copies.sort_by_key(|take| take.offset);
            copies.dedup_by_key(|take| take.offset);
            if copies.len() > self.sent().count() {
                let offsets: Vec<String> = copies.iter().map(|t| t.offset.to_string()).collect();
                let why = format!(": it is in the queue at offsets {}", offsets.join(" and "));
                self.duplicate(copies.into_iter(), &why, ledger);
            }
        }
    }

    fn duplicate<'t>(
        &self,
        takes: impl Iterator<Item = &'t Take>,
        why: &str,
        ledger: &mut FindingBuilder,
    ) {
        enter("duplicate-delivery", self.accounts, ledger, || {
            let mut rows: Vec<u32> = takes.map(|take| take.row).collect();
            rows.sort_by_key(|row| std::cmp::Reverse(self.end(*row)));
            let sent: Vec<u32> = self.sent().collect();
            let got: Vec<String> = rows.iter().rev().map(|row| self.at(*row)).collect();
            let because = format!(
                "{} was sent {} and came {}, by {}{why}",
                self.value(),
                times(sent.len()),
                times(rows.len()),
                got.join(" and "),
            );
            rows.extend(sent);
            (because, rows)
        });
    }
}
