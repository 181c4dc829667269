//! The events of one saga as a graph, with the violation highlighted.

use danso_vocab::figure::Graph;
use petgraph::graph::{DiGraph, NodeIndex};

use crate::effects::log::Place;
use crate::explain::figure::{Highlight, Missing};
use crate::explain::picture::{JournalEvent, Picture};
use crate::judge::case::{Case, Due, Gap};
use crate::judge::order::Node;
use crate::judge::precedence::{Edge, Event};
use crate::judge::violation::Mark;
use crate::table::Action;

/// The lane of outcomes.
pub(super) const OUTCOME: &str = "outcome";

impl Case<'_> {
    pub(crate) fn words(&self, event: Event) -> String {
        let undo = |i: u8| self.table.name(Action::undo(i.into()));
        match event {
            Event::Apply(i) => self.table.name(Action::forward(i.into())).to_owned(),
            Event::Compensate(i) => undo(i).to_owned(),
            Event::Null(i) => format!("{} (nothing to compensate)", undo(i)),
            Event::Begin => "begin".to_owned(),
            Event::Commit => "decide commit".to_owned(),
            Event::Abort => "decide abort".to_owned(),
        }
    }

    /// The service of a step; empty if the table names none.
    pub(super) fn service(&self, step: usize) -> String {
        self.table.steps[step].service.clone().unwrap_or_default()
    }

    fn vertex(&self, event: Event, words: String, place: Place) -> JournalEvent {
        let journal = match event {
            Event::Apply(i) | Event::Compensate(i) | Event::Null(i) => self.service(i.into()),
            _ => self.journal.map_or(OUTCOME, |journal| journal.decider()).to_owned(),
        };
        JournalEvent { event, words, journal, position: place.line, read: place.op() }
    }

    /// Its events with the observed and the required order, without edges that follow from others.
    /// `all_rules` keeps every required edge, which makes cycles as short as possible.
    pub(crate) fn picture(&self, all_rules: bool) -> Picture {
        let (nodes, mut graph) = (self.nodes(), DiGraph::new());
        for node in &nodes {
            graph.add_node(self.vertex(node.event, self.words(node.event), node.place));
        }
        let is_observed = |a: &Node<'_>, b: &Node<'_>| self.observed(a, b).is_some();
        let is_required = |a: &Node<'_>, b: &Node<'_>| self.required(a.event, b.event).is_some();
        for (i, a) in nodes.iter().enumerate() {
            for (j, b) in nodes.iter().enumerate().filter(|(j, _)| *j != i) {
                let is_direct = |has: &dyn Fn(&Node<'_>, &Node<'_>) -> bool| {
                    !nodes.iter().any(|c| has(a, c) && has(c, b))
                };
                // Timestamps put most rows in one line, which shows the rules that they keep.
                let is_plain = self.journal.is_none() && is_observed(a, b);
                let is_shown =
                    all_rules || is_observed(b, a) || !is_plain && is_direct(&is_required);
                let required = self.required(a.event, b.event).filter(|_| is_shown);
                let observed = self.observed(a, b).filter(|_| is_direct(&is_observed));
                for why in required.into_iter().chain(observed) {
                    graph.add_edge(NodeIndex::new(i), NodeIndex::new(j), why);
                }
            }
        }
        Picture { saga: self.saga.id.to_string(), graph }
    }

    /// The picture of a violation, and the graph to draw.
    pub(super) fn diagram(&self, mark: &Mark) -> (Picture, Option<Graph>) {
        let mut picture = self.picture(matches!(mark, Mark::Cycle));
        let claims = [(Event::Commit, &self.saga.committed), (Event::Abort, &self.saga.aborted)];
        for (event, claim) in claims.into_iter().filter(|_| self.journal.is_none()) {
            let Some(claim) = claim else { continue };
            let words = if claim.word.is_empty() { "start failed" } else { &claim.word };
            picture.graph.add_node(self.vertex(event, words.to_owned(), claim.place));
        }
        let highlight = match *mark {
            Mark::None | Mark::Rows(..) => Highlight::None,
            Mark::Cycle => Highlight::Cycle,
            Mark::Reversed(first, second) => Highlight::Reversed(first, second),
            Mark::Late(first, second) => Highlight::Forbidden(first, second),
            Mark::Forbidden(cause, event) => Highlight::Excluded(cause, event),
            Mark::Repeated(after, action, place) => {
                let words = format!("{} again", self.table.name(action));
                let again = self.vertex(self.event(action), words, place);
                picture.again(again, after);
                Highlight::Again
            }
            Mark::Missing(gap) => Highlight::Missing(self.missing(gap)),
        };
        let graph = picture.to_graph(&highlight, &|edge| match edge {
            Edge::HappensBefore if self.journal.is_none() => "timestamps",
            Edge::Journal if self.journal.is_none() => "repeated",
            edge => edge.words(),
        });
        (picture, graph)
    }

    fn missing(&self, Gap { action, due, .. }: Gap) -> Missing {
        let (after, before, why) = match due {
            _ if action.is_undo => {
                let decision = self.journal.map(|_| Event::Abort);
                let after = decision.into_iter().chain([Event::Apply(action.step)]).collect();
                (after, Vec::new(), "an aborted saga is compensated")
            }
            Due::Before(next) if next.is_undo => {
                (Vec::new(), vec![self.event(next)], "a compensation needs its step")
            }
            Due::Before(next) => (Vec::new(), vec![self.event(next)], "program order"),
            Due::AfterRecovery => {
                let last = self.firsts.last().map(|effect| self.event(effect.action));
                (Vec::from_iter(last), Vec::new(), "a saga completes or is compensated")
            }
            Due::BeforeOutcome | Due::WithOutcome => {
                (Vec::new(), vec![Event::Commit], "a committed saga has all its steps")
            }
        };
        let (words, place) = (self.table.name(action).to_owned(), self.service(action.step()));
        Missing { words, place, after, before, why }
    }
}
