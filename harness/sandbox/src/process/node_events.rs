//! [`NodeEvent`]: the events of nodes' processes, reported in the order in which they occur.

use std::fmt;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, MutexGuard};

use danso_vocab::NodeId;
use nix::sys::signal::Signal;

use crate::network::{Destination, Destinations};
use crate::task::lock;

/// An event of a node's processes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEvent {
    /// The node.
    pub node: NodeId,
    /// The event.
    pub what: NodeEventKind,
}

/// The kinds of events of a node's processes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeEventKind {
    /// Its program was started.
    Up,
    /// It ended on request: how, in words, as in `signal 9 (SIGKILL)`.
    Down(String),
    /// It ended without a request.
    Died {
        /// How.
        status: Death,
        /// The last lines it printed to stderr.
        stderr: String,
    },
    /// All its processes are paused.
    Paused,
    /// All its processes continue.
    Resumed,
}

/// How a node ended without a request. Displayed as in `exit status 1` or `signal 11 (SIGSEGV)`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Death {
    /// Its process ended with this status.
    Status(ExitStatus),
    /// It could not be started, or another system reports its end in these words.
    Other(String),
}

impl Death {
    /// Its exit code, if it has one.
    pub fn code(&self) -> Option<i32> {
        match self {
            Death::Status(status) => status.code(),
            Death::Other(_) => None,
        }
    }
}

impl fmt::Display for Death {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Death::Status(status) => out.write_str(&words(*status)),
            Death::Other(text) => out.write_str(text),
        }
    }
}

/// An exit status in words.
pub fn words(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(number)) => match Signal::try_from(number) {
            Ok(signal) => format!("signal {number} ({signal})"),
            Err(_) => format!("signal {number}"),
        },
        (None, None) => "an unknown exit status".to_owned(),
    }
}

/// Is called with every event as it occurs. Must return at once: the node's next event waits for
/// it.
pub type Listener = Box<dyn FnMut(NodeEvent) + Send>;

/// Reports [`NodeEvent`]. Code that changes the reported state locks it meanwhile, so that the start of
/// a restarted node is not reported before its previous end.
#[derive(Clone, Default)]
pub(super) struct NodeEvents(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    listener: Option<Listener>,
    closing: bool,
    destinations: Destinations,
}

impl NodeEvents {
    /// Reports to this listener, and to no other, from now on.
    pub(super) fn listen(&self, listener: Option<Listener>) {
        lock(&self.0).listener = listener;
    }

    /// From now on, the requested end of a node is not reported.
    pub(super) fn close(&self) {
        lock(&self.0).closing = true;
    }

    pub(super) fn connects(&self, node: NodeId, to: Destination) {
        lock(&self.0).destinations.insert((node, to));
    }

    pub(super) fn take_destinations(&self) -> Destinations {
        std::mem::take(&mut lock(&self.0).destinations)
    }

    /// Locks reporting for the caller until the result is dropped.
    pub(super) fn hold(&self) -> EventReporter<'_> {
        EventReporter(lock(&self.0))
    }
}

/// The exclusive right to report events.
pub(super) struct EventReporter<'a>(MutexGuard<'a, Inner>);

impl EventReporter<'_> {
    /// Reports an event.
    pub(super) fn report(&mut self, node: NodeId, what: NodeEventKind) {
        let stale = self.0.closing && matches!(what, NodeEventKind::Down(_));
        if let Some(listener) = self.0.listener.as_mut().filter(|_| !stale) {
            listener(NodeEvent { node, what });
        }
    }
}
