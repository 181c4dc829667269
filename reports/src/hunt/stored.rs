//! hunt.json.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::Symptom;
use danso_record::explanation::Explanation;
use danso_record::hunt::{
    Condition, CrashPoints, Found, Hunt, KnownBug, PairRuns, Undecided, UnsyncedWrites,
};
use danso_vocab::codec::FORMAT;
use danso_vocab::{Property, Waiver};
use serde::{Deserialize, Serialize};

#[derive(Serialize)]
struct StoredHunt<'a> {
    format: u32,
    name: &'a str,
    seed: u64,
    reproduce: &'a str,
    started: &'a str,
    took_ms: u128,
    over: bool,
    verdict: &'a str,
    reason: &'a str,
    lifetimes: StoredLifetimes,
    known_behaviours: usize,
    growth: Vec<StoredGrowth>,
    roles: &'a [String],
    faults: Vec<StoredFault<'a>>,
    crash_points: &'a CrashPoints,
    calls: &'a CrashPoints,
    outages: Vec<StoredOutage<'a>>,
    pairs: &'a [PairRuns],
    excluded: &'a [String],
    waived: &'a BTreeSet<Waiver>,
    tried_points: BTreeMap<Property, bool>,
    failed_actions: &'a BTreeMap<String, String>,
    strategies_ms: BTreeMap<&'a str, u128>,
    tried_faults: &'a BTreeMap<String, u32>,
    untried_faults: &'a [String],
    rest_ms: u128,
    undecided: &'a [Undecided],
    reproduce_doubt: Option<&'a str>,
    found: Vec<StoredFound<'a>>,
    known: &'a [KnownBug],
    #[serde(skip_serializing_if = "Option::is_none")]
    shard: Option<danso_record::shard::Shard>,
}

#[derive(Serialize)]
struct StoredLifetimes {
    valid: u32,
    unknown: u32,
    invalid: u32,
    failed: u32,
}

#[derive(Serialize)]
struct StoredGrowth {
    after_ms: u128,
    behaviours: usize,
}

#[derive(Serialize)]
struct StoredFault<'a> {
    kind: &'a str,
    lifetimes: &'a [u32],
    possible: &'a [bool],
}

#[derive(Serialize)]
struct StoredOutage<'a> {
    kind: &'a str,
    role: &'a str,
    all_nodes: bool,
    length_ms: u128,
    tried: bool,
}

#[derive(Serialize)]
struct StoredFound<'a> {
    anomalies: &'a [Symptom],
    reason: &'a str,
    settings: Option<&'a str>,
    trigger: Option<&'a str>,
    cause: Option<&'a str>,
    suspect: Option<&'a str>,
    needs: &'a [Condition],
    writes: Option<&'a UnsyncedWrites>,
    diagram: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    explanation: Option<Explanation>,
    related: Vec<StoredFound<'a>>,
    after_ms: u128,
    lifetime: u32,
    times: u32,
    folder: Option<&'a str>,
    history: Option<&'a str>,
    test: Option<&'a str>,
    recurs: &'a str,
    reproduce: &'a str,
}

fn stored_found(found: &Found) -> StoredFound<'_> {
    StoredFound {
        anomalies: &found.anomalies,
        reason: &found.reason,
        settings: found.settings.as_deref(),
        trigger: found.trigger.as_deref(),
        cause: found.cause.as_deref(),
        suspect: found.suspect.as_deref(),
        needs: &found.needs,
        writes: found.writes.as_ref(),
        explanation: found.explanation.clone(),
        diagram: if found.diagram.is_empty() {
            Vec::new()
        } else {
            crate::calls::lines(&found.diagram)
        },
        related: found.related.iter().map(stored_found).collect(),
        after_ms: found.after.as_millis(),
        lifetime: found.lifetime,
        times: found.times,
        folder: found.folder.as_deref(),
        history: found.history.as_deref(),
        test: found.test.as_deref(),
        recurs: &found.recurs,
        reproduce: &found.reproduce,
    }
}

/// The bytes of hunt.json.
pub fn write(hunt: &Hunt) -> Vec<u8> {
    let lifetimes = hunt.lifetimes;
    let growth = hunt.growth.iter().map(|growth| StoredGrowth {
        after_ms: growth.after.as_millis(),
        behaviours: growth.behaviours,
    });
    let faults = hunt.faults.iter().map(|f| StoredFault {
        kind: &f.kind,
        lifetimes: &f.lifetimes,
        possible: &f.possible,
    });
    let outages = hunt.outages.0.iter().map(|outage| StoredOutage {
        kind: &outage.target.kind,
        role: &outage.target.role,
        all_nodes: outage.target.all_nodes,
        length_ms: outage.length.as_millis(),
        tried: outage.is_tried,
    });
    let stored = StoredHunt {
        format: FORMAT,
        name: &hunt.name,
        seed: hunt.seed,
        reproduce: &hunt.reproduce,
        started: &hunt.started,
        took_ms: hunt.took.as_millis(),
        over: hunt.over,
        verdict: hunt.verdict.word(),
        reason: &hunt.reason,
        lifetimes: StoredLifetimes {
            valid: lifetimes.valid,
            unknown: lifetimes.unknown,
            invalid: lifetimes.invalid,
            failed: lifetimes.failed,
        },
        known_behaviours: hunt.known,
        growth: growth.collect(),
        roles: &hunt.roles,
        faults: faults.collect(),
        crash_points: &hunt.crash_points,
        calls: &hunt.calls,
        outages: outages.collect(),
        pairs: &hunt.pairs,
        excluded: &hunt.excluded,
        waived: &hunt.waivers,
        tried_points: hunt.tried_points(),
        failed_actions: &hunt.failed_actions,
        strategies_ms: hunt
            .strategies
            .iter()
            .map(|(name, time)| (&**name, time.as_millis()))
            .collect(),
        tried_faults: &hunt.tried_faults,
        untried_faults: &hunt.untried_faults,
        rest_ms: hunt.rest.as_millis(),
        undecided: &hunt.undecided,
        reproduce_doubt: hunt.reproduce_doubt.as_deref(),
        known: &hunt.known_bugs,
        shard: hunt.shard,
        found: hunt.found.iter().map(stored_found).collect(),
    };
    let mut bytes = serde_json::to_vec_pretty(&stored).unwrap_or_default();
    bytes.push(b'\n');
    bytes
}

/// What suites and merged reports need of hunt.json. The fields are those of [`Hunt`].
#[derive(Deserialize)]
#[allow(missing_docs)]
pub struct HuntResult {
    format: u32,
    pub name: String,
    pub seed: u64,
    pub reproduce: String,
    pub started: String,
    pub took_ms: u64,
    pub over: bool,
    pub verdict: String,
    pub reason: String,
    pub found: Vec<FoundResult>,
    #[serde(default)]
    pub known: Vec<KnownBug>,
    #[serde(default)]
    pub tried_points: BTreeMap<Property, bool>,
    pub shard: Option<danso_record::shard::Shard>,
}

/// The same for a [`Found`].
#[derive(Deserialize)]
#[allow(missing_docs)]
pub struct FoundResult {
    pub anomalies: Vec<String>,
    pub reason: String,
    pub cause: Option<String>,
    pub explanation: Option<Box<Explanation>>,
    pub folder: Option<String>,
    pub test: Option<String>,
    pub recurs: String,
    pub reproduce: String,
    #[serde(default)]
    pub related: Vec<FoundResult>,
}

/// Reads hunt.json.
///
/// # Errors
/// If it is not in this format: one line.
pub fn read(bytes: &[u8]) -> Result<HuntResult, String> {
    let hunt: HuntResult = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
    match hunt.format {
        FORMAT => Ok(hunt),
        other => Err(format!("format {other} is not supported: use the danso that wrote it")),
    }
}
