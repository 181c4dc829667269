//! [`Serial`]: what a test says about its pairs.

use std::collections::BTreeSet;

/// The checker. See the [module](super).
#[derive(Clone, Debug, Default)]
pub struct Serial {
    /// The operations that read the state of an object.
    pub closing_reads: Vec<String>,
    /// The operations that should change it.
    pub writes: BTreeSet<String>,
    /// The operations that may have impossible replies.
    pub allowed: BTreeSet<String>,
    /// The paths of the fields that are not compared.
    pub ignored: BTreeSet<String>,
}
