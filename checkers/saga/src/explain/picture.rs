//! The explanation of a finding: the events of one saga as a small graph.

use std::fmt;

use danso_vocab::OpId;
use petgraph::graph::{DiGraph, EdgeIndex, NodeIndex};
use petgraph::visit::EdgeRef;

use crate::judge::precedence::{Edge, Event};

/// An event, its position in a journal, and the read that showed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalEvent {
    /// The event.
    pub event: Event,
    /// Its description: `charge`, `undo charge`, `decide abort`.
    pub words: String,
    /// The service or decider whose journal contains it.
    pub journal: String,
    /// Its position in that journal.
    pub position: u32,
    /// The operation that read it.
    pub read: OpId,
}

/// The events of a saga, and the required and observed order between them.
#[derive(Clone, Debug)]
pub struct Picture {
    /// The saga.
    pub saga: String,
    /// The graph; of the observed edges only those that do not follow from others.
    pub graph: DiGraph<JournalEvent, Edge>,
}

impl Picture {
    /// Adds a repetition of an event, after another event of the same journal.
    pub(crate) fn again(&mut self, again: JournalEvent, after: Event) {
        let Some(after) = self.node(after) else { return };
        let again = self.graph.add_node(again);
        self.graph.add_edge(after, again, Edge::Journal);
    }

    /// The edges of a cycle of required and observed order; empty if there is none.
    pub fn cycle(&self) -> Vec<(&JournalEvent, &JournalEvent, Edge)> {
        let words = |edge| {
            let (a, b) = self.graph.edge_endpoints(edge)?;
            Some((&self.graph[a], &self.graph[b], self.graph[edge]))
        };
        self.cycle_edges().into_iter().filter_map(words).collect()
    }

    /// The edges of a shortest cycle, as indices of the graph.
    pub(crate) fn cycle_edges(&self) -> Vec<EdgeIndex> {
        let mut shortest: Option<Vec<NodeIndex>> = None;
        for edge in self.graph.edge_references() {
            // The shortest path from the head of an edge back to its tail closes a cycle.
            let path = petgraph::algo::astar(
                &self.graph,
                edge.target(),
                |n| n == edge.source(),
                |_| 1_u32,
                |_| 0,
            );
            if let Some((_, path)) = path
                && shortest.as_ref().is_none_or(|s| path.len() < s.len())
            {
                shortest = Some(path);
            }
        }
        let Some(path) = shortest else { return Vec::new() };
        let next = path.iter().cycle().skip(1);
        path.iter().zip(next).filter_map(|(a, b)| self.graph.find_edge(*a, *b)).collect()
    }

    /// One line per node, then one line per edge.
    pub fn lines(&self) -> Vec<String> {
        let saga = &self.saga;
        let nodes = self.graph.node_weights().map(|n| {
            format!("node {}({saga}): {}[{}], read by {}", n.words, n.journal, n.position, n.read)
        });
        let edges = self.graph.edge_references().map(|e| {
            let (a, b) = (&self.graph[e.source()].words, &self.graph[e.target()].words);
            let kind = if e.weight().is_observed() { "observed" } else { "required" };
            format!("edge {a}({saga}) -> {b}({saga}): {} ({kind})", e.weight())
        });
        nodes.chain(edges).collect()
    }
}

impl fmt::Display for Edge {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.words())
    }
}
