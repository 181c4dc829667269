//! [`FaultReport`]: what became of a planned injection.

use serde::{Deserialize, Serialize};

use crate::{FaultId, Name, NodeId, Time};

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
    /// What became of it.
    pub status: FaultStatus,
    /// The effect as text, or why there is none.
    pub effect: String,
}

impl FaultReport {
    /// The words for [`FaultStatus::Applied`].
    pub const NOT_OBSERVED: &str = "applied, not observed";

    /// Whether its effect was observed, or is assumed because it cannot be observed.
    pub fn took_effect(&self) -> bool {
        matches!(self.status, FaultStatus::TookEffect | FaultStatus::Applied)
    }

    /// Whether its effect is only assumed.
    pub fn is_only_applied(&self) -> bool {
        self.status == FaultStatus::Applied
    }
}

/// What became of a planned injection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultStatus {
    /// Its effect was observed: packets dropped, a pid gone, a process stopped.
    TookEffect,
    /// It was injected, and its effect is assumed because it cannot be observed.
    Applied,
    /// It was injected and healed without an observed effect.
    NoEffect,
    /// It was injected and never healed.
    NeverHealed,
    /// No node reached its point.
    NotReached,
    /// It waited for another injection, or for nodes to restart, until that was too late.
    Skipped,
    /// It was not injected for another reason, or for one that is not known.
    NeverBegan,
}

impl FaultStatus {
    /// The text for the effect of a fault with this status.
    pub fn effect(self, details: &str) -> String {
        let prefix = match self {
            FaultStatus::Applied => FaultReport::NOT_OBSERVED,
            FaultStatus::NotReached => "not reached",
            FaultStatus::Skipped => "skipped",
            _ => return details.to_owned(),
        };
        format!("{prefix}: {details}")
    }
}
