//! The content of a report: a run or a history, its results, the machine.

use std::collections::BTreeMap;
use std::path::Path;

use danso_reports::{NodeLog, Record};
use danso_vocab::stored::Explanation;
use danso_vocab::{Results, Verdict, codec};

use crate::check::load;
use crate::check::load::Loaded;

/// The page.
pub fn html(loaded: &Loaded, results: &Results) -> anyhow::Result<String> {
    Ok(danso_reports::html(&record(loaded, results, &logs(loaded, results))))
}

/// The explanation of each kind of anomaly.
pub fn explain(loaded: &Loaded, results: &Results) -> Vec<Explanation> {
    if results.verdict == Verdict::Valid {
        return Vec::new();
    }
    danso_reports::explanation::explain(&record(loaded, results, &logs(loaded, results)))
}

/// The explanations that a run has stored; none if it has no results.
pub fn stored_explanations(run: &Path) -> Vec<Explanation> {
    let bytes = std::fs::read(run.join("results.json")).ok();
    bytes.and_then(|bytes| codec::results::read_explanations(&bytes).ok()).unwrap_or_default()
}

fn logs(loaded: &Loaded, results: &Results) -> Vec<NodeLog> {
    match (&loaded.run_dir, &loaded.plan) {
        (Some(run_dir), Some(plan)) => load::logs(run_dir, plan, &loaded.history, results),
        _ => Vec::new(),
    }
}

/// The content of a report.
pub fn record<'a>(loaded: &'a Loaded, results: &'a Results, logs: &'a [NodeLog]) -> Record<'a> {
    let title = loaded.plan.as_ref().map_or(loaded.name.as_str(), |p| p.name.as_str());
    Record { title, plan: loaded.plan.as_ref(), history: &loaded.history, results, logs }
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
