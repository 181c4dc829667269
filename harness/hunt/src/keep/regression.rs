//! [`Regression`]: makes a test of an anomaly that is small, and that fails reliably.
//!
//! The test must show the anomaly of the finding's headline. A single long outage is confirmed as it is.
//! The anomaly of a chain is caused by one of its sequences, so the suspects are run alone; that of
//! another schedule is provoked at the calls of its diagram, or else shrunk by `danso shrink`. Either
//! result may show the anomaly only by chance.
//! The test then repeats its faults, until it has failed several times in a row.
//!
//! Suspects that show nothing alone are bisected. The search also tries the load without faults, and `journal`
//! for `posix`, and then returns settings to their defaults. A fault at a file operation is always repeated, with the
//! seed that chooses the surviving writes. If the search runs out of time, the test has the faults of the original run,
//! after three rounds of the likely cause. If a test is unreliable and a fault at a point shows the same anomaly
//! later, that run gives a better one.

mod earlier;
mod isolate;
mod pairs;
mod reruns;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_record::anomaly::CRASHED;
use danso_record::{Judgement, Symptom};
use danso_runner::check::load;
use danso_runner::common::files::children;
use danso_runner::common::observer::Silent;
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_runner::run::repeat::Frequency;
use danso_runner::run::stored;
use danso_runner::shrink::deadline::{self, Deadline};
use danso_runner::shrink::regression::{RegressionTest, Shown};
use danso_runner::shrink::schedule::{
    FEW_FAULTS, Recurrence, Reductions, in_milliseconds, minimize,
};
use danso_runner::shrink::settings::{Relevance, to_defaults};
use danso_runner::shrink::sought::Sought;
use danso_runner::shrink::summary::ShrinkRequest;
use danso_vocab::Plan;

use self::isolate::is_at_file;
use self::reruns::{ONCE, Reruns, UNTRIED};
use crate::experiment::site::PointAction;
use crate::experiment::{Purpose, Suspect, chain, conditions};
use crate::keep::answers::CheckAnswers;
use crate::keep::recorded::RecordedBug;
use crate::keep::reproducer::{self, CONFIRMATIONS, Reproducer, ShrinkLimits};
use crate::keep::symptoms;
use crate::run::Launcher;

/// How often a test has its faults: at first, and if that is not enough.
const ROUNDS: [u32; 2] = [3, 8];
/// The longest load of a test whose faults are repeated at fixed times.
const MAX_LOAD: Duration = Duration::from_secs(120);
/// The runs of a repeated sequence that confirm it. Its three rounds make up for the fewer runs.
const CHAIN_CONFIRMATIONS: u32 = 3;
/// The least time for one round of a sequence.
const MIN_ROUND: Duration = Duration::from_secs(10);

/// A fault that lasts this long has outlasted timers of the system, and takes too long to vary.
const LONG_OUTAGE: Duration = Duration::from_secs(10);

/// The comment in the test of a single outage.
const EXTENDED_DEADLINE: &str =
    "Its deadline is longer by twice the outage, during which a correct system may back off.";

/// An anomaly, and where its test is to be written.
#[derive(Clone)]
pub(crate) struct Regression {
    /// The folder of the run that showed it; `None` if another run has led to a test already.
    pub(crate) run: Option<PathBuf>,
    pub(crate) plan: Plan,
    pub(crate) purpose: Purpose,
    /// Whether that run was a repetition, and so has confirmed its plan once.
    pub(crate) has_recurred: bool,
    /// The least time of a run of that plan that shows it.
    pub(crate) run_time: Duration,
    /// Whether its runs can end at the first violation.
    pub(crate) live: bool,
    /// Empty unless the plan is a chain.
    pub(crate) suspects: Vec<Suspect>,
    /// Other runs that may show it, with faults at calls between services.
    pub(crate) at_calls: Vec<(Plan, Purpose)>,
    /// The names of its anomalies.
    pub(crate) names: BTreeSet<String>,
    /// The same with their checks.
    pub(crate) symptoms: BTreeSet<Symptom>,
    /// The same as other runs show them.
    pub(crate) anomalies: Sought,
    /// Those of which the test must show one.
    pub(crate) sought: Sought,
    /// What the failed checks of its run have printed.
    pub(crate) answers: CheckAnswers,
    /// The identities of all anomalies of its run.
    pub(crate) of_run: BTreeSet<Symptom>,
    pub(crate) test: PathBuf,
    /// The file that it extends.
    pub(crate) base: Option<PathBuf>,
}

/// The limits of the work on one anomaly.
pub(crate) struct Effort<'a> {
    /// A folder for this work alone.
    pub(crate) out: PathBuf,
    /// The time to look for a smaller test.
    pub(crate) budget: Duration,
    /// Only runs that confirm a test start after this.
    pub(crate) search_end: Instant,
    /// No run starts after this.
    pub(crate) deadline: Instant,
    /// How many runs may be in progress at once.
    pub(crate) clusters: usize,
    pub(crate) launcher: Launcher<'a>,
    /// The tests from before this hunt.
    pub(crate) recorded: Vec<RecordedBug>,
    pub(crate) reruns: RefCell<Reruns>,
}

/// Whether a test has failed in every one of enough runs.
pub(crate) fn is_reliable(rate: Option<Frequency>) -> bool {
    rate.is_some_and(|rate| rate.found == rate.of && rate.of >= CHAIN_CONFIRMATIONS)
}

/// Whether a test needs no further rounds of its faults. If its runs are slow, a small test that fails
/// in most of them is more useful than a longer one.
fn fails_often_enough(rate: Frequency, is_slow: bool) -> bool {
    let needed = if is_slow { rate.of / 2 + 1 } else { rate.of };
    rate.found >= needed.max(1)
}

impl Effort<'_> {
    /// How often a test must show its anomaly in a row. Parallel runs are slow ones, so they all begin
    /// at once.
    fn confirmations(&self) -> u32 {
        match self.clusters {
            1 => CONFIRMATIONS,
            clusters => CHAIN_CONFIRMATIONS.max(clusters as u32),
        }
    }

    fn suffices(&self, rate: Frequency) -> bool {
        fails_often_enough(rate, self.clusters > 1)
    }

    fn shrink_limits(&self) -> ShrinkLimits<'_> {
        ShrinkLimits {
            out: &self.out,
            budget: self.budget,
            deadline: self.deadline,
            clusters: self.clusters,
            confirmations: self.confirmations(),
            interrupt: self.launcher.interrupt,
        }
    }

    pub(super) fn is_over(&self) -> bool {
        Instant::now() >= self.deadline || self.launcher.interrupt.raised().is_some()
    }
}

impl Regression {
    /// Writes the test. If there is one already, only a reliable one replaces it.
    ///
    /// # Errors
    /// If danso cannot start itself, or a file cannot be written.
    pub(crate) fn make(&self, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        std::fs::create_dir_all(&effort.out)?;
        if let Some(run) = &self.run {
            let (_, judgement) = stored::judged(run)?;
            effort.reruns.borrow_mut().short_deadline =
                deadline::for_reruns(&self.plan, &load::load_run(run)?.history, &judgement)?;
        }
        let mut test = self.earlier_or_new(effort)?;
        test.side_runs = self.side_runs(effort)?;
        if let Some(run) = test.run.as_ref().or(self.run.as_ref())
            && danso_judge::plan::pairs::list(&self.plan).is_none()
        {
            test.history = reproducer::shrink_history(
                run,
                &effort.out,
                effort.deadline,
                effort.launcher.interrupt,
            )?;
        }
        let kept = test.run.iter().chain(test.side_runs.iter().map(|run| &run.folder));
        let kept = kept.map(|folder| folder.canonicalize()).collect::<Result<Vec<_>, _>>()?;
        remove_except(&effort.out.canonicalize()?, &kept)?;
        Ok(test)
    }

    fn new_test(&self, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        if let Some(list) = danso_judge::plan::pairs::list(&self.plan) {
            return self.test_of_pairs(&list.pairs, effort);
        }
        let Some(run) = &self.run else {
            return self.examine(self.isolate(effort)?.unwrap_or_default(), effort);
        };
        if let Some(test) = self.test_of_outage(effort)? {
            return Ok(test);
        }

        let has_few = self.plan.schedule.injections.len() <= FEW_FAULTS;
        if self.has_recurred && effort.is_over() {
            let test = self.write(&in_milliseconds(&self.plan), Some(ONCE), None, effort)?;
            return Ok(Reproducer { is_whole: !has_few, ..test });
        }

        // A fault at one call says more than one of a whole node, unless the run had only a few.
        let [first, second] = if has_few || self.suspects.iter().any(|it| it.experiment.is_some()) {
            [Self::isolate, Self::isolate_at_calls]
        } else {
            [Self::isolate_at_calls, Self::isolate]
        };
        let isolated = match first(self, effort)? {
            Some(test) if test.rate.is_some_and(|rate| effort.suffices(rate)) => Some(test),
            test => second(self, effort)?.or(test),
        };
        let test = match (self.suspects.first(), isolated) {
            (_, Some(test)) => test,
            (Some(suspect), None) if effort.is_search_over() => self.unshrunk(suspect, effort)?,
            (Some(_), None) if self.suspects.iter().any(is_at_file) => Reproducer {
                is_whole: true,
                ..self.reinforce(&self.plan, Reproducer::default(), effort)?
            },
            (_, None) => self.shrunk(run, effort)?,
        };
        self.examine(test, effort)
    }

    /// The test of a run whose only fault is a long outage, if that recurs.
    fn test_of_outage(&self, effort: &Effort<'_>) -> anyhow::Result<Option<Reproducer>> {
        let [outage] = &self.plan.schedule.injections[..] else { return Ok(None) };
        let is_long = outage.lasts >= LONG_OUTAGE || self.purpose.outage.is_some();
        if !is_long || danso_judge::plan::point_of(outage).is_some() {
            return Ok(None);
        }
        let plan = &in_milliseconds(&self.plan);
        let known = if self.has_recurred { ONCE } else { UNTRIED };
        let rate = self.count(plan, known, CHAIN_CONFIRMATIONS, effort)?;
        if rate.found == 0 && !effort.is_search_over() {
            return Ok(None);
        }
        self.write(plan, Some(rate), None, effort).map(Some)
    }

    /// The test of a chain for whose cause there was no time to search, beginning with the likely one.
    fn unshrunk(&self, suspect: &Suspect, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        let plan = if suspect.is_proven_call() {
            self.repeated(suspect)
        } else {
            chain::prefix(&self.plan, &suspect.name, ROUNDS[0], round_time(suspect))
        };
        let rate = self.count(&plan, UNTRIED, CHAIN_CONFIRMATIONS, effort)?;
        let test = self.write(&plan, Some(rate), None, effort)?;
        Ok(Reproducer { is_whole: !suspect.is_proven_call(), ..test })
    }

    /// The test that `danso shrink` makes of a run, with repeated faults if some of its runs pass.
    fn shrunk(&self, run: &Path, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        let request = ShrinkRequest {
            sought: self.sought.clone(),
            deadline: Some(deadline::of_plan(&self.plan)),
        };
        let files = (&*self.test, self.base.as_deref());
        let (test, others) = reproducer::shrink(run, &request, files, effort.shrink_limits())?;
        effort.reruns.borrow_mut().others.0.extend(others.0);
        if test.rate.is_some_and(|rate| effort.suffices(rate)) || effort.is_over() {
            return Ok(test);
        }
        let plan = test.file.as_deref().map(read).transpose()?;
        let is_whole = test.is_whole || plan.is_none();
        let plan = plan.as_ref().unwrap_or(&self.plan);
        Ok(Reproducer { is_whole, ..self.reinforce(plan, test, effort)? })
    }

    /// Runs a test once more, if that tells which of several anomalies it shows, or under which
    /// conditions.
    fn examine(&self, mut test: Reproducer, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        let has_state = self.plan.schedule.injections.iter().any(|it| {
            it.fault.kind == PointAction::PowerFailure.kind()
                || conditions::of_fault(&it.fault).is_some()
        });
        let is_needed = (self.names.len() > 1 || has_state) && !effort.is_over();
        if let Some(file) = test.file.as_ref().filter(|_| is_needed) {
            let rerun = self.run_once(&read(file)?, false, Deadline::Real, effort)?;
            let (names, observed) = (&rerun.names & &self.names, rerun.observed);
            if !names.is_empty() {
                test.state = Some((observed.conditions(&names), observed.writes(&names)));
                test.unshown = &self.names - &names;
            }
        }
        Ok(test)
    }

    /// The smallest reliable round that the budget allows to find, how often the anomaly recurs with
    /// it, and which settings matter.
    fn smaller_round(
        &self,
        (round, rate): (Plan, Frequency),
        rounds: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<(Plan, Frequency, Relevance)> {
        let until = Instant::now() + effort.budget;
        let mut recurs = |plan: &Plan| match Instant::now() < until {
            true => self.probe(&chain::repeat(plan, rounds), effort),
            false => Ok(Recurrence::Over),
        };
        let (usual, relevance) = to_defaults(&round, &mut recurs)?;
        let smaller = minimize(&usual, None, Reductions::All, recurs)?;
        if smaller != round {
            let known = effort.known_rate(&chain::repeat(&smaller, rounds));
            let times = known.of + CHAIN_CONFIRMATIONS;
            let again = self.confirm(&smaller, rounds, known, times, effort)?;
            if is_reliable(Some(again)) {
                return Ok((smaller, again, relevance));
            }
        }
        Ok((round, rate, relevance))
    }

    /// Replaces a test by one that repeats the faults of `plan`, if the anomaly recurs more often
    /// with that.
    fn reinforce(
        &self,
        plan: &Plan,
        mut test: Reproducer,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Reproducer> {
        let plan = &in_milliseconds(plan);
        let most = (MAX_LOAD.as_millis() / plan.load.time.as_millis().max(1)) as u32;
        let mut all = Vec::from(ROUNDS.map(|rounds| rounds.min(most).max(2)));
        all.dedup();
        let mut missed = 0;
        for rounds in all {
            let rate = self.confirm(plan, rounds, UNTRIED, effort.confirmations(), effort)?;
            missed += rate.of;
            // Repetition cannot make the anomaly rarer, so one recurrence is reason enough.
            if rate.found > 0 {
                test =
                    self.write(&chain::repeat(plan, rounds), Some(rate), test.settings, effort)?;
            }
            if rate.found == rate.of {
                break;
            }
        }
        match test.file {
            Some(_) => Ok(test),
            None => self.write(plan, Some(Frequency { found: 0, of: missed }), None, effort),
        }
    }

    /// Runs this many rounds until `rate` has `times` runs, or two of them have not shown the anomaly.
    fn confirm(
        &self,
        round: &Plan,
        rounds: u32,
        rate: Frequency,
        times: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Frequency> {
        self.count(&chain::repeat(round, rounds), rate, times, effort)
    }

    /// What a run says about the sought anomaly.
    fn reason(&self, judgement: &Judgement) -> String {
        let sought = judgement.anomalies().filter(|anomaly| self.sought.includes(anomaly));
        symptoms::explained(judgement, &sought.map(Symptom::exact).collect()).reason
    }

    fn write(
        &self,
        plan: &Plan,
        rate: Option<Frequency>,
        settings: Option<String>,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Reproducer> {
        let rate = rate.filter(|rate| rate.of > 0);
        let (run, mut shown) = match (effort.witness(plan), &self.run) {
            (Some(witness), _) => (witness.folder, witness.shown),
            (None, Some(run)) => (run.clone(), Shown::read(run)?),
            (None, None) => return Ok(Reproducer::default()),
        };
        // A checker has several names for one bug, and a run that ends early shows only the first.
        let of_checkers = self.symptoms.iter().filter(|symptom| {
            symptom.detail.is_none()
                && symptom.name != CRASHED
                && self.names.contains(&symptom.name)
        });
        shown.symptoms.extend(of_checkers.cloned());
        let names = Vec::from_iter(self.names.iter().map(String::as_str)).join(", ");
        let (_, judgement) = stored::judged(&run)?;
        let mut heading = vec![
            format!("{names}: {}.", self.reason(&judgement)),
            match rate {
                Some(rate) => format!("Made by danso hunt. The anomaly then recurred in {rate}."),
                None => "Made by danso hunt, which had no time left to confirm it.".to_owned(),
            },
        ];
        if self.purpose.outage.is_some() {
            heading.push(EXTENDED_DEADLINE.to_owned());
        }
        heading.extend(settings.iter().map(|line| format!("Settings {line}.")));
        let test = RegressionTest {
            wanted: &self.names,
            shown: &shown,
            base: self.base.as_deref(),
            heading: &heading,
        };
        let file = test.write(unrecorded(plan), &self.test, &Silent)?;
        let words = rate.map(|rate| rate.to_string()).unwrap_or_default();
        Ok(Reproducer {
            file: Some(file),
            run: Some(run),
            words,
            rate,
            settings,
            ..Reproducer::default()
        })
    }
}

/// Removes a folder, apart from the run folders `kept` and the files on the way to them.
fn remove_except(folder: &Path, kept: &[PathBuf]) -> std::io::Result<()> {
    if kept.iter().any(|run| run == folder) {
        return Ok(());
    }
    if !kept.iter().any(|run| run.starts_with(folder)) {
        return std::fs::remove_dir_all(folder);
    }
    let entries = children(folder)?;
    let mut folders = entries.iter().filter(|it| it.is_dir() && !it.is_symlink());
    folders.try_for_each(|it| remove_except(it, kept))
}

/// The time limit of one round of a sequence.
fn round_time(suspect: &Suspect) -> Duration {
    Duration::from_secs((suspect.took * 2).max(MIN_ROUND).as_secs())
}

/// The plan without the request to record points: those of its faults are recorded anyway.
fn unrecorded(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    plan.records_points = false;
    plan
}

/// The plan of a regression test.
fn read(file: &Path) -> anyhow::Result<Plan> {
    if file.extension().is_some_and(|extension| extension == "json") {
        return Ok(danso_migrate::plan(&std::fs::read(file)?)?);
    }
    let spec = Spec::from_file(file)?;
    planner::draw(&spec, spec.seed.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quick_test_must_always_fail_and_a_slow_one_mostly() {
        let rates =
            [(0, 0), (1, 3), (2, 4), (2, 3), (3, 3)].map(|(found, of)| Frequency { found, of });
        assert_eq!(
            rates.map(|it| fails_often_enough(it, false)),
            [false, false, false, false, true]
        );
        assert_eq!(rates.map(|it| fails_often_enough(it, true)), [false, false, false, true, true]);
    }
}
