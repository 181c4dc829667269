//! [`Attempts`]: what the span of a step proves, given the spans inside and around it.
//!
//! The span that is closest to the service decides: the innermost one of the step, or the server of
//! a request. Where spans contradict each other, the effect is possible but not proven.
//!
//! A step without a code has the result of the requests inside it. If only some of them succeed,
//! even with retries, its effect is possible.
//!
//! A span without a status at either end of an export may have lost the inner span with its result,
//! if other spans like it have one. Its saga is then unknown, or left out of a window.

use danso_checkers_common::rows::Rows;
use index_vec::IndexVec;
use rustc_hash::FxHashSet;

use super::span::SpanKind;
use super::tree::{NodeIdx, TraceIdx, Tree, bit};
use crate::effects::attempt::{Attempt, Uncertainty};
use crate::effects::clock::Interval;
use crate::table::{Action, Export, SagaTable};

/// One attempt of a step or compensation.
#[derive(Clone, Copy)]
pub(super) struct AttemptEvidence {
    pub(super) attempt: Attempt,
    pub(super) uncertainty: Uncertainty,
    pub(super) time: Option<Interval>,
    /// Whether `effect.done` accepts its failing status, which then confirms an earlier effect.
    pub(super) is_confirmation: bool,
}

/// The sets of actions of the spans inside a span.
#[derive(Clone, Copy, Default)]
struct Inside {
    actions: u64,
    /// Those that a span reports as done.
    done: u64,
}

pub(super) struct Attempts<'a> {
    tree: &'a Tree,
    table: &'a SagaTable,
    inside: IndexVec<NodeIdx, Inside>,
    /// The nearest step, request or message around each span, and the reverse relation.
    outer: IndexVec<NodeIdx, Option<NodeIdx>>,
    parts: Rows<NodeIdx, NodeIdx>,
    /// The targets of requests that failed, and whose server has no span.
    unanswered: FxHashSet<(TraceIdx, u64)>,
    /// The targets of requests to a coordinator.
    coordinators: FxHashSet<u64>,
    /// The number of spans of the same action around each span.
    depth: IndexVec<NodeIdx, u32>,
    /// The actions and depths of the spans whose results are in the spans inside them.
    wrapped: FxHashSet<(Action, u32)>,
    /// Whether the export has every span.
    is_complete: bool,
    /// From the first end to the last start: a span outside of this may have been cut by the export.
    uncut: Option<Interval>,
}

impl<'a> Attempts<'a> {
    /// `is_torn` says that any span may be missing.
    pub(super) fn new(tree: &'a Tree, table: &'a SagaTable, is_torn: bool) -> Attempts<'a> {
        let (nodes, order) = (&tree.nodes, tree.top_down());
        let is_part = |at: NodeIdx| {
            let node = &nodes[at];
            node.action.is_some() || node.marks.is_request || node.kind != SpanKind::Internal
        };
        let (mut outer, mut inside) = (tree.table(None), tree.table(Inside::default()));
        let (mut depth, mut step) = (tree.table(0), tree.table(None::<NodeIdx>));
        for &(at, parent) in &order {
            step[at] =
                parent.and_then(|it| if nodes[it].action.is_some() { Some(it) } else { step[it] });
            let same = step[at].filter(|it| nodes[*it].action == nodes[at].action);
            depth[at] = same.map_or(0, |it| depth[it] + 1);
            outer[at] = parent.and_then(|it| if is_part(it) { Some(it) } else { outer[it] });
        }
        // A consumer is inside the producer that it links to, which the second pass carries upwards.
        for &(at, parent) in order.iter().rev().chain(order.iter().rev()) {
            let (node, mut all) = (&nodes[at], inside[at]);
            let own = node.action.map_or(0, bit);
            all.actions |= own;
            all.done |= if node.marks.attempt() == Attempt::Done { own } else { 0 };
            let linked = node.links.iter().filter_map(|(_, id)| tree.find(*id));
            let producers = linked.filter(|it| *it != at && nodes[*it].kind == SpanKind::Producer);
            for around in producers.chain(parent) {
                inside[around].actions |= all.actions;
                inside[around].done |= all.done;
            }
        }
        let pairs: Vec<_> = nodes
            .indices()
            .filter(|at| is_part(*at))
            .filter_map(|at| Some((outer[at]?, at)))
            .collect();
        let parts = Rows::new(nodes.len(), pairs.iter().copied());
        let (mut unanswered, mut coordinators, mut wrapped) =
            (FxHashSet::default(), FxHashSet::default(), FxHashSet::default());
        for (at, node) in nodes.iter_enumerated() {
            let (marks, own) = (node.marks, node.action.map_or(0, bit));
            if marks.is_request && marks.attempt() == Attempt::Failed && parts.of(at).is_empty() {
                unanswered.insert((node.trace, marks.target));
            }
            if marks.is_request && (inside[at].actions.count_ones() > 1 || node.has_outcome) {
                coordinators.insert(marks.target);
            }
            if inside[at].actions & own != 0
                || parts.of(at).iter().any(|it| nodes[*it].marks.is_request)
            {
                wrapped.extend(node.action.map(|action| (action, depth[at])));
            }
        }
        let times = || nodes.iter().filter_map(|node| node.time).filter(|_| !is_torn);
        let uncut = times().map(|it| it.end).min().zip(times().map(|it| it.start).max());
        let uncut = uncut.map(|(start, end)| Interval { start, end });
        let is_complete = table.export == Some(Export::Complete) && !is_torn;
        Attempts {
            tree,
            table,
            inside,
            outer,
            parts,
            unanswered,
            coordinators,
            depth,
            wrapped,
            is_complete,
            uncut,
        }
    }

    /// The attempts that the span of an action adds to those of the spans inside it.
    pub(super) fn of(&self, at: NodeIdx, action: Action) -> Vec<AttemptEvidence> {
        let (marks, inside) = (self.tree.nodes[at].marks, self.inside[at]);
        let mut all = if inside.actions & bit(action) != 0 {
            self.around_same_action(at, action).into_iter().collect()
        } else if marks.is_request {
            self.request(at)
        } else {
            vec![self.around_requests(at, action)]
        };
        for evidence in &mut all {
            let is_doubtful = match evidence.attempt {
                Attempt::Done => marks.is_unset() && self.is_inside_refusal(at, action),
                // A service that calls the next one may pass on its refusal.
                Attempt::Refused => inside.actions != 0 || self.is_retry(at),
                Attempt::Failed => false,
            };
            if is_doubtful {
                evidence.attempt = Attempt::Failed;
            }
        }
        all
    }

    /// Whether the export has every span inside this one, and it is the beginning of its requests.
    pub(super) fn has_beginning(&self, top: NodeIdx) -> bool {
        let node = &self.tree.nodes[top];
        let is_inside =
            node.time.zip(self.uncut).is_some_and(|(time, uncut)| time.start >= uncut.start);
        (is_inside || self.is_complete)
            && node.parent_id.is_none()
            && node.links.is_empty()
            && node.action.is_none()
    }

    /// What a span proves alone.
    fn own(&self, at: NodeIdx) -> AttemptEvidence {
        let (marks, time) = (self.tree.nodes[at].marks, self.tree.nodes[at].time);
        let lacks_proof = marks.declared.is_none() && !self.table.effect.done.is_empty();
        let attempt = match marks.attempt() {
            Attempt::Done if lacks_proof => Attempt::Failed,
            attempt => attempt,
        };
        let is_confirmation = attempt == Attempt::Done && marks.response == Some(Attempt::Refused);
        let uncertainty = Uncertainty::timeout_if(marks.has_timed_out);
        AttemptEvidence { attempt, uncertainty, time, is_confirmation }
    }

    /// A client that got no definite response has the attempts of its servers.
    fn request(&self, at: NodeIdx) -> Vec<AttemptEvidence> {
        let (nodes, own) = (&self.tree.nodes, self.own(at));
        let is_open = own.attempt == Attempt::Failed || nodes[at].marks.is_unset();
        let is_server = |it: &&NodeIdx| {
            nodes[**it].kind == SpanKind::Server && nodes[**it].marks.response.is_some()
        };
        let servers: Vec<_> =
            self.parts.of(at).iter().filter(is_server).map(|it| self.own(*it)).collect();
        // After a response with 200, an error is about its content.
        let has_response = nodes[at].marks.response == Some(Attempt::Done);
        let is_client = nodes[at].kind != SpanKind::Server;
        if is_open && is_client && !has_response && !servers.is_empty() {
            servers
        } else {
            vec![own]
        }
    }

    /// The requests of a span that lead to no step.
    fn requests(&self, at: NodeIdx) -> impl Iterator<Item = NodeIdx> {
        self.parts.of(at).iter().copied().filter(|part| {
            let node = &self.tree.nodes[*part];
            node.marks.is_request
                && !node.marks.is_miss
                && node.action.is_none()
                && self.inside[*part].actions == 0
        })
    }

    fn around_same_action(&self, at: NodeIdx, action: Action) -> Option<AttemptEvidence> {
        let (node, own) = (&self.tree.nodes[at], self.own(at));
        let is_done_inside = self.inside[at].done & bit(action) != 0;
        if node.marks.declared == Some(Attempt::Done) {
            return Some(AttemptEvidence { is_confirmation: true, ..own });
        }
        // The span of the server may be missing for another attempt.
        let may_be_done = own.attempt == Attempt::Done && !node.marks.is_unset()
            || self
                .requests(at)
                .flat_map(|it| self.request(it))
                .any(|it| it.attempt != Attempt::Refused);
        (may_be_done && !is_done_inside)
            .then_some(AttemptEvidence { attempt: Attempt::Failed, ..own })
    }

    /// A span that is not a request, but may contain the requests that perform its step.
    fn around_requests(&self, at: NodeIdx, action: Action) -> AttemptEvidence {
        let (nodes, own) = (&self.tree.nodes, self.own(at));
        let (marks, failed) =
            (nodes[at].marks, AttemptEvidence { attempt: Attempt::Failed, ..own });
        let writes = self.requests(at).any(|it| !nodes[it].marks.is_read);
        let requests = self.requests(at).filter(|it| nodes[*it].marks.is_read != writes);
        let results: Vec<_> = requests
            .flat_map(|it| {
                self.request(it).into_iter().map(move |result| (nodes[it].marks, result))
            })
            .collect();
        if marks.declared.is_some() || results.is_empty() {
            let is_cut = marks.is_unset() && self.may_be_cut(at, action);
            return if is_cut {
                AttemptEvidence { uncertainty: Uncertainty::Cut, ..failed }
            } else {
                own
            };
        }
        let uncertainty =
            results.iter().map(|(_, it)| it.uncertainty).fold(own.uncertainty, Ord::max);
        let failed = AttemptEvidence { uncertainty, ..failed };
        if results.iter().all(|(_, it)| it.attempt == Attempt::Refused) {
            // A query of a database or a message may be the effect.
            let has_other_parts = self.parts.of(at).iter().any(|it| !nodes[*it].marks.is_request);
            let is_refused = writes && !marks.is_ok && !has_other_parts;
            return if is_refused {
                AttemptEvidence { attempt: Attempt::Refused, ..own }
            } else {
                failed
            };
        }
        let done: Vec<_> = results.iter().filter(|(_, it)| it.attempt == Attempt::Done).collect();
        let targets: FxHashSet<u64> = done.iter().map(|(request, _)| request.target).collect();
        let is_done = results.iter().all(|(request, _)| targets.contains(&request.target));
        match done[..] {
            _ if marks.is_ok && !is_done => own,
            // The client gave up, and the server continued.
            [(client, server)] if is_done && writes && client.attempt() == Attempt::Failed => {
                *server
            }
            _ if is_done && !marks.has_error => {
                let is_confirmation = done.iter().all(|(_, it)| it.is_confirmation);
                AttemptEvidence { attempt: Attempt::Done, is_confirmation, ..own }
            }
            _ => failed,
        }
    }

    /// Whether the export may lack the inner span that has the result.
    fn may_be_cut(&self, at: NodeIdx, action: Action) -> bool {
        let Some(time) = self.tree.nodes[at].time.filter(|_| !self.is_complete) else {
            return false;
        };
        let is_first = self.uncut.is_some_and(|uncut| time.start < uncut.start);
        let is_last = self.uncut.is_none_or(|uncut| time.end >= uncut.end);
        let follows = action.is_undo || self.table.steps[action.step()].needs != 0;
        let depth = self.depth[at];
        self.wrapped.contains(&(action, depth)) && (is_first || is_last)
            || is_first && follows && self.wrapped.iter().any(|(_, other)| *other == depth)
    }

    /// Whether it is in the handler of a request for this step alone, which was refused.
    fn is_inside_refusal(&self, at: NodeIdx, action: Action) -> bool {
        self.outer[at].map(|it| &self.tree.nodes[it]).is_some_and(|outer| {
            let is_handler = outer.action.is_none()
                && outer.parent_id.is_some()
                && !self.coordinators.contains(&outer.marks.target);
            outer.marks.attempt() == Attempt::Refused
                && (outer.action == Some(action) || is_handler)
        })
    }

    /// Whether its client sent the request another time, to a server that may have crashed.
    fn is_retry(&self, at: NodeIdx) -> bool {
        let client = self.outer[at].map(|it| &self.tree.nodes[it]);
        client.is_some_and(|it| self.unanswered.contains(&(it.trace, it.marks.target)))
    }
}
