//! The order of one saga's events: the order that the rules require, and the order that the
//! journals prove.
//!
//! Required, if both events exist, for a step i that j needs: T_i before T_j; T_i before C_i; T_j
//! before C_i; C_j before C_i; the beginning before every T; every T before the decision to commit;
//! the decision to abort before every C. Proven: the windows of `windows.rs`, positions in one
//! journal, and the timestamps of `timestamps.rs`. A legal total order exists exactly if the two
//! together have no cycle.

use danso_checkers_common::index::OptionIdx;
use petgraph::algo::is_cyclic_directed;

use super::bit_graph::BitGraph;
use super::case::SagaState;
use super::evidence::{EffectKind, JournalIdx, RecordIdx};
use super::timestamps::Timestamps;
use super::windows::Windows;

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

/// An event with its position.
#[derive(Clone, Copy)]
pub(super) struct Node {
    pub(super) event: Event,
    /// The raw index of its effect, or of its record if the decider wrote it.
    pub(super) at: u32,
    /// None for the decider.
    pub(super) journal: OptionIdx<JournalIdx>,
    /// Its window; see `windows.rs`.
    low: u32,
    high: OptionIdx<RecordIdx>,
    time: Option<i128>,
}

impl Node {
    /// Whether only timestamps can show that this event came before the other one.
    pub(super) fn needs_timestamps(&self, later: &Node) -> bool {
        self.journal != later.journal && !self.window_precedes(later)
    }

    fn window_precedes(&self, later: &Node) -> bool {
        self.high.get().is_some_and(|high| high.raw() < later.low)
    }
}

/// A saga's events, few enough for masks of 64 bits.
pub(super) struct Precedence<'a> {
    pub(super) nodes: Vec<Node>,
    needs: &'a [u32],
    retriable: u32,
}

impl<'a> Precedence<'a> {
    /// Collects the events of `case`; `needs` has the predecessors of each step, `journal` the
    /// service of each, `retriable` the steps that may be applied after the decision to commit.
    pub(super) fn new(
        case: &SagaState,
        (windows, timestamps): (&Windows, &Timestamps),
        needs: &'a [u32],
        journal: &[JournalIdx],
        retriable: u32,
    ) -> Precedence<'a> {
        let mut nodes = Vec::with_capacity(12);
        type Make = fn(u8) -> Event;
        let kinds: [(EffectKind, Make); 3] = [
            (EffectKind::Apply, Event::Apply),
            (EffectKind::Compensate, Event::Compensate),
            (EffectKind::Null, Event::Null),
        ];
        for (act, event) in kinds {
            for (i, at) in case.firsts(act) {
                let (low, high) = (windows.low[at], windows.high[at]);
                let (event, time) = (event(i as u8), timestamps.get(at));
                nodes.push(Node {
                    event,
                    at: at.raw(),
                    journal: journal[i].into(),
                    low,
                    high,
                    time,
                });
            }
        }
        for (event, at) in
            [(Event::Begin, case.begin), (Event::Commit, case.commit), (Event::Abort, case.abort)]
        {
            if let Some(record) = at.get() {
                let (at, high) = (record.raw(), at);
                nodes.push(Node {
                    event,
                    at,
                    journal: OptionIdx::NONE,
                    low: at + 1,
                    high,
                    time: None,
                });
            }
        }
        Precedence { nodes, needs, retriable }
    }

    /// The evidence that `a` came before `b`, if there is any.
    pub(super) fn observed(&self, a: &Node, b: &Node) -> Option<Edge> {
        if a.journal == b.journal {
            return (a.at < b.at).then_some(Edge::Journal);
        }
        let is_earlier = a.time.zip(b.time).is_some_and(|(a, b)| a < b);
        (a.window_precedes(b) || is_earlier).then_some(Edge::HappensBefore)
    }

    /// Whether one of these rules applies to two events whose order is unknown.
    pub(super) fn is_unproven(&self, rules: &[Edge]) -> bool {
        self.nodes.iter().any(|a| {
            self.nodes.iter().any(|b| {
                self.required(a.event, b.event).is_some_and(|rule| rules.contains(&rule))
                    && self.observed(a, b).is_none()
            })
        })
    }

    /// The rule that requires `a` before `b`, if there is one.
    pub(super) fn required(&self, a: Event, b: Event) -> Option<Edge> {
        use Event::{Abort, Apply, Begin, Commit, Compensate, Null};
        let needs = |j: u8, i: u8| self.needs[usize::from(j)] & (1 << i) != 0;
        match (a, b) {
            (Apply(i), Apply(j)) => needs(j, i).then_some(Edge::ProgramOrder),
            (Apply(i), Compensate(j) | Null(j)) if i == j => Some(Edge::Compensates),
            (Apply(j), Compensate(i)) => needs(j, i).then_some(Edge::NoLateStep),
            (Compensate(j), Compensate(i)) => needs(j, i).then_some(Edge::ReverseOrder),
            (Apply(i), Commit) => (self.retriable & (1 << i) == 0).then_some(Edge::Decision),
            (Begin, Apply(_)) | (Abort, Compensate(_)) => Some(Edge::Decision),
            _ => None,
        }
    }

    /// All pairs whose required order contradicts the observed one: the event that must come first,
    /// the event that did, and the rule.
    pub(super) fn contradictions(&self) -> impl Iterator<Item = (Node, Node, Edge)> + '_ {
        self.nodes.iter().flat_map(move |a| {
            self.nodes.iter().filter_map(move |b| {
                let why = self.required(a.event, b.event)?;
                self.observed(b, a).map(|_| (*a, *b, why))
            })
        })
    }

    /// Whether no total order satisfies both the required and the observed order. O(n²).
    pub(super) fn is_cyclic(&self) -> bool {
        let edge = |a: &Node, b: &Node| {
            self.observed(a, b).is_some() || self.required(a.event, b.event).is_some()
        };
        let successors = |a: &Node| {
            let others = self.nodes.iter().enumerate();
            others.filter(|(_, b)| edge(a, b)).fold(0_u64, |mask, (i, _)| mask | 1 << i)
        };
        is_cyclic_directed(&BitGraph(self.nodes.iter().map(successors).collect()))
    }
}
