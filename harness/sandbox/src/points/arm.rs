//! [`Arm`]: a point at which a fault waits; [`Hit`]: the call that has reached it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use danso_vocab::point::{Message, Point};
use danso_vocab::{NodeId, Time};
use nix::sys::socket::MsgFlags;
use tokio::sync::Notify;

use super::message::{Channel, Command};
use crate::network::HeldMessage;
use crate::task::lock;

/// The call to hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arm {
    /// Its point; see [`Point::matches`].
    pub point: Point,
    /// The nodes that may make it. They need not run yet.
    pub nodes: Vec<NodeId>,
    /// Its number among the matching calls of one node, from 1. Calls are counted from the moment
    /// of arming, across restarts.
    pub nth: u64,
    /// Only calls match whose last point on a file before them, in the same start, is this one.
    pub preceded_by: Option<Point>,
    /// Only calls match that the process with this command line makes during the first start of its
    /// node. What the node wrote before the first point of that process is made durable.
    pub first_start: Option<String>,
}

/// Which calls between services count for an [`Arm`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestFilter {
    /// The message to hold.
    pub message: Message,
    /// Not those whose operation has had a call held.
    pub once_per_op: bool,
    /// Not those of a node that is starting.
    pub skips_starts: bool,
}

/// What the controller knows of an [`Arm`].
pub(super) struct ArmState {
    pub(super) arm: Arm,
    pub(super) filter: RequestFilter,
    progress: Mutex<Progress>,
    changed: Notify,
}

struct Progress {
    counts: BTreeMap<NodeId, u64>,
    /// Whether the next call that is due is held.
    is_waiting: bool,
    hit: Option<Hit>,
}

impl ArmState {
    pub(super) fn new(arm: Arm, filter: RequestFilter) -> ArmState {
        let progress = Progress { counts: BTreeMap::new(), is_waiting: true, hit: None };
        ArmState { arm, filter, progress: Mutex::new(progress), changed: Notify::new() }
    }

    /// The command that arms it under this number.
    pub(super) fn command(&self, arm: u64) -> Command {
        let preceded_by = self.arm.preceded_by.as_ref().map(Point::to_string);
        let first_start = self.arm.first_start.clone();
        Command::Arm { arm, point: self.arm.point.to_string(), preceded_by, first_start }
    }

    /// Counts a matching call of a node. Returns its number if it is due; it must then be kept.
    pub(super) fn count_call(&self, node: NodeId) -> Option<u64> {
        let mut progress = lock(&self.progress);
        let count = progress.counts.entry(node).or_default();
        *count += 1;
        Some(*count).filter(|nth| progress.is_waiting && *nth >= self.arm.nth)
    }

    pub(super) fn keep(&self, hit: Hit) {
        let mut progress = lock(&self.progress);
        (progress.is_waiting, progress.hit) = (false, Some(hit));
        self.changed.notify_one();
    }

    pub(super) async fn hit(&self) -> Hit {
        loop {
            {
                let mut progress = lock(&self.progress);
                if let Some(hit) = progress.hit.take() {
                    return hit;
                }
                progress.is_waiting = true;
            }
            self.changed.notified().await;
        }
    }

    pub(super) fn count(&self) -> u64 {
        lock(&self.progress).counts.values().copied().max().unwrap_or_default()
    }
}

/// A call that is held before it takes effect; the other threads of its node continue. It is
/// resumed when the last hit of it is dropped. If its node is killed first, it never takes effect.
#[derive(Debug)]
pub struct Hit {
    /// The node.
    pub node: NodeId,
    /// The point, with its whole name.
    pub point: Point,
    /// Its number among the matching calls of the node.
    pub nth: u64,
    /// The last points on files before it in this start, oldest first, without repetitions in a row.
    pub preceding: Vec<Point>,
    /// Whether the node was starting.
    pub during_start: bool,
    pub(super) call: Held,
}

#[derive(Debug)]
pub(super) enum Held {
    System(Arc<HeldCall>),
    Request(HeldRequest),
}

/// A call between services, of which one message waits in the network.
#[derive(Debug)]
pub struct HeldRequest {
    /// Its number in the log of calls.
    pub number: u64,
    /// The node that it is for. A call that has a client belongs to the node at its other end.
    pub callee: NodeId,
    /// Whether one end is a client of the workload.
    pub has_client: bool,
    /// Which message waits.
    pub message: Message,
    /// That message.
    pub segments: HeldMessage,
    pub(super) ops: Vec<Time>,
    pub(super) key_seed: Option<u64>,
}

impl Hit {
    /// The call, if it is one between services.
    pub fn request(&self) -> Option<&HeldRequest> {
        match &self.call {
            Held::Request(request) => Some(request),
            Held::System(_) => None,
        }
    }

    /// As [`Hit::request`].
    pub fn into_request(self) -> Option<HeldRequest> {
        match self.call {
            Held::Request(request) => Some(request),
            Held::System(_) => None,
        }
    }

    /// Lets the call take effect, unless another arm holds it too. Returns whether it was still
    /// waiting.
    pub fn resume(self) -> bool {
        let Held::System(call) = self.call else { return true };
        match Arc::try_unwrap(call) {
            Ok(call) => call.answer(&Command::Resume { call: call.id }),
            Err(shared) => shared.is_waiting(),
        }
    }

    /// Makes a system call fail with this error, without any effect. Returns whether it was still
    /// waiting.
    pub fn fail(self, errno: i32) -> bool {
        // A call that returned 0 would appear to have succeeded.
        matches!(&self.call, Held::System(call) if call.finish(errno.max(1)))
    }
}

/// A call that waits for its answer.
#[derive(Debug)]
pub(super) struct HeldCall {
    /// The channel of the start in which it was made.
    channel: Arc<Channel>,
    id: u64,
    is_answered: AtomicBool,
}

impl HeldCall {
    pub(super) fn new(channel: Arc<Channel>, id: u64) -> Arc<HeldCall> {
        Arc::new(HeldCall { channel, id, is_answered: AtomicBool::new(false) })
    }

    /// Ends the call without performing it: with this error, or with success if it is 0.
    pub(super) fn finish(&self, errno: i32) -> bool {
        self.answer(&Command::Return { call: self.id, errno })
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.is_answered.load(Ordering::Relaxed) && self.channel.is_open()
    }

    fn answer(&self, command: &Command) -> bool {
        !self.is_answered.swap(true, Ordering::Relaxed)
            && self.channel.send(command, MsgFlags::empty()).is_ok()
    }
}

impl Drop for HeldCall {
    fn drop(&mut self) {
        self.answer(&Command::Resume { call: self.id });
    }
}
