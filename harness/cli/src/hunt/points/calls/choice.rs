//! Chooses the experiments of a run at calls.
//!
//! Each rare call has a chain of its own, so that no occurrence of it passes while another call is
//! tried. The frequent ones take turns in two chains. Kills have runs of their own: they interrupt
//! all operations, and so hide what another fault has caused.

use std::time::Duration;

use danso_vocab::Rng;
use danso_vocab::point::Point;

use crate::hunt::points::sequence::Sequencer;
use crate::hunt::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::hunt::tally::{PointTally, Row};

/// A call is frequent from this rate on, per minute.
pub(super) const FREQUENT: u64 = 300;
/// From this rate on, a run probably makes it.
const LIKELY: u64 = 8;
/// How long an experiment waits for a frequent call, and for a rare one.
const WAIT: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(10));
/// The most rare calls of one run.
const MAX_RARE: usize = 16;
/// The experiments at frequent calls in one run: without kills, and with.
const FREQUENT_EXPERIMENTS: (usize, usize) = (100, 24);

/// Successive experiments, each with whether it spares operations that have had a fault.
pub(super) type Chain = Vec<(Experiment, bool)>;

/// What a run tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    /// All actions but kills.
    Messages,
    /// Kills at frequent calls keep the caller down for so long that rare calls hardly occur.
    RareKills,
    Kills,
}

impl Turn {
    /// That of the run of a test with this number. Kills have fewer actions, and take longer, so they
    /// get a third of the runs once each frequent call has had one.
    pub(super) fn new(round: usize, kills: &[Call]) -> Turn {
        let is_untried = |call: &Call| {
            call.per_minute >= FREQUENT && call.actions.iter().all(|(_, attempts)| *attempts == 0)
        };
        match round % 6 {
            1 => Turn::RareKills,
            2 if kills.iter().any(is_untried) => Turn::Kills,
            4 => Turn::Kills,
            _ => Turn::Messages,
        }
    }
}

/// A call in one test.
pub(super) struct Call {
    pub(super) site: Site,
    pub(super) per_minute: u64,
    /// The number of runs that have made it.
    runs: u32,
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
pub(super) fn possible(sequencer: &Sequencer, point: &Point, row: &Row) -> Vec<PointAction> {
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

/// The calls of a test, with their kills or with their other actions.
pub(super) fn calls(
    sequencer: &Sequencer,
    tally: &PointTally,
    test: &str,
    kills: bool,
) -> Vec<Call> {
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
        (!actions.is_empty()).then_some(Call {
            site,
            per_minute,
            runs: row.runs,
            was_missed,
            actions,
        })
    };
    tally.calls().filter_map(call).collect()
}

/// The chains of a run, from the calls without their kills and those with them.
pub(super) fn choose([others, kills]: [Vec<Call>; 2], turn: Turn, rng: &mut Rng) -> Vec<Chain> {
    if !others.is_empty() && (turn == Turn::Messages || kills.is_empty()) {
        return chains(others, Turn::Messages, rng);
    }
    let needs_faults = turn == Turn::RareKills && kills.iter().any(|call| call.was_missed);
    let mut all = chains(kills, if turn == Turn::Messages { Turn::Kills } else { turn }, rng);
    if needs_faults {
        // A call such as a compensation occurs only after another one has failed.
        all.extend(chains(others, Turn::Messages, rng));
    }
    all
}

fn chains(mut all: Vec<Call>, turn: Turn, rng: &mut Rng) -> Vec<Chain> {
    rng.shuffle(&mut all);
    let (starts, in_load): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| it.site.role == Role::Starting);
    let (mut frequent, mut rare): (Vec<_>, Vec<_>) =
        in_load.into_iter().partition(|it| it.per_minute >= FREQUENT);
    let by_turn = |a: &Call, b: &Call| {
        let [a, b] = [a, b].map(|call| call.next().map_or(f64::MAX, |(behind, _)| behind));
        a.total_cmp(&b)
    };
    // One that most runs lack probably follows a fault.
    let runs = frequent.iter().map(|call| call.runs).max().unwrap_or(0);
    let is_any_likely = rare.iter().any(|call| call.per_minute >= LIKELY && call.runs * 2 > runs);
    rare.sort_by_key(|call| call.per_minute);
    rare.sort_by(by_turn);
    let own_chain =
        |mut call: Call| (0..call.actions.len() + 2).filter_map(|_| call.take()).collect();
    let mut chains: Vec<Vec<_>> = rare.into_iter().take(MAX_RARE).map(own_chain).collect();
    if turn == Turn::RareKills && is_any_likely {
        return chains;
    }
    if turn == Turn::Kills && !frequent.is_empty() {
        // Periodic calls would keep their callers down.
        chains.clear();
    }
    let length =
        if turn == Turn::Messages { FREQUENT_EXPERIMENTS.0 } else { FREQUENT_EXPERIMENTS.1 };
    // A start makes its calls once, so they would look rare, and keep their node restarting.
    let is_tried = |call: &Call| call.actions.iter().all(|(_, attempts)| *attempts > 0);
    if frequent.iter().all(is_tried) {
        frequent.extend(starts);
    }
    let next = |_| frequent.iter_mut().min_by(|a, b| by_turn(a, b))?.take();
    // All clients use the key of a held call, so only one is held at a time.
    let (held, others): (Chain, Chain) =
        (0..length).map_while(next).partition(|(it, _)| it.action.is_hold());
    chains.extend([held, others].into_iter().filter(|chain| !chain.is_empty()));
    chains
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hunt::system::HuntedSystem;
    use crate::plan::options::TestOptions;

    /// The chains of a run in the example with two roles, of which `db` is spared.
    fn chains(round: usize) -> Vec<Vec<String>> {
        chains_after(round, false)
    }

    fn chains_after(round: usize, was_missed: bool) -> Vec<Vec<String>> {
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
        let mut all = [false, true].map(|kills| calls(&sequencer, &tally, &plan.name, kills));
        all.iter_mut().flatten().for_each(|call| call.was_missed = was_missed);
        let turn = Turn::new(round, &all[1]);
        choose(all, turn, &mut Rng::new(1)).into_iter().map(words).collect()
    }

    #[test]
    fn a_rare_call_has_its_own_chain_and_a_read_only_some_actions() {
        let [rare, held, others] = &chains(0)[..] else { panic!("{:?}", chains(0)) };
        let frequent = [&held[..], others].concat();
        assert!(rare.len() == 7 && rare.iter().all(|it| it.ends_with("/rare")), "{rare:?}");
        let reads: Vec<_> = frequent.iter().filter(|it| it.contains("GET")).collect();
        assert_eq!(reads, ["hold-reply GET /#", "hold-request GET /#", "lose-request GET /#"]);
        assert_eq!(frequent.len(), 3 + 7);
    }

    #[test]
    fn a_call_that_kills_have_missed_is_provoked_by_other_faults() {
        assert_eq!(chains_after(1, true), [chains(1), chains(0)].concat());
    }

    #[test]
    fn untried_kills_come_before_repetitions() {
        assert_eq!(chains(2), chains(4));
    }

    #[test]
    fn a_spared_callee_is_never_killed() {
        assert_eq!(chains(4), [["kill-caller-after PUT /#", "kill-caller-before PUT /#"]]);
    }

    #[test]
    fn kills_at_rare_calls_first_have_a_run_of_their_own() {
        assert_eq!(chains(1), [["kill-caller-after PUT /rare", "kill-caller-before PUT /rare"]]);
    }
}
