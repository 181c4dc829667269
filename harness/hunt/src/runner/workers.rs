//! The threads of a hunt. Each performs a run, or reduces a finding or a doubt.

use std::sync::mpsc::{self, Sender};
use std::thread::Scope;

use super::{HuntState, REFRESH_INTERVAL};
use crate::assess::Event;
use crate::keep::narrow::DoubtfulRun;
use crate::keep::regression::Effort;
use crate::keep::reproducer::Reproducer;
use crate::run::jobs::JobLimiter;
use crate::run::{self, HuntRun, Launcher};

/// The messages of the threads.
enum WorkerEvent {
    /// A run is over; its number.
    Ended(u32, Box<HuntRun>),
    /// The search for a smaller test is over; the number of the anomaly, and of its clusters.
    Shrunk(usize, usize, anyhow::Result<Box<Reproducer>>),
    /// The search for the cause of a doubt is over.
    Narrowed(Box<DoubtfulRun>),
    /// danso cannot go on: the reason.
    Broken(anyhow::Error),
}

struct Workers<'scope, 'env> {
    scope: &'scope Scope<'scope, 'env>,
    sender: Sender<WorkerEvent>,
    running: usize,
    /// How many of these reduce something.
    reducing: usize,
}

/// Keeps the threads busy until nothing is left to do.
pub(super) fn search(state: &mut HuntState<'_>) -> anyhow::Result<()> {
    let (sender, receiver) = mpsc::channel();
    let is_alone = state.search.system.is_shared() || state.search.pairs.is_only_strategy;
    let mut jobs = JobLimiter::new(state.options.jobs.or(is_alone.then_some(1)));
    let interrupt = state.launcher.interrupt;
    std::thread::scope(|scope| {
        let mut workers = Workers { scope, sender, running: 0, reducing: 0 };
        let mut result = Ok(());
        loop {
            if let Some(reason) = interrupt.raised() {
                state.stop_runs.raise(&reason);
            }
            result = result.and_then(|()| workers.start(state, jobs.limit(workers.running)));
            if workers.running == 0 {
                return result;
            }
            match receiver.recv_timeout(REFRESH_INTERVAL) {
                Ok(event) => result = result.and(workers.receive(state, event)),
                Err(_) => state.tick(workers.running, workers.reducing),
            }
            if result.is_err() {
                // There is no point in clusters whose results cannot be stored.
                interrupt.raise("the hunt cannot go on");
            }
        }
    })
}

impl<'scope> Workers<'scope, '_> {
    fn spawn(&mut self, work: impl FnOnce() -> anyhow::Result<WorkerEvent> + Send + 'scope) {
        let sender = self.sender.clone();
        // The receiver outlives all threads.
        self.scope.spawn(move || drop(sender.send(work().unwrap_or_else(WorkerEvent::Broken))));
        self.running += 1;
    }

    fn start<'a: 'scope>(&mut self, state: &mut HuntState<'a>, limit: usize) -> anyhow::Result<()> {
        if self.running == 0 && state.assessor.awaits_idle() {
            state.submit(Event::Idle)?;
        }
        if state.launcher.interrupt.raised().is_some() {
            return Ok(());
        }
        if !state.assessor.awaits_idle() {
            self.start_reductions(state, limit);
        } else if self.reducing == 0 {
            // A run waits to be repeated alone. Beside a reduction, which can take minutes, the search goes on.
            return Ok(());
        }
        let yields = state.yields_to_tests(self.reducing);
        while self.running < limit && state.goes_on() && !yields {
            let (number, out) = state.next();
            let proposal = state.search.next_run(state.left())?;
            let (launcher, stop_runs) = (state.launcher, state.stop_runs.clone());
            self.spawn(move || {
                let run = run::run(proposal, &out, Launcher { interrupt: &stop_runs, ..launcher })?;
                Ok(WorkerEvent::Ended(number, Box::new(run)))
            });
        }
        Ok(())
    }

    /// See [`reductions`](super::reductions) for their share.
    fn start_reductions<'a: 'scope>(&mut self, state: &mut HuntState<'a>, limit: usize) {
        let is_in_first_pass = state.search.required.first_pass().next().is_some();
        let most = match state.goes_on() && !state.yields_to_tests(self.reducing) {
            true if is_in_first_pass && !state.is_test_due() => 0,
            true => (limit / 2).max(1),
            false => limit,
        };
        while self.running < limit && self.reducing < most {
            if let Some((i, regression)) = state.tests.next(state.assessor.goal()) {
                let clusters = state.clusters_for_test(regression.run_time, self.running, limit);
                let effort = Effort { clusters, ..state.effort(Some(i), limit) };
                self.spawn(move || {
                    Ok(WorkerEvent::Shrunk(i, clusters, regression.make(&effort).map(Box::new)))
                });
                self.running += clusters - 1;
            } else if let Some(mut run) = state.doubtful.take()
                && !state.assessor.has_findings()
            {
                let effort = state.effort(None, limit);
                self.spawn(move || {
                    run.narrow(&effort).map(|()| WorkerEvent::Narrowed(Box::new(run)))
                });
            } else {
                return;
            }
            self.reducing += 1;
        }
    }

    fn receive(&mut self, state: &mut HuntState<'_>, event: WorkerEvent) -> anyhow::Result<()> {
        self.running -= 1;
        self.reducing -=
            usize::from(matches!(event, WorkerEvent::Shrunk(..) | WorkerEvent::Narrowed(_)));
        match event {
            WorkerEvent::Ended(number, run) => state.end_run(number, *run),
            WorkerEvent::Shrunk(i, clusters, smallest) => {
                self.running -= clusters - 1;
                state.end_test(i, *smallest?)
            }
            WorkerEvent::Narrowed(mut run) => state.submit(state.doubt_explained(&mut run)?),
            WorkerEvent::Broken(error) => Err(error),
        }
    }
}
