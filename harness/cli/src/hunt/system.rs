//! [`HuntedSystem`]: the system to hunt in, and the ways to use it. Draws the plans of its runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_engine::capabilities::Capabilities;
use danso_engine::nemesis::{self, DrawContext, NEMESES, Nemesis, Style};
use danso_engine::network::{self, Choice};
use danso_vocab::{Injection, NodeId, Plan, Rng, Schedule, Verdict};

use super::leader_outage::leader_outage;
use crate::check::budget::Budget;
use crate::common::error::usage;
use crate::common::observer::Silent;
use crate::plan::options::TestOptions;
use crate::plan::parts::Parts;
use crate::plan::planner;
use crate::plan::spec::{Faults, Spec, is_test_file};
use crate::run::live_check::LiveCheck;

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

/// The system that a hunt tests, with its modes.
pub(super) struct HuntedSystem {
    /// Its name, also that of its folders.
    pub(super) name: String,
    /// The kinds of faults that may be injected.
    pub(super) kinds: BTreeSet<String>,
    /// Modes that cannot be tested here, and why.
    pub(super) left_out: Vec<String>,
    modes: Vec<Mode>,
    /// Whether rate and number of clients vary.
    free_rate: bool,
    free_clients: bool,
    /// Whether some loads last longer than the others.
    free_time: bool,
    /// Whether the user leaves the style of schedules to danso.
    free_style: bool,
    /// The longest measured time to serve again after faults.
    recovery: Duration,
}

/// A way to use the system.
struct Mode {
    spec: Spec,
    capabilities: Capabilities,
    /// The kinds of faults that the system tolerates in this mode.
    kinds: Vec<String>,
    /// Whether its histories can be checked during the run.
    live: bool,
}

impl HuntedSystem {
    /// The system in these arguments.
    ///
    /// # Errors
    /// If they are invalid, or this machine lacks something.
    pub(super) fn new(options: &TestOptions) -> anyhow::Result<HuntedSystem> {
        if options.test.to_lowercase().ends_with(".json") {
            let why = "a plan is a single run: `danso replay` repeats it";
            return Err(usage(format!("{}: {why}", options.test)));
        }
        let mut spec = Spec::from_options(options)?;
        let from_file = spec.declared || is_test_file(&options.test);
        // Whatever the file expects of its own schedule.
        spec.verdict = Verdict::Valid;
        spec.anomalies.clear();
        if matches!(spec.faults, Faults::Requests(_)) {
            spec.faults = Faults::Auto;
        }
        if options.time.is_none() {
            spec.time = if from_file { spec.time.min(MAX_LOAD) } else { DEFAULT_LOAD };
        }
        let mut system = HuntedSystem {
            name: spec.name.clone(),
            kinds: BTreeSet::new(),
            left_out: Vec::new(),
            modes: Vec::new(),
            free_rate: options.rate.is_none(),
            free_clients: options.processes.is_none(),
            free_time: options.time.is_none() && !from_file,
            free_style: spec.schedule.keys().all(|key| key == "nodes" || key == "spare"),
            recovery: Duration::ZERO,
        };
        for spec in modes(&spec, options, from_file) {
            let name = spec.name.clone();
            match system.add(spec) {
                // Not every machine has the faults of every mode.
                Err(why) if !system.modes.is_empty() => {
                    system.left_out.push(format!("{name}: {why}"));
                }
                added => added?,
            }
        }
        Ok(system)
    }

    fn add(&mut self, spec: Spec) -> anyhow::Result<()> {
        let plan = planner::draw(&spec, 0)?;
        let parts = Parts::new(&plan)?;
        parts.target.fits().map_err(usage)?;
        let choice: Choice = plan.network.parse().map_err(usage)?;
        let backend = network::choose(choice).map_err(usage)?;
        let capabilities = Capabilities::for_target(backend, &*parts.target);
        let nodes = NodeId::all(plan.target.nodes());
        let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: spec.time };
        let kinds: Vec<String> = match &spec.faults {
            Faults::Kinds(names) => names.clone(),
            Faults::Auto | Faults::Requests(_) => {
                let usual = NEMESES.iter().filter(|n| n.chosen_by_auto());
                let here =
                    |n: &&&Nemesis| nemesis::available(n, &BTreeMap::new(), &context).is_ok();
                let usual = usual.filter(here).map(|n| n.kind().to_owned());
                usual.chain(spec.more_faults.iter().cloned()).collect()
            }
        };
        self.kinds.extend(kinds.iter().cloned());
        let live = LiveCheck::from_parts(&parts, &Budget::with_defaults(&Silent)).is_ok();
        self.modes.push(Mode { spec, capabilities, kinds, live });
        Ok(())
    }

    /// The number of modes.
    pub(super) fn modes(&self) -> usize {
        self.modes.len()
    }

    /// Whether histories of this mode can be checked during the run.
    pub(super) fn live(&self, mode: usize) -> bool {
        self.modes[mode].live
    }

    /// The cluster took this long to serve again after faults. Where neither the target nor the user
    /// states it, later faults last longer than that.
    pub(super) fn recovers_in(&mut self, time: Duration) {
        if time <= self.recovery || !self.free_style {
            return;
        }
        self.recovery = time;
        let unknown = |mode: &&mut Mode| mode.capabilities.failure_timeout.is_none();
        for mode in self.modes.iter_mut().filter(unknown) {
            let failover = format!("{}ms", time.as_millis()).into();
            mode.spec.schedule.insert("failover".to_owned(), failover);
        }
    }

    /// How long the load of each run lasts.
    pub(super) fn load(&self) -> Duration {
        self.modes[0].spec.time
    }

    /// Draws the plan of a run; one that is not `plain` has a load and a style of its own.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub(super) fn draw(&self, mode: usize, plain: bool, rng: &Rng) -> anyhow::Result<Plan> {
        let usual = &self.modes[mode].spec;
        // Short enough to read aloud.
        let seed = rng.split("plan").seed() >> 32;
        if plain {
            return planner::draw(usual, seed);
        }
        let varied = self.varied(mode, &mut rng.split("load"));
        // The load may be too short for the faults that were chosen.
        planner::draw(&varied, seed).or_else(|_| planner::draw(usual, seed))
    }

    /// Gives a plan long faults of the leader instead of its faults; the kinds take turns. `None` if
    /// danso knows how long the system takes to replace a node: then its faults last long enough.
    ///
    /// # Errors
    /// If the user's settings of schedules are invalid.
    pub(super) fn without_leader(
        &self,
        mode: usize,
        turn: usize,
        plan: &Plan,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<Plan>> {
        let Mode { capabilities, kinds, .. } = &self.modes[mode];
        let nodes = plan.target.nodes();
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

    fn varied(&self, mode: usize, rng: &mut Rng) -> Spec {
        let mut spec = self.modes[mode].spec.clone();
        let halves = [1, 2, 4];
        let mut scaled = |usual: u32, free: bool| {
            let halves = rng.pick(&halves).copied().filter(|_| free).unwrap_or(2);
            (usual.saturating_mul(halves) / 2).max(1)
        };
        spec.rate = Some(scaled(spec.rate.unwrap_or(DEFAULT_RATE), self.free_rate));
        spec.processes = scaled(spec.processes, self.free_clients).min(10_000);
        if self.free_time && rng.chance(1, 2) {
            spec.time *= 2;
        }
        if spec.faults == Faults::Auto && self.free_style {
            match rng.below(4) {
                0 => drop(spec.schedule.insert("swarm".to_owned(), true.into())),
                1 => spec.faults = Faults::Kinds(few(&self.modes[mode], rng)),
                // Sequences of faults need several kinds.
                _ => {}
            }
            if rng.chance(1, 2) {
                spec.schedule.insert("at-once".to_owned(), VARIED_AT_ONCE.into());
            }
            if rng.chance(1, 2) {
                // Membership, leases and timeouts of operations take their time.
                let failover = SLOW_FAILOVER.max(self.recovery).as_millis();
                spec.schedule.insert("failover".to_owned(), format!("{failover}ms").into());
            }
        }
        spec
    }

    /// Gives a plan these faults. One may prevent another from taking effect, as where a node is
    /// killed that is isolated: such combinations find most bugs.
    ///
    /// # Errors
    /// If the user's settings of schedules are invalid.
    pub(super) fn with_faults(
        &self,
        mode: usize,
        plan: Plan,
        mut faults: Vec<Injection>,
    ) -> anyhow::Result<Plan> {
        let Mode { spec, capabilities, .. } = &self.modes[mode];
        let known: Vec<_> = NEMESES.iter().map(|n| n.kind()).collect();
        let mut style = Style::parse(&spec.schedule, &known).map_err(usage)?;
        style.at_once = style.at_once.or(Some(DERIVED_AT_ONCE));
        // Each change needs the nodes that were there before.
        style.exclusive.push(["membership".to_owned()].into());
        let nodes = NodeId::all(plan.target.nodes());
        let context = DrawContext { nodes: &nodes, capabilities, load: plan.load.time };
        // They may come from the corpus of an earlier hunt, which spared other nodes.
        nemesis::spare(&mut faults, &nemesis::spared_by(&style, &context).map_err(usage)?);
        let (schedule, left_out) = nemesis::arrange(faults, &style, &context);
        Ok(Plan { schedule: Schedule::new(schedule.injections), left_out, ..plan })
    }
}

/// One to three kinds of faults: some bugs need the same few again and again. Those that only this
/// mode tolerates and those that most bugs need are chosen more often.
fn few(mode: &Mode, rng: &mut Rng) -> Vec<String> {
    let usual = PRINCIPAL_KINDS.iter().filter(|kind| mode.kinds.iter().any(|known| known == *kind));
    let usual: Vec<String> = usual.map(ToString::to_string).collect();
    let own = if rng.chance(3, 4) { rng.pick(&mode.spec.more_faults) } else { None };
    let mut few: Vec<&String> = own.into_iter().collect();
    let more = rng.below(3);
    if few.is_empty() || more > 0 {
        few.extend(rng.pick(&usual));
    }
    if few.is_empty() || more > 1 {
        few.extend(rng.pick(&mode.kinds));
    }
    few.sort();
    few.dedup();
    few.into_iter().cloned().collect()
}

/// The ways to use the system: the modes of a bundled target, unless the user chooses settings; the
/// file's for one that a file describes.
fn modes(spec: &Spec, options: &TestOptions, from_file: bool) -> Vec<Spec> {
    let bug = options.bug.as_deref().is_some_and(|bug| bug != "none");
    let set = options.set.iter().any(|set| !set.starts_with("expect."));
    let chosen = bug || set || options.workload.is_some() || !options.params.is_empty();
    let target = danso_targets::find(&spec.target).ok().filter(|_| !from_file && !chosen);
    let Some(target) = target else { return vec![spec.clone()] };
    let of = |(i, mode): (usize, &danso_targets::Mode)| {
        let mut own = spec.clone();
        own.select(mode);
        if i > 0 {
            own.name = format!("{}-{}", spec.name, mode.name);
        }
        own
    };
    target.modes.iter().enumerate().map(of).collect()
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
