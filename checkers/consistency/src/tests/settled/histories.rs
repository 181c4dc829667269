//! Random histories that end with reads of each replica.

use std::collections::BTreeMap;

use danso_checkers_common::testing::history;
use danso_vocab::{Call, Event, History, NodeId, Outcome, Process, Rng, Time, Value};

use super::Kind;
use crate::tests::growing::histories::events;

/// What was written to an object.
#[derive(Default)]
struct Written {
    acknowledged: Vec<Value>,
    unknown: Vec<Value>,
}

/// A state that the writes may leave, or nearly so.
fn state(rng: &mut Rng, kind: Kind, written: &Written) -> Value {
    let mut all = written.acknowledged.clone();
    all.extend(written.unknown.iter().filter(|_| rng.chance(1, 2)).cloned());
    let is_odd = rng.chance(1, 10);
    match kind {
        Kind::Register => {
            let last = if is_odd { 0 } else { all.len().saturating_sub(2) };
            rng.pick(&all[last..]).cloned().unwrap_or_default()
        }
        Kind::Counter => {
            let sum: i64 = all.iter().filter_map(Value::int).sum();
            (sum - i64::from(is_odd)).max(0).into()
        }
        Kind::Log | Kind::Set => {
            if is_odd {
                all.pop();
            } else if kind == Kind::Log && all.len() > 1 && rng.chance(1, 10) {
                all.swap(0, 1);
            }
            Value::List(all)
        }
    }
}

/// What a read of a part returns in this state, or nearly always.
fn part(rng: &mut Rng, kind: Kind, state: &Value) -> (Call, Value) {
    let (list, at) = (state.list().unwrap_or_default(), rng.below(3) as i64);
    let is_odd = rng.chance(1, 5);
    if kind == Kind::Log {
        let shown = list.get(at as usize).filter(|_| !is_odd);
        return (Call::new("read", at), shown.cloned().unwrap_or_default());
    }
    let value = Value::Int(at + 1);
    let is_there = list.contains(&value) != is_odd;
    (Call::new("contains", value), is_there.into())
}

/// A few writes and reads, and then reads of each replica, which mostly agree.
pub(super) fn random(rng: &mut Rng, kind: Kind) -> History {
    let (keys, mut next) = (rng.between(1, 2), 0);
    let mut written = BTreeMap::<&str, Written>::new();
    let begin = |rng: &mut Rng, _: usize| {
        let key = if rng.below(keys) == 0 { "x" } else { "y" };
        next += 1;
        let call = match kind {
            _ if rng.chance(1, 4) => Call::new("read", ()),
            Kind::Register if next > 1 && rng.chance(1, 8) => {
                Call::new("cas", Value::List(vec![(next - 1).into(), next.into()]))
            }
            Kind::Register => Call::new("write", next),
            Kind::Log => Call::new("append", next),
            Kind::Set => Call::new("add", next),
            Kind::Counter => Call::new("add", rng.between(1, 2) as i64),
        };
        call.on(key)
    };
    let end = |rng: &mut Rng, _: usize, call: &Call, is_known: bool| {
        let key = if call.key == Some("x".into()) { "x" } else { "y" };
        let written = written.entry(key).or_default();
        if call.f == "read" {
            return state(rng, kind, written);
        }
        let value = call.arg.pair().map_or_else(|| call.arg.clone(), |(_, new)| new.clone());
        let to = if is_known { &mut written.acknowledged } else { &mut written.unknown };
        to.push(value);
        Value::Nil
    };
    let mut all = events(rng, 4, begin, end);
    let mut time = all.last().map_or(0, |(time, _)| time.0) + 10;
    for ((key, written), first) in written.iter().zip([1_000, 2_000]) {
        let agreed = state(rng, kind, written);
        let mut nodes: Vec<u16> = (1..=3).collect();
        nodes.rotate_left(rng.below(3) as usize);
        for node in nodes {
            if rng.chance(1, 20) {
                continue;
            }
            for nth in 0..rng.between(1, 2) as u32 {
                let shown =
                    if rng.chance(1, 10) { state(rng, kind, written) } else { agreed.clone() };
                let (call, ret) = match kind {
                    Kind::Log | Kind::Set if nth > 0 && rng.chance(1, 2) => part(rng, kind, &shown),
                    _ => (Call::new("read", ()), shown),
                };
                let process = Process(first + 2 * u32::from(node) + nth);
                let node = Some(NodeId(node));
                all.push((Time(time), Event::Invoke { process, node, call: call.on(*key) }));
                // Some overlap the next one.
                let took = if nth == 0 && rng.chance(1, 4) { 13 } else { 5 };
                let outcome = Outcome::Ok(ret);
                all.push((Time(time + took), Event::Complete { process, outcome }));
                time += 10;
            }
        }
    }
    all.sort_by_key(|(time, _)| *time);
    history(all)
}
