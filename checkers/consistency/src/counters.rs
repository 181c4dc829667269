//! Growing counters: whether reads show at least what they must include.
//!
//! A counter does not show which additions a read includes, only their sum. So a read is older than
//! another one if it shows less. These are necessary conditions of our own, checked in O(n log n);
//! for sequential consistency they are not sufficient, and a search follows.

use danso_checkers_common::brief::malformed;
use danso_checkers_common::limits::CheckError;
use danso_isolation::explain;
use danso_linearizable::models::counter::added;
use danso_vocab::{Anomaly, History, Op, Status, Value};
use rustc_hash::FxHashMap;

use super::execution::read_value;
use super::explain::key_phrase;
use super::rule::{SessionGuarantee, Visibility};

/// The additions and reads of one counter, by invocation.
#[derive(Default)]
struct Counter<'h> {
    adds: Vec<(Op<'h>, i128)>,
    reads: Vec<(Op<'h>, i128)>,
}

/// The anomaly of a read that shows too little, or what cannot have been added.
///
/// # Errors
/// If an operation is not understood.
pub(super) fn find_violation(
    name: &'static str,
    history: &History,
    visibility: Visibility,
    initial: i128,
) -> Result<Option<Anomaly>, CheckError> {
    let mut counters = FxHashMap::<Option<u32>, Counter<'_>>::default();
    for op in history.ops().filter(|op| op.status() != Status::Fail) {
        let counter = counters.entry(op.key_id()).or_default();
        if op.f() == "read" {
            let Some(ret) = op.ret() else { continue };
            let shown = match read_value(&ret) {
                Value::Nil => Some(initial),
                value => value.int().map(i128::from),
            };
            let shown = shown.ok_or_else(|| malformed(op, "a number"))?;
            counter.reads.push((op, shown));
        } else if let Some(by) = added(op.f(), &op.arg()) {
            if by < 0 {
                let reason = format!("a g-counter only grows, but {op} decreases it");
                return Err(CheckError::Input(reason));
            }
            counter.adds.push((op, by.into()));
        }
    }
    let mut all: Vec<Counter<'_>> = counters.into_values().collect();
    all.sort_by_key(|counter| counter.reads.first().map(|(op, _)| op.row()));
    let found = all.iter().find_map(|counter| counter.out_of_range(initial));
    Ok(found.or_else(|| {
        all.iter().find_map(|counter| counter.find_violation(name, visibility, initial))
    }))
}

/// `key x as `, before the value that was read; empty if there are no keys.
fn counter_as(read: Op<'_>) -> String {
    read.key().map(|key| format!("key {key} as ")).unwrap_or_default()
}

impl<'h> Counter<'h> {
    /// A read of more than all additions that had begun, or of less than none.
    fn out_of_range(&self, initial: i128) -> Option<Anomaly> {
        let mut sums = vec![initial];
        sums.extend(self.adds.iter().scan(initial, |sum, (_, by)| {
            *sum += by;
            Some(*sum)
        }));
        let upper_bound = |read: Op<'_>| {
            sums[self.adds.partition_point(|(add, _)| add.inv_rank() < read.res_rank())]
        };
        let is_wrong =
            |(read, shown): &&(Op<'_>, i128)| *shown < initial || *shown > upper_bound(*read);
        let (read, shown) = self.reads.iter().find(is_wrong)?;
        let because = format!(
            "{} read {}{shown}, but the counter began with {initial} and all additions up to then make it \
             at most {}",
            read.id(),
            counter_as(*read),
            upper_bound(*read)
        );
        Some(explain::anomaly("thin-air", read.key().as_deref(), &[*read], because))
    }

    fn find_violation(
        &self,
        name: &'static str,
        visibility: Visibility,
        initial: i128,
    ) -> Option<Anomaly> {
        match visibility {
            Visibility::Session(SessionGuarantee::MonotonicReads) => self.non_monotonic_read(name),
            Visibility::Sequential => self
                .non_monotonic_read(name)
                .or_else(|| self.missed_own_addition(name, initial))
                .or_else(|| self.missed_earlier_addition(name, initial)),
            _ => self.missed_own_addition(name, initial),
        }
    }

    /// A read that shows less than an earlier one of its process.
    fn non_monotonic_read(&self, name: &'static str) -> Option<Anomaly> {
        let mut last = FxHashMap::default();
        self.reads.iter().find_map(|(read, shown)| {
            let (before, more) = last.insert(read.process(), (*read, *shown))?;
            let because = || {
                let (a, b) = (before.id(), read.id());
                format!(
                    "{} read {}{more} ({a}) and then {shown} ({b})",
                    read.process(),
                    counter_as(*read)
                )
            };
            (more > *shown).then(|| self.anomaly(name, vec![before, *read], because()))
        })
    }

    /// Each read, its value, and the sum of what its process had added when it began.
    fn own_additions(&self) -> Vec<(Op<'h>, i128, i128)> {
        let mut sums = FxHashMap::<_, i128>::default();
        let mut adds = self.adds.iter().filter(|(add, _)| add.is_ok()).peekable();
        let reads = self.reads.iter().map(|(read, shown)| {
            while let Some((add, by)) = adds.next_if(|(add, _)| add.row() < read.row()) {
                *sums.entry(add.process()).or_default() += by;
            }
            (*read, *shown, sums.get(&read.process()).copied().unwrap_or_default())
        });
        reads.collect()
    }

    /// A read that shows less than its process had added.
    fn missed_own_addition(&self, name: &'static str, initial: i128) -> Option<Anomaly> {
        let own = self.own_additions();
        let (read, shown, sum) = own.iter().find(|(_, shown, sum)| *shown < initial + sum)?;
        let because = format!(
            "{} had added {sum} to the initial value {initial}{} before it read {shown} ({})",
            read.process(),
            key_phrase("of", *read),
            read.id()
        );
        let mut ops = self.added_before(*read);
        ops.push(*read);
        Some(self.anomaly(name, ops, because))
    }

    /// A read that shows less than what was added before it and before reads of no more than it
    /// shows. In one order of all operations, these come first.
    fn missed_earlier_addition(&self, name: &'static str, initial: i128) -> Option<Anomaly> {
        let mut own = self.own_additions();
        own.sort_by_key(|(read, shown, _)| (*shown, read.row()));
        let (mut sum, mut last) = (initial, FxHashMap::default());
        let found = own.iter().position(|(read, shown, added)| {
            let before = last.insert(read.process(), (*read, *added));
            sum += added - before.map_or(0, |(_, added)| added);
            sum > *shown
        })?;
        let (read, shown, _) = own[found];
        let mut reads: Vec<Op<'_>> = last.values().map(|(read, _)| *read).collect();
        reads.sort_by_key(|read| read.row());
        let because = format!(
            "{} read {}{shown}, but the additions before it and before other reads of at most {shown} \
             make the counter at least {sum}",
            read.id(),
            counter_as(read)
        );
        let mut ops: Vec<Op<'_>> =
            reads.iter().flat_map(|read| self.added_before(*read)).chain(reads.clone()).collect();
        ops.sort_by_key(|op| op.row());
        Some(self.anomaly(name, ops, because))
    }

    /// What a process had added before its read.
    fn added_before(&self, read: Op<'_>) -> Vec<Op<'h>> {
        let adds = self.adds.iter().map(|(add, _)| *add);
        let own = |add: &Op<'_>| add.process() == read.process() && add.row() < read.row();
        adds.filter(own).collect()
    }

    fn anomaly(&self, name: &'static str, ops: Vec<Op<'_>>, because: String) -> Anomaly {
        /// The greatest number of operations that an anomaly names.
        const MAX_SHOWN_OPS: usize = 64;
        let key = ops.first().and_then(|op| op.key());
        let last = &ops[ops.len().saturating_sub(MAX_SHOWN_OPS)..];
        explain::anomaly(name, key.as_deref(), last, because)
    }
}
