//! [`Sockets`]: finds out where a write to a socket goes.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::sys::socket::{SockType, SockaddrStorage, getpeername, getsockname, getsockopt, sockopt};
use serde::{Deserialize, Serialize};

use super::caller::Caller;
use super::calls::Shape;
use crate::seccomp::thread;

/// The number of sockets that are remembered.
const MAX_SOCKETS: usize = 4096;
/// Linux assigns ports from this one upwards to sockets that do not choose one.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

/// How a node recognizes the other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peers {
    /// Their addresses, each with the role of its node.
    pub addresses: Vec<(IpAddr, String)>,
    /// The ports that the target declares.
    pub ports: Vec<u16>,
}

/// The receiver of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Receiver {
    /// The node at this index of [`Peers::addresses`]; the port is that of the accepting side.
    Peer(usize, Option<u16>),
    /// A process that is not a node and has connected to a declared port.
    Client,
    Other,
}

#[derive(Clone, Copy, Debug)]
enum Socket {
    Connected(Receiver),
    /// Every call names its receiver. The port is the socket's own.
    Datagram(u16),
}

/// See the [module](self). A socket is examined at its first write.
#[derive(Debug)]
pub(super) struct Sockets {
    pub(super) peers: Peers,
    by_inode: BTreeMap<u64, Socket>,
}

impl Sockets {
    pub(super) fn new(peers: Peers) -> Sockets {
        Sockets { peers, by_inode: BTreeMap::new() }
    }

    /// The receiver of a call on the socket with this inode, whose descriptor is at `position`.
    pub(super) fn receiver(
        &mut self,
        caller: &Caller,
        shape: Shape,
        position: usize,
        inode: u64,
    ) -> io::Result<Receiver> {
        let socket = match self.by_inode.get(&inode) {
            Some(socket) => *socket,
            None => {
                let Some(socket) = self.examine(caller, position)? else {
                    return Ok(Receiver::Other);
                };
                if self.by_inode.len() >= MAX_SOCKETS {
                    // Inodes are assigned in increasing order, and old sockets may still be in use.
                    self.by_inode.pop_last();
                }
                *self.by_inode.entry(inode).or_insert(socket)
            }
        };
        Ok(match socket {
            Socket::Connected(receiver) => receiver,
            Socket::Datagram(port) => {
                destination(caller, shape)?.map_or(Receiver::Other, |to| self.classify(port, to))
            }
        })
    }

    /// Whether a `bind` names a declared port.
    pub(super) fn binds_declared_port(&self, caller: &Caller) -> io::Result<bool> {
        Ok(destination(caller, Shape::Bind)?
            .is_some_and(|it| self.peers.ports.contains(&it.port())))
    }

    /// `None` if the socket is not connected yet.
    fn examine(&self, caller: &Caller, position: usize) -> io::Result<Option<Socket>> {
        let socket = caller.duplicate(position)?;
        let Some(local) = internet(&getsockname(socket.as_raw_fd())?) else {
            return Ok(Some(Socket::Connected(Receiver::Other)));
        };
        match getpeername(socket.as_raw_fd()) {
            Ok(remote) => {
                Ok(internet(&remote).map(|to| Socket::Connected(self.classify(local.port(), to))))
            }
            Err(Errno::ENOTCONN) => {
                let is_datagram = getsockopt(&socket, sockopt::SockType)? == SockType::Datagram;
                Ok(is_datagram.then_some(Socket::Datagram(local.port())))
            }
            Err(errno) => Err(errno.into()),
        }
    }

    fn classify(&self, local_port: u16, to: SocketAddr) -> Receiver {
        let Peers { addresses, ports } = &self.peers;
        let both = [to.port(), local_port];
        match addresses.iter().position(|(ip, _)| *ip == to.ip().to_canonical()) {
            Some(peer) => {
                let declared = both.into_iter().find(|port| ports.contains(port));
                let chosen = both.into_iter().find(|port| (1..FIRST_EPHEMERAL_PORT).contains(port));
                Receiver::Peer(peer, declared.or(chosen))
            }
            None if ports.contains(&local_port) => Receiver::Client,
            None => Receiver::Other,
        }
    }
}

fn internet(address: &SockaddrStorage) -> Option<SocketAddr> {
    let v4 = address.as_sockaddr_in().map(|address| SocketAddr::V4((*address).into()));
    v4.or_else(|| address.as_sockaddr_in6().map(|address| SocketAddr::V6((*address).into())))
}

/// The address in the arguments of a call; of several messages, that of the first.
fn destination(caller: &Caller, shape: Shape) -> io::Result<Option<SocketAddr>> {
    let [address, length] = match shape {
        Shape::SendTo => [caller.args[4], caller.args[5]],
        Shape::SendMessage => caller.pair(caller.args[1])?,
        Shape::Bind => [caller.args[1], caller.args[2]],
        _ => [0, 0],
    };
    thread::read_socket_address(caller.thread, address, length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_named_by_the_port_that_accepted_it() {
        let addresses = vec![([10, 0, 0, 2].into(), "db".to_owned())];
        let sockets = Sockets::new(Peers { addresses, ports: vec![2379, 40000] });
        for (local, to, receiver) in [
            (50000, "10.0.0.2:2379", Receiver::Peer(0, Some(2379))),
            (40000, "[::ffff:10.0.0.2]:50000", Receiver::Peer(0, Some(40000))),
            (25672, "10.0.0.2:50000", Receiver::Peer(0, Some(25672))),
            (50001, "10.0.0.2:50000", Receiver::Peer(0, None)),
            (2379, "10.0.0.9:50000", Receiver::Client),
            (50000, "10.0.0.9:2379", Receiver::Other),
        ] {
            assert_eq!(sockets.classify(local, to.parse().unwrap()), receiver, "{to}");
        }
    }
}
