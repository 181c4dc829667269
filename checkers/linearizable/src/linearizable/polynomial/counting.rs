//! [`Counting`]: counters on which all steps have the same size. The procedure is our own, and takes
//! O(*n* log *c*) for *n* operations of which *c* are open at once.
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
//! Steps of several sizes make the problem NP-hard (subset sum). Then bounds can refute, and
//! `sums.rs` decides most counters that go in one direction. The search decides the others.

mod bounds;
mod schedule;
mod sums;
#[cfg(test)]
mod tests;

use danso_checkers_common::index::Row;
use danso_checkers_common::numbering::integer;
use danso_vocab::{History, Op, Status, Value};

use super::{
    DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory, Unsupported, unsupported,
};
use crate::alphabet::numbers::added;

/// Decides a counter (the alphabet of [`Counter`](crate::models::Counter)) if all steps have one
/// size, up or down; otherwise it rejects some histories. A counter without reads is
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
enum CounterOp {
    Nothing,
    Read(i64),
    Add(i64),
}

/// What operations with a certain name do to a counter.
#[derive(Clone, Copy, Debug)]
enum OpKind {
    Read,
    /// It adds the product of this and its argument; the argument defaults to 1.
    Step(i64),
    /// It adds its argument.
    Add,
    Foreign,
}

/// Interprets operations.
struct CounterParser<'h> {
    history: &'h History,
    /// What a read of nil has seen.
    initial: i64,
    /// By name.
    kinds: Vec<OpKind>,
}

impl<'h> CounterParser<'h> {
    fn new(history: &'h History, initial: i64) -> CounterParser<'h> {
        let kind = |f| match (f, added(f, &Value::Nil), added(f, &1.into())) {
            ("read", ..) => OpKind::Read,
            (_, Some(by), _) => OpKind::Step(by),
            (_, None, Some(_)) => OpKind::Add,
            _ => OpKind::Foreign,
        };
        CounterParser { history, initial, kinds: history.fs().map(kind).collect() }
    }

    /// What `op` does.
    ///
    /// # Errors
    /// If the effect is unclear.
    fn parse(&self, op: Op<'_>) -> Result<CounterOp, NoOrder> {
        if op.status() == Status::Fail {
            return Ok(CounterOp::Nothing);
        }
        let arg = || integer(self.history, op.arg_id());
        let by = match self.kinds[usize::from(op.f_id())] {
            OpKind::Read => {
                let Some(ret) = op.ret_id() else { return Ok(CounterOp::Nothing) };
                let of_nil = || self.history.value(ret).is_nil().then_some(self.initial);
                let seen = integer(self.history, ret).or_else(of_nil).map(CounterOp::Read);
                return seen.ok_or_else(|| unsupported(op, "is not a number"));
            }
            OpKind::Add => arg(),
            OpKind::Step(by) => match arg() {
                None => op.arg().is_nil().then_some(by),
                Some(times) => times.checked_mul(by),
            },
            OpKind::Foreign => None,
        };
        by.map(CounterOp::Add).ok_or_else(|| unsupported(op, "is not an operation of a counter"))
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

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let (mut steps, mut reads, mut reach) = (Steps::Any, false, 0_i128);
        let parser = CounterParser::new(part.history, self.initial);
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            match parser.parse(op)? {
                CounterOp::Nothing => {}
                CounterOp::Read(_) => reads = true,
                CounterOp::Add(by) => {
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
            _ if !reads => Ok(options.witness.then(|| as_begun(part))),
            _ if i128::from(self.initial).abs() + reach > i64::MAX.into() => {
                Err(Unsupported("numbers that large wrap around".to_owned()))
            }
            Steps::Mixed => bounds::decide(self.initial, part, options),
            Steps::Alike(0) => Err(Unsupported("it is never changed".to_owned())),
            Steps::Any => schedule::decide(self.initial, 1, part, options),
            Steps::Alike(size) => schedule::decide(self.initial, size, part, options),
        }
    }
}

/// All operations that took effect, by invocation.
fn as_begun(part: &Subhistory<'_>) -> Vec<Row> {
    let ok = |row: &Row| part.op(*row).is_ok();
    part.rows.iter().copied().filter(ok).collect()
}

/// `read` contradicts the steps that began before it ended, perhaps because of the reads `forced`.
fn conflict(part: &Subhistory<'_>, read: Row, forced: &[Row]) -> NoOrder {
    let end = part.op(read).res_rank();
    let begun = |row: &&Row| {
        let op = part.op(**row);
        op.inv_rank() < end && op.status() != Status::Fail && added(op.f(), &op.arg()).is_some()
    };
    let reads = std::iter::once(&read).chain(forced.iter().rev());
    let steps = part.rows.iter().filter(begun);
    Refuted(reads.chain(steps).copied().collect())
}
