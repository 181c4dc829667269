//! The messages between nodes, and their records on disk.

use serde::{Deserialize, Serialize};

use super::members::Members;
use super::origin::Origin;
use super::ring::Range;
use super::state::State;

/// A message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Message {
    /// A heartbeat with the sender's view of the members.
    Heartbeat { members: Members },
    /// Asks for the state of a key.
    Read { op: u64, key: String },
    /// The answer to a `Read`.
    Found { op: u64, state: Option<State> },
    /// Asks the receiver to store a state; if it is not `owner`, it keeps the state for the owner
    /// as a hint (Dynamo, §4.6).
    Write { op: u64, key: String, state: State, owner: u16 },
    /// Confirms a `Write`.
    Wrote { op: u64, owner: u16 },
    /// Hands over a state: a hint for the receiver, or a key that the sender does not own. `view`
    /// is a digest of the sender's view of the members.
    Handoff { key: String, state: State, view: u64 },
    /// Confirms that the state with this digest is stored, and whether the sender has the same view
    /// of the members.
    HandoffAck { key: String, digest: u64, same_view: bool, view: u64 },
    /// Hashes of nodes of the sender's trees over these ranges.
    Compare { trees: Vec<(Range, Vec<(u32, u64)>)> },
    /// The keys in a leaf of the sender's tree over the range, with the digests of their states.
    Keys { range: Range, leaf: u32, keys: Vec<(String, u64)> },
    /// Asks for the states of these keys.
    Fetch { keys: Vec<String> },
}

/// A record on disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Record {
    /// The state of a key, and the actor as which this node writes to it.
    Key { key: String, state: State, actor: Option<Origin> },
    /// A key was handed over and removed.
    Forgotten { key: String },
    /// A hint for another node.
    Hint { node: u16, key: String, state: State },
    /// A hint was handed over.
    Delivered { node: u16, key: String },
    /// This node's view of the members.
    Members { members: Members },
}
