//! Comparison with the oracle, on random and on all small histories, and tests of special cases.

use danso_checkers_common::index::{Row, indices};
use danso_testing::random::exhaustive_ops;
use danso_vocab::{Call, Event, History, Op, Outcome, Process, Rng, Time, Value};

use super::super::testing::{Tally, Trial, every, found};
use super::super::{DecideOptions, Decision, Polynomial, Subhistory, Unsupported};
use super::Counting;
use crate::linearizable::tests::simulate::{self, Shape};
use crate::models::Counter;

fn trial(initial: i64) -> Trial<Counter, Counting> {
    // Reads can be removed; steps cannot, since reads depend on their number.
    let units = |core: &[Op<'_>]| {
        let reads = core.iter().filter(|op| op.f() == "read");
        reads.map(|op| vec![Row::from(*op)]).collect()
    };
    Trial { model: Counter::new(initial), procedure: Counting::new(initial), units }
}

#[expect(clippy::ptr_arg, reason = "all behaviours have one type")]
fn behave(state: &mut Vec<i64>, call: &Call) -> Option<Value> {
    match crate::models::counter::added(&call.f, &call.arg) {
        None => return Some(state[0].into()),
        Some(by) => state[0] += by,
    }
    Some(Value::Nil)
}

fn up(rng: &mut Rng, _: &Shape, _: &mut i64) -> Call {
    match rng.below(3) {
        0 => Call::new("read", ()),
        1 => Call::new("add", 1),
        _ => Call::new("inc", ()),
    }
}

fn down(rng: &mut Rng, _: &Shape, _: &mut i64) -> Call {
    match rng.below(3) {
        0 => Call::new("read", ()),
        1 => Call::new("add", -2),
        _ => Call::new("dec", 2),
    }
}

fn mixed(rng: &mut Rng, _: &Shape, _: &mut i64) -> Call {
    match rng.below(3) {
        0 => Call::new("read", ()),
        1 => Call::new("add", rng.below(5) as i64 - 2),
        _ => Call::new("decrement", ()),
    }
}

fn shape(rng: &mut Rng) -> Shape {
    Shape {
        behaviour: behave,
        init: vec![2],
        draw: up,
        domain: 6,
        unique: false,
        processes: rng.between(2, 6) as usize,
        ops: rng.between(2, 12) as usize,
        crash: *rng.pick(&[0, 10, 30]).unwrap(),
        keys: 0,
        touch: *rng.pick(&[0, 20, 60]).unwrap(),
        lies: rng.below(6),
    }
}

#[test]
fn agrees_with_the_oracle() {
    for (name, draw) in
        [("counting up", up as fn(&mut Rng, &Shape, &mut i64) -> Call), ("counting down", down)]
    {
        let tally = trial(2).fuzz(name, 6_000, |rng| {
            let shape = Shape { draw, ..shape(rng) };
            simulate::history(rng, &shape)
        });
        tally.shows_both();
        assert_eq!(tally.unsupported, 0, "{tally:?}");
    }
}

#[test]
fn agrees_with_the_oracle_on_steps_of_several_sizes() {
    fn sizes<const SIGN: i64>(rng: &mut Rng, _: &Shape, _: &mut i64) -> Call {
        match rng.below(7) as i64 {
            size @ 0..4 => Call::new("add", SIGN * size),
            _ => Call::new("read", ()),
        }
    }
    for draw in [sizes::<1>, sizes::<-1>] {
        let tally = trial(2).fuzz("counting sizes", 4_000, |rng| {
            let shape = Shape { draw, ..shape(rng) };
            simulate::history(rng, &shape)
        });
        tally.shows_both();
        assert!(tally.unsupported * 8 < tally.valid, "{tally:?}");
    }
}

#[test]
fn agrees_with_the_search_on_longer_histories() {
    trial(2).longer("counting longer", 100, |rng| {
        let shape = Shape {
            ops: rng.between(30, 100) as usize,
            processes: rng.between(3, 8) as usize,
            crash: *rng.pick(&[0, 2]).unwrap(),
            lies: rng.below(3),
            ..shape(rng)
        };
        simulate::history(rng, &shape)
    });
}

#[test]
fn bounds_agree_with_the_oracle() {
    let tally = trial(2).fuzz("counting mixed", 6_000, |rng| {
        let shape = Shape { draw: mixed, ..shape(rng) };
        simulate::history(rng, &shape)
    });
    tally.shows_both();
}

/// All small histories; `DANSO_EXHAUSTIVE_OPS` sets the number of operations.
#[test]
fn every_small_history() {
    let mut kinds = vec![(Call::new("inc", ()), Some(Value::Nil)), (Call::new("inc", ()), None)];
    kinds.extend((0..4).map(|v| (Call::new("read", ()), Some(Value::from(v)))));
    let mut tally = Tally::default();
    every(exhaustive_ops(3), &kinds, |history| {
        trial(0).one(history, &mut tally);
    });
    tally.shows_both();
    assert_eq!(tally.unsupported, 0, "{tally:?}");
}

fn history(lines: &[(u32, &'static str, Option<i64>)]) -> History {
    let event = |(process, word, value): &(u32, &'static str, Option<i64>)| {
        let process = Process(*process);
        let value = value.map_or(Value::Nil, Value::Int);
        match *word {
            "ok" => Event::Complete { process, outcome: Outcome::Ok(value) },
            f => Event::Invoke { process, node: None, call: Call::new(f, value) },
        }
    };
    History::from_events((1..).map(Time).zip(lines.iter().map(event))).unwrap()
}

fn decide(history: &History, initial: i64) -> Decision {
    let rows: Vec<Row> = indices(history.len()).collect();
    Counting::new(initial).decide(&Subhistory { history, rows: &rows }, &DecideOptions::default())
}

fn refuted(history: &History, initial: i64) -> (String, Vec<usize>, String) {
    found(&*crate::models::counter(initial), history)
}

/// Each read is within its bounds.
#[test]
fn bounds_are_not_enough() {
    let history = history(&[
        (0, "read", None),
        (1, "inc", None),
        (0, "ok", Some(1)),
        (2, "inc", None),
        (2, "ok", None),
        (3, "read", None),
        (3, "ok", Some(1)),
        (1, "ok", None),
    ]);
    let (name, rows, because) = refuted(&history, 0);
    assert_eq!((&*name, rows), ("stale-read", vec![3, 2, 1, 0]));
    assert_eq!(
        because,
        "no order with p0's read (#0), p1's inc (#1) and p2's inc (#3) explains p3's read (#5) returning 1"
    );
}

#[test]
fn steps_of_two_need_even_distances() {
    let lines = [(0, "add", Some(2)), (0, "ok", None), (0, "read", None), (0, "ok", Some(4))];
    let (name, rows, _) = refuted(&history(&lines), 1);
    assert_eq!((&*name, rows), ("thin-air", vec![1, 0]));
}

#[test]
fn what_only_goes_up_is_never_below_where_it_began() {
    let read = history(&[(0, "read", None), (0, "ok", Some(4))]);
    let (name, rows, because) = refuted(&read, 5);
    assert_eq!((&*name, rows), ("thin-air", vec![0]));
    assert_eq!(
        because,
        "p0's read (#0) returned 4 although the counter began at 5 and only goes up"
    );
}

#[test]
fn the_unusual_is_unfit_or_trivial() {
    let add = |by| history(&[(0, "add", by), (0, "ok", None)]);
    assert!(matches!(decide(&add(None), 0), Err(Unsupported(_))));
    assert_eq!(decide(&add(Some(i64::MIN)), -5), Ok(None));
    assert_eq!(decide(&History::default(), 0), Ok(None));
    let lines = [(0, "add", Some(i64::MIN)), (1, "add", Some(i64::MAX)), (0, "ok", None)];
    let reads = [(0, "read", None), (0, "ok", Some(i64::MAX))];
    // Out of range: only the search knows how the model wraps.
    let decision = decide(&history(&[&lines[..], &reads].concat()), i64::MAX);
    assert_eq!(decision, Err(Unsupported("numbers that large wrap around".to_owned())));
}

#[test]
fn updates_that_no_later_read_shows_are_lost() {
    let counted = |reads: &[i64]| {
        let mut lines = vec![(0, "inc", None), (0, "ok", None), (0, "inc", None), (0, "ok", None)];
        for value in reads {
            lines.extend([(1, "read", None), (1, "ok", Some(*value))]);
        }
        let (name, rows, _) = refuted(&history(&lines), 0);
        (name, rows)
    };
    assert_eq!(counted(&[1]), ("lost-update".to_owned(), vec![2, 1, 0]));
    assert_eq!(counted(&[0, 1]), ("lost-update".to_owned(), vec![2, 1, 0]));
    let sizes = [(0, "add", Some(2)), (0, "ok", None), (0, "add", Some(3)), (0, "ok", None)];
    let read = [(1, "read", None), (1, "ok", Some(3))];
    let late = history(&[sizes, [read[0], read[1], read[0], read[1]]].concat());
    let (name, rows, _) = refuted(&late, 0);
    assert_eq!((&*name, rows), ("lost-update", vec![2, 1, 0]));
    // The update was only visible late.
    assert_eq!(counted(&[1, 2]), ("stale-read".to_owned(), vec![2, 1, 0]));
}
