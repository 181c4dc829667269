//! [`Enumeration`]: tries every action at every point, in every role.
//!
//! A *survey* draws a setup, which is a test with its settings and its rate, and provokes each
//! situation once to learn the points that it reaches. Other tests of the same program share the
//! result. Later runs return to a setup and make a chain of *experiments*: each provokes one
//! situation, injects a fault at one point, and reveals the damage. A point that no survey reaches is
//! tried in the schedule that first reached it.

mod observe;
mod priority;
mod sequence;
mod setup;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use danso_reports::hunt::{CrashPoint, CrashPoints};
use danso_vocab::point::Point;
use danso_vocab::{Plan, Rng, Schedule};

pub(super) use self::observe::Observation;
use self::observe::coverage_name;
use self::priority::{Aim, Priorities};
use self::sequence::{Sequencer, allowed_actions};
use self::setup::Setup;
use super::chain;
use super::corpus::Corpus;
use super::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use super::system::HuntedSystem;
use super::tally::PointTally;

/// How long a survey runs the load alone.
const CALM: Duration = Duration::from_secs(4);
/// The time limit of a survey, for each situation.
const TIME_PER_SITUATION: Duration = Duration::from_secs(20);
/// How many surveys may run before the first one has ended, and how many come early if a test has
/// settings.
const FIRST_SURVEYS: usize = 3;
const EARLY_SURVEYS: usize = 5;
/// Up to this many surveys, settings with which other runs reached further points come first.
const MAX_EXAMPLE_SURVEYS: usize = 7;
/// How long a chain should take. A longer one saves starts of clusters, but an anomaly that only the
/// closing operations show is found later and has more possible causes.
const CHAIN_TIME: Duration = Duration::from_secs(25);
/// The bounds of the number of its experiments.
const CHAIN_LENGTH: (u32, u32) = (3, 10);
/// The least time that the follow-ups of a crash take.
const FOLLOW_UP_TIME: Duration = Duration::from_millis(1_500);
/// If no leader is known, the time to serve again stands for the failover. It includes timeouts of
/// clients, so it is limited.
const MAX_GUESSED_FAILOVER: Duration = Duration::from_secs(3);
/// A single node has few points, so clusters get this many chains for each one that it gets.
const CLUSTER_CHAINS: u32 = 3;
/// One of this many chains may have power failures, even if it does not begin with one. The disk
/// that they need makes all file operations of the run slower.
const POWER_FAILURE_PERIOD: usize = 3;
/// The aims of successive experiments.
const AIMS: [Aim; 5] =
    [Aim::EverySite, Aim::EverySite, Aim::EveryTest, Aim::EverySite, Aim::EveryTest];
/// Below this value, the important experiments have been made.
const LOW_VALUE: f64 = 0.25;
/// One of this many runs of experiments repeats an earlier schedule, if a point needs that.
const REPLAY_PERIOD: usize = 8;
/// The maximum of points in such a run, and of such runs for one point.
const MAX_REPLAYED_POINTS: usize = 3;
const MAX_REPLAYS: usize = 4;
/// How many sequences are suspected of an anomaly.
const MAX_SUSPECTS: usize = 4;

/// What a run is for.
#[derive(Clone, Debug, Default)]
pub(super) struct Purpose {
    /// The index of its setup, if it has one.
    setup: Option<usize>,
    /// The situations of a survey.
    survey: Option<Vec<Situation>>,
    /// The experiments, each with the name of its sequence.
    experiments: Vec<(String, Experiment)>,
}

impl Purpose {
    /// Whether the run belongs to the enumeration.
    pub(super) fn is_enumeration(&self) -> bool {
        self.setup.is_some() || !self.experiments.is_empty()
    }

    /// Whether the run has faults at points.
    pub(super) fn has_experiments(&self) -> bool {
        !self.experiments.is_empty()
    }

    /// The sequences that may have caused the anomalies with these names, the most likely one first.
    pub(super) fn suspects(
        &self,
        observed: &Observation,
        anomalies: &BTreeSet<String>,
    ) -> Vec<Suspect> {
        let suspect = |name: &str| {
            let run = observed.sequences.get(name)?;
            let experiment = self.experiments.iter().find(|(own, _)| own == name);
            let experiment = experiment.filter(|_| run.is_injected == Some(true));
            let trigger = experiment.map(|(_, experiment)| experiment.to_string());
            Some(Suspect { name: name.to_owned(), took: run.period.1 - run.period.0, trigger })
        };
        let suspects = observed.suspects(anomalies).into_iter().filter(|_| self.setup.is_some());
        suspects.filter_map(suspect).take(MAX_SUSPECTS).collect()
    }
}

/// A sequence of a chain that may have caused an anomaly.
#[derive(Clone, Debug)]
pub(super) struct Suspect {
    pub(super) name: String,
    pub(super) took: Duration,
    /// Its experiment in words, if its fault was injected.
    pub(super) trigger: Option<String>,
}

/// The source of surveys and experiments.
pub(super) struct Enumeration {
    /// Why this system has no points here, if it has none.
    pub(super) unavailable: Option<String>,
    /// The actions that any test allows.
    actions: BTreeSet<PointAction>,
    setups: Vec<Setup>,
    /// The tests that have no setup yet with one node (`true`), or with their usual number.
    missing: VecDeque<(usize, bool)>,
    /// The number of surveys that have begun, and of those that are running.
    surveys: usize,
    surveying: usize,
    /// The number of chains by test, and by whether the cluster had one node.
    uses: BTreeMap<(usize, bool), u32>,
    /// The time of the surveys, and that of the runs of experiments.
    spent: (Duration, Duration),
    /// The number of runs of experiments, and that of their experiments.
    chains: usize,
    chosen: usize,
    /// The value of the best experiment at the last choice.
    best: f64,
    /// The time to replace a leader, as it was measured.
    pub(super) recovery: Duration,
}

impl Enumeration {
    /// Without `guided`, points are only recorded.
    pub(super) fn new(system: &HuntedSystem, guided: bool) -> Enumeration {
        let allowed = |mode: usize| allowed_actions(system.spec(mode), system.usual_kinds(mode));
        let modes = || (0..system.modes()).filter(|mode| guided && !allowed(*mode).is_empty());
        let sizes = modes().flat_map(|mode| [(mode, false), (mode, true)]);
        Enumeration {
            unavailable: system.points_unavailable(),
            actions: modes().flat_map(allowed).collect(),
            setups: Vec::new(),
            missing: sizes.collect(),
            surveys: 0,
            surveying: 0,
            uses: BTreeMap::new(),
            spent: Default::default(),
            chains: 0,
            chosen: 0,
            best: f64::MAX,
            recovery: Duration::ZERO,
        }
    }

    /// Whether the important experiments have been made.
    pub(super) fn is_thorough(&self) -> bool {
        self.missing.is_empty() && self.best < LOW_VALUE
    }

    /// Whether sites are known, and no experiment has been made yet.
    pub(super) fn awaits_first_chain(&self) -> bool {
        self.chains == 0 && self.setups.iter().any(|setup| !setup.sites.is_empty())
    }

    /// The table of all points.
    pub(super) fn report(&self, tally: &PointTally) -> CrashPoints {
        let points = tally.report();
        let is_shown = |action: &PointAction| {
            let is_tried = |point: &CrashPoint| point.injected(action.word()) > 0;
            self.actions.contains(action) || points.iter().any(is_tried)
        };
        let actions = PointAction::ALL.into_iter().filter(is_shown);
        let actions = actions.map(|action| action.word().to_owned()).collect();
        CrashPoints { unavailable: self.unavailable.clone(), actions, points }
    }

    /// The next run, whose load lasts at most `left`; `None` if there is nothing to try now.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(super) fn propose(
        &mut self,
        system: &HuntedSystem,
        corpus: &mut Corpus,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let has_no_points = corpus.runs > 0 && corpus.crash_points.is_empty();
        let is_surveyed = self.surveys > self.surveying;
        if self.unavailable.is_some() || self.actions.is_empty() || has_no_points && is_surveyed {
            return Ok(None);
        }
        // Surveys get a third of the time until there are enough setups, and then a seventh.
        let has_settings = !system.spec(0).settings.is_empty();
        let is_early = !self.missing.is_empty() || has_settings && self.surveys < EARLY_SURVEYS;
        let weight = if is_early { 2 } else { 6 };
        let has_sites = self.setups.iter().any(|setup| !setup.sites.is_empty());
        let is_first = self.awaits_first_chain();
        let needs_survey = !has_sites && self.surveying < if is_early { FIRST_SURVEYS } else { 1 };
        let mut run = None;
        let example =
            self.unsurveyed(system, corpus).filter(|_| self.surveys < MAX_EXAMPLE_SURVEYS);
        let weight = if example.is_some() { 1 } else { weight };
        // The time of a survey is known only at its end, so optional ones do not overlap.
        let is_free = self.surveying == 0 || !self.missing.is_empty();
        if needs_survey || !is_first && is_free && self.spent.0 * weight < self.spent.1 {
            run = self.survey(system, example, left, rng)?;
        }
        if run.is_none() && !is_early && self.chains % REPLAY_PERIOD == REPLAY_PERIOD - 1 {
            run = self.replay(system, corpus, rng)?;
        }
        if run.is_none() {
            run = self.experiments(system, &mut corpus.crash_points, left, rng)?;
        }
        match &run {
            Some((_, purpose)) if purpose.survey.is_some() => self.spent.0 += CHAIN_TIME,
            Some(_) => (self.spent.1, self.chains) = (self.spent.1 + CHAIN_TIME, self.chains + 1),
            None => {}
        }
        Ok(run)
    }

    /// The plan that first reached the most points which no setup provokes, among those whose settings
    /// no setup has.
    fn unsurveyed<'c>(&self, system: &HuntedSystem, corpus: &'c Corpus) -> Option<&'c Plan> {
        let mut names = BTreeSet::new();
        for (service, name, _) in corpus.crash_points.rows().filter(|_| self.surveying == 0) {
            let is_provoked =
                |point: Point| self.setups.iter().any(|setup| setup.provokes(service, &point));
            if !name.parse::<Point>().is_ok_and(is_provoked) {
                names.insert(coverage_name(service, name));
            }
        }
        let is_new = |plan: &Plan| {
            system.mode_of(plan).is_some()
                && !self.setups.iter().any(|setup| setup.has_settings_of(plan))
        };
        let counted = corpus.kept.iter().map(|kept| {
            (kept.first.iter().filter(|name| names.contains(*name)).count(), &kept.plan)
        });
        let best = counted
            .filter(|(count, plan)| *count > 0 && is_new(plan))
            .max_by_key(|(count, _)| *count);
        best.map(|(_, plan)| plan)
    }

    /// Draws a setup, with the settings of `example` if there is one, and the plan that surveys it.
    fn survey(
        &mut self,
        system: &HuntedSystem,
        mut example: Option<&Plan>,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let mut setup = loop {
            if let Some(example) = example.take()
                && let Some(setup) = Setup::like(system, example, rng)?
            {
                break setup;
            }
            let next = self.missing.pop_front();
            let mode = next.map_or_else(|| rng.below(system.modes() as u64) as usize, |(m, _)| m);
            // A single node has far fewer situations, so most setups have the usual number.
            let single = next.map(|(_, single)| single).or((!rng.chance(1, 5)).then_some(false));
            match Setup::draw(system, mode, single, &self.setups, rng)? {
                Some(setup) => break setup,
                None if next.is_none() => return Ok(None),
                None => {}
            }
        };
        setup.survey = self.setups.len();
        let provoked =
            setup.sequencer.situations().into_iter().filter_map(|(situation, service)| {
                // Not every action fits every number of nodes.
                let sequence = setup.sequencer.provoke(&situation, &service, rng).ok()?;
                Some((situation, sequence))
            });
        let (situations, sequences): (Vec<_>, Vec<_>) = provoked.unzip();
        let calm = if system.is_bundled() { CALM / 2 } else { CALM };
        let mut plan = setup.plan.clone();
        plan.load.time = calm + (TIME_PER_SITUATION * situations.len() as u32).min(left);
        plan.schedule = Schedule::new(chain::link(sequences, calm));
        let (index, survey) = (Some(self.setups.len()), Some(situations));
        let others = (0..system.modes()).filter(|mode| *mode != setup.mode);
        let mut siblings = Vec::new();
        for mode in others {
            siblings.extend(setup.sibling(system, mode, rng)?);
        }
        let is_single = plan.target.nodes() == 1;
        self.missing.retain(|(mode, single)| {
            *single != is_single || siblings.iter().all(|other| other.mode != *mode)
        });
        self.setups.push(setup);
        self.setups.extend(siblings);
        (self.surveys, self.surveying) = (self.surveys + 1, self.surveying + 1);
        Ok(Some((plan, Purpose { setup: index, survey, experiments: Vec::new() })))
    }

    /// The chain that begins with the most valuable experiment of all setups.
    fn experiments(
        &mut self,
        system: &HuntedSystem,
        tally: &mut PointTally,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let aim = AIMS[self.chains % AIMS.len()];
        let chains = |single: bool| -> u32 {
            self.uses.iter().filter(|((_, own), _)| *own == single).map(|(_, count)| count).sum()
        };
        let has_cluster =
            self.setups.iter().any(|setup| !setup.class().1 && !setup.sites.is_empty());
        let needs_cluster = has_cluster && chains(true) * CLUSTER_CHAINS > chains(false);
        let mut best = |aim: Aim| {
            let fits = |(_, setup): &(usize, &Setup)| !(needs_cluster && setup.class().1);
            let each = self.setups.iter().enumerate().filter(fits).filter_map(|(i, setup)| {
                let (value, first) = choose(setup, tally, aim, &setup.sequencer.actions, rng)?;
                let uses = self.uses.get(&setup.class()).copied().unwrap_or_default();
                Some((value * setup.efficiency() / f64::from(uses + 1).sqrt(), value, i, first))
            });
            each.max_by(|a, b| a.0.total_cmp(&b.0))
        };
        let Some((_, value, index, first)) = best(aim).or_else(|| best(Aim::EverySite)) else {
            return Ok(None);
        };
        if aim == Aim::EverySite {
            self.best = value;
        }
        let setup = &mut self.setups[index];
        *self.uses.entry(setup.class()).or_default() += 1;
        setup.sequencer.failover.get_or_insert(self.recovery.min(MAX_GUESSED_FAILOVER));
        // A failed call excuses later failures of its node, which would hide those after crashes.
        let fails = |action: &PointAction| *action == PointAction::FailCall;
        let mut actions = setup.sequencer.actions.clone();
        actions.retain(|action| fails(action) == fails(&first.action));
        if first.action != PointAction::PowerFailure && self.chains % POWER_FAILURE_PERIOD != 1 {
            actions.retain(|action| *action != PointAction::PowerFailure);
        }
        let length = (CHAIN_TIME.as_millis() / setup.pace.as_millis().max(1)) as u32;
        let length = if fails(&first.action) { length / 2 } else { length };
        let (mut sequences, mut experiments, mut next) = (Vec::new(), Vec::new(), Some(first));
        let points = points_of(tally);
        for position in 0..length.clamp(CHAIN_LENGTH.0, CHAIN_LENGTH.1) {
            let mut best = |aim: Aim| choose(setup, tally, aim, &actions, rng);
            let aim = match (self.chains, position, aim) {
                // A short hunt should at least try the rare points.
                (0, ..) | (_, 1, Aim::EveryTest) => Aim::EverySite,
                // Even a short chain serves both aims.
                (_, 1, Aim::EverySite) => Aim::EveryTest,
                _ => AIMS[self.chosen % AIMS.len()],
            };
            let later = || best(aim).or_else(|| best(Aim::EverySite)).map(|(_, next)| next);
            let Some(experiment) = next.take().or_else(later) else { break };
            self.chosen += 1;
            match setup.sequencer.experiment(&experiment, &points, rng) {
                Ok(sequence) => {
                    tally.cell(&experiment, &setup.plan).pending += 1;
                    experiments.push((chain::name(sequences.len()), experiment));
                    sequences.push(sequence);
                }
                Err(why) => anyhow::bail!("{experiment} cannot be planned: {why}"),
            }
        }
        let mut plan = system.draw_like(setup.mode, &setup.plan, &rng.split("plan"))?;
        plan.load.rate = setup.plan.load.rate;
        plan.load.time = chain::WARM_UP * 2 + (CHAIN_TIME * 2).min(left);
        let injections = chain::link(sequences, chain::WARM_UP);
        let plan = Plan { schedule: Schedule::new(injections), left_out: Vec::new(), ..plan };
        Ok(Some((plan, Purpose { setup: Some(index), survey: None, experiments })))
    }

    /// The schedule that first reached a point which no situation provokes, with faults at that
    /// point and at others of its kind.
    fn replay(
        &self,
        system: &HuntedSystem,
        corpus: &mut Corpus,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let mut candidates = Vec::new();
        let replayed = Situation::Schedule.to_string();
        for (service, name, row) in corpus.crash_points.rows() {
            let Ok(point) = name.parse::<Point>() else { continue };
            let cells = row.cells.iter().filter(|cell| cell.situation == replayed);
            let tries = cells.map(|cell| (cell.tries() + cell.missed) as usize).sum::<usize>();
            let is_provoked = self.setups.iter().any(|setup| setup.provokes(service, &point));
            if is_provoked || tries >= MAX_REPLAYS {
                continue;
            }
            let name = coverage_name(service, name);
            let entry = corpus.kept.iter().position(|kept| kept.first.contains(&name));
            let entry = entry.filter(|i| system.mode_of(&corpus.kept[*i].plan).is_some());
            let (service, situation) = (service.to_owned(), Situation::Schedule);
            let site = Site { service, point, situation, role: Role::Any, opened_by: None };
            candidates.extend(entry.map(|entry| ((tries, row.runs, rng.bits()), entry, site)));
        }
        candidates.sort();
        let Some((_, entry, _)) = candidates.first().cloned() else { return Ok(None) };
        let (number, parent) = (corpus.kept[entry].number, &corpus.kept[entry].plan);
        let Some(mode) = system.mode_of(parent) else { return Ok(None) };
        let mut plan = system.draw_like(mode, parent, &rng.split("plan"))?;
        (plan.load.rate, plan.load.time) = (parent.load.rate, parent.load.time);
        let kinds = system.kinds_of(mode, plan.target.nodes());
        let sequencer = Sequencer::new(&plan, system.spec(mode), kinds)?;
        let mut actions = sequencer.actions.clone();
        actions.retain(|action| action.is_crash());
        // The schedule may be that of an earlier hunt, with other options.
        let is_allowed = |kind: &str| {
            kinds.iter().any(|known| known == kind)
                || sequencer.actions.iter().any(|action| action.kind() == kind)
        };
        let mut injections = parent.schedule.injections.clone();
        let fits = plan.target.nodes() == parent.target.nodes()
            && injections.iter().all(|injection| is_allowed(&injection.fault.kind));
        if !fits || !sequencer.overlaps || actions.is_empty() {
            return Ok(None);
        }
        sequencer.spare(&mut injections);
        let (mut experiments, points) = (Vec::new(), points_of(&corpus.crash_points));
        candidates.retain(|(_, own, site)| {
            *own == entry && !sequencer.nodes_of(&site.service).is_empty()
        });
        for ((tries, ..), _, site) in candidates.into_iter().take(MAX_REPLAYED_POINTS) {
            let reach = Reach { count: 1, wait: plan.load.time, ..Reach::default() };
            let (action, nth) =
                (actions[tries % actions.len()], 1 + (tries / actions.len()) as u64);
            let experiment = Experiment { site, reach, action, nth };
            let sequence = sequencer.experiment(&experiment, &points, rng);
            let sequence = sequence.map_err(|why| anyhow::anyhow!("{experiment}: {why}"))?;
            let name = format!("r{number}.{}", experiments.len() + 1);
            injections.extend(chain::detach(sequence, &name, Duration::ZERO));
            corpus.crash_points.cell(&experiment, &plan).pending += 1;
            experiments.push((name, experiment));
        }
        let plan = Plan { schedule: Schedule::new(injections), left_out: Vec::new(), ..plan };
        let purpose = Purpose { experiments, ..Purpose::default() };
        Ok(Some((plan, purpose)).filter(|(_, purpose)| purpose.is_enumeration()))
    }

    /// Adds what a run showed, which is nothing if it failed. `anomalies` are the names of those
    /// that its experiments may have caused.
    pub(super) fn learn(
        &mut self,
        tally: &mut PointTally,
        (plan, purpose): (&Plan, &Purpose),
        observed: &Observation,
        anomalies: &BTreeSet<String>,
        took: Duration,
    ) {
        for ((service, point), during_load) in observed.reached() {
            tally.add_reached(service, point.to_string(), during_load);
        }
        // Those that share the survey of the run's setup.
        let survey = purpose.setup.map(|index| self.setups[index].survey);
        let is_related = |setup: &&mut Setup| Some(setup.survey) == survey;
        if let (Some(index), Some(situations)) = (purpose.setup, &purpose.survey) {
            let sites = observed.sites(situations, &self.setups[index].sequencer);
            // An experiment adds a crash and its follow-ups to a situation.
            let pace = observed.mean_sequence() + FOLLOW_UP_TIME;
            for setup in self.setups.iter_mut().filter(is_related) {
                setup.adopt(&sites, pace, observed.failover());
            }
            self.surveying -= 1;
            self.spent.0 = (self.spent.0 + took).saturating_sub(CHAIN_TIME);
        } else if purpose.is_enumeration() {
            self.spent.1 = (self.spent.1 + took).saturating_sub(CHAIN_TIME);
        }
        let mut made = 0;
        let suspect =
            |anomaly: &String| observed.suspects(&[anomaly.clone()].into()).first().copied();
        for (name, experiment) in &purpose.experiments {
            let cell = tally.cell(experiment, plan);
            cell.pending = cell.pending.saturating_sub(1);
            let Some(is_injected) = observed.sequences.get(name).and_then(|run| run.is_injected)
            else {
                continue;
            };
            made += 1;
            *if is_injected { &mut cell.injected } else { &mut cell.missed } += 1;
            if is_injected {
                let caused = anomalies.iter().filter(|anomaly| suspect(anomaly) == Some(name));
                cell.anomalies.extend(caused.cloned());
            } else {
                for setup in self.setups.iter_mut().filter(is_related) {
                    let is_own = setup.plan.name == plan.name;
                    setup.add_miss(experiment, is_own);
                }
            }
        }
        let Some(setup) = purpose.setup.map(|index| &mut self.setups[index]) else { return };
        if !anomalies.is_empty() || made == 0 && purpose.survey.is_none() {
            setup.setbacks += 1;
        } else if made > 0 {
            setup.pace = (setup.pace + observed.mean_sequence()) / 2;
        }
    }
}

/// The most valuable experiment in a setup, and its value.
fn choose(
    setup: &Setup,
    tally: &PointTally,
    aim: Aim,
    actions: &[PointAction],
    rng: &mut Rng,
) -> Option<(f64, Experiment)> {
    let priorities = Priorities::new(tally, &setup.plan, &setup.sites);
    priorities.best(aim, actions, &|site| setup.reliability(site), rng)
}

/// All points that were reached.
fn points_of(tally: &PointTally) -> Vec<Point> {
    tally.rows().filter_map(|(_, point, _)| point.parse().ok()).collect()
}

#[cfg(test)]
mod tests;
