//! The common parts of bundled nodes, around their protocol.
//!
//! A target provides two things: a [`Node`], its protocol as a state machine without I/O, and a
//! [`Recipe`](target::Recipe), which creates its clients. The kit provides the rest:
//!
//! | file | what it is |
//! | --- | --- |
//! | `options` | checked options; the option `bug` |
//! | `args`, `shell` | the command line of a node, and its main function |
//! | `driver`, `inbound`, `log` | the loop: collect, step, persist once, send and answer |
//! | `encoded` | a node without its types, so that all this is compiled once |
//! | `journal`, `record` | the disk: an append-only file, compacted |
//! | `json` | values inside derived JSON |
//! | `listen`, `server`, `http` | requests and responses as data |
//! | `peers` | messages to other nodes |
//! | `target`, `client` | the engine's side |
//! | `register` | the client for all targets that store registers |
//! | `txn` | transactions as lists of micro-operations |
//! | `sim` | a whole cluster under virtual time, for tests |
//!
//! A target's folder then contains the protocol in as many files as it has concepts, `settings` for
//! its options and bugs, and `client`. Its entry in the registry is
//!
//! ```text
//! pub(crate) const SPEC: TargetSpec = TargetSpec {
//!     name: "primary-kv",
//!     options: settings::OPTIONS,
//!     bugs: settings::BUGS,
//!     build: |options| kit::target::build(Recipe::new(options)?),
//!     node: Some(kit::shell::run::<node::Replica>),
//!     …
//! };
//! ```
//!
//! **Order.** After every batch of inputs the shell calls [`Node::ready`] once and carries out the
//! result in this order: it prints `lines`, makes `records` durable, sends `messages`, sends
//! `answers`, prints `notices`. So no message or answer is sent before the records it depends on are
//! on disk, and one sync serves a whole batch.
//!
//! **Messages** may be lost, delayed, reordered, and delivered twice. A node must repeat the
//! messages it depends on.

pub(crate) mod args;
pub(crate) mod client;
mod driver;
mod encoded;
pub(crate) mod http;
pub(crate) mod http_client;
mod inbound;
pub(crate) mod journal;
pub(crate) mod json;
pub(crate) mod listen;
mod log;
pub(crate) mod options;
mod peers;
mod record;
pub(crate) mod register;
mod server;
pub(crate) mod shell;
pub(crate) mod target;
pub(crate) mod txn;

#[cfg(test)]
pub(crate) mod sim;
#[cfg(test)]
mod tests;

use danso_vocab::{NodeId, Rng, Value};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::http::{Request, Response};

/// The time of a node's clocks, in ns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Now {
    /// Since this start of the node; never decreases.
    pub(crate) mono: u64,
    /// Since 1970, according to the node's own wall clock: it may be wrong, jump and go backwards.
    pub(crate) wall: u64,
}

/// A client's request that is waiting for its answer, numbered by the shell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Ticket(pub(crate) u64);

/// An input of a node.
#[derive(Clone, Debug)]
pub(crate) enum Input<M> {
    /// A client's request. The node must answer it exactly once, or the client waits for ever.
    Request(Ticket, Request),
    /// A message from another node.
    Message(NodeId, M),
}

/// What the shell must do; see [the order](self).
#[derive(Debug)]
pub(crate) struct Ready<M, R> {
    /// Lines to print to stderr before the records are durable. Faults can wait for such a line.
    pub(crate) lines: Vec<String>,
    /// Records to make durable.
    pub(crate) records: Vec<R>,
    /// Messages to send.
    pub(crate) messages: Vec<(NodeId, M)>,
    /// Answers to send.
    pub(crate) answers: Vec<(Ticket, Response)>,
    /// Lines to print to stderr after all of the above.
    pub(crate) notices: Vec<String>,
}

impl<M, R> Default for Ready<M, R> {
    fn default() -> Self {
        Ready {
            lines: Vec::new(),
            records: Vec::new(),
            messages: Vec::new(),
            answers: Vec::new(),
            notices: Vec::new(),
        }
    }
}

impl<M, R> Ready<M, R> {
    /// Answers a request.
    pub(crate) fn answer(&mut self, ticket: Ticket, response: Response) {
        self.answers.push((ticket, response));
    }
}

/// The parameters of a node at its start.
#[derive(Debug)]
pub(crate) struct Boot<S> {
    /// The id of this node.
    pub(crate) id: NodeId,
    /// All nodes, including this one, in order.
    pub(crate) all: Vec<NodeId>,
    /// Its options.
    pub(crate) settings: S,
    /// The node's own random numbers: a different stream at every start.
    pub(crate) rng: Rng,
    /// The number of this start, from 1.
    pub(crate) start: u32,
}

/// A protocol without I/O: no sockets, no clock, no disk, no randomness except its inputs.
pub(crate) trait Node: Sized {
    /// Its checked options.
    type Settings;
    /// The messages between nodes.
    type Message: Serialize + DeserializeOwned + Send + 'static;
    /// The state that must survive a restart.
    type Record: Serialize + DeserializeOwned;

    /// The name of the target, as in `danso node NAME`.
    const NAME: &'static str;

    /// Parses the options of a command line. The error is one line.
    fn settings(
        options: &std::collections::BTreeMap<String, Value>,
    ) -> Result<Self::Settings, String>;

    /// Whether to wait for the disk; without this a power failure loses data, but a kill does not.
    fn fsync(settings: &Self::Settings) -> bool {
        let _ = settings;
        true
    }

    /// A node that starts with the records of its journal, in the order they were written.
    fn new(boot: Boot<Self::Settings>, records: Vec<Self::Record>, now: Now) -> Self;

    /// Processes one input.
    fn step(&mut self, now: Now, input: Input<Self::Message>);

    /// All output after the inputs so far. Called after every batch of inputs, and at
    /// [`Node::due`].
    fn ready(&mut self, now: Now) -> Ready<Self::Message, Self::Record>;

    /// When [`Node::ready`] has work to do even if no input arrives: in ns on the monotonic clock;
    /// `u64::MAX` for never.
    fn due(&self) -> u64;

    /// The content of `GET /status`: a map.
    fn status(&self) -> Value;

    /// Whether it can serve requests: `GET /health`. The error names what is missing.
    fn health(&self) -> Result<(), String> {
        Ok(())
    }

    /// Records equivalent to all that were written so far. The shell replaces the journal with them
    /// when it has grown.
    fn compact(&self) -> Vec<Self::Record>;
}
