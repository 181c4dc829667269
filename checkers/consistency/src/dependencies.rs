//! [`Dependencies`]: the dependency graph of single operations, built on that of transactions.

use danso_isolation::cycles;
pub(super) use danso_isolation::graph::EdgeKinds;
use danso_isolation::graph::GraphBuilder;

use super::ids::OpIdx;

/// Operations that must precede each other, each with the kind of the dependency that leads from it
/// to the next one. The last leads to the first.
pub(super) type Cycle = Vec<(OpIdx, EdgeKinds)>;

/// Which operations must precede which others. Real time does not count.
pub(super) struct Dependencies(GraphBuilder<OpIdx>);

impl Dependencies {
    /// This many operations, without dependencies.
    pub(super) fn new(ops: usize) -> Dependencies {
        Dependencies(GraphBuilder::untimed(ops))
    }

    pub(super) fn add(&mut self, from: OpIdx, to: OpIdx, kind: EdgeKinds) {
        self.0.add(from, to, kind);
    }

    /// Adds a node that is not an operation and appears in no [`Cycle`]; see [`GraphBuilder::add_node`].
    pub(super) fn add_auxiliary_node(&mut self) -> OpIdx {
        self.0.add_node()
    }

    pub(super) fn edge_count(&self) -> usize {
        self.0.edge_count()
    }

    /// A short cycle, if there is any.
    pub(super) fn find_cycle(self) -> Option<Cycle> {
        cycles::cycle(self.0)
    }
}
