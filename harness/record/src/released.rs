//! Converts to and from the released `Results`, `Finding` and `Anomaly`, and `results.json`.
//!
//! Programs construct these types, so they cannot get fields, and their `explain` is a list of lines.
//! `results.json` has the rest in its field `judgement`, with the kind of each line. Only the lines of
//! users' checkers and of earlier releases are recognized by their wording.
//!
//! Checkers, Rust tests and `results.json` use these conversions, and no other module parses `explain`.
//! For the run of an earlier release, `complete` of `danso_judge` adds what its results lack.

mod explain;
#[cfg(test)]
mod tests;

use danso_vocab::codec::{self, ReadError};
use danso_vocab::scenario::Pair;
use danso_vocab::{Results, Time, Verdict};
use serde::{Deserialize, Serialize};

use self::explain::LineKind;
use crate::anomaly::{Anomaly, NodeFailure};
use crate::evidence::Evidence;
use crate::explanation::Explanation;
use crate::judgement::{Doubt, Finding, Judgement};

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

/// The fields of `results.json` that `Results` lacks.
#[derive(Serialize, Deserialize)]
struct Extension {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    explanations: Vec<Explanation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    judgement: Option<StoredJudgement>,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct StoredJudgement {
    doubts: Vec<Doubt>,
    valid_as_performed: bool,
    anomalies: Vec<StoredAnomaly>,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct StoredAnomaly {
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pair: Option<Pair>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<StoredFailure>,
    evidence: Vec<LineKind>,
    output_cut: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(expecting = "an object")]
struct StoredFailure {
    node: String,
    time_ns: u64,
    point: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fatal_line: Option<String>,
}

/// The bytes of `results.json`.
pub fn write(judgement: &Judgement) -> Vec<u8> {
    let stored = StoredJudgement {
        doubts: judgement.doubts.clone(),
        valid_as_performed: judgement.is_valid_as_performed,
        anomalies: judgement.anomalies().map(StoredAnomaly::new).collect(),
    };
    let extension = Extension {
        explanations: judgement.explanations.clone(),
        judgement: if judgement.is_partial { None } else { Some(stored) },
    };
    codec::results::write_extended(&to_results(judgement), &extension)
}

/// Reads the `results.json` of any release.
///
/// # Errors
/// If danso has not written it in this form.
pub fn read(bytes: &[u8]) -> Result<Judgement, ResultsError> {
    let (results, extension) = codec::results::read_extended::<Extension>(bytes)?;
    let mut judgement = from_results(results.clone());
    judgement.explanations = extension.explanations;
    let Some(stored) = extension.judgement else { return Ok(judgement) };
    let hides_finding =
        judgement.findings.iter().any(|finding| finding.verdict > judgement.verdict);
    if hides_finding || stored.anomalies.len() != judgement.anomalies().count() {
        return Err(ResultsError::Inconsistent);
    }
    let released = results.findings.iter().flat_map(|finding| &finding.anomalies);
    for ((anomaly, released), stored) in
        judgement.anomalies_mut().zip(released).zip(stored.anomalies)
    {
        stored.complete(anomaly, &released.explain).ok_or(ResultsError::Inconsistent)?;
    }
    Ok(Judgement {
        doubts: stored.doubts,
        is_valid_as_performed: stored.valid_as_performed,
        is_partial: false,
        ..judgement
    })
}

impl StoredAnomaly {
    fn new(anomaly: &Anomaly) -> StoredAnomaly {
        let store = |NodeFailure { node, time, point, fatal_line }| StoredFailure {
            node: node.to_string(),
            time_ns: time.0,
            point,
            fatal_line,
        };
        StoredAnomaly {
            subject: anomaly.subject.clone(),
            pair: anomaly.pair.clone(),
            failure: anomaly.failure.clone().map(store),
            evidence: anomaly.evidence.iter().map(LineKind::from_evidence).collect(),
            output_cut: anomaly.is_output_cut,
        }
    }

    /// Adds its fields to the anomaly with these lines. `None` if they do not fit.
    fn complete(self, anomaly: &mut Anomaly, lines: &[String]) -> Option<()> {
        if self.evidence.len() != lines.len() {
            return None;
        }
        let evidence = self.evidence.iter().zip(lines).map(|(kind, line)| kind.parse(line));
        anomaly.evidence = evidence.collect::<Option<_>>()?;
        anomaly.is_output_cut = self.output_cut;
        anomaly.subject = self.subject;
        anomaly.pair = self.pair;
        if let Some(StoredFailure { node, time_ns, point, fatal_line }) = self.failure {
            anomaly.failure = Some(NodeFailure {
                node: node.parse().ok()?,
                time: Time(time_ns),
                point,
                fatal_line,
            });
        }
        Some(())
    }
}

/// The results that programs receive.
pub fn to_results(judgement: &Judgement) -> Results {
    Results {
        verdict: judgement.verdict,
        reason: judgement.reason.clone(),
        seed: judgement.seed,
        reproduce: judgement.reproduce.clone(),
        findings: judgement.findings.iter().cloned().map(to_finding).collect(),
        levels: judgement.levels.clone(),
        faults: judgement.faults.clone(),
        counts: judgement.counts.clone(),
        environment: judgement.environment.clone(),
        interrupted: judgement.interrupted.clone(),
    }
}

/// A finding as its checker expects it, to prove it.
pub fn to_finding(finding: Finding) -> danso_vocab::Finding {
    let Finding { checker, verdict, reason, anomalies, stats } = finding;
    let anomalies = anomalies.into_iter().map(to_anomaly).collect();
    danso_vocab::Finding { checker, verdict, reason, anomalies, stats }
}

fn to_anomaly(anomaly: Anomaly) -> danso_vocab::Anomaly {
    let Anomaly { name, key, ops, because, evidence, figure, .. } = anomaly;
    let explain = evidence.iter().map(Evidence::to_string).collect();
    danso_vocab::Anomaly { name, key, ops, because, explain, figure }
}

/// The [partial](Judgement::is_partial) judgement in the results of an earlier release.
pub fn from_results(results: Results) -> Judgement {
    let undecided = results.findings.iter().filter(|finding| finding.verdict == Verdict::Unknown);
    Judgement {
        verdict: results.verdict,
        reason: results.reason,
        doubts: undecided.map(|finding| Doubt::undecided(&finding.reason)).collect(),
        findings: from_findings(results.findings),
        is_valid_as_performed: false,
        is_partial: true,
        explanations: Vec::new(),
        levels: results.levels,
        faults: results.faults,
        counts: results.counts,
        interrupted: results.interrupted,
        seed: results.seed,
        reproduce: results.reproduce,
        environment: results.environment,
    }
}

/// The findings that checkers have returned.
pub fn from_findings(findings: Vec<danso_vocab::Finding>) -> Vec<Finding> {
    let convert = |danso_vocab::Finding { checker, verdict, reason, anomalies, stats }| {
        let anomalies = anomalies.into_iter().map(from_anomaly).collect();
        Finding { checker, verdict, reason, anomalies, stats }
    };
    findings.into_iter().map(convert).collect()
}

/// An anomaly that a checker has returned.
pub fn from_anomaly(anomaly: danso_vocab::Anomaly) -> Anomaly {
    let evidence = explain::recognize(&anomaly);
    let danso_vocab::Anomaly { name, key, ops, because, figure, .. } = anomaly;
    Anomaly { name, key, ops, because, evidence, figure, ..Anomaly::default() }
}
