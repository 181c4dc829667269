//! Two runs side by side: as a page, as text for a terminal, and as JSON.

mod document;
mod page;
mod rows;
mod settings;
mod text;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::{Judgement, Record};
use danso_vocab::Plan;
use danso_vocab::results::FaultReport;

use super::Run;
use crate::availability::{self, Availability};

/// One of the two runs.
#[derive(Clone, Debug)]
pub struct Side<'a> {
    /// The run.
    pub run: &'a Run,
    /// Its plan, or why it cannot be read.
    pub plan: Result<Plan, String>,
    /// The results of its faults.
    pub faults: Vec<FaultReport>,
    /// Each anomaly: its name and its description.
    pub anomalies: Vec<(String, String)>,
    /// What its history shows, or why it cannot be read.
    pub measured: Result<Measured, String>,
}

/// What a history shows beside its verdict.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Measured {
    /// The latencies of operations that succeeded, by name.
    latencies: BTreeMap<String, [Duration; 4]>,
    availability: Option<Availability>,
}

/// Two runs.
#[derive(Clone, Debug)]
pub struct Comparison<'a> {
    /// The one and the other.
    pub sides: [Side<'a>; 2],
}

const QUANTILES: [(&str, usize); 4] = [("p50", 500), ("p95", 950), ("p99", 990), ("max", 1000)];

impl Measured {
    /// Measures a run.
    pub fn new(record: &Record<'_>) -> Measured {
        let mut all = BTreeMap::<&str, Vec<Duration>>::new();
        for op in record.history.ops().filter(|op| op.is_ok()) {
            all.entry(op.f()).or_default().extend(op.latency());
        }
        let latencies = all.into_iter().filter(|(_, latencies)| !latencies.is_empty()).map(
            |(f, mut latencies)| {
                latencies.sort_unstable();
                let at = |per_mille: usize| {
                    latencies[(latencies.len() * per_mille).div_ceil(1000).max(1) - 1]
                };
                (f.to_owned(), QUANTILES.map(|(_, per_mille)| at(per_mille)))
            },
        );
        Measured { latencies: latencies.collect(), availability: availability::measure(record) }
    }
}

impl<'a> Side<'a> {
    /// A run with these results, if it has any.
    pub fn new(
        run: &'a Run,
        plan: Result<Plan, String>,
        judgement: Judgement,
        measured: Result<Measured, String>,
    ) -> Side<'a> {
        let anomalies = judgement.findings.into_iter().flat_map(|finding| finding.anomalies);
        let anomalies = anomalies.map(|anomaly| (anomaly.name.to_string(), anomaly.because));
        Side { run, plan, anomalies: anomalies.collect(), faults: judgement.faults, measured }
    }
}

impl Comparison<'_> {
    /// The page.
    pub fn page(&self) -> String {
        page::page(self)
    }

    /// The most important differences for a terminal. Nothing in it can affect one.
    pub fn text(&self) -> String {
        text::text(self)
    }

    /// Everything that was measured.
    pub fn json(&self) -> serde_json::Value {
        document::document(self)
    }
}
