//! [`Focus`]: which experiments a hunt postpones: those of other shards, and those at the points of
//! bugs that it knows. These points get separate runs, since their anomalies would hide others.

use std::collections::BTreeSet;

use danso_record::shard::Shard;
use danso_vocab::Rng;
use danso_vocab::point::Point;

use crate::experiment::run_kind::CallFaults;

/// One of this many runs of a strategy is at the points of known bugs, where another check may fail.
/// Their calls also have a run in the first pass.
const KNOWN_PERIOD: usize = 8;

/// See the [module](self).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Focus {
    pub(crate) shard: Option<Shard>,
    /// Each with the faults that show its bug; `None` stands for all.
    known: BTreeSet<(Point, Option<CallFaults>)>,
}

/// The points at which a run has its faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PointSet {
    WithoutBugs,
    WithKnownBugs,
}

/// A hash that is the same in every hunt, on every machine and in later versions.
pub(crate) fn identity(parts: &[&str]) -> u64 {
    parts.iter().fold(Rng::new(0), |hash, part| hash.split(part)).seed()
}

impl Focus {
    /// Whether the experiments with this [`identity`] belong to this shard.
    pub(crate) fn is_own(&self, identity: impl FnOnce() -> u64) -> bool {
        self.shard.is_none_or(|shard| shard.has(identity()))
    }

    /// Adds the point of a bug. Returns whether it is new.
    pub(crate) fn add_known(&mut self, point: &Point, faults: Option<CallFaults>) -> bool {
        !self.is_known(point, faults) && self.known.insert((point.clone(), faults))
    }

    pub(crate) fn is_known(&self, point: &Point, faults: Option<CallFaults>) -> bool {
        self.known
            .iter()
            .any(|(own, with)| own.matches(point) && (with.is_none() || *with == faults))
    }

    /// The set to which a point belongs in a run of these faults.
    pub(crate) fn set_of(&self, point: &Point, faults: Option<CallFaults>) -> PointSet {
        if self.is_known(point, faults) { PointSet::WithKnownBugs } else { PointSet::WithoutBugs }
    }

    /// Whether the next run of a strategy with this many runs is at the known points.
    pub(crate) fn are_known_due(&self, runs: usize) -> bool {
        !self.known.is_empty() && runs % KNOWN_PERIOD == KNOWN_PERIOD / 2
    }
}
