//! [`CallSearch`]: tries every action at every call between services.
//!
//! It needs no survey, because every run reports its calls. In a run of experiments, each rare call
//! has a chain of its own, so that no occurrence of it passes while another call is tried. The frequent
//! ones take turns in one chain. Kills have runs of their own: they interrupt all operations, and so
//! hide what another fault has caused.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_reports::hunt::{CrashPoint, CrashPoints};
use danso_vocab::point::Point;
use danso_vocab::{Plan, Rng, Schedule};

use super::observe::Observation;
use super::purpose::Purpose;
use super::sequence::Sequencer;
use crate::hunt::chain;
use crate::hunt::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::hunt::system::HuntedSystem;
use crate::hunt::tally::{self, PointTally, Row};

/// The bounds of the load of a run, and the load before its first experiment.
const LOAD: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(14));
const WARM_UP: Duration = Duration::from_millis(200);
/// A call is frequent from this rate on, per minute.
const FREQUENT: u64 = 300;
/// How long an experiment waits for a frequent call, and for a rare one.
const WAIT: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(10));
/// The most rare calls of one run.
const MAX_RARE: usize = 16;
/// The experiments at frequent calls in one run: without kills, and with.
const FREQUENT_EXPERIMENTS: (usize, usize) = (60, 24);
/// The time that it gets for one second of other runs: while actions are untried, afterwards, and if
/// only nodes of one role call each other.
const RATIOS: [f64; 3] = [2.0, 0.5, 0.2];
/// The time that it gets in advance, so that a short hunt tries the calls first.
const ADVANCE: Duration = Duration::from_secs(40);
/// After this many runs of a test, every second one has other settings and another load.
const PLAIN_RUNS: usize = 4;

/// The source of experiments at calls.
pub(in crate::hunt) struct CallSearch {
    /// Why calls are not seen here, if they are not.
    pub(in crate::hunt) unavailable: Option<String>,
    is_enabled: bool,
    /// The cluster of each test that has made calls, by its name.
    sequencers: BTreeMap<String, Sequencer>,
    runs: usize,
    /// Their time.
    pub(in crate::hunt) spent: Duration,
}

/// A call in one test.
struct Call {
    site: Site,
    per_minute: u64,
    /// Whether an experiment has waited for it in vain. It may need another fault to occur.
    was_missed: bool,
    /// The actions to try, each with its attempts so far.
    actions: Vec<(PointAction, u32)>,
}

/// How often an action is repeated, relative to the others. A race shows only if another client comes
/// at the right time, and a silence takes long.
fn weight(action: PointAction) -> f64 {
    match action {
        PointAction::HoldRequest => 4.0,
        PointAction::HoldReply => 2.0,
        PointAction::ReplySilence => 0.2,
        _ => 1.0,
    }
}

/// The actions that are possible at a call, and worth trying.
fn possible(sequencer: &Sequencer, point: &Point, row: &Row) -> Vec<PointAction> {
    use PointAction::{HoldReply, HoldRequest, LoseRequest};
    let (Some((caller, callee, _)), Some(facts)) = (point.as_request(), &row.call) else {
        return Vec::new();
    };
    let [may_kill_caller, may_kill_callee] =
        [caller, callee].map(|it| !sequencer.ends(it)[1].is_empty());
    let is_possible = |action: &&PointAction| {
        let kills_caller = action.is_crash() && !action.kills_callee();
        (facts.has_effect || matches!(action, HoldRequest | HoldReply | LoseRequest))
            && (facts.is_answered || !action.is_at_reply())
            && (row.during_load || facts.during_start && kills_caller)
            && (may_kill_caller || !kills_caller)
            && (may_kill_callee || may_kill_caller && !action.kills_callee())
    };
    sequencer.call_actions.iter().filter(is_possible).copied().collect()
}

impl Call {
    /// The index of the action that is furthest behind, and by how much.
    fn next(&self) -> Option<(f64, usize)> {
        let behind = |(i, (action, attempts)): (usize, &(PointAction, u32))| {
            // The first silence comes after a second round of holds.
            let attempts = f64::from(*attempts);
            let delay = if *action == PointAction::ReplySilence { 0.4 } else { 0.0 };
            (attempts / weight(*action) + delay, i)
        };
        self.actions.iter().enumerate().map(behind).min_by(|a, b| a.0.total_cmp(&b.0))
    }

    /// The experiment with that action, and whether it spares operations that have had a fault.
    fn take(&mut self) -> Option<(Experiment, bool)> {
        let (_, i) = self.next()?;
        let (action, attempts) = &mut self.actions[i];
        let is_frequent = self.per_minute >= FREQUENT;
        let wait = if is_frequent { WAIT.0 } else { WAIT.1 };
        let reach = Reach { wait, is_frequent, ..Reach::default() };
        let turn = *attempts as usize;
        *attempts += 1;
        let experiment = Experiment { turn, ..Experiment::new(self.site.clone(), reach, *action) };
        Some((experiment, !self.was_missed && turn % 3 != 2))
    }
}

impl CallSearch {
    /// Without `guided`, calls are only recorded.
    pub(in crate::hunt) fn new(system: &HuntedSystem, guided: bool) -> CallSearch {
        CallSearch {
            unavailable: system.calls_unavailable(),
            is_enabled: guided && !system.is_bundled(),
            sequencers: BTreeMap::new(),
            runs: 0,
            spent: Duration::ZERO,
        }
    }

    /// Adds the calls that a run has made.
    ///
    /// # Errors
    /// If its plan is invalid.
    pub(in crate::hunt) fn learn(
        &mut self,
        system: &HuntedSystem,
        tally: &mut PointTally,
        plan: &Plan,
        observed: &Observation,
    ) -> anyhow::Result<()> {
        let calls = observed.calls();
        let Some(mode) = system.mode_of(plan).filter(|_| self.is_enabled && !calls.is_empty())
        else {
            return Ok(());
        };
        if !self.sequencers.contains_key(&plan.name) {
            let kinds = system.kinds_of(mode, plan.target.nodes());
            self.sequencers
                .insert(plan.name.clone(), Sequencer::new(plan, system.spec(mode), kinds)?);
        }
        tally.age_rates(&plan.name);
        for ((service, point), (in_load, during_start)) in calls {
            let Some(facts) = tally.add_call(service, point, in_load > 0) else { continue };
            facts.has_effect |= observed.effects.writes.contains(point);
            facts.is_answered |= observed.effects.answered.contains(point);
            facts.during_start |= during_start;
            let rate = in_load * 60 / observed.load_time().as_secs().max(1);
            *facts.rates.entry(plan.name.clone()).or_insert(rate / 2) += rate / 2;
        }
        Ok(())
    }

    /// Whether its turn has come, after this time of other runs.
    pub(in crate::hunt) fn is_due(&self, tally: &PointTally, others: Duration) -> bool {
        let table = self.report(tally);
        let is_between_roles = |row: &CrashPoint| {
            let point = row.point.parse::<Point>();
            point
                .is_ok_and(|it| it.as_request().is_some_and(|(caller, callee, _)| caller != callee))
        };
        let (ratio, advance) = match table.points.iter().any(is_between_roles) {
            true if table.untried_pairs() > 0 => (RATIOS[0], ADVANCE),
            true => (RATIOS[1], ADVANCE),
            false => (RATIOS[2], Duration::ZERO),
        };
        !table.points.is_empty() && self.spent < advance + others.mul_f64(ratio)
    }

    /// The table of the calls at which a fault is allowed.
    pub(in crate::hunt) fn report(&self, tally: &PointTally) -> CrashPoints {
        let words = |actions: &dyn Fn(&PointAction) -> bool| {
            let all = PointAction::AT_CALLS.into_iter().filter(actions);
            all.map(|action| action.word().to_owned()).collect::<Vec<_>>()
        };
        let mut points = Vec::new();
        for (service, name, row) in tally.calls() {
            let Ok(point) = name.parse::<Point>() else { continue };
            let all: Vec<_> =
                self.sequencers.values().flat_map(|it| possible(it, &point, row)).collect();
            let possible = words(&|action| all.contains(action));
            if !possible.is_empty() {
                points.push(CrashPoint { possible, ..tally::reported((service, name, row)) });
            }
        }
        let actions = words(&|action| {
            points.iter().any(|it| it.possible.iter().any(|it| it == action.word()))
        });
        CrashPoints { unavailable: self.unavailable.clone(), actions, points }
    }

    /// The next run, whose load lasts at most `left`; `None` if there is nothing to try.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(in crate::hunt) fn propose(
        &mut self,
        system: &HuntedSystem,
        tally: &mut PointTally,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let (mode, round) = (self.runs % system.modes(), self.runs / system.modes());
        self.runs += 1;
        let mut plan =
            system.draw(mode, round < PLAIN_RUNS || round % 2 == 0, &rng.split("plan"))?;
        plan.load.rate = plan.load.rate.or(system.experiment_rate(mode, rng));
        plan.load.time = Duration::from_secs(left.as_secs()).clamp(LOAD.0, LOAD.1);
        let sequencer =
            Sequencer::new(&plan, system.spec(mode), system.kinds_of(mode, plan.target.nodes()))?;
        let (mut chains, mut experiments) = (Vec::new(), Vec::new());
        for chosen in choose(&sequencer, tally, &plan.name, round, rng) {
            let mut sequences = Vec::new();
            for (experiment, once_per_op) in chosen {
                let sequence = sequencer.at_call(&experiment, once_per_op, &plan, rng);
                sequences.push(
                    sequence
                        .map_err(|why| anyhow::anyhow!("{experiment} cannot be planned: {why}"))?,
                );
                tally.cell(&experiment, &plan).pending += 1;
                experiments.push((chain::name(experiments.len()), experiment));
            }
            chains.push(sequences);
        }
        let schedule = Schedule::new(chain::in_parallel(chains, WARM_UP));
        let purpose = Purpose { experiments, is_at_calls: true, ..Purpose::default() };
        let plan = Plan { schedule, left_out: Vec::new(), ..plan };
        Ok(Some((plan, purpose)).filter(|(_, purpose)| purpose.has_experiments()))
    }
}

/// The calls of a test, with their kills or with their other actions.
fn calls(sequencer: &Sequencer, tally: &PointTally, test: &str, kills: bool) -> Vec<Call> {
    let call = |(service, name, row): (&str, &str, &Row)| {
        let (point, per_minute) =
            (name.parse::<Point>().ok()?, *row.call.as_ref()?.rates.get(test)?);
        let actions =
            possible(sequencer, &point, row).into_iter().filter(|it| it.is_crash() == kills);
        let actions: Vec<_> = actions.map(|action| (action, row.attempts(action))).collect();
        let (situation, role) = match row.during_load {
            true => (Situation::Load, Role::Any),
            false => (Situation::Restart, Role::Starting),
        };
        let site = Site { service: service.to_owned(), point, situation, role, opened_by: None };
        let was_missed = row.cells.iter().any(|cell| cell.missed > 0);
        (!actions.is_empty()).then_some(Call { site, per_minute, was_missed, actions })
    };
    tally.calls().filter_map(call).collect()
}

/// The chains of the run of a test with this number.
fn choose(
    sequencer: &Sequencer,
    tally: &PointTally,
    test: &str,
    round: usize,
    rng: &mut Rng,
) -> Vec<Vec<(Experiment, bool)>> {
    let [others, kills] = [false, true].map(|kills| calls(sequencer, tally, test, kills));
    // Kills have fewer actions, and take longer.
    let has_kills = others.is_empty() || !kills.is_empty() && round % 3 == 1;
    let mut all = if has_kills { kills } else { others };
    rng.shuffle(&mut all);
    let (starts, in_load): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| it.site.role == Role::Starting);
    let (mut frequent, mut rare): (Vec<_>, Vec<_>) =
        in_load.into_iter().partition(|it| it.per_minute >= FREQUENT);
    let by_turn = |a: &Call, b: &Call| {
        let [a, b] = [a, b].map(|call| call.next().map_or(f64::MAX, |(behind, _)| behind));
        a.total_cmp(&b)
    };
    rare.sort_by_key(|call| call.per_minute);
    rare.sort_by(by_turn);
    let own_chain =
        |mut call: Call| (0..call.actions.len() + 2).filter_map(|_| call.take()).collect();
    let mut chains: Vec<Vec<_>> = rare.into_iter().take(MAX_RARE).map(own_chain).collect();
    // Kills at frequent calls keep the caller down for so long that rare calls hardly occur.
    if has_kills && !chains.is_empty() && round % 2 == 1 {
        return chains;
    }
    let length = if has_kills { FREQUENT_EXPERIMENTS.1 } else { FREQUENT_EXPERIMENTS.0 };
    // A start makes its calls once, so they would look rare, and keep their node restarting.
    let is_tried = |call: &Call| call.actions.iter().all(|(_, attempts)| *attempts > 0);
    if frequent.iter().all(is_tried) {
        frequent.extend(starts);
    }
    let next = |_| frequent.iter_mut().min_by(|a, b| by_turn(a, b))?.take();
    chains.push((0..length).map_while(next).collect());
    chains
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::options::TestOptions;

    /// The chains of a run in the example with two roles, of which `db` is spared.
    fn chains(round: usize) -> Vec<Vec<String>> {
        let test =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/services/services.toml");
        let (test, faults) = (test.to_owned(), Some("kill".to_owned()));
        let set = vec!["schedule.spare=db".to_owned()];
        let system =
            HuntedSystem::new(&TestOptions { test, faults, set, ..TestOptions::default() })
                .unwrap();
        let plan = system.draw(0, true, &Rng::new(1)).unwrap();
        let kinds = ["kill", "reset", "hold"].map(str::to_owned);
        let sequencer = Sequencer::new(&plan, system.spec(0), &kinds).unwrap();
        let mut tally = PointTally::default();
        for (name, rate) in [("PUT /rare", 20), ("PUT /#", 900), ("GET /#", 900)] {
            let facts = tally.add_call("web", &Point::request("web", "db", name), true).unwrap();
            (facts.has_effect, facts.is_answered) = (name != "GET /#", true);
            facts.rates.insert(plan.name.clone(), rate);
        }
        let words = |chain: Vec<(Experiment, bool)>| {
            let word = |it: &Experiment| {
                format!("{} {}", it.action.word(), it.site.point.as_request().unwrap().2)
            };
            let mut words: Vec<_> = chain.iter().map(|(experiment, _)| word(experiment)).collect();
            words.sort();
            words.dedup();
            words
        };
        choose(&sequencer, &tally, &plan.name, round, &mut Rng::new(1))
            .into_iter()
            .map(words)
            .collect()
    }

    #[test]
    fn a_rare_call_has_its_own_chain_and_a_read_only_some_actions() {
        let [rare, frequent] = &chains(0)[..] else { panic!("{:?}", chains(0)) };
        assert!(rare.len() == 7 && rare.iter().all(|it| it.ends_with("/rare")), "{rare:?}");
        let reads: Vec<_> = frequent.iter().filter(|it| it.contains("GET")).collect();
        assert_eq!(reads, ["hold-reply GET /#", "hold-request GET /#", "lose-request GET /#"]);
        assert_eq!(frequent.len(), 3 + 7);
    }

    #[test]
    fn a_spared_callee_is_never_killed() {
        assert_eq!(chains(4)[1], ["kill-caller-after PUT /#", "kill-caller-before PUT /#"]);
    }

    #[test]
    fn kills_at_rare_calls_first_have_a_run_of_their_own() {
        assert_eq!(chains(1), [["kill-caller-after PUT /rare", "kill-caller-before PUT /rare"]]);
    }
}
