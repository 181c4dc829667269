//! [`LinkTable`]: the policy and the counters of every directed link, shared between the threads
//! that change them and the one that forwards.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use super::packet::{ACK, Layout, SYN, UDP};
use crate::network::{Block, LinkStats, Policy};

/// New policies of links.
pub(super) type Changes = Vec<(usize, Policy)>;

/// All links of one switch, by number.
#[derive(Debug)]
pub(super) struct LinkTable {
    /// Changes that the view has not received yet, in order; each entry was set at once.
    node_events: Mutex<Vec<Changes>>,
    generation: AtomicU64,
    counters: Vec<Counter>,
    /// Packets to addresses outside of this network: broadcasts, other networks.
    pub(super) strays: AtomicU64,
    /// Packets that a receiver's kernel did not accept.
    pub(super) lost: AtomicU64,
}

#[derive(Debug, Default)]
struct Counter {
    passed: AtomicU64,
    stopped: AtomicU64,
    touched: AtomicU64,
    has_connected: AtomicBool,
}

/// A summary of a link's policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// No faults.
    Clean,
    /// No traffic passes.
    Closed(Block),
    /// Packets pass, but faults apply to them.
    Shaped,
}

/// The forwarding thread's own copy of the policies.
#[derive(Debug)]
pub(super) struct View {
    generation: u64,
    policies: Vec<Policy>,
    modes: Vec<Mode>,
}

impl View {
    /// A view without faults on any link.
    pub(super) fn new(links: usize) -> View {
        View {
            generation: 0,
            policies: vec![Policy::default(); links],
            modes: vec![Mode::Clean; links],
        }
    }

    /// The policy of a link.
    pub(super) fn policy(&self, link: usize) -> &Policy {
        &self.policies[link]
    }

    /// The summary of a link's policy.
    pub(super) fn mode(&self, link: usize) -> Mode {
        self.modes[link]
    }

    /// Applies a change; returns whether the policy is different now.
    pub(super) fn apply(&mut self, link: usize, policy: Policy) -> bool {
        let changes = self.policies[link] != policy;
        self.policies[link] = policy;
        self.modes[link] = match policy.block {
            Block::Open if policy.is_clean() => Mode::Clean,
            Block::Open => Mode::Shaped,
            block => Mode::Closed(block),
        };
        changes
    }
}

impl LinkTable {
    /// A table without faults on any link.
    pub(super) fn new(links: usize) -> LinkTable {
        LinkTable {
            node_events: Mutex::default(),
            generation: AtomicU64::new(0),
            counters: (0..links).map(|_| Counter::default()).collect(),
            strays: AtomicU64::new(0),
            lost: AtomicU64::new(0),
        }
    }

    /// Changes the policies of these links; the forwarding thread sees all of the changes or none.
    pub(super) fn set(&self, changes: &[(usize, Policy)]) {
        let mut node_events = self.node_events.lock().unwrap_or_else(PoisonError::into_inner);
        node_events.push(changes.to_vec());
        // Incremented while the lock is held, so that a view with this generation has all its
        // changes.
        self.generation.fetch_add(1, Ordering::Release);
    }

    /// The changes since the last call for `view`. Costs one atomic load if there are none.
    pub(super) fn node_events(&self, view: &mut View) -> Vec<Changes> {
        if self.generation.load(Ordering::Acquire) == view.generation {
            return Vec::new();
        }
        let mut node_events = self.node_events.lock().unwrap_or_else(PoisonError::into_inner);
        view.generation = self.generation.load(Ordering::Acquire);
        std::mem::take(&mut *node_events)
    }

    /// Counts packets that passed.
    pub(super) fn passed(&self, link: usize, packets: u64) {
        self.counters[link].passed.fetch_add(packets, Ordering::Relaxed);
    }

    /// Counts packets that were dropped or held back.
    pub(super) fn stopped(&self, link: usize, packets: u64) {
        self.counters[link].stopped.fetch_add(packets, Ordering::Relaxed);
    }

    /// Counts a packet that was affected in another way.
    pub(super) fn touched(&self, link: usize) {
        self.counters[link].touched.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes an IP packet if it opens a connection, or is a datagram.
    pub(super) fn note_connection(&self, link: usize, packet: &[u8]) {
        let opens = |layout: Layout| {
            layout.protocol == UDP || layout.is_tcp() && layout.flags(packet) & (SYN | ACK) == SYN
        };
        if !self.has_connected(link) && Layout::parse(packet).is_some_and(opens) {
            self.counters[link].has_connected.store(true, Ordering::Relaxed);
        }
    }

    /// Whether the link has had such a packet.
    pub(super) fn has_connected(&self, link: usize) -> bool {
        self.counters[link].has_connected.load(Ordering::Relaxed)
    }

    /// The traffic counters of the link.
    pub(super) fn stats(&self, link: usize) -> LinkStats {
        let counter = &self.counters[link];
        LinkStats {
            passed: counter.passed.load(Ordering::Relaxed),
            stopped: counter.stopped.load(Ordering::Relaxed),
            touched: counter.touched.load(Ordering::Relaxed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_follows_the_table() {
        let table = LinkTable::new(4);
        let mut view = View::new(4);
        let follow = |view: &mut View| {
            let node_events = table.node_events(view);
            let node_events = node_events.into_iter().flatten();
            node_events.filter(|(link, policy)| view.apply(*link, *policy)).count()
        };
        assert_eq!(follow(&mut view), 0);
        table.set(&[(2, Policy::CUT), (3, Policy::CUT)]);
        table.set(&[(1, Policy { longest: Some(900), ..Policy::default() })]);
        assert_eq!(follow(&mut view), 3);
        assert_eq!(view.mode(2), Mode::Closed(Block::Drop));
        assert_eq!((view.mode(1), view.mode(0)), (Mode::Shaped, Mode::Clean));
        table.set(&[(2, Policy::default()), (3, Policy::CUT)]);
        assert_eq!(follow(&mut view), 1);
        assert_eq!((view.mode(2), view.mode(3)), (Mode::Clean, Mode::Closed(Block::Drop)));
        assert!(view.policy(2).is_clean());
    }
}
