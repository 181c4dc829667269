//! Messages that two committed transactions consumed.
//!
//! That violates exactly-once processing only if each transaction commits the offsets of what it has
//! polled. A history does not show whether it does, so a parameter says it.

use danso_checkers_common::finding::FindingBuilder;
use rustc_hash::FxHashMap;

use super::messages::Messages;
use super::parse::Transactions;
use crate::kafka::report;

/// Reports these messages if processing must be `exactly_once`, and counts them otherwise.
pub(super) fn judge(
    transactions: &Transactions<'_>,
    messages: &Messages<'_>,
    exactly_once: bool,
    builder: &mut FindingBuilder,
) {
    let mut first = FxHashMap::default();
    let all = transactions.all.iter().enumerate();
    for (_, transaction) in
        all.filter(|(nth, it)| it.op.f() == "txn" && messages.has_committed(*nth))
    {
        let op = transaction.op;
        for (key, offset, message) in transaction.polled() {
            let (other, is_found) = first.entry((key, offset)).or_insert((op, false));
            if other.row() == op.row() || std::mem::replace(is_found, true) {
                continue;
            }
            builder.count("consumed-twice", 1);
            if exactly_once {
                let key = transactions.keys.name(key);
                report(builder, "duplicate-consumption", key, [op, *other], || {
                    let (op, other) = (op.id(), other.id());
                    format!(
                        "the transactions {other} and {op} both polled message {message} at offset {offset} of log {key}, and both committed"
                    )
                });
            }
        }
    }
}
