//! How a proof lies in time among the faults. Times show no cause, so the words are "during" and "after".

use std::collections::BTreeSet;

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::fault_kind::{
    ACTION, CLOCK, CRASH_LOOP, DELAY, KILL, MEMBERSHIP, PARTITION, PAUSE, POWER_FAILURE, STALL,
    STOP, UPGRADE,
};
use danso_record::notes::CrashState;
use danso_record::suspects::{Candidates, Occurrence};
use danso_record::timeline::Period;
use danso_record::{Record, Window, inert};
use danso_vocab::Value;
use danso_vocab::words::{counted, joined};

use super::proof::Proof;

/// The most faults that are steps.
const MAX_STEPS: usize = 4;
/// The arguments that say what a fault did, each with the words before its value.
const TELLING_ARGS: [(&str, &str); 7] = [
    ("name", ""),
    ("point", "at "),
    ("by", "by "),
    ("over", "spread over "),
    ("share", "affects "),
    ("rate", "rate "),
    ("errno", "error "),
];

/// `n1, n2 and n3`
pub(super) fn listed(names: &[String]) -> String {
    if names.len() > 4 {
        return format!("{} and {} more", names[..3].join(", "), names.len() - 3);
    }
    joined(names, "and")
}

/// Whether the nodes of a partition are those that still reach both of its sides.
fn is_bridge(record: &Record<'_>, fault: &Window) -> bool {
    args(record, fault).get("shape").and_then(Value::str) == Some("bridge")
}

/// `power failure of n1`
fn title(record: &Record<'_>, fault: &Window) -> String {
    let is_all = fault.nodes.len() > 2
        && record.plan.is_some_and(|it| usize::from(it.target.nodes()) == fault.nodes.len());
    let names: Vec<_> = fault
        .nodes
        .iter()
        .collect::<BTreeSet<_>>()
        .into_iter()
        .map(|node| fault.names.name(*node))
        .collect();
    let (kind, nodes) = (
        inert::brief(&fault.kind, 24),
        if is_all { "all nodes".to_owned() } else { listed(&names) },
    );
    match fault.names.sides(args(record, fault)) {
        Some(sides) if is_all => return format!("partition into {sides}"),
        Some(sides) if is_bridge(record, fault) => {
            return format!("partition into {sides} that spares {nodes}");
        }
        _ => {}
    }
    let mode = args(record, fault).get("mode").and_then(Value::str).unwrap_or_default();
    let (noun, preposition) = match (&*kind, mode) {
        (PARTITION, _) if is_all => ("partition", "among"),
        (PARTITION | KILL | PAUSE | STOP | STALL | POWER_FAILURE | CRASH_LOOP | UPGRADE, _) => {
            (&*kind.replace('-', " "), "of")
        }
        ("restart-rolling", _) => ("rolling restart", "of"),
        ("slow-start", _) => ("kill and late restart", "of"),
        ("kill-on-start", _) => ("repeated kill", "of the starting node"),
        ("flap", _) => ("repeated partition", "of"),
        (MEMBERSHIP, _) if nodes.is_empty() => ("change of membership", "of"),
        (MEMBERSHIP, _) => return format!("removal of {nodes} from the cluster"),
        (CLOCK, "freeze") => ("frozen clock", "at"),
        (CLOCK, "drift" | "slew") => ("drifting clock", "at"),
        (CLOCK, "bump" | "jump-back" | "strobe") => ("clock jump", "at"),
        (DELAY | "loss", _) => (&*format!("packet {kind}"), "at"),
        ("reorder", _) => ("reordering of packets", "at"),
        ("duplicate", _) => ("duplication of packets", "at"),
        ("corrupt", _) => ("corruption of packets", "at"),
        ("blackhole", _) => ("loss of large packets", "at"),
        ("lose-reply", _) => ("lost reply", "at"),
        ("lose-request", _) => ("lost request", "at"),
        ("deliver-late", _) => ("late request", "at"),
        ("reset", _) => ("reset of connections", "at"),
        ("bandwidth" | "cpu" | "memory", _) => (&*format!("{kind} limit"), "at"),
        ("limit-file-size", _) => ("limit on file sizes", "at"),
        ("limit-files", _) => ("limit on open files", "at"),
        ("disk-slow", _) => ("slow disk", "at"),
        (ACTION, _) => ("action", "at"),
        _ => (&*format!("{kind} fault"), "at"),
    };
    if nodes.is_empty() { noun.to_owned() } else { format!("{noun} {preposition} {nodes}") }
}

/// The words for the time of an anomaly, and the faults that they name.
pub(super) fn timing(
    record: &Record<'_>,
    occurrence: &Occurrence,
    candidates: &Candidates<'_>,
) -> (String, Vec<u32>) {
    let all = &record.windows;
    let words = match occurrence.wrong {
        _ if all.is_empty() && record.plan.is_some() => "without any fault".to_owned(),
        _ if all.is_empty() => String::new(),
        None => format!("in a run with {}", counted(all.len(), "fault")),
        Some((_, to)) if all.iter().all(|fault| fault.start > to) => "before any fault".to_owned(),
        Some(_) if candidates.all.is_empty() => "before any fault took effect".to_owned(),
        Some(_) if candidates.named.is_empty() => {
            format!("noticed after {}", counted(candidates.all.len(), "fault"))
        }
        Some(wrong) => return named(record, wrong, candidates),
    };
    (words, Vec::new())
}

/// `during a partition of n1 and a kill of n2 (and 1 more fault)`
fn named(
    record: &Record<'_>,
    (from, to): Period,
    candidates: &Candidates<'_>,
) -> (String, Vec<u32>) {
    let mut phrases = Vec::new();
    let mut ids = Vec::new();
    let mut previous: Option<(&str, String)> = None;
    for fault in &candidates.named {
        let is_during = fault.stop >= from && (fault.start <= from || fault.stop >= to);
        let relation = if is_during { "during" } else { "after" };
        let title = title(record, fault);
        let article = if title.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
        let is_repeated = previous.as_ref().is_some_and(|(_, other)| *other == title);
        let noun = format!("{} {title}", if is_repeated { "another" } else { article });
        let has_relation = previous.is_some_and(|(word, _)| word == relation);
        phrases.push(if has_relation { noun } else { format!("{relation} {noun}") });
        ids.push(fault.id.0);
        previous = Some((relation, title));
    }
    let mut words = phrases.join(" and ");
    if candidates.all.len() > ids.len() {
        words += &format!(" (and {})", counted(candidates.all.len() - ids.len(), "more fault"));
    }
    (words, ids)
}

/// The steps of the faults that the headline names, and of the next candidates.
pub(super) fn steps(
    record: &Record<'_>,
    proof: &Proof,
    candidates: &Candidates<'_>,
) -> Vec<ExplanationStep> {
    let Candidates { all, named, ambiguity, .. } = candidates;
    let others =
        all.iter().take(*ambiguity).filter(|fault| !named.is_empty() && !named.contains(fault));
    let mut steps = Vec::new();
    for fault in named.iter().chain(others).take(MAX_STEPS) {
        let loss = loss(record, fault);
        // The step of a call has the fault at it, but not the writes that it lost.
        if loss.is_none() && proof.steps.iter().any(|step| step.fault == Some(fault.id.0)) {
            continue;
        }
        let step = |kind, text| ExplanationStep {
            kind,
            time_ns: Some(fault.start.0),
            text,
            fault: Some(fault.id.0),
            ..ExplanationStep::default()
        };
        steps.push(ExplanationStep {
            period_ns: Some((fault.start.0, fault.stop.0)),
            affected: fault.nodes.iter().map(|node| fault.names.name(*node)).collect(),
            ..step(StepKind::Fault, description(record, fault))
        });
        steps.extend(loss.map(|text| step(StepKind::Loss, text)));
    }
    steps
}

/// `kill of n1, the last known leader, until 2.100 s`
fn description(record: &Record<'_>, fault: &Window) -> String {
    let args = args(record, fault);
    let mut details = Vec::new();
    if !fault.nodes.is_empty() && record.timeline.leaders_at(fault.start) == fault.nodes {
        let plural = if fault.nodes.len() == 1 { "" } else { "s" };
        details.push(format!("the last known leader{plural}"));
    }
    // The title suffices if its nodes are cut off from the others.
    let own = fault.names.join(&fault.nodes, " ");
    // The title says as much if there are two sides, and its nodes are one of them.
    let is_implied = |sides: &str| {
        let sides = Vec::from_iter(sides.split(" | "));
        sides.len() == 2 && sides.contains(&&*own)
    };
    let sides = fault.names.sides(args).filter(|_| !is_bridge(record, fault));
    details.extend(sides.clone().filter(|sides| !is_implied(sides)));
    for (name, before) in TELLING_ARGS {
        if let Some(value) = args.get(name).and_then(Value::str).filter(|value| *value != "100%") {
            details.push(format!("{before}{}", inert::brief(rounded(value), 70)));
        }
    }
    details.extend((!fault.remark.is_empty()).then(|| fault.remark.clone()));
    if fault.healed {
        let word = match &*fault.kind {
            KILL | STOP | POWER_FAILURE => "restarted at",
            PARTITION if sides.is_some() => "cut off until",
            _ => "until",
        };
        details.push(format!("{word} {}", fault.stop));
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
        let with_count = |name| match names.clone().filter(|other| *other == name).count() {
            times @ 2.. if omitted.is_some() => {
                format!("{} ({times} times)", inert::brief(name, 60))
            }
            _ => inert::brief(name, 60),
        };
        let mut names = Vec::from_iter(names.clone().map(with_count).collect::<BTreeSet<_>>());
        names.extend(omitted.map(str::to_owned));
        listed(&names)
    };
    let mut text = format!("not synced, and lost: {}", writes(&state.lost));
    if !state.survived.is_empty() {
        text += &format!("; survived: {}", writes(&state.survived));
    }
    if state.needs_posix {
        text += " (only in the disk model posix)";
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

/// A factor with two decimals, and a long duration in seconds; any other text as it is.
fn rounded(value: &str) -> String {
    let milliseconds = value.strip_suffix("ms").and_then(|it| it.parse::<f64>().ok());
    if let Some(milliseconds) = milliseconds.filter(|it| it.abs() >= 10_000.0) {
        return format!("{:.0} s", milliseconds / 1000.0);
    }
    let factor = value.parse::<f64>().ok().filter(|factor| factor.fract() != 0.0);
    factor.map_or_else(|| value.to_owned(), |factor| format!("{factor:.2}"))
}
