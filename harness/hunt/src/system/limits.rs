//! What the tests of a [`HuntedSystem`] and this machine allow a hunt to do.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::target::capabilities::Need;
use danso_runner::common::error::usage;
use danso_runner::plan::parts::stored_workload;
use danso_runner::plan::planner;
use danso_runner::plan::settings::fill::NODES;
use danso_runner::plan::spec::{Faults, Spec};
use danso_sandbox::network::Ability;
use danso_vocab::{Injection, NodeId, Plan, Rng, Schedule, Value};

use super::{DEFAULT_RATE, HuntedSystem};
use crate::experiment::actions::allowed_at_calls;
use crate::experiment::servers;
use crate::system::mode::ClusterSize;

/// A rate is not lowered below this: too few operations would be at risk during a fault.
const MIN_RATE: u32 = 50;
/// Nor is it raised above this.
const MAX_RAISED_RATE: u32 = 200;
/// Some runs have this many clients, and four times the rate.
const MANY_CLIENTS: u32 = 32;
/// A load of experiments lasts this many times as long as the start of its cluster.
const LOAD_PER_START: u64 = 3;

/// A longer hunt has a first pass, however long the load of its test is.
const LONGEST_SINGLE_RUN: Duration = Duration::from_secs(30);

/// The settings that are not drawn at random, by the positions of their values. The default is at 0.
#[derive(Clone, Copy, Default)]
pub(crate) struct FixedSettings {
    /// The number of nodes. After the default, the others follow in turn.
    pub(crate) size: Option<usize>,
    /// All other settings.
    pub(crate) values: Option<usize>,
}

/// The load of a run, as far as the user has not chosen it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clients {
    Usual,
    /// Many use the same key at a time, so that a read soon follows each write, even while most of them wait.
    OneKey,
    /// Many, at a higher rate.
    Busy,
}

impl HuntedSystem {
    /// The test of a mode.
    pub(crate) fn spec(&self, mode: usize) -> &Spec {
        &self.modes[mode].spec
    }

    /// The default number of nodes of a mode.
    pub(crate) fn usual_nodes(&self, mode: usize) -> u16 {
        self.modes[mode].sizes[0].nodes
    }

    /// The kinds of faults that a mode tolerates with that number.
    pub(crate) fn usual_kinds(&self, mode: usize) -> &[String] {
        &self.modes[mode].sizes[0].kinds
    }

    /// The position of the smallest number of nodes in the settings of the first mode.
    pub(crate) fn smallest_size(&self) -> usize {
        let sizes = self.spec(0).settings.get(NODES).map_or(&[][..], |setting| &setting.values);
        (0..sizes.len()).min_by_key(|position| sizes[*position].int()).unwrap_or_default()
    }

    /// The kinds of faults of the first mode, without the actions and upgrades that a hunt adds.
    pub(crate) fn usual_faults(&self) -> Vec<String> {
        let ClusterSize { kinds, declared, .. } = &self.modes[0].sizes[0];
        kinds.iter().filter(|kind| !declared.contains(kind)).cloned().collect()
    }

    /// Whether the first test allows these faults, if it has `keep-quorum`.
    ///
    /// # Errors
    /// If `[schedule]` has a mistake.
    pub(crate) fn keeps_quorum(&self, plan: &Plan, faults: &[Injection]) -> anyhow::Result<bool> {
        Ok(!self.spec(0).style()?.keep_quorum
            || !self.with_faults(0, plan.clone(), faults.to_vec())?.schedule.injections.is_empty())
    }

    /// Whether a role has several nodes on this machine.
    pub(crate) fn has_replicas(&self) -> bool {
        !self.is_shared()
            && self
                .sizes()
                .any(|size| usize::from(size.nodes) > size.capabilities.roles.names().len().max(1))
    }

    /// Without that time, one random schedule has the most kinds of faults.
    pub(crate) fn has_time_for_pass(&self) -> bool {
        self.budget > LONGEST_SINGLE_RUN.min(self.load() * 2)
    }

    /// The shortest start of a cluster so far.
    pub(crate) fn start(&self) -> Duration {
        self.start.unwrap_or_default()
    }

    /// Why its network hides the calls between its roles, if it does and they are to have faults.
    pub(crate) fn hidden_calls(&self) -> Option<String> {
        let has_roles = self.capabilities(0, self.usual_nodes(0)).roles.names().len() > 1;
        let has_faults = !allowed_at_calls(self.spec(0), self.usual_kinds(0)).is_empty();
        self.calls_unavailable().filter(|_| has_roles && has_faults && !self.is_shared())
    }

    /// The sizes of the clusters of all modes.
    pub(crate) fn sizes(&self) -> impl Iterator<Item = &ClusterSize> {
        self.modes.iter().flat_map(|mode| &mode.sizes)
    }

    /// Whether it always has one node.
    pub(crate) fn is_single(&self) -> bool {
        self.sizes().all(|size| size.nodes == 1)
    }

    /// The roles whose points are not searched in any mode: they are spared, or have `use`.
    pub(crate) fn spared_services(&self) -> BTreeSet<String> {
        let (mut spared, mut affected) = (BTreeSet::new(), BTreeSet::new());
        for size in self.sizes() {
            for node in NodeId::all(size.nodes) {
                let services =
                    if size.spared.contains(&node) { &mut spared } else { &mut affected };
                services.insert(size.capabilities.roles.of(node).unwrap_or_default().to_owned());
            }
        }
        let servers = self.modes.iter().map(|mode| servers::roles(&mode.spec.options));
        &(&spared - &affected) | &servers.reduce(|a, b| &a & &b).unwrap_or_default()
    }

    /// Restricts the faults of a random schedule to those that roles with `use` must tolerate.
    pub(crate) fn protect_servers(&self, mode: usize, plan: &mut Plan) {
        let (roles, count) = (servers::roles(&plan.target.options), plan.target.nodes());
        let all = &self.capabilities(mode, count).roles;
        let mut nodes = NodeId::all(count);
        nodes.retain(|node| all.of(*node).is_some_and(|role| roles.contains(role)));
        if !nodes.is_empty() {
            plan.schedule =
                Schedule::new(servers::protect(plan.schedule.injections.clone(), &nodes));
        }
    }

    /// Whether all runs use the same nodes or machines, so that they would disturb each other.
    pub(crate) fn is_shared(&self) -> bool {
        self.modes[0].sizes[0].capabilities.have(Need::Here).is_err()
    }

    /// Why points cannot be recorded, if they cannot.
    pub(crate) fn points_unavailable(&self) -> Option<String> {
        let have = |mode| self.capabilities(mode, self.usual_nodes(mode)).have(Need::Points);
        (0..self.modes()).find_map(|mode| have(mode).err()).map(|why| why.to_string())
    }

    /// Why calls between services cannot be seen, if they cannot.
    pub(crate) fn calls_unavailable(&self) -> Option<String> {
        let capabilities = self.capabilities(0, self.usual_nodes(0));
        if capabilities.have(Need::Here).is_err() || capabilities.platform.is_some() {
            return Some(
                "danso sees only those of nodes that it starts on this machine".to_owned(),
            );
        }
        capabilities.have(Need::Link(Ability::Calls)).err().map(|why| why.to_string())
    }

    /// Whether calls between services are worth mentioning.
    pub(crate) fn may_have_calls(&self) -> bool {
        self.usual_nodes(0) > 1 || self.capabilities(0, self.usual_nodes(0)).aims_at_clients
    }

    /// Whether runs can record crash points or calls.
    pub(crate) fn can_record(&self) -> bool {
        self.points_unavailable().is_none() || self.calls_unavailable().is_none()
    }

    /// A cluster took this long to start; zero if it failed to.
    pub(crate) fn starts_in(&mut self, time: Duration) {
        if !time.is_zero() {
            self.start = Some(self.start.map_or(time, |known| known.min(time)));
        }
    }

    /// The load of a run of experiments, which is longer than `usual` where starts are slow.
    pub(crate) fn extended(&self, usual: Duration) -> Duration {
        Duration::from_secs(self.start().as_secs() * LOAD_PER_START).clamp(usual, usual * 6)
    }

    /// The values of all settings besides their defaults.
    pub(crate) fn varied_settings(&self) -> BTreeSet<(String, Value)> {
        let all = self.modes.iter().flat_map(|mode| &mode.spec.settings);
        all.flat_map(|(name, it)| {
            it.values.iter().skip(1).map(|value| (name.clone(), value.clone()))
        })
        .collect()
    }

    /// Draws a plan without faults, and with random settings unless they are selected.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn draw_load(
        &self,
        mode: usize,
        fixed: FixedSettings,
        clients: Clients,
        rng: &Rng,
    ) -> anyhow::Result<Plan> {
        let mode = &self.modes[mode];
        let mut choice = mode.draw_settings(&rng.split("settings"));
        for (name, all) in &mode.spec.settings {
            let value = fixed.values.and_then(|at| all.values.iter().cycle().nth(at));
            choice.extend(value.map(|it| (name.clone(), it.clone())));
        }
        if let Some((size, all)) = fixed.size.zip(mode.spec.settings.get(NODES)) {
            let mut sizes = all.values.iter().chain(all.values.iter().skip(1).cycle());
            choice.extend(sizes.nth(size).map(|nodes| (NODES.to_owned(), nodes.clone())));
        }
        let mut spec = mode.spec_with(&choice);
        spec.faults = Faults::Kinds(Vec::new());
        let seed = rng.split("plan").seed() >> 32;
        let mut varied = spec.clone();
        if clients == Clients::OneKey && self.free_keys {
            varied.params.insert("keys".to_owned(), Value::Int(1));
        }
        let may_add_clients = self.free_clients && spec.processes > 1;
        if clients != Clients::Usual && may_add_clients {
            varied.processes *= (MANY_CLIENTS / spec.processes).max(1);
        }
        if clients == Clients::Busy && may_add_clients {
            let raised = |usual: u32| usual.saturating_mul(4).min(DEFAULT_RATE).max(usual);
            varied.rate = spec.rate.map(|usual| if self.free_rate { raised(usual) } else { usual });
        }
        // A workload may limit its clients, or have no keys.
        planner::draw(&varied, seed).or_else(|_| planner::draw(&spec, seed))
    }

    /// A plan with the clients of its test, and at most its rate; `None` unless it has more clients.
    pub(crate) fn with_own_clients(&self, plan: &Plan) -> Option<Plan> {
        let spec = self.spec(self.mode_of(plan)?);
        let mut own = plan.clone();
        own.load.streams.truncate(spec.processes as usize);
        own.load.rate = [plan.load.rate, spec.rate].into_iter().flatten().min();
        (own.load.workers() < plan.load.workers()).then_some(own)
    }

    /// Whether a role has `use`.
    pub(crate) fn uses_servers(&self) -> bool {
        self.modes.iter().any(|mode| !servers::roles(&mode.spec.options).is_empty())
    }

    /// These names of anomalies as results have them.
    ///
    /// # Errors
    /// If no test can report one of them.
    pub(crate) fn resolve_anomalies(&self, names: &[String]) -> anyhow::Result<Vec<String>> {
        let resolve = |name: &String| {
            let mut why = String::new();
            for mode in 0..self.modes() {
                let (workload, params) = stored_workload(&self.draw(mode, true, &Rng::new(0))?)?;
                match planner::expect::reported_name(name, workload.spec, &params) {
                    Ok(name) => return Ok(name),
                    Err(reason) if mode == 0 => why = reason,
                    Err(_) => {}
                }
            }
            Err(usage(format!("--until: {why}")))
        };
        names.iter().map(resolve).collect()
    }

    /// Draws a plan of a mode with the settings that it shares with the plan of another one.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn draw_across(&self, mode: usize, other: &Plan, rng: &Rng) -> anyhow::Result<Plan> {
        let mut choice = self.modes[mode].draw_settings(&rng.split("settings"));
        choice.extend(self.modes[mode].settings_of(other));
        self.draw_with(mode, &choice, false, rng)
    }

    /// Makes half of the faults that hold links hold one connection instead, if the network can.
    pub(crate) fn hold_connections(&self, mode: usize, plan: &mut Plan, rng: &mut Rng) {
        let capabilities = self.capabilities(mode, plan.target.nodes());
        if capabilities.have(Need::Link(Ability::HoldConnection)).is_err() {
            return;
        }
        for injection in &mut plan.schedule.injections {
            if let ("hold", Value::Map(args)) = (&*injection.fault.kind, &mut injection.fault.args)
                && rng.chance(1, 2)
            {
                args.insert("connection".to_owned(), "random".into());
                args.insert("seed".to_owned(), rng.below(1_000).cast_signed().into());
            }
        }
    }

    /// The rate for experiments. Those on a single node mostly wait for operations, so a low rate is
    /// doubled there unless the user has chosen it.
    pub(crate) fn experiment_rate(&self, mode: usize, rng: &mut Rng) -> Option<u32> {
        match self.spec(mode).rate.filter(|_| self.is_single() && self.free_rate) {
            Some(usual) => Some(usual.saturating_mul(2).min(MAX_RAISED_RATE).max(usual)),
            None => self.low_rate(mode, rng),
        }
    }

    /// The rate of the test, or a half or a quarter of it unless the user has chosen it. Most of
    /// the processor time of a run goes to operations that no fault affects.
    pub(crate) fn low_rate(&self, mode: usize, rng: &mut Rng) -> Option<u32> {
        let usual = self.spec(mode).rate.unwrap_or(DEFAULT_RATE);
        let divisor = rng.pick(&[1, 2, 2, 4]).copied().filter(|_| self.free_rate).unwrap_or(1);
        Some((usual / divisor).max(usual.min(MIN_RATE)))
    }
}
