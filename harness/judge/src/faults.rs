//! What became of each planned fault, and whether it had an effect.

mod failover;

use std::collections::BTreeSet;

use danso_record::notes::NodeNote;
use danso_record::timeline::InjectedFault;
use danso_record::{Timeline, fault};
use danso_vocab::fault::trigger::Trigger;
use danso_vocab::point::PointTable;
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{History, Injection, NodeId, Plan, Start, Time};

use crate::status::JudgedFault;
use crate::{points, postponed};

/// The result of each planned injection, according to the history.
pub(crate) fn reports(history: &History, timeline: &Timeline<'_>, plan: &Plan) -> Vec<JudgedFault> {
    let labels = timeline.faults.injected.iter().filter_map(|fault| fault.what.text("label"));
    let run = Run {
        history,
        timeline,
        points: PointTable::from_history(history),
        labels: labels.collect(),
    };
    let mut reports: Vec<_> =
        plan.schedule.injections.iter().map(|injection| run.report(injection)).collect();
    failover::require(timeline, plan, &mut reports);
    reports
}

struct Run<'a> {
    history: &'a History,
    timeline: &'a Timeline<'a>,
    points: Option<PointTable>,
    /// Those of the faults that were injected.
    labels: BTreeSet<&'a str>,
}

impl Run<'_> {
    fn report(&self, injection: &Injection) -> JudgedFault {
        let injected = self.timeline.faults.get(injection.id);
        // A node begins to shut down when it is asked to.
        let is_shutdown = fault::is_shutdown(&injection.fault);
        let start = injected.map(|fault| if is_shutdown { fault.began() } else { fault.time });
        let (status, effect) = match injected.zip(start) {
            Some((fault, start)) => (status(fault), self.effect(fault, start)),
            None => {
                let (status, why) = self.why_not_injected(injection);
                (status, status.effect(&why))
            }
        };
        let report = FaultReport {
            id: injection.id,
            kind: fault::label(&injection.fault).into(),
            nodes: injected.map(|fault| fault.nodes.to_vec()).unwrap_or_default(),
            start,
            stop: injected.and_then(InjectedFault::healed),
            status,
            effect,
        };
        JudgedFault::new(report, fault::is_action(&injection.fault))
    }

    /// What a fault did, in words.
    fn effect(&self, fault: &InjectedFault<'_>, start: Time) -> String {
        let mut words = match (self.timeline.faults.failed.get(&fault.id), fault.healing) {
            (Some((_, why)), _) => why.to_string(),
            (None, Some((_, healed))) => healed.effect.to_owned(),
            (None, None) => "never healed".to_owned(),
        };
        if !fault.took_effect() {
            let crashed: Vec<_> =
                fault.nodes.iter().filter_map(|node| self.crashed(*node, start)).collect();
            if !crashed.is_empty() {
                words += &format!(" ({})", crashed.join(", "));
            }
        }
        match points::began(fault) {
            Some(at_point) => format!("{at_point}; {words}"),
            None => words,
        }
    }

    /// Since when `node` had been down at `time`, if it had terminated unexpectedly.
    fn crashed(&self, node: NodeId, time: Time) -> Option<String> {
        let end = self.timeline.nodes.down_since(node, time)?;
        matches!(end.what, NodeNote::Crashed(_))
            .then(|| format!("{node} was down since it terminated at {}", end.time))
    }

    fn why_not_injected(&self, injection: &Injection) -> (FaultStatus, String) {
        let faults = &self.timeline.faults;
        let trigger = &injection.fault.trigger;
        if faults.skipped.contains(&injection.id) {
            (FaultStatus::Skipped, postponed::effect(self.history).to_owned())
        } else if let Some((_, why)) = faults.failed.get(&injection.id) {
            (FaultStatus::NeverBegan, why.to_string())
        } else if let Some(missed) = faults.missed.get(&injection.id) {
            let why = match fault::first_start(&injection.fault) {
                Some(process) => {
                    points::missed_at_first_start(missed, trigger, process, self.history)
                }
                // A hunt takes its points from earlier runs, so they need no suggestions.
                None if is_from_hunt(injection, trigger) => points::missed(missed, trigger, None),
                None => points::missed(missed, trigger, self.points.as_ref()),
            };
            (FaultStatus::NotReached, why)
        } else if let Start::OnLog { text, .. } = &injection.start {
            (FaultStatus::NeverBegan, format!("never began: no node printed `{text}`"))
        } else {
            points::never_began(trigger, &self.labels)
                .unwrap_or((FaultStatus::NeverBegan, "never began".to_owned()))
        }
    }
}

/// What became of a fault that was injected.
fn status(fault: &InjectedFault<'_>) -> FaultStatus {
    match fault.healing {
        None => FaultStatus::NeverHealed,
        Some((_, healed)) if healed.is_only_applied() => FaultStatus::Applied,
        Some((_, healed)) if healed.took_effect => FaultStatus::TookEffect,
        Some(_) => FaultStatus::NoEffect,
    }
}

/// Whether a fault is an experiment: an optional one, whose label begins with the number of its sequence.
fn is_from_hunt(injection: &Injection, trigger: &Trigger) -> bool {
    let is_numbered =
        trigger.label.as_ref().is_some_and(|label| label.starts_with(|c: char| c.is_ascii_digit()));
    is_numbered && injection.fault.args.get("effect") == Some(&"optional".into())
}
