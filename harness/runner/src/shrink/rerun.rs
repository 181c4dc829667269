//! Shrinks a plan by running it: the implementation of `danso shrink --schedule`.
//!
//! The search begins with the candidates of the explanation alone, and with no faults at all. It
//! continues with the first of these plans that shows the anomaly, or else with the original one.
//! It removes what began after the anomaly, removes faults, shortens the gaps and the load, and
//! returns settings to their defaults. Shorter faults and fewer clients come last, because they
//! make the anomaly rarer.
//!
//! A test that seldom fails is of little use. So the last steps are reverted if fewer than half of
//! the confirming runs show the anomaly. The test expects `valid`, or `invalid` for a planted bug.
//! Without a file to extend it is a whole copy, which must be in the folder at which its paths
//! begin.

mod runner;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_judge::plan::pairs;
use danso_record::Judgement;
use danso_vocab::stored::{Rules, RunOptions, RunPlan};
use danso_vocab::{Plan, Verdict};

use self::runner::{Confirmed, Runner, SearchLimits, Shrunk};
use super::deadline;
use super::pairs::write_pairs;
use super::regression::{RegressionTest, Shown};
use super::schedule::{described, in_milliseconds};
use crate::check::{load, record};
use crate::common::clock::now;
use crate::common::error::usage;
use crate::common::observer::Observer;
use crate::common::shell;
use crate::plan::headline;
use crate::run::repeat::{Frequency, anomalies};
use crate::run::stored;

/// How to shrink a plan.
pub struct RerunOptions {
    /// Runs of each plan.
    pub tries: u32,
    /// Runs of the smallest plan, which measure how often it shows the anomaly.
    pub confirm: u32,
    /// The time limit of the search; the confirmation follows.
    pub budget: Duration,
    /// The time after which no run starts.
    pub time_limit: Option<Duration>,
    /// The names of the anomalies to keep; empty for all of the run.
    pub anomalies: Vec<String>,
    /// The test file to write.
    pub test: PathBuf,
    /// The file that it extends, if not that of the run.
    pub base: Option<PathBuf>,
    /// The parent of run folders.
    pub runs: PathBuf,
    /// The file for the [`ShrinkSummary`](super::summary::ShrinkSummary).
    pub summary: Option<PathBuf>,
}

/// Shrinks the plan of a run and writes a test file that draws this plan. Returns `unknown` if the
/// anomaly does not recur.
///
/// # Errors
/// If the run has no plan or no anomaly, or the plan cannot be run here.
pub fn shrink(
    run: &Path,
    options: &RerunOptions,
    interrupt: &Interrupt,
    observer: &dyn Observer,
) -> anyhow::Result<Verdict> {
    let limits = SearchLimits {
        began: Instant::now(),
        tries: options.tries,
        budget: options.budget,
        time_limit: options.time_limit,
    };
    if options.test.extension().is_none_or(|extension| extension != "toml") {
        return Err(usage(format!("--test {}: test files end in .toml", options.test.display())));
    }
    let (original, judgement) = stored::read(run)?;
    let mut judgement = judgement.ok_or_else(|| {
        let run = run.display();
        usage(format!("{run}: its result is unknown; `danso report {run}` checks it again"))
    })?;
    let wanted = wanted_anomalies(run, &judgement, options)?;
    stored::ensure_runnable(&original, run)?;
    observer.message(&headline(&original));
    let base = options.base.clone().or(judgement.facts().test_file.map(PathBuf::from));
    let base = base.as_deref();
    if pairs::list(&original).is_some() {
        write_pairs(run, &original, &wanted, base, &options.test, observer)?;
        return Ok(Verdict::Invalid);
    }
    let sought =
        if options.anomalies.is_empty() { with_synonyms(&judgement) } else { wanted.clone() };
    observer.message(&format!(
        "to recur    {}",
        sought.iter().map(String::as_str).collect::<Vec<_>>().join(" or ")
    ));

    let out = stored::repeats_folder(&options.runs, "shrink", &original);
    let rerun_rules = prepare_reruns(run, &original, &mut judgement)?;
    if let Some(rules) = rerun_rules {
        observer.message(&format!("deadline    {:?} until the confirmation", rules.deadline));
    }
    let mut runner = Runner::new(limits, rerun_rules, &sought, &out, interrupt, observer);
    let mut plan = in_milliseconds(&original);
    // Hunts record all points. A test needs only those of its faults, which are recorded anyway.
    RunOptions::edit(&mut plan.target.options, |options| options.records_points = false);
    let explanation = judgement.explanations.iter().find(|it| wanted.contains(&it.name));
    let Some((smallest, relevance)) = runner.smallest(&plan, explanation)? else {
        observer.message(&format!(
            "the plan as it is did not show it again in {} runs: raise --tries, or see how often \
             it does with `danso replay {}`",
            options.tries,
            shell::quote([run.to_string_lossy().as_ref()])
        ));
        return Ok(Verdict::Unknown);
    };
    let confirmed = runner.confirm(smallest, options.confirm)?;
    let subject = Subject { run, original: &original, wanted, sought: &sought, base };
    let shrunk = runner.conclude(run, plan, confirmed, relevance)?;
    subject.write_test(shrunk, options, observer)?;
    Ok(Verdict::Invalid)
}

/// The names of the anomalies of a run that the options select.
fn wanted_anomalies(
    run: &Path,
    judgement: &Judgement,
    options: &RerunOptions,
) -> anyhow::Result<BTreeSet<String>> {
    let mut wanted = anomalies(judgement);
    if wanted.is_empty() {
        let (run, verdict) = (run.display(), judgement.verdict);
        return Err(usage(format!("{run}: its verdict is {verdict}: there is no anomaly to keep")));
    }
    if let Some(name) = options.anomalies.iter().find(|name| !wanted.contains(*name)) {
        let known = Vec::from_iter(wanted).join(", ");
        return Err(usage(format!("--anomaly {name}: the run does not have it; it has {known}")));
    }
    wanted.retain(|name| options.anomalies.is_empty() || options.anomalies.contains(name));
    Ok(wanted)
}

/// Adds the explanations of a run to its judgement. Returns the rules of the search, if they are
/// not those of the plan.
fn prepare_reruns(
    run: &Path,
    original: &Plan,
    judgement: &mut Judgement,
) -> anyhow::Result<Option<Rules>> {
    // The plan and the results suffice to shrink a run.
    let loaded = load::load_run(run).ok();
    // The run of an earlier release has no candidates.
    if let Some(loaded) = &loaded {
        record::explain(loaded, judgement);
    }
    let history = loaded.map(|loaded| loaded.history).unwrap_or_default();
    deadline::for_reruns(&RunPlan::new(original), &history)
}

/// The run that is shrunk.
struct Subject<'a> {
    run: &'a Path,
    original: &'a Plan,
    /// The anomalies to keep.
    wanted: BTreeSet<String>,
    /// The names under which they count as recurring.
    sought: &'a BTreeSet<String>,
    /// The file that its test extends.
    base: Option<&'a Path>,
}

impl Subject<'_> {
    /// Reports the result, and writes its summary and its test.
    fn write_test(
        self,
        shrunk: Shrunk,
        options: &RerunOptions,
        observer: &dyn Observer,
    ) -> anyhow::Result<()> {
        let Subject { run, original, mut wanted, sought, base } = self;
        let Shrunk { confirmed, witness, relevance, mut summary } = shrunk;
        let Confirmed { plan: small, rate, folder } = confirmed;
        let explanations = match &folder {
            Some(folder) => stored::judged(folder)?.1.explanations,
            None => Vec::new(),
        };
        if folder.is_some()
            && small.schedule.injections.is_empty()
            && !original.schedule.injections.is_empty()
        {
            observer.message("needs       no fault: the system also fails without any");
        }
        if let Some(explanation) = explanations.iter().find(|it| sought.contains(&it.name)) {
            for line in &explanation.lines {
                observer.message(line);
            }
            wanted.insert(explanation.name.clone());
        }
        let shown = shown(&witness, sought);
        let report = witness.join("report.html");
        if report.exists() {
            observer.message(&format!("report      {}", report.display()));
        }
        summary.run = Some(witness.clone());
        let mut heading = heading(original, &small, &wanted, shown.as_deref(), rate, run);
        summary.settings = relevance.described(&small);
        if let Some(file) = &options.summary {
            summary.write(file)?;
        }
        if let Some(settings) = summary.settings {
            observer.message(&format!("settings    {settings}"));
            heading.push(format!("Settings {settings}."));
        }
        RegressionTest { wanted: sought, shown: &Shown::read(&witness)?, base, heading: &heading }
            .write(small, &options.test, observer)?;
        Ok(())
    }
}

/// The names of the anomalies of a run, and those that the same violations can have in another run.
fn with_synonyms(judgement: &Judgement) -> BTreeSet<String> {
    /// An outdated value of a register gets its name from the operations that happen to see it.
    const OUTDATED_VALUE: [&str; 5] =
        ["stale-read", "lost-write", "resurrected-value", "non-monotonic-read", "lost-update"];
    let mut names = anomalies(judgement);
    let of_registers =
        judgement.findings.iter().filter(|finding| finding.checker == "linearizable");
    if of_registers.flat_map(|it| &it.anomalies).any(|it| OUTDATED_VALUE.contains(&&*it.name)) {
        names.extend(OUTDATED_VALUE.map(str::to_owned));
    }
    names
}

/// The description of the anomaly in this run.
fn shown(folder: &Path, wanted: &BTreeSet<String>) -> Option<String> {
    let judgement: Judgement = stored::read(folder).ok()?.1?;
    if anomalies(&judgement).is_subset(wanted) {
        return Some(judgement.reason);
    }
    let mut all = judgement.findings.into_iter().flat_map(|finding| finding.anomalies);
    Some(all.find(|it| wanted.contains(&*it.name))?.because)
}

fn heading(
    original: &Plan,
    small: &Plan,
    wanted: &BTreeSet<String>,
    sentence: Option<&str>,
    rate: Option<Frequency>,
    run: &Path,
) -> Vec<String> {
    let names: Vec<&str> = wanted.iter().map(String::as_str).collect();
    let day = now().date();
    let folder = run.canonicalize().unwrap_or_else(|_| run.to_owned());
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
    let mut lines = vec![match sentence {
        Some(sentence) => format!("{}: {sentence}.", names.join(", ")),
        None => format!("{}.", names.join(", ")),
    }];
    lines.push(format!(
        "Made by danso shrink on {day} from the run {} (seed {}): {} became {}.",
        name.unwrap_or_default(),
        original.seed,
        described(original),
        described(small)
    ));
    lines.push(match rate {
        Some(rate) => format!("It then recurred in {rate}."),
        None => "Stopped before its recurrences were counted.".to_owned(),
    });
    lines
}
