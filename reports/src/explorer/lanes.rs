//! The states of nodes, for the lanes above the operations: up, down, paused, leading; and the
//! phases of the run.

use std::collections::BTreeMap;

use danso_record::notes::NodeState;
use danso_record::timeline::NodeEvent;
use danso_record::{Record, fault_kind};
use danso_vocab::{NodeId, Time};

/// Kinds of faults whose windows show that nodes were down, if the history does not record that.
const STOPPING_FAULTS: [&str; 3] = [fault_kind::KILL, fault_kind::STOP, fault_kind::POWER_FAILURE];

/// The states of one node over time.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Lane {
    /// Its states, each with start and end.
    pub(crate) states: Vec<(Time, Time, NodeState)>,
    /// The periods in which it was the leader.
    pub(crate) leads: Vec<(Time, Time)>,
}

impl Lane {
    /// Its periods with their names. A node that does not run does not lead, whatever was last known.
    pub(crate) fn periods(&self) -> Vec<(Time, Time, &'static str)> {
        let name = |state| match state {
            NodeState::Up => "up",
            NodeState::Paused => "paused",
            NodeState::Down => "down",
            NodeState::Crashed => "crashed",
        };
        let mut periods: Vec<_> =
            self.states.iter().map(|(from, to, state)| (*from, *to, name(*state))).collect();
        for &(from, to) in &self.leads {
            let later = self.states.partition_point(|(_, end, _)| *end <= from);
            let stop = self.states[later..].iter().find(|(.., state)| *state != NodeState::Up);
            let to = stop.map_or(to, |(start, ..)| to.min(*start));
            if from < to {
                periods.push((from, to, "leader"));
            }
        }
        periods
    }
}

/// The lanes of all nodes about which data exists.
pub(crate) fn lanes(record: &Record<'_>) -> BTreeMap<NodeId, Lane> {
    let end = record.history.end();
    let mut lanes = BTreeMap::<NodeId, Lane>::new();
    for (node, changes) in changes(record) {
        let lane = lanes.entry(node).or_default();
        for (i, (from, state)) in changes.iter().enumerate() {
            let to = changes.get(i + 1).map_or(end, |next| next.0).max(*from);
            match lane.states.last_mut() {
                Some(last) if last.2 == *state => last.1 = to,
                _ => lane.states.push((*from, to, *state)),
            }
        }
    }
    let mut leader: Option<(Time, &[NodeId])> = None;
    let changes = record.timeline.leaders.iter().copied();
    for (time, nodes) in changes.chain([(end, [].as_slice())]) {
        if let Some((from, led)) = leader.replace((time, nodes)) {
            for node in led {
                let leads = &mut lanes.entry(*node).or_default().leads;
                match leads.last_mut() {
                    Some(last) if last.1 == from => last.1 = time,
                    _ => leads.push((from, time)),
                }
            }
        }
    }
    lanes
}

/// The state changes of each node. Where danso does not start the nodes, the history does not record
/// their ends and pauses, so the windows of the faults that cause them are used.
fn changes(record: &Record<'_>) -> BTreeMap<NodeId, Vec<(Time, NodeState)>> {
    let mut changes = BTreeMap::<NodeId, Vec<(Time, NodeState)>>::new();
    let (mut downs, mut pauses) = (false, false);
    for &NodeEvent { time, nodes, what } in &record.timeline.nodes.events {
        let Some(state) = what.state() else { continue };
        downs |= state == NodeState::Down;
        pauses |= state == NodeState::Paused;
        for node in nodes {
            changes.entry(*node).or_default().push((time, state));
        }
    }
    for window in &record.windows {
        let state = match &*window.kind {
            kind if !downs && STOPPING_FAULTS.contains(&kind) => NodeState::Down,
            fault_kind::PAUSE if !pauses => NodeState::Paused,
            _ => continue,
        };
        for node in &window.nodes {
            let changes = changes.entry(*node).or_default();
            changes.push((window.start, state));
            if window.healed {
                changes.push((window.stop, NodeState::Up));
            }
        }
    }
    changes.values_mut().for_each(|changes| changes.sort_by_key(|(time, _)| *time));
    changes
}

/// The phases of the run, each with its start.
pub(crate) fn phases(record: &Record<'_>) -> Vec<(Time, String)> {
    record.timeline.phases.iter().map(|(time, phase)| (*time, phase.word().to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use danso_record::Judgement;
    use danso_vocab::event::note;
    use danso_vocab::{Event, FaultId, History, Note};

    use super::*;

    fn lane(notes: &[(u64, &'static str)]) -> Lane {
        let note = |f| Note::new(f, ()).nodes([NodeId(1)]).fault(FaultId(0));
        let events = notes.iter().map(|(t, f)| (Time(*t), Event::Note(note(*f))));
        let history = History::from_events(events).unwrap();
        let judgement = Judgement::default();
        let record = Record::new("", None, &history, &judgement);
        lanes(&record).remove(&NodeId(1)).unwrap()
    }

    #[test]
    fn notes_tell_how_a_node_fared() {
        let reported = lane(&[
            (1, note::NODE_UP),
            (3, "kill"),
            (4, note::NODE_DOWN),
            (7, note::NODE_UP),
            (8, note::NODE_CRASHED),
            (9, note::HEAL),
        ]);
        assert_eq!(
            reported.states,
            [
                (Time(1), Time(4), NodeState::Up),
                (Time(4), Time(7), NodeState::Down),
                (Time(7), Time(8), NodeState::Up),
                (Time(8), Time(9), NodeState::Crashed),
            ]
        );
    }

    #[test]
    fn windows_tell_where_notes_do_not() {
        let reported = lane(&[(1, note::NODE_UP), (3, "pause"), (5, note::HEAL), (9, note::PHASE)]);
        let states = [
            (Time(1), Time(3), NodeState::Up),
            (Time(3), Time(5), NodeState::Paused),
            (Time(5), Time(9), NodeState::Up),
        ];
        assert_eq!(reported.states, states);
        let old = lane(&[(1, note::NODE_UP), (3, "kill"), (5, note::HEAL), (6, note::NODE_UP)]);
        assert_eq!(old.states[1], (Time(3), Time(5), NodeState::Down));
        assert_eq!(old.states[2], (Time(5), Time(6), NodeState::Up));
    }

    #[test]
    fn leaders_lead_until_another_node_does() {
        let reported = lane(&[(1, note::LEADER), (4, note::LEADER), (9, note::PHASE)]);
        assert_eq!(reported.leads, [(Time(1), Time(9))]);
    }
}
