//! [`Nodes`]: what each node did during the steps of an explanation, apart from those steps.

use std::collections::{BTreeMap, VecDeque};

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::{Record, inert, serving_node};
use danso_vocab::words::counted;
use danso_vocab::{NodeId, Op, OpId, Time, Value};

use super::links;
use crate::explorer::lanes::lanes;

/// With more nodes than these, only those of the steps get a lane.
const MAX_NODES: usize = 7;
/// The most reads of one node that are drawn: the last ones.
const MAX_READS: usize = 200;
/// A longer list is shown by its length.
const MAX_ELEMENTS: usize = 3;

/// A period with its text.
pub(super) type Period = (Time, Time, String);

/// The lane of a node.
#[derive(Default)]
pub(super) struct NodeLane {
    /// The result of its latest read, over time.
    pub(super) values: Vec<Period>,
    /// When it led, and when it did not run.
    pub(super) states: Vec<Period>,
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Nodes {
    /// By the names of the nodes.
    pub(super) lanes: BTreeMap<String, NodeLane>,
    /// The read of the values, with its key.
    pub(super) read: Option<String>,
    /// Which nodes could talk when the anomaly showed.
    pub(super) links: Option<String>,
}

impl Nodes {
    pub(super) fn new(record: &Record<'_>, steps: &[&ExplanationStep]) -> Nodes {
        let op = |step: &&ExplanationStep| record.history.op(OpId(step.op?));
        let operations = || steps.iter().filter(|step| step.kind == StepKind::Operation);
        let Some(wrong) = operations().filter(|step| step.wrong).find_map(op) else {
            return Nodes::default();
        };
        let periods = || steps.iter().filter_map(|step| step.period_ns);
        let from = periods().map(|(from, _)| Time(from)).min().unwrap_or_default();
        let to = periods().map(|(_, to)| Time(to)).max().unwrap_or_default();
        let read = [wrong].into_iter().chain(operations().filter_map(op)).find(|op| is_read(*op));
        let read = read.or_else(|| {
            record.history.ops().find(|op| is_read(*op) && op.key_id() == wrong.key_id())
        });
        let mut by_node = BTreeMap::<NodeId, NodeLane>::new();
        for (node, reads) in read.map(|read| reads(record, read, to)).unwrap_or_default() {
            by_node.entry(node).or_default().values = values(&reads, from, to);
        }
        for (node, lane) in lanes(record) {
            let periods = lane.periods().into_iter();
            let states =
                periods.filter(|(start, end, state)| *state != "up" && from < *end && *start < to);
            by_node.entry(node).or_default().states =
                states.map(|(start, end, state)| (start, end, state.to_owned())).collect();
        }
        let names = record.names();
        let is_in_steps = |name: &String| steps.iter().any(|step| step.node.as_ref() == Some(name));
        let has_room = by_node.len() <= MAX_NODES;
        let named = by_node.into_iter().map(|(node, lane)| (names.name(node), lane));
        let lanes: BTreeMap<_, _> =
            named.filter(|(name, _)| has_room || is_in_steps(name)).collect();
        let has_values = lanes.values().any(|lane| !lane.values.is_empty());
        let name = |read: Op<'_>| match read.key() {
            Some(key) => inert::brief(format_args!("{} {key}", read.f()), 40),
            None => inert::brief(read.f(), 40),
        };
        let end = wrong.res_time().unwrap_or(wrong.inv_time());
        let starts = steps.iter().filter(|step| step.fault.is_some()).filter_map(|it| it.time_ns);
        let since = starts.map(Time).filter(|start| *start < end).max().unwrap_or(from);
        Nodes {
            lanes,
            read: if has_values { read.map(name) } else { None },
            links: links::sentence(&record.messages, &names, (since, end)),
        }
    }
}

/// Whether it returned something, and had no argument on which that may depend.
fn is_read(op: Op<'_>) -> bool {
    op.is_ok() && op.f() != "txn" && op.arg().is_nil() && op.ret().is_some()
}

/// For each node, the last operations like this one that it had answered at this time, in that order.
fn reads<'h>(record: &Record<'h>, like: Op<'h>, until: Time) -> BTreeMap<NodeId, Vec<Op<'h>>> {
    let mut reads = BTreeMap::<NodeId, VecDeque<Op<'h>>>::new();
    for op in record.history.ops().take_while(|op| op.inv_time() <= until) {
        let is_alike = op.key_id() == like.key_id() && op.f() == like.f();
        if is_alike
            && op.res_time().is_some_and(|end| end <= until)
            && is_read(op)
            && let Some(node) = serving_node(op)
        {
            let own = reads.entry(node).or_default();
            if own.len() == MAX_READS {
                own.pop_front();
            }
            own.push_back(op);
        }
    }
    let sorted = |(node, own)| {
        let mut own: Vec<Op<'h>> = Vec::from(own);
        own.sort_by_key(|op| op.res_rank());
        (node, own)
    };
    reads.into_iter().map(sorted).collect()
}

/// Each result, from its first response to that of the next other result.
fn values(reads: &[Op<'_>], from: Time, to: Time) -> Vec<Period> {
    let earlier = reads.partition_point(|read| read.res_time() <= Some(from));
    let mut changes = reads[earlier.saturating_sub(1)..].to_vec();
    changes.dedup_by(|later, first| later.ret() == first.ret());
    let period = |(at, read): (usize, &Op<'_>)| {
        let end = changes.get(at + 1).and_then(|next| next.res_time()).unwrap_or(to);
        Some((read.res_time()?, end, text(read.ret()?.as_ref())))
    };
    changes.iter().enumerate().filter_map(period).collect()
}

fn text(value: &Value) -> String {
    match value.list() {
        Some(list) if list.len() > MAX_ELEMENTS => counted(list.len() as u64, "element"),
        _ => inert::brief(value, 60),
    }
}
