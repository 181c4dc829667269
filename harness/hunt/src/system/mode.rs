//! [`Mode`]: one test of a hunt, with the settings and faults that its runs draw from.
//!
//! Each run draws every setting independently, as in swarm testing (Groce et al., 2012). A kind of
//! faults that needs more nodes than were drawn is left out of that run.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis::{self, DrawContext, DrawError, NEMESES, Nemesis};
use danso_engine::target::capabilities::Capabilities;
use danso_runner::check::budget::Budget;
use danso_runner::common::error::usage;
use danso_runner::common::observer::Silent;
use danso_runner::plan::parts::Parts;
use danso_runner::plan::planner;
use danso_runner::plan::settings::fill::{Choice, NODES};
use danso_runner::plan::settings::listed;
use danso_runner::plan::spec::{Faults, Spec};
use danso_runner::run::live_check::LiveCheck;
use danso_sandbox::network::{self, Choice as Network};
use danso_vocab::{NodeId, Plan, Rng, Value};

use crate::system::selection::HuntedTest;

/// The kind of faults that restarts nodes with another version.
const UPGRADE: &str = "upgrade";

/// A way to use the system.
pub(crate) struct Mode {
    pub(crate) spec: Spec,
    /// The default number of nodes first.
    pub(crate) sizes: Vec<ClusterSize>,
    /// Whether its histories can be checked during the run.
    pub(crate) live: bool,
    /// The kinds of `hunt.faults` that this machine does not support, and why.
    pub(crate) left_out: Vec<String>,
}

/// What is possible with one number of nodes.
pub(crate) struct ClusterSize {
    pub(crate) nodes: u16,
    pub(crate) capabilities: Capabilities,
    pub(crate) spared: Vec<NodeId>,
    /// The kinds of faults that the system tolerates, and that can be injected.
    pub(crate) kinds: Vec<String>,
    /// Those of them that a hunt adds because the test declares actions or versions.
    pub(crate) declared: Vec<String>,
}

impl Mode {
    /// The mode of a test, with its default settings only: see [`Mode::add_settings`].
    ///
    /// # Errors
    /// If it is invalid, or this machine lacks something.
    pub(crate) fn new(test: &HuntedTest) -> anyhow::Result<Mode> {
        let spec = test.spec.clone();
        let mut mode = Mode { spec, sizes: Vec::new(), live: false, left_out: Vec::new() };
        let parts = mode.try_settings(&Choice::new(), test)?;
        mode.live = LiveCheck::from_parts(&parts, &Budget::with_defaults(&Silent)).is_ok();
        Ok(mode)
    }

    /// Plans a run with each other value of each setting.
    ///
    /// # Errors
    /// If one is impossible: the reason, and the value.
    pub(crate) fn add_settings(&mut self, test: &HuntedTest) -> anyhow::Result<()> {
        for (name, setting) in &test.spec.settings {
            for value in setting.values.iter().skip(1) {
                let choice = BTreeMap::from([(name.clone(), value.clone())]);
                let tried = self.try_settings(&choice, test);
                tried.map_err(|why| usage(format!("{why} (with {})", listed(&choice))))?;
            }
        }
        Ok(())
    }

    /// Lengthens its load for an outage that outlasts `schedule.failover`. If it must not, and none
    /// fits, returns why.
    ///
    /// # Errors
    /// If `[schedule]` has a mistake.
    pub(crate) fn fit_failover(&mut self, may_lengthen: bool) -> anyhow::Result<Option<String>> {
        let style = self.spec.style()?;
        let kinds = self.sizes.iter().flat_map(|size| &size.kinds).map(String::as_str);
        let Some((failover, needed)) =
            style.failover.zip(nemesis::load_for_failover(&style, kinds))
        else {
            return Ok(None);
        };
        if may_lengthen {
            self.spec.time = self.spec.time.max(needed);
        }
        let plan = planner::draw(&self.spec_with(&Choice::new()), 0)?;
        let outages =
            plan.schedule.injections.iter().filter(|it| nemesis::is_outage(&it.fault.kind));
        let is_short = outages.map(|it| it.lasts).max().is_some_and(|longest| longest <= failover);
        Ok(is_short.then(|| format!(
        "no outage can outlast schedule.failover = {failover:?}: that needs a load, and any \
         storm, of {needed:?}"
    )))
    }

    /// Plans a run with these settings, and records what its number of nodes allows.
    fn try_settings(&mut self, choice: &Choice, test: &HuntedTest) -> anyhow::Result<Parts> {
        let are_optional = test.has_optional_faults;
        let mut spec = self.spec.clone();
        spec.pin(choice);
        let mut calm = spec.clone();
        calm.faults = Faults::Kinds(Vec::new());
        let plan = planner::draw(&calm, 0)?;
        let parts = Parts::new(&plan)?;
        parts.target.fits().map_err(usage)?;
        let count = plan.target.nodes();
        if self.sizes.iter().any(|size| size.nodes == count) {
            return Ok(parts);
        }
        let network: Network = plan.network.parse().map_err(usage)?;
        let backend = network::choose(network).map_err(usage)?;
        let capabilities = spec.capabilities(backend, &parts.target);
        let nodes = NodeId::all(count);
        let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: spec.time };
        let available = |nemesis: &Nemesis| nemesis::available(nemesis, &BTreeMap::new(), &context);
        let (named, mut kinds): (_, Vec<String>) = match &spec.faults {
            Faults::Kinds(names) => (names, Vec::new()),
            Faults::Auto | Faults::Requests(_) => {
                let usual = NEMESES.iter().filter(|n| n.chosen_by_auto() && available(n).is_ok());
                (&spec.more_faults, usual.map(|n| n.kind().to_owned()).collect())
            }
        };
        let do_nodes_vary = spec.settings.contains_key(NODES);
        for name in named {
            match nemesis::find(name).map(available) {
                Some(Err(DrawError::TooFewNodes { .. })) if do_nodes_vary || are_optional => {}
                Some(Err(why @ DrawError::Unavailable { .. })) if are_optional => {
                    self.left_out.push(why.to_string());
                }
                // The planner reports any other mistake at its place.
                _ => kinds.push(name.clone()),
            }
        }
        let has_kinds = !kinds.is_empty();
        let is_added = |kind: &&str| {
            let is_possible = nemesis::find(kind).is_some_and(|it| available(it).is_ok());
            let is_wanted = has_kinds && (*kind != UPGRADE || !test.has_typed_faults);
            is_possible && is_wanted && kinds.iter().all(|known| known != kind)
        };
        let declared = nemesis::declared_kinds(&capabilities).into_iter().filter(is_added);
        let declared: Vec<String> = declared.map(str::to_owned).collect();
        kinds.extend(declared.clone());
        // The planner reports a mistake in `[schedule]` at its place.
        let style = spec.style().ok();
        let spared =
            style.and_then(|it| nemesis::spared_by(&it, &context).ok()).unwrap_or_default();
        self.sizes.push(ClusterSize { nodes: count, capabilities, spared, kinds, declared });
        // If no kind is left, this says why the first one is impossible.
        planner::draw(&if has_kinds { self.spec_with(choice) } else { spec }, 0)?;
        Ok(parts)
    }

    /// The kinds of faults that its test names, as far as its default number of nodes allows them.
    ///
    /// # Errors
    /// If `[schedule]` has a mistake.
    pub(crate) fn named_kinds(&self) -> anyhow::Result<BTreeSet<String>> {
        let weights = self.spec.style()?.weights;
        let names = if let Faults::Kinds(names) = &self.spec.faults {
            names
        } else {
            &self.spec.more_faults
        };
        Ok(names
            .iter()
            .filter(|kind| self.sizes[0].kinds.contains(kind) && weights.get(*kind) != Some(&0))
            .cloned()
            .collect())
    }

    /// What is possible with this number of nodes; with the default, if the mode has no such number.
    pub(crate) fn size(&self, nodes: u16) -> &ClusterSize {
        self.sizes.iter().find(|size| size.nodes == nodes).unwrap_or(&self.sizes[0])
    }

    /// The request with these settings, and with the faults that fit them.
    pub(crate) fn spec_with(&self, choice: &Choice) -> Spec {
        let mut spec = self.spec.clone();
        spec.pin(choice);
        let possible = &self.size(spec.nodes.unwrap_or_default()).kinds;
        spec.more_faults.retain(|kind| possible.contains(kind));
        if let Faults::Kinds(kinds) = &mut spec.faults {
            kinds.retain(|kind| possible.contains(kind));
        }
        spec
    }

    /// Adds the actions of the test to a request, and in three of four runs its upgrades.
    pub(crate) fn with_declared(&self, mut spec: Spec, rng: &mut Rng) -> Spec {
        let declared = self.size(spec.nodes.unwrap_or_default()).declared.iter();
        let declared = declared.filter(|kind| *kind != UPGRADE || rng.chance(3, 4)).cloned();
        match &mut spec.faults {
            Faults::Kinds(kinds) => kinds.extend(declared),
            Faults::Auto | Faults::Requests(_) => spec.more_faults.extend(declared),
        }
        spec
    }

    /// Draws a value of each setting.
    pub(crate) fn draw_settings(&self, rng: &Rng) -> Choice {
        let draw = |name: &String, values: &[Value]| rng.split(name).pick(values).cloned();
        let all = self.spec.settings.iter();
        all.filter_map(|(name, it)| Some((name.clone(), draw(name, &it.values)?))).collect()
    }

    /// The settings of a plan, as far as this mode still lists their values.
    pub(crate) fn settings_of(&self, plan: &Plan) -> Choice {
        let mut choice = plan.settings.choice.clone();
        let settings = &self.spec.settings;
        choice.retain(|name, value| settings.get(name).is_some_and(|it| it.values.contains(value)));
        choice
    }
}
