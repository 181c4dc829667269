//! Checks during recording: a violation of a prefix is a violation of the whole history.

use danso_checkers_common::testing::{history, violations_remain};
use danso_linearizable::models::cas_register;
use danso_vocab::{
    Call, Event, Limits, LiveChecker, LiveViolation, Outcome, Process, Rng, Time, Value, Verdict,
};

use crate::registry::CHECKERS;
use crate::registry::testing::checker;

/// Calls and results of an object with this user-visible name.
type Alphabet = (Vec<Call>, Vec<Value>);

/// An alphabet for each checker whose violations are final.
fn alphabet(name: &str) -> Alphabet {
    let nil = || Value::Nil;
    let calls = |fs: &[(&'static str, Value)]| -> Vec<Call> {
        fs.iter().map(|(f, arg)| Call::new(*f, arg.clone())).collect()
    };
    let ints = || vec![nil(), 1.into(), 2.into()];
    let both = || vec![nil(), 1.into(), 2.into(), [1].into(), [1, 2].into()];
    let answers = || vec![nil(), true.into(), false.into()];
    let one = |f: &'static str, more: &[(&'static str, Value)]| {
        calls(&[&[(f, 1.into()), (f, 2.into())], more].concat())
    };
    let x = |value: Value| Value::from_entries([("x", value)]);
    match name {
        "register" => (one("write", &[("read", nil()), ("read", nil())]), ints()),
        "cas-register" => (one("write", &[("read", nil()), ("cas", [1, 2].into())]), ints()),
        "kv" => (one("put", &[("get", nil()), ("delete", nil())]), ints()),
        "kv-map" => {
            let pair = |v: i64| Value::from([7, v]);
            (calls(&[("put", pair(1)), ("put", pair(2)), ("get", 7.into())]), ints())
        }
        "mutex" | "fenced-mutex" | "owner-aware-mutex" | "reentrant-mutex" | "semaphore" => {
            (calls(&[("acquire", nil()), ("acquire", nil()), ("release", nil())]), answers())
        }
        "rw-lock" => {
            let fs = ["acquire-read", "release-read", "acquire-write", "release-write"];
            (fs.iter().map(|f| Call::new(*f, ())).collect(), answers())
        }
        "multi-register" => (
            calls(&[("write", x(1.into())), ("write", x(2.into())), ("read", nil())]),
            ints().into_iter().map(x).collect(),
        ),
        "lin-bank" => {
            let transfer = Value::from_entries([
                ("from", "x".into()),
                ("to", "y".into()),
                ("amount", 0.into()),
            ]);
            (calls(&[("transfer", transfer), ("read", "x".into())]), vec![0.into(), 1.into()])
        }
        "counter" => {
            (one("add", &[("read", nil()), ("read", nil())]), vec![0.into(), 1.into(), 2.into()])
        }
        "fetch-and-increment" => (calls(&[("inc", nil())]), vec![0.into(), 1.into(), 2.into()]),
        "fifo-queue" => (one("enqueue", &[("dequeue", nil()), ("peek", nil())]), ints()),
        "drained-queue" => (one("enqueue", &[("dequeue", nil()), ("drain", nil())]), both()),
        "stack" => (one("push", &[("pop", nil()), ("peek", nil())]), ints()),
        "priority-queue" | "max-priority-queue" => {
            (one("insert", &[("poll", nil()), ("peek", nil())]), ints())
        }
        "lin-set" => {
            (one("add", &[("remove", 1.into()), ("read", nil())]), [answers(), both()].concat())
        }
        "bag" => (one("add", &[("remove", nil()), ("remove", nil())]), ints()),
        "append-log" => (one("append", &[("read", nil()), ("read", 0.into())]), both()),
        "unique-ids" => (calls(&[("generate", nil())]), both()),
        name => panic!("`{name}` has final violations: say here what to try"),
    }
}

/// Events of three processes with random results.
fn events(rng: &mut Rng, (calls, rets): &Alphabet) -> Vec<Event> {
    let (mut events, mut open, mut ids) = (Vec::new(), [false; 3], [0, 1, 2]);
    for _ in 0..12 {
        let p = rng.below(3) as usize;
        let process = Process(ids[p]);
        events.push(match std::mem::replace(&mut open[p], true) {
            false => Event::Invoke { process, node: None, call: rng.pick(calls).unwrap().clone() },
            true => {
                open[p] = false;
                let outcome = match rng.below(8) {
                    0 => Outcome::Fail("refused".into()),
                    1 => {
                        ids[p] += 3;
                        Outcome::Info("timeout".into())
                    }
                    _ => Outcome::Ok(rng.pick(rets).unwrap().clone()),
                };
                Event::Complete { process, outcome }
            }
        });
    }
    events
}

/// For every checker that declares its violations final, except those of transactions, watches
/// and leases, which are tested beside them.
#[test]
fn a_violation_of_the_beginning_is_one_of_the_whole() {
    let all = CHECKERS.iter().map(|spec| (spec.name, checker(spec.name)));
    let all =
        all.filter(|(name, _)| !matches!(*name, "list-append" | "rw-register" | "watch" | "lease"));
    let models = all.clone().filter(|(_, checker)| checker.object().is_some()).count();
    let all = all.filter(|(_, checker)| checker.violations_are_final().is_ok());
    let mut count = 0;
    for (name, checker) in all {
        let alphabet = alphabet(name);
        violations_remain(name, &*checker, |rng| events(rng, &alphabet));
        count += 1;
    }
    assert!(count >= models, "all models have final violations");
}

/// The result of [`Checker::live`] for these events, one tick apart.
fn live(events: &[Event]) -> Option<LiveViolation> {
    let checker = cas_register(Value::Nil);
    let mut live: Box<dyn LiveChecker> = checker.live(&Limits::default()).unwrap();
    let mut seen = (0..).zip(events);
    let seen = seen.find_map(|(index, event)| live.event(index, Time(index.into()), event));
    seen.or_else(|| live.finish())
}

#[test]
fn a_live_checker_finds_what_the_check_afterwards_finds() {
    let mut rng = Rng::new(9);
    let alphabet = alphabet("cas-register");
    for _ in 0..200 {
        let events = events(&mut rng, &alphabet);
        let whole = history((1..).map(Time).zip(events.clone()).collect());
        let finding = cas_register(Value::Nil).check(&whole, &Limits::default());
        let invalid = finding.verdict == Verdict::Invalid;
        let seen = live(&events);
        assert_eq!(seen.is_some(), invalid, "{events:#?}");
        if let Some(seen) = seen {
            let Event::Invoke { .. } = events[seen.op.0 as usize] else { panic!("{seen:?}") };
            assert!(!seen.because.is_empty());
        }
    }
}
