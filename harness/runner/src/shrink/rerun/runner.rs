//! [`Runner`]: runs ever smaller plans, and confirms the smallest.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use danso_engine::nemesis::Trigger;
use danso_engine::record::progress::Interrupt;
use danso_record::Anomaly;
use danso_record::explanation::Explanation;
use danso_vocab::compact::CompactCollect;
use danso_vocab::stored::{Rules, RunOptions};
use danso_vocab::{History, Plan};

use crate::check::load;
use crate::common::observer::Observer;
use crate::plan::settings;
use crate::run::repeat::{Attempt, Frequency, Repeat};
use crate::run::stored;
use crate::shrink::schedule::{FEW_FAULTS, Recurrence, Reductions, described, guesses, minimize};
use crate::shrink::sequence;
use crate::shrink::settings::{Relevance, to_defaults};
use crate::shrink::summary::ShrinkSummary;

/// How often and how long plans are run.
#[derive(Clone, Copy)]
pub(super) struct SearchLimits {
    pub(super) began: Instant,
    /// Runs of each plan.
    pub(super) tries: u32,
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
}

/// Runs plans and looks for the anomaly.
pub(super) struct Runner<'a> {
    limits: SearchLimits,
    /// The rules of the search, if they are not those of the plan.
    rerun_rules: Option<Rules>,
    wanted: &'a BTreeSet<String>,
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
    /// The last run folder in which it recurred, and the anomalies found there.
    recurred: Option<(PathBuf, BTreeSet<String>)>,
    /// The plans with which it recurred, each smaller than the one before.
    accepted: Vec<Plan>,
    /// The plans that failed their confirmation.
    too_rare: Vec<Plan>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        limits: SearchLimits,
        rerun_rules: Option<Rules>,
        wanted: &'a BTreeSet<String>,
        out: &'a Path,
        interrupt: &'a Interrupt,
        observer: &'a dyn Observer,
    ) -> Runner<'a> {
        Runner {
            limits,
            rerun_rules,
            wanted,
            min_hits: limits.tries,
            needs_first_hit: false,
            out,
            interrupt,
            observer,
            until: limits.search_end(limits.began),
            tried: Vec::new(),
            recurred: None,
            accepted: Vec::new(),
            too_rare: Vec::new(),
        }
    }

    /// The smallest plan that shows the anomaly, and which of its settings matter; `None` if even
    /// `plan` does not show it.
    pub(super) fn smallest(
        &mut self,
        plan: &Plan,
        explanation: Option<&Explanation>,
    ) -> anyhow::Result<Option<(Plan, Relevance)>> {
        let guess = self.guess(plan, explanation)?;
        // Without the time to find out, the plan of the run is still a test.
        if guess.is_none() && !self.begin(plan)? && !self.is_late() {
            return Ok(None);
        }
        self.until = self.limits.search_end(Instant::now());
        let at =
            self.recurred.as_ref().and_then(|(folder, names)| first_anomaly_time(folder, names));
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

    /// Chooses the plan of the test: the confirmed one, or else `plan`, which is that of `run`.
    pub(super) fn conclude(
        self,
        run: &Path,
        plan: Plan,
        mut confirmed: Confirmed,
        mut relevance: Relevance,
    ) -> anyhow::Result<Shrunk> {
        let is_whole = confirmed.plan == plan;
        let summary = ShrinkSummary { rate: confirmed.rate, settings: None, run: None, is_whole };
        // What the reruns lacked may only have been late.
        if self.rerun_rules.is_some() && confirmed.folder.is_none() {
            self.observer
                .message("no run with the whole deadline confirmed it: keeping the original plan");
            relevance = Relevance::new(&plan);
            confirmed = Confirmed { plan, rate: None, folder: Some(run.to_owned()) };
        }
        // If a single run is all the evidence, the faults that it did not reach played no part.
        if is_whole && confirmed.rate.is_none_or(|rate| rate.of <= 1) {
            remove_unreached_faults(
                &mut confirmed.plan,
                confirmed.folder.as_deref().unwrap_or(run),
            )?;
        }
        relevance.disregard(&self.too_rare);
        let last_recurrence = self.recurred.map(|(folder, _)| folder);
        let witness =
            confirmed.folder.clone().or(last_recurrence).unwrap_or_else(|| run.to_owned());
        Ok(Shrunk { confirmed, witness, relevance, summary })
    }

    fn is_late(&self) -> bool {
        self.limits.time_limit.is_some_and(|limit| self.limits.began.elapsed() >= limit)
    }

    /// Why no further plan is tried.
    fn over(&self) -> Option<&'static str> {
        if self.interrupt.raised().is_some() {
            return Some("interrupted: the best so far");
        }
        (Instant::now() >= self.until).then_some("the budget is spent: the best so far")
    }

    /// The first of the short plans that an explanation suggests with which the anomaly mostly recurs.
    fn guess(
        &mut self,
        plan: &Plan,
        explanation: Option<&Explanation>,
    ) -> anyhow::Result<Option<Plan>> {
        self.min_hits = self.limits.tries / 2 + 1;
        let all = explanation.map(|it| guesses(plan, it)).unwrap_or_default();
        // Each gets one run before any gets a second.
        for guess in (0..self.limits.tries.div_ceil(2)).flat_map(|_| all.clone()) {
            if self.quick_answer(&guess)? == Recurrence::Recurs {
                // The confirmation may revert this step too.
                self.accepted.insert(0, plan.clone());
                return Ok(Some(guess));
            }
        }
        Ok(None)
    }

    /// Runs the plan unchanged; returns whether the anomaly recurs at all. Its frequency determines
    /// the requirement for smaller plans: one that shows it by chance would mislead the search.
    fn begin(&mut self, plan: &Plan) -> anyhow::Result<bool> {
        if self.is_late() {
            return Ok(false);
        }
        let found = self.tried(plan, true)?;
        self.min_hits = found.clamp(1, self.limits.tries / 2 + 1);
        Ok(found > 0)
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
        if self.over().is_some() {
            return Ok(Recurrence::Over);
        }
        let found = self.tried(plan, false)?;
        Ok(match found >= self.min_hits {
            true => Recurrence::Recurs,
            false if self.interrupt.raised().is_some() || self.is_late() => Recurrence::Over,
            false => Recurrence::Gone,
        })
    }

    /// The number of tries of a plan in which the anomaly recurs: of `all`, or of as many as are
    /// needed to decide whether that is often enough.
    fn tried(&mut self, plan: &Plan, all: bool) -> anyhow::Result<u32> {
        let out = self.out.join(format!("plan-{}", self.tried.len() + 1));
        let (tries, interrupt) = (self.limits.tries, self.interrupt);
        let mut rerun = plan.clone();
        if let Some(rules) = self.rerun_rules {
            RunOptions::edit(&mut rerun.target.options, |options| options.rules = Some(rules));
        }
        let repeat = Repeat {
            plan: &rerun,
            times: tries,
            jobs: 1,
            out: &out,
            interrupt,
            observer: self.observer,
        };
        let since = Instant::now();
        let found = |attempt: &Attempt| !attempt.anomalies().is_disjoint(self.wanted);
        let (hits, misses) = (AtomicU32::new(0), AtomicU32::new(0));
        let attempts = repeat.run(
            |_| {},
            |attempt| {
                let counted = if found(attempt) { &hits } else { &misses };
                counted.fetch_add(1, Ordering::Relaxed);
                let reported = hits.load(Ordering::Relaxed) >= self.min_hits
                    || misses.load(Ordering::Relaxed) > tries - self.min_hits
                    || self.needs_first_hit && hits.load(Ordering::Relaxed) == 0;
                reported && !all || self.is_late()
            },
        )?;
        let hit: Vec<&Attempt> = attempts.iter().filter(|attempt| found(attempt)).collect();
        let (mut what, runs) = (described(plan), attempts.len());
        what.extend(settings::described(plan).map(|settings| format!(", {settings}")));
        let took = since.elapsed().as_secs_f64();
        let names: BTreeSet<String> = hit.iter().flat_map(|hit| hit.anomalies()).collect_set();
        let recurring: Vec<&str> = names.intersection(self.wanted).map(String::as_str).collect();
        // A plan that cannot be run does not show the anomaly either; but if none can be run, the
        // user must be notified.
        let lost = attempts.iter().find(|attempt| attempt.ended.judgement.is_none());
        let why = lost.and_then(|attempt| attempt.ended.output.lines().last());
        let why = why.map_or_else(String::new, |why| format!("; {why}"));
        let often = hit.len() as u32;
        let word = if recurring.is_empty() { "gone".to_owned() } else { recurring.join(", ") };
        let again = if self.tried.contains(plan) { "again " } else { "" };
        self.tried.push(plan.clone());
        self.observer
            .message(&format!("  {again}{what}: {word}, {often} of {runs} ({took:.1} s){why}"));
        let folder = hit.first().and_then(|hit| hit.ended.folder.clone());
        match folder.filter(|_| often >= self.min_hits || all) {
            Some(folder) => {
                if let Some((before, _)) = self.recurred.replace((folder, names)) {
                    self.forget(&before);
                }
                self.accepted.push(plan.clone());
            }
            None => self.forget(&out),
        }
        Ok(often)
    }

    /// Removes run folders that are no longer needed.
    fn forget(&self, folder: &Path) {
        let ours = folder.canonicalize().ok().zip(self.out.canonicalize().ok());
        let Some((folder, out)) = ours.filter(|(folder, out)| folder.starts_with(out)) else {
            return;
        };
        // The folder of the plan they belong to.
        let plan = folder.ancestors().find(|above| above.parent() == Some(&out));
        if let Some(Err(error)) = plan.map(std::fs::remove_dir_all) {
            self.observer
                .notice(&format!("note: {}: {error}: remove it by hand", folder.display()));
        }
    }

    /// How often the smallest plan shows the anomaly, and a run in which it did. If that is too
    /// rare for a test, the last steps are reverted.
    pub(super) fn confirm(&mut self, smallest: Plan, times: u32) -> anyhow::Result<Confirmed> {
        let mut best = Confirmed { plan: smallest, rate: None, folder: None };
        self.accepted.pop_if(|last| *last == best.plan);
        let mut candidate = best.plan.clone();
        for step in 0..=MAX_REVERTED_STEPS {
            let Some((rate, folder)) = self.confirmed(&candidate, times, step)? else { break };
            self.observer.message(&format!("recurs in   {rate}: {}", described(&candidate)));
            if best.rate.is_none_or(|before| before.share() < rate.share()) {
                best = Confirmed { plan: candidate.clone(), rate: Some(rate), folder };
            }
            if rate.found * 2 >= rate.of {
                break;
            }
            self.too_rare.push(candidate);
            let Some(before) = self.accepted.pop() else { break };
            self.observer.message("that is too rare for a test: reverting the last step");
            candidate = before;
        }
        Ok(best)
    }

    /// How often a plan shows the anomaly, and a run in which it did; `None` if interrupted or
    /// out of time.
    fn confirmed(
        &self,
        plan: &Plan,
        times: u32,
        step: usize,
    ) -> anyhow::Result<Option<(Frequency, Option<PathBuf>)>> {
        if self.interrupt.raised().is_some() || self.is_late() {
            return Ok(None);
        }
        let out = self.out.join(format!("confirmed-{}", step + 1));
        let repeat = Repeat {
            plan,
            times,
            jobs: 1,
            out: &out,
            interrupt: self.interrupt,
            observer: self.observer,
        };
        let found = |names: &BTreeSet<String>| !names.is_disjoint(self.wanted);
        let shown = |attempt: &Attempt| {
            let word = if found(&attempt.anomalies()) { "recurred" } else { "gone" };
            self.observer
                .message(&format!("  confirming, run {} of {times}: {word}", attempt.number));
        };
        let attempts = repeat.run(shown, |_| self.is_late())?;
        let counted = attempts.iter().filter(|attempt| attempt.ended.judgement.is_some());
        let hits = || attempts.iter().filter(|attempt| found(&attempt.anomalies()));
        let rate = Frequency { found: hits().count() as u32, of: counted.count() as u32 };
        Ok(Some((rate, hits().find_map(|attempt| attempt.ended.folder.clone()))))
    }
}

/// A plan that has been tried often enough.
pub(super) struct Confirmed {
    pub(super) plan: Plan,
    /// `None` if there was no time to count.
    pub(super) rate: Option<Frequency>,
    /// A run folder in which the anomaly recurred.
    pub(super) folder: Option<PathBuf>,
}

/// The result of shrinking.
pub(super) struct Shrunk {
    pub(super) confirmed: Confirmed,
    /// The run folder that best shows the anomaly.
    pub(super) witness: PathBuf,
    pub(super) relevance: Relevance,
    pub(super) summary: ShrinkSummary,
}

/// The maximum number of steps that are reverted.
const MAX_REVERTED_STEPS: usize = 5;

/// Removes the faults that follow the last one that began in this run, if all have fixed times.
fn remove_unreached_faults(plan: &mut Plan, run: &Path) -> anyhow::Result<()> {
    let injections = &mut plan.schedule.injections;
    if let (_, Some(judgement)) = stored::read(run)?
        && let Some(last) = judgement.faults.iter().rposition(|fault| fault.start.is_some())
        && injections.iter().all(|injection| Trigger::from_fault(&injection.fault).is_timed())
    {
        injections.truncate(last + 1);
    }
    Ok(())
}

/// When the first of the anomalies was complete, according to the history of a run.
fn first_anomaly_time(folder: &Path, wanted: &BTreeSet<String>) -> Option<Duration> {
    let loaded = load::load_run(folder).ok()?;
    let judgement = loaded.judgement.as_ref()?;
    let all = judgement.anomalies();
    let named = all.filter(|anomaly| wanted.contains(&*anomaly.name));
    named.filter_map(|anomaly| ended(anomaly, &loaded.history)).min()
}

/// When the last operation of an anomaly completed.
fn ended(anomaly: &Anomaly, history: &History) -> Option<Duration> {
    let ops = anomaly.ops.iter().filter_map(|id| history.op(*id));
    ops.filter_map(|op| op.res_time()).max().map(|time| time.since_start())
}
