//! What else a history must show: that each written key was read, and a cause for each failed assertion.

use danso_vocab::event::note;
use danso_vocab::{
    Call, Event, FaultId, NodeId, Note, Outcome, Process, Start, Time, Value, Verdict,
};

use crate::tests::{good, judged, plan};

fn op(call: Call, outcome: Outcome) -> [Event; 2] {
    let process = Process(0);
    [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
}

fn success(f: &'static str, key: &str) -> [Event; 2] {
    op(Call::new(f, ()).on(key), Outcome::Ok(Value::Nil))
}

#[test]
fn each_written_key_must_be_read_back() {
    let with_final_reads = |keys: &[&str]| {
        let mut events = good();
        events.splice(6..6, keys.iter().flat_map(|key| success("read", key)));
        events.splice(
            1..1,
            [success("write", "a"), success("write", "b"), success("read", "c")].concat(),
        );
        judged(events, &plan(Vec::new()))
    };
    assert_eq!(with_final_reads(&["a", "b"]).verdict, Verdict::Valid);
    let unread = with_final_reads(&["a", "c"]);
    assert_eq!(unread.verdict, Verdict::Unknown);
    assert!(unread.reason.contains("1 of 2 keys were not read back"), "{}", unread.reason);
}

#[test]
fn a_fault_explains_a_failed_assertion_only_until_the_operation_works_again() {
    let failed =
        || op(Call::new("read", ()), Outcome::Fail("assertion-failed: a.py:1: assert".into()));
    let worked = || op(Call::new("read", ()), Outcome::Ok(Value::Nil));
    let verdict = |after_fault: [[Event; 2]; 2]| {
        let heal = Note::new(note::HEAL, Value::from_entries([("bit", true.into())]));
        let fault = [Note::new("kill", ()), heal]
            .map(|it| Event::Note(it.nodes([NodeId(1)]).fault(FaultId(0))));
        let mut events = good();
        events.splice(5..5, [fault.as_slice(), &after_fault.concat()].concat());
        judged(events, &plan(vec![Start::At(Time::ZERO)])).verdict
    };
    assert_eq!(verdict([failed(), worked()]), Verdict::Valid);
    assert_eq!(verdict([worked(), failed()]), Verdict::Unknown);
}
