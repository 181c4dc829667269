//! [`RowReads`]: which version of each row transactions can have read.
//!
//! A search reads a version of every row, also of those that it does not find: one that does not
//! satisfy the predicate, or the absence of the row. If no version of a row satisfies it, there is
//! nothing to learn from this row. If several versions explain what was read, each is possible.
//!
//! Every transaction that did not fail is assumed to have committed. One of unknown outcome from which
//! none reads can then come last, so it does not matter.

use std::collections::BTreeMap;

use danso_checkers_common::limits::{CheckError, LimitExceeded, check_time};
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::{Limits, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::rows::{PredicateId, RowMop, RowTxns};
use crate::ids::{KeyId, TxnId, ValueId, VersionId, indices};

/// A version of a row; `None` is the initial one.
pub(super) type SeenVersion = Option<VersionId>;

/// What a transaction leaves of a row that it writes.
pub(super) struct RowVersion {
    pub(super) key: KeyId,
    pub(super) writer: TxnId,
}

/// A transaction reads a version of a row.
#[derive(Clone, Copy)]
pub(super) struct RowRead {
    pub(super) txn: TxnId,
    pub(super) key: KeyId,
    pub(super) seen: SeenVersion,
    pub(super) shows: Observation,
    /// The number of the micro-operation.
    pub(super) step: u32,
}

impl RowRead {
    /// Whether it is a search that did not find the row.
    pub(super) fn is_miss(&self) -> bool {
        matches!(self.shows, Observation::Not(_))
    }
}

/// What a read shows of a row.
#[derive(Clone, Copy)]
pub(super) enum Observation {
    /// This value, or that there is no such row.
    Value(Option<ValueId>),
    /// That it does not satisfy this predicate.
    Not(PredicateId),
}

/// A read that several versions explain.
pub(super) struct AmbiguousRead {
    pub(super) read: RowRead,
    /// The later micro-operations that read the same.
    pub(super) repeats: Vec<u32>,
    /// The most likely one is first.
    pub(super) versions: Vec<SeenVersion>,
}

/// A read that no version explains.
pub(super) struct ReadAnomaly {
    pub(super) name: &'static str,
    pub(super) txn: TxnId,
    pub(super) key: KeyId,
    pub(super) writer: Option<TxnId>,
    pub(super) shows: Observation,
}

/// A value that a transaction gave a row, and its version if it is the last one and may be committed.
struct Write {
    txn: TxnId,
    value: Option<ValueId>,
    version: Option<VersionId>,
}

/// See the [module](self).
pub(super) struct RowReads<'r, 'h> {
    pub(super) rows: &'r RowTxns<'h>,
    pub(super) versions: IndexVec<VersionId, RowVersion>,
    /// The initial value of each row.
    initial: IndexVec<KeyId, Option<ValueId>>,
    writes: IndexVec<KeyId, Vec<Write>>,
    /// Reads that one version explains.
    exact: Vec<RowRead>,
    pub(super) choices: Vec<AmbiguousRead>,
    pub(super) local_anomalies: Vec<ReadAnomaly>,
}

impl<'r, 'h> RowReads<'r, 'h> {
    /// # Errors
    /// If the limits are exceeded, or a value was recorded in two forms.
    pub(super) fn new(
        rows: &'r RowTxns<'h>,
        limits: &Limits,
    ) -> Result<RowReads<'r, 'h>, CheckError> {
        let mut reads = RowReads {
            rows,
            versions: IndexVec::new(),
            initial: rows.given.clone(),
            writes: (0..rows.key_count()).map(|_| Vec::new()).collect(),
            exact: Vec::new(),
            choices: Vec::new(),
            local_anomalies: Vec::new(),
        };
        reads.write();
        // By predicate: the rows that satisfied it at some time.
        let mut matching = index_vec![None; rows.predicate_count()];
        for (number, txn) in rows.txns.iter_enumerated() {
            check_time(&limits.stop)?;
            if reads.exact.len() as u64 * size_of::<RowRead>() as u64 > limits.memory / 4 {
                return Err(LimitExceeded::Memory(
                    "the searches miss too many rows; raise --memory",
                )
                .into());
            }
            if txn.op.is_ok() && rows.init != Some(number) {
                let first = reads.choices.len();
                reads.read(number, &txn.steps, &mut matching)?;
                reads.merge_choices(first);
            }
        }
        Ok(reads)
    }

    /// Collects what the transactions write.
    fn write(&mut self) {
        let mut later: IndexVec<KeyId, Option<TxnId>> = index_vec![None; self.rows.key_count()];
        for (id, txn) in self.rows.txns.iter_enumerated() {
            for step in txn.steps.iter().rev() {
                let RowMop::Write { key, value } = *step else { continue };
                let is_last = later[key].replace(id) != Some(id);
                if self.rows.init == Some(id) {
                    self.initial[key] = value;
                    continue;
                }
                let is_version = is_last && txn.op.status() != Status::Fail;
                let version =
                    is_version.then(|| self.versions.push(RowVersion { key, writer: id }));
                self.writes[key].push(Write { txn: id, value, version });
            }
        }
    }

    fn read(
        &mut self,
        txn: TxnId,
        steps: &[RowMop],
        matching: &mut IndexVec<PredicateId, Option<Vec<KeyId>>>,
    ) -> Result<(), CheckError> {
        let mut own = BTreeMap::new();
        for (at, step) in (0..).zip(steps) {
            match step {
                RowMop::Write { key, value } => drop(own.insert(*key, *value)),
                RowMop::Read { key, value } => {
                    self.add_read(txn, at, *key, Observation::Value(*value), &own)?
                }
                RowMop::Search { predicate, found } => {
                    for (key, value) in found {
                        self.add_read(txn, at, *key, Observation::Value(Some(*value)), &own)?;
                    }
                    let keys =
                        matching[*predicate].take().unwrap_or_else(|| self.matching(*predicate));
                    for key in &keys {
                        if found.binary_search_by_key(key, |(key, _)| *key).is_err() {
                            self.add_read(txn, at, *key, Observation::Not(*predicate), &own)?;
                        }
                    }
                    matching[*predicate] = Some(keys);
                }
            }
        }
        Ok(())
    }

    /// Removes duplicates among the choices of one transaction, which begin at `first`: reads of the
    /// same row that the same versions explain. Letting them see different versions only adds
    /// dependencies, so it cannot remove a cycle.
    fn merge_choices(&mut self, first: usize) {
        let mut seen = FxHashMap::default();
        for choice in self.choices.split_off(first) {
            let same = (choice.read.key, choice.read.is_miss(), choice.versions.clone());
            let at = *seen.entry(same).or_insert(self.choices.len());
            match self.choices.get_mut(at) {
                Some(earlier) => earlier.repeats.push(choice.read.step),
                None => self.choices.push(choice),
            }
        }
    }

    /// The rows that satisfy a predicate at some time.
    fn matching(&self, predicate: PredicateId) -> Vec<KeyId> {
        let finds = |value: Option<ValueId>| self.rows.finds(predicate, value);
        let keys = indices(self.rows.key_count());
        let at_some_time = |key: &KeyId| {
            let writes = &self.writes[*key];
            finds(self.initial[*key]) || writes.iter().any(|write| finds(write.value))
        };
        keys.filter(at_some_time).collect()
    }

    fn fits(&self, shows: Observation, value: Option<ValueId>) -> bool {
        match shows {
            Observation::Value(shown) => shown == value,
            Observation::Not(predicate) => !self.rows.finds(predicate, value),
        }
    }

    /// Finds the versions that a read can have seen. `own` are the rows that the transaction has
    /// written before.
    fn add_read(
        &mut self,
        txn: TxnId,
        step: u32,
        key: KeyId,
        shows: Observation,
        own: &BTreeMap<KeyId, Option<ValueId>>,
    ) -> Result<(), CheckError> {
        if let Some(value) = own.get(&key) {
            if !self.fits(shows, *value) {
                let local = |name| ReadAnomaly { name, txn, key, writer: None, shows };
                self.local_anomalies.extend(["missed-own-write", "internal"].map(local));
            }
            return Ok(());
        }
        let others = || self.writes[key].iter().filter(|write| write.txn != txn);
        let versions = others().filter_map(|write| Some((write.version?, write.value)));
        let first = (None, self.initial[key]);
        let all =
            [first].into_iter().chain(versions.map(|(version, value)| (Some(version), value)));
        let (mut versions, mut count) = (Vec::new(), 0);
        for (seen, value) in all {
            count += 1;
            if self.fits(shows, value) {
                versions.push(seen);
            }
        }
        let read = |seen| RowRead { txn, key, seen, shows, step };
        match versions.as_slice() {
            [] => self.add_anomaly(txn, key, shows)?,
            // Whichever it was.
            _ if versions.len() == count && matches!(shows, Observation::Not(_)) => {}
            [seen] => self.exact.push(read(*seen)),
            _ => {
                // The last one that was written before the read ended.
                let end = self.rows.txns[txn].op.res_rank();
                let begun = |seen: &SeenVersion| {
                    let writer = seen.map(|version| self.versions[version].writer);
                    let rank = writer.map_or(0, |w| self.rows.txns[w].op.inv_rank() + 1);
                    if rank <= end { rank } else { 0 }
                };
                versions.sort_by_key(|seen| std::cmp::Reverse(begun(seen)));
                self.choices.push(AmbiguousRead {
                    read: read(versions[0]),
                    repeats: Vec::new(),
                    versions,
                });
            }
        }
        Ok(())
    }

    fn add_anomaly(
        &mut self,
        txn: TxnId,
        key: KeyId,
        shows: Observation,
    ) -> Result<(), CheckError> {
        let fits = |write: &&Write| self.fits(shows, write.value);
        let writes = || self.writes[key].iter();
        let other = writes().find(|write| write.txn != txn && fits(write));
        let (name, writer) = match (other, shows) {
            (Some(write), _) => {
                let has_failed = self.rows.txns[write.txn].op.status() == Status::Fail;
                (if has_failed { "G1a" } else { "G1b" }, Some(write.txn))
            }
            (None, Observation::Not(_)) => ("predicate-read-miss", None),
            (None, Observation::Value(_)) if writes().any(|write| fits(&write)) => {
                ("future-read", None)
            }
            (None, Observation::Value(value)) => {
                let value = self.rows.shown(value);
                let other = retyped(value);
                let known = writes().map(|write| write.value).chain([self.initial[key]]);
                let mut known = known.map(|value| self.rows.shown(value));
                if let Some(other) = known.find(|value| Some(*value) == other.as_ref()) {
                    return Err(CheckError::Input(type_mismatch(
                        self.rows.txns[txn].op,
                        value,
                        other,
                    )));
                }
                ("invented-value", None)
            }
        };
        self.local_anomalies.push(ReadAnomaly { name, txn, key, writer, shows });
        Ok(())
    }

    /// The reads, if those that several versions explain read `versions`. Those without a version
    /// are left out.
    pub(super) fn all<'a>(
        &'a self,
        versions: &'a [SeenVersion],
    ) -> impl Iterator<Item = RowRead> + 'a {
        let chosen = self.choices.iter().zip(versions);
        let chosen = chosen.map(|(choice, seen)| RowRead { seen: *seen, ..choice.read });
        self.exact.iter().copied().chain(chosen)
    }

    /// The transaction that wrote the version of a read, if one did.
    pub(super) fn writer(&self, read: &RowRead) -> Option<TxnId> {
        match read.seen {
            Some(version) => Some(self.versions[version].writer),
            None => self.initial[read.key].and(self.rows.init),
        }
    }

    /// The values of rows that no transaction wrote, and the absence of rows that none removed.
    pub(super) fn unwritten(&self) -> impl Iterator<Item = (KeyId, Value)> {
        let invented = self.local_anomalies.iter().filter(|local| local.name == "invented-value");
        let first = self.exact.iter().filter(|read| read.seen.is_none());
        let all = invented.map(|local| (local.key, local.shows));
        all.chain(first.map(|read| (read.key, read.shows))).filter_map(|(key, shows)| match shows {
            Observation::Value(value) => Some((key, self.rows.shown(value).clone())),
            Observation::Not(_) => None,
        })
    }

    /// Whether nothing can be learned from the reads.
    pub(super) fn is_empty(&self) -> bool {
        self.exact.is_empty() && self.choices.is_empty()
    }
}
