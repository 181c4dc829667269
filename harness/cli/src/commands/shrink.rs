//! `danso shrink`: the few operations of a history that prove the violation.

use std::path::{Path, PathBuf};

use clap::Args;
use danso_checkers::find;
use danso_checkers::shrink::{Refusal, Without};
use danso_vocab::certificate::Certifier;
use danso_vocab::{Finding, Value, Verdict};
use serde_json::json;

use crate::args::{LimitArgs, ReadArgs};
use crate::check::{Budget, within};
use crate::exit::{Exit, usage};
use crate::load::{self, Loaded};
use crate::model::{self, ModelArgs, Selected};
use crate::parts::exam;
use crate::shrink::history::{Small, small};
use crate::shrink::rerun::{self, RerunArgs};
use crate::terminal::say;
use crate::{display, judge, order, record, unrecorded};

/// Examples of `--help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso shrink danso-runs/latest
  danso shrink history.edn --model cas-register --out small.jsonl --report small.html
  danso shrink danso-runs/latest --schedule --budget 5m --test ci/regressions/my-bug.toml

Without --schedule no cluster is started: the recorded history is made smaller. With it the plan
is: it is run again and again, with fewer and shorter faults, less time and fewer clients, as long
as the anomaly recurs; then a test file is written. Ctrl-C keeps the best so far.

Exit codes: of the verdict on the history: 1 if it is invalid and was shrunk, 0 if it is valid
and there is nothing to shrink, 2 if the verdict is unknown.";

/// What to shrink, and how.
#[derive(Args)]
#[command(mut_args(model::without_transactions))]
pub(crate) struct ShrinkArgs {
    /// A history in any known format, or a run folder; `-` is standard input.
    #[arg(value_name = "HISTORY|RUN")]
    history: PathBuf,
    /// More files of the same history, with --merge.
    #[arg(value_name = "HISTORY")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    select: ModelArgs,
    #[command(flatten)]
    read: ReadArgs,
    /// File for the reduced history.
    #[arg(long, value_name = "FILE", default_value = "shrunk.jsonl")]
    out: PathBuf,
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

/// Shrinks a history.
pub(crate) fn shrink(args: &ShrinkArgs) -> anyhow::Result<Exit> {
    if args.schedule {
        return rerun::shrink(&args.history, &args.rerun);
    }
    let budget = Budget::from_args(&args.limits)?.started();
    let mut loaded = load::load_within(&args.history, &args.read.and(&args.more), &budget)?;
    if let Some(why) = &loaded.unread {
        say!("{}: the verdict is unknown: {why}", loaded.name);
        return Ok(Exit::Unknown);
    }
    if !loaded.history.has_real_time() {
        return Err(usage(format!(
            "{}: a history without a clock cannot be shrunk; `danso check` names the operations of each anomaly",
            loaded.name
        )));
    }
    let mut selected = selected(&args.select, &loaded)?;
    loaded
        .notices
        .extend(selected.begin_as_usual(loaded.format, &loaded.history).map(str::to_owned));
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
                Ok(unrecorded::doubted(&loaded.history, vec![found]))
            },
        )?;
        if found[0].verdict == Verdict::Unknown {
            say!("{}: the verdict is unknown: {}", loaded.name, found[0].reason);
            return Ok(Exit::Unknown);
        }
    }
    let (made, took) = display::timed(|| small(&loaded.history, &checker, &budget));
    let small = match made? {
        Ok(small) => small,
        Err(Refusal::Valid) => {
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
    load::write_whole(&args.out, &small.file)?;
    if args.json {
        println!("{:#}", as_json(&small, &args.out));
    } else {
        print(&loaded, &small, took, args, selected.spec.name);
    }
    if let Some(file) = &args.report {
        std::fs::write(file, report(args, small)?)
            .map_err(|e| usage(format!("--report {}: {e}", file.display())))?;
    }
    Ok(Exit::Invalid)
}

/// The checker to shrink by: the selected one, or that of the run's workload.
fn selected(args: &ModelArgs, loaded: &Loaded) -> anyhow::Result<Selected> {
    if let Some(selected) = args.selected()? {
        return Ok(selected);
    }
    let Some(plan) = &loaded.plan else {
        return Err(usage(format!("{}: {}", loaded.name, model::which(&loaded.history))));
    };
    let (workload, params) = exam(plan)?;
    let checkers = (workload.checkers)(&params);
    let mut models = checkers.iter().filter_map(|c| c.certifier()).map(Certifier::model);
    let known = models.find(|name| find(name).is_some());
    let own = || find(&plan.workload.name).map(|spec| spec.name);
    let name = known.or_else(own).ok_or_else(|| unnamed(&plan.workload.name))?;
    args.select(name)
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
    small: &Small,
    took: std::time::Duration,
    args: &ShrinkArgs,
    model: &str,
) {
    say!("{}: {}", loaded.name, display::count(loaded.history.len(), "operation"));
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
    for line in small.lines() {
        say!("  {line}");
    }
    say!("{}", anomaly.because);
    for line in &anomaly.explain {
        say!("  {line}");
    }
    say!("minimal     {}", small.claim());
    say!("shrunk      {}", args.out.display());
    let file = args.out.to_string_lossy();
    let words = args.select.words();
    let words = ["danso", "check", &file, "--model", model]
        .into_iter()
        .chain(words.iter().map(String::as_str));
    say!("check       {}", display::shell(words));
}

fn as_json(small: &Small, out: &Path) -> serde_json::Value {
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

/// The report of the small history.
fn report(args: &ShrinkArgs, small: Small) -> anyhow::Result<String> {
    let mut results = judge::judge(&small.history, None, &[], vec![small.finding], None);
    let words: Vec<String> = std::env::args().skip(1).collect();
    results.reproduce =
        display::shell(std::iter::once("danso").chain(words.iter().map(String::as_str)));
    results.environment = record::machine();
    let loaded = load::of_history(args.out.display().to_string(), small.history);
    record::html(&loaded, &results)
}
