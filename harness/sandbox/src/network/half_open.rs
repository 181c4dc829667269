//! [`HalfOpen`]: the end of a connection whose other end has vanished.

use std::collections::BTreeSet;
use std::collections::btree_map::{BTreeMap, Entry};
use std::io;
use std::net::SocketAddr;
use std::os::fd::BorrowedFd;

use nix::sched::{CloneFlags, setns};

use super::{Network, Party};
use crate::sockets::{self, Socket, State};

/// A connection that one end still has open after the other has lost it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HalfOpen {
    /// Who has this end.
    pub party: Party,
    /// Its address.
    pub local: SocketAddr,
    /// The address that it is connected to.
    pub remote: SocketAddr,
}

/// For each of these ends, whether it is still open. Blocks for some milliseconds.
///
/// # Errors
/// If the sockets cannot be listed.
pub fn still_open(network: &dyn Network, ends: &[HalfOpen]) -> io::Result<Vec<bool>> {
    let mut open: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for end in ends {
        if let Entry::Vacant(entry) = open.entry(end.party) {
            let sockets = tcp_sockets(network.namespace_of(end.party))?.into_iter();
            let sockets = sockets.filter(|socket| socket.state == State::Open);
            entry.insert(sockets.map(|socket| (socket.local, socket.remote)).collect());
        }
    }
    Ok(ends.iter().map(|end| open[&end.party].contains(&(end.local, end.remote))).collect())
}

/// The TCP sockets in a network namespace, or in that of this thread.
pub(super) fn tcp_sockets(namespace: Option<BorrowedFd<'_>>) -> io::Result<Vec<Socket>> {
    let list = || {
        namespace.map(|it| setns(it, CloneFlags::CLONE_NEWNET)).transpose()?;
        sockets::table(sockets::OWN, "tcp")
    };
    std::thread::scope(|scope| scope.spawn(list).join())
        .unwrap_or_else(|_| Err(io::Error::other("its thread panicked")))
}
