use danso_vocab::{AnyOf, Call, Rng, Value};

use super::super::container::testing::{Subject, refuted, shape, timed};
use super::Drains;
use crate::linearizable::tests::simulate::Shape;
use crate::models::DrainedQueue;

fn act(state: &mut Vec<i64>, call: &Call) -> Option<Value> {
    state.extend(call.arg.int());
    Some(match &*call.f {
        "drain" => state.drain(..state.len().min(3)).collect::<Vec<i64>>().into(),
        "dequeue" if !state.is_empty() => state.remove(0).into(),
        _ => Value::Nil,
    })
}

fn draw(rng: &mut Rng, _: &Shape, fresh: &mut i64) -> Call {
    *fresh += i64::from(rng.chance(3, 4));
    match rng.below(7) {
        0 => Call::new("drain", ()),
        1 | 2 => Call::new("dequeue", ()),
        _ => Call::new("enqueue", *fresh),
    }
}

#[test]
fn agrees_with_the_oracle() {
    // No element can be removed from the result of a drain.
    let queue = Subject { model: AnyOf(DrainedQueue), procedure: Drains, units: |_| Vec::new() };
    let counts = queue.fuzz("drains", |rng| shape(rng, act, draw));
    assert!(counts.unsupported * 2 < counts.valid && counts.silent == 0, "{counts:?}");
}

#[test]
fn a_drain_keeps_the_order() {
    let history = timed(&[
        (0, 1, "enqueue", 1.into(), Value::Nil),
        (2, 3, "enqueue", 2.into(), Value::Nil),
        (4, 5, "drain", Value::Nil, [2, 1].into()),
    ]);
    assert_eq!(refuted("drained-queue", &history).1, [2, 1, 0]);
}
