//! [`Changes`]: what is known about each revision, and whether writes, events and reads agree on it.
//!
//! A change that was only observed needs a write of unknown outcome with its key and value, which
//! began before any client saw its revision or a later one. One such write explains one change.
//! These deadlines grow with the revision, so assigning the writes in the order of their
//! invocations is a maximum matching.
//!
//! If only one such write can have made a change, it happened at that revision, as a whole. So its
//! other puts are known changes too. Its deletions are not: their keys may not have existed.

use std::collections::BTreeMap;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{describe, retyped, type_mismatch};
use danso_vocab::{Limits, Op, Value};
use rustc_hash::{FxHashMap, FxHashSet};

use super::parse::{Change, Ops, Parsed, Response};
use crate::running_max::RunningMax;

/// A change, and the operation that made it or else the first one that observed it.
#[derive(Clone, Copy)]
pub(super) struct Known<'a> {
    pub(super) change: &'a Change,
    pub(super) op: Op<'a>,
    /// If `op` is a batch of unknown outcome: the operation that observed another of its changes.
    witness: Option<Op<'a>>,
}

impl<'a> Known<'a> {
    fn new(change: &'a Change, op: Op<'a>) -> Known<'a> {
        Known { change, op, witness: None }
    }

    /// The name of the anomaly if no write can have made this change.
    pub(super) fn invention(&self) -> &'static str {
        if self.op.f() == "read" { "wrong-read" } else { "invented-event" }
    }

    /// `p1's put (#3) made`, `p2's poll (#8) showed`.
    pub(super) fn source(&self) -> String {
        if let Some(witness) = self.witness {
            let (batch, witness) = (describe(self.op), describe(witness));
            return format!("{batch}, whose revision {witness} showed, made");
        }
        let observed = matches!(self.op.f(), "read" | "watch" | "poll");
        format!("{} {}", describe(self.op), if observed { "showed" } else { "made" })
    }
}

/// A put of a batch of unknown outcome whose revision is known.
pub(super) struct Implied {
    change: Change,
    /// The rows of the batch, and of the operation that showed its revision.
    batch: usize,
    witness: usize,
}

/// The known changes of a history.
#[derive(Default)]
pub(super) struct Changes<'a> {
    by_revision: BTreeMap<(i64, &'a str), Known<'a>>,
    by_key: FxHashMap<&'a str, BTreeMap<i64, Known<'a>>>,
    /// The first change of the acknowledged write of each revision.
    writes: BTreeMap<i64, Known<'a>>,
    /// The keys of `writes`, for counting those in a range.
    written: Vec<i64>,
    /// One acknowledged change of each key and value.
    acknowledged: FxHashMap<(&'a str, &'a Value), Known<'a>>,
    /// The writes of unknown outcome of each key and value, by invocation.
    attempts: FxHashMap<(&'a str, &'a Value), Vec<Op<'a>>>,
}

impl<'a> Changes<'a> {
    /// Collects the changes, and reports the anomalies that do not concern the order of a watch.
    /// `implied` stores the changes that no operation contains.
    ///
    /// # Errors
    /// If time is up, or values are recorded in two forms.
    pub(super) fn collect(
        ops: Ops<'a>,
        implied: &'a mut Vec<Implied>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Changes<'a>, CheckError> {
        let mut changes = Changes::default();
        for (op, parsed) in ops {
            poll_stop(op.row(), limits)?;
            changes.add_write(*op, parsed, builder);
        }
        changes.written = changes.writes.keys().copied().collect();
        decreases(ops, builder);
        for (op, parsed) in ops {
            poll_stop(op.row(), limits)?;
            for change in parsed.observed() {
                changes.require_same_type(*op, &change.key, &change.value)?;
                changes.add_observed(Known::new(change, *op), builder);
            }
        }
        let origins = changes.inventions(ops, builder);
        *implied = implied_puts(ops, &origins, builder);
        let implied: &'a Vec<Implied> = implied;
        for Implied { change, batch, witness } in implied {
            let (op, witness) = (ops[*batch].0, Some(ops[*witness].0));
            changes.add_implied(Known { change, op, witness }, builder);
        }
        for (op, parsed) in ops {
            poll_stop(op.row(), limits)?;
            if let Parsed::Read { revision, values } = parsed {
                changes.judge_read(*op, *revision, values, builder);
            }
            for event in parsed.responses().iter().flat_map(Response::events) {
                if let Some(previous) = &event.previous {
                    changes.require_same_type(*op, &event.change.key, previous)?;
                    changes.judge_previous(*op, &event.change, previous, builder);
                }
            }
        }
        builder.count("changes", changes.by_revision.len() as u64);
        Ok(changes)
    }

    /// The first change of this key, or of any key, from revision `from` to `to` that is not
    /// `delivered`.
    pub(super) fn first_missing(
        &self,
        key: Option<&str>,
        (from, to): (i64, i64),
        delivered: &dyn Fn(&Change) -> bool,
    ) -> Option<Known<'a>> {
        let missing = |known: &Known<'a>| !delivered(known.change);
        match key {
            Some(key) => self.by_key.get(key)?.range(from..=to).map(|(_, it)| *it).find(missing),
            None => {
                self.by_revision.range((from, "")..(to + 1, "")).map(|(_, it)| *it).find(missing)
            }
        }
    }

    /// All changes, by revision.
    pub(super) fn all(&self) -> impl Iterator<Item = Known<'a>> {
        self.by_revision.values().copied()
    }

    /// The changes of a revision.
    pub(super) fn at(&self, revision: i64) -> impl Iterator<Item = &'a Change> {
        self.by_revision.range((revision, "")..(revision + 1, "")).map(|(_, known)| known.change)
    }

    /// The change of a key at a revision.
    pub(super) fn get(&self, key: &str, revision: i64) -> Option<Known<'a>> {
        self.by_key.get(key)?.get(&revision).copied()
    }

    /// Whether an acknowledged write has this revision.
    pub(super) fn is_acknowledged(&self, revision: i64) -> bool {
        self.writes.contains_key(&revision)
    }

    fn insert(&mut self, known: Known<'a>) {
        let Change { revision, key, .. } = known.change;
        self.by_revision.insert((*revision, key), known);
        self.by_key.entry(key).or_default().insert(*revision, known);
    }

    fn add_write(&mut self, op: Op<'a>, parsed: &'a Parsed, builder: &mut FindingBuilder) {
        match parsed {
            Parsed::Attempt(entries) => {
                for (key, value) in entries {
                    self.attempts.entry((key, value)).or_default().push(op);
                }
            }
            Parsed::Write { revision, changes, .. } if !changes.is_empty() => {
                let first = Known::new(&changes[0], op);
                let owner = *self.writes.entry(*revision).or_insert(first);
                if owner.op.id() != op.id() {
                    return conflict(first, owner, builder);
                }
                for change in changes {
                    self.insert(Known::new(change, op));
                    self.acknowledged.insert((&change.key, &change.value), Known::new(change, op));
                }
            }
            _ => {}
        }
    }

    fn add_observed(&mut self, seen: Known<'a>, builder: &mut FindingBuilder) {
        let Change { revision, key, .. } = seen.change;
        let same_key = self.by_revision.get(&(*revision, key.as_str()));
        match same_key.or(self.writes.get(revision)).copied() {
            Some(known) if known.change == seen.change => {}
            Some(known) => conflict(seen, known, builder),
            None => self.insert(seen),
        }
    }

    fn add_implied(&mut self, put: Known<'a>, builder: &mut FindingBuilder) {
        let Change { revision, key, .. } = put.change;
        match self.by_revision.get(&(*revision, key.as_str())).copied() {
            Some(known) if known.change == put.change => {}
            // Unlike a conflict, this assumes that the history has all writes.
            Some(known) => builder.anomaly(known.invention(), || {
                let because = format!(
                    "{} {}, but {} {}",
                    known.source(),
                    known.change,
                    put.source(),
                    put.change
                );
                let witness = put.witness.filter(|op| op.id() != known.op.id());
                anomaly(
                    Some(key.as_str().into()),
                    [known.op, put.op].into_iter().chain(witness),
                    because,
                )
            }),
            None => self.insert(put),
        }
    }

    /// Fails if a value was written as a number and is shown as text, or the reverse.
    fn require_same_type(&self, op: Op<'_>, key: &str, value: &Value) -> Result<(), CheckError> {
        let is_written = |value: &Value| {
            self.acknowledged.contains_key(&(key, value))
                || self.attempts.contains_key(&(key, value))
        };
        if is_written(value) {
            return Ok(());
        }
        match retyped(value).filter(is_written) {
            Some(written) => Err(CheckError::Input(type_mismatch(op, value, &written))),
            None => Ok(()),
        }
    }

    /// Reports the observed changes that no write explains. Returns those that only one write of
    /// unknown outcome explains, each with that write.
    fn inventions(&self, ops: Ops<'a>, builder: &mut FindingBuilder) -> Vec<(Known<'a>, Op<'a>)> {
        // For each revision, the first operation to end that shows it or a later one.
        let mut shown: Vec<_> =
            ops.iter().filter_map(|(op, parsed)| Some((parsed.latest()?, *op))).collect();
        shown.sort_by_key(|(revision, _)| *revision);
        for i in (1..shown.len()).rev() {
            if shown[i].1.res_rank() < shown[i - 1].1.res_rank() {
                shown[i - 1].1 = shown[i].1;
            }
        }
        let mut used = FxHashMap::<(&str, &Value), usize>::default();
        let mut origins = Vec::new();
        let observed = self.by_revision.values();
        for seen in observed.filter(|it| !self.writes.contains_key(&it.change.revision)) {
            let Change { revision, key, value } = seen.change;
            let entry = (key.as_str(), value);
            let deadline = shown[shown.partition_point(|(other, _)| other < revision)].1;
            let used = used.entry(entry).or_default();
            let all = self.attempts.get(&entry).map_or(&[][..], Vec::as_slice);
            let in_time = all.partition_point(|attempt| attempt.inv_rank() < deadline.res_rank());
            if *used < in_time {
                *used += 1;
                if in_time == 1 {
                    origins.push((*seen, all[0]));
                }
                continue;
            }
            let attempt = all.get(*used).copied();
            builder.anomaly(seen.invention(), || {
                let made = self.acknowledged.get(&entry).filter(|_| !value.is_nil());
                let (others, why) = match (made, attempt) {
                    (Some(made), _) => {
                        let revision = made.change.revision;
                        (vec![made.op], format!("{} it at revision {revision}", made.source()))
                    }
                    (None, Some(late)) => {
                        let why = format!(
                            "{} began only after {} had shown that revision or a later one",
                            describe(late),
                            describe(deadline)
                        );
                        let other = Some(deadline).filter(|op| op.id() != seen.op.id());
                        ([late].into_iter().chain(other).collect(), why)
                    }
                    (None, None) => (Vec::new(), "no write can have made it".to_owned()),
                };
                let because = format!("{} {}, but {why}", seen.source(), seen.change);
                anomaly(Some(key.as_str().into()), [seen.op].into_iter().chain(others), because)
            });
        }
        origins
    }

    /// The last known change of a key up to a revision.
    fn last(&self, key: &str, revision: i64) -> Option<Known<'a>> {
        self.by_key.get(key)?.range(..=revision).next_back().map(|(_, known)| *known)
    }

    /// Whether `op` can have seen `value` at `revision`, if `last` is the last known change of the
    /// key until then. Another value needs a write of unknown outcome, and a free revision for it.
    fn may_hold(&self, last: &Change, value: &Value, revision: i64, op: Op<'_>) -> bool {
        let upto = |revision| self.written.partition_point(|other| *other <= revision) as i64;
        let is_free = || upto(revision) - upto(last.revision) < revision - last.revision;
        let attempts = self.attempts.get(&(last.key.as_str(), value));
        last.value == *value
            || attempts.is_some_and(|all| all[0].inv_rank() < op.res_rank()) && is_free()
    }

    /// Compares a read with the changes up to its revision. Costs one step for each key that was
    /// ever changed.
    fn judge_read(
        &self,
        read: Op<'a>,
        revision: i64,
        values: &[Change],
        builder: &mut FindingBuilder,
    ) {
        let mut report = |key: &str, shows: String, last: Option<Known<'a>>| {
            builder.anomaly("wrong-read", || {
                let why = last.map_or_else(
                    || "that is a later revision".to_owned(),
                    |last| format!("{} {}", last.source(), last.change),
                );
                let read_at = format!("{} at revision {revision}", describe(read));
                let ops = [read].into_iter().chain(last.map(|last| last.op));
                anomaly(Some(key.into()), ops, format!("{read_at} {shows}, but {why}"))
            });
        };
        for change in values {
            let last = self.last(&change.key, revision);
            let newer = last.filter(|last| last.change.revision > change.revision);
            if newer.is_some() || change.revision > revision {
                report(&change.key, format!("shows {change}"), newer);
            }
        }
        let present: FxHashSet<&str> = values.iter().map(|change| change.key.as_str()).collect();
        let absent = self.by_key.keys().filter(|key| !present.contains(**key));
        let last = absent.filter_map(|key| self.last(key, revision));
        let lost = last.filter(|last| !self.may_hold(last.change, &Value::Nil, revision, read));
        if let Some(last) = lost.min_by_key(|last| (last.change.revision, &last.change.key)) {
            report(&last.change.key, format!("lacks {}", brief(&last.change.key)), Some(last));
        }
    }

    fn judge_previous(
        &self,
        op: Op<'a>,
        change: &Change,
        previous: &Value,
        builder: &mut FindingBuilder,
    ) {
        let before = change.revision - 1;
        let last = self.last(&change.key, before);
        let initial = || Change { revision: -1, key: change.key.clone(), value: Value::Nil };
        let is_possible = match last {
            Some(last) => self.may_hold(last.change, previous, before, op),
            None => self.may_hold(&initial(), previous, before, op),
        };
        if is_possible {
            return;
        }
        builder.anomaly("wrong-previous-value", || {
            let why = last.map_or_else(
                || "the key had no value before".to_owned(),
                |last| format!("{} {}", last.source(), last.change),
            );
            let (who, previous) = (describe(op), brief(previous));
            let because =
                format!("{who} delivered {change} with the previous value {previous}, but {why}");
            let other = last.map(|last| last.op).filter(|other| other.id() != op.id());
            anomaly(Some(change.key.as_str().into()), [op].into_iter().chain(other), because)
        });
    }
}

/// The puts of the writes in `origins`, at the revisions of their observed changes. Reports a batch
/// that was observed at two revisions.
fn implied_puts<'a>(
    ops: Ops<'a>,
    origins: &[(Known<'a>, Op<'a>)],
    builder: &mut FindingBuilder,
) -> Vec<Implied> {
    let mut by_row = BTreeMap::<usize, Vec<Known<'a>>>::new();
    for (seen, write) in origins {
        by_row.entry(write.row()).or_default().push(*seen);
    }
    let mut implied = Vec::new();
    for (batch, seen) in by_row {
        let (op, Parsed::Attempt(entries)) = &ops[batch] else { continue };
        let (first, revision) = (seen[0], seen[0].change.revision);
        if let Some(other) = seen.iter().find(|it| it.change.revision != revision) {
            builder.anomaly(other.invention(), || {
                let because = format!(
                    "{} {}, but only {} can have made it, and {} {}, which is of the same batch",
                    other.source(),
                    other.change,
                    describe(*op),
                    first.source(),
                    first.change
                );
                let witness = Some(first.op).filter(|it| it.id() != other.op.id());
                let key = Some(other.change.key.as_str().into());
                anomaly(key, [other.op, *op].into_iter().chain(witness), because)
            });
            continue;
        }
        for (key, value) in entries.iter().filter(|(_, value)| !value.is_nil()) {
            let change = Change { revision, key: key.clone(), value: value.clone() };
            implied.push(Implied { change, batch, witness: first.op.row() });
        }
    }
    implied
}

/// Reports two changes that cannot belong to the same revision.
fn conflict(new: Known<'_>, old: Known<'_>, builder: &mut FindingBuilder) {
    builder.anomaly("conflicting-revision", || {
        let because =
            format!("{} {}, but {} {}", new.source(), new.change, old.source(), old.change);
        let other = Some(old.op).filter(|old| old.id() != new.op.id());
        anomaly(None, [new.op].into_iter().chain(other), because)
    });
}

/// Reports writes and reads with a lower revision than a client had seen before they began. A watch
/// is served by one replica, which may lag, so its revisions are only lower bounds for others.
fn decreases(ops: Ops<'_>, builder: &mut FindingBuilder) {
    let shown = ops.iter().filter_map(|(op, parsed)| Some((*op, parsed.latest()?)));
    let mut greatest = RunningMax::new(shown.collect());
    for (op, parsed) in ops {
        let (revision, is_new) = match parsed {
            Parsed::Write { revision, changes, .. } => (*revision, !changes.is_empty()),
            Parsed::Read { revision, .. } => (*revision, false),
            _ => continue,
        };
        let Some((earlier, seen)) = greatest.before(*op) else { continue };
        if revision < seen + i64::from(is_new) {
            builder.anomaly("revision-decreased", || {
                let because = format!(
                    "{} returned revision {revision}, but {} had shown revision {seen} before it began",
                    describe(*op),
                    describe(earlier)
                );
                anomaly(None, [*op, earlier], because)
            });
        }
    }
}
