//! Sequential consistency of counters, sets and queues: all orders are tried with the
//! specification.

use danso_checkers::registry::find;
use danso_checkers_common::testing::{history, show};
use danso_linearizable::models::{Bag, Counter, FifoQueue, LinSet, PriorityQueue, Stack};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{AnyOf, Call, History, Limits, Model, Ret, Rng, Status, Value, Verdict};

use super::growing::histories::{counter, events};
use super::oracle::any_order;

/// Whether one order of all operations explains their results.
pub(super) fn is_sequential<M: Model>(model: &M, history: &History) -> bool {
    let rows: Vec<usize> =
        history.ops().filter(|op| op.status() != Status::Fail).map(|op| op.row()).collect();
    let uncertain: Vec<usize> =
        rows.iter().copied().filter(|row| !history.row(*row).is_ok()).collect();
    let before = |a: usize, b: usize| a < b && history.row(a).process() == history.row(b).process();
    let fits = |order: &[usize]| {
        let keys = order.iter().map(|row| history.row(*row).key_id());
        keys.collect::<std::collections::BTreeSet<_>>().into_iter().all(|key| {
            let mut ops = order.iter().map(|row| history.row(*row)).filter(|op| op.key_id() == key);
            let last = ops.try_fold(model.init(), |state, op| {
                let ret = op.ret();
                model.step(&state, op.f(), &op.arg(), ret.as_deref().map_or(Ret::Unknown, Ret::Saw))
            });
            last.is_some()
        })
    };
    (0..1_u32 << uncertain.len()).any(|chosen| {
        let happened = rows.iter().copied().filter(|row| {
            let place = uncertain.iter().position(|other| other == row);
            place.is_none_or(|place| chosen >> place & 1 == 1)
        });
        any_order(&mut Vec::new(), &happened.collect::<Vec<_>>(), &before, &fits)
    })
}

/// A history of something whose elements are taken out, in some order.
fn queue(rng: &mut Rng, add: &'static str, take: &'static str) -> History {
    let (mut next, keys) = (0, rng.between(1, 2));
    let mut there = Vec::<Value>::new();
    let begin = |rng: &mut Rng, _: usize| {
        next += 1;
        let call = if rng.chance(1, 2) { Call::new(add, next) } else { Call::new(take, ()) };
        if keys == 1 { call } else { call.on(["x", "y"][rng.below(2) as usize]) }
    };
    let end = |rng: &mut Rng, _: usize, call: &Call, is_known: bool| {
        if call.f == add {
            if is_known || rng.chance(1, 2) {
                there.push(call.arg.clone());
            }
            return Value::Nil;
        }
        match there.len() {
            0 => Value::Nil,
            _ if rng.chance(1, 8) => Value::Nil,
            count => {
                there.remove(if rng.chance(2, 3) { 0 } else { rng.below(count as u64) as usize })
            }
        }
    };
    history(events(rng, 7, begin, end))
}

/// A set from which elements are removed.
fn set(rng: &mut Rng) -> History {
    let mut now = std::collections::BTreeSet::new();
    let begin = |rng: &mut Rng, _: usize| match rng.below(5) {
        0 => Call::new("read", ()),
        1 => Call::new("contains", rng.between(1, 2) as i64),
        2 => Call::new("remove", rng.between(1, 2) as i64),
        _ => Call::new("add", rng.between(1, 2) as i64),
    };
    let end = |rng: &mut Rng, _: usize, call: &Call, _: bool| {
        let was_in = now.contains(&call.arg);
        match &*call.f {
            "read" => return Value::List(now.iter().cloned().collect()),
            "contains" => return (was_in != rng.chance(1, 6)).into(),
            "add" => _ = now.insert(call.arg.clone()),
            _ => _ = now.remove(&call.arg),
        }
        match rng.below(3) {
            0 => Value::Nil,
            1 => (was_in == (call.f == "remove")).into(),
            _ => (was_in != (call.f == "remove") && rng.chance(1, 4)).into(),
        }
    };
    history(events(rng, 7, begin, end))
}

fn compare<M: Model>(name: &str, model: &M, mut random: impl FnMut(&mut Rng) -> History) {
    let (mut rng, mut seen) = (Rng::new(seed(25)), [0; 2]);
    let given = [("consistency".to_owned(), Value::from("sequential"))].into();
    let checker = find(name).unwrap().checker(&given).unwrap();
    for _ in 0..cases(8_000) / 4 {
        let history = random(&mut rng);
        let finding = checker.check(&history, &Limits::default());
        if finding.reason.starts_with("no read") {
            continue;
        }
        let want = is_sequential(model, &history);
        let say = || format!("{name}: {finding:?}\n{}", show(&history));
        assert_eq!(
            finding.verdict,
            if want { Verdict::Valid } else { Verdict::Invalid },
            "{}",
            say()
        );
        seen[usize::from(want)] += 1;
    }
    assert_coverage!(seen.iter().all(|count| *count > 20), "{name}: {seen:?}");
}

#[test]
fn other_objects_are_sequential_if_an_order_explains_them() {
    compare("counter", &Counter::new(0), |rng| counter(rng, false));
    compare("g-counter", &Counter::new(0), |rng| counter(rng, true));
    compare("lin-set", &LinSet, set);
    compare("fifo-queue", &FifoQueue, |rng| queue(rng, "enqueue", "dequeue"));
    compare("stack", &Stack, |rng| queue(rng, "push", "pop"));
    compare("priority-queue", &PriorityQueue::min(), |rng| queue(rng, "insert", "poll"));
    compare("bag", &AnyOf(Bag), |rng| queue(rng, "add", "remove"));
}
