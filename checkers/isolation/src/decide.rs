//! [`Case`]: from the cycles of dependencies to the levels that allow transactions on lists or
//! registers.

use std::cell::LazyCell;

use danso_vocab::{Limits, Stop};

use super::cases::{Cases, Evidence};
use super::classes::Order;
use super::explain::{self, CYCLE};
use super::levels::{Standing, level_prohibits};
use super::open::{Judged, Undecided};
use super::reach::Stopped;
use super::report::{LATE, Report};
use super::views::{self, Answer, View, Violation};
use super::weak::Flow;

/// See the [module](self).
pub(super) struct Case<'c> {
    pub(super) judged: Judged,
    /// Whether any transaction depends on what another one did.
    pub(super) is_tested: bool,
    pub(super) evidence: &'c dyn Evidence,
    /// Cycles if every order of the versions that agrees with this order loses an update. All
    /// transactions that replace the same version have been reported before.
    pub(super) lost_update: &'c dyn Fn(Order) -> Result<Option<Cases>, Undecided>,
    /// What transactions read from each other.
    pub(super) flow: &'c dyn Fn() -> Flow,
    /// The levels of `views` that have been decided before.
    pub(super) views: Vec<(View, Violation)>,
}

/// The forms of cursor stability: each with the level that it extends, its anomaly and its order.
const CURSORS: [(&str, &str, &str, Order); 2] = [
    ("cursor-stability", "read-committed", "lost-update", Order::Data),
    (
        "strong-session-cursor-stability",
        "strong-session-read-committed",
        "lost-update-process",
        Order::Process,
    ),
];

impl Case<'_> {
    /// Reports the cycles, and decides which levels allow the history.
    ///
    /// # Errors
    /// If it tests nothing.
    pub(super) fn decide(
        self,
        report: &mut Report<'_>,
        limits: &Limits,
    ) -> Result<Standing, String> {
        let (judged, stop) = (&self.judged, &limits.stop);
        for cycle in &judged.cycles {
            let name = cycle.bound.name();
            let explain = || explain::cases(name, &judged.cases(cycle), CYCLE, self.evidence, stop);
            report.anomaly(name, explain);
        }
        let mut standing = Standing::new(report.names());
        for (bound, why) in &judged.undecided {
            report.undecided(bound.name(), why.words());
        }
        standing.allow_by_cycles(|level| {
            let mut undecided = judged.undecided.iter();
            let open = undecided.find(|(bound, _)| level_prohibits(level, bound.name()));
            open.map(|(_, why)| why.words())
        });
        self.judge_updates(&mut standing, report, limits);
        let is_tested = self.is_tested;
        self.judge_views(&mut standing, report, stop);
        if !is_tested && !report.is_violated() {
            return Err("no transaction depends on another one, so nothing was tested".to_owned());
        }
        Ok(standing)
    }

    /// Decides cursor stability.
    fn judge_updates(&self, standing: &mut Standing, report: &mut Report<'_>, limits: &Limits) {
        for (level, weaker, lost, order) in CURSORS {
            let (requirement, is_rare) = (report.requirement(), order == Order::Process);
            // A level that results do not list is worth a search only if it was asked for.
            let matters = !is_rare
                || requirement.lists_all()
                || requirement.names(lost)
                || requirement.implies(level) && !report.is_violated();
            if !matters || standing.is_allowed(level) {
                continue;
            }
            if !standing.is_open(level) || !standing.is_allowed(weaker) {
                if is_rare {
                    report.undecided(lost, "a more severe anomaly was found");
                }
                continue;
            }
            match (self.lost_update)(order) {
                Ok(None) => standing.allow(level),
                Ok(Some(cases)) => {
                    let (evidence, stop) = (self.evidence, &limits.stop);
                    report.anomaly(lost, || {
                        explain::cases(lost, &cases, "loses an update", evidence, stop)
                    });
                    standing.rule_out(lost);
                }
                Err(why) => {
                    standing.give_up(level, why.words());
                    report.undecided(lost, why.words());
                }
            }
        }
    }

    fn judge_views(self, standing: &mut Standing, report: &mut Report<'_>, stop: &Stop) {
        let Case { evidence, flow, views: mut decided, .. } = self;
        for (view, _) in decided.iter().filter(|(_, found)| matches!(found, Ok(None))) {
            standing.allow(view.name);
        }
        let flow = LazyCell::new(flow);
        views::judge(standing, report, |view| {
            let found = match decided.iter().position(|(known, _)| *known == view) {
                Some(at) => decided.swap_remove(at).1,
                None => view.violation(&flow, stop),
            };
            match found {
                Ok(None) => Answer::Allowed,
                Ok(Some(cases)) => {
                    let explain =
                        move || explain::cases(view.anomaly, &cases, CYCLE, evidence, stop);
                    Answer::RuledOut(view.anomaly, Box::new(explain))
                }
                Err(Stopped) => Answer::Undecided(LATE),
            }
        });
    }
}
