//! [`NodeNote`]: what happened to a node.

use danso_vocab::event::note;
use danso_vocab::point::VERSION;
use danso_vocab::{Note, Value};
use strum::IntoStaticStr;

use super::text;

const READY: &str = "node-ready";
const EXITED: &str = "node-exited";
const STARTED_TOO_EARLY: &str = "node-started-too-early";
const LOST: &str = "node-lost";
const STUCK: &str = "node-stuck";
const NOT_RECOVERED: &str = "not-recovered";
const SYNCS_UNSEEN: &str = "syncs-unseen";

/// What happened to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeNote<'a> {
    /// Its process started.
    Up,
    /// It serves again after a restart. Only runs whose faults wait for that record it.
    Ready,
    /// danso ended its process, in this way.
    Down(&'a str),
    /// It terminated on its own.
    Crashed(Exit<'a>),
    /// It terminated on its own and is restarted, as its test asks.
    Exited(Exit<'a>),
    /// It terminated during a start while a dependency was down, and is started again after that.
    StartedTooEarly(Exit<'a>),
    /// The connection to its host was lost, so its state is unknown.
    Lost(Exit<'a>),
    /// Its processes were paused.
    Paused,
    /// They were resumed.
    Resumed,
    /// After healing, it is idle and does not serve.
    Stuck(Stuck<'a>),
    /// It was not ready after healing, for this reason.
    NotRecovered(&'a str),
    /// It starts with this version.
    Version(&'a str),
    /// Its `sync` and `syncfs` cannot be intercepted. The text names what contains such a call.
    SyncsUnseen(Option<&'a str>),
}

/// How a process terminated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exit<'a> {
    /// Its exit status or signal, in words.
    pub status: &'a str,
    /// The end of its standard output.
    pub stdout: &'a str,
    /// The end of its standard error.
    pub stderr: &'a str,
}

/// What is known of a node that is stuck.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stuck<'a> {
    /// How long danso waited, in words.
    pub waited: &'a str,
    /// The last answer to its probe.
    pub answer: &'a str,
    /// The end of its output.
    pub output: &'a str,
}

/// The state of the process of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum NodeState {
    /// It runs.
    Up,
    /// danso ended it, or is about to restart it.
    Down,
    /// It terminated unexpectedly.
    Crashed,
    /// It exists, but does not run.
    Paused,
}

impl NodeState {
    /// Its word in reports.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl<'a> NodeNote<'a> {
    /// The state of the node from now on, if this changes it.
    pub fn state(self) -> Option<NodeState> {
        match self {
            NodeNote::Up | NodeNote::Resumed => Some(NodeState::Up),
            NodeNote::Down(_) | NodeNote::Exited(_) | NodeNote::StartedTooEarly(_) => {
                Some(NodeState::Down)
            }
            NodeNote::Crashed(_) => Some(NodeState::Crashed),
            NodeNote::Paused => Some(NodeState::Paused),
            _ => None,
        }
    }

    /// Whether the process of the node has ended.
    pub fn is_end(self) -> bool {
        matches!(self.state(), Some(NodeState::Down | NodeState::Crashed))
    }

    pub(super) fn from_note(note: &'a Note) -> Option<NodeNote<'a>> {
        let field = |name| text(&note.value, name);
        let words = note.value.str().unwrap_or_default();
        let exit =
            || Exit { status: field("status"), stdout: field("stdout"), stderr: field("stderr") };
        Some(match &*note.f {
            note::NODE_UP => NodeNote::Up,
            READY => NodeNote::Ready,
            note::NODE_DOWN => NodeNote::Down(words),
            note::NODE_CRASHED => NodeNote::Crashed(exit()),
            EXITED => NodeNote::Exited(exit()),
            STARTED_TOO_EARLY => NodeNote::StartedTooEarly(exit()),
            LOST => NodeNote::Lost(exit()),
            note::NODE_PAUSED => NodeNote::Paused,
            note::NODE_RESUMED => NodeNote::Resumed,
            STUCK => NodeNote::Stuck(Stuck {
                waited: field("waited"),
                answer: field("answer"),
                output: field("output"),
            }),
            NOT_RECOVERED => NodeNote::NotRecovered(words),
            VERSION => NodeNote::Version(words),
            SYNCS_UNSEEN => NodeNote::SyncsUnseen(note.value.str()),
            _ => return None,
        })
    }

    /// Its note, without the node.
    pub fn note(self) -> Note {
        let map = |fields: [(&'static str, &str); 3]| {
            Value::from_entries(fields.map(|(name, text)| (name, text.into())))
        };
        let of_exit = |Exit { status, stdout, stderr }| {
            map([("status", status), ("stdout", stdout), ("stderr", stderr)])
        };
        let (name, value) = match self {
            NodeNote::Up => (note::NODE_UP, Value::Nil),
            NodeNote::Ready => (READY, Value::Nil),
            NodeNote::Down(how) => (note::NODE_DOWN, how.into()),
            NodeNote::Crashed(exit) => (note::NODE_CRASHED, of_exit(exit)),
            NodeNote::Exited(exit) => (EXITED, of_exit(exit)),
            NodeNote::StartedTooEarly(exit) => (STARTED_TOO_EARLY, of_exit(exit)),
            NodeNote::Lost(exit) => (LOST, of_exit(exit)),
            NodeNote::Paused => (note::NODE_PAUSED, Value::Nil),
            NodeNote::Resumed => (note::NODE_RESUMED, Value::Nil),
            NodeNote::Stuck(Stuck { waited, answer, output }) => {
                (STUCK, map([("waited", waited), ("answer", answer), ("output", output)]))
            }
            NodeNote::NotRecovered(reason) => (NOT_RECOVERED, reason.into()),
            NodeNote::Version(version) => (VERSION, version.into()),
            NodeNote::SyncsUnseen(caller) => (SYNCS_UNSEEN, caller.map_or(Value::Nil, Value::from)),
        };
        Note::new(name, value)
    }
}
