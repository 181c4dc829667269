//! [`Timeline`]: the phases, faults, node states and leaders of a run, from one pass over its notes.

mod faults;
mod nodes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::point::POINTS;
use danso_vocab::scenario::Scenario;
use danso_vocab::{FaultId, History, NodeId, Note, Time, Value};

pub use self::faults::{Faults, InjectedFault, MissedFault, PointFault};
pub use self::nodes::{NodeEvent, Nodes};
use crate::notes::{Phase, RunNote};

/// The beginning and the end of something.
pub type Period = (Time, Time);

/// What happened in a run besides its operations. Every list is in the order of the history.
#[derive(Clone, Debug, Default)]
pub struct Timeline<'h> {
    /// When each phase began.
    pub phases: Vec<(Time, Phase)>,
    /// The index in the history of each [`Phase::Recovery`].
    pub resumptions: Vec<u32>,
    /// What became of the faults.
    pub faults: Faults<'h>,
    /// What happened to the nodes.
    pub nodes: Nodes<'h>,
    /// The leaders from each time on; none while no node claims to lead.
    pub leaders: Vec<(Time, &'h [NodeId])>,
    /// How many ns the wall clock of a node was ahead at each reading.
    pub clock_offsets: Vec<(Time, NodeId, i64)>,
    /// The writes of nodes to their copies of shared mounts, in words.
    pub shared_writes: Vec<&'h str>,
    /// The state before the load of a system that danso has not started.
    pub opening: Option<&'h BTreeMap<String, Value>>,
    /// Why the run was cut short, if it could record that.
    pub interrupted: Option<&'h str>,
    /// The time limit of the last round of closing operations that did not finish.
    pub closing_limit: Option<Duration>,
    /// The time of the earliest note.
    pub first_note: Option<Time>,
    /// The events that reports list one by one: all but clock readings, points and scenarios.
    pub listing: Vec<ListedEvent<'h>>,
}

/// A note as reports list it, whether or not danso knows its type.
#[derive(Clone, Debug)]
pub struct ListedEvent<'h> {
    /// Its index in the history.
    pub index: u32,
    /// Its time.
    pub time: Time,
    /// Its stored name.
    pub name: &'h str,
    /// The fault that it belongs to.
    pub fault: Option<FaultId>,
    /// The nodes involved.
    pub nodes: &'h [NodeId],
    /// Its stored value.
    pub details: &'h Value,
    /// What it says, if it is about one moment.
    pub what: Option<RunNote<'h>>,
}

impl<'h> Timeline<'h> {
    /// That of a history.
    pub fn new(history: &'h History) -> Timeline<'h> {
        Timeline::from_notes(history.notes())
    }

    /// That of these notes, each with its index and its time. Their run may still be in progress.
    pub fn from_notes(notes: impl Iterator<Item = (u32, Time, &'h Note)>) -> Timeline<'h> {
        let mut timeline = Timeline::default();
        for (index, time, note) in notes {
            timeline.add(index, time, note);
        }
        timeline
    }

    fn add(&mut self, index: u32, time: Time, note: &'h Note) {
        self.first_note = Some(self.first_note.map_or(time, |first| first.min(time)));
        let nodes = note.nodes.as_slice();
        let what = RunNote::from_note(note);
        match what.clone() {
            Some(RunNote::Phase(phase)) => {
                self.phases.push((time, phase));
                if phase == Phase::Recovery {
                    self.resumptions.push(index);
                    self.closing_limit = None;
                }
            }
            // They only serve the monitor of recovery.
            Some(RunNote::FaultBegins(_) | RunNote::FaultWithdrawn(_) | RunNote::NodesReady(_)) => {
                return;
            }
            Some(RunNote::LoadExhausted) => {}
            Some(RunNote::Interrupted(reason)) => {
                self.interrupted = self.interrupted.or(Some(reason))
            }
            Some(RunNote::Opening(state)) => self.opening = Some(state),
            Some(RunNote::ClosingStopped(limit)) => self.closing_limit = Some(limit),
            Some(RunNote::Node(what)) => self.nodes.events.push(NodeEvent { time, nodes, what }),
            Some(RunNote::Leaders) => self.leaders.push((time, nodes)),
            Some(RunNote::SharedWrite(words)) => self.shared_writes.push(words),
            Some(RunNote::ClockOffset(ahead)) => {
                self.clock_offsets.extend(nodes.iter().map(|node| (time, *node, ahead)));
                return;
            }
            Some(RunNote::FaultsSkipped(ids)) => self.faults.skipped.extend(ids),
            Some(
                of_fault @ (RunNote::Injected(_)
                | RunNote::Healed(_)
                | RunNote::FaultFailed(_)
                | RunNote::PointMissed(_)),
            ) => {
                if let Some(id) = note.fault {
                    self.faults.add(id, time, nodes, &of_fault);
                }
            }
            None if note.f == POINTS || note.f == Scenario::NOTE => return,
            None => {}
        }
        self.listing.push(ListedEvent {
            index,
            time,
            name: &note.f,
            fault: note.fault,
            nodes,
            details: &note.value,
            what,
        });
    }

    /// When a phase began, if it did. `Closing` and `End` count only if the load did not resume after them.
    pub fn phase(&self, wanted: Phase) -> Option<Time> {
        let is_repeated = matches!(wanted, Phase::Closing | Phase::End);
        let latest_first = self.phases.iter().rev();
        let mut counting =
            latest_first.take_while(|(_, it)| !is_repeated || *it != Phase::Recovery);
        counting.find(|(_, phase)| *phase == wanted).map(|(time, _)| *time)
    }

    /// When a phase began for the first time.
    pub fn first_phase(&self, wanted: Phase) -> Option<Time> {
        self.phases.iter().find(|(_, phase)| *phase == wanted).map(|(time, _)| *time)
    }

    /// The nodes that led at the last poll until `time`.
    pub fn leaders_at(&self, time: Time) -> &'h [NodeId] {
        self.leaders.iter().rfind(|(since, _)| *since <= time).map_or(&[], |(_, nodes)| nodes)
    }

    /// The changes of leaders, without the periods in which there was none.
    pub fn known_leaders(&self) -> Vec<(Time, &'h [NodeId])> {
        self.leaders.iter().copied().filter(|(_, nodes)| !nodes.is_empty()).collect()
    }

    /// The nodes that any note names.
    pub fn named_nodes(&self) -> BTreeSet<NodeId> {
        let mut nodes = BTreeSet::new();
        nodes.extend(self.listing.iter().flat_map(|event| event.nodes));
        nodes.extend(self.clock_offsets.iter().map(|(_, node, _)| node));
        nodes
    }
}
