//! The faults of a lifetime as they happened: when each was in force, and which part of the cluster
//! it affected.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::event::note;
use danso_vocab::{FaultId, History, NodeId, Time, Value};

/// A shorter one can have other causes.
const INTERRUPTION: Duration = Duration::from_millis(50);

/// The part of the cluster that a fault affected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// A node that led at that time, and no majority.
    Leader,
    /// Nodes that did not lead, and no majority.
    Others,
    /// A majority, but not all.
    Majority,
    /// All nodes.
    All,
}

impl Role {
    pub(super) const EVERY: [Role; 4] = [Role::Leader, Role::Others, Role::Majority, Role::All];

    /// The word in reports and stored files.
    pub(super) fn word(self) -> &'static str {
        match self {
            Role::Leader => "leader",
            Role::Others => "others",
            Role::Majority => "majority",
            Role::All => "all",
        }
    }

    pub(super) fn of_word(word: &str) -> Option<Role> {
        Role::EVERY.into_iter().find(|role| role.word() == word)
    }

    fn of(affected: &[NodeId], leaders: &[NodeId], count: usize) -> Role {
        if affected.len() >= count {
            Role::All
        } else if affected.len() * 2 > count {
            Role::Majority
        } else if affected.iter().any(|node| leaders.contains(node)) {
            Role::Leader
        } else {
            Role::Others
        }
    }
}

/// A kind of fault and the part of the cluster it affected.
pub(super) type Combination = (String, Role);

/// A fault with an observed effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Window {
    pub(super) kind: String,
    pub(super) role: Role,
    pub(super) start: Time,
    pub(super) stop: Time,
}

/// The faults that took effect, in order of their start.
pub(super) fn windows(history: &History, count: usize) -> Vec<Window> {
    let mut leaders: &[NodeId] = &[];
    let mut begun = BTreeMap::<FaultId, Window>::new();
    let mut effective = BTreeSet::new();
    for (_, time, noted) in history.notes() {
        if noted.f == note::LEADER {
            leaders = &noted.nodes;
        }
        let Some(id) = noted.fault.filter(|_| noted.f != note::FAULT_FAILED) else { continue };
        if noted.f != note::HEAL {
            let role = Role::of(&noted.nodes, leaders, count);
            let kind = noted.f.to_string();
            begun.insert(id, Window { kind, role, start: time, stop: history.end() });
        } else if let Some(window) = begun.get_mut(&id) {
            window.stop = time;
            if noted.value.get("bit").and_then(Value::bool) == Some(true) {
                effective.insert(id);
            }
        }
    }
    begun.retain(|id, _| effective.contains(id));
    let mut windows: Vec<_> = begun.into_values().collect();
    windows.sort_by_key(|window| window.start);
    windows
}

/// How long the cluster usually takes to serve again: from the beginning of a fault of a few nodes,
/// or the end of one of a majority, until an operation that began later succeeds. `None` if it was
/// hardly interrupted.
pub(super) fn recovery(history: &History, windows: &[Window]) -> Option<Duration> {
    let mut served: Vec<(Time, Time)> = history
        .ops()
        .filter(|op| op.is_ok())
        .filter_map(|op| Some((op.inv_time(), op.res_time()?)))
        .collect();
    served.sort_unstable();
    // The first success among the operations from each one on.
    let mut first = Time(u64::MAX);
    for (_, answered) in served.iter_mut().rev() {
        first = first.min(*answered);
        *answered = first;
    }
    let recovered = |window: &Window| {
        let few = matches!(window.role, Role::Leader | Role::Others);
        let lost = if few { window.start } else { window.stop };
        let next = served.partition_point(|(began, _)| *began < lost);
        Some(served.get(next)?.1.since_start().saturating_sub(lost.since_start()))
    };
    let mut times: Vec<Duration> = windows.iter().filter_map(recovered).collect();
    times.retain(|time| *time >= INTERRUPTION);
    times.sort_unstable();
    times.get(times.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Call, Event, Note, Outcome, Process};

    use super::*;

    #[test]
    fn a_window_has_the_role_of_the_moment() {
        let heal = |id, took_effect: bool| {
            let value = Value::from_entries([("bit", took_effect.into())]);
            Note::new(note::HEAL, value).fault(FaultId(id))
        };
        let (n1, n2) = (NodeId(1), NodeId(2));
        let notes = [
            Note::new(note::LEADER, ()).nodes([n1]),
            Note::new("kill", ()).nodes([n1]).fault(FaultId(0)),
            Note::new(note::LEADER, ()).nodes([n2]),
            heal(0, true),
            Note::new("pause", ()).nodes([n1]).fault(FaultId(1)),
            heal(1, true),
            Note::new("clock", ()).nodes([n1, n2]).fault(FaultId(2)),
            heal(2, false),
            Note::new("loss", ()).nodes([n1, n2]).fault(FaultId(3)),
            heal(3, true),
        ];
        let events = (1..).map(Time).zip(notes.into_iter().map(Event::Note));
        let history = History::from_events(events).unwrap();
        let found: Vec<_> = windows(&history, 3)
            .into_iter()
            .map(|window| (window.kind, window.role, window.start.0, window.stop.0))
            .collect();
        let wanted = [
            ("kill", Role::Leader, 2, 4),
            ("pause", Role::Others, 5, 6),
            ("loss", Role::Majority, 9, 10),
        ];
        assert_eq!(found, wanted.map(|(kind, role, from, to)| (kind.to_owned(), role, from, to)));
        for role in Role::EVERY {
            assert_eq!(Role::of_word(role.word()), Some(role));
        }
    }

    #[test]
    fn the_time_to_recover_is_measured() {
        let ms = |ms: u64| Time(ms * 1_000_000);
        let read = |process, from, to| {
            let process = Process(process);
            let invoke = Event::Invoke { process, node: None, call: Call::new("read", ()) };
            let outcome = Outcome::Ok(Value::Nil);
            [(ms(from), invoke), (ms(to), Event::Complete { process, outcome })]
        };
        let events = [read(1, 10, 20), read(1, 110, 900), read(1, 1_000, 1_010)].concat();
        let history = History::from_events(events).unwrap();
        let window = |role, from, to| Window {
            kind: "kill".to_owned(),
            role,
            start: ms(from),
            stop: ms(to),
        };
        let time = |windows: &[Window]| recovery(&history, windows).map(|time| time.as_millis());
        assert_eq!(time(&[window(Role::Leader, 100, 950)]), Some(800));
        assert_eq!(time(&[window(Role::All, 100, 950)]), Some(60));
        assert_eq!(time(&[window(Role::Others, 5, 8), window(Role::All, 100, 2_000)]), None);
    }
}
