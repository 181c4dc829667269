//! Explanations of checked histories agree with them, and name the faults between two observations.

use danso_record::Record;
use danso_record::explanation::{Explanation, StepKind};
use danso_record::notes::{Healed, RunNote};
use danso_vocab::{
    Call, Event, FaultId, History, Limits, NodeId, Note, OpId, Outcome, Process, Time, Value,
};
use proptest::prelude::*;

/// The events of a history, by their milliseconds.
#[derive(Default)]
struct Script {
    events: Vec<(u64, Event)>,
    faults: u32,
}

impl Script {
    fn op(
        &mut self,
        (from, to): (u64, u64),
        node: u16,
        call: Call,
        outcome: Outcome,
    ) -> &mut Script {
        let process = Process(self.events.len() as u32);
        self.events.push((from, Event::Invoke { process, node: Some(NodeId(node)), call }));
        self.events.push((to, Event::Complete { process, outcome }));
        self
    }

    fn update(&mut self, at: u64, f: &'static str, arg: i64) -> &mut Script {
        self.op((at, at + 1), 1, Call::new(f, arg), Outcome::Ok(Value::Nil))
    }

    fn read(&mut self, at: u64, result: impl Into<Value>) -> &mut Script {
        self.op((at, at + 1), 1, Call::new("read", ()), Outcome::Ok(result.into()))
    }

    fn fault(
        &mut self,
        (from, to): (u64, u64),
        kind: &'static str,
        took_effect: bool,
    ) -> &mut Script {
        self.noted_fault((from, to), Note::new(kind, ()), took_effect)
    }

    fn noted_fault(
        &mut self,
        (from, to): (u64, u64),
        note: Note,
        took_effect: bool,
    ) -> &mut Script {
        let healed = Healed { took_effect, is_checked: true, effect: "", took: Default::default() };
        for (time, note) in [(from, note), (to, RunNote::Healed(healed).note())] {
            self.events
                .push((time, Event::Note(note.fault(FaultId(self.faults)).nodes([NodeId(1)]))));
        }
        self.faults += 1;
        self
    }

    fn explained(&mut self, model: &str) -> (History, Vec<Explanation>) {
        self.events.sort_by_key(|(time, _)| *time);
        let history = History::from_events(
            self.events.iter().map(|(ms, event)| (Time(ms * 1_000_000), event.clone())),
        )
        .unwrap();
        let checker = danso_checkers::find(model)
            .unwrap()
            .checker(&Default::default())
            .unwrap()
            .into_checker();
        let findings = vec![checker.check(&history, &Limits::default())];
        let judgement = crate::judge(&history, None, &[], findings, None);
        let explanations = super::explain(&Record::new("", None, &history, &judgement));
        (history, explanations)
    }

    /// The timing, and the millisecond and the label of the first wrong observation.
    fn summary(&mut self, model: &str) -> String {
        let explanation = self.explained(model).1.remove(0);
        let wrong = explanation.steps.iter().find(|step| step.wrong).unwrap();
        format!("{}; {}: {}", explanation.timing, wrong.time_ns.unwrap() / 1_000_000, wrong.label)
    }
}

fn list(elements: &[i64]) -> Value {
    Value::List(elements.iter().map(|it| (*it).into()).collect())
}

#[test]
fn a_fault_after_the_first_wrong_read_is_not_named() {
    let mut set = Script::default();
    set.update(10, "add", 1)
        .read(20, list(&[1]))
        .read(30, list(&[]))
        .fault((40, 50), "kill", true)
        .read(60, list(&[]));
    for model in ["set", "set-full", "g-set"] {
        assert_eq!(set.summary(model), "before any fault; 30: lacks 1", "{model}");
    }
    let mut register = Script::default();
    register.update(10, "write", 1).update(20, "write", 2).read(30, 1).read(35, 2);
    register.fault((40, 70), "partition", true).read(60, 1).read(80, 2);
    assert_eq!(register.summary("register"), "before any fault; 30: 2 had replaced 1");
    let explanation = register.explained("register").1.remove(0);
    let last = explanation.steps.iter().rfind(|step| step.wrong).unwrap();
    assert_eq!((last.op, &*last.label), (Some(9), "again: 2 had replaced 1"));
    assert!(explanation.because.contains("(#9)"), "{}", explanation.because);
}

#[test]
fn a_long_result_shows_the_element_that_its_label_names() {
    let mut set = Script::default();
    for element in 1..=9 {
        set.update(element as u64 * 10, "add", element);
    }
    set.read(100, list(&[1, 2, 2, 3, 4, 5, 6, 7, 8, 9]));
    let explanation = set.explained("set-full").1.remove(0);
    let wrong = explanation.steps.iter().find(|step| step.wrong).unwrap();
    assert_eq!((&*wrong.text, &*wrong.label), ("read → [… 2 2 … 9]", "2 occurs 2 times"));
}

#[test]
fn a_lost_append_in_a_cycle_is_wrong_at_its_read() {
    let step = |f: &str, key: i64, value: Value| Value::List(vec![f.into(), key.into(), value]);
    let mut script = Script::default();
    let mut transact = |at: u64, steps: Vec<Value>| {
        let steps = Value::List(steps);
        script.op((at, at + 1), 1, Call::new("txn", steps.clone()), Outcome::Ok(steps));
    };
    transact(10, vec![step("r", 1, list(&[])), step("append", 2, 6.into())]);
    transact(60, vec![step("append", 1, 7.into())]);
    transact(70, vec![step("r", 1, list(&[7])), step("r", 2, list(&[]))]);
    transact(80, vec![step("r", 2, list(&[]))]);
    script.fault((30, 50), "kill", true);

    let explanation = script.explained("list-append").1.remove(0);
    assert_eq!(explanation.timing, "after a kill of n1");
    let wrong = explanation.steps.iter().filter(|step| step.wrong);
    assert_eq!(Vec::from_iter(wrong.map(|step| &*step.label)), ["lacks 6"]);
    assert!(explanation.because.contains("read key 2 without 6"), "{}", explanation.because);
}

#[test]
fn the_reason_is_about_the_case_of_the_rows() {
    let mut register = Script::default();
    register.update(10, "write", 1).update(20, "write", 2).read(30, 1).read(35, 2);
    register.fault((50, 950), "partition", true);
    register.update(60, "write", 3).read(900, 2).read(910, 3);
    let explanation = register.explained("register").1.remove(0);
    assert_eq!((&*explanation.timing, explanation.count), ("before any fault", 2));
    let wrong = explanation.steps.iter().filter(|step| step.wrong);
    assert_eq!(Vec::from_iter(wrong.map(|step| step.op)), [Some(4)]);
    assert!(explanation.because.contains("(#4) returned 1"), "{}", explanation.because);
}

#[test]
fn faults_before_the_last_right_read_or_without_an_effect_are_not_named() {
    let mut bank = Script::default();
    bank.read(1, list(&[5, 5]))
        .read(5, list(&[5, 5]))
        .fault((10, 20), "partition", true)
        .read(30, list(&[4, 6]));
    bank.fault((40, 45), "pause", false).fault((50, 55), "kill", true).fault(
        (56, 58),
        "delay",
        true,
    );
    bank.read(60, list(&[4, 7])).fault((70, 75), "stop", true).read(80, list(&[4, 7]));
    assert_eq!(
        bank.summary("bank"),
        "after a kill of n1 (and 1 more fault); 60: sum 11, expected 10"
    );
}

#[test]
fn the_instance_with_the_fewest_candidates_is_explained() {
    let mut script = Script::default();
    for (key, written, read) in [(0, 10, 50), (1, 2060, 2090)] {
        script.op(
            (written, written + 1),
            1,
            Call::new("write", 7).on(key),
            Outcome::Ok(Value::Nil),
        );
        script.op((read, read + 1), 1, Call::new("read", ()).on(key), Outcome::Ok(Value::Nil));
    }
    script.fault((20, 25), "pause", true).fault((30, 35), "kill", true).fault(
        (2070, 2075),
        "kill",
        true,
    );
    assert_eq!(script.explained("register").1[0].candidates, [2]);
    // The partition may be the cause, but could not be named.
    script.fault((1900, 2050), "partition", true);
    assert_eq!(script.explained("register").1[0].candidates, [1, 0]);
}

#[test]
fn a_mild_fault_is_named_only_if_no_case_showed_without_its_kind() {
    let candidates = |second_fault| {
        let mut script = Script::default();
        for (key, written, read) in [(0, 10, 50), (1, 2060, 2090)] {
            let (write, done) = (Call::new("write", 7).on(key), Outcome::Ok(Value::Nil));
            script.op((written, written + 1), 1, write, done.clone());
            script.op((read, read + 1), 1, Call::new("read", ()).on(key), done);
        }
        script.fault((20, 25), "kill", true).fault((30, 35), second_fault, true);
        script.fault((2070, 2075), "reset", true);
        script.explained("register").1.remove(0).candidates
    };
    assert_eq!(candidates("pause"), [0, 1]);
    assert_eq!(candidates("reset"), [2]);
}

#[test]
fn a_kind_of_anomaly_that_names_a_fault_comes_first() {
    let names = |faults| {
        let mut script = Script::default();
        // The first key shows a wrong value long after its write, and the second at once.
        let mut op = |at, f, key, arg: Value, result: Value| {
            script.op((at, at + 1), 1, Call::new(f, arg).on(key), Outcome::Ok(result));
        };
        op(10, "write", 0, 1.into(), Value::Nil);
        op(20, "read", 0, Value::Nil, 1.into());
        op(1000, "read", 0, Value::Nil, 9.into());
        op(3000, "write", 1, 1.into(), Value::Nil);
        op(3100, "read", 1, Value::Nil, Value::Nil);
        for at in (100..).step_by(10).take(faults).chain([3050]) {
            script.fault((at, at + 5), "kill", true);
        }
        Vec::from_iter(script.explained("register").1.into_iter().map(|it| it.name))
    };
    assert_eq!(names(1), ["thin-air", "stale-read"]);
    assert_eq!(names(10), ["stale-read", "thin-air"]);
}

#[test]
fn a_row_says_what_its_fault_did() {
    let link = |from: &str, to: &str| Value::List(vec![from.into(), to.into()]);
    let cut = Value::List(vec![link("n2", "n3"), link("n3", "n2")]);
    let bridge = Value::from_entries([("shape", "bridge".into()), ("cut", cut)]);
    let slew = Value::from_entries([
        ("mode", "slew".into()),
        ("by", "287626ms".into()),
        ("over", "575252ms".into()),
    ]);
    for (kind, args, row) in [
        ("partition", bridge, "partition into n2 | n3 that spares n1, until 0.030 s"),
        ("clock", slew, "drifting clock at n1, by 288 s, spread over 575 s, until 0.030 s"),
    ] {
        let mut script = Script::default();
        script
            .update(10, "write", 1)
            .noted_fault((20, 30), Note::new(kind, args), true)
            .read(40, ());
        let steps = script.explained("register").1.remove(0).steps;
        assert_eq!(steps.iter().find(|it| it.kind == StepKind::Fault).unwrap().text, row);
    }
}

#[test]
fn among_many_candidates_none_is_named() {
    let mut script = Script::default();
    script.update(10, "write", 1).read(500, ());
    for at in 2..12 {
        script.fault((10 * at, 10 * at + 5), "kill", true);
    }
    let explanation = script.explained("register").1.remove(0);
    assert_eq!(explanation.timing, "noticed after 10 faults");
    assert_eq!(explanation.notes[0], "Any of these faults may be the cause, or none of them.");
}

#[test]
fn a_read_that_ends_after_the_first_wrong_one_is_not_the_last_right_one() {
    let mut script = Script::default();
    script
        .update(0, "add", 1)
        .op((93, 107), 3, Call::new("read", ()), Outcome::Ok(list(&[1])))
        .op((105, 106), 1, Call::new("read", ()), Outcome::Ok(list(&[1])))
        .op((108, 109), 3, Call::new("read", ()), Outcome::Ok(list(&[])));
    let explanations = script.explained("g-set").1;
    let divergence = explanations.iter().find(|it| it.name == "divergence").unwrap();
    let long_read = divergence.steps.iter().find(|step| step.label == "has 1").unwrap();
    assert!(!long_read.right);
}

proptest! {
    #[test]
    fn the_order_the_nodes_and_the_faults_of_the_steps_are_those_of_the_history(
        model in prop::sample::select(vec!["register", "set", "set-full", "g-set", "bank"]),
        ops in prop::collection::vec((0..300_u64, 1..40_u64, 1..4_u16, 0..8_u8, 0..4_i64), 2..14),
        faults in prop::collection::vec((0..300_u64, 1..60_u64, any::<bool>()), 0..6),
    ) {
        let mut script = Script::default();
        for (at, took, node, sort, value) in ops {
            let (f, result) = match model {
                "register" => ("write", value.into()),
                "bank" => ("read", list(&[5, value])),
                _ => ("add", list(&Vec::from_iter(0..value))),
            };
            let (call, outcome) = match sort {
                0 => (Call::new(f, value), Outcome::Fail("refused".into())),
                1 => (Call::new(f, value), Outcome::Info("timeout".into())),
                2 | 3 => (Call::new(f, value), Outcome::Ok(Value::Nil)),
                _ => (Call::new("read", ()), Outcome::Ok(result)),
            };
            script.op((at, at + took), node, call, outcome);
        }
        for &(at, took, took_effect) in &faults {
            script.fault((at, at + took), "pause", took_effect);
        }
        let period = |id: &u32| {
            let (at, took, _) = faults[*id as usize];
            (at * 1_000_000, (at + took) * 1_000_000)
        };
        let (history, explanations) = script.explained(model);
        for Explanation { steps, faults: named, candidates, .. } in &explanations {
            prop_assert!(steps.is_sorted_by_key(|step| step.time_ns));
            let wrong = steps.iter().filter(|step| step.wrong).filter_map(|step| step.period_ns).min_by_key(|it| it.1).unwrap();
            for (at, step) in steps.iter().enumerate().filter(|(_, step)| step.kind == StepKind::Operation) {
                let op = history.op(OpId(step.op.unwrap())).unwrap();
                let (from, to) = (op.inv_time().0, op.res_time().unwrap_or(op.inv_time()).0);
                prop_assert_eq!(&step.node, &op.node().map(|node| node.to_string()));
                prop_assert!([Some(from), Some(to)].contains(&step.time_ns) && step.period_ns == Some((from, to)));
                // No result stands above a fault that began before it.
                let mut later = steps[at..].iter().filter_map(|it| it.fault);
                prop_assert!(op.status() == danso_vocab::Status::Info || later.all(|id| period(&id).0 >= to));
                if let Some(element) = step.label.strip_prefix("lacks ").and_then(|it| it.parse::<i64>().ok()) {
                    prop_assert!(!op.ret().unwrap().list().unwrap().contains(&element.into()));
                }
                if step.right {
                    prop_assert!(to <= wrong.1);
                    let mut between = (0..script.faults).filter(|id| faults[*id as usize].2 && period(id).1 >= from && period(id).0 <= wrong.1);
                    prop_assert!(between.all(|id| candidates.contains(&id)));
                }
            }
            prop_assert!(candidates.iter().all(|id| faults[*id as usize].2 && period(id).0 <= wrong.1));
            let mut shown = steps.iter().filter_map(|step| step.fault).chain(named.iter().copied());
            prop_assert!(named.len() <= 2 && shown.all(|id| candidates.contains(&id)));
        }
    }
}
