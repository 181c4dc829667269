//! What nemeses of disks share: temporary outages of nodes, file operations outside the async
//! runtime, evidence in words.

use std::path::PathBuf;
use std::sync::Arc;

use danso_sandbox::disk::{Loss, RuleStats};
use danso_sandbox::network::shaping::ShapeGuard;
use danso_sandbox::network::{HalfOpen, Policy};
use danso_sandbox::task;
use danso_vocab::NodeId;
use danso_vocab::words::counted;

use super::active::none_failed;
use super::lifecycle::{Termination, all_down, bring_up, take_down};
use super::links::LinkSelector;
use crate::cluster::Cluster;

/// Nodes that are down, cut off or not.
pub(super) struct Outage {
    pub(super) nodes: Vec<NodeId>,
    /// How those that were running ended.
    pub(super) killed: Vec<String>,
    shape: Option<ShapeGuard>,
    /// Why they are not cut off, if they should be.
    pub(super) not_cut_off: Option<String>,
    /// The other ends of the connections that each has lost, or why they will be closed after all.
    pub(super) half_open: Result<Vec<(NodeId, Vec<HalfOpen>)>, String>,
}

impl Outage {
    /// Kills nodes and keeps them down. With `cut`, they are cut off first, so that no other
    /// machine notices their end.
    pub(super) async fn begin(cluster: &Arc<Cluster>, nodes: Vec<NodeId>, cut: bool) -> Outage {
        let (mut shape, mut not_cut_off) = (None, None);
        if cut {
            // Including links among themselves: none of them may notice the end of another.
            let mut links = Vec::new();
            for node in &nodes {
                links.extend(LinkSelector::everything().links(&[*node], &cluster.nodes()));
            }
            links.sort();
            links.dedup();
            match cluster.shaper.shape(links.into_iter().map(|l| (l, Policy::CUT)).collect()) {
                Ok(made) => shape = Some(made),
                Err(error) => not_cut_off = Some(error.to_string()),
            }
        }
        let half_open = if shape.is_some() && cluster.loses_connections() {
            lose_connections(cluster, nodes.clone()).await
        } else {
            Ok(Vec::new())
        };
        // A process can end only after its disk has answered.
        skip_delays(cluster, &nodes, true).await;
        let killed = take_down(cluster, &nodes, Termination::Kill).await;
        skip_delays(cluster, &nodes, false).await;
        let network = cluster.network.clone();
        let half_open = run_blocking(move || {
            let mut lost = half_open.map_err(std::io::Error::other)?;
            for (node, ends) in &mut lost {
                ends.extend(network.discard_sockets(*node)?);
            }
            Ok(lost)
        })
        .await;
        Outage { nodes, killed, shape, not_cut_off, half_open }
    }

    /// Restores their links and starts them.
    pub(super) async fn end(mut self, cluster: &Cluster) -> Result<(), String> {
        let joined = match self.shape.take() {
            Some(shape) => shape.remove().map_err(|e| e.to_string()),
            None => Ok(()),
        };
        for (node, ends) in self.half_open.unwrap_or_default() {
            cluster.half_open.add(node, ends);
        }
        bring_up(cluster, &self.nodes).await.and(joined)
    }

    /// Does blocking work on the data directory of each node, then ends the outage. A node that
    /// still runs is left out.
    ///
    /// # Errors
    /// All that failed, in one line.
    pub(super) async fn each<T: Send + 'static, W>(
        self,
        cluster: &Arc<Cluster>,
        mut work: impl FnMut(NodeId, PathBuf) -> W,
    ) -> Result<Vec<(NodeId, T)>, String>
    where
        W: FnOnce() -> std::io::Result<T> + Send + 'static,
    {
        let (mut done, mut failed) = (Vec::new(), Vec::new());
        for node in &self.nodes {
            let result = match all_down(cluster, &[*node]) {
                Ok(()) => run_blocking(work(*node, cluster.data(*node))).await,
                Err(reason) => Err(reason),
            };
            match result {
                Ok(result) => done.push((*node, result)),
                Err(reason) => failed.push(format!("{node}: {reason}")),
            }
        }
        // Changes from outside become as durable as the rest of the disk.
        for disk in self.nodes.iter().filter_map(|n| cluster.disks.get(*n)) {
            let disk = disk.clone();
            failed.extend(run_blocking(move || disk.settle()).await.err());
        }
        failed.extend(self.end(cluster).await.err());
        none_failed(&failed)?;
        Ok(done)
    }
}

async fn lose_connections(
    cluster: &Arc<Cluster>,
    nodes: Vec<NodeId>,
) -> Result<Vec<(NodeId, Vec<HalfOpen>)>, String> {
    let cluster = cluster.clone();
    run_blocking(move || {
        let processes = cluster.all_processes();
        nodes
            .into_iter()
            .map(|node| Ok((node, cluster.network.lose_connections(node, &processes)?)))
            .collect()
    })
    .await
}

/// Makes disks answer without delay, or ends that.
async fn skip_delays(cluster: &Arc<Cluster>, nodes: &[NodeId], on: bool) {
    let disks = &cluster.disks;
    for disk in nodes.iter().filter_map(|n| disks.get(*n)) {
        let disk = disk.clone();
        if let Err(error) = run_blocking(move || disk.skip_delays(on)).await {
            tracing::warn!(error, "a disk does not answer");
        }
    }
}

/// Runs blocking file operations outside the async runtime.
pub(super) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> Result<T, String> {
    match task::spawn_blocking(work).await {
        Ok(result) => result.map_err(|e| e.to_string()),
        Err(error) => Err(format!("work on files panicked: {error}")),
    }
}

/// What was lost in a power failure, in words.
pub(super) fn describe_loss(loss: &Loss) -> String {
    if loss.files + loss.changes == 0 {
        return "lost nothing".to_owned();
    }
    let (pages, changes) = (counted(loss.lost, "page"), counted(loss.names, "change"));
    let mut words = format!("lost {pages} and {changes} to directories");
    if loss.torn > 0 {
        words += &format!(", tore {}", counted(loss.torn, "page"));
    }
    if loss.kept > 0 {
        words += &format!(", kept {} by chance", loss.kept);
    }
    format!("{words} ({} of {})", counted(loss.bytes, "byte"), counted(loss.files, "file"))
}

/// The effects of a rule, in words; `what` happened to each operation.
pub(super) fn describe_rule_stats(rule_stats: &RuleStats, what: &str) -> String {
    if rule_stats.total() == 0 {
        return "no operation matched".to_owned();
    }
    let hits: Vec<_> = rule_stats.hits.iter().map(|(op, n)| format!("{n} {}", op.word())).collect();
    let mut words = format!("{} {what}", hits.join(", "));
    if !rule_stats.delayed.is_zero() {
        let millis = |d: std::time::Duration| d.as_secs_f64() * 1e3;
        let mean = millis(rule_stats.delayed) / rule_stats.total() as f64;
        words += &format!(" by {mean:.1} ms, {:.1} ms at most", millis(rule_stats.longest));
    }
    if let Some(first) = rule_stats.places.first() {
        let more = rule_stats.places.len() - 1;
        words += &format!(
            " ({first}{})",
            if more > 0 { format!(" and {more} more") } else { String::new() }
        );
    }
    words
}
