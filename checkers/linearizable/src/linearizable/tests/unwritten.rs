//! Every model detects a value that no operation wrote, without search and with a single operation.

use danso_vocab::{Call, Rng};

use super::*;
use crate::models;
use crate::shrink::shrink;

/// A model, an update, an operation that observes, and a result that no update explains.
type Case = (&'static str, fn(i64) -> Call, Call, Value);

fn cases() -> Vec<Case> {
    let step = |f: &str, value: Value| Value::List(vec![f.into(), "k".into(), value]);
    let txn = |f: &str, value: Value| Value::List(vec![step(f, value)]);
    vec![
        ("register", |i| Call::new("write", i), Call::new("read", ()), 99.into()),
        ("cas-register", |i| Call::new("write", i), Call::new("read", ()), 99.into()),
        ("kv", |i| Call::new("put", i), Call::new("get", ()), 99.into()),
        ("kv", |i| Call::new("append", format!("x {i} y")), Call::new("get", ()), "x 1 z".into()),
        ("kv-map", |i| Call::new("put", [1, i]), Call::new("get", 1), 99.into()),
        (
            "kv-map",
            |i| Call::new("append", Value::List(vec!["k".into(), format!("x {i} y").into()])),
            Call::new("get", "k"),
            "x 1 z".into(),
        ),
        (
            "multi-register",
            |i| {
                let step = |k: &str| Value::List(vec!["w".into(), k.into(), i.into()]);
                Call::new("txn", Value::List(vec![step("k"), step("l")]))
            },
            Call::new("txn", txn("r", Value::Nil)),
            txn("r", 99.into()),
        ),
        (
            "multi-register",
            |i| Call::new("write", Value::from_entries([("k", i.into()), ("l", i.into())])),
            Call::new("read", ()),
            Value::from_entries([("k", 99.into())]),
        ),
        (
            "lin-bank",
            |i| {
                Call::new(
                    "transfer",
                    Value::from_entries([
                        ("from", 0.into()),
                        ("to", 1.into()),
                        ("amount", i.into()),
                    ]),
                )
            },
            Call::new("read", ()),
            Value::from_entries([("0", 3.into()), ("1", 4.into())]),
        ),
        ("fifo-queue", |i| Call::new("enqueue", i), Call::new("dequeue", ()), 99.into()),
        ("fifo-queue", |i| Call::new("enqueue", i), Call::new("peek", ()), 99.into()),
        ("drained-queue", |i| Call::new("enqueue", i), Call::new("drain", ()), [1, 99].into()),
        ("stack", |i| Call::new("push", i), Call::new("pop", ()), 99.into()),
        ("priority-queue", |i| Call::new("insert", i), Call::new("poll", ()), 99.into()),
        ("max-priority-queue", |i| Call::new("insert", i), Call::new("poll", ()), 99.into()),
        ("lin-set", |i| Call::new("add", i), Call::new("read", ()), [1, 99].into()),
        ("lin-set", |i| Call::new("add", i), Call::new("contains", 99), true.into()),
        ("lin-set", |i| Call::new("add", i), Call::new("remove", 99), true.into()),
        ("lin-set", |i| Call::new("add", i), Call::new("add", 99), false.into()),
        ("bag", |i| Call::new("add", i), Call::new("remove", ()), 99.into()),
        ("append-log", |i| Call::new("append", i), Call::new("read", ()), [1, 99].into()),
        ("append-log", |i| Call::new("append", i), Call::new("read", 3), 99.into()),
        ("counter", |i| Call::new("add", i), Call::new("read", ()), "many".into()),
        ("fetch-and-increment", |_| Call::new("inc", ()), Call::new("inc", ()), "many".into()),
    ]
}

fn invoke(process: u32, call: Call) -> Event {
    Event::Invoke { process: Process(process), node: None, call }
}

/// Updates of unknown outcome, two of each value, and a failed one that begins after the
/// observation had completed. A search of all their orders would never end.
fn history_of(update: fn(i64) -> Call, observe: &Call, ret: &Value) -> History {
    let mut events = Vec::new();
    for i in 0..40 {
        events.extend([invoke(i, update(i64::from(i / 2) + 1)), info(i)]);
    }
    events.extend([invoke(50, observe.clone()), ok(50, ret.clone())]);
    events.extend([invoke(51, update(99)), fail(51)]);
    history(events)
}

#[test]
fn every_model_finds_it_without_a_search() {
    for (model, update, observe, ret) in cases() {
        let checker = crate::models::testing::checker(model);
        let history = history_of(update, &observe, &ret);
        let limits = Limits { states: 1_000, ..Limits::default() };
        let finding = checker.check(&history, &limits);
        let shown = || format!("{model} {observe:?}: {finding:#?}");
        assert_eq!(finding.verdict, Verdict::Invalid, "{}", shown());
        let [anomaly] = &finding.anomalies[..] else { panic!("{}", shown()) };
        let read = history.row(40).id();
        assert!(anomaly.name.starts_with("thin-air"), "{}", shown());
        assert_eq!(anomaly.ops, [read], "{}", shown());
        assert!(anomaly.because.contains(", but no operation "), "{}", shown());
        let certifier = checker.certifier().unwrap();
        let proof = certifier.prove(&history, &limits).unwrap();
        let claim = certifier.verify(&history, &proof).unwrap();
        assert_eq!((claim.verdict, claim.ops), (Verdict::Invalid, 1), "{}", shown());
        let small = shrink(&history, &*checker, &limits).unwrap();
        assert_eq!(small.rows, [40], "{}", shown());
    }
}

/// A failed operation is not a source, but has its own anomaly name; one of unknown outcome is a
/// source.
#[test]
fn only_a_failed_operation_that_began_in_time_is_named() {
    let checker = crate::models::testing::checker("multi-register");
    let x = |value: i64| Value::from_entries([("x", value.into())]);
    let with =
        |end: Event| history([call(0, "write", x(7)), end, call(1, "read", ()), ok(1, x(7))]);
    let found = |history: &History| checker.check(history, &Limits::default());
    let failed = found(&with(fail(0)));
    assert_eq!(failed.anomalies[0].name, "aborted-read");
    assert_eq!(
        failed.reason,
        "p1's read (#2) returned {x: 7}, but no successful operation wrote {x: 7}: p0's write (#0) failed"
    );
    assert_eq!(found(&with(info(0))).verdict, Verdict::Valid);
    let later = history([call(1, "read", ()), ok(1, x(7)), call(0, "write", x(7)), ok(0, ())]);
    assert_eq!(found(&later).anomalies[0].name, "future-read");
    let initial = crate::linearizable(models::MultiRegister::new(x(7)));
    assert_eq!(initial.check(&with(fail(0)), &Limits::default()).verdict, Verdict::Valid);
}

/// [`Model::data_flow`] agrees with [`Model::step`]: whatever result an operation can have after
/// others, in any order, it read only values that these wrote.
#[test]
fn what_is_possible_read_what_was_written() {
    fn trial<M: Model>(model: M, calls: &[(&'static str, Value)], rets: &[Value]) {
        use danso_vocab::Ret;
        let (mut rng, mut possible) = (Rng::new(5), 0);
        for _ in 0..400 {
            let (mut state, mut written) = (model.init(), Vec::<Value>::new());
            for _ in 0..8 {
                let (f, arg) = rng.pick(calls).unwrap();
                let saw = rng.pick(rets).unwrap();
                let ret = if rng.chance(1, 6) { Ret::Unknown } else { Ret::Saw(saw) };
                let Some(next) = model.step(&state, f, arg, ret) else { continue };
                let flow = model.data_flow(f, arg, ret).unwrap_or_else(|| panic!("{f} {arg}"));
                let known = flow.reads.iter().all(|value| written.contains(value));
                let name = model.name();
                assert!(known, "{name}: {f} {arg} {ret:?} in {state:?} after {written:?}");
                possible += usize::from(!flow.reads.is_empty());
                written.extend(flow.writes.into_iter().map(std::borrow::Cow::into_owned));
                state = next;
            }
        }
        assert!(possible > 0 || model.name() == "counter", "{} reads nothing", model.name());
    }
    use crate::models::*;
    let nil = || Value::Nil;
    let ints: Vec<Value> =
        (0..4).map(Value::Int).chain([nil(), true.into(), false.into()]).collect();
    let lists: Vec<Value> =
        [vec![], vec![1], vec![1, 2], vec![2], vec![2, 1]].map(Value::from).into();
    let both = [ints.clone(), lists].concat();
    let put = |f| [(f, Value::Int(1)), (f, Value::Int(2))];
    let queue = [put("enqueue").as_slice(), &[("dequeue", nil()), ("peek", nil())]].concat();
    trial(FifoQueue, &queue, &ints);
    let drains = [queue.as_slice(), &[("drain", nil())]].concat();
    trial(danso_vocab::AnyOf(DrainedQueue), &drains, &both);
    trial(Stack, &[put("push").as_slice(), &[("pop", nil()), ("top", nil())]].concat(), &ints);
    let heap = [put("insert").as_slice(), &[("poll", nil()), ("peek", nil())]].concat();
    trial(PriorityQueue::min(), &heap, &ints);
    trial(PriorityQueue::max(), &heap, &ints);
    trial(danso_vocab::AnyOf(Bag), &[put("add").as_slice(), &[("remove", nil())]].concat(), &ints);
    let set = [put("add"), put("remove"), put("contains")].concat();
    trial(LinSet, &[set.as_slice(), &[("read", nil())]].concat(), &both);
    let log = [put("append").as_slice(), &[("read", nil()), ("read", 0.into())]].concat();
    trial(AppendLog, &log, &both);
    trial(Counter::new(0), &[put("add").as_slice(), &[("read", nil())]].concat(), &ints);
    let texts: Vec<Value> = ["", "a", "ab", "b", "ba", "aa"].map(Value::from).into();
    let some = [texts, ints.clone()].concat();
    let kv = [
        ("put", "a".into()),
        ("put", 1.into()),
        ("append", "b".into()),
        ("append", "a".into()),
        ("delete", nil()),
        ("cas", ["a", "b"].into()),
        ("get", nil()),
        ("get", nil()),
    ];
    for missing in [nil(), "".into(), "a".into(), 1.into()] {
        trial(Kv::new(missing.clone()), &kv, &some);
        let keyed = |(f, arg): &(&'static str, Value)| match arg {
            Value::Nil => (*f, "k".into()),
            arg => (*f, Value::List(vec!["k".into(), arg.clone()])),
        };
        trial(KvMap::new(missing), &kv.iter().map(keyed).collect::<Vec<_>>(), &some);
    }
    let x = |value: Value| Value::from_entries([("x", value)]);
    let step = |f: &str, value: Value| Value::List(vec![f.into(), "x".into(), value]);
    let txn = |a: Value, b: Value| Value::List(vec![a, b]);
    let calls = [
        ("write", x(1.into())),
        ("write", x(2.into())),
        ("read", nil()),
        ("txn", txn(step("r", nil()), step("w", 3.into()))),
        ("txn", txn(step("w", 1.into()), step("r", nil()))),
    ];
    let mut rets: Vec<Value> = ints.iter().cloned().map(x).collect();
    for v in 0..4 {
        rets.push(txn(step("r", v.into()), step("w", 3.into())));
        rets.push(txn(step("w", 1.into()), step("r", v.into())));
    }
    rets.push(nil());
    trial(MultiRegister::new(nil()), &calls, &rets);
    trial(MultiRegister::new(1.into()), &calls, &rets);
    let initial = Value::from_entries([("a", 2.into()), ("b", 1.into())]);
    let transfer = |from: &str, to: &str| {
        (
            "transfer",
            Value::from_entries([("from", from.into()), ("to", to.into()), ("amount", 1.into())]),
        )
    };
    let calls = [transfer("a", "b"), transfer("b", "c"), ("read", nil()), ("read", "a".into())];
    let balances = |(a, b, c): (i64, i64, i64)| {
        Value::from_entries([("a", a.into()), ("b", b.into()), ("c", c.into())])
    };
    let mut rets: Vec<Value> = ints;
    for a in 0..3 {
        rets.extend((0..4 - a).map(|b| balances((a, b, 3 - a - b))));
    }
    trial(Bank::new(&initial), &calls, &rets);
    trial(Bank::new(&initial).overdrawn(), &calls, &rets);
}
