//! [`LoweredLimits`]: soft resource limits, lowered while processes run and restored afterwards.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::sync::Mutex;

use danso_vocab::NodeId;
use nix::unistd::Pid;

use super::launch_spec::{Limit, LimitedResource};
use super::manager::ProcessManager;
use super::prlimit::prlimit;
use crate::task::lock;
use crate::{owner, procfs};

/// Identifies a process by pid and start time, because pids are reused.
type ProcessKey = (Pid, Option<u64>);

/// The limits that active faults have lowered.
#[derive(Debug, Default)]
pub struct LoweredLimits {
    held: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    limits: BTreeMap<(NodeId, LimitedResource), Lowered>,
}

/// A limit of a node that one or more faults have lowered.
#[derive(Debug, Default)]
struct Lowered {
    /// The values requested by the faults; the lowest applies.
    asked: BTreeMap<u64, u64>,
    /// The limits of the processes before the first of these faults.
    before: BTreeMap<ProcessKey, u64>,
    /// The original limit of the node's main process.
    usual: Option<u64>,
}

/// Identifies a limit lowered by one fault: see [`LoweredLimits::lower`].
#[derive(Debug)]
pub struct LoweredLimit {
    node: NodeId,
    resource: LimitedResource,
    id: u64,
}

impl LoweredLimits {
    /// The limits with which `node` must be started.
    pub fn for_node(&self, node: NodeId) -> Vec<Limit> {
        let held = lock(&self.held);
        let limits = held.limits.iter().filter(|((n, _), _)| *n == node);
        let limit = |((_, resource), l): (&(NodeId, LimitedResource), &Lowered)| {
            Some(Limit { resource: *resource, max: *l.asked.values().min()? })
        };
        limits.filter_map(limit).collect()
    }

    /// Lowers a limit of all processes of `node`, and of those it will start, to `max`. Returns
    /// the limit that the kernel then reports for each process.
    ///
    /// # Errors
    /// If the limit cannot be lowered; then nothing is changed.
    pub fn lower(
        &self,
        nodes: &ProcessManager,
        node: NodeId,
        resource: LimitedResource,
        max: u64,
    ) -> io::Result<(LoweredLimit, Vec<(Pid, u64)>)> {
        let mut held = lock(&self.held);
        held.next += 1;
        let id = held.next;
        let lowered = held.limits.entry((node, resource)).or_default();
        lowered.asked.insert(id, max);
        let grip = LoweredLimit { node, resource, id };
        match lowered.apply(nodes, node, resource) {
            Ok(seen) => Ok((grip, seen)),
            Err(error) => {
                let back = held.release(nodes, &grip);
                back.map_err(|e| io::Error::new(e.kind(), format!("{error}; and then: {e}")))?;
                Err(error)
            }
        }
    }

    /// Removes one fault's limit: the original limit applies again, or the lowest of other faults.
    /// Returns the limit that the kernel then reports for each process.
    ///
    /// # Errors
    /// If the limit cannot be changed.
    pub fn release(
        &self,
        nodes: &ProcessManager,
        grip: &LoweredLimit,
    ) -> io::Result<Vec<(Pid, u64)>> {
        lock(&self.held).release(nodes, grip)
    }
}

impl State {
    fn release(
        &mut self,
        nodes: &ProcessManager,
        grip: &LoweredLimit,
    ) -> io::Result<Vec<(Pid, u64)>> {
        let key = (grip.node, grip.resource);
        let Some(lowered) = self.limits.get_mut(&key) else { return Ok(Vec::new()) };
        lowered.asked.remove(&grip.id);
        let seen = lowered.apply(nodes, grip.node, grip.resource)?;
        if lowered.asked.is_empty() {
            self.limits.remove(&key);
        }
        Ok(seen)
    }
}

impl Lowered {
    /// Sets the limit of all processes, including those started in the meantime.
    fn apply(
        &mut self,
        nodes: &ProcessManager,
        node: NodeId,
        resource: LimitedResource,
    ) -> io::Result<Vec<(Pid, u64)>> {
        let max = self.asked.values().min().copied();
        if self.usual.is_none()
            && let Some(main) = nodes.pid(node)
        {
            self.usual = get(main, resource)?.map(|(soft, _)| soft);
        }
        // Without the fault, a node started under the limit would have inherited its init process's
        // limit.
        let given = match nodes.init(node) {
            Some(init) => get(init, resource)?.map(|(soft, _)| soft),
            None => None,
        };
        let mut seen: BTreeMap<ProcessKey, u64> = BTreeMap::new();
        loop {
            let fresh: Vec<ProcessKey> = nodes
                .processes(node)
                .into_iter()
                .map(|pid| (pid, procfs::start_time(pid)))
                .filter(|start_time| !seen.contains_key(start_time))
                .collect();
            if fresh.is_empty() {
                return Ok(seen.into_iter().map(|((pid, _), soft)| (pid, soft)).collect());
            }
            for start_time in fresh {
                let Some((soft, hard)) = get(start_time.0, resource)? else { continue };
                let target = match max {
                    Some(max) => {
                        let before = *self.before.entry(start_time).or_insert(match self.usual {
                            // Inherited from a lowered parent: without the fault it would have the
                            // usual limit.
                            Some(usual) if self.asked.values().any(|asked| *asked == soft) => usual,
                            _ => soft,
                        });
                        max.min(before)
                    }
                    None => self.before.get(&start_time).copied().or(given).unwrap_or(soft),
                };
                set(start_time.0, resource, target.min(hard), hard)?;
                if let Some((soft, _)) = get(start_time.0, resource)? {
                    seen.insert(start_time, soft);
                }
            }
        }
    }
}

/// How many descriptors a process has open.
pub fn open_files(pid: Pid) -> Option<u64> {
    owner::inspect(pid, || Ok(fs::read_dir(format!("/proc/{pid}/fd"))?.count() as u64)).ok()
}

fn number(resource: LimitedResource) -> libc::__rlimit_resource_t {
    match resource {
        LimitedResource::Files => libc::RLIMIT_NOFILE,
        LimitedResource::FileSize => libc::RLIMIT_FSIZE,
    }
}

/// Soft and hard limit; `None` if the process is gone.
fn get(pid: Pid, resource: LimitedResource) -> io::Result<Option<(u64, u64)>> {
    Ok(prlimit(pid, number(resource), None)?.map(|limit| (limit.rlim_cur, limit.rlim_max)))
}

/// Sets both; the hard limit to its current value, since it can never be raised again.
fn set(pid: Pid, resource: LimitedResource, soft: u64, hard: u64) -> io::Result<()> {
    prlimit(pid, number(resource), Some(libc::rlimit { rlim_cur: soft, rlim_max: hard })).map(drop)
}
