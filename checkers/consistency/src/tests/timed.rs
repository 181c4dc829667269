//! Bounded staleness, literally: an order in real time explains all results once each read may have
//! begun earlier than it did.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers::registry::find;
use danso_checkers_common::testing::{events_of, history, show};
use danso_linearizable::models::{AppendLog, CasRegister, Counter, LinSet};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::time::human;
use danso_vocab::{Event, History, Limits, Model, Ret, Rng, Status, Time, Value, Verdict};

use super::growing::histories;
use super::random;

/// An operation that may have taken effect: it began and ended then.
struct Op<'h> {
    op: danso_vocab::Op<'h>,
    begin: u64,
    end: u64,
    is_moved: bool,
}

fn is_read(f: &str) -> bool {
    matches!(f, "read" | "contains")
}

/// Whether one order explains all results, and has no operation after one that began when it had
/// ended. Each read may have begun this much earlier.
pub(super) fn is_explained<M: Model>(model: &M, history: &History, delay: u64) -> bool {
    let happened =
        history.ops().filter(|op| op.is_ok() || op.status() == Status::Info && !is_read(op.f()));
    let ops: Vec<Op<'_>> = happened
        .map(|op| {
            let is_moved = delay > 0 && is_read(op.f());
            let begin = op.inv_time().0;
            Op {
                op,
                begin: if is_moved { begin.saturating_sub(delay) } else { begin },
                end: op.res_time().filter(|_| op.is_ok()).map_or(u64::MAX, |time| time.0),
                is_moved,
            }
        })
        .collect();
    any_order(model, &ops.iter().collect::<Vec<_>>(), &BTreeMap::new())
}

fn any_order<M: Model>(
    model: &M,
    left: &[&Op<'_>],
    states: &BTreeMap<Option<u32>, M::State>,
) -> bool {
    let precedes = |a: &Op<'_>, b: &Op<'_>| {
        let is_earlier = a.op.process() == b.op.process() && a.op.row() < b.op.row();
        a.end < b.begin || is_earlier && !a.is_moved && !b.is_moved
    };
    // Nothing has to follow from operations of unknown outcome.
    left.iter().all(|next| next.end == u64::MAX)
        || left.iter().enumerate().any(|(at, next)| {
            if left.iter().any(|other| precedes(other, next)) {
                return false;
            }
            let (key, ret) = (next.op.key_id(), next.op.ret());
            let state = states.get(&key).cloned().unwrap_or_else(|| model.init());
            let ret = ret.as_deref().map_or(Ret::Unknown, Ret::Saw);
            let Some(state) = model.step(&state, next.op.f(), &next.op.arg(), ret) else {
                return false;
            };
            let mut states = states.clone();
            states.insert(key, state);
            any_order(model, &[&left[..at], &left[at + 1..]].concat(), &states)
        })
}

/// How much earlier reads must begin at least, if that is enough.
fn smallest_delay<M: Model>(model: &M, history: &History) -> Option<u64> {
    let ends = || history.ops().filter_map(|op| op.res_time());
    let reads = history.ops().filter(|op| is_read(op.f()));
    let delays = reads.flat_map(|read| ends().map(move |end| (read.inv_time() - end).as_nanos()));
    let mut delays: Vec<u64> = delays.map(|delay| delay as u64).chain([0]).collect();
    delays.sort_unstable();
    delays.dedup();
    delays.into_iter().find(|delay| is_explained(model, history, *delay))
}

/// A register of which reads return any of the last values.
struct Recent {
    /// How many writes a read may lack.
    lacks: usize,
}

impl Model for Recent {
    type State = Vec<Value>;

    fn name(&self) -> &'static str {
        "recent"
    }

    fn init(&self) -> Vec<Value> {
        vec![Value::Nil]
    }

    fn step(&self, state: &Vec<Value>, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Vec<Value>> {
        let with = |value: &Value| [&state[..], std::slice::from_ref(value)].concat();
        let last = state.last()?;
        match (f, ret) {
            ("write", _) => Some(with(arg)),
            ("read", Ret::Saw(value)) => {
                let recent = &state[state.len().saturating_sub(self.lacks + 1)..];
                recent.contains(value).then(|| state.clone())
            }
            ("cas", ret) => match arg.pair()? {
                (old, new) if old == last => Some(with(new)),
                _ => (ret == Ret::Unknown).then(|| state.clone()),
            },
            _ => None,
        }
    }
}

/// The number in a sentence after these words.
fn number_after(text: &str, words: &str) -> Option<usize> {
    text.split_once(words)?.1.split(' ').next()?.parse().ok()
}

/// Compares the reported bound with the smallest one. Returns whether there is one, and whether it
/// is 0.
pub(super) fn compare<M: Model>(name: &str, model: &M, history: &History) -> [bool; 2] {
    let check = |staleness: Option<u64>| {
        let mut given: BTreeMap<String, Value> =
            [("consistency".to_owned(), Value::from("bounded-staleness"))].into();
        let bound = staleness.map(|ns| ("staleness".to_owned(), Value::Int(ns as i64)));
        given.extend(bound);
        find(name).unwrap().checker(&given).unwrap().check(history, &Limits::default())
    };
    let (want, finding) = (smallest_delay(model, history), check(None));
    let say = || format!("{name}: {want:?}, {finding:?}\n{}", show(history));
    let verdict = if want.is_some() { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(finding.verdict, verdict, "{}", say());
    let Some(delay) = want.filter(|delay| *delay > 0) else { return [want.is_some(), true] };
    let age = format!("reads are at most {} old", human(Duration::from_nanos(delay)));
    assert!(finding.reason.contains(&age), "{}", say());
    assert_eq!(check(Some(delay)).verdict, Verdict::Valid, "{}", say());
    assert_eq!(check(Some(delay - 1)).verdict, Verdict::Invalid, "{}", say());
    if name == "cas-register" {
        let lacks =
            (0..=history.len()).find(|lacks| is_explained(&Recent { lacks: *lacks }, history, 0));
        let said = number_after(&finding.reason, "the oldest by at least ").unwrap_or(0);
        // Without concurrency there is only one order.
        let mut ops = history.ops().filter(|op| op.status() != Status::Fail);
        let is_serial = ops.clone().all(|op| op.is_ok() && op.f() != "cas")
            && ops.clone().zip(ops.by_ref().skip(1)).all(|(a, b)| a.res_rank() < b.inv_rank());
        let written: Vec<_> =
            history.ops().filter(|op| op.f() == "write").map(|w| w.arg_id()).collect();
        let is_unique = (1..written.len()).all(|at| !written[..at].contains(&written[at]));
        assert!(lacks.is_none_or(|lacks| said <= lacks), "{lacks:?} {}", say());
        assert!(!is_serial || !is_unique || lacks == Some(said), "{lacks:?} {}", say());
    }
    [true, false]
}

/// A copy of a history with some milliseconds between all events.
fn spread(rng: &mut Rng, random: &History) -> History {
    let mut time = 0;
    let events = events_of(random).into_iter().map(|(_, event)| {
        time += rng.between(1, 5) * 1_000_000;
        (Time(time), event)
    });
    history(events.collect::<Vec<(Time, Event)>>())
}

fn bounds_are_the_smallest<M: Model>(
    name: &str,
    model: &M,
    mut random: impl FnMut(&mut Rng) -> History,
) {
    let (mut rng, mut seen) = (Rng::new(seed(31)), [0; 3]);
    for _ in 0..cases(12_000) / 8 {
        let history = random(&mut rng);
        let history = spread(&mut rng, &history);
        if history.ops().any(|op| op.is_ok() && (is_read(op.f()) || op.f() == "cas")) {
            let [is_bounded, is_fresh] = compare(name, model, &history);
            seen[usize::from(is_bounded) + usize::from(is_bounded && is_fresh)] += 1;
        }
    }
    println!("{name}: unbounded, stale and fresh: {seen:?}");
    // No counter of these shows more than was added.
    assert_coverage!(seen[0] > 0 || name == "g-counter", "{name}: {seen:?}");
    assert_coverage!(seen[1..].iter().all(|count| *count > 20), "{name}: {seen:?}");
}

#[test]
fn the_smallest_bound_of_registers_is_reported() {
    bounds_are_the_smallest("cas-register", &CasRegister::new(Value::Nil), random::small);
}

#[test]
fn the_smallest_bound_of_logs_is_reported() {
    bounds_are_the_smallest("append-log", &AppendLog, |rng| histories::random(rng, true));
}

#[test]
fn the_smallest_bound_of_growing_sets_is_reported() {
    bounds_are_the_smallest("g-set", &LinSet, |rng| histories::random(rng, false));
}

#[test]
fn the_smallest_bound_of_growing_counters_is_reported() {
    bounds_are_the_smallest("g-counter", &Counter::new(0), |rng| histories::counter(rng, true));
}
