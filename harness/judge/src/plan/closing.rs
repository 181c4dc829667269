//! The closing phase of a plan: whether it waits for late effects, and the time that it may take.
//!
//! A plan waits if its effects may be late, and it lacks the parameter that would bound their delay.

use std::time::Duration;

use danso_record::notes::late::{AGREEING_ROUNDS, Wait};
use danso_record::planned::CLOSING_TIMEOUT;
use danso_vocab::Plan;
use danso_workloads::end_of_run::{Closing, EndOfRun, Repetition};

use super::{end_of_run, params, saga};

/// The longest `settle` that is part of the usual closing phase.
const INCLUDED_SETTLE: Duration = Duration::from_secs(15);

/// How the closing operations of a plan are repeated; `None` if they run once.
pub fn repetition(plan: &Plan) -> Option<Repetition> {
    let EndOfRun { bound, repetition, .. } = end_of_run(plan);
    let is_bounded = bound.is_some_and(|bound| plan.workload.params.contains_key(bound.name));
    repetition.filter(|_| !is_bounded)
}

/// The parameter with which a plan bounds the delay of effects, and its time.
pub fn given_bound(plan: &Plan) -> Option<(&'static str, Duration)> {
    end_of_run(plan).given_bound(&params(plan))
}

/// The wait of a plan for its final reads, before the first round.
pub fn wait(plan: &Plan) -> Option<Wait> {
    let rounds = if repetition(plan)?.consumes { 1 } else { AGREEING_ROUNDS };
    let wait = Wait::new(None, plan.rules.deadline, rounds);
    Some(if confirms(plan) { wait.confirming() } else { wait })
}

/// The rounds of a plan's final reads. If it bounds the delay, further ones only confirm the first.
pub fn rounds(plan: &Plan) -> Option<Wait> {
    let only_confirming = || Wait::new(None, Duration::ZERO, 1).confirming();
    wait(plan).or_else(|| confirms(plan).then(only_confirming))
}

fn confirms(plan: &Plan) -> bool {
    end_of_run(plan).repetition.is_some_and(|it| it.reads_replicas)
}

/// Whether a plan forbids duplicates, and can repeat its final reads to find them.
pub fn can_watch(plan: &Plan) -> bool {
    let EndOfRun { forbids_duplicates, closing, .. } = end_of_run(plan);
    forbids_duplicates && (closing == Closing::Watches || repetition(plan).is_some())
}

/// How much longer than usual one round of closing operations may take.
pub fn extra_round_time(plan: &Plan) -> Duration {
    let settle = params(plan).millis("settle", 0..=u32::MAX).ok();
    let settle = settle.filter(|settle| *settle > INCLUDED_SETTLE).unwrap_or_default();
    settle.saturating_add(saga::extra_closing_time(plan))
}

/// How long one round of closing operations may take.
pub fn timeout(plan: &Plan) -> Duration {
    CLOSING_TIMEOUT.max(plan.rules.deadline).saturating_add(extra_round_time(plan))
}
