//! The primary's state, with the progress of each member of its view.

use std::collections::BTreeMap;

use danso_vocab::NodeId;

use super::log::Position;
use super::settings::{Bug, Replication, Settings};
use super::view::View;

#[derive(Debug)]
struct Peer {
    /// Whether it may become primary.
    backup: bool,
    /// It has everything up to this index.
    matched: u64,
    /// The next index to send.
    next: u64,
    /// It lacks entries before `next`.
    lost: bool,
    /// The latest round it has answered in this view.
    echoed: u64,
    heard_at: u64,
}

/// The state of a primary.
#[derive(Debug)]
pub(super) struct Primary {
    settings: Settings,
    /// The end of the log when it became primary of this view.
    began: Position,
    peers: BTreeMap<NodeId, Peer>,
    /// Messages to members are numbered, so that an answer proves that its sender was in this
    /// view after a given moment.
    pub(super) round: u64,
    pub(super) repeat_at: u64,
}

/// What to send to a member: entries after this index, or the whole state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Send {
    After(u64),
    Everything,
}

impl Primary {
    /// The primary of this view, whose log ends at `began`. The numbers of rounds continue from
    /// `round`.
    pub(super) fn new(
        view: &View,
        began: Position,
        round: u64,
        settings: Settings,
        now: u64,
    ) -> Primary {
        let peer = |n: NodeId| Peer {
            backup: view.backups().any(|b| b == n),
            matched: 0,
            next: began.index + 1,
            lost: false,
            echoed: 0,
            heard_at: now,
        };
        let peers: BTreeMap<_, _> = view.members().map(|n| (n, peer(n))).collect();
        Primary { settings, began, peers, round, repeat_at: now }
    }

    /// Records that `from` has everything up to `matched`, and that it has answered this round.
    pub(super) fn acked(&mut self, now: u64, from: NodeId, matched: u64, round: u64) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.matched = peer.matched.max(matched);
            peer.echoed = peer.echoed.max(round);
            peer.heard_at = now;
        }
    }

    /// Records that `from` lacks entries before those it was sent.
    pub(super) fn lacks(&mut self, now: u64, from: NodeId) {
        if let Some(peer) = self.peers.get_mut(&from) {
            (peer.lost, peer.heard_at) = (true, now);
        }
    }

    /// Whether there is something to send to a member, if the log ends at `last`.
    pub(super) fn has_entries_to_send(&self, last: u64) -> bool {
        self.peers.values().any(|p| p.lost || p.next <= last)
    }

    /// What to send to each member; with `again`, including what was sent but not answered.
    pub(super) fn sends(&mut self, last: u64, again: bool) -> Vec<(NodeId, Send)> {
        let began = self.began.index;
        let send = |(node, peer): (&NodeId, &mut Peer)| {
            if again {
                peer.next = peer.matched.max(began) + 1;
            }
            let everything = std::mem::take(&mut peer.lost);
            let after = peer.next - 1;
            peer.next = last + 1;
            (*node, if everything { Send::Everything } else { Send::After(after) })
        };
        self.peers.iter_mut().map(send).collect()
    }

    /// Alsberg and Day §3, PacificA §3.2: a change is committed when every member has it, so every
    /// backup that may become primary has every committed change. (`semi-sync`: when one member has
    /// it; `async`: immediately, and changes that the next primary lacks are lost.)
    pub(super) fn committed(&self, now: u64, last: u64) -> u64 {
        let matched = self.counted(now).map(|p| p.matched);
        if self.settings.bug == Some(Bug::AsyncFailover) {
            return last;
        }
        match self.settings.replication {
            Replication::Sync => matched.min().unwrap_or(last),
            Replication::SemiSync => matched.max().unwrap_or(last),
            Replication::Async => last,
        }
    }

    /// Reads of this round and earlier ones are confirmed: any of the backups could have become
    /// primary, but none of them had when it answered, which was after the reads arrived. PacificA
    /// §3.1 uses leases for this; a round of messages costs a round trip but does not depend on
    /// clocks.
    pub(super) fn confirmed(&self, now: u64) -> u64 {
        let echoed = self.counted(now).filter(|p| p.backup).map(|p| p.echoed);
        match self.settings.replication {
            Replication::Sync => echoed.min().unwrap_or(u64::MAX),
            Replication::SemiSync => echoed.max().unwrap_or(u64::MAX),
            Replication::Async => u64::MAX,
        }
    }

    /// The members whose answers are required: all of them, unless a bug is configured.
    fn counted(&self, now: u64) -> impl Iterator<Item = &Peer> {
        let alone = self.settings.bug == Some(Bug::SplitBrain);
        let timeout = self.settings.dead;
        self.peers.values().filter(move |p| !alone || now < p.heard_at + timeout)
    }

    /// Whether all entries that were in the log at the beginning of the view are committed: an
    /// earlier primary may have acknowledged some of them.
    pub(super) fn is_settled(&self, commit: u64) -> bool {
        commit >= self.began.index
    }

    /// Whether all members have the entries that were in the log at the beginning of the view. No
    /// later entry was committed without them.
    pub(super) fn is_in_step(&self) -> bool {
        self.peers.values().all(|p| p.matched >= self.began.index)
    }
}
