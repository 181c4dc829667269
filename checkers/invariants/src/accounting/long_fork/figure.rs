//! Draws a long fork as a cycle: each reader comes after one write and before the other.

use danso_checkers_common::brief::brief;
use danso_checkers_common::figure::{edge, vertex};
use danso_vocab::figure::{Figure, Graph};
use danso_vocab::{Op, Value};

/// A write and its key.
pub(super) struct Write<'h> {
    pub(super) key: &'h Value,
    pub(super) op: Op<'h>,
}

/// `a` saw the write `x` and not `y`, `b` saw `y` and not `x`.
pub(super) fn cycle(a: Op<'_>, b: Op<'_>, x: &Write<'_>, y: &Write<'_>) -> Figure {
    let write = |write: &Write<'_>| vertex(write.op, brief(format_args!("write of {}", write.key)));
    let read = |op| vertex(op, "read".to_owned());
    let sees = |op: Op<'_>, write: &Write<'_>| brief(format_args!("{} saw {}", op.id(), write.key));
    let misses = |op: Op<'_>, write: &Write<'_>| {
        format!("{} did not see {}, which is written once", op.id(), brief(write.key))
    };
    Figure::Graph(Graph {
        vertices: vec![write(x), read(a), write(y), read(b)],
        edges: vec![
            edge(0, 1, "wr", sees(a, x), true),
            edge(1, 2, "rw", misses(a, y), true),
            edge(2, 3, "wr", sees(b, y), true),
            edge(3, 0, "rw", misses(b, x), true),
        ],
    })
}
