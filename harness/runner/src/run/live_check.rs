//! [`LiveCheck`]: checks the history while it is being recorded, on a thread of its own.
//!
//! It reads the history that the recorder has written so far and checks it as after the run. Then
//! it pauses nine times as long as that took, so it uses at most a tenth of the time, and the run
//! never waits for it. Only checkers whose violations are final take part.

use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::Context;
use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_sandbox::clock::skipping;
use danso_sandbox::task;
use danso_vocab::{Checker, History, Limits, Stop, Verdict};

use crate::check::budget::Budget;
use crate::check::load;
use crate::check::program::{self, Trust};
use crate::common::error::usage;
use crate::common::observer::Observer;
use crate::plan::parts::Parts;

/// The shortest pause between two checks.
const MIN_PAUSE: Duration = Duration::from_millis(250);
const MAX_IDLE_PAUSE: Duration = Duration::from_secs(60);

/// The ratio of a pause to the check before it.
const PAUSE_FACTOR: u32 = 9;

/// Memory for live checking, in addition to the running cluster.
const MAX_MEMORY: u64 = 512 << 20;

/// Configurations a search may visit at a time: a few seconds' worth.
const MAX_STATES: u64 = 4_000_000;

/// Live checking of one run.
pub struct LiveCheck {
    checkers: Vec<Box<dyn Checker>>,
    limits: Limits,
    stop_load: Interrupt,
    observer: &'static dyn Observer,
    following: Option<Following>,
}

/// The thread, once there is a history.
struct Following {
    /// Closed when the run is over.
    running: mpsc::Sender<()>,
    thread: JoinHandle<String>,
}

impl LiveCheck {
    /// Live checking with those checkers whose violations are final.
    ///
    /// # Errors
    /// If there are none, with the reason of each.
    pub fn new(checkers: Vec<Box<dyn Checker>>, budget: &Budget) -> anyhow::Result<LiveCheck> {
        if checkers.is_empty() {
            return Err(usage("--check-live needs a model: add one to [workload]"));
        }
        let (mut can, mut reasons) = (Vec::new(), Vec::new());
        for checker in checkers {
            match checker.violations_are_final() {
                Ok(()) => can.push(checker),
                Err(why) => reasons.push(format!("`{}`: {why}", checker.name())),
            }
        }
        if can.is_empty() {
            let reasons = reasons.join("; ");
            return Err(usage(format!("--check-live needs violations that are final; {reasons}")));
        }
        let limits = budget.limits(Stop::new());
        let memory = limits.memory.min(MAX_MEMORY);
        let limits = Limits { memory, states: MAX_STATES, threads: 1, ..limits };
        Ok(LiveCheck {
            checkers: can,
            limits,
            stop_load: Interrupt::default(),
            observer: budget.observer,
            following: None,
        })
    }

    /// Live checking with the checkers of a run's workload.
    ///
    /// # Errors
    /// As [`LiveCheck::new`].
    pub fn from_parts(parts: &Parts, budget: &Budget) -> anyhow::Result<LiveCheck> {
        LiveCheck::new(program::checkers(&parts.workload, &parts.params, Trust::Granted), budget)
    }

    /// Raised at the first violation.
    pub(crate) fn stop_load(&self) -> Interrupt {
        self.stop_load.clone()
    }

    /// Checks the history of this run folder from now on.
    ///
    /// # Errors
    /// If no thread can be started.
    pub(crate) fn follow(&mut self, run: &Path) -> anyhow::Result<()> {
        let (running, over) = mpsc::channel();
        let checkers = std::mem::take(&mut self.checkers);
        let (limits, stop_load, run) =
            (self.limits.clone(), self.stop_load.clone(), run.to_owned());
        let observer = self.observer;
        let follow = move || follow(&checkers, &limits, &run, &over, &stop_load, observer);
        let thread = task::spawn_thread("live check", follow);
        let thread = thread.context("cannot start a thread for --check-live")?;
        self.following = Some(Following { running, thread });
        Ok(())
    }

    /// Whether the history of this run folder has a violation now. If it cannot be read, the check
    /// after the run says so.
    pub fn once(self, run: &Path) -> bool {
        load::load_run(run)
            .is_ok_and(|loaded| violation(&loaded.history, &self.checkers, &self.limits).is_some())
    }

    /// Ends it. Returns its result in one sentence; the rest is left to the check after the run.
    pub fn finish(self) -> String {
        let Some(Following { running, thread }) = self.following else {
            return "there was no history".to_owned();
        };
        drop(running);
        self.limits.stop.trip();
        thread.join().unwrap_or_else(|_| "failed: this is a defect of danso".to_owned())
    }
}

/// Checks the history repeatedly until the run is over or there is a violation.
fn follow(
    checkers: &[Box<dyn Checker>],
    limits: &Limits,
    run: &Path,
    over: &mpsc::Receiver<()>,
    stop_load: &Interrupt,
    observer: &dyn Observer,
) -> String {
    let (mut pause, mut summary) = (MIN_PAUSE, "no violation in 0 operations".to_owned());
    // This starts a model that is a program, so that its start does not lengthen the first pause.
    violation(&History::default(), checkers, limits);
    let mut size = None;
    while over.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
        let since = Instant::now();
        // While a run skips time, each look ends a step, and most would find nothing new.
        let now = RunDir::open(run).history().metadata().ok().map(|file| file.len());
        if skipping::is_active() && std::mem::replace(&mut size, now) == now {
            pause = (pause * 2).min(MAX_IDLE_PAUSE);
            continue;
        }
        let seen = match load::load_run(run) {
            Ok(loaded) => violation(&loaded.history, checkers, limits).ok_or(loaded.history.len()),
            Err(error) => {
                summary = format!("could not read the history: {error:#}");
                continue;
            }
        };
        match seen {
            Ok(reason) => {
                stop_load.raise(&reason);
                observer.notice(&reason);
                return reason;
            }
            // An interrupted check has not covered all of it.
            Err(_) if limits.stop.is_tripped() => {}
            Err(operations) => summary = format!("no violation in {operations} operations"),
        }
        pause = (since.elapsed() * PAUSE_FACTOR).max(MIN_PAUSE);
    }
    summary
}

/// The first violation that one of the checkers finds, in one sentence.
fn violation(history: &History, checkers: &[Box<dyn Checker>], limits: &Limits) -> Option<String> {
    let findings = checkers.iter().map(|checker| checker.check(history, limits));
    let finding = findings.into_iter().find(|finding| finding.verdict == Verdict::Invalid)?;
    let ended = finding.anomalies.iter().flat_map(|anomaly| anomaly.ops.first());
    let ended = ended.filter_map(|id| history.op(*id)?.res_time()).next();
    let time = ended.unwrap_or_else(|| history.end());
    Some(format!("stopped after a violation at {:.1} s: {}", time.secs(), finding.reason))
}

#[cfg(test)]
mod tests {
    use danso_checkers::{linearizable, models};
    use danso_vocab::{Call, Event, Outcome, Process, Time, Value};

    use super::*;
    use crate::common::observer::Silent;

    fn start(checker: Box<dyn Checker>) -> anyhow::Result<LiveCheck> {
        LiveCheck::new(vec![checker], &Budget::with_defaults(&Silent))
    }

    fn register() -> Box<dyn Checker> {
        linearizable(models::CasRegister::new(Value::Nil))
    }

    /// Reads of nil, each a process of its own, and one of 1.
    fn reads(count: u32, wrong: Option<u32>) -> History {
        let read = |i: u32| {
            let (process, call) = (Process(i), Call::new("read", ()).on("k"));
            let value = if wrong == Some(i) { Value::Int(1) } else { Value::Nil };
            let outcome = Outcome::Ok(value);
            [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
        };
        History::from_events((1..).map(Time).zip((0..count).flat_map(read))).unwrap()
    }

    #[test]
    fn a_violation_is_reported_with_its_time_and_reason() {
        let limits = Limits::default();
        let summary = violation(&reads(100, Some(40)), &[register()], &limits).unwrap();
        let start = "stopped after a violation at 0.0 s: p40's read of k (#80) returned 1";
        assert!(summary.starts_with(start), "{summary}");
        assert_eq!(violation(&reads(100, None), &[register()], &limits), None);
    }

    #[test]
    fn a_checker_whose_violations_are_not_final_says_why() {
        let set = Box::new(danso_checkers::accounting::Set);
        let Err(error) = start(set) else { panic!("it can watch") };
        let summary = error.to_string();
        assert!(
            summary.contains("--check-live needs violations that are final; `set`: "),
            "{summary}"
        );
        assert!(start(register()).is_ok());
    }

    #[test]
    fn without_a_history_there_is_nothing_to_say() {
        assert_eq!(start(register()).unwrap().finish(), "there was no history");
    }
}
