//! Finds out whether a node reaches a limit of its descriptors or of its file sizes.
//!
//! A [`LimitWatch`] sees each refusal. It cannot begin before a process does, and ptrace may be
//! forbidden. Then a node has reached the limit if a sample shows it there, or if SIGXFSZ ends it.
//! Otherwise the answer is [`Reach::Unobserved`].

use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::process::{LimitWatch, LimitedResource, NewProcesses, Reach, open_files};
use danso_sandbox::task;
use danso_sandbox::written::open_for_writing;
use danso_vocab::NodeId;
use danso_vocab::plan::IdleTime;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::outage::run_blocking;
use crate::cluster::Cluster;

/// The time between two samples.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(20);

/// A limit of one node.
#[derive(Clone)]
pub(super) struct NodeLimit {
    pub(super) cluster: Arc<Cluster>,
    pub(super) node: NodeId,
    pub(super) resource: LimitedResource,
    pub(super) max: u64,
}

/// Watches a node until it is finished or dropped.
pub(super) struct Watcher {
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<Reach, String>>,
}

impl Watcher {
    /// Returns once the limit may be lowered.
    pub(super) async fn start(limit: NodeLimit) -> Result<Watcher, String> {
        let (stop, stopped) = oneshot::channel();
        let start = limit.cluster.start_count(limit.node);
        // More evidence is not needed, and tracing every call slows a node down.
        let task = if limit.resource == LimitedResource::Files && limit.is_at_limit().await? {
            task::spawn(async { Ok(Reach::Reached) })
        } else {
            let watch = limit.trace().await?;
            task::spawn(limit.watch(watch, start, stopped))
        };
        Ok(Watcher { stop, task })
    }

    pub(super) async fn finish(self) -> Result<Reach, String> {
        drop(self.stop);
        self.task.await.map_err(|error| format!("watching a limit failed: {error}"))?
    }
}

impl NodeLimit {
    /// `start` is the number of the start of the node that `watch` belongs to.
    async fn watch(
        self,
        mut watch: Option<LimitWatch>,
        mut start: u32,
        mut stopped: oneshot::Receiver<()>,
    ) -> Result<Reach, String> {
        let mut reach = if watch.is_some() { Reach::NotReached } else { Reach::Unobserved };
        let mut is_over = false;
        while reach != Reach::Reached && !is_over {
            is_over = timeout(SAMPLE_INTERVAL, &mut stopped).await.is_ok();
            if self.cluster.start_count(self.node) != start {
                start = self.cluster.start_count(self.node);
                reach = reach.max(Reach::Unobserved).max(finish(watch.take()).await?);
                // The supervisor may still have to trace the programs of its start.
                if !self.has_clock() {
                    watch = self.trace().await?;
                }
            }
            reach = watch.as_ref().map_or(reach, |watch| reach.max(watch.reach()));
            // io_uring refuses descriptors without a system call.
            let may_miss = reach == Reach::Unobserved || self.resource == LimitedResource::Files;
            if may_miss && (self.is_at_limit().await? || self.was_terminated().await) {
                reach = Reach::Reached;
            }
        }
        Ok(reach.max(finish(watch).await?))
    }

    fn has_clock(&self) -> bool {
        self.cluster.clocks.for_node(self.node).is_ok()
    }

    /// `None` if the node must not be traced.
    async fn trace(&self) -> Result<Option<LimitWatch>, String> {
        // Only its supervisor may trace a node whose waits must end early.
        if self.cluster.idle_time() == IdleTime::Skipped {
            return Ok(None);
        }
        let new_processes =
            if self.has_clock() { NewProcesses::Release } else { NewProcesses::Follow };
        let (cluster, node, resource) = (Arc::downgrade(&self.cluster), self.node, self.resource);
        let processes =
            move || cluster.upgrade().map(|it| it.processes.processes(node)).unwrap_or_default();
        let is_delayed = self.cluster.processes.is_delayed(node);
        run_blocking(move || {
            Ok((!is_delayed).then(|| LimitWatch::start(processes, resource, new_processes)))
        })
        .await
    }

    /// Whether a process can open no more files, or has a file open that cannot grow.
    async fn is_at_limit(&self) -> Result<bool, String> {
        let NodeLimit { cluster, node, resource, max } = self.clone();
        let is_at_limit = move |pid| match resource {
            LimitedResource::Files => open_files(pid) >= Some(max),
            LimitedResource::FileSize => {
                // Without these files, the watch of the limit decides alone.
                let files = open_for_writing(pid).unwrap_or_default();
                files.iter().any(|(_, file)| file.is_file() && file.len() >= max)
            }
        };
        run_blocking(move || Ok(cluster.processes.processes(node).into_iter().any(is_at_limit)))
            .await
    }

    /// Whether the signal of this limit has ended the node.
    async fn was_terminated(&self) -> bool {
        self.resource == LimitedResource::FileSize
            && matches!(
                self.cluster.processes.ended(self.node, Duration::ZERO).await,
                Ok(Some(status)) if status.signal() == Some(libc::SIGXFSZ)
            )
    }
}

async fn finish(watch: Option<LimitWatch>) -> Result<Reach, String> {
    run_blocking(move || Ok(watch.map_or(Reach::NotReached, LimitWatch::finish))).await
}
