//! The requests of clients that a node has not answered yet.

use std::collections::BTreeSet;

use danso_vocab::NodeId;

use crate::kit::{Request, Ticket};

/// A client's request that waits for the name table.
pub(super) enum MetadataRequest {
    /// To open the file of a write: the request.
    Open(Ticket, Request),
    /// To close it.
    Close(Ticket),
    /// To look up the blocks of a file.
    Lookup(Ticket, String),
}

/// A write, which stores one block after the other.
pub(super) struct Write {
    pub ticket: Ticket,
    /// The client's request, whose session the name table needs.
    pub request: Request,
    pub generation: u64,
    pub blocks: Vec<Vec<i64>>,
    /// The number of blocks that are stored.
    pub stored: usize,
    /// The nodes that have the next one.
    pub copies: BTreeSet<NodeId>,
    pub until: u64,
}

/// A read whose blocks are being collected.
pub(super) struct Read {
    pub ticket: Ticket,
    pub blocks: Vec<Option<Vec<i64>>>,
    pub until: u64,
}
