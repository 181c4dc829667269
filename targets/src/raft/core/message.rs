//! The messages between nodes: the paper's RPCs as pairs of one-way messages, since a message may
//! be lost, delayed, duplicated or reordered and the protocol must tolerate that.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::log::{Entry, Position};

/// The state up to and including an entry. The entries it covers need not be kept.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Snapshot<S> {
    /// The last entry it covers.
    pub(crate) last: Position,
    /// The members as of that entry (thesis, 5.1).
    pub(crate) members: BTreeSet<u16>,
    /// The state after that entry.
    pub(crate) state: S,
}

/// A message from one node to another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Message<C, S> {
    /// Asks for a pre-vote: would the receiver vote for the sender? (thesis, 9.6)
    PreVote(VoteRequest),
    /// Grants or denies a pre-vote, which does not bind the voter.
    PreVoteResponse(PreVoteResponse),
    /// Asks for a vote (RequestVote).
    RequestVote(VoteRequest),
    /// Grants or denies a vote, which is final for the term.
    VoteResponse(VoteResponse),
    /// Sends entries or a heartbeat from the leader (AppendEntries).
    AppendEntries(AppendEntries<C>),
    /// Reports the result of an `AppendEntries`.
    AppendResponse(AppendResponse),
    /// Sends a snapshot to a follower that is too far behind (InstallSnapshot, in one piece).
    InstallSnapshot(InstallSnapshot<S>),
    /// Reports that the snapshot is installed.
    Installed(Installed),
}

/// The content of a request for a vote or pre-vote.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct VoteRequest {
    /// The term of the election.
    pub(crate) term: u64,
    /// The end of the candidate's log.
    pub(crate) last: Position,
}

/// The answer to [`Message::PreVote`].
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct PreVoteResponse {
    /// The voter's term.
    pub(crate) term: u64,
    /// The term of the requested pre-vote.
    pub(crate) ballot: u64,
    pub(crate) granted: bool,
}

/// The answer to [`Message::RequestVote`].
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct VoteResponse {
    pub(crate) term: u64,
    pub(crate) granted: bool,
}

/// A leader's entries; without entries it is a heartbeat.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct AppendEntries<C> {
    pub(crate) term: u64,
    /// Increases with each message of the leader; the answer repeats it. An answer to `seq` proves
    /// that the sender was still the leader after everything it did before sending `seq`.
    pub(crate) seq: u64,
    /// The position after which the entries belong.
    pub(crate) prev: Position,
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub(crate) entries: Vec<Arc<Entry<C>>>,
    /// The leader's commit index.
    pub(crate) commit: u64,
}

/// The answer to [`Message::AppendEntries`].
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct AppendResponse {
    pub(crate) term: u64,
    pub(crate) seq: u64,
    pub(crate) result: AppendResult,
}

/// Whether entries matched the follower's log.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum AppendResult {
    /// The logs match up to this index.
    Matched { index: u64 },
    /// The logs differ at `prev`. `index` is the next index to try; `term` is the follower's term
    /// at `prev`, if it has an entry there, and then `index` is its first entry of that term
    /// (paper, end of 5.3).
    Conflict { prev: u64, index: u64, term: Option<u64> },
}

/// A leader's snapshot.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct InstallSnapshot<S> {
    pub(crate) term: u64,
    pub(crate) seq: u64,
    pub(crate) snapshot: Arc<Snapshot<S>>,
}

/// The answer to [`Message::InstallSnapshot`].
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Installed {
    pub(crate) term: u64,
    pub(crate) seq: u64,
    /// The logs match up to this index.
    pub(crate) index: u64,
}

impl<C, S> Message<C, S> {
    /// The term to which the receiver of this message must advance. A pre-vote is about a term that
    /// does not exist yet, and so is a granted pre-vote.
    pub(super) fn binding_term(&self) -> u64 {
        match self {
            Message::PreVote(_) => 0,
            Message::PreVoteResponse(m) if m.granted => 0,
            Message::PreVoteResponse(m) => m.term,
            Message::RequestVote(m) => m.term,
            Message::VoteResponse(m) => m.term,
            Message::AppendEntries(m) => m.term,
            Message::AppendResponse(m) => m.term,
            Message::InstallSnapshot(m) => m.term,
            Message::Installed(m) => m.term,
        }
    }
}
