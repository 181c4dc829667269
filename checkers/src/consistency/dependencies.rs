//! [`Dependencies`]: the dependency graph of single operations, built on that of transactions.

use danso_isolation::cycles;
use danso_isolation::graph::Edges;
pub(super) use danso_isolation::graph::Kinds;
use danso_vocab::History;

use super::ids::OpIdx;

/// Operations that must precede each other, each with the kind of the dependency that leads from it
/// to the next one. The last leads to the first.
pub(super) type Cycle = Vec<(OpIdx, Kinds)>;

/// Which operations must precede which others. Real time does not count.
pub(super) struct Dependencies(Edges);

impl Dependencies {
    /// This many operations, without dependencies.
    pub(super) fn new(ops: usize) -> Dependencies {
        Dependencies(Edges::new(vec![(0, History::NEVER); ops]))
    }

    pub(super) fn add(&mut self, from: OpIdx, to: OpIdx, kind: Kinds) {
        self.0.add(from.raw(), to.raw(), kind);
    }

    /// Adds a node that is not an operation and appears in no [`Cycle`]; see [`Edges::add_node`].
    pub(super) fn add_auxiliary_node(&mut self) -> OpIdx {
        OpIdx::from_raw(self.0.add_node())
    }

    pub(super) fn edge_count(&self) -> usize {
        self.0.len()
    }

    /// A short cycle, if there is any.
    pub(super) fn find_cycle(self) -> Option<Cycle> {
        let cycle = cycles::cycle(self.0)?;
        Some(cycle.into_iter().map(|(node, kind)| (OpIdx::from_raw(node), kind)).collect())
    }
}
