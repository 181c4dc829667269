//! Running checkers within limits of time and memory.

mod clockless;

use std::collections::BTreeMap;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_vocab::{Checker, Finding, History, IsolationLevels, Limits, Name, Progress, Stop};

use crate::args::LimitArgs;
use crate::display;
use crate::exit::usage;
use crate::spec::duration;

/// The limits of checking.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    pub(crate) time: Duration,
    /// When the time began to run. Without it, every piece of work has all of it.
    began: Option<Instant>,
    pub(crate) memory: u64,
    threads: usize,
    /// Whether to show progress on screen.
    shown: bool,
}

impl Budget {
    /// The budget from these arguments.
    ///
    /// # Errors
    /// If one is not a time or size.
    pub(crate) fn from_args(args: &LimitArgs) -> anyhow::Result<Budget> {
        Ok(Budget {
            time: duration("--timeout", &args.timeout).map_err(usage)?,
            began: None,
            memory: size(&args.memory).map_err(usage)?,
            threads: args
                .threads
                .or_else(|| std::thread::available_parallelism().ok().map(usize::from))
                .unwrap_or(1)
                .max(1),
            shown: true,
        })
    }

    /// The same without output on screen.
    ///
    /// # Errors
    /// As [`Budget::from_args`].
    pub(crate) fn silent(args: &LimitArgs) -> anyhow::Result<Budget> {
        Ok(Budget { shown: false, ..Budget::from_args(args)? })
    }

    /// The same limits with one deadline for all work from now on.
    pub(crate) fn started(&self) -> Budget {
        Budget { began: Some(Instant::now()), ..self.clone() }
    }

    /// The time until the deadline.
    pub(crate) fn time_left(&self) -> Duration {
        self.time.saturating_sub(self.began.map_or(Duration::ZERO, |began| began.elapsed()))
    }

    /// The limits except time.
    pub(crate) fn limits(&self, stop: Stop) -> Limits {
        Limits {
            states: u64::MAX,
            memory: self.memory,
            threads: self.threads,
            stop,
            progress: Progress::default(),
        }
    }
}

/// The isolation levels that allow a history, by the checker that decided them.
pub(crate) type Levels = BTreeMap<Name, IsolationLevels>;

/// The finding of each checker. A checker that panics is `unknown`: it has decided nothing.
pub(crate) fn check(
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
pub(crate) fn within<T>(budget: &Budget, work: impl FnOnce(&Limits) -> T) -> T {
    let stop = Stop::new();
    let limits = budget.limits(stop.clone());
    let _shown = budget.shown.then(|| display::Live::checking(limits.progress.clone()));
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

/// A size such as `512MiB`, `4GiB` or `1000000`.
fn size(text: &str) -> Result<u64, String> {
    let split = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let shift = match unit.trim() {
        "" | "B" => 0,
        "K" | "KiB" => 10,
        "M" | "MiB" => 20,
        "G" | "GiB" => 30,
        _ => return Err(format!("--memory = `{text}` is not a size: write 512MiB or 4GiB")),
    };
    number
        .parse::<u64>()
        .ok()
        .and_then(|n| n.checked_shl(shift).filter(|b| b >> shift == n))
        .ok_or_else(|| format!("--memory = `{text}` is not a size: write 512MiB or 4GiB"))
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let budget = Budget {
            time: Duration::from_millis(30),
            began: None,
            memory: 1 << 30,
            threads: 1,
            shown: true,
        };
        let checkers: [Box<dyn Checker>; 2] = [Box::new(Panics), Box::new(Obeys)];
        let (findings, _) = check(&History::default(), &checkers, &budget);
        assert!(findings.iter().all(|f| f.verdict == danso_vocab::Verdict::Unknown));
    }

    #[test]
    fn work_shares_the_deadline_of_a_started_budget() {
        let args = LimitArgs { timeout: "20ms".to_owned(), ..LimitArgs::default() };
        let budget = Budget::silent(&args).unwrap();
        let started = budget.started();
        within(&started, |limits| Obeys.check(&History::default(), limits));
        assert_eq!((started.time_left(), budget.time_left()), (Duration::ZERO, budget.time));
    }

    #[test]
    fn sizes_have_units() {
        assert_eq!(size("4GiB"), Ok(4 << 30));
        assert_eq!(size("512M"), Ok(512 << 20));
        assert_eq!(size("1000"), Ok(1000));
        for bad in ["", "GiB", "4TB", "99999999999GiB", "-1"] {
            assert!(size(bad).is_err(), "{bad}");
        }
    }
}
