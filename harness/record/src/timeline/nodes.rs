//! [`Nodes`]: when each node was up.

use std::time::Duration;

use danso_vocab::{History, NodeId, Time};

use super::Period;
use crate::notes::{Exit, NodeNote, NodeState};

/// A node that ends this soon has failed to start, unless it has answered a client.
const LONGEST_START: Duration = Duration::from_secs(60);

/// The same for a node of which no answer to a client is known.
const USUAL_START: Duration = Duration::from_secs(5);

/// What happened to the nodes of a run.
#[derive(Clone, Debug, Default)]
pub struct Nodes<'h> {
    /// The events of all nodes.
    pub events: Vec<NodeEvent<'h>>,
}

/// Something that happened to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeEvent<'h> {
    /// When it was recorded.
    pub time: Time,
    /// The node. A history that danso has not recorded may name none, or several.
    pub nodes: &'h [NodeId],
    /// What happened.
    pub what: NodeNote<'h>,
}

impl<'h> Nodes<'h> {
    /// The events of one node until `time`.
    pub fn until(
        &self,
        node: NodeId,
        time: Time,
    ) -> impl DoubleEndedIterator<Item = NodeEvent<'h>> + Clone {
        self.events
            .iter()
            .copied()
            .filter(move |event| event.time <= time && event.nodes.contains(&node))
    }

    /// Its state at `time`; `None` before its first start.
    pub fn state(&self, node: NodeId, time: Time) -> Option<NodeState> {
        self.until(node, time).rev().find_map(|event| event.what.state())
    }

    /// The starts and the ends of its process until `time`.
    pub fn starts_and_ends(
        &self,
        node: NodeId,
        time: Time,
    ) -> impl DoubleEndedIterator<Item = NodeEvent<'h>> {
        self.until(node, time).filter(|event| event.what == NodeNote::Up || event.what.is_end())
    }

    /// The times at which it started, until `time`.
    pub fn starts(&self, node: NodeId, time: Time) -> Vec<Time> {
        let starts = self.until(node, time).filter(|event| event.what == NodeNote::Up);
        starts.map(|event| event.time).collect()
    }

    /// The ends of its process until `time`.
    pub fn ends(&self, node: NodeId, time: Time) -> impl DoubleEndedIterator<Item = NodeEvent<'h>> {
        self.until(node, time).filter(|event| event.what.is_end())
    }

    /// Its exits until `time` after which its test had it restarted.
    pub fn exits(&self, node: NodeId, time: Time) -> Vec<(Time, Exit<'h>)> {
        let exits = self.until(node, time).filter_map(|event| match event.what {
            NodeNote::Exited(exit) => Some((event.time, exit)),
            _ => None,
        });
        exits.collect()
    }

    /// The end of its process, if it had none at `time`.
    pub fn down_since(&self, node: NodeId, time: Time) -> Option<NodeEvent<'h>> {
        let since_start = self.starts_and_ends(node, time).rev();
        since_start.take_while(|event| event.what.is_end()).last()
    }

    /// Whether it had no process during this whole period.
    pub fn was_down(&self, node: NodeId, (from, to): Period) -> bool {
        self.down_since(node, to).is_some_and(|end| end.time < from)
    }

    /// The period in which its last process before `time` printed. A line may be read a little before the
    /// start is noted, or after the end.
    pub fn output_period(&self, node: NodeId, time: Time) -> Period {
        const DELAY: Duration = Duration::from_millis(20);
        let start = self.starts(node, time).pop().unwrap_or_default();
        let previous = self.ends(node, start).next_back().map(|end| start.min(end.time + DELAY));
        (previous.unwrap_or_default(), time + DELAY)
    }

    /// Whether a node that ended at `time` had been restarted, and never served since.
    pub fn failed_to_start(&self, history: &History, node: NodeId, time: Time) -> bool {
        let [_, .., start] = self.starts(node, time)[..] else { return false };
        let answers = || history.ops().filter(|op| op.is_ok() && op.node() == Some(node));
        if answers().next().is_none() {
            return time - start < USUAL_START;
        }
        time - start < LONGEST_START
            && !answers().any(|op| op.inv_time() >= start && op.res_time() <= Some(time))
    }

    /// The unexpected terminations of all nodes.
    pub fn crashes(&self) -> impl Iterator<Item = &NodeEvent<'h>> {
        self.events.iter().filter(|event| matches!(event.what, NodeNote::Crashed(_)))
    }

    /// The nodes that were not ready after healing, each with the reason.
    pub fn not_recovered(&self) -> impl Iterator<Item = (&'h [NodeId], &'h str)> {
        self.events.iter().filter_map(|event| match event.what {
            NodeNote::NotRecovered(reason) => Some((event.nodes, reason)),
            _ => None,
        })
    }
}
