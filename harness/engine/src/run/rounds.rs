//! Repeats the final reads, and the checks that ask for it, as [`danso_record::notes::late`] describes.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::notes::Recorded;
use danso_record::notes::inspection::CheckResult;
use danso_record::notes::late::{AGREEING_ROUNDS, Backlog, Ending, Wait};
use danso_sandbox::task::{self, lock};
use danso_vocab::{NodeId, warning};
use tokio::time::Instant;

use super::confirmation::FinalReads;
use super::workers::GeneratorsRef;
use super::{Controller, LateEffects, RunError};
use crate::cluster::inspect::Check;
use crate::cluster::inspect::command::Shell;
use crate::run::interpreter::Worker;

/// The shortest pause between two executions of a check.
const CHECK_PAUSE: Duration = Duration::from_millis(500);

impl Controller {
    /// Runs the closing operations in rounds.
    pub(super) async fn await_effects(
        &self,
        mut workers: Vec<Worker>,
        late: &LateEffects,
    ) -> Result<Vec<Worker>, RunError> {
        let (mut wait, mut since) = (late.wait.clone(), Instant::now());
        let (is_first_look, has_waited_in_vain) = {
            let look = lock(&self.look);
            (look.number == 0, look.is_futile)
        };
        let first_round = |info| self.closing_generator(info);
        let (deadline, reads) = (wait.deadline, FinalReads::new(&self.setup.reads, self.plan.seed));
        loop {
            let began = if wait.rounds.is_empty() { Duration::ZERO } else { since.elapsed() };
            let generators = late.again.as_ref().filter(|_| !wait.rounds.is_empty());
            let generators: GeneratorsRef<'_> = match generators {
                Some(again) => again,
                None => &first_round,
            };
            let finished;
            (workers, finished) = if wait.is_confirming() {
                reads.begin_confirming();
                self.closing_round(workers, &|info| reads.repeat(info)).await?
            } else if wait.confirms() {
                reads.begin_full();
                self.closing_round(workers, &|info| reads.record(info, generators(info))).await?
            } else {
                self.closing_round(workers, generators).await?
            };
            let ended = since.elapsed();
            let is_unchanged = wait.is_confirming() && !reads.has_new_result();
            let backlog =
                if is_unchanged { Some(Backlog::default()) } else { self.measure(late).await };
            let checking = since.elapsed().saturating_sub(ended);
            since += checking;
            lock(&self.look).began += checking;
            // Slow checks get fewer rounds, since they lengthen the run.
            let pause = late.pause.max(checking);
            let whole = finished && backlog.is_some();
            let round = wait.push(
                began,
                whole,
                backlog.unwrap_or_default(),
                wait.confirms().then(|| reads.summary()),
            );
            self.note(round.note());
            // The reads were retried for a whole round, and only their answers are missing.
            let is_futile = !finished
                && round.backlog.missing == 0
                && (self.cluster.is_broken() || ended + self.setup.closing_timeout > deadline);
            let next = wait.next(ended, pause).filter(|_| !is_futile && !has_waited_in_vain);
            let is_complete = wait.ending() == Ending::Complete;
            let for_duplicates =
                (late.watches && is_first_look && began < deadline).then_some(deadline);
            let after_timers = self.end_of_timers_after(since + began).map(|end| end - since);
            let last = for_duplicates.max(after_timers).filter(|_| is_complete);
            if !self.await_round("final reads", &wait, since, next.or(last)).await {
                lock(&self.look).is_futile |= !is_complete;
                return Ok(workers);
            }
        }
    }

    /// What the history lacks; `None` if that cannot be found out.
    async fn measure(&self, late: &LateEffects) -> Option<Backlog> {
        // An error raises the interrupt.
        self.recorder.finish().ok()?;
        let measure = late.measure.clone();
        let measured = tokio::select! {
            biased;
            () = self.setup.interrupt.wait() => return None,
            measured = task::spawn_blocking(move || measure()) => measured,
        };
        let warn = |why: &String| {
            self.note(warning::note(&format!("a round of final reads was not checked: {why}")));
        };
        measured.unwrap_or_else(|error| Err(error.to_string())).inspect_err(warn).ok()
    }

    /// Runs a check, in rounds if it asks for that. Returns its last result.
    pub(super) async fn await_check(
        &self,
        position: usize,
        check: &Check,
        shell: &Shell<'_>,
    ) -> (CheckResult, Option<NodeId>) {
        let deadline = self.cluster.rules.deadline;
        let mut wait = Wait::new(Some(position), deadline, AGREEING_ROUNDS);
        if !check.repeat {
            // Such a check may hold only once the effects of the last writes have arrived.
            self.await_timers(self.end_of_timers().max(self.end_of_idle_deadline())).await;
        }
        // The deadline is that of the run, but only its last third can show whether there is progress.
        let spent = lock(&self.look).began.elapsed().min(wait.last_third());
        let since = Instant::now() - spent;
        let mut backlogs = BTreeSet::new();
        loop {
            let began = if wait.rounds.is_empty() { spent } else { since.elapsed() };
            let run = check.run(position, shell, &self.setup.target, &self.cluster.members);
            let (result, node) = self.cluster.for_nodes(&[], Box::pin(run)).await;
            if !check.repeat {
                return (result, node);
            }
            if result.is_pending {
                backlogs.insert(result.digest);
            }
            let lacks = result.holds == Some(false) || result.is_pending;
            let backlog = Backlog {
                missing: if lacks { result.distance.max(1) } else { 0 },
                states: backlogs.len() as u64,
                example: result.why.clone(),
                is_invalid: false,
                is_pending: result.is_pending,
            };
            self.note(wait.push(began, lacks || result.holds.is_some(), backlog, None).note());
            let after_watch = self.end_of_watch_after(since + began).map(|end| end - since);
            let last = after_watch.filter(|_| wait.ending() == Ending::Complete);
            let next = wait.next(since.elapsed(), CHECK_PAUSE).or(last);
            if !self.await_round(&check.name, &wait, since, next).await {
                return (result, node);
            }
        }
    }

    /// Shows the progress, and sleeps until the `next` round. Returns whether there is one.
    async fn await_round(
        &self,
        subject: &str,
        wait: &Wait,
        since: Instant,
        next: Option<Duration>,
    ) -> bool {
        let (Some(next), Some(last)) = (next, wait.rounds.last()) else { return false };
        let left = wait.deadline.saturating_sub(since.elapsed()).as_secs();
        let pause = next.saturating_sub(since.elapsed()).as_secs();
        self.setup.monitor.set_detail(Some(match last.backlog.missing {
            0 if wait.ending() == Ending::Complete => {
                format!("{subject}: watching for late damage for {pause} s")
            }
            0 if last.whole => format!("{subject}: confirming"),
            0 => format!("{subject}: no answer; waiting up to {left} s more"),
            pending if last.backlog.is_pending => {
                format!("{subject}: {pending} pending; waiting up to {left} s more")
            }
            missing => format!("{subject}: {missing} missing; waiting up to {left} s more"),
        }));
        tokio::select! {
            biased;
            () = self.setup.interrupt.wait() => false,
            () = tokio::time::sleep_until(since + next) => true,
        }
    }
}
