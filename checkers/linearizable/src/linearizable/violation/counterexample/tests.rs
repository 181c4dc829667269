//! Counterexamples of models without hints: their sentences and their sizes.

pub(in crate::linearizable) mod models;
mod properties;

use std::collections::BTreeMap;

use danso_testing::random::cases;
use danso_vocab::{Anomaly, Figure, History, Limits, Rng, Value, Verdict};

use crate::linearizable;
use crate::models::testing::checker;
use crate::shrink::shrink;
use models::{PAYMENTS, Plain, QUEUE, SEAT, SUM, Service, in_turn, racing};

type Done = (&'static str, Value, Option<Value>);

fn done(f: &'static str, arg: impl Into<Value>, ret: impl Into<Value>) -> Done {
    (f, arg.into(), Some(ret.into()))
}

fn anomaly(model: Plain, history: &History) -> Anomaly {
    let finding = linearizable(model).check(history, &Limits::default());
    assert_eq!(finding.verdict, Verdict::Invalid, "{}", finding.reason);
    finding.anomalies.into_iter().next().unwrap()
}

fn ids(anomaly: &Anomaly) -> Vec<u32> {
    anomaly.ops.iter().map(|id| id.0).collect()
}

fn shrunk(model: Plain, history: &History) -> Vec<u32> {
    shrink(history, &*linearizable(model), &Limits::default()).unwrap().rows
}

/// Thirty operations that leave the seat free.
fn bookings() -> impl Iterator<Item = Done> {
    let round =
        |_| [done("hold", 2, "held"), done("hold", 0, "taken"), done("cancel", 2, "cancel")];
    (0..10).flat_map(round)
}

#[test]
fn a_seat_that_is_held_twice_needs_two_operations() {
    let twice = [done("hold", 0, "held"), done("look", (), 0), done("hold", 1, "held")];
    let history = in_turn(bookings().chain(twice));
    let sentence = |expected| {
        format!(
            "p32's hold 1 (#64) returned held, but the model expects {expected}: p30's hold 0 (#60) \
             returned held and leaves the state [0, 0]"
        )
    };
    let found = anomaly(SEAT, &history);
    assert_eq!((ids(&found), found.because.replace('"', "")), (vec![64, 60], sentence("taken")));
    let tried = anomaly(Plain { lists: false, ..SEAT }, &history);
    assert_eq!(tried.because.replace('"', ""), sentence("another result, such as taken"));
    assert_eq!(shrunk(SEAT, &history), [30, 32]);
}

#[test]
fn a_booking_that_is_cancelled_twice_is_listed() {
    let first = [done("hold", 1, "held"), done("cancel", 1, "cancel")];
    let second = [done("hold", 0, "held"), done("cancel", 1, "cancel")];
    let history = in_turn(bookings().chain(first).chain(second));
    assert_eq!(ids(&anomaly(SEAT, &history)), [66, 62, 60]);
}

#[test]
fn a_shrunk_history_reaches_the_first_state_directly() {
    let adds = [20, 30, 40, 50, 60, 70, 7, -270, 100].map(|by| done("add", by, ()));
    let history = in_turn(adds.into_iter().chain([done("read", (), 7)]));
    assert_eq!(shrunk(SUM, &history), [6, 8, 9]);
}

/// A deposit of 10 returns the total after the first deposit with its id.
#[test]
fn a_repeated_request_is_listed_with_the_first_one() {
    let deposits = Plain {
        behaviour: |ids, call| {
            let id = call.arg.int()?;
            if !ids.contains(&id) {
                ids.push(id);
            }
            Some(Value::Int(10 + 10 * ids.iter().position(|it| *it == id)? as i64))
        },
        ..PAYMENTS
    };
    let history = [(4, 10), (1, 20), (3, 30), (4, 40)].map(|(id, sum)| done("deposit", id, sum));
    let history = in_turn(history);
    assert_eq!(ids(&anomaly(deposits, &history)), [6, 0]);
    assert_eq!(shrunk(deposits, &history), [0, 3]);
}

#[test]
fn a_result_that_never_occurs_is_not_invented() {
    let history = in_turn([done("hold", 0, "held"), done("hold", 1, "held")]);
    let because = anomaly(Plain { lists: false, ..SEAT }, &history).because;
    assert!(because.contains(", which the model does not allow: p0's hold 0 (#0)"), "{because}");
}

#[test]
fn an_unknown_outcome_that_is_needed_elsewhere_is_named() {
    let cancel = ("cancel", 0.into(), None);
    let first = [done("hold", 0, "held"), cancel, done("hold", 1, "held")];
    let second = [done("cancel", 1, "cancel"), done("hold", 0, "held"), done("hold", 1, "held")];
    let found = anomaly(SEAT, &in_turn(first.into_iter().chain(second)));
    assert_eq!(ids(&found), [10, 8]);
    let line = "p1's cancel 0 (#2), of unknown outcome, would explain it, but not together with the \
                other results";
    assert!(found.lines().iter().any(|it| it == line), "{found:#?}");
}

#[test]
fn a_long_beginning_is_replaced_by_its_state() {
    let adds = (0..200).map(|_| done("add", 2, ()));
    let history = in_turn(adds.chain([done("read", (), 398)]));
    let found = anomaly(Plain { lists: false, ..SUM }, &history);
    assert_eq!(
        found.because,
        "p200's read (#400) returned 398, but the model expects another result, such as 400: \
         p199's add 2 (#398) leaves the state [400]"
    );
    assert_eq!(ids(&found), [400, 398]);
    assert_eq!(found.lines()[0], "before the first listed operation, the state can be [398]");
    let Some(Figure::Orders(orders)) = &found.figure else { panic!("{found:#?}") };
    let steps: Vec<_> = orders[0].steps.iter().map(|step| (step.op.0, &*step.state)).collect();
    assert_eq!(steps, [(396, "[398]"), (398, "[400]")]);
    assert_eq!(shrunk(SUM, &history).len(), 201, "every step is needed to reach the sum");
}

#[test]
fn independent_changes_are_left_out() {
    let payments = (0..300).map(|key| done("pay", key, "charged"));
    let history = in_turn(payments.chain([done("pay", 17, "charged")]));
    let found = anomaly(PAYMENTS, &history);
    assert_eq!(ids(&found), [600, 34], "{found:#?}");
    assert!(found.because.ends_with("the listed operations leave the state [17]"), "{found:#?}");
    assert_eq!(shrunk(PAYMENTS, &history), [17, 300]);
}

#[test]
fn an_element_that_leaves_too_early_is_listed_with_its_origin() {
    let puts = (0..20).map(|element| done("put", element, ()));
    let takes = (0..10).chain([12]).map(|element| done("take", (), element));
    let found = anomaly(QUEUE, &in_turn(puts.chain(takes)));
    assert_eq!(ids(&found), [60, 24, 20], "{found:#?}");
}

#[test]
fn a_built_in_model_without_a_pattern_gets_a_short_counterexample() {
    let adds = (0..50).map(|nth| done("add", 2 + 2 * (nth % 2), ()));
    let open = [("add", 2.into(), None), done("read", (), 151)];
    let finding = checker("counter").check(&in_turn(adds.chain(open)), &Limits::default());
    let found = &finding.anomalies[0];
    assert!(found.ops.len() <= 2 && found.because.contains("such as 15"), "{found:#?}");
}

/// The sizes of the counterexamples and of the shrunk histories of a service with a race.
fn sizes(histories: u64, service: Service) -> [BTreeMap<usize, u64>; 2] {
    let (checker, limits) = (linearizable(Plain { lists: false, ..SEAT }), Limits::default());
    let mut sizes = [BTreeMap::new(), BTreeMap::new()];
    for seed in 0..histories {
        let history = racing(&mut Rng::new(seed), service);
        let finding = checker.check(&history, &limits);
        assert_ne!(finding.verdict, Verdict::Unknown, "seed {seed}: {}", finding.reason);
        let Some(found) = finding.anomalies.first() else { continue };
        assert!(found.because.contains("the model expects"), "seed {seed}: {found:#?}");
        *sizes[0].entry(found.ops.len()).or_default() += 1;
        let small = shrink(&history, &*checker, &limits).unwrap();
        *sizes[1].entry(small.rows.len()).or_default() += 1;
    }
    sizes
}

/// The percentage of sizes above six.
fn percent_long(sizes: &BTreeMap<usize, u64>) -> u64 {
    (100 * sizes.range(7..).map(|(_, n)| n).sum::<u64>()).div_ceil(sizes.values().sum())
}

fn races_are_short(histories: u64) {
    for unknown in [0, 100, 500] {
        let [found, shrunk] = sizes(histories, Service { ops: 200, correct_ops: 60, unknown });
        println!("{unknown} of 10,000 unknown: {found:?}, shrunk {shrunk:?}");
        // A shrunk history must also lead from the initial state to the race.
        assert!(percent_long(&found) <= 1 && percent_long(&shrunk) <= 7, "{found:?} {shrunk:?}");
    }
}

#[test]
fn a_race_for_a_seat_needs_at_most_six_operations() {
    races_are_short(20);
}

#[test]
#[ignore = "nightly"]
fn a_race_for_a_seat_nearly_always_needs_at_most_six_operations() {
    races_are_short(cases(2_000).min(10_000));
}

#[test]
#[ignore = "nightly"]
fn a_race_after_many_operations_is_as_short() {
    let [found, shrunk] = sizes(1, Service { ops: 101_000, correct_ops: 100_000, unknown: 0 });
    assert_eq!((found.range(..=6).count(), shrunk.range(..=6).count()), (1, 1));
}

#[test]
fn the_sentence_begins_with_the_difference_from_the_closest_result() {
    let behaviour = |all: &mut Vec<i64>, call: &danso_vocab::Call| {
        all.extend(call.arg.int());
        let list = || Value::List(all.iter().copied().map(Value::Int).collect());
        Some(if call.arg.is_nil() { list() } else { Value::Nil })
    };
    let because = |len: i64| {
        let listed = (0..=len).map(|n| Value::Int(if n == len - 1 { -1 } else { n }));
        let last = [("add", len.into(), None), done("list", (), Value::List(listed.collect()))];
        let history = in_turn((0..len).map(|n| done("add", n, ())).chain(last));
        anomaly(Plain { behaviour, ..QUEUE }, &history).because
    };
    for (len, beginning) in [
        (
            2,
            "result[1] is -1, expected 1: p3's list (#6) returned [0 -1 2], but the model expects [0 1",
        ),
        (
            200,
            "result[199] is -1, expected 199, in the result of p201's list (#402), compared with the",
        ),
    ] {
        assert!(because(len).starts_with(beginning), "{}", because(len));
    }
}
