//! [`Generator`]: produces a client's next request.

use std::time::Duration;

use crate::{Call, NodeId, Outcome, Rng};

/// What to do now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Call this.
    Invoke(Call),
    /// Wait this long, then request the next step.
    Wait(Duration),
    /// No more calls.
    Done,
}

/// A stream of calls for one worker. The stream depends on the worker's own seed and, where a
/// generator chooses to, on what that worker observed: never on time or on other workers.
pub trait Generator: Send {
    /// The next step.
    fn next(&mut self, rng: &mut Rng) -> Step;

    /// Reports the outcome of a call of this worker.
    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let _ = (call, outcome);
    }

    /// The node for the call that [`Generator::next`] returned last, numbered like
    /// [`WorkerInfo::home`]; `None` for the worker's home. A worker has one client for each node
    /// that it calls.
    fn node(&self) -> Option<NodeId> {
        None
    }

    /// The call with which it gives up what it holds when the load ends. The load may resume much later.
    #[doc(hidden)]
    fn wind_down(&mut self) -> Option<Call> {
        None
    }

    /// Whether a client may choose another call on the same key in place of the last one.
    #[doc(hidden)]
    fn allows_choice(&self) -> bool {
        false
    }

    /// Reports the call that the client has chosen. The error says why the workload lacks it.
    #[doc(hidden)]
    fn accept_choice(&mut self, call: &Call) -> Result<(), String> {
        let _ = call;
        Ok(())
    }
}

/// The worker that a generator belongs to. With it workers can write values that no other worker
/// writes, and divide the requests that every node must receive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorkerInfo {
    /// This worker, from 0.
    pub worker: u32,
    /// All workers.
    pub workers: u32,
    /// The nodes that have clients: all of the cluster, or those of the clients' role.
    pub nodes: u16,
}

impl WorkerInfo {
    /// The node that this worker sends its first request to. If clients use only one role, this is
    /// its number among the nodes of that role.
    pub fn home(self) -> NodeId {
        NodeId((self.worker % u32::from(self.nodes.max(1))) as u16 + 1)
    }

    /// Whether this worker is the first of those with the same home: it sends the requests that
    /// every node must receive exactly once.
    pub fn is_first_at_home(self) -> bool {
        self.worker < u32::from(self.nodes.max(1))
    }
}
