//! `enter` creates the root directory of a node, and makes it that of this process.
//!
//! A node sees no files of the machine besides its mounts, `{data}` and `{conf}`. It has Docker's
//! default capabilities and its own System V IPC.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, chown, fchown};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::sys::stat::{Mode, umask};
use nix::unistd::{chdir, fchdir, pivot_root};

use super::mount::{Detached, FILES, READ_ONLY, close_on_exec, overlay, tmpfs};
use super::probe::FIX;
use super::system::SystemFolders;
use super::user::User;
use super::{Container, RootSpec, WRITABLE, about, bind, copy};

/// What is mounted at a path inside.
enum Source {
    Bind(Detached),
    /// While it is empty, it gets the files that the image has there.
    Volume(Detached),
    Tmpfs,
}

/// Enters the root directory and `dir` in it, and returns the user that is to run the program. This
/// process must be in the PID namespace of the node, and see the `/proc` of that namespace.
///
/// # Errors
/// What could not be created or mounted.
pub(crate) fn enter(spec: &RootSpec, dir: &Path) -> io::Result<User> {
    unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC)
        .map_err(about("make namespaces"))?;
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
    umask(Mode::from_bits_truncate(0o022));
    let writable = spec.folder.join(WRITABLE);
    DirBuilder::new().recursive(true).mode(0o700).create(writable.join("sys"))?;
    let root = overlay(&spec.container.layers, &writable.join("image"), None)?;
    let sources = sources(spec, &writable)?;
    let mut system = SystemFolders::new(&writable.join("sys"))?;

    chdir(&root)?;
    pivot_root(".", ".").map_err(|errno| match errno {
        Errno::EPERM => io::Error::other(format!("pivot_root is not permitted: {FIX}")),
        errno => about("change the root directory")(errno),
    })?;
    umount2(".", MntFlags::MNT_DETACH)?;
    chdir("/")?;

    system.attach_devices()?;
    for (path, source) in sources {
        match source {
            Source::Bind(bind) => bind.attach(&path)?,
            Source::Volume(volume) => {
                fill(&volume, &path).map_err(about(format!("the volume {}", path.display())))?;
                volume.attach(&path)?;
            }
            Source::Tmpfs => tmpfs(&path, "mode=1777")?,
        }
    }
    let user = User::find(spec.container.user.as_deref())?;
    chown(&spec.data, Some(user.uid), Some(user.gid)).map_err(about(spec.data.display()))?;
    // So that the user can open /dev/stdout and /dev/stderr.
    fchown(io::stdout(), Some(user.uid), None)?;
    fchown(io::stderr(), Some(user.uid), None)?;
    fs::create_dir_all(dir).and_then(|()| Ok(chdir(dir)?)).map_err(about(dir.display()))?;
    system.attach_kernel()?;
    close_on_exec()?;
    Ok(user)
}

/// All mounts besides those of the system, each after those above it.
fn sources(spec: &RootSpec, writable: &Path) -> io::Result<Vec<(PathBuf, Source)>> {
    let mut sources = Vec::new();
    for path in spec.writable.iter().chain([&spec.data]) {
        sources.push((path.clone(), Source::Bind(Detached::new(path, FILES)?)));
    }
    for (inside, outside) in spec.readable.iter().chain(&spec.container.read_only) {
        sources.push((inside.clone(), Source::Bind(Detached::new(outside, FILES | READ_ONLY)?)));
    }
    for (inside, name) in &spec.container.volumes {
        let folder = spec.data.join(name);
        if folder.symlink_metadata().is_err() {
            fs::create_dir(&folder).map_err(about(folder.display()))?;
        }
        let is_mount = spec.container.mounts.iter().any(|(path, _)| path == inside);
        let source = if is_mount { Source::Bind } else { Source::Volume };
        sources.push((inside.clone(), source(Detached::new(&folder, FILES)?)));
    }
    for (number, (inside, outside)) in spec.container.mounts.iter().enumerate() {
        if spec.container.volumes.iter().any(|(path, _)| path == inside) {
            continue;
        }
        let own = private_copy(outside, &writable.join(number.to_string()), &spec.run);
        let own = own.map_err(about(outside.display()))?;
        sources.push((inside.clone(), Source::Bind(Detached::new(&own, FILES)?)));
    }
    sources.extend(spec.container.tmpfs.iter().map(|path| (path.clone(), Source::Tmpfs)));
    sources.sort_by_key(|(path, _)| path.components().count());
    Ok(sources)
}

/// Where the node with this folder keeps its changes outside of volumes, and the paths inside.
pub fn changes(container: &Container, folder: &Path) -> Vec<(PathBuf, PathBuf)> {
    let writable = folder.join(WRITABLE);
    let mounts = container.mounts.iter().enumerate().map(|(number, (inside, _))| {
        let place = writable.join(number.to_string());
        (if place.is_dir() { place.join("upper") } else { place }, inside.clone())
    });
    mounts.chain([(writable.join("image/upper"), "/".into())]).collect()
}

/// Returns a path with the contents of `original`, whose changes are kept at `place`.
fn private_copy(original: &Path, place: &Path, run: &Path) -> io::Result<PathBuf> {
    let is = original.metadata()?;
    if is.is_dir() {
        let hidden = bind::output_folder(&original.canonicalize()?, run);
        return overlay(&[original.to_owned()], place, hidden);
    }
    if !is.is_file() {
        return Err(io::Error::other("only files and folders can be mounted"));
    }
    if !place.exists() {
        copy::entry(original, &is, place)?;
    }
    Ok(place.to_owned())
}

/// Copies the files at `path` into a volume that is empty.
fn fill(volume: &Detached, path: &Path) -> io::Result<()> {
    fchdir(volume)?;
    if path.is_dir() && fs::read_dir(".")?.next().is_none() {
        copy::folder(path, Path::new("."))?;
    }
    Ok(chdir("/")?)
}
