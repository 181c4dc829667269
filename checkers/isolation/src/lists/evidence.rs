//! Why one transaction depends on another, and how two reads contradict each other.

use danso_checkers_common::brief::brief;
use danso_vocab::{Anomaly, Op};

use super::super::cases::{Evidence, Reason, Step};
use super::super::explain::{anomaly, few, name_also, steps, summary};
use super::super::graph::Kinds;
use super::super::txns::Mop;
use super::{Lists, NONE};

impl Evidence for Lists<'_, '_> {
    fn op(&self, txn: u32) -> Op<'_> {
        self.txns.op(txn)
    }

    fn summary(&self, txn: u32) -> String {
        summary(self.txns, txn)
    }

    fn key(&self, key: u32) -> String {
        self.txns.key(key).to_string()
    }

    fn is_ordered(&self, key: u32, earlier: u32, later: u32) -> bool {
        let place =
            |txn: u32| self.first(txn, key).map_or(NONE, |v| self.appends[v as usize].place);
        place(earlier) < self.known[key as usize].min(place(later))
    }

    fn why(&self, step: Step, to: u32) -> Reason {
        let Step { from, kind, key, earlier } = step;
        let found = match (kind, key.zip(earlier)) {
            (Kinds::WW, Some((key, _))) if !self.is_ordered(key, from, to) => {
                self.why_may_overwrite(from, to, key).map(Reason::from)
            }
            (Kinds::WW, Some((key, _))) => self.why_shown_first(from, to, key),
            (Kinds::WW, None) => self.why_overwrites(from, to),
            (Kinds::WR, _) => self.why_reads(from, to).map(Reason::from),
            _ => {
                let next = self.why_precedes(from, to).filter(|_| key.is_none());
                next.or_else(|| self.why_misses(from, to, key?, earlier)).map(Reason::from)
            }
        };
        let (a, b) = (self.id(from), self.id(to));
        debug_assert!(found.is_some(), "{a} {} {b}", kind.word());
        found.unwrap_or_else(|| format!("{b} depends on {a}").into())
    }
}

impl<'h> Lists<'_, 'h> {
    /// The transactions that appended these elements.
    pub(super) fn appenders<'v>(&self, values: impl IntoIterator<Item = &'v u32>) -> Vec<Op<'h>> {
        let txns = values.into_iter().map(|value| self.appends[*value as usize].txn);
        txns.filter(|txn| *txn != NONE).map(|txn| self.txns.op(txn)).collect()
    }

    /// The first element that a transaction appends to a list.
    fn first(&self, txn: u32, key: u32) -> Option<u32> {
        super::appends(self.txns, txn).find(|(of, _)| *of == key).map(|(_, value)| value)
    }

    /// The dependency of two appends whose order no read shows.
    fn why_may_overwrite(&self, from: u32, to: u32, key: u32) -> Option<String> {
        let txns = self.txns;
        let (first, second) =
            (txns.value(self.first(from, key)?), txns.value(self.first(to, key)?));
        let (a, b, key) = (self.id(from), self.id(to), txns.key(key));
        Some(format!("{a} appended {first} to key {key}, after which {b} would append {second}"))
    }

    /// The same if a read shows that of `from` first.
    fn why_shown_first(&self, from: u32, to: u32, key: u32) -> Option<Reason> {
        let (txns, first) = (self.txns, self.first(from, key)?);
        let (reader, second) = (txns.reader(key, first)?, txns.value(self.first(to, key)?));
        let (a, b, by) = (self.id(from), self.id(to), self.id(reader));
        let (first, key) = (txns.value(first), txns.key(key));
        let words = format!(
            "{a} appended {first} to key {key} before {b} appended {second}, as {by} shows"
        );
        Some(Reason { words, witnesses: vec![reader] })
    }

    /// A read of a list that lacks an element of `to`; one that ends with an element of `source`, if
    /// there is such a transaction.
    fn why_misses(&self, from: u32, to: u32, key: u32, source: Option<u32>) -> Option<String> {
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

    fn without(&self, from: u32, to: u32, key: u32, elements: &[u32], value: u32) -> String {
        let txns = self.txns;
        format!(
            "{} read {} of {}, without {}, which {} appended",
            self.id(from),
            few(txns, elements),
            txns.key(key),
            txns.value(value),
            self.id(to)
        )
    }

    fn id(&self, txn: u32) -> String {
        self.txns.op(txn).id().to_string()
    }

    /// The first transaction that read the known order of a key beyond this place.
    fn reader(&self, key: u32, place: u32) -> Option<u32> {
        let reads = |txn: &u32| {
            self.txns.mops(*txn).iter().any(|mop| match *mop {
                Mop::ReadList { key: read, list } => {
                    read == key && list.prefix().is_some_and(|length| length > place)
                }
                _ => false,
            })
        };
        (0..self.txns.len() as u32).find(reads)
    }

    fn why_overwrites(&self, from: u32, to: u32) -> Option<Reason> {
        let txns = self.txns;
        super::appends(txns, to).find_map(|(key, value)| {
            let place = self.appends[value as usize].place;
            let known = self.known[key as usize];
            let is_known = place < known;
            let mut before = self.writers(key, 0).rev();
            let (_, last) = before.find(|(txn, other)| {
                let earlier = !is_known || self.appends[*other as usize].place < place;
                earlier && *txn != to
            })?;
            if self.writer(last) != Some(from) {
                return None;
            }
            let at = if is_known { place } else { self.appends[last as usize].place };
            let reader = self.reader(key, at)?;
            let shown = &txns.longest(key)[..=at as usize];
            let (v, k, other) = (txns.value(value), txns.key(key), txns.value(last));
            let without = if is_known { String::new() } else { format!(", without {v}") };
            let words = format!(
                "{} appended {v} to {k} after {other} of {}: {} read {}{without}",
                self.id(to),
                self.id(from),
                self.id(reader),
                few(txns, shown)
            );
            Some(Reason { words, witnesses: vec![reader] })
        })
    }

    fn why_reads(&self, from: u32, to: u32) -> Option<String> {
        let txns = self.txns;
        txns.mops(to).iter().find_map(|mop| {
            let Mop::ReadList { key, list } = *mop else { return None };
            let last = self.last_of_others(to, key, list)?;
            (self.writer(last) == Some(from)).then(|| {
                let (v, k) = (txns.value(last), txns.key(key));
                format!("{} read {v} of {k}, which {} appended", self.id(to), self.id(from))
            })
        })
    }

    fn why_precedes(&self, from: u32, to: u32) -> Option<String> {
        let txns = self.txns;
        txns.mops(from).iter().find_map(|mop| {
            let Mop::ReadList { key, list } = *mop else { return None };
            let length = self.length(key, list)?;
            let elements = txns.elements(key, list);
            if elements.last().is_some_and(|last| self.appends[*last as usize].txn == from) {
                return None;
            }
            let next = self.writers(key, length).next();
            let value = match next {
                Some((txn, value)) => (txn == to).then_some(value),
                None => super::appends(txns, to)
                    .find(|(k, v)| {
                        *k == key && self.appends[*v as usize].place >= self.known[key as usize]
                    })
                    .map(|(_, value)| value),
            }?;
            Some(self.without(from, to, key, elements, value))
        })
    }

    /// How a read contradicts the longest one of its key.
    pub(super) fn contradiction(&self, txn: u32, key: u32, list: &[u32]) -> Anomaly {
        let (txns, longest) = (self.txns, self.txns.longest(key));
        let (op, k) = (txns.op(txn), txns.key(key));
        let at = list.iter().zip(longest).take_while(|(a, b)| a == b).count();
        let Some(other) = self.reader(key, at as u32).map(|txn| txns.op(txn)) else {
            return anomaly("incompatible-order", Some(&k), &[op], String::new());
        };
        let (one, two) = (list[at], longest[at]);
        let why = format!(
            "element {} of {k} is {} in {} and {} in {}",
            at + 1,
            txns.value(one),
            op.id(),
            txns.value(two),
            other.id()
        );
        let mut anomaly = anomaly("incompatible-order", Some(&k), &[op, other], why);
        name_also(&mut anomaly, self.appenders([&one, &two]));
        // If both reads show both elements, their appends form a cycle.
        let (by_one, by_two) = (self.writer(one), self.writer(two));
        if list[at..].contains(&two)
            && longest[at..].contains(&one)
            && let (Some(by_one), Some(by_two)) = (by_one, by_two)
            && by_one != by_two
        {
            let show = |by: u32| {
                let value = txns.value(if by == by_one { one } else { two });
                (txns.op(by), brief(format_args!("append {value} to {k}")))
            };
            let why = |from: u32, _: u32, _: Kinds| {
                let (op, earlier, later) =
                    if from == by_one { (op, one, two) } else { (other, two, one) };
                let (earlier, later) = (txns.value(earlier), txns.value(later));
                brief(format_args!("{} reads {earlier} before {later}", op.id()))
            };
            let appends = [(by_one, Kinds::WW), (by_two, Kinds::WW)];
            anomaly.figure = steps("incompatible-order", &appends, &show, &why).figure;
        }
        anomaly
    }
}
