//! How a proof lies in time among the faults. Times show no cause, so the words are "during" and "after".

use std::collections::BTreeSet;

use danso_vocab::event::note;
use danso_vocab::stored::{ExplanationStep, StepKind};
use danso_vocab::words::counted;
use danso_vocab::{Time, Value};

use super::proof::Proof;
use crate::windows::Window;
use crate::{Record, inert};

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

/// The words for the time of the anomaly, the faults that they name, and the steps of the faults. None
/// of these began after the anomaly was complete.
pub(super) fn relate(
    record: &Record<'_>,
    all: &[Window],
    proof: &Proof,
) -> (String, Vec<u32>, Vec<ExplanationStep>) {
    let only = |words: &str| (words.to_owned(), Vec::new(), Vec::new());
    let Some(first) = all.first() else {
        return only(if record.plan.is_some() { "without any fault" } else { "" });
    };
    let Some((from, to)) = proof.wrong else {
        let kinds: BTreeSet<_> = all.iter().map(|fault| inert::brief(&fault.kind, 24)).collect();
        return only(&format!(
            "in a run with {} ({})",
            counted(all.len() as u64, "fault"),
            listed(&Vec::from_iter(kinds))
        ));
    };
    if to < first.start {
        return only("before any fault");
    }
    let previous = proof.previous.unwrap_or(from).min(from);
    let begun = || all.iter().filter(|fault| fault.start <= to);
    let is_direct = |fault: &Window| Some(fault.id) == proof.fault_at_call.or(proof.fault_at_node);
    let mut near: Vec<&Window> =
        begun().filter(|fault| fault.stop >= previous || is_direct(fault)).collect();
    let is_here = |fault: &Window| {
        fault.nodes.iter().any(|node| proof.nodes.contains(&fault.names.name(*node)))
    };
    let is_during =
        |fault: &Window| fault.stop >= from && (fault.start <= from || fault.stop >= to);
    let losses =
        record.history.notes().filter(|(_, _, note)| !writes(&note.value, "lost").is_empty());
    let losses: BTreeSet<_> = losses.filter_map(|(_, _, note)| note.fault).collect();
    near.sort_by_cached_key(|it| {
        let (is_loss, is_over) = (losses.contains(&it.id), it.stop < from);
        (
            !is_direct(it),
            had_no_effect(record, it),
            !is_loss,
            is_over,
            !is_over && !is_here(it),
            it.start,
        )
    });
    if near.is_empty() {
        near.extend(begun().max_by_key(|fault| fault.stop));
    }
    let mut words: Vec<String> = Vec::new();
    let mut named = Vec::new();
    for fault in near.iter().take(MAX_NAMED) {
        let title = title(record, fault);
        let article = if title.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
        let text =
            format!("{} {article} {title}", if is_during(fault) { "during" } else { "after" });
        if words.is_empty() || !words.contains(&text) && proof.fault_at_call.is_none() {
            words.push(text);
            named.push(fault.id.0);
        }
    }
    if let [first, second] = &mut words[..]
        && let Some((word, rest)) = second.split_once(' ')
        && first.starts_with(word)
    {
        *second = rest.to_owned();
    }
    let mut timing = words.join(" and ");
    timing.extend(
        (near.len() > named.len()).then(|| {
            format!(" (and {})", counted((near.len() - named.len()) as u64, "more fault"))
        }),
    );
    let beginning = proof.steps.iter().find_map(|step| step.time_ns).map_or(from, Time);
    let earlier: Vec<_> =
        begun().rev().filter(|it| it.stop >= beginning && !near.contains(it)).collect();
    // The calls have the faults at them. Later faults are then left out.
    let shown = near.into_iter().chain(earlier).filter(|it| {
        let is_drawn = proof.steps.iter().any(|step| step.fault == Some(it.id.0));
        let is_later =
            proof.steps.iter().all(|step| step.op.is_none() || step.time_ns < Some(it.start.0));
        if is_drawn {
            losses.contains(&it.id)
        } else {
            is_direct(it) || proof.fault_at_call.is_none() || !is_later
        }
    });
    (timing, named, shown.take(MAX_STEPS).flat_map(|it| steps(record, it)).collect())
}

/// The beginning of a fault, and the writes that it lost.
fn steps(record: &Record<'_>, fault: &Window) -> Vec<ExplanationStep> {
    let notes = || record.history.notes();
    let args = args(record, fault);
    let leader =
        notes().filter(|(_, time, note)| note.f == note::LEADER && *time <= fault.start).last();
    let mut details = Vec::from_iter(
        leader
            .filter(|it| !fault.nodes.is_empty() && it.2.nodes == fault.nodes)
            .map(|_| "the last known leader".to_owned()),
    );
    // The title suffices if its nodes are cut off from the others.
    let own = format!("{} | ", fault.names.join(&fault.nodes, " "));
    details.extend(
        fault
            .names
            .sides(args)
            .filter(|it| it.strip_prefix(&own).is_none_or(|rest| rest.contains('|'))),
    );
    details.extend(
        TELLING_ARGS.iter().filter_map(|name| {
            Some(format!("{name} {}", inert::brief(args.get(name)?.str()?, 70)))
        }),
    );
    details.extend(fault.healed.then(|| format!("until {}", fault.stop)));
    details.extend(had_no_effect(record, fault).then(|| "no observed effect".to_owned()));
    let step = |kind, text| ExplanationStep {
        kind,
        time_ns: Some(fault.start.0),
        text,
        fault: Some(fault.id.0),
        ..ExplanationStep::default()
    };
    let title = title(record, fault);
    details.retain(|it| !title.ends_with(it));
    details.insert(0, title);
    let (lost, survived) = (writes(args, "lost"), writes(args, "survived"));
    let mut text = format!("not synced, and lost: {}", listed(&lost));
    text.extend((!survived.is_empty()).then(|| format!("; survived: {}", listed(&survived))));
    if let [node] = fault.nodes[..] {
        text = text.replace(&format!(" {node}: "), " ");
    }
    let loss = (!lost.is_empty()).then(|| step(StepKind::Loss, text));
    [step(StepKind::Fault, details.join(", "))].into_iter().chain(loss).collect()
}

fn had_no_effect(record: &Record<'_>, fault: &Window) -> bool {
    fault.healed && record.results.faults.iter().any(|it| it.id == fault.id && !it.took_effect())
}

/// The unsynced writes with this fate in the note of a fault, without their ranges of bytes.
fn writes(args: &Value, fate: &str) -> Vec<String> {
    let all = args.get("unsynced").and_then(|it| it.get(fate)?.list()).unwrap_or_default();
    let all = all.iter().filter_map(|it| it.str()?.split(',').next());
    Vec::from_iter(all.map(|it| inert::brief(it, 60)).collect::<BTreeSet<_>>())
}

/// The arguments in the note of its injection.
fn args<'r>(record: &Record<'r>, fault: &Window) -> &'r Value {
    let mut notes = record.history.notes().map(|(_, _, note)| note);
    notes
        .find(|note| note.fault == Some(fault.id) && *note.f == fault.kind)
        .map_or(&Value::Nil, |note| &note.value)
}
