use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::Anomaly;
use danso_record::fault::RequiredEffect;
use danso_record::notes::RunNote;
use danso_vocab::error_code::ErrorClass;
use danso_vocab::event::note;
use danso_vocab::plan::{LoadPlan, TargetPlan, WorkloadPlan};
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{
    Call, Event, Fault, FaultId, Injection, Marks, NodeId, Nodes, Note, Op, Outcome, Process,
    Schedule, Start, Time, Value,
};

use super::effects::masked;
use super::status::JudgedFault;
use super::*;

const OPS: &[Operation] = &[Operation::new("read", true), Operation::new("write", false)];

pub(crate) fn plan(starts: Vec<Start>) -> Plan {
    let fault = Fault::new("kill", Nodes::These(vec![NodeId(1)]), Value::from_entries([]));
    let injection = |start| Injection {
        id: FaultId(0),
        fault: fault.clone(),
        start,
        lasts: Duration::from_secs(1),
    };
    let target =
        TargetPlan { name: "raft-kv".to_owned(), options: BTreeMap::new(), seeds: vec![1; 3] };
    let workload = WorkloadPlan { name: "register".to_owned(), params: BTreeMap::new() };
    let load = LoadPlan {
        rate: None,
        time: Duration::from_secs(5),
        timeout: Duration::from_secs(1),
        streams: vec![1],
        resilience: Default::default(),
    };
    Plan {
        seed: 1,
        schedule: Schedule::new(starts.into_iter().map(injection).collect()),
        ..Plan::new("x", target, workload, load)
    }
}

/// A run without problems: one write, one read, closing reads.
pub(crate) fn good() -> Vec<Event> {
    let op = |f: &'static str| {
        let process = Process(0);
        [
            Event::Invoke { process, node: None, call: Call::new(f, ()) },
            Event::Complete { process, outcome: Outcome::Ok(Value::Nil) },
        ]
    };
    let phase = |name: &str| [Event::Note(Note::new(note::PHASE, name))];
    let mut events = Vec::new();
    events.extend(phase("load"));
    events.extend(op("write"));
    events.extend(op("read"));
    events.extend(phase("closing"));
    events.extend(op("read"));
    events.extend(phase("end"));
    events
}

/// The judgement of a run whose load has no further calls, so that it need not resume. Its errors are outages.
pub(crate) fn judged(events: Vec<Event>, plan: &Plan) -> Judgement {
    checked_as(events, plan, Finding::valid("linearizable", "fine"))
}

pub(crate) fn checked_as(mut events: Vec<Event>, plan: &Plan, finding: Finding) -> Judgement {
    events.push(Event::Note(RunNote::LoadExhausted.note()));
    let timed = events.into_iter().enumerate().map(|(i, e)| (Time(i as u64 + 1), e));
    let outage = |op: Op<'_>| Marks::of_error(ErrorClass::Outage).when(!op.is_ok());
    let history = History::from_events(timed).unwrap().with_marks(outage);
    judge(&history, Some(plan), OPS, vec![finding], None)
}

/// A finding of each of these anomalies.
pub(crate) fn found(names: &[&'static str]) -> Judgement {
    let anomaly = |name: &&'static str| Anomaly { name: (*name).into(), ..Anomaly::default() };
    let finding = match names {
        [] => Finding::valid("x", ""),
        _ => Finding::invalid("x", names.iter().map(anomaly).collect()),
    };
    Judgement { verdict: finding.verdict, findings: vec![finding], ..Judgement::default() }
}

#[track_caller]
fn unknown(events: Vec<Event>, plan: &Plan, say: &str) {
    let judgement = judged(events, plan);
    assert_eq!(judgement.verdict, Verdict::Unknown, "{}", judgement.reason);
    assert!(judgement.reason.contains(say), "{}", judgement.reason);
}

fn without(events: Vec<Event>, drop: impl Fn(&Event) -> bool) -> Vec<Event> {
    events.into_iter().filter(|e| !drop(e)).collect()
}

#[test]
fn a_good_run_is_valid() {
    let judgement = judged(good(), &plan(vec![]));
    assert_eq!(judgement.verdict, Verdict::Valid, "{}", judgement.reason);
    assert_eq!(judgement.interrupted, None);
}

/// The note that the time limit has stopped the closing operations, at this second.
fn stopped_closing(second: u64) -> (Time, Event) {
    let note = RunNote::ClosingStopped(Duration::from_secs(20)).note();
    (Time::from(Duration::from_secs(second)), Event::Note(note))
}

#[test]
fn closing_operations_that_run_out_of_time_are_reported() {
    let mut plan = plan(vec![]);
    plan.workload.name = danso_workloads::custom::NAME.to_owned();
    let judged = |last_key: &str| {
        let timed = good().into_iter().zip([0, 1, 1, 2, 2, 5, 5, 25, 25]).map(|(mut event, at)| {
            if let Event::Invoke { call, .. } = &mut event {
                call.key = Some(if at < 5 { "a" } else { last_key }.into());
            }
            (Time::from(Duration::from_secs(at)), event)
        });
        let history = History::from_events(timed.chain([stopped_closing(25)])).unwrap();
        judge(&history, Some(&plan), OPS, vec![Finding::valid("linearizable", "fine")], None)
    };
    let (read, unread) = (judged("a"), judged("b"));
    assert_eq!((read.verdict, unread.verdict), (Verdict::Valid, Verdict::Unknown));
    assert!(read.reason.contains("some were not made"), "{}", read.reason);
    assert!(unread.reason.contains("1 of 1 keys were not read back"), "{}", unread.reason);
}

#[test]
fn nodes_without_clients_are_named() {
    let mut events = good();
    for event in &mut events {
        if let Event::Invoke { node, .. } = event {
            *node = Some(NodeId(1));
        }
    }
    let reason = judged(events, &plan(vec![])).reason;
    assert!(reason.contains("no client used n2, n3: that needs load.processes = 3"), "{reason}");
}

#[test]
fn vacuous_runs_are_unknown() {
    unknown(vec![], &plan(vec![]), "no operation");
    unknown(good()[..3].to_vec(), &plan(vec![]), "the controller died");
    let no_write = |e: &Event| matches!(e, Event::Invoke { call, .. } if call.f == "write");
    let mut events = without(good(), no_write);
    events.remove(1);
    unknown(events, &plan(vec![]), "no write ever succeeded, of 0 tried");
    let closing = |e: &Event| matches!(e, Event::Note(n) if n.value.str() == Some("closing"));
    unknown(without(good(), closing), &plan(vec![]), "never reached its closing");
    let mut many = plan(vec![]);
    many.expect.min_ops = 1000;
    unknown(good(), &many, "fewer than expect.min-ops = 1000");
}

#[test]
fn operations_that_fail_after_healing_make_it_unknown() {
    let mut events = good();
    for event in events.iter_mut().rev() {
        if let Event::Complete { outcome, .. } = event {
            *outcome = Outcome::Fail("no-leader".into());
            break;
        }
    }
    let why = "after the load only 0 of 1 operations succeeded, less than expect.ok-rate = 0.8 \
               (errors: 1 × no-leader)";
    unknown(events, &plan(vec![]), why);
}

#[test]
fn errors_are_quoted_with_their_counts_the_most_frequent_first() {
    let call = |reason: Option<&str>| {
        let process = Process(0);
        let outcome = match reason {
            Some(reason) => Outcome::Fail(reason.to_owned().into()),
            None => Outcome::Ok(Value::Nil),
        };
        let call = Call::new("write", ());
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    };
    let refused = "no pg_hba.conf entry\n  for host \"10.1.0.1\"";
    let calls = [Some(refused), Some("timeout"), Some(refused)].into_iter().flat_map(call);
    let mut events = good();
    events.splice(1..3, calls);
    let errors = "(errors: 2 × no pg_hba.conf entry for host \"10.1.0.1\", 1 × timeout)";
    unknown(
        events.clone(),
        &plan(vec![]),
        &format!("no write ever succeeded, of 3 tried {errors}"),
    );
    let mut many = plan(vec![]);
    many.expect.min_ops = 9;
    unknown(
        events,
        &many,
        &format!("2 operations succeeded, fewer than expect.min-ops = 9 {errors}"),
    );
}

#[test]
fn closing_operations_may_take_several_tries() {
    let tries = |outcomes: &[bool]| {
        let mut events = good();
        let at = events.len() - 1;
        let closing = outcomes.iter().flat_map(|ok| {
            let process = Process(0);
            let call = Call::new("write", 7);
            let outcome = if *ok { Outcome::Ok(Value::Nil) } else { Outcome::Fail("busy".into()) };
            [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
        });
        events.splice(at..at, closing);
        events
    };
    let answered = judged(tries(&[false, false, false, true]), &plan(vec![]));
    assert_eq!(answered.verdict, Verdict::Valid, "{}", answered.reason);
    unknown(tries(&[true, false, false, false]), &plan(vec![]), "after the load only 2 of 5");
    // Stopped by the time limit, so that others may never have been tried.
    let slow = tries(&[false, false, false, true]).into_iter().enumerate().map(|(i, event)| {
        let end = matches!(&event, Event::Note(n) if n.value.str() == Some("end"));
        (Time(if end { 30_000_000_000 } else { i as u64 }), event)
    });
    let history = History::from_events(slow.chain([stopped_closing(30)])).unwrap();
    let judgement = judge(&history, Some(&plan(vec![])), OPS, Vec::new(), None);
    assert!(judgement.reason.contains("after the load only 2 of 5"), "{}", judgement.reason);
}

#[test]
fn a_share_of_operations_can_be_required_during_faults() {
    let run = |during: &[Outcome], rate: f64| {
        let mut plan = plan(vec![Start::At(Time(1))]);
        danso_record::fault::require(&mut plan.schedule.injections[0].fault, rate);
        let mut events = with_fault(0, true);
        let process = Process(0);
        let calls = during.iter().flat_map(|outcome| {
            let invoke = Event::Invoke { process, node: None, call: Call::new("read", ()) };
            [invoke, Event::Complete { process, outcome: outcome.clone() }]
        });
        events.splice(2..2, calls);
        judged(events, &plan)
    };
    let (ok, failed) = (Outcome::Ok(Value::Nil), Outcome::Fail("refused".into()));
    let half = [ok.clone(), failed.clone()];
    assert_eq!(run(&half, 0.5).verdict, Verdict::Valid);
    assert_eq!(run(&[], 0.0).verdict, Verdict::Valid);
    for (during, rate, say) in [
        (
            &half[..],
            0.6,
            "only 1 of 2 operations succeeded, less than the 60% that ok-rate requires (errors: 1 × refused)",
        ),
        (&half[1..], 0.01, "only 0 of 1"),
        (&[], 0.01, "during fault F0 (kill) only 0 of 0"),
    ] {
        let judgement = run(during, rate);
        assert_eq!(judgement.verdict, Verdict::Unknown, "{}", judgement.reason);
        assert!(judgement.reason.contains(say), "{}", judgement.reason);
    }
}

#[test]
fn what_to_do_depends_on_the_cause_of_an_unknown_verdict() {
    let run = judged(good()[..3].to_vec(), &plan(vec![]));
    assert!(advice(&run).unwrap().contains("fix the causes"));
    let timed = good().into_iter().enumerate().map(|(i, e)| (Time(i as u64), e));
    let history = History::from_events(timed).unwrap();
    let findings = vec![Finding::unknown("x", "gave up"), Finding::unknown("y", "too large")];
    let judgement = judge(&history, Some(&plan(vec![])), OPS, findings, None);
    assert_eq!(judgement.reason, "gave up; too large");
    assert!(advice(&judgement).unwrap().contains("could not be decided"));
    assert_eq!(advice(&judged(good(), &plan(vec![]))), None);
}

fn with_fault(id: u32, bit: bool) -> Vec<Event> {
    let heal = Value::from_entries([("bit", bit.into()), ("effect", "seen".into())]);
    let mut events = good();
    let inject = Note::new("kill", ()).fault(FaultId(id)).nodes([NodeId(1)]);
    events.insert(1, Event::Note(inject));
    events.insert(2, Event::Note(Note::new(note::HEAL, heal).fault(FaultId(id))));
    events
}

#[test]
fn every_fault_must_have_bitten() {
    let one = plan(vec![Start::At(Time(1))]);
    unknown(good(), &one, "F0 (kill) had no observed effect: never began");
    let many = plan(vec![Start::At(Time(1)); 3]);
    unknown(good(), &many, "fault F0 (kill) and 2 more had no observed effect: never began");
    unknown(with_fault(0, false), &one, "had no observed effect");
    let judgement = judged(with_fault(0, true), &one);
    assert_eq!(judgement.verdict, Verdict::Valid, "{}", judgement.reason);
    assert_eq!(judgement.faults[0].nodes, [NodeId(1)]);
    assert_eq!(judgement.faults[0].effect, "seen");
}

/// Judges a run with drawn faults: the kind of each, whether the user named it, and whether it took
/// effect.
fn with_drawn(faults: &[(&'static str, bool, bool)]) -> Judgement {
    let mut plan = plan(vec![Start::At(Time(1)); faults.len()]);
    let mut events = good();
    for (injection, (kind, named, effective)) in plan.schedule.injections.iter_mut().zip(faults) {
        injection.fault.kind = (*kind).into();
        let required = if *named { RequiredEffect::Some } else { RequiredEffect::Optional };
        required.store(&mut injection.fault);
        let node = NodeId(injection.id.0 as u16 + 1);
        let heal = Value::from_entries([("bit", (*effective).into()), ("effect", "none".into())]);
        let notes = [Note::new(*kind, ()).nodes([node]), Note::new(note::HEAL, heal)];
        events.splice(1..1, notes.map(|note| Event::Note(note.fault(injection.id))));
    }
    judged(events, &plan)
}

#[test]
fn half_of_the_drawn_faults_and_one_of_each_named_kind_must_take_effect() {
    let (kill, idle) = (("kill", false, true), ("partition", false, false));
    let (named, named_idle) = (("partition", true, true), ("partition", true, false));
    for (faults, verdict, reason) in [
        (
            &[kill, idle][..],
            Verdict::Valid,
            "1 of 2 faults took effect (no observed effect: F1 partition)",
        ),
        (&[kill, idle, idle], Verdict::Unknown, "only 1 of 3 drawn faults took effect; fault F1"),
        (&[kill, named, named_idle], Verdict::Valid, "2 of 3 faults took effect"),
        (&[kill, kill, named_idle], Verdict::Unknown, "no partition took effect; fault F2"),
    ] {
        let judgement = with_drawn(faults);
        assert_eq!(judgement.verdict, verdict, "{}", judgement.reason);
        assert!(judgement.reason.contains(reason), "{}", judgement.reason);
    }
}

#[test]
fn the_note_of_a_healing_says_whether_its_fault_was_only_applied() {
    let mut events = with_fault(0, true);
    let effect = FaultStatus::Applied.effect("reported");
    let heal = Value::from_entries([("bit", true.into()), ("effect", effect.into())]);
    events[2] = Event::Note(Note::new(note::HEAL, heal).fault(FaultId(0)));
    let judgement = judged(events, &plan(vec![Start::At(Time(1))]));
    assert_eq!(judgement.faults[0].status, FaultStatus::Applied);
}

#[test]
fn a_fault_that_was_only_applied_is_counted_separately() {
    let faults = with_drawn(&[("kill", false, true), ("partition", false, true)]).faults;
    let mut faults: Vec<_> = faults.into_iter().map(|it| JudgedFault::new(it, false)).collect();
    let plan = plan(vec![Start::At(Time(1)); 2]);
    for (i, summary) in [
        (1, "1 of 2 faults took effect, 1 more applied, not observed"),
        (0, "all faults were applied, not observed"),
    ] {
        faults[i].report.status = FaultStatus::Applied;
        assert_eq!(super::effects::summary(&plan, &faults), summary);
    }
}

/// One operation for each outcome.
fn operations(f: &'static str, outcomes: impl IntoIterator<Item = Outcome>) -> Vec<Event> {
    let events = outcomes.into_iter().zip(100..).flat_map(|(outcome, process)| {
        let (process, call) = (Process(process), Call::new(f, ()));
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    });
    events.collect()
}

fn history(events: Vec<Event>) -> History {
    History::from_events((1..).map(Time).zip(events)).unwrap()
}

#[test]
fn a_history_in_which_nothing_succeeded_is_unknown() {
    let outcomes = [Outcome::Fail("refused".into()), Outcome::Info("timeout".into())];
    let history = history(operations("write", outcomes));
    let judgement = judge(&history, None, &[], vec![Finding::valid("x", "fine")], None);
    assert_eq!(judgement.verdict, Verdict::Unknown);
    assert!(judgement.reason.starts_with("none of 2 operations succeeded (errors: 1 × refused"));
    assert!(!advice(&judgement).unwrap().contains("run"));
}

#[test]
fn a_valid_run_mentions_operations_that_rarely_succeeded() {
    let mut events = good();
    let mismatch = |got: i32| Outcome::Fail(format!("mismatch: expected 0, got {got}").into());
    events.splice(1..1, operations("write", (1..=20).map(mismatch)));
    let judgement = judged(events, &plan(vec![]));
    assert_eq!(judgement.verdict, Verdict::Valid);
    let said = "only 1 of 21 write operations succeeded (errors: 20 × mismatch: expected 0, got 1); \
                races were hardly tested: 0 of 3 operations overlapped a write of their key (raise \
                load.processes)";
    assert!(judgement.reason.ends_with(said), "{}", judgement.reason);
}

#[test]
fn an_aborted_read_of_an_operation_that_never_succeeded_suspects_the_client() {
    let reason = |outcomes: &[Outcome]| {
        let history = history(operations("write", outcomes.to_vec()));
        let mut findings = found(&["aborted-read"]).findings;
        findings[0].anomalies[0].ops = vec![history.row(0).id()];
        judge(&history, None, &[], findings, None).reason
    };
    let outcomes = [Outcome::Fail("http-200".into()), Outcome::Ok(Value::Nil)];
    assert!(
        reason(&outcomes[..1]).contains("the rule that records it as `fail` is probably wrong")
    );
    assert!(!reason(&outcomes).contains("probably wrong"));
}

#[test]
fn a_fault_that_another_one_masks_needs_no_effect_of_its_own() {
    let fault =
        |id: u32, node: u16, bit: bool, window: std::ops::Range<usize>| (id, node, bit, window);
    let verdict = |faults: &[(u32, u16, bool, std::ops::Range<usize>)]| {
        let mut events = good();
        for (id, node, bit, window) in faults {
            let heal = Value::from_entries([("bit", (*bit).into()), ("effect", "seen".into())]);
            let inject = Note::new("kill", ()).fault(FaultId(*id)).nodes([NodeId(*node)]);
            events.insert(window.start, Event::Note(inject));
            let heal = Note::new(note::HEAL, heal).fault(FaultId(*id));
            events.insert(window.end, Event::Note(heal));
        }
        judged(events, &plan(vec![Start::At(Time(1)); faults.len()])).verdict
    };
    // The second fault is inserted into the window of the first.
    assert_eq!(verdict(&[fault(0, 1, true, 1..2), fault(1, 1, false, 2..3)]), Verdict::Valid);
    assert_eq!(verdict(&[fault(0, 2, true, 1..2), fault(1, 1, false, 2..3)]), Verdict::Unknown);
    assert_eq!(verdict(&[fault(0, 1, false, 1..2), fault(1, 1, false, 2..3)]), Verdict::Unknown);
}

#[test]
fn a_run_with_many_kinds_of_faults_may_miss_one() {
    let fault = |id: u32, kind: &'static str, took_effect: bool| FaultReport {
        id: FaultId(id),
        kind: kind.into(),
        nodes: vec![NodeId(1)],
        start: Some(Time(1)),
        stop: Some(Time(2)),
        status: if took_effect { FaultStatus::TookEffect } else { FaultStatus::NoEffect },
        effect: String::new(),
    };
    let mut faults = vec![JudgedFault::new(fault(0, "loss", false), false)];
    for (id, kind) in [(1, "pause"), (2, "kill"), (3, "delay")] {
        faults.push(JudgedFault::new(fault(id, kind, true), false));
    }
    assert!(!masked(&faults[0], &faults));
    faults.push(JudgedFault::new(fault(4, "action compact", true), true));
    assert!(!masked(&faults[0], &faults));
    // A custom fault may have any name.
    faults.push(JudgedFault::new(fault(5, "action replay", true), false));
    assert!(masked(&faults[0], &faults));
    // Its node may still be recovering from another fault, but not for long.
    let later = |ms: u64| {
        let start = Time(2 + ms * 1_000_000);
        FaultReport { start: Some(start), stop: Some(start), ..fault(0, "loss", false) }
    };
    assert!(masked(&later(400), &faults));
    assert!(!masked(&later(600), &faults));
}

#[test]
fn of_faults_awaiting_the_same_line_one_is_enough() {
    let on =
        |from| Start::OnLog { from: Time(from), text: "leader".to_owned(), delay: Duration::ZERO };
    let two = plan(vec![on(1), on(2)]);
    assert_eq!(judged(with_fault(0, true), &two).verdict, Verdict::Valid);
    unknown(good(), &two, "no node printed `leader`");
}

#[test]
fn a_node_that_crashes_is_an_anomaly() {
    let mut events = good();
    let value =
        Value::from_entries([("status", "exit status 3".into()), ("stderr", "boom\nbang".into())]);
    events.insert(1, Event::Note(Note::new(note::NODE_CRASHED, value).nodes([NodeId(2)])));
    let judgement = judged(events, &plan(vec![]));
    assert_eq!(judgement.verdict, Verdict::Invalid);
    let said = "node n2 terminated unexpectedly at 0.000 s with exit status 3: a correct node";
    assert!(judgement.reason.contains(said), "{}", judgement.reason);
    let anomaly = &judgement.findings.iter().find(|f| f.checker == "nodes").unwrap().anomalies[0];
    assert_eq!((anomaly.name.as_ref(), anomaly.output().len()), ("node-crashed", 2));
}

#[test]
fn faults_of_a_node_that_is_gone_say_so() {
    let value = Value::from_entries([("status", "exit status 3".into())]);
    let died = Event::Note(Note::new(note::NODE_CRASHED, value).nodes([NodeId(1)]));
    let mut events = with_fault(0, false);
    events.insert(1, died.clone());
    let judgement = judged(events, &plan(vec![Start::At(Time(1))]));
    assert!(judgement.faults[0].effect.contains("n1 was down since it terminated at"));
    let mut events = with_fault(0, true);
    events.insert(3, died);
    let judgement = judged(events, &plan(vec![Start::At(Time(1))]));
    assert!(
        judgement.reason.contains(", after fault F0 (kill), which ended at"),
        "{}",
        judgement.reason
    );
}

#[test]
fn an_interruption_is_reported_and_never_valid() {
    let mut events = good();
    events.insert(5, Event::Note(Note::new(note::INTERRUPTED, "SIGINT")));
    unknown(events, &plan(vec![]), "cut short: SIGINT");
}

#[test]
fn a_fault_that_was_never_healed_is_never_valid() {
    let on = || Start::OnLog { from: Time(1), text: "leader".to_owned(), delay: Duration::ZERO };
    let two = plan(vec![on(), on()]);
    let id = two.schedule.injections[1].id;
    let mut events = with_fault(0, true);
    let at = events.len() - 1;
    let inject = Note::new("kill", ()).fault(id).nodes([NodeId(1)]);
    events.insert(at, Event::Note(inject));
    let failed = Note::new(note::FAULT_FAILED, "healing failed: it runs on").fault(id);
    events.insert(at + 1, Event::Note(failed));
    unknown(events, &two, "healing failed: it runs on");
}

#[test]
fn a_node_may_end_of_a_fault_that_is_still_being_injected_but_not_before() {
    let mut two = plan(vec![Start::At(Time(1))]);
    two.schedule.injections[0].fault.kind = "bit-flip".into();
    let crash = |took: i64| {
        let mut events = with_fault(0, true);
        if let Event::Note(note) = &mut events[1] {
            note.value = Value::from_entries([(note::TOOK, took.into())]);
        }
        let value = Value::from_entries([("status", "exit status 3".into())]);
        let died = Note::new(note::NODE_CRASHED, value).nodes([NodeId(1)]);
        events.insert(1, Event::Note(died));
        judged(events, &two).verdict
    };
    assert_eq!(crash(1), Verdict::Valid);
    assert_eq!(crash(0), Verdict::Invalid, "it was dead when the fault began");
}

#[test]
fn sagas_that_ran_count_although_no_start_was_answered() {
    let ops = [Operation::new("start", false), Operation::new("effects", true)];
    let mut plan = plan(Vec::new());
    "saga".clone_into(&mut plan.workload.name);
    for (rows, verdict) in [(vec![1_i64], Verdict::Valid), (Vec::new(), Verdict::Unknown)] {
        let op = |process, f: &'static str, outcome| {
            let (process, call) = (Process(process), Call::new(f, ()));
            vec![Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
        };
        let phase = |name: &str| vec![Event::Note(Note::new(note::PHASE, name))];
        let start = op(0, "start", Outcome::Info("timeout".into()));
        let effects = op(1, "effects", Outcome::Ok(rows.into()));
        let events = [phase("load"), start, phase("closing"), effects, phase("end")];
        let timed = events.into_iter().flatten().zip(1..).map(|(event, at)| (Time(at), event));
        let history = History::from_events(timed).unwrap();
        assert_eq!(judge(&history, Some(&plan), &ops, Vec::new(), None).verdict, verdict);
    }
}
