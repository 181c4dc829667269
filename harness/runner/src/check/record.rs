//! The content of a report: a run or a history, its results, the machine.

use std::collections::BTreeMap;

use danso_judge::explanation;
use danso_record::{Judgement, Record};
use danso_reports::explanation::text::with_lines;
use danso_vocab::Verdict;

use crate::check::load::{self, Loaded};

/// The page of a judgement that has been [explained](explain).
pub fn html(loaded: &Loaded, judgement: &Judgement) -> String {
    let mut record = with_logs(loaded, judgement);
    if let Some(run_dir) = &loaded.run_dir
        && !judgement.explanations.is_empty()
    {
        record.messages = load::messages(run_dir, judgement);
    }
    danso_reports::html(&record)
}

/// Gives a judgement the explanation of each kind of anomaly, in place of any that it has.
pub fn explain(loaded: &Loaded, judgement: &mut Judgement) {
    if judgement.verdict != Verdict::Valid {
        let record = with_logs(loaded, judgement);
        let failures = judgement.anomalies().filter_map(|anomaly| anomaly.failure.as_ref());
        let fatal_lines: Vec<_> =
            failures.map(|failure| explanation::fatal_line(&record, failure)).collect();
        let logs = record.logs;
        let failures = judgement.anomalies_mut().filter_map(|anomaly| anomaly.failure.as_mut());
        failures.zip(fatal_lines).for_each(|(failure, line)| failure.fatal_line = line);
        let mut record = with_roles(loaded, judgement);
        record.logs = logs;
        let explanations = explanation::explain(&record);
        judgement.explanations = explanations.into_iter().map(with_lines).collect();
    }
}

fn with_logs<'a>(loaded: &'a Loaded, judgement: &'a Judgement) -> Record<'a> {
    let mut record = with_roles(loaded, judgement);
    if let (Some(run_dir), Some(plan)) = (&loaded.run_dir, &loaded.plan) {
        record.logs = load::logs(run_dir, plan, &record);
    }
    record
}

fn with_roles<'a>(loaded: &'a Loaded, judgement: &'a Judgement) -> Record<'a> {
    let mut record = record(loaded, judgement);
    if let Some(Ok(bundled)) = record.plan.map(|plan| danso_targets::find(&plan.target.name)) {
        record.set_roles(bundled.roles);
    }
    record
}

/// The content of a report, without the output of nodes.
pub fn record<'a>(loaded: &'a Loaded, judgement: &'a Judgement) -> Record<'a> {
    let title = loaded.plan.as_ref().map_or(&loaded.name, |plan| &plan.name);
    Record::new(title, loaded.plan.as_ref(), &loaded.history, judgement)
}

/// The machine as text.
pub fn machine() -> BTreeMap<String, String> {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default().trim().to_owned();
    let cpus = std::thread::available_parallelism().map_or(0, usize::from);
    let kernel =
        format!("{} {}", read("/proc/sys/kernel/ostype"), read("/proc/sys/kernel/osrelease"));
    [
        ("danso".to_owned(), env!("CARGO_PKG_VERSION").to_owned()),
        ("kernel".to_owned(), kernel),
        ("processors".to_owned(), cpus.to_string()),
    ]
    .into()
}
