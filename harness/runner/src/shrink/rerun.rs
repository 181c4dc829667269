//! Shrinks a plan by running it: the implementation of `danso shrink --schedule`.
//!
//! It keeps the anomaly of the headline. The search begins with single faults, with the candidates of
//! the explanation alone, and with no faults at all. It continues with the first of these plans that
//! shows the anomaly, or else with the original one.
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
use danso_record::explanation::Explanation;
use danso_record::{Judgement, Symptom};
use danso_vocab::{Plan, Verdict};

use self::runner::{Confirmed, Runner, SearchLimits, Shrunk};
use super::deadline;
use super::others::OtherRuns;
use super::pairs::write_pairs;
use super::regression::{RegressionTest, Shown};
use super::schedule::{described, in_milliseconds};
use super::sought::{Sought, identity};
use super::summary::{ShrinkRequest, ShrinkSummary};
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
    /// Clusters that run at once.
    pub jobs: u32,
    /// The time limit of the search; the confirmation follows.
    pub budget: Duration,
    /// The time after which no run starts.
    pub time_limit: Option<Duration>,
    /// The names of the anomalies to keep; empty for that of the headline.
    pub anomalies: Vec<String>,
    /// The test file to write.
    pub test: PathBuf,
    /// The file that it extends, if not that of the run.
    pub base: Option<PathBuf>,
    /// The parent of run folders.
    pub runs: PathBuf,
    /// What a hunt asks for, in place of `anomalies`.
    pub request: Option<ShrinkRequest>,
    /// The file for the [`ShrinkSummary`].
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
        jobs: options.jobs,
        budget: options.budget,
        time_limit: options.time_limit,
    };
    if options.test.extension().is_none_or(|extension| extension != "toml") {
        return Err(usage(format!("--test {}: test files end in .toml", options.test.display())));
    }
    let (original, judgement) = stored::read(run)?;
    let original =
        deadline::with_deadline(&original, options.request.as_ref().and_then(|it| it.deadline));
    let mut judgement = judgement.ok_or_else(|| {
        let run = run.display();
        usage(format!("{run}: its result is unknown; `danso report {run}` checks it again"))
    })?;
    let wanted = wanted_anomalies(run, &judgement, options)?;
    stored::ensure_runnable(&original, run)?;
    observer.message(&headline(&original));
    if let Some(note) = stored::rules_note(&original) {
        observer.message(note);
    }
    let base = options.base.clone().or(judgement.test_file.as_ref().map(PathBuf::from));
    let base = base.as_deref();
    if pairs::list(&original).is_some() {
        write_pairs(run, &original, &wanted, base, &options.test, observer)?;
        return Ok(Verdict::Invalid);
    }
    let short_deadline = prepare_reruns(run, &original, &mut judgement)?;
    let sought = sought_anomalies(&judgement, options);
    observer.message(&format!("to recur    {}", sought.described()));
    if let Some(deadline) = short_deadline {
        observer.message(&format!("deadline    {deadline:?} until the confirmation"));
    }
    let out = stored::repeats_folder(&options.runs, "shrink", &original);
    let mut runner = Runner::new(limits, short_deadline, sought.clone(), &out, interrupt, observer);
    if options.anomalies.is_empty() && options.request.is_none() {
        runner.preferred = Some(Sought::headline(&judgement)).filter(|it| *it != sought);
    }
    let mut plan = in_milliseconds(&original);
    // Hunts record all points. A test needs only those of its faults, which are recorded anyway.
    plan.records_points = false;
    let explanation = explanation_of(&judgement, &sought).cloned().unwrap_or_default();
    let Some((smallest, relevance)) = runner.smallest(&plan, &explanation)? else {
        mention_others(&runner.others, &judgement, observer);
        if let Some(file) = &options.summary {
            ShrinkSummary { others: runner.others, ..ShrinkSummary::default() }.write(file)?;
        }
        observer.message(&format!(
            "the plan as it is did not show it again in {} runs: raise --tries, or see how often \
             it does with `danso replay {}`",
            options.tries,
            shell::quote([run.to_string_lossy().as_ref()])
        ));
        return Ok(Verdict::Unknown);
    };
    let sought = runner.sought.clone();
    let confirmed = runner.confirm(smallest, options.confirm)?;
    let shrunk = runner.conclude(run, plan, confirmed, relevance)?;
    mention_others(&shrunk.summary.others, &judgement, observer);
    let wanted = &wanted & &sought.names();
    let subject = Subject { run, original: &original, wanted, sought: &sought, base };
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

/// What must recur: the anomalies that the options select, or else that of the headline.
fn sought_anomalies(judgement: &Judgement, options: &RerunOptions) -> Sought {
    if let Some(request) = &options.request {
        return request.sought.clone();
    }
    let all = judgement.anomalies();
    if !options.anomalies.is_empty() {
        return Sought::new(all.filter(|it| options.anomalies.iter().any(|name| it.name == *name)));
    }
    Sought::headline_and_related(judgement)
}

/// The first explanation of a sought anomaly.
fn explanation_of<'a>(judgement: &'a Judgement, sought: &Sought) -> Option<&'a Explanation> {
    judgement.explanations.iter().find(|explanation| {
        judgement.anomalies().nth(explanation.anomaly).is_some_and(|it| sought.includes(it))
    })
}

/// Names the anomalies that reruns have shown, and that the original run lacks.
fn mention_others(others: &OtherRuns, original: &Judgement, observer: &dyn Observer) {
    let known = Vec::from_iter(original.anomalies().map(identity));
    for run in &others.0 {
        let new = Vec::from_iter(run.certain.iter().filter(|it| !known.contains(it)).cloned());
        if !new.is_empty() {
            let (symptoms, folder) = (Symptom::join(&new), run.folder.display());
            observer.message(&format!("also found  {symptoms}, in {folder}"));
        }
    }
}

/// Adds the explanations of a run to its judgement. Returns the deadline of the search, if it is
/// not that of the plan.
fn prepare_reruns(
    run: &Path,
    original: &Plan,
    judgement: &mut Judgement,
) -> anyhow::Result<Option<Duration>> {
    // The plan and the results suffice to shrink a run.
    let loaded = load::load_run(run).ok();
    if let Some(loaded) = &loaded {
        danso_migrate::complete(&loaded.history, original, judgement);
        record::explain(loaded, judgement);
    }
    let history = loaded.map(|loaded| loaded.history).unwrap_or_default();
    deadline::for_reruns(original, &history, judgement)
}

/// The run that is shrunk.
struct Subject<'a> {
    run: &'a Path,
    original: &'a Plan,
    /// The anomalies to keep.
    wanted: BTreeSet<String>,
    /// What counts as their recurrence.
    sought: &'a Sought,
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
        let (_, judgement) = stored::judged(&witness)?;
        if folder.is_some()
            && small.schedule.injections.is_empty()
            && !original.schedule.injections.is_empty()
        {
            observer.message("needs       no fault: the system also fails without any");
        }
        if let Some(explanation) = explanation_of(&judgement, sought).filter(|_| folder.is_some()) {
            for line in &explanation.lines {
                observer.message(line);
            }
            wanted.insert(explanation.name.clone());
        }
        let shown = shown(&judgement, sought);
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
        let (wanted, shown) = (&sought.names(), &Shown::read(&witness)?);
        RegressionTest { wanted, shown, base, heading: &heading }.write(
            small,
            &options.test,
            observer,
        )?;
        Ok(())
    }
}

/// The description of the anomaly in this run.
fn shown(judgement: &Judgement, sought: &Sought) -> Option<String> {
    if judgement.anomalies().all(|anomaly| sought.includes(anomaly)) {
        return Some(judgement.reason.clone());
    }
    Some(judgement.anomalies().find(|anomaly| sought.includes(anomaly))?.because.clone())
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
