//! Explanations of anomalies in replicas that must converge.

use std::collections::BTreeSet;

use danso_vocab::words::counted_as;
use danso_vocab::{Op, Value};

use super::{Claim, Said, elements, lives, precedes};

/// The state that a read shows.
fn state(read: &Op<'_>) -> Value {
    let ret = read.ret().unwrap().into_owned();
    ret.get("seen").and_then(|_| ret.get("value")).cloned().unwrap_or(ret)
}

fn shows(read: &Op<'_>, value: &str) -> bool {
    elements(&state(read)).iter().any(|element| element == value)
}

/// The value that an update writes, adds or removes.
fn target(op: &Op<'_>) -> String {
    let pair = op.arg().pair().map(|(_, new)| new.to_string());
    pair.filter(|_| op.f() == "cas").unwrap_or_else(|| op.arg().to_string())
}

/// The updates with this value that are not removals, and were not refused.
fn updates<'t>(s: &Said<'t>, value: &str) -> Vec<Op<'t>> {
    let refused = |op: &Op<'_>| {
        op.f() == "cas"
            && op.ret().is_some_and(|r| r.bool() == Some(false) || r.str() == Some("mismatch"))
    };
    let of =
        |op: &Op<'_>| !matches!(op.f(), "read" | "remove") && target(op) == value && !refused(op);
    s.ops().filter(of).collect()
}

fn additions<'t>(s: &Said<'t>) -> impl Iterator<Item = Op<'t>> {
    s.ops().filter(|op| op.f() == "add" && lives(op))
}

fn sum<'t>(ops: impl Iterator<Item = Op<'t>>, part: fn(i64) -> bool) -> i64 {
    ops.filter_map(|op| op.arg().int()).filter(|n| part(*n)).sum()
}

/// The sum of the acknowledged additions, and its minimum and maximum including the other
/// additions.
fn sums(s: &Said<'_>) -> [i64; 3] {
    let open = || additions(s).filter(|op| !op.is_ok());
    let acknowledged = sum(additions(s).filter(|op| op.is_ok()), |_| true);
    [acknowledged, acknowledged + sum(open(), |n| n < 0), acknowledged + sum(open(), |n| n > 0)]
}

fn is_off(s: &Said<'_>) -> bool {
    let [acknowledged, low, high] = sums(s);
    let (state, off) = (state(&s.op("read")).int().unwrap(), s.text("off"));
    let missing = format!("{high}: {} missing", counted_as(low - state, "is", "are"));
    let many = format!("{high}: {} too many", counted_as(state - high, "is", "are"));
    state == s.int("v")
        && acknowledged == s.int("sum")
        && (off == missing && state < low
            || off == many && state > high
            || off == format!("{high}, but not into this") && (low..=high).contains(&state))
}

fn no_writes(s: &Said<'_>) -> bool {
    updates(s, s.text("v")).is_empty()
}

fn all_failed(s: &Said<'_>) -> bool {
    !no_writes(s) && !updates(s, s.text("v")).iter().any(lives)
}

fn all_later(s: &Said<'_>) -> bool {
    let read = s.op("read");
    !no_writes(s)
        && updates(s, s.text("v")).iter().filter(|op| lives(op)).all(|op| precedes(&read, op))
}

fn returned(s: &Said<'_>) -> bool {
    state(&s.op("read")).to_string() == s.text("v")
        || s.op("read").ret().unwrap().to_string() == s.text("v")
}

/// Explanations of anomalies of replicas that converge.
pub const REPLICAS: &[Claim] = &[
    Claim {
        words: "{time} after the last update{of} was over, {xs} read {x} ({a}) but {ys} read {y} ({b}){rest}",
        holds: |s| {
            let over = |read: Op<'_>| {
                let late = |op: Op<'_>| op.res_index().is_some_and(|end| end < read.id().0);
                s.ops().filter(|op| op.f() != "read" && lives(op)).all(late)
            };
            let set = |read: Op<'_>| {
                let mut all = elements(&state(&read));
                all.sort();
                all.dedup();
                all
            };
            let (a, b) = (s.shown(0), s.shown(1));
            let differ = match state(&a) {
                Value::List(_) => set(a) != set(b),
                other => other != state(&b),
            };
            over(a) && over(b) && differ
        },
    },
    Claim {
        words: "{x} and {y} had received the same updates ({seen}) but show different states",
        holds: |s| {
            let seen = |op: Op<'_>| op.ret().unwrap().get("seen").cloned();
            seen(s.shown(0)) == seen(s.shown(1)) && state(&s.shown(0)) != state(&s.shown(1))
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) returned {v}, but no operation writes it",
        holds: |s| returned(s) && no_writes(s),
    },
    Claim {
        words: "{p}'s read{of} ({read}) returned {v}, but every write of it failed ({w})",
        holds: |s| returned(s) && all_failed(s),
    },
    Claim {
        words: "{p}'s read{of} ({read}) returned {v}, but {w}, the first write of it that did not fail, began {time} later",
        holds: |s| returned(s) && all_later(s),
    },
    Claim {
        words: "{p}'s read{of} ({read}) returned {v}, but the additions that had begun by then make a sum from {low} to {high}",
        holds: |s| {
            let read = s.op("read");
            let begun = || additions(s).filter(|op| op.inv_rank() < read.res_rank());
            let bounds = (sum(begun(), |n| n < 0), sum(begun(), |n| n > 0));
            returned(s)
                && bounds == (s.int("low"), s.int("high"))
                && !(bounds.0..=bounds.1).contains(&state(&read).int().unwrap())
        },
    },
    Claim {
        words: "{name} ended without any value{of} ({read}), but {w} was acknowledged",
        holds: |s| state(&s.shown(0)).is_nil() && s.shown(1).is_ok(),
    },
    Claim {
        words: "the last read{of} at {name} ({read}) shows {held}, but {w} began {time} after that had ended and was acknowledged",
        holds: |s| {
            let (read, newest, held) = (s.shown(0), s.shown(1), s.shown(2));
            newest.is_ok() && precedes(&held, &newest) && target(&held) == state(&read).to_string()
        },
    },
    Claim {
        words: "{name} ended with {v} ({read}), but the acknowledged additions sum up to {sum}, which {n} more of unknown outcome can turn into something from {low} to {off}",
        holds: |s| {
            let open = additions(s).filter(|op| !op.is_ok()).count() as i64;
            is_off(s) && sums(s)[1] == s.int("low") && open == s.int("n")
        },
    },
    Claim {
        words: "{name} ended with {v} ({read}), but the acknowledged additions sum up to {sum}: {off}",
        holds: |s| {
            let [acknowledged, low, high] = sums(s);
            let state = state(&s.op("read")).int().unwrap();
            let missing = format!("{} missing", counted_as(low - state, "is", "are"));
            let many = format!("{} too many", counted_as(state - high, "is", "are"));
            acknowledged == s.int("sum")
                && low == high
                && state == s.int("v")
                && s.text("off") == if state < low { missing } else { many }
        },
    },
    Claim {
        words: "the read {read} lists an element twice",
        holds: |s| {
            let all = elements(&state(&s.op("read")));
            all.iter().collect::<BTreeSet<_>>().len() < all.len()
        },
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {v}, but no operation adds it",
        holds: |s| shows(&s.op("read"), s.text("v")) && no_writes(s),
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {v}, but every add of it failed ({w})",
        holds: |s| shows(&s.op("read"), s.text("v")) && all_failed(s),
    },
    Claim {
        words: "{p}'s read{of} ({read}) shows {v}, but {w}, the first add of it that did not fail, began later",
        holds: |s| shows(&s.op("read"), s.text("v")) && all_later(s),
    },
    Claim {
        words: "{name} ended without {v} ({read}), but {add} was acknowledged and no removal can have observed it",
        holds: |s| {
            let (read, add) = (s.shown(0), s.shown(1));
            let tag = add.ret().filter(|tag| !tag.is_nil());
            let removes = |op: Op<'_>| {
                op.f() == "remove"
                    && lives(&op)
                    && match op.ret().as_deref().and_then(Value::list) {
                        Some(tags) if tag.is_some() => {
                            tags.iter().any(|t| Some(t) == tag.as_deref())
                        }
                        _ => target(&op) == s.text("v") && !precedes(&op, &add),
                    }
            };
            add.is_ok()
                && target(&add) == s.text("v")
                && !shows(&read, s.text("v"))
                && !s.ops().any(removes)
        },
    },
    Claim {
        words: "{name} ended with {v} ({read}), but acknowledged removals had observed its {n} addition{s}; the last removal is {last}",
        holds: |s| {
            let added = updates(s, s.text("v")).into_iter().filter(lives).count() as i64;
            let last = s.op("last");
            shows(&s.op("read"), s.text("v"))
                && added == s.int("n")
                && last.f() == "remove"
                && last.is_ok()
        },
    },
];
