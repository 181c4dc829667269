//! Queues: every message is delivered as often as promised and in the order promised.
//!
//! Accounting, not search: every message has an account of the operations that sent, received and
//! acknowledged it, and each anomaly is a wrong sum or a pair of intervals in the wrong order.
//! Compare the delivery accounting of Jepsen's `total-queue`; the results agree where `total-queue`
//! is correct.
//!
//! | operation | meaning |
//! | --- | --- |
//! | `enqueue v` (`enq`) | adds `v`; `ok` (but not `false`) promises it, `fail` means that it was not added |
//! | `dequeue -> v` (`deq`) | takes one; `nil` or `empty` if there was none |
//! | `dequeue -> {value, delivery, offset, attempt}` | the same for a broker: `delivery` identifies this delivery, the others are optional; `offset` distinguishes copies of a message, `attempt` counts its deliveries from 1 |
//! | `ack d`, `nack d` | the delivery `d` is settled, or is to be delivered again |
//! | `ack d -> "sent"` | the same without a confirmation: the message may be redelivered |
//! | `drain -> [v …]` | takes and acknowledges all messages; `ok` means that the queue was empty afterwards |
//! | `drain -> {values, left}` | the same, with the messages that the queue still has but does not deliver |
//! | `dead-letters -> [v …]` | the messages that the queue gave up; they stay there |
//!
//! The key, if operations have one, is the partition. A list's elements may be maps with `value`
//! and `offset`. Values that repeat are counted as multisets.

mod accounts;
mod loss;
mod order;
mod parse;
mod surplus;
#[cfg(test)]
mod tests;

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::index::Row;
use danso_checkers_common::known::KnownOps;
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, ParamSpec, UnknownCause,
};

use accounts::Accounts;

/// The checker `total-queue`.
pub const TOTAL_QUEUE: Spec<dyn Checker> = Spec {
    name: "total-queue",
    about: "enqueue value, dequeue -> any or nil, drain -> list: every message is delivered, in any order",
    params: &[
        ParamSpec {
            name: "guarantee",
            about: "`at-most-once`, `at-least-once` or `exactly-once`",
            default: || "at-least-once".into(),
        },
        ParamSpec {
            name: "order",
            about: "what is first delivered in the order sent: all of a `partition`, those of a `producer`, or `none`",
            default: || "none".into(),
        },
        ParamSpec {
            name: "acknowledged",
            about: "whether messages stay in the queue until they are acknowledged",
            default: || false.into(),
        },
        ParamSpec {
            name: "idempotent",
            about: "whether a message sent once is in the queue once, however often that was retried",
            default: || false.into(),
        },
    ],
    make: |params| {
        let guarantees = [
            ("at-most-once", Guarantee::AtMostOnce),
            ("at-least-once", Guarantee::AtLeastOnce),
            ("exactly-once", Guarantee::ExactlyOnce),
        ];
        let orders = [
            ("partition", Order::PerPartition),
            ("producer", Order::PerProducer),
            ("none", Order::Any),
        ];
        let removal =
            if params.flag("acknowledged")? { Removal::OnAck } else { Removal::OnDelivery };
        whole(Delivery {
            guarantee: params.word("guarantee", &guarantees)?,
            order: params.word("order", &orders)?,
            removal,
            idempotent: params.flag("idempotent")?,
            ..delivery(Guarantee::AtLeastOnce)
        })
    },
};

/// How often an acknowledged message is delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// Never twice; it may be lost.
    AtMostOnce,
    /// Never lost; it may be delivered again until it is acknowledged.
    AtLeastOnce,
    /// Never lost and never consumed twice.
    ExactlyOnce,
}

/// The messages of a partition whose first deliveries must be in the order in which they were sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// No messages.
    Any,
    /// Messages of the same process.
    PerProducer,
    /// All pairs of messages of which one was acknowledged before the other was sent.
    PerPartition,
}

/// When a message leaves the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    /// On delivery, so that a dequeue of unknown outcome may have taken one.
    OnDelivery,
    /// When its consumer acknowledges it; until then it is redelivered, or ends among the dead
    /// letters.
    OnAck,
}

/// The guarantees of a queue: a checker for its histories.
///
/// Linear, except for sorting the messages by rank, which [`Order`] requires. Up to 92 bytes an
/// operation in addition to the history.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    guarantee: Guarantee,
    order: Order,
    removal: Removal,
    idempotent: bool,
    has_dead_letters: bool,
    /// Whether [`Removal::OnAck`] applies only if deliveries can be acknowledged.
    infers_removal: bool,
}

/// A checker of queues with this guarantee. Defaults: any order, messages leave on delivery, and
/// producers may send a message twice.
pub fn delivery(guarantee: Guarantee) -> Delivery {
    Delivery {
        guarantee,
        order: Order::Any,
        removal: Removal::OnDelivery,
        idempotent: false,
        has_dead_letters: true,
        infers_removal: false,
    }
}

impl Delivery {
    /// Requires this order.
    #[must_use]
    pub fn order(self, order: Order) -> Self {
        Delivery { order, ..self }
    }

    /// Messages stay in the queue until they are acknowledged.
    #[must_use]
    pub fn acknowledged(self) -> Self {
        Delivery { removal: Removal::OnAck, ..self }
    }

    /// The same, unless the history has no `ack`, and its deliveries have no id for one.
    #[must_use]
    pub fn acknowledged_if_possible(self) -> Self {
        Delivery { infers_removal: true, ..self.acknowledged() }
    }

    /// The queue never gives up a message, so its dead letters need not be listed.
    #[must_use]
    pub fn without_dead_letters(self) -> Self {
        Delivery { has_dead_letters: false, ..self }
    }

    /// Retries of producers never add a message twice.
    #[must_use]
    pub fn idempotent(self) -> Self {
        Delivery { idempotent: true, ..self }
    }

    fn may_lose(&self) -> bool {
        self.guarantee == Guarantee::AtMostOnce
    }

    fn may_repeat(&self) -> bool {
        self.guarantee == Guarantee::AtLeastOnce
    }
}

impl Checker for Delivery {
    fn name(&self) -> &'static str {
        "delivery"
    }

    fn decides(&self) -> &'static str {
        match self.guarantee {
            Guarantee::AtMostOnce => {
                "every message delivered was sent, and none is delivered twice"
            }
            Guarantee::AtLeastOnce => {
                "every message acknowledged is delivered, and every message delivered was sent"
            }
            Guarantee::ExactlyOnce => {
                "every message acknowledged is consumed exactly once, and no other message is"
            }
        }
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "lost-message",
            "stuck-message",
            "duplicate-delivery",
            "delivered-after-ack",
            "unexpected-message",
            "aborted-delivered",
            "reordered",
        ]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        parse::fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let mut checker = *self;
        if self.infers_removal && !parse::can_acknowledge(history) {
            checker.removal = Removal::OnDelivery;
        }
        KNOWN.check(history, parse::fit, || checker.judge(history, limits))
    }
}

const KNOWN: KnownOps = KnownOps {
    names: &["enqueue", "dequeue", "drain", "ack", "dead-letters"],
    certain: &[],
    before: &[
        "duplicate-delivery",
        "delivered-after-ack",
        "unexpected-message",
        "aborted-delivered",
        "reordered",
    ],
};

impl Delivery {
    fn judge(&self, history: &History, limits: &Limits) -> Finding {
        let accounts = match Accounts::new(history, self.removal, self.has_dead_letters, limits) {
            Ok(accounts) => accounts,
            Err(error) => return Finding::unknown(self.name(), error),
        };
        let mut builder = FindingBuilder::default();
        builder.count("attempted", accounts.sends.items().len() as u64);
        builder.count("acknowledged", accounts.acknowledged);
        let decided = surplus::check(self, &accounts, limits, &mut builder)
            .and_then(|()| order::check(self.order, &accounts, limits, &mut builder))
            .and_then(|()| loss::check(self, &accounts, limits, &mut builder));
        if let Err(error) = decided {
            builder.undecided(|| error.into());
        }
        if accounts.acknowledged == 0 {
            builder.undecided(|| "no message was ever acknowledged".to_owned());
        } else if accounts.takes.items().is_empty() {
            builder.undecided(|| "no message was ever delivered".to_owned());
        }
        builder.finish(self.name(), |_| self.reason(&accounts))
    }

    /// The reason for a valid verdict.
    fn reason(&self, accounts: &Accounts<'_>) -> String {
        let sent = match (accounts.acknowledged, accounts.partitions.len()) {
            (sent, 1) => format!("{sent} acknowledged messages"),
            (sent, partitions) => {
                format!("{sent} acknowledged messages of {partitions} partitions")
            }
        };
        let what = match self.guarantee {
            guarantee if accounts.acknowledged == 1 => {
                let how = match guarantee {
                    Guarantee::AtMostOnce => "at most",
                    Guarantee::AtLeastOnce => "at least",
                    Guarantee::ExactlyOnce => "exactly",
                };
                format!("the only acknowledged message was delivered {how} once")
            }
            Guarantee::AtMostOnce => format!("none of {sent} was delivered twice"),
            Guarantee::AtLeastOnce => format!("all {sent} were delivered"),
            Guarantee::ExactlyOnce => format!("all {sent} were delivered exactly once"),
        };
        let order = match self.order {
            Order::Any => "",
            Order::PerProducer => ", those of each producer in order",
            Order::PerPartition => ", in order",
        };
        what + order
    }
}

/// Adds an anomaly: an explanation, and the rows of the operations that contradict each other.
fn report(
    name: &'static str,
    accounts: &Accounts<'_>,
    builder: &mut FindingBuilder,
    make: impl FnOnce() -> (String, Vec<Row>, Vec<Evidence>),
) {
    builder.anomaly(name, || {
        let (because, rows, evidence) = make();
        let key = rows.first().and_then(|row| accounts.op(*row).key());
        let mut ops = Vec::new();
        for id in rows.iter().map(|row| accounts.op(*row).id()) {
            if !ops.contains(&id) {
                ops.push(id);
            }
        }
        let key = key.map(std::borrow::Cow::into_owned);
        Anomaly { ops, evidence, ..anomaly(key, [], because) }
    });
}

/// An operation and the time of its invocation: `#12 at 1.204 s`.
fn at(op: Op<'_>) -> String {
    format!("{} at {}", op.id(), op.inv_time())
}

/// `once`, `twice`, `3 times`.
fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}
