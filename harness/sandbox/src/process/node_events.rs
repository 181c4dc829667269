//! [`NodeEvent`]: the events of nodes' processes, reported in the order in which they occur.

use std::sync::{Arc, Mutex, MutexGuard};

use danso_vocab::NodeId;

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
        /// How, in words: `exit status 1`, `signal 11 (SIGSEGV)`.
        status: String,
        /// The last lines it printed to stderr.
        stderr: String,
    },
    /// All its processes are paused.
    Paused,
    /// All its processes continue.
    Resumed,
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
