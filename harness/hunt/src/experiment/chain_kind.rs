//! [`ChainKind`]: the experiments that share a run. Those that not every system promises to tolerate
//! get runs of their own, so that an anomaly shows what it needs.

use crate::experiment::site::{PointAction, Situation};

/// What a chain tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChainKind {
    /// Crashes with their follow-ups, and stalls.
    Crashes,
    /// In a cluster, a crash at each point that is not tried yet. Follow-ups need elections, so it
    /// has none.
    NewPoints,
    Posix,
    /// Short writes, and syncs that lose their pages.
    FailedWrites,
    /// A run has only one first start, and so one experiment.
    FirstStart,
    /// These excuse later failures of their node, which would hide those after other experiments.
    FailedCalls,
}

impl ChainKind {
    /// Those of the `allowed` actions that it uses.
    pub(crate) fn actions(self, allowed: &[PointAction]) -> Vec<PointAction> {
        use PointAction::{HoldThenKill, Kill, PowerFailure, Stall, TornWrites};
        let own: &[PointAction] = match self {
            ChainKind::Crashes => &[Kill, HoldThenKill, Stall, PowerFailure, TornWrites],
            ChainKind::NewPoints if allowed.contains(&Kill) => &[Kill],
            ChainKind::NewPoints => &[PowerFailure],
            ChainKind::Posix => &[PointAction::Posix],
            ChainKind::FailedWrites => &[PointAction::ShortWrite, PointAction::FailedFsync],
            ChainKind::FirstStart => &[Kill, PowerFailure, TornWrites],
            ChainKind::FailedCalls => &[PointAction::FailCall],
        };
        own.iter().copied().filter(|action| allowed.contains(action)).collect()
    }

    /// Whether it tries the sites of this situation.
    pub(crate) fn covers(self, situation: &Situation) -> bool {
        matches!(situation, Situation::FirstStart(_)) == (self == ChainKind::FirstStart)
    }
}
