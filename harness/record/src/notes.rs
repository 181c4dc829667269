//! The notes of a history as types, which their writers and their readers share.
//!
//! What happens at a moment is a [`RunNote`], and part of the [`Timeline`](crate::Timeline). What a run
//! has measured has a type of its own, which usually implements [`Recorded`]. Checkers and users need
//! scenarios, points and warnings, so these are in `danso_vocab`.

mod connections;
mod dependents;
mod fault;
mod first_start;
pub mod inspection;
pub mod late;
mod limit;
mod node;
mod recorded;
mod rehearsal;
mod response;
mod skipped;
mod stacks;
mod unsupported;
mod waiting;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::event::note;
use danso_vocab::point::POINT_MISSED;
use danso_vocab::{FaultId, Note, Time, Value};
use strum::IntoStaticStr;

pub use self::connections::{BypassedProxies, HalfOpenConnection, ReopenedClient};
pub use self::dependents::Dependents;
pub use self::fault::{CrashState, FIRST_START, Healed, Injected, PointHit, PointMiss};
pub use self::first_start::FirstStart;
pub use self::limit::{LimitUse, NodeAtLimit};
pub use self::node::{Exit, NodeNote, NodeState, Stuck};
pub use self::recorded::{DamagedNote, Noted, Recorded};
pub use self::rehearsal::{Exchange, FailedRehearsal};
pub use self::response::UnexpectedResponse;
pub use self::skipped::{SkippedTime, roughly};
pub use self::stacks::{STACKS_FILE, Stacks, ThreadGroup};
pub use self::unsupported::UnsupportedCall;
pub use self::waiting::AwaitedOperation;

const CLOSING_STOPPED: &str = "closing-stopped";
const FAULT_BEGINS: &str = "fault-begins";
const FAULT_WITHDRAWN: &str = "fault-withdrawn";
const FAULTS_SKIPPED: &str = "faults-skipped";
const LOAD_EXHAUSTED: &str = "load-exhausted";
const NODES_READY: &str = "nodes-ready";
const SHARED_WRITE: &str = "shared-write";

/// A phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Phase {
    /// Clients run, and faults are injected.
    Load,
    /// All faults heal, and stopped nodes start.
    Heal,
    /// The closing operations run.
    Closing,
    /// The checks run. Then the nodes are stopped, unless the load resumes.
    End,
    /// The load resumes until operations work again. `Closing` and `End` then follow once more.
    Recovery,
}

impl Phase {
    /// All, in the order in which they first occur.
    pub const ALL: [Phase; 5] =
        [Phase::Load, Phase::Heal, Phase::Closing, Phase::End, Phase::Recovery];

    /// Its word in histories and on screen.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// The name and the value of a note about one moment. Its nodes and its fault are those of the [`Note`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunNote<'a> {
    /// A phase begins.
    Phase(Phase),
    /// The run was cut short, for this reason.
    Interrupted(&'a str),
    /// The state before the load of a system that danso has not started.
    Opening(&'a BTreeMap<String, Value>),
    /// A round of closing operations reached this time limit.
    ClosingStopped(Duration),
    /// Something happened to a node.
    Node(NodeNote<'a>),
    /// The nodes of the note lead from now on.
    Leaders,
    /// The wall clock of a node is this many ns ahead.
    ClockOffset(i64),
    /// A node wrote to its copy of a mount that it should share, as the text describes.
    SharedWrite(&'a str),
    /// All generators of the load have made their last call.
    LoadExhausted,
    /// All nodes have passed their probe in the period without faults that began at this time.
    NodesReady(Time),
    /// This fault may disturb operations from now on.
    FaultBegins(FaultId),
    /// It has only held a call, and is not injected after all.
    FaultWithdrawn(FaultId),
    /// A fault is in force.
    Injected(Injected<'a>),
    /// A fault has healed.
    Healed(Healed<'a>),
    /// A fault could not be injected or healed, for this reason.
    FaultFailed(&'a str),
    /// A fault never began, because no node reached its point.
    PointMissed(PointMiss<'a>),
    /// These generated faults were skipped while they waited for nodes or for operations.
    FaultsSkipped(Vec<FaultId>),
}

impl<'a> RunNote<'a> {
    /// `None` for other notes. Missing details are empty, so that a damaged note of a crash or an
    /// interruption still counts as one.
    pub fn from_note(note: &'a Note) -> Option<RunNote<'a>> {
        let value = &note.value;
        Some(match &*note.f {
            note::PHASE => RunNote::Phase(
                Phase::ALL.into_iter().find(|phase| value.str() == Some(phase.word()))?,
            ),
            note::INTERRUPTED => {
                RunNote::Interrupted(value.str().unwrap_or("for an unknown reason"))
            }
            note::OPENING => RunNote::Opening(value.map()?),
            CLOSING_STOPPED => {
                let millis = value.int().unwrap_or_default().unsigned_abs();
                RunNote::ClosingStopped(Duration::from_millis(millis))
            }
            note::LEADER => RunNote::Leaders,
            note::CLOCK_OFFSET => RunNote::ClockOffset(value.int()?),
            SHARED_WRITE => RunNote::SharedWrite(value.str()?),
            LOAD_EXHAUSTED => RunNote::LoadExhausted,
            NODES_READY => RunNote::NodesReady(Time(value.int()?.try_into().ok()?)),
            FAULT_BEGINS => RunNote::FaultBegins(FaultId(value.int()?.try_into().ok()?)),
            FAULT_WITHDRAWN => RunNote::FaultWithdrawn(FaultId(value.int()?.try_into().ok()?)),
            note::HEAL => RunNote::Healed(Healed::from_value(value)),
            note::FAULT_FAILED => RunNote::FaultFailed(value.str().unwrap_or_default()),
            POINT_MISSED => RunNote::PointMissed(PointMiss::from_value(value)),
            FAULTS_SKIPPED => {
                let ids = value.list()?.iter().filter_map(|id| id.int()?.try_into().ok());
                RunNote::FaultsSkipped(ids.map(FaultId).collect())
            }
            _ if let Some(of_node) = NodeNote::from_note(note) => RunNote::Node(of_node),
            kind if note.fault.is_some() => RunNote::Injected(Injected { kind, args: value }),
            _ => return None,
        })
    }

    /// Its note, without nodes or a fault.
    pub fn note(self) -> Note {
        match self {
            RunNote::Phase(phase) => Note::new(note::PHASE, phase.word()),
            RunNote::Interrupted(reason) => Note::new(note::INTERRUPTED, reason),
            RunNote::Opening(state) => Note::new(note::OPENING, Value::Map(state.clone())),
            RunNote::ClosingStopped(limit) => Note::new(CLOSING_STOPPED, limit.as_millis() as i64),
            RunNote::Node(of_node) => of_node.note(),
            RunNote::Leaders => Note::new(note::LEADER, ()),
            RunNote::ClockOffset(ahead) => Note::new(note::CLOCK_OFFSET, ahead),
            RunNote::SharedWrite(words) => Note::new(SHARED_WRITE, words),
            RunNote::LoadExhausted => Note::new(LOAD_EXHAUSTED, ()),
            RunNote::NodesReady(since) => Note::new(NODES_READY, since.0.cast_signed()),
            RunNote::FaultBegins(id) => Note::new(FAULT_BEGINS, i64::from(id.0)),
            RunNote::FaultWithdrawn(id) => Note::new(FAULT_WITHDRAWN, i64::from(id.0)),
            RunNote::Injected(Injected { kind, args }) => Note::new(kind.to_owned(), args.clone()),
            RunNote::Healed(healed) => Note::new(note::HEAL, healed.to_value()),
            RunNote::FaultFailed(reason) => Note::new(note::FAULT_FAILED, reason),
            RunNote::PointMissed(miss) => Note::new(POINT_MISSED, miss.to_value()),
            RunNote::FaultsSkipped(ids) => {
                let ids = ids.iter().map(|id| Value::Int(id.0.into()));
                Note::new(FAULTS_SKIPPED, Value::List(ids.collect()))
            }
        }
    }
}

/// A text in a map; empty without one.
fn text<'a>(map: &'a Value, name: &str) -> &'a str {
    map.get(name).and_then(Value::str).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_note_is_read_as_it_was_written_under_its_released_name() {
        let exit = Exit { status: "signal 6", stdout: "stdout: a", stderr: "b" };
        let stuck = Stuck { waited: "9s", answer: "503", output: "c" };
        let took = Duration::from_nanos(7);
        let healed = Healed { took_effect: true, is_checked: false, effect: "gone", took };
        let args = Value::from_entries([("mode", "drop".into())]);
        for (name, typed) in [
            ("phase", RunNote::Phase(Phase::Closing)),
            ("interrupted", RunNote::Interrupted("SIGINT")),
            ("opening", RunNote::Opening(args.map().unwrap())),
            ("closing-stopped", RunNote::ClosingStopped(Duration::from_secs(3))),
            ("leader", RunNote::Leaders),
            ("clock-offset", RunNote::ClockOffset(-4)),
            ("shared-write", RunNote::SharedWrite("n1 wrote to /x")),
            ("load-exhausted", RunNote::LoadExhausted),
            ("nodes-ready", RunNote::NodesReady(Time(9))),
            ("fault-begins", RunNote::FaultBegins(FaultId(2))),
            ("fault-withdrawn", RunNote::FaultWithdrawn(FaultId(2))),
            ("partition", RunNote::Injected(Injected { kind: "partition", args: &args })),
            ("heal", RunNote::Healed(healed)),
            ("fault-failed", RunNote::FaultFailed("no leader")),
            (
                "point-missed",
                RunNote::PointMissed(PointMiss { point: "fsync a", nth: 2, count: 1 }),
            ),
            ("faults-skipped", RunNote::FaultsSkipped(vec![FaultId(3)])),
            ("node-up", RunNote::Node(NodeNote::Up)),
            ("node-ready", RunNote::Node(NodeNote::Ready)),
            ("node-down", RunNote::Node(NodeNote::Down("killed"))),
            ("node-crashed", RunNote::Node(NodeNote::Crashed(exit))),
            ("node-exited", RunNote::Node(NodeNote::Exited(exit))),
            ("node-lost", RunNote::Node(NodeNote::Lost(exit))),
            ("node-paused", RunNote::Node(NodeNote::Paused)),
            ("node-resumed", RunNote::Node(NodeNote::Resumed)),
            ("node-stuck", RunNote::Node(NodeNote::Stuck(stuck))),
            ("not-recovered", RunNote::Node(NodeNote::NotRecovered("no answer"))),
            ("version", RunNote::Node(NodeNote::Version("3.5"))),
            ("syncs-unseen", RunNote::Node(NodeNote::SyncsUnseen(Some("start.sh")))),
            ("syncs-unseen", RunNote::Node(NodeNote::SyncsUnseen(None))),
        ] {
            let note = typed.clone().note().fault(FaultId(0));
            assert_eq!((&*note.f, RunNote::from_note(&note)), (name, Some(typed)));
        }
    }

    #[test]
    fn a_crash_without_details_is_a_crash() {
        let crash = RunNote::Node(NodeNote::Crashed(Exit::default()));
        assert_eq!(RunNote::from_note(&Note::new(note::NODE_CRASHED, 7)), Some(crash));
    }
}
