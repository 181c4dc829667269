//! The faults of a run: when each was in force, whether it had an effect, and which nodes
//! terminated without any fault that explains it.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::nemesis;
use danso_vocab::event::note;
use danso_vocab::results::FaultReport;
use danso_vocab::{
    Anomaly, FaultId, Finding, History, Injection, NodeId, Note, Plan, Start, Time, Value,
};

use crate::plan::planner::expect::CRASHED;

/// A fault may terminate a node up to this long after it was healed.
const AFTERMATH: Duration = Duration::from_secs(2);

/// The result of each planned injection, according to the history.
pub(super) fn reports(history: &History, plan: &Plan) -> Vec<FaultReport> {
    let mut notes = BTreeMap::<FaultId, Vec<(Time, &Note)>>::new();
    for (_, time, note) in history.notes() {
        if let Some(id) = note.fault {
            notes.entry(id).or_default().push((time, note));
        }
    }
    let report = |i: &Injection| report(history, i, notes.get(&i.id).map_or(&[][..], |n| n));
    plan.schedule.injections.iter().map(report).collect()
}

fn report(history: &History, injection: &Injection, notes: &[(Time, &Note)]) -> FaultReport {
    let mut report = FaultReport {
        id: injection.id,
        kind: nemesis::label(&injection.fault).into(),
        nodes: Vec::new(),
        start: None,
        stop: None,
        bit: false,
        effect: "never began".to_owned(),
    };
    if let Start::OnLog { text, .. } = &injection.start {
        report.effect = format!("never began: no node printed `{text}`");
    }
    for (time, note) in notes {
        if note.f == note::HEAL {
            report.stop = Some(*time);
            report.bit = note.value.get("bit").and_then(Value::bool).unwrap_or(false);
            let effect = note.value.get("effect").and_then(Value::str);
            effect.unwrap_or_default().clone_into(&mut report.effect);
        } else if note.f == note::FAULT_FAILED {
            note.value.str().unwrap_or_default().clone_into(&mut report.effect);
        } else {
            report.start = Some(*time);
            report.nodes.clone_from(&note.nodes);
            "never healed".clone_into(&mut report.effect);
        }
    }
    if !report.bit
        && let Some(start) = report.start
    {
        let gone = report.nodes.iter().filter_map(|node| gone(history, *node, start));
        let gone: Vec<_> = gone.collect();
        if !gone.is_empty() {
            report.effect = format!("{} ({})", report.effect, gone.join(", "));
        }
    }
    report
}

/// Since when `node` had been down at `time`, if it had terminated unexpectedly.
fn gone(history: &History, node: NodeId, time: Time) -> Option<String> {
    let about = history.notes().filter(|(_, at, n)| *at <= time && n.nodes.contains(&node));
    let turns = about.filter(|(_, _, n)| n.f == note::NODE_CRASHED || n.f == note::NODE_UP);
    let (_, at, last) = turns.last()?;
    (last.f == note::NODE_CRASHED).then(|| format!("{node} was down since it terminated at {at}"))
}

/// When the injection of each fault began, where that is recorded. An injection is recorded once it
/// is complete, and the first node it affects may have terminated by then.
fn begun(history: &History) -> BTreeMap<FaultId, Time> {
    let injections = history.notes().filter(|(_, _, n)| n.f != note::HEAL);
    injections.filter_map(|(_, time, n)| Some((n.fault?, time_before(time, n)?))).collect()
}

/// The time of a note minus the duration of the injection it records.
fn time_before(time: Time, note: &Note) -> Option<Time> {
    let took = u64::try_from(note.value.get(note::TOOK)?.int()?).ok()?;
    Some(Time(time.0.saturating_sub(took)))
}

/// The period in which a fault was in force on all its nodes: until healing began.
pub(super) fn in_force(history: &History, fault: &FaultReport) -> Option<(Time, Time)> {
    let healed = |(_, time, n): (u32, Time, &Note)| {
        let is = n.fault == Some(fault.id) && n.f == note::HEAL;
        is.then(|| time_before(time, n).unwrap_or(time))
    };
    Some((fault.start?, history.notes().find_map(healed)?))
}

/// Nodes that terminated although no fault explains it.
pub(super) fn crashes(
    history: &History,
    plan: Option<&Plan>,
    faults: &[FaultReport],
) -> Option<Finding> {
    let begun = begun(history);
    let explained = |time: Time, note: &Note| {
        let injections = plan.iter().flat_map(|plan| &plan.schedule.injections);
        injections.zip(faults).any(|(injection, fault)| {
            let may = nemesis::find(&injection.fault.kind).is_some_and(|n| n.may_crash_nodes());
            let start = begun.get(&fault.id).copied().or(fault.start);
            let during = start.is_some_and(|s| s <= time)
                && fault.stop.is_none_or(|s| time <= s + AFTERMATH);
            may && during && note.nodes.iter().all(|n| fault.nodes.contains(n))
        })
    };
    let crashed = history.notes().filter(|(_, _, n)| n.f == note::NODE_CRASHED);
    let crashed: Vec<_> = crashed.filter(|(_, time, note)| !explained(*time, note)).collect();
    let can_restart = plan.is_some_and(|plan| ["process", "ssh"].contains(&&*plan.target.name));
    let advice = match can_restart {
        true => "; if it relies on being started again, set restart = \"always\"",
        false => "",
    };
    let anomaly = |(_, time, note): &(u32, Time, &Note)| {
        let text = |name| note.value.get(name).and_then(Value::str).unwrap_or_default();
        let node = note.nodes.first().map_or_else(String::new, ToString::to_string);
        let (status, after) = (text("status"), before(faults, *time, note));
        Anomaly {
            name: CRASHED.into(),
            key: None,
            ops: Vec::new(),
            because: format!(
                "node {node} terminated unexpectedly at {time} with {status}{after}: a correct \
                 node keeps running{advice}"
            ),
            explain: text("stderr").lines().map(str::to_owned).collect(),
            figure: None,
        }
    };
    if crashed.is_empty() {
        return None;
    }
    Some(Finding::invalid("nodes", crashed.iter().map(anomaly).collect()))
}

/// The last fault that affected the nodes of this note before `time`, as text.
fn before(faults: &[FaultReport], time: Time, note: &Note) -> String {
    let hit = |f: &&FaultReport| note.nodes.iter().any(|n| f.nodes.contains(n));
    let earlier = faults.iter().filter(hit).filter(|f| f.start.is_some_and(|s| s <= time));
    match earlier.max_by_key(|f| f.start) {
        Some(FaultReport { id, kind, stop: Some(stop), .. }) if *stop <= time => {
            format!(", after fault {id} ({kind}), which ended at {stop}")
        }
        Some(FaultReport { id, kind, .. }) => format!(", during fault {id} ({kind})"),
        None => String::new(),
    }
}
