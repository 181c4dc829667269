//! Raft, as in Ongaro and Ousterhout's paper ("In Search of an Understandable Consensus Algorithm",
//! extended version) and Ongaro's thesis. Section numbers refer to the paper unless the thesis is
//! named.
//!
//! **Invariant** (figure 3): a term has at most one leader, whose log contains every entry committed
//! in earlier terms; so no two nodes apply different entries at one index. **Cost:** one round trip
//! from the leader to a majority for each batch of commands or reads. It is our own code because
//! the planted bugs are branches inside the protocol.
//!
//! A state machine without sockets, clock, disk or randomness of its own: the driver passes in the
//! time, messages and proposals, then calls [`Raft::flush`] and processes the [`Output`]. **The
//! contract with the driver:** everything that [`Output`] lists for persisting is on disk before
//! any of its messages is sent and before any client learns of a commit. This allows a leader to
//! count itself among the replicas of an entry it has just appended: another node's acknowledgement
//! cannot exist before the leader's own copy is durable.
//!
//! | file | concept |
//! | --- | --- |
//! | `log` | entries after a base |
//! | `message` | messages between nodes |
//! | `members` | the members, and membership changes (thesis, chapter 4) |
//! | `election` | pre-vote, votes, terms (5.2, 5.4.1; thesis 9.6) |
//! | `replication` | AppendEntries, back-off, commit rule (5.3, 5.4.2) |
//! | `read` | ReadIndex and leases (thesis 6.4) |
//! | `snapshot` | compaction and InstallSnapshot (7) |

mod election;
mod log;
mod members;
mod message;
mod read;
mod replication;
mod snapshot;

#[cfg(test)]
mod change_tests;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use danso_vocab::{NodeId, Rng};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use self::members::Members;
use self::read::Reads;
use self::replication::LeaderState;
use super::bug::Bug;
use crate::kit::Now;

pub(crate) use self::log::{Content, Entry, Log, Position};
pub(crate) use self::members::{Change, ChangeError};
pub(crate) use self::message::{Message, Snapshot};
pub(crate) use self::read::ReadId;

/// The payload of entries and snapshots; the protocol does not inspect it.
pub(crate) trait Data: Clone + std::fmt::Debug + PartialEq {}

impl<T: Clone + std::fmt::Debug + PartialEq> Data for T {}

/// The configuration of a node. Times in ns.
#[derive(Clone, Debug)]
pub(crate) struct Config {
    pub(crate) id: NodeId,
    /// All other nodes. Initially all of them are members.
    pub(crate) peers: Vec<NodeId>,
    pub(crate) election_min: u64,
    pub(crate) election_max: u64,
    pub(crate) heartbeat: u64,
    /// The maximum number of entries in one message.
    pub(crate) max_entries: usize,
    pub(crate) pre_vote: bool,
    /// How long a leader may assume that no other leader was elected, in ns of its own clock;
    /// `None` if it needs a round of messages for every read (see `read`).
    pub(crate) lease: Option<u64>,
    pub(crate) bug: Option<Bug>,
}

/// State that must survive a crash, besides log and snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HardState {
    pub(crate) term: u64,
    /// The node that received this node's vote in that term.
    pub(crate) vote: Option<u16>,
}

/// The state a node restores from its disk.
#[derive(Clone, Debug)]
pub(crate) struct Restored<C, S> {
    pub(crate) hard: HardState,
    pub(crate) snapshot: Option<Arc<Snapshot<S>>>,
    pub(crate) base: Position,
    pub(crate) entries: Vec<Arc<Entry<C>>>,
}

impl<C, S> Default for Restored<C, S> {
    fn default() -> Self {
        let hard = HardState::default();
        Restored { hard, snapshot: None, base: Position::default(), entries: Vec::new() }
    }
}

/// The role of a node in its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Role {
    Follower,
    /// Asking for pre-votes: could it win an election?
    PreCandidate,
    Candidate,
    Leader,
}

impl Role {
    /// The name in logs and in `/status`.
    pub(crate) fn word(self) -> &'static str {
        self.into()
    }
}

/// An event that the node writes to its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Became(Role, u64),
    /// A vote for another node.
    VotedFor(NodeId, u64),
    Installed(u64),
    /// A leader's commit index has advanced for the first time in its term: it can serve requests.
    FirstCommit {
        index: u64,
        term: u64,
    },
}

impl Event {
    /// Whether the event is reported only after its consequences are carried out: a fault that
    /// kills the node on this log line must not prevent what the line states.
    pub(crate) fn is_logged_after_send(&self) -> bool {
        matches!(self, Event::VotedFor(..) | Event::FirstCommit { .. })
    }
}

/// What the driver must do, in this order: report events, persist, send, report the remaining
/// events.
#[derive(Debug)]
pub(crate) struct Output<C, S> {
    pub(crate) events: Vec<Event>,
    pub(crate) hard: Option<HardState>,
    /// A new snapshot, and the position at which the remaining log begins.
    pub(crate) snapshot: Option<(Arc<Snapshot<S>>, Position)>,
    /// Entries to append. The index of the first shows which old entries they replace.
    pub(crate) entries: Vec<Arc<Entry<C>>>,
    pub(crate) messages: Vec<(NodeId, Message<C, S>)>,
}

/// The protocol state of one node.
pub(crate) struct Raft<C, S> {
    config: Config,
    rng: Rng,
    term: u64,
    vote: Option<NodeId>,
    log: Log<C>,
    snapshot: Option<Arc<Snapshot<S>>>,
    commit: u64,
    role: Role,
    leader: Option<NodeId>,
    /// When this node last received a message from a leader.
    last_heard: Option<u64>,
    election_due: u64,
    /// When to repeat the request to nodes that have not voted.
    vote_request_due: u64,
    /// The nodes that granted a vote or pre-vote, including this one.
    votes: BTreeSet<NodeId>,
    members: Members,
    leader_state: Option<LeaderState>,
    reads: Reads,
    persisted: HardState,
    new_snapshot: bool,
    events: Vec<Event>,
    messages: Vec<(NodeId, Message<C, S>)>,
}

impl<C: Data, S: Data> Raft<C, S> {
    /// A node that starts at `now` with the state restored from its disk.
    pub(crate) fn new(config: Config, rng: Rng, restored: Restored<C, S>, now: u64) -> Raft<C, S> {
        let commit = restored.snapshot.as_ref().map_or(0, |s| s.last.index);
        let mut raft = Raft {
            rng,
            term: restored.hard.term,
            vote: restored.hard.vote.map(NodeId),
            log: Log::new(restored.base, restored.entries),
            snapshot: restored.snapshot,
            commit,
            role: Role::Follower,
            leader: None,
            // Before the restart it may have promised not to vote (see `read`).
            last_heard: config.lease.map(|_| now),
            election_due: 0,
            vote_request_due: 0,
            votes: BTreeSet::new(),
            members: Members { nodes: BTreeSet::new(), at: 0 },
            leader_state: None,
            reads: Reads::default(),
            persisted: restored.hard,
            new_snapshot: false,
            events: Vec::new(),
            messages: Vec::new(),
            config,
        };
        raft.look_up_members();
        raft.reset_election_timer(now);
        raft
    }

    /// The current term.
    pub(crate) fn term(&self) -> u64 {
        self.term
    }

    /// The role of this node.
    pub(crate) fn role(&self) -> Role {
        self.role
    }

    /// The leader, as far as this node knows.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The last index known to be committed.
    pub(crate) fn commit(&self) -> u64 {
        self.commit
    }

    /// The log.
    pub(crate) fn log(&self) -> &Log<C> {
        &self.log
    }

    /// The newest snapshot.
    pub(crate) fn snapshot(&self) -> Option<&Arc<Snapshot<S>>> {
        self.snapshot.as_ref()
    }

    /// Whether this node is a leader that has committed an entry of its own term, and so knows
    /// which entries are committed (thesis 6.4, step 1). `false` for other roles.
    pub(crate) fn has_committed_in_term(&self) -> bool {
        self.role == Role::Leader && self.log.term(self.commit) == Some(self.term)
    }

    /// Processes a message.
    pub(crate) fn receive(&mut self, now: u64, from: NodeId, message: Message<C, S>) {
        if !self.config.peers.contains(&from) {
            return;
        }
        if (self.config.lease.is_some() || !self.members.nodes.contains(&from))
            && matches!(message, Message::RequestVote(_))
            && self.has_recent_leader(now)
        {
            // Ignored as if it had not arrived: a leader's lease relies on this (see `read`). And a
            // node that does not know of its removal would depose every leader (thesis 4.2.3).
            return;
        }
        let term = message.binding_term();
        if term > self.term {
            self.become_follower(now, term);
        }
        match message {
            Message::PreVote(m) => self.on_pre_vote(now, from, m),
            Message::PreVoteResponse(m) => self.on_pre_vote_response(now, from, m),
            Message::RequestVote(m) => self.on_request_vote(now, from, m),
            Message::VoteResponse(m) => self.on_vote_response(now, from, m),
            Message::AppendEntries(m) => self.on_append_entries(now, from, m),
            Message::AppendResponse(m) => self.on_append_response(from, m),
            Message::InstallSnapshot(m) => self.on_install_snapshot(now, from, m),
            Message::Installed(m) => self.on_snapshot_response(from, m),
        }
    }

    /// Processes the passing of time: starts or repeats elections that are due.
    pub(crate) fn tick(&mut self, now: u64) {
        match self.role {
            Role::Leader => {}
            _ if now >= self.election_due && !self.may_campaign() => self.wait_for_leader(now),
            _ if now >= self.election_due => self.campaign(now),
            Role::Candidate | Role::PreCandidate if now >= self.vote_request_due => {
                self.request_votes(now)
            }
            _ => {}
        }
    }

    /// When [`Raft::tick`] and [`Raft::flush`] have work to do even if no input arrives.
    pub(crate) fn due(&self) -> u64 {
        match self.role {
            Role::Leader => self.heartbeat_due(),
            Role::Follower => self.election_due,
            Role::PreCandidate | Role::Candidate => self.election_due.min(self.vote_request_due),
        }
    }

    /// Collects all output since the last call. Called once for a batch of inputs, so that one
    /// write and one message serve all of them.
    pub(crate) fn flush(&mut self, now: Now) -> Output<C, S> {
        self.send_appends(now);
        self.step_down_if_removed(now.mono);
        let hard = HardState { term: self.term, vote: self.stored_vote() };
        let changed = hard != self.persisted;
        self.persisted = hard;
        let mut output = Output {
            events: std::mem::take(&mut self.events),
            hard: changed.then_some(hard),
            snapshot: None,
            entries: self.log.take_changed(),
            messages: std::mem::take(&mut self.messages),
        };
        if let Some(snapshot) = self.snapshot.as_ref().filter(|_| self.new_snapshot) {
            output.snapshot = Some((snapshot.clone(), self.log.base()));
        }
        self.new_snapshot = false;
        output
    }

    /// The output that would persist the complete state, as if nothing had been persisted yet.
    pub(crate) fn full_state(&self) -> Output<C, S> {
        let snapshot = self.snapshot.as_ref().map(|s| (s.clone(), self.log.base()));
        Output {
            events: Vec::new(),
            hard: Some(self.persisted),
            snapshot,
            entries: self.log.slice(0, usize::MAX),
            messages: Vec::new(),
        }
    }

    /// The vote as it is written to disk.
    fn stored_vote(&self) -> Option<u16> {
        if self.config.bug == Some(Bug::ForgetVote) {
            return None;
        }
        self.vote.map(|v| v.0)
    }

    fn send(&mut self, to: NodeId, message: Message<C, S>) {
        self.messages.push((to, message));
    }
}
