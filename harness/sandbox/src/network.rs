//! [`Network`]: addresses for nodes and harness, and directed links that can be cut and healed
//! without the nodes' cooperation.
//!
//! Backends, in the order `auto` tries them:
//!
//! - [`Backend::Switch`]: a user-space packet switch; every node, the clients and the controller
//!   have separate network namespaces. Root, or rootless in a user namespace.
//! - [`Backend::Nft`]: rules of the kernel's packet filter on loopback, with a separate group for
//!   every node. Needs CAP_NET_ADMIN and CAP_SETGID; supports cuts and losses only.
//! - [`Backend::Proxy`]: TCP relays on loopback. Needs no privileges; supports TCP only.
//! - [`Backend::None`]: plain loopback; links cannot be cut. Never selected by `auto`.
//!
//! In addition, [`Backend::Hosts`] configures the packet filters of remote machines. It is
//! available only to targets whose nodes run on such machines ([`crate::remote`]).

mod ability;
mod bypass;
mod calls;
mod choice;
mod connection;
mod draw;
mod half_open;
mod loopback;
mod nft;
mod policy;
mod prepare;
mod probe;
mod proxy;
mod roster;
mod runtime;
pub mod shaping;
mod shortfall;
mod switch;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::os::fd::{BorrowedFd, RawFd};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;
use std::{fmt, io};

use danso_vocab::NodeId;
use nix::unistd::Pid;
use strum::IntoStaticStr;
use tokio::runtime::Handle;

pub use self::ability::{Ability, table, table_text};
pub use self::bypass::{Bypass, BypassWatch, Destination, Destinations, OWN_SOURCE};
pub use self::calls::{CallObserver, Close, Decision, HeldMessage, Route, Sent};
pub use self::choice::Choice;
pub use self::connection::{ConnectionFilter, Endpoint, HeldConnection, ReleaseConnection};
pub use self::half_open::{HalfOpen, still_open};
pub use self::policy::{Block, Chance, Delay, Distribution, Http, HttpFault, Policy};
pub use self::prepare::{Prepared, choose, prepare};
pub use self::probe::{Capability, probe};
pub use self::runtime::PartyRuntime;
pub use self::shortfall::Shortfall;
#[doc(hidden)]
pub use self::{
    nft::fuzz as fuzz_nf_tables, proxy::fuzz as fuzz_http, switch::fuzz::fuzz as fuzz_ip_packet,
};
use crate::remote::Remote;

/// An end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Party {
    /// A member of the cluster.
    Node(NodeId),
    /// All clients of the workload.
    Clients,
    /// The controller: readiness and status checks. Its links are never cut.
    Control,
}

impl fmt::Display for Party {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Node(id) => write!(out, "{id}"),
            Party::Clients => out.write_str("clients"),
            Party::Control => out.write_str("control"),
        }
    }
}

/// A directed link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Link {
    /// The sender of the packets.
    pub from: Party,
    /// The receiver of the packets.
    pub to: Party,
}

impl Link {
    /// The link from one node to another.
    pub fn nodes(from: NodeId, to: NodeId) -> Link {
        Link { from: Party::Node(from), to: Party::Node(to) }
    }
}

/// Traffic counters of a link since the run began: evidence that a cut took effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkStats {
    /// Packets (switch) or chunks (proxy) that passed.
    pub passed: u64,
    /// Packets (switch), or chunks and connections (proxy), that were dropped or held back. Those
    /// held back also count as passed once they pass.
    pub stopped: u64,
    /// Packets, chunks, connections or responses affected in any other way: delayed, duplicated,
    /// reordered, corrupted, reset.
    pub touched: u64,
}

impl LinkStats {
    /// The sums of both.
    #[must_use]
    pub fn plus(self, other: LinkStats) -> LinkStats {
        LinkStats {
            passed: self.passed + other.passed,
            stopped: self.stopped + other.stopped,
            touched: self.touched + other.touched,
        }
    }
}

/// The implementation of the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Backend {
    /// User-space packet switch between network namespaces.
    Switch,
    /// Rules of the kernel's packet filter, on loopback.
    Nft,
    /// TCP relays on loopback.
    Proxy,
    /// Plain loopback, without faults.
    None,
    /// The packet filters of the remote machines that the nodes run on.
    Hosts,
}

impl Backend {
    /// The name on the command line and in reports.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// What the network must provide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spec {
    /// The nodes.
    pub nodes: Vec<NodeId>,
    /// The ports every node listens on.
    pub ports: Vec<u16>,
    /// The IP version of the nodes' addresses.
    pub ip: Ip,
    /// The directory for packet captures, one pcap file per party; no captures if `None`.
    pub capture: Option<PathBuf>,
    /// The seed for all random decisions of this network: which packets are lost, how long each is
    /// delayed.
    pub seed: u64,
    /// The file for the traffic log: who sent how much to whom, and whether it arrived; no log if
    /// `None`.
    pub traffic: Option<PathBuf>,
    /// A file to create, which the clients of the switch see as `/etc/hosts`.
    pub hosts: Option<PathBuf>,
}

impl Spec {
    /// IPv4, seed 0, no captures and no traffic log.
    pub fn new(nodes: Vec<NodeId>, ports: Vec<u16>) -> Spec {
        Spec { nodes, ports, ip: Ip::V4, seed: 0, capture: None, traffic: None, hosts: None }
    }
}

/// The processes of each node.
pub type Processes = BTreeMap<NodeId, Vec<Pid>>;

/// A version of the internet protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Ip {
    /// IPv4.
    #[default]
    V4,
    /// IPv6.
    V6,
}

/// Why a network is not available, in one line: what is missing and how to fix it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NetworkError(pub String);

/// A running network. All its resources disappear with the process that created it, however that
/// process ends.
pub trait Network: Send + Sync {
    /// The implementation of this network.
    fn backend(&self) -> Backend;

    /// The details worth reporting: rootless or not, TUN or veth, and which features are missing.
    fn describe(&self) -> String;

    /// The address where `node` listens on `port`.
    fn listen(&self, node: NodeId, port: u16) -> SocketAddr;

    /// The address at which `from` reaches `port` of the node `to`.
    fn address(&self, from: Party, to: NodeId, port: u16) -> SocketAddr;

    /// The network namespace that `node`'s process must enter between fork and exec, if it has one.
    /// Valid as long as the network exists.
    fn namespace(&self, node: NodeId) -> Option<RawFd>;

    /// The network namespace of any party, if it has one.
    fn namespace_of(&self, _party: Party) -> Option<BorrowedFd<'_>> {
        None
    }

    /// The group that `node`'s process must run in, if the network identifies nodes by their
    /// groups.
    fn group(&self, _node: NodeId) -> Option<u32> {
        None
    }

    /// The runtime whose sockets belong to `party`, which is `Clients` or `Control`. Spawn tasks on
    /// it: a future that another thread drives with `block_on` creates its sockets in the namespace
    /// of that thread. Its tasks end when the network is dropped.
    fn runtime(&self, party: Party) -> Handle;

    /// Changes the policies of these links, all at once. Other links stay unchanged.
    ///
    /// # Errors
    /// If this backend does not support a policy: see [`Backend::can`]. Then nothing is changed.
    fn set(&self, changes: &[(Link, Policy)]) -> Result<(), NetworkError>;

    /// Holds back the packets of one TCP connection, until the result is called or dropped.
    ///
    /// # Errors
    /// If this backend does not support [`Ability::HoldConnection`].
    fn hold_connection(
        &self,
        _filter: ConnectionFilter,
    ) -> Result<ReleaseConnection, NetworkError> {
        let (backend, ability) = (self.backend().word(), Ability::HoldConnection);
        Err(NetworkError(format!("the network `{backend}` cannot do `{ability}`")))
    }

    /// Decodes the TCP connections that nodes open to each other from now on, and those of the clients
    /// if the observer asks for them.
    ///
    /// # Errors
    /// If this backend does not support [`Ability::Calls`].
    fn observe_calls(&self, _observer: Box<dyn CallObserver>) -> Result<(), NetworkError> {
        let (backend, ability) = (self.backend().word(), Ability::Calls);
        Err(NetworkError(format!("the network `{backend}` cannot do `{ability}`")))
    }

    /// Makes the connections of a node end without a FIN, as in a power failure. The node must be cut
    /// off, and is killed next. Returns the other ends that it knows by then. It may block.
    ///
    /// # Errors
    /// If that is not possible here.
    fn lose_connections(&self, _node: NodeId, _processes: &Processes) -> io::Result<Vec<HalfOpen>> {
        Err(io::Error::other(format!(
            "the network `{}` cannot prevent that",
            self.backend().word()
        )))
    }

    /// Completes that, when the node has ended and before its links are restored. Returns further ends.
    ///
    /// # Errors
    /// If its sockets cannot be listed.
    fn discard_sockets(&self, _node: NodeId) -> io::Result<Vec<HalfOpen>> {
        Ok(Vec::new())
    }

    /// Whether a relay has ever connected from this port to this address.
    fn has_relayed(&self, _port: u16, _to: SocketAddr) -> bool {
        false
    }

    /// Whether the sender has ever opened a connection to the receiver, or sent it a datagram; `None`
    /// if this network does not know.
    fn has_connected(&self, _link: Link) -> Option<bool> {
        None
    }

    /// The traffic counters of the link.
    fn stats(&self, link: Link) -> LinkStats;

    /// The sums of the traffic counters of these links.
    fn total(&self, links: &[Link]) -> LinkStats {
        links.iter().map(|link| self.stats(*link)).fold(LinkStats::default(), LinkStats::plus)
    }

    /// Traffic lost or not recorded so far, without any policy causing it.
    fn shortfall(&self) -> Shortfall {
        Shortfall::default()
    }

    /// The machines that the nodes run on, if they are remote.
    fn remote(&self) -> Option<Arc<dyn Remote>> {
        None
    }

    /// The instant from which the times in the traffic log count, if there is a log.
    fn opened(&self) -> Option<Instant> {
        None
    }
}
