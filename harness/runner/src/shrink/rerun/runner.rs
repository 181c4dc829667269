//! [`Runner`]: runs ever smaller plans, and confirms the smallest.

mod confirm;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_record::Anomaly;
use danso_record::explanation::Explanation;
use danso_vocab::{History, Plan};

pub(super) use self::confirm::{Confirmed, Shrunk};
use crate::check::load;
use crate::common::observer::{Observer, Silent};
use crate::plan::settings;
use crate::run::repeat::{Attempt, Repeat, in_parallel};
use crate::shrink::deadline::{self, Deadline};
use crate::shrink::others::OtherRuns;
use crate::shrink::schedule::{
    FEW_FAULTS, Recurrence, Reductions, described, guesses, minimize, single_faults,
};
use crate::shrink::sequence;
use crate::shrink::settings::{Relevance, to_defaults};
use crate::shrink::sought::Sought;

/// For each cluster, so many single faults are tried before the first plan with several.
const FIRST_SINGLE_FAULTS: usize = 2;

/// How often and how long plans are run.
#[derive(Clone, Copy)]
pub(super) struct SearchLimits {
    pub(super) began: Instant,
    /// Runs of each plan.
    pub(super) tries: u32,
    /// Clusters that run at once.
    pub(super) jobs: u32,
    /// The time limit of the search; the confirmation follows.
    pub(super) budget: Duration,
    /// The time after which no run starts.
    pub(super) time_limit: Option<Duration>,
}

impl SearchLimits {
    /// When a search that begins at `start` ends. A third of the time limit is left for the
    /// confirmation.
    fn search_end(self, start: Instant) -> Instant {
        let latest = self.time_limit.map(|limit| self.began + limit * 2 / 3);
        latest.into_iter().fold(start + self.budget, Instant::min)
    }

    /// Whether a run of this length ends within the time limit.
    fn has_time(self, time: Duration) -> bool {
        self.time_limit.is_none_or(|limit| self.began.elapsed() + time < limit)
    }
}

/// Runs plans and looks for the anomaly.
pub(super) struct Runner<'a> {
    limits: SearchLimits,
    /// The deadline of the search, if it is not that of the test.
    short_deadline: Option<Duration>,
    /// How long a run with the deadline of the test waits in vain.
    wait: Duration,
    pub(super) sought: Sought,
    /// Those of them that remain sought once a plan has shown them in all its recurrences.
    pub(super) preferred: Option<Sought>,
    /// The number of runs in which the anomaly must recur.
    min_hits: u32,
    /// Whether a plan is given up if its first run lacks the anomaly. It may get another chance later.
    needs_first_hit: bool,
    out: &'a Path,
    interrupt: &'a Interrupt,
    observer: &'a dyn Observer,
    /// When the search ends.
    until: Instant,
    /// The plans that have been run, in their order.
    tried: Vec<Plan>,
    /// The last run folder of the search in which it recurred.
    recurred: Option<PathBuf>,
    /// The original plan, and those with which it recurred, each smaller than the one before. Each has
    /// whether it would certainly have done so with the deadline of the test.
    accepted: Vec<(Plan, bool)>,
    /// Those for which that is not certain.
    uncertain: Vec<Plan>,
    /// The last plan of the search that has shown it in a run with the deadline of the test.
    verified: Option<Confirmed>,
    /// The plans that failed their confirmation.
    too_rare: Vec<Plan>,
    confirmations: u32,
    pub(super) others: OtherRuns,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        limits: SearchLimits,
        short_deadline: Option<Duration>,
        sought: Sought,
        out: &'a Path,
        interrupt: &'a Interrupt,
        observer: &'a dyn Observer,
    ) -> Runner<'a> {
        Runner {
            limits,
            short_deadline,
            wait: Duration::ZERO,
            sought,
            preferred: None,
            min_hits: limits.tries,
            needs_first_hit: false,
            out,
            interrupt,
            observer,
            until: limits.search_end(limits.began),
            tried: Vec::new(),
            recurred: None,
            accepted: Vec::new(),
            uncertain: Vec::new(),
            verified: None,
            too_rare: Vec::new(),
            confirmations: 0,
            others: OtherRuns::default(),
        }
    }

    /// The smallest plan that shows the anomaly, and which of its settings matter; `None` if even
    /// `plan` does not show it.
    pub(super) fn smallest(
        &mut self,
        plan: &Plan,
        explanation: &Explanation,
    ) -> anyhow::Result<Option<(Plan, Relevance)>> {
        self.wait = self.short_deadline.map(|_| deadline::of_plan(plan)).unwrap_or_default();
        self.accepted.push((plan.clone(), true));
        let guess = self.guess(plan, explanation)?;
        self.until = self.limits.search_end(Instant::now());
        if guess.is_none() && self.begin(plan)? == Recurrence::Gone {
            return Ok(None);
        }
        self.until = self.limits.search_end(Instant::now());
        let at = self.recurred.as_ref().and_then(|folder| first_anomaly_time(folder, &self.sought));
        let (smallest, relevance) = match guess {
            Some(guess) if guess.schedule.injections.len() > FEW_FAULTS => {
                let fewer =
                    minimize(&guess, None, Reductions::FewFaults, |plan| self.quick_answer(plan))?;
                self.search(&fewer, at)?
            }
            guess => self.search(guess.as_ref().unwrap_or(plan), at)?,
        };
        let why = self.over().map_or_else(String::new, |why| format!(" ({why})"));
        self.observer.message(&format!("smallest    {}{why}", described(&smallest)));
        Ok(Some((smallest, relevance)))
    }

    /// Why no further plan is tried.
    fn over(&self) -> Option<&'static str> {
        if self.interrupt.raised().is_some() {
            return Some("interrupted: the best so far");
        }
        (Instant::now() >= self.until).then_some("the budget is spent: the best so far")
    }

    /// Whether the search may run this plan, so that the confirmation can still begin afterwards.
    fn may_try(&self, plan: &Plan) -> bool {
        let wait = self.short_deadline.unwrap_or(self.wait);
        self.over().is_none() && self.limits.has_time(deadline::least_time(plan, wait))
    }

    /// The first short plan with which the anomaly mostly recurs: a single fault, or some of those
    /// that its explanation suggests.
    fn guess(&mut self, plan: &Plan, explanation: &Explanation) -> anyhow::Result<Option<Plan>> {
        self.min_hits = self.limits.tries / 2 + 1;
        let jobs = self.limits.jobs as usize;
        let singles = single_faults(plan, explanation);
        let (first, last) = singles.split_at(singles.len().min(FIRST_SINGLE_FAULTS * jobs));
        let suggested = guesses(plan, explanation);
        let mut all = first.to_vec();
        all.extend(suggested.iter().filter(|guess| !first.contains(guess)).cloned());
        all.extend(last.iter().filter(|single| !suggested.contains(single)).cloned());
        // Each gets one run before any gets a second.
        all.extend((1..self.limits.tries.div_ceil(2)).flat_map(|_| suggested.clone()));
        for batch in all.chunks(jobs) {
            for guess in self.promising(batch)? {
                if self.quick_answer(guess)? == Recurrence::Recurs {
                    return Ok(Some(guess.clone()));
                }
            }
        }
        Ok(None)
    }

    /// Runs several plans at once, and leaves out those that lack the anomaly.
    fn promising<'p>(&mut self, plans: &'p [Plan]) -> anyhow::Result<Vec<&'p Plan>> {
        let plans = Vec::from_iter(plans.iter().filter(|plan| self.may_try(plan)));
        if plans.len() < 2 {
            return Ok(plans);
        }
        let since = Instant::now();
        let outs = Vec::from_iter((0..plans.len()).map(|later| self.folder(later)));
        let (short_deadline, interrupt) = (self.short_deadline, self.interrupt);
        let results = in_parallel(plans.iter().zip(&outs), |(plan, out)| {
            let plan = &deadline::with_deadline(plan, short_deadline);
            Repeat { plan, times: 1, jobs: 1, out, interrupt, observer: &Silent }
                .run(|_| {}, |_| false)
        })?;
        let mut promising = Vec::new();
        for ((plan, out), attempts) in plans.into_iter().zip(&outs).zip(results) {
            self.report(plan, &attempts, since);
            self.forget(out);
            promising.extend(attempts.iter().any(|attempt| self.is_hit(attempt)).then_some(plan));
        }
        Ok(promising)
    }

    /// Runs the plan unchanged. The frequency of its anomaly determines the requirement for smaller
    /// plans: one that shows it by chance would mislead the search.
    fn begin(&mut self, plan: &Plan) -> anyhow::Result<Recurrence> {
        if !self.may_try(plan) {
            return Ok(Recurrence::Over);
        }
        let hits = self.tried(plan, true)?;
        self.keep_recurrence(&hits);
        let found = hits.len() as u32;
        self.min_hits = found.clamp(1, self.limits.tries / 2 + 1);
        Ok(match found {
            // Without the time to find out, the plan of the run is still a test.
            0 if self.is_late() => Recurrence::Over,
            0 => Recurrence::Gone,
            _ => Recurrence::Recurs,
        })
    }

    /// The smallest plan, and which of its settings matter. These are tried as soon as runs are
    /// short, or else when half of the time is spent.
    fn search(&mut self, plan: &Plan, at: Option<Duration>) -> anyhow::Result<(Plan, Relevance)> {
        let (until, relevance) = (self.until, Relevance::new(plan));
        if relevance.is_empty() {
            return Ok((minimize(plan, at, Reductions::All, |plan| self.answer(plan))?, relevance));
        }
        self.until -= until.saturating_duration_since(Instant::now()) / 2;
        let smaller = minimize(plan, at, Reductions::ShorterRuns, |plan| self.answer(plan))?;
        // There are no further steps for injections that wait for events.
        let is_unfinished =
            self.over().is_some() || !sequence::has_events(&smaller.schedule.injections);
        self.until = until;
        // One recurrence proves that a setting is not needed. If its default makes the anomaly too
        // rare, the confirmation reverts the step.
        let usual_min_hits = std::mem::replace(&mut self.min_hits, 1);
        let (mut smallest, relevance) = to_defaults(&smaller, &mut |plan| self.answer(plan))?;
        self.min_hits = usual_min_hits;
        if is_unfinished {
            smallest = minimize(&smallest, None, Reductions::All, |plan| self.answer(plan))?;
        }
        Ok((smallest, relevance))
    }

    fn quick_answer(&mut self, plan: &Plan) -> anyhow::Result<Recurrence> {
        self.needs_first_hit = true;
        let answer = self.answer(plan);
        self.needs_first_hit = false;
        answer
    }

    fn answer(&mut self, plan: &Plan) -> anyhow::Result<Recurrence> {
        if !self.may_try(plan) {
            return Ok(Recurrence::Over);
        }
        let out = self.folder(0);
        let hits = self.tried(plan, false)?;
        let is_certain = hits.iter().any(|hit| self.is_certain(hit));
        let needs_verification = !is_certain && self.is_worth_verifying(plan);
        if hits.is_empty() || hits.len() + usize::from(needs_verification) < self.min_hits as usize
        {
            self.forget(&out);
            let is_over = self.interrupt.raised().is_some() || self.is_late();
            return Ok(if is_over { Recurrence::Over } else { Recurrence::Gone });
        }
        if needs_verification && !self.verify(plan)? {
            self.forget(&out);
            return Ok(Recurrence::Gone);
        }
        self.keep_recurrence(&hits);
        let is_certain = is_certain || needs_verification;
        if !is_certain {
            self.uncertain.push(plan.clone());
        }
        self.accepted.push((plan.clone(), is_certain));
        Ok(Recurrence::Recurs)
    }

    /// Whether a run of the search would have shown the anomaly with the deadline of the test too.
    fn is_certain(&self, attempt: &Attempt) -> bool {
        let judgement = attempt.ended.judgement.iter();
        let mut certain = judgement.flat_map(|it| deadline::certain_anomalies(it, self.deadline()));
        certain.any(|anomaly| self.sought.includes(anomaly))
    }

    /// Whether the last recurrence that a plan needs must have the deadline of the test. The choice of
    /// the few faults matters most, and all later steps rely on it.
    fn is_worth_verifying(&self, plan: &Plan) -> bool {
        let count = |plan: &Plan| plan.schedule.injections.len();
        let before = self.verified.as_ref().map_or(&self.accepted[0].0, |it| &it.plan);
        count(plan) <= FEW_FAULTS
            && count(plan) < count(before)
            && self.interrupt.raised().is_none()
            && self.limits.has_time(Duration::ZERO)
    }

    /// Keeps the first of the runs in which the anomaly has recurred with the latest plan.
    fn keep_recurrence(&mut self, hits: &[Attempt]) {
        let Some(folder) = hits.first().and_then(|hit| hit.ended.folder.clone()) else { return };
        if let Some(before) = self.recurred.replace(folder) {
            self.forget(&before);
        }
        let shows_all = |preferred: &mut Sought| {
            hits.iter().flat_map(|hit| &hit.ended.judgement).all(|it| preferred.is_shown_by(it))
        };
        if let Some(preferred) = self.preferred.take_if(shows_all) {
            self.observer.message(&format!("to recur    {} from now on", preferred.described()));
            self.sought = preferred;
        }
    }

    /// Whether only the time of the confirmation is left.
    fn is_late(&self) -> bool {
        self.limits.time_limit.is_some_and(|limit| self.limits.began.elapsed() >= limit * 2 / 3)
    }

    /// The folder for the runs of the next plan, or of a later one.
    fn folder(&self, later: usize) -> PathBuf {
        self.out.join(format!("plan-{}", self.tried.len() + 1 + later))
    }

    fn repeat<'r>(&'r self, plan: &'r Plan, times: u32, out: &'r Path) -> Repeat<'r> {
        let Runner { interrupt, observer, .. } = *self;
        Repeat { plan, times, jobs: self.limits.jobs, out, interrupt, observer }
    }

    fn is_hit(&self, attempt: &Attempt) -> bool {
        attempt.ended.judgement.as_ref().is_some_and(|it| self.sought.is_shown_by(it))
    }

    fn deadline(&self) -> Deadline {
        if self.short_deadline.is_some() { Deadline::Shortened } else { Deadline::Real }
    }

    /// The tries of a plan in which the anomaly recurs: of `all`, or of as many as are
    /// needed to decide whether that is often enough.
    fn tried(&mut self, plan: &Plan, all: bool) -> anyhow::Result<Vec<Attempt>> {
        let (out, tries) = (self.folder(0), self.limits.tries);
        let rerun = deadline::with_deadline(plan, self.short_deadline);
        let since = Instant::now();
        let (hits, misses) = (AtomicU32::new(0), AtomicU32::new(0));
        let is_decided = |attempt: &Attempt| {
            let counted = if self.is_hit(attempt) { &hits } else { &misses };
            counted.fetch_add(1, Ordering::Relaxed);
            let hits = hits.load(Ordering::Relaxed);
            let is_verified_next =
                self.is_hit(attempt) && !self.is_certain(attempt) && self.is_worth_verifying(plan);
            let is_known = hits + u32::from(is_verified_next) >= self.min_hits
                || misses.load(Ordering::Relaxed) > tries - self.min_hits
                || self.needs_first_hit && hits == 0;
            // A plan that has shown the anomaly may use some of the time of the confirmation.
            let is_late = if hits > 0 && !all {
                !self.limits.has_time(attempt.ended.took)
            } else {
                self.is_late()
            };
            is_known && !all || is_late
        };
        let mut attempts = self.repeat(&rerun, tries, &out).run(|_| {}, is_decided)?;
        self.report(plan, &attempts, since);
        attempts.retain(|attempt| self.is_hit(attempt));
        if attempts.is_empty() {
            self.forget(&out);
        }
        Ok(attempts)
    }

    /// Prints what the runs of a plan have shown, and keeps those with other anomalies.
    fn report(&mut self, plan: &Plan, attempts: &[Attempt], since: Instant) {
        let (mut what, runs) = (described(plan), attempts.len());
        what.extend(settings::described(plan).map(|settings| format!(", {settings}")));
        let took = since.elapsed().as_secs_f64();
        let judgements = attempts.iter().filter_map(|attempt| attempt.ended.judgement.as_ref());
        let recurring =
            judgements.flat_map(|it| it.anomalies()).filter(|it| self.sought.includes(it));
        let names = Vec::from_iter(BTreeSet::from_iter(recurring.map(|anomaly| &*anomaly.name)));
        // A plan that cannot be run does not show the anomaly either; but if none can be run, the
        // user must be notified.
        let lost = attempts.iter().find(|attempt| attempt.ended.judgement.is_none());
        let why = lost.and_then(|attempt| attempt.ended.output.lines().last());
        let why = why.map_or_else(String::new, |why| format!("; {why}"));
        let often = attempts.iter().filter(|attempt| self.is_hit(attempt)).count();
        let word = if names.is_empty() { "gone".to_owned() } else { names.join(", ") };
        let again = if self.tried.contains(plan) { "again " } else { "" };
        self.observer
            .message(&format!("  {again}{what}: {word}, {often} of {runs} ({took:.1} s){why}"));
        self.tried.push(plan.clone());
        self.keep_others(attempts, self.deadline());
    }

    fn keep_others(&mut self, attempts: &[Attempt], deadline: Deadline) {
        for Attempt { ended, .. } in attempts {
            if let (Some(folder), Some(judgement)) = (&ended.folder, &ended.judgement) {
                self.others.add(folder, judgement, deadline, &self.sought);
            }
        }
    }

    /// Removes run folders that are no longer needed.
    fn forget(&self, folder: &Path) {
        let ours = folder.canonicalize().ok().zip(self.out.canonicalize().ok());
        let Some((folder, out)) = ours.filter(|(folder, out)| folder.starts_with(out)) else {
            return;
        };
        // The folder of the plan they belong to.
        let plan = folder.ancestors().find(|above| above.parent() == Some(&out));
        let plan = plan.filter(|plan| !self.others.has_run_in(plan));
        if let Some(Err(error)) = plan.map(std::fs::remove_dir_all) {
            self.observer
                .notice(&format!("note: {}: {error}: remove it by hand", folder.display()));
        }
    }
}

/// When the first of the anomalies was complete, according to the history of a run.
fn first_anomaly_time(folder: &Path, sought: &Sought) -> Option<Duration> {
    let loaded = load::load_run(folder).ok()?;
    let judgement = loaded.judgement.as_ref()?;
    let named = judgement.anomalies().filter(|anomaly| sought.includes(anomaly));
    named.filter_map(|anomaly| ended(anomaly, &loaded.history)).min()
}

/// When the last operation of an anomaly completed.
fn ended(anomaly: &Anomaly, history: &History) -> Option<Duration> {
    let ops = anomaly.ops.iter().filter_map(|id| history.op(*id));
    ops.filter_map(|op| op.res_time()).max().map(|time| time.since_start())
}
