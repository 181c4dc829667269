//! [`HuntedSystem`]: the system to hunt in, and the ways to use it. Draws the plans of its runs.

pub(crate) mod custom;
pub(crate) mod leader_outage;
mod limits;
pub(crate) mod mode;
pub(crate) mod named;
pub(crate) mod outage;
mod power;
pub(crate) mod selection;
mod skipping;

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::nemesis::{self, DrawContext};
use danso_engine::target::capabilities::Capabilities;
use danso_vocab::{Injection, NodeId, Plan, Rng, Schedule};

pub(crate) use self::limits::{Clients, FixedSettings};
use danso_runner::common::error::usage;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::planner;
use danso_runner::plan::settings::fill::Choice;
use danso_runner::plan::spec::{Faults, Spec};

use crate::system::leader_outage::leader_outage;
use crate::system::mode::Mode;
use crate::system::selection::Selection;

/// How long the load of a bundled target lasts.
const DEFAULT_LOAD: Duration = Duration::from_secs(10);
/// The longest load of a test file, unless the user requests a longer one.
const MAX_LOAD: Duration = Duration::from_secs(20);
/// Operations per second, if neither the file nor the user limits them: a cluster at full speed
/// leaves no processor time for others.
const DEFAULT_RATE: u32 = 400;
/// The faults that most bugs need.
const PRINCIPAL_KINDS: [&str; 5] = ["partition", "kill", "pause", "power-failure", "membership"];
/// Faults last that much longer than this in half of the runs, even if nodes are replaced sooner.
const SLOW_FAILOVER: Duration = Duration::from_millis(800);
/// How many faults may be in force at once in schedules that are derived from others, unless the user
/// limits them.
const DERIVED_AT_ONCE: u64 = 3;
/// How many may be in half of the others.
const VARIED_AT_ONCE: i64 = 3;
/// The `ops-per-key` of some runs, unless the test sets it.
const SHORT_LIFE: i64 = 4;

/// The system that a hunt tests, with its modes.
pub(crate) struct HuntedSystem {
    /// Its name, also that of its folders.
    pub(crate) name: String,
    /// The kinds of faults that may be injected.
    pub(crate) kinds: BTreeSet<String>,
    /// Those that its first test names. Each must take effect.
    pub(crate) named: BTreeSet<String>,
    /// The time of the whole hunt.
    pub(crate) budget: Duration,
    /// Modes that cannot be tested here, and why.
    pub(crate) left_out: Vec<String>,
    /// Why no run can have the outage that its test asks for.
    pub(crate) unmet: Option<String>,
    modes: Vec<Mode>,
    /// The names of the modes that this machine cannot run.
    unavailable: Vec<String>,
    /// Whether the rate and the numbers of clients and keys vary.
    free_rate: bool,
    free_clients: bool,
    free_keys: bool,
    /// Whether some loads last longer than the others.
    free_time: bool,
    /// Whether the user leaves the style of schedules to danso.
    free_style: bool,
    /// The longest measured time to serve again after faults.
    recovery: Duration,
    /// The shortest measured start of a cluster.
    start: Option<Duration>,
    /// The part of a wait that passes in true time.
    true_share: f64,
}

impl HuntedSystem {
    /// The system in these arguments.
    ///
    /// # Errors
    /// If they are invalid, or this machine lacks something.
    pub(crate) fn new(options: &TestOptions) -> anyhow::Result<HuntedSystem> {
        if options.test.to_lowercase().ends_with(".json") {
            let why = "a plan is a single run: `danso replay` repeats it";
            return Err(usage(format!("{}: {why}", options.test)));
        }
        let Selection { name, from_file, tests, left_out } = Selection::new(options)?;
        let styles = || tests.iter().flat_map(|test| test.spec.schedule.keys());
        let mut system = HuntedSystem {
            name,
            kinds: BTreeSet::new(),
            named: BTreeSet::new(),
            budget: Duration::MAX,
            left_out,
            unmet: None,
            modes: Vec::new(),
            unavailable: Vec::new(),
            free_rate: options.rate.is_none(),
            free_keys: !options.params.iter().chain(&options.set).any(|it| it.contains("keys")),
            free_clients: options.processes.is_none(),
            free_time: options.time.is_none() && !from_file,
            free_style: styles().all(|key| key == "nodes" || key == "spare"),
            recovery: Duration::ZERO,
            start: None,
            true_share: 1.0,
        };
        for mut test in tests {
            test.spec.is_hunted = true;
            test.spec.has_default_time = false;
            if options.time.is_none() {
                let time = &mut test.spec.time;
                *time = if from_file { MAX_LOAD.min(*time) } else { DEFAULT_LOAD };
            }
            let mut mode = match Mode::new(&test) {
                // Not every machine has the programs and faults of every mode.
                Err(why) if !system.modes.is_empty() => {
                    system.left_out.push(format!("{}: {why}", test.spec.name));
                    system.unavailable.push(test.spec.name.clone());
                    continue;
                }
                mode => mode?,
            };
            mode.add_settings(&test)?;
            if let Some(why) = mode.fit_failover(options.time.is_none())? {
                system.left_out.push(why.clone());
                system.unmet = Some(why);
            }
            for why in &mode.left_out {
                if !system.left_out.contains(why) {
                    system.left_out.push(why.clone());
                }
            }
            system.kinds.extend(mode.sizes.iter().flat_map(|size| size.kinds.clone()));
            if system.modes.is_empty() && (from_file || test.has_typed_faults) {
                system.named = mode.named_kinds()?;
            }
            system.modes.push(mode);
        }
        Ok(system)
    }

    /// The mode of a plan, if this hunt has it.
    pub(crate) fn mode_of(&self, plan: &Plan) -> Option<usize> {
        self.modes.iter().position(|mode| mode.spec.name == plan.name)
    }

    /// The kinds of faults that a mode tolerates with this number of nodes.
    pub(crate) fn kinds_of(&self, mode: usize, nodes: u16) -> &[String] {
        &self.modes[mode].size(nodes).kinds
    }

    /// What can be done to this number of nodes in a mode.
    pub(crate) fn capabilities(&self, mode: usize, nodes: u16) -> &Capabilities {
        &self.modes[mode].size(nodes).capabilities
    }

    /// Whether the faults of a mode are the user's own commands, which no mutation may combine or prolong.
    pub(crate) fn has_custom_faults(&self, mode: usize) -> bool {
        matches!(self.modes[mode].spec.faults, Faults::Requests(_))
    }

    /// The number of modes.
    pub(crate) fn modes(&self) -> usize {
        self.modes.len()
    }

    /// The names of all modes, including those that this machine cannot run.
    pub(crate) fn mode_names(&self) -> Vec<String> {
        let names = self.modes.iter().map(|mode| &mode.spec.name);
        names.chain(&self.unavailable).cloned().collect()
    }

    /// Whether histories of this mode can be checked during the run.
    pub(crate) fn live(&self, mode: usize) -> bool {
        self.modes[mode].live
    }

    /// The cluster took this long to serve again after faults. Where neither the target nor the user
    /// states it, later faults last longer than that.
    pub(crate) fn recovers_in(&mut self, time: Duration) {
        if time <= self.recovery || !self.free_style {
            return;
        }
        self.recovery = time;
        let unknown = |mode: &&mut Mode| mode.sizes[0].capabilities.failure_timeout.is_none();
        for mode in self.modes.iter_mut().filter(unknown) {
            mode.spec.measured_failover = Some(time);
        }
    }

    /// How long the load of each run lasts.
    pub(crate) fn load(&self) -> Duration {
        self.modes[0].spec.time
    }

    /// Draws the plan of a run; one that is not `plain` has a load and a style of its own. Only the
    /// plain plan of the first mode has the default settings.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn draw(&self, mode: usize, plain: bool, rng: &Rng) -> anyhow::Result<Plan> {
        let choice = match plain && mode == 0 {
            true => Choice::new(),
            false => self.modes[mode].draw_settings(&rng.split("settings")),
        };
        self.draw_with(mode, &choice, plain, rng)
    }

    /// Draws a plain plan with random settings.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn draw_plain(&self, mode: usize, rng: &Rng) -> anyhow::Result<Plan> {
        self.draw_with(mode, &self.modes[mode].draw_settings(&rng.split("settings")), true, rng)
    }

    /// Draws the plan of a run with the settings and the number of nodes of `parent`.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(crate) fn draw_like(&self, mode: usize, parent: &Plan, rng: &Rng) -> anyhow::Result<Plan> {
        self.draw_with(mode, &self.modes[mode].settings_of(parent), false, rng)
    }

    fn draw_with(
        &self,
        mode: usize,
        choice: &Choice,
        plain: bool,
        rng: &Rng,
    ) -> anyhow::Result<Plan> {
        let mut usual = self.modes[mode].spec_with(choice);
        crate::system::custom::vary(&mut usual, &mut rng.split("custom"));
        // Short enough to read aloud.
        let seed = rng.split("plan").seed() >> 32;
        let draw = |spec| {
            planner::draw(&self.modes[mode].with_declared(spec, &mut rng.split("declared")), seed)
        };
        if plain {
            return draw(usual);
        }
        let varied = self.varied(mode, usual.clone(), &mut rng.split("load"));
        // The load may be too short for the faults that were chosen.
        draw(varied).or_else(|_| draw(usual))
    }

    /// Gives a plan long faults of the leader instead of its faults; the kinds take turns. `None` if
    /// danso knows how long the system takes to replace a node: then its faults last long enough.
    ///
    /// # Errors
    /// If the user's settings of schedules are invalid.
    pub(crate) fn without_leader(
        &self,
        mode: usize,
        turn: usize,
        plan: &Plan,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Plan>> {
        let nodes = plan.target.nodes();
        let (capabilities, kinds) = (self.capabilities(mode, nodes), self.kinds_of(mode, nodes));
        let request = match capabilities.failure_timeout {
            Some(_) => None,
            None => leader_outage(kinds, turn, &plan.load, nodes, rng),
        };
        let Some(request) = request else { return Ok(None) };
        let nodes = NodeId::all(nodes);
        let context = DrawContext { nodes: &nodes, capabilities, load: plan.load.time };
        let faults = nemesis::draw(&request, &context, rng).map_err(usage)?;
        self.with_faults(mode, plan.clone(), faults).map(Some)
    }

    fn varied(&self, mode: usize, mut spec: Spec, rng: &mut Rng) -> Spec {
        let halves = [1, 2, 4];
        let mut scaled = |usual: u32, free: bool| {
            let halves = rng.pick(&halves).copied().filter(|_| free).unwrap_or(2);
            (usual.saturating_mul(halves) / 2).max(1)
        };
        spec.rate = Some(scaled(spec.rate.unwrap_or(DEFAULT_RATE), self.free_rate));
        spec.processes = scaled(spec.processes, self.free_clients).min(10_000);
        // Some races need a new object, and the next write repairs the damage of others.
        let has_objects = spec.definition().is_some()
            && spec.params.get("keys").is_some_and(|it| it.int().is_some());
        if has_objects && rng.split("lives").chance(1, 3) {
            spec.params.entry("ops-per-key".to_owned()).or_insert(SHORT_LIFE.into());
        }
        if self.free_time && rng.chance(1, 2) {
            spec.time *= 2;
        }
        if spec.faults == Faults::Auto && self.free_style {
            match rng.below(4) {
                0 => drop(spec.schedule.insert("swarm".to_owned(), true.into())),
                1 => {
                    let size = self.modes[mode].size(spec.nodes.unwrap_or_default());
                    let mut kinds = size.kinds.clone();
                    kinds.retain(|kind| !size.declared.contains(kind));
                    spec.faults = Faults::Kinds(few(&kinds, &spec.more_faults, rng));
                }
                // Sequences of faults need several kinds.
                _ => {}
            }
            if rng.chance(1, 2) {
                spec.schedule.insert("at-once".to_owned(), VARIED_AT_ONCE.into());
            }
            if rng.chance(1, 2) {
                // Membership, leases and timeouts of operations take their time.
                spec.measured_failover = Some(SLOW_FAILOVER.max(self.recovery));
            }
        }
        spec
    }

    /// Gives a plan these faults. One may prevent another from taking effect, as where a node is
    /// killed that is isolated: such combinations find most bugs.
    ///
    /// # Errors
    /// If the user's settings of schedules are invalid.
    pub(crate) fn with_faults(
        &self,
        mode: usize,
        plan: Plan,
        mut faults: Vec<Injection>,
    ) -> anyhow::Result<Plan> {
        let spec = &self.modes[mode].spec;
        let capabilities = self.capabilities(mode, plan.target.nodes());
        let mut style = spec.style()?;
        style.at_once = style.at_once.or(Some(DERIVED_AT_ONCE));
        // Each change needs the nodes that were there before.
        style.exclusive.push(BTreeSet::from(["membership".to_owned()]));
        let nodes = NodeId::all(plan.target.nodes());
        let context = DrawContext { nodes: &nodes, capabilities, load: plan.load.time };
        // They may come from the corpus of an earlier hunt, which spared other nodes.
        nemesis::spare(&mut faults, &nemesis::spared_by(&style, &context).map_err(usage)?);
        let (schedule, left_out) = nemesis::arrange(faults, &style, &context);
        let left_out = left_out.iter().map(ToString::to_string).collect();
        Ok(Plan { schedule: Schedule::new(schedule.injections), left_out, ..plan })
    }
}

/// One to three kinds of faults: some bugs need the same few again and again. Those that only this
/// mode tolerates and those that most bugs need are chosen more often.
fn few(kinds: &[String], more_faults: &[String], rng: &mut Rng) -> Vec<String> {
    let usual = PRINCIPAL_KINDS.iter().filter(|kind| kinds.iter().any(|known| known == *kind));
    let usual: Vec<String> = usual.map(ToString::to_string).collect();
    let own = if rng.chance(3, 4) { rng.pick(more_faults) } else { None };
    let mut few: Vec<&String> = own.into_iter().collect();
    let more = rng.below(3);
    if few.is_empty() || more > 0 {
        few.extend(rng.pick(&usual));
    }
    if few.is_empty() || more > 1 {
        few.extend(rng.pick(kinds));
    }
    few.sort();
    few.dedup();
    few.into_iter().cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(options: &TestOptions) -> Vec<String> {
        let options = TestOptions { faults: Some("kill".to_owned()), ..options.clone() };
        let system = HuntedSystem::new(&options).unwrap();
        system.modes.iter().map(|mode| mode.spec.name.clone()).collect()
    }

    #[test]
    fn every_schedule_spares_what_the_test_spares() {
        let test =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/services/services.toml");
        let (test, faults) = (test.to_owned(), Some("kill,pause".to_owned()));
        let free = TestOptions { test, faults, ..TestOptions::default() };
        let sparing = TestOptions { set: vec!["schedule.spare=db".to_owned()], ..free.clone() };
        let [free, system] = [free, sparing].map(|options| HuntedSystem::new(&options).unwrap());
        assert!(system.free_style);
        for seed in 0..10 {
            let mut rng = Rng::new(seed);
            let drawn = system.draw(0, false, &rng).unwrap();
            let outage = system.without_leader(0, 0, &drawn, &mut rng).unwrap().unwrap();
            let foreign = free.draw(0, true, &rng).unwrap().schedule.injections;
            let derived = system.with_faults(0, drawn.clone(), foreign).unwrap();
            assert!(
                !drawn.schedule.injections.is_empty() && !outage.schedule.injections.is_empty()
            );
            for plan in [drawn, outage, derived] {
                for Injection { fault, .. } in plan.schedule.injections {
                    assert!(!fault.nodes.to_string().contains("n1"), "{fault:?}");
                    assert_eq!(fault.args.get("spare"), Some(&["n1"].into()), "{fault:?}");
                }
            }
        }
    }

    #[test]
    fn modes_vary_unless_the_user_chooses_one() {
        let queue = TestOptions { test: "queue".to_owned(), ..TestOptions::default() };
        let all = ["queue", "queue-at-most-once", "queue-exactly-once"];
        assert_eq!(names(&queue), all);
        assert_eq!(names(&TestOptions { bug: Some("none".to_owned()), ..queue.clone() }), all);
        assert_eq!(
            names(&TestOptions { bug: Some("phantom".to_owned()), ..queue.clone() }),
            ["queue"]
        );
        let set = vec!["params.partitions=2".to_owned()];
        assert_eq!(names(&TestOptions { set, ..queue }), ["queue"]);
    }
}
