use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::codec::json;
use danso_vocab::{Call, Generator, Outcome, Params, Rng, Step, Value, WorkerInfo};

use super::*;

/// JSON with single quotes.
fn value(text: &str) -> Value {
    json::from_str(&text.replace('\'', "\"")).unwrap()
}

fn table(text: &str) -> BTreeMap<String, Value> {
    value(text).map().unwrap().clone()
}

fn start(text: &str) -> Run {
    Run::new(Definition::parse(&table(text)).unwrap())
}

fn worker(worker: u32) -> WorkerInfo {
    WorkerInfo { worker, workers: 4, nodes: 2 }
}

/// The calls of four workers that take turns, each with its worker.
fn load(run: &Run, count: usize, mut answer: impl FnMut(&Call) -> Outcome) -> Vec<(usize, Call)> {
    let mut workers: Vec<_> = (0..4).map(|w| (run.load(worker(w)), Rng::new(w.into()))).collect();
    let call = |n: usize| {
        let (generator, rng) = &mut workers[n % 4];
        let Step::Invoke(call) = generator.next(rng) else { panic!("the load never ends") };
        generator.observe(&call, &answer(&call));
        (n % 4, call)
    };
    (0..count).map(call).collect()
}

/// The calls of a generator until it is done.
fn all(mut generator: Box<dyn Generator>, mut answer: impl FnMut(&Call) -> Outcome) -> Vec<Call> {
    let (mut calls, mut rng) = (Vec::new(), Rng::new(1));
    loop {
        match generator.next(&mut rng) {
            Step::Invoke(call) => {
                generator.observe(&call, &answer(&call));
                calls.push(call);
            }
            Step::Wait(_) => {}
            Step::Done => return calls,
        }
    }
}

fn ok(_: &Call) -> Outcome {
    Outcome::Ok(Value::Nil)
}

fn drawn(spec: &str, count: usize) -> Vec<Value> {
    let mut values = ValueGenerator::new(ValueSpec::parse(&value(spec), "f").unwrap(), worker(1));
    let mut rng = Rng::new(3);
    (0..count).map(|_| values.draw(&mut rng)).collect()
}

#[test]
fn each_notation_draws_its_values() {
    for (spec, want) in [
        ("7", "[7]"),
        ("{'int': [-1, 1]}", "[-1, 0, 1]"),
        ("{'one-of': ['', 'unique', {'int': [1, 2]}]}", "[1, 2, '', 'unique']"),
        ("[{'int': [0, 1]}, 'x']", "[[0, 'x'], [1, 'x']]"),
        ("{'a': {'b': {'int': [0, 1]}}}", "[{'a': {'b': 0}}, {'a': {'b': 1}}]"),
        ("{'const': {'int': [0, 1]}}", "[{'int': [0, 1]}]"),
        ("{'from': {'int': [3, 3]}, 'int': {'const': 4}}", "[{'from': 3, 'int': 4}]"),
        ("{'from': 'alice', 'to': 'bob'}", "[{'from': 'alice', 'to': 'bob'}]"),
    ] {
        let distinct: BTreeSet<_> = drawn(spec, 200).into_iter().collect();
        assert_eq!(Value::List(distinct.into_iter().collect()), value(want), "{spec}");
    }
    assert_eq!(Value::List(drawn("{'unique': true}", 3)), value("[2, 6, 10]"));
    assert_eq!(Value::List(drawn("{'unique': 'u-'}", 2)), value("['u-2', 'u-6']"));
    let widest = format!("{{'int': [{}, {}]}}", i64::MIN, i64::MAX);
    assert!(drawn(&widest, 50).iter().any(|value| value.int() < Some(0)));
}

#[test]
fn again_repeats_as_often_as_it_says() {
    for (spec, fresh) in [
        ("{'unique': true, 'again': '0.3'}", 650..750),
        ("{'again': '30%'}", 650..750),
        ("{'id': {'unique': true}, 'n': {'int': [0, 999]}, 'again': '0.3'}", 650..750),
        ("{'id': {'one-of': [{'unique': true}, {'again': true}]}}", 450..550),
        ("{'unique': true, 'again': 0}", 1_000..1_001),
    ] {
        let distinct = drawn(spec, 1_000).into_iter().collect::<BTreeSet<_>>().len();
        assert!(fresh.contains(&distinct), "{spec}: {distinct}");
    }
    for spec in ["{'again': 'f'}", "{'from': 'f'}"] {
        assert!(ValueSpec::parse(&value(spec), "f").is_err(), "{spec}");
    }
}

#[test]
fn weights_and_seeds_determine_the_calls() {
    let text = "{'keys': 2, 'ops': {'a': {'weight': 3, 'value': {'unique': true}}, 'b': {}, \
                'off': {'weight': 0}}}";
    let calls = load(&start(text), 2_000, ok);
    assert_eq!(calls, load(&start(text), 2_000, |_| Outcome::Info("timeout".into())));
    let args: Vec<_> = calls.iter().filter(|(_, it)| it.f == "a").map(|(_, it)| &it.arg).collect();
    assert!((1_400..1_600).contains(&args.len()), "{}", args.len());
    assert_eq!(args.iter().collect::<BTreeSet<_>>().len(), args.len());
    assert!(calls.iter().all(|(_, call)| call.f != "off"));
    for (n, (_, call)) in calls.iter().enumerate() {
        let round = [0, 1].map(|i| Some(crate::rounds::key(n as u64 / 200 * 2 + i)));
        assert!(round.contains(&call.key), "{n}: {call}");
    }
}

#[test]
fn keys_can_be_absent_fixed_or_integers() {
    for (keys, want) in [
        ("", "[null]"),
        ("'keys': ['a', 7],", "[7, 'a']"),
        ("'keys': 2, 'key-type': 'integer', 'ops-per-key': 0,", "[0, 1]"),
    ] {
        let calls = load(&start(&format!("{{{keys} 'ops': {{'a': {{}}}}}}")), 1_000, ok);
        let keys: BTreeSet<_> = calls.into_iter().map(|(_, c)| c.key.unwrap_or_default()).collect();
        assert_eq!(Value::List(keys.into_iter().collect()), value(want));
    }
}

#[test]
fn a_delayed_worker_joins_the_others() {
    let run = start("{'keys': 1, 'ops': {'a': {}}}");
    let (mut fast, mut slow, mut rng) = (run.load(worker(0)), run.load(worker(1)), Rng::new(0));
    let last = (0..110).map(|_| fast.next(&mut rng)).last();
    assert_eq!(last, Some(Step::Invoke(Call::new("a", ()).on("k4"))));
    assert_eq!(Some(slow.next(&mut rng)), last);
}

#[test]
fn other_workers_repeat_a_payment_on_the_same_key() {
    let pay = "{'id': {'unique': true}, 'amount': {'int': [1, 99]}, 'again': '0.5'}";
    let run = start(&format!("{{'keys': 2, 'ops': {{'pay': {{'value': {pay}}}}}}}"));
    let (mut first, mut by_others) = (BTreeMap::new(), 0);
    for (worker, call) in load(&run, 1_000, ok) {
        let id = call.arg.get("id").unwrap().clone();
        let (original, same) = first.entry(id).or_insert((worker, call.clone()));
        assert_eq!(*same, call);
        by_others += usize::from(*original != worker);
    }
    assert!(by_others > 300, "{by_others}");
}

const HOLDS: &str = "{'keys': 2, 'ops': {
    'hold': {'value': {'unique': true}},
    'confirm': {'value': {'by': {'again': 'hold'}, 'id': {'from': 'hold.ids.0', 'except': [0]}}},
    'get': {'reads': true, 'weight': 0, 'value': {'from': 'hold.ids.0', 'except': [0]}}}}";

/// A third of the holds get an id, which is the negative of their argument.
fn hold(call: &Call) -> Outcome {
    match call.arg.int().filter(|_| call.f == "hold") {
        Some(user) if user % 3 == 0 => Outcome::Ok(value(&format!("{{'ids': [{}]}}", -user))),
        Some(user) if user % 3 == 1 => Outcome::Ok(value("{'ids': [0]}")),
        _ => Outcome::Ok("taken".into()),
    }
}

#[test]
fn from_takes_results_of_the_same_key_once_there_are_some() {
    let calls = load(&start(HOLDS), 1_000, hold);
    let mut held = BTreeSet::new();
    for (_, call) in &calls {
        match call.arg.get("by").and_then(Value::int) {
            None => drop(held.insert((&call.key, call.arg.int().unwrap()))),
            Some(user) => {
                assert!(user % 3 == 0 && held.contains(&(&call.key, user)), "{call}");
                assert_eq!(call.arg.get("id"), Some(&Value::Int(-user)));
            }
        }
    }
    assert!((500..600).contains(&held.len()), "{}", held.len());
    let refused = load(&start(HOLDS), 100, |_| Outcome::Fail("refused".into()));
    assert!(refused.iter().all(|(_, call)| call.f == "hold"));
    let definition = Definition::parse(&table(HOLDS)).unwrap();
    assert_eq!(definition.ops[1].precondition(), "it needs a result of hold with the field ids.0");
}

#[test]
fn the_closing_reads_every_key_and_every_id_at_every_node() {
    let run = start(HOLDS);
    let calls = load(&run, 1_000, hold).into_iter();
    let granted = calls.filter_map(|(_, it)| Some((it.key, -it.arg.int().filter(|n| n % 3 == 0)?)));
    let mut want: Vec<_> = granted.collect();
    want.sort();
    for workers in [[0, 2], [1, 3]] {
        let read = workers.into_iter().flat_map(|w| all(run.closing(worker(w)), ok));
        let mut read: Vec<_> = read.map(|call| (call.key, call.arg.int().unwrap())).collect();
        read.sort();
        assert_eq!(read, want);
    }
}

#[test]
fn a_closing_read_that_fails_is_repeated_after_the_others() {
    let run = start("{'keys': 3, 'ops': {'a': {}, 'look': {'reads': true}}}");
    load(&run, 100, ok);
    let mut failures = 0..1;
    let answer = |call: &Call| failures.next().map_or(ok(call), |_| Outcome::Fail("down".into()));
    let calls = all(run.closing(WorkerInfo { worker: 0, workers: 1, nodes: 1 }), answer);
    let calls: Vec<_> = calls.iter().map(ToString::to_string).collect();
    assert_eq!(calls, ["look k0", "look k1", "look k2", "look k0"]);
}

#[test]
fn without_closing_operations_the_load_continues_until_a_success() {
    let run = start("{'ops': {'a': {'value': {'unique': true}}}}");
    load(&run, 8, ok);
    let answer = |call: &Call| match call.arg.int() {
        Some(9) => Outcome::Info("timeout".into()),
        _ => ok(call),
    };
    assert_eq!(all(run.closing(worker(0)), answer), [Call::new("a", 9), Call::new("a", 13)]);
}

fn mistake(text: &str) -> Option<String> {
    let params = Params::stored(table(text));
    let checked = Definition::parse(params.all()).and_then(|it| validate_model(&it, &params));
    checked.err().map(|error| error.to_string())
}

#[test]
fn mistakes_have_a_position_and_a_fix() {
    for (op, want) in [
        ("3", "ops.a: invalid type: integer `3`, expected a table"),
        (
            "{'wieght': 1}",
            "ops.a.wieght: unknown field `wieght`, expected one of `weight`, `value`, `reads`, \
             `closing`, `creates`, `allow`, `occurs`; did you mean `weight`?",
        ),
        ("{'weight': -1}", "ops.a.weight: weight is -1, but must be an integer from 0"),
        ("{'reads': 1}", "ops.a.reads: invalid type: integer `1`, expected true or false"),
        ("{'value': 'unique'}", "ops.a.value: \"unique\" would be sent as text"),
        (
            "{'value': {'x': {'int': [2, 1]}}}",
            "ops.a.value.x.int: int is [2 1], but must be [least",
        ),
        ("{'value': {'one-of': []}}", "ops.a.value.one-of: one-of is [], but must be a list"),
        ("{'value': {'one_of': [1]}}", "ops.a.value.one_of: unknown field `one_of`; did you mean"),
        ("{'value': {'itn': [1, 2]}}", "ops.a.value.itn: unknown field `itn`; did you mean `int`"),
        ("{'value': {'int': [1, 2], 'x': 1}}", "ops.a.value.x: `x` cannot be combined with `int`"),
        (
            "{'value': {'from': 'b', 'field': 'id'}}",
            "ops.a.value.field: `field` cannot be combined",
        ),
        (
            "{'value': {'one-of': [{'from': 'c'}]}}",
            "ops.a.value.one-of.0.from: there is no operation",
        ),
        ("{'value': {'again': 30}}", "ops.a.value.again: again is 30, but must be a probability"),
        ("{'value': {'again': 'a'}}", "ops.a.value.again: there is never a first value"),
        (
            "{'value': {'again': 'b.id'}}",
            "ops.a.value.again: there is never an earlier argument of b",
        ),
        ("{'value': {'from': 'a'}}", "ops.a.value.from: a needs a result of a, but the load never"),
    ] {
        let error = mistake(&format!("{{'ops': {{'a': {op}, 'b': {{}}}}}}")).unwrap();
        assert!(error.starts_with(want), "{error}");
    }
    for (keys, want) in [
        (
            "'kesy': 1",
            "kesy: unknown field `kesy`, expected one of `model`, `params`, `keys`, `key-type`, \
             `ops-per-key`, `settle`, `pairs`, `ignore`, `unordered`, `ops`; did you mean `keys`?",
        ),
        ("'keys': 0", "keys: parameter `keys` is 0"),
        ("'keys': [1, '1']", "keys: parameter `keys` is [1 \"1\"]"),
        ("'settle': '1m'", "settle: parameter `settle` is \"1m\""),
        ("'model': 'registre'", "model: there is no model `registre`; did you mean `register`?"),
        ("'model': 'counter', 'params': {'initail': 1}", "params.initail: there is no parameter"),
        ("'params': {'initial': 1}", "params: without a model, the only parameter is"),
    ] {
        let error = mistake(&format!("{{{keys}, 'ops': {{'read': {{}}}}}}")).unwrap();
        assert!(error.starts_with(want), "{error}");
    }
    assert!(mistake("{}").unwrap().starts_with("ops: there are no operations"));
    assert!(mistake("{'ops': {'a': {'weight': 0}}}").unwrap().starts_with("ops: all weights"));
}

#[test]
fn no_built_in_model_accepts_an_operation_that_it_lacks() {
    for spec in danso_checkers::CHECKERS {
        let text = format!("{{'model': '{}', 'ops': {{'book': {{'value': 1}}}}}}", spec.name);
        let error = mistake(&text).unwrap_or_else(|| panic!("{} accepts it", spec.name));
        assert!(error.starts_with("ops.book: the model"), "{error}");
    }
    let cas = mistake("{'model': 'cas-register', 'ops': {'cas': {'value': 1}}}").unwrap();
    assert!(cas.contains("has no operation `cas 1`; it has: read"), "{cas}");
}

#[test]
fn built_in_models_accept_their_operations() {
    let unique = "{'value': {'unique': true}}";
    let transfer = "{'value': {'from': {'int': [0, 1]}, 'to': {'int': [0, 1]}, 'amount': 1}}";
    let read = "'read': {'reads': true}";
    for (models, ops) in [
        (
            "register cas-register eventual-register last-write-register",
            format!("{read}, 'write': {unique}, 'cas': {{'value': [{{'from': 'read'}}, 1]}}"),
        ),
        ("kv", "'get': {}, 'put': {'value': 'a'}, 'append': {'value': 'b'}, 'delete': {}".into()),
        ("mutex fenced-mutex reentrant-mutex", format!("'acquire': {{}}, 'release': {{}}, {read}")),
        ("semaphore", "'acquire': {'value': 1}, 'release': {'value': 1}".into()),
        ("counter g-counter pn-counter", format!("{read}, 'add': {{'value': 2}}")),
        ("set set-full lin-set g-set or-set", format!("{read}, 'add': {unique}")),
        ("fifo-queue drained-queue total-queue", format!("'enqueue': {unique}, 'dequeue': {{}}")),
        ("stack", format!("'push': {unique}, 'pop': {{}}, 'peek': {{}}")),
        ("append-log", format!("'append': {unique}, 'read': {{'value': {{'from': 'append'}}}}")),
        ("unique-ids fetch-and-increment", "'generate': {}".into()),
        ("bank lin-bank bank-negative-balances", format!("{read}, 'transfer': {transfer}")),
        ("list-append", "'txn': {'value': [['append', 1, {'unique': true}]]}".into()),
    ] {
        for (model, keys) in models.split(' ').flat_map(|it| [(it, ""), (it, "'keys': 2,")]) {
            let text = format!("{{'model': '{model}', {keys} 'ops': {{{ops}}}}}");
            assert_eq!(mistake(&text), None, "{text}");
        }
    }
    let causal = "{'model': 'register', 'params': {'consistency': 'causal'}, 'ops': {'read': {}}}";
    assert_eq!(mistake(causal), None);
    assert_eq!((WORKLOAD.checkers)(&Params::stored(table(causal)))[0].name(), "consistency");
}

#[test]
fn plans_store_exactly_the_keys_of_the_tables() {
    let mut generator = SchemaGenerator::default();
    schema(&mut generator);
    danso_checkers::saga::SagaTable::schema(&mut generator);
    for (table, params) in [("Workload", PARAMS), ("Saga", crate::saga::PARAMS)] {
        let keys = generator.definitions()[table]["properties"].as_object().unwrap();
        assert_eq!(keys.len(), params.len(), "{table}");
        assert!(params.iter().all(|param| keys.contains_key(param.name)), "{table}");
    }
}

const CREATED: &str = "{'keys': 1, 'ops-per-key': 20, 'ops': {'new': {'creates': 'id'}, \
                       'get': {'reads': true, 'value': {'from': 'new.id'}}}}";

fn with_id(id: i64) -> Outcome {
    Outcome::Ok(Value::from_entries([("id", id.into())]))
}

#[test]
fn a_creation_is_repeated_until_it_names_the_key() {
    let (run, mut count) = (start(CREATED), 0);
    let calls = load(&run, 60, |call| {
        count += i64::from(call.key.is_none());
        match count {
            1 => Outcome::Info("timeout".into()),
            2 => Outcome::Fail("refused".into()),
            3 => ok(call),
            id => with_id(id),
        }
    });
    assert!(calls[..4].iter().all(|(_, call)| call.f == "new"));
    assert!(calls.iter().all(|(_, call)| call.key.clone().unwrap_or_default() == call.arg));
    let closing = all(run.closing(WorkerInfo { worker: 0, workers: 1, nodes: 1 }), ok);
    let keys = closing.into_iter().filter_map(|call| call.key);
    assert_eq!(Value::List(keys.collect()), value("[4, 5, 6]"));
    let recovery = load(&run, 2, |_| with_id(7));
    assert_eq!(recovery.iter().filter(|(_, call)| call.f == "new").count(), 1);
}

#[test]
fn workers_wait_only_for_the_first_object() {
    let (run, mut rng) = (start(CREATED), Rng::new(1));
    let [mut first, mut second] = [0, 1].map(|it| run.load(worker(it)));
    let new = Call::new("new", ());
    assert_eq!(first.next(&mut rng), Step::Invoke(new.clone()));
    assert!(matches!(second.next(&mut rng), Step::Wait(_)));
    first.observe(&new, &with_id(1));
    assert!((0..6).any(|_| first.next(&mut rng) == Step::Invoke(new.clone())));
    for _ in 0..10 {
        assert_eq!(second.next(&mut rng), Step::Invoke(Call::new("get", 1).on(1)));
    }
}
