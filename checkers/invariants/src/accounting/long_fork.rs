//! [`LongFork`]: do all readers see writes in one order?
//!
//! Parallel snapshot isolation (Sovran, Power, Aguilera and Li, SOSP 2011) allows two transactions
//! that read the same keys to see two independent writes in opposite orders: a *long fork*.
//! Snapshot isolation and all stronger levels forbid it.
//!
//! **Algorithm.** Each key is written once, so that a read of it shows either nothing or that
//! write. The reads of one group of keys can be ordered if the writes seen by each are a subset of
//! those seen by the next. So they are sorted by how many writes they see, and only neighbours are
//! compared: if the smaller set of two reads is not contained in the greater, each of them sees a
//! write that the other does not.

mod figure;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::index::Row;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::numbering::{Numbering, entry, stored};
use danso_checkers_common::objects::describe;
use danso_vocab::sort::SortByU32;
use danso_vocab::words::counted_as;
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, Op, Status, UnknownCause, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use self::figure::Write;

/// Transactions `write [[w k v]]` and `read [[r k nil] …] -> [[r k v] …]` of groups of keys, as
/// Jepsen's `long-fork`. Anomalies: `long-fork`, `aborted-read`, `unexpected-value`. Keys that are
/// written more than once, and groups that share keys, are not supported: `unknown`. O(r log r +
/// keys read) for r reads, about 60 bytes an operation of two keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct LongFork;

impl Checker for LongFork {
    fn name(&self) -> &'static str {
        "long-fork"
    }

    fn decides(&self) -> &'static str {
        "no two reads of the same keys see two writes in opposite orders"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["long-fork", "aborted-read", "unexpected-value"]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        KNOWN.check(history, fit, || self.judge(history, limits))
    }
}

const KNOWN: KnownOps = KnownOps {
    names: &["write", "read"],
    certain: &[],
    before: &["long-fork", "aborted-read", "unexpected-value"],
};

/// How an operation fits: decided by its argument, not by its name.
fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        _ if is_txn(&op.arg()) => Fit::Known,
        "read" | "write" | "txn" => Fit::Malformed("expected [[r k nil] …] or [[w k v]]"),
        _ => Fit::other(op),
    }
}

fn is_txn(value: &Value) -> bool {
    value.list().is_some_and(|steps| steps.iter().all(|one| step(one).is_some()))
}

impl LongFork {
    fn judge(self, history: &History, limits: &Limits) -> Finding {
        let name = self.name();
        let mut builder = FindingBuilder::default();
        match ReadGroups::collect(history, limits, &mut builder) {
            Ok(groups) => groups.judge(&mut builder),
            Err(error) => builder.undecided(|| error.into()),
        }
        builder.finish(name, |builder| {
            let [reads, groups, writes] = ["reads", "groups", "writes"].map(|it| builder.stat(it));
            format!(
                "{} of {} of keys saw {} in one order each",
                counted_as(reads, "read", "reads"),
                counted_as(groups, "group", "groups"),
                counted_as(writes, "write", "writes")
            )
        })
    }
}

/// A micro-operation of a transaction: `[r k v]` or `[w k v]`.
struct MicroOp<'h> {
    writes: bool,
    key: &'h Value,
    value: &'h Value,
}

/// The micro-operations of a transaction; `None` if the value is not a transaction.
fn steps(txn: Cow<'_, Value>) -> Option<Vec<MicroOp<'_>>> {
    stored(txn)?.list()?.iter().map(step).collect()
}

fn step(step: &Value) -> Option<MicroOp<'_>> {
    let [f, key, value] = step.list()? else { return None };
    match f.str()? {
        "r" | "read" => Some(MicroOp { writes: false, key, value }),
        "w" | "write" => Some(MicroOp { writes: true, key, value }),
        _ => None,
    }
}

/// The only write of a key that may have happened, and its value.
type Written<'h> = Option<(Op<'h>, &'h Value)>;

/// The writes that one read saw: a bit for each key of its group, and its row.
type Snapshot = (u64, Row);

/// One group of keys that are read together.
#[derive(Default)]
struct Group<'h> {
    keys: Vec<&'h Value>,
    /// The write of each key, if there is one.
    writes: Vec<Option<Op<'h>>>,
    snapshots: Vec<Snapshot>,
}

/// The reads of a history, by groups.
struct ReadGroups<'h> {
    history: &'h History,
    /// Writes that failed, by key and value.
    failed: FxHashMap<(u32, &'h Value), Op<'h>>,
    groups: Vec<Group<'h>>,
}

impl<'h> ReadGroups<'h> {
    /// Collects the writes and reads.
    ///
    /// # Errors
    /// If this checker cannot judge the history.
    fn collect(
        history: &'h History,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<ReadGroups<'h>, CheckError> {
        let mut numbers = Numbering::new(history.len());
        let mut keys = Vec::<Written<'h>>::new();
        let (mut reads, mut failed) = (Vec::new(), FxHashMap::default());
        for op in history.ops() {
            poll_stop(op.row(), limits)?;
            let Some(steps) = steps(op.arg()) else { continue };
            if steps.iter().all(|step| !step.writes) {
                if op.is_ok() {
                    reads.push(op);
                }
                continue;
            }
            let [step] = &steps[..] else {
                if op.status() == Status::Fail {
                    continue;
                }
                return Err(CheckError::Input(format!(
                    "{op} does more than one write: expected [[w k v]]"
                )));
            };
            let number = numbers.value(step.key);
            if op.status() == Status::Fail {
                failed.insert((number, step.value), op);
            } else if let Some((first, _)) =
                entry(&mut keys, number, None).replace((op, step.value))
            {
                return Err(CheckError::Input(format!(
                    "{first} and {op} write the same key, so it is unknown which of them a read saw"
                )));
            } else {
                builder.count("writes", 1);
            }
        }
        let mut groups = ReadGroups { history, failed, groups: Vec::new() };
        let mut places = FxHashMap::<Vec<u32>, usize>::default();
        for read in reads {
            let steps = read.ret().and_then(steps).filter(|s| s.iter().all(|step| !step.writes));
            let steps = steps
                .ok_or_else(|| CheckError::Input(format!("{read} does not show what it read")))?;
            groups.read(read, &steps, &mut numbers, &mut keys, &mut places, builder)?;
        }
        check_disjoint(places.keys(), keys.len())?;
        Ok(groups)
    }

    /// Adds an acknowledged read.
    fn read(
        &mut self,
        read: Op<'h>,
        steps: &[MicroOp<'h>],
        numbers: &mut Numbering<'h>,
        keys: &mut Vec<Written<'h>>,
        places: &mut FxHashMap<Vec<u32>, usize>,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        let mut seen: Vec<(u32, &MicroOp<'h>)> =
            steps.iter().map(|step| (numbers.value(step.key), step)).collect();
        seen.sort_by_u32(|(key, _)| *key);
        if seen.len() > 64 || seen.windows(2).any(|two| two[0].0 == two[1].0) {
            return Err(CheckError::Input(format!("{read} reads a key twice, or more than 64")));
        }
        let group: Vec<u32> = seen.iter().map(|(key, _)| *key).collect();
        let mut bits = 0;
        for (place, (key, step)) in seen.iter().enumerate() {
            if step.value.is_nil() {
                continue;
            }
            let written = entry(keys, *key, None).filter(|(_, value)| *value == step.value);
            if written.is_some_and(|(op, _)| op.inv_rank() < read.res_rank()) {
                bits |= 1 << place;
            } else {
                self.report_unwritten(read, step, *key, written, builder);
                return Ok(());
            }
        }
        let place = match places.get(&group) {
            Some(place) => *place,
            None => {
                let place = self.groups.len();
                let mut written = |(key, _): &(u32, &MicroOp<'h>)| *entry(keys, *key, None);
                let writes = seen.iter().map(|key| written(key).map(|(op, _)| op)).collect();
                let keys = seen.iter().map(|(_, step)| step.key).collect();
                self.groups.push(Group { keys, writes, snapshots: Vec::new() });
                places.insert(group, place);
                place
            }
        };
        self.groups[place].snapshots.push((bits, read.into()));
        builder.count("reads", 1);
        builder.count("seen", bits.count_ones().into());
        Ok(())
    }

    /// Reports a value that was never written, or was written only after the read.
    fn report_unwritten(
        &self,
        read: Op<'h>,
        step: &MicroOp<'h>,
        key: u32,
        written: Written<'h>,
        builder: &mut FindingBuilder,
    ) {
        let who = format!("{} sees {} in {}", describe(read), step.value, step.key);
        let (name, write, why) = match (self.failed.get(&(key, step.value)), written) {
            (Some(write), None) => {
                let why = format!("but the write of it ({}) failed", write.id());
                ("aborted-read", Some(*write), why)
            }
            (_, Some((write, _))) => {
                let why = format!("but ended before the write of it began ({})", write.id());
                ("unexpected-value", Some(write), why)
            }
            (None, None) => ("unexpected-value", None, "which no operation writes".to_owned()),
        };
        builder.anomaly(name, || {
            let ops = [read].into_iter().chain(write);
            anomaly(Some(step.key.clone()), ops, format!("{who}, {why}"))
        });
    }

    /// Compares the reads of each group.
    fn judge(self, builder: &mut FindingBuilder) {
        if builder.stat("reads") == 0 {
            builder.undecided(|| "no read succeeded".to_owned());
        } else if builder.stat("seen") == 0 {
            builder.undecided(|| "no read saw any write".to_owned());
        } else if self.groups.iter().all(|group| group.keys.len() < 2) {
            builder.undecided(|| "no read is of two keys or more".to_owned());
        }
        builder.count("groups", self.groups.len() as u64);
        for group in self.groups {
            let mut snapshots = group.snapshots;
            snapshots.sort_unstable_by_key(|(bits, row)| (bits.count_ones(), *bits, *row));
            snapshots.dedup_by_key(|(bits, _)| *bits);
            for two in snapshots.windows(2) {
                let [(less, a), (more, b)] = [two[0], two[1]];
                if less & !more == 0 {
                    continue;
                }
                let place = |bits: u64| bits.trailing_zeros() as usize;
                let (at_x, at_y) = (place(less & !more), place(more & !less));
                let (x, y) = (group.keys[at_x], group.keys[at_y]);
                let write = |at: usize| Some(Write { key: group.keys[at], op: group.writes[at]? });
                let (a, b) = (a.op(self.history), b.op(self.history));
                builder.anomaly("long-fork", || {
                    let because = format!(
                        "{} sees the write of {x} but not that of {y}, \
                         {} that of {y} but not that of {x}",
                        describe(a),
                        describe(b)
                    );
                    let writes = write(at_x).zip(write(at_y));
                    let figure = writes.map(|(x, y)| figure::cycle(a, b, &x, &y));
                    Anomaly { figure, ..anomaly(None, [a, b], because) }
                });
            }
        }
    }
}

/// Rejects groups that share two keys: reads of different groups could also see opposite orders,
/// but are not compared.
fn check_disjoint<'g>(
    groups: impl Iterator<Item = &'g Vec<u32>> + Clone,
    keys: usize,
) -> Result<(), CheckError> {
    let mut taken = vec![false; keys];
    let shared = groups.clone().flatten().any(|key| {
        // A key that no operation writes or sees has no entry.
        taken.get_mut(*key as usize).is_some_and(|taken| std::mem::replace(taken, true))
    });
    let mut pairs = FxHashSet::default();
    for group in groups.filter(|_| shared) {
        for (i, a) in group.iter().enumerate() {
            if group[i + 1..].iter().any(|b| !pairs.insert((*a, *b))) {
                return Err(CheckError::Input("there are reads of different groups that share two keys, which this checker does not compare".to_owned()));
            }
        }
    }
    Ok(())
}
