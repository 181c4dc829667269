//! Carries out a plan's injections, records their effects, and heals them: at the end of their
//! window, or at once when the load ends.

mod resolve;

use std::sync::Arc;

use danso_vocab::event::note;
use danso_vocab::{Event, Fault, Injection, NodeId, Nodes, Note, Schedule, Start, Value};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use self::resolve::resolve_nodes;
use crate::cluster::Cluster;
use crate::nemesis::{self, Active};
use crate::platform::Platform;
use crate::progress::Monitor;
use crate::recorder::Recorder;
use crate::undo::UndoLog;

/// The context of all injections.
#[derive(Clone)]
pub(crate) struct InjectionContext {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) undo: Arc<UndoLog>,
    pub(crate) monitor: Arc<Monitor>,
    /// The start of the load, time 0 of the schedule.
    pub(crate) start: Instant,
    /// Turns true when the load ends: heal now, start no more injections.
    pub(crate) over: watch::Receiver<bool>,
}

/// Carries out all injections; returns when each is healed, or cannot begin any more.
pub(crate) async fn execute(schedule: Schedule, context: InjectionContext) {
    let mut injections = JoinSet::new();
    for injection in schedule.injections {
        injections.spawn(execute_one(injection, context.clone()));
    }
    while let Some(ended) = injections.join_next().await {
        if let Err(error) = ended {
            tracing::error!(%error, "an injection panicked");
        }
    }
}

/// Waits for the start of an injection, injects it, and heals it at the end of its window.
async fn execute_one(injection: Injection, mut context: InjectionContext) {
    let over = context.over.clone();
    let Some(log_source) = until(over.clone(), begin(&injection, &context)).await else {
        return;
    };
    let end = Instant::now() + injection.lasts;
    let resolving = resolve_nodes(&injection.fault, log_source, &context.cluster, end);
    let injected = match until(over, resolving).await {
        Some(Ok(nodes)) => context.inject(&injection, nodes).await,
        Some(Err(reason)) => Err(reason),
        None => return,
    };
    let active = match injected {
        Ok(active) => active,
        Err(reason) => return context.record_failure(&injection, &reason),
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
    context.heal(&injection, active).await;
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
async fn begin(injection: &Injection, context: &InjectionContext) -> Option<NodeId> {
    match &injection.start {
        Start::At(time) => {
            sleep_until(context.start + time.since_start()).await;
            None
        }
        Start::OnLog { from, text, delay } => {
            sleep_until(context.start + from.since_start()).await;
            let fault = &injection.fault;
            let ignored =
                if fault.nodes == Nodes::Speaker { nemesis::spared(fault) } else { Vec::new() };
            let mut lines = context.cluster.processes.lines();
            loop {
                match lines.recv().await {
                    Ok(line) if line.text.contains(text) && !ignored.contains(&line.node) => {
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

impl InjectionContext {
    /// What injects this fault in place of danso, if anything does.
    fn platform(&self, fault: &Fault) -> Option<Arc<dyn Platform>> {
        let args = fault.args.map().cloned().unwrap_or_default();
        // The user's own commands need nothing of it.
        let needs = |nemesis: &nemesis::Nemesis| !nemesis.needs(&args).is_empty();
        self.cluster.target.platform().filter(|_| nemesis::find(&fault.kind).is_some_and(needs))
    }

    async fn inject(&self, injection: &Injection, nodes: Vec<NodeId>) -> Result<Active, String> {
        let (id, mut fault) = (injection.id, injection.fault.clone());
        // Before the undo log is written: `heal` may have to run without this cluster.
        if let Ok(member) = self.cluster.member(nodes.first().copied().unwrap_or(NodeId(1))) {
            nemesis::fill_commands(&mut fault, |name| {
                self.cluster.target.placeholder(name, member)
            });
        }
        let fault = &fault;
        let Some(nemesis) = nemesis::find(&fault.kind) else {
            return Err(nemesis::unknown_kind(&fault.kind));
        };
        let named: Vec<Value> = nodes.iter().map(|n| n.to_string().into()).collect();
        let intent =
            Value::from_entries([("nodes", Value::List(named)), ("args", fault.args.clone())]);
        if let Err(error) = self.undo.intend(id, &fault.kind, &intent) {
            return Err(format!("the undo log cannot be written: {error}"));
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
                let label = |node: &NodeId| self.cluster.roles.label(*node);
                let names: Vec<_> = active.nodes.iter().map(label).collect();
                let words = format!("{} {}", nemesis::label(fault), names.join(","));
                tracing::info!("{id} {words}");
                self.monitor.fault(id, Some(words));
                Ok(active)
            }
            Err(reason) => {
                self.undone(injection);
                Err(reason)
            }
        }
    }

    async fn heal(&self, injection: &Injection, active: Active) {
        let nodes = active.nodes.clone();
        let begun = Instant::now();
        match active.heal().await {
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
            }
            Err(reason) => self.record_failure(injection, &format!("healing failed: {reason}")),
        }
        self.monitor.fault(injection.id, None);
    }

    fn undone(&self, injection: &Injection) {
        if let Err(error) = self.undo.undone(injection.id) {
            tracing::warn!(%error, "the undo log cannot be written");
        }
    }

    fn record_failure(&self, injection: &Injection, reason: &str) {
        tracing::warn!(fault = %injection.id, kind = %injection.fault.kind, reason);
        let note = Note::new(note::FAULT_FAILED, reason).fault(injection.id);
        self.recorder.record(&Event::Note(note));
    }
}
