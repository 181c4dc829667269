//! What a run observes and records on its own, in addition to operations and faults: starts and
//! ends of nodes, leaders, clocks, connections.

use std::sync::Arc;
use std::time::Duration;

use danso_record::notes::{Exit, NodeNote, RunNote};
use danso_sandbox::process::{Death, Listener, LogLine, NodeEvent, NodeEventKind};
use danso_sandbox::task;
use danso_vocab::{Event, NodeId};
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep};

use crate::cluster::Cluster;
use crate::poll::Poll;
use crate::record::progress::Monitor;
use crate::record::recorder::Recorder;
use crate::target::platform::{NodeChange, NodeObserver};

/// How often the leader is queried.
const LEADER_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest pause between two looks at sockets, and how much longer than a look it is at least.
const SOCKET_POLL_INTERVAL: Duration = Duration::from_millis(250);
const SOCKET_POLL_FACTOR: u32 = 50;
/// How often clocks are read.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Records the events of the nodes' processes, and restarts nodes on the current runtime.
pub(crate) fn nodes(
    cluster: &Arc<Cluster>,
    recorder: Arc<Recorder>,
    monitor: Arc<Monitor>,
) -> Listener {
    let elsewhere = cluster.network.remote().is_some();
    // The cluster owns its listener.
    let (cluster, runtime) = (Arc::downgrade(cluster), Handle::current());
    Box::new(move |NodeEvent { node, what }| {
        let Some(cluster) = cluster.upgrade() else { return };
        let mut has_crashed = false;
        let note = match what {
            NodeEventKind::Up => {
                monitor.remove_crash(node);
                cluster.has_started(node);
                cluster.watch_start(node, &runtime);
                if let Some(version) = cluster.changed_version(node) {
                    recorder.record(&Event::Note(NodeNote::Version(version).note().nodes([node])));
                }
                NodeNote::Up.note()
            }
            NodeEventKind::Down(how) => {
                cluster.has_ended(node);
                NodeNote::Down(&how).note()
            }
            NodeEventKind::Paused => NodeNote::Paused.note(),
            NodeEventKind::Resumed => {
                cluster.has_resumed(node);
                NodeNote::Resumed.note()
            }
            NodeEventKind::Died { status, stderr } => {
                let is_lost = elsewhere && status.code() == Some(danso_sandbox::remote::LOST);
                let status = status.to_string();
                tracing::warn!(%node, status, "a node terminated without a fault");
                let lacks_dependency = !is_lost && cluster.missing_dependency(node).is_some();
                if !lacks_dependency {
                    cluster.has_ended(node);
                }
                let end = if is_lost {
                    NodeNote::Lost
                } else if lacks_dependency {
                    cluster.repeat_start(node, &runtime);
                    NodeNote::StartedTooEarly
                } else if cluster.restart_later(node, &status, &stderr, &runtime) {
                    NodeNote::Exited
                } else {
                    has_crashed = true;
                    NodeNote::Crashed
                };
                let mut stdout =
                    cluster.member(node).map(|it| it.printed.last_lines()).unwrap_or_default();
                stdout.retain(|line| line.starts_with("stdout"));
                end(Exit { status: &status, stdout: &stdout.join("\n"), stderr: &stderr }).note()
            }
        };
        recorder.record(&Event::Note(note.nodes([node])));
        // This may end the run, so the history must have the crash already.
        if has_crashed {
            monitor.add_crash(node, cluster.describe_exit(node));
        }
    })
}

/// Records what a platform observes of the nodes, as if their processes were danso's own.
pub(crate) struct PlatformNodes(pub(crate) Arc<Cluster>);

impl NodeObserver for PlatformNodes {
    fn changed(&self, node: NodeId, change: NodeChange) {
        let what = match change {
            NodeChange::Up => NodeEventKind::Up,
            NodeChange::Down(how) => NodeEventKind::Down(how),
            NodeChange::Died { status, output } => {
                NodeEventKind::Died { status: Death::Other(status), stderr: output }
            }
            NodeChange::Paused => NodeEventKind::Paused,
            NodeChange::Resumed => NodeEventKind::Resumed,
        };
        self.0.processes.report(node, what);
    }

    fn printed(&self, node: NodeId, line: &str) {
        self.0.processes.forward_line(LogLine { node, text: line.to_owned() });
    }
}

/// Samples the leaders and, if this run has any, the clocks periodically, until dropped.
pub(crate) fn samples(cluster: &Arc<Cluster>, recorder: &Arc<Recorder>) -> JoinSet<()> {
    let mut samples = JoinSet::new();
    samples.spawn(task::boxed(leaders(cluster.clone(), recorder.clone())));
    if cluster.has_clock_faults() {
        samples.spawn(task::boxed(clocks(cluster.clone(), recorder.clone())));
    }
    samples
}

/// Watches connections that are half-open or bypass the proxies, until dropped.
pub(crate) fn connections(cluster: Arc<Cluster>) -> JoinSet<()> {
    let mut samples = JoinSet::new();
    samples.spawn(task::boxed(async move {
        let poll = Poll::every(SOCKET_POLL_INTERVAL);
        loop {
            let began = Instant::now();
            if cluster.has_sockets_to_watch() {
                sample_sockets(cluster.clone()).await;
                tokio::join!(poll.pause(), sleep(began.elapsed() * SOCKET_POLL_FACTOR));
            } else if cluster.skips_after_healing() {
                poll.lazy_pause().await;
            } else {
                poll.pause().await;
            }
        }
    }));
    samples
}

/// Takes a last look at those connections, and records them.
pub(crate) async fn record_connections(cluster: &Arc<Cluster>, recorder: &Recorder) {
    sample_sockets(cluster.clone()).await;
    for note in cluster
        .half_open
        .notes(&cluster.roles, recorder.base())
        .into_iter()
        .chain(cluster.bypass_note())
    {
        recorder.record(&Event::Note(note));
    }
}

async fn sample_sockets(cluster: Arc<Cluster>) {
    let sampled = task::spawn_blocking(move || {
        cluster.sample_bypasses();
        cluster.half_open.sample(&*cluster.network)
    });
    if let Err(error) = sampled.await.unwrap_or_else(|error| Err(error.into())) {
        tracing::warn!(%error, "half-open connections cannot be watched");
    }
}

/// Records the leaders whenever they change.
async fn leaders(cluster: Arc<Cluster>, recorder: Arc<Recorder>) {
    let mut last = Vec::new();
    let mut ticks = every(LEADER_POLL_INTERVAL);
    let mut after_healing = None;
    loop {
        if cluster.skips_after_healing() {
            let poll = after_healing.get_or_insert_with(|| Poll::every(LEADER_POLL_INTERVAL));
            poll.lazy_pause().await;
        } else {
            ticks.tick().await;
        }
        // A missing answer does not mean that there is no leader.
        let Some(leads) = cluster.leaders().await else { continue };
        if leads != last {
            recorder.record(&Event::Note(RunNote::Leaders.note().nodes(leads.clone())));
            last = leads;
        }
    }
}

/// Records the offset of each node's clock, as read from inside the node.
async fn clocks(cluster: Arc<Cluster>, recorder: Arc<Recorder>) {
    let mut ticks = every(CLOCK_POLL_INTERVAL);
    loop {
        ticks.tick().await;
        let cluster = cluster.clone();
        // This reads the state of every process of the machine.
        let read = task::spawn_blocking(move || offsets(&cluster)).await;
        for (node, ahead) in read.unwrap_or_default() {
            recorder.record(&Event::Note(RunNote::ClockOffset(ahead).note().nodes([node])));
        }
    }
}

/// How far the clock of each node that runs is ahead, ns.
fn offsets(cluster: &Cluster) -> Vec<(NodeId, i64)> {
    let offset = |node: NodeId| {
        let pids = cluster.processes.processes(node);
        // A node that is just starting may not have its clock yet.
        let seen = cluster.clocks.read(node, &pids).ok()?;
        Some((node, seen.readings.first()?.wall_ns))
    };
    cluster.nodes().into_iter().filter_map(offset).collect()
}

fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}
