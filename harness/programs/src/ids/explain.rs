//! The findings about keys that a solver has refuted, or could not decide.

use std::collections::BTreeSet;
use std::fmt::Display;

use danso_checkers::linearizable::{ANY_VALUE, difference};
use danso_vocab::{Anomaly, Evidence, Finding, History, Op, Status, Value, Verdict};

use crate::decide::NAME;
use crate::solver::Closest;

/// The number of operations or keys that a sentence names.
const MAX_NAMED: usize = 6;

fn brief(text: impl Display) -> String {
    danso_reports::inert_line(&text.to_string(), 400)
}

fn listed(items: &[String], separator: &str) -> String {
    let named = items[..items.len().min(MAX_NAMED)].join(separator);
    match items.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

fn named(op: Op<'_>) -> String {
    let arg = if op.arg().is_nil() { String::new() } else { format!(" {}", brief(op.arg())) };
    format!("{}'s {}{arg} ({})", op.process(), brief(op.f()), op.id())
}

/// The integers and texts in a value.
fn atoms(value: &Value) -> BTreeSet<&Value> {
    match value {
        Value::List(items) => items.iter().flat_map(atoms).collect(),
        Value::Map(entries) => entries.values().flat_map(atoms).collect(),
        Value::Int(_) | Value::Str(_) => BTreeSet::from([value]),
        Value::Nil | Value::Bool(_) => BTreeSet::new(),
    }
}

/// The anomaly of an operation that no order explains.
pub(super) fn anomaly(op: Op<'_>, closest: Option<&Closest<'_>>) -> Anomaly {
    let seen = op.ret().unwrap_or_default();
    let on = op.key().map_or_else(String::new, |key| format!(" on key {}", brief(key)));
    let did = format!("{}{on} returned {}", named(op), brief(&seen));
    let mut anomaly = Anomaly {
        name: "non-linearizable".into(),
        key: op.key().map(|key| key.into_owned()),
        ops: vec![op.id()],
        because: format!("{did}, which the model does not allow"),
        ..Anomaly::default()
    };
    let Some(Closest { before, assumed, expected, state }) = closest else { return anomaly };
    let mut invented: BTreeSet<&Value> = assumed.iter().flat_map(atoms).collect();
    for value in before.iter().chain([&op]).flat_map(|it| it.ret().into_iter().chain([it.arg()])) {
        let recorded = atoms(&value);
        invented.retain(|it| !recorded.contains(it));
    }
    // If nothing else differs, the difference lies in these values.
    let general: Vec<Value> = expected.iter().map(|it| without(it, &invented)).collect();
    let expected = if difference(&seen, &general).is_some() { &general } else { expected };
    if let Some(difference) = difference(&seen, expected) {
        anomaly.because =
            format!("{difference}: no order explains the result of {}{on}", named(op));
    } else if !expected.is_empty() {
        let expected = listed(&Vec::from_iter(expected.iter().map(brief)), " or ");
        anomaly.because = format!("{did}, but the model expects {expected}");
    }
    // For each value that only one side has, the last operation that sent or received it.
    let mut differing = &expected.iter().flat_map(atoms).collect() ^ &atoms(&seen);
    for earlier in before.iter().rev().filter(|it| it.is_ok()) {
        let (arg, result, count) =
            (earlier.arg(), earlier.ret().unwrap_or_default(), differing.len());
        let own = &atoms(&arg) | &atoms(&result);
        differing.retain(|value| !own.contains(value));
        if differing.len() < count && anomaly.ops.len() <= MAX_NAMED {
            anomaly.ops.push(earlier.id());
        }
    }
    let state = format!("the closest order leaves the state {}", brief(state));
    anomaly.evidence.push(Evidence::Text(state));
    let assumed: Vec<String> =
        before.iter().filter(|it| !it.is_ok()).map(|it| named(*it)).collect();
    if !assumed.is_empty() {
        let assumption = format!("it assumes that {} took effect", listed(&assumed, ", "));
        anomaly.evidence.push(Evidence::Reasoning(assumption));
    }
    if !invented.is_empty() {
        let values = listed(&Vec::from_iter(invented.iter().map(brief)), ", ");
        let choice = format!("danso chose {values} for what no client received");
        anomaly.evidence.push(Evidence::Text(choice));
    }
    anomaly
}

/// A value with [`ANY_VALUE`] in place of these parts.
fn without(value: &Value, parts: &BTreeSet<&Value>) -> Value {
    match value {
        Value::List(items) => Value::List(items.iter().map(|it| without(it, parts)).collect()),
        Value::Map(entries) => Value::Map(
            entries.iter().map(|(name, it)| (name.clone(), without(it, parts))).collect(),
        ),
        _ if parts.contains(value) => ANY_VALUE.into(),
        _ => value.clone(),
    }
}

/// The line about unknown outcomes. `ids` is the number of results that no client received.
pub(super) fn unknown_outcomes(history: &History, blamed: Op<'_>, ids: usize) -> String {
    let has_begun = |op: &Op<'_>| op.status() == Status::Info && op.inv_rank() < blamed.res_rank();
    let which = match history.ops().filter(has_begun).count() {
        0 => return "no operation of unknown outcome had begun by then".to_owned(),
        1 => "the operation of unknown outcome does not explain it".to_owned(),
        n => format!("no combination of the {n} operations of unknown outcome explains it"),
    };
    match ids {
        0 => which,
        _ => which + ", whichever results of the recorded types the server chose",
    }
}

/// The line for a refutation that no replay confirms.
pub(super) fn not_replayed(by_summary: bool) -> String {
    let source = if by_summary { "a summary" } else { "a symbolic search" };
    format!("{source} of the model's states refuted this result; no replay confirms that")
}

/// A solver's finding about one key, with the statistics that a search has.
pub(super) fn with_stats(finding: Finding, history: &History) -> Finding {
    let ok = history.ops().filter(|op| op.is_ok());
    let events: BTreeSet<_> = ok.flat_map(|op| [(op.inv_rank(), 1), (op.res_rank(), -1)]).collect();
    let open = events.iter().scan(0_u64, |open, (_, change)| {
        *open = open.saturating_add_signed(*change);
        Some(*open)
    });
    let stats = [
        ("keys", 1),
        ("by-search", 1),
        ("keys-violated", (finding.verdict == Verdict::Invalid).into()),
        ("keys-undecided", (finding.verdict == Verdict::Unknown).into()),
        ("ops", history.ops().filter(|op| op.status() != Status::Fail).count() as u64),
        ("concurrency", open.max().unwrap_or(0)),
        // These count the configurations of the ordinary search.
        ("states", 0),
        ("bytes", 0),
    ];
    stats.into_iter().fold(finding, |finding, (name, value)| finding.stat(name, value))
}

/// Operations without a verdict.
pub(super) struct Undecided<'h> {
    pub(super) history: &'h History,
    /// The number of results that the server chose and no client received.
    pub(super) unknown: usize,
    /// It continues "the model …".
    pub(super) cause: String,
    /// The limit that ended the check, as a clause.
    pub(super) limit: Option<&'static str>,
}

/// One finding for all of them, with the cause for the first.
pub(super) fn undecided(all: &[Undecided<'_>]) -> Option<Finding> {
    let Undecided { unknown, cause, limit, .. } = all.first()?;
    let keys =
        |it: &Undecided<'_>| BTreeSet::from_iter(it.history.ops().filter_map(Op::key).map(brief));
    let keys: Vec<String> = all.iter().flat_map(keys).collect();
    let mut clauses = Vec::new();
    if *unknown > 0 {
        let results =
            if *unknown == 1 { "a result".to_owned() } else { format!("{unknown} results") };
        clauses.push(format!(
            "the verdict depends on {results} that the server chose and no client received"
        ));
    }
    clauses.extend((!cause.is_empty()).then(|| format!("the model {cause}")));
    clauses.extend(limit.map(str::to_owned));
    let fix = match cause.is_empty() {
        true => "use more keys with fewer operations each, or raise the limit",
        false => "`danso help models` lists what a model may do with such results",
    };
    let key = keys.first().map_or_else(String::new, |key| format!("key {key}: "));
    let others = keys.get(1..).filter(|others| !others.is_empty());
    let others =
        others.map_or_else(String::new, |it| format!(" (also undecided: {})", listed(it, ", ")));
    let count = keys.len().max(1) as u64;
    let finding = Finding::unknown(NAME, format!("{key}{}; {fix}{others}", clauses.join(", and ")));
    Some(finding.stat("keys", count).stat("keys-undecided", count))
}
