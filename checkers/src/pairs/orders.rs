//! [`SerialOrders`]: the results of the serial runs, as a tree of the operations so far.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;
use danso_vocab::compact::CompactCollect;

use super::ids::{IdFields, leaves};
use super::observation::{Observation, Reply, Step, TIME};
use super::pattern::{Difference, Pattern};

/// The node of a new object.
pub(super) const ROOT: usize = 0;

/// The runs that began with the same operations, and got the same statuses.
#[derive(Default)]
pub(super) struct Node<'a> {
    /// The last of these operations, in one of the runs.
    pub(super) step: Option<&'a Step>,
    /// By the label of the next operation, and the word of its reply.
    children: BTreeMap<(&'a str, String), usize>,
    reply: Option<Pattern>,
    /// The runs that ended here, and what their closing reads returned.
    pub(super) runs: Vec<&'a Observation>,
    state: BTreeMap<&'a str, Pattern>,
    pub(super) ids: IdFields,
}

/// The results of the serial runs.
pub struct SerialOrders<'a> {
    pub(super) nodes: Vec<Node<'a>>,
    /// The paths that vary in any order. Outside of lists, they are ignored in all orders.
    pub(super) varying: BTreeSet<String>,
}

impl<'a> SerialOrders<'a> {
    /// Learns from those of these runs that are serial, and whose results are all known. Status 500
    /// is a result only of an order that never ends without an error.
    pub fn new(runs: impl IntoIterator<Item = &'a Observation>) -> SerialOrders<'a> {
        let mut orders = SerialOrders { nodes: vec![Node::default()], varying: BTreeSet::new() };
        let serial = runs.into_iter().filter(|run| run.scenario.trial.is_none());
        let (clean, mut failed): (Vec<_>, Vec<_>) = serial
            .filter(|run| run.is_answered() && run.unread().is_none())
            .partition(|run| run.error().is_none());
        let labels = |run: &'a Observation| Vec::from_iter(run.steps.iter().map(|it| &it.label));
        let known = clean.iter().copied().map(labels).collect_set();
        failed.retain(|run| !known.contains(&labels(run)));
        clean.into_iter().chain(failed).for_each(|run| orders.add(run));
        for node in &mut orders.nodes {
            node.ids = IdFields::new(&node.runs);
            let reply = node.step.zip(node.reply.as_ref()).map(|(step, it)| (&*step.call.f, it));
            for (f, pattern) in node.state.iter().map(|(f, it)| (*f, it)).chain(reply) {
                pattern.varying(f, &mut orders.varying);
            }
        }
        orders
    }

    fn add(&mut self, run: &'a Observation) {
        let mut at = ROOT;
        for step in &run.steps {
            let new = self.nodes.len();
            at = *self.nodes[at].children.entry((&step.label, step.reply.word())).or_insert(new);
            if at == new {
                self.nodes.push(Node { step: Some(step), ..Node::default() });
            }
            if let Reply::Accepted(_, value) = &step.reply {
                self.nodes[at].reply.get_or_insert_with(|| Pattern::new(value)).widen(value);
            }
        }
        let node = &mut self.nodes[at];
        node.runs.push(run);
        // Two results of one run differ only in what changes with every read.
        for (f, reads) in &run.reads {
            for value in &reads.results {
                node.state.entry(f).or_insert_with(|| Pattern::new(value)).widen(value);
            }
        }
    }

    /// The nodes to which this operation leads, whatever its reply.
    pub(super) fn after(&self, node: usize, step: &Step) -> Vec<usize> {
        let children = self.nodes[node].children.iter();
        children.filter(|((label, _), _)| *label == step.label).map(|(_, child)| *child).collect()
    }

    /// The nodes along each way through these operations at whose end the state is known.
    pub(super) fn ways<'s>(&self, steps: impl IntoIterator<Item = &'s Step>) -> Vec<Vec<usize>> {
        let mut ways = vec![vec![ROOT]];
        for step in steps {
            let longer = |way: Vec<usize>| {
                self.after(way[way.len() - 1], step)
                    .into_iter()
                    .map(move |next| [&way[..], &[next]].concat())
            };
            ways = ways.into_iter().flat_map(longer).collect();
        }
        ways.retain(|way| !self.nodes[way[way.len() - 1]].runs.is_empty());
        ways
    }

    fn compare(&self, pattern: &Pattern, f: &str, value: &Value) -> Vec<Difference> {
        let mut all = pattern.differences(value, f);
        all.retain(|it| !(it.is_scalar && self.varying.contains(&it.path)));
        all
    }

    /// How the reply of an operation differs from the one that leads to this node.
    pub(super) fn reply_differences(&self, node: usize, step: &Step) -> Vec<Difference> {
        let (node, f) = (&self.nodes[node], &step.call.f);
        let expected = node.step.map(|it| it.reply.word()).unwrap_or_default();
        match (&node.reply, &step.reply) {
            (_, reply) if reply.word() != expected => {
                vec![Difference::new(format!("{f} (status)"), expected, reply.word())]
            }
            (Some(pattern), Reply::Accepted(_, value)) => self.compare(pattern, f, value),
            _ => Vec::new(),
        }
    }

    /// How the last reads of a run differ from those at this node.
    pub(super) fn state_differences(&self, node: usize, run: &Observation) -> Vec<Difference> {
        let compared = run.state().filter_map(|(f, value)| {
            Some(self.compare(self.nodes[node].state.get(&**f)?, f, value))
        });
        compared.flatten().collect()
    }

    /// For each operation, whether the closing reads have ever shown its effect.
    pub(super) fn effects(&self) -> BTreeMap<&'a str, bool> {
        let mut shown = BTreeMap::new();
        for (before, node) in self.nodes.iter().enumerate() {
            for after in node.children.values() {
                let Node { step: Some(step), runs, .. } = &self.nodes[*after] else { continue };
                let differ = |runs: &[&Observation], other| {
                    !runs.is_empty()
                        && runs.iter().all(|run| !self.state_differences(other, run).is_empty())
                };
                let is_shown: &mut bool = shown.entry(&*step.call.f).or_default();
                *is_shown = *is_shown || differ(runs, before) && differ(&node.runs, *after);
            }
        }
        shown
    }

    /// The reply to an operation that has succeeded in no order.
    pub(super) fn constant_failure(&self, f: &str) -> Option<String> {
        let mut steps = self.nodes.iter().filter_map(|it| it.step).filter(|it| it.call.f == f);
        let first = steps.clone().next()?;
        (!steps.any(Step::is_accepted)).then(|| first.reply.word())
    }

    /// The paths at which something is not compared.
    pub(super) fn ignored(&self) -> BTreeSet<String> {
        let mut paths = self.varying.clone();
        let mut add = |path: &str, value: &Value| {
            paths.extend(value.str().filter(|it| it.contains(TIME)).map(|_| path.to_owned()))
        };
        for node in &self.nodes {
            node.runs
                .iter()
                .take(1)
                .flat_map(|run| run.state())
                .for_each(|(f, it)| leaves(it, f, &mut add));
            if let Some(Step { call, reply: Reply::Accepted(_, value), .. }) = node.step {
                leaves(value, &call.f, &mut add);
            }
        }
        paths
    }
}
