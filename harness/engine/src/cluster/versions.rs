//! Which version of its program each node runs. Every start uses the node's current version, whatever
//! caused it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use danso_sandbox::task::lock;
use danso_vocab::NodeId;

use super::Cluster;
use crate::target::parts::{ProgramVersion, TargetParts};

/// The versions of a cluster.
pub(super) struct Versions {
    all: Vec<ProgramVersion>,
    nodes: Mutex<BTreeMap<NodeId, NodeVersion>>,
}

/// Positions in [`Versions::all`].
#[derive(Default)]
struct NodeVersion {
    /// That of the next start.
    current: usize,
    /// That of the last start.
    started: usize,
    /// That of the last note.
    noted: Option<usize>,
}

impl Versions {
    pub(super) fn new(all: Vec<ProgramVersion>) -> Versions {
        Versions { all, nodes: Mutex::default() }
    }

    fn update<T>(&self, node: NodeId, change: impl FnOnce(&mut NodeVersion) -> T) -> T {
        change(lock(&self.nodes).entry(node).or_default())
    }
}

impl Cluster {
    /// The versions of the target, the first one first.
    pub(crate) fn versions(&self) -> &[ProgramVersion] {
        &self.versions.all
    }

    /// The position of the version with which `node` is started.
    pub(crate) fn version(&self, node: NodeId) -> usize {
        self.versions.update(node, |version| version.current)
    }

    /// Sets the version for the next starts of `node`.
    pub(crate) fn set_version(&self, node: NodeId, position: usize) {
        self.versions.update(node, |version| version.current = position);
    }

    /// The target that describes the program with which `node` was last started.
    pub(super) fn program(&self, node: NodeId) -> &Arc<TargetParts> {
        let started = self.versions.update(node, |version| version.started);
        self.versions.all.get(started).map_or(&self.target, |version| &version.target)
    }

    /// The target that describes the program with which `node` is about to start.
    pub(super) fn next_program(&self, node: NodeId) -> &Arc<TargetParts> {
        self.versions.update(node, |version| version.started = version.current);
        self.program(node)
    }

    /// The name of the version with which `node` has started, unless it was returned last time.
    pub(crate) fn changed_version(&self, node: NodeId) -> Option<&str> {
        let (started, noted) =
            self.versions.update(node, |it| (it.started, it.noted.replace(it.started)));
        let version = self.versions.all.get(started).filter(|_| noted != Some(started));
        version.map(|version| version.name.as_str())
    }
}
