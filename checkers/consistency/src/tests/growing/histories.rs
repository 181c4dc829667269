//! Random small histories of logs, sets, counters and queues.

use std::collections::BTreeMap;

use danso_checkers_common::testing::history;
use danso_vocab::{Call, Event, History, NodeId, Outcome, Process, Rng, Time, Value};

/// Events of concurrent processes, whose calls and results are drawn. `end` gets the process and
/// its call, and whether the result is known.
pub(in super::super) fn events(
    rng: &mut Rng,
    most: u64,
    mut begin: impl FnMut(&mut Rng, usize) -> Call,
    mut end: impl FnMut(&mut Rng, usize, &Call, bool) -> Value,
) -> Vec<(Time, Event)> {
    let (processes, ops) = (rng.between(1, 3), rng.between(2, most));
    let unknown = if rng.chance(1, 2) { 0 } else { 15 };
    let is_serial = rng.chance(1, 2);
    let mut open: Vec<(Process, Option<Call>)> =
        (0..processes as u32).map(|process| (Process(process), None)).collect();
    let (mut events, mut begun, mut time) = (Vec::new(), 0, 0);
    let mut seat = 0;
    while begun < ops || open.iter().any(|(_, call)| call.is_some()) {
        time += 1;
        if !is_serial || open[seat].1.is_none() {
            seat = rng.below(processes) as usize;
        }
        let (process, call) = &mut open[seat];
        let Some(done) = call.take() else {
            if begun < ops {
                begun += 1;
                let made = begin(rng, seat);
                let node = Some(NodeId(seat as u16 + 1));
                let invoke = Event::Invoke { process: *process, node, call: made.clone() };
                events.push((Time(time), invoke));
                *call = Some(made);
            }
            continue;
        };
        let is_known = rng.below(100) >= unknown;
        let ret = end(rng, seat, &done, is_known);
        let outcome = if is_known { Outcome::Ok(ret) } else { Outcome::Info("timeout".into()) };
        events.push((Time(time), Event::Complete { process: *process, outcome }));
        if !is_known {
            process.0 += processes as u32;
        }
    }
    events
}

/// A process adds an entry after it or another one did, and a third one reads both, perhaps too
/// early.
fn chained(rng: &mut Rng, is_log: bool) -> History {
    let (second, late) = (rng.below(2) as u32, rng.chance(1, 2));
    let (add, other) =
        if is_log { ("append", "y") } else { ("add", *rng.pick(&["x", "y"]).unwrap()) };
    let entries = |values: &[i64]| Value::List(values.iter().copied().map(Value::Int).collect());
    let first = if late { vec![] } else { vec![1] };
    let last = if other == "x" { [first, vec![2]].concat() } else { vec![2] };
    let ops = [
        (0, add, "x", Value::Int(1), Value::Nil),
        (second, "read", "x", Value::Nil, entries(&[1])),
        (second, add, other, 2.into(), Value::Nil),
        (2, "read", other, Value::Nil, entries(&last)),
        (2, "read", "x", Value::Nil, entries(if late { &[] } else { &[1] })),
    ];
    // Without the read in between, only the order of the process counts.
    let skipped = if rng.chance(1, 2) { 1 } else { ops.len() };
    let count = if other == "x" { 4 } else { 5 };
    let mut events = Vec::new();
    for (at, (process, f, key, arg, ret)) in ops.into_iter().enumerate().take(count) {
        if at != skipped {
            let (process, call) = (Process(process), Call::new(f, arg).on(key));
            events.push((Time(2 * at as u64 + 1), Event::Invoke { process, node: None, call }));
            let outcome = Outcome::Ok(ret);
            events.push((Time(2 * at as u64 + 2), Event::Complete { process, outcome }));
        }
    }
    history(events)
}

/// A log or a growing set whose reads show some of what was added, mostly more than before.
pub(in super::super) fn random(rng: &mut Rng, is_log: bool) -> History {
    if rng.chance(1, 8) {
        return chained(rng, is_log);
    }
    let (keys, repeated) = (rng.between(1, 2), if rng.chance(1, 3) { 20 } else { 0 });
    let (places, is_strange) = (rng.chance(1, 2), rng.chance(1, 8));
    // How often a read forgets what was seen before.
    let forgets = if rng.chance(1, 2) { 2 } else { 10 };
    let mut next = 0;
    let begin = |rng: &mut Rng, _: usize| {
        let key = if rng.below(keys) == 0 { "x" } else { "y" };
        next += 1;
        let value = if rng.below(100) < repeated { 1 } else { next };
        let call = match (rng.below(6), is_log) {
            (0..=2, true) => Call::new("append", value),
            (0..=2, false) => Call::new("add", value),
            (3, true) => Call::new("read", rng.below(3) as i64),
            (3, false) => Call::new("contains", rng.between(1, next as u64) as i64),
            _ => Call::new("read", ()),
        };
        call.on(key)
    };
    let mut added = BTreeMap::<Value, Vec<Value>>::default();
    // By process and key: which of the entries it sees.
    let mut seen = BTreeMap::<(usize, Value), Vec<bool>>::default();
    let end = |rng: &mut Rng, seat: usize, call: &Call, is_known: bool| {
        let key = call.key.clone().unwrap();
        let all = added.entry(key.clone()).or_default();
        if matches!(&*call.f, "append" | "add") {
            if is_known || rng.chance(1, 2) {
                all.push(call.arg.clone());
                let seen = seen.entry((seat, key)).or_default();
                seen.resize(all.len(), false);
                *seen.last_mut().unwrap() = !rng.chance(1, forgets);
            }
            return if places && is_log { (all.len() as i64 - 1).into() } else { Value::Nil };
        }
        let seen = seen.entry((seat, key)).or_default();
        if rng.chance(1, forgets) {
            seen.clear();
        }
        seen.resize(all.len(), false);
        seen.iter_mut().for_each(|seen| *seen |= rng.chance(1, 3));
        let mut list: Vec<Value> = if is_log {
            let count = seen.iter().filter(|seen| **seen).count();
            all.iter().take(count).cloned().collect()
        } else {
            let shown = all.iter().zip(&*seen).filter(|(_, seen)| **seen);
            let mut shown: Vec<Value> = shown.map(|(value, _)| value.clone()).collect();
            shown.dedup();
            shown
        };
        if is_strange && list.len() > 1 && rng.chance(1, 3) {
            list.swap(0, 1);
        }
        match (&*call.f, call.arg.int()) {
            ("contains", _) => list.contains(&call.arg).into(),
            (_, Some(place)) => list.get(place as usize).cloned().unwrap_or_default(),
            _ => Value::List(list),
        }
    };
    history(events(rng, 6, begin, end))
}

/// A counter whose reads show some of what was added.
pub(in super::super) fn counter(rng: &mut Rng, grows: bool) -> History {
    let (mut sum, mut last) = (0, 0);
    let begin = |rng: &mut Rng, _: usize| match rng.below(2) {
        0 => Call::new("read", ()),
        _ if grows || rng.chance(2, 3) => Call::new("add", rng.between(1, 2) as i64),
        _ => Call::new("add", -1),
    };
    let end = |rng: &mut Rng, _: usize, call: &Call, is_known: bool| {
        if call.f == "read" {
            return if rng.chance(2, 3) { sum.into() } else { last.into() };
        }
        if is_known || rng.chance(1, 2) {
            last = sum;
            sum += call.arg.int().unwrap();
        }
        Value::Nil
    };
    history(events(rng, 7, begin, end))
}
