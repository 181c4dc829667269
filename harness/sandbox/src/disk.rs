//! A separate disk for each node, on which faults can be injected.
//!
//! A helper process per node serves the node's data directory as a separate file system that only
//! the node sees. Writes go straight to the files of the directory, so every other process sees
//! plain files; the data needed to revert unsynced writes is kept beside them. When the controller
//! dies, the kernel ends the helper, and the mount with it.
//!
//! Durability: a sync of a file makes its contents durable, and all directories with it, as in a
//! file system with one journal. Until then nothing is durable: a power failure loses contents page
//! by page and reverts directory changes starting from the latest. Owners, modes and times are not
//! reverted.
//!
//! | module | what it does |
//! | --- | --- |
//! | `node` | a node's disk as seen by the controller |
//! | `helper`, `message` | the helper process, and the protocol between it and the controller |
//! | `enter` | starts a program that sees the disk, on another machine |
//! | `mount`, `delay_queue` | the kernel's requests; delayed requests |
//! | `store`, `inode`, `pages`, `names` | files and directories, and their last durable state |
//! | `image`, `device` | the alternative where FUSE is not available: ext4 on a loop device |
//! | `contents` | the contents of a file tree |
//! | `rules` | which faults are injected, where, and how often |
//! | [`offline`] | damage to the files of stopped nodes |
//! | `survey`, `trial` | which of these this machine supports |

mod all;
mod contents;
mod context;
mod delay_queue;
mod device;
mod enter;
mod helper;
mod image;
mod inode;
mod message;
mod mount;
mod names;
mod node;
pub mod offline;
mod pages;
mod rules;
mod store;
mod survey;
mod trial;

pub use self::all::Disks;
pub(crate) use self::enter::enter;
pub(crate) use self::helper::helper;
pub use self::message::Stats;
pub use self::node::{Disk, DiskKind, RuleId};
pub use self::pages::Keep;
pub use self::rules::{DiskFault, MAX_DELAY, Op, Rule, RuleStats};
pub use self::store::Loss;
pub use self::survey::{probe, survey};
pub use self::trial::probe_image;
