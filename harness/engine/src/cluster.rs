//! [`Cluster`]: a running target.
//!
//! Some of its modules observe the nodes for the judge, or for faults:
//!
//! | module | what it does |
//! | --- | --- |
//! | `stuck` | distinguishes a node that does not recover from a slow one |
//! | `stacks` | takes the stacks of nodes that no longer answer |
//! | `writes` | decides whether a fault can reach the data of a node |
//! | `half_open` | watches the peers of a node whose power has failed |
//! | `limits` | knows what the limits of resources excuse |
//! | `versions` | selects the version of a node at each start |

mod acknowledged;
mod bypass;
mod containers;
mod dependencies;
mod foreign;
mod half_open;
pub mod inspect;
mod jobs;
mod leaders;
mod limits;
mod names;
mod no_proxy;
mod not_ready;
mod points;
mod restart;
mod shared_mounts;
mod skipping;
mod stacks;
mod start_failure;
mod stuck;
mod unseen_syncs;
mod unsupported;
mod versions;
mod waits;
mod writes;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use danso_sandbox::clock::Clocks;
use danso_sandbox::container::cleaner::Cleaner;
use danso_sandbox::disk::Disks;
use danso_sandbox::network::shaping::Shaper;
use danso_sandbox::network::{BypassWatch, Network, Party, Processes};
use danso_sandbox::points::Points;
use danso_sandbox::process::cgroup::Groups;
use danso_sandbox::process::{LaunchSpec, LoweredLimits, PYTHON_STACKS, ProcessManager, access};
use danso_sandbox::task::lock;
use danso_sandbox::tmp::PrivateTmp;
use danso_vocab::plan::Rules;
use danso_vocab::{FaultId, NodeId};
use futures_util::future::join_all;
use tokio::sync::RwLock;

use self::acknowledged::Acknowledged;
use self::inspect::assertions::Assertions;
use self::leaders::Leaders;
pub use self::not_ready::NotReady;
use self::restart::Restarts;
pub(crate) use self::stacks::SilentNodes;
use self::versions::Versions;
use self::writes::Writes;
use crate::poll::Poll;
use crate::record::run_dir::RunDir;
use crate::target::action::ActionLog;
use crate::target::parts::TargetParts;
use crate::target::roles::Roles;
use crate::target::{Fut, Member, StopPolicy};

/// The pause between two probes of a starting node is this part of the wait so far, within these
/// bounds: probes take processor time from a node that is slow to start.
const READY_POLL_DIVISOR: u32 = 25;
const READY_POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_READY_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long one readiness check may take; a target may have a shorter timeout.
const READY_PROBE_TIMEOUT: Duration = Duration::from_secs(6);
/// How long a target's hook may take.
const HOOK_TIMEOUT: Duration = Duration::from_secs(15);

/// A running target: members, their processes, their network. Nemeses act on it.
pub struct Cluster {
    /// The definition of the system under test.
    pub target: Arc<TargetParts>,
    /// The members, in order.
    pub members: Vec<Member>,
    /// Their roles.
    pub roles: Roles,
    /// The deadline of the plan, and what it does with idle time and half-open connections.
    pub rules: Rules,
    /// Whether a fault has begun that may break the connections of clients.
    pub(crate) has_disturbed_clients: std::sync::atomic::AtomicBool,
    /// Their processes.
    pub processes: ProcessManager,
    /// Their network.
    pub network: Arc<dyn Network>,
    /// Their disks, if any fault needs them.
    pub disks: Disks,
    /// Their clocks, if this run needs them.
    pub clocks: Clocks,
    /// The notes of the changes of those that have ended, until they are recorded.
    pub(crate) clock_changes: Mutex<Vec<danso_vocab::Note>>,
    /// Their points, if this run records them.
    pub points: Points,
    /// Whether faults begin at calls between services.
    pub(crate) holds_requests: bool,
    /// The limits of their resources, as lowered by faults.
    pub lowered_limits: LoweredLimits,
    /// Their control groups, if any fault needs them.
    pub groups: Option<Groups>,
    /// Their temporary folders, if these are private.
    pub(crate) tmp: Option<Arc<PrivateTmp>>,
    /// The assertions of their programs, if the run reads them.
    pub(crate) assertions: Option<Arc<Assertions>>,
    /// The faults that have crashed a first start, and their nodes.
    pub(crate) first_crashes: Mutex<BTreeMap<FaultId, NodeId>>,
    pub(crate) leaders: Leaders,
    pub(crate) acknowledged: Acknowledged,
    pub(crate) actions: ActionLog,
    /// Held by each fault that changes the members, and exclusively by one that replaces nodes.
    pub(crate) membership: Arc<RwLock<()>>,
    versions: Versions,
    pub(crate) run_dir: RunDir,
    /// The policies that faults apply to links.
    pub(crate) shaper: Arc<Shaper>,
    holds: Mutex<BTreeMap<(NodeId, Hold), u32>>,
    starts: Mutex<BTreeMap<NodeId, Arc<RwLock<()>>>>,
    restarts: Mutex<Restarts>,
    services: Mutex<dependencies::Services>,
    limit_uses: Mutex<limits::LimitUses>,
    writes: Mutex<Writes>,
    pub(crate) half_open: half_open::HalfOpenWatch,
    /// Only in runs with faults of the network `proxy`.
    bypasses: Mutex<Option<io::Result<BypassWatch>>>,
    /// Whether supervisors report each `connect` for that.
    reports_connections: bool,
    /// Whether UDP counts there, as it does for network faults.
    watches_udp: bool,
    pub(crate) has_clocks_only_for_skipping: bool,
    /// Whether the last fault has healed.
    has_healed: AtomicBool,
    /// The last field: it must wait for the end of processes and disks.
    cleaner: Option<Cleaner>,
}

/// States in which several faults at once can hold a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Hold {
    /// It must not run.
    Down,
    /// It must not continue.
    Paused,
}

impl Cluster {
    /// A cluster whose processes are not started yet.
    ///
    /// # Errors
    /// If it has no members, or the manager thread cannot be created.
    pub fn new(
        target: Arc<TargetParts>,
        members: Vec<Member>,
        network: Arc<dyn Network>,
        run_dir: RunDir,
    ) -> io::Result<Cluster> {
        let exe = members.first().map(|m| m.exe.clone());
        let exe = exe.ok_or_else(|| io::Error::other("a cluster without members"))?;
        let shaped = network.clone();
        let shaper = Shaper::new(Box::new(move |policies| shaped.set(policies)));
        Ok(Cluster {
            roles: Roles::new(target.roles.clone()),
            rules: Rules::default(),
            has_disturbed_clients: false.into(),
            acknowledged: Acknowledged::default(),
            actions: ActionLog::default(),
            versions: Versions::new(target.versions.clone()),
            target,
            members,
            processes: ProcessManager::new(exe)?.elsewhere(network.remote()),
            network,
            disks: Disks::default(),
            clocks: Clocks::default(),
            clock_changes: Mutex::default(),
            points: Points::default(),
            holds_requests: false,
            lowered_limits: LoweredLimits::default(),
            groups: None,
            tmp: None,
            assertions: None,
            first_crashes: Mutex::default(),
            leaders: Leaders::default(),
            run_dir,
            shaper,
            holds: Mutex::default(),
            starts: Mutex::default(),
            restarts: Mutex::default(),
            limit_uses: Mutex::default(),
            services: Mutex::default(),
            membership: Arc::default(),
            writes: Mutex::default(),
            half_open: Default::default(),
            bypasses: Mutex::default(),
            reports_connections: false,
            has_clocks_only_for_skipping: false,
            has_healed: AtomicBool::new(false),
            watches_udp: false,
            cleaner: None,
        })
    }

    /// All members' names.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.members.iter().map(|m| m.id).collect()
    }

    /// The processes of each node.
    pub(crate) fn all_processes(&self) -> Processes {
        self.members.iter().map(|it| (it.id, self.processes.processes(it.id))).collect()
    }

    /// The nodes that clients send their requests to; at least one.
    pub fn homes(&self) -> Vec<NodeId> {
        let homes: Vec<_> =
            self.nodes().into_iter().filter(|n| self.target.clients.has_clients(*n)).collect();
        if homes.is_empty() { self.nodes() } else { homes }
    }

    /// Runs `work`, whose shell commands are for these nodes, or for the whole cluster if there are
    /// none. That decides which temporary files the commands see.
    pub(crate) async fn for_nodes<T>(&self, nodes: &[NodeId], work: Fut<'_, T>) -> T {
        match &self.tmp {
            Some(tmp) => tmp.scope(nodes, work).await,
            None => work.await,
        }
    }

    /// The member called `node`.
    ///
    /// # Errors
    /// If the cluster has no such member.
    pub fn member(&self, node: NodeId) -> Result<&Member, String> {
        let member = self.members.get(node.index());
        member
            .ok_or_else(|| format!("{node} is not a member of a cluster of {}", self.members.len()))
    }

    /// A node's data directory, as processes outside the node see it.
    pub fn data(&self, node: NodeId) -> PathBuf {
        let disk = self.disks.get(node).filter(|disk| disk.is_here());
        disk.map_or_else(|| self.run_dir.data(node), |disk| disk.seen())
    }

    /// Starts the process of `node`, if the target has processes. Returns whether it has.
    ///
    /// # Errors
    /// One line: what could not be started, and why.
    pub fn start(&self, node: NodeId) -> Result<bool, String> {
        self.start_delayed(node, Duration::ZERO)
    }

    /// Like [`Cluster::start`], but the program is started only after `delay`; until then the node
    /// counts as running.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start_delayed(&self, node: NodeId, delay: Duration) -> Result<bool, String> {
        let member = self.member(node)?;
        let TargetParts { program, config, .. } = &**self.next_program(node);
        let Some(command) = program.command(member)? else { return Ok(false) };
        let (data, logs) = (self.run_dir.data(node), self.run_dir.node(node));
        std::fs::create_dir_all(&data).map_err(|e| format!("{}: {e}", data.display()))?;
        for (path, text) in config.files(member)? {
            let unwritable = |e: io::Error| format!("{}: {e}", path.display());
            path.parent().map_or(Ok(()), std::fs::create_dir_all).map_err(unwritable)?;
            std::fs::write(&path, text).map_err(unwritable)?;
        }
        if let Some(user) = command.user {
            access::may_enter(user, &data)?;
            std::os::unix::fs::chown(&data, Some(user), Some(user))
                .map_err(|e| format!("{} cannot be given to user {user}: {e}", data.display()))?;
        }
        member.printed.mark();
        let mut spec = LaunchSpec::new(command, data);
        spec.name = node.to_string();
        spec.delay = delay;
        if self.takes_stacks() {
            // The node's own variables come later, and take precedence.
            let (name, value) = PYTHON_STACKS;
            spec.env.insert(0, (name.to_owned(), value.to_owned()));
        }
        spec.reports_connections = self.reports_connections;
        let mut assertions_file = None;
        if let Some(assertions) =
            self.assertions.as_ref().filter(|_| self.network.remote().is_none())
        {
            let equipped = assertions.equip(node, &logs, spec.user, &mut spec.env);
            assertions_file =
                Some(equipped.map_err(|e| format!("{node}: its file of assertions: {e}"))?);
        }
        spec.limits = self.lowered_limits.for_node(node);
        spec.cgroups = self.groups.as_ref().map(|g| g.for_node(node)).unwrap_or_default();
        spec.network = self.network.namespace(node);
        if let Some(disk) = self.disks.get(node) {
            (spec.users, spec.mounts) = (disk.users(), disk.mounts());
            disk.refresh().map_err(|e| format!("{node}: its disk: {e}"))?;
        } else if let Some(namespace) = self.tmp.as_ref().and_then(|tmp| tmp.namespace(node)) {
            (spec.users, spec.mounts) = (namespace.users(), Some(namespace.mounts()));
        }
        spec.group = self.network.group(node);
        let page = self.clocks.equip(node, &spec.program, &mut spec.env);
        spec.clock = page.map_err(|e| format!("{node}: {e}"))?;
        let points = self.equip_points(node).map_err(|e| format!("{node}: its points: {e}"))?;
        spec.points = points.as_ref().map(|points| points.spec.clone());
        let party = Party::Node(node);
        if let Some(container) = program.container(member)? {
            if !self.clocks.is_empty() && spec.clock.is_none() {
                return Err(format!(
                    "{node}: clock faults in images need ptrace: see `danso doctor`"
                ));
            }
            self.equip_container(party, container, &logs, assertions_file, &mut spec)
                .map_err(|e| format!("{node}: {e}"))?;
        } else {
            self.equip_names(party, &logs, &mut spec)
                .map_err(|e| format!("{}: {e}", logs.display()))?;
        }
        let started = self.processes.start(node, spec, &logs);
        started.map_err(|e| format!("{}: {e}", self.roles.label(node)))?;
        Ok(true)
    }

    /// Waits until `node` is ready.
    ///
    /// # Errors
    /// If it terminates or is not ready in time: the last reason it gave.
    pub async fn ready(&self, node: NodeId, ready_timeout: Duration) -> Result<Duration, NotReady> {
        let member = self.member(node).map_err(NotReady::Invalid)?;
        let name = self.roles.label(node);
        let since = Instant::now();
        let mut last = None;
        let mut extra = Duration::ZERO;
        loop {
            let sent = Instant::now();
            let asked =
                self.for_nodes(std::slice::from_ref(&node), self.program(node).ready(member));
            let answer = tokio::time::timeout(READY_PROBE_TIMEOUT, asked).await;
            let silent = answer.is_err();
            match answer {
                Ok(Ok(())) => {
                    self.points.ready(node);
                    self.has_served(node, sent);
                    return Ok(since.elapsed());
                }
                Ok(Err(reason)) => last = Some(reason),
                Err(_) => {}
            }
            let ours = self.target.program.command(member).map_err(NotReady::Invalid)?.is_some();
            let waits = self.time_for_dependency(node);
            extra = waits.unwrap_or(extra);
            let restarts = waits.is_some() || self.target.nodes.restart_delay(node).is_some();
            if ours && !restarts && self.processes.pid(node).is_none() {
                return Err(NotReady::Ended { name, message: self.last_words(member) });
            }
            if since.elapsed() > ready_timeout + extra {
                let silence = silent.then(|| format!("no answer within {READY_PROBE_TIMEOUT:?}"));
                let why: Vec<_> = last.into_iter().chain(silence).collect();
                let mut why = why.join("; then ");
                why.extend(self.describe_exits(node).map(|exits| format!("; {exits}")));
                return Err(NotReady::TimedOut { name, timeout: ready_timeout, answer: why });
            }
            let pause = since.elapsed() / READY_POLL_DIVISOR;
            let pause = pause.clamp(READY_POLL_INTERVAL, MAX_READY_POLL_INTERVAL);
            // Callers wait again after a timeout, for a node that may never serve.
            let started = self.up_since(node).unwrap_or(since);
            Poll::since(started.into(), pause).pause().await;
        }
    }

    /// Waits until these nodes are ready for the first time.
    ///
    /// # Errors
    /// Why one is not, followed by the last lines of its output.
    pub(crate) async fn started(&self, nodes: &[NodeId]) -> Result<(), String> {
        let ready = nodes
            .iter()
            .map(|node| self.ready(*node, self.target.timeouts.node_ready_timeout(*node)));
        let failed = nodes.iter().zip(join_all(ready).await);
        let failed = failed.filter_map(|(node, ready)| Some((*node, ready.err()?.to_string())));
        // A node that has ended may be the reason why the others are not ready.
        let Some((node, mut error)) = failed.min_by_key(|(n, _)| self.processes.pid(*n).is_some())
        else {
            return Ok(());
        };
        error += &self.start_details(node);
        Err(error)
    }

    /// The current leaders; `None` if they cannot be determined in time.
    pub(crate) async fn leaders(&self) -> Option<Vec<NodeId>> {
        let probes = self.members.iter().filter_map(|member| {
            let probe = self.for_nodes(
                std::slice::from_ref(&member.id),
                self.target.leaders.is_primary(member)?,
            );
            Some((member.id, Box::pin(probe) as Fut<'_, _>))
        });
        let mut probes: Vec<_> = probes.collect();
        if !probes.is_empty() {
            let is_down = |node| self.target.starts() && self.processes.pid(node).is_none();
            probes.retain(|(node, _)| !self.is_held(*node, Hold::Paused) && !is_down(*node));
            return self.leaders.find(probes).await;
        }
        let ask = |members| {
            tokio::time::timeout(leaders::USUAL_TIMEOUT, self.target.leaders.primaries(members))
        };
        let running = self.members.iter().filter(|m| !self.is_held(m.id, Hold::Paused));
        let running: Vec<_> = running.cloned().collect();
        let found = match ask(&self.members).await {
            Ok(found) => found,
            // The target waits for a paused node.
            Err(_) if (1..self.members.len()).contains(&running.len()) => {
                ask(&running).await.ok()?
            }
            Err(_) => return None,
        };
        self.leaders.remember(&found);
        Some(found)
    }

    /// The current leaders, as far as they can be determined.
    pub async fn primaries(&self) -> Vec<NodeId> {
        self.leaders().await.unwrap_or_default()
    }

    /// The last leader that was found among these nodes.
    pub fn last_leader(&self, among: &[NodeId]) -> Option<NodeId> {
        self.leaders.last(among)
    }

    /// Performs one of the target's hooks on `node`.
    ///
    /// # Errors
    /// One line: the target's error, or that it took too long.
    pub async fn hook(&self, hook: &str, node: NodeId) -> Result<String, String> {
        let done = self.target.commands.hook(hook, self.member(node)?, &self.members);
        let done = tokio::time::timeout(HOOK_TIMEOUT, self.for_nodes(&[node], done)).await;
        let done = done.unwrap_or_else(|_| Err(format!("no answer within {HOOK_TIMEOUT:?}")));
        done.map_err(|e| format!("{hook} {node}: {e}"))
    }

    /// Deletes the data of `node`, which must not run.
    ///
    /// # Errors
    /// One line: what could not be removed.
    pub fn wipe(&self, node: NodeId) -> Result<(), String> {
        let data = self.data(node);
        let wipe = || -> io::Result<()> {
            // Its contents only: the folder itself may be in use.
            for entry in std::fs::read_dir(&data)? {
                let entry = entry?;
                if entry.file_type()?.is_dir() {
                    std::fs::remove_dir_all(entry.path())?;
                } else {
                    std::fs::remove_file(entry.path())?;
                }
            }
            Ok(())
        };
        match wipe() {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(format!("{} cannot be emptied: {error}", data.display()));
            }
            _ => {}
        }
        // The next power failure must not restore the removed files.
        match self.disks.get(node) {
            Some(disk) => disk.settle().map_err(|e| format!("{node}: its disk: {e}")),
            None => Ok(()),
        }
    }

    /// Adds one fault that holds `node` in this state; returns whether it is the first.
    pub fn hold(&self, node: NodeId, hold: Hold) -> bool {
        let mut holds = lock(&self.holds);
        let count = holds.entry((node, hold)).or_default();
        *count += 1;
        *count == 1
    }

    /// Whether any fault holds `node` in this state.
    pub fn is_held(&self, node: NodeId, hold: Hold) -> bool {
        lock(&self.holds).contains_key(&(node, hold))
    }

    /// How many faults hold `node` in this state.
    pub fn holds(&self, node: NodeId, hold: Hold) -> u32 {
        lock(&self.holds).get(&(node, hold)).copied().unwrap_or_default()
    }

    /// Removes one fault that holds `node` in this state; returns whether it was the last.
    pub fn release(&self, node: NodeId, hold: Hold) -> bool {
        let mut holds = lock(&self.holds);
        let Some(count) = holds.get_mut(&(node, hold)) else { return false };
        *count -= 1;
        if *count == 0 {
            holds.remove(&(node, hold));
            return true;
        }
        false
    }

    /// Locked for writing while `node` is started and for reading while it is ended. This prevents
    /// a start that is based on an outdated check from starting a node that must be down.
    pub(crate) fn starts(&self, node: NodeId) -> Arc<RwLock<()>> {
        lock(&self.starts).entry(node).or_default().clone()
    }

    /// From now on, the end of a node is not recorded, and no node is restarted.
    fn close(&self) {
        self.processes.close();
        lock(&self.restarts).closed = true;
    }

    /// Stops all processes with the target's stop signal; kills those that exceed its grace period.
    pub async fn down(&self) {
        self.close();
        let stopping = self.members.iter().map(|m| async move {
            // Waits for a restart in progress.
            let starts = self.starts(m.id);
            let _none = starts.read().await;
            let StopPolicy { signal, grace } = self.target.nodes.stop_policy(m.id);
            if let Err(error) = self.processes.stop(m.id, signal, grace).await {
                tracing::warn!(%error, node = %m.id, "could not be stopped");
            }
        });
        join_all(stopping).await;
    }
}
