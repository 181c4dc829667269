//! What Raft replicates: a state machine, and its interface for clients.

use danso_vocab::{ParamSpec, Value};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt::Debug;

use super::settings::Settings;
use crate::kit::{Request, Response};

/// The requirements for commands, queries and replies: they can be serialized, and compared in
/// tests.
pub(crate) trait Payload:
    Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

impl<T> Payload for T where
    T: Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

/// When an entry is applied, as recorded in the log: the same for every replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogTime {
    /// The entry's index, unique for each command.
    pub(crate) index: u64,
    /// The entry's time in ns; it never decreases along the log. See [`super::time`] for its
    /// guarantees.
    pub(crate) time: u64,
}

/// A deterministic state machine. Its JSON is the content of a snapshot, so everything that
/// determines its future behaviour must be part of the state or of its rules. It uses no clock, no
/// randomness and no I/O.
pub(crate) trait Machine: Payload + Default {
    /// The configuration it gets at the start, its bug for example. Identical on all nodes, and
    /// never changes.
    type Rules: Clone + Debug + Send + Sync + 'static;
    /// A request that changes the state.
    type Command: Payload;
    /// A request that only reads the state.
    type Query: Payload;
    /// The reply to a command or a query.
    type Reply: Payload;

    /// Executes a command. A retry of a command that was already executed is not passed to this
    /// function: it gets the first one's reply.
    fn apply(&mut self, rules: &Self::Rules, at: LogTime, command: &Self::Command) -> Self::Reply;

    /// Answers a query, at the leader, when the log's time is `time`. The state includes everything
    /// that was acknowledged before the query began.
    fn query(&self, rules: &Self::Rules, time: u64, query: &Self::Query) -> Self::Reply;
}

/// A client's request to a machine.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ClientRequest<C, Q> {
    /// Change the state.
    Command(C),
    /// Read the state.
    Query(Q),
}

/// A machine with an HTTP interface: all that a target must implement.
pub(crate) trait Service: Machine {
    /// The target's name, as in `danso node NAME`.
    const NAME: &'static str;
    /// The options: Raft's and the machine's own.
    const OPTIONS: &'static [ParamSpec];

    /// The settings for Raft and for the machine from the given options, completed by defaults. The
    /// error is one line.
    fn settings(given: &BTreeMap<String, Value>) -> Result<(Settings, Self::Rules), String>;

    /// Parses a request. `/status`, `/health`, `/peer` and `/members/…` are handled elsewhere;
    /// `client` and `seq` of the query are already parsed.
    ///
    /// # Errors
    /// The response that describes the problem: [`Response::bad`], [`Response::no_route`].
    fn parse_request(
        request: &Request,
    ) -> Result<ClientRequest<Self::Command, Self::Query>, Response>;

    /// A command that must be applied before the client gets a response, if this reply is not the
    /// whole result.
    fn next(reply: &Self::Reply) -> Option<Self::Command> {
        let _ = reply;
        None
    }

    /// Converts a reply to a response. An error with `definite` set must be definite: the command
    /// had no effect and never will.
    fn respond(reply: Self::Reply) -> Response;
}
