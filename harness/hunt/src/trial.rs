//! [`Trial`]: a short run of a cluster in its own process, and what it showed.

use std::path::Path;
use std::time::Duration;

use danso_engine::nemesis::{Trigger, is_action};
use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_judge::plan::pairs;
use danso_judge::{Doubt, FinalVerdict};
use danso_runner::check::load::{self, read_log};
use danso_runner::plan::closing;
use danso_runner::plan::parts::{Parts, stored_workload};
use danso_runner::run::child::{self, ChildSpec};
use danso_vocab::scenario::PairReport;
use danso_vocab::stored::RunPlan;
use danso_vocab::{History, Injection, NodeId, Plan, Results, Verdict};

use super::coverage::Coverage;
use super::experiment::{Observation, Purpose};
use super::search::Proposal;
use super::sometimes::Sometimes;

/// Time besides the load: starting, the end of a sequence, healing, closing operations, checking
/// within its usual limit.
const MAX_OVERHEAD: Duration = Duration::from_secs(240);

/// One run of a hunt.
pub(crate) struct Trial {
    pub(crate) plan: Plan,
    pub(crate) purpose: Purpose,
    pub(crate) ended: child::ChildResult,
    /// `None` if there is no history.
    pub(crate) seen: Option<TrialResult>,
}

/// What a run showed.
pub(crate) struct TrialResult {
    pub(crate) verdict: FinalVerdict,
    /// One sentence: the reason.
    pub(crate) reason: String,
    pub(crate) observed: Coverage,
    pub(crate) points: Observation,
    pub(crate) sometimes: Sometimes,
    pub(crate) subjects: danso_judge::Subjects,
    pub(crate) pairs: Vec<PairReport>,
}

/// Runs a cluster for one run; `out` is a folder for it alone.
///
/// # Errors
/// If it cannot be started, or its results cannot be read.
pub(crate) fn run(proposal: Proposal, out: &Path, interrupt: &Interrupt) -> anyhow::Result<Trial> {
    let Proposal { plan, live, purpose } = proposal;
    let ended = run_plan(&plan, live, out, interrupt)?;
    let mut seen = match (&ended.results, &ended.folder) {
        (Some(results), Some(folder)) => Some(seen(folder, &plan, results, purpose.is_random())?),
        _ => None,
    };
    if let Some(TrialResult { observed, points, .. }) = &mut seen {
        if !purpose.is_random() {
            // No schedule can be derived from it, so its events are left for one that can.
            (observed.points, observed.recovery) = Default::default();
        }
        observed.points.extend(points.coverage());
    }
    Ok(Trial { plan, purpose, ended, seen })
}

/// Runs a plan in its own process; with `live`, only until its first violation.
///
/// # Errors
/// If it cannot be started.
pub(crate) fn run_plan(
    plan: &Plan,
    live: bool,
    out: &Path,
    interrupt: &Interrupt,
) -> anyhow::Result<child::ChildResult> {
    let file = out.join("plan.json");
    child::write_plan(plan, &file)?;
    let mut args = vec![file.to_string_lossy().into_owned(), "--discard-data".to_owned()];
    args.extend(live.then(|| "--check-live".to_owned()));
    let timeout = Some(
        (plan.load.time * 3 + MAX_OVERHEAD)
            .saturating_add(closing::extra_time(&RunPlan::new(plan))),
    );
    child::run(&ChildSpec { args: &args, out, timeout }, interrupt)
}

fn seen(
    folder: &Path,
    plan: &Plan,
    results: &Results,
    with_logs: bool,
) -> anyhow::Result<TrialResult> {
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
    let (verdict, reason) = (verdict(&loaded.history, plan, results)?, results.reason.clone());
    let sometimes = Sometimes::from_history(&loaded.history)?;
    let points = observation(&loaded.history, plan, results)?;
    let subjects = danso_judge::subjects(&loaded.history, plan);
    Ok(TrialResult { verdict, reason, observed, points, sometimes, subjects, pairs })
}

/// What the history of a run says about its points and anomalies.
///
/// # Errors
/// If the plan is invalid.
pub(crate) fn observation(
    history: &History,
    plan: &Plan,
    results: &Results,
) -> anyhow::Result<Observation> {
    let mut services = Parts::new(plan)?.target.roles.clone();
    services.resize(usize::from(plan.target.nodes()), String::new());
    Ok(Observation::new(history, plan, results, services))
}

/// The verdict of a run that is not expected to inject the faults that had no effect. A test asks
/// for certain faults; a hunt asks for any.
fn verdict(history: &History, plan: &Plan, results: &Results) -> anyhow::Result<FinalVerdict> {
    if results.verdict == Verdict::Invalid {
        return Ok(FinalVerdict::Invalid);
    }
    let (workload, params) = stored_workload(plan)?;
    let checkers = (workload.spec.checkers)(&params);
    // The findings of the checkers come first.
    let findings = results.findings.iter().take(checkers.len());
    let decide = |plan: &Plan| {
        let (findings, interrupted) =
            (findings.clone().cloned().collect(), results.interrupted.clone());
        danso_judge::decide(history, Some(plan), &workload.ops, findings, interrupted).0
    };
    let doubt = match (decide(plan), results.verdict) {
        (valid @ FinalVerdict::Valid(_), Verdict::Valid) => return Ok(valid),
        (FinalVerdict::Unknown(doubt), _) => doubt,
        _ => return Ok(FinalVerdict::Unknown(Doubt::UNDECIDED)),
    };
    if pairs::list(plan).is_some() {
        // Later runs perform the pairs for which this one had no time.
        let reports = PairReport::from_history(history).map_err(anyhow::Error::msg)?;
        let reached: Vec<_> = reports.into_iter().map(|it| it.pair).collect();
        return Ok(match (!reached.is_empty()).then(|| decide(&pairs::only(plan, &reached, 1))) {
            Some(valid @ FinalVerdict::Valid(_)) => valid,
            // No other run outweighs a trial that no serial order explains.
            _ if findings
                .clone()
                .any(|it| it.stats.get(danso_checkers::pairs::UNDECIDED) > Some(&0)) =>
            {
                FinalVerdict::Unknown(Doubt { cause: danso_judge::Cause::Evidence, ..doubt })
            }
            _ => FinalVerdict::Unknown(doubt),
        });
    }
    let mut reduced = plan.clone();
    reduced.schedule.injections.retain(|injection| {
        let report = results.faults.iter().find(|fault| fault.id == injection.id);
        // One that was never healed may have had any effect.
        report.is_some_and(|fault| {
            fault.took_effect() || fault.start.is_some() && fault.stop.is_none()
        })
    });
    let (planned, effective) = (&plan.schedule.injections, &reduced.schedule.injections);
    // Of faults that wait for events, none is required anyway.
    let is_timed = planned.iter().all(|it| Trigger::from_fault(&it.fault).is_timed());
    match (is_timed && has_effective_faults(planned, effective)).then(|| decide(&reduced)) {
        Some(valid @ FinalVerdict::Valid(_)) => Ok(valid),
        _ => Ok(FinalVerdict::Unknown(doubt)),
    }
}

/// Whether enough of the planned injections were effective. Actions are harmless, so they do not
/// stand in for faults.
fn has_effective_faults(planned: &[Injection], effective: &[Injection]) -> bool {
    let has_fault = |all: &[Injection]| all.iter().any(|injection| !is_action(&injection.fault));
    match has_fault(planned) {
        true => has_fault(effective),
        false => planned.is_empty() || !effective.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Fault, FaultId, Nodes, Start, Time, Value};

    use super::*;

    fn injections(kinds: &[&'static str]) -> Vec<Injection> {
        let injection = |kind: &'static str| {
            let args = Value::from_entries([]);
            let fault = Fault { kind: kind.into(), nodes: Nodes::Primaries, args };
            Injection { id: FaultId(0), fault, start: Start::At(Time::ZERO), lasts: Duration::ZERO }
        };
        kinds.iter().copied().map(injection).collect()
    }

    /// What a hunt learns from a stored run, and the identities of its anomalies.
    fn learned(name: &str) -> (TrialResult, Vec<String>) {
        let folder = danso_testing::root().join("harness/cli/tests/it/stored").join(name);
        let read = |file| std::fs::read(folder.join(file)).unwrap();
        let plan = danso_vocab::codec::plan::read(&read("plan.json")).unwrap();
        let results = danso_vocab::codec::results::read(&read("results.json")).unwrap();
        let run = seen(&folder, &plan, &results, true).unwrap();
        let identities = crate::finding::identities(&results, &run.subjects);
        (run, identities.into_iter().collect())
    }

    #[test]
    fn stored_runs_give_their_verdicts_anomalies_and_coverage() {
        let cases = [
            ("healthy", Verdict::Valid, &[][..]),
            ("stale-read", Verdict::Invalid, &["stale-read"]),
        ];
        for (name, verdict, anomalies) in cases {
            let (run, identities) = learned(name);
            assert_eq!(Verdict::from(run.verdict), verdict);
            assert_eq!(identities, anomalies);
            let partition = ("partition".to_owned(), crate::faults::FaultRole::Leader);
            assert_eq!(run.observed.combinations, [partition].into());
            assert!(run.observed.points.keys().any(|point| point.ends_with("during partition")));
        }
    }

    #[test]
    fn actions_do_not_stand_in_for_faults_without_effect() {
        let both = injections(&["kill", "action"]);
        let (kill, action) = both.split_at(1);
        assert!(!has_effective_faults(&both, action));
        assert!(has_effective_faults(&both, kill));
        assert!(has_effective_faults(action, action));
        assert!(!has_effective_faults(action, &[]));
        assert!(has_effective_faults(&[], &[]));
    }
}
