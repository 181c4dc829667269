//! A separate disk for each node, on which faults can be injected.
//!
//! A helper process per node serves the node's data directory as a separate file system that only
//! the node sees. Writes go straight to the files of the directory, so every other process sees
//! plain files; the data needed to revert unsynced writes is kept beside them. When the controller
//! dies, the kernel ends the helper, and the mount with it.
//!
//! `docs/reference/disk.md` states what a power failure may leave, and `tests/disk/spec.rs` is the
//! executable form of these rules.
//!
//! | module | what it does |
//! | --- | --- |
//! | `node` | a node's disk as seen by the controller |
//! | `helper`, `message` | the helper process, and the protocol between it and the controller |
//! | `enter` | starts a program that sees the disk, on another machine |
//! | `mount`, `attributes`, `delay_queue` | the kernel's requests; the types in them; delayed requests |
//! | `entries`, `unsupported` | names in the kernel's cache; refused calls |
//! | `store`, `inode` | files and directories |
//! | `unsynced`, `names`, `ranges` | the changes of files and directories that are not durable |
//! | `crash` | which of them survive a power failure |
//! | `image`, `device` | the alternative where FUSE is not available: ext4 on a loop device |
//! | `contents` | the contents of a file tree |
//! | `rules` | which faults are injected, where, and how often |
//! | [`offline`] | damage to the files of stopped nodes |
//! | `survey`, `trial` | which of these this machine supports |

mod all;
mod attributes;
mod contents;
mod context;
mod crash;
mod delay_queue;
mod device;
mod enter;
mod entries;
mod helper;
mod image;
mod inode;
mod message;
mod mount;
mod names;
mod node;
pub mod offline;
mod ranges;
mod rules;
mod store;
mod survey;
mod trial;
mod unsupported;
mod unsynced;

pub use self::all::Disks;
pub use self::crash::{Aftermath, ChangeList, Crash, CrashModel, Keep, Loss, Subset};
pub(crate) use self::enter::enter;
pub(crate) use self::helper::helper;
pub use self::message::PageCache;
pub use self::message::Stats;
pub use self::node::{Disk, DiskKind, RuleId};
pub use self::rules::{DiskFault, MAX_DELAY, Op, Rule, RuleStats};
pub use self::survey::{probe, survey};
pub use self::trial::probe_image;
