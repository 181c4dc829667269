//! [`Readiness`]: since when each restarted node has been ready.

use std::sync::Mutex;
use std::time::Duration;

use danso_record::notes::NodeNote;
use danso_sandbox::task::lock;
use danso_vocab::{Event, NodeId};
use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use crate::cluster::{Cluster, Hold};
use crate::poll::Poll;
use crate::record::recorder::Recorder;

/// How often the state of nodes is read.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The pause before a node that did not become ready is probed again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// See the [module](self).
pub(super) struct Readiness<'a> {
    cluster: &'a Cluster,
    nodes: Mutex<Vec<LastStart>>,
}

/// The last start of a node that is no longer awaited.
#[derive(Clone, Copy)]
struct LastStart {
    number: u32,
    /// `None` if it preceded the load, or if the node was not ready within its timeout.
    ready_at: Option<Instant>,
}

impl Readiness<'_> {
    pub(super) fn new(cluster: &Cluster) -> Readiness<'_> {
        let first = |node| LastStart { number: cluster.start_count(node), ready_at: None };
        Readiness { cluster, nodes: Mutex::new(cluster.nodes().into_iter().map(first).collect()) }
    }

    /// Probes each node after each of its starts, until this future is dropped.
    pub(super) async fn watch(&self, recorder: &Recorder) {
        join_all(self.cluster.nodes().into_iter().map(|node| self.watch_node(node, recorder)))
            .await;
    }

    async fn watch_node(&self, node: NodeId, recorder: &Recorder) {
        let mut number = lock(&self.nodes)[node.index()].number;
        loop {
            self.next_start(node, number).await;
            number = self.cluster.start_count(node);
            tokio::select! {
                biased;
                () = self.next_start(node, number) => {}
                () = self.probe(node, number) => {
                    recorder.record(&Event::Note(NodeNote::Ready.note().nodes([node])));
                }
            }
        }
    }

    async fn next_start(&self, node: NodeId, number: u32) {
        let poll = Poll::every(POLL_INTERVAL);
        while self.cluster.start_count(node) == number {
            poll.pause().await;
        }
    }

    /// Waits until `node` is ready.
    async fn probe(&self, node: NodeId, number: u32) {
        let timeout = self.cluster.target.timeouts.node_ready_timeout(node);
        while self.cluster.ready(node, timeout).await.is_err() {
            lock(&self.nodes)[node.index()] = LastStart { number, ready_at: None };
            sleep(RETRY_DELAY).await;
        }
        lock(&self.nodes)[node.index()] = LastStart { number, ready_at: Some(Instant::now()) };
    }

    /// A node that no fault stops, and that has not been ready for `time` since it was restarted.
    pub(super) fn awaited(&self, time: Duration) -> Option<NodeId> {
        let cluster = self.cluster;
        cluster.nodes().into_iter().find(|&node| {
            let last = lock(&self.nodes)[node.index()];
            let is_held = cluster.is_held(node, Hold::Down) || cluster.is_held(node, Hold::Paused);
            let is_starting =
                cluster.awaits_restart(node) || cluster.start_count(node) != last.number;
            !is_held && (is_starting || last.ready_at.is_some_and(|at| at.elapsed() < time))
        })
    }
}
