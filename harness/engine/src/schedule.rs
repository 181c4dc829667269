//! Carries out a plan's injections, records their effects, and heals them: at the end of their
//! window, or at once when the load ends.

use std::sync::Arc;
use std::time::Duration;

use danso_vocab::event::note;
use danso_vocab::{Event, Fault, FaultId, Injection, NodeId, Nodes, Note, Schedule, Start, Value};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::cluster::Cluster;
use crate::nemesis::{self, Active, Effect};
use crate::platform::Platform;
use crate::progress::Monitor;
use crate::recorder::Recorder;
use crate::task;
use crate::undo::UndoLog;

/// How often the leader is queried while none is found.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// The context of all injections.
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) undo: Arc<UndoLog>,
    pub(crate) monitor: Arc<Monitor>,
    /// The start of the load, time 0 of the schedule.
    pub(crate) start: Instant,
    /// Turns true when the load ends: heal now, start no more injections.
    pub(crate) over: watch::Receiver<bool>,
}

/// Decides which faults to inject next. Usually a plan's schedule, in which everything is decided
/// before the run; another source may react to observations, and must itself ensure that it is
/// reproducible.
pub trait Source: Send {
    /// The injections to carry out now, each at its own start, after these observations. Called
    /// first without observations, then after each one, until the load ends.
    fn next(&mut self, seen: &[Seen]) -> Vec<Injection>;
}

/// The observations that a [`Source`] may use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// A fault was active and is healed.
    Healed(FaultId, Effect),
    /// A fault could not be injected, or not be healed.
    Failed(FaultId, String),
    /// A node printed this line.
    Line(NodeId, String),
}

/// A schedule is a source that ignores all observations.
impl Source for Schedule {
    fn next(&mut self, _: &[Seen]) -> Vec<Injection> {
        std::mem::take(&mut self.injections)
    }
}

/// Carries out the source's injections; returns when the load is over and everything is healed.
pub(crate) async fn carry_out(mut source: Box<dyn Source>, context: &Context) {
    let (notify, mut notifications) = mpsc::unbounded_channel();
    let mut lines = context.cluster.processes.lines();
    let mut over = context.over.clone();
    let mut injections = JoinSet::new();
    let mut fresh = source.next(&[]);
    loop {
        for injection in fresh.drain(..) {
            let (context, notify) = (context.clone(), notify.clone());
            injections.spawn(task::boxed(async move {
                if let Some(seen) = carry_out_one(injection, context).await {
                    // The result is not read any more once the load is over.
                    let _ = notify.send(seen);
                }
            }));
        }
        tokio::select! {
            biased;
            _ = over.wait_for(|over| *over) => break,
            Some(seen) = notifications.recv() => fresh = source.next(&[seen]),
            line = lines.recv() => {
                // The sender exists as long as the cluster; lines lost in a flood of output are
                // ignored.
                if let Ok(line) = line {
                    fresh = source.next(&[Seen::Line(line.node, line.text)]);
                }
            }
            Some(ended) = injections.join_next() => complain(ended),
        }
    }
    while let Some(ended) = injections.join_next().await {
        complain(ended);
    }
}

fn complain(ended: Result<(), tokio::task::JoinError>) {
    if let Err(error) = ended {
        tracing::error!(%error, "an injection panicked");
    }
}

/// Returns the result, if the injection ever began.
async fn carry_out_one(injection: Injection, mut context: Context) -> Option<Seen> {
    let over = context.over.clone();
    let speaker = until(over.clone(), begin(&injection.start, &context)).await?;
    let begun = Instant::now();
    let end = begun + injection.lasts;
    let settling = settle(&injection.fault, speaker, &context.cluster, end);
    let nodes = match until(over, settling).await? {
        Ok(nodes) => nodes,
        Err(reason) => return Some(context.failed(&injection, reason)),
    };
    let active = match context.inject(&injection, nodes).await {
        Ok(active) => active,
        Err(failed) => return Some(failed),
    };
    let end = match context.platform(&injection.fault) {
        // It may need seconds to inject a fault, which then lasts as long as planned.
        Some(_) => Instant::now() + injection.lasts,
        None => end,
    };
    tokio::select! {
        () = sleep_until(end) => {}
        _ = context.over.wait_for(|over| *over) => {}
    }
    Some(context.heal(&injection, active).await)
}

/// The result of `work`, unless the load ends first.
async fn until<T>(mut over: watch::Receiver<bool>, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        _ = over.wait_for(|over| *over) => None,
        done = work => Some(done),
    }
}

/// Waits for the start; returns the node whose log line triggered it, if it waits for one.
async fn begin(start: &Start, context: &Context) -> Option<NodeId> {
    match start {
        Start::At(time) => {
            sleep_until(context.start + time.since_start()).await;
            None
        }
        Start::OnLog { from, text, delay } => {
            sleep_until(context.start + from.since_start()).await;
            let mut lines = context.cluster.processes.lines();
            loop {
                match lines.recv().await {
                    Ok(line) if line.text.contains(text) => {
                        if !delay.is_zero() {
                            sleep(*delay).await;
                        }
                        return Some(line.node);
                    }
                    Ok(_) | Err(tokio::sync::broadcast::error::RecvError::Lagged(_)) => {}
                    // No process will print anything any more: wait for the load to end.
                    Err(_) => std::future::pending().await,
                }
            }
        }
    }
}

/// Resolves the nodes that a fault affects, at the time it begins.
async fn settle(
    fault: &Fault,
    speaker: Option<NodeId>,
    cluster: &Cluster,
    end: Instant,
) -> Result<Vec<NodeId>, String> {
    let nodes = &fault.nodes;
    match nodes {
        // A stored plan may name nodes that are not members.
        Nodes::These(nodes) => {
            nodes.iter().try_for_each(|n| cluster.member(*n).map(drop))?;
            Ok(nodes.clone())
        }
        Nodes::Speaker => speaker.map(|s| vec![s]).ok_or_else(|| {
            "nodes = \"log-source\" needs a fault that begins on a log line: add on = \"…\""
                .to_owned()
        }),
        Nodes::Primaries | Nodes::Follower | Nodes::Followers | Nodes::Winner => {
            let instead = nemesis::without_leader(fault);
            // Most of the window is left for the fault itself.
            let patience = Instant::now() + end.saturating_duration_since(Instant::now()) / 4;
            loop {
                let primaries = match instead {
                    // A node that is paused or cut off may take long to answer.
                    Some(_) => timeout_at(patience, cluster.primaries()).await.unwrap_or_default(),
                    None => cluster.primaries().await,
                };
                if *nodes == Nodes::Winner
                    && let Some(winner) = cluster.winner()
                {
                    return Ok(vec![winner]);
                }
                if let Some(first) = primaries.first() {
                    let mut all = cluster.nodes();
                    return Ok(match nodes {
                        Nodes::Follower => vec![all[(first.index() + 1) % all.len()]],
                        Nodes::Followers => {
                            all.retain(|n| !primaries.contains(n));
                            all
                        }
                        _ => primaries,
                    });
                }
                if let Some(node) = instead
                    && (cluster.winner().is_none() || Instant::now() >= patience)
                {
                    let last = cluster.winner().filter(|_| *nodes == Nodes::Primaries);
                    return cluster.member(last.unwrap_or(node)).map(|member| vec![member.id]);
                }
                if Instant::now() >= end {
                    return Err("no leader was found during the fault window".to_owned());
                }
                sleep(ASK_EVERY).await;
            }
        }
    }
}

impl Context {
    /// What injects this fault in place of danso, if anything does.
    fn platform(&self, fault: &Fault) -> Option<Arc<dyn Platform>> {
        let args = fault.args.map().cloned().unwrap_or_default();
        // The user's own commands need nothing of it.
        let needs = |nemesis: &nemesis::Nemesis| !nemesis.needs(&args).is_empty();
        self.cluster.target.platform().filter(|_| nemesis::find(&fault.kind).is_some_and(needs))
    }

    async fn inject(&self, injection: &Injection, nodes: Vec<NodeId>) -> Result<Active, Seen> {
        let (id, mut fault) = (injection.id, injection.fault.clone());
        // Before the undo log is written: `heal` may have to run without this cluster.
        if let Ok(member) = self.cluster.member(nodes.first().copied().unwrap_or(NodeId(1))) {
            nemesis::fill_commands(&mut fault, |name| {
                self.cluster.target.placeholder(name, member)
            });
        }
        let fault = &fault;
        let Some(nemesis) = nemesis::find(&fault.kind) else {
            return Err(self.failed(injection, nemesis::unknown_kind(&fault.kind)));
        };
        let named: Vec<Value> = nodes.iter().map(|n| n.to_string().into()).collect();
        let intent =
            Value::from_entries([("nodes", Value::List(named)), ("args", fault.args.clone())]);
        if let Err(error) = self.undo.intend(id, &fault.kind, &intent) {
            let reason = format!("the undo log cannot be written: {error}");
            return Err(self.failed(injection, reason));
        }
        let begun = Instant::now();
        let injected = match self.platform(fault) {
            Some(platform) => {
                let members = self.cluster.nodes();
                nemesis.inject_by(&*platform, fault, nodes, &members, injection.lasts).await
            }
            None => nemesis.inject(&self.cluster, fault, nodes).await,
        };
        match injected {
            Ok(active) => {
                let mut detail = fault.args.map().cloned().unwrap_or_default();
                detail.extend(active.detail.map().cloned().unwrap_or_default());
                if nemesis.may_crash_nodes() {
                    // The fault may have terminated a node before the injection was complete.
                    let took = i64::try_from(begun.elapsed().as_nanos()).unwrap_or(i64::MAX);
                    detail.insert(note::TOOK.to_owned(), took.into());
                }
                let note = Note::new(fault.kind.clone(), Value::Map(detail));
                let note = note.nodes(active.nodes.clone()).fault(id);
                self.recorder.record(&Event::Note(note));
                let names: Vec<_> = active.nodes.iter().map(NodeId::to_string).collect();
                let words = format!("{} {}", fault.label(), names.join(","));
                tracing::info!("{id} {words}");
                self.monitor.fault(id, Some(words));
                Ok(active)
            }
            Err(reason) => {
                self.undone(injection);
                Err(self.failed(injection, reason))
            }
        }
    }

    async fn heal(&self, injection: &Injection, active: Active) -> Seen {
        let nodes = active.nodes.clone();
        let begun = Instant::now();
        let seen = match active.heal().await {
            Ok(effect) => {
                tracing::info!("{} healed: {}", injection.id, effect.words);
                let words = effect.words.as_str().into();
                let took = i64::try_from(begun.elapsed().as_nanos()).unwrap_or(i64::MAX);
                let mut value = Value::from_entries([
                    ("bit", effect.observed.into()),
                    ("effect", words),
                    (note::TOOK, took.into()),
                ]);
                if let (true, Value::Map(value)) = (injection.fault.is_unchecked(), &mut value) {
                    value.insert("checked".to_owned(), false.into());
                }
                let note = Note::new(note::HEAL, value).nodes(nodes).fault(injection.id);
                self.recorder.record(&Event::Note(note));
                self.undone(injection);
                Seen::Healed(injection.id, effect)
            }
            Err(reason) => self.failed(injection, format!("healing failed: {reason}")),
        };
        self.monitor.fault(injection.id, None);
        seen
    }

    fn undone(&self, injection: &Injection) {
        if let Err(error) = self.undo.undone(injection.id) {
            tracing::warn!(%error, "the undo log cannot be written");
        }
    }

    fn failed(&self, injection: &Injection, reason: String) -> Seen {
        tracing::warn!(fault = %injection.id, kind = %injection.fault.kind, reason);
        let note = Note::new(note::FAULT_FAILED, reason.as_str()).fault(injection.id);
        self.recorder.record(&Event::Note(note));
        Seen::Failed(injection.id, reason)
    }
}
