//! `files`: a file system whose files are divided into blocks. A name table on [Raft](crate::raft)
//! lists the blocks of each file, and every block is on several nodes.
//!
//! The design is our own, after the Google File System (Ghemawat, Gobioff and Leung 2003).
//! **Invariant:** a file is closed only when enough nodes have each of its blocks, and a read returns
//! the blocks of one write.
//!
//! | file | what it is |
//! | --- | --- |
//! | `names` | the name table: closed files, and who may write |
//! | `node` | a node: a replica of the name table, blocks, and reads and writes in progress |
//! | `message` | messages between nodes, and records on disk |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |

mod codec;
mod message;
mod names;
mod node;
mod pending;
mod settings;

#[cfg(test)]
mod tests;

use self::codec::FilesCodec;
use self::names::Names;
use self::node::FileNode;
use crate::raft::Service;
use crate::raft::client::Recipe;
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Names::NAME,
    about: "file system with replicated blocks, metadata on Raft",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["files"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Names, FilesCodec>(options)?),
    node: Some(kit::shell::run::<FileNode>),
};
