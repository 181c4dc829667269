//! [`Owners`]: the saga of each span.
//!
//! It is named by the span, its nearest ancestor, the spans that these link to, or another span of
//! the trace. If no span names a saga, each trace is one, together with those that link to it.

use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::span::SpanKind;
use super::tree::{IdIdx, NameIdx, NodeIdx, TraceIdx, Tree, bit};
use crate::effects::attempt::Attempt;
use crate::table::SagaTable;

/// The length of the longest chain of links that is followed.
const MAX_LINKS: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Owner {
    Named(NameIdx),
    Trace(TraceIdx),
}

#[derive(Clone, Default)]
struct Trace {
    /// Its outermost span that names a saga, and whether others name other sagas.
    named_by: Option<NodeIdx>,
    has_several: bool,
    /// Its spans that link to other traces.
    linking: Vec<NodeIdx>,
    actions: u64,
    has_outcome: bool,
    has_spans: bool,
    has_root: bool,
}

/// What a result is kept for.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Source {
    Links(NodeIdx),
    Trace(TraceIdx),
}

pub(super) struct Owners<'a> {
    tree: &'a Tree,
    traces: IndexVec<TraceIdx, Trace>,
    /// For each span, the nearest one that decides its saga; else its outermost ancestor.
    anchors: IndexVec<NodeIdx, Option<NodeIdx>>,
    /// The actions with which a saga can begin.
    first_steps: u64,
    /// Whether any span names a saga, any saga has several traces, and any trace several sagas.
    pub(super) has_names: bool,
    spreads: bool,
    shares: bool,
    results: FxHashMap<Source, Option<Owner>>,
    /// The traces that may have caused several sagas.
    ambiguous: FxHashSet<Owner>,
}

impl<'a> Owners<'a> {
    pub(super) fn new(tree: &'a Tree, table: &SagaTable) -> Owners<'a> {
        let mut traces: IndexVec<TraceIdx, _> = index_vec![Trace::default(); tree.traces.len()];
        let (mut trace_of, mut spreads) = (FxHashMap::default(), false);
        for (at, _) in tree.top_down() {
            let (node, trace) = (&tree.nodes[at], &mut traces[tree.nodes[at].trace]);
            if let Some(saga) = node.saga {
                trace.has_several |=
                    tree.nodes[*trace.named_by.get_or_insert(at)].saga != node.saga;
                spreads |= *trace_of.entry(saga).or_insert(node.trace) != node.trace;
            }
            trace.linking.extend(node.links.iter().any(|it| it.0 != node.trace).then_some(at));
            trace.actions |= node.action.map_or(0, bit);
            trace.has_outcome |= node.has_outcome;
            trace.has_root |= node.parent_id.is_none();
            trace.has_spans = true;
        }
        let named = tree.nearest(|at, _| tree.nodes[at].saga.is_some());
        let anchors = tree.nearest(|at, parent| {
            let node = &tree.nodes[at];
            // The parent of a batch is that of only one of its messages.
            let is_batch = node.kind == SpanKind::Consumer && node.links.len() > 1;
            node.saga.is_some()
                || parent.is_none()
                || !node.links.is_empty() && (named[at].is_none() || is_batch)
        });
        let mut owners = Owners {
            tree,
            anchors,
            first_steps: table.mask(|step| step.needs == 0).into(),
            has_names: !trace_of.is_empty(),
            spreads: spreads
                || traces.iter().any(|it| it.named_by.is_none() && !it.linking.is_empty()),
            shares: traces.iter().any(|trace| trace.has_several),
            traces,
            results: FxHashMap::default(),
            ambiguous: FxHashSet::default(),
        };
        owners.find_ambiguous();
        owners
    }

    /// Two traces that link to a third and have the same first step may be two sagas.
    fn find_ambiguous(&mut self) {
        let mut began = FxHashMap::default();
        for (at, node) in self.tree.nodes.iter_enumerated() {
            let first = node.action.map_or(0, bit) & self.first_steps;
            if first != 0
                && node.marks.attempt() == Attempt::Done
                && node.kind != SpanKind::Producer
                && let Some(owner @ Owner::Trace(_)) = self.of_span(at, 0)
                && *began.entry((owner, first)).or_insert(node.trace) != node.trace
            {
                self.ambiguous.insert(owner);
            }
        }
    }

    /// The sagas of a span, each once: several if it handles a batch. `None` is an unknown one.
    pub(super) fn of(&mut self, at: NodeIdx) -> Vec<Option<Owner>> {
        let node = &self.tree.nodes[at];
        let mut all = vec![self.of_span(at, 0)];
        if all == [None] && self.anchors[at] == Some(at) && node.links.len() > 1 {
            all = node.links.iter().map(|link| self.of_link(*link, 0)).collect();
        }
        let mut seen = FxHashSet::default();
        let certain = all.into_iter().map(|owner| owner.filter(|it| !self.ambiguous.contains(it)));
        certain.filter(|owner| seen.insert(*owner)).collect()
    }

    fn of_span(&mut self, at: NodeIdx, depth: usize) -> Option<Owner> {
        let (nodes, anchor) = (&self.tree.nodes, self.anchors[at]?);
        let (node, trace) = (&nodes[anchor], &self.traces[nodes[at].trace]);
        if let Some(saga) = node.saga {
            return Some(Owner::Named(saga));
        }
        // The first span of a saga may link to whatever caused it.
        let is_saga = node.parent_id.is_none() && self.is_saga(trace) && !trace.has_several;
        if !node.links.is_empty() && !is_saga {
            let is_named = trace.named_by.is_some() && node.links.len() == 1;
            let linked = self.of_links(Source::Links(anchor), depth);
            if linked.is_some() || !is_named {
                return linked;
            }
        }
        // A missing ancestor may name another saga than the span beside it.
        let named_by = self.traces[node.trace].named_by.map(|it| &nodes[it]);
        let is_beside = named_by
            .filter(|it| it.parent_id.is_some() && it.has_outcome && it.action.is_none())
            .and_then(|it| it.time.zip(node.time).filter(|_| it.parent_id != node.parent_id))
            .is_some_and(|(saga, own)| own.start > saga.end || own.end < saga.start);
        if node.parent_id.is_some() && named_by.is_some() && (self.shares || is_beside) {
            return None;
        }
        self.of_trace(node.trace, depth)
    }

    /// Whether a trace has the beginning of a saga, and more of it.
    fn is_saga(&self, trace: &Trace) -> bool {
        trace.actions & self.first_steps != 0
            && (trace.has_outcome || trace.actions.count_ones() > 1)
            && trace.named_by.is_some() == self.has_names
    }

    fn of_trace(&mut self, at: TraceIdx, depth: usize) -> Option<Owner> {
        let trace = &self.traces[at];
        if let Some(named_by) = trace.named_by {
            return self.tree.nodes[named_by].saga.filter(|_| !trace.has_several).map(Owner::Named);
        }
        if !trace.linking.is_empty() && !self.is_saga(trace) {
            return self.of_links(Source::Trace(at), depth);
        }
        // The root span of a saga in progress has not been exported yet.
        let is_in_progress = !trace.has_root && trace.actions & self.first_steps != 0;
        let is_saga = match self.has_names {
            true => is_in_progress && !self.spreads && !self.shares,
            false => trace.has_spans && (trace.has_root || is_in_progress || !self.spreads),
        };
        is_saga.then_some(Owner::Trace(at))
    }

    /// The saga to which all links lead.
    fn of_links(&mut self, source: Source, depth: usize) -> Option<Owner> {
        if depth > MAX_LINKS || self.results.contains_key(&source) {
            return self.results.get(&source).copied().flatten();
        }
        // Links may form a cycle.
        self.results.insert(source, None);
        let nodes = &self.tree.nodes;
        let links: Vec<_> = match source {
            Source::Links(at) => nodes[at].links.to_vec(),
            Source::Trace(at) => {
                let links = self.traces[at].linking.iter().flat_map(|it| &nodes[*it].links);
                links.copied().filter(|link| link.0 != at).collect()
            }
        };
        let owners = links.into_iter().map(|link| self.of_link(link, depth + 1));
        let owner = owners.reduce(|a, b| a.filter(|_| a == b)).flatten();
        self.results.insert(source, owner);
        owner
    }

    fn of_link(&mut self, (trace, id): (TraceIdx, IdIdx), depth: usize) -> Option<Owner> {
        match self.tree.find(id) {
            Some(at) => self.of_span(at, depth),
            None if self.shares => None,
            None => self.of_trace(trace, depth),
        }
    }
}
