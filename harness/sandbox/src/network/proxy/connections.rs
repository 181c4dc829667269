//! [`Connections`]: those that the relays carry.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Mutex;

use tokio::sync::oneshot;

use crate::network::{HalfOpen, Link, Party};
use crate::task::lock;

/// The sockets of the party that has opened a connection and of the node, and how its relay learns the
/// position of the one that has vanished.
type Carried = ([HalfOpen; 2], oneshot::Sender<usize>);

/// See the [module](self). Each is identified by the relay's own port and the node's address.
#[derive(Debug, Default)]
pub(super) struct Connections {
    open: Mutex<BTreeMap<(u16, SocketAddr), Carried>>,
    ever: Mutex<BTreeSet<(u16, SocketAddr)>>,
    /// The links over which any was opened.
    links: Mutex<BTreeSet<Link>>,
}

fn key([_, node]: [HalfOpen; 2]) -> (u16, SocketAddr) {
    (node.remote.port(), node.local)
}

impl Connections {
    pub(super) fn add(&self, ends: [HalfOpen; 2]) -> oneshot::Receiver<usize> {
        let (sender, receiver) = oneshot::channel();
        lock(&self.ever).insert(key(ends));
        lock(&self.links).insert(Link { from: ends[0].party, to: ends[1].party });
        lock(&self.open).insert(key(ends), (ends, sender));
        receiver
    }

    pub(super) fn remove(&self, ends: [HalfOpen; 2]) {
        lock(&self.open).remove(&key(ends));
    }

    pub(super) fn has_ever(&self, port: u16, to: SocketAddr) -> bool {
        lock(&self.ever).contains(&(port, to))
    }

    pub(super) fn has_connected(&self, link: Link) -> bool {
        lock(&self.links).contains(&link)
    }

    /// Makes the ends of a party vanish, and returns the other ones. The controller is never cut off.
    pub(super) fn lose(&self, party: Party) -> Vec<HalfOpen> {
        let mut open = lock(&self.open);
        let lost = open.extract_if(.., |_, (ends, _)| {
            ends[0].party != Party::Control && ends.iter().any(|end| end.party == party)
        });
        let other_end = |(_, (ends, relay)): (_, Carried)| {
            let vanished = usize::from(ends[1].party == party);
            relay.send(vanished).ok().map(|()| ends[1 - vanished])
        };
        lost.filter_map(other_end).collect()
    }
}
