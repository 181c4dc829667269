//! [`Lists`]: in which order elements were appended to each list, as far as reads show it.
//!
//! The longest list that was read of a key has its versions in order: every other read must be the
//! beginning of it. Appends that it does not contain came later, since they committed, too; their
//! order among each other is open. If reads contradict each other, only their common beginning is
//! ordered.
//!
//! A transaction of unknown outcome committed if one of its elements was read.

mod evidence;
pub(crate) mod reads;
#[cfg(test)]
mod tests;

use danso_checkers_common::rows::Rows;
use danso_vocab::Status;
use rustc_hash::FxHashSet;

use super::cases::Cases;
use super::classes::Order;
use super::cycles::cycle;
use super::graph::Kinds;
use super::open::Open;
use super::txns::{List, Mop, Txns};
use super::weak::{Flow, INITIAL};

/// No transaction, or no place in a list.
const NONE: u32 = u32::MAX;

/// How an element was appended.
#[derive(Clone, Copy)]
struct Append {
    /// By which transaction; [`NONE`] if by none.
    txn: u32,
    /// How many elements this transaction had appended to the key before, and [`Append::LAST`] if it
    /// appended no more.
    nth: u32,
    /// Its place in the longest list; [`NONE`] if it is not there.
    place: u32,
}

impl Append {
    const LAST: u32 = 1 << 31;

    fn is_last(self) -> bool {
        self.nth & Append::LAST != 0
    }

    /// The number of elements that the transaction had appended to the key before.
    fn count(self) -> u32 {
        self.nth & !Append::LAST
    }
}

/// The order of appends; see the [module](self).
pub(crate) struct Lists<'t, 'h> {
    txns: &'t Txns<'h>,
    /// By element.
    appends: Vec<Append>,
    /// By key: how many elements at the beginning of the longest list are in a certain order.
    known: Vec<u32>,
    /// By transaction: whether it took effect.
    committed: Vec<bool>,
    /// By key: the transactions whose appends follow those, in no known order.
    tails: Rows,
}

impl<'t, 'h> Lists<'t, 'h> {
    /// # Errors
    /// If a read shows an element that was appended twice, and so does not show by which transaction.
    pub(crate) fn new(txns: &'t Txns<'h>) -> Result<Lists<'t, 'h>, String> {
        let count = txns.len() as u32;
        let mut lists = Lists {
            txns,
            appends: vec![Append { txn: NONE, nth: 0, place: NONE }; txns.values()],
            known: (0..txns.keys() as u32).map(|key| txns.longest(key).len() as u32).collect(),
            committed: (0..count).map(|txn| txns.status(txn) == Status::Ok).collect(),
            tails: Rows::default(),
        };
        let repeated = lists.find_writers();
        lists.find_places();
        lists.refuse_shown(&repeated)?;
        lists.find_tails();
        Ok(lists)
    }

    /// Returns the elements that were appended more than once, each with two of these transactions.
    fn find_writers(&mut self) -> Vec<(u32, [u32; 2])> {
        let (txns, mut repeated) = (self.txns, Vec::new());
        // By key: the transaction that appended last, how many elements, and the last of them.
        let mut own = vec![(NONE, 0, 0); txns.keys()];
        for txn in 0..txns.len() as u32 {
            for (key, value) in appends(txns, txn) {
                let (by, count, last) = &mut own[key as usize];
                if *by != txn {
                    (*by, *count) = (txn, 0);
                }
                *last = value;
                let (append, nth) = (&mut self.appends[value as usize], *count);
                *count += 1;
                let failed = |txn: u32| txns.status(txn) == Status::Fail;
                if append.txn == NONE || append.txn != txn && failed(append.txn) {
                    // A client may append an element again after it failed.
                    (append.txn, append.nth) = (txn, nth);
                } else if append.txn == txn || !failed(txn) {
                    repeated.push((value, [append.txn, txn]));
                }
            }
            for (key, value) in appends(txns, txn) {
                let append = &mut self.appends[value as usize];
                if own[key as usize].2 == value && append.txn == txn {
                    append.nth |= Append::LAST;
                }
            }
        }
        repeated
    }

    /// # Errors
    /// If a read shows one of these elements.
    fn refuse_shown(&self, repeated: &[(u32, [u32; 2])]) -> Result<(), String> {
        if repeated.is_empty() {
            return Ok(());
        }
        let txns = self.txns;
        let mops = (0..txns.len() as u32).flat_map(|txn| txns.mops(txn));
        let lists = mops.filter_map(|mop| match *mop {
            Mop::ReadList { key, list } if list.prefix().is_none() => {
                Some(txns.elements(key, list))
            }
            _ => None,
        });
        let others: FxHashSet<u32> = lists.flatten().copied().collect();
        let is_shown =
            |value: u32| self.appends[value as usize].place != NONE || others.contains(&value);
        let Some((value, by)) = repeated.iter().find(|(value, _)| is_shown(*value)) else {
            return Ok(());
        };
        let [one, two] = by.map(|txn| txns.op(txn).id());
        let key = appends(txns, by[0]).find(|(_, appended)| appended == value);
        let key = key.map_or_else(String::new, |(key, _)| format!(" to {}", txns.key(key)));
        let value = txns.value(*value);
        Err(format!(
            "{value} was appended{key} twice ({one} and {two}), so reads do not show which of the two \
             they saw"
        ))
    }

    fn find_places(&mut self) {
        let txns = self.txns;
        for key in 0..txns.keys() as u32 {
            for (place, value) in (0..).zip(txns.longest(key)) {
                let append = &mut self.appends[*value as usize];
                if append.place == NONE {
                    append.place = place;
                } else {
                    // The element is there twice, so its order is open.
                    let known = &mut self.known[key as usize];
                    *known = append.place.min(*known);
                }
                if append.txn != NONE && txns.status(append.txn) == Status::Info {
                    self.committed[append.txn as usize] = true;
                }
            }
        }
        for txn in 0..txns.len() as u32 {
            for mop in txns.mops(txn) {
                let Mop::ReadList { key, list } = *mop else { continue };
                if list.prefix().is_some() {
                    continue;
                }
                let (list, longest) = (txns.elements(key, list), txns.longest(key));
                let common = list.iter().zip(longest).take_while(|(a, b)| a == b).count() as u32;
                let known = &mut self.known[key as usize];
                *known = common.min(*known);
                for value in list {
                    let by = self.appends[*value as usize].txn;
                    if by != NONE && txns.status(by) == Status::Info {
                        self.committed[by as usize] = true;
                    }
                }
            }
        }
    }

    fn find_tails(&mut self) {
        let txns = self.txns;
        let (mut last, mut tails) = (vec![NONE; txns.keys()], Vec::new());
        for txn in self.all_committed() {
            for (key, value) in appends(txns, txn) {
                let (at, append) = (key as usize, self.appends[value as usize]);
                if (append.place == NONE || append.place >= self.known[at]) && last[at] != txn {
                    last[at] = txn;
                    tails.push((key, txn));
                }
            }
        }
        self.tails = Rows::new(txns.keys(), tails.iter().copied());
    }

    /// Whether the order of some appends is open.
    pub(crate) fn is_open(&self) -> bool {
        (0..self.txns.keys() as u32).any(|key| self.tails.of(key).len() > 1)
    }

    /// The transactions that took effect.
    pub(crate) fn all_committed(&self) -> impl Iterator<Item = u32> + '_ {
        (0..self.txns.len() as u32).filter(|txn| self.committed(*txn))
    }

    pub(crate) fn committed(&self, txn: u32) -> bool {
        self.committed[txn as usize]
    }

    /// The committed transaction that appended an element.
    fn writer(&self, value: u32) -> Option<u32> {
        Some(self.appends[value as usize].txn).filter(|txn| *txn != NONE && self.committed(*txn))
    }

    /// The committed transactions of the known order of a key from this place on, one for each
    /// element.
    fn writers(&self, key: u32, from: u32) -> impl DoubleEndedIterator<Item = (u32, u32)> + '_ {
        let known = &self.txns.longest(key)[from as usize..self.known[key as usize] as usize];
        known.iter().filter_map(move |value| Some((self.writer(*value)?, *value)))
    }

    /// The number of elements that a read shows, if all of them are in the known order.
    fn length(&self, key: u32, list: List) -> Option<u32> {
        list.prefix().filter(|length| *length <= self.known[key as usize])
    }

    /// The dependencies that follow from reads and appends, where the order of the appends is open that
    /// no read shows. The elements that reads show are the first version of each list.
    pub(crate) fn dependencies(&self) -> Open {
        self.depend(|_, _| true)
    }

    /// The same with the order of each process, and a guess.
    pub(crate) fn open(&self) -> Open {
        let mut open = self.dependencies();
        open.fixed.add_processes(self.txns.processes(self.all_committed()));
        open.in_order_of_commits()
    }

    /// A cycle if every order of the appends that agrees with this order loses an update. A transaction
    /// that read the last known element before it appended one must precede all others that appended
    /// later.
    pub(crate) fn lost_update(&self, order: Order) -> Option<Cases> {
        let updates = self.depend(|mops, at| {
            let is_same = |mop: &Mop| mop.key() == mops[at].key();
            let mut later = mops[at..].iter().filter(|mop| is_same(mop));
            !mops[..at].iter().any(is_same) && later.any(|mop| mop.written().is_some())
        });
        let mut edges = updates.known();
        if order == Order::Process {
            edges.add_processes(self.txns.processes(self.all_committed()));
        }
        cycle(edges).map(|cycle| Cases::certain(&cycle))
    }

    /// The dependencies with those reads that `counts` selects, by the micro-operations of their
    /// transaction and their place.
    fn depend(&self, counts: impl Fn(&[Mop], usize) -> bool) -> Open {
        let txns = self.txns;
        let mut open = Open::new(txns.spans(), txns.keys());
        for key in 0..txns.keys() as u32 {
            let mut last = NONE;
            for (txn, _) in self.writers(key, 0) {
                if last != NONE {
                    open.fixed.add(last, txn, Kinds::WW);
                }
                last = txn;
            }
            open.first(key, last);
            self.tails.of(key).iter().for_each(|txn| _ = open.version(key, *txn, 0));
        }
        for txn in 0..txns.len() as u32 {
            let mops = txns.mops(txn);
            for (at, mop) in mops.iter().enumerate() {
                let Mop::ReadList { key, list } = *mop else { continue };
                if let Some(last) = txns.elements(key, list).last() {
                    if self.appends[*last as usize].txn == txn {
                        continue;
                    }
                    if let Some(writer) = self.writer(*last) {
                        open.fixed.add(writer, txn, Kinds::WR);
                    }
                }
                let Some(length) = self.length(key, list).filter(|_| counts(mops, at)) else {
                    continue;
                };
                match self.writers(key, length).next() {
                    Some((next, _)) => open.fixed.add(txn, next, Kinds::RW),
                    None => open.read(txn, key, None),
                }
            }
        }
        open
    }

    /// The last element of a list that its reader did not append. Its own ones follow that.
    fn last_of_others(&self, reader: u32, key: u32, list: List) -> Option<u32> {
        let mut elements = self.txns.elements(key, list).iter().rev().copied();
        elements.find(|value| self.appends[*value as usize].txn != reader)
    }

    /// What transactions read from each other, for the levels that cycles do not decide.
    pub(crate) fn flow(&self) -> Flow {
        let txns = self.txns;
        let mut flow = Flow::new(txns.keys());
        for txn in 0..txns.len() as u32 {
            for mop in txns.mops(txn) {
                match *mop {
                    Mop::ReadList { key, list } => {
                        let last = self.last_of_others(txn, key, list);
                        let from = last.map_or(Some(INITIAL), |value| self.writer(value));
                        from.into_iter().for_each(|from| flow.read(key, from));
                    }
                    Mop::Append { key, .. } if self.committed(txn) => flow.write(key),
                    _ => {}
                }
            }
            flow.next();
        }
        for key in 0..txns.keys() as u32 {
            let mut last = NONE;
            for (txn, _) in self.writers(key, 0) {
                if last != NONE && last != txn {
                    flow.precedes(key, last, txn);
                }
                last = txn;
            }
            for txn in self.tails.of(key).iter().filter(|txn| last != NONE && last != **txn) {
                flow.precedes(key, last, *txn);
            }
        }
        flow.sessions(|txn| txns.process(txn));
        flow
    }
}

/// The keys and elements of a transaction's appends.
fn appends<'t>(txns: &'t Txns<'_>, txn: u32) -> impl Iterator<Item = (u32, u32)> + 't {
    txns.mops(txn).iter().filter_map(|mop| Some((mop.key(), mop.written()?)))
}
