//! [`Regression`]: makes a test of an anomaly that is small, and that fails reliably.
//!
//! The anomaly of a chain is caused by one of its sequences, so the suspects are run alone; that of
//! another schedule is provoked at the calls of its diagram, or else shrunk by `danso shrink`. Either
//! result may show the anomaly only by chance.
//! The test then repeats its faults, until it has failed several times in a row.
//!
//! Suspects that show nothing alone are bisected. The search also tries the load without faults, and `journal`
//! for `posix`, and then returns settings to their defaults. A fault at a point is always repeated, with the seed
//! that chooses the surviving writes. If the budget has run out, the test has the faults of the original run,
//! after three rounds of the likely cause. The hunt continues meanwhile, with at least half of the clusters. If
//! a test is unreliable and a fault at a point shows the same anomaly later, that run gives a better one.

mod earlier;
mod isolate;
mod pairs;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_record::Symptom;
use danso_record::anomaly::CRASHED;
use danso_runner::check::load;
use danso_runner::common::files::children;
use danso_runner::common::observer::Silent;
use danso_runner::plan::planner;
use danso_runner::plan::spec::Spec;
use danso_runner::run::repeat::Frequency;
use danso_runner::run::stored;
use danso_runner::shrink::regression::{RegressionTest, Shown};
use danso_runner::shrink::schedule::{Recurrence, Reductions, in_milliseconds, minimize};
use danso_runner::shrink::settings::{Relevance, to_defaults};
use danso_vocab::stored::RunOptions;
use danso_vocab::{Plan, codec};

use crate::experiment::site::PointAction;
use crate::experiment::{Observation, Purpose, Suspect, chain, conditions};
use crate::keep::recorded::RecordedBug;
use crate::keep::reproducer::{self, CONFIRMATIONS, Reproducer};
use crate::keep::symptoms;
use crate::run::{self, Launcher};

/// How often a test has its faults: at first, and if that is not enough.
const ROUNDS: [u32; 2] = [3, 8];
/// The longest load of a test whose faults are repeated at fixed times.
const MAX_LOAD: Duration = Duration::from_secs(120);
/// The runs of a repeated sequence that confirm it. Its three rounds make up for the fewer runs.
const CHAIN_CONFIRMATIONS: u32 = 3;
/// The least time for one round of a sequence.
const MIN_ROUND: Duration = Duration::from_secs(10);

/// An anomaly, and where its test is to be written.
#[derive(Clone)]
pub(crate) struct Regression {
    /// The folder of the run that showed it; `None` if another run has led to a test already.
    pub(crate) run: Option<PathBuf>,
    pub(crate) plan: Plan,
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
    /// No run starts after this.
    pub(crate) deadline: Instant,
    pub(crate) launcher: Launcher<'a>,
    /// The tests from before this hunt.
    pub(crate) recorded: Vec<RecordedBug>,
    pub(crate) witnesses: RefCell<Vec<Witness>>,
}

/// A plan with which the anomaly has recurred, and the folder of its first such run.
#[derive(Clone)]
pub(crate) struct Witness {
    plan: Plan,
    folder: PathBuf,
    shown: Shown,
}

/// Whether a test has failed in every one of enough runs.
pub(crate) fn is_reliable(rate: Option<Frequency>) -> bool {
    rate.is_some_and(|rate| rate.found == rate.of && rate.of >= CHAIN_CONFIRMATIONS)
}

impl Effort<'_> {
    fn witness(&self, plan: &Plan) -> Option<Witness> {
        self.witnesses.borrow().iter().find(|it| it.plan == *plan).cloned()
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
        let mut test = self.earlier_or_new(effort)?;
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
        remove_except(
            &effort.out.canonicalize()?,
            test.run.as_deref().map(Path::canonicalize).transpose()?.as_deref(),
        )?;
        Ok(test)
    }

    fn new_test(&self, effort: &Effort<'_>) -> anyhow::Result<Reproducer> {
        let Effort { out, budget, deadline, launcher, .. } = effort;
        if let Some(list) = danso_judge::plan::pairs::list(&self.plan) {
            return self.test_of_pairs(&list.pairs, effort);
        }
        let Some(run) = &self.run else {
            return self.examine(self.isolate(effort)?.unwrap_or_default(), effort);
        };

        // A fault at one call says more than one of a whole node.
        let [first, second] = match self.suspects.iter().any(|it| it.experiment.is_some()) {
            true => [Self::isolate, Self::isolate_at_calls],
            false => [Self::isolate_at_calls, Self::isolate],
        };
        let isolated = match first(self, effort)? {
            Some(test) if is_reliable(test.rate) => Some(test),
            test => second(self, effort)?.or(test),
        };
        let test = match (self.suspects.first(), isolated) {
            (_, Some(test)) => test,
            (Some(suspect), None) if effort.is_over() && suspect.is_proven_call() => {
                self.write(&self.repeated(suspect), None, None, effort)?
            }
            (Some(suspect), None) if effort.is_over() => {
                let plan = chain::prefix(&self.plan, &suspect.name, ROUNDS[0], round_time(suspect));
                self.write(&plan, None, None, effort)?
            }
            (Some(_), None) => Reproducer {
                is_whole: true,
                ..self.reinforce(&self.plan, Reproducer::default(), effort)?
            },
            (None, None) => {
                let test = reproducer::shrink(
                    run,
                    &self.names,
                    (&self.test, self.base.as_deref()),
                    out,
                    *budget,
                    *deadline,
                    launcher.interrupt,
                )?;
                match is_reliable(test.rate) || effort.is_over() {
                    true => test,
                    false => {
                        let plan = test.file.as_deref().map(read).transpose()?;
                        let is_whole = test.is_whole || plan.is_none();
                        let plan = plan.as_ref().unwrap_or(&self.plan);
                        Reproducer { is_whole, ..self.reinforce(plan, test, effort)? }
                    }
                }
            }
        };
        self.examine(test, effort)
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
            let (shown, observed) = self.shown(&read(file)?, false, effort)?;
            let names = &shown & &self.names;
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
            true => self.recurs(&chain::repeat(plan, rounds), effort),
            false => Ok(Recurrence::Over),
        };
        let (usual, relevance) = to_defaults(&round, &mut recurs)?;
        let smaller = minimize(&usual, None, Reductions::All, recurs)?;
        if smaller != round {
            let once = Frequency { found: 1, of: 1 };
            let again = self.confirm(&smaller, rounds, once, CHAIN_CONFIRMATIONS + 1, effort)?;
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
        for rounds in all {
            let none = Frequency { found: 0, of: 0 };
            let rate = self.confirm(plan, rounds, none, CONFIRMATIONS, effort)?;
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
            None if effort.is_over() => self.write(plan, None, None, effort),
            None => self.write(plan, Some(Frequency { found: 0, of: 2 }), None, effort),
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

    /// The same for a whole plan.
    fn count(
        &self,
        plan: &Plan,
        mut rate: Frequency,
        times: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Frequency> {
        while rate.of < times && rate.of < rate.found + 2 {
            match self.recurs(plan, effort)? {
                Recurrence::Recurs => rate.found += 1,
                Recurrence::Gone => {}
                Recurrence::Over => break,
            }
            rate.of += 1;
        }
        Ok(rate)
    }

    /// Runs a plan once.
    fn recurs(&self, plan: &Plan, effort: &Effort<'_>) -> anyhow::Result<Recurrence> {
        if effort.is_over() {
            return Ok(Recurrence::Over);
        }
        Ok(match self.shown(plan, self.live, effort)?.0.is_disjoint(&self.names) {
            false => Recurrence::Recurs,
            true if effort.launcher.interrupt.raised().is_some() => Recurrence::Over,
            true => Recurrence::Gone,
        })
    }

    /// The names of its anomalies in a run of a plan, and what else it showed.
    fn shown(
        &self,
        plan: &Plan,
        live: bool,
        effort: &Effort<'_>,
    ) -> anyhow::Result<(BTreeSet<String>, Observation)> {
        let witnesses = &mut *effort.witnesses.borrow_mut();
        let out = effort.out.join(witnesses.len().to_string());
        let ended = run::run_plan(&unrecorded(plan), live, &out, effort.launcher)?;
        let (mut names, mut observed) = (BTreeSet::new(), Observation::default());
        if let (Some(judgement), Some(folder)) = (&ended.judgement, ended.folder) {
            let history = load::load_run(&folder)?.history;
            let shown = Shown::new(plan, judgement);
            names.extend(
                shown
                    .symptoms
                    .iter()
                    .filter(|symptom| self.symptoms.contains(&symptom.without_message()))
                    .map(|symptom| symptom.name.clone()),
            );
            observed = run::observation(&history, plan, judgement)?;
            match witnesses.iter_mut().find(|it| it.plan == *plan) {
                _ if names.is_empty() => {}
                Some(witness) => witness.shown.add(shown),
                None => {
                    witnesses.push(Witness { plan: plan.clone(), folder, shown });
                    return Ok((names, observed));
                }
            }
        }
        std::fs::remove_dir_all(&out)?;
        Ok((names, observed))
    }

    fn write(
        &self,
        plan: &Plan,
        rate: Option<Frequency>,
        settings: Option<String>,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Reproducer> {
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
            format!("{names}: {}.", symptoms::explained(&judgement, &self.symptoms).reason),
            match rate {
                Some(rate) => format!("Made by danso hunt. The anomaly then recurred in {rate}."),
                None => "Made by danso hunt, which had no time left to confirm it.".to_owned(),
            },
        ];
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

/// Removes a folder, apart from the run folder `kept` and the files on the way to it.
fn remove_except(folder: &Path, kept: Option<&Path>) -> std::io::Result<()> {
    match kept {
        Some(kept) if kept == folder => Ok(()),
        Some(run) if run.starts_with(folder) => children(folder)?
            .iter()
            .filter(|it| it.is_dir() && !it.is_symlink())
            .try_for_each(|it| remove_except(it, kept)),
        _ => std::fs::remove_dir_all(folder),
    }
}

/// The time limit of one round of a sequence.
fn round_time(suspect: &Suspect) -> Duration {
    Duration::from_secs((suspect.took * 2).max(MIN_ROUND).as_secs())
}

/// The plan without the request to record points: those of its faults are recorded anyway.
fn unrecorded(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    RunOptions::edit(&mut plan.target.options, |options| options.records_points = false);
    plan
}

/// The plan of a regression test.
fn read(file: &Path) -> anyhow::Result<Plan> {
    if file.extension().is_some_and(|extension| extension == "json") {
        return Ok(codec::plan::read(&std::fs::read(file)?)?);
    }
    let spec = Spec::from_file(file)?;
    planner::draw(&spec, spec.seed.unwrap_or_default())
}
