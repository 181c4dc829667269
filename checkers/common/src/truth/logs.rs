//! Explanations of anomalies in logs with offsets.

use danso_vocab::{Op, Value};

use super::{Claim, Said, lives, precedes};

/// The offsets and messages of a log that an operation shows.
fn entries(op: &Op<'_>, key: &str) -> Vec<(i64, String)> {
    let ret = op.ret().map(std::borrow::Cow::into_owned).unwrap_or_default();
    if op.f() == "send" {
        let here = op.key().is_some_and(|k| k.to_string() == key);
        return ret.int().filter(|_| here).map(|o| (o, op.arg().to_string())).into_iter().collect();
    }
    let pair = |pair: &Value| Some((pair.pair()?.0.int()?, pair.pair()?.1.to_string()));
    ret.get(key).and_then(Value::list).unwrap_or_default().iter().filter_map(pair).collect()
}

fn shows(op: &Op<'_>, key: &str, offset: i64, message: &str) -> bool {
    entries(op, key).contains(&(offset, message.to_owned()))
}

fn polls<'t>(s: &Said<'t>) -> impl Iterator<Item = Op<'t>> {
    s.history.ops().filter(|op| op.f() == "poll" && op.is_ok())
}

fn sends<'s, 't: 's>(s: &'s Said<'t>) -> impl Iterator<Item = Op<'t>> + 's {
    s.of("send", s.text("m"))
}

/// Whether the poll shows the message at the offset.
fn is_shown(s: &Said<'_>) -> bool {
    shows(&s.op("poll"), s.text("k"), s.int("o"), s.text("m"))
}

/// Whether the poll began at the stated offset, and skips a known offset.
fn skips(s: &Said<'_>) -> bool {
    let (poll, by) = (s.op("poll"), s.op("by"));
    let offsets: Vec<i64> = entries(&poll, s.text("k")).into_iter().map(|(o, _)| o).collect();
    !offsets.contains(&s.int("o"))
        && offsets.iter().max() == Some(&s.int("l"))
        && (s.int("f")..=s.int("l")).contains(&s.int("o"))
        && entries(&by, s.text("k")).iter().any(|(o, _)| *o == s.int("o"))
}

/// Explanations of anomalies of logs with offsets.
pub const LOGS: &[Claim] = &[
    Claim {
        words: "offset {o} of log {k} holds message {m} ({a}) and message {n} ({b})",
        holds: |s| {
            let at = |op: &str, m: &str| shows(&s.op(op), s.text("k"), s.int("o"), s.text(m));
            at("a", "m") && at("b", "n") && s.text("m") != s.text("n")
        },
    },
    Claim {
        words: "message {m} is at offset {o} of log {k} ({a}) and at offset {p} ({b})",
        holds: |s| {
            let at = |op: &str, o: &str| shows(&s.op(op), s.text("k"), s.int(o), s.text("m"));
            at("a", "o") && at("b", "p") && s.int("o") != s.int("p")
        },
    },
    Claim {
        words: "{p} sent message {m} to log {k} and got offset {o}, but its message before that had got offset {q}",
        holds: |s| {
            let (now, before) = (s.shown(0), s.shown(1));
            let offset = |op: Op<'_>| entries(&op, s.text("k"))[0].0;
            (offset(now), offset(before)) == (s.int("o"), s.int("q"))
                && now.process() == before.process()
                && before.id() < now.id()
                && s.int("o") <= s.int("q")
        },
    },
    Claim {
        words: "{poll} shows message {m} at offset {o} of log {k}, but the send of it ({send}) failed",
        holds: |s| is_shown(s) && sends(s).next().is_some() && !sends(s).any(|send| lives(&send)),
    },
    Claim {
        words: "{poll} shows message {m} at offset {o} of log {k}, but ended before the send of it ({send}) began",
        holds: |s| is_shown(s) && sends(s).filter(lives).all(|send| precedes(&s.op("poll"), &send)),
    },
    Claim {
        words: "{poll} shows message {m} at offset {o} of log {k}, but no operation sends it there",
        holds: |s| is_shown(s) && sends(s).next().is_none(),
    },
    Claim {
        words: "{poll} polls log {k} from offset {f} on, but begins with offset {o}",
        holds: |s| {
            entries(&s.op("poll"), s.text("k"))[0].0 == s.int("o") && s.int("o") < s.int("f")
        },
    },
    Claim {
        words: "{poll} shows offset {o} of log {k} after offset {q}",
        holds: |s| {
            let all = entries(&s.op("poll"), s.text("k"));
            let pair = |two: &[(i64, String)]| (two[1].0, two[0].0) == (s.int("o"), s.int("q"));
            all.windows(2).any(pair) && s.int("o") <= s.int("q")
        },
    },
    Claim {
        words: "{poll} polls log {k} from offset {f} to {l} and skips the message at offset {o} ({by}); no poll shows it",
        holds: |s| {
            let has = |op: Op<'_>| entries(&op, s.text("k")).iter().any(|(o, _)| *o == s.int("o"));
            skips(s) && !polls(s).any(has)
        },
    },
    Claim {
        words: "{poll} polls log {k} from offset {f} to {l} and skips the message at offset {o} ({by})",
        holds: skips,
    },
    Claim {
        words: "message {m} was acknowledged at offset {o} of log {k} ({send}), but no poll shows it, and the final one from offset {f} on shows nothing ({poll})",
        holds: |s| {
            let has = |op: Op<'_>| entries(&op, s.text("k")).iter().any(|(_, m)| m == s.text("m"));
            shows(&s.op("send"), s.text("k"), s.int("o"), s.text("m"))
                && !polls(s).any(has)
                && entries(&s.op("poll"), s.text("k")).is_empty()
                && s.int("f") <= s.int("o")
        },
    },
    Claim {
        words: "log {k} has lost its end: {by} shows offset {o}, but the final poll from offset {f} on shows nothing ({poll})",
        holds: |s| {
            entries(&s.op("by"), s.text("k")).iter().any(|(o, _)| *o == s.int("o"))
                && precedes(&s.op("by"), &s.op("poll"))
                && entries(&s.op("poll"), s.text("k")).is_empty()
                && s.int("f") <= s.int("o")
        },
    },
    Claim {
        words: "offset {l} of log {k} is listed as committed ({list}), but {most}: a client that starts there misses the message at offset {o} ({by})",
        holds: |s| {
            let list = s.op("list");
            let offset = |op: &Op<'_>| op.arg().get(s.text("k")).and_then(Value::int);
            let tried = s.history.ops().filter(|op| op.f() == "commit-offsets" && lives(op));
            let tried = tried.filter(|op| op.inv_rank() < list.res_rank());
            let most = tried.filter_map(|op| offset(&op)).max();
            let said = match most {
                Some(most) => format!("no client had committed more than {most}"),
                None => "no client had committed any".to_owned(),
            };
            list.ret().unwrap().get(s.text("k")) == Some(&Value::Int(s.int("l")))
                && s.text("most") == said
                && most.is_none_or(|most| most < s.int("o"))
                && s.int("o") < s.int("l")
                && entries(&s.op("by"), s.text("k")).iter().any(|(o, _)| *o == s.int("o"))
        },
    },
];
