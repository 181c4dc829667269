//! Running checkers within limits of time and memory.

use std::collections::BTreeMap;
use std::sync::mpsc;

use danso_vocab::{Checker, Finding, History, IsolationLevels, Limits, Name, Stop};

use super::clockless;
use crate::check::budget::Budget;
use crate::common::observer::Activity;

/// The isolation levels that allow a history, by the checker that decided them.
pub(crate) type Levels = BTreeMap<Name, IsolationLevels>;

/// The finding of each checker. A checker that panics is `unknown`: it has decided nothing.
pub fn check(
    history: &History,
    checkers: &[Box<dyn Checker>],
    budget: &Budget,
) -> (Vec<Finding>, Levels) {
    let checked: Vec<_> =
        within(budget, |limits| checkers.iter().map(|c| guarded(&**c, history, limits)).collect());
    let (mut findings, mut all) = (Vec::new(), Levels::new());
    for (finding, levels) in checked {
        all.extend(levels.map(|levels| (finding.checker.clone(), levels)));
        findings.push(finding);
    }
    (findings, all)
}

/// The result of work that obeys the limits.
pub fn within<T>(budget: &Budget, work: impl FnOnce(&Limits) -> T) -> T {
    let stop = Stop::new();
    let limits = budget.limits(stop.clone());
    let _activity = budget.observer.begin(Activity::Checking(limits.progress.clone()));
    let (done, waiting) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            if waiting.recv_timeout(budget.time_left()) == Err(mpsc::RecvTimeoutError::Timeout) {
                stop.trip();
            }
        });
        let made = work(&limits);
        drop(done);
        made
    })
}

fn guarded(
    checker: &dyn Checker,
    history: &History,
    limits: &Limits,
) -> (Finding, Option<IsolationLevels>) {
    let run = std::panic::AssertUnwindSafe(|| checker.check_levels(history, limits));
    let (mut finding, mut levels) = std::panic::catch_unwind(run).unwrap_or_else(|_| {
        let why = "the checker itself failed (its message is on stderr); please report this";
        (Finding::unknown(checker.name(), why), None)
    });
    if !history.has_real_time() {
        clockless::qualify(checker, &mut finding, levels.as_mut());
    }
    (finding, levels)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::common::observer::Silent;

    struct Panics;

    impl Checker for Panics {
        fn name(&self) -> &'static str {
            "panics"
        }

        fn decides(&self) -> &'static str {
            "nothing"
        }

        fn check(&self, _: &History, _: &Limits) -> Finding {
            panic!("on purpose");
        }
    }

    struct Obeys;

    impl Checker for Obeys {
        fn name(&self) -> &'static str {
            "obeys"
        }

        fn decides(&self) -> &'static str {
            "nothing"
        }

        fn check(&self, _: &History, limits: &Limits) -> Finding {
            while !limits.stop.is_tripped() {
                std::thread::sleep(Duration::from_millis(1));
            }
            Finding::unknown("obeys", "stopped")
        }
    }

    #[test]
    fn a_panic_is_unknown_and_time_runs_out() {
        let budget = Budget::new(Duration::from_millis(30), 1 << 30, None, &Silent);
        let checkers: [Box<dyn Checker>; 2] = [Box::new(Panics), Box::new(Obeys)];
        let (findings, _) = check(&History::default(), &checkers, &budget);
        assert!(findings.iter().all(|f| f.verdict == danso_vocab::Verdict::Unknown));
    }

    #[test]
    fn work_shares_the_deadline_of_a_started_budget() {
        let budget = Budget::new(Duration::from_millis(20), 1 << 30, None, &Silent);
        let started = budget.started();
        within(&started, |limits| Obeys.check(&History::default(), limits));
        assert_eq!((started.time_left(), budget.time_left()), (Duration::ZERO, budget.time));
    }
}
