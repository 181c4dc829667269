//! How a proof lies in time among the faults. Times show no cause, so the words are "during" and "after".

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::notes::CrashState;
use danso_record::suspects::{self, Occurrence};
use danso_record::timeline::Period;
use danso_record::{Anomaly, Record, Window, inert};
use danso_vocab::compact::CompactCollect;
use danso_vocab::words::counted;
use danso_vocab::{Time, Value};

use super::proof::Proof;

/// The most faults that a headline names, and that are steps.
const MAX_NAMED: usize = 2;
const MAX_STEPS: usize = 6;
/// The arguments that say what a fault did.
const TELLING_ARGS: [&str; 5] = ["name", "point", "by", "share", "errno"];

/// `n1, n2 and n3`
pub(super) fn listed(names: &[String]) -> String {
    match names {
        [first @ .., _] if first.len() > 3 => {
            format!("{} and {} more", first[..3].join(", "), names.len() - 3)
        }
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => names.concat(),
    }
}

/// `power failure of n1`
fn title(record: &Record<'_>, fault: &Window) -> String {
    let is_all = fault.nodes.len() > 2
        && record.plan.is_some_and(|it| usize::from(it.target.nodes()) == fault.nodes.len());
    let names: Vec<_> = fault.nodes.iter().map(|node| fault.names.name(*node)).collect();
    let (kind, nodes) = (
        inert::brief(&fault.kind, 24),
        if is_all { "all nodes".to_owned() } else { listed(&names) },
    );
    match &*kind {
        "partition" if is_all && let Some(sides) = fault.names.sides(args(record, fault)) => {
            format!("partition into {sides}")
        }
        _ if nodes.is_empty() => format!("{kind} fault"),
        "partition" | "kill" | "pause" | "stop" | "stall" | "power-failure" | "crash-loop" => {
            format!("{} of {nodes}", kind.replace('-', " "))
        }
        _ => format!("{kind} fault at {nodes}"),
    }
}

/// The words for the time of an anomaly, and those of the `near` faults that they name.
pub(super) fn timing(
    record: &Record<'_>,
    anomaly: &Anomaly,
    occurrence: &Occurrence,
    near: &[&Window],
) -> (String, Vec<u32>) {
    let all = &record.windows;
    let words = match occurrence.wrong {
        _ if all.is_empty() && record.plan.is_some() => "without any fault".to_owned(),
        _ if all.is_empty() => String::new(),
        None => {
            let kinds = all.iter().map(|fault| inert::brief(&fault.kind, 24)).collect_set();
            format!(
                "in a run with {} ({})",
                counted(all.len(), "fault"),
                listed(&Vec::from_iter(kinds))
            )
        }
        Some(_) if near.is_empty() => "before any fault".to_owned(),
        Some(wrong) => {
            let limit = if suspects::at_call(anomaly).is_some() { 1 } else { MAX_NAMED };
            return named(record, wrong, near, limit);
        }
    };
    (words, Vec::new())
}

/// `during a partition of n1 and a kill of n2 (and 1 more fault)`
fn named(
    record: &Record<'_>,
    (from, to): Period,
    near: &[&Window],
    limit: usize,
) -> (String, Vec<u32>) {
    let mut phrases = Vec::new();
    let mut ids = Vec::new();
    let mut previous: Option<(&str, String)> = None;
    for fault in near.iter().take(limit) {
        let is_during = fault.stop >= from && (fault.start <= from || fault.stop >= to);
        let relation = if is_during { "during" } else { "after" };
        let title = title(record, fault);
        let article = if title.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
        phrases.push(match previous.as_ref().filter(|(word, _)| *word == relation) {
            Some((_, other)) if *other == title => continue,
            Some(_) => format!("{article} {title}"),
            None => format!("{relation} {article} {title}"),
        });
        ids.push(fault.id.0);
        previous = Some((relation, title));
    }
    let mut words = phrases.join(" and ");
    if near.len() > ids.len() {
        words += &format!(" (and {})", counted(near.len() - ids.len(), "more fault"));
    }
    (words, ids)
}

/// The steps of the `near` faults, and of the others within the proof.
pub(super) fn steps(
    record: &Record<'_>,
    anomaly: &Anomaly,
    proof: &Proof,
    near: &[&Window],
) -> Vec<ExplanationStep> {
    let Some((from, to)) = proof.occurrence.wrong else { return Vec::new() };
    let beginning = proof.steps.iter().find_map(|step| step.time_ns).map_or(from, Time);
    let earlier = record
        .windows
        .iter()
        .rev()
        .filter(|fault| fault.overlaps((beginning, to)) && !near.contains(fault));
    let at_call = suspects::at_call(anomaly);
    let is_shown = |fault: &&Window| {
        // The step of a call has the fault at it, but not the writes that it lost.
        if proof.steps.iter().any(|step| step.fault == Some(fault.id.0)) {
            return loss(record, fault).is_some();
        }
        // A fault at a call says more than those after the operations.
        let is_later =
            proof.steps.iter().all(|step| step.op.is_none() || step.time_ns < Some(fault.start.0));
        !is_later || at_call.is_none_or(|at_call| at_call.fault == fault.id)
    };
    let mut steps = Vec::new();
    for fault in near.iter().copied().chain(earlier).filter(is_shown).take(MAX_STEPS) {
        let step = |kind, text| ExplanationStep {
            kind,
            time_ns: Some(fault.start.0),
            text,
            fault: Some(fault.id.0),
            ..ExplanationStep::default()
        };
        steps.push(step(StepKind::Fault, description(record, fault)));
        if let Some(text) = loss(record, fault) {
            steps.push(step(StepKind::Loss, text));
        }
    }
    steps
}

/// `kill of n1, the last known leader, until 2.100 s`
fn description(record: &Record<'_>, fault: &Window) -> String {
    let args = args(record, fault);
    let mut details = Vec::new();
    if !fault.nodes.is_empty() && record.timeline.leaders_at(fault.start) == fault.nodes {
        details.push("the last known leader".to_owned());
    }
    // The title suffices if its nodes are cut off from the others.
    let own = format!("{} | ", fault.names.join(&fault.nodes, " "));
    if let Some(sides) = fault.names.sides(args)
        && sides.strip_prefix(&own).is_none_or(|rest| rest.contains('|'))
    {
        details.push(sides);
    }
    for name in TELLING_ARGS {
        if let Some(value) = args.get(name).and_then(Value::str) {
            details.push(format!("{name} {}", inert::brief(value, 70)));
        }
    }
    if fault.healed {
        details.push(format!("until {}", fault.stop));
    }
    if fault.had_no_effect {
        details.push("no observed effect".to_owned());
    }
    let title = title(record, fault);
    details.retain(|detail| !title.ends_with(detail));
    details.insert(0, title);
    details.join(", ")
}

/// The unsynced writes of a power failure, without their ranges of bytes, if it lost any.
fn loss(record: &Record<'_>, fault: &Window) -> Option<String> {
    let state = record.timeline.faults.get(fault.id)?.what.loss()?;
    let writes = |lines: &[String]| {
        let (lines, omitted) = CrashState::split_count(lines);
        let names = lines.iter().filter_map(|line| line.split(',').next());
        let mut names = Vec::from_iter(names.map(|name| inert::brief(name, 60)).collect_set());
        names.extend(omitted.map(str::to_owned));
        listed(&names)
    };
    let mut text = format!("not synced, and lost: {}", writes(&state.lost));
    if !state.survived.is_empty() {
        text += &format!("; survived: {}", writes(&state.survived));
    }
    if let [node] = fault.nodes[..] {
        text = text.replace(&format!(" {node}: "), " ");
    }
    Some(text)
}

/// The arguments of its injection.
fn args<'r>(record: &Record<'r>, fault: &Window) -> &'r Value {
    record.timeline.faults.get(fault.id).map_or(&Value::Nil, |fault| fault.what.args)
}
