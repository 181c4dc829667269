//! `danso check`: checks histories recorded by any tool.

mod elle;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use danso_checkers::linearizable::Algorithm;
use danso_judge::Findings;
use danso_record::judgement::Doubt;
use danso_record::{Judgement, inert};
use danso_runner::check::budget::Budget;
use danso_runner::check::load::{self, Loaded};
use danso_runner::check::model::{self, SelectedChecker, change_params};
use danso_runner::check::program::Trust;
use danso_runner::check::{
    certificate, checkers, created, order, recheck_run, record, uncompared, unrecorded,
};
use danso_runner::common::error::usage;
use danso_runner::common::shell;
use danso_vocab::words::counted;
use danso_vocab::{Finding, History, Op, Value, Verdict, Waiver, codec};
use serde_json::json;

use self::elle::ElleArgs;
use crate::commands::args::{LimitArgs, ModelArgs, NOT_FOR_SAGAS, ReadArgs};
use crate::commands::exit::Exit;
use crate::commands::{command_line, timed};
use crate::terminal::{self, say, say_on_stderr, summary};

#[derive(Args, Clone)]
pub(crate) struct CheckArgs {
    /// Histories in any known format, run folders, or store folders of Jepsen or Maelstrom; `-` is
    /// standard input.
    #[arg(required = true, value_name = "HISTORY|RUN")]
    histories: Vec<PathBuf>,
    #[command(flatten)]
    select: ModelArgs,
    /// Check recorded effects (rows, traces, Temporal histories) against the table [saga] of this file
    /// (see `danso help sagas`).
    #[arg(long, value_name = "FILE.toml", conflicts_with_all = NOT_FOR_SAGAS, conflicts_with = "certificate")]
    saga: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
    /// The algorithm. `auto` uses a polynomial procedure if one applies, otherwise the search.
    #[arg(long, value_enum, default_value = "auto")]
    algorithm: AlgorithmArg,
    /// Accept that this property cannot be checked, as `expect.waive` does in a test file. A
    /// violation still counts.
    #[arg(long, value_name = "PROPERTY")]
    waive: Vec<Waiver>,
    /// Print results as JSON.
    #[arg(long)]
    json: bool,
    /// Write an HTML report to this file (one history only).
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    /// Write a proof of the verdict for `danso verify` to this file (one history only). A valid
    /// history without a proof counts as unknown.
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Start the model that a run folder names, if it is a program. It can do whatever you can.
    #[arg(long)]
    trust: bool,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    elle: ElleArgs,
}

/// How to decide linearizability.
#[derive(Clone, Copy, ValueEnum)]
enum AlgorithmArg {
    /// A polynomial procedure if one applies, otherwise the search.
    Auto,
    /// The search.
    Search,
    /// A polynomial procedure; unknown if none applies.
    Polynomial,
    /// Both; unknown if they disagree.
    Both,
}

/// Checks each history; returns the worst exit.
pub(crate) fn check(args: &CheckArgs) -> anyhow::Result<Exit> {
    // With --merge all files are one history.
    let (histories, more) =
        args.histories.split_at(if args.read.merge { 1 } else { args.histories.len() });
    args.elle.notices().for_each(|note| say_on_stderr!("note: {note}"));
    let budget = args.limits.budget()?;
    let selected = args.select.options().selected()?;
    if args.certificate.is_some() && selected.as_ref().is_some_and(SelectedChecker::is_program) {
        return Err(certificate::not_for_programs());
    }
    let saga = args.saga.as_deref().map(load::effects::keys).transpose()?;
    let many = histories.len() > 1;
    if args.certificate.is_some() && many {
        return Err(usage("--certificate takes one history"));
    }
    if args.report.is_some() && many {
        return Err(usage("--report takes one history"));
    }
    let mut worst = Exit::Valid;
    let mut documents = Vec::new();
    for path in histories {
        let name = path.display().to_string();
        let checked = check_one(path, more, args, &budget, selected.clone(), saga.as_ref());
        let (exit, document) = match checked {
            Ok((exit, stored)) if many && args.json => {
                let mut document: serde_json::Value = serde_json::from_slice(&stored)?;
                document["history"] = name.into();
                (exit, document)
            }
            Ok((exit, _)) => (exit, serde_json::Value::Null),
            // One bad file among many must not hide the others' verdicts.
            Err(error) if many => {
                terminal::error(&error);
                let document = json!({ "history": name, "error": format!("{error:#}") });
                (Exit::from_error(&error), document)
            }
            Err(error) => return Err(error),
        };
        documents.push(document);
        worst = worst.max(exit);
    }
    if many && args.json {
        println!("{:#}", serde_json::Value::Array(documents));
    }
    // The files of single clients look like this: reads of values that other files write.
    let is_doubtful = matches!(worst, Exit::Invalid | Exit::Unknown);
    if many && is_doubtful && histories.iter().all(|path| !path.is_dir()) {
        let files = histories.len();
        say_on_stderr!(
            "note: {files} histories were checked; --merge reads the files as one history"
        );
    }
    Ok(worst)
}

impl From<AlgorithmArg> for Algorithm {
    fn from(arg: AlgorithmArg) -> Self {
        match arg {
            AlgorithmArg::Auto => Algorithm::Auto,
            AlgorithmArg::Search => Algorithm::Search,
            AlgorithmArg::Polynomial => Algorithm::Polynomial,
            AlgorithmArg::Both => Algorithm::Both,
        }
    }
}

/// Checks one history and prints the results, unless they become part of a larger document.
fn check_one(
    path: &Path,
    more: &[PathBuf],
    args: &CheckArgs,
    budget: &Budget,
    mut selected: Option<SelectedChecker>,
    saga: Option<&BTreeMap<String, Value>>,
) -> anyhow::Result<(Exit, Vec<u8>)> {
    let budget = &budget.started();
    let mut options = args.read.options(more);
    options.read.verbatim = selected.as_ref().is_some_and(SelectedChecker::is_program);
    let (mut loaded, saga) = match saga {
        Some(keys) => {
            let (loaded, checker) = load::effects::load(path, &options, keys, budget)?;
            (loaded, vec![Box::new(checker) as Box<dyn danso_vocab::Checker>])
        }
        None => (load::load_within(path, &options, budget)?, Vec::new()),
    };
    let is_open = selected.as_ref().is_some_and(SelectedChecker::lacks_initial);
    apply_model_options(&mut loaded, selected.as_mut(), args)?;
    let decide = |loaded: &Loaded| match (&selected, &loaded.plan) {
        (Some(selected), _) => judge_by_model(loaded, selected, args, budget),
        (None, Some(_)) => recheck_run(loaded, budget, Trust::from_flag(args.trust)),
        (None, None) => {
            Err(usage(format!("{}: {}", loaded.name, model::missing_model(&loaded.history))))
        }
    };
    let verdict = |judgement: &Judgement| judgement.verdict;
    let (judgement, took) = timed(|| match loaded.judgement_if_unread() {
        Some(judgement) => Ok(judgement),
        None if !saga.is_empty() => {
            let (findings, _) = checkers::check(&loaded.history, &saga, budget);
            Ok(judge_findings(&loaded, findings, args))
        }
        None => order::decide(&mut loaded, budget, verdict, decide),
    });
    let mut judgement = judgement?;
    complete(&mut judgement, &loaded);
    loaded.notices.extend(other_stored_verdict(&loaded, &judgement));
    if is_open && loaded.plan.is_none() {
        loaded.notices.extend(began_with(&loaded.history, &judgement));
    }
    // Files first: the reader of the output may stop at any line.
    if let (Some(file), None) = (&args.certificate, &loaded.unread)
        && !write_certificate(file, &loaded, selected, &judgement, budget)?
        && judgement.verdict == Verdict::Valid
    {
        // A verdict that requires a proof must not pass without one.
        let reason = format!("{}, but no certificate proves it", judgement.reason);
        judgement.findings.push(danso_record::Finding::unknown("certificate", reason.clone()));
        judgement.doubts.push(Doubt::undecided(&reason));
        (judgement.verdict, judgement.reason) = (Verdict::Unknown, reason);
    }
    if let Some(file) = &args.report {
        let html = record::html(&loaded, &judgement);
        std::fs::write(file, html)
            .map_err(|e| usage(format!("--report {}: {e}", file.display())))?;
    }
    let exit = Exit::from_verdict(judgement.verdict);
    let stored = danso_record::results::write(&judgement);
    if args.json {
        loaded.notices.iter().for_each(|notice| say_on_stderr!("note: {}: {notice}", loaded.name));
        if args.read.merge || args.histories.len() == 1 {
            print!("{}", String::from_utf8_lossy(&stored));
        }
    } else {
        print(&loaded, &judgement, took);
    }
    Ok((exit, stored))
}

/// Gives the selected model its initial value, or else the plan of a run its waivers and changed parameters.
fn apply_model_options(
    loaded: &mut Loaded,
    selected: Option<&mut SelectedChecker>,
    args: &CheckArgs,
) -> anyhow::Result<()> {
    if let Some(selected) = selected {
        selected.use_written_numbers(&loaded.history);
        let notice = selected.apply_default_initial(loaded.format, &loaded.history);
        loaded.notices.extend(notice.map(str::to_owned));
    } else if let Some(plan) = &mut loaded.plan {
        // The verdict would be about another object than the certificate.
        if args.select.initial.is_some() && args.certificate.is_some() {
            let why = "the workload of a run has its own initial value";
            return Err(usage(format!("--certificate: --initial needs --model here: {why}")));
        }
        if args.select.initial.is_some() {
            let why = "--initial has no effect without --model: the workload of a run has its own";
            loaded.notices.push(why.to_owned());
        }
        plan.inspection.waivers.extend_from_slice(&args.waive);
        change_params(plan, &args.select.options())?;
    }
    Ok(())
}

fn judge_by_model(
    loaded: &Loaded,
    selected: &SelectedChecker,
    args: &CheckArgs,
    budget: &Budget,
) -> anyhow::Result<Judgement> {
    let mut checker = selected.checker()?;
    checker.decide_by(args.algorithm.into());
    let all = created::checkers(loaded, checker.into_checker())?;
    let (mut findings, mut levels) = checkers::check(&loaded.history, &all, budget);
    if !selected.is_program() {
        uncompared::mark_built_in(&loaded.history, &all, &mut findings);
    }
    let verdicts: Vec<_> = findings.iter().map(|finding| finding.verdict).collect();
    let findings = unrecorded::discount(&loaded.history, findings);
    for (finding, former_verdict) in findings.iter().zip(verdicts) {
        if finding.verdict != former_verdict {
            levels.remove(&finding.checker);
        }
    }
    Ok(Judgement { levels, ..judge_findings(loaded, findings, args) })
}

fn judge_findings(loaded: &Loaded, findings: Vec<Finding>, args: &CheckArgs) -> Judgement {
    let findings = Findings { waivers: args.waive.clone(), ..findings.into() };
    danso_judge::judge(&loaded.history, loaded.plan.as_ref(), &[], findings, None)
}

/// Names the verdict that a run has stored, if it is another one.
fn other_stored_verdict(loaded: &Loaded, judgement: &Judgement) -> Option<String> {
    let stored = loaded.judgement.as_ref().filter(|stored| stored.verdict != judgement.verdict)?;
    let release = inert::brief(&stored.release, 40);
    let replay = shell::quote(["danso", "replay", &loaded.name]);
    Some(format!(
        "the stored verdict is {}, by danso {release}, but this check gives {}; `{replay}` runs it again",
        stored.verdict, judgement.verdict
    ))
}

/// Adds the command line, the machine and the explanations.
fn complete(judgement: &mut Judgement, loaded: &Loaded) {
    judgement.reproduce = shell::danso(&command_line());
    judgement.environment = record::machine();
    judgement.time_zero = loaded.judgement.as_ref().and_then(|run| run.time_zero.clone());
    record::explain(loaded, judgement);
    if loaded.plan.is_some() {
        danso_judge::align_reason(judgement);
    }
}

/// Returns whether the verdict has a proof.
fn write_certificate(
    file: &Path,
    loaded: &Loaded,
    selected: Option<SelectedChecker>,
    judgement: &Judgement,
    budget: &Budget,
) -> anyhow::Result<bool> {
    let selected = match selected {
        Some(selected) => selected,
        None => certificate::model_of_run(loaded)?,
    };
    let written = certificate::write(file, loaded, &selected, judgement, budget)?;
    match &written {
        Ok(verdict) => say_on_stderr!("certificate: {} ({verdict})", file.display()),
        Err(why) => say_on_stderr!("note: no certificate was written: {why}"),
    }
    Ok(written.is_ok())
}

/// A hint where the anomaly is a read of a value from before the first operation, unless the anomaly
/// has advice of its own.
fn began_with(history: &History, judgement: &Judgement) -> Option<String> {
    if judgement.anomalies().any(|anomaly| anomaly.advice().next().is_some()) {
        return None;
    }
    let anomalies = judgement.anomalies();
    let suspects = anomalies.flat_map(|anomaly| &anomaly.ops).filter_map(|id| history.op(*id));
    let mut reads = suspects.filter(|op| matches!(op.f(), "read" | "get") && op.is_ok());
    let read = reads.find(|read| {
        let updates =
            |op: &Op<'_>| !matches!(op.f(), "read" | "get") && op.key_id() == read.key_id();
        let before = |op: Op<'_>| {
            // It stored a value before, or may have stored this one.
            (op.is_ok() && op.res_rank() < read.inv_rank())
                || (op.arg_id() == read.ret_id().unwrap_or_default()
                    && op.inv_rank() < read.res_rank())
        };
        let plain = read
            .ret()
            .is_some_and(|ret| !ret.is_nil() && ret.list().is_none() && ret.map().is_none());
        plain && !history.ops().filter(updates).any(before)
    })?;
    let value = read.ret()?;
    let value = codec::json::to_string(&value);
    let flag = shell::quote(["--initial", &value]);
    Some(format!(
        "{read} came before any update; if the object held {value} before the first operation, say {flag}"
    ))
}

fn print(loaded: &Loaded, judgement: &Judgement, took: std::time::Duration) {
    let operations = counted(loaded.history.len(), "operation");
    match loaded.unread {
        Some(_) => say!("{}: not checked", loaded.name),
        None => say!("{}: {operations}, checked in {took:.2?}", loaded.name),
    }
    for notice in &loaded.notices {
        say!("note: {notice}");
    }
    summary::print_checked(loaded, judgement);
}
