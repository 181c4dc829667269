//! The data types of the business: orders, steps, records and messages.

use danso_vocab::{NodeId, Value};
use serde::{Deserialize, Serialize};

use crate::kit::{Ready, Response};

/// A customer's order: a saga.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Order {
    /// The name of the saga, chosen by the client; a repeated order is the same saga.
    pub(super) saga: String,
    pub(super) item: String,
    pub(super) quantity: i64,
    pub(super) customer: String,
    pub(super) amount: i64,
    pub(super) address: String,
}

/// A step T; its compensation is C.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum SagaStep {
    /// T1; C1 releases.
    Reserve,
    /// T2; C2 refunds.
    Charge,
    /// T3; C3 cancels.
    Arrange,
}

impl SagaStep {
    pub(super) const ALL: [SagaStep; 3] = [SagaStep::Reserve, SagaStep::Charge, SagaStep::Arrange];

    /// The position of the step in the saga, from 0.
    pub(super) fn index(self) -> usize {
        self as usize
    }

    /// The step after it.
    pub(super) fn next(self) -> Option<SagaStep> {
        SagaStep::ALL.get(self.index() + 1).copied()
    }

    /// The step before it.
    pub(super) fn previous(self) -> Option<SagaStep> {
        self.index().checked_sub(1).map(|i| SagaStep::ALL[i])
    }

    /// The node of its service: n1 decides, the services follow.
    pub(super) fn node(self) -> NodeId {
        NodeId(self.index() as u16 + 2)
    }

    /// The step whose service this node is; `None` for the decider.
    pub(super) fn of_node(node: NodeId) -> Option<SagaStep> {
        SagaStep::ALL.into_iter().find(|step| step.node() == node)
    }

    pub(super) fn name(self) -> &'static str {
        ["reserve", "charge", "arrange"][self.index()]
    }

    /// The name of its service.
    pub(super) fn service(self) -> &'static str {
        ["inventory", "payment", "shipping"][self.index()]
    }
}

/// The name of the decider.
pub(super) const DECIDER: &str = "coordinator";

/// T or C.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Action {
    Apply,
    Compensate,
}

impl Action {
    pub(super) fn name(self) -> &'static str {
        match self {
            Action::Apply => "apply",
            Action::Compensate => "compensate",
        }
    }
}

/// The action recorded by an entry of a service's journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum EntryKind {
    Apply,
    Compensate,
    /// The compensation of a step that was not applied: from now on it never will be.
    NullCompensation,
    /// The step cannot be applied, now or later.
    Refuse,
}

impl EntryKind {
    fn name(self) -> &'static str {
        match self {
            EntryKind::Apply => "apply",
            EntryKind::Compensate => "compensate",
            EntryKind::NullCompensation => "null-compensation",
            EntryKind::Refuse => "refuse",
        }
    }
}

/// An entry of a service's journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) kind: EntryKind,
    pub(super) order: Order,
    /// The number of records the decider had written when it sent the command.
    pub(super) after: u64,
    /// The service's wall clock, in ns.
    pub(super) at: u64,
}

impl Entry {
    /// The entry as the API shows it.
    pub(super) fn value(&self, step: SagaStep) -> Value {
        let Order { saga, item, quantity, customer, amount, address } = &self.order;
        let action =
            if matches!(self.kind, EntryKind::Apply | EntryKind::Refuse) { "T" } else { "C" };
        let mut value = Value::from_entries([
            ("saga", saga.as_str().into()),
            ("step", step.name().into()),
            ("kind", self.kind.name().into()),
            ("key", format!("{saga}/{action}{}", step.index() + 1).into()),
            ("after", int(self.after)),
            ("at", int(self.at)),
        ]);
        if let Value::Map(map) = &mut value {
            let mut put = |name: &str, value: Value| drop(map.insert(name.to_owned(), value));
            match step {
                SagaStep::Reserve => {
                    put("item", item.as_str().into());
                    put("quantity", (*quantity).into());
                }
                SagaStep::Charge => {
                    put("customer", customer.as_str().into());
                    put("amount", (*amount).into());
                }
                SagaStep::Arrange => put("address", address.as_str().into()),
            }
        }
        value
    }
}

/// A record of the decider: the saga log of an orchestrator, or the event log of a bus with the
/// consequences of its events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Record {
    /// A saga begins; on a bus, the event of the order.
    Begin(Order),
    /// A service applied or compensated a step.
    Done { saga: String, step: SagaStep, action: Action },
    /// A service reported that a step cannot be applied.
    Refused { saga: String, step: SagaStep },
    /// Commit or abort; the first `undo` steps must be compensated.
    Decide { saga: String, commit: bool, undo: usize },
    /// The saga has ended.
    End { saga: String, committed: bool },
}

impl Record {
    pub(super) fn saga(&self) -> &str {
        match self {
            Record::Begin(order) => &order.saga,
            Record::Done { saga, .. }
            | Record::Refused { saga, .. }
            | Record::Decide { saga, .. }
            | Record::End { saga, .. } => saga,
        }
    }

    /// The record as the API shows it.
    pub(super) fn value(&self) -> Value {
        let of = |kind: &str, more: &[(&str, &str)]| {
            let fields = [("saga", self.saga()), ("kind", kind)];
            let fields = fields.iter().chain(more);
            Value::Map(fields.map(|(k, v)| ((*k).to_owned(), (*v).into())).collect())
        };
        match self {
            Record::Begin(_) => of("begin", &[]),
            Record::Done { step, action, .. } => {
                of("done", &[("step", step.name()), ("action", action.name())])
            }
            Record::Refused { step, .. } => of("refuse", &[("step", step.name())]),
            Record::Decide { commit, .. } => {
                of("decide", &[("outcome", if *commit { "commit" } else { "abort" })])
            }
            Record::End { committed, .. } => {
                of("end", &[("outcome", if *committed { "committed" } else { "aborted" })])
            }
        }
    }
}

/// A command of the decider to a service. Repeated until answered: a service may receive it twice,
/// late, or after a later command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Command {
    pub(super) step: SagaStep,
    pub(super) action: Action,
    pub(super) order: Order,
    /// The number of records the decider has written.
    pub(super) after: u64,
}

/// The outcome of a step: the content of an answer, and of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Outcome {
    Applied,
    Refused,
    Compensated,
}

/// An event of a saga, on the bus.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Event {
    /// `None`: the saga was ordered.
    pub(super) what: Option<(SagaStep, Outcome)>,
    pub(super) order: Order,
}

/// The messages between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Message {
    /// Orchestrated: a command.
    Do(Command),
    /// The answer to a command.
    Did { saga: String, step: SagaStep, outcome: Outcome },
    /// Choreographed: a service's events, numbered from `from`, in order.
    Publish { from: u64, events: Vec<Event> },
    /// The bus has all events of this service before `next`.
    Published { next: u64 },
    /// The events in the bus's log before `next` that concern a service, each with its position.
    Deliver { events: Vec<(u64, Event)>, next: u64 },
    /// The service has processed all records before `next`.
    Consumed { next: u64 },
}

/// A record on a node's disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum JournalRecord {
    /// Written by a decider.
    Record(Record),
    /// Written by a service.
    Entry(Entry),
    /// Written by a bus: the service of this step has processed all records before `next`.
    Position { step: SagaStep, next: u64 },
}

/// The output of a node.
pub(super) type Work = Ready<Message, JournalRecord>;

/// The state of a saga at its decider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SagaStatus {
    Unknown,
    Open,
    Ended { committed: bool },
}

/// The answer to an order that has ended.
pub(super) fn ended(saga: &str, committed: bool) -> Response {
    let outcome = if committed { "committed" } else { "aborted" };
    Response::ok(Value::from_entries([("saga", saga.into()), ("outcome", outcome.into())]))
}

/// A count as a value.
pub(super) fn int(n: u64) -> Value {
    Value::Int(i64::try_from(n).unwrap_or(i64::MAX))
}
