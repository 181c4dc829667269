//! Random small histories of correct objects, for checkers that do not order operations.

use danso_vocab::{
    Call, Checker, Event, History, HistoryBuilder, Limits, NodeId, Outcome, Process, Rng, Status,
    Time, Value, Verdict,
};

/// The size of a random history and its mix of outcomes.
#[derive(Clone, Copy)]
pub struct Shape {
    /// Processes that are active at a time.
    pub processes: u32,
    /// Operations.
    pub ops: u32,
    /// Nodes to which processes are bound; 0 if the history names none.
    pub nodes: u16,
    /// Percentage of operations that end as `info`.
    pub unknown: u64,
    /// Percentage of operations that fail.
    pub failed: u64,
}

impl Shape {
    /// A few operations of a few processes.
    pub fn small(rng: &mut Rng) -> Shape {
        Shape {
            processes: rng.between(1, 4) as u32,
            ops: rng.between(1, 12) as u32,
            nodes: rng.below(4) as u16,
            unknown: if rng.chance(1, 2) { 0 } else { 20 },
            failed: if rng.chance(1, 2) { 0 } else { 15 },
        }
    }
}

/// The state of a process's current operation.
enum Stage {
    Idle,
    Begun(Call),
    Done(Outcome),
}

/// The process and the time of an effect.
#[derive(Clone, Copy)]
pub struct At {
    /// The process.
    pub process: Process,
    /// The time.
    pub time: u64,
}

/// Events of a correct object: each operation takes effect at one instant of its interval, by
/// `effect`, or is refused if that returns `None`. A failed operation has no effect, one of unknown
/// outcome may have one; every third event has the timestamp of the one before it. Operations still
/// open at the end stay open.
pub fn events(
    rng: &mut Rng,
    shape: Shape,
    mut call: impl FnMut(&mut Rng) -> Call,
    mut effect: impl FnMut(&mut Rng, &Call, At) -> Option<Value>,
) -> Vec<(Time, Event)> {
    let mut events = Vec::new();
    let mut seats: Vec<(Process, Stage)> =
        (0..shape.processes).map(|p| (Process(p), Stage::Idle)).collect();
    let (mut time, mut begun) = (0, 0);
    while begun < shape.ops || rng.chance(9, 10) {
        time += u64::from(!rng.chance(1, 3));
        let (process, stage) = &mut seats[rng.below(u64::from(shape.processes)) as usize];
        *stage = match std::mem::replace(stage, Stage::Idle) {
            Stage::Idle if begun == shape.ops => continue,
            Stage::Idle => {
                begun += 1;
                let call = call(rng);
                let home = process.0 % shape.processes % u32::from(shape.nodes.max(1));
                let node = (shape.nodes > 0).then(|| NodeId(home as u16 + 1));
                let invoke = Event::Invoke { process: *process, node, call: call.clone() };
                events.push((Time(time), invoke));
                Stage::Begun(call)
            }
            Stage::Begun(call) => {
                let drawn = rng.below(100);
                let end = if drawn < shape.failed {
                    Outcome::Fail("refused".into())
                } else if drawn < shape.failed + shape.unknown {
                    if rng.chance(1, 2) {
                        effect(rng, &call, At { process: *process, time });
                    }
                    Outcome::Info("timeout".into())
                } else {
                    let ret = effect(rng, &call, At { process: *process, time });
                    let refused = || Outcome::Fail("refused".into());
                    *stage = Stage::Done(ret.map_or_else(refused, Outcome::Ok));
                    continue;
                };
                let unknown = matches!(end, Outcome::Info(_));
                events.push((Time(time), Event::Complete { process: *process, outcome: end }));
                if unknown {
                    process.0 += shape.processes;
                }
                Stage::Idle
            }
            Stage::Done(outcome) => {
                events.push((Time(time), Event::Complete { process: *process, outcome }));
                Stage::Idle
            }
        };
    }
    events
}

/// Changes the result of a random acknowledged operation, if `change` can change it.
pub fn mutate(
    rng: &mut Rng,
    events: &mut [(Time, Event)],
    mut change: impl FnMut(&mut Rng, &mut Value) -> bool,
) {
    for _ in 0..10 {
        let place = rng.below(events.len() as u64) as usize;
        if let Some((_, Event::Complete { outcome: Outcome::Ok(value), .. })) =
            events.get_mut(place)
            && change(rng, value)
        {
            return;
        }
    }
}

/// The history of these events.
pub fn history(events: Vec<(Time, Event)>) -> History {
    History::from_events(events).expect("every process has one operation open at a time")
}

/// The events of a history whose operations all have an invocation.
pub fn events_of(history: &History) -> Vec<(Time, Event)> {
    let mut events = Vec::new();
    for op in history.ops() {
        let (process, node, id) = (op.process(), op.node(), op.id().0);
        let mut call = Call::new(op.f().to_owned(), op.arg().into_owned());
        call.key = op.key().map(std::borrow::Cow::into_owned);
        events.push((id, op.inv_time(), Event::Invoke { process, node, call }));
        let Some((index, time)) = op.res_index().zip(op.res_time()) else { continue };
        let reason = || op.reason().unwrap_or_default().to_owned().into();
        let outcome = match op.status() {
            Status::Ok => Outcome::Ok(op.ret().unwrap_or_default().into_owned()),
            Status::Fail => Outcome::Fail(reason()),
            Status::Info => Outcome::Info(reason()),
        };
        events.push((index, time, Event::Complete { process, outcome }));
    }
    events.sort_by_key(|(index, _, _)| *index);
    events.into_iter().map(|(_, time, event)| (time, event)).collect()
}

/// For a checker that declares its violations final: a violation never disappears. `events` are
/// random ones of its object.
pub fn violations_remain(
    name: &str,
    checker: &dyn Checker,
    mut events: impl FnMut(&mut Rng) -> Vec<Event>,
) {
    assert_eq!(checker.violations_are_final(), Ok(()), "{name}");
    let mut rng = Rng::new(3).split(name);
    let (mut violated, mut fine) = (0, 0);
    for _ in 0..150 {
        let events = events(&mut rng);
        let verdict = |upto: usize| {
            let so_far = history((1..).map(Time).zip(events[..upto].to_vec()).collect());
            checker.check(&so_far, &Limits::default()).verdict == Verdict::Invalid
        };
        let first = (1..=events.len()).find(|upto| verdict(*upto));
        for upto in first.unwrap_or(events.len())..=events.len() {
            assert_eq!(verdict(upto), first.is_some(), "{name}: {upto} of {events:#?}");
        }
        *if first.is_some() { &mut violated } else { &mut fine } += 1;
    }
    assert!(violated > 0 && fine > 0, "{name}: {violated} of {}", violated + fine);
}

/// A history as text, one operation per line, with the ranks of invocations and completions.
pub fn show(history: &History) -> String {
    let line = |op: danso_vocab::Op<'_>| {
        let node = op.node().map_or_else(String::new, |node| format!(" at {node}"));
        format!("{}..{}{node} {op}\n", op.inv_rank(), op.res_rank() as i32)
    };
    history.ops().map(line).collect()
}

/// A hand-written history, with one operation after the other unless `begin` and `end` are called
/// separately.
#[derive(Default)]
pub struct Script {
    builder: HistoryBuilder,
    time: u64,
}

impl Script {
    /// Invokes an operation of a process, at its node, if it has one.
    pub fn begin(&mut self, process: u32, node: u16, call: Call) -> &mut Self {
        self.time += 1;
        let node = (node > 0).then_some(NodeId(node));
        let event = Event::Invoke { process: Process(process), node, call };
        self.builder.push(Time(self.time), event).expect("a script is well formed");
        self
    }

    /// Completes the operation.
    pub fn end(&mut self, process: u32, status: Status, ret: Value) -> &mut Self {
        self.time += 1;
        let outcome = match status {
            Status::Ok => Outcome::Ok(ret),
            Status::Fail => Outcome::Fail("refused".into()),
            Status::Info => Outcome::Info("timeout".into()),
        };
        let event = Event::Complete { process: Process(process), outcome };
        self.builder.push(Time(self.time), event).expect("a script is well formed");
        self
    }

    /// A whole operation.
    pub fn op(
        &mut self,
        process: u32,
        node: u16,
        call: Call,
        status: Status,
        ret: impl Into<Value>,
    ) -> &mut Self {
        self.begin(process, node, call).end(process, status, ret.into())
    }

    /// The history so far.
    pub fn history(&mut self) -> History {
        std::mem::take(&mut self.builder).finish()
    }
}
