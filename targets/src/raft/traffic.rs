//! The types of a node's inputs and outputs.

use danso_vocab::NodeId;
use serde::{Deserialize, Serialize};

use super::answer::Answer;
use super::core::{Change, Event, Message, Raft, Restored, Role};
use super::disk::Record;
use super::machine::{ClientRequest, Machine};
use super::replica::{Op, Replica, Session};

/// The protocol of nodes that replicate `M`.
pub(crate) type Protocol<M> = Raft<Op<<M as Machine>::Command>, Replica<M>>;

/// The state such a node restores from its disk.
pub(crate) type RestoredState<M> = Restored<Op<<M as Machine>::Command>, Replica<M>>;

/// The records such a node writes to its disk.
pub(crate) type RecordOf<M> = Record<Op<<M as Machine>::Command>, Replica<M>>;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Request<C, Q> {
    /// Read the state.
    Read(Q),
    /// Change the state; a retry has the same session.
    Apply(C, Option<Session>),
    /// Change the membership.
    Change(Change),
}

/// A request to nodes that replicate `M`.
pub(crate) type RequestOf<M> = Request<<M as Machine>::Command, <M as Machine>::Query>;

impl<C, Q> Request<C, Q> {
    /// The request for a parsed client request, in its session.
    pub(crate) fn new(parsed: ClientRequest<C, Q>, session: Option<Session>) -> Request<C, Q> {
        match parsed {
            ClientRequest::Query(query) => Request::Read(query),
            ClientRequest::Command(command) => Request::Apply(command, session),
        }
    }
}

/// The messages between nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", bound = "M: Machine")]
pub(crate) enum Envelope<M: Machine> {
    /// A message of the protocol.
    Raft(Message<Op<M::Command>, Replica<M>>),
    /// A client's request, forwarded to the leader. It is answered or refused, never forwarded
    /// again.
    Forward { id: u64, request: RequestOf<M> },
    /// The answer to it.
    Answer { id: u64, answer: Answer<M::Reply> },
}

/// An input of a node.
#[derive(Clone, Debug)]
pub(crate) enum Input<M: Machine> {
    /// A client's request; the answer has the same number.
    Request(u64, RequestOf<M>),
    /// A message from a peer.
    Envelope(NodeId, Envelope<M>),
}

/// What the shell must do, in this order: report events, persist, send and answer, report the
/// remaining events.
#[derive(Debug)]
pub(crate) struct Ready<M: Machine> {
    pub(crate) events: Vec<Event>,
    pub(crate) records: Vec<RecordOf<M>>,
    pub(crate) envelopes: Vec<(NodeId, Envelope<M>)>,
    pub(crate) answers: Vec<(u64, Answer<M::Reply>)>,
}

/// The content of `/status`.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    pub(crate) id: NodeId,
    pub(crate) role: Role,
    pub(crate) term: u64,
    pub(crate) leader: Option<NodeId>,
    /// Whether this node knows a leader that can serve requests.
    pub(crate) serving: bool,
    pub(crate) commit: u64,
    pub(crate) applied: u64,
    pub(crate) last: u64,
    pub(crate) snapshot: u64,
    pub(crate) members: Vec<NodeId>,
}
