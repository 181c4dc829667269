//! [`Layout`]: the mounts that make up the private folders on this machine, and the layers that all
//! nodes have in common. Relative paths are below the helper's working directory.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File, FileType};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};

use nix::unistd::{AccessFlags, access};

use super::files::{self, at, below, unless_removed};

/// The folders that each node has its own of.
const FOLDERS: [&str; 3] = ["/tmp", "/dev/shm", "/run"];
/// Where the helper keeps the real folders of the machine.
pub(super) const MACHINE: &str = "machine";
/// Files up to this size are copied into a layer where an overlay cannot show them, in bytes.
const MAX_COPY: u64 = 64 << 10;

/// The real paths of the private folders; none is below another.
pub(super) fn roots() -> Vec<PathBuf> {
    outermost(FOLDERS.iter().filter_map(|folder| fs::canonicalize(folder).ok()))
}

/// These paths without those that are below another one.
fn outermost(paths: impl Iterator<Item = PathBuf>) -> Vec<PathBuf> {
    let mut paths: Vec<_> = paths.collect();
    paths.sort();
    paths.dedup_by(|later, earlier| later.starts_with(earlier));
    paths
}

/// One mount, at an absolute path.
pub(super) enum Mount {
    /// A folder whose changes are private, and its lower layers as an option of overlayfs.
    Overlay { path: PathBuf, lower: String },
    /// A file or file system of the machine that cannot be made private.
    Bind(PathBuf),
}

/// See the [module](self).
pub(super) struct Layout {
    /// The absolute path of the helper's working directory.
    pub(super) home: PathBuf,
    pub(super) roots: Vec<PathBuf>,
    /// Parents come before their children.
    pub(super) mounts: Vec<Mount>,
    /// The folders below the roots whose changes are real.
    pub(super) shared: Vec<PathBuf>,
    /// Whether this process is privileged only in a user namespace.
    pub(super) rootless: bool,
    /// The layers with copies of the machine's files, their folders, and whether a layer takes the
    /// place of its folder.
    copies: Vec<(PathBuf, PathBuf, bool)>,
    /// The mount points of the machine, and whether each is a tmpfs.
    mount_points: BTreeMap<PathBuf, bool>,
    /// The Unix sockets that processes have bound.
    sockets: Vec<PathBuf>,
}

impl Layout {
    /// Reads the state of the machine. To be called before the helper mounts anything.
    pub(super) fn read(home: PathBuf, shared: &[PathBuf]) -> io::Result<Layout> {
        let roots = roots();
        let is_below = |path: &PathBuf| roots.iter().any(|r| path != r && path.starts_with(r));
        let shared =
            outermost(shared.iter().filter_map(|p| p.canonicalize().ok()).filter(is_below));
        // The initial user namespace maps all users. A kernel without the file has no other one.
        let users = fs::read_to_string("/proc/self/uid_map").ok();
        let rootless = users.is_some_and(|map| !map.contains("4294967295"));
        let mount_points = mount_points(&fs::read("/proc/self/mountinfo")?);
        // Without this table, the search of the folders still finds most sockets.
        let table = fs::read("/proc/net/unix").unwrap_or_default();
        let table = String::from_utf8_lossy(&table);
        let paths = table.lines().filter_map(|line| line.get(line.find(" /")? + 1..));
        let mut sockets: Vec<_> = paths.collect();
        sockets.sort();
        sockets.dedup();
        let sockets = sockets.into_iter().filter_map(|path| fs::canonicalize(path).ok()).collect();
        let (mounts, copies) = (Vec::new(), Vec::new());
        Ok(Layout { home, roots, mounts, copies, shared, rootless, mount_points, sockets })
    }

    /// Decides the mounts, and creates their common layers.
    pub(super) fn prepare(&mut self) -> io::Result<()> {
        self.roots.clone().iter().try_for_each(|root| self.cover(root).map_err(at(root)))
    }

    /// Brings the copies in the common layers up to date with the machine.
    pub(super) fn update(&self) -> io::Result<()> {
        for (layer, folder, rebuilt) in &self.copies {
            let mut paths = files::walk(layer, |_| false);
            if *rebuilt {
                let new = files::walk(folder, |path| path.is_dir()).into_iter();
                paths.extend(new.filter(|(path, _)| layer.join(path).symlink_metadata().is_err()));
            }
            for (path, kind) in paths {
                let (real, copy) = (folder.join(&path), layer.join(&path));
                match real.symlink_metadata() {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => files::remove(&copy)?,
                    Ok(file) if file.is_file() && kind.is_file() && is_small(&real) => {
                        unless_removed(files::copy_file(&real, &copy))?;
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn is_shared(&self, path: &Path) -> bool {
        self.shared.iter().any(|shared| path.starts_with(shared))
    }

    /// Makes a folder private.
    fn cover(&mut self, folder: &Path) -> io::Result<()> {
        let inside = self.mount_points.keys().filter(|p| *p != folder && p.starts_with(folder));
        let inside = outermost(inside.cloned());
        let layers = PathBuf::from(format!("layers/{}", self.mounts.len()));
        let added = layers.join("added");
        let like = folder.metadata()?;
        fs::create_dir_all(&layers)?;
        files::create_folder(&added, &like)?;
        let path = folder.to_owned();
        // In a user namespace the kernel refuses a layer with mounts of the machine below it, since
        // the overlay would reveal the files that they hide.
        let rebuilt = self.rootless && !inside.is_empty();
        self.copies.push((added.clone(), self.real(folder), rebuilt));
        if rebuilt {
            self.mounts.push(Mount::Overlay { path, lower: added.display().to_string() });
            for entry in fs::read_dir(folder)? {
                let entry = entry?;
                let copy = added.join(entry.file_name());
                unless_removed(self.rebuild(&entry.path(), entry.file_type()?, &copy))?;
            }
            return Ok(());
        }
        // The name of the folder may contain the separators of mount options; that of a link to it
        // does not.
        symlink(self.real(folder), layers.join(MACHINE))?;
        let lower = format!("{}:{}", added.display(), layers.join(MACHINE).display());
        self.mounts.push(Mount::Overlay { path, lower });
        self.add_exceptions(folder, &added)?;
        inside.iter().try_for_each(|path| unless_removed(self.nested(path)))
    }

    /// Where all namespaces find the machine's own `path`.
    fn real(&self, path: &Path) -> PathBuf {
        below(self.home.join(MACHINE), path)
    }

    /// Adds a folder or file that the overlay of its parent does not show. Another kind of file
    /// system than tmpfs is a volume that the user has mounted there, and stays shared.
    fn nested(&mut self, path: &Path) -> io::Result<()> {
        if self.is_shared(path) {
            return Ok(());
        }
        if self.mount_points.get(path) != Some(&false) && fs::read_dir(path).is_ok() {
            return self.cover(path);
        }
        self.mounts.push(Mount::Bind(path.to_owned()));
        Ok(())
    }

    /// Creates `copy` in a layer, in place of the machine's `path`.
    fn rebuild(&mut self, path: &Path, kind: FileType, copy: &Path) -> io::Result<()> {
        if kind.is_dir() {
            fs::create_dir(copy)?;
            self.nested(path)
        } else if kind.is_symlink() {
            files::link(&fs::read_link(path)?, copy)
        } else if !kind.is_file() {
            files::link(&self.real(path), copy)
        } else if !self.mount_points.contains_key(path) && is_small(path) {
            files::copy_file(path, copy)
        } else {
            File::create(copy)?;
            self.mounts.push(Mount::Bind(path.to_owned()));
            Ok(())
        }
    }

    /// Fills the layer `added` with what would not work in an overlay of `folder` alone.
    fn add_exceptions(&self, folder: &Path, added: &Path) -> io::Result<()> {
        let skip = |path: &Path| self.mount_points.contains_key(path) || self.is_shared(path);
        let link = |path: &Path| files::link_special(folder, added, &self.real(folder), path);
        for (path, kind) in files::walk(folder, skip) {
            let real = folder.join(&path);
            if kind.is_socket() || kind.is_fifo() {
                link(&path)?;
            } else if self.rootless && kind.is_dir() && access(&real, AccessFlags::W_OK).is_ok() {
                // An overlay cannot copy up what belongs to a user that the namespace does not map.
                unless_removed(files::mirror_folders(folder, added, &path))?;
            } else if self.rootless && kind.is_file() && is_world_writable(&real) && is_small(&real)
            {
                let parent = path.parent().unwrap_or(Path::new(""));
                let folders = files::mirror_folders(folder, added, parent);
                unless_removed(folders.and_then(|()| files::copy_file(&real, &added.join(&path))))?;
            }
        }
        for socket in &self.sockets {
            let is_socket = || socket.metadata().is_ok_and(|is| is.file_type().is_socket());
            if let Ok(path) = socket.strip_prefix(folder)
                && !socket.ancestors().take_while(|above| *above != folder).any(skip)
                && is_socket()
            {
                link(path)?;
            }
        }
        Ok(())
    }
}

/// Whether a file can be read, and is small enough to be copied.
fn is_small(path: &Path) -> bool {
    File::open(path).and_then(|file| file.metadata()).is_ok_and(|is| is.len() <= MAX_COPY)
}

fn is_world_writable(path: &Path) -> bool {
    path.metadata().is_ok_and(|is| is.mode() & 0o002 != 0)
}

/// The mount points in the format of proc_pid_mountinfo(5), and whether the last file system that
/// was mounted at each is a tmpfs.
fn mount_points(table: &[u8]) -> BTreeMap<PathBuf, bool> {
    let entry = |line: &[u8]| {
        let mut fields = line.split(|byte| *byte == b' ');
        let path = unescape(fields.nth(4)?);
        let kind = fields.skip_while(|field| *field != b"-").nth(1)?;
        Some((path, kind == b"tmpfs"))
    };
    table.split(|byte| *byte == b'\n').filter_map(entry).collect()
}

/// A path in which the kernel has written spaces and the like as `\040`.
fn unescape(mut field: &[u8]) -> PathBuf {
    let mut path = Vec::new();
    while let Some((first, rest)) = field.split_first() {
        let octal = rest.get(..3).filter(|_| *first == b'\\');
        let byte =
            octal.and_then(|digits| u8::from_str_radix(str::from_utf8(digits).ok()?, 8).ok());
        path.push(byte.unwrap_or(*first));
        field = if byte.is_some() { &rest[3..] } else { rest };
    }
    OsString::from_vec(path).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_are_read_with_their_escapes() {
        let table = b"26 1 0:24 / /run rw shared:5 - tmpfs tmpfs rw\n\
            27 26 8:1 / /run/media/my\\040disk rw - ext4 /dev/sda1 rw\n\
            28 1 0:25 / /tmp rw - tmpfs tmpfs rw\n\
            29 28 8:2 / /tmp rw master:1 - xfs /dev/sda2 rw\n";
        let expected = [("/run", true), ("/run/media/my disk", false), ("/tmp", false)];
        assert_eq!(mount_points(table), expected.map(|(path, is)| (path.into(), is)).into());
    }

    #[test]
    fn nested_paths_are_left_out() {
        let paths = ["/run/shm", "/run-b", "/run", "/tmp", "/tmp"].map(PathBuf::from);
        assert_eq!(outermost(paths.into_iter()), ["/run", "/run-b", "/tmp"].map(PathBuf::from));
    }
}
