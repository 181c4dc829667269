//! The parameters of the closing phase of a plan, and the time that its run may take after healing.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::run::{CLOSING_TIMEOUT, MAX_LOOKS, max_overtime, max_recovery_time};
use danso_judge::plan::closing::{can_watch, extra_round_time, given_bound, rounds, wait};
use danso_judge::plan::{end_of_run, saga};
use danso_record::notes::late::{CONFIRMING_READS, Wait, max_wait};
use danso_record::planned::{check_repeats, recovery_allowance};
use danso_vocab::plan::{IdleTime, Promise, Rules};
use danso_vocab::{Params, Plan, Value};
use danso_workloads::end_of_run::{Closing, EndOfRun};

use super::inspection;

const LONG_WAIT: Duration = Duration::from_mins(1);

/// Removes the bound of the delay from the parameters of a new plan, unless the test has `given` it.
pub(super) fn omit_default_bound(
    workload: &str,
    given: &BTreeMap<String, Value>,
    stored: &mut BTreeMap<String, Value>,
) {
    let EndOfRun { bound, repetition, .. } =
        danso_workloads::end_of_run(workload, &Params::stored(stored.clone()));
    if let Some(bound) = repetition.and(bound)
        && !given.contains_key(bound.name)
    {
        stored.remove(bound.name);
    }
}

/// The parameters of a plan's workload, with those that it leaves to the run.
pub fn params(plan: &Plan) -> BTreeMap<String, Value> {
    let mut params = saga::params(plan);
    if let Some(bound) = end_of_run(plan).bound {
        params.entry(bound.name.to_owned()).or_insert(bound.in_rounds);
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
    matches!(end_of_run(plan).closing, Closing::Waits | Closing::Watches)
        || given_bound(plan).is_some()
}

/// What a run says at its start if it will wait for long after its faults, although all may be well.
pub(crate) fn long_wait(plan: &Plan) -> Option<String> {
    let Rules { deadline, promise, failover, idle_time, .. } = plan.rules;
    let repeats_check = plan.inspection.checks.iter().any(check_repeats);
    let watches = promise == Promise::Test && (repeats_check || can_watch(plan));
    let waits =
        [watches.then_some((deadline, "expect.deadline")), failover.zip(Some("schedule.failover"))];
    let (time, key) = waits.into_iter().flatten().max()?;
    let has_faults = !plan.schedule.injections.is_empty();
    (has_faults && time > LONG_WAIT && idle_time == IdleTime::Avoided).then(|| {
        format!(
            "note: after its faults, this run waits for {key} = {time:?} and looks again; skip-idle can \
             shorten that (danso help skip-idle)"
        )
    })
}

/// The time that a run of this plan may take after healing, at most: for closing
/// operations, for late effects, for checks, and for operations to succeed again. Its pairs count too,
/// and so does the time for which its restarts may wait.
pub fn extra_time(plan: &Plan) -> Duration {
    let round = (CLOSING_TIMEOUT + extra_round_time(plan)).saturating_add(plan.load.timeout);
    let confirmation = rounds(plan)
        .filter(Wait::confirms)
        .map(|_| round.saturating_add(plan.load.timeout.saturating_mul(CONFIRMING_READS as u32)));
    let rounds = wait(plan).map(|wait| max_wait(wait.deadline, round));
    let deadline = plan.rules.deadline;
    let retries = deadline.saturating_add(plan.load.timeout);
    let sum = |parts: &[Option<Duration>]| {
        parts.iter().flatten().copied().fold(Duration::ZERO, Duration::saturating_add)
    };
    let look =
        sum(&[Some(round), Some(retries), Some(inspection::max_time(plan)), rounds, confirmation]);
    // Pending operations, and a client that is broken until the deadline.
    let overtime = (plan.load.timeout.min(deadline) + deadline).saturating_add(max_overtime(plan));
    sum(&[
        Some(look.saturating_mul(MAX_LOOKS)),
        Some(overtime),
        Some(max_recovery_time(plan)),
        Some(recovery_allowance(plan)),
        plan.rules.failover,
        danso_judge::plan::pairs::max_time(plan),
    ])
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
    fn a_wait_of_more_than_a_minute_is_announced() {
        let announced = |test: &str, set: &str| {
            let options = TestOptions {
                test: test.to_owned(),
                faults: Some("kill".to_owned()),
                set: vec![set.to_owned()],
                ..Default::default()
            };
            long_wait(&planner::draw(&Spec::from_options(&options).unwrap(), 1).unwrap())
        };
        let note = announced("batch", "expect.deadline=2m").unwrap();
        assert!(note.contains("expect.deadline = 120s") && note.contains("skip-idle"), "{note}");
        assert!(
            announced("raft-kv", "schedule.failover=70s").unwrap().contains("schedule.failover")
        );
        assert_eq!(announced("batch", "expect.deadline=1m"), None);
        assert_eq!(announced("raft-kv", "expect.deadline=2m"), None, "nothing watches until then");
        assert_eq!(long_wait(&plan("batch", &["expect.deadline=2m"])), None, "it has no faults");
    }

    #[test]
    fn time_limits_include_each_deadline() {
        let hours = |test| extra_time(&plan(test, &["expect.deadline=1h"])).as_secs() / 3600;
        assert_eq!(["raft-kv", "crdt"].map(hours), [8, 13]);
    }

    #[test]
    fn a_long_time_to_settle_is_added() {
        let seconds = |settle: u32| {
            timeout(&plan("couchdb", &[&format!("params.settle={settle}")])).as_secs()
        };
        assert_eq!([0, 15_000, 16_000, 120_000].map(seconds), [30, 30, 46, 150]);
    }
}
