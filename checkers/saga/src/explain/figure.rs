//! Renders a [`Picture`] as a figure, with the violation highlighted.

use danso_vocab::figure::{Edge as FigureEdge, Graph, Vertex};
use petgraph::graph::{EdgeIndex, NodeIndex};
use petgraph::visit::{EdgeRef, IntoEdgeReferences};

use super::picture::Picture;
use crate::judge::precedence::{Edge, Event};

/// The violation to highlight in a picture.
pub(crate) enum Highlight {
    /// No single edge.
    None,
    /// The shortest cycle.
    Cycle,
    /// The first event must come before the second, but came after it.
    Reversed(Event, Event),
    /// The first event came before the second, which the rules forbid.
    Forbidden(Event, Event),
    /// The first event rules out the second.
    Excluded(Event, Event),
    /// A repetition of an event, which was added last.
    Again,
    /// A required event did not happen.
    Missing(Missing),
}

/// A required event that did not happen.
pub(crate) struct Missing {
    /// Its description.
    pub(crate) words: String,
    /// The service that should have performed it.
    pub(crate) place: String,
    /// It should come after the first of these events that is in the picture.
    pub(crate) after: Vec<Event>,
    /// It should come before the first of these events that is in the picture.
    pub(crate) before: Vec<Event>,
    /// The rule that requires it.
    pub(crate) why: &'static str,
}

impl Picture {
    /// The graph to draw, with these words for its edges; `None` if it is empty.
    pub(crate) fn to_graph(
        &self,
        highlight: &Highlight,
        words: &dyn Fn(Edge) -> &'static str,
    ) -> Option<Graph> {
        let highlighted = match highlight {
            Highlight::None | Highlight::Missing(_) | Highlight::Excluded(..) => Vec::new(),
            Highlight::Cycle => self.cycle_edges(),
            Highlight::Reversed(first, second) => {
                let demanded = self.edge(*first, *second, false);
                self.observed_path(*second, *first).into_iter().chain(demanded).collect()
            }
            Highlight::Forbidden(first, second) => self.observed_path(*first, *second),
            // The edge that leads to the repetition, which was added last.
            Highlight::Again => self.graph.edge_indices().next_back().into_iter().collect(),
        };
        let vertices = self.graph.node_weights().map(|event| Vertex {
            words: event.words.clone(),
            place: Some(event.journal.clone()).filter(|it| !it.is_empty()),
            op: Some(event.read),
        });
        let edges = self.graph.edge_references().map(|edge| FigureEdge {
            from: edge.source().index() as u32,
            to: edge.target().index() as u32,
            kind: if edge.weight().is_observed() { "observed" } else { "required" }.into(),
            words: words(*edge.weight()).to_owned(),
            guilty: highlighted.contains(&edge.id()),
        });
        let mut graph = Graph { vertices: vertices.collect(), edges: edges.collect() };
        if graph.vertices.is_empty() {
            return None;
        }
        if let Highlight::Missing(missing) = highlight {
            self.add(missing, &mut graph);
        }
        if let Highlight::Excluded(cause, event) = *highlight
            && let Some((from, to)) = self.node(cause).zip(self.node(event))
        {
            let (from, to) = (from.index() as u32, to.index() as u32);
            let (kind, words) = ("required".into(), "forbids".to_owned());
            graph.edges.push(FigureEdge { from, to, kind, words, guilty: true });
        }
        Some(graph)
    }

    /// Adds the missing event, and the edge that should lead to it or from it.
    fn add(&self, missing: &Missing, graph: &mut Graph) {
        let there = |events: &[Event]| events.iter().find_map(|event| self.node(*event));
        let place = Some(missing.place.clone()).filter(|it| !it.is_empty());
        let words = format!("{}: never", missing.words);
        let at = graph.vertices.len() as u32;
        graph.vertices.push(Vertex { words, place, op: None });
        let arrow = match (there(&missing.after), there(&missing.before)) {
            (Some(after), _) => Some((after.index() as u32, at)),
            (None, Some(before)) => Some((at, before.index() as u32)),
            (None, None) => None,
        };
        graph.edges.extend(arrow.map(|(from, to)| FigureEdge {
            from,
            to,
            kind: "required".into(),
            words: missing.why.to_owned(),
            guilty: true,
        }));
    }

    pub(crate) fn node(&self, event: Event) -> Option<NodeIndex> {
        self.graph.node_indices().find(|node| self.graph[*node].event == event)
    }

    /// The edge between two events that was observed or is required.
    fn edge(&self, a: Event, b: Event, observed: bool) -> Option<EdgeIndex> {
        let mut between = self.graph.edges_connecting(self.node(a)?, self.node(b)?);
        Some(between.find(|edge| edge.weight().is_observed() == observed)?.id())
    }

    /// The path of observed edges from one event to another; empty if there is none.
    fn observed_path(&self, from: Event, to: Event) -> Vec<EdgeIndex> {
        let (Some(start), Some(end)) = (self.node(from), self.node(to)) else { return Vec::new() };
        // Required edges do not prove an order, so the path uses observed edges only.
        let observed =
            petgraph::visit::EdgeFiltered::from_fn(&self.graph, |edge| edge.weight().is_observed());
        let path = petgraph::algo::astar(&observed, start, |node| node == end, |_| 1_u32, |_| 0);
        let Some((_, path)) = path else { return Vec::new() };
        let step = |two: &[NodeIndex]| {
            let edges = observed.edge_references();
            let mut edges = edges.filter(|e| e.source() == two[0] && e.target() == two[1]);
            edges.next().map(|edge| edge.id())
        };
        path.windows(2).filter_map(step).collect()
    }
}
