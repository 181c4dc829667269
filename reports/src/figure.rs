//! Figures of a checker's reasoning: the orders it tried, or the dependency graph.
//!
//! Only data from the checker is drawn. Without a figure in the results there is none.

mod bend;
mod circle;
mod edges;
mod graph;
pub(crate) mod lattice;
mod layered;
mod orders;
mod subgraph;

use danso_record::{Anomaly, Record};
use danso_vocab::Figure;
use maud::Html;

/// The figure of the anomaly with this number; `None` if it has none.
pub(crate) fn render(record: &Record<'_>, anomaly: &Anomaly, number: usize) -> Option<Html> {
    match anomaly.figure.as_ref()? {
        Figure::Orders(orders) => orders::render(record, orders, &anomaly.ops),
        Figure::Graph(graph) => graph::render(record, graph, number),
    }
}
