//! The helper `danso internal tmp`: a process with one thread, which may therefore create and enter
//! mount namespaces. It reads a request from each line of its standard input, answers on its
//! standard output, and exits when the input ends.
//!
//! In its own namespace the folders of the machine are unchanged, and its working directory is a
//! tmpfs with these contents:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machine` | the real folders |
//! | `layers` | the lower layers that all overlays have in common |
//! | `nodes` | the [`Tree`] of each node; not in the namespace of a node |
//! | `command` | in the namespace of a command for the whole cluster, its [`Tree`] |

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use nix::mount::{MntFlags, umount2};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::signal::Signal;
use nix::sys::stat::{Mode, umask};
use serde::{Deserialize, Serialize};

use super::changes::{Changes, Destination};
use super::files::{self, below};
use super::layout::{Layout, MACHINE, Mount};
use super::tree::{NODES, Tree, bind, mount_tmpfs};
use crate::helper::tools::{Args, print_error};
use crate::mount_namespace;

/// The folder of a command's [`Tree`].
const COMMAND: &str = "command";

/// A request of the controller.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// The first one: creates a namespace for each node.
    Create { mounts: PathBuf, shared: Vec<PathBuf>, nodes: u16, one_user: bool, controller: i32 },
    /// Creates a namespace with the files of all nodes, unless they have none.
    Combine { first: Vec<u16> },
    /// Follows the command that ran in that namespace, or without one.
    Apply { descriptor: Option<i32> },
}

/// The helper's descriptors of the namespaces that it has created, or why it has failed.
pub(super) type Reply = Result<Vec<i32>, String>;

/// The helper's `main`.
pub(crate) fn helper(_: Args) -> ExitCode {
    match serve() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(&format!("tmp: {error}"));
            ExitCode::FAILURE
        }
    }
}

fn serve() -> io::Result<()> {
    let mut server = None;
    for line in io::stdin().lines() {
        let done = match (serde_json::from_str(&line?)?, &mut server) {
            (Request::Create { mounts, shared, nodes, one_user, controller }, None) => {
                isolate(one_user, controller)
                    .and_then(|()| Server::new(Layout::read(mounts, &shared)?))
                    .and_then(|new| server.insert(new).create(nodes))
            }
            (Request::Combine { first }, Some(server)) => server.combine(first),
            (Request::Apply { descriptor }, Some(server)) => server.apply(descriptor),
            _ => return Err(io::Error::other("unexpected request")),
        };
        let reply: Reply = done.map_err(|error| error.to_string());
        writeln!(io::stdout(), "{}", serde_json::to_string(&reply)?)?;
    }
    Ok(())
}

/// Enters a new mount namespace, and ensures that this process ends with the controller.
fn isolate(or_user: bool, controller: i32) -> io::Result<()> {
    let explain = |error| io::Error::other(format!("create a mount namespace: {error}"));
    mount_namespace::create(or_user).map_err(explain)?;
    // Entering a new user namespace may have cleared the parent-death signal set before exec.
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)?;
    if nix::unistd::getppid().as_raw() != controller {
        return Err(io::Error::other("the controller is gone"));
    }
    Ok(())
}

fn current_namespace() -> io::Result<File> {
    File::open("/proc/self/ns/mnt")
}

struct Server {
    layout: Layout,
    /// The helper's own namespace.
    own: File,
    nodes: Vec<File>,
    /// The namespaces of running commands by descriptor, and the order of the nodes in each.
    commands: BTreeMap<i32, (File, Vec<u16>)>,
}

impl Server {
    fn new(mut layout: Layout) -> io::Result<Server> {
        let own = current_namespace()?;
        let root = || fs::metadata("/").map(|root| (root.dev(), root.ino()));
        let before = root()?;
        setns(&own, CloneFlags::CLONE_NEWNS)?;
        if root()? != before {
            return Err(io::Error::other("entering a mount namespace would leave this chroot"));
        }
        umask(Mode::from_bits_truncate(0o022));
        mount_tmpfs(&layout.home)?;
        std::env::set_current_dir(&layout.home)?;
        for root in &layout.roots {
            fs::create_dir_all(below(MACHINE, root))?;
            bind(root, &below(MACHINE, root))?;
        }
        layout.prepare()?;
        Ok(Server { layout, own, nodes: Vec::new(), commands: BTreeMap::new() })
    }

    fn enter(&self, namespace: &File) -> io::Result<()> {
        setns(namespace, CloneFlags::CLONE_NEWNS)?;
        std::env::set_current_dir(&self.layout.home)
    }

    /// A copy of the helper's namespace, changed by `change`.
    fn derive(&self, change: impl FnOnce() -> io::Result<()>) -> io::Result<File> {
        unshare(CloneFlags::CLONE_NEWNS)?;
        let derived = change().and_then(|()| current_namespace());
        self.enter(&self.own)?;
        derived
    }

    fn create(&mut self, nodes: u16) -> io::Result<Vec<i32>> {
        mount_tmpfs(Path::new(NODES))?;
        for node in 1..=nodes {
            let tree = Tree::for_node(node);
            tree.mount(&self.layout, |_, _| Ok(Vec::new()))?;
            let namespace = self.derive(|| {
                tree.activate(&self.layout)?;
                Ok(umount2(NODES, MntFlags::MNT_DETACH)?)
            })?;
            self.nodes.push(namespace);
        }
        Ok(self.nodes.iter().map(AsRawFd::as_raw_fd).collect())
    }

    fn combine(&mut self, mut order: Vec<u16>) -> io::Result<Vec<i32>> {
        let others: Vec<_> = (1..=self.nodes.len() as u16).filter(|n| !order.contains(n)).collect();
        order.extend(others);
        let mounts = self.layout.mounts.len();
        order
            .retain(|node| (0..mounts).any(|index| has_files(&Tree::for_node(*node).upper(index))));
        if order.is_empty() {
            return Ok(Vec::new());
        }
        self.layout.update()?;
        let namespace = self.derive(|| {
            let tree = Tree(COMMAND.into());
            tree.mount(&self.layout, |index, path| self.layers_of(&order, index, path))?;
            tree.activate(&self.layout)
        })?;
        let descriptor = namespace.as_raw_fd();
        self.commands.insert(descriptor, (namespace, order));
        Ok(vec![descriptor])
    }

    /// The layers with the files that these nodes have in the overlay at `path`.
    fn layers_of(&self, nodes: &[u16], index: usize, path: &Path) -> io::Result<Vec<PathBuf>> {
        let links = PathBuf::from(format!("{COMMAND}/{index}/links"));
        fs::create_dir_all(&links)?;
        let mut layers = vec![links.clone()];
        for tree in nodes.iter().map(|node| Tree::for_node(*node)) {
            let (upper, real) = (tree.upper(index), self.layout.home.join(tree.merged(path)));
            for (file, kind) in files::walk(&upper, |_| false) {
                if kind.is_socket() || kind.is_fifo() {
                    files::link_special(&upper, &links, &real, &file)?;
                }
            }
            layers.extend(has_files(&upper).then_some(upper));
        }
        Ok(layers)
    }

    fn apply(&mut self, descriptor: Option<i32>) -> io::Result<Vec<i32>> {
        let mut applied = Ok(());
        if let Some((namespace, order)) = descriptor.and_then(|fd| self.commands.remove(&fd)) {
            applied = self.enter(&namespace).and_then(|()| self.copy_changes(&order));
            self.enter(&self.own)?;
        }
        self.layout.update()?;
        (1..=self.nodes.len() as u16).for_each(|node| Tree::for_node(node).refresh(&self.layout));
        applied.map(|()| Vec::new())
    }

    fn copy_changes(&self, nodes: &[u16]) -> io::Result<()> {
        let mut changes = Changes::default();
        for (index, step) in self.layout.mounts.iter().enumerate() {
            let upper = Tree(COMMAND.into()).upper(index);
            if let Mount::Overlay { path, .. } = step
                && has_files(&upper)
            {
                let for_node = |node: &u16| {
                    let tree = Tree::for_node(*node);
                    Destination { path: tree.merged(path), upper: Some(tree.upper(index)) }
                };
                let mut folders: Vec<_> = nodes.iter().map(for_node).collect();
                folders.push(Destination { path: below(MACHINE, path), upper: None });
                changes.copy(&upper, &folders)?;
            }
        }
        changes.finish()
    }
}

fn has_files(folder: &Path) -> bool {
    fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some())
}
