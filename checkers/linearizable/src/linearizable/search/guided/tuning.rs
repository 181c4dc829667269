//! [`Tuning`]: the costs and limits of the guided engine, chosen on simulated histories.

use super::super::super::beam::Pace;

/// The cost of each hint that a move contradicts.
pub(super) const AGAINST_HINT: i64 = 12;
/// The cost of an operation of unknown outcome that takes an id which another one needs. It is not
/// tried at all until the search has failed more often than this at one response.
pub(super) const AGAINST_CHAIN: i64 = 24;
pub(super) const FAILURES_WITH_CHAINS: usize = 3;
/// The cost of an order that has led to a dead end.
pub(super) const AGAINST_LEARNED: i64 = 48;
/// What a change saves whose result fits.
pub(super) const FITS: i64 = 12;
/// What a move saves after which the model expects more nearly the result of a difficult operation.
pub(super) const CLOSER: i64 = 10;

/// What depends on how much the hints say.
pub(super) struct Tuning {
    /// The cost of an open operation other than the one that responds, and what is added if it just
    /// began. The search alternates between two of these while it fails at one response.
    pub(super) early: [(i64, i64); 2],
    /// The same for an observer whose result fits.
    pub(super) observed: (i64, i64),
    /// Whether these costs are computed again at each response.
    pub(super) is_retimed: bool,
    /// The cost of an operation of unknown outcome, and what is added whenever its age doubles.
    pub(super) unknown: (i64, i64),
    /// What is added if no result shows its value.
    pub(super) unseen: i64,
    /// The moves that are tried at one response for each unit of width.
    pub(super) moves_per_width: usize,
    /// How many times as many are tried while no configuration has passed it: the first time, and
    /// after the search came back to it.
    pub(super) persistence: (usize, usize),
    pub(super) pace: Pace,
}

/// Where values show the order of most operations.
pub(super) const BY_VALUES: Tuning = Tuning {
    early: [(4, 4); 2],
    observed: (-12, 0),
    is_retimed: false,
    unknown: (5, 5),
    unseen: 12,
    moves_per_width: 4,
    persistence: (8, 128),
    pace: Pace::STEADY,
};

/// Where little is known but the times. Results then often fit by chance, and dead ends are frequent.
pub(super) const BY_TIMES: Tuning = Tuning {
    early: [(2, 8), (1, 3)],
    observed: (-8, 8),
    is_retimed: true,
    unknown: (8, 4),
    unseen: 4,
    moves_per_width: 6,
    persistence: (4, 4),
    pace: Pace { failures_per_doubling: 3, halvings_per_horizon: 4 },
};
