//! [`KnownOps`]: the operations that a checker knows, and how other operations in a history affect its
//! verdict.
//!
//! An operation that the checker does not know may have had any effect: under another name it may
//! have added an element that a read shows, or removed one that a read lacks. A history with such
//! an operation is therefore never valid, and an anomaly counts only if it holds regardless of that
//! operation's effect. An operation that failed did not happen, whatever its name is.

use std::collections::BTreeMap;

use danso_vocab::words::joined;
use danso_vocab::{
    Anomaly, Finding, History, IsolationLevels, Name, Op, OpId, Status, UnknownCause, Value,
};

use crate::brief::brief;

/// Maximum number of operations named in a message.
const MAX_NAMED: usize = 3;

/// How an operation fits a checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// The checker knows its meaning.
    Known,
    /// It cannot affect the verdict.
    Irrelevant,
    /// The checker has no operation of this name.
    Unknown,
    /// The checker has an operation of this name, but the argument or the result has another form;
    /// the text says what was expected.
    Malformed(&'static str),
}

impl Fit {
    /// The result of [`danso_vocab::Checker::rejects`] for an operation that fits like this.
    pub fn rejection(self) -> Option<UnknownCause> {
        matches!(self, Fit::Malformed(_)).then_some(UnknownCause::Malformed)
    }

    /// How an operation fits if the checker does not have its name. An operation of a lock does not
    /// change the object that is checked, as long as it carries no value.
    pub fn other(op: Op<'_>) -> Fit {
        let is_lock = matches!(
            op.f(),
            "acquire" | "release" | "lock" | "unlock" | "try-acquire" | "try-lock"
        );
        let is_plain = |value: &Value| {
            value.is_nil() || value.bool().is_some() || value.get("token").is_some()
        };
        match is_lock && is_plain(&op.arg()) && op.ret().is_none_or(|ret| is_plain(&ret)) {
            true => Fit::Irrelevant,
            false => Fit::Unknown,
        }
    }
}

/// Whether a read is of the whole object: its argument does not select a part.
pub fn is_blank(arg: &Value) -> bool {
    arg.is_nil()
        || arg.list().is_some_and(<[Value]>::is_empty)
        || arg.map().is_some_and(BTreeMap::is_empty)
        || arg.str() == Some("")
}

/// The operations that a checker knows, and the anomalies that hold despite unknown ones.
#[derive(Clone, Copy, Debug)]
pub struct KnownOps<'n> {
    /// Its operations: one that changes the object, one that reads it, then the others.
    pub names: &'n [&'n str],
    /// Anomalies that hold regardless of the effects of unknown operations.
    pub certain: &'static [&'static str],
    /// Anomalies that hold if every unknown operation began after the operations of the anomaly had
    /// ended.
    pub before: &'static [&'static str],
}

impl KnownOps<'_> {
    /// Runs `judge`, which ignores unknown operations, and keeps the part of its finding that holds
    /// despite them. The levels that it decides hold only for a history that was understood as a
    /// whole.
    pub fn check_levels(
        &self,
        history: &History,
        fit: impl Fn(Op<'_>) -> Fit,
        judge: impl FnOnce() -> (Finding, Option<IsolationLevels>),
    ) -> (Finding, Option<IsolationLevels>) {
        let (judged, levels) = judge();
        let verdict = judged.verdict;
        let finding = self.check(history, fit, || judged);
        let levels = levels.filter(|_| finding.verdict == verdict);
        (finding, levels)
    }

    /// Like [`KnownOps::check_levels`], for checkers that decide no levels.
    pub fn check(
        &self,
        history: &History,
        fit: impl Fn(Op<'_>) -> Fit,
        judge: impl FnOnce() -> Finding,
    ) -> Finding {
        self.certain_part(judge(), history, &UnknownOps::new(history, &fit))
    }

    fn certain_part(
        &self,
        mut finding: Finding,
        history: &History,
        others: &UnknownOps<'_>,
    ) -> Finding {
        if others.odd.is_empty() && others.unknown.is_empty() {
            finding.reason += &others.ignored();
            return finding;
        }
        let mut shown = BTreeMap::<Name, u64>::new();
        for anomaly in &finding.anomalies {
            *shown.entry(anomaly.name.clone()).or_default() += 1;
        }
        let (mut anomalies, mut stats) = (finding.anomalies, finding.stats);
        anomalies.retain(|anomaly| self.holds(history, anomaly, others.first));
        for (name, shown) in shown {
            let held = anomalies.iter().filter(|anomaly| anomaly.name == name).count() as u64;
            if held < shown {
                stats.remove(&*format!("anomalies-{name}"));
                stats.insert(name, held);
            }
        }
        let why = others.reason(self.names);
        let mut finding = if anomalies.is_empty() {
            Finding::unknown(finding.checker, why)
        } else {
            let mut finding = Finding::invalid(finding.checker, anomalies);
            finding.reason += &format!("; nothing else can be decided: {why}");
            finding
        };
        finding.stats = stats;
        finding
    }

    /// Whether an anomaly holds despite unknown operations, the first of which began at rank
    /// `first`.
    fn holds(&self, history: &History, anomaly: &Anomaly, first: u32) -> bool {
        let end = |op: Op<'_>| match op.status() {
            // An operation of unknown outcome may take effect at any time, so it explains as much
            // later as it does now.
            Status::Info => op.inv_rank(),
            Status::Ok | Status::Fail => op.res_rank(),
        };
        let ended = |id: &OpId| history.op(*id).is_some_and(|op| end(op) < first);
        self.certain.contains(&&*anomaly.name)
            || self.before.contains(&&*anomaly.name) && anomaly.ops.iter().all(ended)
    }
}

/// The operations of a history that a checker does not know and that may have happened.
struct UnknownOps<'h> {
    /// The number of operations with each name, and the first of them.
    unknown: BTreeMap<&'h str, (u64, Op<'h>)>,
    ignored: BTreeMap<&'h str, u64>,
    /// Operations of another form, by the form that was expected: their number, and the first of
    /// them.
    odd: BTreeMap<&'static str, (u64, Op<'h>)>,
    /// The rank of the first invocation of an unknown operation or one of another form.
    first: u32,
}

impl<'h> UnknownOps<'h> {
    fn new(history: &'h History, fit: &dyn Fn(Op<'_>) -> Fit) -> UnknownOps<'h> {
        let mut others = UnknownOps {
            unknown: BTreeMap::new(),
            ignored: BTreeMap::new(),
            odd: BTreeMap::new(),
            first: History::NEVER,
        };
        for op in history.ops().filter(|op| op.status() != Status::Fail) {
            let count = match fit(op) {
                Fit::Known => continue,
                Fit::Irrelevant => {
                    *others.ignored.entry(op.f()).or_default() += 1;
                    continue;
                }
                Fit::Unknown => &mut others.unknown.entry(op.f()).or_insert((0, op)).0,
                Fit::Malformed(why) => &mut others.odd.entry(why).or_insert((0, op)).0,
            };
            *count += 1;
            others.first = others.first.min(op.inv_rank());
        }
        others
    }

    /// The ignored operations, as the end of a sentence.
    fn ignored(&self) -> String {
        if self.ignored.is_empty() {
            return String::new();
        }
        let what: Vec<String> = self.ignored.iter().map(|(f, n)| format!("{n} {f}")).collect();
        format!("; operations that this checker ignores: {}", what.join(", "))
    }

    /// Names the unknown operations, and says how to fix the history.
    fn reason(&self, names: &[&str]) -> String {
        let mut parts = Vec::new();
        if let Some((f, (_, first))) = self.unknown.iter().next() {
            let one = |(f, (count, op)): (&&str, &(u64, Op<'_>))| match count {
                1 => format!("`{}` ({})", brief(f), op.id()),
                _ => format!("`{}` ({} and {} more)", brief(f), op.id(), count - 1),
            };
            let mut all: Vec<String> = self.unknown.iter().take(MAX_NAMED).map(one).collect();
            if self.unknown.len() > MAX_NAMED {
                all.push(format!("and {} more", self.unknown.len() - MAX_NAMED));
            }
            // An operation without an argument is more likely to be a read than an update.
            let reads = first.arg().is_nil() && names.len() > 1;
            let known = names.get(usize::from(reads)).copied().unwrap_or_default();
            parts.push(format!(
                "unknown operation{} {}: expected {}. It may have changed what was read; if only \
                 its name differs, pass `--as {}={known}`",
                if all.len() == 1 { "" } else { "s" },
                all.join(", "),
                joined(names, "or"),
                brief(f),
            ));
        }
        for (why, (count, op)) in self.odd.iter().take(MAX_NAMED) {
            let more = if *count > 1 { format!(" and {} more", count - 1) } else { String::new() };
            parts.push(format!("cannot read `{}`{more}: {why}", brief(op)));
        }
        parts.join("; ")
    }
}
