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

use danso_vocab::Status;
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::explain::{anomaly, few, name_also};
use super::super::faults::{Fault, FaultKind};
use super::super::report::Report;
use super::super::txns::{List, Mop};
use super::{Lists, NONE, appends};

/// Adds the anomalies of all reads.
///
/// # Errors
/// If the history does not show who appended an element.
pub(crate) fn judge(lists: &Lists<'_, '_>, report: &mut Report<'_>) -> Result<(), String> {
    let flaws = lists.flaws();
    for (key, found) in &flaws {
        for (_, place) in found.iter().filter(|(flaw, _)| *flaw == FaultKind::Aborted) {
            lists.judge_update(*key, *place, report)?;
        }
    }
    let txns = lists.txns;
    // By key: the transaction that used it last, and by which of its micro-operations.
    let mut used = vec![(NONE, NONE); txns.keys()];
    // By key: which of its micro-operations used it first.
    let mut first = vec![NONE; txns.keys()];
    // The micro-operation before each one of this transaction that used the same key.
    let mut before = Vec::new();
    // Transactions that read all known elements of a key, then appended one in no known order.
    let mut last = Vec::new();
    for txn in (0..txns.len() as u32).filter(|txn| txns.status(*txn) == Status::Ok) {
        let mops = txns.mops(txn);
        before.clear();
        for (at, mop) in (0..).zip(mops) {
            let (by, place) = &mut used[mop.key() as usize];
            if *by != txn {
                first[mop.key() as usize] = at;
            }
            before.push(if *by == txn { *place } else { NONE });
            (*by, *place) = (txn, at);
        }
        for (at, mop) in mops.iter().enumerate() {
            match *mop {
                Mop::ReadList { key, list } => {
                    let found = flaws.get(&key).map_or(&[][..], Vec::as_slice);
                    lists.judge_read(txn, key, list, found, report)?;
                    if before[at] != NONE {
                        lists.judge_inside(txn, &before, at, report);
                    }
                }
                Mop::Append { key, value } if before[at] != NONE => {
                    let Mop::ReadList { list, .. } = mops[before[at] as usize] else { continue };
                    if lists.shows(key, list, value) {
                        let kind = FaultKind::Future;
                        report.fault(txns, &Fault { kind, txn, other: None, key, value })?;
                        continue;
                    }
                    // The version that the update is based on is the first one that it saw.
                    let Mop::ReadList { list, .. } = mops[first[key as usize] as usize] else {
                        continue;
                    };
                    if let Some(length) = lists.length(key, list) {
                        let update = Update { key, txn, list, value };
                        match lists.writers(key, length).next() {
                            Some((by, _)) if by == txn => {}
                            Some((by, missed)) => report.fault(txns, &update.lost(by, missed))?,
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
            report.fault(txns, &pair[1].lost(pair[0].txn, pair[0].value))?;
        }
    }
    Ok(())
}

/// The last element of a list that takes the place of one of `own`, if it contains all of these.
fn displacing<'l>(list: &'l [u32], own: &[u32]) -> Option<&'l u32> {
    let (other, _) = list.iter().rev().zip(own.iter().rev()).find(|(read, own)| read != own)?;
    own.iter().all(|value| list.contains(value)).then_some(other)
}

/// A transaction reads a list and then appends to it.
struct Update {
    key: u32,
    txn: u32,
    list: List,
    value: u32,
}

impl Update {
    /// It does not show what `by` appended in between.
    fn lost(&self, by: u32, missed: u32) -> Fault {
        let kind = FaultKind::LostAppend { list: self.list, missed };
        Fault { kind, txn: self.txn, other: Some(by), key: self.key, value: self.value }
    }
}

impl Lists<'_, '_> {
    /// Whether a list that was read of this key has this element.
    pub(super) fn shows(&self, key: u32, list: List, value: u32) -> bool {
        match list.prefix() {
            Some(length) => self.appends[value as usize].place < length,
            None => self.txns.elements(key, list).contains(&value),
        }
    }

    /// By key: the first place of each flaw in its longest list.
    fn flaws(&self) -> FxHashMap<u32, Vec<(FaultKind, u32)>> {
        let mut flaws = FxHashMap::<u32, Vec<(FaultKind, u32)>>::default();
        for key in 0..self.txns.keys() as u32 {
            let list = self.txns.longest(key);
            for (place, value) in list.iter().enumerate() {
                let again = self.appends[*value as usize].place != place as u32;
                let Some(flaw) = self.flaw(key, list, place, again) else { continue };
                let found = flaws.entry(key).or_default();
                if found.iter().all(|(other, _)| *other != flaw) {
                    found.push((flaw, place as u32));
                }
            }
        }
        flaws
    }

    /// What is wrong with the element at this place; `again` if the list shows it before.
    fn flaw(&self, key: u32, list: &[u32], place: usize, again: bool) -> Option<FaultKind> {
        let append = self.appends[list[place] as usize];
        if again {
            return Some(FaultKind::Twice);
        }
        if append.txn == NONE {
            return Some(FaultKind::Unwritten);
        }
        if self.txns.status(append.txn) == Status::Fail {
            return Some(FaultKind::Aborted);
        }
        let nth = append.count();
        if nth == 0 {
            return None;
        }
        let earlier = &list[..place];
        if let Some(previous) = earlier.last().map(|value| self.appends[*value as usize])
            && previous.txn == append.txn
            && previous.count() + 1 == nth
        {
            return None;
        }
        let own = appends(self.txns, append.txn).filter(|(k, _)| *k == key).map(|(_, v)| v);
        let previous = own.take(nth as usize).last();
        let shown = previous.is_some_and(|previous| earlier.contains(&previous));
        (!shown).then_some(FaultKind::Disordered)
    }

    /// Judges one read by the appends and reads of other transactions. `flaws` are those of the
    /// longest list.
    fn judge_read(
        &self,
        txn: u32,
        key: u32,
        list: List,
        flaws: &[(FaultKind, u32)],
        report: &mut Report<'_>,
    ) -> Result<(), String> {
        let txns = self.txns;
        let elements = txns.elements(key, list);
        let mut blame = |kind, place: usize| {
            let value = elements[place];
            let shows_other = matches!(kind, FaultKind::Aborted | FaultKind::Disordered);
            let other = shows_other.then_some(self.appends[value as usize].txn);
            report.fault(txns, &Fault { kind, txn, other, key, value })
        };
        if let Some(length) = list.prefix() {
            for (flaw, place) in flaws.iter().filter(|(_, place)| *place < length) {
                blame(*flaw, *place as usize)?;
            }
        } else {
            let mut seen = FxHashSet::default();
            for (place, value) in elements.iter().enumerate() {
                if let Some(flaw) = self.flaw(key, elements, place, !seen.insert(value)) {
                    blame(flaw, place)?;
                }
            }
            report.anomaly("incompatible-order", || self.contradiction(txn, key, elements));
        }
        let Some(value) = elements.last().copied() else { return Ok(()) };
        let append = self.appends[value as usize];
        let counts = append.txn != NONE && append.txn != txn;
        if counts && !append.is_last() && txns.status(append.txn) != Status::Fail {
            let (kind, other) = (FaultKind::Partial, Some(append.txn));
            report.fault(txns, &Fault { kind, txn, other, key, value })?;
        }
        Ok(())
    }

    /// Judges a read by what its own transaction had read and appended before: it must show the list
    /// read last, followed by the elements appended since.
    fn judge_inside(&self, txn: u32, before: &[u32], at: usize, report: &mut Report<'_>) {
        let (txns, mops) = (self.txns, self.txns.mops(txn));
        let Mop::ReadList { key, list } = mops[at] else { return };
        let (mut own, mut read, mut place) = (Vec::new(), None, before[at]);
        while place != NONE && read.is_none() {
            match mops[place as usize] {
                Mop::Append { value, .. } => own.push(value),
                Mop::ReadList { list, .. } => read = Some(list),
                _ => {}
            }
            place = before[place as usize];
        }
        own.reverse();
        let elements = txns.elements(key, list);
        let head = elements.len().checked_sub(own.len()).filter(|head| elements[*head..] == own);
        let fits = head.is_some_and(|head| match (read, list.prefix()) {
            (None, _) => true,
            (Some(read), Some(_)) if read.prefix().is_some() => read.prefix() == Some(head as u32),
            (Some(read), _) => elements[..head] == *txns.elements(key, read),
        });
        if !fits {
            // The first read that misses an own element also contradicts the read before it.
            self.judge_own(txn, at, report);
            report.anomaly("internal", || {
                let (op, k) = (txns.op(txn), txns.key(key));
                let earlier = read.map_or_else(String::new, |read| {
                    format!("read {} and ", few(txns, txns.elements(key, read)))
                });
                let why = format!(
                    "{} reads {} of {k}, but had {earlier}appended {} itself before",
                    op.id(),
                    few(txns, elements),
                    few(txns, &own)
                );
                let mut anomaly = anomaly("internal", Some(&k), &[op], why);
                // The first elements in which the lists differ.
                let earlier = read.map_or(&[][..], |read| txns.elements(key, read));
                let same = earlier.iter().zip(elements).take_while(|(a, b)| a == b).count();
                let differ = [earlier.get(same), elements.get(same)].into_iter();
                let values = differ.filter(|_| read.is_some()).chain([displacing(elements, &own)]);
                name_also(&mut anomaly, self.appenders(values.flatten()));
                anomaly
            });
        }
    }

    /// Judges a read by the elements that its own transaction has appended: it must end with them.
    fn judge_own(&self, txn: u32, at: usize, report: &mut Report<'_>) {
        let (txns, mops) = (self.txns, self.txns.mops(txn));
        let Mop::ReadList { key, list } = mops[at] else { return };
        let earlier = mops[..at].iter().filter(|mop| mop.key() == key);
        let own: &[u32] = &earlier.filter_map(|mop| mop.written()).collect::<Vec<_>>();
        let elements = txns.elements(key, list);
        if elements.ends_with(own) {
            return;
        }
        report.anomaly("missed-own-write", || {
            let (op, k) = (txns.op(txn), txns.key(key));
            let (own_elements, read) = (few(txns, own), few(txns, elements));
            let why = format!(
                "{} appended {own_elements} to key {k}, but then read it as {read}, which does not \
                 end with these elements",
                op.id()
            );
            let mut anomaly = anomaly("missed-own-write", Some(&k), &[op], why);
            name_also(&mut anomaly, self.appenders(displacing(elements, own)));
            anomaly
        });
    }

    /// Adds that an element was appended after the aborted one at `place`, if one was.
    fn judge_update(&self, key: u32, place: u32, report: &mut Report<'_>) -> Result<(), String> {
        let list = &self.txns.longest(key)[place as usize..];
        let later = list.iter().find_map(|value| Some((self.writer(*value)?, *value)));
        let Some((txn, value)) = later else { return Ok(()) };
        let other = Some(self.appends[list[0] as usize].txn);
        let kind = FaultKind::DirtyUpdate { aborted: list[0] };
        report.fault(self.txns, &Fault { kind, txn, other, key, value })
    }
}
