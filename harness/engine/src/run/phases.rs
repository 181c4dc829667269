//! The phases of a run, in order, and those that start, heal and stop the cluster.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use danso_record::notes::{NodeNote, Phase, RunNote};
use danso_sandbox::task::lock;
use danso_sandbox::{redact, task};
use danso_vocab::{NodeId, Nodes, Note, Property, Rng, Step, WorkerInfo, warning};
use futures_util::future::join_all;

use super::stages::NotStarted;
use super::{Controller, RunError, RunStats};
use crate::run::collect::collect;
use crate::run::observe;
use crate::target::Fut;

/// The longest time a kernel waits between two retransmissions (RFC 6298 with Linux' TCP_RTO_MAX).
const TCP_RTO_MAX: Duration = Duration::from_secs(120);
/// How long the target's setup may take, and how long its teardown.
const SETUP_TIMEOUT: Duration = Duration::from_secs(120);

impl Controller {
    /// The note that no leader was ever known. Only faults need one.
    fn without_leader(&self, text: &str) -> Note {
        let mut faults = self.plan.schedule.injections.iter().map(|injection| &injection.fault);
        if faults.all(|fault| matches!(fault.nodes, Nodes::These(_))) {
            return warning::note(text);
        }
        Property::LeaderFaults.unchecked(format!("{text}: correct `primary`")).note()
    }

    /// Performs the whole run, and stops the cluster however it ends.
    pub(super) async fn run(&self, mut warnings: Vec<Note>) -> Result<RunStats, RunError> {
        warnings.iter().for_each(|warning| self.note(warning.clone()));
        let listener =
            observe::nodes(&self.cluster, self.recorder.clone(), self.setup.monitor.clone());
        self.cluster.processes.listen(Some(listener));
        let log_watch = self.watch_logs();
        let connections = observe::connections(self.cluster.clone());
        let timekeeper = self
            .cluster
            .start_skipping()
            .map_err(|e| RunError::Start(format!("skip-idle: {e}")))?;
        let mut result = match self.set_up_remote().await {
            Ok(()) => self.phases().await,
            Err(error) => Err(RunError::Start(error)),
        };
        if let Some(timekeeper) = timekeeper {
            for note in self.cluster.finish_skipping(timekeeper, self.recorder.base()) {
                self.note(note);
            }
        }
        let since = Instant::now();
        self.setup.monitor.enter("stopping");
        drop(connections);
        observe::record_connections(&self.cluster, &self.recorder).await;
        if let Some(points) = self.cluster.points_note() {
            self.note(points);
        }
        let of_platform = self.setup.target.platform().map(|platform| platform.warnings());
        if let Some(text) = self.cluster.leaders.warning() {
            self.note(self.without_leader(&text));
        }
        let texts = self.cluster.actions.warnings().into_iter().chain(self.cluster.finish_calls());
        for text in texts.chain(self.cluster.wait_warnings()).chain(of_platform.unwrap_or_default())
        {
            self.note(warning::note(&text));
        }
        if self.set_up.load(Ordering::Relaxed)
            && let Err(error) =
                self.for_cluster(self.setup.target.commands.teardown(&self.cluster.members)).await
        {
            tracing::warn!(error, "teardown");
            let warning = warning::teardown_failed(&error);
            self.note(warning.clone());
            warnings.push(warning);
        }
        let silent_nodes = std::mem::take(&mut *lock(&self.silent_nodes));
        for note in self.cluster.take_stacks(silent_nodes).await {
            self.note(note);
        }
        self.cluster.down().await;
        for note in self.cluster.unsupported_calls(|| self.recorder.now()) {
            self.note(note.clone());
            warnings.push(note);
        }
        self.cluster.shared_writes().into_iter().for_each(|note| self.note(note));
        for note in self.cluster.missed_data() {
            self.note(note);
        }
        self.finish_inspection(log_watch).await;
        collect(&self.cluster, &self.setup.run_dir).await;
        let redacted = self.cluster.nodes().into_iter().try_for_each(|node| {
            let path = self.setup.run_dir.node(node);
            redact::logs(&path).map_err(|error| RunError::Folder { path, error })
        });
        let left = self.clean_up_remote().await;
        self.cluster.processes.listen(None);
        // Such a run has no report that would show the warnings.
        if let Err(RunError::Start(error)) = &mut result {
            let texts = warnings.iter().filter_map(warning::text);
            error.extend(texts.map(|text| format!("\n  warning: {text}")));
        }
        let mut facts = result?;
        redacted?;
        facts.teardown = since.elapsed();
        if left.is_none() {
            let nodes = self.cluster.nodes();
            self.cluster.check_servers_have_ended(&nodes).await.map_err(RunError::Start)?;
        }
        facts.left = left;
        Ok(facts)
    }

    /// Runs the target's setup or teardown.
    async fn for_cluster(&self, work: Fut<'_, Result<(), String>>) -> Result<(), String> {
        let done = tokio::time::timeout(SETUP_TIMEOUT, self.cluster.for_nodes(&[], work)).await;
        done.unwrap_or_else(|_| Err(format!("timed out after {SETUP_TIMEOUT:?}")))
    }

    async fn phases(&self) -> Result<RunStats, RunError> {
        let interrupt = &self.setup.interrupt;
        self.setup.monitor.enter("starting");
        let started = tokio::select! {
            biased;
            () = interrupt.wait() => Ok(Duration::ZERO),
            started = self.start() => started,
        };
        let ready = match started {
            Ok(ready) => ready,
            Err(NotStarted::Error(mut error)) if !self.has_failed_restart() => {
                for node in self.crashed_nodes() {
                    error += &format!("\n  a fault had crashed the first start of {node}");
                }
                return Err(RunError::Start(error));
            }
            Err(_) => {
                self.phase(Phase::End);
                return Ok(self.stats(Duration::ZERO, Duration::ZERO, interrupt.raised()));
            }
        };
        self.cluster.watch_writes();
        let samples = observe::samples(&self.cluster, &self.recorder);
        let (cpu, interrupted) = tokio::select! {
            done = self.load_and_end(samples) => done?,
            never = self.recovery_watch.watch_nodes(&self.cluster) => never,
        };
        Ok(self.stats(ready, cpu, interrupted))
    }

    /// Returns the processor time of the load, and why the run has ended early, if it has. `samples` are
    /// taken until the first checks.
    async fn load_and_end(
        &self,
        samples: impl Sized,
    ) -> Result<(Duration, Option<String>), RunError> {
        let interrupt = &self.setup.interrupt;
        let mut workers = self.create_workers();
        let cpu = cpu_time();
        if interrupt.raised().is_none() {
            workers = match self.load(workers).await {
                Err(RunError::Client(error)) => {
                    let explained = self.with_early_exit(&error).await;
                    return Err(explained.map_or(RunError::Client(error), RunError::Start));
                }
                workers => workers?,
            };
        }
        let stop_load = self.setup.stop_load.raised();
        let cpu = cpu_time().saturating_sub(cpu);
        if interrupt.raised().is_none() {
            self.heal().await;
        }
        Ok((cpu, self.end(workers, || drop(samples), stop_load).await?))
    }

    fn stats(&self, ready: Duration, cpu: Duration, interrupted: Option<String>) -> RunStats {
        let isolation = match self.cluster.processes.isolation() {
            _ if self.setup.network.remote().is_some() => "a mark, on their machines".to_owned(),
            _ if self.setup.target.platform().is_some() => "the platform that runs them".to_owned(),
            Ok((isolation, None)) => isolation.word().to_owned(),
            Ok((isolation, Some(unavailable))) => format!("{} ({unavailable})", isolation.word()),
            Err(error) => error.to_string(),
        };
        let base = self.recorder.base();
        let clients = self.retry_policy.summary();
        let teardown = Duration::ZERO;
        RunStats { base, ready, teardown, cpu, isolation, clients, left: None, interrupted }
    }

    async fn start(&self) -> Result<Duration, NotStarted> {
        let since = Instant::now();
        self.cluster.serve_names().await.map_err(|e| format!("the names of nodes: {e}"))?;
        self.cluster.unseen_syncs().into_iter().for_each(|note| self.note(note));
        self.start_stages().await?;
        let took = since.elapsed();
        tracing::info!(after = ?took, "all nodes serve");
        if let Err(error) = self.prepare_load().await {
            return Err(self.with_early_exit(&error).await.unwrap_or(error).into());
        }
        Ok(took)
    }

    /// An error before the load, preceded by the exit of a node that may have caused it; `None` if no
    /// node has exited.
    async fn with_early_exit(&self, error: &str) -> Option<String> {
        let exit = self.cluster.describe_early_exit().await?;
        Some(format!("{exit}\n  then: {}", error.lines().next().unwrap_or_default()))
    }

    /// Runs the target's setup, and records the state in which the load begins.
    async fn prepare_load(&self) -> Result<(), String> {
        let target = &self.setup.target;
        self.set_up.store(true, Ordering::Relaxed);
        let setup = self.for_cluster(target.commands.setup(&self.cluster.members)).await;
        setup.map_err(|e| format!("setup: {e}"))?;
        // A power failure must lose what the load wrote, not the files of a new database, unless
        // the plan tests their creation.
        let (disks, crashed) = (self.cluster.disks.clone(), self.crashed_nodes());
        let synced = task::spawn_blocking(move || disks.sync_except(&crashed)).await;
        synced.map_err(|e| e.to_string())?.map_err(|e| e.to_string())?;
        if !target.starts() && self.setup.connect.is_none() {
            self.opening().await?;
        }
        Ok(())
    }

    /// Queries the data that the system already holds, and records it.
    async fn opening(&self) -> Result<(), String> {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: self.plan.target.nodes() };
        // The operation that reads the object at the end of the run reads it now, too. The
        // generator is not asked for a second step.
        let probe = match self.closing_generator(info).next(&mut Rng::new(0)) {
            Step::Invoke(call) => Some(call),
            Step::Wait(_) | Step::Done => None,
        };
        let probe = probe.filter(|call| {
            call.key.is_none() && call.arg.is_nil() && self.setup.reads.contains(&*call.f)
        });
        let found = self.setup.target.clients.opening(probe.as_ref()).await?;
        if !found.is_empty() {
            self.note(RunNote::Opening(&found).note());
        }
        Ok(())
    }

    /// Starts the nodes that are down and waits until all are ready. Faults are healed by now.
    async fn heal(&self) {
        self.phase(Phase::Heal);
        let nodes = self.cluster.nodes();
        let recovering =
            join_all(nodes.iter().map(|n| self.cluster.recover(*n, self.recovery(*n))));
        let recovered = tokio::select! {
            recovered = recovering => recovered,
            () = self.setup.interrupt.wait() => return,
        };
        let failed = nodes.into_iter().zip(recovered);
        let failed: Vec<_> =
            failed.filter_map(|(node, served)| Some((node, served.err()?))).collect();
        self.await_late_nodes(failed).await;
    }

    /// Gives a restarted node that does not serve more time, and records those that still do not,
    /// each with its reason. Returns whether all serve.
    pub(super) async fn await_late_nodes(&self, failed: Vec<(NodeId, String)>) -> bool {
        // If several do not serve, each may be waiting for the others.
        if let [(node, _)] = failed[..] {
            let late = tokio::select! {
                late = self.cluster.await_late(node, self.recovery(node)) => late,
                () = self.setup.interrupt.wait() => return false,
            };
            match late {
                Ok(()) => return true,
                Err(stuck) => stuck.into_iter().for_each(|note| self.note(note)),
            }
        }
        for (node, reason) in &failed {
            self.note(NodeNote::NotRecovered(reason.as_str()).note().nodes([*node]));
            // The run may still be valid, and then no line of a log may escape the search.
            if self.setup.inspection.logs_lack.is_empty() {
                lock(&self.silent_nodes).entry(*node).or_default();
            }
        }
        failed.is_empty()
    }

    /// How long a node may take to become ready after healing. A connection that was cut stays
    /// silent after its link is restored for up to as long as it had been cut: its kernel doubles
    /// the time between retransmissions, up to two minutes.
    fn recovery(&self, node: NodeId) -> Duration {
        let lasted = self.plan.schedule.injections.iter().map(|i| i.lasts).max();
        self.setup.target.timeouts.node_ready_timeout(node)
            + lasted.unwrap_or_default().min(TCP_RTO_MAX)
    }
}

/// CPU time this process has used so far, its own threads only.
fn cpu_time() -> Duration {
    use nix::sys::resource::{UsageWho, getrusage};
    let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) else { return Duration::ZERO };
    let time = |t: nix::sys::time::TimeVal| {
        Duration::new(t.tv_sec().unsigned_abs(), t.tv_usec().unsigned_abs() as u32 * 1_000)
    };
    time(usage.user_time()) + time(usage.system_time())
}
