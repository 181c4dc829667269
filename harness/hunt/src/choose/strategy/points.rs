//! [`Enumeration`]: tries every action at every point, in every role.
//!
//! A *survey* draws a setup, which is a test with its settings and its rate, and provokes each
//! situation once to learn the points that it reaches. Other tests of the same program share the
//! result. Later runs return to a setup and make a chain of *experiments*: each provokes one
//! situation, injects a fault at one point, and reveals the damage. A point that no survey reaches is
//! tried in the schedule that first reached it.
//!
//! Each experiment waits until the nodes serve again and have acknowledged a few operations. The first
//! occurrence of a point is tried first, then the second, then later ones; the first write to a new file is
//! tried separately. Points that every operation passes are tried again in each test, because a stall that is
//! harmless to registers may break leases. Where a cluster starts slowly, the load lasts three times as long
//! as the start, up to six times its usual length. A single node gets twice its rate, up to 200 a second.
//!
//! After a crash, the leader and as many others as a majority can spare are killed, so that the restarted node
//! is part of the only quorum. After a quorum change, that quorum consists of the nodes that were away. Then
//! the node restarts a second time, as it does after a failed call. On a single node, and in a third of the
//! other runs, that restart is a power failure, which shows what recovery has not synced.

mod chains;
mod priority;
mod replay;
mod setup;
mod sites;
mod weight;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use danso_record::hunt::{CrashPoint, CrashPoints, Hunt};
use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Plan, Rng, Schedule};

use self::setup::Setup;
use super::{EndedRun, Request, Strategy};
use crate::choose::scheduler::Gain;
use crate::experiment::chain_kind::ChainKind;
use crate::experiment::observe::coverage_name;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::{Experiment, PointAction, Reach, Situation};
use crate::experiment::{Observation, Purpose, Suspect, actions, chain};
use crate::keep::corpus::Corpus;
use crate::keep::tally::PointTally;
use crate::system::HuntedSystem;

/// How long a survey runs the load alone.
const CALM: Duration = Duration::from_secs(4);
/// The time limit of a survey, for each situation.
const TIME_PER_SITUATION: Duration = Duration::from_secs(20);
/// Further surveys of a test with settings count as repetitions, unless other runs show more points.
const EARLY_SURVEYS: usize = 5;

/// The source of surveys and experiments.
pub(crate) struct Enumeration {
    /// Why this system has no points here, if it has none.
    pub(crate) unavailable: Option<String>,
    /// The actions that any test allows.
    actions: BTreeSet<PointAction>,
    /// The services that every test spares.
    spared: BTreeSet<String>,
    setups: Vec<Setup>,
    /// The tests that have no setup yet with one node (`true`), or with their usual number.
    missing: VecDeque<(usize, bool)>,
    /// The number of surveys that have begun, and of those that are running.
    surveys: usize,
    surveying: usize,
    /// The number of chains by kind, by test, and by whether the cluster had one node.
    uses: BTreeMap<(ChainKind, usize, bool), u32>,
    /// The number of experiments so far.
    chosen: usize,
    /// For each kind, the value of the best experiment at the last choice.
    best: BTreeMap<ChainKind, f64>,
    /// The time to replace a leader, as it was measured.
    pub(crate) recovery: Duration,
}

impl Enumeration {
    /// Without `guided`, points are only recorded.
    pub(crate) fn new(system: &HuntedSystem, guided: bool) -> Enumeration {
        let allowed = |mode: usize| actions::allowed(system.spec(mode), system.usual_kinds(mode));
        let modes = || (0..system.modes()).filter(|mode| guided && !allowed(*mode).is_empty());
        let sizes = modes().flat_map(|mode| [(mode, false), (mode, true)]);
        let sizes = sizes.filter(|(_, single)| !single || !system.is_single());
        Enumeration {
            unavailable: system.points_unavailable(),
            actions: modes().flat_map(allowed).collect(),
            spared: system.spared_services(),
            setups: Vec::new(),
            missing: sizes.collect(),
            surveys: 0,
            surveying: 0,
            uses: BTreeMap::new(),
            chosen: 0,
            best: BTreeMap::new(),
            recovery: Duration::ZERO,
        }
    }

    /// Whether the system may have points at which faults are allowed.
    pub(crate) fn applies(&self, tally: &PointTally) -> bool {
        let has_no_points = self.surveys > self.surveying && tally.is_empty();
        self.unavailable.is_none() && !self.actions.is_empty() && !has_no_points
    }

    /// Whether another survey would probably show further sites.
    pub(crate) fn has_unsurveyed(&self, system: &HuntedSystem, corpus: &Corpus) -> bool {
        !self.missing.is_empty()
            || self.surveys < EARLY_SURVEYS && !system.varied_settings().is_empty()
            || self.unsurveyed(system, corpus).is_some()
    }

    /// The table of all points.
    pub(crate) fn table(&self, tally: &PointTally) -> CrashPoints {
        let mut points = tally.report();
        points.retain(|row| !self.spared.contains(&row.service));
        let sites = || self.setups.iter().flat_map(|setup| setup.sites.keys());
        let first = sites().filter(|site| matches!(site.situation, Situation::FirstStart(_)));
        let first: BTreeSet<_> =
            first.map(|it| (it.service.clone(), it.point.to_string())).collect();
        for row in &mut points {
            row.first_start = first.contains(&(row.service.clone(), row.point.clone()));
        }
        let reached: Vec<Point> = points.iter().filter_map(|row| row.point.parse().ok()).collect();
        let has_files = reached.iter().any(|point| point.call() != CallKind::Send);
        let is_shown = |action: &PointAction| {
            let is_possible = reached.iter().any(|it| weight::at_site(*action, it.call()) > 0.0)
                && (has_files || !action.needs_disk());
            let is_tried = |point: &CrashPoint| point.injected(action.word()) > 0;
            self.actions.contains(action) && is_possible || points.iter().any(is_tried)
        };
        let actions = PointAction::ALL.into_iter().filter(is_shown);
        let actions = actions.map(|action| action.word().to_owned()).collect();
        CrashPoints { unavailable: self.unavailable.clone(), actions, points }
    }

    /// The plan that first reached the most points which no setup provokes, among those whose settings
    /// no setup has.
    fn unsurveyed<'c>(&self, system: &HuntedSystem, corpus: &'c Corpus) -> Option<&'c Plan> {
        let mut names = BTreeSet::new();
        for (service, name, _) in
            corpus.crash_points.rows().filter(|_| self.surveying == 0 && self.missing.is_empty())
        {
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

    /// Draws a setup, and the plan that surveys it within `left`.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn survey(
        &mut self,
        system: &HuntedSystem,
        corpus: &Corpus,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let mut example = self.unsurveyed(system, corpus);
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
        let calm = if system.is_single() && self.surveys == 0 { CALM / 2 } else { CALM };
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
        Ok(Some((plan, Purpose { setup: index, survey, ..Purpose::default() })))
    }

    /// Adds what a run showed, which is nothing if it failed. `anomalies` are the names of those
    /// that its experiments may have caused.
    pub(crate) fn add_run(
        &mut self,
        tally: &mut PointTally,
        (plan, purpose): (&Plan, &Purpose),
        observed: &Observation,
        anomalies: &BTreeSet<String>,
        took: Duration,
    ) {
        for ((service, point), during_load) in observed.reached() {
            if !self.spared.contains(service) {
                tally.add_reached(service, point.to_string(), during_load);
            }
        }
        let has_recorded =
            |setup: &&mut Setup| setup.plan.name == plan.name && !purpose.is_at_calls();
        for setup in self.setups.iter_mut().filter(has_recorded) {
            setup.add_run(observed);
        }
        // Those that share the survey of the run's setup.
        let survey = purpose.setup.map(|index| self.setups[index].survey);
        let is_related = |setup: &&mut Setup| Some(setup.survey) == survey;
        if let (Some(index), Some(situations)) = (purpose.setup, &purpose.survey) {
            let sites = observed.sites(situations, &self.setups[index].sequencer);
            for setup in self.setups.iter_mut().filter(is_related) {
                setup.adopt(&sites, observed, took);
            }
            self.surveying -= 1;
        }
        for anomaly in anomalies {
            let names = BTreeSet::from([anomaly.clone()]);
            let suspects = purpose.suspects(observed, &names);
            let first = suspects.first().cloned();
            let has_evidence = suspects.iter().any(|it| it.has_evidence);
            if purpose.is_at_calls() && !has_evidence && !observed.has_diagram(anomaly) {
                // Faults at calls follow each other too closely for the time to clear any.
                for experiment in suspects.iter().filter_map(|it| it.experiment.as_ref()) {
                    tally.cell(experiment, plan).suspected.insert(anomaly.clone());
                }
            }
            if let Some(Suspect { experiment: Some(experiment), has_evidence, .. }) = first {
                let cell = tally.cell(&experiment, plan);
                match has_evidence && experiment.followed_by.is_none() {
                    true => cell.anomalies.extend(names),
                    false if observed.is_dated(&names) => cell.suspected.extend(names),
                    false => {}
                }
            }
        }
        let mut made = 0;
        for (name, experiment) in &purpose.experiments {
            let cell = tally.cell(experiment, plan);
            cell.pending = cell.pending.saturating_sub(1);
            let Some(is_injected) = observed.sequences.get(name).and_then(|run| run.is_injected)
            else {
                continue;
            };
            made += 1;
            *if is_injected { &mut cell.injected } else { &mut cell.missed } += 1;
            for setup in self.setups.iter_mut().filter(is_related) {
                match (is_injected, setup.plan.name == plan.name) {
                    (true, true) => setup.add_recovery(name, experiment, observed),
                    (true, false) => {}
                    (false, is_own) => setup.add_miss(experiment, is_own),
                }
            }
        }
        let Some(setup) = purpose.setup.map(|index| &mut self.setups[index]) else { return };
        if let Some(site) = setup.sequencer.commit.clone() {
            let again = Experiment::new(site, Reach::default(), PointAction::PowerFailure);
            let count =
                observed.sequences.values().filter(|run| run.second_point.is_some()).count();
            tally.cell(&Experiment { is_brief: true, ..again }, plan).injected += count as u32;
        }
        if !anomalies.is_empty() || made == 0 && purpose.survey.is_none() {
            setup.setbacks += 1;
        } else if let RunKind::Points(kind) = purpose.kind {
            setup.add_pace(kind, observed.mean_sequence());
        }
    }
}

impl Strategy for Enumeration {
    fn gain(
        &self,
        kind: RunKind,
        _: usize,
        system: &HuntedSystem,
        corpus: &Corpus,
    ) -> Option<Gain> {
        Some(Gain::untried_if(match kind {
            _ if !self.applies(&corpus.crash_points) => return None,
            RunKind::Survey => self.has_unsurveyed(system, corpus),
            RunKind::Points(kind) => self.has_untried(kind),
            RunKind::Replay => true,
            _ => return None,
        }))
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind, runs, time, points, system, corpus, rng } = request;
        match *kind {
            RunKind::Survey => self.survey(system, corpus, *time, rng),
            RunKind::Points(kind) => {
                self.chain((kind, *runs, *points), system, &mut corpus.crash_points, *time, rng)
            }
            RunKind::Replay => self.replay(*points, system, corpus, rng),
            _ => Ok(None),
        }
    }

    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        _: &HuntedSystem,
        corpus: &mut Corpus,
    ) -> anyhow::Result<()> {
        if run.has_new_load() {
            self.add_run(
                &mut corpus.crash_points,
                (run.plan, run.purpose),
                run.observed,
                run.anomalies,
                run.took,
            );
        }
        Ok(())
    }

    fn report(&self, _: &HuntedSystem, corpus: &Corpus, hunt: &mut Hunt) {
        hunt.crash_points = self.table(&corpus.crash_points);
    }
}

#[cfg(test)]
mod tests;
