//! Nodes on other machines: [`Hosts`], what is known of them when a run is planned.

use std::fmt;
use std::sync::Arc;

use danso_sandbox::Unavailable;
use danso_sandbox::network::{Network, NetworkError, Spec};

use crate::target::need::Need;

/// The machines a target's nodes are to run on.
pub trait Hosts: fmt::Debug + Send + Sync {
    /// Whether all of them allow what a fault needs. Tested on the machines when a run is planned.
    ///
    /// # Errors
    /// Which machine does not, why, and the fix.
    fn have(&self, need: Need) -> Result<(), Unavailable>;

    /// Connects to all of them. [`Network::remote`] of the result is `Some`. Changes nothing on
    /// them yet.
    ///
    /// # Errors
    /// Which machine does not answer, and why.
    fn open(&self, spec: &Spec) -> Result<Arc<dyn Network>, NetworkError>;
}
