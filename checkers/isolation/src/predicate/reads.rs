//! [`Reads`]: which version of each row transactions can have read.
//!
//! A search reads a version of every row, also of those that it does not find: one that does not
//! satisfy the predicate, or the absence of the row. If no version of a row satisfies it, there is
//! nothing to learn from this row. If several versions explain what was read, each is possible.
//!
//! Every transaction that did not fail is assumed to have committed. One of unknown outcome from which
//! none reads can then come last, so it does not matter.

use std::collections::BTreeMap;

use danso_checkers_common::objects::{misread, twin};
use danso_vocab::{Limits, Status, Value};
use rustc_hash::FxHashMap;

use super::rows::{Rows, Step};

/// A version of a row; `None` is the initial one.
pub(super) type Place = Option<u32>;

/// What a transaction leaves of a row that it writes.
pub(super) struct Version {
    pub(super) key: u32,
    pub(super) writer: u32,
}

/// A transaction reads a version of a row.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) txn: u32,
    pub(super) key: u32,
    pub(super) place: Place,
    pub(super) shows: Shows,
    /// The number of the micro-operation.
    pub(super) step: u32,
}

impl Read {
    /// Whether it is a search that did not find the row.
    pub(super) fn is_miss(&self) -> bool {
        matches!(self.shows, Shows::Not(_))
    }
}

/// What a read shows of a row.
#[derive(Clone, Copy)]
pub(super) enum Shows {
    /// This value, or that there is no such row.
    Value(Option<u32>),
    /// That it does not satisfy this predicate.
    Not(u32),
}

/// A read that several versions explain.
pub(super) struct Choice {
    pub(super) read: Read,
    /// The later micro-operations that read the same.
    pub(super) repeats: Vec<u32>,
    /// The most likely one is first.
    pub(super) places: Vec<Place>,
}

/// A read that no version explains.
pub(super) struct Fault {
    pub(super) name: &'static str,
    pub(super) txn: u32,
    pub(super) key: u32,
    pub(super) writer: Option<u32>,
    pub(super) shows: Shows,
}

/// A value that a transaction gave a row, and its version if it is the last one and may be committed.
struct Write {
    txn: u32,
    value: Option<u32>,
    version: Option<u32>,
}

/// See the [module](self).
pub(super) struct Reads<'r, 'h> {
    pub(super) rows: &'r Rows<'h>,
    pub(super) versions: Vec<Version>,
    /// By key: the initial value.
    initial: Vec<Option<u32>>,
    writes: Vec<Vec<Write>>,
    /// Reads that one version explains.
    exact: Vec<Read>,
    pub(super) choices: Vec<Choice>,
    pub(super) faults: Vec<Fault>,
}

impl<'r, 'h> Reads<'r, 'h> {
    /// # Errors
    /// If the limits are exceeded, or a value was recorded in two forms.
    pub(super) fn new(rows: &'r Rows<'h>, limits: &Limits) -> Result<Reads<'r, 'h>, String> {
        let mut reads = Reads {
            rows,
            versions: Vec::new(),
            initial: rows.given.clone(),
            writes: (0..rows.keys()).map(|_| Vec::new()).collect(),
            exact: Vec::new(),
            choices: Vec::new(),
            faults: Vec::new(),
        };
        reads.write();
        // By predicate: the rows that satisfied it at some time.
        let mut matching = vec![None; rows.predicates()];
        for (number, txn) in (0..).zip(&rows.txns) {
            if limits.stop.is_tripped() {
                return Err("out of time; raise --timeout".to_owned());
            }
            if reads.exact.len() as u64 * size_of::<Read>() as u64 > limits.memory / 4 {
                return Err("the searches miss too many rows; raise --memory".to_owned());
            }
            if txn.op.is_ok() && !(rows.has_initial && number == 0) {
                let first = reads.choices.len();
                reads.read(number, &txn.steps, &mut matching)?;
                reads.merge_choices(first);
            }
        }
        Ok(reads)
    }

    /// Collects what the transactions write.
    fn write(&mut self) {
        let mut later = vec![u32::MAX; self.rows.keys()];
        for (number, txn) in (0..).zip(&self.rows.txns) {
            for step in txn.steps.iter().rev() {
                let Step::Write { key, value } = *step else { continue };
                let at = key as usize;
                let is_last = std::mem::replace(&mut later[at], number) != number;
                if self.rows.has_initial && number == 0 {
                    self.initial[at] = value;
                    continue;
                }
                let is_version = is_last && txn.op.status() != Status::Fail;
                let version = is_version.then_some(self.versions.len() as u32);
                if is_version {
                    self.versions.push(Version { key, writer: number });
                }
                self.writes[at].push(Write { txn: number, value, version });
            }
        }
    }

    fn read(
        &mut self,
        txn: u32,
        steps: &[Step],
        matching: &mut [Option<Vec<u32>>],
    ) -> Result<(), String> {
        let mut own = BTreeMap::new();
        for (at, step) in (0..).zip(steps) {
            match step {
                Step::Write { key, value } => drop(own.insert(*key, *value)),
                Step::Read { key, value } => self.see(txn, at, *key, Shows::Value(*value), &own)?,
                Step::Search { predicate, found } => {
                    for (key, value) in found {
                        self.see(txn, at, *key, Shows::Value(Some(*value)), &own)?;
                    }
                    let keys = matching[*predicate as usize]
                        .take()
                        .unwrap_or_else(|| self.matching(*predicate));
                    for key in &keys {
                        if found.binary_search_by_key(key, |(key, _)| *key).is_err() {
                            self.see(txn, at, *key, Shows::Not(*predicate), &own)?;
                        }
                    }
                    matching[*predicate as usize] = Some(keys);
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
            let same = (choice.read.key, choice.read.is_miss(), choice.places.clone());
            let at = *seen.entry(same).or_insert(self.choices.len());
            match self.choices.get_mut(at) {
                Some(earlier) => earlier.repeats.push(choice.read.step),
                None => self.choices.push(choice),
            }
        }
    }

    /// The rows that satisfy a predicate at some time.
    fn matching(&self, predicate: u32) -> Vec<u32> {
        let finds = |value: Option<u32>| self.rows.finds(predicate, value);
        let keys = 0..self.rows.keys() as u32;
        let at_some_time = |key: &u32| {
            let writes = &self.writes[*key as usize];
            finds(self.initial[*key as usize]) || writes.iter().any(|write| finds(write.value))
        };
        keys.filter(at_some_time).collect()
    }

    fn fits(&self, shows: Shows, value: Option<u32>) -> bool {
        match shows {
            Shows::Value(shown) => shown == value,
            Shows::Not(predicate) => !self.rows.finds(predicate, value),
        }
    }

    /// Finds the versions that a read can have seen. `own` are the rows that the transaction has
    /// written before.
    fn see(
        &mut self,
        txn: u32,
        step: u32,
        key: u32,
        shows: Shows,
        own: &BTreeMap<u32, Option<u32>>,
    ) -> Result<(), String> {
        if let Some(value) = own.get(&key) {
            if !self.fits(shows, *value) {
                let fault = |name| Fault { name, txn, key, writer: None, shows };
                self.faults.extend(["missed-own-write", "internal"].map(fault));
            }
            return Ok(());
        }
        let others = || self.writes[key as usize].iter().filter(|write| write.txn != txn);
        let versions = others().filter_map(|write| Some((write.version?, write.value)));
        let first = (None, self.initial[key as usize]);
        let all =
            [first].into_iter().chain(versions.map(|(version, value)| (Some(version), value)));
        let (mut places, mut count) = (Vec::new(), 0);
        for (place, value) in all {
            count += 1;
            if self.fits(shows, value) {
                places.push(place);
            }
        }
        let read = |place| Read { txn, key, place, shows, step };
        match places.as_slice() {
            [] => self.fault(txn, key, shows)?,
            // Whichever it was.
            _ if places.len() == count && matches!(shows, Shows::Not(_)) => {}
            [place] => self.exact.push(read(*place)),
            _ => {
                // The last one that was written before the read ended.
                let end = self.rows.txns[txn as usize].op.res_rank();
                let begun = |place: &Place| {
                    let writer = place.map(|version| self.versions[version as usize].writer);
                    let rank = writer.map_or(0, |w| self.rows.txns[w as usize].op.inv_rank() + 1);
                    if rank <= end { rank } else { 0 }
                };
                places.sort_by_key(|place| std::cmp::Reverse(begun(place)));
                self.choices.push(Choice { read: read(places[0]), repeats: Vec::new(), places });
            }
        }
        Ok(())
    }

    fn fault(&mut self, txn: u32, key: u32, shows: Shows) -> Result<(), String> {
        let fits = |write: &&Write| self.fits(shows, write.value);
        let writes = || self.writes[key as usize].iter();
        let other = writes().find(|write| write.txn != txn && fits(write));
        let (name, writer) = match (other, shows) {
            (Some(write), _) => {
                let has_failed = self.rows.txns[write.txn as usize].op.status() == Status::Fail;
                (if has_failed { "G1a" } else { "G1b" }, Some(write.txn))
            }
            (None, Shows::Not(_)) => ("predicate-read-miss", None),
            (None, Shows::Value(_)) if writes().any(|write| fits(&write)) => ("future-read", None),
            (None, Shows::Value(value)) => {
                let value = self.rows.shown(value);
                let other = twin(value);
                let known = writes().map(|write| write.value).chain([self.initial[key as usize]]);
                let mut known = known.map(|value| self.rows.shown(value));
                if let Some(other) = known.find(|value| Some(*value) == other.as_ref()) {
                    return Err(misread(self.rows.txns[txn as usize].op, value, other));
                }
                ("invented-value", None)
            }
        };
        self.faults.push(Fault { name, txn, key, writer, shows });
        Ok(())
    }

    /// The reads, if those that several versions explain read `places`. Those without a place are left
    /// out.
    pub(super) fn all<'a>(&'a self, places: &'a [Place]) -> impl Iterator<Item = Read> + 'a {
        let chosen = self.choices.iter().zip(places);
        let chosen = chosen.map(|(choice, place)| Read { place: *place, ..choice.read });
        self.exact.iter().copied().chain(chosen)
    }

    /// The transaction that wrote the version of a read, if one did.
    pub(super) fn writer(&self, read: &Read) -> Option<u32> {
        match read.place {
            Some(version) => Some(self.versions[version as usize].writer),
            None => self.initial[read.key as usize].filter(|_| self.rows.has_initial).map(|_| 0),
        }
    }

    /// The values of rows that no transaction wrote, and the absence of rows that none removed.
    pub(super) fn unwritten(&self) -> impl Iterator<Item = (u32, Value)> {
        let invented = self.faults.iter().filter(|fault| fault.name == "invented-value");
        let first = self.exact.iter().filter(|read| read.place.is_none());
        let all = invented.map(|fault| (fault.key, fault.shows));
        all.chain(first.map(|read| (read.key, read.shows))).filter_map(|(key, shows)| match shows {
            Shows::Value(value) => Some((key, self.rows.shown(value).clone())),
            Shows::Not(_) => None,
        })
    }

    /// Whether nothing can be learned from the reads.
    pub(super) fn is_empty(&self) -> bool {
        self.exact.is_empty() && self.choices.is_empty()
    }
}
