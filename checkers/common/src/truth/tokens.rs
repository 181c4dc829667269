//! Explanations of anomalies in locks and leader elections.

use danso_vocab::{Op, Value};

use super::{Claim, precedes};

fn token(value: &Value) -> Option<i64> {
    value.get("token").unwrap_or(value).int()
}

fn given(op: &Op<'_>) -> Option<i64> {
    op.ret().and_then(|ret| token(&ret))
}

/// The token of a write or of the value that a read shows.
fn seen(op: &Op<'_>) -> Option<i64> {
    if op.f() == "write" { token(&op.arg()) } else { given(op) }
}

/// Whether an answer names this leader of this term.
fn names(op: &Op<'_>, leader: &str, term: i64) -> bool {
    let ret = op.ret().unwrap();
    ret.get("term") == Some(&Value::Int(term)) && ret.get("leader").unwrap().to_string() == leader
}

/// Explanations of anomalies of leases and leaders.
pub const TOKENS: &[Claim] = &[
    Claim {
        words: "{b} acquired the lock{of} at {t} while {a} held it since {u}",
        holds: |s| {
            let (b, a) = (s.shown(0), s.shown(1));
            let release = |op: Op<'_>| {
                op.f() == "release"
                    && op.process() == a.process()
                    && op.inv_rank() < b.res_rank()
                    && precedes(&a, &op)
                    && (token(&op.arg()).is_none() || token(&op.arg()) == given(&a))
            };
            a.is_ok() && b.is_ok() && a.res_rank() < b.res_rank() && !s.ops().any(release)
        },
    },
    Claim {
        words: "token {t} was given twice, to {a} and to {b}",
        holds: |s| [given(&s.op("a")), given(&s.op("b"))] == [Some(s.int("t")); 2],
    },
    Claim {
        words: "{b} got token {t}, but {a} had got {m} before that began",
        holds: |s| {
            let (a, b) = (s.op("a"), s.op("b"));
            (given(&a), given(&b)) == (Some(s.int("m")), Some(s.int("t")))
                && precedes(&a, &b)
                && s.int("t") <= s.int("m")
        },
    },
    Claim {
        words: "{a} with token {t} was accepted, but token {m} had been {how} ({b}) before it began",
        holds: |s| {
            let (a, b) = (s.op("a"), s.op("b"));
            (seen(&a), seen(&b)) == (Some(s.int("t")), Some(s.int("m")))
                && a.is_ok()
                && precedes(&b, &a)
                && s.int("t") < s.int("m")
        },
    },
    Claim {
        words: "{a} shows nothing, but {b} had been accepted before it began",
        holds: |s| {
            let (a, b) = (s.op("a"), s.op("b"));
            a.ret().is_some_and(|ret| ret.is_nil())
                && b.f() == "write"
                && b.is_ok()
                && precedes(&b, &a)
        },
    },
    Claim {
        words: "{a} shows token {t}, but token {m} had been {how} ({b}) before it began: {why}",
        holds: |s| {
            let (a, b) = (s.op("a"), s.op("b"));
            let written = |op: &Op<'_>| {
                op.f() == "write" && super::lives(op) && Some(op.arg_id()) == a.ret_id()
            };
            let writes: Vec<Op<'_>> = s.ops().filter(written).collect();
            let why = match s.text("why") {
                "its value was written before that" => {
                    !writes.is_empty() && writes.iter().all(|write| precedes(write, &b))
                }
                "its value may have been written after that" => {
                    writes.iter().any(|write| !precedes(write, &b))
                }
                "no write of its value succeeded" => writes.is_empty(),
                _ => false,
            };
            why && (seen(&a), seen(&b)) == (Some(s.int("t")), Some(s.int("m")))
                && precedes(&b, &a)
                && s.int("t") < s.int("m")
        },
    },
    Claim {
        words: "{p} ({a}) names {x} in term {t}, but {q} ({b}) names {y} in term {u} before that",
        holds: |s| {
            let (a, b) = (s.op("a"), s.op("b"));
            names(&a, s.text("x"), s.int("t"))
                && names(&b, s.text("y"), s.int("u"))
                && s.int("t") < s.int("u")
                && (precedes(&b, &a) || a.process() == b.process() && b.id() < a.id())
        },
    },
    Claim {
        words: "{p} ({a}) names {x} in term {t}, but {q} ({b}) names {y} in term {u}",
        holds: |s| {
            names(&s.op("a"), s.text("x"), s.int("t"))
                && names(&s.op("b"), s.text("y"), s.int("u"))
                && s.int("t") == s.int("u")
                && s.text("x") != s.text("y")
        },
    },
];
