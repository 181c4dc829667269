//! Queues, stacks, bags, sets and logs.

use std::collections::{BTreeSet, VecDeque};

use danso_vocab::{Call, Outcome, Value};

use super::simulation::{Object, Record, Source, last_before, ok, only};

/// Insertions outnumber removals up to this many elements; beyond, the length is a random walk.
const BACKLOG: usize = 100;

/// Which element leaves next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leaves {
    Oldest,
    /// The oldest, and in the end all at once.
    Drained,
    Newest,
    Least,
    Greatest,
    Any,
}

pub(crate) struct Container(pub(crate) Leaves, pub(crate) VecDeque<i64>);

impl Object for Container {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        let names = if self.0 == Leaves::Newest { ["push", "pop"] } else { ["enqueue", "dequeue"] };
        let inserts = source.below(10) < if self.1.len() < BACKLOG { 6 } else { 5 };
        // A permutation, so that priorities are unrelated to time.
        let mut value = || source.value() * 1_236_067 % 2_000_003;
        Some(if inserts { Call::new(names[0], value()) } else { Call::new(names[1], ()) })
    }

    fn apply(&mut self, call: &Call, client: usize) -> Outcome {
        let Container(leaves, elements) = self;
        if let Some(value) = call.arg.int() {
            match leaves {
                Leaves::Least | Leaves::Greatest => {
                    elements.insert(elements.partition_point(|other| *other < value), value);
                }
                _ => elements.push_back(value),
            }
            return ok(());
        }
        let taken = match leaves {
            _ if call.f == "drain" => {
                return ok(Value::List(elements.drain(..).map(Value::Int).collect()));
            }
            Leaves::Oldest | Leaves::Drained | Leaves::Least => elements.pop_front(),
            Leaves::Newest | Leaves::Greatest => elements.pop_back(),
            Leaves::Any => elements.remove(client * 7_919 % elements.len().max(1)),
        };
        ok(taken.map_or(Value::Nil, Value::Int))
    }

    fn closing(&self) -> Option<Call> {
        (self.0 == Leaves::Drained).then(|| Call::new("drain", ()))
    }

    /// Two elements leave in the wrong order; a bag claims to be empty.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let insertion = |removal: &Record| {
            let value = removal.ret().filter(|value| value.int().is_some())?;
            only(ops, |op| op.call.arg == *value).filter(|op| op.precedes(&ops[at]))
        };
        let one = insertion(&ops[at])?;
        let is_ordered = |other: &Record| one.precedes(other) || other.precedes(one);
        let later = (at..ops.len()).take(200).find(|later| {
            ops[at].precedes(&ops[*later]) && insertion(&ops[*later]).is_some_and(is_ordered)
        })?;
        let first = std::mem::replace(&mut ops[at].outcome, ok(()));
        if self.0 != Leaves::Any {
            ops[at].outcome = std::mem::replace(&mut ops[later].outcome, first);
        }
        Some(())
    }
}

#[derive(Default)]
pub(crate) struct Set(BTreeSet<Value>);

impl Object for Set {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        Some(match source.below(5) {
            0 | 1 => Call::new("add", source.value()),
            2 => Call::new("remove", source.recent()?.1),
            _ => Call::new("contains", source.recent()?.1),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        ok(match &*call.f {
            "add" => self.0.insert(call.arg.clone()),
            "remove" => self.0.remove(&call.arg),
            _ => self.0.contains(&call.arg),
        })
    }

    /// An element is missing.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let read = Some(&ops[at]).filter(|op| op.is("contains"))?;
        let change = only(ops, |op| op.call.arg == read.call.arg && op.call.f != "contains")?;
        change.precedes(read).then(|| ops[at].outcome = ok(false))
    }
}

#[derive(Default)]
pub(crate) struct Log(Vec<Value>);

impl Object for Log {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        Some(match source.below(2) {
            0 => Call::new("append", source.value()),
            _ => Call::new("read", (self.0.len() as i64 + 5 - source.below(30)).max(0)),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        if call.f == "read" {
            return ok(self.0.get(call.arg.int().unwrap() as usize).cloned().unwrap_or_default());
        }
        self.0.push(call.arg.clone());
        ok(self.0.len() as i64 - 1)
    }

    /// An entry is missing.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let read = Some(&ops[at]).filter(|op| op.is("read"))?;
        last_before(ops, read, |op| op.is("append") && op.ret() == Some(&read.call.arg))?;
        ops[at].outcome = ok(());
        Some(())
    }
}

/// A log whose appends report no offsets, and which is read as a whole.
#[derive(Default)]
pub(crate) struct List(Vec<Value>);

impl Object for List {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        // Reads become rare, so that the history grows in proportion to its operations.
        Some(match source.below(2 + self.0.len() as i64 / 10) {
            0 => Call::new("read", ()),
            _ => Call::new("append", source.value()),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        if call.f == "read" {
            return ok(self.0.clone());
        }
        self.0.push(call.arg.clone());
        ok(())
    }

    fn closing(&self) -> Option<Call> {
        Some(Call::new("read", ()))
    }

    /// The last entries are missing.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let all = ops[at].ret()?.list()?;
        let lost = &last_before(ops, &ops[at], |op| op.is("append"))?.call.arg;
        ops[at].outcome = ok(all[..all.iter().position(|it| it == lost)?].to_vec());
        Some(())
    }
}
