//! [`LevelDecider`]: from the cycles of dependencies to the levels that allow transactions on lists or
//! registers.

use std::cell::LazyCell;

use danso_checkers_common::limits::{CheckError, LimitExceeded};
use danso_vocab::{Limits, Stop};

use crate::cases::{CycleCases, Evidence};
use crate::classes::OrderKind;
use crate::explain::{self, CAUSES_CYCLE};
use crate::levels::{LevelStatuses, level_prohibits};
use crate::partial::Classification;
use crate::report::AnomalyCollector;
use crate::views::{self, LevelVerdict, ViewLevel, ViewResult};
use crate::weak::ReadsFrom;

/// See the [module](self).
pub(super) struct LevelDecider<'c> {
    pub(super) classification: Classification,
    /// Whether any transaction depends on what another one did.
    pub(super) is_tested: bool,
    pub(super) evidence: &'c dyn Evidence,
    /// Cycles if every order of the versions that agrees with this order loses an update. All
    /// transactions that replace the same version have been reported before.
    pub(super) lost_update: &'c dyn Fn(OrderKind) -> Result<Option<CycleCases>, LimitExceeded>,
    /// What transactions read from each other.
    pub(super) reads_from: &'c dyn Fn() -> ReadsFrom,
    /// The levels of `views` that have been decided before.
    pub(super) views: Vec<(ViewLevel, ViewResult)>,
}

/// The forms of cursor stability: each with the level that it extends, its anomaly and its order.
const CURSOR_STABILITY_LEVELS: [(&str, &str, &str, OrderKind); 2] = [
    ("cursor-stability", "read-committed", "lost-update", OrderKind::Data),
    (
        "strong-session-cursor-stability",
        "strong-session-read-committed",
        "lost-update-process",
        OrderKind::Process,
    ),
];

impl LevelDecider<'_> {
    /// Reports the cycles, and decides which levels allow the history.
    ///
    /// # Errors
    /// If it tests nothing.
    pub(super) fn decide(
        self,
        report: &mut AnomalyCollector<'_>,
        limits: &Limits,
    ) -> Result<LevelStatuses, CheckError> {
        let (classification, stop) = (&self.classification, &limits.stop);
        for cycle in &classification.cycles {
            let name = cycle.bound.name();
            let explain = || {
                explain::cases(
                    name,
                    &classification.cases(cycle),
                    CAUSES_CYCLE,
                    self.evidence,
                    stop,
                )
            };
            report.anomaly(name, explain);
        }
        let mut statuses = LevelStatuses::new(report.names());
        if report.names().any(|name| report.ends_with(name)) {
            return Ok(statuses);
        }
        for (bound, why) in &classification.undecided {
            report.undecided(bound.name(), why);
        }
        statuses.allow_by_cycles(|level| {
            let mut undecided = classification.undecided.iter();
            let open = undecided.find(|(bound, _)| level_prohibits(level, bound.name()));
            open.map(|(_, why)| *why)
        });
        self.check_updates(&mut statuses, report, limits);
        let is_tested = self.is_tested;
        self.check_views(&mut statuses, report, stop);
        if !is_tested && !report.is_violated() {
            return Err(CheckError::Input(
                "no transaction depends on another one, so nothing was tested".to_owned(),
            ));
        }
        Ok(statuses)
    }

    /// Decides cursor stability.
    fn check_updates(
        &self,
        statuses: &mut LevelStatuses,
        report: &mut AnomalyCollector<'_>,
        limits: &Limits,
    ) {
        for (level, weaker, lost, order) in CURSOR_STABILITY_LEVELS {
            let (requirement, is_rare) = (report.requirement(), order == OrderKind::Process);
            // A level that results do not list is worth a search only if it was asked for.
            let matters = !is_rare
                || requirement.lists_all()
                || requirement.names(lost)
                || requirement.implies(level) && !report.is_violated();
            if !matters || statuses.is_allowed(level) {
                continue;
            }
            if !statuses.is_undecided(level) || !statuses.is_allowed(weaker) {
                if is_rare {
                    report.undecided(lost, "a more severe anomaly was found");
                }
                continue;
            }
            match (self.lost_update)(order) {
                Ok(None) => statuses.allow(level),
                Ok(Some(cases)) => {
                    let (evidence, stop) = (self.evidence, &limits.stop);
                    report.anomaly(lost, || {
                        explain::cases(lost, &cases, "loses an update", evidence, stop)
                    });
                    statuses.rule_out(lost);
                }
                Err(why) => {
                    statuses.give_up(level, why);
                    report.undecided(lost, why);
                }
            }
        }
    }

    fn check_views(
        self,
        statuses: &mut LevelStatuses,
        report: &mut AnomalyCollector<'_>,
        stop: &Stop,
    ) {
        let LevelDecider { evidence, reads_from, views: mut decided, .. } = self;
        for (view, _) in decided.iter().filter(|(_, found)| matches!(found, Ok(None))) {
            statuses.allow(view.name);
        }
        let reads_from = LazyCell::new(reads_from);
        views::decide_all(statuses, report, |view| {
            let found = match decided.iter().position(|(known, _)| *known == view) {
                Some(at) => decided.swap_remove(at).1,
                None => view.violation(&reads_from, stop),
            };
            match found {
                Ok(None) => LevelVerdict::Allowed,
                Ok(Some(cases)) => {
                    let explain =
                        move || explain::cases(view.anomaly, &cases, CAUSES_CYCLE, evidence, stop);
                    LevelVerdict::RuledOut(view.anomaly, Box::new(explain))
                }
                Err(why) => LevelVerdict::Undecided(why),
            }
        });
    }
}
