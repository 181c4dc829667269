//! Membership changes, one server at a time (thesis, chapter 4).
//!
//! A change is an entry that lists all members. A node uses the last such entry in its log,
//! committed or not (4.1): any two majorities of memberships that differ by one server overlap, so
//! one change at a time is safe. A leader therefore starts the next change only when the last one
//! is committed, and the first one only when it has committed an entry of its own term (Ongaro,
//! raft-dev, July 2015: "bug in single-server membership changes").
//!
//! A node that is not a member does not start elections once its removal is committed, but it votes
//! and accepts entries like any other node (4.1). A leader that has removed itself keeps leading
//! until that change is committed and does not count itself (4.2.2).
//!
//! A removed server may be added again with an empty disk, one server at a time. It has then lost
//! its earlier votes and may vote for a candidate whose log is behind; but the nodes that lack the
//! entry that removed it do not form, together with it, a majority of the previous members.
//! This is true of one change at a time. It may be unsafe to empty the disks of two servers, or that
//! of one server while another one is removed and does not know it.

use std::collections::BTreeSet;

use danso_vocab::NodeId;

use super::{Bug, Content, Data, Position, Raft, Role};

/// A requested membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Change {
    /// Add this node.
    Join(u16),
    /// Remove this node.
    Leave(u16),
}

/// Why a membership change is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeError {
    /// This node is not the leader.
    NotLeader,
    /// A change, or the leader's first entry, is not committed yet.
    Busy,
    /// The last member cannot leave.
    LastMember,
    /// The node does not exist.
    Unknown,
    /// The membership already has this form, and that is committed.
    Already,
}

/// The members, and the entry that defines them.
#[derive(Clone, Debug)]
pub(super) struct Members {
    pub(super) nodes: BTreeSet<NodeId>,
    /// The index of the entry that defines the members; 0 if the snapshot or the command line
    /// defines them.
    pub(super) at: u64,
}

impl<C: Data, S: Data> Raft<C, S> {
    /// All members, as far as this node knows.
    pub(crate) fn members(&self) -> &BTreeSet<NodeId> {
        &self.members.nodes
    }

    /// Appends a membership change to the log and returns its position.
    pub(crate) fn change(&mut self, now: u64, change: Change) -> Result<Position, ChangeError> {
        if self.role != Role::Leader {
            return Err(ChangeError::NotLeader);
        }
        let pending = self.members.at > self.commit || !self.has_committed_in_term();
        if pending && self.config.bug != Some(Bug::JointSkip) {
            return Err(ChangeError::Busy);
        }
        let mut nodes = self.members.nodes.clone();
        let changed = match change {
            Change::Join(node) => nodes.insert(NodeId(node)),
            Change::Leave(node) => nodes.remove(&NodeId(node)),
        };
        if !changed {
            return Err(ChangeError::Already);
        }
        if nodes.iter().any(|n| *n != self.config.id && !self.config.peers.contains(n)) {
            return Err(ChangeError::Unknown);
        }
        if nodes.is_empty() {
            return Err(ChangeError::LastMember);
        }
        let content = Content::Members(nodes.iter().map(|n| n.0).collect());
        let index = self.log.append(self.term, content);
        self.members = Members { nodes, at: index };
        self.sync_progress(now);
        self.advance_commit();
        Ok(Position { term: self.term, index })
    }

    /// Whether this node may start an election: it is a member, or the entry that removed it is not
    /// committed and may still be overwritten.
    pub(super) fn may_campaign(&self) -> bool {
        self.members.nodes.contains(&self.config.id) || self.members.at > self.commit
    }

    /// The size of a majority of the members.
    pub(super) fn majority(&self) -> usize {
        self.members.nodes.len() / 2 + 1
    }

    /// Whether these nodes include a majority of the members.
    pub(super) fn is_majority(&self, nodes: &BTreeSet<NodeId>) -> bool {
        nodes.intersection(&self.members.nodes).count() >= self.majority()
    }

    /// The highest value of `of` that a majority of the members has reached.
    pub(super) fn quorum_value(&self, of: impl Fn(NodeId) -> u64) -> u64 {
        let mut numbers: Vec<u64> = self.members.nodes.iter().map(|n| of(*n)).collect();
        numbers.sort_by(|a, b| b.cmp(a));
        numbers.get(self.majority() - 1).copied().unwrap_or(0)
    }

    /// The members as of `index`, according to the log.
    pub(super) fn members_at(&self, index: u64) -> Members {
        let held = (self.log.base().index + 1..=index.min(self.log.last().index)).rev();
        let entry = held.filter_map(|i| self.log.get(i)).find_map(|e| match &e.content {
            Content::Members(nodes) => Some((e.index, nodes)),
            _ => None,
        });
        let named =
            |nodes: &BTreeSet<u16>| nodes.iter().map(|n| NodeId(*n)).collect::<BTreeSet<_>>();
        match (entry, &self.snapshot) {
            (Some((at, nodes)), _) => Members { nodes: named(nodes), at },
            (None, Some(snapshot)) => Members { nodes: named(&snapshot.members), at: 0 },
            (None, None) => {
                let peers = self.config.peers.iter().copied();
                Members { nodes: peers.chain([self.config.id]).collect(), at: 0 }
            }
        }
    }

    /// Updates the members from the log, after entries have been dropped or replaced.
    pub(super) fn look_up_members(&mut self) {
        self.members = self.members_at(u64::MAX);
    }
}
