//! Finds writes to a mount that containers would share under Docker. Here each has its own copy, so
//! the others do not see such a write.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::bind::{self, Originals};
use super::{Container, root};
use crate::written::{is_of_runtime, walk};

/// A writable mount of which other containers should see a part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedMount {
    /// The role or job that has it.
    pub service: String,
    /// Its path inside.
    pub path: PathBuf,
    /// The paths inside, at or below `path`, that others mount too.
    pub parts: BTreeSet<PathBuf>,
}

/// The files of a node or job that has ended.
pub struct ContainerFiles<'a> {
    /// Its image and mounts.
    pub container: &'a Container,
    /// The folder of the run.
    pub run: &'a Path,
    /// Its own folder.
    pub folder: &'a Path,
    /// Its data directory.
    pub data: &'a Path,
    /// When the load began, on the clock of files.
    pub load: Option<SystemTime>,
}

/// Files and folders by their paths inside.
type Files = BTreeMap<PathBuf, Metadata>;

impl ContainerFiles<'_> {
    /// A path inside at which data of `mount` was created, changed or removed, if there is one.
    pub fn written(&self, mount: &SharedMount) -> io::Result<Option<PathBuf>> {
        let Container { volumes, mounts, layers, .. } = self.container;
        let inside = &mount.path;
        let source = mounts.iter().find(|(path, _)| path == inside);
        let source = source.map(|(_, source)| source.canonicalize()).transpose()?;
        let volume = volumes.iter().find(|(path, _)| path == inside).map(|(_, name)| name);
        // A mount that was not copied to the disk is an overlay.
        let volume = volume.filter(|name| self.data.join(name).symlink_metadata().is_ok());
        let overlay = root::changes(self.container, self.folder).into_iter();
        let mut overlay = overlay.filter(|(_, path)| path == inside).map(|(place, _)| place);
        let Some(place) = volume.map(|name| self.data.join(name)).or(overlay.next()) else {
            return Ok(None);
        };
        let mut files = Files::new();
        walk(&place, inside, |path, file| {
            files.insert(path.to_owned(), file.clone());
            ControlFlow::Continue(())
        })?;

        let hidden = source.as_ref().and_then(|source| bind::output_folder(source, self.run));
        let mut covered: Vec<_> =
            self.mount_points().filter(|it| !inside.starts_with(it)).collect();
        covered.extend(hidden.map(|folder| inside.join(folder)));
        let matters = |path: &Path| {
            mount.parts.iter().any(|part| path.starts_with(part))
                && !covered.iter().any(|other| path.starts_with(other))
                && is_data(path)
        };
        // The machine's own files may have changed since they were copied.
        let originals = Originals::read(self.folder)?;
        let copied = volume.into_iter().flat_map(|name| originals.below(name, inside));
        let copied: BTreeMap<_, _> = copied.collect();
        let is_original = |path: &Path, file: &Metadata| match (copied.get(path), &source) {
            (Some(time), _) => file.modified().is_ok_and(|modified| modified == *time),
            (None, Some(source)) => has(source, inside, path, file),
            (None, None) => layers.iter().any(|layer| has(layer, Path::new("/"), path, file)),
        };
        let changed =
            files.iter().filter(|(path, file)| !file.is_dir() && !is_original(path, file));
        let removed = copied.keys().filter(|path| !files.contains_key(*path));
        let mut all = changed.map(|(path, _)| path).chain(removed).chain(self.used_folders(&files));
        Ok(all.find(|path| matters(path)).cloned())
    }

    fn mount_points(&self) -> impl Iterator<Item = PathBuf> {
        let Container { volumes, mounts, tmpfs, .. } = self.container;
        volumes.iter().map(|it| &it.0).chain(mounts.iter().map(|it| &it.0)).chain(tmpfs).cloned()
    }

    /// The folders whose entries changed during the load. Nothing else remains of a file that existed
    /// only briefly, such as a lock.
    fn used_folders<'f>(&self, files: &'f Files) -> Vec<&'f PathBuf> {
        let Some(load) = self.load else { return Vec::new() };
        let is_recent = |time: io::Result<SystemTime>| time.is_ok_and(|time| time > load);
        let recent = files.iter().filter(|(_, file)| is_recent(file.modified()));
        let others = recent.clone().filter(|(path, _)| !is_data(path));
        let explained: BTreeSet<_> = others.filter_map(|(path, _)| path.parent()).collect();
        // A node that has lost its disk gets new folders from danso.
        let used = recent.filter(|(_, file)| file.is_dir() && !is_recent(file.created()));
        used.map(|(path, _)| path).filter(|path| !explained.contains(path.as_path())).collect()
    }
}

/// Locks, sockets and empty files count as data, because nodes can coordinate through them.
fn is_data(path: &Path) -> bool {
    !path.starts_with("/var/log")
        && !is_of_runtime(path)
        && path.extension().is_none_or(|ending| ending != "pid")
}

/// Whether `root`, which is seen at `inside`, has `file` at `path`. It follows no link of an image.
fn has(root: &Path, inside: &Path, path: &Path, file: &Metadata) -> bool {
    let Ok(relative) = path.strip_prefix(inside) else { return false };
    let mut original = root.to_owned();
    for name in relative {
        if original.is_symlink() {
            return false;
        }
        original.push(name);
    }
    original.symlink_metadata().is_ok_and(|original| {
        original.file_type() == file.file_type()
            && original.len() == file.len()
            && (file.is_symlink() || original.modified().ok() == file.modified().ok())
    })
}
