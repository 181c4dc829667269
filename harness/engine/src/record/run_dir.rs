//! [`RunDir`]: the run folder and its layout.

use std::io;
use std::path::{Path, PathBuf};

use danso_vocab::NodeId;

/// A run folder. Defines only names; the codecs define the contents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunDir {
    root: PathBuf,
}

impl RunDir {
    /// Creates `out/name/stamp/`, with a suffix if that exists, and points `out/latest` at it.
    ///
    /// # Errors
    /// If a folder cannot be created.
    pub fn create(out: &Path, name: &str, stamp: &str) -> io::Result<RunDir> {
        let parent = out.join(name);
        std::fs::create_dir_all(&parent)?;
        let mut attempt = 1;
        let root = loop {
            let leaf = if attempt == 1 { stamp.to_owned() } else { format!("{stamp}-{attempt}") };
            let root = parent.join(leaf);
            match std::fs::create_dir(&root) {
                Ok(()) => break root,
                Err(e) if e.kind() == io::ErrorKind::AlreadyExists && attempt < 1_000 => {
                    attempt += 1;
                }
                Err(e) => return Err(e),
            }
        };
        let run_dir = RunDir { root: root.canonicalize()? };
        run_dir.link_latest(out);
        Ok(run_dir)
    }

    /// An existing run folder.
    pub fn open(root: impl Into<PathBuf>) -> RunDir {
        RunDir { root: root.into() }
    }

    /// Points `out/latest` at this run. If the link cannot be created, the run continues: the link
    /// is a convenience, and another run may be creating it at the same moment.
    fn link_latest(&self, out: &Path) {
        let link = out.join("latest");
        if link.exists() && !link.is_symlink() {
            return tracing::debug!("`latest` is not a link of danso");
        }
        let relative = self.root.strip_prefix(out.canonicalize().unwrap_or_default());
        let fresh = out.join(format!(".latest-{}", std::process::id()));
        let made = std::os::unix::fs::symlink(relative.unwrap_or(&self.root), &fresh)
            .and_then(|()| std::fs::rename(&fresh, &link));
        if let Err(error) = made {
            tracing::debug!(%error, "no `latest` link");
        }
    }

    /// The folder itself.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Everything decided before the run.
    pub fn plan(&self) -> PathBuf {
        self.root.join("plan.json")
    }

    /// Every event.
    pub fn history(&self) -> PathBuf {
        self.root.join("history.jsonl")
    }

    /// The calls between nodes, if the run records points.
    pub fn calls(&self) -> PathBuf {
        self.root.join("calls.jsonl")
    }

    /// The traffic log.
    pub fn traffic(&self) -> PathBuf {
        self.root().join("traffic.jsonl")
    }

    /// The verdict.
    pub fn results(&self) -> PathBuf {
        self.root.join("results.json")
    }

    /// The report.
    pub fn report(&self) -> PathBuf {
        self.root.join("report.html")
    }

    /// danso's own log.
    pub fn log(&self) -> PathBuf {
        self.root.join("danso.log")
    }

    /// The changes to revert if the controller is killed.
    pub fn undo(&self) -> PathBuf {
        self.root.join("undo.log")
    }

    /// The `/etc/hosts` of the clients of a cluster with images.
    pub fn hosts(&self) -> PathBuf {
        self.root().join("hosts")
    }

    /// The folder of a node's logs.
    pub fn node(&self, node: NodeId) -> PathBuf {
        self.root.join("nodes").join(node.to_string())
    }

    /// A node's own data.
    pub fn data(&self, node: NodeId) -> PathBuf {
        self.node(node).join("data")
    }
}

/// The variable with the folder in which the runs of a hunt share the initial data of their servers.
pub const INITIAL_DATA: &str = "DANSO_INITIAL_DATA";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_runs_in_one_second_get_two_folders() {
        let out = tempfile::tempdir().unwrap();
        let a = RunDir::create(out.path(), "x", "s-1").unwrap();
        let b = RunDir::create(out.path(), "x", "s-1").unwrap();
        assert_ne!(a, b);
        assert_eq!(out.path().join("latest").canonicalize().unwrap(), b.root());
    }
}
