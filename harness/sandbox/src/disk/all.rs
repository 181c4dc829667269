//! [`Disks`]: the disks of a cluster.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use danso_vocab::NodeId;

use super::{Disk, DiskKind};
use crate::mount_namespace::MountNamespace;

/// The disks of a cluster. Those on other machines are added when these are ready.
#[derive(Clone, Debug, Default)]
pub struct Disks(OnceLock<BTreeMap<NodeId, Arc<Disk>>>);

impl Disks {
    /// Opens a disk for each node, of the given kind. Each item is a node, its data directory
    /// (created if missing) and a log file for the output of the helper. `parent` returns the mount
    /// namespace that a node has without its disk, if that is not the controller's.
    ///
    /// # Errors
    /// Names the node whose disk cannot be opened, and the reason.
    pub fn open<'a>(
        exe: &Path,
        way: DiskKind,
        nodes: impl IntoIterator<Item = (NodeId, PathBuf, PathBuf)>,
        parent: impl Fn(NodeId) -> Option<&'a MountNamespace>,
    ) -> io::Result<Disks> {
        let mut disks = BTreeMap::new();
        for (node, data, log) in nodes {
            std::fs::create_dir_all(&data)?;
            let disk = Disk::open_within(parent(node), exe, &data, &log, way)
                .map_err(|e| io::Error::new(e.kind(), format!("{node}: {e}")))?;
            disks.insert(node, Arc::new(disk));
        }
        Ok(Disks(disks.into()))
    }

    /// Adds the disks of a cluster that has none so far.
    pub fn add(&self, disks: BTreeMap<NodeId, Arc<Disk>>) {
        self.0.get_or_init(|| disks);
    }

    /// The disk of `node`, if it has one.
    pub fn get(&self, node: NodeId) -> Option<&Arc<Disk>> {
        self.0.get()?.get(&node)
    }

    /// Calls [`Disk::track_posix`] for all disks.
    ///
    /// # Errors
    /// As that function.
    pub fn track_posix(&self) -> io::Result<()> {
        self.0.get().into_iter().flatten().try_for_each(|(_, disk)| disk.track_posix())
    }

    /// Calls [`Disk::set_cache`] for all disks that are not on loop devices.
    ///
    /// # Errors
    /// As that function.
    pub fn set_cache(&self, cache: super::message::PageCache) -> io::Result<()> {
        let disks = self.0.get().into_iter().flatten().map(|(_, disk)| disk);
        disks.filter(|disk| disk.way() == DiskKind::Fuse).try_for_each(|disk| disk.set_cache(cache))
    }

    /// Syncs the disks of all other nodes, one after the other.
    ///
    /// # Errors
    /// Names the node whose disk cannot be synced, and the reason.
    pub fn sync_except(&self, nodes: &[NodeId]) -> io::Result<()> {
        self.0.get().into_iter().flatten().filter(|(node, _)| !nodes.contains(node)).try_for_each(
            |(node, disk)| {
                disk.sync()
                    .map_err(|e| io::Error::new(e.kind(), format!("sync the disk of {node}: {e}")))
            },
        )
    }

    /// The disk of `node`.
    ///
    /// # Errors
    /// If the node has no disk of its own.
    pub fn for_node(&self, node: NodeId) -> Result<Arc<Disk>, String> {
        self.get(node).cloned().ok_or_else(|| format!("{node} has no disk of its own"))
    }
}
