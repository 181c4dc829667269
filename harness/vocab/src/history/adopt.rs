//! Values that only the completion of an operation contains, since the server chose them.
//!
//! Jepsen and Knossos use the value of the completion as that of the whole operation. Here an
//! operation has an argument and a result, so an update without an argument takes its result.

use super::token::Datum;
use super::{History, MicroOpKind, Op, Status};
use crate::Value;

/// Operations that store a value. For others, such as `dequeue`, the result is not an argument.
const UPDATES: [&str; 18] = [
    "write",
    "w",
    "put",
    "set",
    "add",
    "insert",
    "enqueue",
    "enq",
    "push",
    "append",
    "send",
    "publish",
    "produce",
    "broadcast",
    "cas",
    "transfer",
    "txn",
    "offer",
];

/// The argument of an update whose value is not in the history: different from all other values.
const UNRECORDED: &str = "(value not recorded)";

impl History {
    /// The argument of the operation in `row` with its missing parts taken from `value`, if it is
    /// an update and a part is missing. For sends and polls of logs it is all of `value`, which has the
    /// offsets and messages that the client received before the operation failed.
    pub(super) fn completed(&self, row: usize, value: &Datum<'_, '_>) -> Option<Value> {
        let arg = self.rows[row].arg;
        if !self.values.is_transaction(arg)
            && self.pair(arg).is_none()
            && let Some(steps) = log_steps(&self.value(arg))
        {
            return Some(value.value()).filter(|value| log_steps(value) == Some(steps));
        }
        let missing =
            self.is_incomplete(self.rows[row].arg) && UPDATES.contains(&self.row(row).f());
        missing.then(|| fill(&self.values.copy(self.rows[row].arg), &value.value()))?
    }

    /// Whether a value is missing in the argument with this id.
    fn is_incomplete(&self, arg: u32) -> bool {
        let missing = |id: u32| !self.values.is_small(id) && has_hole(&self.value(id));
        match self.values.micro_ops(arg) {
            Some(mut mops) => mops.any(|mop| match mop.kind {
                MicroOpKind::Append(id) | MicroOpKind::Write(id) => {
                    missing(id) || missing(self.txn_key(mop.key))
                }
                _ => false,
            }),
            None => match self.pair(arg) {
                Some([_, value]) => missing(value) && has_hole(&self.values.copy(arg)),
                None => missing(arg),
            },
        }
    }

    /// Gives updates the values in their completions. Where that happens, updates of the same name
    /// without any value have an unknown one, not nil; this also holds where no update of that name
    /// has one. Returns how many values were taken and how many are unknown.
    #[doc(hidden)]
    pub fn adopt(&mut self) -> (usize, usize) {
        let updates: Vec<bool> = self.fs().map(|f| UPDATES.contains(&f)).collect();
        if self.is_verbatim || !updates.contains(&true) {
            return (0, 0);
        }
        let (mut chosen, mut named) = (vec![false; updates.len()], vec![false; updates.len()]);
        let mut holes = Vec::new();
        let mut taken = 0;
        for row in 0..self.len() {
            let f = usize::from(self.rows[row].f);
            if !updates[f] || !self.is_incomplete(self.rows[row].arg) {
                named[f] = true;
                continue;
            }
            let arg = self.values.copy(self.rows[row].arg);
            let filled = match self.rows[row].status {
                Status::Fail => continue,
                Status::Ok => fill(&arg, &self.values.copy(self.rows[row].ret)),
                Status::Info => None,
            };
            // An update that was acknowledged without a value may have stored nil.
            named[f] |=
                filled.is_none() && !(arg.is_nil() && self.rows[row].status == Status::Info);
            match filled.map(|value| self.values.intern(Datum::Given(value))) {
                Some(Some(id)) => {
                    (self.rows[row].arg, chosen[f], self.completed) = (id, true, true);
                    taken += 1;
                }
                _ => holes.push(row),
            }
        }
        holes.retain(|row| {
            chosen[usize::from(self.rows[*row].f)] || !named[usize::from(self.rows[*row].f)]
        });
        for row in &holes {
            let value = unrecorded(&self.values.copy(self.rows[*row].arg));
            // Also interned on its own, so that one lookup shows whether there are any.
            self.values.intern(Datum::Given(UNRECORDED.into()));
            if let Some(id) = self.values.intern(Datum::Given(value)) {
                self.rows[*row].arg = id;
            }
        }
        (taken, holes.len())
    }

    /// Repeats [`History::adopt`] after events were reordered, which may change outcomes.
    pub(super) fn adopt_again(&mut self) {
        for row in 0..self.len() {
            let arg = self.value(self.rows[row].arg);
            if names_unrecorded(&arg)
                && let Some(id) = self.values.intern(Datum::Given(with_holes(&arg)))
            {
                self.rows[row].arg = id;
            }
        }
        self.adopt();
    }

    /// Updates that may have stored any value, since the history does not contain theirs. With them
    /// no result of a later read is certainly wrong.
    pub fn unrecorded(&self) -> impl Iterator<Item = Op<'_>> {
        let any = self.value_id(&UNRECORDED.into()).is_some();
        let ops = any.then(|| self.ops()).into_iter().flatten();
        ops.filter(|op| names_unrecorded(&op.arg()))
    }
}

/// The number of steps of a value that consists of sends and polls.
fn log_steps(value: &Value) -> Option<usize> {
    let is_step = |step: &Value| {
        matches!(step.list().and_then(<[_]>::first).and_then(Value::str), Some("send" | "poll"))
    };
    value.list().filter(|steps| !steps.is_empty() && steps.iter().all(is_step)).map(<[_]>::len)
}

/// Whether a step of a transaction only reads.
fn reads(step: &[Value]) -> bool {
    matches!(step.first().and_then(Value::str), Some("r" | "rp" | "read" | "get"))
}

/// Whether a value is missing: all of it, or that of a step or key.
fn has_hole(arg: &Value) -> bool {
    match arg {
        Value::Nil => true,
        Value::List(list) => !reads(list) && list.iter().any(has_hole),
        _ => false,
    }
}

/// The argument with what is missing taken from the result. `None` if the result does not have it.
fn fill(arg: &Value, ret: &Value) -> Option<Value> {
    match (arg, ret) {
        // A result that only confirms success is not a value.
        (Value::Nil, Value::Nil | Value::Bool(_)) => None,
        (Value::Nil, Value::Str(word)) if word.eq_ignore_ascii_case("ok") => None,
        (Value::Nil, ret) => Some(ret.clone()),
        (Value::List(args), Value::List(rets)) if args.len() == rets.len() => {
            // All other parts are repeated, except that reads have a result.
            let each = args.iter().zip(rets).map(|(arg, ret)| match has_hole(arg) {
                true => fill(arg, ret),
                false => (arg == ret || arg.list().is_some_and(reads)).then(|| arg.clone()),
            });
            each.collect::<Option<_>>().map(Value::List)
        }
        _ => None,
    }
}

fn unrecorded(arg: &Value) -> Value {
    match arg {
        Value::Nil => UNRECORDED.into(),
        Value::List(list) if !reads(list) => Value::List(list.iter().map(unrecorded).collect()),
        other => other.clone(),
    }
}

/// Reverts [`unrecorded`].
fn with_holes(arg: &Value) -> Value {
    match arg {
        Value::Str(text) if text == UNRECORDED => Value::Nil,
        Value::List(list) => Value::List(list.iter().map(with_holes).collect()),
        other => other.clone(),
    }
}

fn names_unrecorded(arg: &Value) -> bool {
    match arg {
        Value::Str(text) => text == UNRECORDED,
        Value::List(list) => list.iter().any(names_unrecorded),
        _ => false,
    }
}
