//! Adds the calls behind the anomalies of a run to their explanations.

use std::io::ErrorKind;

use danso_engine::record::run_dir::RunDir;
use danso_reports::calls;
use danso_vocab::point::LoggedCall;
use danso_vocab::{Results, codec};

use super::load::Loaded;
use super::record;

/// The number of anomalies that get a diagram: as many as a report shows in full.
const MAX_DIAGRAMS: usize = 20;

/// Does nothing if the run has recorded no calls. A log that cannot be read changes no verdict, so
/// the explanations only say that.
pub(super) fn explain(loaded: &Loaded, results: &mut Results) {
    let count = results.findings.iter().map(|finding| finding.anomalies.len()).sum::<usize>();
    let Some(run_dir) = loaded.run_dir.as_ref().filter(|_| count > 0) else { return };
    let Some(log) = read(run_dir).transpose() else { return };
    let record = record::record(loaded, results, &[]);
    let anomalies = results.findings.iter().flat_map(|finding| &finding.anomalies);
    let explanations: Vec<Vec<String>> = anomalies
        .take(MAX_DIAGRAMS)
        .map(|anomaly| match &log {
            // The explanation of a crash ends with the output of its node, which identifies it.
            _ if anomaly.ops.is_empty() && anomaly.key.is_none() => Vec::new(),
            Ok(log) => {
                calls::diagram(&record, log, anomaly).iter().map(ToString::to_string).collect()
            }
            Err(why) => vec![format!("no diagram, because calls.jsonl cannot be read: {why}")],
        })
        .collect();
    let anomalies = results.findings.iter_mut().flat_map(|finding| &mut finding.anomalies);
    anomalies.zip(explanations).for_each(|(anomaly, lines)| anomaly.explain.extend(lines));
}

/// The calls of a run, if it has recorded them.
///
/// # Errors
/// If their log cannot be read.
pub fn read(run_dir: &RunDir) -> anyhow::Result<Option<Vec<LoggedCall>>> {
    match std::fs::read(run_dir.calls()) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => Ok(Some(codec::calls::read(&bytes?)?)),
    }
}
