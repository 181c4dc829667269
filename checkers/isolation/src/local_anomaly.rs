//! [`LocalAnomaly`]: an anomaly of one or two transactions that is not a cycle of dependencies.

use danso_checkers_common::marks;
use danso_vocab::Anomaly;
use danso_vocab::Evidence;

use crate::explain::{add_ops, anomaly, format_list};
use crate::ids::{KeyId, TxnId, ValueId};
use crate::txns::{ListRef, ObjectType, Txns};

/// See the [module](self).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LocalAnomaly {
    pub(crate) kind: LocalAnomalyKind,
    /// The transaction that shows it, and the other one that it involves.
    pub(crate) txn: TxnId,
    pub(crate) other: Option<TxnId>,
    pub(crate) key: KeyId,
    /// The value that it read, for lost and dirty updates of lists the one that it appended, and for
    /// cyclic versions one of them.
    pub(crate) value: ValueId,
}

/// The kinds, with what else is needed to understand them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LocalAnomalyKind {
    /// A read of a value that was never written.
    InventedValue,
    /// A read of what a failed transaction wrote.
    AbortedRead,
    /// A read of what the transaction writes only later.
    FutureRead,
    /// A read of a value that its writer replaced itself.
    IntermediateValue,
    /// A read of a list that ends with an element whose transaction appended more.
    IntermediateList,
    /// A read of a list that shows an element twice.
    DuplicateElement,
    /// A read of a list without an element that the other transaction appended before this one.
    ReorderedAppends,
    /// A read of a register that contradicts what the transaction read or wrote before.
    Internal { expected: ValueId },
    /// A read of a register that does not show the last write of its own transaction.
    MissedOwnWrite { own: ValueId },
    /// An element was appended after this one of a failed transaction.
    DirtyUpdate { aborted: ValueId },
    /// Two transactions read the same version of a register and replace it.
    LostUpdate,
    /// A transaction appended to a list that it had read without this element.
    LostAppend { list: ListRef, missed: ValueId },
    /// Each of two versions precedes the other one, by these assumptions.
    CyclicVersions { value: ValueId, assumed: &'static str },
}

impl LocalAnomaly {
    /// The name of the anomaly.
    pub(crate) fn name(&self) -> &'static str {
        match self.kind {
            LocalAnomalyKind::InventedValue => "invented-value",
            LocalAnomalyKind::AbortedRead => "G1a",
            LocalAnomalyKind::FutureRead => "future-read",
            LocalAnomalyKind::IntermediateValue | LocalAnomalyKind::IntermediateList => "G1b",
            LocalAnomalyKind::DuplicateElement => "duplicate-element",
            LocalAnomalyKind::ReorderedAppends => "incompatible-order",
            LocalAnomalyKind::Internal { .. } => "internal",
            LocalAnomalyKind::MissedOwnWrite { .. } => "missed-own-write",
            LocalAnomalyKind::DirtyUpdate { .. } => "dirty-update",
            LocalAnomalyKind::LostUpdate | LocalAnomalyKind::LostAppend { .. } => "lost-update",
            LocalAnomalyKind::CyclicVersions { .. } => "cyclic-versions",
        }
    }

    /// The anomaly, with one sentence.
    pub(crate) fn explain(&self, txns: &Txns<'_>) -> Anomaly {
        let second = self.other.filter(|other| *other != self.txn);
        let ops: Vec<_> = [self.txn].into_iter().chain(second).map(|txn| txns.op(txn)).collect();
        let (by, other) = (txns.name(self.txn), txns.name(self.other.unwrap_or(self.txn)));
        let (key, value) = (txns.key(self.key), txns.value_of(self.key, self.value));
        let (read, wrote) = match txns.objects() {
            ObjectType::Lists => {
                (format!("{by} read element {value} of key {key}"), "appended that element")
            }
            ObjectType::Registers => {
                (format!("{by} read key {key} as {value}"), "wrote that value")
            }
        };
        let because = match self.kind {
            LocalAnomalyKind::InventedValue => format!("{read}, but no transaction {wrote}"),
            LocalAnomalyKind::AbortedRead => format!("{read}, but {other}, which {wrote}, failed"),
            LocalAnomalyKind::FutureRead => format!("{read} before it {wrote} itself"),
            LocalAnomalyKind::IntermediateValue => {
                format!("{read}, but {other}, which {wrote}, overwrote it before it committed")
            }
            LocalAnomalyKind::IntermediateList => format!(
                "{by} read key {key} up to element {value}, but {other}, which {wrote}, appended \
                 more before it committed"
            ),
            LocalAnomalyKind::DuplicateElement => format!("{read} twice in one list"),
            LocalAnomalyKind::ReorderedAppends => {
                format!("{read} without the element that {other} had appended before it")
            }
            LocalAnomalyKind::Internal { expected } => {
                let expected = txns.value_of(self.key, expected);
                format!("{read}, but had itself read or written value {expected} before")
            }
            LocalAnomalyKind::MissedOwnWrite { own } => {
                let own = txns.value(own);
                format!("{by} set key {key} to {own}, but then read it as {value}")
            }
            LocalAnomalyKind::DirtyUpdate { aborted } => {
                let aborted = txns.value(aborted);
                format!(
                    "{by} appended {value} to key {key} after element {aborted}, but {other}, which \
                     {wrote}, failed"
                )
            }
            LocalAnomalyKind::LostUpdate => {
                let initial =
                    if self.value == ValueId::INITIAL { ", its initial value," } else { "" };
                format!(
                    "{by} and {other} both read key {key} as {value}{initial} and then overwrote it"
                )
            }
            LocalAnomalyKind::LostAppend { list, missed } => {
                let (list, missed) =
                    (format_list(txns, txns.elements(self.key, list)), txns.value(missed));
                format!(
                    "{by} read key {key} as {list} and then appended {value}, so it missed element \
                     {missed}, which {other} appended"
                )
            }
            LocalAnomalyKind::CyclicVersions { value: other, assumed } => {
                let other = txns.value_of(self.key, other);
                format!(
                    "values {value} and {other} of key {key} each precede the other if {assumed}"
                )
            }
        };
        let mut anomaly = anomaly(self.name(), Some(&key), &ops, because);
        add_ops(&mut anomaly, self.witnesses(txns).into_iter().flatten().map(|txn| txns.op(txn)));
        anomaly.evidence.push(self.mark(txns));
        anomaly
    }

    /// The mark of its wrong transaction.
    fn mark(&self, txns: &Txns<'_>) -> Evidence {
        let (mut wrong, mut other) = (self.txn, self.other.unwrap_or(self.txn));
        // Of two transactions that did the same, the second should have failed.
        if self.kind == LocalAnomalyKind::LostUpdate
            && txns.op(wrong).res_rank() < txns.op(other).res_rank()
        {
            std::mem::swap(&mut wrong, &mut other);
        }
        let (other, value) = (txns.name(other), txns.value_of(self.key, self.value));
        let label = match self.kind {
            LocalAnomalyKind::InventedValue => format!("no transaction wrote {value}"),
            LocalAnomalyKind::AbortedRead => format!("{value} is of {other}, which failed"),
            LocalAnomalyKind::FutureRead => format!("reads {value} before writing it"),
            LocalAnomalyKind::IntermediateValue | LocalAnomalyKind::IntermediateList => {
                format!("sees only a part of {other}")
            }
            LocalAnomalyKind::DuplicateElement => format!("has {value} twice"),
            LocalAnomalyKind::ReorderedAppends => format!("lacks an earlier element of {other}"),
            LocalAnomalyKind::Internal { expected } => {
                format!("reads {value} after {}", txns.value_of(self.key, expected))
            }
            LocalAnomalyKind::MissedOwnWrite { own } => {
                format!("misses its own {}", txns.value(own))
            }
            LocalAnomalyKind::DirtyUpdate { .. } => format!("builds on {other}, which failed"),
            LocalAnomalyKind::LostUpdate => format!("misses the write of {other}"),
            LocalAnomalyKind::LostAppend { missed, .. } => {
                format!("misses {} of {other}", txns.value(missed))
            }
            LocalAnomalyKind::CyclicVersions { .. } => format!("no order of versions fits {value}"),
        };
        marks::wrong(txns.op(wrong), label)
    }

    /// Further transactions without which the history would not show it.
    fn witnesses(&self, txns: &Txns<'_>) -> [Option<TxnId>; 2] {
        match self.kind {
            LocalAnomalyKind::DuplicateElement
            | LocalAnomalyKind::MissedOwnWrite { .. }
            | LocalAnomalyKind::LostUpdate => [txns.writer(self.value), None],
            LocalAnomalyKind::Internal { expected } => {
                [txns.writer(expected), txns.writer(self.value)]
            }
            LocalAnomalyKind::DirtyUpdate { .. } => [txns.reader(self.key, self.value), None],
            LocalAnomalyKind::LostAppend { missed, .. } => [txns.reader(self.key, missed), None],
            _ => [None, None],
        }
    }
}
