//! Reads that are marked as final, in histories that name no nodes.

use danso_checkers_common::testing::{Script, show};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, Finding, History, Limits, Marks, Rng, Status, Value, Verdict};

use crate::registry::find;

const SETS: [&str; 4] = ["set", "set-full", "g-set", "or-set"];
const COUNTERS: [&str; 2] = ["g-counter", "pn-counter"];

fn check(model: &str, params: &[(&str, Value)], history: &History) -> Finding {
    let given = params.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
    find(model).unwrap().checker(&given).unwrap().check(history, &Limits::default())
}

/// The history, in which the reads of the processes from 10 on are final.
fn marked(script: &mut Script) -> History {
    script.history().with_marks(|op| Marks::FINAL.when(op.process().0 >= 10))
}

/// The result of a read that shows the additions of these numbers.
fn state(model: &str, added: &[i64]) -> Value {
    if COUNTERS.contains(&model) { added.iter().sum::<i64>().into() } else { added.to_vec().into() }
}

fn read() -> Call {
    Call::new("read", ())
}

#[test]
fn a_history_is_valid_exactly_if_every_final_read_shows_all_acknowledged_updates() {
    let (mut rng, mut seen) = (Rng::new(seed(3)), [0; 2]);
    for _ in 0..cases(3_000) {
        let model = *rng.pick(&[&SETS[..], &COUNTERS].concat()).unwrap();
        let mut script = Script::default();
        // Powers of two, so that a sum shows which additions it includes.
        let outcomes = [Status::Ok, Status::Ok, Status::Info, Status::Fail];
        let mut adds = vec![(1, Status::Ok)];
        adds.extend((1..rng.between(1, 5)).map(|n| (1 << n, *rng.pick(&outcomes).unwrap())));
        for (process, (value, status)) in (0..).zip(&adds) {
            script.op(process, 0, Call::new("add", *value), *status, ());
        }
        // A stale read without the mark proves nothing, even if it overlaps the final ones.
        script.begin(9, 0, read());
        let (readers, overlap) = (10..10 + rng.between(1, 4) as u32, rng.chance(1, 2));
        readers
            .clone()
            .filter(|_| overlap)
            .for_each(|process| _ = script.begin(process, 0, read()));
        script.end(9, Status::Ok, state(model, &[]));
        let (mut is_complete, mut arrived) = (true, Vec::new());
        for process in readers {
            // An addition of unknown outcome may take effect at any time.
            let open =
                adds.iter().filter(|(_, status)| *status == Status::Info && rng.chance(1, 3));
            arrived.extend(open.map(|(value, _)| *value));
            let has =
                |(value, status): &&(i64, Status)| *status == Status::Ok || arrived.contains(value);
            let mut shown: Vec<i64> = adds.iter().filter(has).map(|(value, _)| *value).collect();
            if rng.chance(1, 5) {
                let gone = shown.remove(rng.below(shown.len() as u64) as usize);
                match arrived.contains(&gone) {
                    true => shown.push(gone),
                    false => is_complete = false,
                }
            }
            if !overlap {
                script.begin(process, 0, read());
            }
            script.end(process, Status::Ok, state(model, &shown));
        }
        let history = marked(&mut script);
        let finding = check(model, &[], &history);
        let want = if is_complete { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(finding.verdict, want, "{model}: {}\n{}", finding.reason, show(&history));
        seen[usize::from(is_complete)] += 1;
    }
    assert_coverage!(seen.iter().all(|count| *count > 500), "{seen:?}");
}

#[test]
fn a_final_read_need_not_show_an_update_that_ends_after_it_began() {
    for model in SETS.into_iter().chain(COUNTERS) {
        let verdict = |shown: &[i64]| {
            let mut script = Script::default();
            script.op(0, 0, Call::new("add", 1), Status::Ok, ()).begin(0, 0, Call::new("add", 2));
            script.op(10, 0, read(), Status::Ok, state(model, shown)).end(
                0,
                Status::Ok,
                Value::Nil,
            );
            script.op(11, 0, read(), Status::Ok, state(model, &[1, 2]));
            check(model, &[], &marked(&mut script)).verdict
        };
        let want = [Verdict::Valid, Verdict::Valid, Verdict::Invalid];
        assert_eq!([verdict(&[1]), verdict(&[1, 2]), verdict(&[])], want, "{model}");
    }
}

#[test]
fn the_verdict_names_final_reads_that_did_not_succeed() {
    for model in SETS.into_iter().chain(COUNTERS) {
        let mut script = Script::default();
        // An update that never ends does not hold up the final reads.
        script.op(0, 0, Call::new("add", 1), Status::Ok, ()).begin(1, 0, Call::new("add", 2));
        script.op(10, 0, read(), Status::Ok, state(model, &[1])).op(
            11,
            0,
            read(),
            Status::Info,
            (),
        );
        let history = marked(&mut script);
        let finding = check(model, &[], &history);
        assert_eq!(finding.verdict, Verdict::Valid, "{model}: {}", finding.reason);
        assert!(
            finding.reason.ends_with("1 final read that did not succeed"),
            "{}",
            finding.reason
        );
        if !model.starts_with("set") {
            let finding = check(model, &[("replicas", 2.into())], &history);
            assert_eq!(finding.verdict, Verdict::Unknown, "{model}: {}", finding.reason);
        }
    }
}

#[test]
fn final_reads_of_registers_and_logs_must_agree() {
    let history = |f: &'static str, ends: [Value; 2]| {
        let mut script = Script::default();
        script.begin(0, 0, Call::new(f, 1)).op(1, 0, Call::new(f, 2), Status::Ok, ());
        script.end(0, Status::Ok, Value::Nil).op(2, 0, Call::new(f, 3), Status::Info, ());
        let [one, other] = ends;
        script.begin(10, 0, read()).op(11, 0, read(), Status::Ok, one).end(10, Status::Ok, other);
        marked(&mut script)
    };
    let eventual = [("consistency", Value::from("eventual"))];
    for (ends, want) in
        [([1, 1], Verdict::Valid), ([1, 3], Verdict::Valid), ([1, 2], Verdict::Invalid)]
    {
        let history = history("write", ends.map(Value::Int));
        assert_eq!(check("last-write-register", &[], &history).verdict, want, "{ends:?}");
        assert_eq!(check("register", &eventual, &history).verdict, want, "{ends:?}");
    }
    for (end, want) in [(vec![1, 2, 3], Verdict::Valid), (vec![2, 1], Verdict::Invalid)] {
        let history = history("append", [[1, 2].into(), end.into()]);
        assert_eq!(check("append-log", &eventual, &history).verdict, want);
    }
}

#[test]
fn a_final_read_of_a_chain_must_not_lag() {
    let block = [("hash", "a".into()), ("parent", "".into()), ("spends", [[1, 2]].into())];
    for (reader, want) in [(1, Verdict::Valid), (10, Verdict::Invalid)] {
        let mut script = Script::default();
        script.op(0, 0, Call::new("spend", [1, 2]), Status::Ok, 1);
        script.op(0, 0, read(), Status::Ok, [Value::from_entries(block.clone())]);
        script.op(reader, 0, read(), Status::Ok, Value::List(Vec::new()));
        assert_eq!(check("hash-chain", &[], &marked(&mut script)).verdict, want);
    }
}

#[test]
fn a_state_without_its_value_is_not_empty() {
    let mut script = Script::default();
    let answer = Value::from_entries([("seen", 1.into()), ("sum", 1.into())]);
    script.op(0, 0, Call::new("add", 1), Status::Ok, ()).op(10, 0, read(), Status::Ok, answer);
    let finding = check("g-counter", &[], &marked(&mut script));
    assert!(finding.reason.ends_with("expected {value, seen}"), "{}", finding.reason);
}
