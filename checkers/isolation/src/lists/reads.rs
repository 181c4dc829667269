//! Anomalies of single reads, and updates that are lost.
//!
//! | anomaly | it means |
//! | --- | --- |
//! | `duplicate-element` | a read shows an element twice |
//! | `invented-value` | it shows an element that no transaction appended |
//! | `incompatible-order` | it contradicts another read, or the order in which a transaction appended |
//! | `G1a` | it shows an element of a transaction that failed |
//! | `dirty-update` | an element was appended after one of a transaction that failed |
//! | `G1b` | it ends with an element of another transaction that appended more |
//! | `future-read` | it shows an element that its own transaction appended later |
//! | `missed-own-write` | it does not end with the elements that its own transaction has appended |
//! | `internal` | it contradicts earlier reads and appends of its own transaction |
//! | `lost-update` | another transaction appended between a transaction's read and its append |
//!
//! Time: linear in the number of micro-operations and of different elements read, except for lists
//! that contradict a longer one.

use std::iter::successors;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::CheckError;
use danso_vocab::Status;
use danso_vocab::words::joined;
use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{AppendOrder, appends};
use crate::explain::{add_ops, anomaly, format_list};
use crate::ids::{KeyId, TxnId, ValueId};
use crate::local_anomaly::{LocalAnomaly, LocalAnomalyKind};
use crate::report::AnomalyCollector;
use crate::txns::{ListRef, Mop};

/// Adds the anomalies of all reads.
///
/// # Errors
/// If the history does not show who appended an element.
pub(crate) fn check(
    lists: &AppendOrder<'_, '_>,
    report: &mut AnomalyCollector<'_>,
) -> Result<(), CheckError> {
    let defects = lists.defects();
    for (key, found) in &defects {
        for (_, position) in
            found.iter().filter(|(defect, _)| *defect == LocalAnomalyKind::AbortedRead)
        {
            lists.check_dirty_update(*key, *position, report)?;
        }
    }
    let txns = lists.txns;
    // The transaction that used each key last, and by which of its micro-operations: the first and the
    // last one.
    let mut used: IndexVec<KeyId, (OptionIdx<TxnId>, usize, usize)> =
        index_vec![(OptionIdx::NONE, 0, 0); txns.key_count()];
    // The micro-operation before each one of this transaction that used the same key.
    let mut before = Vec::new();
    // Transactions that read all known elements of a key, then appended one in no known order.
    let mut last = Vec::new();
    for txn in txns.ids().filter(|txn| txns.status(*txn) == Status::Ok) {
        let mops = txns.mops(txn);
        before.clear();
        for (at, mop) in mops.iter().enumerate() {
            let (by, first, latest) = &mut used[mop.key()];
            if *by != txn {
                *first = at;
            }
            before.push((*by == txn).then_some(*latest));
            (*by, *latest) = (txn.into(), at);
        }
        for (at, mop) in mops.iter().enumerate() {
            match (*mop, before[at]) {
                (Mop::ReadList { key, list }, previous) => {
                    let found = defects.get(&key).map_or(&[][..], Vec::as_slice);
                    lists.check_read(txn, key, list, found, report)?;
                    if previous.is_some() {
                        lists.check_internal(txn, &before, at, report);
                    }
                }
                (Mop::Append { key, value }, Some(previous)) => {
                    let read = |at: usize| match mops[at] {
                        Mop::ReadList { list, .. } => Some(list),
                        _ => None,
                    };
                    if read(previous).is_none() {
                        continue;
                    }
                    // A read before an earlier append would show that one too, or break their order.
                    let mut reads = successors(Some(previous), |at| before[*at]).map_while(read);
                    if reads.any(|list| lists.shows(key, list, value)) {
                        let kind = LocalAnomalyKind::FutureRead;
                        report.local_anomaly(
                            txns,
                            &LocalAnomaly { kind, txn, other: None, key, value },
                        )?;
                        continue;
                    }
                    // The version that the update is based on is the first one that it saw.
                    let (_, first, _) = used[key];
                    let Mop::ReadList { list, .. } = mops[first] else { continue };
                    if let Some(length) = lists.length(key, list) {
                        let update = Update { key, txn, list, value };
                        match lists.writers(key, length).next() {
                            Some((by, _)) if by == txn => {}
                            Some((by, missed)) => {
                                report.local_anomaly(txns, &update.lost(by, missed))?
                            }
                            None => last.push(update),
                        }
                    }
                }
                _ => {}
            }
        }
    }
    // Of several that append after the same version, all but one do not see the others.
    last.sort_by_key(|update| (update.key, update.txn));
    for pair in last.windows(2) {
        if pair[0].key == pair[1].key && pair[0].txn != pair[1].txn {
            report.local_anomaly(txns, &pair[1].lost(pair[0].txn, pair[0].value))?;
        }
    }
    Ok(())
}

/// The last element of a list that takes the place of one of `own`, if it contains all of these.
fn displacing<'l>(list: &'l [ValueId], own: &[ValueId]) -> Option<&'l ValueId> {
    let (other, _) = list.iter().rev().zip(own.iter().rev()).find(|(read, own)| read != own)?;
    own.iter().all(|value| list.contains(value)).then_some(other)
}

/// A transaction reads a list and then appends to it.
struct Update {
    key: KeyId,
    txn: TxnId,
    list: ListRef,
    value: ValueId,
}

impl Update {
    /// It does not show what `by` appended in between.
    fn lost(&self, by: TxnId, missed: ValueId) -> LocalAnomaly {
        let kind = LocalAnomalyKind::LostAppend { list: self.list, missed };
        LocalAnomaly { kind, txn: self.txn, other: Some(by), key: self.key, value: self.value }
    }
}

impl AppendOrder<'_, '_> {
    /// Whether a list that was read of this key has this element.
    pub(super) fn shows(&self, key: KeyId, list: ListRef, value: ValueId) -> bool {
        match list.prefix() {
            Some(length) => self.appends[value].position < length,
            None => self.txns.elements(key, list).contains(&value),
        }
    }

    /// The first position of each kind of flaw in the longest list of each key.
    fn defects(&self) -> FxHashMap<KeyId, Vec<(LocalAnomalyKind, usize)>> {
        let mut defects = FxHashMap::<KeyId, Vec<(LocalAnomalyKind, usize)>>::default();
        for key in self.txns.keys() {
            let list = self.txns.longest(key);
            for (position, value) in list.iter().enumerate() {
                let again = self.appends[*value].position != position;
                let Some(defect) = self.defect(key, list, position, again) else { continue };
                let found = defects.entry(key).or_default();
                if found.iter().all(|(other, _)| *other != defect) {
                    found.push((defect, position));
                }
            }
        }
        defects
    }

    /// What is wrong with the element at this position; `again` if the list shows it before.
    fn defect(
        &self,
        key: KeyId,
        list: &[ValueId],
        position: usize,
        again: bool,
    ) -> Option<LocalAnomalyKind> {
        let append = self.appends[list[position]];
        if append.txn.is_none() && self.txns.is_anonymous(list[position]) {
            return None;
        }
        if again {
            return Some(LocalAnomalyKind::DuplicateElement);
        }
        let Some(txn) = append.txn.get() else { return Some(LocalAnomalyKind::InventedValue) };
        if self.txns.status(txn) == Status::Fail {
            return Some(LocalAnomalyKind::AbortedRead);
        }
        let nth = append.count();
        if nth == 0 {
            return None;
        }
        let earlier = &list[..position];
        if let Some(previous) = earlier.last().map(|value| self.appends[*value])
            && previous.txn == txn
            && previous.count() + 1 == nth
        {
            return None;
        }
        let own = appends(self.txns, txn).filter(|(k, _)| *k == key).map(|(_, v)| v);
        let previous = own.take(nth as usize).last();
        let shown = previous.is_some_and(|previous| earlier.contains(&previous));
        (!shown).then_some(LocalAnomalyKind::ReorderedAppends)
    }

    /// Checks one read by the appends and reads of other transactions. `defects` are those of the
    /// longest list.
    fn check_read(
        &self,
        txn: TxnId,
        key: KeyId,
        list: ListRef,
        defects: &[(LocalAnomalyKind, usize)],
        report: &mut AnomalyCollector<'_>,
    ) -> Result<(), CheckError> {
        let txns = self.txns;
        let elements = txns.elements(key, list);
        let mut add = |kind, position: usize| {
            let value = elements[position];
            let shows_other =
                matches!(kind, LocalAnomalyKind::AbortedRead | LocalAnomalyKind::ReorderedAppends);
            let other = self.appends[value].txn.get().filter(|_| shows_other);
            report.local_anomaly(txns, &LocalAnomaly { kind, txn, other, key, value })
        };
        if let Some(length) = list.prefix() {
            for (defect, position) in defects.iter().filter(|(_, position)| *position < length) {
                add(*defect, *position)?;
            }
        } else {
            let mut seen = FxHashSet::default();
            for (position, value) in elements.iter().enumerate() {
                if let Some(defect) = self.defect(key, elements, position, !seen.insert(value)) {
                    add(defect, position)?;
                }
            }
            report.anomaly("incompatible-order", || self.contradiction(txn, key, elements));
        }
        let Some(value) = elements.last().copied() else { return Ok(()) };
        let append = self.appends[value];
        let other = append.txn.get().filter(|other| *other != txn);
        if !append.is_last() && other.is_some_and(|other| txns.status(other) != Status::Fail) {
            let kind = LocalAnomalyKind::IntermediateList;
            report.local_anomaly(txns, &LocalAnomaly { kind, txn, other, key, value })?;
        }
        Ok(())
    }

    /// Checks a read by what its own transaction had read and appended before: it must show the list
    /// read last, followed by the elements appended since.
    fn check_internal(
        &self,
        txn: TxnId,
        before: &[Option<usize>],
        at: usize,
        report: &mut AnomalyCollector<'_>,
    ) {
        let (txns, mops) = (self.txns, self.txns.mops(txn));
        let Mop::ReadList { key, list } = mops[at] else { return };
        let (mut own, mut read, mut previous) = (Vec::new(), None, before[at]);
        while let Some(position) = previous.filter(|_| read.is_none()) {
            match mops[position] {
                Mop::Append { value, .. } => own.push(value),
                Mop::ReadList { list, .. } => read = Some(list),
                _ => {}
            }
            previous = before[position];
        }
        own.reverse();
        let elements = txns.elements(key, list);
        let head = elements.len().checked_sub(own.len()).filter(|head| elements[*head..] == own);
        let fits = head.is_some_and(|head| match (read, list.prefix()) {
            (None, _) => true,
            (Some(read), Some(_)) if read.prefix().is_some() => read.prefix() == Some(head),
            (Some(read), _) => elements[..head] == *txns.elements(key, read),
        });
        if !fits {
            // The first read that misses an own element also contradicts the read before it.
            self.check_own_writes(txn, at, report);
            report.anomaly("internal", || {
                let (op, k) = (txns.op(txn), txns.key(key));
                let earlier = read.map(|read| {
                    format!("read it as {}", format_list(txns, txns.elements(key, read)))
                });
                let appended = (!own.is_empty())
                    .then(|| format!("appended {} to it", format_list(txns, &own)));
                let why = format!(
                    "{} read key {k} as {}, but had itself {} before",
                    txns.name(txn),
                    format_list(txns, elements),
                    joined(earlier.into_iter().chain(appended), "and")
                );
                let mut anomaly = anomaly("internal", Some(&k), &[op], why);
                // The first elements in which the lists differ.
                let earlier = read.map_or(&[][..], |read| txns.elements(key, read));
                let same = earlier.iter().zip(elements).take_while(|(a, b)| a == b).count();
                let differ = [earlier.get(same), elements.get(same)].into_iter();
                let values = differ.filter(|_| read.is_some()).chain([displacing(elements, &own)]);
                add_ops(&mut anomaly, self.appenders(values.flatten()));
                anomaly
            });
        }
    }

    /// Checks a read by the elements that its own transaction has appended: it must end with them.
    fn check_own_writes(&self, txn: TxnId, at: usize, report: &mut AnomalyCollector<'_>) {
        let (txns, mops) = (self.txns, self.txns.mops(txn));
        let Mop::ReadList { key, list } = mops[at] else { return };
        let earlier = mops[..at].iter().filter(|mop| mop.key() == key);
        let own: &[ValueId] = &earlier.filter_map(|mop| mop.written()).collect::<Vec<_>>();
        let elements = txns.elements(key, list);
        if elements.ends_with(own) {
            return;
        }
        report.anomaly("missed-own-write", || {
            let (op, k) = (txns.op(txn), txns.key(key));
            let (own_elements, read) = (format_list(txns, own), format_list(txns, elements));
            let why = format!(
                "{} appended {own_elements} to key {k}, but then read it as {read}, which does not \
                 end with these elements",
                txns.name(txn)
            );
            let mut anomaly = anomaly("missed-own-write", Some(&k), &[op], why);
            add_ops(&mut anomaly, self.appenders(displacing(elements, own)));
            anomaly
        });
    }

    /// Adds that an element was appended after the aborted one at `position`, if one was.
    fn check_dirty_update(
        &self,
        key: KeyId,
        position: usize,
        report: &mut AnomalyCollector<'_>,
    ) -> Result<(), CheckError> {
        let list = &self.txns.longest(key)[position..];
        let later = list.iter().find_map(|value| Some((self.writer(*value)?, *value)));
        let Some((txn, value)) = later else { return Ok(()) };
        let other = self.appends[list[0]].txn.get();
        let kind = LocalAnomalyKind::DirtyUpdate { aborted: list[0] };
        report.local_anomaly(self.txns, &LocalAnomaly { kind, txn, other, key, value })
    }
}
