//! Random scenarios, against a definition of their verdicts that knows only the scenario and the history.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_liveness::Monitor;
use danso_testing::random;
use danso_vocab::{NodeId, Op, Time, Verdict};

use super::scenario::{Defect, Scenario, Scope, Symptom, ms};
use super::simulation::{self, DEFECT, Run};

const VALID: &[Verdict] = &[Verdict::Valid];
const INVALID: &[Verdict] = &[Verdict::Invalid];
const UNKNOWN: &[Verdict] = &[Verdict::Unknown];
const NOT_VALID: &[Verdict] = &[Verdict::Unknown, Verdict::Invalid];
const NOT_INVALID: &[Verdict] = &[Verdict::Valid, Verdict::Unknown];
const ANY: &[Verdict] = &[Verdict::Valid, Verdict::Unknown, Verdict::Invalid];

/// The verdicts that the manual allows.
fn allowed(scenario: &Scenario, run: &Run) -> &'static [Verdict] {
    let Some(defect) = scenario.defect else { return VALID };
    let (from, to) = scenario.span_of(defect);
    let (is_total, has_fault) = (defect.every == 1, !scenario.kills.is_empty());
    let is_short = defect.lasts.is_some_and(|lasts| lasts < scenario.deadline);
    let is_cut_short = scenario.kills.iter().any(|kill| kill.at > from) && defect.lasts.is_some();
    let is_provable = scenario.is_promised && has_fault;
    match defect.symptom {
        Symptom::DroppedWrite => {
            let is_sure =
                is_total && defect.lasts.is_none() && has_served_everywhere(scenario, run);
            if is_sure && matches!(defect.scope, Scope::Everything | Scope::Writes) {
                INVALID
            } else {
                ANY
            }
        }
        Symptom::Refusal if is_total && has_fault && defect.lasts.is_none() => UNKNOWN,
        Symptom::Refusal if !is_total || is_short || !has_fault => VALID,
        Symptom::Refusal => NOT_INVALID,
        // Without a fault, errors that mix with answers have less time than the deadline.
        _ if is_short && (has_fault || is_total && !matches!(defect.scope, Scope::Key(_))) => VALID,
        _ if is_short => NOT_INVALID,
        _ if is_cut_short || !is_total && !keeps_recurring(scenario, defect, run, to) => {
            if is_provable && defect.symptom != Symptom::UnclearError {
                ANY
            } else {
                NOT_INVALID
            }
        }
        Symptom::UnclearError => UNKNOWN,
        _ if !is_provable => UNKNOWN,
        _ if is_total && defect.lasts.is_none() && has_served_everywhere(scenario, run) => INVALID,
        _ => NOT_VALID,
    }
}

/// Whether each node has had a read and a write before the first fault.
fn has_served_everywhere(scenario: &Scenario, run: &Run) -> bool {
    let first = scenario.kills.first().map_or(ms(1_000), |kill| kill.at);
    let early = || run.history.ops().filter(|op| op.is_ok() && op.res_time() < Some(first.into()));
    let has_served = |node, f| early().any(|op| op.node() == Some(node) && op.f() == f);
    NodeId::all(scenario.nodes)
        .into_iter()
        .all(|node| has_served(node, "read") && has_served(node, "write"))
}

/// Whether a defect that lasts for ever has shown several times after the last fault, in one kind at one
/// node. Timeouts must be frequent.
fn keeps_recurring(scenario: &Scenario, defect: Defect, run: &Run, until: Duration) -> bool {
    let is_frequent = defect.symptom != Symptom::Hang || defect.every <= 5;
    if until < Duration::MAX || !is_frequent || matches!(defect.scope, Scope::Key(_)) {
        return false;
    }
    let healed = Time::from(scenario.kills.last().map(|kill| kill.healed).unwrap_or_default());
    let shows =
        |op: &Op<'_>| op.inv_time() > healed && op.reason().is_some_and(|it| it.contains(DEFECT));
    let mut times = BTreeMap::<_, Vec<Time>>::new();
    for op in run.history.ops().filter(shows) {
        times.entry((op.f(), op.node())).or_default().push(op.inv_time());
    }
    times.values().any(|times| times.len() >= 3 && times[times.len() - 1] - times[1] > ms(600))
}

#[test]
fn random_systems_get_the_verdicts_of_the_manual() {
    let (mut verdicts, mut wrong) = (BTreeMap::<Verdict, u64>::new(), Vec::new());
    let first = random::seed(0);
    for seed in first..first + random::cases(400) {
        let scenario = Scenario::random(seed);
        let run = simulation::run(&scenario);
        let replayed = Monitor::replay(&run.history, crate::plan::obligations(&run.plan));
        assert_eq!(
            replayed.failures(),
            run.failures,
            "the judge and the run disagree on {scenario:?}"
        );

        let (verdict, allowed) = (run.judgement.verdict, allowed(&scenario, &run));
        assert!(
            run.failures.is_empty() || verdict != Verdict::Valid,
            "a failure is lost in {scenario:?}"
        );
        *verdicts.entry(verdict).or_default() += u64::from(allowed == [verdict]);
        if !allowed.contains(&verdict) {
            wrong.push(format!(
                "{verdict}, not {allowed:?}: {}\n{scenario:?}\n",
                run.judgement.reason
            ));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} cases, such as\n{}",
        wrong.len(),
        wrong[..wrong.len().min(8)].join("\n")
    );
    assert!(ANY.iter().all(|verdict| verdicts.get(verdict) > Some(&0)), "{verdicts:?}");
}
