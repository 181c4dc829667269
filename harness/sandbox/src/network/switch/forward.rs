//! The forwarding thread: reads packets from one port, applies the link's policy, and writes them
//! to another port. One thread serves all ports: with few processors that is faster than one thread
//! per port.

use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use danso_vocab::Rng;
use nix::errno::Errno;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::eventfd::{EfdFlags, EventFd};
use nix::sys::time::TimeSpec;
use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use nix::unistd::read;

use super::connections::{ConnectionHolds, Waiting};
use super::failure::{Failure, Step};
use super::flow::Outgoing;
use super::flows::Flows;
use super::gate::{EgressQueue, Port};
use super::lanes::Lanes;
use super::meta::{Exit, PacketMeta};
use super::orphans::Orphans;
use super::packet::MAX_FRAME_BYTES;
use super::table::{Changes, LinkTable, Mode, View};
use super::tap::Tap;
use super::{PortKind, address, now, segment};
use crate::network::calls::{Order, Ticket};
use crate::network::{Block, CallObserver, ConnectionFilter, HeldConnection, NetworkError, Party};
use crate::task;

/// The maximum number of packets read from one port before the others are served.
const BATCH_PACKETS: usize = 64;
/// The number of consecutive errors after which a port is disabled.
const MAX_ERRORS: u32 = 1000;
/// The events that do not belong to a port: stop; the table has changed; a timer is due.
const STOP: u64 = u64::MAX;
const TABLE_CHANGED: u64 = u64::MAX - 1;
const ALARM: u64 = u64::MAX - 2;

/// What other threads ask of the flows.
enum FlowCommand {
    Begin(Box<Flows>),
    Apply(Ticket, Order),
}

/// Stops the thread when dropped, without waiting for it: closing its ports takes tens of
/// milliseconds each.
pub(super) struct Forwarder {
    stop: Arc<EventFd>,
    node_events: Arc<EventFd>,
    flow_commands: mpsc::Sender<FlowCommand>,
    pub(super) orphans: Arc<Orphans>,
}

impl Forwarder {
    /// Passes the calls among `parties` to `observer`.
    ///
    /// # Errors
    /// If the thread has ended.
    pub(super) fn observe_calls(
        &self,
        parties: &[Party],
        offset: usize,
        observer: Box<dyn CallObserver>,
    ) -> Result<(), NetworkError> {
        let (commands, wake) = (self.flow_commands.clone(), Arc::clone(&self.node_events));
        let orders = Arc::new(move |ticket, order| {
            // If the thread has ended, so have all connections.
            if commands.send(FlowCommand::Apply(ticket, order)).is_ok()
                && let Err(error) = wake.write(1)
            {
                tracing::warn!(%error, "a held message is handled only with the next change");
            }
        });
        let flows = Flows::new(parties, offset, observer, orders);
        // `wake` reports that the thread has ended.
        let _ = self.flow_commands.send(FlowCommand::Begin(Box::new(flows)));
        self.wake()
    }

    /// Makes the thread read the table now, and not when the next packet arrives.
    ///
    /// # Errors
    /// If the thread has ended.
    pub(super) fn wake(&self) -> Result<(), NetworkError> {
        let gone = |why: &str| NetworkError(format!("the packet switch has failed: {why}"));
        // The thread holds the other reference.
        if Arc::strong_count(&self.stop) < 2 {
            return Err(gone("its thread has ended; danso's log says why"));
        }
        self.node_events.write(1).map(drop).map_err(|error| gone(error.desc()))
    }

    /// Holds a connection while the result exists.
    pub(super) fn guard(&self, holds: Arc<ConnectionHolds>, filter: ConnectionFilter) -> HoldGuard {
        HoldGuard { id: holds.add(filter), holds, wake: Arc::clone(&self.node_events) }
    }
}

/// Releases a held connection when dropped.
pub(super) struct HoldGuard {
    id: u64,
    holds: Arc<ConnectionHolds>,
    wake: Arc<EventFd>,
}

impl HoldGuard {
    /// Releases the connection, and returns what was observed.
    pub(super) fn release(self) -> HeldConnection {
        self.holds.release(self.id)
    }
}

impl Drop for HoldGuard {
    fn drop(&mut self) {
        self.holds.release(self.id);
        if let Err(error) = self.wake.write(1) {
            tracing::warn!(%error, "a held connection continues only with the next packet");
        }
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        if let Err(error) = self.stop.write(1) {
            tracing::warn!(%error, "the switch cannot be stopped");
        }
    }
}

/// Starts forwarding between `ports`, whose links `table` numbers row by row.
pub(super) fn start(
    wire: PortKind,
    ports: Arc<Vec<Port>>,
    table: Arc<LinkTable>,
    connections: Arc<ConnectionHolds>,
    rng: Rng,
    tap: Option<Tap>,
) -> Result<Forwarder, Failure> {
    let ordinary = |e| Step::Ordinary.failed(e);
    let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC).map_err(ordinary)?;
    let event = |number| -> Result<Arc<EventFd>, Failure> {
        let fd = EventFd::from_flags(EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK);
        let fd = Arc::new(fd.map_err(ordinary)?);
        epoll.add(&*fd, EpollEvent::new(EpollFlags::EPOLLIN, number)).map_err(ordinary)?;
        Ok(fd)
    };
    let (stop, node_events) = (event(STOP)?, event(TABLE_CHANGED)?);
    // A timer and not the timeout of `epoll_wait`, which the kernel may extend by a thousandth.
    let flags = TimerFlags::TFD_CLOEXEC | TimerFlags::TFD_NONBLOCK;
    let alarm = TimerFd::new(ClockId::CLOCK_MONOTONIC, flags).map_err(ordinary)?;
    epoll.add(&alarm, EpollEvent::new(EpollFlags::EPOLLIN, ALARM)).map_err(ordinary)?;
    let mut hosts = [None; 256];
    for (number, port) in ports.iter().enumerate() {
        let event = EpollEvent::new(EpollFlags::EPOLLIN, number as u64);
        epoll.add(&port.fd, event).map_err(ordinary)?;
        hosts[usize::from(port.host)] = Some(number);
    }
    let links = ports.len() * ports.len();
    let (flow_commands, received) = mpsc::channel();
    let orphans = Arc::default();
    let worker = Worker {
        orphans: Arc::clone(&orphans),
        _stop: Arc::clone(&stop),
        node_events: Arc::clone(&node_events),
        epoll,
        alarm,
        alarmed: None,
        hosts,
        errors: vec![0; ports.len()],
        round: 1,
        turns: vec![0; ports.len()],
        view: View::new(links),
        connections,
        flows: None,
        flow_commands: received,
        lanes: Lanes::new(links, wire.offset(), rng),
        offset: wire.offset(),
        gate: EgressQueue { offset: wire.offset(), ports, table, waiting: 0, tap },
        scratch: Vec::new(),
    };
    task::spawn_thread("danso-switch", move || worker.run())
        .map_err(|e| Step::Ordinary.failed_io(&e))?;
    Ok(Forwarder { stop, node_events, flow_commands, orphans })
}

struct Worker {
    /// Keeps the descriptor open, because the other reference may be dropped first.
    _stop: Arc<EventFd>,
    node_events: Arc<EventFd>,
    epoll: Epoll,
    /// The timer for the next due packet, and the time that it is set to.
    alarm: TimerFd,
    alarmed: Option<u64>,
    hosts: [Option<usize>; 256],
    /// The number of consecutive errors of each port.
    errors: Vec<u32>,
    /// The number of times the thread has woken up, and the value of that count when each port was
    /// last served.
    round: u64,
    turns: Vec<u64>,
    view: View,
    connections: Arc<ConnectionHolds>,
    orphans: Arc<Orphans>,
    /// Only in runs that record calls.
    flows: Option<Box<Flows>>,
    flow_commands: mpsc::Receiver<FlowCommand>,
    lanes: Lanes,
    /// The offset of the IP packet in a frame.
    offset: usize,
    gate: EgressQueue,
    /// A buffer for segments.
    scratch: Vec<u8>,
}

impl Worker {
    fn run(mut self) {
        let mut events = [EpollEvent::empty(); 64];
        let mut buffer = vec![0u8; MAX_FRAME_BYTES];
        loop {
            let count = match self.wait(&mut events) {
                Ok(count) => count,
                Err(Errno::EINTR) => continue,
                Err(error) => {
                    tracing::error!(%error, "the switch ends");
                    return self.end();
                }
            };
            self.round += 1;
            for event in &events[..count] {
                match event.data() {
                    STOP => return self.end(),
                    TABLE_CHANGED => {
                        // The event only signals that there are changes; the table contains them.
                        let _ = self.node_events.read();
                        self.command_flows();
                    }
                    ALARM => {
                        // Resets the alarm; the timers determine whether a packet is due.
                        let _ = self.alarm.wait();
                        self.alarmed = None;
                    }
                    port => self.turn(port as usize, &mut buffer),
                }
            }
            self.renew();
            self.release_connections();
            self.drain();
            if let Some(tap) = &mut self.gate.tap {
                tap.flush();
            }
        }
    }

    /// Releases the tap before the ports, so that the files are complete before the ports are
    /// closed.
    fn end(mut self) {
        if let Some(mut tap) = self.gate.tap.take() {
            tap.flush();
        }
    }

    /// Waits for events, including due timers.
    fn wait(&mut self, events: &mut [EpollEvent]) -> Result<usize, Errno> {
        let next = self.lanes.next();
        if next != self.alarmed {
            match next {
                Some(due) => {
                    let due = TimeSpec::from_duration(Duration::from_nanos(due.max(1)));
                    self.alarm
                        .set(Expiration::OneShot(due), TimerSetTimeFlags::TFD_TIMER_ABSTIME)?;
                }
                None => self.alarm.unset()?,
            }
            self.alarmed = next;
        }
        self.epoll.wait(events, EpollTimeout::NONE)
    }

    /// Forwards the pending packets of this port, up to a limit. Where packets arrive one by one,
    /// as requests and responses do, it is cheaper to wait for the next event than to check for
    /// another packet.
    fn turn(&mut self, from: usize, buffer: &mut [u8]) {
        let busy = self.turns[from] + 1 == self.round;
        self.turns[from] = self.round;
        for _ in 0..if busy { BATCH_PACKETS } else { 1 } {
            match read(&self.gate.ports[from].fd, buffer) {
                Ok(length) => {
                    self.errors[from] = 0;
                    self.forward(from, &buffer[..length]);
                }
                Err(Errno::EAGAIN) => return,
                Err(Errno::EINTR) => {}
                // The error may concern a single packet or be temporary, but retries are limited.
                Err(error) => {
                    self.errors[from] += 1;
                    self.gate.table.lost.fetch_add(1, Ordering::Relaxed);
                    if self.errors[from] >= MAX_ERRORS {
                        tracing::error!(port = self.gate.ports[from].host, %error, "a port is gone");
                        let _ = self.epoll.delete(&self.gate.ports[from].fd);
                        return;
                    }
                }
            }
            if self.lanes.next().is_some() {
                self.drain();
            }
        }
    }

    fn forward(&mut self, from: usize, frame: &[u8]) {
        let mut now = None;
        if let Some(tap) = &mut self.gate.tap {
            tap.frame(from, *now.insert(super::now()), frame);
        }
        let to = frame.get(self.gate.offset..).and_then(address::host);
        let Some(to) = to.and_then(|host| self.hosts[usize::from(host)]) else {
            self.gate.table.strays.fetch_add(1, Ordering::Relaxed);
            return;
        };
        let link = from * self.gate.ports.len() + to;
        self.gate.table.note_connection(link, &frame[self.offset..]);
        self.renew();
        if let Some(reset) = self.orphans.answer(from, to, frame, self.offset) {
            return self.gate.egress(from, to).answer(&reset);
        }
        if self.flows.as_mut().is_some_and(|flows| !flows.pass(from, to, frame)) {
            return self.send_for_flows();
        }
        let clean = self.view.mode(link) == Mode::Clean && !self.connections.is_active();
        let now = now.unwrap_or_else(|| if clean { 0 } else { super::now() });
        self.admit(from, to, now, frame, PacketMeta { since: now, ..PacketMeta::default() });
    }

    fn command_flows(&mut self) {
        while let Ok(command) = self.flow_commands.try_recv() {
            match (command, &mut self.flows) {
                (FlowCommand::Begin(flows), _) => self.flows = Some(flows),
                (FlowCommand::Apply(ticket, order), Some(flows)) => flows.apply(ticket, order),
                (FlowCommand::Apply(..), None) => {}
            }
        }
        self.renew();
        self.send_for_flows();
    }

    /// Sends the frames that the flows have released or forged.
    fn send_for_flows(&mut self) {
        let outgoing = self.flows.as_mut().map(|flows| flows.take_outgoing());
        for Outgoing { from, to, frame } in outgoing.into_iter().flatten() {
            let now = now();
            self.admit(from, to, now, &frame, PacketMeta { since: now, ..PacketMeta::default() });
        }
    }

    /// Sends a frame, unless its connection is held. A cut link has no connections to hold.
    fn admit(&mut self, from: usize, to: usize, now: u64, frame: &[u8], meta: PacketMeta) {
        if self.connections.is_active() {
            let mode = self.view.mode(from * self.gate.ports.len() + to);
            let is_cut = matches!(mode, Mode::Closed(Block::Drop | Block::Reject));
            let exit = &mut self.gate.egress(from, to);
            if !is_cut && self.connections.take((from, to), (frame, self.offset), meta, exit) {
                return;
            }
        }
        self.send(from, to, now, frame, meta);
    }

    /// Sends the frames of connections whose holds have ended. Another hold may take them again.
    fn release_connections(&mut self) {
        if self.connections.is_active() {
            let now = now();
            for Waiting { from, to, meta, frame } in self.connections.take_released() {
                self.admit(from, to, now, &frame, meta);
            }
        }
    }

    /// Sends a frame over a link.
    fn send(&mut self, from: usize, to: usize, now: u64, frame: &[u8], meta: PacketMeta) {
        let link = from * self.gate.ports.len() + to;
        match self.view.mode(link) {
            Mode::Clean => self.gate.egress(from, to).deliver(frame, meta),
            Mode::Closed(block) => {
                let lane = self.lanes.at(link);
                lane.block(block, frame, meta, &mut self.gate.egress(from, to));
            }
            Mode::Shaped => {
                let (policy, lane) = (self.view.policy(link), self.lanes.at(link));
                let mut egress = self.gate.egress(from, to);
                segment::each(frame, self.offset, &mut self.scratch, |packet| {
                    lane.pass(policy, now, packet, meta, &mut egress);
                });
                self.lanes.arm(link, policy);
            }
        }
    }

    /// Applies all changes of the table, before the next packet is handled.
    fn renew(&mut self) {
        // One after the other: a cut drops the packets in transit, however short it is.
        for changes in self.gate.table.node_events(&mut self.view) {
            self.change(changes);
        }
    }

    fn change(&mut self, changes: Changes) {
        let mut changed: Vec<usize> = changes
            .into_iter()
            .filter_map(|(link, policy)| self.view.apply(link, policy).then_some(link))
            .collect();
        changed.sort();
        changed.dedup();
        let now = now();
        for link in changed {
            let Some(lane) = self.lanes.get(link) else { continue };
            let policy = *self.view.policy(link);
            let (from, to) = (link / self.gate.ports.len(), link % self.gate.ports.len());
            let held = lane.change(&policy, now, &mut self.gate.egress(from, to));
            for held in held {
                self.send(from, to, now, &held.frame, held.meta);
            }
            self.lanes.arm(link, &policy);
        }
    }

    /// Delivers all packets that are due, on all links.
    fn drain(&mut self) {
        let now = now();
        while let Some(link) = self.lanes.due(now) {
            let Some(lane) = self.lanes.get(link) else { continue };
            let policy = self.view.policy(link);
            let (from, to) = (link / self.gate.ports.len(), link % self.gate.ports.len());
            lane.drain(policy, now, &mut self.gate.egress(from, to));
            self.lanes.arm(link, policy);
        }
    }
}
