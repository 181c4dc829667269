//! [`BypassWatch`]: finds traffic between nodes that does not pass the relay of its link, so that no
//! fault of the backend `proxy` reaches it.
//!
//! Supervisors report each `connect` and `sendto`, and samples of the sockets show listeners and UDP.
//! Where a supervisor cannot report, a short connection leaves only a socket in TIME_WAIT, which has no
//! owner. Then every connection to a node counts that neither a relay nor danso has made. A short
//! connection that ends with a reset can be missed there.
//!
//! Of a node that may not be inspected, the sockets at its address count, and the listeners of its user.
//!
//! A UDP socket counts if peers can reach it, unless it is connected to something other than a peer. One
//! that has neither the node's address nor a chosen port is usually that of a client of metrics or DNS.
//! It counts only if a peer sends to it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::RangeInclusive;

use danso_vocab::NodeId;
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

use super::{Network, Party, Processes};
use crate::procfs;
use crate::sockets::{self, Socket, State};

/// The address from which danso connects to a node without a relay.
pub const OWN_SOURCE: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 76, 0, 1));

/// What a node has connected or sent to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Destination {
    /// The address of a `connect`.
    Connection(SocketAddr),
    /// That of a `sendto`.
    Datagram(SocketAddr),
    /// One that danso may not read.
    Unread,
}

/// Nodes, and their destinations.
pub type Destinations = BTreeSet<(NodeId, Destination)>;

/// Traffic that no relay carries, or may not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bypass {
    /// A connection from the first node to this address of the second.
    Tcp(NodeId, NodeId, SocketAddr),
    /// A connection to this address of a node, from an unknown process.
    Unattributed(NodeId, SocketAddr),
    /// A UDP socket of a node that its peers can reach.
    Udp(NodeId, SocketAddr),
}

/// The address of a socket, and the one that it is connected to.
type Ends = (SocketAddr, SocketAddr);

/// Looks for traffic between nodes that bypasses the proxies.
#[derive(Debug)]
pub struct BypassWatch {
    sees_connects: bool,
    nodes: Vec<NodeId>,
    listeners: BTreeSet<(NodeId, SocketAddr)>,
    destinations: BTreeSet<(NodeId, SocketAddr)>,
    datagram_destinations: BTreeSet<(NodeId, SocketAddr)>,
    ephemeral_ports: RangeInclusive<u16>,
    /// The inodes of the sockets that existed before the nodes.
    earlier: BTreeSet<u64>,
    /// The ends of UDP sockets.
    datagrams: BTreeSet<(NodeId, Ends)>,
    /// The connections of earlier runs, and those whose opener is known.
    explained: BTreeSet<Ends>,
    /// The opener's end of each other connection to a node.
    unexplained: BTreeMap<Ends, NodeId>,
}

impl BypassWatch {
    /// To be created before the nodes start. `sees_connects` says whether their supervisors will
    /// report destinations.
    ///
    /// # Errors
    /// If the sockets of the machine cannot be listed.
    pub fn new(nodes: Vec<NodeId>, sees_connects: bool) -> io::Result<BypassWatch> {
        let earlier = all_sockets()?;
        let ends = earlier.iter().flat_map(|it| [(it.local, it.remote), (it.remote, it.local)]);
        Ok(BypassWatch {
            sees_connects,
            nodes,
            listeners: BTreeSet::new(),
            destinations: BTreeSet::new(),
            datagram_destinations: BTreeSet::new(),
            ephemeral_ports: sockets::ephemeral_ports()?,
            earlier: earlier.iter().map(|it| it.inode).collect(),
            datagrams: BTreeSet::new(),
            explained: ends.collect(),
            unexplained: BTreeMap::new(),
        })
    }

    /// Adds what supervisors have reported, and the sockets as they are now. Blocks for some
    /// milliseconds.
    ///
    /// # Errors
    /// As [`BypassWatch::new`].
    pub fn sample(
        &mut self,
        network: &dyn Network,
        processes: &Processes,
        reported: Destinations,
    ) -> io::Result<()> {
        let canonical = |to: SocketAddr| SocketAddr::new(to.ip().to_canonical(), to.port());
        for (node, to) in reported {
            match to {
                Destination::Connection(to) => {
                    self.destinations.insert((node, canonical(to)));
                }
                Destination::Datagram(to) => {
                    self.datagram_destinations.insert((node, canonical(to)));
                }
                Destination::Unread => self.sees_connects = false,
            }
        }
        let table = all_sockets()?;
        for (node, pids) in processes {
            self.sample_node(*node, network.listen(*node, 0).ip(), pids, &table);
        }
        if !self.sees_connects {
            let own = sockets::descriptors(&[Pid::this()])?;
            for socket in table.iter().filter(|it| own.contains_key(&it.inode)) {
                self.explained.insert((socket.local, socket.remote));
            }
            let connected =
                table.iter().filter(|it| matches!(it.state, State::Open | State::Other));
            for (from, to) in
                connected.flat_map(|it| [(it.local, it.remote), (it.remote, it.local)])
            {
                let is_own = from.ip() == OWN_SOURCE || network.has_relayed(from.port(), to);
                if !is_own && let Some(node) = self.listener(to) {
                    self.unexplained.insert((from, to), node);
                }
            }
        }
        Ok(())
    }

    fn sample_node(&mut self, node: NodeId, ip: IpAddr, pids: &[Pid], table: &[Socket]) {
        let (mut open, mut hidden_users) = (BTreeMap::new(), BTreeSet::new());
        for pid in pids {
            match sockets::descriptors(&[*pid]) {
                Ok(sockets) => open.extend(sockets),
                Err(_) => hidden_users.extend(procfs::user(*pid)),
            }
        }
        for socket in table {
            let (ends, is_open) = ((socket.local, socket.remote), open.contains_key(&socket.inode));
            let may_be_hidden = socket.local.ip().is_unspecified()
                && hidden_users.contains(&socket.user)
                && !self.earlier.contains(&socket.inode);
            let is_its_own = is_open || socket.local.ip() == ip || may_be_hidden;
            if socket.state == State::Udp && is_its_own {
                self.datagrams.insert((node, ends));
            } else if socket.state == State::Listening && is_its_own {
                self.listeners.insert((node, socket.local));
            } else if is_open {
                self.destinations.insert((node, socket.remote));
                self.explained.insert(ends);
            }
        }
    }

    /// All that it has found, the most certain first.
    pub fn found(&self, network: &dyn Network) -> BTreeSet<Bypass> {
        let mut found = BTreeSet::new();
        for &(from, address) in &self.destinations {
            let to = self.listener(address).or_else(|| self.addressee(network, from, address));
            found.extend(to.filter(|to| *to != from).map(|to| Bypass::Tcp(from, to, address)));
        }
        for (&(from, to), node) in &self.unexplained {
            if !self.explained.contains(&(from, to)) && !network.has_relayed(from.port(), to) {
                found.insert(Bypass::Unattributed(*node, to));
            }
        }
        let bound: BTreeMap<_, _> =
            self.datagrams.iter().map(|(node, (local, _))| (*local, *node)).collect();
        for &(node, (local, remote)) in &self.datagrams {
            let is_reached = if remote.port() == 0 {
                local.ip() == network.listen(node, 0).ip()
                    || !self.ephemeral_ports.contains(&local.port())
                    || self.has_peer_sent(node, local)
            } else {
                // A connected socket receives only from its remote address.
                bound.get(&remote).is_some_and(|peer| *peer != node)
            };
            if is_reached {
                found.insert(Bypass::Udp(node, local));
            }
        }
        found
    }

    /// Whether another node has sent a datagram that the socket of `node` at this address receives.
    fn has_peer_sent(&self, node: NodeId, local: SocketAddr) -> bool {
        let mut sent = self.datagram_destinations.iter().chain(&self.destinations);
        sent.any(|(from, to)| *from != node && receives(local, *to))
    }

    /// The node that listens at an address.
    fn listener(&self, address: SocketAddr) -> Option<NodeId> {
        self.listeners.iter().find(|(_, it)| receives(*it, address)).map(|(node, _)| *node)
    }

    /// The node that this address leads to for any other party than `from`, including that node itself.
    fn addressee(
        &self,
        network: &dyn Network,
        from: NodeId,
        address: SocketAddr,
    ) -> Option<NodeId> {
        let peers = self.nodes.iter().filter(|it| **it != from).map(|it| Party::Node(*it));
        let others = peers.chain([Party::Clients, Party::Control]);
        self.nodes.iter().copied().find(|to| {
            others.clone().any(|party| network.address(party, *to, address.port()) == address)
        })
    }
}

fn all_sockets() -> io::Result<Vec<Socket>> {
    Ok([sockets::table(sockets::OWN, "tcp")?, sockets::table(sockets::OWN, "udp")?].concat())
}

/// Whether a socket that is bound to `local` receives what is sent to `address`.
fn receives(local: SocketAddr, address: SocketAddr) -> bool {
    let is_of_this_machine = || UdpSocket::bind((address.ip(), 0)).is_ok();
    local == address
        || local.port() == address.port() && local.ip().is_unspecified() && is_of_this_machine()
}
