//! The first start of a cluster: its nodes and jobs, stage by stage, and the faults that crash it.

use std::sync::Arc;
use std::time::Duration;

use danso_record::notes::NodeNote;
use danso_sandbox::task::lock;
use danso_vocab::NodeId;
use futures_util::future::join_all;
use tokio::sync::watch;
use tokio::time::sleep;

use super::Controller;
use crate::schedule::{FirstStartFaults, Sequences};

/// How often a node that starts again after a crash is checked for its exit.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Why the load cannot begin.
pub(super) enum NotStarted {
    /// A node did not start again after a crash of its first start, as the history shows.
    NotRecovered,
    /// Any other reason, in words.
    Error(String),
}

impl From<String> for NotStarted {
    fn from(error: String) -> NotStarted {
        NotStarted::Error(error)
    }
}

impl Controller {
    /// Starts all nodes, and runs the jobs between them.
    pub(super) async fn start_stages(&self) -> Result<(), NotStarted> {
        let (_end, over) = watch::channel(false);
        let context = self.injection_context(Arc::new(Sequences::new(&self.plan.schedule)), over);
        let mut faults = FirstStartFaults::arm(&self.plan.schedule, context).await;
        let stages = self.setup.target.nodes.stages(&self.cluster.nodes());
        for (position, stage) in stages.iter().enumerate() {
            tokio::select! {
                done = self.cluster.run_jobs(position) => done?,
                // This only releases calls that nodes made just as they became ready.
                _ = faults.due(&[]) => {}
            }
            let mut elsewhere = Vec::new();
            for node in stage {
                if !self.cluster.start(*node)? {
                    elsewhere.push(*node);
                }
            }
            loop {
                tokio::select! {
                    biased;
                    due = faults.due(stage) => faults.inject(due).await,
                    ready = self.await_stage(stage) => break ready?,
                }
            }
            // For nodes without processes started by danso, no other component records this.
            for node in elsewhere {
                self.note(NodeNote::Up.note().nodes([node]));
            }
        }
        drop(faults);
        Ok(self.cluster.run_jobs(stages.len()).await?)
    }

    /// Waits until these nodes are ready.
    async fn await_stage(&self, stage: &[NodeId]) -> Result<(), NotStarted> {
        let crashed = self.crashed_nodes();
        if !stage.iter().any(|node| crashed.contains(node)) {
            return Ok(self.cluster.started(stage).await?);
        }
        let timeout = |node| self.setup.target.timeouts.node_ready_timeout(node);
        let ready = join_all(stage.iter().map(|node| self.cluster.ready(*node, timeout(*node))));
        // The others may wait in vain for a node that has exited.
        let exit = async {
            while !self.has_failed_restart() {
                sleep(EXIT_POLL_INTERVAL).await;
            }
        };
        let ready = tokio::select! {
            ready = ready => ready,
            () = exit => return Err(NotStarted::NotRecovered),
        };
        let failed = stage.iter().zip(ready);
        let failed: Vec<_> =
            failed.filter_map(|(node, ready)| Some((*node, ready.err()?.to_string()))).collect();
        let is_explained = failed.iter().any(|(node, _)| crashed.contains(node));
        let has_own_problem = |node| !is_explained || self.has_exited(node);
        if let Some((_, error)) = failed.iter().find(|(node, _)| has_own_problem(*node)) {
            return Err(error.clone().into());
        }
        if self.await_late_nodes(failed).await { Ok(()) } else { Err(NotStarted::NotRecovered) }
    }

    /// The nodes whose first start was crashed.
    pub(super) fn crashed_nodes(&self) -> Vec<NodeId> {
        lock(&self.cluster.first_crashes).values().copied().collect()
    }

    /// Whether one of those has exited since.
    pub(super) fn has_failed_restart(&self) -> bool {
        self.crashed_nodes().into_iter().any(|node| self.has_exited(node))
    }

    fn has_exited(&self, node: NodeId) -> bool {
        self.setup.target.nodes.restart_delay(node).is_none() && self.cluster.has_crashed(node)
    }
}
