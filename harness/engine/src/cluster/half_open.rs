//! [`HalfOpenWatch`]: how long peers keep the connections that a fault has left half-open.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Instant;

use danso_record::notes::{HalfOpenConnection, Recorded};
use danso_sandbox::network::{HalfOpen, Network, Party, still_open};
use danso_sandbox::task::lock;
use danso_vocab::{NodeId, Note};

use super::Cluster;
use crate::target::roles::Roles;

impl Cluster {
    /// Whether power failures leave connections half-open in this run.
    pub(crate) fn loses_connections(&self) -> bool {
        !self.rules.excludes_half_open
    }

    /// Whether connections are half-open, or may bypass the proxies.
    pub(crate) fn has_sockets_to_watch(&self) -> bool {
        !lock(&self.half_open.open).is_empty() || lock(&self.bypasses).is_some()
    }
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct HalfOpenWatch {
    open: Mutex<Vec<Watched>>,
    /// Those that were seen at least once, in the order of their ends.
    closed: Mutex<Vec<Watched>>,
}

struct Watched {
    end: HalfOpen,
    lost_by: NodeId,
    since: Instant,
    seen: Option<Instant>,
}

impl HalfOpenWatch {
    /// Watches the other ends of the connections that a node has lost.
    pub(crate) fn add(&self, lost_by: NodeId, ends: impl IntoIterator<Item = HalfOpen>) {
        let since = Instant::now();
        lock(&self.open).extend(ends.into_iter().map(|end| Watched {
            end,
            lost_by,
            since,
            seen: None,
        }));
    }

    /// Whether it watches the end of a connection that has these addresses.
    pub(crate) fn has(&self, local: SocketAddr, remote: SocketAddr) -> bool {
        lock(&self.open).iter().any(|it| (it.end.local, it.end.remote) == (local, remote))
    }

    /// Looks which of them are still open. It blocks.
    pub(crate) fn sample(&self, network: &dyn Network) -> io::Result<()> {
        let (now, mut open) = (Instant::now(), lock(&self.open));
        let ends = Vec::from_iter(open.iter().map(|it| it.end));
        for (is_open, watched) in
            still_open(network, &ends)?.into_iter().zip(std::mem::take(&mut *open))
        {
            if is_open {
                open.push(Watched { seen: Some(now), ..watched });
            } else if watched.seen.is_some() {
                lock(&self.closed).push(watched);
            }
        }
        Ok(())
    }

    /// One note for each fault and peer. `base` is time 0 of the history.
    pub(crate) fn notes(&self, roles: &Roles, base: Instant) -> Vec<Note> {
        let (open, closed) = (lock(&self.open), lock(&self.closed));
        let longest: BTreeMap<_, _> = closed
            .iter()
            .chain(&*open)
            .map(|it| ((it.since, it.lost_by, it.end.party), it))
            .collect();
        let nanos = |time: Instant| time.saturating_duration_since(base).as_nanos() as u64;
        let note = |watched: &Watched| {
            let Watched { end, lost_by, since, seen } = *watched;
            let connection = HalfOpenConnection {
                peer: if let Party::Node(peer) = end.party {
                    Some(roles.label(peer))
                } else {
                    None
                },
                node: roles.label(lost_by),
                port: end.local.port().min(end.remote.port()),
                period_ns: (nanos(since), nanos(seen?)),
            };
            Some(connection.note().nodes([lost_by]))
        };
        longest.into_values().filter_map(note).collect()
    }
}
