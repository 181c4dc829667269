//! The levels that classes of cycles do not decide: monotonic atomic view, read atomic and causal
//! consistency, each with and without the order of processes.

use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{Anomaly, Stop};

use crate::cases::CycleCases;
use crate::levels::{LevelStatuses, Requirement};
use crate::report::AnomalyCollector;
use crate::weak::{ReadsFrom, WeakLevel, find_violation};

/// One of these levels.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct ViewLevel {
    pub(crate) name: &'static str,
    pub(crate) level: WeakLevel,
    /// Whether the order of each process counts.
    sessions: bool,
    /// The anomaly that violates it and no weaker level.
    pub(crate) anomaly: &'static str,
}

const fn view(
    name: &'static str,
    level: WeakLevel,
    sessions: bool,
    anomaly: &'static str,
) -> ViewLevel {
    ViewLevel { name, level, sessions, anomaly }
}

/// The levels, each after those that it implies.
pub(crate) const VIEWS: [ViewLevel; 6] = {
    use WeakLevel::{Causal, MonotonicAtomicView, ReadAtomic};
    [
        view("monotonic-atomic-view", MonotonicAtomicView, false, "observed-transaction-vanishes"),
        view("read-atomic", ReadAtomic, false, "fractured-read"),
        view("causal-cerone", Causal, false, "causality-violation"),
        view(
            "strong-session-monotonic-atomic-view",
            MonotonicAtomicView,
            true,
            "observed-transaction-vanishes-process",
        ),
        view("strong-session-read-atomic", ReadAtomic, true, "fractured-read-process"),
        view("causal", Causal, true, "causality-violation-process"),
    ]
};

/// Cycles that violate a level, if there are any.
pub(crate) type ViewResult = Result<Option<CycleCases>, LimitExceeded>;

impl ViewLevel {
    /// Decides the level for transactions that read only committed versions.
    pub(crate) fn violation(self, reads_from: &ReadsFrom, stop: &Stop) -> ViewResult {
        let found = find_violation(reads_from, self.level, self.sessions, stop)?;
        Ok(found.map(|violation| reads_from.cases(&violation, self.sessions)))
    }
}

/// Decides those levels that are required. That takes polynomial time, so it is done before the
/// search for an order of versions, which may use up all time.
pub(crate) fn required(
    requirement: &Requirement,
    reads_from: &dyn Fn() -> ReadsFrom,
    stop: &Stop,
) -> Vec<(ViewLevel, ViewResult)> {
    let is_required = |view: &ViewLevel| requirement.levels().any(|level| level == view.name);
    let views = VIEWS.into_iter().filter(is_required);
    views.map(|view| (view, view.violation(&reads_from(), stop))).collect()
}

/// Whether a level allows a history.
pub(crate) enum LevelVerdict<'a> {
    Allowed,
    /// The name of the anomaly, and how to explain it.
    RuledOut(&'static str, Box<dyn FnOnce() -> Anomaly + 'a>),
    /// Why it is not known.
    Undecided(LimitExceeded),
}

/// Decides these levels, unless they are decided already.
pub(crate) fn decide_all<'a>(
    statuses: &mut LevelStatuses,
    report: &mut AnomalyCollector<'_>,
    mut decide: impl FnMut(ViewLevel) -> LevelVerdict<'a>,
) {
    for view in VIEWS {
        if statuses.is_allowed(view.name) {
            continue;
        }
        if !statuses.is_undecided(view.name) {
            report.undecided(view.anomaly, "a more severe anomaly was found");
            continue;
        }
        match decide(view) {
            LevelVerdict::Allowed => statuses.allow(view.name),
            LevelVerdict::RuledOut(name, explain) => {
                report.anomaly(name, explain);
                statuses.rule_out(name);
            }
            LevelVerdict::Undecided(why) => {
                statuses.give_up(view.name, why);
                report.undecided(view.anomaly, why);
            }
        }
    }
}
