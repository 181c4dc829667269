//! [`Counting`]: counters on which all steps have the same size.
//!
//! Steps of one size are counted as late as possible: when their own completion forces them, or a
//! completing read that saw more. A read may force any open step, and the one that completes first
//! is the best choice (*earliest deadline first*). A read of less than was counted before it began
//! is then impossible in any order, and so is one that completes before enough steps have begun.
//!
//! Bounds alone (steps completed before a read, steps begun before its completion) would miss many
//! anomalies: take two reads of 1 with a completed step between them, and another step that began
//! before the first read completed and is still open. Each read is within its bounds, but together
//! they are impossible.
//!
//! Steps of several sizes make the problem NP-hard (subset sum): then this procedure can only
//! refute by bounds, and otherwise the search decides.

mod bounds;
mod schedule;
#[cfg(test)]
mod tests;

use danso_checkers_common::numbering::integer;
use danso_vocab::{History, Op, Status, Value};

use super::{Decision, How, NoOrder, Part, Polynomial, Refuted, Unfit, unfit};
use crate::models::counter::added;

/// Decides a counter (the alphabet of [`Counter`](crate::models::Counter)) if all steps have one
/// size, up or down; otherwise refutes by bounds or rejects the history. A counter without reads is
/// always linearizable. O(n log c) for c concurrent operations, about 20 bytes per operation.
#[derive(Clone, Debug)]
pub struct Counting {
    initial: i64,
}

impl Counting {
    /// For a counter with the value `initial` before the first operation.
    pub fn new(initial: i64) -> Self {
        Counting { initial }
    }
}

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Act {
    Nothing,
    Read(i64),
    Add(i64),
}

/// What operations with a certain name do to a counter.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Read,
    /// It adds the product of this and its argument; the argument defaults to 1.
    Step(i64),
    /// It adds its argument.
    Add,
    Foreign,
}

/// Interprets operations.
struct Reader<'h> {
    history: &'h History,
    /// By name.
    kinds: Vec<Kind>,
}

impl<'h> Reader<'h> {
    fn new(history: &'h History) -> Reader<'h> {
        let kind = |f| match (f, added(f, &Value::Nil), added(f, &1.into())) {
            ("read", ..) => Kind::Read,
            (_, Some(by), _) => Kind::Step(by),
            (_, None, Some(_)) => Kind::Add,
            _ => Kind::Foreign,
        };
        Reader { history, kinds: history.fs().map(kind).collect() }
    }

    /// What `op` does.
    ///
    /// # Errors
    /// If the effect is unclear.
    fn act(&self, op: Op<'_>) -> Result<Act, NoOrder> {
        if op.status() == Status::Fail {
            return Ok(Act::Nothing);
        }
        let arg = || integer(self.history, op.arg_id());
        let by = match self.kinds[usize::from(op.f_id())] {
            Kind::Read => {
                let Some(ret) = op.ret_id() else { return Ok(Act::Nothing) };
                let seen = integer(self.history, ret).map(Act::Read);
                return seen.ok_or_else(|| unfit(op, "is not a number"));
            }
            Kind::Add => arg(),
            Kind::Step(by) => match arg() {
                None => op.arg().is_nil().then_some(by),
                Some(times) => times.checked_mul(by),
            },
            Kind::Foreign => None,
        };
        by.map(Act::Add).ok_or_else(|| unfit(op, "is not an operation of a counter"))
    }
}

/// The steps of a counter.
enum Steps {
    /// There are no reads or no changes.
    Any,
    /// All steps have this size.
    Alike(i64),
    /// There are several sizes.
    Mixed,
}

impl Polynomial for Counting {
    fn name(&self) -> &'static str {
        "counting"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["stale-read", "lost-update", "future-read", "thin-air", "non-linearizable"]
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        let (mut steps, mut reads, mut reach) = (Steps::Any, false, 0_i128);
        let reader = Reader::new(part.history);
        for (i, op) in part.happened().enumerate() {
            how.poll(i)?;
            match reader.act(op)? {
                Act::Nothing => {}
                Act::Read(_) => reads = true,
                Act::Add(by) => {
                    reach += i128::from(by).abs();
                    steps = match steps {
                        Steps::Any => Steps::Alike(by),
                        Steps::Alike(size) if size == by => Steps::Alike(size),
                        _ => Steps::Mixed,
                    }
                }
            }
        }
        match steps {
            _ if !reads => Ok(how.witness.then(|| as_begun(part))),
            _ if i128::from(self.initial).abs() + reach > i64::MAX.into() => {
                Err(Unfit("numbers that large wrap around".to_owned()))
            }
            Steps::Mixed => bounds::decide(self.initial, part, how),
            Steps::Alike(0) => Err(Unfit("it is never changed".to_owned())),
            Steps::Any => schedule::decide(self.initial, 1, part, how),
            Steps::Alike(size) => schedule::decide(self.initial, size, part, how),
        }
    }
}

/// All operations that took effect, by invocation.
fn as_begun(part: &Part<'_>) -> Vec<u32> {
    let ok = |row: &u32| part.op(*row).is_ok();
    part.rows.iter().copied().filter(ok).collect()
}

/// `read` contradicts the steps that began before it ended, perhaps because of the reads `forced`.
fn conflict(part: &Part<'_>, read: u32, forced: &[u32]) -> NoOrder {
    let reader = Reader::new(part.history);
    let end = part.op(read).res_rank();
    let begun = |row: &&u32| {
        let op = part.history.row(**row as usize);
        op.inv_rank() < end && matches!(reader.act(op), Ok(Act::Add(_)))
    };
    let reads = std::iter::once(&read).chain(forced.iter().rev());
    let steps = part.rows.iter().filter(begun);
    Refuted(reads.chain(steps).copied().collect())
}
