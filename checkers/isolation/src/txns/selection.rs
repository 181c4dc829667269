//! Some transactions of a history, with a value id for each write of a repeated value.
//!
//! A value is *anonymous* if its writer is not chosen or not selected. Reading it causes no dependency
//! and no anomaly. So the anomalies of a selection are those of the history, given the chosen writers.
//! An append that is not chosen for an occurrence of its element is left out, unless all occurrences
//! that the selection shows have other writers.

use std::collections::BTreeSet;

use danso_vocab::Status;
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use super::ambiguity::{Ambiguity, Write};
use super::{ListRef, Mop, Txns};
use crate::ids::{KeyId, TxnId, ValueId};

/// The chosen writer of each of [`Ambiguity::reads`], if it has one.
pub(crate) type Writers<'w> = &'w dyn Fn(usize) -> Option<Write>;

impl<'h> Ambiguity<'_, 'h> {
    /// These transactions, which ascend, and the ambiguous reads whose writers matter among them.
    pub(crate) fn select(
        &self,
        selected: &[TxnId],
        writers: Writers<'_>,
    ) -> (Txns<'h>, BTreeSet<usize>) {
        let Txns { history, objects, initial, unrecorded, .. } = self.txns;
        let mut selection = Selection {
            ambiguity: self,
            selected,
            writers,
            txns: Txns {
                unrecorded: *unrecorded,
                ..Txns::empty(history, *objects, initial.clone())
            },
            keys: FxHashMap::default(),
            values: FxHashMap::default(),
            lists: IndexVec::new(),
            used: BTreeSet::new(),
            chosen: FxHashSet::default(),
            open: FxHashSet::default(),
        };
        selection.find_occurrences();
        selected.iter().for_each(|txn| selection.add(*txn));
        selection.add_lists();
        (selection.txns, selection.used)
    }

    /// Those of these transactions that did not fail, and the writers of the last values that they read.
    pub(crate) fn with_writers(
        &self,
        readers: impl Iterator<Item = TxnId>,
        writers: Writers<'_>,
    ) -> Vec<TxnId> {
        let (txns, mut all) = (self.txns, Vec::new());
        for txn in readers.filter(|txn| txns.status(*txn) != Status::Fail) {
            all.push(txn);
            for (at, mop) in txns.mops(txn).iter().enumerate() {
                let value = match *mop {
                    Mop::Read { value, .. } => Some(value),
                    Mop::ReadList { key, list } => txns.elements(key, list).last().copied(),
                    _ => None,
                };
                match (self.of_read.get(&(txn, at)), value) {
                    (Some(read), _) => all.extend(writers(*read).map(|(writer, _)| writer)),
                    (None, None | Some(ValueId::INITIAL)) => {}
                    (None, Some(value)) => all.extend(self.writes[value].iter().map(|it| it.0)),
                }
            }
        }
        all.retain(|txn| *txn != TxnId::INITIAL);
        all.sort_unstable();
        all.dedup();
        all
    }
}

struct Selection<'s, 'h> {
    ambiguity: &'s Ambiguity<'s, 'h>,
    selected: &'s [TxnId],
    writers: Writers<'s>,
    txns: Txns<'h>,
    /// The new ids.
    keys: FxHashMap<KeyId, KeyId>,
    values: FxHashMap<(ValueId, Option<Write>), ValueId>,
    /// By new key: the old one, and the longest prefix that was read.
    lists: IndexVec<KeyId, (KeyId, usize)>,
    used: BTreeSet<usize>,
    /// The appends of the occurrences that it shows, and the elements with an occurrence without one.
    chosen: FxHashSet<Write>,
    open: FxHashSet<ValueId>,
}

impl Selection<'_, '_> {
    fn find_occurrences(&mut self) {
        let (old, mut longest, mut lists) = (self.ambiguity.txns, FxHashMap::default(), Vec::new());
        for mop in self.selected.iter().flat_map(|txn| old.mops(*txn)) {
            let Mop::ReadList { key, list } = *mop else { continue };
            match list.prefix() {
                Some(length) => {
                    let longest = longest.entry(key).or_insert(length);
                    *longest = length.max(*longest);
                }
                None => lists.push(old.elements(key, list)),
            }
        }
        lists.extend(longest.into_iter().map(|(key, length)| &old.longest(key)[..length]));
        for list in lists {
            for (value, write) in self.appends(list) {
                self.chosen.extend(write);
                self.open.extend(
                    (write.is_none() && self.ambiguity.is_repeated(value)).then_some(value),
                );
            }
        }
    }

    fn add(&mut self, txn: TxnId) {
        let (ambiguity, old) = (self.ambiguity, self.ambiguity.txns);
        // The lists to which it has appended an anonymous element.
        let mut unclear = Vec::new();
        for (at, mop) in old.mops(txn).iter().enumerate() {
            let key = *self.keys.entry(mop.key()).or_insert_with(|| {
                self.lists.push((mop.key(), 0));
                self.txns.keys.push(old.keys[mop.key()])
            });
            let own = Some(old.write(txn, at));
            let new = match *mop {
                Mop::Write { value, .. } => Mop::Write { key, value: self.value(value, own) },
                Mop::Read { key: old_key, value } => {
                    let read = ambiguity.of_read.get(&(txn, at));
                    let write = read.map_or(own, |read| self.writer(*read));
                    Mop::Read {
                        key,
                        value: self.value(ambiguity.as_written(old_key, value), write),
                    }
                }
                Mop::Append { value, .. }
                    if self.open.contains(&value) && !self.chosen.contains(&old.write(txn, at)) =>
                {
                    unclear.push(key);
                    Mop::Unread { key }
                }
                Mop::Append { value, .. } => Mop::Append { key, value: self.value(value, own) },
                Mop::ReadList { list, .. } if !unclear.contains(&key) => {
                    self.lists[key].1 = self.lists[key].1.max(list.prefix().unwrap_or(0));
                    Mop::ReadList { key, list }
                }
                Mop::ReadList { .. } | Mop::Unread { .. } => Mop::Unread { key },
            };
            self.txns.mops.push(new);
        }
        self.txns.mops.end_row();
        self.txns.rows.push(old.rows[txn]);
    }

    fn writer(&mut self, read: usize) -> Option<Write> {
        let write = (self.writers)(read)?;
        self.used.insert(read);
        Some(write)
    }

    /// The new id of a value; `write` counts only if it is repeated.
    fn value(&mut self, value: ValueId, write: Option<Write>) -> ValueId {
        let (ambiguity, old) = (self.ambiguity, self.ambiguity.txns);
        let write = match value {
            ValueId::INITIAL => return value,
            _ if ambiguity.is_repeated(value) => write,
            _ => ambiguity.writes[value].first().copied(),
        };
        if write.is_some_and(|(txn, _)| txn == TxnId::INITIAL) {
            return ValueId::INITIAL;
        }
        *self.values.entry((value, write)).or_insert_with(|| {
            let is_whole = self.selected.len() == old.len();
            let is_named = match write {
                Some((txn, _)) => is_whole || self.selected.binary_search(&txn).is_ok(),
                None => is_whole && !ambiguity.is_repeated(value),
            };
            let new = self.txns.values.push(old.values[value]);
            self.txns.unwritten.extend(old.unwritten.get(&value).map(|it| (new, it.clone())));
            self.txns.anonymous.extend((!is_named).then_some(new));
            new
        })
    }

    fn elements(&mut self, list: &[ValueId]) -> Vec<ValueId> {
        self.appends(list).into_iter().map(|(value, write)| self.value(value, write)).collect()
    }

    /// The elements of a list, each with the append that is chosen for it.
    fn appends(&mut self, list: &[ValueId]) -> Vec<(ValueId, Option<Write>)> {
        let mut next = FxHashMap::default();
        let element = |value: &ValueId| {
            let read = self.ambiguity.of_element.get(value);
            let read =
                read.map(|first| *next.entry(first).and_modify(|at| *at += 1).or_insert(*first));
            (*value, read.and_then(|read| self.writer(read)))
        };
        list.iter().map(element).collect()
    }

    /// A list that contradicts the longest one of the history need not contradict those that are left.
    fn add_lists(&mut self) {
        let (old, lists) = (self.ambiguity.txns, std::mem::take(&mut self.lists));
        let longest =
            lists.iter().map(|(key, length)| self.elements(&old.longest(*key)[..*length]));
        let mut longest: IndexVec<KeyId, Vec<ValueId>> = longest.collect();
        for at in 0..self.txns.mops.items().len() {
            let Mop::ReadList { key, list } = self.txns.mops.items()[at] else { continue };
            if list.prefix().is_some() {
                continue;
            }
            let elements = self.elements(old.elements(lists[key].0, list));
            let mut list = ListRef(elements.len() as u32);
            if elements.starts_with(&longest[key]) {
                longest[key] = elements;
            } else if !longest[key].starts_with(&elements) {
                list = ListRef(ListRef::FIRST_DIVERGENT + self.txns.divergent.len() as u32);
                self.txns.divergent.push(elements);
            }
            self.txns.mops.items_mut()[at] = Mop::ReadList { key, list };
        }
        for list in longest {
            list.into_iter().for_each(|value| self.txns.longest.push(value));
            self.txns.longest.end_row();
        }
    }
}
