//! The parameters of the closing phase of a plan, and the time that its run may take after healing.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::run::{CLOSING_TIMEOUT, max_overtime};
use danso_judge::plan::closing::{can_watch, extra_round_time, rounds, wait};
use danso_judge::plan::saga;
use danso_record::notes::late::{CONFIRMING_READS, Wait, max_wait};
use danso_record::planned::recovery_allowance;
use danso_vocab::plan::{IdleTime, Promise, Rules};
use danso_vocab::{Plan, Value};
use danso_workloads::{late, saga_orders};

use super::inspection;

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
pub fn params(plan: &Plan) -> BTreeMap<String, Value> {
    let mut params = saga::params(plan);
    if let Some((bound, value)) = late::bound(&plan.workload.name) {
        params.entry(bound.to_owned()).or_insert(value);
    }
    params
}

/// How long after healing the last round of final reads begins at the earliest.
pub(super) fn watch_time(plan: &Plan) -> Duration {
    let Rules { promise, idle_time, deadline, .. } = plan.rules;
    let waits = promise == Promise::Test || idle_time != IdleTime::Avoided;
    if waits && can_watch(plan) { deadline } else { Duration::ZERO }
}

/// Whether the closing operations of a plan wait for effects themselves, up to a bound that begins when they do.
pub(crate) fn has_own_wait(plan: &Plan) -> bool {
    let (name, params) = (&*plan.workload.name, &plan.workload.params);
    [danso_workloads::saga::NAME, saga_orders::WORKLOAD.name].contains(&name)
        || late::given_bound(name, params).is_some()
}

/// The time that a run of this plan may take after healing, beyond one usual round of closing
/// operations: for late effects, for checks, and for operations to succeed again. Its pairs count too,
/// and so does the time for which its restarts may wait.
pub fn extra_time(plan: &Plan) -> Duration {
    let round = (CLOSING_TIMEOUT + extra_round_time(plan)).saturating_add(plan.load.timeout);
    let confirmation = rounds(plan)
        .filter(Wait::confirms)
        .map(|_| round.saturating_add(plan.load.timeout.saturating_mul(CONFIRMING_READS as u32)));
    let rounds = wait(plan).map(|wait| max_wait(wait.deadline, round));
    let deadline = plan.rules.deadline;
    let retries = deadline.saturating_add(plan.load.timeout);
    let parts = [extra_round_time(plan), inspection::max_time(plan)].into_iter();
    // Pending operations, closing operations that fail, and operations that begin after the deadline.
    let pending = plan.load.timeout.min(deadline);
    let overtime = (pending + deadline).saturating_add(max_overtime(plan));
    parts
        .chain(rounds)
        .chain(confirmation)
        .chain([retries, overtime, recovery_allowance(plan)])
        .chain(danso_judge::plan::pairs::max_time(plan))
        .fold(Duration::ZERO, Duration::saturating_add)
}

#[cfg(test)]
mod tests {
    use danso_judge::plan::closing::timeout;

    use super::*;
    use crate::plan::options::TestOptions;
    use crate::plan::planner;
    use crate::plan::spec::Spec;

    fn plan(test: &str, set: &[&str]) -> Plan {
        let options = TestOptions {
            test: test.to_owned(),
            faults: Some("none".to_owned()),
            set: set.iter().map(ToString::to_string).collect(),
            ..Default::default()
        };
        planner::draw(&Spec::from_options(&options).unwrap(), 1).unwrap()
    }

    #[test]
    fn only_plans_without_a_bound_wait() {
        assert!(wait(&plan("crdt", &[])).is_some());
        assert!(wait(&plan("crdt", &["params.settle=3000"])).is_none());
        assert!(wait(&plan("queue", &["params.drain-timeout=8"])).is_none());
        assert!(wait(&plan("batch", &[])).is_some());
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
