//! Explanations of anomalies in queues.

use danso_vocab::{Op, Value};

use super::{Claim, Said, lives, precedes};

fn inner(value: &Value) -> String {
    let rich = value.get("delivery").is_some() || value.get("offset").is_some();
    value.get("value").filter(|_| rich).unwrap_or(value).to_string()
}

fn all(list: Option<&Value>) -> Vec<String> {
    list.and_then(Value::list).unwrap_or_default().iter().map(inner).collect()
}

/// The messages that an operation received.
fn got(op: &Op<'_>) -> Vec<String> {
    let Some(ret) = op.ret() else { return Vec::new() };
    match op.f() {
        "dequeue" if ret.is_nil() || ret.str() == Some("empty") => Vec::new(),
        "dequeue" => vec![inner(&ret)],
        "drain" | "dead-letters" => all(Some(ret.get("values").unwrap_or(&ret))),
        _ => Vec::new(),
    }
}

fn came(op: &Op<'_>, value: &str) -> bool {
    let left = op.ret().is_some_and(|ret| all(ret.get("left")).iter().any(|v| v == value));
    left || got(op).iter().any(|v| v == value)
}

fn is_refused(op: &Op<'_>) -> bool {
    !lives(op) || op.ret().is_some_and(|ret| ret.bool() == Some(false))
}

/// The operations that send the message.
fn sends<'t>(s: &Said<'t>) -> Vec<Op<'t>> {
    s.of("enqueue", s.text("value")).collect()
}

/// The acknowledged sends that had ended when the drain began.
fn due<'t>(s: &Said<'t>) -> Vec<Op<'t>> {
    let due = |op: &Op<'_>| op.is_ok() && !is_refused(op) && precedes(op, &s.op("drain"));
    sends(s).into_iter().filter(due).collect()
}

fn is_due(s: &Said<'_>) -> bool {
    due(s).first().is_some_and(|op| op.id() == s.op("first").id())
}

fn ever_came(s: &Said<'_>) -> bool {
    s.ops().any(|op| got(&op).iter().any(|value| value == s.text("value")))
}

fn times(text: &str) -> usize {
    match text {
        "once" => 1,
        "twice" => 2,
        many => many.strip_suffix(" times").unwrap().parse().unwrap(),
    }
}

/// Whether one message was sent before the other.
fn in_order(s: &Said<'_>) -> bool {
    let (a, b) = (s.op("sa"), s.op("sb"));
    precedes(&a, &b)
        && (a.arg().to_string(), b.arg().to_string()) == (s.text("a").into(), s.text("b").into())
}

/// Explanations of anomalies of queues.
pub const QUEUES: &[Claim] = &[
    Claim {
        words: "message {value} was returned by {seen}, but no operation had sent it",
        holds: |s| {
            let seen = s.op("seen");
            let had = |op: &Op<'_>| !is_refused(op) && !precedes(&seen, op);
            came(&seen, s.text("value")) && !sends(s).iter().any(had)
        },
    },
    Claim {
        words: "message {value} was returned by {seen}, but {sent}, which was to send it, failed",
        holds: |s| {
            let seen = s.op("seen");
            let early = sends(s).into_iter().filter(|op| op.inv_rank() < seen.res_rank());
            came(&seen, s.text("value"))
                && is_refused(&s.op("sent"))
                && early.into_iter().all(|op| is_refused(&op))
        },
    },
    Claim {
        words: "message {value} was returned by {seen}, which ended before the first operation that may have sent it began ({sent})",
        holds: |s| {
            let seen = s.op("seen");
            let mut sent = sends(s).into_iter().filter(|op| !is_refused(op));
            came(&seen, s.text("value"))
                && sent.all(|op| precedes(&seen, &op))
                && !is_refused(&s.op("sent"))
        },
    },
    Claim {
        words: "message {value} was delivered by {again} although {ack} had acknowledged it",
        holds: |s| came(&s.op("again"), s.text("value")) && precedes(&s.op("ack"), &s.op("again")),
    },
    Claim {
        words: "message {value} was sent {n} and came {m}, by {list}",
        holds: |s| {
            let by = s.ids("list");
            times(s.text("n")) == sends(s).iter().filter(|op| !is_refused(op)).count()
                && times(s.text("m")) == by.len()
                && by.iter().all(|op| came(op, s.text("value")))
        },
    },
    Claim {
        words: "message {value} was acknowledged by {first} and never came: the drain {drain} ended without it{more}",
        holds: |s| is_due(s) && !ever_came(s),
    },
    Claim {
        words: "message {value} was acknowledged {n}, first by {first}, and never came: the drain {drain} ended without it{more}",
        holds: |s| is_due(s) && !ever_came(s) && times(s.text("n")) == due(s).len(),
    },
    Claim {
        words: "message {value} was acknowledged {n}, first by {first}, but {m} of these messages never came: the drain {drain} ended without it{more}",
        holds: |s| {
            is_due(s)
                && ever_came(s)
                && times(s.text("n")) == due(s).len()
                && (1..=due(s).len() as i64).contains(&s.int("m"))
        },
    },
    Claim {
        words: "message {value}, sent by {first}, was delivered by {last}, was never acknowledged and did not come again: the drain {drain} ended without it{more}",
        holds: |s| {
            let last = s.op("last");
            let again =
                |op: Op<'_>| got(&op).iter().any(|v| v == s.text("value")) && op.row() > last.row();
            let delivery = last.ret().and_then(|ret| ret.get("delivery").cloned());
            let acks =
                |op: Op<'_>| op.f() == "ack" && lives(&op) && Some(&*op.arg()) == delivery.as_ref();
            is_due(s) && came(&last, s.text("value")) && !s.ops().any(again) && !s.ops().any(acks)
        },
    },
    Claim {
        words: "message {value} was sent by {first} and is still in the queue, but is not delivered: the drain {drain} ended without it",
        holds: |s| {
            let drain = s.op("drain");
            let left = drain
                .ret()
                .is_some_and(|ret| all(ret.get("left")).iter().any(|v| v == s.text("value")));
            left && s.op("first").is_ok()
        },
    },
    Claim {
        words: "{op} lists message {b} before message {a}, although {a2} had been sent by {sa} before {b2} was by {sb}",
        holds: |s| {
            let list = got(&s.op("op"));
            let at = |name: &str| list.iter().position(|value| value == s.text(name));
            at("b") < at("a") && at("b").is_some() && in_order(s)
        },
    },
    Claim {
        words: "message {b} was delivered by {ob} before message {a} was by {oa}, although {a2} had been sent by {sa} before {b2} was by {sb}",
        holds: |s| {
            let (a, b) = (s.op("oa"), s.op("ob"));
            came(&a, s.text("a")) && came(&b, s.text("b")) && precedes(&b, &a) && in_order(s)
        },
    },
];
