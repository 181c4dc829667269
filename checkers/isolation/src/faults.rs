//! [`Fault`]: an anomaly of one or two transactions that is not a cycle of dependencies.

use danso_vocab::Anomaly;

use super::explain::{anomaly, few, name_also};
use super::txns::{List, NIL_VALUE, Objects, Txns};

/// See the [module](self).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) kind: FaultKind,
    /// The transaction that shows it, and the other one that it involves.
    pub(crate) txn: u32,
    pub(crate) other: Option<u32>,
    pub(crate) key: u32,
    /// The value that it read, for lost and dirty updates of lists the one that it appended, and for
    /// cyclic versions one of them.
    pub(crate) value: u32,
}

/// The kinds, with what else is needed to understand them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// A read of a value that was never written.
    Unwritten,
    /// A read of what a failed transaction wrote.
    Aborted,
    /// A read of what the transaction writes only later.
    Future,
    /// A read of a value that its writer replaced itself.
    Replaced,
    /// A read of a list that ends with an element whose transaction appended more.
    Partial,
    /// A read of a list that shows an element twice.
    Twice,
    /// A read of a list without an element that the other transaction appended before this one.
    Disordered,
    /// A read of a register that contradicts what the transaction read or wrote before.
    Internal { must: u32 },
    /// A read of a register that does not show the last write of its own transaction.
    MissedOwnWrite { own: u32 },
    /// An element was appended after this one of a failed transaction.
    DirtyUpdate { aborted: u32 },
    /// Two transactions read the same version of a register and replace it.
    LostUpdate,
    /// A transaction appended to a list that it had read without this element.
    LostAppend { list: List, missed: u32 },
    /// Each of two versions precedes the other one, by these assumptions.
    CyclicVersions { value: u32, assumed: &'static str },
}

impl Fault {
    /// The name of the anomaly.
    pub(crate) fn name(&self) -> &'static str {
        match self.kind {
            FaultKind::Unwritten => "invented-value",
            FaultKind::Aborted => "G1a",
            FaultKind::Future => "future-read",
            FaultKind::Replaced | FaultKind::Partial => "G1b",
            FaultKind::Twice => "duplicate-element",
            FaultKind::Disordered => "incompatible-order",
            FaultKind::Internal { .. } => "internal",
            FaultKind::MissedOwnWrite { .. } => "missed-own-write",
            FaultKind::DirtyUpdate { .. } => "dirty-update",
            FaultKind::LostUpdate | FaultKind::LostAppend { .. } => "lost-update",
            FaultKind::CyclicVersions { .. } => "cyclic-versions",
        }
    }

    /// The anomaly, with one sentence.
    pub(crate) fn explain(&self, txns: &Txns<'_>) -> Anomaly {
        let ops: Vec<_> =
            [self.txn].into_iter().chain(self.other).map(|txn| txns.op(txn)).collect();
        let (by, key, value) =
            (ops[0].id(), txns.key(self.key), txns.value_of(self.key, self.value));
        let other = ops.last().map_or(by, |op| op.id());
        let (of, writes, wrote) = match txns.objects() {
            Objects::Lists => ("of", "appends", "appended"),
            Objects::Registers => ("from", "writes", "wrote"),
        };
        let reads = format!("{by} reads {value} {of} {key}");
        let because = match self.kind {
            FaultKind::Unwritten => format!("{reads}, which no transaction {wrote}"),
            FaultKind::Aborted => format!("{reads}, but {other}, which {writes} it, failed"),
            FaultKind::Future => format!("{reads} before it {writes} it itself"),
            FaultKind::Replaced => format!("{reads}, which {other} replaced before it committed"),
            FaultKind::Partial => {
                format!(
                    "{by} reads {key} up to {value}, but {other}, which appends it, appends more"
                )
            }
            FaultKind::Twice => format!("{reads} twice"),
            FaultKind::Disordered => {
                format!("{reads} without the element that {other} appends before it")
            }
            FaultKind::Internal { must } => {
                let must = txns.value_of(self.key, must);
                format!("{reads}, but had read or written {must} itself before")
            }
            FaultKind::MissedOwnWrite { own } => {
                let own = txns.value(own);
                format!("{by} set key {key} to {own}, but then read it as {value}")
            }
            FaultKind::DirtyUpdate { aborted } => {
                let aborted = txns.value(aborted);
                format!(
                    "{by} appends {value} to {key} after {aborted}, but {other}, which appends that, \
                     failed"
                )
            }
            FaultKind::LostUpdate => {
                let value = match self.value {
                    NIL_VALUE => "the initial value".to_owned(),
                    _ => value.to_string(),
                };
                format!("{by} and {other} both read {value} from {key} and then replace it")
            }
            FaultKind::LostAppend { list, missed } => {
                let (list, missed) = (few(txns, txns.elements(self.key, list)), txns.value(missed));
                format!(
                    "{by} reads {list} of {key}, without {missed} of {other}, and then appends {value}"
                )
            }
            FaultKind::CyclicVersions { value: other, assumed } => {
                let other = txns.value_of(self.key, other);
                format!(
                    "of {key}, the versions {value} and {other} each precede the other one if {assumed}"
                )
            }
        };
        let mut anomaly = anomaly(self.name(), Some(&key), &ops, because);
        name_also(&mut anomaly, self.witnesses(txns).into_iter().flatten().map(|txn| txns.op(txn)));
        anomaly
    }

    /// Further transactions without which the history would not show it.
    fn witnesses(&self, txns: &Txns<'_>) -> [Option<u32>; 2] {
        match self.kind {
            FaultKind::Twice | FaultKind::MissedOwnWrite { .. } | FaultKind::LostUpdate => {
                [txns.writer(self.value), None]
            }
            FaultKind::Internal { must } => [txns.writer(must), txns.writer(self.value)],
            FaultKind::DirtyUpdate { .. } => [txns.reader(self.key, self.value), None],
            FaultKind::LostAppend { missed, .. } => [txns.reader(self.key, missed), None],
            _ => [None, None],
        }
    }
}
