//! Why one transaction depends on another, and how two reads contradict each other.

use danso_checkers_common::brief::brief;
use danso_checkers_common::marks;
use danso_vocab::{Anomaly, Op};

use super::AppendOrder;
use crate::cases::{Access, CycleStep, Evidence, Justification};
use crate::explain::{accesses, add_ops, anomaly, format_list, txn_steps};
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, Position, TxnId, TxnName, ValueId};
use crate::txns::Mop;

impl Evidence for AppendOrder<'_, '_> {
    fn op(&self, txn: TxnId) -> Op<'_> {
        self.txns.op(txn)
    }

    fn accesses(&self, txn: TxnId) -> Vec<Access> {
        accesses(self.txns, txn)
    }

    fn key(&self, key: KeyId) -> String {
        self.txns.key(key).to_string()
    }

    fn is_ordered(&self, key: KeyId, earlier: TxnId, later: TxnId) -> bool {
        let position = |txn: TxnId| {
            self.first(txn, key).map_or(Position::ABSENT, |value| self.appends[value].position)
        };
        position(earlier) < self.known[key] && position(earlier) < position(later)
    }

    fn why(&self, step: CycleStep, to: TxnId) -> Justification {
        let CycleStep { from, kind, key, earlier } = step;
        let found = match (kind, key.zip(earlier)) {
            (EdgeKinds::WW, Some((key, _))) if !self.is_ordered(key, from, to) => {
                self.why_may_overwrite(from, to, key).map(Justification::from)
            }
            (EdgeKinds::WW, Some((key, _))) => self.why_shown_first(from, to, key),
            (EdgeKinds::WW, None) => self.why_overwrites(from, to),
            (EdgeKinds::WR, _) => self.why_reads(from, to).map(Justification::from),
            _ => {
                let next = self.why_precedes(from, to).filter(|_| key.is_none());
                next.or_else(|| self.why_misses(from, to, key?, earlier)).map(Justification::from)
            }
        };
        let (a, b) = (self.name(from), self.name(to));
        debug_assert!(found.is_some(), "{a} {} {b}", kind.label());
        found.unwrap_or_else(|| format!("{b} depends on {a}").into())
    }
}

impl<'h> AppendOrder<'_, 'h> {
    /// The transactions that appended these elements.
    pub(super) fn appenders<'v>(
        &self,
        values: impl IntoIterator<Item = &'v ValueId>,
    ) -> Vec<Op<'h>> {
        let txns = values.into_iter().filter_map(|value| self.appends[*value].txn.get());
        txns.map(|txn| self.txns.op(txn)).collect()
    }

    /// The first element that a transaction appends to a list.
    fn first(&self, txn: TxnId, key: KeyId) -> Option<ValueId> {
        super::appends(self.txns, txn).find(|(of, _)| *of == key).map(|(_, value)| value)
    }

    /// The dependency of two appends whose order no read shows.
    fn why_may_overwrite(&self, from: TxnId, to: TxnId, key: KeyId) -> Option<String> {
        let txns = self.txns;
        let (first, second) =
            (txns.value(self.first(from, key)?), txns.value(self.first(to, key)?));
        let (a, b, key) = (self.name(from), self.name(to), txns.key(key));
        Some(format!(
            "{a} appended {first} to key {key}, so it would precede {b}, which appended {second} to \
             key {key}"
        ))
    }

    /// The dependency of two appends of which a read shows that of `from` first.
    fn why_shown_first(&self, from: TxnId, to: TxnId, key: KeyId) -> Option<Justification> {
        let (txns, first) = (self.txns, self.first(from, key)?);
        let (reader, second) = (txns.reader(key, first)?, txns.value(self.first(to, key)?));
        let (a, b, by) = (self.name(from), self.name(to), self.name(reader));
        let (first, key) = (txns.value(first), txns.key(key));
        let text = format!(
            "{a} appended {first} to key {key}, so it precedes {b}, which appended {second} later, as \
             the read of {by} shows"
        );
        Some(Justification { text, witnesses: vec![reader] })
    }

    /// A read of a list that lacks an element of `to`; one that ends with an element of `source`, if
    /// there is such a transaction.
    fn why_misses(
        &self,
        from: TxnId,
        to: TxnId,
        key: KeyId,
        source: Option<TxnId>,
    ) -> Option<String> {
        let txns = self.txns;
        let lists = txns.mops(from).iter().filter_map(|mop| match *mop {
            Mop::ReadList { key: read, list } if read == key => Some(list),
            _ => None,
        });
        let is_meant = |list: &_| {
            let last = self.last_of_others(from, key, *list);
            source.is_none() || last.and_then(|value| self.writer(value)) == source
        };
        // The latest read, because a transaction may miss what it has not seen yet.
        lists.rev().filter(is_meant).find_map(|list| {
            let mut appends = super::appends(txns, to);
            let (_, value) = appends.find(|(of, v)| *of == key && !self.shows(key, list, *v))?;
            Some(self.without(from, to, key, txns.elements(key, list), value))
        })
    }

    fn without(
        &self,
        from: TxnId,
        to: TxnId,
        key: KeyId,
        elements: &[ValueId],
        value: ValueId,
    ) -> String {
        let (a, b) = (self.name(from), self.name(to));
        let (key, list, value) =
            (self.txns.key(key), format_list(self.txns, elements), self.txns.value(value));
        format!(
            "{a} read key {key} as {list}, so it precedes {b}, which appended {value} to key {key}"
        )
    }

    /// The first transaction that read the known order of a key beyond this position.
    fn reader(&self, key: KeyId, position: usize) -> Option<TxnId> {
        let reads = |txn: &TxnId| {
            self.txns.mops(*txn).iter().any(|mop| match *mop {
                Mop::ReadList { key: read, list } => {
                    read == key && list.prefix().is_some_and(|length| length > position)
                }
                _ => false,
            })
        };
        self.txns.ids().find(reads)
    }

    fn why_overwrites(&self, from: TxnId, to: TxnId) -> Option<Justification> {
        let txns = self.txns;
        super::appends(txns, to).find_map(|(key, value)| {
            let position = self.appends[value].position;
            let known = self.known[key];
            let is_known = position < known;
            let mut before = self.writers(key, 0).rev();
            let (_, last) = before.find(|(txn, other)| {
                let earlier = !is_known || self.appends[*other].position < position;
                earlier && *txn != to
            })?;
            if self.writer(last) != Some(from) {
                return None;
            }
            let at = if is_known { position } else { self.appends[last].position }.index();
            let reader = self.reader(key, at)?;
            let shown = format_list(txns, &txns.longest(key)[..=at]);
            let (v, k, other) = (txns.value(value), txns.key(key), txns.value(last));
            let without = if is_known { String::new() } else { format!(", without element {v}") };
            let (a, b, by) = (self.name(from), self.name(to), self.name(reader));
            let text = format!(
                "{a} appended {other} to key {k}, so it precedes {b}, which appended {v} later \
                 ({by} read elements {shown}{without})"
            );
            Some(Justification { text, witnesses: vec![reader] })
        })
    }

    fn why_reads(&self, from: TxnId, to: TxnId) -> Option<String> {
        let txns = self.txns;
        txns.mops(to).iter().find_map(|mop| {
            let Mop::ReadList { key, list } = *mop else { return None };
            let last = self.last_of_others(to, key, list)?;
            (self.writer(last) == Some(from)).then(|| {
                let (v, k) = (txns.value(last), txns.key(key));
                let (a, b) = (self.name(from), self.name(to));
                format!("{a} appended {v} to key {k}, so it precedes {b}, which read that element")
            })
        })
    }

    fn why_precedes(&self, from: TxnId, to: TxnId) -> Option<String> {
        let txns = self.txns;
        txns.mops(from).iter().find_map(|mop| {
            let Mop::ReadList { key, list } = *mop else { return None };
            let length = self.length(key, list)?;
            let elements = txns.elements(key, list);
            if elements.last().is_some_and(|last| self.appends[*last].txn == from) {
                return None;
            }
            let next = self.writers(key, length).next();
            let value = match next {
                Some((txn, value)) => (txn == to).then_some(value),
                None => super::appends(txns, to)
                    .find(|(k, v)| *k == key && self.appends[*v].position >= self.known[key])
                    .map(|(_, value)| value),
            }?;
            Some(self.without(from, to, key, elements, value))
        })
    }

    /// How a read contradicts the longest one of its key.
    pub(super) fn contradiction(&self, txn: TxnId, key: KeyId, list: &[ValueId]) -> Anomaly {
        let (txns, longest) = (self.txns, self.txns.longest(key));
        let (op, k) = (txns.op(txn), txns.key(key));
        let at = list.iter().zip(longest).take_while(|(a, b)| a == b).count();
        let Some(other) = self.reader(key, at).map(|txn| txns.op(txn)) else {
            return anomaly("incompatible-order", Some(&k), &[op], String::new());
        };
        let (one, two) = (list[at], longest[at]);
        let why = format!(
            "at position {} of key {k}, {} read element {}, but {} read element {}",
            at + 1,
            TxnName::from(op),
            txns.value(one),
            TxnName::from(other),
            txns.value(two)
        );
        let mut anomaly = anomaly("incompatible-order", Some(&k), &[op, other], why);
        let (own, theirs) = (txns.value(one), txns.value(two));
        let label = format_args!("has {own} where {} has {theirs}", TxnName::from(other));
        anomaly.evidence.push(marks::wrong(op, label));
        add_ops(&mut anomaly, self.appenders([&one, &two]));
        // If both reads show both elements, their appends form a cycle.
        let (by_one, by_two) = (self.writer(one), self.writer(two));
        if list[at..].contains(&two)
            && longest[at..].contains(&one)
            && let (Some(by_one), Some(by_two)) = (by_one, by_two)
            && by_one != by_two
        {
            let show = |by: TxnId| {
                let value = txns.value(if by == by_one { one } else { two });
                (txns.op(by), brief(format_args!("{}: append {value} to key {k}", txns.name(by))))
            };
            let why = |from: TxnId, _: TxnId, _: EdgeKinds| {
                let (op, earlier, later) =
                    if from == by_one { (op, one, two) } else { (other, two, one) };
                let (by, earlier, later) =
                    (TxnName::from(op), txns.value(earlier), txns.value(later));
                brief(format_args!("{by} read element {earlier} before element {later}"))
            };
            let appends = [(by_one, EdgeKinds::WW), (by_two, EdgeKinds::WW)];
            anomaly.figure = txn_steps("incompatible-order", &appends, &show, &why).figure;
        }
        anomaly
    }
}
