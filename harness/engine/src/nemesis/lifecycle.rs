//! What nemeses that end processes share: keeping nodes down, restarting them, and work that
//! continues as long as a fault lasts.
//!
//! The time that a node takes to stop counts towards the length of its fault.

use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::process::{self, Reach};
use danso_sandbox::task;
use danso_vocab::{NodeId, Value};
use futures_util::future::join_all;
use nix::sys::signal::Signal;
use tokio::sync::watch;

use super::active::{Active, Effect, Healing, Inject, inject};
use crate::cluster::{Cluster, Hold};

/// How long a node without a grace period of its own may take to stop.
const GRACE: Duration = Duration::from_secs(5);

/// How a node is ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Termination {
    /// SIGKILL.
    Kill,
    /// The target's stop signal, SIGTERM by default, and SIGKILL after this time, by default the
    /// node's grace period.
    Stop(Option<Duration>),
}

/// Ends nodes and keeps them down until [`bring_up`]. Describes how those that were running ended.
pub(super) async fn take_down(
    cluster: &Cluster,
    nodes: &[NodeId],
    termination: Termination,
) -> Vec<String> {
    for node in nodes {
        cluster.hold(*node, Hold::Down);
    }
    let ended = join_all(nodes.iter().map(|n| end(cluster, *n, termination))).await;
    ended.into_iter().flatten().collect()
}

/// Ends a node; `None` if it neither ran nor was about to be restarted.
pub(super) async fn end(
    cluster: &Cluster,
    node: NodeId,
    termination: Termination,
) -> Option<String> {
    // Waits for a start in progress: a node that does not run yet cannot be ended.
    let starts = cluster.starts(node);
    let _none = starts.read().await;
    let mut killed_after = None;
    let ended = match termination {
        Termination::Kill => cluster.processes.kill(node).await,
        Termination::Stop(grace) => {
            let signal = cluster.target.nodes.stop_policy(node).signal;
            let own = cluster.target.nodes.grace_period(node);
            let grace = grace.or(own).unwrap_or(GRACE);
            killed_after = (signal != Signal::SIGKILL).then_some(grace);
            cluster.processes.stop(node, signal, grace).await
        }
    };
    match ended {
        Ok(Some((pid, status))) => {
            let mut words = format!("{node} (pid {pid}) terminated: {}", process::words(status));
            let grace = killed_after.filter(|_| status.signal() == Some(libc::SIGKILL));
            words.extend(grace.map(|grace| format!(" after its grace period of {grace:?}")));
            Some(words)
        }
        Ok(None) => {
            cluster.awaits_restart(node).then(|| format!("{node} had exited and was kept down"))
        }
        Err(error) => {
            tracing::warn!(%error, %node, "cannot be ended");
            None
        }
    }
}

/// Starts those nodes that no fault keeps down any more.
///
/// # Errors
/// One line: which nodes cannot be started, and why.
pub(super) async fn bring_up(cluster: &Cluster, nodes: &[NodeId]) -> Result<(), String> {
    let mut failed = Vec::new();
    for node in nodes {
        if cluster.release(*node, Hold::Down)
            && let Err(error) = start(cluster, *node, Duration::ZERO).await
        {
            failed.push(error);
        }
    }
    match failed.as_slice() {
        [] => Ok(()),
        _ => Err(format!("cannot be started again: {}", failed.join("; "))),
    }
}

/// Starts a node that does not run, and pauses it at once if a fault pauses it.
///
/// # Errors
/// One line: why it cannot be started.
pub(super) async fn start(cluster: &Cluster, node: NodeId, delay: Duration) -> Result<(), String> {
    cluster.start_unless(node, delay, 0).await.map(drop)
}

/// Checks that `nodes`, which were taken down, do not run, so that their disks may be modified:
/// ending one of them may have failed.
///
/// # Errors
/// One line: which nodes still run.
pub(super) fn all_down(cluster: &Cluster, nodes: &[NodeId]) -> Result<(), String> {
    let up = nodes.iter().filter(|n| cluster.processes.pid(**n).is_some());
    let up: Vec<_> = up.map(NodeId::to_string).collect();
    if up.is_empty() { Ok(()) } else { Err(format!("{} cannot be terminated", up.join(", "))) }
}

/// Starts those of `nodes` that ended under a fault that may end nodes. Returns which.
///
/// # Errors
/// One line: which nodes cannot be started, and why.
pub(super) async fn restart_crashed(
    cluster: &Cluster,
    nodes: &[NodeId],
) -> Result<Vec<String>, String> {
    let mut revived = Vec::new();
    for node in nodes {
        cluster.outlived_fault(*node);
        let ended = cluster.processes.pid(*node).is_none();
        if ended && cluster.start_unless(*node, Duration::ZERO, 0).await? {
            revived.push(format!("{node} had terminated and was restarted"));
        }
    }
    Ok(revived)
}

/// Ends a limit whose resource is available again: starts the nodes whose exit it excuses.
///
/// # Errors
/// One line: which nodes cannot be started, and why.
pub(super) async fn end_limit(
    cluster: &Cluster,
    effect: Effect,
    reaches: &[(NodeId, Reach)],
) -> Result<Healing, String> {
    let limited: Vec<_> = reaches
        .iter()
        .filter(|(_, reach)| *reach != Reach::NotReached)
        .map(|(node, reach)| cluster.node_at_limit(*node, *reach == Reach::Reached))
        .collect();
    let mut excused = cluster.nodes();
    excused.retain(|node| {
        cluster.start_count(*node) > 0 && limited.iter().any(|it| it.allows_exit(*node))
    });
    Ok((effect.and(restart_crashed(cluster, &excused).await?), Some(limited)))
}

/// Whether a node reached a limit whose refusals are counted.
pub(super) fn reach_from_count(refusals: u64) -> Reach {
    if refusals > 0 { Reach::Reached } else { Reach::NotReached }
}

/// Those of `nodes` that a fault was to affect: all but those that another fault keeps down. The
/// caller holds each of them down `own` times.
pub(super) fn not_kept_down(cluster: &Cluster, nodes: &[NodeId], own: u32) -> Vec<NodeId> {
    let free = nodes.iter().copied().filter(|n| cluster.holds(*n, Hold::Down) <= own);
    let free: Vec<_> = free.collect();
    if free.is_empty() { nodes.to_vec() } else { free }
}

/// Becomes true when a fault is to be healed.
#[derive(Clone, Debug)]
pub(super) struct HealSignal(watch::Receiver<bool>);

impl HealSignal {
    /// Whether the fault is to be healed.
    pub(super) fn is_over(&self) -> bool {
        *self.0.borrow() || self.0.has_changed().is_err()
    }

    /// Waits for `long`, or until the fault is to be healed. Returns whether it is.
    pub(super) async fn wait(&mut self, long: Duration) -> bool {
        let over = self.0.wait_for(|over| *over);
        tokio::time::timeout(long, over).await.is_ok()
    }

    /// Waits until the fault is to be healed.
    pub(super) async fn wait_for_heal(&mut self) {
        // An error means that the sender is gone, which ends the fault as well.
        let _ = self.0.wait_for(|over| *over).await;
    }
}

/// A fault that is a task: `work` also reverts its effects, soon after the fault is to be healed.
pub(super) fn working<F>(
    nodes: Vec<NodeId>,
    detail: Value,
    work: impl FnOnce(HealSignal) -> F,
) -> Active
where
    F: Future<Output = Result<Effect, String>> + Send + 'static,
{
    let (over, receiver) = watch::channel(false);
    let task = task::spawn(work(HealSignal(receiver)));
    Active::new(nodes, detail, async move {
        over.send_replace(true);
        task.await.unwrap_or_else(|e| Err(format!("its task failed: {e}")))
    })
}

/// Injects such a fault.
pub(super) fn task<F>(
    work: impl FnOnce(Arc<Cluster>, Vec<NodeId>, HealSignal) -> F + Send + 'static,
) -> Result<Inject, String>
where
    F: Future<Output = Result<Effect, String>> + Send + 'static,
{
    inject(async move |cluster, nodes: Vec<NodeId>| {
        Ok(working(nodes.clone(), Value::from_entries([]), |over| work(cluster, nodes, over)))
    })
}
