//! [`SlowRestarts`]: restarts of a node whose syncs are slow. They show a node that serves before it has
//! recovered, and need no survey.
//!
//! The smallest cluster of the settings comes first: there, no peer serves in place of the node. In a
//! role with several nodes, one restarts before all do.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Plan, Rng, Schedule};

use super::{EndedRun, Request, Strategy, plain};
use crate::choose::scheduler::Gain;
use crate::experiment::run_kind::RunKind;
use crate::experiment::sequence::Sequencer;
use crate::experiment::{Purpose, chain};
use crate::keep::corpus::Corpus;
use crate::system::{Clients, FixedSettings, HuntedSystem};

/// The time of a sync in successive rounds. It must be longer than a node needs to open its ports.
const DELAYS_MS: [u64; 3] = [500, 1_000, 100];
/// The restart must begin within this load, and then extends it.
const LOAD: Duration = Duration::from_secs(10);

/// The nodes that restart.
struct Restart {
    /// As in [`FixedSettings`].
    size: usize,
    service: String,
    all_nodes: bool,
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct SlowRestarts {
    /// The possible restarts of each service that is known to sync files, in order.
    restarts: BTreeMap<String, Vec<Restart>>,
}

impl SlowRestarts {
    /// The services take turns.
    fn all(&self) -> Vec<&Restart> {
        let each = self.restarts.values().flat_map(|restarts| restarts.iter().enumerate());
        let mut all: Vec<_> = each.collect();
        all.sort_by_key(|(turn, _)| *turn);
        all.into_iter().map(|(_, restart)| restart).collect()
    }
}

/// A plan with the number of nodes at this position. Without `values`, other settings are random.
fn cluster(
    system: &HuntedSystem,
    (size, values): (usize, Option<usize>),
    rng: &Rng,
) -> anyhow::Result<(Plan, Sequencer)> {
    let settings = FixedSettings { size: Some(size), values };
    let plan = system.draw_load(0, settings, Clients::Usual, rng)?;
    let kinds = system.kinds_of(0, plan.target.nodes());
    let sequencer = Sequencer::new(&plan, system.spec(0), kinds)?;
    Ok((plan, sequencer))
}

/// Those that the first test allows, in its smallest cluster and in its usual one.
fn possible_restarts(system: &HuntedSystem, service: &str) -> anyhow::Result<Vec<Restart>> {
    let mut sizes = vec![system.smallest_size(), 0];
    sizes.dedup();
    let mut restarts = Vec::new();
    for size in sizes {
        let (_, sequencer) = cluster(system, (size, Some(0)), &Rng::new(0))?;
        for all_nodes in [false, true] {
            if sequencer.allows_slow_restart(service, all_nodes) {
                restarts.push(Restart { size, service: service.to_owned(), all_nodes });
            }
        }
    }
    Ok(restarts)
}

impl Strategy for SlowRestarts {
    fn gain(&self, kind: RunKind, runs: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        let services = self.restarts.values().filter(|restarts| !restarts.is_empty()).count();
        if kind != RunKind::SlowRestart || services == 0 || !system.has_time_for_pass() {
            return None;
        }
        Some(if runs < services {
            Gain::Required
        } else {
            Gain::untried_if(runs < self.all().len() * DELAYS_MS.len())
        })
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind: RunKind::SlowRestart, runs, system, rng, .. } = request else {
            return Ok(None);
        };
        let all = self.all();
        let Some(round) = runs.checked_div(all.len()) else { return Ok(None) };
        let Restart { size, service, all_nodes } = all[*runs % all.len()];
        let (mut plan, sequencer) = cluster(system, (*size, (round == 0).then_some(0)), rng)?;
        let delay = Duration::from_millis(DELAYS_MS[round % DELAYS_MS.len()]);
        let sequence = sequencer.slow_restart((service, *all_nodes), delay, rng);
        let sequence =
            sequence.map_err(|why| anyhow::anyhow!("a slow restart cannot be planned: {why}"))?;
        plan.load.rate = plan.load.rate.or(system.low_rate(0, rng));
        plan.load.time = LOAD;
        plan.schedule = Schedule::new(chain::link(vec![sequence], chain::WARM_UP));
        Ok(Some(plain(plan)))
    }

    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        system: &HuntedSystem,
        _: &mut Corpus,
    ) -> anyhow::Result<()> {
        for service in run.observed.syncing_services() {
            if !self.restarts.contains_key(service) {
                self.restarts.insert(service.to_owned(), possible_restarts(system, service)?);
            }
        }
        Ok(())
    }
}
