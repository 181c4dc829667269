//! [`Workflows`]: what the spans of Temporal's SDKs say about workflows.

use rustc_hash::{FxHashMap, FxHashSet};

use super::span::Span;
use super::tree::{NameIdx, NodeIdx, Tree};
use crate::effects::clock::Interval;
use crate::exports::families::{self, Member};
use crate::table::{Action, Export, SagaTable};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Start,
    StartChild,
    /// It schedules an activity whose span is this action.
    Schedule(Action),
    Complete,
    Other,
}

#[derive(Default)]
struct Workflow {
    /// The saga that has its id.
    saga: Option<NameIdx>,
    start: Option<NodeIdx>,
    complete: Option<NodeIdx>,
    /// When its last run began, and the number of that.
    last_run: (Option<Interval>, usize),
}

/// The end of a saga.
pub(super) struct Ending {
    /// Whether the files also have its beginning.
    pub(super) is_whole: bool,
}

#[derive(Default)]
pub(super) struct Workflows {
    workflows: Vec<Workflow>,
    ids: FxHashMap<String, usize>,
    runs: FxHashMap<String, usize>,
    /// The role, the workflow and the run of each span that has a workflow.
    spans: FxHashMap<NodeIdx, (Role, usize, usize)>,
    /// The `CompleteWorkflow` spans that end a saga.
    pub(super) endings: FxHashMap<NodeIdx, Ending>,
    /// The spans that started an activity or a child workflow whose end is in the files.
    pub(super) answered: FxHashSet<NodeIdx>,
    /// The spans that the child workflows of a saga end with.
    pub(super) inner_ends: FxHashSet<NodeIdx>,
}

impl Workflows {
    pub(super) fn add(&mut self, span: &Span, at: NodeIdx, tree: &Tree, table: &SagaTable) -> Role {
        let attribute = |name| span.attributes.get(name)?.str();
        let Some(id) = attribute("temporalWorkflowID") else { return Role::Other };
        let role = match span.name.split_once(':').unwrap_or_default() {
            ("StartWorkflow", _) => Role::Start,
            ("StartChildWorkflow", _) => Role::StartChild,
            ("StartActivity", name) => {
                table.action(&format!("RunActivity:{name}")).map_or(Role::Other, Role::Schedule)
            }
            ("CompleteWorkflow", _) => Role::Complete,
            _ => Role::Other,
        };
        let number = |known: &mut FxHashMap<String, usize>, id: &str| {
            let next = known.len();
            *known.entry(id.to_owned()).or_insert(next)
        };
        let run = attribute("temporalRunID").map_or(0, |run| number(&mut self.runs, run) + 1);
        let (index, node) = (number(&mut self.ids, id), &tree.nodes[at]);
        self.workflows.resize_with(self.ids.len(), Workflow::default);
        let workflow = &mut self.workflows[index];
        workflow.saga = workflow.saga.or(node.saga.filter(|it| *tree.names[*it] == *id));
        if run != 0 {
            workflow.last_run = workflow.last_run.max((node.time, run));
        }
        match role {
            Role::Start if !node.marks.has_error => workflow.start = Some(at),
            Role::Complete
                if workflow.complete.is_none_or(|it| tree.nodes[it].time < node.time) =>
            {
                workflow.complete = Some(at)
            }
            _ => {}
        }
        self.spans.insert(at, (role, index, run));
        role
    }

    /// Moves child workflows to the sagas of their parents, and finds the ends of sagas.
    pub(super) fn finish(&mut self, tree: &mut Tree, table: &SagaTable) {
        if self.spans.is_empty() {
            return;
        }
        let members = self.members(tree);
        let families = families::group(&members);
        let complete = |workflow: &Workflow| {
            // A workflow that failed may have been retried.
            workflow.complete.filter(|at| [0, workflow.last_run.1].contains(&self.spans[at].2))
        };
        let (mut has_steps, mut is_running) =
            (vec![false; members.len()], vec![false; members.len()]);
        let (mut firsts, mut shared_traces) = (FxHashMap::default(), FxHashSet::default());
        for (at, (role, index, _)) in &self.spans {
            let trace = tree.nodes[*at].trace;
            shared_traces.extend((*firsts.entry(trace).or_insert(index) != index).then_some(trace));
            let head = families[*index].head;
            let (own, saga) = (self.workflows[*index].saga, &mut tree.nodes[*at].saga);
            if saga.is_some() && *saga == own {
                *saga = self.workflows[head].saga.or(own);
            }
            has_steps[head] |= members[*index].has_steps;
            is_running[head] |= *role == Role::StartChild && !self.answered.contains(at);
            self.inner_ends.extend((*role == Role::Complete && head != *index).then_some(*at));
        }
        for (index, workflow) in self.workflows.iter().enumerate() {
            let is_root =
                |at: NodeIdx| tree.nodes[at].parent_id.is_none() && tree.nodes[at].saga.is_none();
            let is_saga = workflow.saga.is_some() || workflow.start.is_some_and(is_root);
            let may_continue =
                families[index].caller.is_some_and(|it| complete(&self.workflows[it]).is_none());
            let is_whole = workflow.start.is_some() || members[index].parent.is_some();
            // The export may lack the span with which a parent started it.
            let may_be_child = |at: NodeIdx| {
                table.export == Some(Export::Window)
                    || shared_traces.contains(&tree.nodes[at].trace)
            };
            if let Some(at) = complete(workflow)
                && (is_whole || !may_be_child(at))
                && is_saga
                && has_steps[index]
                && !is_running[index]
                && !may_continue
            {
                self.endings.insert(at, Ending { is_whole });
            }
        }
    }

    fn members(&mut self, tree: &Tree) -> Vec<Member> {
        let nearest = tree.nearest(|at, _| self.spans.contains_key(&at));
        let mut members = vec![Member::default(); self.workflows.len()];
        for (at, node) in tree.nodes.iter_enumerated() {
            let Some(own) = nearest[at] else { continue };
            let (role, index, _) = self.spans[&own];
            if let Some(action) = node.action {
                members[index].add(action, node.marks.attempt());
            }
            let Some(outer) = tree.parent(at).and_then(|it| nearest[it]) else { continue };
            match self.spans[&outer] {
                (Role::Schedule(action), ..) if node.action == Some(action) => {
                    _ = self.answered.insert(outer)
                }
                (Role::StartChild, ..) if role == Role::Complete => _ = self.answered.insert(outer),
                _ => {}
            }
            // SDKs differ in whether the span that starts a child has the id of the child.
            let (outer_role, parent, _) = self.spans[&outer];
            if parent != index && [role, outer_role].contains(&Role::StartChild) {
                members[index].parent = Some(parent);
            }
        }
        members
    }
}
