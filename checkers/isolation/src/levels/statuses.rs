//! [`LevelStatuses`]: which levels allow a history, and why others are undecided.

use std::fmt::Display;

use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{IsolationLevel, IsolationLevels, LevelStatus};

use super::lattice::{
    IMPLIED, IMPLIED_WITH_SEARCHES, Implications, LEVELS, LevelSpec, contains, level_index,
};
use super::{Requirement, prohibiting, reported, severity, weakest};

/// Levels that allow a history without the cycles that they prohibit.
const DECIDED_BY_CYCLES: [&str; 18] = [
    "strict-serializable",
    "strong-session-serializable",
    "serializable",
    "strong-session-repeatable-read",
    "repeatable-read",
    "strong-snapshot-isolation",
    "strong-session-snapshot-isolation",
    "snapshot-isolation",
    "strong-session-parallel-snapshot-isolation",
    "parallel-snapshot-isolation",
    "strong-session-consistent-view",
    "consistent-view",
    "strong-read-committed",
    "strong-session-read-committed",
    "read-committed",
    "strong-read-uncommitted",
    "strong-session-read-uncommitted",
    "read-uncommitted",
];

/// Which levels allow a history, as far as it is known.
pub(crate) struct LevelStatuses {
    levels: Vec<LevelStatus>,
    /// The levels whose search ended without a result, and why.
    given_up: Vec<(usize, String)>,
    implied: &'static Implications,
}

impl LevelStatuses {
    /// After these anomalies were found.
    pub(crate) fn new(anomalies: impl IntoIterator<Item = &'static str>) -> LevelStatuses {
        let levels = vec![LevelStatus::Undecided; LEVELS.len()];
        let mut statuses = LevelStatuses { levels, given_up: Vec::new(), implied: &IMPLIED };
        let mut anomalies: Vec<&str> = anomalies.into_iter().collect();
        anomalies.sort_by_key(|name| severity(name));
        anomalies.into_iter().for_each(|anomaly| statuses.rule_out(anomaly));
        statuses
    }

    /// After these anomalies were found in transactions that search for rows.
    pub(crate) fn with_searches(
        anomalies: impl IntoIterator<Item = &'static str>,
    ) -> LevelStatuses {
        LevelStatuses { implied: &IMPLIED_WITH_SEARCHES, ..LevelStatuses::new(anomalies) }
    }

    /// Rules out all levels that prohibit an anomaly.
    pub(crate) fn rule_out(&mut self, anomaly: &'static str) {
        self.rule_out_each([anomaly].into_iter());
    }

    /// Rules out the levels that prohibit each of these anomalies, of which the history has one.
    pub(crate) fn rule_out_each(&mut self, anomalies: impl Iterator<Item = &'static str> + Clone) {
        let anomaly = weakest(anomalies.clone());
        let set = anomalies.fold(prohibiting(anomaly), |set, other| set & prohibiting(other));
        for (at, status) in self.levels.iter_mut().enumerate() {
            if contains(set, at) && !matches!(status, LevelStatus::RuledOut { .. }) {
                *status = LevelStatus::RuledOut { anomaly: reported(anomaly).into() };
            }
        }
    }

    /// Whether neither an anomaly nor a proof decides a level.
    pub(crate) fn is_undecided(&self, level: &str) -> bool {
        self.levels[level_index(level)] == LevelStatus::Undecided
    }

    pub(crate) fn is_allowed(&self, level: &str) -> bool {
        self.levels[level_index(level)] == LevelStatus::Allowed
    }

    /// Adds the proof that a level allows the history, unless it is ruled out. Weaker levels then
    /// allow it, too.
    pub(crate) fn allow(&mut self, level: &str) {
        if !self.is_undecided(level) {
            return;
        }
        let set = self.implied[level_index(level)];
        for (at, status) in self.levels.iter_mut().enumerate() {
            if contains(set, at) {
                debug_assert!(
                    !matches!(status, LevelStatus::RuledOut { .. }),
                    "{level} allows it, so {} does",
                    LEVELS[at].name
                );
                *status = LevelStatus::Allowed;
            }
        }
    }

    /// Allows the levels that allow one reading of the history.
    pub(crate) fn allow_as(&mut self, reading: LevelStatuses) {
        for LevelSpec { name, .. } in LEVELS {
            if reading.is_allowed(name) {
                self.allow(name);
            } else if reading.is_undecided(name) {
                self.give_up(name, reading.why_undecided(name));
            }
        }
    }

    /// Allows the levels that cycles of dependencies decide, except where `why` says why one is not
    /// decided.
    pub(crate) fn allow_by_cycles(&mut self, why: impl Fn(&str) -> Option<LimitExceeded>) {
        for level in DECIDED_BY_CYCLES {
            match why(level) {
                Some(why) => self.give_up(level, why),
                None => self.allow(level),
            }
        }
    }

    /// Adds why a level could not be decided.
    pub(crate) fn give_up(&mut self, level: &str, why: impl Display) {
        if self.is_undecided(level) {
            self.given_up.push((level_index(level), why.to_string()));
        }
    }

    /// Why a level is undecided.
    pub(crate) fn why_undecided(&self, level: &str) -> String {
        let (level, sets) = (level_index(level), self.implied);
        let proves = |other: usize| contains(sets[other], level);
        let open = |other: usize| self.levels[other] == LevelStatus::Undecided;
        if let Some((_, why)) = self.given_up.iter().find(|(other, _)| *other == level) {
            return why.clone();
        }
        if let Some((other, why)) = self.given_up.iter().find(|(o, _)| proves(*o) && open(*o)) {
            return format!("{} would prove it, but {why}", LEVELS[*other].name);
        }
        // Some levels have no search of their own.
        let mut stronger = (level + 1..LEVELS.len()).filter(|other| {
            let LevelSpec { name, listed, .. } = LEVELS[*other];
            proves(*other) && (listed || DECIDED_BY_CYCLES.contains(&name))
        });
        let ruled_out = stronger.find_map(|other| match &self.levels[other] {
            LevelStatus::RuledOut { anomaly } => Some((LEVELS[other].name, anomaly)),
            _ => None,
        });
        match ruled_out {
            Some((other, anomaly)) => {
                format!("it is only proved by {other}, which {anomaly} rules out")
            }
            None => "no search decides it".to_owned(),
        }
    }

    /// The levels for a finding.
    pub(crate) fn finish(self, requirement: &Requirement) -> IsolationLevels {
        let is_shown = |at: &usize| {
            LEVELS[*at].listed
                || requirement.levels.contains(at)
                || requirement.lists_all && self.levels[*at] != LevelStatus::Undecided
        };
        let shown: Vec<usize> = (0..LEVELS.len()).filter(is_shown).collect();
        let name = |at: &usize| LEVELS[*at].name.into();
        let below = |at: usize| self.implied[at] & !(1 << at);
        let level = |at: &usize| {
            let weaker = || shown.iter().filter(|other| contains(below(*at), **other));
            // Levels that are not shown are bridged.
            let indirect = weaker().fold(0, |set, other| set | below(*other));
            let implies = weaker().filter(|other| !contains(indirect, **other)).map(name).collect();
            IsolationLevel { name: name(at), implies, status: self.levels[*at].clone() }
        };
        IsolationLevels {
            required: requirement.levels.iter().map(name).collect(),
            levels: shown.iter().map(level).collect(),
        }
    }
}
