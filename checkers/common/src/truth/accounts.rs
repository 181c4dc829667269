//! Explanations of anomalies in sets, banks and long forks.

use std::collections::BTreeSet;

use danso_vocab::{Op, Value};

use super::{Claim, Said, elements, lives, precedes};

fn shows(read: &Op<'_>, value: &str) -> bool {
    read.ret().is_some_and(|ret| elements(&ret).iter().any(|element| element == value))
}

fn size(read: &Op<'_>) -> i64 {
    read.ret().map_or(0, |ret| elements(&ret).into_iter().collect::<BTreeSet<_>>().len() as i64)
}

/// The successful reads of the set.
fn reads<'t>(said: &Said<'t>) -> impl Iterator<Item = Op<'t>> {
    said.ops().filter(|op| op.f() == "read" && op.is_ok())
}

/// An acknowledged element that these final reads lack, together with other elements.
fn is_lost(said: &Said<'_>) -> bool {
    let (add, finals) = (said.op("add"), said.ids("reads"));
    let is_final = |last: &Op<'_>| {
        let same = |read: &Op<'_>| last.node().is_none() || read.node() == last.node();
        !reads(said).any(|read| same(&read) && precedes(last, &read))
    };
    let acknowledged: BTreeSet<String> = said
        .ops()
        .filter(|op| op.f() == "add" && op.is_ok())
        .map(|op| op.arg().to_string())
        .collect();
    let lacking =
        |value: &str| acknowledged.contains(value) && finals.iter().all(|read| !shows(read, value));
    let more = said.text("more");
    let others = more.is_empty() || {
        let (counts, list) = more.split_once(": ").unwrap();
        let all =
            Said { history: said.history, anomaly: said.anomaly, parts: vec![("list", list)] };
        counts.contains(&format!("of the {} acknowledged", acknowledged.len()))
            && all.listed("list").iter().all(|value| lacking(value))
    };
    add.is_ok()
        && add.arg().to_string() == said.text("value")
        && finals.iter().all(|read| is_final(read) && precedes(&add, read))
        && lacking(said.text("value"))
        && others
}

/// An element that was known and that neither this read nor a later one shows.
fn vanished(said: &Said<'_>) -> bool {
    let (read, value) = (said.op("read"), said.text("value"));
    missed(said)
        && !reads(said).any(|other| other.inv_rank() > read.inv_rank() && shows(&other, value))
}

/// An element that was acknowledged or read before the beginning of a read that lacks it.
fn missed(said: &Said<'_>) -> bool {
    let (read, add, value) = (said.op("read"), said.op("add"), said.text("value"));
    let known = add.is_ok() && precedes(&add, &read)
        || reads(said).any(|other| shows(&other, value) && precedes(&other, &read));
    known && !shows(&read, value)
}

/// Explanations of anomalies of sets.
pub const SETS: &[Claim] = &[
    Claim {
        words: "{p}'s read{of} ({read}) shows {value}, which no operation adds",
        holds: |s| {
            shows(&s.op("read"), s.text("value")) && s.of("add", s.text("value")).next().is_none()
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {value}, but every add of it that did not fail began later, as {add} did",
        holds: |s| {
            let (read, add) = (s.op("read"), s.op("add"));
            let later = |add: Op<'_>| add.inv_rank() > read.res_rank();
            shows(&read, s.text("value"))
                && s.of("add", s.text("value")).filter(lives).all(later)
                && lives(&add)
                && add.arg().to_string() == s.text("value")
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {value}, but every add of it failed ({add})",
        holds: |s| {
            shows(&s.op("read"), s.text("value"))
                && s.of("add", s.text("value")).any(|add| add.id() == s.op("add").id())
                && !s.of("add", s.text("value")).any(|add| lives(&add))
        },
    },
    Claim {
        words: "{p}'s add of {value} ({add}) was acknowledged{at}, but the final read{of} ({reads}){begun} does not show it{more}",
        holds: is_lost,
    },
    Claim {
        words: "{p}'s add of {value} ({add}) was acknowledged{at}, but none of the {n} final reads{of} shows it ({reads}){more}",
        holds: |s| is_lost(s) && s.int("n") as usize == s.ids("reads").len(),
    },
    Claim {
        words: "{p}'s add of {value} ({add}) was acknowledged{at}, but the final reads{of} ({reads}) do not show it{more}",
        holds: is_lost,
    },
    Claim {
        words: "the final reads{of} differ: that{a} ({less}) shows {n} elements and lacks {list}, that{b} ({other}) shows {m} elements, with {value}",
        holds: |s| {
            let (less, other) = (s.op("less"), s.op("other"));
            s.listed("list").iter().all(|value| !shows(&less, value))
                && shows(&other, s.text("value"))
                && !shows(&less, s.text("value"))
                && (size(&less), size(&other)) == (s.int("n"), s.int("m"))
        },
    },
    Claim {
        words: "{p}'s add of {value} ({add}) was acknowledged{at}, but {q}'s read{of} ({read}){begun} does not show it, and no later one does{more}",
        holds: vanished,
    },
    Claim {
        words: "{value} (added by {add}) had been read{at}, but {q}'s read{of} ({read}){begun} does not show it, and no later one does{more}",
        holds: vanished,
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {value} more than once",
        holds: |s| {
            let all = elements(&s.op("read").ret().unwrap());
            all.iter().filter(|value| *value == s.text("value")).count() > 1
        },
    },
    Claim {
        words: "{p}'s add of {value} ({add}) was acknowledged {time} before {q}'s read{of} ({read}) began, which does not show it",
        holds: missed,
    },
    Claim {
        words: "{value} (added by {add}) had been read {time} before {q}'s read{of} ({read}) began, which does not show it",
        holds: missed,
    },
];

/// The balances a read shows, by account.
fn balances(read: &Op<'_>) -> Vec<(String, Option<i64>)> {
    match read.ret().as_deref() {
        Some(Value::Map(map)) => map.iter().map(|(k, v)| (k.clone(), v.int())).collect(),
        Some(Value::List(list)) => {
            list.iter().enumerate().map(|(n, v)| (n.to_string(), v.int())).collect()
        }
        _ => Vec::new(),
    }
}

fn total(read: &Op<'_>) -> i64 {
    balances(read).iter().filter_map(|(_, balance)| *balance).sum()
}

fn snapshots<'t>(said: &Said<'t>) -> Vec<Op<'t>> {
    reads(said).filter(|read| read.arg().is_nil() && !balances(read).is_empty()).collect()
}

fn has(read: &Op<'_>, account: &str) -> bool {
    balances(read).iter().any(|(name, balance)| name == account && balance.is_some())
}

/// Explanations of anomalies of banks.
pub const BANKS: &[Claim] = &[
    Claim {
        words: "{p}'s read{of} ({read}){at} shows balances that add up to {sum}, but the accounts held {total} at the beginning",
        holds: |s| total(&s.op("read")) == s.int("sum") && s.int("sum") != s.int("total"),
    },
    Claim {
        words: "{p}'s read{of} ({read}){at} shows balances that add up to {sum}, but the most common total is {total}",
        holds: |s| {
            let all = snapshots(s);
            let count = |sum: i64| all.iter().filter(|read| total(read) == sum).count();
            total(&s.op("read")) == s.int("sum")
                && s.int("sum") != s.int("total")
                && all.iter().all(|read| count(total(read)) <= count(s.int("total")))
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {balance} on account {account}, which is overdrawn",
        holds: |s| {
            let shown = (s.text("account").to_owned(), Some(s.int("balance")));
            balances(&s.op("read")).contains(&shown) && s.int("balance") < 0
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows account {account}, which is not one of the initial accounts",
        holds: |s| balances(&s.op("read")).iter().any(|(name, _)| name == s.text("account")),
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows account {account}, which most snapshots do not show and no transfer names",
        holds: |s| {
            let (all, account) = (snapshots(s), s.text("account"));
            let named = |op: Op<'_>| {
                ["from", "to"]
                    .iter()
                    .any(|end| op.arg().get(end).is_some_and(|name| name.to_string() == account))
            };
            let shown = all.iter().filter(|read| has(read, account)).count();
            let mut transfers = s.ops().filter(|op| op.f() == "transfer" && lives(op));
            has(&s.op("read"), account) && 2 * shown <= all.len() && !transfers.any(named)
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {balance} on account {account}, which began with {initial} and should have {expected} after {rest}",
        holds: |s| {
            let shown = (s.text("account").to_owned(), Some(s.int("balance")));
            let moved = |end: &str| -> i64 {
                let own = s.ops().filter(|op| {
                    op.f() == "transfer"
                        && op.is_ok()
                        && op.ret().is_some_and(|ret| ret.bool() != Some(false))
                        && op.arg().get(end).is_some_and(|name| name.to_string() == shown.0)
                });
                own.filter_map(|op| op.arg().get("amount")?.int()).sum()
            };
            balances(&s.op("read")).contains(&shown)
                && s.int("expected") == s.int("initial") + moved("to") - moved("from")
                && s.int("expected") != s.int("balance")
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows no balance of account {accounts}",
        holds: |s| s.text("accounts").split(", ").all(|account| !has(&s.op("read"), account)),
    },
];

/// The values that the steps of a transaction with this key show or write.
pub(super) fn values(txn: Option<&Value>, key: &str) -> Vec<Value> {
    let steps = txn.and_then(Value::list).unwrap_or_default().iter().filter_map(Value::list);
    steps.filter(|step| step[1].to_string() == key).map(|step| step[2].clone()).collect()
}

fn sees(op: &Op<'_>, key: &str, value: &str) -> bool {
    values(op.ret().as_deref(), key).iter().any(|seen| seen.to_string() == value)
}

pub(super) fn writers<'t>(said: &Said<'t>, key: &str, value: &str) -> Vec<Op<'t>> {
    let writes = |op: &Op<'_>| {
        values(Some(&op.arg()), key).iter().any(|written| written.to_string() == value)
    };
    said.history.ops().filter(writes).collect()
}

/// Explanations of anomalies of writes seen in two orders.
pub const FORKS: &[Claim] = &[
    Claim {
        words: "{p}'s read ({a}) sees the write of {x} but not that of {y}, {q}'s read ({b}) that of {y2} but not that of {x2}",
        holds: |s| {
            let nil = |op: &str, key: &str| sees(&s.op(op), s.text(key), "nil");
            !nil("a", "x")
                && nil("a", "y")
                && !nil("b", "y2")
                && nil("b", "x2")
                && (s.text("x"), s.text("y")) == (s.text("x2"), s.text("y2"))
        },
    },
    Claim {
        words: "{p}'s read ({a}) sees {v} in {k}, but the write of it ({w}) failed",
        holds: |s| {
            let writers = writers(s, s.text("k"), s.text("v"));
            sees(&s.op("a"), s.text("k"), s.text("v"))
                && !writers.is_empty()
                && !writers.iter().any(lives)
        },
    },
    Claim {
        words: "{p}'s read ({a}) sees {v} in {k}, but ended before the write of it began ({w})",
        holds: |s| {
            let mut writers = writers(s, s.text("k"), s.text("v")).into_iter().filter(lives);
            sees(&s.op("a"), s.text("k"), s.text("v")) && writers.all(|w| precedes(&s.op("a"), &w))
        },
    },
    Claim {
        words: "{p}'s read ({a}) sees {v} in {k}, which no operation writes",
        holds: |s| {
            sees(&s.op("a"), s.text("k"), s.text("v"))
                && writers(s, s.text("k"), s.text("v")).is_empty()
        },
    },
];
