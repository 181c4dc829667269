//! [`SerialOrders`]: the results of the serial runs, as a tree of the operations so far.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;

use super::dates::DateFields;
use super::ids::IdFields;
use super::observation::{Observation, Reply, Step};
use super::pattern::{Difference, Pattern};
use super::references::References;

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
    ids: IdFields,
    references: References,
    pub(super) dates: DateFields,
}

/// The results of the serial runs.
pub struct SerialOrders<'a> {
    pub(super) nodes: Vec<Node<'a>>,
    /// The paths that vary in any order. Outside of lists, they are ignored in all orders.
    pub(super) varying: BTreeSet<String>,
    /// The same for the orders of all pairs.
    pub(super) varying_anywhere: BTreeSet<String>,
    /// All serial runs, also those with errors.
    pub(super) runs: Vec<&'a Observation>,
}

impl<'a> SerialOrders<'a> {
    /// Learns from those of these runs that are serial, and whose results are all known. Status 500
    /// is a result only of an order that never ends without an error.
    pub fn new(runs: impl IntoIterator<Item = &'a Observation>) -> SerialOrders<'a> {
        let runs: Vec<_> = runs.into_iter().filter(|run| run.scenario.trial.is_none()).collect();
        let mut orders = SerialOrders {
            nodes: vec![Node::default()],
            varying: BTreeSet::new(),
            varying_anywhere: BTreeSet::new(),
            runs,
        };
        let (clean, mut failed): (Vec<_>, Vec<_>) = orders
            .runs
            .iter()
            .copied()
            .filter(|run| run.is_answered() && run.unread().is_none())
            .partition(|run| run.error().is_none());
        let labels = |run: &'a Observation| Vec::from_iter(run.steps.iter().map(|it| &it.label));
        let known: BTreeSet<_> = clean.iter().copied().map(labels).collect();
        failed.retain(|run| !known.contains(&labels(run)));
        clean.into_iter().chain(failed).for_each(|run| orders.add(run));
        for node in &mut orders.nodes {
            node.ids = IdFields::new(&node.runs);
            node.dates = DateFields::new(&node.runs);
            let reply = node.step.zip(node.reply.as_ref()).map(|(step, it)| (&*step.call.f, it));
            for (f, pattern) in node.state.iter().map(|(f, it)| (*f, it)).chain(reply) {
                pattern.varying(f, &mut orders.varying);
            }
        }
        orders.varying_anywhere.clone_from(&orders.varying);
        orders
    }

    /// The orders of the operations of these trials alone; `None` if all are to judge them.
    pub fn of_pair(&self, trials: &[&Observation]) -> Option<SerialOrders<'a>> {
        trials.first().filter(|trial| trial.is_dated())?;
        let labels: BTreeSet<_> =
            trials.iter().flat_map(|trial| &trial.steps).map(|step| &step.label).collect();
        let is_own = |run: &&Observation| run.steps.iter().all(|step| labels.contains(&step.label));
        let mut own = SerialOrders::new(self.runs.iter().copied().filter(is_own));
        own.varying_anywhere.clone_from(&self.varying);
        for node in &mut own.nodes {
            node.references = References::new(&node.runs, &own.varying);
        }
        Some(own)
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
                self.nodes[at]
                    .reply
                    .get_or_insert_with(|| Pattern::new(value))
                    .widen_with(value, run.is_dated());
            }
        }
        let node = &mut self.nodes[at];
        node.runs.push(run);
        // Two results of one run differ only in what changes with every read.
        for (f, reads) in &run.reads {
            for value in &reads.results {
                node.state
                    .entry(f)
                    .or_insert_with(|| Pattern::new(value))
                    .widen_with(value, run.is_dated());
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
        if let Some((f, error)) = run.unreadable() {
            return vec![Difference::new(f.clone(), "readable", error)];
        }
        let compared = run.state().filter_map(|(f, value)| {
            Some(self.compare(self.nodes[node].state.get(&**f)?, f, value))
        });
        compared.flatten().collect()
    }

    /// How the ids and dates of a trial differ from those at this node, in the state and the replies that count.
    pub(super) fn differences_of_ids_and_dates(
        &self,
        node: usize,
        trial: &Observation,
        counts: &dyn Fn(&Step) -> bool,
    ) -> Vec<Difference> {
        let Node { ids, references, dates, .. } = &self.nodes[node];
        [
            ids.differences(trial, counts),
            references.differences(trial, &self.varying, counts),
            dates.differences(trial, counts),
        ]
        .concat()
    }

    /// Each operation with the nodes before and after it.
    fn edges(&self) -> impl Iterator<Item = (usize, &'a Step, usize)> {
        let all =
            self.nodes.iter().enumerate().flat_map(|(before, node)| {
                node.children.values().map(move |after| (before, *after))
            });
        all.filter_map(|(before, after)| Some((before, self.nodes[after].step?, after)))
    }

    /// Whether the closing reads tell these two nodes apart.
    fn differ(&self, one: usize, other: usize) -> bool {
        [(one, other), (other, one)].into_iter().all(|(own, other)| {
            let differs = |run: &&Observation| {
                !self.state_differences(other, run).is_empty()
                    || !self.nodes[other].dates.differences(run, |_| false).is_empty()
            };
            !self.nodes[own].runs.is_empty() && self.nodes[own].runs.iter().all(differs)
        })
    }

    /// For each operation, whether the closing reads have ever shown its effect.
    pub(super) fn effects(&self) -> BTreeMap<&'a str, bool> {
        let mut shown = BTreeMap::new();
        for (before, step, after) in self.edges() {
            let is_shown: &mut bool = shown.entry(&*step.call.f).or_default();
            *is_shown = *is_shown || self.differ(before, after);
        }
        shown
    }

    /// The path of a list whose order this operation changes, and that has one order in all runs of each node.
    pub(super) fn reordered_by(&self, f: &str) -> Option<&'a str> {
        let positions = |run: &'a Observation| run.reads.values().flat_map(|it| &it.positions);
        let at = |run: &'a Observation, path: &str| positions(run).find(|it| it.0 == path);
        let is_stable = |path: &str| {
            let mut neighbours = self.nodes.iter().flat_map(|node| node.runs.windows(2));
            neighbours.all(|two| at(two[0], path) == at(two[1], path))
        };
        self.edges().filter(|(_, step, _)| step.call.f == f).find_map(|(before, _, after)| {
            let (before, after) =
                (*self.nodes[before].runs.first()?, *self.nodes[after].runs.first()?);
            let changed = positions(after).filter(|own| at(before, own.0) != Some(*own));
            changed.map(|(path, _)| &**path).find(|path| is_stable(path))
        })
    }

    /// Whether a reply may be a refusal despite its status: no serial call with an effect had its form.
    pub(super) fn looks_refused(&self, step: &Step) -> bool {
        let Reply::Accepted(_, value) = &step.reply else { return false };
        let successes = self.edges().filter(|(before, own, after)| {
            own.call.f == step.call.f && self.differ(*before, *after)
        });
        let mut replies =
            successes.filter_map(|(.., after)| self.nodes[after].reply.as_ref()).peekable();
        replies.peek().is_some() && !replies.any(|reply| reply.has_form_of(value))
    }

    /// Whether it has status 500, which its operation never had serially.
    pub(super) fn is_new_error(&self, step: &Step) -> bool {
        let mut serial = self.runs.iter().flat_map(|run| &run.steps);
        step.has_server_error()
            && !serial.any(|own| own.call.f == step.call.f && own.has_server_error())
    }

    /// The reply to an operation that has succeeded in no order.
    pub(super) fn constant_failure(&self, f: &str) -> Option<String> {
        let mut steps = self.nodes.iter().filter_map(|it| it.step).filter(|it| it.call.f == f);
        let first = steps.clone().next()?;
        (!steps.any(Step::is_accepted)).then(|| first.reply.word())
    }
}
