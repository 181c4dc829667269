//! The backend `proxy`: for machines that allow no other. Every node listens on a separate loopback
//! address, and connections to it pass through relays, one for each directed pair of parties and
//! port, which inject the faults that are possible in byte streams.

mod alarm;
mod connections;
mod gate;
mod http;
mod pump;
mod queue;
mod relay;

use std::io;
use std::net::SocketAddr;
use std::os::fd::RawFd;
use std::sync::Arc;

use danso_vocab::NodeId;
use tokio::runtime::Handle;

use self::connections::Connections;
use self::gate::Gates;
pub use self::http::fuzz::fuzz;
use self::relay::Relay;
use super::draw;
use super::loopback::{Slice, bind};
use super::roster::Roster;
use super::runtime::PartyRuntime;
use super::{Backend, HttpFault, Link, LinkStats, Network, NetworkError, Party, Policy, Spec};
use super::{HalfOpen, Processes};

/// Running relays.
pub(super) struct Proxy {
    roster: Roster,
    slice: Arc<Slice>,
    gates: Arc<Gates>,
    connections: Arc<Connections>,
    clients: PartyRuntime,
    control: PartyRuntime,
    _relays: PartyRuntime,
}

impl Proxy {
    /// Reserves addresses and starts the relays.
    pub(super) fn open(spec: &Spec) -> Result<Proxy, NetworkError> {
        let roster = Roster::new(spec)?;
        let slice = Arc::new(Slice::claim(spec)?);
        let gates = Arc::new(Gates::new(roster.all().map(|link| draw::stream(spec.seed, link))));
        let connections = Arc::default();
        let relays = PartyRuntime::start("danso-relays", 2, None)?;
        for &from in roster.parties() {
            for &to in spec.nodes.iter().filter(|&&to| from != Party::Node(to)) {
                let link =
                    |from, to| roster.link(Link { from, to }).expect("because both ends take part");
                for &port in &spec.ports {
                    let listener = bind(slice.relay(from, to), port)?;
                    let relay = Relay {
                        node: (slice.node(to), port).into(),
                        forth: link(from, Party::Node(to)),
                        back: link(Party::Node(to), from),
                        gates: Arc::clone(&gates),
                        parties: [from, Party::Node(to)],
                        connections: Arc::clone(&connections),
                        _slice: Arc::clone(&slice),
                    };
                    relay.start(listener, relays.handle())?;
                }
            }
        }
        Ok(Proxy {
            roster,
            slice,
            gates,
            connections,
            clients: PartyRuntime::start("danso-clients", 2, None)?,
            control: PartyRuntime::start("danso-control", 1, None)?,
            _relays: relays,
        })
    }
}

impl Network for Proxy {
    fn backend(&self) -> Backend {
        Backend::Proxy
    }

    fn describe(&self) -> String {
        "TCP relays on loopback, without privilege; TCP only: no packet faults, a connection \
         into a cut is accepted and then stalls, one to a dead node is accepted and then reset, \
         heals are felt at once, peers cannot be distinguished by address, and nodes must listen \
         on their own address and use the addresses they are given"
            .to_owned()
    }

    fn listen(&self, node: NodeId, port: u16) -> SocketAddr {
        (self.slice.node(node), port).into()
    }

    fn address(&self, from: Party, to: NodeId, port: u16) -> SocketAddr {
        if from == Party::Node(to) {
            return self.listen(to, port);
        }
        (self.slice.relay(from, to), port).into()
    }

    fn namespace(&self, _node: NodeId) -> Option<RawFd> {
        None
    }

    fn runtime(&self, party: Party) -> Handle {
        match party {
            Party::Clients => self.clients.handle().clone(),
            Party::Node(_) | Party::Control => self.control.handle().clone(),
        }
    }

    fn set(&self, changes: &[(Link, Policy)]) -> Result<(), NetworkError> {
        for (_, policy) in changes {
            if let Some(HttpFault::Status(status)) = policy.http.map(|http| http.fault)
                && !(200..=599).contains(&status)
            {
                return Err(NetworkError(format!(
                    "HTTP status {status} is not a final status: choose one of 200 to 599"
                )));
            }
        }
        self.gates.set(&self.roster.numbered(Backend::Proxy, changes)?);
        Ok(())
    }

    fn lose_connections(&self, node: NodeId, _: &Processes) -> io::Result<Vec<HalfOpen>> {
        Ok(self.connections.lose(Party::Node(node)))
    }

    fn has_relayed(&self, port: u16, to: SocketAddr) -> bool {
        self.connections.has_ever(port, to)
    }

    fn has_connected(&self, link: Link) -> Option<bool> {
        Some(self.connections.has_connected(link))
    }

    fn stats(&self, link: Link) -> LinkStats {
        self.roster.link(link).map(|link| self.gates.stats(link)).unwrap_or_default()
    }
}
