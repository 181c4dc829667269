//! [`RandomSearch`]: schedules of timed faults. With guidance, they combine faults that were seldom
//! combined. The more runs there were, the more schedules are derived from one that showed new
//! coverage. If the failover time is not known, every second run loses its leader for long.
//!
//! A schedule that reaches new coverage joins the corpus. Mutations prefer schedules with rare coverage, and
//! are seldom at first, when nearly every run adds some. Many systems fail over only after several seconds, and
//! lose data only then; so a long outage isolates or kills the leader for more than half of the load, or pauses
//! it until shortly before its clients time out. Without a known leader, it takes any node.
//!
//! Most of the CPU time of a run goes to operations that no fault affects. Many runs therefore use a half or a
//! quarter of the test's rate, but at least 50 operations a second. Half of the `hold` faults hold one
//! connection instead of a whole link. A third of the runs replace each object of a `[workload]` after four
//! operations, unless it sets `ops-per-key`.

mod mutate;
mod novelty;

use std::time::Duration;

use danso_engine::nemesis;
use danso_vocab::{Injection, Plan, Rng, Schedule};

use self::mutate::{MutationInput, mutate};
use self::novelty::Novelty;
use super::{Request, Strategy, plain};
use crate::choose::scheduler::Gain;
use crate::experiment::Purpose;
use crate::experiment::run_kind::RunKind;
use crate::keep::corpus::Corpus;
use crate::system::HuntedSystem;

/// How many schedules are drawn for one that is used.
const CANDIDATES: u32 = 8;
/// After this many runs two of three schedules are derived from earlier ones, before that fewer.
const WARM_UP_RUNS: u32 = 40;

/// The load of the run without faults.
const CALM_LOAD: Duration = Duration::from_secs(3);

/// See the [module](self).
pub(crate) struct RandomSearch {
    novelty: Novelty,
    guided: bool,
    rng: Rng,
    /// The number of the next run, counted from the first one of the corpus.
    next: u32,
    proposed: usize,
    /// Whether the run without faults has had the default settings.
    varies_at_once: bool,
    /// Whether its latest run showed new coverage.
    pub(crate) is_growing: bool,
}

impl RandomSearch {
    pub(crate) fn new(corpus: &Corpus, guided: bool, seed: u64) -> RandomSearch {
        RandomSearch {
            novelty: Novelty::new(corpus.kept.iter().map(|kept| &kept.plan)),
            guided,
            rng: Rng::new(seed),
            next: corpus.runs,
            proposed: 0,
            varies_at_once: false,
            is_growing: true,
        }
    }

    /// The plan of the next run with a schedule of timed faults. It depends on the seed and the
    /// corpus only.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(crate) fn next_plan(
        &mut self,
        system: &HuntedSystem,
        corpus: &mut Corpus,
    ) -> anyhow::Result<Plan> {
        // The label is that of the first release: another one would change the plans.
        let rng = self.rng.split(&format!("lifetime-{}", self.next));
        let modes = system.modes();
        let (mode, first) = (self.proposed % modes, self.proposed < modes);
        self.next += 1;
        self.proposed += 1;
        let mut fresh = match first && self.varies_at_once {
            true => system.draw_plain(mode, &rng)?,
            false => system.draw(mode, first, &rng)?,
        };
        if self.guided && !first {
            for i in 1..CANDIDATES {
                let other = system.draw(mode, first, &rng.split(&format!("draw-{i}")))?;
                if self.novelty.score(&other) > self.novelty.score(&fresh) {
                    fresh = other;
                }
            }
        }
        // The first round of all modes has been proposed.
        let round = (self.proposed - 1) / modes;
        let absent = match round % 2 {
            1 => {
                let mut rng = rng.split("absence");
                system.without_leader(mode, round / 2, &fresh, &mut rng)?
            }
            _ => None,
        };
        let mut plan = match absent {
            Some(plan) => {
                let faults = [plan.schedule.injections.clone(), split_actions(&fresh).0].concat();
                system.with_faults(mode, plan, faults)?
            }
            None if self.guided && !first => derived(system, corpus, mode, fresh, &rng)?,
            None => fresh,
        };
        let mut rng = rng.split("rate");
        if !first && rng.chance(2, 3) {
            plan.load.rate = plan.load.rate.min(system.low_rate(mode, &mut rng));
        }
        // The disk that power failures need makes all file operations of the run slower.
        let mut others = plan.schedule.injections.clone();
        others.retain(|injection| &*injection.fault.kind != "power-failure");
        let has_faults = others.iter().any(|injection| !nemesis::is_action(&injection.fault));
        if !first && has_faults && rng.chance(1, 2) {
            plan.schedule = Schedule::new(others);
        }
        // Without points, no experiment tears writes.
        let tears = !first && system.points_unavailable().is_some() && rng.chance(1, 2);
        if first || tears {
            plan = system.with_power_failure(mode, plan, tears, &mut rng)?;
        }
        if !first {
            system.hold_connections(mode, &mut plan, &mut rng);
        }
        system.protect_servers(mode, &mut plan);
        self.novelty.add(&plan);
        Ok(plan)
    }
}

/// The plan with a schedule derived from earlier ones, or the same plan.
fn derived(
    system: &HuntedSystem,
    corpus: &mut Corpus,
    mode: usize,
    fresh: Plan,
    rng: &Rng,
) -> anyhow::Result<Plan> {
    let mut rng = rng.split("schedule");
    let known = u64::from(corpus.runs.min(WARM_UP_RUNS));
    let derived = rng.chance(2 * known, 3 * u64::from(WARM_UP_RUNS));
    let derived = derived && !system.has_custom_faults(mode);
    let parent = derived.then(|| corpus.pick(&fresh, &mut rng)).flatten();
    let Some(parent) = parent else { return Ok(fresh) };
    let earlier = &corpus.kept[parent].plan;
    // Its coverage may depend on its settings.
    let mut plan = match earlier.settings.choice.clone().is_empty() {
        true => fresh,
        false => system.draw_like(mode, earlier, &rng.split("like"))?,
    };
    let faults = derive(system, corpus, parent, &plan, &mut rng);
    let load = &corpus.kept[parent].plan.load;
    if rng.chance(1, 2) && load.rate.is_some() {
        // The same clients as well: some coverage points need their number and rate.
        plan.load.rate = load.rate;
        // As the planner draws them, so that a test file can express the plan.
        let streams = Rng::new(plan.seed);
        let seed = |i: usize| streams.split(&format!("worker-{i}")).seed();
        plan.load.streams = (0..load.streams.len()).map(seed).collect();
    }
    system.with_faults(mode, plan, faults)
}

fn derive(
    system: &HuntedSystem,
    corpus: &mut Corpus,
    parent: usize,
    fresh: &Plan,
    rng: &mut Rng,
) -> Vec<Injection> {
    let other = corpus.pick(fresh, rng).unwrap_or(parent);
    corpus.kept[parent].used += 1;
    let kept = &corpus.kept;
    let (actions, drawn) = split_actions(fresh);
    let input = MutationInput {
        parent: &split_actions(&kept[parent].plan).1,
        other: &split_actions(&kept[other].plan).1,
        fresh: &drawn,
        moments: &kept[parent].moments,
        texts: &kept[parent].texts,
        load: fresh.load.time,
        nodes: fresh.target.nodes(),
    };
    let mut faults = mutate(&input, rng);
    // The corpus may be that of a test which allowed more.
    let mode = system.mode_of(fresh).unwrap_or_default();
    let kinds = system.kinds_of(mode, fresh.target.nodes());
    let is_allowed = |kind: &str| {
        kinds.iter().any(|it| it == kind) || drawn.iter().any(|it| it.fault.kind == kind)
    };
    faults.retain(|injection| is_allowed(&injection.fault.kind));
    nemesis::drop_orphans(&mut faults);
    [if faults.is_empty() { drawn } else { faults }, actions].concat()
}

/// The administrative actions of a plan, and its faults.
fn split_actions(plan: &Plan) -> (Vec<Injection>, Vec<Injection>) {
    plan.schedule.injections.iter().cloned().partition(|i| nemesis::is_action(&i.fault))
}

impl Strategy for RandomSearch {
    fn gain(&self, kind: RunKind, runs: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        match kind {
            RunKind::Random => Some(Gain::untried_if(self.is_growing)),
            RunKind::NoFaults
                if runs == 0
                    && system.can_record()
                    && system.budget > (system.load() + CALM_LOAD) * 2 =>
            {
                Some(Gain::Required)
            }
            _ => None,
        }
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        Ok(Some(plain(match request.kind {
            RunKind::Random => self.next_plan(request.system, request.corpus)?,
            RunKind::NoFaults => {
                self.varies_at_once = true;
                let mut plan = request.system.draw(0, true, &request.rng)?;
                plan.schedule = Schedule::new(Vec::new());
                plan.load.time = CALM_LOAD.min(plan.load.time);
                plan
            }
            _ => return Ok(None),
        })))
    }
}
