//! [`Alternation`]: final reads through one node that return to an earlier result.
//!
//! Several replicas answer behind that node, as behind a load balancer. So the node is not the wrong
//! one, and a read with the right result was only luck.

use std::collections::BTreeSet;

use danso_record::Anomaly;
use danso_vocab::{History, NodeId, Op, Time};
use rustc_hash::FxHashMap;

pub(crate) struct Alternation<'h> {
    /// The last such reads: one with a result, one with another, and one with the first again.
    pub(crate) reads: [Op<'h>; 3],
    /// All nodes through which it alternates.
    pub(crate) nodes: BTreeSet<NodeId>,
    /// When any node first returned the newest result.
    last_new_result: Time,
}

impl<'h> Alternation<'h> {
    /// That of the first read of an anomaly that belongs to the closing phase, which began at `closing`.
    pub(crate) fn find(
        history: &'h History,
        anomaly: &Anomaly,
        closing: Time,
    ) -> Option<Alternation<'h>> {
        let is_final = |op: &Op<'_>| op.is_ok() && op.inv_time() >= closing;
        let read = anomaly.ops.iter().filter_map(|id| history.op(*id)).find(is_final)?;
        let call = |op: &Op<'_>| (op.f_id(), op.key_id(), op.arg_id());
        let (mut first_times, mut found, mut nodes) = (FxHashMap::default(), None, BTreeSet::new());
        // For each node: its last read, and the last one with each result.
        let (mut last, mut last_with) = (FxHashMap::default(), FxHashMap::default());
        for op in history.ops().filter(|op| is_final(op) && call(op) == call(&read)) {
            first_times.entry(op.ret_id()).or_insert(op.inv_time());
            let earlier = last_with.insert((op.node(), op.ret_id()), op);
            if let Some((earlier, between)) = earlier.zip(last.insert(op.node(), op))
                && between.ret_id() != op.ret_id()
            {
                found = Some([earlier, between, op]);
                nodes.extend(op.node());
            }
        }
        Some(Alternation {
            reads: found?,
            nodes,
            last_new_result: first_times.into_values().max()?,
        })
    }

    /// Whether it has continued after this time, without any new result.
    pub(crate) fn lasts_beyond(&self, time: Time) -> bool {
        self.reads[2].inv_time() >= time && self.last_new_result < time
    }
}
