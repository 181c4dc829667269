//! [`Timekeeper`]: the thread of the controller that advances the clocks while the run is idle.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use danso_vocab::NodeId;
use nix::sys::prctl::set_timerslack;
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::follower::{Entered, entered};
use super::idle::{ProcessorTimes, Threads};
use super::tcp::{Connections, End};
use super::true_now;
use crate::clock::due::Due;
use crate::clock::page::Page;
use crate::clock::skew::{MONOTONIC, WALL, now};
use crate::clock::waits::sockets::SocketWaits;
use crate::network::{Network, Party};
use crate::procfs;
use crate::seccomp::unfiltered::spawn_unfiltered;

/// The pauses between two looks grow in this range while the run is not idle.
const SHORTEST_PAUSE: Duration = Duration::from_micros(25);
const LONGEST_PAUSE: Duration = Duration::from_millis(1);
/// A shorter step would not be worth its scan.
const SHORTEST_STEP_NS: i64 = 200_000;
/// This much time may be skipped without another look at TCP. It adds to the latency of a packet.
const UNCHECKED_NS: i64 = 5_000_000;

/// What the timekeeper must know of a run.
pub trait Surroundings: Send + Sync {
    /// As [`ProcessManager::interceptors`](crate::process::ProcessManager::interceptors).
    fn interceptors(&self) -> Vec<(NodeId, Option<Pid>)>;

    /// Whether a fault keeps all traffic between two parties from its receiver.
    fn separates(&self, one: Party, other: Party) -> bool;

    /// Whether the run depends on a keepalive after this time, on a connection with these addresses.
    fn needs_keepalive(&self, local: SocketAddr, remote: SocketAddr, after: Duration) -> bool;
}

/// Why no time is skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// Threads run, or their waits are too short.
    Activity,
    /// TCP has something to deliver.
    Tcp,
    /// A wait keeps the true time, or the start of a node is delayed.
    TrueWait,
}

/// What has kept a [`Timekeeper`] from skipping more.
#[derive(Clone, Debug, Default)]
pub struct Delays {
    /// The true time for which each obstacle has lasted.
    pub obstacles: BTreeMap<Obstacle, Duration>,
    /// How often a wait of each node was due. `None` stands for the controller and its other programs.
    pub wakeups: BTreeMap<Option<NodeId>, u64>,
}

/// The thread that advances the clocks while the run is idle. Dropping it stops the thread.
pub struct Timekeeper {
    stops: Arc<AtomicBool>,
    thread: Option<JoinHandle<io::Result<Delays>>>,
}

impl Timekeeper {
    /// Begins to skip time in a process that has [entered](super::enter) such a run. `pages` are those of the
    /// nodes' clocks, and `network` is a switch.
    ///
    /// # Errors
    /// If it cannot observe the run.
    pub fn start(
        surroundings: Arc<dyn Surroundings>,
        pages: Vec<(NodeId, PathBuf)>,
        network: &dyn Network,
    ) -> io::Result<Timekeeper> {
        let entered =
            entered().ok_or_else(|| io::Error::other("this process has the true clocks"))?;
        let (mut namespaces, mut nodes, mut addresses) =
            (Vec::new(), BTreeMap::new(), BTreeMap::new());
        for (node, page) in pages {
            nodes.insert(node, Page::open(&page)?);
            addresses.insert(network.listen(node, 0).ip(), Party::Node(node));
        }
        for party in addresses.values().copied().chain([Party::Clients, Party::Control]) {
            let namespace = network.namespace_of(party);
            namespaces.push((
                party,
                namespace.ok_or_else(|| io::Error::other("this needs the network switch"))?,
            ));
        }
        let connections = Connections::new(&namespaces)?;
        let stops = Arc::new(AtomicBool::new(false));
        let stopped = stops.clone();
        let keep = move || {
            let mut steps = Steps {
                entered,
                surroundings,
                nodes,
                addresses,
                connections,
                threads: Threads::new()?,
                socket_waits: SocketWaits::default(),
                times: ProcessorTimes::new(),
                searched: ProcessorTimes::new(),
                owners: BTreeMap::new(),
                woken: BTreeMap::new(),
                announced: BTreeMap::new(),
                tcp_checked: 0,
                delays: Delays::default(),
            };
            steps.take_until(&stopped)?;
            Ok(steps.delays)
        };
        Ok(Timekeeper { stops, thread: Some(spawn_unfiltered("timekeeper", keep)?) })
    }

    /// Stops it.
    ///
    /// # Errors
    /// If it has stopped early, so that the rest of the run had the true time.
    pub fn finish(mut self) -> io::Result<Delays> {
        self.stop()
    }

    fn stop(&mut self) -> io::Result<Delays> {
        self.stops.store(true, Ordering::Relaxed);
        let Some(thread) = self.thread.take() else { return Ok(Delays::default()) };
        thread.join().unwrap_or_else(|_| Err(io::Error::other("the timekeeper panicked")))
    }
}

impl Drop for Timekeeper {
    fn drop(&mut self) {
        if let Err(error) = self.stop() {
            tracing::warn!(%error, "time was no longer skipped");
        }
    }
}

/// The state of the thread.
struct Steps {
    entered: &'static Entered,
    surroundings: Arc<dyn Surroundings>,
    nodes: BTreeMap<NodeId, Page>,
    addresses: BTreeMap<IpAddr, Party>,
    connections: Connections,
    threads: Threads,
    socket_waits: SocketWaits,
    /// At the last look, and at the last search for waits on sockets.
    times: ProcessorTimes,
    searched: ProcessorTimes,
    /// The node of each process at that search. The others have the clocks of the controller.
    owners: BTreeMap<Pid, NodeId>,
    /// The deadline for which each supervisor was last woken.
    woken: BTreeMap<Pid, i64>,
    /// The generation of its page that each supervisor knows.
    announced: BTreeMap<Pid, u64>,
    /// When TCP last had nothing to deliver.
    tcp_checked: i64,
    delays: Delays,
}

/// The monotonic time of the run, which is that of this process.
fn run_time() -> i64 {
    now(libc::CLOCK_MONOTONIC)
}

impl Steps {
    fn take_until(&mut self, stopped: &AtomicBool) -> io::Result<()> {
        set_timerslack(1)?;
        let mut pause = SHORTEST_PAUSE;
        let mut steps = 0_u64;
        while !stopped.load(Ordering::Relaxed) {
            let began = true_now();
            let obstacle = self.try_step()?;
            steps += u64::from(obstacle.is_none());
            pause = if obstacle.is_some() {
                (pause * 9 / 8).min(LONGEST_PAUSE)
            } else {
                SHORTEST_PAUSE
            };
            thread::sleep(pause);
            *self.delays.obstacles.entry(obstacle.unwrap_or(Obstacle::Activity)).or_default() +=
                true_now() - began;
        }
        tracing::info!(steps, "the clocks have stopped skipping");
        Ok(())
    }

    /// Returns why it has not taken a step.
    fn try_step(&mut self) -> io::Result<Option<Obstacle>> {
        let due = self.end_waits()?;
        if due.is_held() {
            return Ok(Some(Obstacle::TrueWait));
        }
        let earlier = std::mem::replace(&mut self.times, self.threads.processor_times());
        if earlier != self.times || due.earliest.saturating_sub(run_time()) < SHORTEST_STEP_NS {
            return Ok(Some(Obstacle::Activity));
        }
        // Before the scan, which then sees the threads that a packet has woken.
        let checks_tcp = due.latest - self.tcp_checked > UNCHECKED_NS;
        if checks_tcp && self.is_tcp_busy()? {
            return Ok(Some(Obstacle::Tcp));
        }
        if !self.threads.all_sleep() {
            return Ok(Some(Obstacle::Activity));
        }
        self.search_socket_waits();
        let due = self.end_waits()?;
        let step = due.latest - run_time();
        if due == Due::NEVER
            || due.earliest <= run_time()
            || step <= 0
            || self.threads.processor_times() != self.times
        {
            return Ok(Some(Obstacle::Activity));
        }
        let skipped = self.entered.page.skipped() + step;
        for page in self.nodes.values().chain([&self.entered.page]) {
            page.set_skipped(WALL.into_iter().chain(MONOTONIC), skipped);
        }
        if checks_tcp {
            self.tcp_checked = due.latest;
        }
        self.end_waits()?;
        Ok(None)
    }

    /// Lets the waits end that are due. Returns when the next one is, unless a supervisor has yet to act.
    fn end_waits(&mut self) -> io::Result<Due> {
        let time = run_time();
        let mut due = self.socket_waits.attend(time, &self.entered.page);
        let mut supervisors = vec![(None, self.entered.follower, &self.entered.page)];
        for (node, interceptor) in self.surroundings.interceptors() {
            match interceptor.zip(self.nodes.get(&node)) {
                Some((pid, page)) => supervisors.push((Some(node), pid, page)),
                None => due = due.and(Due::HELD),
            }
        }
        for (node, pid, page) in supervisors {
            let own = page.due();
            // Its own timeout is in true time.
            let is_due =
                own.earliest <= time && self.woken.insert(pid, own.earliest) != Some(own.earliest);
            if is_due {
                *self.delays.wakeups.entry(node).or_default() += 1;
            }
            let generation = page.generation();
            let has_changed = self.announced.insert(pid, generation).unwrap_or(0) != generation;
            if is_due || has_changed {
                procfs::signal(pid, Signal::SIGCHLD)?;
            }
            due = due.and(own);
        }
        Ok(due)
    }

    fn search_socket_waits(&mut self) {
        if !self.nodes.values().chain([&self.entered.page]).any(Page::has_socket_timeouts) {
            return;
        }
        if !self.times.keys().eq(self.searched.keys()) {
            self.find_owners();
        }
        for (process, time) in &self.times {
            let node_page = self.owners.get(process).and_then(|node| self.nodes.get(node));
            let page = node_page.unwrap_or(&self.entered.page);
            if page.has_socket_timeouts() && self.searched.get(process) != Some(time) {
                for thread in self.threads.of(*process) {
                    self.socket_waits.look(*process, thread, run_time());
                }
            }
        }
        self.searched.clone_from(&self.times);
    }

    fn find_owners(&mut self) {
        self.owners.clear();
        for (node, interceptor) in self.surroundings.interceptors() {
            let Some(interceptor) = interceptor else { continue };
            self.owners.insert(interceptor, node);
            self.owners.extend(procfs::below(interceptor).into_iter().map(|it| (it, node)));
        }
    }

    fn is_tcp_busy(&mut self) -> io::Result<bool> {
        let ends = self.connections.ends()?;
        for end in ends.values() {
            if !end.local.ip().is_loopback() {
                self.addresses.insert(end.local.ip(), end.party);
            }
        }
        let is_busy = |end: &End| {
            let receiver = self.addresses.get(&end.remote.ip()).copied().unwrap_or(end.party);
            let peer = ends.get(&(end.remote, end.local, receiver));
            let needs = |after| self.surroundings.needs_keepalive(end.local, end.remote, after);
            end.is_sending(peer) && !self.surroundings.separates(end.party, receiver)
                || end.keepalive().is_some_and(needs)
        };
        Ok(ends.values().any(is_busy))
    }
}
