//! [`Launch`]: one run, from its plan to its report. `danso run` and `danso::Test` share it.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use danso_engine::nemesis::{self, DrawContext};
use danso_engine::record::progress::{Interrupt, Monitor};
use danso_engine::record::run_dir::RunDir;
use danso_engine::run::{PairLoad, Rehearsal};
use danso_engine::target::capabilities::{Capabilities, Need};
use danso_engine::{RunError, RunStats, Setup};
use danso_judge::system::{NOTHING_CHECKS, judges_results};
use danso_programs::model_program::ModelProgram;
use danso_record::{Judgement, Timeline};
use danso_sandbox::clock::skipping;
use danso_sandbox::network::{Ability, Backend, Ip, Network, Prepared, Spec as NetworkSpec};
use danso_vocab::plan::{IdleTime, Observation};
use danso_vocab::{History, NodeId, Plan, Value, codec, warning};
use danso_workloads::custom;

use crate::check::budget::Budget;
use crate::check::load::{self, LoadOptions, Loaded};
use crate::check::program::{self, Trust};
use crate::check::{check_run, record};
use crate::common::clock::now;
use crate::common::error::usage;
use crate::common::files::write_whole;
use crate::common::observer::{Activity, Observer};
use crate::plan::parts::{Parts, RunGenerators};
use crate::plan::workload::WorkloadSource;
use crate::run::live_check::LiveCheck;
use crate::run::recording::Recording;
use crate::run::run_lock::RunLock;
use crate::run::{expected_calls, junit, late, log, run_name, stored};

/// Everything a run needs except the network.
pub struct Launch<'a> {
    /// What to run.
    pub plan: &'a Plan,
    /// The target and the workload of that plan.
    pub parts: &'a Parts,
    /// The danso binary.
    pub exe: &'a Path,
    /// The parent of run folders.
    pub out: &'a Path,
    /// The limits of checking.
    pub budget: &'a Budget,
    /// Whether packets are captured.
    pub pcap: bool,
    /// Whether `traffic.jsonl` is written.
    pub traffic: bool,
    /// The check that ends the load at the first violation.
    pub live_check: Option<LiveCheck>,
    /// The name of each operation, and the place in the test file that defines its request.
    pub places: Vec<(String, String)>,
    /// The absolute path of the test file, which a regression test extends.
    pub test_file: Option<String>,
    /// Ends the run early.
    pub interrupt: Interrupt,
    /// The command that reproduces the run.
    pub reproduce: String,
    /// Receives messages and progress.
    pub observer: &'a dyn Observer,
}

/// A finished run.
pub struct FinishedRun {
    /// Its folder.
    pub run_dir: RunDir,
    /// Its history and its plan, as read from that folder.
    pub loaded: Loaded,
    /// Its verdict and findings.
    pub judgement: Judgement,

    /// Why the history is incomplete, if it is.
    torn: Option<String>,
    stored: anyhow::Result<()>,
}

impl FinishedRun {
    /// Fails if the run folder lacks something, whatever the verdict.
    ///
    /// # Errors
    /// If the history or the report could not be written.
    pub fn ensure_complete(&mut self) -> anyhow::Result<()> {
        if let Some(why) = &self.torn {
            let history = self.run_dir.history();
            anyhow::bail!("{}: {why}; free some space and run again", history.display());
        }
        std::mem::replace(&mut self.stored, Ok(()))
    }
}

impl Launch<'_> {
    /// Runs the plan, checks the history, and stores the results.
    ///
    /// # Errors
    /// If there is no history to check.
    pub fn run(mut self, prepared: &Prepared) -> anyhow::Result<FinishedRun> {
        ensure_supported(self.plan, self.parts, prepared.backend)?;
        let warnings = self.review()?;
        self.parts.target.load_images(&|line| self.observer.message(line)).map_err(usage)?;
        let (run_dir, _lock) = self.create_folder()?;
        let _log = log::start(&run_dir, self.observer)?;
        let network = self.open_network(prepared, &run_dir)?;
        let recording = self.record(&run_dir, network)?;
        // The cause of the interruption may have prevented its record in the history.
        let interrupted = self.interrupt.raised();
        self.observer.detail("checking…");
        let (loaded, mut judgement) = conclude(&run_dir, self.parts, self.budget, interrupted)?;
        let torn =
            recording.stats.is_none().then(|| judgement.interrupted.clone().unwrap_or_default());
        recording.describe(&mut judgement);
        self.complete(&loaded, warnings, &mut judgement);
        let stored = store(&run_dir, &loaded, &judgement);
        Ok(FinishedRun { run_dir, loaded, judgement, torn, stored })
    }

    /// Tries the model, and prints and returns the warnings about the test.
    fn review(&self) -> anyhow::Result<Vec<String>> {
        if let Some(note) = stored::rules_note(self.plan) {
            self.observer.message(note);
        }
        if let Some(note) = crate::plan::closing::long_wait(self.plan) {
            self.observer.message(&note);
        }
        let mut warnings = Vec::new();
        if let WorkloadSource::Table(definition) = &self.parts.workload.source {
            warnings.extend(definition.warnings());
            let checkers = (self.parts.workload.spec.checkers)(&self.parts.params);
            if checkers.is_empty() && !judges_results(self.plan) {
                // The verdict repeats it, so it is not stored.
                self.observer.message(&format!("warning: {NOTHING_CHECKS}"));
            }
        }
        // Those of the test file may explain why the model fails.
        let rehearsed = program::rehearse(&self.parts.workload, &self.parts.params)
            .map(|it| warnings.extend(it));
        warnings.iter().for_each(|text| self.observer.message(&format!("warning: {text}")));
        rehearsed.map(|()| warnings)
    }

    /// Creates and locks the run folder, which also has the clock of skipped time.
    fn create_folder(&self) -> anyhow::Result<(RunDir, RunLock)> {
        let run_dir = run_dir(self.out, self.plan)?;
        let lock =
            RunLock::hold(run_dir.root()).with_context(|| run_dir.root().display().to_string())?;
        if self.plan.rules.idle_time == IdleTime::Skipped {
            skipping::enter(self.exe, &run_dir.root().join("clock")).context("skip-idle")?;
        }
        Ok((run_dir, lock))
    }

    fn open_network(
        &self,
        prepared: &Prepared,
        run_dir: &RunDir,
    ) -> anyhow::Result<Arc<dyn Network>> {
        if !prepared.notes.is_empty() {
            let backend = prepared.backend.word();
            self.observer.message(&format!(
                "network: {backend}, the best one that works here; `danso doctor` says what the others need"
            ));
        }
        for note in &prepared.notes {
            self.observer.detail(&format!("network: {note}"));
        }
        let spec = self.network_spec(run_dir);
        Ok(match self.parts.target.hosts() {
            Some(hosts) => hosts.open(&spec)?,
            None => prepared.open(&spec)?,
        })
    }

    /// Runs the plan beside its live check.
    fn record(&mut self, run_dir: &RunDir, network: Arc<dyn Network>) -> anyhow::Result<Recording> {
        let is_own_network = self.parts.target.platform().is_none();
        let (word, about) = if is_own_network {
            (network.backend().word(), network.describe())
        } else {
            ("platform", "the nodes' own; what runs them also injects the faults".to_owned())
        };
        self.observer.detail(&format!("network: {word}: {about}"));
        if let Some(live_check) = &mut self.live_check {
            live_check.follow(run_dir.root())?;
        }
        let stats = match self.execute(run_dir, network.clone()) {
            Ok(stats) => Some(stats),
            // A truncated history is still worth checking; the exit code reports the failure.
            Err(RunError::Recording(_)) => None,
            Err(RunError::Command(why) | RunError::Client(why)) => return Err(usage(why)),
            Err(error) => return Err(error).with_context(|| run_dir.root().display().to_string()),
        };
        if let Some(left) = stats.as_ref().and_then(|stats| stats.left.as_ref()) {
            self.observer
                .message(&format!("left on hosts: {left}; `danso doctor --clean` removes it"));
        }
        let live_check = self.live_check.take().map(LiveCheck::finish);
        live_check.iter().for_each(|text| self.observer.detail(&format!("live check  {text}")));
        Ok(Recording {
            about_network: about,
            network: is_own_network.then_some(network),
            stats,
            live_check,
        })
    }

    /// Adds what the test and the history say besides the verdict, and explains that.
    fn complete(&self, loaded: &Loaded, mut warnings: Vec<String>, judgement: &mut Judgement) {
        loaded.notices.iter().for_each(|notice| self.observer.message(&format!("note: {notice}")));
        if let Some(found) = opening(&loaded.history) {
            self.observer.message(&format!("system: {found}"));
            judgement.environment.insert("system before the load".to_owned(), found);
        }
        if let WorkloadSource::Table(definition) = &self.parts.workload.source
            && judgement.interrupted.is_none()
        {
            for text in definition.warnings_of_run(&loaded.history) {
                self.observer.message(&format!("warning: {text}"));
                warnings.push(text);
            }
        }
        warnings.extend(warning::all(&loaded.history));
        judgement.warnings = warnings;
        judgement.test_file.clone_from(&self.test_file);
        judgement.expectation = danso_judge::expectation::outcome_of_run(self.plan, judgement);
        judgement.reproduce.clone_from(&self.reproduce);
        record::explain(loaded, judgement);
        danso_judge::align_reason(judgement);
    }

    /// Runs the plan and records the history.
    ///
    /// # Errors
    /// As [`danso_engine::run()`].
    pub fn execute(
        &self,
        run_dir: &RunDir,
        network: Arc<dyn Network>,
    ) -> Result<RunStats, RunError> {
        let monitor = Arc::new(Monitor::default());
        let Parts { target, workload, connect, .. } = self.parts;
        let RunGenerators { load, closing, again, pairs, with_key } =
            self.parts.generators(&monitor);
        let setup = Setup {
            rehearsal: self.rehearsal(run_dir),
            records_spellings: self.has_model_program(),
            obligations: danso_judge::plan::obligations(self.plan),
            with_key,
            identify: crate::plan::saga::identify(self.plan),
            target: target.clone(),
            network,
            run_dir: run_dir.clone(),
            exe: self.exe.to_owned(),
            connect: connect.clone(),
            expected_calls: expected_calls::collect(self.plan, self.parts).into(),
            load,
            pairs: pairs.map(|run| self.pair_load(run)),
            closing,
            closing_timeout: danso_judge::plan::closing::timeout(self.plan),
            closing_has_own_wait: crate::plan::closing::has_own_wait(self.plan),
            late: late::effects(self.parts, again, run_dir, self.budget),
            inspection: self.parts.inspection.clone(),
            reads: workload.reads().cloned().collect(),
            interrupt: self.interrupt.clone(),
            observer: None,
            stop_load: self.live_check.as_ref().map(LiveCheck::stop_load).unwrap_or_default(),
            load_ops: load_ops().map_err(RunError::Start)?,
            monitor: monitor.clone(),
        };
        let _activity = self.observer.begin(Activity::Running(monitor, self.plan.load.time));
        danso_engine::run(self.plan, setup)
    }

    /// Whether the model is a program, which takes each value as it was written.
    fn has_model_program(&self) -> bool {
        let model = self.plan.workload.params.get("model").map(ModelProgram::from_stored);
        matches!(model, Some(Ok(Some(_))))
    }

    fn pair_load(&self, run: custom::Run) -> PairLoad {
        let (rng, workers) =
            (danso_vocab::Rng::new(self.plan.seed).split("pairs"), self.plan.load.workers());
        // A running system may still have the unique values of an earlier run with this seed.
        let is_running = danso_judge::plan::saga::RUNNING_KINDS.contains(&&*self.plan.target.name);
        let salt = if is_running { now().since_1970().as_micros() as u64 } else { rng.seed() };
        Arc::new(move |driver| custom::perform_pairs(&run, driver, &rng, workers, salt))
    }

    /// Only the first operations of a test file are watched, and only if they are expected to be correct.
    fn rehearsal(&self, run_dir: &RunDir) -> Option<Rehearsal> {
        let WorkloadSource::Table(definition) = &self.parts.workload.source else { return None };
        if self.plan.expect.verdict != danso_vocab::Verdict::Valid {
            return None;
        }
        // A run of a hunt must go on after a violation that is known.
        let may_stop = self.test_file.is_some() || self.live_check.is_some();
        // Without a model whose violations are final, only errors end the run.
        let check =
            if may_stop { LiveCheck::from_parts(self.parts, self.budget).ok() } else { None };
        let check = std::sync::Mutex::new(check);
        let run = run_dir.root().to_owned();
        let is_violated =
            move || danso_sandbox::task::lock(&check).take().is_some_and(|check| check.once(&run));
        let of_load = definition.operations().iter().filter(|op| op.weight > 0);
        Some(Rehearsal {
            kinds: of_load.map(|op| op.name.clone().into()).collect(),
            is_violated: Arc::new(is_violated),
            stops_at_crash: may_stop,
            places: self.places.clone(),
        })
    }

    /// The network that the run requires.
    fn network_spec(&self, run_dir: &RunDir) -> NetworkSpec {
        let nodes = NodeId::all(self.plan.target.nodes());
        let mut spec = NetworkSpec::new(nodes, self.parts.target.ports.clone());
        if self.plan.ipv6 {
            spec.ip = Ip::V6;
        }
        spec.seed = danso_vocab::Rng::new(self.plan.seed).split("network").seed();
        spec.capture = self.pcap.then(|| run_dir.root().join("nodes"));
        spec.traffic = self.traffic.then(|| run_dir.traffic());
        spec.hosts = self.parts.target.has_images().then(|| run_dir.hosts());
        spec
    }
}

/// Fails if this machine cannot run a plan, which may have been drawn on another one.
fn ensure_supported(plan: &Plan, parts: &Parts, backend: Backend) -> anyhow::Result<()> {
    let capabilities = Capabilities::for_target(backend, &parts.target);
    if plan.rules.idle_time == IdleTime::Skipped {
        capabilities.can_skip_time().map_err(|why| usage(format!("skip-idle: {why}")))?;
    }
    if plan.ipv6 {
        let have = capabilities.have(Need::Link(Ability::Ipv6));
        have.map_err(|e| usage(format!("ip = v6: {e}")))?;
    }
    let nodes = NodeId::all(plan.target.nodes());
    let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: plan.load.time };
    for injection in &plan.schedule.injections {
        let fault = &injection.fault;
        let nemesis =
            nemesis::find(&fault.kind).ok_or_else(|| usage(nemesis::unknown_kind(&fault.kind)))?;
        nemesis::available(nemesis, &fault.all_args(), &context)
            .map_err(|e| usage(format!("{}: {e}", injection.id)))?;
    }
    Ok(())
}

/// Creates the run folder and stores the plan in it.
fn run_dir(out: &Path, plan: &Plan) -> anyhow::Result<RunDir> {
    let stamp = now().compact();
    let unwritable = |e: std::io::Error| {
        usage(format!("--out {}: {e}; name a folder that can be written", out.display()))
    };
    let name = run_name::folder(out, plan);
    let run_dir =
        RunDir::create(out, &name, &format!("{stamp}-{}", plan.seed)).map_err(unwritable)?;
    // The plan may be that of an earlier release, but this danso makes the run.
    let plan = Plan { observations: Observation::all(), ..plan.clone() };
    std::fs::write(run_dir.plan(), codec::plan::write(&plan)).map_err(unwritable)?;
    Ok(run_dir)
}

/// Checks the content of a run folder; `interrupted` is a reason that its history may lack.
///
/// # Errors
/// If it has no readable history.
pub fn conclude(
    run_dir: &RunDir,
    parts: &Parts,
    budget: &Budget,
    interrupted: Option<String>,
) -> anyhow::Result<(Loaded, Judgement)> {
    let budget = &budget.started();
    let loaded = load::load_within(run_dir.root(), &LoadOptions::default(), budget)?;
    if let Some(judgement) = loaded.judgement_if_unread() {
        return Ok((loaded, judgement));
    }
    let judgement =
        check_run(&loaded, &parts.workload, &parts.params, budget, Trust::Granted, interrupted);
    Ok((loaded, judgement))
}

/// Stores results, report and junit.xml; each completely or not at all.
fn store(run_dir: &RunDir, loaded: &Loaded, judgement: &Judgement) -> anyhow::Result<()> {
    let stored = write_whole(&run_dir.results(), &danso_record::results::write(judgement));
    let html = record::html(loaded, judgement);
    let stored = stored.and(write_whole(&run_dir.report(), html.as_bytes()));
    let Some(plan) = &loaded.plan else { return stored };
    let junit = danso_reports::junit(&junit::from_run(plan, loaded, judgement));
    stored.and(write_whole(&run_dir.root().join("junit.xml"), junit.as_bytes()))
}

/// The recorded state of a system that was not started for the run.
fn opening(history: &History) -> Option<String> {
    let words = Timeline::new(history).opening?.iter().filter_map(|(name, value)| match value {
        Value::Str(text) => Some(format!("{name} {text}")),
        // The balances of a bank are too many.
        Value::Map(_) => None,
        value => Some(format!("{name} {value}")),
    });
    Some(words.collect::<Vec<_>>().join("; "))
}

/// `DANSO_LOAD_OPS`, with which danso's own tests get enough operations on a machine of any speed. As a
/// variable, it reaches the runs of hunts, replays and suites, and does not change their plans.
fn load_ops() -> Result<u64, String> {
    let Some(text) = std::env::var_os("DANSO_LOAD_OPS") else { return Ok(0) };
    let count = text.to_string_lossy().parse();
    count.map_err(|_| format!("DANSO_LOAD_OPS is {text:?}: expected a number of operations"))
}
