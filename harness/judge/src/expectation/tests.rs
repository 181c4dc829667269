use danso_vocab::{IsolationLevels, Name};

use super::*;
use crate::tests::{found, plan};

#[test]
fn an_expectation_is_a_verdict_and_one_of_the_named_anomalies() {
    let mut plan = plan(Vec::new());
    assert_eq!(expectation(&plan, &found(&[])), Ok(()));
    let unexpected = expectation(&plan, &found(&["stale-read"]));
    assert_eq!(unexpected, Err("expected valid, got invalid".to_owned()));
    let unknown = Judgement { verdict: Verdict::Unknown, ..Judgement::default() };
    assert_eq!(expectation(&plan, &unknown), Err("expected valid, got unknown".to_owned()));

    plan.expect.verdict = Verdict::Invalid;
    assert_eq!(expectation(&plan, &found(&["stale-read"])), Ok(()));
    plan.expect.anomalies = vec!["lost-write".to_owned(), "stale-read".to_owned()];
    assert_eq!(expectation(&plan, &found(&["node-crashed", "stale-read"])), Ok(()));
    let missed = "expected invalid with lost-write or stale-read";
    let valid = expectation(&plan, &found(&[]));
    assert_eq!(valid, Err(format!("{missed}, got valid")));
    let others = expectation(&plan, &found(&["node-crashed", "phantom"]));
    assert_eq!(others, Err(format!("{missed}, found node-crashed, phantom")));
    let met = outcome(&plan, &found(&["stale-read"])).map(|it| it.to_string());
    assert_eq!(met.as_deref(), Some("invalid with lost-write or stale-read: as expected"));
    plan.expect.verdict = Verdict::Valid;
    assert_eq!(outcome(&plan, &found(&["stale-read"])), None);
}

#[test]
fn an_anomaly_that_is_missing_may_be_missing_for_a_reason() {
    let mut plan = plan(Vec::new());
    plan.expect.verdict = Verdict::Invalid;
    let said = outcome(&plan, &found(&[])).unwrap().to_string();
    assert!(said.starts_with("not met: expected invalid, got valid"), "{said}");
    assert!(said.contains("if you removed the cause"), "{said}");
}

#[test]
fn nothing_is_expected_of_levels_that_were_not_required() {
    let mut plan = plan(Vec::new());
    plan.expect.verdict = Verdict::Invalid;
    let said = |required: Vec<Name>| {
        let levels = IsolationLevels { required, levels: Vec::new() };
        let judgement = Judgement { levels: [("consistency".into(), levels)].into(), ..found(&[]) };
        outcome(&plan, &judgement).unwrap().to_string()
    };
    assert_eq!(said(vec![]), "invalid: not judged, since no consistency level was required");
    assert!(said(vec!["causal".into()]).starts_with("not met: expected invalid, got valid"));
}
