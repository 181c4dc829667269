//! [`TestOptions`]: the choice of a test, and the settings that override its file.

/// A test and its settings. Texts are parsed when a [`Spec`](super::spec::Spec) is made of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct TestOptions {
    /// The name of a target or of an embedded test, or the path of a test file.
    pub(crate) test: String,
    pub(crate) workload: Option<String>,
    /// Kinds of faults, separated by commas; or `auto`, `swarm`, `none`.
    pub(crate) faults: Option<String>,
    /// The duration of the load, with its unit.
    pub(crate) time: Option<String>,
    pub(crate) seed: Option<u64>,
    pub(crate) nodes: Option<u16>,
    pub(crate) processes: Option<u32>,
    /// Operations per second.
    pub(crate) rate: Option<u32>,
    /// A planted bug, or `none`.
    pub(crate) bug: Option<String>,
    /// Settings as `PATH=VALUE`.
    pub(crate) set: Vec<String>,
    /// Parameters of the workload as `NAME=VALUE`.
    pub(crate) params: Vec<String>,
    /// The parameter `consistency`.
    pub(crate) consistency: Option<String>,
    /// The network backend.
    pub(crate) network: Option<String>,
    /// `v4` or `v6`.
    pub(crate) ip: Option<String>,
}
