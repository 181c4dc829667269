//! [`Figure`]: the reasoning behind an anomaly as data, for drawing.

use crate::{Name, OpId};

/// What can be drawn of the reasoning behind an anomaly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Figure {
    /// How far each order of the anomaly's operations gets: all maximal partial linearizations,
    /// the longest first.
    Orders(Vec<Order>),
    /// The dependency graph, with the cycle or the missing edge in it.
    Graph(Graph),
}

/// An order of operations that cannot be continued.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// The operations that took effect, in this order.
    pub steps: Vec<OrderStep>,
    /// The operation that would have to come next and cannot.
    pub refused: OpId,
    /// The state that prevents it, as text.
    pub state: String,
}

/// One operation taking effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderStep {
    /// The operation.
    pub op: OpId,
    /// The state after it, as text.
    pub state: String,
}

/// A directed graph of few vertices.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Graph {
    /// Its vertices.
    pub vertices: Vec<Vertex>,
    /// Its edges, by positions among the vertices.
    pub edges: Vec<Edge>,
}

/// An operation, a transaction, or a step of a saga.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vertex {
    /// A short label: `charge`, `T3`, `decide abort`.
    pub words: String,
    /// Where it happened or which process did it, if that distinguishes vertices: a service, a
    /// process.
    pub place: Option<String>,
    /// The operation it represents, or that revealed it.
    pub op: Option<OpId>,
}

/// Why one vertex comes before another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The earlier vertex.
    pub from: u32,
    /// The later vertex.
    pub to: u32,
    /// The kind: `ww`, `wr`, `rw`, `rt` (real time), `process`, `required`, `observed`…
    pub kind: Name,
    /// A short reason.
    pub words: String,
    /// Whether it is part of the anomaly: of the cycle, or the edge that was violated.
    pub guilty: bool,
}
