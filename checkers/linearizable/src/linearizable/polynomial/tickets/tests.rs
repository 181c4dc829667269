//! Comparison with the oracle, on random and on all small histories, and tests of special cases.

use danso_testing::random::exhaustive_ops;
use danso_vocab::{Call, Event, History, Op, Outcome, Process, Time, Value};

use super::super::testing::{Tally, Trial, every, found};
use super::Tickets;
use crate::linearizable::tests::simulate::{self, Shape};
use crate::models::FetchAndIncrement;

fn trial(initial: i64) -> Trial<FetchAndIncrement, Tickets> {
    // The operation with the greatest result could be removed, but no core has more of the others
    // than it needs.
    let units = |_: &[Op<'_>]| Vec::new();
    Trial { model: FetchAndIncrement::new(initial), procedure: Tickets::new(initial), units }
}

#[expect(clippy::ptr_arg, reason = "all behaviours have one type")]
fn behave(state: &mut Vec<i64>, _: &Call) -> Option<Value> {
    state[0] += 1;
    Some((state[0] - 1).into())
}

#[test]
fn agrees_with_the_oracle() {
    let tally = trial(3).fuzz("tickets", 8_000, |rng| {
        let shape = Shape {
            behaviour: behave,
            init: vec![3],
            draw: |_, _, _| Call::new("fai", ()),
            domain: 9,
            unique: false,
            processes: rng.between(2, 6) as usize,
            ops: rng.between(2, 12) as usize,
            crash: *rng.pick(&[0, 10, 30, 50]).unwrap(),
            keys: 0,
            touch: *rng.pick(&[0, 20, 60]).unwrap(),
            lies: rng.below(4),
        };
        simulate::history(rng, &shape)
    });
    tally.shows_both();
    assert_eq!(tally.unsupported, 0);
}

/// All small histories; `DANSO_EXHAUSTIVE_OPS` sets the number of operations.
#[test]
fn every_small_history() {
    let mut kinds = vec![(Call::new("next", ()), None)];
    kinds.extend((0..5).map(|v| (Call::new("next", ()), Some(Value::from(v)))));
    let mut tally = Tally::default();
    every(exhaustive_ops(4), &kinds, |history| {
        trial(1).one(history, &mut tally);
    });
    tally.shows_both();
    assert_eq!(tally.unsupported, 0);
}

fn refuted(answers: &[Option<i64>]) -> (String, Vec<usize>, String) {
    let events = (0..).zip(answers).flat_map(|(i, answer)| {
        let process = Process(i);
        let begin = Event::Invoke { process, node: None, call: Call::new("inc", ()) };
        let outcome = match answer {
            Some(value) => Outcome::Ok((*value).into()),
            None => Outcome::Info("timeout".into()),
        };
        [begin, Event::Complete { process, outcome }]
    });
    let history = History::from_events((1..).map(Time).zip(events)).unwrap();
    found(&*crate::models::testing::checker("fetch-and-increment"), &history)
}

#[test]
fn each_way_to_be_wrong_has_its_words() {
    let same = refuted(&[Some(0), Some(0)]);
    assert_eq!((same.0.as_str(), same.1), ("lost-update", vec![1, 0]));
    assert_eq!(same.2, "p1's inc (#2) and p0's inc (#0) both returned 0");
    let order = refuted(&[Some(1), Some(0)]);
    assert_eq!((order.0.as_str(), order.1), ("reordered", vec![1, 0]));
    assert_eq!(
        order.2,
        "p1's inc (#2) returned 0 although p0's inc (#0) had finished 1 ns before it began and had returned 1"
    );
    let skipped = refuted(&[None, Some(2), None]);
    assert_eq!((skipped.0.as_str(), skipped.1), ("skipped", vec![1, 0]));
    assert_eq!(
        skipped.2,
        "p1's inc (#2) returned 2 although too few operations can have come before it"
    );
    assert_eq!(refuted(&[Some(-1)]).0, "thin-air");
    assert_eq!(refuted(&[Some(9)]).0, "thin-air");
}
