//! Repeats a start that failed while a dependency was down.
//!
//! A node depends on the nodes of other roles that its target starts before it. Faults do not keep that
//! order, and many services exit if they cannot reach their database at their start.
//!
//! Once a node has passed its `ready` probe or answered a client, its exit is a crash. So is a
//! failed start while the dependency runs behind a partition.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use danso_sandbox::task::{self, lock};
use danso_vocab::NodeId;
use tokio::runtime::Handle;
use tokio::time::sleep;

use super::{Cluster, Hold, READY_POLL_INTERVAL};
use crate::poll::Poll;

/// The nodes that have ended at least once. The others have served since their first start.
pub(super) type Services = BTreeMap<NodeId, Service>;

/// Whether a node serves.
#[derive(Clone, Copy)]
pub(super) enum Service {
    Down,
    /// It was started at this time, and has not served since. It may have exited.
    Starting(Instant),
    Serving(Instant),
}

impl Cluster {
    fn dependencies(&self, node: NodeId) -> Vec<NodeId> {
        if !self.target.starts() || self.target.nodes.restart_delay(node).is_some() {
            return Vec::new();
        }
        let stages = self.target.nodes.stages(&self.nodes());
        let earlier = stages.into_iter().take_while(|stage| !stage.contains(&node)).flatten();
        earlier.filter(|other| self.roles.of(*other) != self.roles.of(node)).collect()
    }

    /// A dependency of `node` that has not served all the time since then.
    fn down_since(&self, node: NodeId, since: Instant) -> Option<NodeId> {
        self.dependencies(node).into_iter().find(|other| {
            let service = lock(&self.services).get(other).copied();
            let serves =
                service.is_none_or(|it| matches!(it, Service::Serving(time) if time <= since));
            !serves || self.is_held(*other, Hold::Down) || self.is_held(*other, Hold::Paused)
        })
    }

    /// A dependency that was down during the last start of `node`, if that has not succeeded yet.
    pub(crate) fn missing_dependency(&self, node: NodeId) -> Option<NodeId> {
        let Service::Starting(since) = *lock(&self.services).get(&node)? else { return None };
        self.down_since(node, since)
    }

    /// Notes that `node` has ended, and that its start is not repeated.
    pub(crate) fn has_ended(&self, node: NodeId) {
        lock(&self.services).insert(node, Service::Down);
    }

    /// Notes that `node` was paused until now.
    pub(crate) fn has_resumed(&self, node: NodeId) {
        let now = Instant::now();
        if let Service::Serving(since) =
            lock(&self.services).entry(node).or_insert(Service::Serving(now))
        {
            *since = now;
        }
    }

    /// Notes that `node` has answered a probe that was sent at this time.
    pub(super) fn has_served(&self, node: NodeId, asked: Instant) {
        if let Some(service) = lock(&self.services).get_mut(&node)
            && matches!(service, Service::Starting(since) if *since <= asked)
        {
            *service = Service::Serving(Instant::now());
        }
    }

    /// Probes a node that has just been restarted until it serves, if any node has dependencies.
    pub(crate) fn watch_start(self: &Arc<Self>, node: NodeId, runtime: &Handle) {
        let start = self.start_count(node);
        if start == 1 || self.nodes().into_iter().all(|any| self.dependencies(any).is_empty()) {
            return;
        }
        lock(&self.services).insert(node, Service::Starting(Instant::now()));
        let cluster = self.clone();
        runtime.spawn(task::boxed(async move {
            let timeout = cluster.target.timeouts.node_ready_timeout(node);
            let probing = async {
                while cluster.ready(node, timeout).await.is_err() {
                    sleep(READY_POLL_INTERVAL).await;
                }
            };
            tokio::select! {
                () = probing => {}
                () = cluster.await_end_of_start(node, start) => {}
            }
        }));
    }

    /// Starts `node` again once its dependencies serve, unless something else starts it first.
    pub(crate) fn repeat_start(self: &Arc<Self>, node: NodeId, runtime: &Handle) {
        let start = self.start_count(node);
        let cluster = self.clone();
        runtime.spawn(task::boxed(async move {
            let waiting = async {
                let poll = Poll::every(READY_POLL_INTERVAL);
                while cluster.down_since(node, Instant::now()).is_some() {
                    poll.pause().await;
                }
            };
            tokio::select! {
                () = waiting => cluster.start_after(node, READY_POLL_INTERVAL, &Handle::current()),
                () = cluster.await_end_of_start(node, start) => {}
            }
        }));
    }

    /// Waits until the start with this number has succeeded, or no longer matters.
    async fn await_end_of_start(&self, node: NodeId, start: u32) {
        let is_starting = || matches!(lock(&self.services).get(&node), Some(Service::Starting(_)));
        let poll = Poll::every(READY_POLL_INTERVAL);
        while self.start_count(node) == start && is_starting() && !lock(&self.restarts).closed {
            poll.pause().await;
        }
    }

    /// How much longer than usual `node` may take to serve; `None` unless it waits for a dependency.
    pub(super) fn time_for_dependency(&self, node: NodeId) -> Option<Duration> {
        let other = self.missing_dependency(node).filter(|other| !self.has_crashed(*other))?;
        Some(self.target.timeouts.node_ready_timeout(other))
    }
}
