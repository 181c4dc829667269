//! Which part of the cluster each fault of a run affected, and how long the cluster took to recover.

use std::time::Duration;

use danso_record::Timeline;
use danso_vocab::{History, NodeId, Time};

/// A shorter one can have other causes.
const MIN_INTERRUPTION: Duration = Duration::from_millis(50);

/// The part of the cluster that a fault affected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultRole {
    /// A node that led at that time, and no majority.
    Leader,
    /// Nodes that did not lead, and no majority.
    Others,
    /// A majority, but not all.
    Majority,
    /// All nodes.
    All,
}

impl FaultRole {
    pub(crate) const ALL: [FaultRole; 4] =
        [FaultRole::Leader, FaultRole::Others, FaultRole::Majority, FaultRole::All];

    /// The word in reports and stored files.
    pub(crate) fn word(self) -> &'static str {
        match self {
            FaultRole::Leader => "leader",
            FaultRole::Others => "others",
            FaultRole::Majority => "majority",
            FaultRole::All => "all",
        }
    }

    pub(crate) fn from_word(word: &str) -> Option<FaultRole> {
        FaultRole::ALL.into_iter().find(|role| role.word() == word)
    }

    pub(crate) fn new(affected: &[NodeId], leaders: &[NodeId], count: usize) -> FaultRole {
        if affected.len() >= count {
            FaultRole::All
        } else if affected.len() * 2 > count {
            FaultRole::Majority
        } else if affected.iter().any(|node| leaders.contains(node)) {
            FaultRole::Leader
        } else {
            FaultRole::Others
        }
    }
}

/// A kind of fault and the part of the cluster it affected.
pub(crate) type Combination = (String, FaultRole);

/// A fault with an observed effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FaultWindow {
    pub(crate) kind: String,
    pub(crate) role: FaultRole,
    pub(crate) start: Time,
    pub(crate) stop: Time,
}

/// The faults that took effect, in order of their start.
pub(crate) fn windows(timeline: &Timeline<'_>, count: usize) -> Vec<FaultWindow> {
    let effective = timeline.faults.injected.iter().filter(|fault| fault.took_effect());
    let windows = effective.filter_map(|fault| {
        Some(FaultWindow {
            kind: fault.what.kind.to_owned(),
            role: FaultRole::new(fault.nodes, timeline.leaders_at(fault.time), count),
            start: fault.time,
            stop: fault.healed()?,
        })
    });
    windows.collect()
}

/// How long the cluster usually takes to serve again: from the beginning of a fault of a few nodes,
/// or the end of one of a majority, until an operation that began later succeeds. `None` if it was
/// hardly interrupted.
pub(crate) fn recovery(history: &History, windows: &[FaultWindow]) -> Option<Duration> {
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
    let recovered = |window: &FaultWindow| {
        let few = matches!(window.role, FaultRole::Leader | FaultRole::Others);
        let lost = if few { window.start } else { window.stop };
        let next = served.partition_point(|(began, _)| *began < lost);
        Some(served.get(next)?.1.since_start().saturating_sub(lost.since_start()))
    };
    let mut times: Vec<Duration> = windows.iter().filter_map(recovered).collect();
    times.retain(|time| *time >= MIN_INTERRUPTION);
    times.sort();
    times.get(times.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use danso_vocab::event::note;
    use danso_vocab::{Call, Event, FaultId, Note, Outcome, Process, Value};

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
        let found: Vec<_> = windows(&Timeline::new(&history), 3)
            .into_iter()
            .map(|window| (window.kind, window.role, window.start.0, window.stop.0))
            .collect();
        let wanted = [
            ("kill", FaultRole::Leader, 2, 4),
            ("pause", FaultRole::Others, 5, 6),
            ("loss", FaultRole::Majority, 9, 10),
        ];
        assert_eq!(found, wanted.map(|(kind, role, from, to)| (kind.to_owned(), role, from, to)));
        for role in FaultRole::ALL {
            assert_eq!(FaultRole::from_word(role.word()), Some(role));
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
        let window = |role, from, to| FaultWindow {
            kind: "kill".to_owned(),
            role,
            start: ms(from),
            stop: ms(to),
        };
        let time =
            |windows: &[FaultWindow]| recovery(&history, windows).map(|time| time.as_millis());
        assert_eq!(time(&[window(FaultRole::Leader, 100, 950)]), Some(800));
        assert_eq!(time(&[window(FaultRole::All, 100, 950)]), Some(60));
        assert_eq!(
            time(&[window(FaultRole::Others, 5, 8), window(FaultRole::All, 100, 2_000)]),
            None
        );
    }
}
