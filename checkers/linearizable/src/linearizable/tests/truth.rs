//! Every sentence of an anomaly is true of the whole object, not only of the operations it lists.
//!
//! [`KINDS`] has all sentences that the crate can produce, with the meaning of each. A sentence
//! that is not among them fails the test: a change that adds a sentence defines its meaning here.
//! The claim that no order explains certain operations is checked elsewhere, by brute force.

mod locks;
mod sums;

use std::collections::BTreeSet;

use danso_vocab::{Anomaly, History, Model, Op, OpId, Status, Value};

/// The operations of one object, failed ones included, and its initial value as text.
pub(in crate::linearizable) struct Scene<'s, 'h> {
    pub(in crate::linearizable) ops: &'s [Op<'h>],
    pub(in crate::linearizable) initial: &'s str,
}

/// A sentence with placeholders, and a function that checks whether it is true.
type Kind = (&'static str, fn(&Scene<'_, '_>, &[&str]) -> bool);

/// Sentences about registers, logs, queues and sets. If several match, the first one counts.
const KINDS: &[Kind] = &[
    (
        "{}, but every operation that left {} needed it or a value that no operation wrote",
        |s, p| {
            // Each writer needs a value: none writes unconditionally.
            s.initial != p[1] && s.writers(p[1]).all(|op| op.f() == "cas")
        },
    ),
    ("{}, but no successful operation {} {} failed", |s, p| {
        // The value may contain a colon, too.
        let Some((value, failed)) = p[2].rsplit_once(": ") else { return false };
        let (x, failed) = (s.op(p[0]), s.any(failed));
        let in_time = failed.status() == Status::Fail && failed.inv_rank() < x.res_rank();
        s.is_unwritten(p[0], value) && in_time && written(failed).contains(&value.to_owned())
    }),
    ("{}, but no operation {} {} (text and numbers are different values)", |s, p| {
        s.is_unwritten(p[0], p[2])
    }),
    ("{}, but no operation {} {}", |s, p| s.is_unwritten(p[0], p[2])),
    ("{}, although it had ended {}before {} began, the first to {} {}", |s, p| {
        let (x, w) = (s.op(p[0]), s.op(p[2]));
        let first = s.writers(p[4]).all(|other| other.inv_rank() >= w.inv_rank());
        let writes = written(w).contains(&p[4].to_owned());
        ended(x, w) && first && writes && read(x).contains(&p[4].to_owned())
    }),
    (
        "{} although {} had finished {}before it began, and no operation wrote {} in between{}",
        |s, p| {
            s.is_gone(s.op(p[0]), s.op(p[1]), p[3])
                && s.afterwards(s.op(p[0]), s.op(p[1]), p[3], p[4])
        },
    ),
    (
        "{} although {} had finished {}before it began and had seen {}, and no operation wrote {} in between{}",
        |s, p| {
            let (x, z) = (s.op(p[0]), s.op(p[1]));
            let saw = read(z).contains(&p[3].to_owned());
            saw && s.is_gone(x, z, p[4]) && s.afterwards(x, z, p[4], p[5])
        },
    ),
    (
        "{} although {} had finished {}before it began and had seen {}, and no order of these {} operations explains both",
        |s, p| ended(s.op(p[1]), s.op(p[0])) && read(s.op(p[1])).contains(&p[3].to_owned()),
    ),
    (
        "{} although {} had finished {}before it began, and no order of these {} operations explains both{}",
        |s, p| {
            let (x, m) = (s.op(p[0]), s.op(p[1]));
            ended(m, x) && s.afterwards(x, m, &read(x).concat(), p[4])
        },
    ),
    ("{} and {} both succeeded although value {} was written only once, by {}", |s, p| s.twice(p)),
    (
        "{} and {} both succeeded although {} was the initial value and never written again",
        |s, p| s.initial == p[2] && s.writers(p[2]).next().is_none() && s.both(p),
    ),
    ("{} and {} both took element {}, although only {} added it", |s, p| s.twice(p)),
    ("{} and {} both took element {}, although only {} had added it by then", |s, p| {
        let end = s.op(p[0]).res_rank().max(s.op(p[1]).res_rank());
        let by_then = s.writers(p[2]).filter(|op| op.inv_rank() < end);
        s.both(p) && by_then.map(|op| op.id()).eq([s.op(p[3]).id()])
    }),
    ("{} although {} had taken element {} before it began", |s, p| {
        ended(s.op(p[1]), s.op(p[0])) && s.both(p)
    }),
    (
        "{} lacks element {} although {}, which shows it, had finished {}before it began, and no operation removed {}",
        |s, p| {
            let (x, z) = (s.op(p[0]), s.op(p[2]));
            ended(z, x) && read(z).contains(&p[1].to_owned()) && s.misses(x, p[1])
        },
    ),
    (
        "{} lacks element {} although {} had finished {}before it began, and no operation removed {}",
        |s, p| {
            let (x, add) = (s.op(p[0]), s.op(p[2]));
            let more = match p[4].split_once("; the same is true of ") {
                Some((_, "another element")) => 1,
                Some((_, more)) => more.split(' ').next().unwrap_or_default().parse().unwrap_or(0),
                None => 0,
            };
            let adds = |op: &Op<'_>| matches!(op.f(), "add" | "insert") && ended(*op, x);
            let added = s.happened().filter(adds).map(|op| op.arg().to_string());
            let missing: BTreeSet<String> = added.filter(|added| s.misses(x, added)).collect();
            missing.len() == more + 1 && ended(add, x) && missing.contains(p[1])
        },
    ),
    ("{} although {} had finished {}before it began, and no operation {} {} in between", |s, p| {
        s.has_stayed(p[0], p[1], p[3], p[4])
    }),
    (
        "{} although {} had finished {}before it began and had {}, and no operation {} {} in between",
        |s, p| s.has_stayed(p[0], p[1], p[4], p[5]),
    ),
    (
        "{} although {} had finished {}before it began and had {}, and no order of these {} operations explains both",
        |s, p| ended(s.op(p[1]), s.op(p[0])),
    ),
    ("{} lacks {} although {} had finished {}before it began{}", |s, p| {
        let (x, append, value) = (s.op(p[0]), s.op(p[2]), p[1].to_owned());
        let has = |op: Op<'_>| op.f() == "read" && op.is_ok() && read(op).contains(&value);
        let returns = s.happened().any(|op| !ended(op, x) && has(op));
        ended(append, x)
            && written(append).contains(&value)
            && !has(x)
            && returns == p[4].is_empty()
    }),
    // The tests of `violation/counterexample.rs` compare these with brute force.
    ("{}, but the model expects {}", |s, p| s.op(p[0]).is_ok()),
    ("{}, in the result of {}: {}", |s, p| s.op(p[1]).is_ok()),
    ("{}, which the model does not allow{}", |s, p| s.op(p[0]).is_ok()),
    ("no order with {} explains {}", |_, _| true),
    ("no order of {} explains {}: by then the state could only be {}", |s, p| s.is_settled(p[1])),
    ("no order of {} explains {}", |_, _| true),
    ("no order explains {}", |_, _| true),
    ("{} cannot have ended by {}: by then the state could only be {}", |s, p| s.is_settled(p[0])),
    ("{} cannot have ended by {}", |_, _| true),
    ("{} and {} both returned {}", |s, p| s.op(p[0]).ret() == s.op(p[1]).ret()),
];

/// Fails unless a sentence about these operations is true.
pub(in crate::linearizable) fn holds(scene: &Scene<'_, '_>, sentence: &str) -> Result<(), String> {
    let kinds = KINDS.iter().chain(locks::KINDS).chain(sums::KINDS);
    let mut known = kinds.filter_map(|(pattern, is_so)| Some((is_so, fill(pattern, sentence)?)));
    match known.next() {
        Some((is_so, parts)) if is_so(scene, &parts) => Ok(()),
        Some(_) => Err(format!("not true: {sentence}")),
        None => Err(format!("a kind of sentence that is not listed: {sentence}")),
    }
}

/// Fails unless the sentence of an anomaly of an object in this history, and the lines that explain
/// it, are true. Lines that replay orders are checked with the figure.
pub(in crate::linearizable) fn of_anomaly<M: Model>(
    model: &M,
    history: &History,
    anomaly: &Anomaly,
) -> Result<(), String> {
    let of_key = |op: &Op<'_>| op.key().as_deref() == anomaly.key.as_ref();
    let ops: Vec<Op<'_>> = history.ops().filter(of_key).collect();
    let scene = Scene { ops: &ops, initial: &model.describe(&model.init()) };
    let lines = anomaly.lines();
    let lines = lines.iter().filter_map(|line| {
        let (_, is_so, parts) =
            LINES.iter().find_map(|(p, is_so)| Some((p, is_so, fill(p, line)?)))?;
        (!is_so(&scene, &parts)).then(|| format!("not true: {line}"))
    });
    holds(&scene, &anomaly.because).and(lines.into_iter().next().map_or(Ok(()), Err))
}

/// Lines below a sentence.
const LINES: &[Kind] = &[
    ("{} wrote {}, and every order puts that before {}", |s, p| {
        written(s.op(p[0])).contains(&p[1].to_owned())
    }),
    ("{} was the initial value, and no operation had written it by then", |s, p| s.initial == p[0]),
    ("if {} was there before the first operation, check with `--initial {}`", |s, p| {
        s.initial != p[0]
    }),
];

/// The texts at the placeholders of a pattern.
pub(super) fn fill<'t>(pattern: &str, text: &'t str) -> Option<Vec<&'t str>> {
    let mut pieces = pattern.split("{}");
    let mut rest = text.strip_prefix(pieces.next()?)?;
    let mut holes = Vec::new();
    let pieces: Vec<&str> = pieces.collect();
    for (i, piece) in pieces.iter().enumerate() {
        let at = match i + 1 == pieces.len() {
            true => rest.len().checked_sub(piece.len()).filter(|at| rest.is_char_boundary(*at))?,
            false => rest.find(piece)?,
        };
        holes.push(&rest[..at]);
        rest = rest[at..].strip_prefix(piece)?;
    }
    Some(holes)
}

/// Whether one operation had completed before another began.
fn ended(a: Op<'_>, b: Op<'_>) -> bool {
    a.is_ok() && a.res_rank() < b.inv_rank()
}

fn value(text: &str) -> Value {
    text.parse().map_or_else(|_| text.into(), Value::Int)
}

fn refused(op: Op<'_>) -> bool {
    let ret = op.ret();
    let ret = ret.as_deref().map(crate::models::register::plain);
    // Sets have no such answer.
    let is_of_set = matches!(op.f(), "add" | "insert" | "remove" | "delete");
    let is_mismatch = !is_of_set && ret.and_then(Value::str) == Some("mismatch");
    ret == Some(&Value::Bool(false)) || is_mismatch
}

/// The values an operation writes if it takes effect, as text.
fn written(op: Op<'_>) -> Vec<String> {
    let arg = op.arg();
    let entries = |map: &Value| match map.map() {
        Some(map) => map.iter().map(|(k, v)| format!("{{{k}: {v}}}")).collect(),
        None => vec![map.to_string()],
    };
    match (op.f(), arg.pair()) {
        ("write" | "put" | "append", _) => entries(&arg),
        ("add" | "insert" | "enqueue" | "push", _)
            if op.ret().as_deref() != Some(&Value::Bool(false)) =>
        {
            vec![arg.to_string()]
        }
        ("delete", _) if arg.is_nil() => vec!["nil".to_owned()],
        ("cas", Some((old, new))) if !refused(op) && old != new => vec![new.to_string()],
        _ => Vec::new(),
    }
}

/// The values an operation needs or saw, as text.
fn read(op: Op<'_>) -> Vec<String> {
    let arg = op.arg();
    let ret = op.ret();
    match (op.f(), arg.pair(), ret.as_deref()) {
        ("cas", Some((old, _)), _) if !refused(op) => vec![old.to_string()],
        ("contains" | "remove", _, Some(Value::Bool(true))) => vec![arg.to_string()],
        ("add" | "insert", _, Some(Value::Bool(false))) => vec![arg.to_string()],
        (
            "add" | "insert" | "write" | "put" | "enqueue" | "push" | "append" | "delete" | "cas",
            ..,
        ) => Vec::new(),
        ("dequeue", _, Some(list @ Value::List(_))) => vec![list.to_string()],
        (_, _, Some(Value::List(all))) => all.iter().map(Value::to_string).collect(),
        (_, _, Some(Value::Map(map)))
            if crate::alphabet::register::version(&Value::Map(map.clone())).is_none() =>
        {
            map.iter().map(|(k, v)| format!("{{{k}: {v}}}")).collect()
        }
        (_, _, Some(ret)) => vec![crate::models::register::plain(ret).to_string()],
        _ => Vec::new(),
    }
}

impl<'h> Scene<'_, 'h> {
    /// The last operation that a text refers to by number.
    fn any(&self, text: &str) -> Op<'h> {
        let number = text.rsplit('#').next().unwrap_or_default();
        let digits = number.chars().take_while(char::is_ascii_digit).collect::<String>();
        let id = digits.parse().map(OpId).unwrap_or_else(|_| panic!("no operation in: {text}"));
        *self.ops.iter().find(|op| op.id() == id).unwrap_or_else(|| panic!("{id} is a stranger"))
    }

    /// The last operation that a text refers to by number, which must not have failed.
    fn op(&self, text: &str) -> Op<'h> {
        let op = self.any(text);
        assert_ne!(op.status(), Status::Fail, "{text}");
        op
    }

    fn happened(&self) -> impl Iterator<Item = Op<'h>> {
        self.ops.iter().copied().filter(|op| op.status() != Status::Fail)
    }

    fn writers(&self, value: &str) -> impl Iterator<Item = Op<'h>> {
        self.happened().filter(move |op| written(*op).iter().any(|written| written == value))
    }

    fn readers(&self, value: &str) -> impl Iterator<Item = Op<'h>> {
        self.happened().filter(move |op| read(*op).iter().any(|read| read == value))
    }

    /// Whether an operation read a value that no other operation wrote. If its outcome is unknown,
    /// the text names another operation that proves that it took effect.
    fn is_unwritten(&self, text: &str, value: &str) -> bool {
        let x = match text.split_once(" shows that ") {
            Some((_, other)) => self.op(other),
            None => self.op(text),
        };
        self.readers(value).any(|op| op.id() == x.id())
            && self.writers(value).all(|op| op.id() == x.id())
    }

    /// Whether `x` needs a value that was gone when `m` had completed, before `x` began: no
    /// operation that wrote it can have taken effect in between.
    fn is_gone(&self, x: Op<'h>, m: Op<'h>, value: &str) -> bool {
        let writers: Vec<Op<'_>> = self.writers(value).filter(|op| op.id() != x.id()).collect();
        let only = writers.len() == 1 && self.initial != value;
        let others = || self.readers(value).filter(|op| op.id() != x.id());
        // An operation that needs the value of the only writer comes after that writer.
        let proof = others().any(|op| op.id() == m.id() || ended(op, m)) || others().count() > 0;
        let gone = |w: &Op<'_>| ended(*w, m) || w.inv_rank() > x.res_rank() || only && proof;
        let replaced = written(m).iter().chain(&read(m)).any(|other| other != value);
        ended(m, x) && replaced && read(x).contains(&value.to_owned()) && writers.iter().all(gone)
    }

    /// The part of a stale read about later operations: how many saw its value, and which saw the
    /// other.
    fn afterwards(&self, x: Op<'h>, m: Op<'h>, value: &str, more: &str) -> bool {
        if more.is_empty() {
            return true;
        }
        if let Some(p) = fill("; none saw {} any more", more) {
            return !self.readers(p[0]).any(|op| op.is_ok() && op.res_rank() > m.inv_rank());
        }
        let word = |text: &str| text.split(' ').next().and_then(|n| n.parse().ok()).unwrap_or(0);
        let again = self.readers(value).filter(|op| op.inv_rank() > x.res_rank()).count();
        let enough = again >= word(more.trim_start_matches("; ")).max(1);
        if let Some(p) = fill("; {} saw {} as well, and none saw {} any more", more) {
            let after = |op: Op<'_>| op.is_ok() && op.res_rank() > m.inv_rank();
            return enough && !self.readers(p[2]).any(after);
        }
        if let Some(p) = fill("; {} saw {} as well, although {} had seen {}", more) {
            return enough
                && ended(self.op(p[2]), x)
                && read(self.op(p[2])).contains(&p[3].to_owned());
        }
        enough && fill("; {} saw {} as well", more).is_some()
    }

    fn both(&self, p: &[&str]) -> bool {
        p[..2].iter().all(|text| read(self.op(text)).contains(&p[2].to_owned()))
    }

    /// Two operations needed a value that one operation wrote.
    fn twice(&self, p: &[&str]) -> bool {
        self.both(p) && self.writers(p[2]).map(|op| op.id()).eq([self.op(p[3]).id()])
    }

    /// Whether no operation added an element to a set, or removed it, after `m` and before `x`.
    fn has_stayed(&self, x: &str, m: &str, did: &str, element: &str) -> bool {
        let (x, m) = (self.op(x), self.op(m));
        let fs = if did == "added" { ["add", "insert"] } else { ["remove", "delete"] };
        let changes = |op: &Op<'_>| {
            fs.contains(&op.f())
                && *op.arg() == value(element)
                && !refused(*op)
                && op.id() != x.id()
        };
        let between = |op: Op<'_>| ended(m, op) && op.inv_rank() < x.res_rank();
        ended(m, x) && !self.happened().filter(changes).any(between)
    }

    /// Whether a read of a whole set does not show an element that no operation had removed.
    fn misses(&self, x: Op<'h>, element: &str) -> bool {
        let removes = |op: &Op<'_>| {
            matches!(op.f(), "remove" | "delete")
                && *op.arg() == value(element)
                && !refused(*op)
                && op.inv_rank() < x.res_rank()
        };
        !read(x).contains(&element.to_owned()) && !self.happened().any(|op| removes(&op))
    }

    /// Whether all operations that can change the state had completed before an operation began.
    fn is_settled(&self, text: &str) -> bool {
        let x = self.op(text);
        let changes = |op: &Op<'_>| !written(*op).is_empty() && op.inv_rank() < x.res_rank();
        self.happened().filter(|op| op.id() != x.id()).filter(changes).all(|op| ended(op, x))
    }
}
