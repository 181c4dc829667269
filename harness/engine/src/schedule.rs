//! Carries out a plan's injections, records their effects, and heals them: at the end of their
//! window, or at once when the load ends.
//!
//! | module | what it does |
//! | --- | --- |
//! | `point` | waits for the call at which an injection begins, and holds it until the fault is in force |
//! | `sequence` | orders the injections that follow others, by their events |
//! | `first_start` | injects faults into the process that serves in the first start of a node |
//! | `timetable` | postpones generated faults while nodes start, and restarts while operations fail |
//!
//! Each injection writes its undo record, acts, and is recorded. At the end of its window it heals,
//! and records its observed effect.

mod first_start;
mod point;
mod prepare;
mod readiness;
mod resolve;
mod sequence;
mod timetable;

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use danso_record::excuse;
use danso_record::fault::resets_clients;
use danso_record::fault_kind;
use danso_record::notes::{Healed, Injected, LimitUse, NodeAtLimit, Recorded, RunNote};
use danso_sandbox::points::Hit;
use danso_sandbox::task::lock;
use danso_vocab::event::note;
use danso_vocab::{Event, Fault, FaultId, Injection, NodeId, Nodes, Schedule, Start, Time, Value};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

pub(crate) use self::first_start::FirstStartFaults;
use self::resolve::{Source, resolve_nodes};
pub(crate) use self::sequence::Sequences;
pub(crate) use self::timetable::Timetable;
use crate::cluster::Cluster;
use crate::nemesis::{self, Active, When};
use crate::record::progress::Monitor;
use crate::record::recorder::Recorder;
use crate::record::undo::UndoLog;
use crate::recovery::RecoveryWatch;
use crate::target::platform::Platform;

/// The fault that ended last, and when.
pub(crate) type LastFault = Arc<Mutex<Option<(FaultId, Time)>>>;

/// The context of all injections.
#[derive(Clone)]
pub(crate) struct InjectionContext {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) undo: Arc<UndoLog>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) sequences: Arc<Sequences>,
    pub(crate) timetable: Arc<Timetable>,
    pub(crate) last_fault: LastFault,
    pub(crate) recovery_watch: Arc<RecoveryWatch>,
    /// The start of the load, time 0 of the schedule.
    pub(crate) start: Instant,
    /// Turns true when the load ends: heal now, start no more injections.
    pub(crate) over: watch::Receiver<bool>,
}

/// Carries out all injections; returns when the load is over, and each is healed or cannot begin any more.
pub(crate) async fn execute(schedule: Schedule, context: InjectionContext) {
    let mut injections = JoinSet::new();
    for (index, injection) in schedule.injections.into_iter().enumerate() {
        injections.spawn(execute_one(index, injection, context.clone()));
    }
    context.timetable.run(&context).await;
    until(context.over.clone(), std::future::pending::<()>()).await;
    while let Some(ended) = injections.join_next().await {
        if let Err(error) = ended {
            tracing::error!(%error, "an injection panicked");
        }
    }
}

/// Carries out the injection with this index, and then waits for its follow-ups.
async fn execute_one(index: usize, injection: Injection, context: InjectionContext) {
    let (sequences, cluster) = (&context.sequences, &context.cluster);
    let step = sequences.step(index);
    let mut running = None;
    if let Err(reason) = carry_out(index, &injection, &context, &mut running).await {
        context.record_failure(&injection, &reason);
    }
    let finishing = async {
        sequences.await_ready(step, cluster).await;
        sequences.finish(step, cluster).await;
    };
    until(context.over.clone(), finishing).await;
}

/// Waits for the start of an injection, injects it, and heals it at the end of its window. If it
/// has follow-ups, it sets `running`.
///
/// # Errors
/// Why it cannot be injected.
async fn carry_out<'a>(
    index: usize,
    injection: &Injection,
    context: &'a InjectionContext,
    running: &mut Option<sequence::Running<'a>>,
) -> Result<(), String> {
    let (sequences, cluster, fault) = (&*context.sequences, &*context.cluster, &injection.fault);
    let (step, over) = (sequences.step(index), || context.over.clone());
    if nemesis::is_at_first_start(fault) {
        // It is over; its follow-ups begin now.
        if let Some(&node) = lock(&cluster.first_crashes).get(&injection.id) {
            *running = step.has_follow_ups().then(|| sequences.keep_running());
            step.injected.get_or_init(|| (Some(Arc::new(Source::new(node))), vec![node]));
            step.reach(When::Healed);
        }
        return Ok(());
    }
    step.error.clone().map_or(Ok(()), Err)?;
    let waiting = async {
        let log_source = begin(injection, context).await;
        context.timetable.turn(index).await;
        sequences.turn(step, cluster).await.then_some(log_source)
    };
    let Some(Some(log_source)) = until(over(), waiting).await else { return Ok(()) };
    let inherited = sequences.predecessor(step).and_then(|step| step.injected.get()?.0.clone());
    let mut source = log_source.map(|node| Arc::new(Source::new(node))).or(inherited);
    let (mut hit, mut nodes) = (None, None);
    if let Some(at) = &step.trigger.point {
        let Some(reached) = context.reach(index, injection, at).await? else { return Ok(()) };
        *running = Some(sequences.keep_running());
        context.recovery_watch.begin_fault(injection.id);
        if !at.hold.is_zero() && until(over(), sleep(at.hold)).await.is_none() {
            return Ok(());
        }
        source = Some(Arc::new(Source::from_hit(&reached.hit)));
        (hit, nodes) = (Some(reached.hit), reached.nodes);
    }
    let mut end = Instant::now() + injection.lasts;
    let nodes = match nodes {
        Some(nodes) => nodes,
        None => match until(over(), resolve_nodes(fault, source.as_deref(), cluster, end)).await {
            Some(nodes) => nodes?,
            None => return Ok(()),
        },
    };
    if nodes.is_empty() && fault.nodes == Nodes::Speaker {
        // The source has no such peers.
        if hit.is_some() {
            context.recorder.record(&Event::Note(RunNote::FaultWithdrawn(injection.id).note()));
        }
        return Ok(());
    }
    if hit.is_none() {
        context.recovery_watch.begin_fault(injection.id);
    }
    let active = context.inject(injection, nodes, hit).await?;
    *running = step.has_follow_ups().then(|| sequences.keep_running());
    let source = source.or_else(|| Some(Arc::new(Source::new(*active.nodes.first()?))));
    step.injected.get_or_init(|| (source, active.nodes.clone()));
    step.reach(When::Injected);
    if context.platform(fault).is_some() {
        // It may need seconds to inject a fault, which then lasts as long as planned.
        end = Instant::now() + injection.lasts;
    }
    match step.trigger.is_timed() {
        true => until(over(), sleep_until(end)).await,
        false => until(over(), sequences.end_of_fault(step, injection.lasts, cluster)).await,
    };
    context.heal(injection, active).await;
    if cluster.excuses_recovery(injection) {
        context.recovery_watch.excuse();
    }
    *lock(&context.last_fault) = Some((injection.id, context.recorder.now()));
    step.reach(When::Healed);
    Ok(())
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
        let args = fault.all_args();
        let needs = |nemesis: &nemesis::Nemesis| nemesis.needs_platform(&args);
        self.cluster.target.platform().filter(|_| nemesis::find(&fault.kind).is_some_and(needs))
    }

    /// Injects a fault, while the call of `hit` is held if there is one.
    async fn inject(
        &self,
        injection: &Injection,
        nodes: Vec<NodeId>,
        hit: Option<Hit>,
    ) -> Result<Active, String> {
        let (id, mut fault) = (injection.id, injection.fault.clone());
        // Before the undo log is written: `heal` may have to run without this cluster.
        if let Ok(member) = self.cluster.member(nodes.first().copied().unwrap_or(NodeId(1))) {
            nemesis::fill_commands(&mut fault, |name| {
                self.cluster.target.commands.placeholder(name, member)
            })?;
        }
        let fault = &fault;
        let Some(nemesis) = nemesis::find(&fault.kind) else {
            return Err(nemesis::unknown_kind(&fault.kind));
        };
        let named: Vec<Value> = nodes.iter().map(|n| n.to_string().into()).collect();
        let mut intent = nemesis::undo_entries(fault, &self.cluster);
        intent.extend([("nodes".into(), Value::List(named)), ("args".into(), fault.args.clone())]);
        let intent = Value::Map(intent.into_iter().collect());
        if let Err(error) = self.undo.intend(id, &fault.kind, &intent) {
            return Err(format!("the undo log cannot be written: {error}"));
        }
        let is_at_client = hit.as_ref().and_then(Hit::request).is_some_and(|held| held.has_client);
        if is_at_client || resets_clients(&fault.kind, &fault.args) {
            self.cluster.has_disturbed_clients.store(true, Ordering::Relaxed);
        }
        let begun = Instant::now();
        let at_point = hit.as_ref().map(|hit| self.describe(hit));
        let at = hit.as_ref().map_or_else(String::new, |hit| format!(" before `{}`", hit.point));
        let injected = match (hit, self.platform(fault)) {
            (Some(hit), _) => nemesis.inject_at(&self.cluster, fault, nodes, hit).await,
            (None, Some(platform)) => {
                let members = self.cluster.nodes();
                nemesis.inject_by(&*platform, fault, nodes, &members, injection.lasts).await
            }
            (None, None) => nemesis.inject(&self.cluster, fault, nodes).await,
        };
        match injected {
            Ok(active) => {
                let mut detail = fault.all_args();
                detail.extend(active.detail.map().cloned().unwrap_or_default());
                let at_point = at_point.into_iter().flatten();
                detail.extend(at_point.map(|(name, value)| (name.to_owned(), value)));
                if fault_kind::is_limit(&injection.fault.kind) {
                    self.cluster.limit_began(id);
                } else if nemesis.may_crash_nodes() {
                    active.nodes.iter().for_each(|node| self.cluster.may_crash(*node));
                }
                // Operations may have failed, and nodes ended, before the injection was complete.
                let took = i64::try_from(begun.elapsed().as_nanos()).unwrap_or(i64::MAX);
                detail.insert(note::TOOK.to_owned(), took.into());
                let note =
                    RunNote::Injected(Injected { kind: &fault.kind, args: &Value::Map(detail) })
                        .note();
                let note = note.nodes(active.nodes.clone()).fault(id);
                self.recorder.record(&Event::Note(note));
                let label = |node: &NodeId| self.cluster.roles.label(*node);
                let names: Vec<_> = active.nodes.iter().map(label).collect();
                let words = format!("{} {}{at}", nemesis::label(fault), names.join(","));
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
        let healing = active.heal_with_evidence().await;
        for change in std::mem::take(&mut *lock(&self.cluster.clock_changes)) {
            self.recorder.record(&Event::Note(change));
        }
        match healing {
            Ok((effect, limited)) => {
                self.record_damage(injection, &nodes, limited);
                tracing::info!("{} healed: {}", injection.id, effect.words);
                let healed = Healed {
                    took_effect: effect.observed,
                    is_checked: !injection.fault.is_unchecked(),
                    effect: &effect.words,
                    took: begun.elapsed(),
                };
                let note = RunNote::Healed(healed).note().nodes(nodes).fault(injection.id);
                self.recorder.record(&Event::Note(note));
                self.undone(injection);
            }
            Err(reason) => self.record_failure(injection, &format!("healing failed: {reason}")),
        }
        self.monitor.fault(injection.id, None);
    }

    /// A platform does not report which nodes have reached a limit.
    fn record_damage(
        &self,
        injection: &Injection,
        nodes: &[NodeId],
        limited: Option<Vec<NodeAtLimit>>,
    ) {
        if fault_kind::is_limit(&injection.fault.kind) {
            let limit = match limited {
                Some(nodes) => LimitUse { fault: injection.id.0, nodes },
                None => LimitUse::unobserved(injection.id, nodes),
            };
            self.recorder.record(&Event::Note(limit.note()));
            self.cluster.limit_healed(injection.id, limit);
        } else if excuse::may_need_operator(&injection.fault) && !nodes.is_empty() {
            self.recorder.record(&Event::Note(self.cluster.dependents(injection.id, nodes).note()));
        }
    }

    fn undone(&self, injection: &Injection) {
        if let Err(error) = self.undo.undone(injection.id) {
            tracing::warn!(%error, "the undo log cannot be written");
        }
    }

    fn record_failure(&self, injection: &Injection, reason: &str) {
        tracing::warn!(fault = %injection.id, kind = %injection.fault.kind, reason);
        let note = RunNote::FaultFailed(reason).note().fault(injection.id);
        self.recorder.record(&Event::Note(note));
    }
}
