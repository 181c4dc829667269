//! [`Points`]: records the points of nodes, and holds their calls at armed points.
//!
//! A seccomp filter stops every call of a node that may be a point. The node's supervisor names and
//! counts it, and lets it continue. Only if its point is armed, the controller decides. It also
//! performs `sync` and `syncfs` on the disk of the node, which the kernel does not do for FUSE.
//!
//! | module | process | what it does |
//! | --- | --- | --- |
//! | `calls`, `refused` | | the system calls and their arguments |
//! | `caller`, `descriptors`, `sockets`, `temporary`, `naming` | supervisor | turn a call into a point |
//! | `catalog`, `tracker` | supervisor | count points, answer calls |
//! | `first_start` | supervisor | finds the serving process |
//! | `command_line`, `serving` | both, controller | name that process |
//! | `message` | | what the two processes exchange |
//! | `state`, `arm` | controller | the table of points; arms and held calls |
//! | `requests`, `request_table`, `attribution`, `call_log` | controller | the calls between nodes, which the network reports |
//! | `probe` | controller | whether this machine supports it |
//!
//! A supervisor installs one filter for points, clock faults, `sync` and `connect`, and only if the
//! run needs it.

mod arm;
mod attribution;
mod call_log;
mod call_name;
mod caller;
mod calls;
mod catalog;
mod command_line;
mod descriptors;
mod eviction;
mod first_start;
mod message;
mod naming;
mod probe;
mod refused;
mod request_table;
mod requests;
mod serving;
mod sockets;
mod state;
mod temporary;
mod tracker;

use std::collections::btree_map::Entry;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::Path;
use std::sync::{Arc, Mutex, Weak};
use std::time::Instant;

use danso_vocab::NodeId;
use danso_vocab::point::PointTable;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socketpair};

use self::arm::ArmState;
pub use self::arm::{Arm, HeldRequest, Hit, RequestFilter};
pub use self::attribution::Operation;
pub use self::message::PointSpec;
use self::message::{Channel, Command, Counters, MAX_NAME_BYTES};
pub use self::naming::{can_fail, syncs_all_files};
pub use self::probe::probe;
pub use self::probe::probe_sockets;
pub use self::requests::{Contention, Requests};
pub use self::serving::ServingProcess;
pub use self::sockets::Peers;
use self::state::{NodePoints, State};
pub(crate) use self::tracker::Tracker;
use crate::disk::Disk;
use crate::task;
use crate::task::lock;

/// More reports than a socket can queue.
const QUEUED_REPORTS: usize = 10_000;
/// The number of reports that are handled before other threads get the lock.
const REPORTS_AT_ONCE: usize = 16;

/// The points of a run. By default none are recorded, and nodes get no filter.
#[derive(Clone, Default)]
pub struct Points {
    state: Option<Arc<Mutex<State>>>,
    syncs_only: bool,
    requests: Option<Requests>,
}

/// What one start of a node needs to record points. It must be kept until the start has returned.
#[derive(Debug)]
pub struct Equipment {
    /// For the launch specification.
    pub spec: PointSpec,
    _socket: OwnedFd,
}

impl Points {
    /// Records points from now on, with their times since `base`. `warn` is called once for each
    /// problem, with a node and a sentence about it.
    pub fn new(base: Instant, warn: impl Fn(NodeId, &str) + Send + 'static) -> Points {
        let state = Some(Arc::new(Mutex::new(State::new(base, Box::new(warn)))));
        Points { state, syncs_only: false, requests: None }
    }

    /// Intercepts only `sync` and `syncfs`, for the disks of a run that records no points.
    #[must_use]
    pub fn syncs_only(self) -> Points {
        Points { syncs_only: true, ..self }
    }

    /// Also has the calls between nodes as points.
    #[must_use]
    pub fn with_requests(self, requests: Requests) -> Points {
        Points { requests: Some(requests), ..self }
    }

    /// The calls between nodes, if they are recorded.
    pub fn requests(&self) -> Option<&Requests> {
        self.requests.as_ref()
    }

    /// Sets the disk that the calls of `node` sync.
    pub fn set_disk(&self, node: NodeId, disk: &Arc<Disk>) {
        if let Some(state) = &self.state {
            lock(state).disks.insert(node, Arc::downgrade(disk));
        }
    }

    /// Whether `sync` and `syncfs` reach the disks of nodes.
    pub fn intercept_syncs(&self) -> bool {
        self.state.is_some()
    }

    /// Whether any points are recorded.
    pub fn are_recorded(&self) -> bool {
        self.has_system_calls() || self.requests.is_some()
    }

    /// Whether system calls are recorded.
    pub fn has_system_calls(&self) -> bool {
        self.state.is_some() && !self.syncs_only
    }

    /// Prepares the next start of `node`, which does not run and has its files in `data`. `None` if
    /// no calls are intercepted.
    ///
    /// # Errors
    /// If `data` does not exist, or no descriptors or threads are left.
    pub fn equip(&self, node: NodeId, data: &Path, peers: Peers) -> io::Result<Option<Equipment>> {
        self.requests.iter().for_each(|requests| requests.set_serving(node, false));
        let Some(shared) = &self.state else { return Ok(None) };
        let mut data =
            vec![data.canonicalize()?, std::path::absolute(data)?.components().collect()];
        data.dedup();
        let (ours, theirs) =
            socketpair(AddressFamily::Unix, SockType::SeqPacket, None, SockFlag::SOCK_CLOEXEC)?;
        let channel = Arc::new(Channel(ours));
        let mut state = lock(shared);
        state.receive(node, QUEUED_REPORTS);
        let arms = state.arms.iter().filter(|(_, armed)| armed.arm.nodes.contains(&node));
        let arms = arms.map(|(number, armed)| armed.command(*number)).collect();
        let is_first = !state.nodes.contains_key(&node);
        let points = match state.nodes.entry(node) {
            Entry::Occupied(points) => points.into_mut(),
            Entry::Vacant(place) => {
                let counters = Counters::new()?;
                place.insert(NodePoints { counters, points: Vec::new(), channel: None })
            }
        };
        points.channel = Some(channel.clone());
        let spec = PointSpec {
            syncs_only: self.syncs_only,
            data,
            volumes: Vec::new(),
            peers,
            known: points.points.iter().map(|(point, _)| point.to_string()).collect(),
            socket: theirs.as_raw_fd(),
            counters: points.counters.0.as_raw_fd(),
            is_first,
            arms,
        };
        let shared = Arc::downgrade(shared);
        task::spawn_thread(format!("{node}-points"), move || follow(&shared, node, &channel))?;
        Ok(Some(Equipment { spec, _socket: theirs }))
    }

    /// Notes that `node` serves: its later points are not part of its start.
    pub fn ready(&self, node: NodeId) {
        self.requests.iter().for_each(|requests| requests.set_serving(node, true));
        if let Some(state) = &self.state {
            lock(state).send(&[node], &Command::Ready);
        }
    }

    /// Holds the first call that is due for `arm`, from now until the result is dropped.
    ///
    /// # Errors
    /// If points are not recorded, or a name is too long.
    pub fn arm(&self, arm: Arm) -> Result<Armed, String> {
        let shared = self.state.clone().filter(|_| !self.syncs_only);
        let shared = shared.ok_or("this run does not record points")?;
        if arm.preceded_by.iter().chain([&arm.point]).any(|p| p.name().len() > MAX_NAME_BYTES) {
            return Err(format!(
                "the name of a point has at most {MAX_NAME_BYTES} bytes: leave out leading \
                 directories"
            ));
        }
        if arm.first_start.as_ref().is_some_and(|name| name.len() > command_line::MAX_BYTES) {
            return Err("the name of the process is too long: replace its end by `*`".to_owned());
        }
        let arm = Arc::new(ArmState::new(arm, RequestFilter::default()));
        let mut state = lock(&shared);
        state.armed += 1;
        let number = state.armed;
        state.arms.insert(number, arm.clone());
        state.send(&arm.arm.nodes, &arm.command(number));
        drop(state);
        Ok(Armed { place: Place::Supervisors(shared, number), arm })
    }

    /// As [`Points::arm`], for a call between services.
    ///
    /// # Errors
    /// If those are not recorded.
    pub fn arm_request(&self, arm: Arm, filter: RequestFilter) -> Result<Armed, String> {
        let requests = self.requests.clone().ok_or("this run does not record calls")?;
        let arm = Arc::new(ArmState::new(arm, filter));
        requests.arm(arm.clone());
        Ok(Armed { place: Place::Network(requests), arm })
    }

    /// The points that nodes have reached so far.
    pub fn seen(&self) -> PointTable {
        let mut table = self.state.as_ref().map(|state| lock(state).table()).unwrap_or_default();
        if let Some(requests) = &self.requests {
            let mut rows = requests.rows();
            rows.sort_by_key(|row| row.first());
            table.rows.extend(rows);
            table.rows.sort_by_key(|row| row.node);
        }
        table
    }

    /// The serving processes of first starts, as far as they were known at [`Points::seen`].
    pub fn serving_processes(&self) -> Vec<ServingProcess> {
        self.state.as_ref().map(|state| lock(state).first_starts.serving()).unwrap_or_default()
    }
}

/// Handles the reports of one start until its supervisor or the run has ended.
fn follow(state: &Weak<Mutex<State>>, node: NodeId, channel: &Arc<Channel>) {
    loop {
        // After an error, the attempt to receive finds nothing.
        let _ = poll(&mut [PollFd::new(channel.as_fd(), PollFlags::POLLIN)], PollTimeout::NONE);
        let Some(state) = state.upgrade() else { return };
        let mut state = lock(&state);
        let current = state.nodes.get(&node).and_then(|node| node.channel.as_ref());
        if !current.is_some_and(|current| Arc::ptr_eq(current, channel)) {
            return;
        }
        state.receive(node, REPORTS_AT_ONCE);
    }
}

/// An [`Arm`] in force. Dropping it disarms the point.
pub struct Armed {
    place: Place,
    arm: Arc<ArmState>,
}

/// What holds the calls for an arm.
enum Place {
    /// They know it by this number.
    Supervisors(Arc<Mutex<State>>, u64),
    Network(Requests),
}

impl Armed {
    /// Waits for the first call that is due, on any of the nodes. After that, no call is held until
    /// this is called again, which waits for the next matching call that is not too early. If the
    /// future is dropped, a call that was held meanwhile is kept for the next one.
    pub async fn hit(&mut self) -> Hit {
        self.arm.hit().await
    }

    /// The highest number of matching calls on one node so far.
    pub fn count(&self) -> u64 {
        self.arm.count()
    }
}

impl Drop for Armed {
    fn drop(&mut self) {
        match &self.place {
            Place::Supervisors(shared, number) => {
                let mut state = lock(shared);
                state.arms.remove(number);
                state.send(&self.arm.arm.nodes, &Command::Disarm { arm: *number });
            }
            Place::Network(requests) => requests.disarm(&self.arm),
        }
    }
}
