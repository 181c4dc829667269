//! The events of a saga, and the reasons why one comes before another.

/// An event of a saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Event {
    /// A step was applied.
    Apply(u8),
    /// A step was compensated.
    Compensate(u8),
    /// A compensation found nothing to compensate.
    Null(u8),
    /// The decider recorded the beginning of the saga.
    Begin,
    /// The decider decided to commit.
    Commit,
    /// The decider decided to abort.
    Abort,
}

/// Why one event must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Edge {
    /// A step needs another: T_i before T_j.
    ProgramOrder,
    /// A step comes before its own compensation.
    Compensates,
    /// Compensations come in reverse order: C_j before C_i.
    ReverseOrder,
    /// No step that needs another one is applied after the compensation of that one: T_j before
    /// C_i.
    NoLateStep,
    /// Decisions: begin before T before commit, abort before C.
    Decision,
    /// Both events are in one journal, in this order.
    Journal,
    /// The decider's records or timestamps prove this order.
    HappensBefore,
}

impl Edge {
    /// Whether the journals prove this order; otherwise the rules require it.
    pub fn is_observed(self) -> bool {
        matches!(self, Edge::Journal | Edge::HappensBefore)
    }

    /// The description of this edge.
    pub fn words(self) -> &'static str {
        match self {
            Edge::ProgramOrder => "program order",
            Edge::Compensates => "compensates",
            Edge::ReverseOrder => "reverse order of compensations",
            Edge::NoLateStep => "no step after the compensation of what it needs",
            Edge::Decision => "decision",
            Edge::Journal => "journal order",
            Edge::HappensBefore => "happens before",
        }
    }
}
