//! The levels that classes of cycles do not decide: monotonic atomic view, read atomic and causal
//! consistency, each with and without the order of processes.

use danso_vocab::{Anomaly, Stop};

use super::cases::Cases;
use super::levels::{Requirement, Standing};
use super::reach::Stopped;
use super::report::Report;
use super::weak::{Flow, Level, breach};

/// One of these levels.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct View {
    pub(crate) name: &'static str,
    pub(crate) level: Level,
    /// Whether the order of each process counts.
    sessions: bool,
    /// The anomaly that violates it and no weaker level.
    pub(crate) anomaly: &'static str,
}

const fn view(name: &'static str, level: Level, sessions: bool, anomaly: &'static str) -> View {
    View { name, level, sessions, anomaly }
}

/// The levels, each after those that it implies.
pub(crate) const VIEWS: [View; 6] = {
    use Level::{Causal, MonotonicAtomicView, ReadAtomic};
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
pub(crate) type Violation = Result<Option<Cases>, Stopped>;

impl View {
    /// Decides the level for transactions that read only committed versions.
    pub(crate) fn violation(self, flow: &Flow, stop: &Stop) -> Violation {
        let found = breach(flow, self.level, self.sessions, stop)?;
        Ok(found.map(|breach| flow.cases(&breach, self.sessions)))
    }
}

/// Decides those levels that are required. That takes polynomial time, so it is done before the
/// search for an order of versions, which may use up all time.
pub(crate) fn required(
    requirement: &Requirement,
    flow: &dyn Fn() -> Flow,
    stop: &Stop,
) -> Vec<(View, Violation)> {
    let is_required = |view: &View| requirement.levels().any(|level| level == view.name);
    let views = VIEWS.into_iter().filter(is_required);
    views.map(|view| (view, view.violation(&flow(), stop))).collect()
}

/// Whether a level allows a history.
pub(crate) enum Answer<'a> {
    Allowed,
    /// The name of the anomaly, and how to explain it.
    RuledOut(&'static str, Box<dyn FnOnce() -> Anomaly + 'a>),
    /// Why it is not known.
    Undecided(&'static str),
}

/// Decides these levels, unless they are decided already.
pub(crate) fn judge<'a>(
    standing: &mut Standing,
    report: &mut Report<'_>,
    mut decide: impl FnMut(View) -> Answer<'a>,
) {
    for view in VIEWS {
        if standing.is_allowed(view.name) {
            continue;
        }
        if !standing.is_open(view.name) {
            report.undecided(view.anomaly, "a more severe anomaly was found");
            continue;
        }
        match decide(view) {
            Answer::Allowed => standing.allow(view.name),
            Answer::RuledOut(name, explain) => {
                report.anomaly(name, explain);
                standing.rule_out(name);
            }
            Answer::Undecided(why) => {
                standing.give_up(view.name, why);
                report.undecided(view.anomaly, why);
            }
        }
    }
}
