//! Chooses the setup and the experiments of the next chain.

use std::time::Duration;

use danso_vocab::{Plan, Rng, Schedule};

use super::Enumeration;
use super::priority::{Aim, Priorities};
use super::setup::Setup;
use crate::experiment::chain;
use crate::experiment::chain_kind::ChainKind;
use crate::experiment::purpose::Purpose;
use crate::experiment::sequence::ChainContext;
use crate::experiment::site::{Experiment, PointAction, Site};
use crate::keep::focus::PointSet;
use crate::keep::tally::PointTally;
use crate::system::HuntedSystem;

/// The bounds of the number of experiments in a chain.
const CHAIN_LENGTH: (u32, u32) = (4, 60);
/// The least number of failed writes and syncs, which is enough for three files.
const FAILED_WRITES: u32 = 6;
/// If no leader is known, the time to serve again stands for the failover. It includes timeouts of
/// clients, so it is limited.
const MAX_GUESSED_FAILOVER: Duration = Duration::from_secs(3);
/// A single node has few points, so clusters get this many chains for each one that it gets.
const CLUSTER_CHAINS: u32 = 2;
/// In a cluster, one of this many chains may have power failures, even if it does not begin with
/// one. The disk that they need makes all file operations of the run slower.
const POWER_FAILURE_PERIOD: usize = 3;
/// The aims of successive experiments.
const AIMS: [Aim; 5] =
    [Aim::EverySite, Aim::EverySite, Aim::EveryTest, Aim::EverySite, Aim::EveryTest];
/// Those on a single node, once the best experiment at any site has less than this value.
const AIMS_OF_COMMITS: [Aim; 3] = [Aim::EverySite, Aim::EveryTest, Aim::EveryTest];
const THOROUGH: f64 = 1.0;
/// Below this value, the important experiments have been made.
const LOW_VALUE: f64 = 0.25;
/// Slow experiments extend a load up to this.
const MAX_LOAD: Duration = Duration::from_secs(50);

impl Enumeration {
    /// The chain of this kind and number at these points, whose load lasts at most `left`; `None` if there is
    /// nothing to try now.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn chain(
        &mut self,
        which: (ChainKind, usize, PointSet),
        system: &HuntedSystem,
        tally: &mut PointTally,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let first = self.first_experiment(which, tally, rng);
        first.map(|first| self.complete(which, first, system, tally, left, rng)).transpose()
    }

    /// Whether important experiments of this kind are left.
    pub(crate) fn has_untried(&self, kind: ChainKind) -> bool {
        // These two propose nothing twice.
        matches!(kind, ChainKind::NewPoints | ChainKind::FirstStart)
            || self.best.get(&kind).is_none_or(|value| *value >= LOW_VALUE)
    }

    fn has_cluster(&self) -> bool {
        self.setups.iter().any(|setup| !setup.is_single() && !setup.sites.is_empty())
    }

    /// The most valuable experiment of all setups, with the index of its setup.
    fn first_experiment(
        &mut self,
        (kind, number, points): (ChainKind, usize, PointSet),
        tally: &PointTally,
        rng: &mut Rng,
    ) -> Option<(usize, Experiment)> {
        let aim = AIMS[number % AIMS.len()];
        let chains = |single: bool| -> u32 {
            let alike =
                self.uses.iter().filter(|((own, _, size), _)| (*own, *size) == (kind, single));
            alike.map(|(_, count)| count).sum()
        };
        let needs_cluster = self.has_cluster() && chains(true) * CLUSTER_CHAINS > chains(false);
        let class = |setup: &Setup| (kind, setup.mode, setup.is_single());
        let mut best = |aim: Aim| {
            let fits = |(_, setup): &(usize, &Setup)| !(needs_cluster && setup.is_single());
            let each = self.setups.iter().enumerate().filter(fits).filter_map(|(i, setup)| {
                let actions = kind.actions(&setup.sequencer.actions);
                let (value, first) = choose(setup, tally, (kind, aim), points, &actions, rng)?;
                let uses = self.uses.get(&class(setup)).copied().unwrap_or_default();
                Some((value * setup.efficiency() / f64::from(uses + 1).sqrt(), value, i, first))
            });
            each.max_by(|a, b| a.0.total_cmp(&b.0))
        };
        let (_, value, index, first) = best(aim).or_else(|| best(Aim::EverySite))?;
        if aim == Aim::EverySite {
            self.best.insert(kind, value);
        }
        *self.uses.entry(class(&self.setups[index])).or_default() += 1;
        Some((index, first))
    }

    /// The run that begins with this experiment.
    fn complete(
        &mut self,
        (kind, number, points): (ChainKind, usize, PointSet),
        (index, first): (usize, Experiment),
        system: &HuntedSystem,
        tally: &mut PointTally,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<(Plan, Purpose)> {
        let setup = &mut self.setups[index];
        setup.sequencer.failover.get_or_insert(self.recovery.min(MAX_GUESSED_FAILOVER));
        let has_disk = setup.is_single()
            || first.action.needs_disk()
            || number.is_multiple_of(POWER_FAILURE_PERIOD);
        let mut actions = kind.actions(&setup.sequencer.actions);
        actions.retain(|action| has_disk || !action.needs_disk());
        // Even a hunt of one minute is to try every kind.
        let is_short = number == 0 && (setup.is_single() || kind == ChainKind::NewPoints);
        let time =
            (system.extended(setup.chain_time(kind)) / if is_short { 2 } else { 1 }).min(left);
        let length = (time.as_millis() / setup.pace(kind).as_millis().max(1)) as u32;
        let length = match kind {
            ChainKind::FirstStart => 1,
            ChainKind::FailedWrites if setup.is_single() => {
                length.clamp(FAILED_WRITES, CHAIN_LENGTH.1)
            }
            _ => length.clamp(CHAIN_LENGTH.0, CHAIN_LENGTH.1),
        };
        // The power failure that follows an experiment must not show a known bug.
        let has_disk = has_disk
            && !setup
                .sequencer
                .commit
                .as_ref()
                .is_some_and(|it| tally.focus.is_known(&it.point, None));
        let context = ChainContext { points: tally.points(), has_disk, seed: rng.bits() };
        let (mut sequences, mut experiments, mut next) = (Vec::new(), Vec::new(), Some(first));
        for position in 0..length {
            let mut best = |aim: Aim| choose(setup, tally, (kind, aim), points, &actions, rng);
            let aim = match (position, AIMS[number % AIMS.len()]) {
                // A short hunt of a cluster should at least try the rare points.
                _ if number == 0 && !setup.is_single() => Aim::EverySite,
                // Even a short chain serves both aims.
                (1, Aim::EverySite) => Aim::EveryTest,
                (1, _) => Aim::EverySite,
                // Its few sites are soon tried, while each crash of a commit leaves another state.
                _ if setup.is_single()
                    && self.best.get(&ChainKind::Crashes).is_some_and(|it| *it < THOROUGH) =>
                {
                    AIMS_OF_COMMITS[self.chosen % AIMS_OF_COMMITS.len()]
                }
                _ => AIMS[self.chosen % AIMS.len()],
            };
            let later = || best(aim).or_else(|| best(Aim::EverySite)).map(|(_, next)| next);
            let Some(experiment) = next.take().or_else(later) else { break };
            self.chosen += 1;
            let sequence = setup.sequencer.experiment(&experiment, &context, rng);
            let sequence =
                sequence.map_err(|why| anyhow::anyhow!("{experiment} cannot be planned: {why}"))?;
            tally.cell(&experiment, &setup.plan).pending += 1;
            experiments.push((chain::name(sequences.len()), experiment));
            sequences.push(sequence);
        }
        let mut plan = system.draw_like(setup.mode, &setup.plan, &rng.split("plan"))?;
        plan.load.rate = setup.plan.load.rate;
        let limit = if setup.is_single() { time * 5 / 4 } else { time * 2 };
        let limit = limit
            .max((setup.pace(kind) * length.max(CHAIN_LENGTH.0) * 5 / 4).min(MAX_LOAD))
            .min(left);
        plan.load.time = chain::WARM_UP * 2 + Duration::from_secs(limit.as_secs());
        let warm_up = if setup.is_single() { chain::WARM_UP / 5 } else { chain::WARM_UP };
        let schedule = Schedule::new(chain::link(sequences, warm_up));
        let purpose = Purpose { setup: Some(index), experiments, ..Purpose::default() };
        Ok((Plan { schedule, left_out: Vec::new(), ..plan }, purpose))
    }
}

/// The most valuable experiment in a setup, and its value. Services take turns, however many points
/// each has.
pub(super) fn choose(
    setup: &Setup,
    tally: &PointTally,
    (kind, aim): (ChainKind, Aim),
    points: PointSet,
    actions: &[PointAction],
    rng: &mut Rng,
) -> Option<(f64, Experiment)> {
    let mut services: Vec<&str> = setup.sites.keys().map(|site| &*site.service).collect();
    services.dedup();
    services.sort_by_cached_key(|service| tally.attempts(service));
    let mut aim = aim;
    if kind == ChainKind::NewPoints {
        services.retain(|service| setup.sequencer.nodes_of(service).len() > 1);
        aim = Aim::NewPoint;
    }
    let factor = |site: &Site| match kind {
        _ if !kind.covers(&site.situation) || tally.focus.set_of(&site.point, None) != points => {
            0.0
        }
        ChainKind::NewPoints => setup.reliability(site) * setup.frequency(&site.point),
        _ => setup.reliability(site),
    };
    services.into_iter().filter(|_| !actions.is_empty()).find_map(|service| {
        let priorities = Priorities::new(tally, &setup.plan, &setup.sites, service);
        let best = priorities.best(aim, actions, &factor, rng)?;
        if tally.focus.shard.is_none() || aim != Aim::EveryTest || priorities.is_due(&best.1) {
            return Some(best);
        }
        // This aim has so few experiments that a shard soon has none left. The rest of its share comes first.
        let other = priorities.best(Aim::EverySite, actions, &factor, rng);
        other.is_none_or(|(_, it)| !priorities.is_due(&it)).then_some(best)
    })
}
