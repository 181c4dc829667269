//! The closing phase of a plan: whether it waits for late effects, and the time that it may take.
//!
//! A plan waits if it has rules, its effects may be late, and it lacks the parameter that would
//! bound their delay.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::run::late::{AGREEING_ROUNDS, Wait, max_wait};
use danso_engine::run::{CLOSING_TIMEOUT, max_overtime};
use danso_vocab::Value;
use danso_vocab::stored::{Promise, RunPlan, RunRule};
use danso_workloads::late::{self, Repetition};

use super::{inspection, saga};

/// The longest `settle` that is part of the usual closing phase. Stored runs are judged by the
/// limit that they had, so it must not change.
const INCLUDED_SETTLE: Duration = Duration::from_secs(15);

/// Removes the bound of the delay from the parameters of a new plan, unless the test has `given` it.
pub(super) fn omit_default_bound(
    workload: &str,
    given: &BTreeMap<String, Value>,
    stored: &mut BTreeMap<String, Value>,
) {
    if let Some((bound, _)) = late::repetition(workload, stored).and(late::bound(workload))
        && !given.contains_key(bound)
    {
        stored.remove(bound);
    }
}

/// The parameters of a plan's workload, with those that it leaves to the run.
pub(crate) fn params(plan: &RunPlan) -> BTreeMap<String, Value> {
    let mut params = saga::params(plan);
    let rules = plan.rules_with(RunRule::LateEffects);
    if let Some((bound, value)) = rules.and(late::bound(&plan.workload.name)) {
        params.entry(bound.to_owned()).or_insert(value);
    }
    params
}

/// How the closing operations of a plan are repeated; `None` if they run once.
pub(super) fn repetition(plan: &RunPlan) -> Option<Repetition> {
    plan.rules_with(RunRule::LateEffects)?;
    let (name, params) = (&plan.workload.name, &plan.workload.params);
    let is_bounded = late::bound(name).is_some_and(|(bound, _)| params.contains_key(bound));
    late::repetition(name, params).filter(|_| !is_bounded)
}

/// The number of complete rounds in a row that end a wait.
pub(crate) fn agreeing_rounds(repetition: Repetition) -> usize {
    if repetition.consumes { 1 } else { AGREEING_ROUNDS }
}

/// The wait of a plan for its final reads, before the first round.
pub(crate) fn wait(plan: &RunPlan) -> Option<Wait> {
    let deadline = plan.rules_with(RunRule::LateEffects)?.deadline;
    Some(Wait::new(None, deadline, agreeing_rounds(repetition(plan)?)))
}

/// Whether a plan forbids duplicates, and can repeat its final reads to find them.
pub(crate) fn can_watch(plan: &RunPlan) -> bool {
    let (name, params) = (&plan.workload.name, &plan.workload.params);
    late::forbids_duplicates(name, params)
        && (name == danso_workloads::saga::NAME || repetition(plan).is_some())
}

/// How long after healing the last round of final reads begins at the earliest.
pub(super) fn watch_time(plan: &RunPlan) -> Duration {
    let rules = plan
        .rules_with(RunRule::WatchDuplicates)
        .filter(|it| it.promise == Promise::Test && can_watch(plan));
    rules.map_or(Duration::ZERO, |rules| rules.deadline)
}

/// The time that a run of this plan may take after healing, beyond one usual round of closing
/// operations: for late effects, for checks, and for operations to succeed again. Its pairs count too.
pub(crate) fn extra_time(plan: &RunPlan) -> Duration {
    let round = (CLOSING_TIMEOUT + extra_round_time(plan)).saturating_add(plan.load.timeout);
    let rounds = wait(plan).map(|wait| max_wait(wait.deadline, round));
    let rules = plan.rules_with(RunRule::RetryAfterHealing);
    let retries = rules.map(|rules| rules.deadline.saturating_add(plan.load.timeout));
    let parts = [extra_round_time(plan), inspection::max_time(plan)].into_iter();
    // Pending operations, closing operations that fail, and operations that begin after the deadline.
    let overtime = plan.rules_with(RunRule::AwaitPending).map(|rules| {
        let pending = plan.load.timeout.min(rules.deadline);
        (pending + rules.deadline).saturating_add(max_overtime(plan.load.timeout))
    });
    parts
        .chain(rounds)
        .chain(retries)
        .chain(overtime)
        .chain(super::pairs::max_time(plan))
        .fold(Duration::ZERO, Duration::saturating_add)
}

/// How much longer than usual one round of closing operations may take.
fn extra_round_time(plan: &RunPlan) -> Duration {
    let params = danso_vocab::Params::stored(plan.workload.params.clone());
    let settle = params.millis("settle", 0..=u32::MAX).ok();
    let settle = settle.filter(|settle| *settle > INCLUDED_SETTLE).unwrap_or_default();
    settle.saturating_add(saga::extra_closing_time(plan))
}

/// How long one round of closing operations may take.
pub(crate) fn timeout(plan: &RunPlan) -> Duration {
    let deadline =
        plan.rules_with(RunRule::CloseUntilDeadline).map_or(Duration::ZERO, |rules| rules.deadline);
    CLOSING_TIMEOUT.max(deadline).saturating_add(extra_round_time(plan))
}

#[cfg(test)]
mod tests {
    use danso_vocab::Plan;
    use danso_vocab::stored::RunOptions;

    use super::*;
    use crate::plan::options::TestOptions;
    use crate::plan::planner;
    use crate::plan::spec::Spec;

    fn plan(test: &str, set: &[&str]) -> RunPlan {
        let options = TestOptions {
            test: test.to_owned(),
            faults: Some("none".to_owned()),
            set: set.iter().map(ToString::to_string).collect(),
            ..Default::default()
        };
        RunPlan::new(&planner::draw(&Spec::from_options(&options).unwrap(), 1).unwrap())
    }

    #[test]
    fn only_new_plans_without_a_bound_wait() {
        assert!(wait(&plan("crdt", &[])).is_some());
        assert!(wait(&plan("crdt", &["params.settle=3000"])).is_none());
        assert!(wait(&plan("queue", &["params.drain-timeout=8"])).is_none());
        let batch = plan("batch", &[]);
        assert!(wait(&batch).is_some());
        let mut stored = Plan::clone(&batch);
        RunOptions::edit(&mut stored.target.options, |options| options.rules = None);
        let batch = RunPlan::new(&stored);
        assert!(wait(&batch).is_none() && extra_time(&batch).is_zero());
    }

    #[test]
    fn time_limits_include_each_deadline() {
        let hours = |test| extra_time(&plan(test, &["expect.deadline=1h"])).as_secs() / 3600;
        assert_eq!(["raft-kv", "crdt"].map(hours), [2, 3]);
    }

    #[test]
    fn a_long_time_to_settle_is_added() {
        let seconds = |settle: u32| {
            timeout(&plan("couchdb", &[&format!("params.settle={settle}")])).as_secs()
        };
        assert_eq!([0, 15_000, 16_000, 120_000].map(seconds), [30, 30, 46, 150]);
    }
}
