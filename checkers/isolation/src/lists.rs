//! [`AppendOrder`]: in which order elements were appended to each list, as far as reads show it.
//!
//! The longest list that was read of a key has its versions in order: every other read must be the
//! beginning of it. Appends that it does not contain came later, since they committed, too; their
//! order among each other is open. If reads contradict each other, only their common beginning is
//! ordered.
//!
//! A transaction of unknown outcome committed if one of its elements was read.
//!
//! This is the inference of Elle (Kingsbury and Alvaro) for lists. Cost: linear in the number of
//! micro-operations and of distinct elements read.

mod evidence;
pub(crate) mod reads;
#[cfg(test)]
mod tests;

use danso_checkers_common::index::OptionIdx;
use danso_vocab::Status;
use index_vec::{IndexVec, index_vec};

use crate::cases::CycleCases;
use crate::classes::OrderKind;
use crate::cycles::cycle;
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, Position, TxnId, ValueId};
use crate::index_rows::IndexRows;
use crate::partial::PartialGraph;
use crate::txns::{ListRef, Mop, Txns};
use crate::weak::ReadsFrom;

/// How an element was appended.
#[derive(Clone, Copy)]
struct Append {
    /// By which transaction, if by any.
    txn: OptionIdx<TxnId>,
    /// How many elements this transaction had appended to the key before, and [`Append::LAST`] if it
    /// appended no more.
    nth: u32,
    /// Its position in the longest list, or [`Position::ABSENT`].
    position: Position,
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
pub(crate) struct AppendOrder<'t, 'h> {
    txns: &'t Txns<'h>,
    appends: IndexVec<ValueId, Append>,
    /// How many elements at the beginning of the longest list of each key are in a certain order.
    known: IndexVec<KeyId, usize>,
    /// Whether each transaction took effect.
    committed: IndexVec<TxnId, bool>,
    /// The transactions whose appends follow the known ones of each key, in no known order.
    tails: IndexRows<KeyId, TxnId>,
}

impl<'t, 'h> AppendOrder<'t, 'h> {
    /// For transactions that append no element again, unless the first attempt failed.
    pub(crate) fn new(txns: &'t Txns<'h>) -> AppendOrder<'t, 'h> {
        let unwritten = Append { txn: OptionIdx::NONE, nth: 0, position: Position::ABSENT };
        let mut lists = AppendOrder {
            txns,
            appends: index_vec![unwritten; txns.value_count()],
            known: txns.keys().map(|key| txns.longest(key).len()).collect(),
            committed: txns.ids().map(|txn| txns.status(txn) == Status::Ok).collect(),
            tails: IndexRows::default(),
        };
        lists.find_writers();
        lists.find_positions();
        lists.find_tails();
        lists
    }

    fn find_writers(&mut self) {
        let txns = self.txns;
        // The transaction that appended last, how many elements, and the last of them.
        let mut own: IndexVec<KeyId, (OptionIdx<TxnId>, u32, ValueId)> =
            index_vec![(OptionIdx::NONE, 0, ValueId::default()); txns.key_count()];
        let failed = |txn: TxnId| txns.status(txn) == Status::Fail;
        for txn in txns.ids() {
            for (key, value) in appends(txns, txn) {
                let (by, count, last) = &mut own[key];
                if *by != txn {
                    (*by, *count) = (txn.into(), 0);
                }
                *last = value;
                let (append, nth) = (&mut self.appends[value], *count);
                *count += 1;
                // A client may append an element again after it failed.
                if append.txn.get().is_none_or(|other| other != txn && failed(other)) {
                    (append.txn, append.nth) = (txn.into(), nth);
                }
            }
            for (key, value) in appends(txns, txn) {
                let append = &mut self.appends[value];
                if own[key].2 == value && append.txn == txn {
                    append.nth |= Append::LAST;
                }
            }
        }
    }

    fn find_positions(&mut self) {
        let txns = self.txns;
        for key in txns.keys() {
            for (position, value) in txns.longest(key).iter().enumerate() {
                let append = &mut self.appends[*value];
                if append.position == Position::ABSENT {
                    append.position = position.into();
                } else if !txns.is_anonymous(*value) {
                    // The element is there twice, so its order is open.
                    self.known[key] = self.known[key].min(append.position.index());
                }
                self.mark_read(*value);
            }
        }
        for mop in txns.ids().flat_map(|txn| txns.mops(txn)) {
            let Mop::ReadList { key, list } = *mop else { continue };
            if list.prefix().is_some() {
                continue;
            }
            let (list, longest) = (txns.elements(key, list), txns.longest(key));
            let common = list.iter().zip(longest).take_while(|(a, b)| a == b).count();
            self.known[key] = self.known[key].min(common);
            list.iter().for_each(|value| self.mark_read(*value));
        }
    }

    /// An element was read, so its transaction committed if its outcome was unknown.
    fn mark_read(&mut self, value: ValueId) {
        if let Some(txn) = self.appends[value].txn.get()
            && self.txns.status(txn) == Status::Info
        {
            self.committed[txn] = true;
        }
    }

    fn find_tails(&mut self) {
        let (txns, mut tails) = (self.txns, Vec::new());
        let mut last: IndexVec<KeyId, OptionIdx<TxnId>> =
            index_vec![OptionIdx::NONE; txns.key_count()];
        for txn in self.all_committed() {
            for (key, value) in appends(txns, txn) {
                if self.appends[value].position >= self.known[key] && last[key] != txn {
                    last[key] = txn.into();
                    tails.push((key, txn));
                }
            }
        }
        self.tails = IndexRows::new(txns.key_count(), tails.iter().copied());
    }

    /// Whether the order of some appends is open.
    pub(crate) fn is_open(&self) -> bool {
        self.txns.keys().any(|key| self.tails[key].len() > 1)
    }

    /// The transactions that took effect.
    pub(crate) fn all_committed(&self) -> impl Iterator<Item = TxnId> + '_ {
        self.txns.ids().filter(|txn| self.committed(*txn))
    }

    pub(crate) fn committed(&self, txn: TxnId) -> bool {
        self.committed[txn]
    }

    /// The committed transaction that appended an element.
    fn writer(&self, value: ValueId) -> Option<TxnId> {
        self.appends[value].txn.get().filter(|txn| self.committed(*txn))
    }

    /// The committed transactions of the known order of a key after its first `skip` elements, one for
    /// each element.
    fn writers(
        &self,
        key: KeyId,
        skip: usize,
    ) -> impl DoubleEndedIterator<Item = (TxnId, ValueId)> + '_ {
        let known = &self.txns.longest(key)[skip..self.known[key]];
        known.iter().filter_map(move |value| Some((self.writer(*value)?, *value)))
    }

    /// The number of elements that a read shows, if all of them are in the known order.
    fn length(&self, key: KeyId, list: ListRef) -> Option<usize> {
        list.prefix().filter(|length| *length <= self.known[key])
    }

    /// The dependencies that follow from reads and appends, where the order of the appends is open that
    /// no read shows. The elements that reads show are the first version of each list.
    pub(crate) fn dependencies(&self) -> PartialGraph {
        self.depend(|_, _| true)
    }

    /// The dependencies with the order of each process, and with a guess of the open order.
    pub(crate) fn partial_graph(&self) -> PartialGraph {
        let mut partial = self.dependencies();
        partial.fixed.add_processes(self.txns.processes(self.all_committed()));
        partial.in_order_of_commits()
    }

    /// A cycle if every order of the appends that agrees with this order loses an update. A transaction
    /// that read the last known element before it appended one must precede all others that appended
    /// later.
    pub(crate) fn lost_update(&self, order: OrderKind) -> Option<CycleCases> {
        let updates = self.depend(|mops, at| {
            let is_same = |mop: &Mop| mop.key() == mops[at].key();
            let mut later = mops[at..].iter().filter(|mop| is_same(mop));
            !mops[..at].iter().any(is_same) && later.any(|mop| mop.written().is_some())
        });
        let mut edges = updates.certain_edges();
        if order == OrderKind::Process {
            edges.add_processes(self.txns.processes(self.all_committed()));
        }
        cycle(edges).map(|cycle| CycleCases::certain(&cycle))
    }

    /// The dependencies with those reads that `counts` selects, by the micro-operations of their
    /// transaction and their position.
    fn depend(&self, counts: impl Fn(&[Mop], usize) -> bool) -> PartialGraph {
        let txns = self.txns;
        let mut partial = PartialGraph::new(txns.spans(), txns.key_count());
        for key in txns.keys() {
            let mut last = None;
            for (txn, _) in self.writers(key, 0) {
                if let Some(last) = last.replace(txn) {
                    partial.fixed.add(last, txn, EdgeKinds::WW);
                }
            }
            if let Some(last) = last {
                partial.set_first_writer(key, last);
            }
            self.tails[key].iter().for_each(|txn| _ = partial.add_version(key, *txn, 0));
        }
        for txn in txns.ids() {
            let mops = txns.mops(txn);
            for (at, mop) in mops.iter().enumerate() {
                let Mop::ReadList { key, list } = *mop else { continue };
                if let Some(last) = txns.elements(key, list).last() {
                    if self.appends[*last].txn == txn {
                        continue;
                    }
                    if let Some(writer) = self.writer(*last) {
                        partial.fixed.add(writer, txn, EdgeKinds::WR);
                    }
                }
                let Some(length) = self.length(key, list).filter(|_| counts(mops, at)) else {
                    continue;
                };
                match self.writers(key, length).next() {
                    Some((next, _)) => partial.fixed.add(txn, next, EdgeKinds::RW),
                    None => partial.add_read(txn, key, None),
                }
            }
        }
        partial
    }

    /// The last element of a list that its reader did not append. Its own ones follow that.
    fn last_of_others(&self, reader: TxnId, key: KeyId, list: ListRef) -> Option<ValueId> {
        let mut elements = self.txns.elements(key, list).iter().rev().copied();
        elements.find(|value| self.appends[*value].txn != reader)
    }

    /// What transactions read from each other, for the levels that cycles do not decide.
    pub(crate) fn reads_from(&self) -> ReadsFrom {
        let txns = self.txns;
        let mut reads_from = ReadsFrom::new(txns.key_count());
        for txn in txns.ids() {
            for mop in txns.mops(txn) {
                match *mop {
                    Mop::ReadList { key, list } => {
                        let last = self.last_of_others(txn, key, list);
                        let from = last.map_or(Some(TxnId::INITIAL), |value| self.writer(value));
                        from.into_iter().for_each(|from| reads_from.read(key, from));
                    }
                    Mop::Append { key, .. } if self.committed(txn) => reads_from.write(key),
                    _ => {}
                }
            }
            reads_from.end_txn();
        }
        for key in txns.keys() {
            let mut last = None;
            for (txn, _) in self.writers(key, 0) {
                if let Some(last) = last.replace(txn).filter(|last| *last != txn) {
                    reads_from.precedes(key, last, txn);
                }
            }
            let Some(last) = last else { continue };
            for txn in self.tails[key].iter().filter(|txn| **txn != last) {
                reads_from.precedes(key, last, *txn);
            }
        }
        reads_from.set_sessions(|txn| txns.process(txn));
        reads_from
    }
}

/// The keys and elements of a transaction's appends.
fn appends<'t>(txns: &'t Txns<'_>, txn: TxnId) -> impl Iterator<Item = (KeyId, ValueId)> + 't {
    txns.mops(txn).iter().filter_map(|mop| Some((mop.key(), mop.written()?)))
}
