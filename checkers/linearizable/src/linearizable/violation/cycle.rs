//! A pattern as a graph: for cases in which no order of its few operations can be shown, since one
//! of them needs a value that none of the others wrote.

use danso_checkers_common::brief::brief;
use danso_checkers_common::figure::{self, edge};
use danso_vocab::figure::{Figure, Graph, Vertex};
use danso_vocab::{Op, Value};

use super::super::object::{Item, Object};

/// `x` needs a value that `later` replaced or no longer saw; `later` had completed before `x`
/// began. All writers of the value come before `later`; `writer` is one of them.
pub(super) fn gone(
    object: &Object<'_>,
    value: &Value,
    x: &Item,
    later: &Item,
    writer: Option<ValueWriter<'_>>,
) -> Figure {
    let value = brief(value);
    let (read, than) = (object.op(x), object.op(later));
    let mut graph = Graph {
        vertices: vec![vertex(read), vertex(than)],
        edges: vec![
            edge(1, 0, "rt", format!("{} had ended before {} began", than.id(), read.id()), true),
            edge(0, 1, "rw", format!("value {value} had been replaced by {}", than.id()), true),
        ],
    };
    if let Some(writer) = writer {
        let mut last = object.op(writer.item);
        graph.vertices.push(vertex(last));
        for item in writer.proof.iter().flatten() {
            let (op, at) = (object.op(item), graph.vertices.len() as u32);
            graph.vertices.push(vertex(op));
            let words = format!("{} needed what {} wrote", op.id(), last.id());
            graph.edges.push(edge(at - 1, at, "wr", words, false));
            last = op;
        }
        let at = graph.vertices.len() as u32 - 1;
        if writer.proof.is_some() {
            let words = format!("{} had ended before {} began", last.id(), than.id());
            graph.edges.push(edge(at, 1, "rt", words, false));
        } else if writer.taken {
            let words = format!("{} replaced value {value}, which was written once", than.id());
            graph.edges.push(edge(2, 1, "wr", words, false));
        }
        if writer.only {
            graph.edges.push(edge(2, 0, "wr", format!("value {value} was written once"), false));
        }
    }
    Figure::Graph(graph)
}

/// An operation that left the value.
pub(super) struct ValueWriter<'i> {
    pub(super) item: &'i Item,
    /// Whether it is the only writer.
    pub(super) only: bool,
    /// Whether the later operation replaced the value by compare-and-set.
    pub(super) taken: bool,
    /// The operations that prove that it took effect before the later operation began, if its own
    /// completion does not.
    pub(super) proof: Option<Vec<Item>>,
}

/// `x` and `y` both replaced, by compare-and-set, a value that was written once, by `writer`.
pub(super) fn taken(
    object: &Object<'_>,
    value: &Value,
    x: &Item,
    y: &Item,
    writer: Option<&Item>,
) -> Figure {
    let value = brief(value);
    let (one, other) = (object.op(x), object.op(y));
    let takes = |op: Op<'_>| format!("{} replaced value {value}", op.id());
    let mut graph = Graph {
        vertices: vec![vertex(one), vertex(other)],
        edges: vec![edge(0, 1, "rw", takes(other), true), edge(1, 0, "rw", takes(one), true)],
    };
    if let Some(writer) = writer {
        graph.vertices.push(vertex(object.op(writer)));
        for to in [0, 1] {
            graph.edges.push(edge(2, to, "wr", format!("value {value} was written once"), false));
        }
    }
    Figure::Graph(graph)
}

fn vertex(op: Op<'_>) -> Vertex {
    let words = match (op.arg(), op.ret()) {
        (arg, Some(ret)) if arg.is_nil() => brief(format_args!("{} {ret}", op.f())),
        (arg, None) if arg.is_nil() => op.f().to_owned(),
        (arg, _) => brief(format_args!("{} {arg}", op.f())),
    };
    figure::vertex(op, words)
}
