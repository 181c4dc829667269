//! Consistency levels of single operations: which of them a history allows.
//!
//! | module | content |
//! | --- | --- |
//! | `linearizable`, `sequential`, … | one level each: its definition, and how it is decided |
//! | `levels` | the list of the levels, their order and their names, and which objects have them |
//! | `subject` | a history, and the procedure that decides a level for its kind of object |
//! | `local` | registers: whether each one is linearizable, which implies all levels |
//! | `memory` | registers: the operations of a history, and the write that each read shows |
//! | `one_order` | registers: one order of all operations that explains all reads, if it is soon found |
//! | `arrivals` | registers: whether the order in which processes learn of writes explains their reads |
//! | `beginning` | registers: whether the first operations violate a level |
//! | `orders` | registers: whether one order explains all reads, or those of a process |
//! | `causes` | registers: whether one order explains all reads, if each shows only what can have influenced it |
//! | `sessions` | registers: whether the reads of a process include what they must include |
//! | `minimal` | the fewest operations that violate a level |
//! | `entries` | logs and growing sets: the operations of a history, and what each read shows |
//! | `numbers` | numbers for processes and objects |
//! | `past` | logs and growing sets: whether reads include what they must include |
//! | `totals` | growing counters: whether reads show as much as they must |
//! | `replay` | other sets, counters and queues: whether one order of all operations explains their results |
//! | `converge` | whether replicas converge |
//! | `words` | histories in the notation of another checker |
//! | `explain` | anomalies |

mod arrivals;
mod beginning;
mod bounded_staleness;
mod causal;
mod causal_plus;
mod causes;
mod converge;
mod entries;
mod eventual;
mod explain;
mod last_write;
mod levels;
mod linearizable;
mod local;
mod memory;
mod minimal;
mod monotonic_reads;
mod monotonic_writes;
mod numbers;
mod one_order;
mod orders;
mod past;
mod pram;
mod read_your_writes;
mod replay;
mod sequential;
mod sessions;
mod subject;
#[cfg(test)]
mod tests;
mod totals;
mod words;
mod writes_follow_reads;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers_common::known::{Fit, Known};
use danso_linearizable::linearizable::Linearizability;
use danso_linearizable::models::counter::added;
use danso_linearizable::models::lin_set::{LinSet, SetWord};
use danso_vocab::{
    Checker, Finding, History, IsolationLevels, Limits, Op, ParamError, Params, Value, Verdict,
};

use crate::registry::{AnyChecker, CheckerSpec, Made, find};
use converge::Settle;
use levels::{Answer, LEVELS, Object, Standing, levels_of, parse};
use memory::Begin;
use replay::{Replay, replay};
use subject::{Given, Subject};

/// Decides which consistency levels allow a history of single operations.
pub struct Consistency {
    kind: &'static Kind,
    model: Box<dyn Linearizability>,
    replay: Option<Box<dyn Replay>>,
    initial: Value,
    deleted: Value,
    settle: Settle,
    /// The greatest staleness that is allowed, in nanoseconds.
    staleness: Option<u64>,
    /// The levels that must hold; none to find out which do.
    required: Vec<usize>,
}

const NAME: &str = "consistency";

/// A checker whose objects have consistency levels.
struct Kind {
    checker: &'static str,
    object: Object,
    /// The checker that decides whether they are linearizable.
    model: &'static str,
}

const fn kind(checker: &'static str, object: Object, model: &'static str) -> Kind {
    Kind { checker, object, model }
}

const KINDS: &[Kind] = &[
    kind("register", Object::Register, "register"),
    kind("cas-register", Object::Register, "cas-register"),
    kind("eventual-register", Object::Register, "cas-register"),
    kind("last-write-register", Object::Register, "cas-register"),
    kind("kv", Object::Register, "kv"),
    kind("kv-map", Object::Register, "kv"),
    kind("append-log", Object::Log, "append-log"),
    kind("set", Object::GrowingSet, "lin-set"),
    kind("set-full", Object::GrowingSet, "lin-set"),
    kind("g-set", Object::GrowingSet, "lin-set"),
    kind("g-counter", Object::GrowingCounter, "counter"),
    kind("pn-counter", Object::Counter, "counter"),
    kind("counter", Object::Counter, "counter"),
    kind("or-set", Object::Set, "lin-set"),
    kind("lin-set", Object::Set, "lin-set"),
    kind("fifo-queue", Object::Queue, "fifo-queue"),
    kind("drained-queue", Object::Queue, "drained-queue"),
    kind("priority-queue", Object::Queue, "priority-queue"),
    kind("max-priority-queue", Object::Queue, "max-priority-queue"),
    kind("stack", Object::Queue, "stack"),
    kind("bag", Object::Queue, "bag"),
];

/// Any other object that can be linearizable.
const OTHER: &Kind = &kind("", Object::Other, "");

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

/// Whether these parameters select consistency levels of `spec`, which has no parameter for them.
pub(crate) fn is_selected(spec: &CheckerSpec, given: &BTreeMap<String, Value>) -> bool {
    let is_own = |name: &str| spec.params.iter().any(|param| param.name == name);
    PARAMS.iter().any(|name| given.contains_key(*name) && !is_own(name))
}

/// The checker of the consistency levels in `given`, which also has the parameters of `spec`.
pub(crate) fn checker(spec: &CheckerSpec, given: &BTreeMap<String, Value>) -> Made {
    let is_level = |name: &String| PARAMS.contains(&name.as_str());
    let is_own = |name: &String| !is_level(name) && name != bounded_staleness::PARAM;
    let own = given.iter().filter(|(name, _)| is_own(name));
    let own: BTreeMap<_, _> = own.map(|(name, value)| (name.clone(), value.clone())).collect();
    let made = spec.checker(&own)?;
    let other = made.object().map(|_| OTHER);
    let Some(kind) = KINDS.iter().find(|kind| kind.checker == spec.name).or(other) else {
        // There is no such parameter.
        Params::complete(spec.params, given)?;
        return Ok(made);
    };
    let mut required = Vec::new();
    for (name, value) in given.iter().filter(|(name, _)| is_level(name)) {
        required.extend(parse(name, value, kind.object)?);
    }
    let staleness = staleness(given, &required)?;
    let is_strict = required.iter().all(|level| LEVELS[*level].name == "linearizable");
    if is_strict && !required.is_empty() && made.object().is_some() {
        return Ok(made);
    }
    let params = Params::complete(spec.params, &own)?;
    let initial = params.get("initial").clone();
    let model = match (made, find(kind.model)) {
        (AnyChecker::Object(model), Some(other)) if other.name == spec.name => model,
        (AnyChecker::Object(model), None) => model,
        (made, other) => match other.map(|other| other.starting(initial.clone())).transpose()? {
            Some(AnyChecker::Object(model)) => model,
            _ => return Ok(made),
        },
    };
    let has = |name: &str| spec.params.iter().any(|param| param.name == name);
    let settle = Settle {
        grace: if has("grace") { params.duration("grace")? } else { Duration::ZERO },
        replicas: if has("replicas") {
            params.int("replicas", 0..=u16::MAX.into())? as u16
        } else {
            0
        },
    };
    let deleted = if kind.model == "kv" { initial.clone() } else { Value::Nil };
    let replay = replay(kind.model, &initial);
    let checker =
        Consistency { kind, model, replay, initial, deleted, settle, staleness, required };
    Ok(AnyChecker::Whole(Box::new(checker)))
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
    let most = params.duration(bounded_staleness::PARAM)?;
    Ok(Some(u64::try_from(most.as_nanos()).unwrap_or(u64::MAX)))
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

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.check_levels(history, limits).0
    }

    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        let object = self.kind.object;
        let by_key = (self.kind.checker == "kv-map").then(|| words::by_key(history));
        let history = by_key.as_ref().unwrap_or(history);
        let known = Known { names: names(object), certain: &[], before: &[] };
        let understood = || Finding::valid(NAME, String::new());
        let understood = match known.names {
            // Their own checkers decide that.
            [] => understood(),
            _ if history.fs().all(|f| object == Object::Register && memory::is_known(f)) => {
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
        if !matches!(object, Object::Queue | Object::Other) && !history.ops().any(is_read) {
            let why = "no read succeeded, so nothing was tested";
            return (Finding::unknown(NAME, why), None);
        }
        if let Some(op) = history.unrecorded().next() {
            let why = format!("{op} stored a value that the history does not name");
            return (Finding::unknown(NAME, why), None);
        }
        let begin = Begin { initial: &self.initial, deleted: &self.deleted };
        let given = Given {
            object,
            model: &*self.model,
            replay: self.replay.as_deref(),
            begin,
            settle: self.settle,
            staleness: self.staleness,
        };
        let is_other =
            !matches!(self.kind.model, "" | "kv") && self.kind.model != self.kind.checker;
        let plain = is_other.then(|| words::plain(history, object, &self.initial)).flatten();
        let subject = Subject::new(given, history, plain.as_ref().unwrap_or(history), limits);
        let mut standing = Standing::new(object);
        for level in self.order() {
            if !matches!(standing.get(level), Some(Answer::Holds | Answer::Violated(_))) {
                standing.set(level, (LEVELS[level].decide)(&subject));
            }
        }
        let mut finding = self.finding(history, &standing);
        for note in subject.into_notes() {
            finding.reason += &format!("; {note}");
        }
        finding.reason += &understood.reason;
        (finding, Some(standing.finish(&self.required)))
    }
}

/// The operations of an object that is not understood otherwise.
fn names(object: Object) -> &'static [&'static str] {
    match object {
        Object::Register => memory::NAMES,
        Object::Log => &["append", "read"],
        Object::GrowingSet => &["add", "read", "contains"],
        Object::GrowingCounter => &["add", "read"],
        Object::Counter | Object::Set | Object::Queue | Object::Other => &[],
    }
}

/// How an operation fits. One of another form ends the check with its own reason.
fn fit(object: Object, op: Op<'_>) -> Fit {
    let is_known = match object {
        Object::Register => memory::is_known(op.f()),
        Object::GrowingSet => match LinSet::word(op.f()) {
            Some(SetWord::Remove) => {
                return Fit::Odd(
                    "nothing is removed from this set; --model lin-set and --model or-set know removals",
                );
            }
            word => word.is_some() || op.f() == "broadcast",
        },
        Object::GrowingCounter => op.f() == "read" || added(op.f(), &Value::Int(1)).is_some(),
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
            Object::Queue => &["eventual", "linearizable"],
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

    fn finding(&self, history: &History, standing: &Standing) -> Finding {
        let name = |level: &usize| LEVELS[*level].name;
        let all: Vec<usize> = levels_of(self.kind.object).collect();
        let levels = if self.required.is_empty() { &all } else { &self.required };
        let answers = || levels.iter().filter_map(|level| Some((level, standing.get(*level)?)));
        let violated = answers().filter_map(|(_, answer)| match answer {
            Answer::Violated(anomaly) => Some(anomaly.clone()),
            _ => None,
        });
        let mut anomalies: Vec<_> = violated.collect();
        anomalies.dedup();
        let open = answers().find_map(|(level, answer)| match answer {
            Answer::Open(why) => Some(format!("whether {} holds is not known: {why}", name(level))),
            _ => None,
        });
        let holds = answers().any(|(_, answer)| *answer == Answer::Holds);
        if self.required.is_empty() && holds {
            let open = answers().filter_map(|(level, answer)| match answer {
                Answer::Open(why) => Some(format!("{} ({why})", name(level))),
                _ => None,
            });
            let why = match open.collect::<Vec<_>>().join(", ") {
                open if open.is_empty() => String::new(),
                open => format!("; not decided: {open}"),
            };
            let mut finding = Finding::valid(NAME, format!("no level was required{why}"));
            // They show why the stronger levels do not hold.
            finding.anomalies = standing.examples();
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
