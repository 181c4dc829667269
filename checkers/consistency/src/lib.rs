//! Consistency levels of single operations: which of them a history allows.
//!
//! A level, from a session guarantee such as read-your-writes to causal and sequential consistency,
//! says which writes each read must show. A history is valid if it satisfies every required level.
//! `docs/guarantees/consistency.md` defines them for users.
//!
//! | module | content |
//! | --- | --- |
//! | `levels` | the levels, each with its definition; their order and their names |
//! | `object`, `rule`, `ids` | the kinds of objects, what a level demands of reads, index types |
//! | `analysis` | selects the algorithm for a level and a kind of object |
//! | `execution`, `reads_from` | registers: the operations, and the write that each read shows |
//! | `sessions` | registers: the session guarantees |
//! | `version_order` | registers: sequential consistency, causal memory and PRAM |
//! | `causal_convergence` | registers: causal+ |
//! | `locality`, `greedy_order`, `arrival_order` | registers: fast paths that prove that a level holds |
//! | `prefix` | registers: a fast path that finds early violations |
//! | `entries` | logs and growing sets: the operations, and what each read shows |
//! | `visibility` | logs and growing sets: whether reads include what must be visible to them |
//! | `counters` | growing counters: whether reads show as much as they must |
//! | `replay` | any object with a sequential specification: sequential consistency |
//! | `convergence` | whether replicas converge |
//! | `translate` | histories in the notation of another checker |
//! | `counterexample`, `dependencies`, `explain` | the fewest operations that violate a level, their cycle, and its anomaly |
//!
//! **Tests.** The oracles are the literal definitions of the levels: `tests/oracle.rs` for registers,
//! `tests/growing.rs` for logs, sets and counters, and `tests/replayed.rs` for other objects.
//! `tests/stores.rs` simulates the protocols that provide the levels. `ci/test danso-consistency` runs them.

mod analysis;
mod arrival_order;
mod causal_convergence;
mod convergence;
mod counterexample;
mod counters;
mod dependencies;
mod entries;
mod execution;
mod explain;
mod greedy_order;
mod ids;
mod levels;
mod locality;
mod object;
mod prefix;
mod reads_from;
mod replay;
mod rule;
mod sessions;
#[cfg(test)]
mod tests;
mod translate;
mod version_order;
mod visibility;

use std::collections::BTreeMap;

use danso_checkers_common::known::{Fit, KnownOps};
use danso_linearizable::linearizable::Linearizability;
use danso_linearizable::models::counter::added;
use danso_linearizable::models::lin_set::{LinSet, SetWord};
use danso_vocab::{
    Checker, Finding, History, IsolationLevels, Limits, Op, ParamError, ParamSpec, Params,
    UnknownCause, Value, Verdict,
};

use analysis::{Analysis, Decision, ObjectSpec};
use convergence::ConvergenceParams;
use execution::{AccessKind, ImplicitValues, is_register_op};
use levels::{Decisions, LEVELS, bounded_staleness, levels_of, parse};
use object::ObjectKind;
use replay::{Replay, replay};

/// Decides which consistency levels allow a history of single operations.
pub struct Consistency {
    kind: &'static CheckerRow,
    model: Box<dyn Linearizability>,
    replay: Option<Box<dyn Replay>>,
    initial: Value,
    deleted: Value,
    convergence: ConvergenceParams,
    /// The greatest staleness that is allowed, in nanoseconds.
    staleness: Option<u64>,
    /// The levels that must hold; none to find out which do.
    required: Vec<usize>,
}

const NAME: &str = "consistency";

/// A checker whose objects have consistency levels.
struct CheckerRow {
    checker: &'static str,
    object: ObjectKind,
    /// The checker that decides whether they are linearizable.
    model: &'static str,
}

const fn kind(checker: &'static str, object: ObjectKind, model: &'static str) -> CheckerRow {
    CheckerRow { checker, object, model }
}

const KINDS: &[CheckerRow] = &[
    kind("register", ObjectKind::Register, "register"),
    kind("cas-register", ObjectKind::Register, "cas-register"),
    kind("eventual-register", ObjectKind::Register, "cas-register"),
    kind("last-write-register", ObjectKind::Register, "cas-register"),
    kind("kv", ObjectKind::Register, "kv"),
    kind("kv-map", ObjectKind::Register, "kv"),
    kind("append-log", ObjectKind::Log, "append-log"),
    kind("set", ObjectKind::GrowingSet, "lin-set"),
    kind("set-full", ObjectKind::GrowingSet, "lin-set"),
    kind("g-set", ObjectKind::GrowingSet, "lin-set"),
    kind("g-counter", ObjectKind::GrowingCounter, "counter"),
    kind("pn-counter", ObjectKind::Counter, "counter"),
    kind("counter", ObjectKind::Counter, "counter"),
    kind("or-set", ObjectKind::Set, "lin-set"),
    kind("lin-set", ObjectKind::Set, "lin-set"),
    kind("fifo-queue", ObjectKind::Queue, "fifo-queue"),
    kind("drained-queue", ObjectKind::Queue, "drained-queue"),
    kind("priority-queue", ObjectKind::Queue, "priority-queue"),
    kind("max-priority-queue", ObjectKind::Queue, "max-priority-queue"),
    kind("stack", ObjectKind::Queue, "stack"),
    kind("bag", ObjectKind::Queue, "bag"),
];

/// Any other object that can be linearizable.
const OTHER: &CheckerRow = &kind("", ObjectKind::Other, "");

/// The parameters that select levels.
const PARAMS: [&str; 2] = ["consistency", "consistency-models"];

/// What can violate any of the levels.
const ANOMALIES: &[&str] = &[
    "thin-air",
    "aborted-read",
    "future-read",
    "missed-own-write",
    "non-monotonic-read",
    "reordered-writes",
    "missed-cause",
    "misordered-writes",
    "causality-violation",
    "conflicting-order",
    "non-sequential",
    "divergence",
    "lost-write",
    "invented-value",
    "stale-read",
    "lost-update",
    "resurrected-value",
    "non-linearizable",
    "lost-element",
    "resurrected-element",
    "duplicate-element",
    "lost-increment",
    "wrong-sum",
    "same-updates-different-state",
    "lost-message",
    "unexpected-message",
    "aborted-delivered",
];

/// Whether a parameter selects levels.
pub fn selects_levels(param: &str) -> bool {
    PARAMS.contains(&param)
}

/// Whether a parameter belongs to the levels rather than to the checker of the object.
pub fn is_level_param(param: &str) -> bool {
    selects_levels(param) || param == bounded_staleness::PARAM
}

/// The levels that parameters require of an object.
pub struct Requirement {
    kind: &'static CheckerRow,
    /// The levels that must hold; none to find out which do.
    levels: Vec<usize>,
    /// The greatest staleness that is allowed, in nanoseconds.
    staleness: Option<u64>,
}

impl Requirement {
    /// Reads the parameters of the levels for the checker with this name. `None` if its objects have
    /// no levels: it is not listed here, and does not check linearizability either.
    ///
    /// # Errors
    /// If the object does not have such a level, or the bound of staleness is invalid.
    pub fn parse(
        checker: &str,
        checks_linearizability: bool,
        given: &BTreeMap<String, Value>,
    ) -> Result<Option<Requirement>, ParamError> {
        let listed = KINDS.iter().find(|kind| kind.checker == checker);
        let Some(kind) = listed.or(checks_linearizability.then_some(OTHER)) else {
            return Ok(None);
        };
        let mut levels = Vec::new();
        for (name, value) in given.iter().filter(|(name, _)| selects_levels(name)) {
            levels.extend(parse(name, value, kind.object)?);
        }
        Ok(Some(Requirement { kind, staleness: staleness(given, &levels)?, levels }))
    }

    /// Whether linearizability is required, and no other level.
    pub fn is_linearizability(&self) -> bool {
        let is_it = |level: &usize| LEVELS[*level].name == "linearizable";
        !self.levels.is_empty() && self.levels.iter().all(is_it)
    }

    /// The name of the checker that decides whether the objects are linearizable; empty if that is
    /// their own.
    pub fn model(&self) -> &'static str {
        self.kind.model
    }

    /// The checker of these levels. `params` are the complete parameters of the object's own checker,
    /// which `specs` describes.
    ///
    /// # Errors
    /// If a parameter of convergence is invalid.
    pub fn checker(
        self,
        model: Box<dyn Linearizability>,
        specs: &[ParamSpec],
        params: &Params,
    ) -> Result<Consistency, ParamError> {
        let Requirement { kind, levels: required, staleness } = self;
        let has = |name: &str| specs.iter().any(|param| param.name == name);
        let mut convergence = ConvergenceParams::default();
        if has("grace") {
            convergence.grace = params.duration("grace")?;
        }
        if has("replicas") {
            convergence.replicas = params.int("replicas", 0..=u16::MAX.into())? as u16;
        }
        let initial = params.get("initial").clone();
        let deleted = if kind.model == "kv" { initial.clone() } else { Value::Nil };
        let replay = replay(kind.model, &initial);
        Ok(Consistency { kind, model, replay, initial, deleted, convergence, staleness, required })
    }
}

/// The greatest staleness that is allowed, in nanoseconds.
fn staleness(
    given: &BTreeMap<String, Value>,
    required: &[usize],
) -> Result<Option<u64>, ParamError> {
    if !given.contains_key(bounded_staleness::PARAM) {
        return Ok(None);
    }
    let params = Params::stored(given.clone());
    if !required.is_empty() && required.iter().all(|l| LEVELS[*l].name != "bounded-staleness") {
        let want = "left out, since it is the bound of the level bounded-staleness";
        return Err(params.bad(bounded_staleness::PARAM, want));
    }
    let bound = params.duration(bounded_staleness::PARAM)?;
    Ok(Some(u64::try_from(bound.as_nanos()).unwrap_or(u64::MAX)))
}

impl Checker for Consistency {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "clients see the effects of operations as the required consistency levels demand"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        ANOMALIES
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(self.kind.object, op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.check_levels(history, limits).0
    }

    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        let object = self.kind.object;
        let by_key = (self.kind.checker == "kv-map").then(|| translate::by_key(history));
        let history = by_key.as_ref().unwrap_or(history);
        let known = KnownOps { names: names(object), certain: &[], before: &[] };
        let understood = || Finding::valid(NAME, String::new());
        let understood = match known.names {
            // Their own checkers decide that.
            [] => understood(),
            _ if history.fs().all(|f| object == ObjectKind::Register && is_register_op(f)) => {
                understood()
            }
            _ => known.check(history, |op| fit(object, op), understood),
        };
        if understood.verdict != Verdict::Valid {
            return (understood, None);
        }
        let is_read = |op: Op<'_>| {
            op.is_ok() && matches!(op.f(), "read" | "get" | "cas" | "contains" | "member")
        };
        if !matches!(object, ObjectKind::Queue | ObjectKind::Other) && !history.ops().any(is_read) {
            let why = "no read succeeded, so nothing was tested";
            return (Finding::unknown(NAME, why), None);
        }
        if let Some(op) = history.unrecorded().next() {
            let why = format!("{op} stored a value that the history does not name");
            return (Finding::unknown(NAME, why), None);
        }
        let implicit = ImplicitValues { initial: &self.initial, deleted: &self.deleted };
        let spec = ObjectSpec {
            kind: object,
            model: &*self.model,
            replay: self.replay.as_deref(),
            implicit,
            convergence: self.convergence,
            staleness: self.staleness,
        };
        let is_other =
            !matches!(self.kind.model, "" | "kv") && self.kind.model != self.kind.checker;
        let translated =
            is_other.then(|| translate::for_model(history, object, &self.initial)).flatten();
        let analysis = Analysis::new(spec, history, translated.as_ref().unwrap_or(history), limits);
        let mut decisions = Decisions::new(object);
        for level in self.order() {
            if !matches!(decisions.get(level), Some(Decision::Holds | Decision::Violated(_))) {
                decisions.set(level, (LEVELS[level].decide)(&analysis));
            }
        }
        let mut finding = analysis.with_missing(self.finding(history, &decisions));
        for note in analysis.into_notes() {
            finding.reason += &format!("; {note}");
        }
        finding.reason += &understood.reason;
        (finding, Some(decisions.finish(&self.required)))
    }
}

/// The names of the operations of an object; none if its own checker rejects unknown operations.
fn names(object: ObjectKind) -> &'static [&'static str] {
    match object {
        ObjectKind::Register => AccessKind::NAMES,
        ObjectKind::Log => &["append", "read"],
        ObjectKind::GrowingSet => &["add", "read", "contains"],
        ObjectKind::GrowingCounter => &["add", "read"],
        ObjectKind::Counter | ObjectKind::Set | ObjectKind::Queue | ObjectKind::Other => &[],
    }
}

/// How an operation fits. One of another form ends the check with its own reason.
fn fit(object: ObjectKind, op: Op<'_>) -> Fit {
    let is_known = match object {
        ObjectKind::Register => is_register_op(op.f()),
        ObjectKind::GrowingSet => match LinSet::word(op.f()) {
            Some(SetWord::Remove) => {
                return Fit::Malformed(
                    "nothing is removed from this set; --model lin-set and --model or-set know removals",
                );
            }
            word => word.is_some() || op.f() == "broadcast",
        },
        ObjectKind::GrowingCounter => op.f() == "read" || added(op.f(), &Value::Int(1)).is_some(),
        _ => names(object).contains(&op.f()),
    };
    if is_known { Fit::Known } else { Fit::other(op) }
}

impl Consistency {
    /// The levels to decide. A history that satisfies a strong one satisfies many others; otherwise
    /// the weakest that it violates matter.
    fn order(&self) -> Vec<usize> {
        if !self.required.is_empty() {
            return self.required.clone();
        }
        let first: &[&str] = match self.kind.object {
            // The others may need all the time there is.
            ObjectKind::Queue => &["eventual", "linearizable"],
            _ => &["linearizable"],
        };
        let place = |level: &usize| {
            let place = first.iter().position(|name| *name == LEVELS[*level].name);
            place.unwrap_or(first.len())
        };
        let mut order: Vec<usize> = levels_of(self.kind.object).collect();
        order.sort_by_key(place);
        order
    }

    fn finding(&self, history: &History, decisions: &Decisions) -> Finding {
        let name = |level: &usize| LEVELS[*level].name;
        let all: Vec<usize> = levels_of(self.kind.object).collect();
        let levels = if self.required.is_empty() { &all } else { &self.required };
        let decided = || levels.iter().filter_map(|level| Some((level, decisions.get(*level)?)));
        let violated = decided().filter_map(|(_, decision)| match decision {
            Decision::Violated(anomaly) => Some((**anomaly).clone()),
            _ => None,
        });
        let mut anomalies: Vec<_> = violated.collect();
        anomalies.dedup();
        let open = decided().find_map(|(level, decision)| match decision {
            Decision::Undecided(why) => {
                Some(format!("whether {} holds is not known: {why}", name(level)))
            }
            _ => None,
        });
        let holds = decided().any(|(_, decision)| *decision == Decision::Holds);
        if self.required.is_empty() && holds {
            let open = decided().filter_map(|(level, decision)| match decision {
                Decision::Undecided(why) => Some(format!("{} ({why})", name(level))),
                _ => None,
            });
            let why = match open.collect::<Vec<_>>().join(", ") {
                open if open.is_empty() => String::new(),
                open => format!("; not decided: {open}"),
            };
            let mut finding = Finding::valid(NAME, format!("no level was required{why}"));
            // They show why the stronger levels do not hold.
            finding.anomalies = decisions.examples();
            return finding;
        }
        if !anomalies.is_empty() {
            return Finding::invalid(NAME, anomalies);
        }
        match open {
            Some(why) => Finding::unknown(NAME, why),
            None => {
                let names: Vec<&str> = levels.iter().map(name).collect();
                let ok = history.ops().filter(|op| op.is_ok()).count();
                Finding::valid(NAME, format!("{ok} operations satisfy {}", names.join(" and ")))
            }
        }
    }
}
