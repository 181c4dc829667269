//! Nodes whose files are those of a container image. They have danso's supervisor and network like
//! all others; only their root directory, user and capabilities differ.
//!
//! An image is not trusted. Every path that it can influence is resolved only after the root
//! directory has changed, and before `/proc`, whose links lead outside, is mounted.
//!
//! | module | what it does |
//! | --- | --- |
//! | `root` | creates the root directory of a node, and enters it |
//! | `mount` | detached mounts and overlays |
//! | `system` | `/dev`, `/proc` and `/sys` |
//! | `copy` | gives a new volume the files of the image |
//! | `user` | the users of an image |
//! | [`ids`] | gives an ordinary user a range of user and group IDs |
//! | `dns` | answers queries for the names of nodes |
//! | `published` | forwards ports of `localhost` to nodes |
//! | `bind` | copies mounts onto the disk of a node |
//! | `shared` | finds writes to mounts that nodes should share |
//! | [`probe`] | whether this machine can run images |
//! | `cleaner` | removes the writable layers, however the run ends |

pub mod bind;
pub mod cleaner;
mod copy;
pub mod dns;
pub mod ids;
mod mount;
pub mod probe;
pub mod published;
pub mod root;
pub mod shared;
mod system;
pub(crate) mod user;

use std::io;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The link in the folder of a node through which `danso internal exec` finds it.
pub const EXEC_LINK: &str = "exec";
/// The folder of the writable layers, in the folder of a node.
const WRITABLE: &str = "root";

/// The files and the identity of a node that runs from an image.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    /// The unpacked layers, the top one first.
    pub layers: Vec<PathBuf>,
    /// `USER` or `USER:GROUP` of the image, as names or numbers; root if `None`.
    pub user: Option<String>,
    /// Its host name, if that is not the name of the node.
    pub hostname: Option<String>,
    /// Paths inside, and the folders of the data directory that are mounted there.
    pub volumes: Vec<(PathBuf, String)>,
    /// Paths inside, and the files or folders of the machine of which it has a copy there. If a
    /// path is also that of a volume, the volume is this copy.
    pub mounts: Vec<(PathBuf, PathBuf)>,
    /// Paths inside that are empty at every start.
    pub tmpfs: Vec<PathBuf>,
    /// Paths inside, and the files of danso itself that are mounted there without a copy.
    pub read_only: Vec<(PathBuf, PathBuf)>,
}

/// What a supervisor needs to create the root directory of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootSpec {
    /// Its image and mounts.
    pub container: Container,
    /// The folder of the run.
    pub run: PathBuf,
    /// The folder of the node.
    pub folder: PathBuf,
    /// Its data directory, which has the same path inside.
    pub data: PathBuf,
    /// Files and folders of the run that it can read: the paths inside and outside.
    pub readable: Vec<(PathBuf, PathBuf)>,
    /// Files of the run that it can write, at the same path inside.
    pub writable: Vec<PathBuf>,
}

/// Names what an error is about, for use in `map_err`.
fn about<E: Into<io::Error>>(what: impl std::fmt::Display) -> impl FnOnce(E) -> io::Error {
    move |error| io::Error::other(format!("{what}: {}", error.into()))
}
