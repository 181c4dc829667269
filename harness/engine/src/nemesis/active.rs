//! [`Active`]: a fault in force; [`Inject`]: what brings it into force once its arguments are read.
//!
//! A fault heals at the end of its window or of the run, on Ctrl-C, and when danso panics. It has
//! had an observed effect only if it reached its subject:
//!
//! - A network fault dropped, delayed or changed traffic on its links. Nodes that need not contact
//!   each other, and never do, need no traffic.
//! - A kill, stop, pause or restart found each node running, and ended or stopped its processes.
//!   That also suffices for a power failure, since a node that has synced everything loses nothing.
//! - A fault that loses or damages data found no node that writes only outside its disk.
//! - A fault of files changed a file of each node, and a fault of the disk affected an operation.
//!   `fsync-lie` must have skipped a sync and lost data.
//! - A clock fault shows in the memory of each node, and no process has the clock of the host.
//! - Under `cpu` and `memory`, the kernel throttled each node or refused it memory.
//! - An upgrade changed a version, and the commands of `membership` or `action` succeeded.

use std::sync::Arc;

use danso_record::notes::NodeAtLimit;
use danso_sandbox::task;
use danso_vocab::{NodeId, Value};
use futures_util::TryFutureExt;

use crate::cluster::Cluster;
use crate::target::Fut;

/// A fault in force, which can be healed.
pub struct Active {
    /// The affected nodes.
    pub nodes: Vec<NodeId>,
    /// What was injected, for the history.
    pub detail: Value,
    heal: Fut<'static, Result<Healing, String>>,
}

/// The effect of a fault. For a limit that needs evidence, also the nodes that may have reached it.
pub(crate) type Healing = (Effect, Option<Vec<NodeAtLimit>>);

impl Active {
    /// A fault that `heal` ends. Nothing of it runs before that.
    pub(super) fn new(
        nodes: Vec<NodeId>,
        detail: Value,
        heal: impl Future<Output = Result<Effect, String>> + Send + 'static,
    ) -> Active {
        Active::with_evidence(nodes, detail, heal.map_ok(|effect| (effect, None)))
    }

    /// The same for a fault that may be a limit.
    pub(super) fn with_evidence(
        nodes: Vec<NodeId>,
        detail: Value,
        heal: impl Future<Output = Result<Healing, String>> + Send + 'static,
    ) -> Active {
        Active { nodes, detail, heal: Box::pin(heal) }
    }

    /// Heals the fault and returns its observed effect.
    ///
    /// # Errors
    /// One line: what could not be reverted.
    pub async fn heal(self) -> Result<Effect, String> {
        Ok(self.heal.await?.0)
    }

    /// The same, with the evidence of a limit.
    pub(crate) async fn heal_with_evidence(self) -> Result<Healing, String> {
        self.heal.await
    }
}

/// The effect of a fault, as far as it was observed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    /// Whether it was observed to take effect.
    pub observed: bool,
    /// What was observed, or why nothing was.
    pub words: String,
}

impl Effect {
    /// The effect on `nodes`, where `seen` describes those that were running.
    pub(super) fn on(nodes: &[NodeId], seen: &[String]) -> Effect {
        let observed = seen.len() >= nodes.len();
        let words = match observed {
            true => seen.join(", "),
            false => format!("{} of {} nodes were running", seen.len(), nodes.len()),
        };
        Effect { observed, words }
    }

    /// Appends more evidence to its description.
    pub(super) fn and(mut self, more: Vec<String>) -> Effect {
        for words in more {
            self.words += &format!("; {words}");
        }
        self
    }
}

/// Injects a fault into these nodes.
pub(super) type Inject =
    Box<dyn FnOnce(Arc<Cluster>, Vec<NodeId>) -> Fut<'static, Result<Active, String>> + Send>;

/// The last step of reading arguments: what injects the fault they describe. If it fails, no
/// effect remains.
pub(super) fn inject<F>(
    work: impl FnOnce(Arc<Cluster>, Vec<NodeId>) -> F + Send + 'static,
) -> Result<Inject, String>
where
    F: Future<Output = Result<Active, String>> + Send + 'static,
{
    Ok(Box::new(|cluster, nodes| Box::pin(work(cluster, nodes))))
}

/// A fault of the data of nodes, which has no effect if one of them keeps its data out of reach.
pub(super) fn on_data(fault: Inject) -> Result<Inject, String> {
    inject(async move |cluster: Arc<Cluster>, nodes: Vec<NodeId>| {
        let mut missed = Vec::new();
        for node in nodes.clone() {
            if !cluster.uses_disk(node) {
                let cluster = cluster.clone();
                let found = task::spawn_blocking(move || cluster.data_out_of_reach(node)).await;
                missed.extend(found.map_err(|e| format!("the files of {node}: {e}"))?);
            }
        }
        let Active { nodes, detail, heal } = fault(cluster, nodes).await?;
        Ok(Active::with_evidence(nodes, detail, async move {
            let (mut effect, limited) = heal.await?;
            effect.observed &= missed.is_empty();
            Ok((effect.and(missed), limited))
        }))
    })
}

/// Fails with all these errors in one line, if there are any.
pub(super) fn none_failed(errors: &[String]) -> Result<(), String> {
    if errors.is_empty() { Ok(()) } else { Err(errors.join("; ")) }
}
