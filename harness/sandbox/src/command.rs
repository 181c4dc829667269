//! [`NodeCommand`]: the process of a node.

use std::path::PathBuf;

/// A process to run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeCommand {
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Variables added to the environment.
    pub env: Vec<(String, String)>,
    /// Its working directory; its data directory if `None`.
    pub dir: Option<PathBuf>,
    /// The user it runs as, who becomes the owner of the data directory; danso's own if `None`.
    pub user: Option<u32>,
}
