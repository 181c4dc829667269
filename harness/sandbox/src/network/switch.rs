//! The backend `switch`: every party has a separate network namespace, and a packet switch in this
//! process connects them. Real addresses, real ports, real TCP; a cut drops packets without
//! notifying any party.
//!
//! Must not depend on what runs in the namespaces.

mod address;
mod checksum;
mod close;
mod connections;
mod corrupt;
pub(super) mod failure;
mod flow;
mod flows;
mod forward;
pub(super) mod fuzz;
mod gate;
mod lane;
mod lanes;
mod meta;
pub(super) mod namespace;
mod netlink;
mod orphans;
mod packet;
mod reply;
mod segment;
mod table;
mod tap;
mod tun;
mod unread;
mod veth;

use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, RawFd};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Instant;

use danso_vocab::{NodeId, Rng};
use nix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;

use self::connections::ConnectionHolds;
use self::failure::Failure;
use self::forward::Forwarder;
use self::gate::Port;
use self::namespace::{Namespace, NamespaceRole};
use self::table::LinkTable;
use self::tap::Files;
use super::half_open::tcp_sockets;
use super::roster::Roster;
use super::runtime::PartyRuntime;
use super::{
    Backend, CallObserver, ConnectionFilter, HalfOpen, Ip, Link, LinkStats, Network, NetworkError,
    Party, Policy, Processes, ReleaseConnection, Shortfall, Spec,
};
use crate::sockets::{Socket, State};

const INTERFACE: &str = "eth0";
const MTU: u32 = 1500;
/// The maximum number of packets of a party that the switch has not read yet.
const QUEUE: u32 = 5000;

/// How the parties' interfaces are connected to the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PortKind {
    /// TUN interfaces.
    Tun,
    /// veth pairs and packet sockets.
    Veth,
}

impl PortKind {
    /// The offset of the IP packet in a frame.
    fn offset(self) -> usize {
        match self {
            PortKind::Tun => packet::VNET_HEADER,
            PortKind::Veth => packet::VNET_HEADER + packet::ETHERNET_HEADER,
        }
    }
}

/// A variant of the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Variant {
    /// How the parties are connected.
    pub(super) wire: PortKind,
    /// Whether it runs in a separate user namespace, without privileges outside of it.
    pub(super) rootless: bool,
}

impl Variant {
    /// Tries everything a network needs, in this process, and removes it again.
    pub(super) fn probe_setup(self) -> Result<(), Failure> {
        if self.rootless {
            namespace::enter_user()?;
        }
        create_ports(self.wire, &[Party::Clients]).map(drop)
    }
}

/// The namespaces, and the descriptors to read their packets from, in the same order.
struct Ports {
    namespaces: Vec<Namespace>,
    ports: Vec<Port>,
    /// The namespace with the near ends of veth pairs.
    _near: Option<Namespace>,
    /// The reason why IPv6 is not available, if so.
    no_ipv6: Option<Failure>,
}

/// Creates a namespace with an interface for every party.
fn create_ports(wire: PortKind, parties: &[Party]) -> Result<Ports, Failure> {
    let near = match wire {
        PortKind::Tun => None,
        PortKind::Veth => Some(Namespace::new(NamespaceRole::Switch)?),
    };
    let mut cables =
        Ports { namespaces: Vec::new(), ports: Vec::new(), _near: None, no_ipv6: None };
    for (number, &party) in parties.iter().enumerate() {
        let namespace = Namespace::new(match party {
            Party::Node(_) => NamespaceRole::Node,
            Party::Clients | Party::Control => NamespaceRole::Opener,
        })?;
        let addresses = address::for_party(party);
        let (fd, no_ipv6) = match &near {
            None => namespace.run(|| tun::create(addresses))?,
            Some(near) => veth::create(near, &namespace, number, addresses)?,
        };
        cables.no_ipv6 = cables.no_ipv6.or(no_ipv6);
        cables.ports.push(Port { fd, host: Roster::host(party) });
        cables.namespaces.push(namespace);
    }
    cables._near = near;
    Ok(cables)
}

/// A running switch.
pub(super) struct Switch {
    variant: Variant,
    roster: Roster,
    table: Arc<LinkTable>,
    connections: Arc<ConnectionHolds>,
    ip: Ip,
    has_ipv6: bool,
    clients: PartyRuntime,
    control: PartyRuntime,
    namespaces: Vec<Namespace>,
    _near: Option<Namespace>,
    /// Weak, so that the forwarding thread closes them, which takes a while.
    ports: Weak<Vec<Port>>,
    /// The sum of the drop counts of packet sockets, because reading such a count resets it.
    unread: Vec<AtomicU64>,
    since: Instant,
    forwarder: Forwarder,
    /// After the forwarder, which must end before the files can be completed.
    files: Option<Files>,
}

impl Switch {
    /// Creates the namespaces and starts forwarding. The process must already be in the state that
    /// `variant` needs.
    pub(super) fn open(variant: Variant, spec: &Spec) -> Result<Switch, NetworkError> {
        let roster = Roster::new(spec)?;
        let refused = |failure: Failure| {
            NetworkError(format!("network switch: {failure}; {}", failure.fix()))
        };
        let cables = create_ports(variant.wire, roster.parties()).map_err(refused)?;
        if let Some(failure) = cables.no_ipv6
            && spec.ip == Ip::V6
        {
            return Err(refused(failure));
        }
        let table = Arc::new(LinkTable::new(roster.links()));
        let rng = Rng::new(spec.seed).split("network");
        let ports = Arc::new(cables.ports);
        let unread = roster.parties().iter().map(|_| AtomicU64::new(0)).collect();
        let since = Instant::now();
        let tap = tap::open(spec, roster.parties(), variant.wire.offset(), now())?;
        let (tap, files) = tap.unzip();
        let near = Arc::downgrade(&ports);
        let connections = Arc::new(ConnectionHolds::new(roster.parties().to_vec()));
        let forwarder = forward::start(
            variant.wire,
            ports,
            Arc::clone(&table),
            Arc::clone(&connections),
            rng,
            tap,
        );
        let runtime = |party: Party, workers| {
            let index = roster.index(party).expect("because every roster has it");
            let namespace = cables.namespaces[index].handle().map_err(refused)?;
            let name = format!("danso-{party}");
            match spec.hosts.as_deref().filter(|_| party == Party::Clients) {
                Some(hosts) => PartyRuntime::with_hosts(&name, workers, namespace, hosts),
                None => PartyRuntime::start(&name, workers, Some(namespace)),
            }
        };
        Ok(Switch {
            clients: runtime(Party::Clients, 2)?,
            control: runtime(Party::Control, 1)?,
            variant,
            roster,
            ip: spec.ip,
            has_ipv6: cables.no_ipv6.is_none(),
            table,
            connections,
            namespaces: cables.namespaces,
            _near: cables._near,
            unread,
            ports: near,
            since,
            forwarder: forwarder.map_err(refused)?,
            files,
        })
    }
}

impl Switch {
    /// The sockets of a party that are connected to a node or to clients, each with the number of that peer.
    fn connections_of(&self, own: Party) -> io::Result<Vec<(usize, Socket)>> {
        let with_peer = |socket: Socket| {
            let peer = self.roster.parties().iter().position(|party| {
                let addresses = [Ip::V4, Ip::V6].map(|ip| address::for_party(*party).ip(ip));
                addresses.contains(&socket.remote.ip()) && ![own, Party::Control].contains(party)
            });
            Some((peer?, socket))
        };
        Ok(tcp_sockets(self.namespace_of(own))?.into_iter().filter_map(with_peer).collect())
    }

    /// The number of packets that this party sent and the switch never read.
    fn unread(&self, party: usize) -> u64 {
        let by_interface = unread::by_interface(&self.namespaces[party]).unwrap_or_else(|error| {
            tracing::warn!(%error, "what an interface has dropped is not known");
            0
        });
        let total = &self.unread[party];
        if self.variant.wire == PortKind::Veth
            && let Some(ports) = self.ports.upgrade()
        {
            match unread::by_socket(&ports[party].fd) {
                Ok(more) => drop(total.fetch_add(more, Ordering::Relaxed)),
                Err(error) => tracing::warn!(%error, "what a packet socket has dropped is unknown"),
            }
        }
        by_interface + total.load(Ordering::Relaxed)
    }
}

impl Network for Switch {
    fn backend(&self) -> Backend {
        Backend::Switch
    }

    fn describe(&self) -> String {
        let wire = match self.variant.wire {
            PortKind::Tun => "TUN interfaces",
            PortKind::Veth => "veth pairs and packet sockets",
        };
        let user = if self.variant.rootless { "rootless in a user namespace" } else { "as root" };
        let ip = if self.has_ipv6 { "IPv4 and IPv6" } else { "IPv4 only" };
        format!("user-space packet switch over {wire}, {user}; {ip}, MTU {MTU}")
    }

    fn listen(&self, node: NodeId, port: u16) -> SocketAddr {
        (address::for_party(Party::Node(node)).ip(self.ip), port).into()
    }

    fn address(&self, _from: Party, to: NodeId, port: u16) -> SocketAddr {
        self.listen(to, port)
    }

    fn namespace(&self, node: NodeId) -> Option<RawFd> {
        Some(self.namespace_of(Party::Node(node))?.as_raw_fd())
    }

    fn namespace_of(&self, party: Party) -> Option<BorrowedFd<'_>> {
        Some(self.namespaces[self.roster.index(party)?].as_fd())
    }

    fn lose_connections(&self, _: NodeId, _: &Processes) -> io::Result<Vec<HalfOpen>> {
        Ok(Vec::new())
    }

    fn discard_sockets(&self, node: NodeId) -> io::Result<Vec<HalfOpen>> {
        let own = self.roster.index(Party::Node(node)).ok_or(io::ErrorKind::NotFound)?;
        let ends = |(peer, socket): (usize, Socket)| {
            [(own, socket.local.port()), (peer, socket.remote.port())]
        };
        self.forwarder
            .orphans
            .set(own, self.connections_of(Party::Node(node))?.into_iter().map(ends));
        let mut half_open = Vec::new();
        for &party in self.roster.parties() {
            let to_node = self
                .connections_of(party)?
                .into_iter()
                .filter(|(peer, it)| *peer == own && it.state == State::Open);
            half_open.extend(to_node.map(|(_, it)| HalfOpen {
                party,
                local: it.local,
                remote: it.remote,
            }));
        }
        Ok(half_open)
    }

    fn runtime(&self, party: Party) -> Handle {
        match party {
            Party::Clients => self.clients.handle().clone(),
            Party::Node(_) | Party::Control => self.control.handle().clone(),
        }
    }

    fn set(&self, changes: &[(Link, Policy)]) -> Result<(), NetworkError> {
        self.table.set(&self.roster.numbered(Backend::Switch, changes)?);
        self.forwarder.wake()
    }

    fn hold_connection(&self, filter: ConnectionFilter) -> Result<ReleaseConnection, NetworkError> {
        self.forwarder.wake()?;
        let guard = self.forwarder.guard(Arc::clone(&self.connections), filter);
        Ok(Box::new(move || guard.release()))
    }

    fn observe_calls(&self, observer: Box<dyn CallObserver>) -> Result<(), NetworkError> {
        self.forwarder.observe_calls(self.roster.parties(), self.variant.wire.offset(), observer)
    }

    fn has_connected(&self, link: Link) -> Option<bool> {
        Some(self.roster.link(link).is_some_and(|link| self.table.has_connected(link)))
    }

    fn stats(&self, link: Link) -> LinkStats {
        self.roster.link(link).map(|link| self.table.stats(link)).unwrap_or_default()
    }

    fn shortfall(&self) -> Shortfall {
        let parties = self.roster.parties().iter().copied().enumerate();
        let missing = self.files.as_ref().map(Files::missing);
        Shortfall {
            unread: parties.map(|(number, party)| (party, self.unread(number))).collect(),
            lost: self.table.lost.load(Ordering::Relaxed),
            strays: self.table.strays.load(Ordering::Relaxed),
            uncaptured: missing.map_or(0, |missing| missing.captured.load(Ordering::Relaxed)),
            unlogged: missing.map_or(0, |missing| missing.logged.load(Ordering::Relaxed)),
        }
    }

    fn opened(&self) -> Option<Instant> {
        Some(self.since)
    }
}

/// Nanoseconds on a clock that cannot be set.
fn now() -> u64 {
    let time = clock_gettime(ClockId::CLOCK_MONOTONIC).expect("because every kernel has it");
    time.tv_sec() as u64 * 1_000_000_000 + time.tv_nsec() as u64
}
