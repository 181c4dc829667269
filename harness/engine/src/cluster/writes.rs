//! [`Writes`]: where nodes keep their data. Faults reach only what is on a node's disk.
//!
//! The files of a node with an image are found everywhere except in `tmpfs`. Those of another
//! process are found in its private `/tmp`, and among the files that it has open for writing. As
//! root, in a run with a disk, those that it closed before its first restart are found too.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use danso_sandbox::clock::skipping;
use danso_sandbox::container::root;
use danso_sandbox::task::lock;
use danso_sandbox::written::{self, ClosedFiles, Written};
use danso_vocab::{NodeId, Note, Property, warning};

use super::Cluster;

/// The entries of a node's folder that danso creates, without numbers and extensions.
const PROVIDED: [&str; 7] = ["assertions", "clock", "conf", "data", "disk", "stderr", "stdout"];

/// The most files outside the disks that are recorded by name.
const MAX_OUTSIDE: usize = 1_000;
const OUTSIDE: &str = "written outside of {data}, where disk faults do not reach; move data to {data}, or \
                       add its folder to `volumes`";
const NOTHING_WRITTEN: &str = "no node wrote to {data} or a volume during the load, so no fault tested \
                               durability; if the system keeps data in files, move them there";

/// See the [module](self).
#[derive(Default)]
pub(super) struct Writes {
    /// When the load began, on the clock of files.
    pub(super) since: Option<SystemTime>,
    /// The nodes at whose data a fault was aimed.
    affected: BTreeSet<NodeId>,
    /// The nodes that have written to their disk during the load.
    use_disk: BTreeSet<NodeId>,
    /// What nodes without an image have written until their first restart, where that is known.
    closed: BTreeMap<NodeId, ClosedFiles>,
    /// The files and folders of the machine that could not be copied to a disk, and why.
    pub(super) not_copied: BTreeMap<PathBuf, String>,
    /// Who wrote what to a shared mount.
    pub(super) shared: BTreeSet<String>,
}

impl Cluster {
    /// From now on, what nodes write is the data of the load.
    pub(crate) fn watch_writes(&self) {
        #[allow(clippy::disallowed_methods, reason = "it is compared with the times of files")]
        let now = SystemTime::now() - skipping::skipped();
        let is_here = self.network.remote().is_none() && self.target.platform().is_none();
        lock(&self.writes).since = is_here.then_some(now);
        let shared = self.target.private_tmp.clone().unwrap_or_default();
        for member in self.members.iter().filter(|it| is_here && self.disks.get(it.id).is_some()) {
            if let Ok(None) = self.target.program.container(member)
                && let Some(pid) = self.processes.processes(member.id).first()
            {
                match ClosedFiles::watch(*pid, &shared) {
                    Ok(files) => drop(lock(&self.writes).closed.insert(member.id, files)),
                    Err(error) => tracing::debug!(%error, "closed files are not watched"),
                }
            }
        }
    }

    /// Whether `node` is already known to write to its disk.
    pub(crate) fn uses_disk(&self, node: NodeId) -> bool {
        lock(&self.writes).use_disk.contains(&node)
    }

    /// Whether `node` has written files on the machine's own file system during the load. Blocks.
    pub(super) fn has_written_files(&self, node: NodeId) -> bool {
        let since = lock(&self.writes).since;
        self.disks.get(node).is_none()
            && since
                .is_some_and(|since| written::any_below(&self.data(node), since).unwrap_or(true))
    }

    /// Why a fault of its disk would miss the data of `node`: it has written files during the load,
    /// but none there. Blocks.
    pub(crate) fn data_out_of_reach(&self, node: NodeId) -> Option<String> {
        let since = lock(&self.writes).since?;
        lock(&self.writes).affected.insert(node);
        let outside = self.wrote_to_disk(node, since).and_then(|on_disk| match on_disk {
            true => Ok(None),
            false => Ok(self.outside(node, since)?.into_iter().max().map(|(_, path)| path)),
        });
        let name = self.roles.label(node);
        Some(match outside.transpose()? {
            Ok(file) => format!(
                "{name} wrote {}, but nothing to its disk: keep its data in {{data}} or in \
                 `volumes`, or select only nodes that have data",
                file.display()
            ),
            Err(error) => format!("the files of {name} cannot be read: {error}"),
        })
    }

    /// Notes about the data that the faults of the run may have missed.
    pub(crate) fn missed_data(&self) -> Vec<Note> {
        let Some(since) = lock(&self.writes).since else { return Vec::new() };
        let affected = lock(&self.writes).affected.clone();
        let mut nodes = self.nodes();
        nodes.retain(|node| affected.contains(node) || self.disks.get(*node).is_some());
        let (mut files, mut missed) = (BTreeSet::new(), Vec::new());
        for node in &nodes {
            match self.outside(*node, since) {
                Ok(found) => files.extend(found.into_iter().map(|(_, path)| path)),
                Err(error) => missed.push(Property::Durability.unchecked(format!(
                    "danso cannot tell which files {} has written: {error}",
                    self.roles.label(*node)
                ))),
            }
        }
        let mut names: Vec<_> = files.iter().map(|file| file.display().to_string()).collect();
        if names.len() > MAX_OUTSIDE {
            names.splice(MAX_OUTSIDE.., ["*".to_owned()]);
        }
        missed.extend(
            names.into_iter().map(|name| Property::OutsideData.unchecked(OUTSIDE).of(name)),
        );
        let is_unused = |node: &NodeId| matches!(self.wrote_to_disk(*node, since), Ok(false));
        let has_disk_fault = affected.iter().any(|node| self.disks.get(*node).is_some());
        if has_disk_fault && files.is_empty() && nodes.iter().all(is_unused) {
            missed.push(Property::Durability.unchecked(NOTHING_WRITTEN));
        }
        let mut notes: Vec<_> = missed.iter().map(|unchecked| unchecked.note()).collect();
        if !files.is_empty() {
            notes.extend(lock(&self.writes).not_copied.iter().map(|(path, why)| {
                warning::note(&format!(
                    "{} was not copied to the disk of its node: {why}",
                    path.display()
                ))
            }));
        }
        notes
    }

    fn wrote_to_disk(&self, node: NodeId, since: SystemTime) -> io::Result<bool> {
        let wrote = self.uses_disk(node) || written::any_below(&self.data(node), since)?;
        lock(&self.writes).use_disk.extend(wrote.then_some(node));
        Ok(wrote)
    }

    /// Whether this is on the disk of `node`, or a file that danso provides for it. The rest of the run
    /// folder can have data, as in `{data}/../../shared.db`.
    fn is_provided(&self, node: NodeId, path: &Path) -> bool {
        let within = path.strip_prefix(self.run_dir.node(node)).ok().and_then(Path::to_str);
        let name = within.and_then(|path| path.split(['/', '.', '-']).next());
        name.is_some_and(|name| PROVIDED.contains(&name))
    }

    /// The files of data that `node` has written outside of its disk. Without an image, only
    /// its private `/tmp` and the files that it has opened are known to be its own.
    fn outside(&self, node: NodeId, since: SystemTime) -> io::Result<Vec<Written>> {
        let container =
            self.member(node).and_then(|member| self.program(node).program.container(member));
        let mut found = Vec::new();
        if let Some(container) = container.map_err(io::Error::other)? {
            for (changes, inside) in root::changes(&container, &self.run_dir.node(node)) {
                found.extend(written::below(&changes, &inside, since)?);
            }
        } else {
            for pid in self.processes.processes(node) {
                found.extend(written::by_process(pid, since)?);
            }
            if let Some(closed) = lock(&self.writes).closed.get_mut(&node) {
                found.extend(closed.written(since));
            }
            found.retain(|(_, path)| !self.is_provided(node, path));
            if let Some(tmp) = &self.tmp {
                found.extend(tmp.written(node, since)?);
            }
        }
        found.retain(|(size, _)| *size > 0);
        Ok(found)
    }
}
