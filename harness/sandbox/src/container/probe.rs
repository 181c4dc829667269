//! Whether nodes on this machine can run from images: determined by a process that makes the mounts
//! of an empty image, in a mount namespace that ends with it.

use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{chdir, pivot_root};

use super::mount::{Detached, FILES, overlay, tmpfs};
use super::{about, ids};
use crate::Unavailable;
use crate::helper::tools::WORD;

/// Docker's default seccomp profile forbids `pivot_root`, whatever the capabilities.
pub(super) const FIX: &str = "in a container, run danso with --privileged, or add --security-opt \
                              seccomp=unconfined --security-opt apparmor=unconfined to --cap-add \
                              SYS_ADMIN";

/// Tries the mounts in a process of `exe`, the danso binary.
///
/// # Errors
/// The obstacle, and how to remove it.
pub fn mounts(exe: &Path) -> Result<(), Unavailable> {
    let output = Command::new(exe).args([WORD, "trial", "image"]).stdin(Stdio::null()).output();
    let output = output.map_err(|e| Unavailable::new(format!("{}: {e}", exe.display()), FIX))?;
    match String::from_utf8_lossy(&output.stdout).trim().rsplit_once('\n') {
        _ if output.status.success() => Ok(()),
        Some((reason, fix)) => Err(Unavailable::new(reason, fix)),
        None => Err(Unavailable::new(format!("the trial ended with {}", output.status), FIX)),
    }
}

/// The work of that process, which must have one thread.
pub(crate) fn trial() -> Result<(), Unavailable> {
    ids::enter().map_err(|why| Unavailable::new(why, "see `danso help containers`"))?;
    enter_empty_image().map_err(|error| Unavailable::new(error.to_string(), FIX))
}

fn enter_empty_image() -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC)
        .map_err(about("make namespaces"))?;
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).map_err(about("mount"))?;
    let folder = Path::new("/tmp");
    tmpfs(folder, "mode=700")?;
    let layer = folder.join("layer");
    fs::create_dir(&layer)?;
    let volume = Detached::new(&layer, FILES)?;
    chdir(&overlay(&[layer], folder, None)?)?;
    volume.attach(Path::new("volume"))?;
    pivot_root(".", ".").map_err(about("pivot_root"))
}
