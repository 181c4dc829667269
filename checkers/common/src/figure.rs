//! The parts of graphs of operations.

use danso_vocab::Op;
use danso_vocab::figure::{Edge, Vertex};

/// An operation, in the lane of its process.
pub fn vertex(op: Op<'_>, words: String) -> Vertex {
    Vertex { words, place: Some(op.process().to_string()), op: Some(op.id()) }
}

/// An edge between the vertices with these numbers.
pub fn edge(from: u32, to: u32, kind: &'static str, words: String, in_cycle: bool) -> Edge {
    Edge { from, to, kind: kind.into(), words, guilty: in_cycle }
}
