//! [`Ambiguity`]: the reads of values that were written more than once, and their possible writers.

use std::ops::Range;

use danso_checkers_common::assignment::TOO_MANY_ASSIGNMENTS;
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::Status;
use rustc_hash::FxHashMap;

use super::{Mop, ObjectType, Txns};
use crate::ids::{KeyId, Rank, TxnId, ValueId};
use crate::index_rows::IndexRows;

/// The maximum number of pairs of a read and a possible writer.
const MAX_CANDIDATES: usize = 1 << 24;

/// A transaction, or [`TxnId::INITIAL`]; for a list also the position of the append in it.
pub(crate) type Write = (TxnId, usize);

/// A read of a register, or an occurrence of an element in a list, that has several possible writers.
pub(crate) struct AmbiguousRead {
    /// The first transaction that shows it, and the position of the read in that.
    pub(crate) txn: TxnId,
    at: usize,
    pub(crate) key: KeyId,
    pub(crate) value: ValueId,
    /// All occurrences of its element, in order; for a register only the read itself.
    pub(crate) group: Range<usize>,
}

/// See the [module](self).
pub(crate) struct Ambiguity<'t, 'h> {
    pub(crate) txns: &'t Txns<'h>,
    /// Those of transactions that did not fail.
    pub(super) writes: IndexRows<ValueId, Write>,
    pub(crate) reads: Vec<AmbiguousRead>,
    /// The position in `reads` of each read of a register, and of the first occurrence of each element.
    pub(super) of_read: FxHashMap<(TxnId, usize), usize>,
    pub(super) of_element: FxHashMap<ValueId, usize>,
}

impl<'t, 'h> Ambiguity<'t, 'h> {
    /// `None` if no value is written twice. With `repeatable`, a transaction that reads the same value
    /// again reads the same version.
    pub(crate) fn new(txns: &'t Txns<'h>, repeatable: bool) -> Option<Ambiguity<'t, 'h>> {
        if !txns.has_repeats {
            return None;
        }
        let initial = txns.rewritten.values().map(|value| (*value, (TxnId::INITIAL, 0)));
        let mut writes: Vec<(ValueId, Write)> = initial.collect();
        for txn in txns.ids().filter(|txn| txns.status(*txn) != Status::Fail) {
            let mops = txns.mops(txn).iter().enumerate();
            writes.extend(mops.filter_map(|(at, mop)| Some((mop.written()?, txns.write(txn, at)))));
        }
        writes.sort_unstable();
        writes.dedup();
        let mut found = Ambiguity {
            txns,
            writes: IndexRows::new(txns.value_count(), writes.iter().copied()),
            reads: Vec::new(),
            of_read: FxHashMap::default(),
            of_element: FxHashMap::default(),
        };
        match txns.objects {
            ObjectType::Registers => found.find_in_registers(repeatable),
            ObjectType::Lists => found.find_in_lists(),
        }
        Some(found)
    }

    pub(super) fn is_repeated(&self, value: ValueId) -> bool {
        value != ValueId::INITIAL && self.writes[value].len() > 1
    }

    /// The id that writes of a value have.
    pub(super) fn as_written(&self, key: KeyId, value: ValueId) -> ValueId {
        *self.txns.rewritten.get(&key).filter(|_| value == ValueId::INITIAL).unwrap_or(&value)
    }

    fn find_in_registers(&mut self, repeatable: bool) {
        // What a transaction has read, as a position in `reads`, or has written.
        let mut own = FxHashMap::<(TxnId, ValueId), Option<usize>>::default();
        for txn in self.txns.ids() {
            for (at, mop) in self.txns.mops(txn).iter().enumerate() {
                let (Mop::Read { key, value } | Mop::Write { key, value }) = *mop else { continue };
                let (value, next) = (self.as_written(key, value), self.reads.len());
                if !self.is_repeated(value) {
                    continue;
                }
                let read = match own.get(&(txn, value)) {
                    _ if mop.written().is_some() => None,
                    Some(&earlier) if repeatable || earlier.is_none() => earlier,
                    _ => {
                        self.reads.push(AmbiguousRead {
                            txn,
                            at,
                            key,
                            value,
                            group: next..next + 1,
                        });
                        Some(next)
                    }
                };
                own.insert((txn, value), read);
                self.of_read.extend(read.map(|read| ((txn, at), read)));
            }
        }
    }

    fn find_in_lists(&mut self) {
        let (txns, mut found) = (self.txns, Vec::new());
        // How much of the longest list of each key was looked at, and the occurrences in that.
        let mut known = vec![0; txns.key_count()];
        let mut in_longest = FxHashMap::<ValueId, usize>::default();
        for txn in txns.ids() {
            for (at, mop) in txns.mops(txn).iter().enumerate() {
                let Mop::ReadList { key, list } = *mop else { continue };
                let (known, counts) = match list.prefix() {
                    Some(_) => (&mut known[key.index()], &mut in_longest),
                    None => (&mut 0, &mut FxHashMap::default()),
                };
                for &value in txns.elements(key, list).iter().skip(*known) {
                    *known += 1;
                    if self.is_repeated(value) {
                        let count = counts.entry(value).or_default();
                        *count += 1;
                        found.push((value, *count, txn, at, key));
                    }
                }
            }
        }
        found.sort_unstable();
        found.dedup_by_key(|(value, nth, ..)| (*value, *nth));
        for all in found.chunk_by(|a, b| a.0 == b.0) {
            let group = self.reads.len()..self.reads.len() + all.len();
            self.of_element.insert(all[0].0, group.start);
            for &(value, _, txn, at, key) in all {
                self.reads.push(AmbiguousRead { txn, at, key, value, group: group.clone() });
            }
        }
    }

    /// The possible writers of each read, the most likely one first.
    pub(crate) fn candidates(&self) -> Result<Vec<Vec<Write>>, LimitExceeded> {
        let count: usize = self.reads.iter().map(|read| self.writes[read.value].len()).sum();
        if count > MAX_CANDIDATES {
            return Err(TOO_MANY_ASSIGNMENTS);
        }
        let each = |(at, read): (usize, &AmbiguousRead)| match self.txns.objects {
            ObjectType::Registers => self.writers_of_version(read),
            ObjectType::Lists => self.writers_of_element(read, at - read.group.start),
        };
        Ok(self.reads.iter().enumerate().map(each).collect())
    }

    /// By their distance in time from the read.
    fn writers_of_version(&self, read: &AmbiguousRead) -> Vec<Write> {
        let txns = self.txns;
        let rank = |rank: Rank| i64::from(rank.raw());
        let (inv, res) = (rank(txns.inv(read.txn)), rank(txns.res(read.txn)));
        let number = |txn: TxnId, at: usize| txns.op(txn).ret_micro_ops()?.nth(at)?.version;
        let mut all = self.writes[read.value].to_vec();
        all.sort_by_cached_key(|&(txn, _)| {
            if txn == TxnId::INITIAL {
                return (false, false, inv + res);
            }
            let writes = |mop: &Mop| mop.key() == read.key && mop.written().is_some();
            let last = txns.mops(txn).iter().rposition(writes).unwrap_or_default();
            let is_wrong = txn == read.txn
                || txns.mops(txn)[last].written() != Some(read.value)
                || number(txn, last).zip(number(read.txn, read.at)).is_some_and(|(a, b)| a != b);
            let begin = rank(txns.inv(txn));
            let end = if txns.op(txn).is_ok() { rank(txns.res(txn)) } else { begin + res - inv };
            (is_wrong, begin > res, (inv + res - begin - end).abs())
        });
        all
    }

    /// Occurrences are probably in the order of their appends, and come from those that committed.
    fn writers_of_element(&self, read: &AmbiguousRead, nth: usize) -> Vec<Write> {
        let mut all = self.writes[read.value].to_vec();
        let shown = read.group.len().min(all.len());
        all.sort_by_key(|(txn, _)| self.txns.status(*txn) != Status::Ok);
        all[..shown].sort_unstable();
        let mut order: Vec<usize> = (0..all.len()).collect();
        order.sort_by_key(|at| at.abs_diff(nth));
        order.into_iter().map(|at| all[at]).collect()
    }

    /// The last occurrence of an element that has more occurrences than appends, and the number of these.
    pub(crate) fn excess(&self) -> Option<(&AmbiguousRead, usize)> {
        let mut all = self.reads.iter().rev().map(|read| (read, self.writes[read.value].len()));
        all.find(|(read, appends)| read.group.len() > *appends)
    }

    /// Removes the candidates with which the appends of an element would not be in real-time order.
    pub(crate) fn keep_real_time(&self, candidates: &mut [Vec<Write>]) {
        let txns = self.txns;
        let precedes = |a: &Write, b: &Write| match a.0 == b.0 {
            true => a.1 < b.1,
            false => txns.status(a.0) == Status::Ok && txns.res(a.0) < txns.inv(b.0),
        };
        for group in self.ordered_groups() {
            let all = &self.writes[self.reads[group.start].value];
            let places = |write: &Write| {
                let first = all.iter().filter(|other| precedes(other, write)).count();
                (*write, first..all.iter().filter(|other| !precedes(write, other)).count())
            };
            let places: FxHashMap<Write, Range<usize>> = all.iter().map(places).collect();
            for (nth, writers) in candidates[group].iter_mut().enumerate() {
                writers.retain(|write| places[write].contains(&nth));
            }
        }
    }

    /// The occurrences of each element that has several, and enough appends for all of them.
    pub(crate) fn ordered_groups(&self) -> Vec<Range<usize>> {
        let all = self.reads.chunk_by(|a, b| a.group == b.group);
        let all = all.filter(|all| (2..=self.writes[all[0].value].len()).contains(&all.len()));
        all.map(|all| all[0].group.clone()).collect()
    }

    /// What it means that the read at this position has this writer.
    pub(crate) fn describe(&self, at: usize, (writer, _): Write) -> String {
        let (txns, AmbiguousRead { txn, key, value, group, .. }) = (self.txns, &self.reads[at]);
        let (reader, key, value) = (txns.name(*txn), txns.key(*key), txns.value(*value));
        if writer == TxnId::INITIAL {
            return format!("{reader} read the initial value of key {key}");
        }
        let (writer, nth) = (txns.name(writer), at - group.start + 1);
        match txns.objects {
            ObjectType::Registers => format!("{reader} read key {key} as {value} from {writer}"),
            ObjectType::Lists => {
                format!("{writer} appended occurrence {nth} of element {value} to key {key}")
            }
        }
    }
}
