//! Chosen scenarios, and what their verdicts say.

use std::time::Duration;

use danso_record::anomaly::is_final_outage;
use danso_record::notes::Phase;
use danso_record::{Judgement, Timeline, stat};
use danso_vocab::Verdict::{self, Invalid, Unknown, Valid};
use danso_vocab::{NodeId, Time};

use super::scenario::{Defect, Kill, Quirk, Scenario, Scope, Symptom, ms};
use super::simulation::{self, DEFECT};

/// After one kill at this time, everything has this symptom for ever.
fn broken(symptom: Symptom, kill: Duration) -> Scenario {
    let defect =
        Defect { symptom, scope: Scope::Everything, every: 1, after: Some(0), lasts: None };
    Scenario { kills: vec![Kill::at(kill)], defect: Some(defect), ..Scenario::plain() }
}

fn with(mut scenario: Scenario, change: impl FnOnce(&mut Defect)) -> Scenario {
    change(scenario.defect.as_mut().unwrap());
    scenario
}

#[track_caller]
fn says(scenario: &Scenario, verdict: Verdict, text: &str) -> Judgement {
    let judgement = simulation::run(scenario).judgement;
    assert_eq!(judgement.verdict, verdict, "{}\n{scenario:?}", judgement.reason);
    assert!(judgement.reason.contains(text), "{}\n{scenario:?}", judgement.reason);
    judgement
}

#[test]
fn a_missed_deadline_and_dropped_writes_are_found_wherever_the_kill_falls() {
    for at in (2_000..=11_700).step_by(100).map(ms) {
        for skips_idle in [false, true] {
            let late = with(broken(Symptom::Outage, at), |it| it.lasts = Some(ms(6_000)));
            says(&Scenario { skips_idle, ..late }, Invalid, "since F0 (kill)");
        }
        says(&broken(Symptom::DroppedWrite, at), Invalid, "");
    }
}

#[test]
fn a_system_that_recovers_just_in_time_is_valid_wherever_the_kill_falls() {
    for at in (2_000..=11_700).step_by(100).map(ms) {
        says(&with(broken(Symptom::Outage, at), |it| it.lasts = Some(ms(3_800))), Valid, "");
    }
}

#[test]
fn the_deadline_begins_when_the_node_is_ready() {
    let kill = Kill { ready: ms(9_000), ..Kill::at(ms(2_000)) };
    says(&Scenario { kills: vec![kill], ..Scenario::plain() }, Valid, "");
}

#[test]
fn time_without_calls_does_not_count() {
    // Writes come only after the idle deadline, or also shortly before it. They then need most of another one.
    for (at, lasts) in [(11_700, 7_800), (11_000, 7_200)] {
        let scenario = with(broken(Symptom::Outage, ms(at)), |it| {
            (it.scope, it.lasts) = (Scope::Writes, Some(ms(lasts)));
        });
        says(&Scenario { skips_idle: true, ..scenario }, Valid, "");
    }
}

#[test]
fn a_kind_must_work_again_even_if_it_has_not_met_the_last_fault() {
    let kill = Kill { healed: ms(11_999), ready: ms(12_000), ..Kill::at(ms(11_998)) };
    let scenario = with(broken(Symptom::Outage, ms(0)), |it| it.scope = Scope::Writes);
    says(&Scenario { kills: vec![kill], ..scenario }, Invalid, "no write has succeeded since F0");
}

#[test]
fn an_outage_is_an_anomaly_only_without_any_reservation() {
    let dead = broken(Symptom::Outage, ms(2_000));
    let judgement = says(&dead, Invalid, "has succeeded since F0 (kill)");
    assert!(judgement.anomalies().all(is_final_outage));
    says(&Scenario { is_promised: false, ..dead.clone() }, Unknown, "set expect.deadline = ");
    says(&broken(Symptom::UnclearError, ms(2_000)), Unknown, "may be a refusal");
    let without_fault = with(Scenario { kills: Vec::new(), ..dead.clone() }, |it| it.after = None);
    says(&without_fault, Unknown, "no fault was injected");
    for (kind, verdict, text) in [
        ("disk-error", Unknown, "may need an operator"),
        ("custom", Unknown, "may need an operator"),
        ("membership", Invalid, "since F0 (membership)"),
    ] {
        let kills = vec![Kill { kind, ..Kill::at(ms(2_000)) }];
        says(&Scenario { kills, ..dead.clone() }, verdict, text);
    }
}

#[test]
fn each_node_and_each_key_must_recover() {
    let cluster =
        Scenario { nodes: 2, workers: 4, rate: 60, ..broken(Symptom::Outage, ms(11_000)) };
    says(
        &with(cluster.clone(), |it| it.scope = Scope::Node(NodeId(2))),
        Invalid,
        " at n2 has succeeded",
    );
    says(&with(cluster, |it| it.scope = Scope::Key(1)), Invalid, " on key 1 has succeeded");
}

/// Writes fail for 5 s after the first of two faults, and work after the second.
fn repaired(kinds: [&'static str; 2]) -> Scenario {
    let kills =
        [(kinds[0], 1_500), (kinds[1], 8_000)].map(|(kind, at)| Kill { kind, ..Kill::at(ms(at)) });
    let scenario = Scenario { kills: kills.into(), ..broken(Symptom::Outage, ms(0)) };
    with(scenario, |it| (it.scope, it.lasts) = (Scope::Writes, Some(ms(6_300))))
}

#[test]
fn a_missed_deadline_counts_although_a_later_fault_repairs_the_system() {
    let judgement =
        says(&repaired(["kill", "kill"]), Invalid, "no write had succeeded since F0 (kill)");
    assert!(judgement.findings.iter().all(|it| !it.stats.contains_key(stat::RECOVERY_MS)));
    let anomaly = judgement.anomalies().next().unwrap();
    assert_eq!((anomaly.marks().count(), is_final_outage(anomaly)), (3, false));
    assert!(anomaly.prose().any(|line| line.to_string().ends_with("only after F1 (kill).")));
}

#[test]
fn only_earlier_faults_excuse_a_period() {
    says(&repaired(["disk-error", "kill"]), Unknown, "may need an operator");
    says(&repaired(["kill", "disk-error"]), Invalid, "");
}

#[test]
fn errors_that_keep_recurring_are_a_doubt_with_faults_and_without() {
    for every in [2, 5, 50] {
        let after_fault =
            with(Scenario { rate: 100, ..broken(Symptom::Outage, ms(2_000)) }, |it| {
                it.every = every
            });
        says(&after_fault, Unknown, "has recovered only in part");
        let always = with(after_fault, |it| it.after = None);
        says(&Scenario { kills: Vec::new(), ..always.clone() }, Unknown, "keep recurring");
        // A fault at the end does not make the run forget them.
        says(
            &Scenario { kills: vec![Kill::at(ms(11_700))], load: ms(12_000), ..always },
            Unknown,
            DEFECT,
        );
    }
}

#[test]
fn errors_before_a_late_fault_must_not_return_after_it() {
    let scenario = with(broken(Symptom::Outage, ms(4_700)), |it| (it.every, it.after) = (20, None));
    says(
        &Scenario { rate: 60, load: ms(5_000), ..scenario },
        Unknown,
        "has recovered only in part",
    );
}

#[test]
fn a_key_that_fails_by_chance_does_not_hide_recurring_errors() {
    for seed in [2_027_010_905_745, 2_027_010_907_521] {
        says(&Scenario::random(seed), Unknown, DEFECT);
    }
}

#[test]
fn frequent_faults_do_not_hide_rare_errors() {
    for every in [20, 30, 50] {
        let kills = (1_200..=11_700).step_by(1_500).map(|at| Kill::at(ms(at))).collect();
        let scenario = Scenario { rate: 60, kills, ..broken(Symptom::Outage, ms(0)) };
        says(&with(scenario, |it| it.every = every), Unknown, DEFECT);
    }
}

#[test]
fn an_operation_that_is_only_refused_needs_a_declaration() {
    let sold_out = with(broken(Symptom::Refusal, ms(2_000)), |it| it.scope = Scope::Writes);
    says(&sold_out, Unknown, "write has only been refused since F0 (kill)");
    says(&Scenario { refusals: Some(vec![DEFECT.to_owned()]), ..sold_out }, Valid, "");
}

#[test]
fn a_key_that_is_only_refused_is_a_doubt_wherever_the_kill_falls() {
    for at in (3_000..=11_500).step_by(500).map(ms) {
        let locked = with(broken(Symptom::Refusal, at), |it| it.scope = Scope::Key(1));
        let locked = Scenario { rate: 60, ..locked };
        says(&locked, Unknown, " on key 1 has only been refused since F0 (kill)");
        says(&with(locked, |it| it.lasts = Some(ms(3_000))), Valid, "");
    }
}

#[test]
fn a_request_that_hangs_beyond_the_deadline_is_a_doubt() {
    let scenario = with(broken(Symptom::Hang, ms(1_000)), |it| it.lasts = Some(ms(1_000)));
    says(&Scenario { timeout: ms(8_000), ..scenario }, Unknown, "had no answer from");
}

#[test]
fn the_load_resumes_only_for_open_obligations_and_not_for_long() {
    let resumed = |scenario: Scenario| {
        let run = simulation::run(&scenario);
        assert_eq!(run.judgement.verdict, Valid, "{}", run.judgement.reason);
        let began: Option<Time> = Timeline::new(&run.history).phase(Phase::Recovery);
        began.map(|began| run.history.end() - began)
    };
    let killed = |at| Scenario { kills: vec![Kill::at(ms(at))], ..Scenario::plain() };
    assert_eq!(resumed(Scenario::plain()), None);
    assert_eq!(resumed(killed(2_000)), None);
    let elections = Some(Quirk::Elections([ms(2_000), ms(9_000)]));
    assert_eq!(resumed(Scenario { quirk: elections, ..Scenario::plain() }), None);
    assert!(resumed(killed(11_700)).is_some_and(|time| time < ms(500)));
}
