//! Hunts as tests of a suite.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Instant;

use anyhow::Context;
use danso_engine::record::progress::Interrupt;
use danso_record::{Anomaly, Finding, Judgement, Symptom};
use danso_reports::hunt::{self, HuntResult};
use danso_reports::suite::{Outcome, Try};
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_runner::run::child::{self, ChildSpec};
use danso_runner::run::outcome::{anomalies, judged};
use danso_vocab::{Plan, Verdict};

/// Runs a hunt; `root` is the folder of the suite.
///
/// # Errors
/// If it cannot be started, or its folder cannot be written.
pub(super) fn run(
    spec: &ChildSpec<'_>,
    args: &TestOptions,
    root: &Path,
    interrupt: &Interrupt,
) -> anyhow::Result<Try> {
    let since = Instant::now();
    std::fs::create_dir_all(spec.out).with_context(|| spec.out.display().to_string())?;
    let words = [OsStr::new("hunt")].into_iter().chain(spec.args.iter().map(OsStr::new));
    let words = words.chain([OsStr::new("--out"), spec.out.as_os_str()]);
    let printed = spec.out.join("printed.txt");
    let (status, cut) = child::command(words, &printed, spec.timeout, interrupt)?;
    let folder = spec.out.join("latest").canonicalize().ok();
    let stored = folder.as_ref().and_then(|folder| {
        let bytes = std::fs::read(folder.join("hunt.json")).ok()?;
        hunt::read(&bytes).ok()
    });
    let explanation = stored.as_ref().and_then(|stored| stored.found.first()?.explanation.clone());
    let tests = stored
        .iter()
        .flat_map(|it| &it.found)
        .filter_map(|it| Some(format!("; test: {}", it.test.as_ref()?)));
    let known =
        stored.iter().flat_map(|it| &it.known).map(|it| format!("; {}: {}", it.status(), it.test));
    let files: String = tests.chain(known).collect();
    let judgement = stored.filter(|_| matches!(status.code(), Some(0..=2))).and_then(judgement);
    let (outcome, reason) = match &judgement {
        Some(judgement) => {
            let plan: Plan =
                planner::draw(&Spec::from_options(args)?, args.seed.unwrap_or_default())?;
            judged(&plan, judgement, cut)
        }
        None => {
            let output = std::fs::read_to_string(&printed).unwrap_or_default();
            let last = output.lines().rev().find(|line| !line.is_empty()).unwrap_or("no output");
            (Outcome::Error, format!("{status}: {last}"))
        }
    };
    let folder = folder
        .map(|folder| folder.strip_prefix(root).unwrap_or(&folder).to_string_lossy().into_owned());
    Ok(Try {
        outcome,
        reason: reason + &files,
        verdict: judgement.as_ref().map(|judgement| judgement.verdict),
        anomalies: judgement.as_ref().map(anomalies).unwrap_or_default(),
        explanation,
        took: since.elapsed(),
        folder,
    })
}

/// The results of a hunt as those of a run.
fn judgement(stored: HuntResult) -> Option<Judgement> {
    let verdict = Verdict::from_word(&stored.verdict)?;
    let names = stored.found.into_iter().flat_map(|found| found.anomalies);
    let anomaly = |name: String| Anomaly {
        name: name.into(),
        because: stored.reason.clone(),
        ..Anomaly::default()
    };
    // `expect.anomaly` has no names of checks.
    let names = names.flat_map(|full| {
        let symptom = Symptom::from(full.as_str());
        let name = symptom.detail.is_some().then_some(symptom.name);
        [full].into_iter().chain(name)
    });
    let found: Vec<Anomaly> = names.map(anomaly).collect();
    let findings =
        if found.is_empty() { Vec::new() } else { vec![Finding::invalid("hunt", found)] };
    Some(Judgement { verdict, reason: stored.reason, findings, ..Judgement::default() })
}
