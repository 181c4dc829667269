//! [`Setup`]: a test with its settings and its rate, and the sites that it reaches.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Plan, Rng, Schedule};

use crate::experiment::chain_kind::ChainKind;
use crate::experiment::observe::Observation;
use crate::experiment::sequence::Sequencer;
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::system::HuntedSystem;

/// How many settings are drawn for one that is used.
const CANDIDATES: u32 = 12;
/// How often the same settings are surveyed: each time may show other rare points.
const MAX_REPEATS: usize = 3;
/// The time of an experiment that is neither cheap nor expensive.
const USUAL_PACE: Duration = Duration::from_secs(5);
/// The bounds of the time of a chain. A longer one saves starts of clusters, but an anomaly that only
/// the closing operations show is found later and has more possible causes.
const CHAIN_TIME: (Duration, Duration) = (Duration::from_secs(12), Duration::from_secs(25));
/// Within them, it is this many times as long as the rest of its run.
const CHAIN_FACTOR: u32 = 8;
/// The least time that the follow-ups of a crash in a cluster take.
const FOLLOW_UP_TIME: Duration = Duration::from_secs(1);
/// After this many misses, a setup no longer counts as provoking a site.
const MAX_MISSES: u32 = 4;

/// A cluster in which experiments are made.
pub(super) struct Setup {
    /// The index of its test.
    pub(super) mode: usize,
    /// The index of the setup whose survey it shares.
    pub(super) survey: usize,
    /// A plan with its settings and its rate, without faults.
    pub(super) plan: Plan,
    pub(super) sequencer: Sequencer,
    /// Empty until its survey has ended.
    pub(super) sites: BTreeMap<Site, Reach>,
    /// How often the first occurrence of a site did not come again.
    misses: BTreeMap<Site, u32>,
    /// The runs of its test, and how many of them have reached each point during their load.
    runs: (u32, BTreeMap<Point, u32>),
    /// The number of its runs that ended with an anomaly, or without any experiment.
    pub(super) setbacks: u32,
    /// The mean time of an experiment.
    paces: BTreeMap<ChainKind, Duration>,
    /// The time of a run besides its load.
    pub(super) overhead: Duration,
}

impl Setup {
    /// A setup of a test with the values of settings that `others` have least often. With `single`,
    /// it has one node, or its usual number. `None` if the test has no new setup of that kind.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(super) fn draw(
        system: &HuntedSystem,
        mode: usize,
        single: Option<bool>,
        others: &[Setup],
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Setup>> {
        let usual = system.usual_nodes(mode);
        let choice = |plan: &Plan| plan.settings.choice.clone();
        let surveyed = others.iter().enumerate().filter(|(i, other)| other.survey == *i);
        let known: Vec<_> = surveyed.map(|(_, other)| (other, choice(&other.plan))).collect();
        let mut best: Option<(f64, Plan)> = None;
        for _ in 0..CANDIDATES {
            let plan = system.draw(mode, false, &Rng::new(rng.bits()))?;
            let (own, nodes) = (choice(&plan), plan.target.nodes());
            let is_same = |(other, choice): &&(&Setup, _)| {
                other.mode == mode && *choice == own && other.plan.target.nodes() == nodes
            };
            let repeats = known.iter().filter(is_same).count();
            let fits = match single {
                Some(true) => nodes == 1 && usual > 1,
                Some(false) => nodes == usual && repeats < MAX_REPEATS,
                None => repeats < MAX_REPEATS,
            };
            // Settings have other effects in a cluster than on a single node.
            let alike =
                known.iter().filter(|(other, _)| (other.plan.target.nodes() == 1) == (nodes == 1));
            let changed = plan.settings.changed();
            let novelty = own.iter().map(|(name, value)| {
                let uses = alike.clone().filter(|(_, choice)| choice.get(name) == Some(value));
                // A value other than the default is listed because it makes the system do more.
                let weight = if changed.contains_key(name) && name != "nodes" { 1.0 } else { 0.5 };
                weight / (uses.count() + 1) as f64
            });
            let novelty = novelty.sum::<f64>() - repeats as f64;
            if fits && best.as_ref().is_none_or(|(best, _)| novelty > *best) {
                best = Some((novelty, plan));
            }
            if own.is_empty() {
                break;
            }
        }
        best.map_or(Ok(None), |(_, plan)| Setup::new(system, mode, plan, rng))
    }

    /// The setup with the test, the settings and the rate of an earlier plan.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(super) fn like(
        system: &HuntedSystem,
        earlier: &Plan,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Setup>> {
        let Some(mode) = system.mode_of(earlier) else { return Ok(None) };
        let plan = system.draw_like(mode, earlier, &Rng::new(rng.bits()))?;
        let mut setup = Setup::new(system, mode, plan, rng)?;
        if let Some(Setup { plan, .. }) = &mut setup {
            plan.load.rate = plan.load.rate.max(earlier.load.rate);
        }
        Ok(setup)
    }

    /// Whether a plan has its settings.
    pub(super) fn has_settings_of(&self, plan: &Plan) -> bool {
        self.plan.settings.changed() == plan.settings.changed()
    }

    /// `None` if the test allows no fault at a point.
    fn new(
        system: &HuntedSystem,
        mode: usize,
        plan: Plan,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Setup>> {
        let mut plan = Plan { schedule: Schedule::default(), left_out: Vec::new(), ..plan };
        plan.load.rate = system.experiment_rate(mode, rng);
        let kinds = system.kinds_of(mode, plan.target.nodes());
        let sequencer = Sequencer::new(&plan, system.spec(mode), kinds)?;
        let (sites, misses, runs, paces, overhead) = Default::default();
        let setup = Setup {
            mode,
            survey: 0,
            plan,
            sequencer,
            sites,
            misses,
            runs,
            setbacks: 0,
            paces,
            overhead,
        };
        Ok(Some(setup).filter(|setup| !setup.sequencer.actions.is_empty()))
    }

    /// The setup of another test with the same settings, if that runs the same programs: it will
    /// reach the same points.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(super) fn sibling(
        &self,
        system: &HuntedSystem,
        mode: usize,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Setup>> {
        let plan = system.draw_across(mode, &self.plan, &Rng::new(rng.bits()))?;
        let (own, other) = (&self.plan.target, &plan.target);
        let is_same = |name: &&str| own.options.get(*name) == other.options.get(*name);
        if own.nodes() != other.nodes() || !["command", "role"].iter().all(is_same) {
            return Ok(None);
        }
        let Some(mut sibling) = Setup::new(system, mode, plan, rng)? else { return Ok(None) };
        // Some points occur after a number of operations.
        let rates = system.spec(mode).rate.zip(self.plan.load.rate);
        sibling.plan.load.rate = sibling.plan.load.rate.max(rates.map(|(a, b)| a.min(b)));
        Ok(Some(Setup { survey: self.survey, ..sibling }))
    }

    /// Takes the results of its survey, as far as its own test has these situations.
    pub(super) fn adopt(
        &mut self,
        sites: &BTreeMap<Site, Reach>,
        observed: &Observation,
        took: Duration,
    ) {
        let mut possible = self.sequencer.situations();
        possible.retain(|(situation, service)| {
            self.sequencer.provoke(situation, service, &mut Rng::new(0)).is_ok()
        });
        let is_possible = |site: &Site| {
            let is_own = |service: &String| service.is_empty() || *service == site.service;
            match &site.situation {
                Situation::Load => true,
                Situation::FirstStart(_) => self.sequencer.crashes_first_start,
                own => possible.iter().any(|(situation, of)| situation == own && is_own(of)),
            }
        };
        self.sites = sites.clone();
        self.sites.retain(|site, _| {
            is_possible(site) && !self.sequencer.nodes_of(&site.service).is_empty()
        });
        self.sequencer.stateless = sites.keys().map(|site| site.service.clone()).collect();
        for site in sites.keys().filter(|site| site.point.call() != CallKind::Send) {
            self.sequencer.stateless.remove(&site.service);
        }
        self.sequencer.failover = self.sequencer.failover.or(observed.failover());
        let is_commit = |(site, reach): &(&Site, &Reach)| {
            site.situation == Situation::Load
                && reach.is_frequent
                && site.point.call() == CallKind::Fsync
        };
        let commits = self.sites.iter().filter(is_commit).filter(|_| self.is_single());
        self.sequencer.commit =
            commits.max_by_key(|(_, reach)| reach.count).map(|(site, _)| site.clone());
        self.overhead = took.saturating_sub(observed.load_time());
        let pace = match self.is_single() {
            // Most of the time of its only sequence is the load after it.
            true => observed.mean_sequence() / 5,
            false => observed.mean_sequence() + FOLLOW_UP_TIME,
        };
        self.paces = BTreeMap::from([(ChainKind::Crashes, pace), (ChainKind::NewPoints, pace / 4)]);
    }

    /// Adds the points that a start reached only because of this crash.
    pub(super) fn add_recovery(&mut self, name: &str, crash: &Experiment, observed: &Observation) {
        use PointAction::{Kill, PowerFailure, TornWrites};
        let Experiment { site, action, .. } = crash;
        let is_repeatable = site.situation == Situation::Load
            && site.opened_by.is_none()
            && matches!(action, Kill | PowerFailure | TornWrites);
        if !is_repeatable || self.sequencer.nodes_of(&site.service).len() > 1 {
            return;
        }
        for (new, reach) in observed.recovery_sites(name, crash) {
            let is_known = self.sites.iter().any(|(site, reach)| {
                (&site.service, &site.point, site.role)
                    == (&new.service, &new.point, Role::Starting)
                    && !reach.is_frequent
                    && !self.misses.contains_key(site)
            });
            if !is_known {
                self.sites.insert(new, reach);
            }
        }
    }

    pub(super) fn is_single(&self) -> bool {
        self.plan.target.nodes() == 1
    }

    /// How long a chain of this kind should take.
    pub(super) fn chain_time(&self, kind: ChainKind) -> Duration {
        let usual = match self.is_single() {
            true => (self.overhead * CHAIN_FACTOR).clamp(CHAIN_TIME.0, CHAIN_TIME.1),
            false => CHAIN_TIME.1,
        };
        match kind {
            ChainKind::NewPoints => usual * 2,
            ChainKind::Crashes => usual,
            ChainKind::Posix => usual * 3 / 4,
            ChainKind::FailedWrites | ChainKind::FirstStart | ChainKind::FailedCalls => usual / 4,
        }
    }

    /// The mean time of an experiment in such a chain.
    pub(super) fn pace(&self, kind: ChainKind) -> Duration {
        let known = self.paces.get(&kind).or(self.paces.get(&ChainKind::Crashes));
        known.copied().unwrap_or(USUAL_PACE)
    }

    pub(super) fn add_pace(&mut self, kind: ChainKind, measured: Duration) {
        self.paces.insert(kind, (self.pace(kind) + measured) / 2);
    }

    /// Counts an experiment whose point was not reached: twice with `is_own`, and once if it was made
    /// in another test, whose load may be the reason.
    pub(super) fn add_miss(&mut self, experiment: &Experiment, is_own: bool) {
        match self.sites.get_mut(&experiment.site).filter(|_| experiment.nth > 1) {
            Some(reach) => reach.count = reach.count.min(experiment.nth - 1),
            None => {
                *self.misses.entry(experiment.site.clone()).or_default() += 1 + u32::from(is_own)
            }
        }
    }

    /// A factor for the experiments at a site, which falls with each miss.
    pub(super) fn reliability(&self, site: &Site) -> f64 {
        0.6_f64.powf(f64::from(self.misses.get(site).copied().unwrap_or_default()))
    }

    /// Counts a run of its test.
    pub(super) fn add_run(&mut self, observed: &Observation) {
        self.runs.0 += 1;
        for ((_, point), during_load) in observed.reached() {
            *self.runs.1.entry(point.clone()).or_default() += u32::from(during_load);
        }
    }

    /// About the share of these runs that reach a point. It is low if the name of the file has a random
    /// part, or belongs to the test whose survey this setup shares.
    pub(super) fn frequency(&self, point: &Point) -> f64 {
        let count = self.runs.1.get(point).copied().unwrap_or_default();
        (f64::from(count) - 0.8).max(0.0) / f64::from(self.runs.0.max(1))
    }

    /// A factor for all experiments, which falls with their time and with each run that ends early.
    pub(super) fn efficiency(&self) -> f64 {
        let speed =
            USUAL_PACE.div_duration_f64(self.pace(ChainKind::Crashes).max(USUAL_PACE / 4)).sqrt();
        // Each further node costs processor time, and seldom has other points.
        let size = 3.0 / f64::from(self.plan.target.nodes().max(3));
        speed * size * 4.0 / f64::from(4 + self.setbacks)
    }

    /// Whether one of its situations reaches this point reliably.
    pub(super) fn provokes(&self, service: &str, point: &Point) -> bool {
        let mut sites = self.sites.keys().filter(|s| s.service == service && s.point == *point);
        sites.any(|site| {
            ChainKind::Crashes.covers(&site.situation)
                && self.misses.get(site).is_none_or(|misses| *misses < MAX_MISSES)
        })
    }
}
