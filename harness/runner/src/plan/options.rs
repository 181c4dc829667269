//! [`TestOptions`]: the choice of a test, and the settings that override its file.

/// A test and its settings. Texts are parsed when a [`Spec`](super::spec::Spec) is made of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TestOptions {
    /// The name of a target or of an embedded test, or the path of a test file.
    pub test: String,
    /// `--workload`.
    pub workload: Option<String>,
    /// Kinds of faults, separated by commas; or `auto`, `swarm`, `none`.
    pub faults: Option<String>,
    /// The duration of the load, with its unit.
    pub time: Option<String>,
    /// `--seed`.
    pub seed: Option<u64>,
    /// `--nodes`.
    pub nodes: Option<u16>,
    /// `--processes`.
    pub processes: Option<u32>,
    /// Operations per second.
    pub rate: Option<u32>,
    /// A planted bug, or `none`.
    pub bug: Option<String>,
    /// Settings as `PATH=VALUE`.
    pub set: Vec<String>,
    /// Parameters of the workload as `NAME=VALUE`.
    pub params: Vec<String>,
    /// The parameter `consistency`.
    pub consistency: Option<String>,
    /// The network backend.
    pub network: Option<String>,
    /// `v4` or `v6`.
    pub ip: Option<String>,
}
