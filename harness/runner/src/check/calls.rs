//! Adds the calls behind the anomalies of a run to their evidence, and names those that hang.

use std::io::ErrorKind;

use danso_engine::record::run_dir::RunDir;
use danso_judge::calls;
use danso_record::anomaly::is_final_outage;
use danso_record::{Anomaly, Evidence, Judgement};
use danso_vocab::point::LoggedCall;
use danso_vocab::{Verdict, codec};

use super::load::Loaded;
use super::record;

/// The number of anomalies that get a diagram: as many as a report shows in full.
const MAX_DIAGRAMS: usize = 20;

/// Does nothing if the run has recorded no calls. A log that cannot be read changes no verdict, so
/// the evidence only says that.
pub(super) fn add_diagrams(loaded: &Loaded, judgement: &mut Judgement) {
    let Some(run_dir) = loaded.run_dir.as_ref().filter(|_| judgement.verdict != Verdict::Valid)
    else {
        return;
    };
    let Some(log) = read(run_dir).transpose() else { return };
    let record = record::record(loaded, judgement);
    let diagram = |anomaly: &Anomaly| match &log {
        _ if anomaly.ops.is_empty() && anomaly.key.is_none() => Vec::new(),
        Ok(log) => {
            let mistake = calls::mistake_of_client(&record, log, anomaly).map(Evidence::Advice);
            let rows = calls::diagram(&record, log, anomaly).into_iter().map(Evidence::Call);
            mistake.into_iter().chain(rows).collect()
        }
        Err(why) => {
            vec![Evidence::Text(format!("no diagram, because calls.jsonl cannot be read: {why}"))]
        }
    };
    let diagrams: Vec<_> = judgement.anomalies().take(MAX_DIAGRAMS).map(diagram).collect();
    let waits = log.as_ref().map(|log| calls::waiting(&record, log)).unwrap_or_default();
    for (anomaly, rows) in judgement.anomalies_mut().zip(diagrams) {
        anomaly.evidence.extend(rows);
        if is_final_outage(anomaly) {
            anomaly.evidence.splice(..0, waits.iter().cloned().map(Evidence::Text));
        }
    }
    if judgement.verdict == Verdict::Unknown {
        judgement.reason.extend(waits.iter().map(|wait| format!("; {wait}")));
    }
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
