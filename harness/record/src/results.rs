//! `results.json`: a [`Judgement`] as a file. `docs/reference/json.md` describes its fields.
//!
//! Some of them only repeat others for people and their tools: `properties`, `explain`, `bit`, `only_applied`, the
//! kinds of lines, and the facts in `environment`. danso takes nothing from these.

mod anomaly;
mod figure;
mod levels;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use danso_vocab::codec::ReadError;
use danso_vocab::codec::json::{AsJson, FromJson};
use danso_vocab::history::Counts;
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{FaultId, Finding, Name, NodeId, Time, Unchecked, Verdict};
use serde::{Deserialize, Serialize};

use self::anomaly::{StoredAnomaly, StoredDetails};
use self::levels::StoredLevels;
use crate::explanation::Explanation;
use crate::judgement::{Doubt, Expectation, Judgement, PropertyResult};

const FORMAT: u32 = 1;

/// Why `results.json` cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ResultsError {
    /// It does not have the format.
    #[error(transparent)]
    Malformed(#[from] ReadError),
    /// Its verdict or its anomalies were changed after it was written.
    #[error("its fields `verdict`, `checkers` and `judgement` contradict each other")]
    Inconsistent,
}

impl ResultsError {
    /// The message for a file with this name, with the remedy.
    pub fn in_file(&self, file: &dyn std::fmt::Display) -> String {
        const FIX: &str = "restore the file, or remove it so that the history is checked again";
        match self {
            ResultsError::Malformed(ReadError { line, column, message }) => {
                format!("{file}:{line}:{column}: {message}; {FIX}")
            }
            ResultsError::Inconsistent => format!("{file}: {self}; {FIX}"),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Stored<V> {
    format: u32,
    verdict: String,
    reason: String,
    release: String,
    seed: Option<u64>,
    reproduce: String,
    interrupted: Option<String>,
    #[serde(skip_deserializing)]
    properties: Vec<PropertyResult>,
    checkers: Vec<StoredFinding<V>>,
    faults: Vec<StoredFault>,
    counts: BTreeMap<String, StoredCounts>,
    environment: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    explanations: Vec<Explanation>,
    judgement: StoredJudgement,
}

#[derive(Serialize, Deserialize)]
struct StoredFinding<V> {
    name: Name,
    verdict: String,
    reason: String,
    anomalies: Vec<StoredAnomaly<V>>,
    stats: BTreeMap<Name, u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    levels: Option<StoredLevels>,
}

#[derive(Serialize, Deserialize)]
struct StoredFault {
    id: u32,
    kind: Name,
    nodes: Vec<String>,
    start_ns: Option<u64>,
    stop_ns: Option<u64>,
    status: FaultStatus,
    #[serde(skip_deserializing)]
    bit: bool,
    #[serde(skip_deserializing, skip_serializing_if = "std::ops::Not::not")]
    only_applied: bool,
    effect: String,
}

#[derive(Serialize, Deserialize)]
struct StoredCounts {
    ok: u64,
    fail: u64,
    info: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct StoredJudgement {
    doubts: Vec<Doubt>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    waived: Vec<Unchecked>,
    valid_as_performed: bool,
    anomalies: Vec<StoredDetails>,
    #[serde(skip_serializing_if = "Option::is_none")]
    time_zero: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expectation: Option<Expectation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test_file: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    traffic_lead_ns: Option<u64>,
}

/// The bytes of `results.json`.
pub fn write(judgement: &Judgement) -> Vec<u8> {
    let counts = judgement
        .counts
        .iter()
        .map(|(name, &Counts { ok, fail, info })| (name.clone(), StoredCounts { ok, fail, info }));
    let stored = Stored {
        format: FORMAT,
        verdict: judgement.verdict.word().to_owned(),
        reason: judgement.reason.clone(),
        release: judgement.release.clone(),
        seed: judgement.seed,
        reproduce: judgement.reproduce.clone(),
        interrupted: judgement.interrupted.clone(),
        properties: judgement.properties(),
        checkers: judgement.findings.iter().map(|it| store_finding(it, judgement)).collect(),
        faults: judgement.faults.iter().map(store_fault).collect(),
        counts: counts.collect(),
        environment: judgement.environment_with_facts(),
        explanations: judgement.explanations.clone(),
        judgement: StoredJudgement {
            doubts: judgement.doubts.clone(),
            waived: judgement.waived.clone(),
            valid_as_performed: judgement.is_valid_as_performed,
            anomalies: judgement.anomalies().map(anomaly::store_details).collect(),
            time_zero: judgement.time_zero.clone(),
            warnings: judgement.warnings.clone(),
            expectation: judgement.expectation.clone(),
            test_file: judgement.test_file.clone(),
            traffic_lead_ns: judgement.traffic_lead,
        },
    };
    let mut bytes = serde_json::to_vec_pretty(&stored).expect("all keys are text");
    bytes.push(b'\n');
    bytes
}

fn store_finding<'a>(finding: &'a Finding, judgement: &Judgement) -> StoredFinding<AsJson<'a>> {
    StoredFinding {
        name: finding.checker.clone(),
        verdict: finding.verdict.word().to_owned(),
        reason: finding.reason.clone(),
        anomalies: finding.anomalies.iter().map(anomaly::store).collect(),
        stats: finding.stats.clone(),
        levels: judgement.levels.get(&finding.checker).map(levels::store),
    }
}

fn store_fault(fault: &FaultReport) -> StoredFault {
    StoredFault {
        id: fault.id.0,
        kind: fault.kind.clone(),
        nodes: fault.nodes.iter().map(NodeId::to_string).collect(),
        start_ns: fault.start.map(|time| time.0),
        stop_ns: fault.stop.map(|time| time.0),
        status: fault.status,
        bit: fault.took_effect(),
        only_applied: fault.is_only_applied(),
        effect: fault.effect.clone(),
    }
}

/// Reads what [`write()`] has written. For a file on disk, use `danso_migrate::results`.
///
/// # Errors
/// If it has another format, or contradicts itself.
pub fn read(bytes: &[u8]) -> Result<Judgement, ResultsError> {
    let stored: Stored<FromJson> =
        serde_json::from_slice(bytes).map_err(|error| ReadError::json(&error))?;
    if stored.format != FORMAT {
        return Err(ResultsError::Malformed(ReadError::whole(format!(
            "format {} is not known here (this danso reads format {FORMAT}): use the danso that \
             wrote it",
            stored.format
        ))));
    }
    let anomalies: usize = stored.checkers.iter().map(|finding| finding.anomalies.len()).sum();
    if anomalies != stored.judgement.anomalies.len() {
        return Err(ResultsError::Inconsistent);
    }
    let mut details = stored.judgement.anomalies.into_iter();
    let (mut findings, mut levels) = (Vec::new(), BTreeMap::new());
    for finding in stored.checkers {
        if let Some(stored) = finding.levels {
            levels.insert(finding.name.clone(), levels::load(stored)?);
        }
        let anomalies = finding.anomalies.into_iter().zip(&mut details).map(anomaly::load);
        findings.push(Finding {
            checker: finding.name,
            verdict: load_verdict(&finding.verdict)?,
            reason: finding.reason,
            anomalies: anomalies.collect::<Result<_, _>>()?,
            stats: finding.stats,
            unchecked: Vec::new(),
        });
    }
    let verdict = load_verdict(&stored.verdict)?;
    if findings.iter().any(|finding| finding.verdict > verdict) {
        return Err(ResultsError::Inconsistent);
    }
    let counts = stored.counts.into_iter();
    let counts =
        counts.map(|(name, StoredCounts { ok, fail, info })| (name, Counts { ok, fail, info }));
    let mut judgement = Judgement {
        verdict,
        reason: stored.reason,
        findings,
        doubts: stored.judgement.doubts,
        waived: stored.judgement.waived,
        is_valid_as_performed: stored.judgement.valid_as_performed,
        explanations: stored.explanations,
        levels,
        faults: stored.faults.into_iter().map(load_fault).collect::<Result<_, _>>()?,
        counts: counts.collect(),
        interrupted: stored.interrupted,
        seed: stored.seed,
        reproduce: stored.reproduce,
        release: stored.release,
        time_zero: stored.judgement.time_zero,
        warnings: stored.judgement.warnings,
        expectation: stored.judgement.expectation,
        test_file: stored.judgement.test_file,
        traffic_lead: stored.judgement.traffic_lead_ns,
        environment: stored.environment,
    };
    for (name, _) in judgement.facts() {
        judgement.environment.remove(name);
    }
    Ok(judgement)
}

fn load_fault(stored: StoredFault) -> Result<FaultReport, ReadError> {
    let nodes = stored.nodes.iter().map(|node| node.parse()).collect::<Result<_, String>>();
    Ok(FaultReport {
        id: FaultId(stored.id),
        kind: stored.kind,
        nodes: nodes.map_err(ReadError::whole)?,
        start: stored.start_ns.map(Time),
        stop: stored.stop_ns.map(Time),
        status: stored.status,
        effect: stored.effect,
    })
}

fn load_verdict(word: &str) -> Result<Verdict, ReadError> {
    Verdict::from_word(word).ok_or_else(|| {
        ReadError::whole(format!("verdict `{word}` is none of valid, unknown, invalid"))
    })
}
