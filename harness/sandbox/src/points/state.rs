//! [`State`]: what the controller knows of the points of all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Weak};
use std::time::Instant;

use danso_vocab::NodeId;
use danso_vocab::point::{Point, PointRow, PointTable, Sample};
use nix::sys::socket::MsgFlags;

use super::arm::{ArmState, Held, HeldCall, Hit};
use super::message::{Channel, Command, Counters, Report};
use super::serving::FirstStarts;
use crate::disk::{Disk, DiskKind};
use crate::task;

/// The number of samples of one point on one node. Beyond it, every second one is removed.
const MAX_SAMPLES: usize = 300;
/// The number of first samples that are never removed.
const KEPT_SAMPLES: usize = 4;

/// Receives a warning about a node.
type OnWarning = Box<dyn Fn(NodeId, &str) + Send>;

/// The points of one node, in all its starts.
pub(super) struct NodePoints {
    pub(super) counters: Counters,
    /// In the order of their counters.
    pub(super) points: Vec<(Point, Vec<Sample>)>,
    /// The channel of its latest start.
    pub(super) channel: Option<Arc<Channel>>,
}

/// See the [module](self).
pub(super) struct State {
    base: Instant,
    on_warning: OnWarning,
    pub(super) nodes: BTreeMap<NodeId, NodePoints>,
    pub(super) arms: BTreeMap<u64, Arc<ArmState>>,
    /// The number of arms so far.
    pub(super) armed: u64,
    pub(super) disks: BTreeMap<NodeId, Weak<Disk>>,
    pub(super) first_starts: FirstStarts,
    warnings: BTreeSet<String>,
}

impl State {
    pub(super) fn new(base: Instant, on_warning: OnWarning) -> State {
        let (nodes, arms) = (BTreeMap::new(), BTreeMap::new());
        let (disks, first_starts) = (BTreeMap::new(), FirstStarts::default());
        State {
            base,
            on_warning,
            nodes,
            arms,
            armed: 0,
            disks,
            first_starts,
            warnings: BTreeSet::new(),
        }
    }

    /// Sends a command to the supervisors of those of `nodes` that run.
    pub(super) fn send(&self, nodes: &[NodeId], command: &Command) {
        for channel in nodes.iter().filter_map(|node| self.nodes.get(node)?.channel.as_ref()) {
            // If the node has ended, its next start gets the arms anew.
            let _ = channel.send(command, MsgFlags::empty());
        }
    }

    /// Handles up to `limit` reports of `node`. Closes its channel after the last one.
    pub(super) fn receive(&mut self, node: NodeId, limit: usize) {
        let Some(channel) = self.nodes.get(&node).and_then(|n| n.channel.clone()) else { return };
        for _ in 0..limit {
            let handled = match channel.receive() {
                Ok(Some(report)) => self.handle(node, &channel, report),
                Ok(None) => return,
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    self.nodes.entry(node).and_modify(|node| node.channel = None);
                    return;
                }
                Err(error) => Err(error.to_string()),
            };
            if let Err(error) = handled {
                self.warn(node, format!("has points that were not recorded: {error}"));
            }
        }
    }

    fn handle(&mut self, node: NodeId, from: &Arc<Channel>, report: Report) -> Result<(), String> {
        let Some(NodePoints { points, .. }) = self.nodes.get_mut(&node) else { return Ok(()) };
        match report {
            Report::New { point } => points.push((point.parse()?, Vec::new())),
            Report::Sample { counter, nth, during_start } => {
                let (_, samples) = points.get_mut(counter).ok_or("a sample has no point")?;
                add_sample(samples, Sample { nth, time: self.base.elapsed().into(), during_start });
            }
            Report::Held { call, arms, point, preceding, during_start } => {
                // First, so that the call is resumed on every path.
                let call = HeldCall::new(from.clone(), call);
                let point: Point = point.parse()?;
                let preceding = preceding.iter().map(|point| point.parse());
                let preceding: Vec<Point> = preceding.collect::<Result<_, _>>()?;
                for arm in arms.iter().filter_map(|arm| self.arms.get(arm)) {
                    let Some(nth) = arm.count_call(node) else { continue };
                    let (point, preceding) = (point.clone(), preceding.clone());
                    let call = Held::System(call.clone());
                    arm.keep(Hit { node, point, nth, preceding, during_start, call });
                }
            }
            Report::Refused { call, name } => {
                let _call = HeldCall::new(from.clone(), call);
                if let Some(disk) = self.disk(node).filter(|disk| disk.way() == DiskKind::Fuse) {
                    disk.record_unsupported(name).map_err(|error| error.to_string())?;
                }
            }
            Report::Evict { call, inode, range } => {
                let _call = HeldCall::new(from.clone(), call);
                if let Some(disk) = self.disk(node).filter(|disk| disk.way() == DiskKind::Fuse) {
                    disk.evict(inode, range).map_err(|error| error.to_string())?;
                }
            }
            Report::Warning(text) => self.warn(node, text),
            Report::Sync { call, can_fail } => {
                let call = HeldCall::new(from.clone(), call);
                // The kernel syncs other file systems itself.
                if let Some(disk) = self.disk(node).filter(|disk| disk.way() == DiskKind::Fuse) {
                    let syncing = task::spawn_thread("sync", move || sync(&disk, &call, can_fail));
                    syncing.map_err(|error| error.to_string())?;
                }
            }
            Report::SyncWrappers { call } => {
                // On this thread, so that no call of another thread reaches its arm before.
                let _call = HeldCall::new(from.clone(), call);
                if let Some(Err(error)) = self.disk(node).map(|disk| disk.sync()) {
                    self.arms.retain(|_, armed| armed.arm.first_start.is_none());
                    let text = format!("cannot be synced, so no first start is crashed: {error}");
                    self.warn(node, text);
                }
            }
            Report::FirstStart(report) => self.first_starts.add(node, report)?,
        }
        Ok(())
    }

    fn disk(&self, node: NodeId) -> Option<Arc<Disk>> {
        self.disks.get(&node)?.upgrade()
    }

    /// Reports a warning, unless another node or start has caused the same.
    fn warn(&mut self, node: NodeId, text: String) {
        let sentence = format!("{node} {text}");
        if self.warnings.insert(text) {
            (self.on_warning)(node, &sentence);
        }
    }

    /// The points so far.
    pub(super) fn table(&mut self) -> PointTable {
        let mut table = PointTable::default();
        for node in self.nodes.keys().copied().collect::<Vec<_>>() {
            self.receive(node, super::QUEUED_REPORTS);
            match self.nodes[&node].add_to(node, &mut table) {
                Ok(0) => {}
                Ok(_) => self.warn(node, too_many_points()),
                Err(error) => self.warn(node, format!("has counts that cannot be read: {error}")),
            }
        }
        table
    }
}

pub(super) fn add_sample(samples: &mut Vec<Sample>, sample: Sample) {
    if samples.len() >= MAX_SAMPLES {
        let mut keep = (0..).map(|index| index < KEPT_SAMPLES || index % 2 == 1);
        samples.retain(|_| keep.next() == Some(true));
    }
    samples.push(sample);
}

/// Performs a node's `sync` or `syncfs` in place of the kernel, which would sync the whole machine.
fn sync(disk: &Disk, call: &HeldCall, can_fail: bool) {
    if call.is_waiting() {
        call.finish(disk.syncfs(can_fail).map(Option::unwrap_or_default).unwrap_or_else(|error| {
            tracing::warn!(%error, "a disk cannot be synced");
            libc::EIO
        }));
    }
}

fn too_many_points() -> String {
    format!(
        "has more than {} different points: the others are not listed, but faults can begin at them",
        Counters::MAX
    )
}

impl NodePoints {
    /// Adds the rows of this node, and returns the number of calls that are in none.
    fn add_to(&self, node: NodeId, table: &mut PointTable) -> io::Result<u64> {
        for (counter, (point, samples)) in self.points.iter().enumerate() {
            let count = self.counters.read(counter)?;
            table.rows.push(PointRow {
                node,
                point: point.clone(),
                count: count.total,
                during_start: count.during_start,
                samples: samples.clone(),
            });
        }
        let omitted = self.counters.read(Counters::MAX)?.total;
        table.omitted += omitted;
        Ok(omitted)
    }
}
