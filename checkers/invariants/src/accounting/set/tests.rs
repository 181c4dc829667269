//! Hand-written histories of sets, and a comparison with a literal implementation of the
//! definition.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::testing::{self, Script, Shape};
use danso_checkers_common::truth;
use danso_testing::assert_coverage;
use danso_testing::random::cases;
use danso_vocab::{
    Call, Checker, Finding, History, Limits, NodeId, Op, OpId, Rng, Status, Stop, Value, Verdict,
};

use super::Set;

fn check(history: &History) -> Finding {
    let finding = Set.check(history, &Limits::default());
    truth::hold(truth::SETS, history, &finding);
    finding
}

fn add(value: i64) -> Call {
    Call::new("add", value)
}

fn read() -> Call {
    Call::new("read", ())
}

fn list(values: &[i64]) -> Value {
    Value::List(values.iter().map(|v| Value::Int(*v)).collect())
}

/// The anomalies of a history: name, read and elements.
pub(in crate::accounting) type ExpectedAnomalies = BTreeSet<(&'static str, OpId, Vec<Value>)>;

/// The definition, implemented literally.
pub(in crate::accounting) fn oracle(history: &History) -> (Verdict, ExpectedAnomalies) {
    let ops: Vec<Op<'_>> = history.ops().collect();
    let adds: Vec<&Op<'_>> = ops.iter().filter(|op| op.f() == "add").collect();
    let reads: Vec<&Op<'_>> = ops.iter().filter(|op| op.f() == "read").collect();
    let acked: Vec<&&Op<'_>> = adds.iter().filter(|op| op.is_ok()).collect();
    let shows = |read: &Op<'_>, value: &Value| read.ret().unwrap().list().unwrap().contains(value);
    let mut wrong = ExpectedAnomalies::new();
    let mut reported = BTreeSet::new();
    for read in reads.iter().filter(|read| read.is_ok()) {
        for value in read.ret().unwrap().list().unwrap() {
            let of = || adds.iter().filter(|add| *add.arg() == *value);
            let possible =
                of().any(|add| add.status() != Status::Fail && add.inv_rank() < read.res_rank());
            if possible || !reported.insert(value.clone()) {
                continue;
            }
            let failed = of().count() > 0 && of().all(|add| add.status() == Status::Fail);
            let name = if failed { "aborted-read" } else { "unexpected-element" };
            wrong.insert((name, read.id(), vec![value.clone()]));
        }
    }
    // Final: begun when all acknowledged adds had ended, if any read did. Of each node, or of the
    // set as a whole, the reads after whose end no other read began.
    let answered: Vec<&Op<'_>> = reads.iter().copied().filter(|read| read.is_ok()).collect();
    let quiet = |read: &Op<'_>| acked.iter().all(|add| add.res_rank() < read.inv_rank());
    let late: Vec<&Op<'_>> = answered.iter().copied().filter(|read| quiet(read)).collect();
    let (pool, named) = if late.is_empty() { (&answered, false) } else { (&late, true) };
    let group = |read: &Op<'_>| read.node().filter(|_| named);
    let mut groups = BTreeMap::<Option<NodeId>, Vec<&Op<'_>>>::new();
    for read in pool {
        let later = |other: &&&Op<'_>| {
            other.inv_rank() > read.res_rank()
                && (group(read).is_none() || group(other) == group(read))
        };
        if pool.iter().find(later).is_none() {
            groups.entry(group(read)).or_default().push(read);
        }
    }
    let mut doubt = groups.is_empty() || acked.is_empty();
    let unanswered = |read: &&&Op<'_>| quiet(read) && !read.is_ok() && read.node().is_some();
    doubt |= reads.iter().filter(unanswered).any(|read| !groups.contains_key(&read.node()));
    let finals: Vec<&Op<'_>> = groups.values().flatten().copied().collect();
    // The final reads that lack each element, if no final read of the same node shows it.
    let mut missing = BTreeMap::<(&str, Vec<OpId>), Vec<Value>>::new();
    for value in adds.iter().map(|add| add.arg().into_owned()).collect::<BTreeSet<_>>() {
        let added = acked.iter().filter(|add| *add.arg() == value).map(|add| add.res_rank()).min();
        let seen = answered.iter().filter(|read| shows(read, &value)).map(|read| read.res_rank());
        let known = added.into_iter().chain(seen).min();
        let lack = |since: Option<u32>| -> Vec<OpId> {
            let due = |read: &&&Op<'_>| since.is_some_and(|since| since < read.inv_rank());
            let none = |all: &&Vec<&Op<'_>>| !all.iter().any(|read| shows(read, &value));
            groups.values().filter(none).flatten().filter(due).map(|read| read.id()).collect()
        };
        missing.entry(("lost-element", lack(added))).or_default().push(value.clone());
        if finals.iter().any(|read| shows(read, &value)) {
            missing.entry(("divergence", lack(known))).or_default().push(value.clone());
        }
        let differ = |all: &Vec<&Op<'_>>| {
            let due = |read: &&&Op<'_>| added.is_some_and(|added| added < read.inv_rank());
            all.iter().filter(due).any(|read| !shows(read, &value))
                && all.iter().any(|read| shows(read, &value))
        };
        doubt |= groups.values().any(differ);
        let last = finals.iter().map(|read| read.inv_rank()).max();
        doubt |= added > last && !finals.iter().any(|read| shows(read, &value));
    }
    for ((name, lacking), values) in missing {
        if let Some(read) = lacking.first() {
            wrong.insert((name, *read, values));
        }
    }
    let verdict = match (wrong.is_empty(), doubt) {
        (false, _) => Verdict::Invalid,
        (true, true) => Verdict::Unknown,
        (true, false) => Verdict::Valid,
    };
    (verdict, wrong)
}

pub(in crate::accounting) fn draw(rng: &mut Rng) -> History {
    let shape = Shape::small(rng);
    let elements = rng.between(1, 5);
    let (mut set, weight) = (BTreeSet::new(), rng.between(1, 3));
    let call = |rng: &mut Rng| match rng.chance(weight, 4) {
        true => read(),
        false => add(rng.below(elements) as i64),
    };
    let mut events = testing::events(rng, shape, call, |_, call, _| match call.arg.int() {
        Some(value) => {
            set.insert(value);
            Some(Value::Nil)
        }
        None => Some(Value::List(set.iter().map(|v| Value::Int(*v)).collect())),
    });
    for _ in 0..rng.below(3) {
        testing::mutate(rng, &mut events, |rng, value| {
            let Value::List(list) = value else { return false };
            match rng.below(3) {
                0 if !list.is_empty() => drop(list.remove(rng.below(list.len() as u64) as usize)),
                1 => list.push(Value::Int(rng.below(elements + 1) as i64)),
                _ => list.clear(),
            }
            true
        });
    }
    testing::history(events)
}

#[test]
fn verdicts_are_those_of_the_definition() {
    let mut rng = Rng::new(1).split("set");
    let mut tally = BTreeMap::<String, u32>::new();
    for case in 0..cases(20_000) {
        let history = draw(&mut rng);
        let reported = testing::show(&history);
        let (verdict, wrong) = oracle(&history);
        let finding = check(&history);
        assert_eq!(finding.verdict, verdict, "case {case}: {}\n{reported}", finding.reason);
        let found: BTreeSet<(&str, OpId)> =
            finding.anomalies.iter().map(|a| (&*a.name, a.ops[0])).collect();
        let wanted: BTreeSet<(&str, OpId)> = wrong.iter().map(|w| (w.0, w.1)).collect();
        assert_eq!(found, wanted, "case {case}: {reported}");
        let lost: usize = wrong.iter().filter(|w| w.0 == "lost-element").map(|w| w.2.len()).sum();
        assert_eq!(finding.stats.get("lost").copied().unwrap_or(0), lost as u64, "case {case}");
        *tally.entry(verdict.to_string()).or_default() += 1;
        for (name, _) in found {
            *tally.entry(name.to_owned()).or_default() += 1;
        }
    }
    println!("{tally:?}");
    let each =
        ["valid", "unknown", "lost-element", "divergence", "aborted-read", "unexpected-element"];
    assert_coverage!(each.iter().all(|what| tally.get(*what) > Some(&20)), "{tally:?}");
}

#[test]
fn what_was_acknowledged_is_there() {
    let mut script = Script::default();
    script.op(0, 1, add(1), Status::Ok, ()).op(1, 2, add(2), Status::Info, ());
    script.op(0, 1, read(), Status::Ok, list(&[1, 2])).op(2, 2, read(), Status::Ok, list(&[2, 1]));
    let finding = check(&script.history());
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
    assert_eq!(finding.reason, "each of 2 final reads has the only acknowledged element");
    assert_eq!((finding.stats["recovered"], finding.stats["attempted"]), (1, 2));
}

#[test]
fn one_replica_that_lacks_an_element_lost_it_and_diverges() {
    let mut script = Script::default();
    for value in 1..=4 {
        script.op(0, 1, add(value), Status::Ok, ());
    }
    script.op(0, 1, read(), Status::Ok, list(&[1, 2, 3, 4]));
    script.op(1, 2, read(), Status::Ok, list(&[1]));
    // Caught up late: only the last read of a node counts.
    script.op(2, 3, read(), Status::Ok, list(&[]));
    script.op(2, 3, read(), Status::Ok, list(&[4, 3, 2, 1]));
    let finding = check(&script.history());
    let names: Vec<&str> = finding.anomalies.iter().map(|a| &*a.name).collect();
    assert_eq!(names, ["lost-element", "divergence"]);
    assert_eq!(finding.anomalies[0].ops[..2], [OpId(10), OpId(2)]);
    assert!(
        finding.reason.contains("nor 2 more of the 4 acknowledged elements: 3 4"),
        "{}",
        finding.reason
    );
    assert_eq!(finding.stats["lost"], 3);
    println!("{:#?}", finding.anomalies);
}

#[test]
fn a_loss_is_reported_once_however_many_nodes_show_it() {
    let mut script = Script::default();
    script.op(0, 1, add(1), Status::Ok, ()).op(0, 1, add(2), Status::Ok, ());
    for node in 1..=3 {
        script.op(u32::from(node), node, read(), Status::Ok, list(&[1]));
    }
    let finding = check(&script.history());
    assert_eq!(finding.anomalies.len(), 1, "{finding:#?}");
    let says = "but none of the 3 final reads shows it (#4, #6, #8)";
    assert!(finding.reason.contains(says), "{}", finding.reason);
    assert_eq!(finding.stats["lost"], 1);
}

#[test]
fn without_nodes_only_the_last_read_is_final() {
    let early = |last: &[i64]| {
        let mut script = Script::default();
        script.op(0, 0, add(1), Status::Ok, ());
        script.op(1, 0, read(), Status::Ok, list(&[])).op(2, 0, read(), Status::Ok, list(last));
        check(&script.history())
    };
    assert_eq!(early(&[1]).verdict, Verdict::Valid);
    let lost = early(&[]);
    assert_eq!(lost.anomalies.len(), 1, "{lost:#?}");
    assert!(lost.reason.contains("but the final read (#4)"), "{}", lost.reason);
    // Either of two reads that overlap may be the last.
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).begin(1, 0, read());
    script.op(2, 0, read(), Status::Ok, list(&[])).end(1, Status::Ok, list(&[1]));
    let finding = check(&script.history());
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(
        finding.reason.contains("overlap and differ: #2 shows 1, #3 does not"),
        "{}",
        finding.reason
    );
}

#[test]
fn an_unknown_add_may_arrive_late_but_not_be_taken_back_by_a_replica() {
    let late = |first: &[i64], second: &[i64]| {
        let mut script = Script::default();
        script.op(0, 1, add(1), Status::Ok, ()).op(1, 1, add(2), Status::Info, ());
        script.op(2, 1, read(), Status::Ok, list(first));
        script.op(3, 2, read(), Status::Ok, list(second));
        check(&script.history())
    };
    assert_eq!(late(&[1], &[1, 2]).verdict, Verdict::Valid);
    assert_eq!(late(&[1, 2], &[1]).anomalies[0].name, "divergence");
}

#[test]
fn what_was_not_added_and_what_failed_cannot_be_read() {
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Fail, ()).op(0, 0, add(2), Status::Ok, ());
    script.op(0, 0, read(), Status::Ok, list(&[1, 2, 3, 4]));
    script.op(0, 0, add(4), Status::Ok, ());
    script.op(0, 0, read(), Status::Ok, list(&[1, 2, 3, 4]));
    let finding = check(&script.history());
    let names: Vec<&str> = finding.anomalies.iter().map(|a| &*a.name).collect();
    assert_eq!(names, ["aborted-read", "unexpected-element", "unexpected-element"]);
    assert_eq!(finding.anomalies[2].ops, [OpId(4), OpId(6)]);
}

#[test]
fn nothing_read_nothing_acknowledged_or_nothing_read_late_is_unknown() {
    let verdict = |script: &mut Script, says: &str| {
        let finding = check(&script.history());
        assert!(finding.reason.contains(says), "{}", finding.reason);
        assert_eq!(finding.verdict, Verdict::Unknown);
    };
    verdict(&mut Script::default(), "no add and no read");
    verdict(Script::default().op(0, 0, add(1), Status::Ok, ()), "no read answered with a list");
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).op(0, 0, read(), Status::Fail, ());
    verdict(&mut script, "no read answered with a list");
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Info, ()).op(1, 0, read(), Status::Ok, list(&[]));
    verdict(&mut script, "no add was acknowledged");
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).op(0, 0, read(), Status::Ok, list(&[1]));
    script.op(0, 0, add(2), Status::Ok, ());
    verdict(&mut script, "1 element was acknowledged that no read shows: 2");
    let mut script = Script::default();
    script.op(0, 1, add(1), Status::Ok, ()).op(0, 1, read(), Status::Ok, list(&[1]));
    script.op(1, 2, read(), Status::Fail, ());
    verdict(&mut script, "no final read of n2 succeeded");
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).op(0, 0, read(), Status::Ok, 7);
    verdict(&mut script, "expected a list of elements");
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).op(0, 0, Call::new("remove", 1), Status::Ok, ());
    script.op(0, 0, read(), Status::Ok, list(&[]));
    verdict(&mut script, "an element that was removed is not lost");
}

#[test]
fn keys_are_sets_of_their_own() {
    let mut script = Script::default();
    script.op(0, 0, add(1).on("a"), Status::Ok, ()).op(0, 0, add(2).on("b"), Status::Ok, ());
    script.op(0, 0, read().on("a"), Status::Ok, list(&[1]));
    script.op(0, 0, read().on("b"), Status::Ok, list(&[1]));
    let finding = check(&script.history());
    assert_eq!(finding.verdict, Verdict::Invalid);
    assert!(
        finding.anomalies.iter().all(|a| a.key == Some("b".into())),
        "{:#?}",
        finding.anomalies
    );
    let mut script = Script::default();
    script.op(0, 0, add(1).on("a"), Status::Ok, ()).op(0, 0, read(), Status::Ok, list(&[1]));
    assert_eq!(check(&script.history()).verdict, Verdict::Unknown);
}

#[test]
fn a_stopped_check_is_unknown() {
    let mut script = Script::default();
    script.op(0, 0, add(1), Status::Ok, ()).op(0, 0, read(), Status::Ok, list(&[1]));
    let history = script.history();
    let stop = Stop::new();
    stop.trip();
    let limits = Limits { stop, ..Limits::default() };
    assert_eq!(Set.check(&history, &limits).verdict, Verdict::Unknown);
}
