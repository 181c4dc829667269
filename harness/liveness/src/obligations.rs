//! What a test demands of its system, and how the system can fall short of that.

use std::fmt;
use std::time::Duration;

use danso_record::NodeNames;
use danso_vocab::plan::InspectionRequest;
use danso_vocab::{NodeId, Plan, Time, Value};

/// The inputs of a [`Monitor`](crate::Monitor).
#[derive(Clone, Debug, Default)]
pub struct Obligations {
    pub(crate) deadline: Duration,
    pub(crate) workers: u64,
    /// The nodes of each role.
    roles: Vec<Vec<NodeId>>,
    /// It has the refusals that the test declares.
    pub(crate) inspection: InspectionRequest,
    /// Whether the workload can make a call on a given key.
    pub retries_keys: bool,
    /// A kind whose closing operations only read, although those of the load write too.
    pub mixed_kind: Option<&'static str>,
}

impl Obligations {
    /// Those of a plan whose workload declares nothing.
    pub fn new(plan: &Plan) -> Obligations {
        let (names, nodes) = (NodeNames::new(Some(plan)), NodeId::all(plan.target.nodes()));
        let roles = nodes.chunk_by(|one, next| names.role(*one) == names.role(*next));
        Obligations {
            deadline: plan.rules.deadline,
            workers: plan.load.workers().into(),
            roles: roles.map(<[NodeId]>::to_vec).collect(),
            inspection: plan.inspection.clone(),
            retries_keys: false,
            mixed_kind: None,
        }
    }

    /// The nodes with the role of this one, including itself.
    pub(crate) fn peers(&self, node: NodeId) -> Option<&[NodeId]> {
        self.roles.iter().find(|role| role.contains(&node)).map(Vec::as_slice)
    }
}

/// What must work.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subject {
    /// The kind of operation.
    pub f: String,
    /// `None` for any key.
    pub key: Option<Value>,
    /// `None` for any node.
    pub node: Option<NodeId>,
}

impl Subject {
    /// Whether every operation of `other` is one of its own.
    pub fn includes(&self, other: &Subject) -> bool {
        self.f == other.f
            && (self.node.is_none() || self.node == other.node)
            && (self.key.is_none() || self.key == other.key)
    }
}

/// `write on key k3 at n2`
impl fmt::Display for Subject {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.f)?;
        if let Some(key) = &self.key {
            write!(out, " on key {key}")?;
        }
        if let Some(node) = self.node {
            write!(out, " at {node}")?;
        }
        Ok(())
    }
}

/// An obligation that the history does not show to be met.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Its subject.
    pub subject: Subject,
    /// What went wrong.
    pub shortfall: Shortfall,
    /// When its period began: with the end of a fault, or with the start of a node.
    pub period: Time,
    /// From the invocation of the first operation that shows it, until the end of the last.
    pub span: (Time, Time),
    /// Whether it lasted until the end of the history.
    pub is_final: bool,
}

/// How an obligation was not met.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shortfall {
    /// There were only outages until the deadline, and several that began after it.
    Outage,
    /// The same, but some of the errors may be refusals.
    Errors,
    /// There was no answer within the deadline, but too few errors began after it.
    Late,
    /// Errors kept recurring between answers, although nothing explained them any more.
    Recurring,
    /// It succeeded before the faults, and was only refused after them.
    Refused,
    /// The run ended before it was tried often enough.
    Unconfirmed,
}
