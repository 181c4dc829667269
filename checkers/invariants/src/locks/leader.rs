//! [`Leader`]: at most one leader per term.
//!
//! An *observation* is a result that names a leader and its term: of a successful `campaign`, or of
//! a `leader` that returned one. Two observations of a term must name the same leader (Ongaro and
//! Ousterhout, *In Search of an Understandable Consensus Algorithm*, §5.2: election safety). The
//! terms that one client observes never decrease; if reads are promised to be linearizable, this
//! also holds for consecutive observations of different clients.

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::numbering::stored;
use danso_checkers_common::objects::{Object, describe, judge_each};
use danso_vocab::words::counted_as;
use danso_vocab::{Checker, Finding, History, Limits, Op, Process, UnknownCause, Value};
use rustc_hash::FxHashMap;

use crate::running_max::RunningMax;

#[cfg(test)]
mod tests;

/// `campaign -> {term, leader}` and `leader -> {term, leader}` or nil; the key is the election.
/// Anomalies: `two-leaders`, `term-regression`. O(n log n), about 40 bytes an operation.
#[derive(Clone, Copy, Debug, Default)]
pub struct Leader {
    linearizable: bool,
}

impl Leader {
    /// The terms that each client observes must not decrease; clients may lag behind each other.
    pub fn new() -> Leader {
        Leader::default()
    }

    /// The terms that all clients together observe must not decrease.
    #[must_use]
    pub fn linearizable(self) -> Leader {
        Leader { linearizable: true }
    }
}

impl Checker for Leader {
    fn name(&self) -> &'static str {
        "leader"
    }

    fn decides(&self) -> &'static str {
        match self.linearizable {
            true => "a term has one leader, and terms that clients observe never go back",
            false => "a term has one leader, and the terms that a client observes never go back",
        }
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["two-leaders", "term-regression"]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let nothing = "there is no operation of an election";
        let builder = judge_each(history, KNOWN.names, nothing, &mut |object, builder| {
            self.judge(object, limits, builder)
        });
        let finding = builder.finish(self.name(), |builder| {
            let [seen, terms] = ["observations", "terms"].map(|name| builder.stat(name));
            format!(
                "{} of {} named one leader each",
                counted_as(seen, "observation", "observations"),
                counted_as(terms, "term", "terms")
            )
        });
        KNOWN.check(history, fit, || finding)
    }
}

const KNOWN: KnownOps = KnownOps {
    names: &["campaign", "leader"],
    certain: &["two-leaders"],
    before: &["term-regression"],
};

/// How an operation fits an election.
fn fit(op: Op<'_>) -> Fit {
    if !KNOWN.names.contains(&op.f()) {
        return Fit::Unknown;
    }
    let is_none = |ret: &Value| {
        ret.is_nil() || ret.bool() == Some(false) || ret.get("leader").is_some_and(Value::is_nil)
    };
    match op.ret().is_none_or(|ret| is_none(&ret)) || Observation::parse(op).is_some() {
        true => Fit::Known,
        false => Fit::Malformed("expected {term, leader}, with a number as term, or nil"),
    }
}

/// An answer that names the leader of a term.
#[derive(Clone, Copy)]
struct Observation<'h> {
    op: Op<'h>,
    term: i64,
    leader: &'h Value,
}

impl<'h> Observation<'h> {
    fn parse(op: Op<'h>) -> Option<Observation<'h>> {
        let ret = stored(op.ret()?)?;
        let (term, leader) = (ret.get("term")?.int()?, ret.get("leader")?);
        (!leader.is_nil()).then_some(Observation { op, term, leader })
    }

    /// `p3's leader (#17) names n2 in term 4`.
    fn claim(&self) -> String {
        format!("{} names {} in term {}", describe(self.op), self.leader, self.term)
    }
}

impl Leader {
    /// Judges one election.
    fn judge(
        self,
        object: &Object<'_>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        let seen: Vec<Observation<'_>> = object.ops().filter_map(Observation::parse).collect();
        let of = object.of_key();
        builder.count("observations", seen.len() as u64);
        if seen.is_empty() {
            builder.undecided(|| format!("no operation names a leader{of}"));
        }
        let contradicts = |now: Observation<'_>, before: Observation<'_>, why: &str| {
            let because = format!("{}, but {}{of}{why}", now.claim(), before.claim());
            object.anomaly([now.op, before.op], because)
        };
        let mut leaders = FxHashMap::<i64, Observation<'_>>::default();
        let mut latest = FxHashMap::<Process, Observation<'_>>::default();
        let mut greatest = RunningMax::new(seen.iter().map(|seen| (seen.op, seen.term)).collect());
        for (i, now) in seen.iter().copied().enumerate() {
            poll_stop(i, limits)?;
            let first = *leaders.entry(now.term).or_insert(now);
            if first.leader != now.leader {
                builder.anomaly("two-leaders", || contradicts(now, first, ""));
            }
            let greatest = greatest.before(now.op).filter(|(_, term)| *term > now.term);
            let greatest = greatest.and_then(|(op, _)| Observation::parse(op));
            // A client's own observations never overlap.
            let own = latest.get(&now.op.process()).copied();
            let mut promised = own.into_iter().chain(greatest.filter(|_| self.linearizable));
            if let Some(before) = promised.find(|before| before.term > now.term) {
                let why = " before that";
                builder.anomaly("term-regression", || contradicts(now, before, why));
            }
            if own.is_none_or(|own| own.term <= now.term) {
                latest.insert(now.op.process(), now);
            }
        }
        builder.count("terms", leaders.len() as u64);
        Ok(())
    }
}
