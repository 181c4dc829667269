//! [`FaultStatus`]: what became of a planned injection.

use crate::results::FaultReport;

/// What became of a planned injection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultStatus {
    /// Its effect was observed.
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
    /// The status in a stored report. Only the history records why a fault never began.
    pub fn from_report(report: &FaultReport) -> FaultStatus {
        match (report.took_effect(), report.start, report.stop) {
            (true, ..) if report.is_only_applied() => FaultStatus::Applied,
            (true, ..) => FaultStatus::TookEffect,
            (false, None, _) => FaultStatus::NeverBegan,
            (false, Some(_), None) => FaultStatus::NeverHealed,
            (false, Some(_), Some(_)) => FaultStatus::NoEffect,
        }
    }

    /// The stored effect of a fault with this status.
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

impl FaultReport {
    /// How the effect of a fault begins that another system reports as injected, and that danso
    /// cannot observe.
    pub const NOT_OBSERVED: &str = "applied, not observed";

    /// Whether its effect is assumed because another system reports it as injected.
    pub fn is_only_applied(&self) -> bool {
        self.bit && self.effect.starts_with(Self::NOT_OBSERVED)
    }
}
