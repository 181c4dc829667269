//! [`HuntRun`]: a short run of a cluster in its own process, and what it showed.

pub(crate) mod initial_data;
pub(crate) mod jobs;
mod memory;
pub(crate) mod sometimes;
pub(crate) mod verdict;
pub(crate) mod waiting;

use std::path::Path;
use std::time::Duration;

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::{INITIAL_DATA, RunDir};
use danso_record::Judgement;
use danso_runner::check::load::{self, read_log};
use danso_runner::plan::closing;
use danso_runner::plan::parts::Parts;
use danso_runner::run::child::{self, ChildSpec};
use danso_vocab::scenario::PairReport;
use danso_vocab::{History, NodeId, Plan};

use crate::experiment::coverage::Coverage;
use crate::experiment::purpose::Proposal;
use crate::experiment::{Observation, Purpose};
use crate::run::initial_data::InitialData;
use crate::run::sometimes::Sometimes;
use crate::run::verdict::RunVerdict;

/// Time besides the load: starting, the end of a sequence, healing, closing operations, checking
/// within its usual limit.
const MAX_OVERHEAD: Duration = Duration::from_secs(240);

/// What all runs share.
#[derive(Clone, Copy)]
pub(crate) struct Launcher<'a> {
    pub(crate) interrupt: &'a Interrupt,
    pub(crate) initial_data: &'a InitialData,
}

/// One run of a hunt.
pub(crate) struct HuntRun {
    pub(crate) plan: Plan,
    pub(crate) purpose: Purpose,
    pub(crate) ended: child::ChildResult,
    /// `None` if there is no history.
    pub(crate) seen: Option<RunOutcome>,
}

impl HuntRun {
    /// `None` if there is no history.
    pub(crate) fn verdict(&self) -> Option<&RunVerdict> {
        Some(&self.seen.as_ref()?.verdict)
    }
}

/// What a run showed.
pub(crate) struct RunOutcome {
    pub(crate) verdict: RunVerdict,
    pub(crate) observed: Coverage,
    pub(crate) points: Observation,
    pub(crate) sometimes: Sometimes,

    pub(crate) pairs: Vec<PairReport>,
}

/// Runs a cluster for one run; `out` is a folder for it alone.
///
/// # Errors
/// If it cannot be started, or its results cannot be read.
pub(crate) fn run(
    proposal: Proposal,
    out: &Path,
    launcher: Launcher<'_>,
) -> anyhow::Result<HuntRun> {
    let Proposal { plan, live, purpose } = proposal;
    let ended = run_plan(&plan, live, out, launcher)?;
    let mut seen = match (&ended.judgement, &ended.folder) {
        (Some(judgement), Some(folder)) => {
            Some(seen(folder, &plan, judgement, purpose.is_random())?)
        }
        _ => None,
    };
    if let Some(RunOutcome { observed, points, .. }) = &mut seen {
        if !purpose.is_random() {
            // No schedule can be derived from it, so its events are left for one that can.
            (observed.points, observed.recovery) = Default::default();
        }
        observed.points.extend(points.coverage());
    }
    Ok(HuntRun { plan, purpose, ended, seen })
}

/// The run of a plan that has left this folder.
///
/// # Errors
/// If its results cannot be read.
pub(crate) fn read(folder: &Path, plan: Plan, purpose: Purpose) -> anyhow::Result<HuntRun> {
    let (_, judgement) = danso_runner::run::stored::judged(folder)?;
    let seen = Some(seen(folder, &plan, &judgement, false)?);
    let ended = child::ChildResult {
        code: None,
        cut: None,
        folder: Some(folder.to_owned()),
        judgement: Some(judgement),
        output: String::new(),
        took: Duration::ZERO,
    };
    Ok(HuntRun { plan, purpose, ended, seen })
}

/// Runs a plan in its own process; with `live`, only until its first violation.
///
/// # Errors
/// If it cannot be started.
pub(crate) fn run_plan(
    plan: &Plan,
    live: bool,
    out: &Path,
    launcher: Launcher<'_>,
) -> anyhow::Result<child::ChildResult> {
    let file = out.join("plan.json");
    child::write_plan(plan, &file)?;
    let mut args = vec![file.to_string_lossy().into_owned(), "--discard-data".to_owned()];
    args.extend(live.then(|| "--check-live".to_owned()));
    let timeout =
        Some((plan.load.time * 3 + MAX_OVERHEAD).saturating_add(closing::extra_time(plan)));
    let initial_data = launcher.initial_data.path();
    child::run_with(
        &ChildSpec { args: &args, out, timeout },
        initial_data.map(|it| (INITIAL_DATA, it)).as_slice(),
        launcher.interrupt,
    )
}

fn seen(
    folder: &Path,
    plan: &Plan,
    judgement: &Judgement,
    with_logs: bool,
) -> anyhow::Result<RunOutcome> {
    let loaded = load::load_run(folder)?;
    let nodes = plan.target.nodes();
    let run_dir = RunDir::open(folder);
    let files = NodeId::all(nodes)
        .into_iter()
        .flat_map(|node| ["stderr.log", "stdout.log"].map(|name| run_dir.node(node).join(name)));
    // A node without a log has printed nothing.
    let logs: Vec<String> =
        files.filter(|_| with_logs).filter_map(|file| read_log(&file).ok()).collect();
    let observed = Coverage::new(&loaded.history, usize::from(nodes), &logs);
    let pairs = PairReport::from_history(&loaded.history).map_err(anyhow::Error::msg)?;
    let verdict = RunVerdict::new(judgement);
    let sometimes = Sometimes::from_history(&loaded.history)?;
    let points = observation(&loaded.history, plan, judgement)?;

    Ok(RunOutcome { verdict, observed, points, sometimes, pairs })
}

/// What the history of a run says about its points and anomalies.
///
/// # Errors
/// If the plan is invalid.
pub(crate) fn observation(
    history: &History,
    plan: &Plan,
    judgement: &Judgement,
) -> anyhow::Result<Observation> {
    let mut services = Parts::new(plan)?.target.roles.clone();
    services.resize(usize::from(plan.target.nodes()), String::new());
    Ok(Observation::new(history, plan, judgement, services))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use danso_record::Symptom;
    use danso_vocab::Verdict;

    use super::*;

    /// What a hunt learns from a stored run, and the identities of its anomalies.
    fn learned(name: &str) -> (RunOutcome, BTreeSet<String>) {
        let folder = danso_testing::root().join("harness/cli/tests/it/stored").join(name);
        let read = |file| std::fs::read(folder.join(file)).unwrap();
        let plan = danso_migrate::plan(&read("plan.json")).unwrap();
        let judgement = danso_migrate::results(&read("results.json")).unwrap();
        let run = seen(&folder, &plan, &judgement, true).unwrap();
        (run, judgement.anomalies().map(|anomaly| Symptom::exact(anomaly).to_string()).collect())
    }

    #[test]
    fn stored_runs_give_their_verdicts_anomalies_and_coverage() {
        let cases = [
            ("healthy", Verdict::Valid, &[][..]),
            ("stale-read", Verdict::Invalid, &["stale-read"]),
        ];
        for (name, verdict, anomalies) in cases {
            let (run, identities) = learned(name);
            assert_eq!(run.verdict.plain(), verdict);
            assert_eq!(Vec::from_iter(identities), anomalies);
            let partition = ("partition".to_owned(), crate::experiment::faults::FaultRole::Leader);
            assert_eq!(run.observed.combinations, [partition].into());
            assert!(run.observed.points.keys().any(|point| point.ends_with("during partition")));
        }
    }
}
