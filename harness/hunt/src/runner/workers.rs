//! The threads of a hunt. Each performs a run, or reduces a finding or a doubt.

use std::sync::mpsc::{self, Sender};
use std::thread::Scope;
use std::time::Duration;

use super::{HuntState, REFRESH_INTERVAL};
use crate::assess::Event;
use crate::experiment::purpose::Proposal;
use crate::keep::narrow::DoubtfulRun;
use crate::keep::regression::Effort;
use crate::keep::reproducer::Reproducer;
use crate::run::jobs::{Capacity, JobLimiter};
use crate::run::waiting::WaitingRuns;
use crate::run::{self, HuntRun, Launcher};

/// The messages of the threads.
enum WorkerEvent {
    /// A run is over; its number.
    Ended(u32, Box<HuntRun>),
    /// The same for a run that mostly waits.
    Waited(u32, Box<HuntRun>),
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
    /// Those that perform single outages. They count as running too.
    waiting: WaitingRuns,
}

/// Keeps the threads busy until nothing is left to do.
pub(super) fn search(state: &mut HuntState<'_>) -> anyhow::Result<()> {
    let (sender, receiver) = mpsc::channel();
    let is_alone = state.search.system.is_shared() || state.search.pairs.is_only_strategy;
    let mut jobs = JobLimiter::new(state.options.jobs.or(is_alone.then_some(1)));
    let interrupt = state.launcher.interrupt;
    std::thread::scope(|scope| {
        let mut workers =
            Workers { scope, sender, running: 0, reducing: 0, waiting: WaitingRuns::default() };
        let mut result = Ok(());
        loop {
            if let Some(reason) = interrupt.raised() {
                state.stop_runs.raise(&reason);
            }
            result = result.and_then(|()| workers.start(state, &mut jobs));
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

    fn start<'a: 'scope>(
        &mut self,
        state: &mut HuntState<'a>,
        jobs: &mut JobLimiter,
    ) -> anyhow::Result<()> {
        let limit = jobs.limit(self.running - self.waiting.running);
        // A single outage may take minutes, and disturbs no other run on a calm machine.
        let only_waits = self.running == self.waiting.running
            && jobs.is_calm()
            && self.running < self.most(jobs, limit);
        if (self.running == 0 || only_waits) && state.assessor.awaits_idle() {
            state.submit(Event::Idle)?;
        }
        if state.launcher.interrupt.raised().is_some() {
            return Ok(());
        }
        if !state.assessor.awaits_idle() {
            self.start_single_outage(state, jobs.capacity())?;
            self.start_reductions(state, limit, self.most(jobs, limit));
        } else if self.reducing == 0 {
            // A run waits to be repeated alone. Beside a reduction, which can take minutes, the search goes on.
            return Ok(());
        }
        let yields = state.yields_to_tests(self.reducing);
        while self.running < self.most(jobs, limit) && state.goes_on() && !yields {
            let proposal = state.search.next_run(state.left())?;
            self.start_run(state, proposal, WorkerEvent::Ended);
        }
        Ok(())
    }

    /// The most threads at this limit. Runs that wait count toward it only if the user has chosen it.
    fn most(&self, jobs: &JobLimiter, limit: usize) -> usize {
        match jobs.capacity() {
            Capacity::Fixed { .. } => limit,
            _ => limit + self.waiting.running,
        }
    }

    fn start_run<'a: 'scope>(
        &mut self,
        state: &mut HuntState<'a>,
        proposal: Proposal,
        event: fn(u32, Box<HuntRun>) -> WorkerEvent,
    ) {
        let (number, out) = state.next();
        let (launcher, stop_runs) = (state.launcher, state.stop_runs.clone());
        self.spawn(move || {
            let run = run::run(proposal, &out, Launcher { interrupt: &stop_runs, ..launcher })?;
            Ok(event(number, Box::new(run)))
        });
    }

    fn start_single_outage<'a: 'scope>(
        &mut self,
        state: &mut HuntState<'a>,
        capacity: Capacity,
    ) -> anyhow::Result<()> {
        let (now, start) = (state.since.elapsed(), state.search.system.start());
        let is_full = matches!(capacity, Capacity::Fixed { jobs } if self.running >= jobs);
        if !is_full
            && state.goes_on()
            && !state.yields_to_tests(self.reducing)
            && let Some(allowance) = self.waiting.allowance(capacity, now, start)
            && let Some(proposal) = state.search.next_single_outage(state.left(), allowance)?
        {
            let load = state.search.system.true_time(proposal.plan.load.time, Duration::ZERO);
            self.waiting.begin(now, start + load);
            self.start_run(state, proposal, WorkerEvent::Waited);
        }
        Ok(())
    }

    /// See [`reductions`](super::reductions) for their share.
    fn start_reductions<'a: 'scope>(
        &mut self,
        state: &mut HuntState<'a>,
        limit: usize,
        threads: usize,
    ) {
        let is_in_first_pass = state.search.required.first_pass().next().is_some();
        let most = match state.goes_on() && !state.yields_to_tests(self.reducing) {
            true if is_in_first_pass && !state.is_test_due() => 0,
            true => (limit / 2).max(1),
            false => limit,
        };
        while self.running < threads && self.reducing < most
            || state.may_exceed_limit(self.reducing, limit)
        {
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
            WorkerEvent::Waited(number, run) => {
                self.waiting.running -= 1;
                state.end_run(number, *run)
            }
            WorkerEvent::Shrunk(i, clusters, smallest) => {
                self.running -= clusters - 1;
                state.end_test(i, *smallest?)
            }
            WorkerEvent::Narrowed(mut run) => state.submit(state.doubt_explained(&mut run)?),
            WorkerEvent::Broken(error) => Err(error),
        }
    }
}
