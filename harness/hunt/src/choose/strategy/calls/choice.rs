//! Chooses the experiments of a run at calls.
//!
//! Each rare call has a chain of its own, so that no occurrence of it passes while another call is
//! tried. The frequent ones take turns in two chains. That a call is taken for a read only
//! postpones some of its actions.
//!
//! Outlasted timeouts and polls, failed retries and half-open connections have runs of their own. So do kills
//! of callers, of callees and at rare calls: the restart of a caller would repair what that of its
//! callee has broken. At first an operation gets at most one fault, because a second one can hide
//! the effect of the first. Calls that only a start makes get only kills of the caller.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_vocab::Rng;
use danso_vocab::point::Point;

use crate::experiment::run_kind::CallFaults;
use crate::experiment::sequence::Sequencer;
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::keep::focus::{PointSet, identity};
use crate::keep::tally::{PointTally, Row};

/// A call is frequent from this rate on, per minute.
pub(super) const FREQUENT: u64 = 300;
/// From this rate on, a run probably makes it.
const LIKELY: u64 = 8;
/// How long an experiment waits for a frequent call, and for a rare one.
const WAIT: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(10));
/// The most rare calls of one run.
const MAX_RARE: usize = 16;
/// A postponed action is tried once for this many tries of the others.
const POSTPONEMENT: u32 = 8;

/// Puts the untried actions of other shards after the own ones, and before any repetition.
const OTHER_SHARD: f64 = 0.2;

/// Successive experiments, each with whether it spares operations that have had a fault.
pub(super) type Chain = Vec<(Experiment, bool)>;

/// The runs that try an action at a frequent call.
fn group(action: PointAction) -> CallFaults {
    match action {
        PointAction::OutlastRequest | PointAction::OutlastReply => CallFaults::Timeouts,
        PointAction::OutlastPoll => CallFaults::Polls,
        PointAction::FailedRetries => CallFaults::Retries,
        PointAction::HalfOpen => CallFaults::HalfOpen,
        _ if action.kills_callee() => CallFaults::CalleeKills,
        _ if action.is_crash() => CallFaults::CallerKills,
        _ => CallFaults::Messages,
    }
}

/// A call in one test.
pub(super) struct Call {
    pub(super) site: Site,
    pub(super) per_minute: u64,
    pub(super) has_effect: bool,
    poll_period: Option<Duration>,
    /// Whether an experiment has waited for it in vain. It may need another fault to occur.
    was_missed: bool,
    /// Whether this shard is to try these faults at it. A call stays whole, since it may have its own chain.
    is_own: bool,
    /// The actions to try, each with its attempts so far.
    actions: Vec<(PointAction, u32)>,
}

/// How often an action is repeated, relative to the others. A race shows only if another client comes
/// at the right time.
fn weight(action: PointAction) -> f64 {
    match action {
        PointAction::HoldRequest => 4.0,
        PointAction::HoldReply => 2.0,
        _ => 1.0,
    }
}

/// The actions that are possible at a call.
pub(super) fn possible(sequencer: &Sequencer, point: &Point, row: &Row) -> Vec<PointAction> {
    let (Some((caller, callee, _)), Some(facts)) = (point.as_request(), &row.call) else {
        return Vec::new();
    };
    let [may_kill_caller, may_kill_callee] =
        [caller, callee].map(|it| !sequencer.ends(it)[1].is_empty());
    let is_possible = |action: &&PointAction| {
        let kills_caller = action.is_crash() && !action.kills_callee();
        let suits_ends = if sequencer.has_client(point) {
            sequencer.allows_at_client(**action)
        } else {
            (may_kill_caller || !kills_caller)
                && (may_kill_callee || may_kill_caller && !action.kills_callee())
        };
        (facts.is_answered || !action.is_at_reply())
            && (facts.poll_period.is_some() || **action != PointAction::OutlastPoll)
            && (row.during_load || facts.during_start && kills_caller)
            && suits_ends
    };
    sequencer.call_actions.iter().filter(is_possible).copied().collect()
}

impl Call {
    pub(super) fn has_untried(&self) -> bool {
        self.is_own && self.actions.iter().any(|(_, attempts)| *attempts == 0)
    }

    /// Whether it writes to a replica, but perhaps only to one that has restarted.
    pub(super) fn needs_restart(&self) -> bool {
        self.has_effect
            && self.was_missed
            && self.site.point.as_request().is_some_and(|(caller, callee, _)| caller == callee)
    }

    /// Whether an action matters mostly if the call has an effect, and it seems to have none.
    fn postpones(&self, action: PointAction) -> bool {
        use PointAction::{DeliverLate, FailedRetries, OutlastRequest};
        !self.has_effect
            && (action.is_crash() || matches!(action, DeliverLate | FailedRetries | OutlastRequest))
    }

    /// The index of the action that is furthest behind, and by how much.
    fn next(&self) -> Option<(f64, usize)> {
        let behind = |(i, (action, attempts)): (usize, &(PointAction, u32))| {
            (
                f64::from(*attempts) / weight(*action)
                    + if self.is_own { 0.0 } else { OTHER_SHARD },
                i,
            )
        };
        self.actions.iter().enumerate().map(behind).min_by(|a, b| a.0.total_cmp(&b.0))
    }

    /// The experiment with that action, and whether it spares operations that have had a fault.
    fn take(&mut self) -> Option<(Experiment, bool)> {
        let (_, i) = self.next()?;
        let (action, attempts) = &mut self.actions[i];
        let is_frequent = self.per_minute >= FREQUENT;
        let wait = if is_frequent { WAIT.0 } else { WAIT.1 };
        let reach = Reach { wait, is_frequent, poll_period: self.poll_period, ..Reach::default() };
        let turn = *attempts as usize;
        *attempts += 1;
        let experiment = Experiment { turn, ..Experiment::new(self.site.clone(), reach, *action) };
        // A handshake occurs only after the timeout of another call of its operation.
        let needs_fault = self.was_missed || !is_frequent && group(*action) == CallFaults::Timeouts;
        Some((experiment, !needs_fault && turn % 3 != 2))
    }
}

/// The calls of a test, with the actions that are due in a run of these faults.
pub(super) fn calls(
    sequencer: &Sequencer,
    tally: &PointTally,
    test: &str,
    faults: CallFaults,
    points: PointSet,
) -> Vec<Call> {
    let call = |(service, name, row): (&str, &str, &Row)| {
        let facts = row.call.as_ref()?;
        let (point, per_minute) = (name.parse::<Point>().ok()?, *facts.rates.get(test)?);
        let mut actions = possible(sequencer, &point, row);
        let is_rare = row.during_load && per_minute < FREQUENT;
        actions.retain(|it| match faults {
            CallFaults::Mixed => group(*it) != CallFaults::Messages,
            CallFaults::AtKnownBugs => true,
            _ if is_rare && it.is_crash() => faults == CallFaults::RareKills,
            _ => faults == group(*it),
        });
        actions.sort_by_key(|action| !row.has_failed_before(*action));
        let actions = actions.into_iter().map(|action| (action, row.attempts(action))).collect();
        let (situation, role) = match row.during_load {
            true => (Situation::Load, Role::Any),
            false => (Situation::Restart, Role::Starting),
        };
        let site = Site { service: service.to_owned(), point, situation, role, opened_by: None };
        let was_missed = row.cells.iter().any(|cell| cell.missed > 0);
        let is_own = tally.focus.is_own(|| identity(&[name, &(faults as u8).to_string()]));
        Some(Call {
            site,
            per_minute,
            has_effect: facts.has_effect,
            poll_period: facts.poll_period,
            was_missed,
            is_own,
            actions,
        })
    };
    let mut all: Vec<Call> = tally.calls().filter_map(call).collect();
    let is_admitted = |call: &Call| {
        !call.actions.is_empty() && tally.focus.set_of(&call.site.point, Some(faults)) == points
    };
    if faults == CallFaults::AtKnownBugs {
        all.retain(|call| tally.focus.is_known(&call.site.point, None));
    } else if all.iter().any(is_admitted) {
        all.retain(is_admitted);
    }
    let likely = all.iter().filter(|call| call.is_own && call.per_minute >= LIKELY);
    let others = likely.flat_map(|call| call.actions.iter().filter(|it| !call.postpones(it.0)));
    let least = others.map(|(_, attempts)| *attempts).min().unwrap_or(u32::MAX);
    for call in &mut all {
        let is_due = |(action, attempts): &(PointAction, u32)| {
            !call.postpones(*action) || attempts * POSTPONEMENT < least
        };
        call.actions = call.actions.iter().copied().filter(is_due).collect();
    }
    all.retain(|call| !call.actions.is_empty());
    all
}

/// The chains of a run with these faults and `scale` times the usual load. `calls` gives
/// those of any faults.
pub(super) fn choose(
    calls: impl Fn(CallFaults) -> Vec<Call>,
    faults: CallFaults,
    scale: usize,
    rng: &mut Rng,
) -> Vec<Chain> {
    if faults == CallFaults::Mixed {
        return vec![one_of_each(calls(faults), rng)];
    }
    let own = calls(faults);
    if faults == CallFaults::AtKnownBugs {
        return own.into_iter().take(MAX_RARE * scale).map(each_action).collect();
    }
    // A call such as a compensation occurs only after another one has failed.
    let needs_faults = faults == CallFaults::RareKills && own.iter().any(|call| call.was_missed);
    let mut all = chains(own, faults, scale, rng);
    if needs_faults {
        all.extend(chains(calls(CallFaults::Messages), CallFaults::Messages, scale, rng));
    }
    all
}

/// One experiment with each action at a call. Those whose effects last longest come last.
fn each_action(call: Call) -> Chain {
    let mut actions = call.actions.clone();
    actions.sort_by_key(|(action, _)| (*action == PointAction::HalfOpen, action.is_crash()));
    let take = |action| Call { actions: vec![action], site: call.site.clone(), ..call }.take();
    actions.into_iter().filter_map(take).collect()
}

/// For each group of faults, an experiment at a call between each two roles. Those whose effects last
/// longest come last.
fn one_of_each(mut all: Vec<Call>, rng: &mut Rng) -> Chain {
    use CallFaults::{CalleeKills, CallerKills, HalfOpen, Polls, Retries, Timeouts};
    all.retain(|call| call.site.role != Role::Starting);
    rng.shuffle(&mut all);
    all.sort_by_key(|call| (call.per_minute < FREQUENT, !call.is_own, !call.has_effect));
    let mut chain = Vec::new();
    for faults in [Polls, CallerKills, CalleeKills, Retries, Timeouts, HalfOpen] {
        let mut roles = BTreeSet::new();
        for call in &all {
            let mut actions = call.actions.clone();
            actions.retain(|(action, _)| group(*action) == faults);
            if !actions.is_empty()
                && roles.insert(
                    call.site.point.as_request().map(|(caller, callee, _)| (caller, callee)),
                )
            {
                chain.extend(Call { actions, site: call.site.clone(), ..*call }.take());
            }
        }
    }
    chain
}

fn chains(mut all: Vec<Call>, faults: CallFaults, scale: usize, rng: &mut Rng) -> Vec<Chain> {
    rng.shuffle(&mut all);
    all.sort_by_key(|call| !call.has_effect);
    let (starts, in_load): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| it.site.role == Role::Starting);
    let (mut frequent, mut rare): (Vec<_>, Vec<_>) =
        in_load.into_iter().partition(|it| it.per_minute >= FREQUENT);
    let by_turn = |a: &Call, b: &Call| {
        let [a, b] = [a, b].map(|call| call.next().map_or(f64::MAX, |(behind, _)| behind));
        a.total_cmp(&b)
    };
    rare.sort_by_key(|call| (!call.has_effect, call.per_minute));
    rare.sort_by(by_turn);
    let own_chain = |mut call: Call| {
        let repetitions = match faults {
            CallFaults::HalfOpen => 0,
            CallFaults::Timeouts => 2,
            _ => 2 * usize::from(call.has_effect),
        };
        (0..call.actions.len() + repetitions).filter_map(|_| call.take()).collect()
    };
    let mut chains: Vec<Vec<_>> = rare.into_iter().take(MAX_RARE * scale).map(own_chain).collect();
    // More than fit into a run, except that each half-open connection may block a thread for long.
    let length = match faults {
        CallFaults::Messages | CallFaults::Retries => 100 * scale,
        CallFaults::HalfOpen => 2 * frequent.len(),
        _ => 24 * scale,
    };
    // A start makes its calls once, so they would look rare, and keep their node restarting.
    let is_tried = |call: &Call| call.actions.iter().all(|(_, attempts)| *attempts > 0);
    if frequent.iter().all(is_tried) {
        frequent.extend(starts);
    }
    let next = |_| frequent.iter_mut().min_by(|a, b| by_turn(a, b))?.take();
    // All clients use the key of a held call, so only one is held at a time.
    let is_held = |it: PointAction| {
        it.is_hold() || matches!(it, PointAction::OutlastReply | PointAction::OutlastPoll)
    };
    let (held, others): (Chain, Chain) =
        (0..length).map_while(next).partition(|(it, _)| is_held(it.action));
    chains.extend([held, others].into_iter().filter(|chain| !chain.is_empty()));
    chains
}

#[cfg(test)]
mod tests {
    use danso_runner::plan::options::TestOptions;

    use super::*;
    use crate::keep::tally::Cell;
    use crate::system::HuntedSystem;

    /// The chains of a run in the example with two roles, of which `db` is spared.
    fn chains(faults: CallFaults) -> Vec<Vec<String>> {
        chains_after(faults, |_| {}, |_| {})
    }

    /// The same after a run in which `count` has changed the cell of each experiment, and `then`.
    fn chains_after(
        faults: CallFaults,
        count: fn(&mut Cell),
        then: fn(&mut PointTally),
    ) -> Vec<Vec<String>> {
        let test =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/services/services.toml");
        let (test, kill) = (test.to_owned(), Some("kill".to_owned()));
        let set = vec!["schedule.spare=db".to_owned()];
        let system =
            HuntedSystem::new(&TestOptions { test, faults: kill, set, ..TestOptions::default() })
                .unwrap();
        let plan = system.draw(0, true, &Rng::new(1)).unwrap();
        let kinds = ["kill", "reset", "hold"].map(str::to_owned);
        let sequencer = Sequencer::new(&plan, system.spec(0), &kinds).unwrap();
        let choose = |tally: &mut PointTally| {
            for (name, rate) in [("PUT /rare", 20), ("PUT /#", 900), ("GET /#", 900)] {
                let facts =
                    tally.add_call("web", &Point::request("web", "db", name), true).unwrap();
                (facts.has_effect, facts.is_answered) = (name != "GET /#", true);
                facts.rates.insert(plan.name.clone(), rate);
            }
            choose(
                |it| calls(&sequencer, tally, &plan.name, it, PointSet::WithoutBugs),
                faults,
                1,
                &mut Rng::new(1),
            )
        };
        let mut tally = PointTally::default();
        choose(&mut tally).concat().iter().for_each(|(it, _)| count(tally.cell(it, &plan)));
        then(&mut tally);
        let words = |chain: Vec<(Experiment, bool)>| {
            let word = |it: &Experiment| {
                format!("{} {}", it.action.word(), it.site.point.as_request().unwrap().2)
            };
            let mut words: Vec<_> = chain.iter().map(|(experiment, _)| word(experiment)).collect();
            words.sort();
            words.dedup();
            words
        };
        choose(&mut tally).into_iter().map(words).collect()
    }

    #[test]
    fn a_rare_call_has_its_own_chain_and_a_supposed_read_loses_its_reply() {
        let all = chains(CallFaults::Messages);
        let [rare, held, others] = &all[..] else { panic!("{all:?}") };
        assert!(rare.len() == 7 && rare.iter().all(|it| it.ends_with("/rare")), "{rare:?}");
        assert!(others.contains(&"reply-reset GET /#".to_owned()), "{others:?}");
        assert_eq!((held.len(), others.len()), (4, 5 + 4));
    }

    #[test]
    fn a_supposed_read_gets_its_other_actions_later() {
        use CallFaults::{CallerKills, HalfOpen, Messages, Retries, Timeouts};
        let runs = [Messages, Timeouts, CallerKills, Retries, HalfOpen].into_iter();
        let tried =
            runs.flat_map(|it| chains_after(it, |cell| cell.injected += 1, |_| {}).concat());
        // Only writes are held during a poll.
        let possible = PointAction::AT_CALLS
            .iter()
            .filter(|it| !it.kills_callee() && **it != PointAction::OutlastPoll);
        assert_eq!(tried.filter(|it| it.contains("GET")).count(), possible.count());
    }

    #[test]
    fn the_counts_of_an_earlier_hunt_remove_nothing() {
        let later =
            chains_after(CallFaults::Messages, |cell| cell.injected += 50, PointTally::begin_hunt);
        assert_eq!(later, chains(CallFaults::Messages));
    }

    #[test]
    fn a_call_that_kills_have_missed_is_provoked_by_other_faults() {
        let both = [CallFaults::RareKills, CallFaults::Messages].map(chains).concat();
        assert_eq!(chains_after(CallFaults::RareKills, |cell| cell.missed += 1, |_| {}), both);
    }

    #[test]
    fn a_spared_callee_is_never_killed() {
        assert_eq!(
            chains(CallFaults::CallerKills),
            [["kill-caller-after PUT /#", "kill-caller-before PUT /#"]]
        );
        assert!(chains(CallFaults::CalleeKills).is_empty());
    }

    #[test]
    fn kills_at_rare_calls_have_a_run_of_their_own() {
        assert_eq!(
            chains(CallFaults::RareKills),
            [["kill-caller-after PUT /rare", "kill-caller-before PUT /rare"]]
        );
    }
}
