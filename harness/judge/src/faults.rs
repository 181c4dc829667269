//! The faults of a run: when each was in force, and whether it had an effect.

mod failover;

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis::{self, Trigger};
use danso_vocab::event::note;
use danso_vocab::point::{POINT_MISSED, PointTable};
use danso_vocab::results::FaultReport;
use danso_vocab::stored::FaultStatus;
use danso_vocab::{FaultId, History, Injection, NodeId, Note, Plan, Start, Time, Value};

use super::points;
use super::status::JudgedFault;

/// The result of each planned injection, according to the history.
pub(crate) fn reports(history: &History, plan: &Plan) -> Vec<JudgedFault> {
    let mut notes = BTreeMap::<FaultId, Vec<(Time, &Note)>>::new();
    for (_, time, note) in history.notes() {
        if let Some(id) = note.fault {
            notes.entry(id).or_default().push((time, note));
        }
    }
    let labels = notes.values().flatten().filter_map(|(_, note)| note.value.get("label")?.str());
    let injected: BTreeSet<_> = labels.collect();
    let table = PointTable::from_history(history);
    let report = |i: &Injection| {
        report(history, i, notes.get(&i.id).map_or(&[][..], |n| n), table.as_ref(), &injected)
    };
    let mut reports: Vec<_> = plan.schedule.injections.iter().map(report).collect();
    failover::require(history, plan, &mut reports);
    reports
}

fn report(
    history: &History,
    injection: &Injection,
    notes: &[(Time, &Note)],
    table: Option<&PointTable>,
    injected: &BTreeSet<&str>,
) -> JudgedFault {
    let trigger = Trigger::from_fault(&injection.fault);
    let mut at_point = None;
    let report = FaultReport {
        id: injection.id,
        kind: nemesis::label(&injection.fault).into(),
        nodes: Vec::new(),
        start: None,
        stop: None,
        bit: false,
        effect: "never began".to_owned(),
    };
    let mut fault = JudgedFault::new(report, nemesis::is_action(&injection.fault));
    if let Start::OnLog { text, .. } = &injection.start {
        fault.omit(FaultStatus::NeverBegan, &format!("never began: no node printed `{text}`"));
    } else if let Some((status, why)) = points::never_began(&trigger, injected) {
        fault.omit(status, &why);
    }
    for (time, note) in notes {
        let report = &mut fault.report;
        if note.f == note::HEAL {
            report.stop = Some(*time);
            report.bit = note.value.get("bit").and_then(Value::bool).unwrap_or(false);
            let effect = note.value.get("effect").and_then(Value::str);
            effect.unwrap_or_default().clone_into(&mut report.effect);
        } else if note.f == note::FAULT_FAILED {
            fault.omit(FaultStatus::NeverBegan, note.value.str().unwrap_or_default());
        } else if note.f == POINT_MISSED {
            let why = match nemesis::first_start(&injection.fault) {
                Some(process) => points::missed_at_first_start(note, &trigger, process, history),
                None => points::missed(note, &trigger, table),
            };
            fault.omit(FaultStatus::NotReached, &why);
        } else {
            at_point = points::began(note);
            let requested =
                time_before(*time, note).filter(|_| nemesis::is_shutdown(&injection.fault));
            report.start = requested.or(Some(*time));
            report.nodes.clone_from(&note.nodes);
            "never healed".clone_into(&mut report.effect);
        }
    }
    let report = &mut fault.report;
    if !report.bit
        && let Some(start) = report.start
    {
        let gone = report.nodes.iter().filter_map(|node| gone(history, *node, start));
        let gone: Vec<_> = gone.collect();
        if !gone.is_empty() {
            report.effect = format!("{} ({})", report.effect, gone.join(", "));
        }
    }
    if let Some(at_point) = at_point {
        report.effect = format!("{at_point}; {}", report.effect);
    }
    fault
}

/// Since when `node` had been down at `time`, if it had terminated unexpectedly.
fn gone(history: &History, node: NodeId, time: Time) -> Option<String> {
    let about = history.notes().filter(|(_, at, n)| *at <= time && n.nodes.contains(&node));
    let turns = about.filter(|(_, _, n)| n.f == note::NODE_CRASHED || n.f == note::NODE_UP);
    let (_, at, last) = turns.last()?;
    (last.f == note::NODE_CRASHED).then(|| format!("{node} was down since it terminated at {at}"))
}

/// The time of a note minus the duration of the injection it records.
pub(crate) fn time_before(time: Time, note: &Note) -> Option<Time> {
    let took = u64::try_from(note.value.get(note::TOOK)?.int()?).ok()?;
    Some(Time(time.0.saturating_sub(took)))
}

/// The period in which a fault was in force on all its nodes: until healing began.
pub(crate) fn in_force(history: &History, fault: &FaultReport) -> Option<(Time, Time)> {
    let healed = |(_, time, n): (u32, Time, &Note)| {
        let is = n.fault == Some(fault.id) && n.f == note::HEAL;
        is.then(|| time_before(time, n).unwrap_or(time))
    };
    Some((fault.start?, history.notes().find_map(healed)?))
}
