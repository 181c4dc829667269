//! What a run has found out about connections.

use serde::{Deserialize, Serialize};

use super::Recorded;

/// The connections of one party that stayed half-open after a fault. The node of the note has lost them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct HalfOpenConnection {
    /// The name of the node that kept its end; `None` for a client.
    pub peer: Option<String>,
    /// The name of the node that lost them.
    pub node: String,
    /// The lower port of the one that stayed open longest.
    pub port: u16,
    /// When the fault healed, and when that connection was last seen, on the clock of the history.
    pub period_ns: (u64, u64),
}

impl Recorded for HalfOpenConnection {
    const NOTE: &str = "half-open";
}

/// Traffic between nodes that the faults of the network `proxy` could not reach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BypassedProxies {
    /// The first connections and sockets, in words.
    pub examples: Vec<String>,
    /// The number of all.
    pub count: usize,
}

impl Recorded for BypassedProxies {
    const NOTE: &str = "proxies-bypassed";
}

/// A client still failed after the deadline, and a new one in its place got an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReopenedClient {
    /// When the last operation of the old client was invoked.
    pub failed_ns: u64,
    /// When the operation was invoked that the new client got an answer to.
    pub answered_ns: u64,
    /// Whether the last error was an outage. Otherwise it may be a refusal.
    pub is_outage: bool,
}

impl Recorded for ReopenedClient {
    const NOTE: &str = "client-reopened";
}
