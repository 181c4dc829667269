//! Whether the last snapshot of each node follows from the transfers.
//!
//! An account must have its initial balance, changed by all its acknowledged transfers and by some of
//! those with an unknown outcome. Each account is judged alone, so no search is needed. A snapshot may
//! lag, so only the last one of a node counts, and only if it began after all transfers.

use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::late::STATES;
use danso_checkers_common::marks;
use danso_checkers_common::objects::Object;
use danso_vocab::words::counted;
use danso_vocab::{Op, Status, Value};
use rustc_hash::FxHashSet;

use super::{balance_of, has_moved, name, snapshot};

/// If the unknown transfers of an account have sums in more ranges than this, all between them count too.
const MAX_RANGES: usize = 256;

/// What an account may hold in the end.
struct Account {
    initial: i128,
    /// The sum of its acknowledged changes, and their number.
    change: i128,
    acknowledged: usize,
    /// The sums of all subsets of its unknown changes, as sorted inclusive ranges.
    sums: Vec<(i128, i128)>,
    unknown: usize,
}

impl Account {
    fn add_unknown(&mut self, change: i128) {
        self.unknown += 1;
        let shifted = self.sums.iter().map(|(least, most)| (least + change, most + change));
        self.sums.extend(Vec::from_iter(shifted));
        self.sums.sort_unstable();
        let has_too_many = self.sums.len() > 2 * MAX_RANGES;
        self.sums.dedup_by(|next, earlier| {
            let joins = has_too_many || next.0 <= earlier.1 + 1;
            if joins {
                earlier.1 = earlier.1.max(next.1);
            }
            joins
        });
    }

    fn allows(&self, balance: i64) -> bool {
        let rest = i128::from(balance) - self.initial - self.change;
        self.sums.iter().any(|(least, most)| (*least..=*most).contains(&rest))
    }
}

/// The accounts after the transfers of an object.
fn accounts<'i>(object: &Object<'_>, initial: &'i Value) -> BTreeMap<&'i str, Account> {
    let opened = initial.map().into_iter().flatten().filter_map(|(account, balance)| {
        let initial = balance.int()?.into();
        let sums = vec![(0, 0)];
        Some((account.as_str(), Account { initial, change: 0, acknowledged: 0, sums, unknown: 0 }))
    });
    let mut accounts: BTreeMap<_, _> = opened.collect();
    for transfer in object.ops().filter(|op| op.f() == "transfer") {
        let arg = transfer.arg();
        let Some(amount) = arg.get("amount").and_then(Value::int).map(i128::from) else { continue };
        let [from, to] = ["from", "to"].map(|end| arg.get(end).map(name).unwrap_or_default());
        if from == to {
            continue;
        }
        for (end, change) in [(from, -amount), (to, amount)] {
            let Some(account) = accounts.get_mut(end.as_str()) else { continue };
            if transfer.status() == Status::Info {
                account.add_unknown(change);
            } else if has_moved(transfer) {
                account.change += change;
                account.acknowledged += 1;
            }
        }
    }
    accounts
}

/// Judges the last snapshots, except those that are `faulty` in another way.
pub(super) fn judge(
    object: &Object<'_>,
    initial: &Value,
    faulty: &FxHashSet<usize>,
    builder: &mut FindingBuilder,
) {
    let transfers = object.ops().filter(|op| op.f() == "transfer");
    let end = transfers.map(|op| if op.is_ok() { op.res_rank() } else { op.inv_rank() }).max();
    let is_late = |op: &Op<'_>| end.is_some_and(|end| end < op.inv_rank());
    let late = object.ops().filter(|op| op.f() == "read" && op.is_ok() && is_late(op));
    let late: Vec<_> = late.filter(|read| snapshot(*read).is_some()).collect();
    let last: BTreeMap<_, _> = late.iter().map(|read| (read.node(), *read)).collect();
    if last.is_empty() {
        return;
    }
    builder.count("final-reads", last.len() as u64);
    let accounts = accounts(object, initial);
    let mut is_wrong = false;
    for read in last.into_values().filter(|read| !faulty.contains(&read.row())) {
        let balances = snapshot(read).unwrap_or_default();
        let mut wrong = balances.iter().filter_map(|(name, balance)| {
            let account = accounts.get(&**name)?;
            (!account.allows((*balance)?)).then_some((name, account))
        });
        let Some((name, account)) = wrong.next() else { continue };
        is_wrong = true;
        builder.may_be_late(1 + wrong.count() as u64);
        builder.anomaly("wrong-balance", || {
            let balance = balance_of(&balances, name).unwrap_or_default();
            let expected = account.initial + account.change;
            let mut because = format!(
                "{} shows {balance} on account {name}, which began with {} and should have \
                 {expected} after {}",
                object.describe(read),
                account.initial,
                counted(account.acknowledged, "acknowledged transfer"),
            );
            if account.unknown > 0 {
                let unknown = counted(account.unknown, "transfer");
                because += &format!("; {unknown} with an unknown outcome cannot explain that");
            }
            let label = format!("account {name} has {balance}, expected {expected}");
            object.anomaly([read], because).with(marks::wrong(read, label))
        });
    }
    if is_wrong {
        let states: FxHashSet<_> = late.iter().map(|read| read.ret_id()).collect();
        builder.count(STATES, states.len() as u64);
    }
}
