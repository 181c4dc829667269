//! Concurrent clients of a correct object.

use danso_vocab::{Call, Event, History, Outcome, Process, Rng, Time, Value};

/// A repeated value is one of this many recent ones, as after a retry or a redelivery.
const RECENT_VALUES: usize = 20;

/// The parameters of a history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    pub(crate) ops: usize,
    pub(crate) clients: usize,
    /// Percent of operations of unknown outcome. Of ten, four never take effect, five do so before
    /// their client gives up, and one later.
    pub(crate) unknown: u64,
    /// Percent of written values that were written before.
    pub(crate) repeated: u64,
    pub(crate) seed: u64,
}

/// A correct object, and what clients ask of it.
pub(crate) trait Object {
    /// The next call of a client; `None` if it waits.
    fn draw(&mut self, source: &mut Source, client: usize) -> Option<Call>;

    fn apply(&mut self, call: &Call, client: usize) -> Outcome;

    /// Whether this call takes effect if its outcome is unknown; `None` leaves that to chance.
    fn fate(&self, _: &Call) -> Option<bool> {
        None
    }

    /// A call after all others.
    fn closing(&self) -> Option<Call> {
        None
    }

    /// Changes the result of this operation such that the history is certainly invalid, if possible.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()>;
}

/// Random choices, and the values to write.
pub(crate) struct Source {
    pub(crate) rng: Rng,
    repeated: u64,
    written: Vec<(i64, i64)>,
}

impl Source {
    pub(crate) fn below(&mut self, n: i64) -> i64 {
        self.rng.below(n as u64) as i64
    }

    /// This key with a new value, or a recent key and value again.
    pub(crate) fn entry(&mut self, key: i64) -> (i64, i64) {
        let again = self.recent().filter(|_| self.rng.chance(self.repeated, 100));
        let entry = again.unwrap_or((key, 100 + self.written.len() as i64));
        self.written.push(entry);
        entry
    }

    pub(crate) fn value(&mut self) -> i64 {
        self.entry(0).1
    }

    pub(crate) fn recent(&mut self) -> Option<(i64, i64)> {
        self.rng.pick(&self.written[self.written.len().saturating_sub(RECENT_VALUES)..]).copied()
    }
}

/// An operation.
#[derive(Clone)]
pub(crate) struct Record {
    pub(crate) process: u32,
    pub(crate) call: Call,
    pub(crate) outcome: Outcome,
    pub(crate) inv: u64,
    pub(crate) res: u64,
}

impl Record {
    pub(crate) fn ret(&self) -> Option<&Value> {
        if let Outcome::Ok(value) = &self.outcome { Some(value) } else { None }
    }

    /// Whether it succeeded and has this name.
    pub(crate) fn is(&self, f: &str) -> bool {
        self.ret().is_some() && self.call.f == f
    }

    pub(crate) fn precedes(&self, other: &Record) -> bool {
        self.ret().is_some() && self.res < other.inv
    }
}

/// What a client does next.
#[derive(Clone, Copy)]
enum Step {
    Invoke,
    TakeEffect(usize),
    Complete(usize),
}

/// The operations by invocation. At each instant a random client takes its next step.
pub(crate) fn simulate(object: &mut dyn Object, shape: Shape) -> Vec<Record> {
    let (mut rng, clients) = (Rng::new(shape.seed), shape.clients);
    let mut source =
        Source { rng: rng.split("calls"), repeated: shape.repeated, written: Vec::new() };
    let (mut ops, mut delayed) = (Vec::<Record>::new(), Vec::<(u64, usize, usize)>::new());
    let mut processes: Vec<u32> = (0..clients as u32).collect();
    let (mut steps, mut completed, mut now) = (vec![Step::Invoke; clients], 0, 0);
    while completed < shape.ops {
        now += 1;
        for (_, op, client) in delayed.extract_if(.., |(due, ..)| *due <= now) {
            object.apply(&ops[op].call, client);
        }
        let client = rng.below(clients as u64) as usize;
        steps[client] = match steps[client] {
            Step::Invoke if ops.len() == shape.ops => continue,
            Step::Invoke => {
                let Some(call) = object.draw(&mut source, client) else { continue };
                let (process, outcome) = (processes[client], Outcome::Info("timeout".into()));
                ops.push(Record { process, call, outcome, inv: now, res: now });
                Step::TakeEffect(ops.len() - 1)
            }
            Step::TakeEffect(op) if rng.chance(shape.unknown, 100) => {
                processes[client] += clients as u32;
                match (object.fate(&ops[op].call), rng.below(10)) {
                    (Some(false), _) | (None, 0..4) => {}
                    (Some(true), _) | (None, 4..9) => _ = object.apply(&ops[op].call, client),
                    (None, _) => delayed.push((now + rng.below(20 * clients as u64), op, client)),
                }
                Step::Complete(op)
            }
            Step::TakeEffect(op) => {
                ops[op].outcome = object.apply(&ops[op].call, client);
                Step::Complete(op)
            }
            Step::Complete(op) => {
                (ops[op].res, completed) = (now, completed + 1);
                Step::Invoke
            }
        };
    }
    ops.extend(object.closing().map(|call| {
        let outcome = object.apply(&call, 0);
        Record { process: processes[0], call, outcome, inv: now + 1, res: now + 2 }
    }));
    ops
}

/// Plants one violation, at the first possible operation from this one on, or else at the last.
pub(crate) fn plant(object: &dyn Object, ops: &mut [Record], from: usize) {
    let mut places = (from..ops.len()).chain((0..from).rev());
    places.find_map(|at| object.falsify(ops, at)).expect("some result can be falsified");
}

pub(crate) fn history(ops: &[Record]) -> History {
    let mut events = Vec::with_capacity(2 * ops.len());
    for Record { process, call, outcome, inv, res } in ops.iter().cloned() {
        let process = Process(process);
        events.push((Time(inv), Event::Invoke { process, node: None, call }));
        events.push((Time(res), Event::Complete { process, outcome }));
    }
    events.sort_unstable_by_key(|(time, _)| *time);
    History::from_events(events).expect("a process has one operation at a time")
}

pub(crate) fn ok(value: impl Into<Value>) -> Outcome {
    Outcome::Ok(value.into())
}

/// The operation that fits, if there is exactly one.
pub(crate) fn only(ops: &[Record], fits: impl Fn(&Record) -> bool) -> Option<&Record> {
    let mut all = ops.iter().filter(|op| fits(op));
    all.next().filter(|_| all.next().is_none())
}

/// The last operation that fits and precedes another one.
pub(crate) fn last_before<'o>(
    ops: &'o [Record],
    later: &Record,
    fits: impl Fn(&Record) -> bool,
) -> Option<&'o Record> {
    ops[..ops.partition_point(|op| op.inv < later.inv)]
        .iter()
        .rfind(|op| op.precedes(later) && fits(op))
}
