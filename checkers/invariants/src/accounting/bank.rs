//! [`Bank`]: does every snapshot of a bank have the same total?
//!
//! **Snapshots.** A `read` returns the balances of all accounts at one instant, as a map, or as a
//! list whose indices are the accounts. Transfers only move money, so each snapshot must have all
//! accounts and the initial total, and no balance below zero unless that is allowed. If the initial
//! balances are known, the last snapshots must also follow from the transfers (`final_balances`).
//! Which transfers an earlier one shows is not judged: that is what `lin-bank` decides.
//!
//! **The expected values** are given, or taken from the snapshots: the accounts and the total that
//! most of them show. In the latter case, money that was lost before the first read is not
//! detected.

mod final_balances;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{self, Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::numbering::stored;
use danso_checkers_common::objects::{Object, judge_each, time_phrase};
use danso_vocab::event::note;
use danso_vocab::words::counted_as;
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, Status, UnknownCause, Value,
};
use rustc_hash::{FxHashMap, FxHashSet};

/// `transfer {from, to, amount}` and `read -> {account: balance}`, as Jepsen's `bank`. Anomalies:
/// `wrong-total`, `negative-balance`, `unexpected-account`, `missing-account`, `wrong-balance`.
/// O(operations × accounts); of each read only the total is stored.
#[derive(Clone, Debug, Default)]
pub struct Bank {
    total: Option<i128>,
    accounts: Option<BTreeSet<String>>,
    balances: Option<Value>,
    overdrawn: bool,
}

impl Bank {
    /// A bank whose accounts and total are taken from its snapshots.
    pub fn new() -> Bank {
        Bank::default()
    }

    /// A bank that begins with these balances: a map; with any other value they are unknown.
    pub fn starting(balances: &Value) -> Bank {
        let Some(map) = balances.map() else { return Bank::new() };
        let total = map.values().map(|balance| balance.int().map(i128::from)).sum();
        let accounts = Some(map.keys().cloned().collect());
        Bank { total, accounts, balances: Some(balances.clone()), overdrawn: false }
    }

    /// Allows accounts to be overdrawn.
    #[must_use]
    pub fn overdrawn(self) -> Bank {
        Bank { overdrawn: true, ..self }
    }
}

const ANOMALIES: &[&str] =
    &["wrong-total", "negative-balance", "unexpected-account", "missing-account", "wrong-balance"];
/// Those that one snapshot proves.
const OF_SNAPSHOTS: &[&str] = ANOMALIES.split_at(4).0;

/// How an operation fits a bank.
fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        "transfer" => {
            let arg = op.arg();
            let amount = arg.get("amount").and_then(Value::int);
            match arg.get("from").is_some() && arg.get("to").is_some() && amount.is_some() {
                true => Fit::Known,
                false => Fit::Malformed("expected {from, to, amount}"),
            }
        }
        "read" => match op.ret().as_deref() {
            None | Some(Value::Nil) => Fit::Known,
            Some(_) if !known::is_blank(&op.arg()) => Fit::Known,
            Some(ret) if is_snapshot(ret) => Fit::Known,
            Some(_) => Fit::Malformed("expected {account: balance}, with numbers as balances"),
        },
        _ => Fit::other(op),
    }
}

fn is_snapshot(ret: &Value) -> bool {
    let is_balance = |value: &Value| value.is_nil() || value.int().is_some();
    match ret {
        Value::Map(map) => map.values().all(is_balance),
        Value::List(list) => list.iter().all(is_balance),
        _ => false,
    }
}

impl Checker for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn decides(&self) -> &'static str {
        match self.overdrawn {
            true => "every snapshot of the accounts has the same total",
            false => {
                "every snapshot of the accounts has the same total, and no account is overdrawn"
            }
        }
    }

    fn anomalies(&self) -> &'static [&'static str] {
        ANOMALIES
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        // Without a given total, the majority of the snapshots does not prove the total before an
        // unknown operation.
        let before = if self.total.is_some() { OF_SNAPSHOTS } else { &["negative-balance"] };
        let known = KnownOps { names: &["transfer", "read"], certain: &[], before };
        known.check(history, fit, || self.account(history, limits))
    }
}

impl Bank {
    fn account(&self, history: &History, limits: &Limits) -> Finding {
        let judge = &mut |object: &Object<'_>, builder: &mut FindingBuilder| {
            self.judge(object, limits, builder)
        };
        let builder =
            judge_each(history, &["read", "transfer"], "there is no transfer and no read", judge);
        builder.finish(self.name(), |builder| {
            let snapshots = counted_as(builder.stat("snapshots"), "snapshot has", "snapshots have");
            let transfers = counted_as(builder.stat("transfers"), "transfer", "transfers");
            match self.total.is_some() {
                true if builder.stat("final-reads") > 0 => format!(
                    "{snapshots} the total of the initial balances, and the final balances follow from {transfers}"
                ),
                true => format!(
                    "{snapshots} the total of the initial balances after {transfers}"
                ),
                false => format!(
                    "{snapshots} the same total after {transfers}; pass the first balances as --initial to check the first snapshot as well"
                ),
            }
        })
    }
}

/// The balances that a read shows, by account.
type Balances<'h> = Vec<(Cow<'h, str>, Option<i64>)>;

/// The balances that a read of all accounts shows: the balance of one account is not a snapshot.
fn snapshot<'h>(read: Op<'h>) -> Option<Balances<'h>> {
    if !known::is_blank(&read.arg()) {
        return None;
    }
    match stored(read.ret()?)? {
        Value::Map(map) => {
            Some(map.iter().map(|(name, balance)| (name.as_str().into(), balance.int())).collect())
        }
        Value::List(list) => {
            let places = list.iter().enumerate();
            Some(places.map(|(i, balance)| (i.to_string().into(), balance.int())).collect())
        }
        _ => None,
    }
}

/// A transfer that returns `false` was refused because the balance was too low.
fn has_moved(transfer: Op<'_>) -> bool {
    transfer.is_ok() && transfer.ret().is_some_and(|ret| ret.bool() != Some(false))
}

fn total(balances: &Balances<'_>) -> i128 {
    balances.iter().filter_map(|(_, balance)| *balance).map(i128::from).sum()
}

impl Bank {
    fn judge(
        &self,
        object: &Object<'_>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        let of = object.of_key();
        let transfers = object.ops().filter(|op| op.f() == "transfer");
        let done = transfers.filter(|op| has_moved(*op)).count();
        builder.count("transfers", done as u64);
        if done == 0 {
            builder.undecided(|| {
                format!("no transfer{of} is known to have happened, so no total could change")
            });
        }
        let Some(expected) = self.expected(object) else {
            builder.undecided(|| {
                format!("no read{of} shows the accounts, so it is unknown what is left")
            });
            return Ok(());
        };
        let mut faulty = FxHashSet::default();
        for (i, read) in object.ops().filter(|op| op.f() == "read" && op.is_ok()).enumerate() {
            poll_stop(i, limits)?;
            match snapshot(read) {
                Some(balances) => {
                    builder.count("snapshots", 1);
                    if !expected.judge(self, object, read, &balances, builder) {
                        faulty.insert(read.row());
                    }
                }
                None if !known::is_blank(&read.arg()) => builder.count("partial-reads", 1),
                None => {}
            }
        }
        let initial = match opening(object.history, note::TOTAL) {
            Some(_) => opening(object.history, note::BALANCES),
            None => self.balances.as_ref(),
        };
        match initial {
            Some(initial) => final_balances::judge(object, initial, &faulty, builder),
            None if self.balances.is_some() => builder.undecided(|| {
                "the run did not record the balances before its load: repeat it with `danso replay`"
                    .to_owned()
            }),
            None => {}
        }
        Ok(())
    }

    /// The expected contents of this object's snapshots; `None` if there are none.
    fn expected(&self, object: &Object<'_>) -> Option<Expected> {
        let mut totals = FxHashMap::<i128, (u32, u32)>::default();
        let mut occurrences = BTreeMap::<String, u32>::new();
        let mut snapshots = 0_u32;
        let mut named = BTreeSet::new();
        for op in object.ops() {
            if op.f() == "transfer" && op.status() != Status::Fail {
                let arg = op.arg();
                named.extend(["from", "to"].iter().filter_map(|end| arg.get(end)).map(name));
            }
            let Some(balances) = Some(op).filter(|op| op.f() == "read").and_then(snapshot) else {
                continue;
            };
            totals.entry(total(&balances)).or_insert((0, snapshots)).0 += 1;
            snapshots += 1;
            for (account, _) in &balances {
                match occurrences.get_mut(&**account) {
                    Some(count) => *count += 1,
                    None => drop(occurrences.insert(account.clone().into_owned(), 1)),
                }
            }
        }
        // Of totals that occur equally often, the one that was seen first.
        let most_common = totals
            .into_iter()
            .max_by_key(|(_, (count, first))| (*count, std::cmp::Reverse(*first)))
            .map(|(total, _)| total)?;
        let majority = occurrences.iter().filter(|(_, count)| **count > snapshots / 2);
        let accounts = match &self.accounts {
            Some(accounts) => accounts.clone(),
            None => majority.map(|(account, _)| account.clone()).collect(),
        };
        // A transfer may create an account that it names.
        let known = if self.accounts.is_some() { BTreeSet::new() } else { named };
        let recorded = opening(object.history, note::TOTAL).and_then(Value::int);
        let given = recorded.map(i128::from).or(self.total);
        Some(Expected {
            total: given.unwrap_or(most_common),
            is_inferred: given.is_none(),
            accounts,
            known,
        })
    }
}

/// A fact about the accounts before the load, if the bank existed before the run.
fn opening<'h>(history: &'h History, fact: &str) -> Option<&'h Value> {
    let (_, _, opening) = history.notes().find(|(_, _, note)| note.f == note::OPENING)?;
    opening.value.get(fact)
}

/// An account's name.
fn name(value: &Value) -> String {
    value.str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The expected contents of every snapshot.
struct Expected {
    total: i128,
    /// Whether that total was taken from the snapshots.
    is_inferred: bool,
    accounts: BTreeSet<String>,
    /// Accounts that may exist in addition.
    known: BTreeSet<String>,
}

/// The label of a snapshot that has a certain anomaly.
type Problem<'p> = &'p dyn Fn(&Balances<'_>) -> Option<String>;

fn balance_of(balances: &Balances<'_>, account: &str) -> Option<i64> {
    balances.iter().find(|(name, _)| name == account)?.1
}

impl Expected {
    /// Marks the first of the snapshots in a row that have the problem of `read`, the one before them,
    /// and a transfer between the two that may explain their difference.
    fn marks(&self, object: &Object<'_>, read: Op<'_>, problem: Problem<'_>) -> Vec<Evidence> {
        let earlier = object.ops().take_while(|op| op.inv_rank() <= read.inv_rank());
        let reads: Vec<_> = earlier.filter(|op| op.f() == "read").collect();
        let (mut first, mut sum, mut lines) = (read, self.total, Vec::new());
        for (other, balances) in reads.into_iter().rev().filter_map(|op| Some((op, snapshot(op)?)))
        {
            if let Some(label) = problem(&balances) {
                (first, sum, lines) = (other, total(&balances), vec![marks::wrong(other, label)]);
            } else if other.res_rank() < first.inv_rank() {
                lines.push(marks::right(other, format_args!("sum {}", total(&balances))));
                let fits = |op: &Op<'_>| {
                    let amount = op.arg().get("amount").and_then(Value::int).map(i128::from);
                    op.f() == "transfer"
                        && op.res_time().is_none_or(|end| end >= other.inv_time())
                        && amount == Some((sum - self.total).abs())
                };
                let transfers = object.ops().take_while(|op| op.inv_rank() < first.res_rank());
                let slowest = transfers
                    .filter(fits)
                    .max_by_key(|op| (op.status() == Status::Info, op.latency()));
                let label = "perhaps only half applied: the sum is off by as much";
                lines.extend(slowest.map(|op| marks::related(op, label)));
                break;
            }
        }
        lines
    }

    /// Returns whether the snapshot has no anomaly.
    fn judge(
        &self,
        bank: &Bank,
        object: &Object<'_>,
        read: Op<'_>,
        balances: &Balances<'_>,
        builder: &mut FindingBuilder,
    ) -> bool {
        let who = || object.describe(read);
        let mut is_sound = true;
        let mut report = |name, problem: Problem<'_>, because: &dyn Fn() -> String| {
            is_sound = false;
            builder.anomaly(name, || Anomaly {
                evidence: self.marks(object, read, problem),
                ..object.anomaly([read], because())
            });
        };
        let sum = total(balances);
        if sum != self.total {
            let problem = |all: &Balances<'_>| {
                (total(all) != self.total)
                    .then(|| format!("sum {}, expected {}", total(all), self.total))
            };
            report("wrong-total", &problem, &|| {
                let expected = match self.is_inferred {
                    false => format!("the accounts held {} at the beginning", self.total),
                    true => format!("the most common total is {}", self.total),
                };
                let at = time_phrase(object.history, "at", read.inv_time());
                format!("{}{at} shows balances that add up to {sum}, but {expected}", who())
            });
        }
        let negative = balances.iter().filter_map(|(a, b)| Some((a, (*b)?))).find(|(_, b)| *b < 0);
        if let Some((account, balance)) = negative.filter(|_| !bank.overdrawn) {
            let problem = |all: &Balances<'_>| {
                balance_of(all, account)
                    .filter(|it| *it < 0)
                    .map(|it| format!("account {account} has {it}"))
            };
            report("negative-balance", &problem, &|| {
                format!("{} shows {balance} on account {account}, which is overdrawn", who())
            });
        }
        let (mut present, mut unexpected) = (0, None);
        for (account, balance) in balances {
            if self.accounts.contains(&**account) {
                present += usize::from(balance.is_some());
            } else if !self.known.contains(&**account) {
                unexpected = unexpected.or(Some(account));
            }
        }
        if let Some(account) = unexpected {
            let problem = |all: &Balances<'_>| {
                all.iter()
                    .any(|(name, _)| name == account)
                    .then(|| format!("has account {account}"))
            };
            report("unexpected-account", &problem, &|| {
                let why = match self.is_inferred {
                    false => "which is not one of the initial accounts",
                    true => "which most snapshots do not show and no transfer names",
                };
                format!("{} shows account {account}, {why}", who())
            });
        }
        if present < self.accounts.len() {
            let problem = |all: &Balances<'_>| {
                self.accounts
                    .iter()
                    .find(|it| balance_of(all, it).is_none())
                    .map(|it| format!("lacks account {it}"))
            };
            report("missing-account", &problem, &|| {
                let has = |account: &str| balance_of(balances, account).is_some();
                let missing: Vec<&str> =
                    self.accounts.iter().map(String::as_str).filter(|a| !has(a)).collect();
                format!("{} shows no balance of account {}", who(), missing.join(", "))
            });
        }
        is_sound
    }
}
