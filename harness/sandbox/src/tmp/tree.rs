//! [`Tree`]: the private folders of one node or command, mounted below the helper's working
//! directory.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use nix::mount::{MsFlags, mount};

use super::files::{self, at, below, unless_removed};
use super::layout::{Layout, MACHINE, Mount};
use crate::helper::tools::print_error;

/// The folder with the trees of all nodes.
pub(super) const NODES: &str = "nodes";
/// With these options the upper layer consists of plain files, and can be a lower layer elsewhere.
const OPTIONS: &str = "index=off,metacopy=off,xino=off,redirect_dir=nofollow";
const NONE: Option<&str> = None;

/// Mounts a tmpfs at `folder`, which is created if it is missing.
pub(super) fn mount_tmpfs(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    mount(Some("danso"), folder, Some("tmpfs"), MsFlags::empty(), Some("mode=755"))
        .map_err(|errno| io::Error::other(format!("mount a tmpfs: {}", errno.desc())))
}

/// Makes `from` visible at `to`, with the mounts below it.
pub(super) fn bind(from: &Path, to: &Path) -> io::Result<()> {
    mount(Some(from), to, NONE, MsFlags::MS_BIND | MsFlags::MS_REC, NONE).map_err(at(to))
}

/// See the [module](self).
pub(super) struct Tree(pub(super) PathBuf);

impl Tree {
    pub(super) fn for_node(node: u16) -> Tree {
        Tree(format!("{NODES}/{node}").into())
    }

    /// Where it has the absolute `path`.
    pub(super) fn merged(&self, path: &Path) -> PathBuf {
        below(self.0.join("root"), path)
    }

    /// The changes in the overlay with this index among the layout's mounts.
    pub(super) fn upper(&self, index: usize) -> PathBuf {
        self.0.join(format!("{index}/upper"))
    }

    /// Mounts it. `more` returns further lower layers for an overlay, topmost first.
    pub(super) fn mount(
        &self,
        layout: &Layout,
        more: impl Fn(usize, &Path) -> io::Result<Vec<PathBuf>>,
    ) -> io::Result<()> {
        mount_tmpfs(&self.0)?;
        layout.roots.iter().try_for_each(|root| fs::create_dir_all(self.merged(root)))?;
        let share = |path: &PathBuf| bind(&below(MACHINE, path), &self.merged(path));
        for (index, step) in layout.mounts.iter().enumerate() {
            match step {
                Mount::Overlay { path, lower } => {
                    let more = more(index, path)?;
                    let more: String = more.iter().map(|l| format!("{}:", l.display())).collect();
                    unless_removed(self.overlay(layout, index, path, &(more + lower)))?;
                }
                Mount::Bind(path) => {
                    // As for a mount that only another user may access.
                    if let Err(error) = unless_removed(share(path)) {
                        print_error(&format!("not visible to nodes: {error}"));
                    }
                }
            }
        }
        layout.shared.iter().try_for_each(share)
    }

    fn overlay(&self, layout: &Layout, index: usize, path: &Path, lower: &str) -> io::Result<()> {
        let (upper, work) = (self.upper(index), self.0.join(format!("{index}/work")));
        fs::create_dir_all(&work)?;
        files::create_folder(&upper, &below(MACHINE, path).metadata()?)?;
        let (upper, work) = (upper.display(), work.display());
        let attributes = if layout.rootless { ",userxattr" } else { "" };
        let options =
            format!("lowerdir={lower},upperdir={upper},workdir={work},{OPTIONS}{attributes}");
        let target = self.merged(path);
        mount(Some("danso"), &target, Some("overlay"), MsFlags::empty(), Some(options.as_str()))
            .map_err(|errno| {
                let why = format!("mount an overlay over {}: {}", path.display(), errno.desc());
                io::Error::new(io::Error::from(errno).kind(), why)
            })
    }

    /// Puts it in place of the machine's folders in the current mount namespace.
    pub(super) fn activate(&self, layout: &Layout) -> io::Result<()> {
        layout.roots.iter().try_for_each(|root| bind(&self.merged(root), root))?;
        // The links to sockets lead through the working directory, which may be hidden now.
        if layout.roots.iter().any(|root| layout.home.starts_with(root)) {
            mount(Some("."), &layout.home, NONE, MsFlags::MS_MOVE, NONE)
                .map_err(at(&layout.home))?;
        }
        Ok(())
    }

    /// Makes later changes of the machine's files visible. An overlay caches the results of
    /// lookups, also of missing files, and a remount drops that cache.
    pub(super) fn refresh(&self, layout: &Layout) {
        for step in &layout.mounts {
            if let Mount::Overlay { path, .. } = step
                && let Err(errno) = mount(NONE, &self.merged(path), NONE, MsFlags::MS_REMOUNT, NONE)
            {
                print_error(&format!("remount {}: {}", path.display(), errno.desc()));
            }
        }
    }
}
