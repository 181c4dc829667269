//! [`Results`]: everything known after a run or a check; stored as `results.json`.

use std::collections::BTreeMap;

use crate::history::Counts;
use crate::{FaultId, Finding, IsolationLevels, Name, NodeId, Time, Verdict};

/// The verdict and its evidence.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Results {
    /// The worst of the findings.
    pub verdict: Verdict,
    /// One sentence: the reason for the verdict.
    pub reason: String,
    /// The run's seed, if the history came from a run.
    pub seed: Option<u64>,
    /// The exact command that reproduces it.
    pub reproduce: String,
    /// What each checker found.
    pub findings: Vec<Finding>,
    /// The isolation levels that the history allows, by the name of the checker that decided them.
    pub levels: BTreeMap<Name, IsolationLevels>,
    /// The injected faults and their effects.
    pub faults: Vec<FaultReport>,
    /// The number of operations by name and outcome.
    pub counts: BTreeMap<String, Counts>,
    /// The machine, the versions, the network backend.
    pub environment: BTreeMap<String, String>,
    /// Why the run ended early, if it did.
    pub interrupted: Option<String>,
}

/// The course of one injection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultReport {
    /// Its id in plan and history.
    pub id: FaultId,
    /// Its kind.
    pub kind: Name,
    /// The nodes it affected.
    pub nodes: Vec<NodeId>,
    /// When it was injected; `None` if it never was.
    pub start: Option<Time>,
    /// When it was healed; `None` if it never was.
    pub stop: Option<Time>,
    /// Whether its effect was observed: packets dropped, a pid gone, a process stopped.
    pub bit: bool,
    /// The effect as text, or why there is none.
    pub effect: String,
}

impl FaultReport {
    /// Whether its effect was observed, or is assumed because it cannot be observed.
    pub fn took_effect(&self) -> bool {
        self.bit
    }
}
