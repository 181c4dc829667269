//! Sentences about counters, tickets and logs.

use danso_vocab::{Op, Value};

use super::{Kind, Scene, ended};
use crate::models::append_log::offset;
use crate::models::counter::added;

pub(super) const KINDS: &[Kind] = &[
    ("{} although the counter began at {} and all steps have size {}", |s, p| {
        s.begins(p[1]) && s.steps().all(|(_, by)| by.to_string() == p[2])
    }),
    ("{} although the counter began at {} and only goes {}", |s, p| {
        s.begins(p[1]) && s.steps().all(|(_, by)| (by > 0) == (p[2] == "up"))
    }),
    ("{} although the steps before and during it make the counter at least {}", |s, p| {
        s.bound(p[0], true).to_string() == p[1]
    }),
    ("{} although the steps before and during it make the counter at most {}", |s, p| {
        s.bound(p[0], false).to_string() == p[1]
    }),
    ("{} although the object began at {}", |s, p| s.begins(p[1])),
    ("{} although {} had finished {}before it began and had returned {}", |s, p| {
        let (late, early) = (s.op(p[0]), s.op(p[1]));
        ended(early, late) && early.ret() > late.ret()
    }),
    ("{} although too few operations can have come before it", |s, p| s.lacks(s.op(p[0]))),
    (
        "{} and {} disagree about offset {}: the former has {} there, the latter {}; the acknowledged append of {} ({}) was lost: no later read shows it",
        |s, p| {
            let (append, both) = (s.op(p[6]), [s.op(p[0]), s.op(p[1])]);
            let mut readers = s.readers(p[5]);
            s.disagree(p)
                && append.is_ok()
                && append.arg().to_string() == p[5]
                && p[3..5].contains(&p[5])
                && !readers.any(|read| both.iter().all(|op| ended(*op, read)))
        },
    ),
    ("{} and {} disagree about offset {}: the former has {} there, the latter {}", |s, p| {
        s.disagree(p)
    }),
    ("{} although {} had finished {}before it began, with {} at offset {}", |s, p| {
        ended(s.op(p[1]), s.op(p[0])) && s.at(p[1], p[4]).is_some_and(|it| it.to_string() == p[3])
    }),
    ("{} although {} had finished {}before it began, and returned {}", |s, p| {
        ended(s.op(p[1]), s.op(p[0])) && s.op(p[1]).ret().is_some_and(|it| it.to_string() == p[3])
    }),
    (
        "{} has value {} at offset {}, {} has it at offset {}, and it was appended less often",
        |s, p| {
            let (one, other) = (s.at(p[0], p[2]), s.at(p[3], p[4]));
            one.is_some() && one == other && p[2] != p[4]
        },
    ),
    ("{} although it had finished {}before {} began", |s, p| ended(s.op(p[0]), s.op(p[2]))),
    ("{} although {} had finished {}before it began", |s, p| ended(s.op(p[1]), s.op(p[0]))),
];

impl<'h> Scene<'_, 'h> {
    fn begins(&self, at: &str) -> bool {
        self.initial == at
    }

    /// Whether two operations have these values at an offset, which cannot both be there.
    fn disagree(&self, p: &[&str]) -> bool {
        let has =
            |op: &str, value: &str| self.at(op, p[2]).is_some_and(|it| it.to_string() == value);
        let appends = |op: &str| self.op(op).f() == "append";
        has(p[0], p[3]) && has(p[1], p[4]) && (p[3] != p[4] || appends(p[0]) && appends(p[1]))
    }

    /// The steps of a counter.
    fn steps(&self) -> impl Iterator<Item = (Op<'h>, i64)> {
        self.happened().filter_map(|op| Some((op, added(op.f(), &op.arg())?)))
    }

    /// The least or the greatest value that a read can have seen, if steps take effect one by one.
    fn bound(&self, x: &str, least: bool) -> i64 {
        let x = self.op(x);
        let counts = |(op, by): &(Op<'_>, i64)| match (*by > 0) == least {
            true => ended(*op, x),
            false => op.inv_rank() < x.res_rank(),
        };
        let sum: i64 = self.steps().filter(counts).map(|(_, by)| by).sum();
        self.initial.parse::<i64>().unwrap_or_default() + sum
    }

    /// Whether fewer operations can have come before `x` than its number or offset requires.
    fn lacks(&self, x: Op<'h>) -> bool {
        let number = |op: Op<'_>| match (op.f(), op.ret().as_deref()) {
            ("read", Some(Value::List(all))) => Some(all.len() as i64 - 1),
            ("read", Some(_)) => op.arg().int(),
            (_, Some(ret)) => offset(ret),
            (_, None) => None,
        };
        let first = self.initial.parse::<i64>().unwrap_or(0);
        let Some(mine) = number(x) else { return true };
        let before = |op: &Op<'_>| {
            let smaller = number(*op).is_none_or(|number| number < mine);
            op.f() != "read" && op.inv_rank() < x.res_rank() && smaller && op.id() != x.id()
        };
        // A read also needs the append of what it saw.
        let needed = mine - first + i64::from(x.f() == "read");
        needed > self.happened().filter(before).count() as i64 || needed < 0
    }

    /// The value an operation saw or put at an offset.
    fn at(&self, x: &str, at: &str) -> Option<Value> {
        let op = self.op(x);
        let ret = op.ret()?.into_owned();
        if op.f() == "append" {
            return (offset(&ret)?.to_string() == at).then(|| op.arg().into_owned());
        }
        match op.arg().int() {
            Some(asked) => (asked.to_string() == at).then_some(ret),
            None => ret.list()?.get(at.parse::<usize>().ok()?).cloned(),
        }
    }
}
