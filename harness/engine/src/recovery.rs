//! [`RecoveryWatch`]: what the schedule and the monitor of recovery tell each other, and the probes with
//! which a deadline begins. `danso_liveness` makes all decisions.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use danso_liveness::Monitor;
use danso_record::notes::RunNote;
use danso_vocab::{Event, FaultId, NodeId, Time};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::cluster::{Cluster, Hold};
use crate::poll::Poll;
use crate::record::recorder::Recorder;

/// How often the monitor is asked whether the nodes should be probed.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The pause before nodes that were not ready are probed again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// See the [module](self).
pub(crate) struct RecoveryWatch {
    recorder: Arc<Recorder>,
    /// Whether a correct system may need an operator because of a fault, and has not worked since.
    is_excused: AtomicBool,
    /// Since when the schedule has waited for operations to work.
    awaited_since: watch::Sender<Option<Instant>>,
}

impl RecoveryWatch {
    pub(crate) fn new(recorder: Arc<Recorder>) -> RecoveryWatch {
        let (is_excused, awaited_since) = Default::default();
        RecoveryWatch { recorder, is_excused, awaited_since }
    }

    /// Records that a fault may disturb operations from now on.
    pub(crate) fn begin_fault(&self, fault: FaultId) {
        if self.recorder.ask(Monitor::not_working).is_none() {
            self.is_excused.store(false, Ordering::Relaxed);
        }
        self.recorder.record(&Event::Note(RunNote::FaultBegins(fault).note()));
    }

    /// After this, restarts do not wait until operations have worked again.
    pub(crate) fn excuse(&self) {
        self.is_excused.store(true, Ordering::Relaxed);
    }

    /// An operation that has not been seen to work since the last fault, for a wait that began at this time.
    pub(crate) fn awaited(&self, waiting_since: Time) -> Option<String> {
        if self.is_excused.load(Ordering::Relaxed) {
            return None;
        }
        self.recorder.ask(|monitor| {
            monitor.last_disturbance()?;
            // It may hang, although the others of its kind are answered.
            let pending = monitor.oldest_pending().filter(|(_, since)| *since < waiting_since);
            let failing = monitor.not_working().map(|subject| subject.to_string());
            failing.or(pending.map(|(f, _)| f.to_owned()))
        })
    }

    /// Notes that the schedule begins or ceases to wait for such an operation.
    pub(crate) fn set_awaited_since(&self, since: Option<Instant>) {
        self.awaited_since.send_replace(since);
    }

    pub(crate) fn awaited_since(&self) -> watch::Receiver<Option<Instant>> {
        self.awaited_since.subscribe()
    }

    /// Whether an operation has failed beyond the deadline since the last fault.
    pub(crate) fn has_missed_deadline(&self) -> bool {
        self.recorder.ask(Monitor::has_failed)
    }

    /// Records when all nodes are ready in each period that needs to know, until this future is dropped.
    pub(crate) async fn watch_nodes(&self, cluster: &Cluster) -> ! {
        let mut periods = self.recorder.unready_period();
        loop {
            let period = *periods.borrow_and_update();
            let probing = async {
                if let Some(period) = period {
                    self.probe(cluster, period).await;
                }
                std::future::pending().await
            };
            // The recorder owns the sender, so `changed` cannot fail.
            tokio::select! {
                _ = periods.changed() => {}
                () = probing => {}
            }
        }
    }

    async fn probe(&self, cluster: &Cluster, period: Time) {
        let poll = Poll::every(POLL_INTERVAL);
        while !self.recorder.ask(|monitor| monitor.needs_probe(self.recorder.now())) {
            poll.pause().await;
        }
        for node in cluster.nodes() {
            let timeout = cluster.target.timeouts.node_ready_timeout(node);
            while is_down(cluster, node) || cluster.ready(node, timeout).await.is_err() {
                sleep(RETRY_DELAY).await;
            }
        }
        self.recorder.record(&Event::Note(RunNote::NodesReady(period).note()));
    }
}

fn is_down(cluster: &Cluster, node: NodeId) -> bool {
    cluster.is_held(node, Hold::Down) || cluster.awaits_restart(node) || cluster.has_crashed(node)
}
