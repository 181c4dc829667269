//! `danso shrink`: the few operations of a history that prove the violation.

mod saga;

use std::path::{Path, PathBuf};

use clap::Args;
use danso_checkers::find;
use danso_checkers::saga::TableChecker;
use danso_checkers::shrink::{Refusal, Without};
use danso_record::Judgement;
use danso_reports::Summary;
use danso_runner::check::budget::Budget;
use danso_runner::check::checkers::within;
use danso_runner::check::load::{self, LoadOptions, Loaded};
use danso_runner::check::model::{self, ModelOptions, SelectedChecker};
use danso_runner::check::{created, order, record, unrecorded};
use danso_runner::common::error::usage;
use danso_runner::common::files::{free_name, write_whole};
use danso_runner::common::shell;
use danso_runner::plan::parts::stored_workload;
use danso_runner::plan::spec::{Spec, duration};
use danso_runner::shrink::history::{ShrunkHistory, small};
use danso_runner::shrink::rerun::{self, RerunOptions};
use danso_runner::shrink::summary::ShrinkRequest;
use danso_vocab::certificate::Certifier;
use danso_vocab::words::counted;
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, Value, Verdict};
use serde_json::json;

use crate::commands::args::{LimitArgs, ModelArgs, NOT_FOR_SAGAS, ReadArgs, without_transactions};
use crate::commands::exit::Exit;
use crate::commands::{command_line, signals, timed};
use crate::terminal::{Terminal, is_verbose, say, summary};
use danso_workloads::custom::{Definition, program_level};

/// Examples of `--help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso shrink danso-runs/latest
  danso shrink history.edn --model cas-register --out small.jsonl --report small.html
  danso shrink steps.csv --saga trip.toml
  danso shrink danso-runs/latest --schedule --budget 5m --test ci/regressions/my-bug.toml

Without --schedule no cluster is started: the recorded history is made smaller. With it the plan
is: it is run again and again, with fewer and shorter faults, less time and fewer clients, as long
as the anomaly recurs; then a test file is written. Ctrl-C keeps the best so far.
A run of pairs is not repeated: each pair with an anomaly gets a test file.

Exit codes: of the verdict on the history: 1 if it is invalid and was shrunk, 0 if it is valid
and there is nothing to shrink, 2 if the verdict is unknown.";

/// What to shrink, and how.
#[derive(Args)]
#[command(mut_args(without_transactions))]
pub(crate) struct ShrinkArgs {
    /// A history in any known format, or a run folder; `-` is standard input.
    #[arg(value_name = "HISTORY|RUN", default_value = "danso-runs/latest")]
    history: PathBuf,
    /// More files of the same history, with --merge.
    #[arg(value_name = "HISTORY")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    select: ModelArgs,
    /// Shrink recorded effects to one saga of the table [saga] in this file (see `danso help sagas`).
    #[arg(long, value_name = "FILE.toml", conflicts_with_all = NOT_FOR_SAGAS, conflicts_with = "schedule")]
    saga: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
    /// File for the reduced history. Default: shrunk.jsonl, with a number if that exists.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write an HTML report about it to this file.
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    /// Print results as JSON.
    #[arg(long)]
    json: bool,
    /// Shrink the plan of the run instead, by repeating the run with smaller plans.
    #[arg(long, conflicts_with_all = ["model", "params", "initial", "out", "report", "json"])]
    schedule: bool,
    #[command(flatten)]
    rerun: RerunArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

/// How to shrink a plan.
#[derive(Args)]
struct RerunArgs {
    /// With --schedule: runs per plan. A smaller plan is accepted if the anomaly recurs in more than
    /// half of them, or as often as with the original plan if that is less.
    #[arg(long, value_name = "N", default_value_t = 3, requires = "schedule",
          value_parser = clap::value_parser!(u32).range(1..))]
    tries: u32,
    /// With --schedule: runs of the smallest plan that measure how often it shows the anomaly.
    #[arg(long, value_name = "N", default_value_t = 5, requires = "schedule",
          value_parser = clap::value_parser!(u32).range(1..))]
    confirm: u32,
    /// With --schedule: clusters that run at once. More than one saves time if runs mostly wait.
    #[arg(long, value_name = "N", default_value_t = 1, requires = "schedule",
          value_parser = clap::value_parser!(u32).range(1..))]
    jobs: u32,
    /// With --schedule: time limit of the search, as in 5m; the confirmation follows.
    #[arg(long, value_name = "TIME", default_value = "5m", requires = "schedule")]
    budget: String,
    /// With --schedule: start no run after this time, not even to confirm the result. The search
    /// then takes at most two thirds of it.
    #[arg(long, value_name = "TIME", requires = "schedule")]
    time_limit: Option<String>,
    /// With --schedule: keep only anomalies with these names. Default: that of the headline.
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "schedule")]
    anomaly: Vec<String>,
    /// With --schedule: the test file to write. Default: shrunk.toml, with a number if that exists.
    #[arg(long, value_name = "FILE.toml", requires = "schedule")]
    test: Option<PathBuf>,
    /// With --schedule: folder for run folders. Those without the anomaly are deleted.
    #[arg(long, value_name = "DIR", default_value = "danso-runs", requires = "schedule")]
    runs: PathBuf,
    /// With --schedule: the test file that the written one extends. Default: that of the run.
    #[arg(long, value_name = "FILE.toml", requires = "schedule")]
    extends: Option<PathBuf>,
    /// What a hunt asks for.
    #[arg(long, hide = true, requires = "schedule")]
    request: Option<PathBuf>,
    /// Where a hunt reads the result.
    #[arg(long, hide = true, requires = "schedule")]
    summary: Option<PathBuf>,
}

/// Shrinks the plan of a run.
fn shrink_plan(run: &Path, args: &RerunArgs) -> anyhow::Result<Exit> {
    let time_limit = args.time_limit.as_deref().map(|limit| duration("--time-limit", limit));
    args.extends.as_deref().map(Spec::from_file).transpose()?;
    let options = RerunOptions {
        tries: args.tries,
        confirm: args.confirm,
        jobs: args.jobs,
        budget: duration("--budget", &args.budget).map_err(usage)?,
        time_limit: time_limit.transpose().map_err(usage)?,
        anomalies: args.anomaly.clone(),
        test: args.test.clone().unwrap_or_else(|| free_name("shrunk", &["toml", "json"])),
        base: args.extends.clone(),
        runs: args.runs.clone(),
        request: args.request.as_deref().map(ShrinkRequest::read).transpose()?,
        summary: args.summary.clone(),
    };
    rerun::shrink(run, &options, &signals::listen()?, &Terminal).map(Exit::from_verdict)
}

/// Shrinks a history.
pub(crate) fn shrink(args: &ShrinkArgs) -> anyhow::Result<Exit> {
    if args.schedule {
        return shrink_plan(&args.history, &args.rerun);
    }
    let budget = args.limits.budget()?.started();
    let (named, mut options) = (args.select.options().selected()?, args.read.options(&args.more));
    options.read.verbatim = named.as_ref().is_some_and(SelectedChecker::is_program);
    let (mut loaded, sagas) = load_with_sagas(args, &options, &budget)?;
    if let Some(why) = &loaded.unread {
        say!("{}: the verdict is unknown: {why}", loaded.name);
        return Ok(Exit::Unknown);
    }
    if let Some(checker) = sagas.filter(|_| named.is_none()) {
        return saga::shrink(&loaded, &checker, args, &budget);
    }
    if !loaded.history.has_real_time() {
        return Err(usage(format!(
            "{}: a history without a clock cannot be shrunk; `danso check` names the operations of each anomaly",
            loaded.name
        )));
    }
    if named.is_none() && loaded.plan.as_ref().is_some_and(danso_judge::plan::pairs::is_serial) {
        return Err(usage(format!(
            "{}: each anomaly of the model serial has only two operations already; add --schedule to write a test of each",
            loaded.name
        )));
    }
    let ids = created::creation(&loaded)?.map(|it| it.check(&loaded.history, &Limits::default()));
    if let Some(history) = created::model_history(&loaded)? {
        loaded.history = history;
    }
    let mut selected = named.map_or_else(|| selected(&args.select.options(), &loaded), Ok)?;
    selected.use_written_numbers(&loaded.history);
    let given = Some(args.select.options().words()).filter(|words| !words.is_empty());
    let model = [vec![selected.name()], given.unwrap_or_else(|| selected.words())].concat();
    loaded
        .notices
        .extend(selected.apply_default_initial(loaded.format, &loaded.history).map(str::to_owned));
    let checker = selected.checker()?;
    if loaded.disorder.is_some()
        || loaded.history.tied() > 0
        || loaded.history.unrecorded().next().is_some()
    {
        let found = order::decide(
            &mut loaded,
            &budget,
            |found: &Vec<Finding>| found[0].verdict,
            |loaded| {
                let found = within(&budget, |limits| checker.check(&loaded.history, limits));
                Ok(unrecorded::discount(&loaded.history, vec![found]))
            },
        )?;
        if found[0].verdict == Verdict::Unknown {
            say!("{}: the verdict is unknown: {}", loaded.name, found[0].reason);
            return Ok(Exit::Unknown);
        }
    }
    let (made, took) = timed(|| small(&loaded.history, &checker, &budget));
    let small = match made? {
        Ok(small) => small,
        Err(Refusal::Valid) => {
            if let Some(Finding { verdict, reason, .. }) =
                ids.filter(|it| it.verdict != Verdict::Valid)
            {
                say!("{}: it is {verdict}, but there is nothing to shrink: {reason}", loaded.name);
                return Ok(Exit::from_verdict(verdict));
            }
            say!("{}: it is valid, so there is nothing to shrink", loaded.name);
            return Ok(Exit::Valid);
        }
        Err(Refusal::Unknown(why)) => {
            say!("{}: the verdict is unknown: {why}", loaded.name);
            return Ok(Exit::Unknown);
        }
        Err(Refusal::Whole(why)) => {
            say!("{}: it is invalid, but cannot be shrunk: {why}", loaded.name);
            return Ok(Exit::Invalid);
        }
    };
    let out = write_history(args, &small.file)?;
    if args.json {
        println!("{:#}", as_json(&small, &out));
    } else {
        print(&loaded, &small, took, &out, &model);
    }
    write_report(args, &out, small.history, small.finding)?;
    Ok(Exit::Invalid)
}

/// The history, and its checker if `--saga` or the test of the run has a table `[saga]`.
fn load_with_sagas(
    args: &ShrinkArgs,
    options: &LoadOptions,
    budget: &Budget,
) -> anyhow::Result<(Loaded, Option<TableChecker>)> {
    if let Some(file) = &args.saga {
        let keys = load::effects::keys(file)?;
        let (loaded, checker) = load::effects::load(&args.history, options, &keys, budget)?;
        return Ok((loaded, Some(checker)));
    }
    let loaded = load::load_within(&args.history, options, budget)?;
    let plan =
        loaded.plan.as_ref().filter(|plan| plan.workload.name == danso_workloads::saga::NAME);
    let table = plan
        .map(|plan| load::effects::table(&danso_judge::plan::saga::params(plan)))
        .transpose()?;
    Ok((loaded, table.map(TableChecker::for_runs)))
}

/// The checker to shrink by if none is selected: that of the run's workload.
fn selected(options: &ModelOptions, loaded: &Loaded) -> anyhow::Result<SelectedChecker> {
    let Some(plan) = &loaded.plan else {
        return Err(usage(format!("{}: {}", loaded.name, model::missing_model(&loaded.history))));
    };
    let (workload, params) = stored_workload(plan)?;
    let compares_replicas = Definition::parse(params.all()).is_ok_and(|it| it.compares_replicas());
    if workload.is_custom() && (compares_replicas || program_level(&params).is_some()) {
        return Err(usage(
            "final reads depend on all writes, so this history cannot be shrunk: use --schedule",
        ));
    }
    if let Some(selected) = SelectedChecker::from_custom(&workload, &params)? {
        let has_options = !options.words().is_empty();
        return if has_options { options.select(&selected.name()) } else { Ok(selected) };
    }
    let checkers = (workload.spec.checkers)(&params);
    let mut models = checkers.iter().filter_map(|c| c.certifier()).map(Certifier::model);
    let known = models.find(|name| find(name).is_some());
    let own = || find(&plan.workload.name).map(|spec| spec.name);
    let name = known.or_else(own).ok_or_else(|| unnamed(&plan.workload.name))?;
    options.select(name)
}

/// A workload whose checkers have other names, or parameters that only the workload knows.
fn unnamed(workload: &str) -> anyhow::Error {
    usage(format!(
        "the workload {workload} does not determine one checker: select it with --model (danso list \
         models), or shrink the test of the run with --schedule"
    ))
}

fn print(
    loaded: &Loaded,
    small: &ShrunkHistory,
    took: std::time::Duration,
    out: &Path,
    model: &[String],
) {
    say!("{}: {}", loaded.name, counted(loaded.history.len(), "operation"));
    for notice in &loaded.notices {
        say!("note: {notice}");
    }
    if small.shift > 0 {
        say!("note: in the small history they are numbered one higher");
    }
    if !small.timed {
        say!("note: there are no times; those in the small history only keep the order");
    }
    let Some(anomaly) = small.anomaly() else { return };
    let on = anomaly.key.as_ref().map_or_else(String::new, |key| format!(" on {key}"));
    let (left, of, tried) = (small.history.len(), small.shrunk.of, small.shrunk.tried);
    say!(
        "{}{on}: {left} of {of} operations show it ({tried} parts checked in {took:.2?})",
        anomaly.name
    );
    let lines = small.lines(&danso_record::NodeNames::new(loaded.plan.as_ref()));
    for line in lines.iter().filter(|_| is_verbose()) {
        say!("  {line}");
    }
    explain(loaded, &small.shrunk.anomaly);
    say!("minimal     {}", small.claim());
    say!("shrunk      {}", out.display());
    let file = out.to_string_lossy();
    let words =
        ["danso", "check", &file, "--model"].into_iter().chain(model.iter().map(String::as_str));
    say!("check       {}", shell::quote(words));
}

/// Prints an anomaly of this history, with the faults and logs of its run.
fn explain(loaded: &Loaded, anomaly: &Anomaly) {
    let mut judgement = Judgement {
        verdict: Verdict::Invalid,
        findings: vec![Finding::invalid("", vec![anomaly.clone()])],
        ..loaded.judgement.clone().unwrap_or_default()
    };
    record::explain(loaded, &mut judgement);
    let mut summary = if is_verbose() {
        Summary::explaining(&record::record(loaded, &judgement), true)
    } else {
        Summary::new(judgement.verdict, judgement.explanations.first().cloned(), true)
    };
    summary.add("reason", &anomaly.because);
    summary::show(&summary);
}

fn as_json(small: &ShrunkHistory, out: &Path) -> serde_json::Value {
    let anomaly = &small.shrunk.anomaly;
    let without = |without: &Without| match without {
        Without::Valid => json!("valid"),
        Without::Unfounded => json!("unfounded"),
        Without::Other(name) => json!({ "invalid": name }),
        Without::Unknown(why) => json!({ "unknown": why }),
    };
    let each = small.shrunk.each.iter().map(|(id, w)| (id.0.to_string(), without(w)));
    json!({
        "format": 1,
        "verdict": "invalid",
        "anomaly": anomaly.name,
        "key": anomaly.key.as_ref().map(Value::to_string),
        "because": anomaly.because,
        "operations": small.history.len(),
        "of": small.shrunk.of,
        "parts-checked": small.shrunk.tried,
        "minimal": !small.shrunk.each.is_empty(),
        "without": each.collect::<serde_json::Map<_, _>>(),
        "numbers-shifted-by": small.shift,
        "file": out,
    })
}

/// Writes the small history, and returns its file. Only one that the command names is replaced.
fn write_history(args: &ShrinkArgs, bytes: &[u8]) -> anyhow::Result<PathBuf> {
    let out = args.out.clone().unwrap_or_else(|| free_name("shrunk", &["jsonl"]));
    write_whole(&out, bytes)?;
    Ok(out)
}

/// Writes the report of the small history, if one was asked for.
fn write_report(
    args: &ShrinkArgs,
    out: &Path,
    history: History,
    finding: Finding,
) -> anyhow::Result<()> {
    let Some(file) = &args.report else { return Ok(()) };
    let mut judgement = danso_judge::judge(&history, None, &[], vec![finding], None);
    judgement.reproduce = shell::danso(&command_line());
    judgement.environment = record::machine();
    let loaded = load::from_history(out.display().to_string(), history);
    record::explain(&loaded, &mut judgement);
    std::fs::write(file, record::html(&loaded, &judgement))
        .map_err(|e| usage(format!("--report {}: {e}", file.display())))?;
    if !args.json {
        say!("report      {}", file.display());
    }
    Ok(())
}
