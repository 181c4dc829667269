use std::time::Duration;

use danso_record::anomaly::is_final_outage;
use danso_record::notes::recovery::QuietPeriod;
use danso_record::{Judgement, stat};
use danso_vocab::event::note;
use danso_vocab::{Call, Event, FaultId, NodeId, Note, Outcome, Process, Start, Time, Value};

use super::*;
use crate::tests::{good, judged, plan};

/// Every combination of the conditions, against the sentence of the manual.
#[test]
fn only_all_conditions_together_make_it_an_anomaly() {
    for bits in 0..128 {
        let [fails, is_promised, is_plain, is_healed, is_clear, is_late, has_worked] =
            std::array::from_fn(|i| bits >> i & 1 == 1);
        let kind = if is_plain { "kill" } else { "disk-full" };
        let mut plan = plan(vec![Start::At(Time::ZERO)]);
        plan.schedule.injections[0].fault.kind = kind.into();
        plan.rules.promise = if is_promised { Promise::Test } else { Promise::None };

        let of_fault =
            |f, value| Event::Note(Note::new(f, value).nodes([NodeId(1)]).fault(FaultId(0)));
        let heal =
            is_healed.then(|| of_fault(note::HEAL, Value::from_entries([("bit", true.into())])));
        let (mut events, at) = (good(), if has_worked { 5 } else { 1 });
        events.splice(at..at, [of_fault(kind, Value::Nil)].into_iter().chain(heal));
        let attempts = Attempts {
            ok: u64::from(!fails),
            errors: [("http-500".to_owned(), 9)].into(),
            unclear: u64::from(!is_clear),
            late: if is_late { 3 } else { 2 },
            ..Attempts::default()
        };
        let kinds = [(("write".to_owned(), None), attempts)].into();
        events.push(Event::Note(
            Recovery { after: Some(FaultId(0)), kinds, ..Recovery::default() }.note(),
        ));

        let expected = match bits {
            127 => Verdict::Invalid,
            _ if fails || !is_healed => Verdict::Unknown,
            _ => Verdict::Valid,
        };
        let results = judged(events, &plan);
        assert_eq!(results.verdict, expected, "{bits:07b}: {}", results.reason);
    }
}

/// A write fails three times after the first of two faults, and works after the second.
fn with_quiet_period(kinds: [&'static str; 2], promise: Promise, damage: bool) -> Judgement {
    let mut plan = plan(vec![Start::At(Time::ZERO); 2]);
    for (injection, kind) in plan.schedule.injections.iter_mut().zip(kinds) {
        injection.fault.kind = kind.into();
    }
    let rules = Rules { promise, deadline: Duration::from_nanos(1), ..Rules::default() };
    plan.rules = rules;
    let fault = |id: u32| {
        let heal = Note::new(note::HEAL, Value::from_entries([("bit", true.into())]));
        let notes = [Note::new(kinds[id as usize], Value::Nil), heal];
        notes.map(|note| Event::Note(note.nodes([NodeId(1)]).fault(FaultId(id))))
    };
    let write = |outcome| {
        let process = Process(0);
        let invoke = Event::Invoke { process, node: None, call: Call::new("write", ()) };
        [invoke, Event::Complete { process, outcome }]
    };

    // Each event has its position as its time.
    let mut events = good();
    let ending = events.split_off(5);
    events.extend(fault(0));
    let ready = Time(events.len() as u64);
    events.extend((0..3).flat_map(|_| write(Outcome::Fail("http-500".into()))));
    let attempts = Attempts {
        errors: [("http-500".to_owned(), 3)].into(),
        late: 3,
        last_late: Some(Time(events.len() as u64)),
        ..Attempts::default()
    };
    let kinds = [(("write".to_owned(), None), attempts)].into();
    let recovery = Recovery { after: Some(FaultId(0)), kinds, ..Recovery::default() };
    let mut period = QuietPeriod { ready, recovery }.note();
    if damage {
        period.value = Value::Nil;
    }
    events.push(Event::Note(period));
    events.extend(fault(1));
    events.extend(write(Outcome::Ok(Value::Nil)));
    events.extend(ending);
    events.push(Event::Note(Recovery::default().note()));
    judged(events, &plan)
}

#[test]
fn a_missed_deadline_counts_although_a_later_fault_repairs_the_system() {
    let judgement = with_quiet_period(["kill", "kill"], Promise::Test, false);
    assert_eq!(judgement.verdict, Verdict::Invalid, "{}", judgement.reason);
    assert!(judgement.reason.contains("no write had succeeded since F0 (kill)"));
    assert!(judgement.findings.iter().all(|it| !it.stats.contains_key(stat::RECOVERY_MS)));
    let anomaly = judgement.anomalies().next().unwrap();
    assert_eq!((anomaly.marks().count(), is_final_outage(anomaly)), (3, false));
    assert!(anomaly.prose().any(|line| line.to_string().ends_with("only after F1 (kill).")));
}

#[test]
fn only_earlier_faults_excuse_a_quiet_period() {
    let verdict = |kinds| with_quiet_period(kinds, Promise::Test, false).verdict;
    assert_eq!(verdict(["disk-error", "kill"]), Verdict::Unknown);
    assert_eq!(verdict(["kill", "disk-error"]), Verdict::Invalid);
}

#[test]
fn a_quiet_period_without_a_promise_or_with_a_damaged_note_is_unknown() {
    for (promise, damage, reason) in
        [(Promise::None, false, "set expect.deadline"), (Promise::Test, true, "cannot be read")]
    {
        let judgement = with_quiet_period(["kill", "kill"], promise, damage);
        assert_eq!(judgement.verdict, Verdict::Unknown);
        assert!(judgement.reason.contains(reason), "{}", judgement.reason);
    }
}
