//! `pause`: stops nodes (SIGSTOP) and resumes them later; they do not notice the lost time.

use std::sync::Arc;

use danso_record::fault_kind;
use danso_vocab::{NodeId, Value};

use super::active::{Active, Effect, inject, none_failed};
use super::lifecycle::not_kept_down;
use super::{Nemesis, select::NODES};
use crate::cluster::{Cluster, Hold};

/// See the [module](self).
pub(super) static PAUSE: Nemesis = Nemesis::new(
    fault_kind::PAUSE,
    "pauses all processes of nodes (SIGSTOP) and resumes them",
    &[NODES],
    |_| inject(pause),
);

async fn pause(cluster: Arc<Cluster>, nodes: Vec<NodeId>) -> Result<Active, String> {
    let mut paused = Vec::new();
    for node in &nodes {
        cluster.hold(*node, Hold::Paused);
        // Waits for a start in progress: a node that does not run yet cannot be paused.
        let starts = cluster.starts(*node);
        let _none = starts.read().await;
        match cluster.processes.pause(*node).await {
            Ok(Some(pids)) => {
                let pids: Vec<_> = pids.iter().map(ToString::to_string).collect();
                paused.push(format!("{node} (pid {}) paused", pids.join(", ")));
            }
            Ok(None) if cluster.awaits_restart(*node) && !cluster.is_held(*node, Hold::Down) => {
                paused.push(format!("{node} had exited and is paused when it restarts"));
            }
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, %node, "cannot be paused"),
        }
    }
    let hit = not_kept_down(&cluster, &nodes, 0);
    let detail = Value::from_entries([("stopped", paused.clone().into())]);
    Ok(Active::new(nodes.clone(), detail, async move {
        let mut failed = Vec::new();
        for node in &nodes {
            // A start in progress may still be pausing the node.
            let starts = cluster.starts(*node);
            let _none = starts.read().await;
            if cluster.release(*node, Hold::Paused)
                && let Err(error) = cluster.processes.resume(*node).await
            {
                failed.push(format!("{node} cannot be resumed: {error}"));
            }
        }
        none_failed(&failed)?;
        // A node that another fault killed in the meantime was paused nevertheless.
        Ok(Effect::on(&hit, &paused))
    }))
}
