//! Random small histories. `DANSO_FUZZ_CASES` sets their number, `DANSO_FUZZ_SEED` the seed.

use danso_checkers_common::testing::{history, show};
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Call, Event, History, Limits, NodeId, Outcome, Process, Rng, Time, Value};

use super::oracle::Small;
use super::{IMPLICIT, RULES, compare};
use crate::reads_from::{GUESSES, ReadsFrom};

/// How a random history is made.
struct Shape {
    processes: u64,
    keys: u64,
    ops: u64,
    /// How many of a hundred writes are compare-and-sets, or of a value that was written before.
    swaps: u64,
    repeated: u64,
    /// How many of a hundred operations have an unknown outcome.
    unknown: u64,
}

impl Shape {
    fn new(rng: &mut Rng) -> Shape {
        let few = |rng: &mut Rng, percent| if rng.chance(2, 3) { 0 } else { percent };
        Shape {
            processes: rng.between(1, 3),
            keys: rng.between(1, 2),
            ops: rng.between(2, 7),
            swaps: few(rng, 30),
            repeated: few(rng, 20),
            unknown: few(rng, 15),
        }
    }
}

/// A history in which a read returns any value whose write had begun, mostly a recent one.
fn events(rng: &mut Rng, shape: &Shape) -> Vec<(Time, Event)> {
    let mut events = Vec::new();
    let mut open: Vec<(Process, Option<Call>)> =
        (0..shape.processes as u32).map(|process| (Process(process), None)).collect();
    let mut written = vec![vec![Value::Nil]; shape.keys as usize];
    let (mut begun, mut time, mut next) = (0, 0, 0);
    while begun < shape.ops || open.iter().any(|(_, call)| call.is_some()) {
        time += u64::from(!rng.chance(1, 8));
        let seat = rng.below(shape.processes) as usize;
        let (process, call) = &mut open[seat];
        let Some(done) = call.take() else {
            if begun == shape.ops {
                continue;
            }
            begun += 1;
            let key = rng.below(shape.keys) as usize;
            let mut value = || {
                next += 1;
                if rng.below(100) < shape.repeated { 1.into() } else { Value::Int(next) }
            };
            let (a, b) = (value(), value());
            let made = if rng.chance(1, 2) {
                Call::new("read", ())
            } else if rng.below(100) < shape.swaps {
                let old = rng.pick(&written[key]).cloned().unwrap_or_default();
                written[key].push(a.clone());
                Call::new("cas", Value::List(vec![old, a]))
            } else {
                written[key].push(b.clone());
                Call::new("write", b)
            };
            let made = made.on(["x", "y"][key]);
            let node = Some(NodeId(seat as u16 + 1));
            events
                .push((Time(time), Event::Invoke { process: *process, node, call: made.clone() }));
            *call = Some(made);
            continue;
        };
        let key = usize::from(done.key == Some("y".into()));
        let outcome = if rng.below(100) < shape.unknown {
            Outcome::Info("timeout".into())
        } else if done.f == "read" {
            let all = &written[key];
            let recent = &all[all.len().saturating_sub(2)..];
            let from = if rng.chance(1, 2) { recent } else { all };
            let value = rng.pick(from);
            Outcome::Ok(value.cloned().unwrap_or_default())
        } else {
            Outcome::Ok(Value::Nil)
        };
        let is_unknown = matches!(outcome, Outcome::Info(_));
        events.push((Time(time), Event::Complete { process: *process, outcome }));
        if is_unknown {
            process.0 += shape.processes as u32;
        }
    }
    events
}

/// How a simulated store passes writes on to other replicas.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    Any,
    /// Those of each process in their order.
    InOrder,
    /// Each after those that its process had seen.
    Causal,
}

/// A write on its way: its process and number there, register and value, and what its process had
/// seen.
struct Message {
    by: usize,
    nth: usize,
    key: usize,
    value: i64,
    seen: Vec<usize>,
}

/// A history of a store in which each process has a replica of its own. It shows the last write
/// that arrived, or the greatest value.
pub(super) fn replicated(rng: &mut Rng, least: u64, most: u64) -> Vec<(Time, Event)> {
    let delivery = *rng.pick(&[Delivery::Any, Delivery::InOrder, Delivery::Causal]).unwrap();
    let (processes, greatest) = (rng.between(2, 3) as usize, rng.chance(1, 2));
    let mut state = vec![[0_i64; 2]; processes];
    // The number of writes of each process that each replica has received.
    let mut seen = vec![vec![0; processes]; processes];
    let mut sent = Vec::<Message>::new();
    let mut received = vec![Vec::<usize>::new(); processes];
    let mut events = Vec::new();
    for time in 1..=rng.between(least, most) {
        let by = rng.below(processes as u64) as usize;
        for _ in 0..rng.below(4) {
            let ready = |message: &Message| match delivery {
                Delivery::Any => true,
                Delivery::InOrder => message.nth == seen[by][message.by],
                Delivery::Causal => {
                    message.nth == seen[by][message.by]
                        && (0..processes).all(|p| p == message.by || message.seen[p] <= seen[by][p])
                }
            };
            let new = (0..sent.len()).filter(|at| !received[by].contains(at) && ready(&sent[*at]));
            let Some(at) = rng.pick(&new.collect::<Vec<_>>()).copied() else { break };
            let Message { by: from, key, value, .. } = sent[at];
            received[by].push(at);
            seen[by][from] += 1;
            let held = &mut state[by][key];
            *held = if greatest { value.max(*held) } else { value };
        }
        let key = rng.below(2) as usize;
        let (call, ret) = if rng.chance(1, 2) {
            let value = if greatest { state[by][key].max(10 * time as i64) } else { 0 };
            let value = value + time as i64;
            state[by][key] = value;
            received[by].push(sent.len());
            sent.push(Message { by, nth: seen[by][by], key, value, seen: seen[by].clone() });
            seen[by][by] += 1;
            (Call::new("write", value), Value::Nil)
        } else {
            let shown = state[by][key];
            (Call::new("read", ()), if shown == 0 { Value::Nil } else { shown.into() })
        };
        let (process, call) = (Process(by as u32), call.on(["x", "y"][key]));
        events.push((Time(2 * time), Event::Invoke { process, node: None, call }));
        events.push((Time(2 * time + 1), Event::Complete { process, outcome: Outcome::Ok(ret) }));
    }
    events
}

/// A process writes after it or another one wrote, and a third one reads both, perhaps too early.
fn chained(rng: &mut Rng) -> Vec<(Time, Event)> {
    let (second, late) = (rng.below(2) as u32, rng.chance(1, 2));
    let shown = if late { Value::Nil } else { 1.into() };
    let ops = [
        (0, "write", "x", Value::Int(1)),
        (second, "read", "x", 1.into()),
        (second, "write", "y", 2.into()),
        (2, "read", "y", 2.into()),
        (2, "read", "x", shown),
    ];
    // Without the read in between, only the order of the process counts.
    let skipped = if rng.chance(1, 2) { 1 } else { ops.len() };
    let mut events = Vec::new();
    for (at, (process, f, key, value)) in ops.into_iter().enumerate() {
        if at == skipped {
            continue;
        }
        let (arg, ret) = if f == "read" { (Value::Nil, value) } else { (value, Value::Nil) };
        let (process, call) = (Process(process), Call::new(f, arg).on(key));
        events.push((Time(2 * at as u64 + 1), Event::Invoke { process, node: None, call }));
        let outcome = Outcome::Ok(ret);
        events.push((Time(2 * at as u64 + 2), Event::Complete { process, outcome }));
    }
    events
}

pub(super) fn small(rng: &mut Rng) -> History {
    if rng.chance(1, 8) {
        return history(chained(rng));
    }
    if rng.chance(1, 2) {
        return history(replicated(rng, 4, 7));
    }
    let shape = Shape::new(rng);
    history(events(rng, &shape))
}

/// A random history without two events at one time.
pub(super) fn timed(rng: &mut Rng) -> History {
    let shape = Shape::new(rng);
    let mut events = if rng.chance(1, 2) { replicated(rng, 4, 7) } else { events(rng, &shape) };
    (1..).zip(&mut events).for_each(|(time, event)| event.0 = Time(time));
    history(events)
}

#[test]
fn levels_are_what_their_definitions_say() {
    let mut rng = Rng::new(seed(17));
    let mut seen = [[0; 2]; 8];
    for _ in 0..cases(25_000) {
        let allowed = compare(&small(&mut rng));
        seen.iter_mut().zip(allowed).for_each(|(seen, allowed)| seen[usize::from(allowed)] += 1);
    }
    println!("violated and allowed: {seen:?}");
    assert_coverage!(seen.iter().flatten().all(|count| *count > 50), "{seen:?}");
    // Each level differs from the next one.
    let [.., pram, causal, convergent, sequential] = seen.map(|[_, allowed]| allowed);
    assert_coverage!(pram > causal && causal.min(convergent) > sequential, "{seen:?}");
}

#[test]
fn guesses_prove_only_what_holds() {
    let (mut rng, mut seen) = (Rng::new(seed(18)), [0; 3]);
    for _ in 0..cases(16_000) / 2 {
        let history = small(&mut rng);
        // As if there were too many choices.
        let reads_from = ReadsFrom::with_max_work(&history, IMPLICIT, 0).unwrap();
        if reads_from.ambiguity().is_none() || reads_from.unwritten_read().unwrap().is_some() {
            continue;
        }
        let definitions = Small::new(&history);
        for (name, rule) in RULES {
            let want = definitions.is_allowed(name);
            let holds = |guess| {
                reads_from.find_violation_with(Some(guess), rule, &Limits::default()) == Ok(None)
            };
            let is_violated =
                reads_from.find_violation(rule, &Limits::default()).unwrap().is_some();
            let holds = (0..GUESSES).any(holds);
            assert!(!holds || want, "{name}\n{}", show(&history));
            assert!(!is_violated || !want, "{name}\n{}", show(&history));
            seen[usize::from(holds) + 2 * usize::from(is_violated)] += 1;
        }
    }
    println!("unknown, allowed and violated: {seen:?}");
    assert_coverage!(seen[1..].iter().all(|count| *count > 20), "{seen:?}");
}
