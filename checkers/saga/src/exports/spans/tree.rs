//! [`Tree`]: spans with their parents and links.

use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::marks::Marks;
use super::span::SpanKind;
use crate::effects::cells::canonical_id;
use crate::effects::clock::Interval;
use crate::table::Action;

index_types! {
/// A trace that has a span, or that a span links to.
pub(super) struct TraceIdx;
/// The id of a span, which the files may lack.
pub(super) struct IdIdx;
/// A value of the attribute `effect.saga`.
pub(super) struct NameIdx;
/// A span.
pub(super) struct NodeIdx;
}

pub(super) struct Node {
    pub(super) trace: TraceIdx,
    pub(super) id: IdIdx,
    pub(super) parent_id: Option<IdIdx>,
    pub(super) links: Box<[(TraceIdx, IdIdx)]>,
    pub(super) kind: SpanKind,
    pub(super) marks: Marks,
    pub(super) time: Option<Interval>,
    /// The saga that its attribute names.
    pub(super) saga: Option<NameIdx>,
    pub(super) action: Option<Action>,
    pub(super) has_outcome: bool,
    /// Zipkin reports late tags as a span without a name.
    pub(super) is_fragment: bool,
}

#[derive(Default)]
pub(super) struct Tree {
    pub(super) nodes: IndexVec<NodeIdx, Node>,
    pub(super) traces: IndexVec<TraceIdx, Box<str>>,
    pub(super) names: IndexVec<NameIdx, Box<str>>,
    name_ids: FxHashMap<Box<str>, NameIdx>,
    trace_ids: FxHashMap<String, TraceIdx>,
    ids: FxHashMap<(TraceIdx, Box<str>), IdIdx>,
    /// The spans with each id: one that is not a server, and a server.
    spans: IndexVec<IdIdx, [Option<NodeIdx>; 2]>,
}

impl Tree {
    pub(super) fn trace(&mut self, id: String) -> TraceIdx {
        *self.trace_ids.entry(id).or_insert_with_key(|id| self.traces.push(id.as_str().into()))
    }

    pub(super) fn name(&mut self, saga: &str) -> NameIdx {
        *self
            .name_ids
            .entry(canonical_id(saga).into())
            .or_insert_with(|| self.names.push(saga.into()))
    }

    pub(super) fn link(&mut self, trace: String, id: &str) -> (TraceIdx, IdIdx) {
        let trace = self.trace(trace);
        (trace, self.id(trace, id))
    }

    /// Spans without ids are not duplicates of each other.
    pub(super) fn id(&mut self, trace: TraceIdx, id: &str) -> IdIdx {
        let mut new = || self.spans.push([None; 2]);
        if id.is_empty() { new() } else { *self.ids.entry((trace, id.into())).or_insert_with(new) }
    }

    /// Adds a span, unless it is a copy. The failure of any copy counts.
    pub(super) fn add(&mut self, mut node: Node) -> Option<NodeIdx> {
        let spans = &mut self.spans[node.id];
        let side = usize::from(node.kind == SpanKind::Server);
        let other = spans[1 - side].filter(|at| node.is_fragment || self.nodes[*at].is_fragment);
        let Some(at) = spans[side].or(other) else {
            return Some(*spans[side].insert(self.nodes.push(node)));
        };
        let known = &mut self.nodes[at];
        let is_new = known.is_fragment && !node.is_fragment;
        if is_new {
            std::mem::swap(known, &mut node);
            *spans = [None; 2];
            spans[side] = Some(at);
        }
        known.marks.has_error |= node.marks.has_error;
        known.marks.response = known.marks.response.or(node.marks.response);
        known.saga = known.saga.or(node.saga);
        is_new.then_some(at)
    }

    pub(super) fn find(&self, id: IdIdx) -> Option<NodeIdx> {
        self.spans[id][1].or(self.spans[id][0])
    }

    pub(super) fn parent(&self, at: NodeIdx) -> Option<NodeIdx> {
        let node = &self.nodes[at];
        let client = self.spans[node.id][0].filter(|client| *client != at);
        client.or_else(|| self.find(node.parent_id?))
    }

    /// Each span with its parent, and after it. A cycle is cut at some span.
    pub(super) fn top_down(&self) -> Vec<(NodeIdx, Option<NodeIdx>)> {
        // The span from which each one was first reached.
        let mut reached: IndexVec<NodeIdx, _> = index_vec![None; self.nodes.len()];
        let mut order = Vec::with_capacity(self.nodes.len());
        for first in self.nodes.indices() {
            let (known, mut next) = (order.len(), Some(first));
            while let Some(at) = next.filter(|at| reached[*at].is_none()) {
                reached[at] = Some(first);
                next = self.parent(at).filter(|parent| reached[*parent] != Some(first));
                order.push((at, next));
            }
            order[known..].reverse();
        }
        order
    }

    /// A value for each span.
    pub(super) fn table<T: Clone>(&self, value: T) -> IndexVec<NodeIdx, T> {
        index_vec![value; self.nodes.len()]
    }

    /// For each span, the nearest one with this property among it and its ancestors.
    pub(super) fn nearest(
        &self,
        has: impl Fn(NodeIdx, Option<NodeIdx>) -> bool,
    ) -> IndexVec<NodeIdx, Option<NodeIdx>> {
        let mut nearest = self.table(None);
        for (at, parent) in self.top_down() {
            nearest[at] =
                if has(at, parent) { Some(at) } else { parent.and_then(|it| nearest[it]) };
        }
        nearest
    }
}

/// An action in a set of actions.
pub(super) fn bit(action: Action) -> u64 {
    u64::from(action.mask()) << if action.is_undo { u32::BITS } else { 0 }
}
