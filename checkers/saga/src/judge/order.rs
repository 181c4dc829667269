//! The order of one saga's events: the order that the rules require, and the one that is proven.
//!
//! Required, if both events exist, for a step i that j needs: T_i before T_j; T_i before C_i; T_j
//! before C_i; C_j before C_i; the beginning before every T; every T before the decision to commit;
//! the decision to abort before every C. A saga may compensate an optional step i and continue, so
//! T_j may follow that C_i, and then C_j does too. Timestamps and journals prove an order. A legal
//! total order exists exactly if the two together have no cycle. O(e²) for e events.

use petgraph::algo::is_cyclic_directed;

use super::case::Case;
use crate::effects::log::{Effect, Place};
use crate::judge::bit_graph::BitGraph;
use crate::judge::precedence::{Edge, Event};
use crate::table::{Action, StepKind};

/// An event, and where the evidence shows it.
#[derive(Clone, Copy)]
pub(crate) struct Node<'a> {
    pub(crate) event: Event,
    pub(crate) place: Place,
    pub(crate) effect: Option<&'a Effect>,
}

/// Two events in the wrong order.
pub(crate) struct Reversal<'a> {
    /// The event that must come first, and came second.
    pub(crate) first: Node<'a>,
    pub(crate) second: Node<'a>,
    pub(crate) rule: Edge,
}

/// What the evidence proves about the order of one saga.
#[derive(Default)]
pub(crate) struct Order<'a> {
    pub(crate) reversals: Vec<Reversal<'a>>,
    /// Whether no legal order exists, although no two events are reversed.
    pub(crate) is_cyclic: bool,
    /// Whether the order of some steps is unknown, and that of some compensations.
    pub(crate) unknown: [bool; 2],
    /// Whether that of some is known.
    pub(crate) known: [bool; 2],
}

/// The name of the anomaly if this rule, that `first` comes first, is violated.
pub(crate) fn anomaly(rule: Edge, first: Event) -> &'static str {
    match (rule, first) {
        (Edge::ProgramOrder, _) => "wrong-step-order",
        (Edge::ReverseOrder, _) => "wrong-compensation-order",
        (Edge::Compensates | Edge::NoLateStep, _) | (Edge::Decision, Event::Begin) => "orphan-step",
        _ => "early-decision",
    }
}

impl<'a> Case<'a> {
    pub(crate) fn event(&self, action: Action) -> Event {
        match action.is_undo {
            false => Event::Apply(action.step),
            true if self.compensated() & action.mask() != 0 => Event::Compensate(action.step),
            true => Event::Null(action.step),
        }
    }

    /// Its events, each once; at most 64.
    pub(crate) fn nodes(&self) -> Vec<Node<'a>> {
        let effects = self.firsts.iter().map(|&effect| Node {
            event: self.event(effect.action),
            place: effect.place,
            effect: Some(effect),
        });
        let others = self.journal.map(|journal| journal.events()).unwrap_or_default().iter();
        effects.chain(others.map(|&(event, place)| Node { event, place, effect: None })).collect()
    }

    /// The rule that requires `a` before `b`. A compensation without its step has no effect, and may
    /// come at any time.
    pub(crate) fn required(&self, a: Event, b: Event) -> Option<Edge> {
        use Event::{Abort, Apply, Begin, Commit, Compensate, Null};
        let step = |i: u8| &self.table.steps[usize::from(i)];
        let needs = |j: u8, i: u8| step(j).needs & 1 << i != 0;
        match (a, b) {
            (Apply(i), Apply(j)) => needs(j, i).then_some(Edge::ProgramOrder),
            (Apply(i), Compensate(j) | Null(j)) if i == j => Some(Edge::Compensates),
            (Apply(j), Compensate(i)) => {
                (needs(j, i) && !step(i).optional).then_some(Edge::NoLateStep)
            }
            (Compensate(j), Compensate(i)) => {
                self.is_compensated_first(j.into(), i.into()).then_some(Edge::ReverseOrder)
            }
            (Apply(i), Commit) => (step(i).kind != StepKind::Retriable).then_some(Edge::Decision),
            (Begin, Apply(_)) | (Abort, Compensate(_)) => Some(Edge::Decision),
            _ => None,
        }
    }

    /// The evidence that `a` came before `b`, if there is any.
    pub(crate) fn observed(&self, a: &Node<'_>, b: &Node<'_>) -> Option<Edge> {
        match self.journal {
            Some(journal) => journal.observed(a.place, b.place),
            None => self.precedes(a.effect?, b.effect?).then_some(Edge::HappensBefore),
        }
    }

    pub(crate) fn order(&self) -> Order<'a> {
        let (nodes, mut order) = (self.nodes(), Order::default());
        let later = |a: &Node<'_>| {
            let later = nodes.iter().enumerate().filter(|(_, b)| self.observed(a, b).is_some());
            later.fold(0_u64, |mask, (j, _)| mask | 1 << j)
        };
        let observed: Vec<u64> = nodes.iter().map(later).collect();
        let mut graph = BitGraph(observed.clone());
        for (i, &first) in nodes.iter().enumerate() {
            for (j, &second) in nodes.iter().enumerate() {
                let Some(rule) = self.required(first.event, second.event) else { continue };
                graph.0[i] |= 1 << j;
                if observed[j] & 1 << i != 0 {
                    order.reversals.push(Reversal { first, second, rule });
                } else if rule != Edge::Decision {
                    let is_observed = observed[i] & 1 << j != 0;
                    let side = usize::from(rule != Edge::ProgramOrder);
                    if is_observed { order.known[side] = true } else { order.unknown[side] = true }
                }
            }
        }
        // One pair for each rule explains the mistake.
        let rule = |it: &Reversal<'_>| (it.rule, anomaly(it.rule, it.first.event));
        order.reversals.sort_by_key(rule);
        order.reversals.dedup_by_key(|it| rule(it));
        order.is_cyclic = order.reversals.is_empty() && is_cyclic_directed(&graph);
        order
    }
}
