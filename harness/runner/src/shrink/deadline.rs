//! A shorter `expect.deadline` for the reruns of a search. Each rerun that loses data or does not
//! recover would otherwise wait for all of it. A correct system may miss the shorter deadline too, so
//! the confirmation has that of the test. In a test of sagas, `saga.recovery` takes its place.

use std::time::Duration;

use danso_checkers::late::{MISSING, PERMANENT};
use danso_record::anomaly::{CHECK_VIOLATED, NO_RECOVERY, OPEN_SAGA};
use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Round, Wait};
use danso_record::{Anomaly, Judgement};
use danso_vocab::plan::IdleTime;
use danso_vocab::time::parse_duration;
use danso_vocab::{History, Plan};
use danso_workloads::saga;
use serde::{Deserialize, Serialize};

use super::sequence;

/// The shortest deadline of a rerun.
const MIN_DEADLINE: Duration = Duration::from_secs(3);
/// A run that did not recover does not show how long a recovery takes, so its deadline is divided by this.
const RECOVERY_DIVISOR: u32 = 4;
/// With `skip-idle`, a longer load mostly waits for a fault to end, and waits pass about this much faster.
const BUSY_LOAD: Duration = Duration::from_secs(20);
const USUAL_SPEED: u32 = 200;
/// The key of `[saga]` that says how long a saga may stay open.
pub const SAGA_RECOVERY: &str = "recovery";

/// Which deadline a rerun has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Deadline {
    /// That of the test.
    Real,
    /// That of [`for_reruns`].
    Shortened,
}

/// The deadline for reruns, if this run waited in vain: twice the time in which effects arrived.
///
/// # Errors
/// If the notes of its waits are damaged.
pub fn for_reruns(
    plan: &Plan,
    history: &History,
    judgement: &Judgement,
) -> anyhow::Result<Option<Duration>> {
    // What shows only late would not recur, and the wait is short anyway.
    if plan.rules.idle_time != IdleTime::Avoided {
        return Ok(None);
    }
    let (real, rules) = (of_plan(plan), plan.rules);
    let checks = 0..plan.inspection.checks.len();
    let waits = checks.map(|check| Wait::new(Some(check), rules.deadline, AGREEING_ROUNDS));
    let waits =
        waits.chain(danso_judge::plan::closing::wait(plan)).map(|wait| wait.recorded(history));
    let waits = waits.collect::<Result<Vec<_>, _>>()?;
    let arrived = waits.iter().filter_map(Wait::last_progress).map(Round::after).max();
    let mut deadline = (2 * arrived.unwrap_or_default()).max(MIN_DEADLINE);
    // A run with another anomaly stops waiting early, but a rerun without that one would not.
    let has_stalled = waits.iter().any(|wait| {
        wait.ending() == Ending::Stalled
            || wait.ending() == Ending::Early && !wait.rounds.is_empty()
    });
    let has_open_saga = plan.workload.name == saga::NAME && judgement.anomalies().any(is_open_saga);
    let lacks_recovery = has_open_saga || judgement.anomalies().any(|it| it.name == NO_RECOVERY);
    if lacks_recovery {
        deadline = deadline.max(Duration::from_secs(real.as_secs()) / RECOVERY_DIVISOR);
    }
    Ok(((has_stalled || lacks_recovery) && deadline < real).then_some(deadline))
}

fn is_open_saga(anomaly: &Anomaly) -> bool {
    OPEN_SAGA.contains(&&*anomaly.name)
}

/// The `saga.recovery` of a plan, if it has one.
pub fn saga_recovery(plan: &Plan) -> Option<Duration> {
    if plan.workload.name != saga::NAME {
        return None;
    }
    parse_duration(plan.workload.params.get(SAGA_RECOVERY)?.str()?).ok()
}

/// The deadline of a plan.
pub fn of_plan(plan: &Plan) -> Duration {
    saga_recovery(plan).unwrap_or(plan.rules.deadline)
}

/// The plan with this deadline, if one is given.
pub fn with_deadline(plan: &Plan, deadline: Option<Duration>) -> Plan {
    let mut plan = plan.clone();
    let Some(deadline) = deadline.filter(|it| *it != of_plan(&plan)) else { return plan };
    if saga_recovery(&plan).is_some() {
        let time = format!("{}ms", deadline.as_millis());
        plan.workload.params.insert(SAGA_RECOVERY.to_owned(), time.into());
    } else {
        plan.rules.deadline = deadline;
    }
    plan
}

/// The anomalies of a run that it would also have had with the deadline of the test. After a shortened
/// one, final reads and checks may only have come too early.
pub fn certain_anomalies(
    judgement: &Judgement,
    deadline: Deadline,
) -> impl Iterator<Item = &Anomaly> {
    judgement.findings.iter().flat_map(move |finding| {
        let has = |name: &str| finding.stats.get(name).is_some_and(|count| *count > 0);
        let may_be_late =
            has(MISSING) && !has(PERMANENT) || finding.anomalies.iter().any(is_open_saga);
        finding.anomalies.iter().filter(move |anomaly| {
            deadline == Deadline::Real
                || !may_be_late && ![NO_RECOVERY, CHECK_VIOLATED].contains(&&*anomaly.name)
        })
    })
}

/// The least time of a run that waits this long at its end. A load that ends with the last fault has
/// only an upper limit.
pub fn least_time(plan: &Plan, wait: Duration) -> Duration {
    let injections = &plan.schedule.injections;
    let load = if sequence::has_events(injections) {
        injections.iter().map(|injection| injection.lasts).sum::<Duration>().min(plan.load.time)
    } else {
        plan.load.time
    };
    if plan.rules.idle_time == IdleTime::Skipped {
        return load.min(BUSY_LOAD) + (load + wait) / USUAL_SPEED;
    }
    load + wait
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::planner;
    use crate::plan::spec::Spec;
    use crate::shrink::sought::tests::{anomaly, judgement};

    #[test]
    fn the_deadline_is_shortened_for_a_system_that_does_not_recover() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("t.toml");
        std::fs::write(&file, "target.kind = 'raft-kv'").unwrap();
        let plan = planner::draw(&Spec::from_file(&file).unwrap(), 1).unwrap();
        let shortened = |name, seconds| {
            let plan = with_deadline(&plan, Some(Duration::from_secs(seconds)));
            let run = judgement("checker", &[&anomaly(name, &[])]);
            for_reruns(&plan, &History::default(), &run).unwrap().map(|it| it.as_secs())
        };
        assert_eq!(shortened(NO_RECOVERY, 40), Some(10));
        assert_eq!(shortened(NO_RECOVERY, 5), Some(3));
        assert_eq!(shortened(NO_RECOVERY, 3), None);
        assert_eq!(shortened("stale-read", 40), None);
    }

    #[test]
    fn the_recovery_of_sagas_is_shortened_in_place_of_the_deadline() {
        let file = danso_testing::root().join("docs/examples/saga/trip.toml");
        let mut plan = planner::draw(&Spec::from_file(&file).unwrap(), 1).unwrap();
        plan.workload.params.insert(SAGA_RECOVERY.to_owned(), "1m".into());
        let run = judgement("saga", &[&anomaly(OPEN_SAGA[0], &[])]);
        let short = with_deadline(&plan, for_reruns(&plan, &History::default(), &run).unwrap());
        assert_eq!(saga_recovery(&short), Some(Duration::from_secs(15)));
        assert_eq!(short.rules, plan.rules);
        assert_eq!(with_deadline(&plan, Some(of_plan(&plan))), plan);
    }

    #[test]
    fn what_is_missing_at_a_shortened_deadline_may_be_late() {
        let is_certain = |name, stats: &[&'static str], deadline| {
            let mut run = judgement("checker", &[&anomaly(name, &[])]);
            run.findings[0].stats.extend(stats.iter().map(|name| ((*name).into(), 1)));
            certain_anomalies(&run, deadline).count() == 1
        };
        assert!(is_certain("stale-read", &[], Deadline::Shortened));
        assert!(is_certain("lost-element", &[MISSING, PERMANENT], Deadline::Shortened));
        for (name, stats) in [
            ("lost-element", &[MISSING][..]),
            (NO_RECOVERY, &[]),
            (OPEN_SAGA[0], &[]),
            (CHECK_VIOLATED, &[]),
        ] {
            assert!(is_certain(name, stats, Deadline::Real));
            assert!(!is_certain(name, stats, Deadline::Shortened));
        }
    }
}
