//! [`ChainKind`]: the experiments that share a run. Those that not every system promises to tolerate
//! get runs of their own, so that an anomaly shows what it needs.

use crate::hunt::site::{PointAction, Situation};

/// Up to this many points, a hunt of ten minutes has time for follow-ups at the important ones.
const FEW_POINTS: usize = 100;

/// What a chain tries. The first chains of a hunt have these kinds, in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ChainKind {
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
    Elections,
    /// These excuse later failures of their node, which would hide those after other experiments.
    FailedCalls,
}

impl ChainKind {
    pub(super) const ALL: [ChainKind; 7] = [
        ChainKind::Crashes,
        ChainKind::NewPoints,
        ChainKind::Posix,
        ChainKind::FailedWrites,
        ChainKind::FirstStart,
        ChainKind::Elections,
        ChainKind::FailedCalls,
    ];

    /// Its part of the time, relative to the others. Replicas repair most damage of a single disk.
    pub(super) fn share(self, has_cluster: bool, points: usize) -> u32 {
        match (self, has_cluster) {
            (ChainKind::Crashes, _) => 24,
            (ChainKind::NewPoints, _) if points > FEW_POINTS => 36,
            (ChainKind::NewPoints, _) => 4,
            (ChainKind::Posix, false) => 8,
            (ChainKind::FailedWrites, false) => 4,
            (ChainKind::Elections, _) | (ChainKind::FirstStart, false) => 3,
            (ChainKind::Posix, true) => 2,
            (ChainKind::FailedWrites | ChainKind::FirstStart | ChainKind::FailedCalls, _) => 1,
        }
    }

    /// Those of the `allowed` actions that it uses.
    pub(super) fn actions(self, allowed: &[PointAction]) -> Vec<PointAction> {
        use PointAction::{HoldThenKill, Kill, PowerFailure, Stall, TornWrites};
        let own: &[PointAction] = match self {
            ChainKind::Crashes => &[Kill, HoldThenKill, Stall, PowerFailure, TornWrites],
            ChainKind::NewPoints if allowed.contains(&Kill) => &[Kill],
            ChainKind::NewPoints => &[PowerFailure],
            ChainKind::Posix => &[PointAction::Posix],
            ChainKind::FailedWrites => &[PointAction::ShortWrite, PointAction::FailedFsync],
            ChainKind::FirstStart => &[Kill, PowerFailure, TornWrites],
            ChainKind::Elections => &[PointAction::CutOff],
            ChainKind::FailedCalls => &[PointAction::FailCall],
        };
        own.iter().copied().filter(|action| allowed.contains(action)).collect()
    }

    /// Whether it tries the sites of this situation.
    pub(super) fn covers(self, situation: &Situation) -> bool {
        match situation {
            Situation::FirstStart(_) => self == ChainKind::FirstStart,
            Situation::Elections => self == ChainKind::Elections,
            _ => !matches!(self, ChainKind::FirstStart | ChainKind::Elections),
        }
    }
}
