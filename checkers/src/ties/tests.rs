//! Compares [`untie`] with the definition: an order of all operations that keeps to time and to the
//! order of every process.

use std::convert::Infallible;

use danso_checkers_common::testing::{Shape, events, history, mutate, show};
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, History, Limits, Op, Rng, Status, Value, Verdict};

use super::{untie, variants};
use crate::find;

/// Whether `a` must precede `b`.
fn precedes(a: &Op<'_>, b: &Op<'_>) -> bool {
    a.res_rank() < b.inv_rank() || (a.process() == b.process() && a.row() < b.row())
}

/// Whether some order of the register's operations in which none of `done` remains explains all
/// reads from `value` on.
fn explained(ops: &[Op<'_>], done: u32, value: &Value) -> bool {
    let open = |i: &usize| done >> i & 1 == 0;
    if (0..ops.len()).filter(open).all(|i| !ops[i].is_ok()) {
        return true;
    }
    (0..ops.len()).filter(open).any(|i| {
        let blocked = (0..ops.len())
            .filter(open)
            .any(|j| j != i && ops[j].status() == Status::Ok && precedes(&ops[j], &ops[i]));
        let reads = ops[i].f() == "read";
        let wrong = reads && ops[i].ret().is_some_and(|ret| *ret != *value);
        let after = if reads { value.clone() } else { ops[i].arg().into_owned() };
        !blocked && !wrong && explained(ops, done | 1 << i, &after)
    })
}

/// A history of a register from a clock that often stands still.
fn random(rng: &mut Rng) -> History {
    let shape = Shape { processes: 3, ops: 7, nodes: 0, unknown: 10, failed: 10 };
    let mut state = Value::Nil;
    let call = |rng: &mut Rng| match rng.below(2) {
        0 => Call::new("read", ()),
        _ => Call::new("write", rng.below(3) as i64),
    };
    let mut events = events(rng, shape, call, |_, call, _| {
        if &*call.f == "read" {
            return Some(state.clone());
        }
        state = call.arg.clone();
        Some(Value::Nil)
    });
    if rng.chance(2, 3) {
        mutate(rng, &mut events, |rng, value| {
            let read = !value.is_nil();
            if read {
                *value = Value::Int(rng.below(3) as i64);
            }
            read
        });
    }
    let coarse = rng.between(1, 4);
    events.iter_mut().for_each(|(time, _)| time.0 /= coarse);
    history(events)
}

#[test]
fn verdicts_are_those_of_the_definition() {
    let checker = find("register").unwrap().starting(Value::Nil).unwrap().into_checker();
    let check = |history: &History| checker.check(history, &Limits::default());
    let mut rng = Rng::new(seed(42));
    let (mut corrected, mut doubtful, cases) = (0, 0, cases(20_000));
    for _ in 0..cases {
        let history = random(&mut rng);
        let ops: Vec<Op<'_>> = history.ops().filter(|op| op.status() != Status::Fail).collect();
        let wanted =
            if explained(&ops, 0, &Value::Nil) { Verdict::Valid } else { Verdict::Invalid };
        let again = |history: &History| Ok::<_, Infallible>(check(history));
        let Ok(untied) = untie(&history, check(&history), |finding| finding.verdict, again);
        if untied.doubtful {
            doubtful += 1;
            continue;
        }
        assert_eq!(untied.result.verdict, wanted, "{}", show(&history));
        if let Some(used) = &untied.history {
            assert!(variants(&history).any(|variant| show(&variant) == show(used)));
            corrected += u64::from(wanted == Verdict::Invalid);
        }
    }
    assert!(corrected > cases / 1000, "{corrected} of {cases} needed the order of processes");
    assert!(doubtful < cases / 200, "{doubtful} of {cases} were not decided");
}
