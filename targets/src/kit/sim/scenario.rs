//! [`Scenario`]: which faults a simulation injects, and which invariants it checks inside the nodes.

use danso_vocab::Rng;

use super::super::{Node, Ready};
use super::MS;
use super::faults::{self, Fault};
use super::network::Network;

/// The output of a node of type `N`.
pub(crate) type Output<N> = Ready<<N as Node>::Message, <N as Node>::Record>;

/// The timing of faults, and the network and disks of a world. Times in ns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    pub(crate) network: Network,
    /// Whether the disks are real journals in temporary files.
    pub(crate) real_disks: bool,
    /// The random part of the time between two faults.
    pub(crate) fault_interval: u64,
    /// The random part of the duration of a partition or a pause.
    pub(crate) fault_duration: u64,
    /// The shortest and the longest time for which a crashed node is down.
    pub(crate) downtime: (u64, u64),
    /// Whether all faults heal as soon as the last one may begin; otherwise each runs its course.
    pub(crate) heals_at_once: bool,
    /// How long the clients continue after that.
    pub(crate) recovery: u64,
}

impl Default for Conditions {
    fn default() -> Conditions {
        Conditions {
            network: Network::default(),
            real_disks: false,
            fault_interval: 1_500 * MS,
            fault_duration: 2_000 * MS,
            downtime: (20 * MS, 1_500 * MS),
            heals_at_once: false,
            recovery: 4_000 * MS,
        }
    }
}

/// The faults and invariants of a simulation. The defaults inject random faults and check nothing.
/// Nodes are given by their index; an error ends the simulation.
pub(crate) trait Scenario<N: Node> {
    /// The conditions of this world.
    fn conditions(&self, _rng: &mut Rng) -> Conditions {
        Conditions::default()
    }

    /// The next random fault for a cluster of this size.
    fn draw_fault(&self, nodes: usize, rng: &mut Rng) -> Option<Fault> {
        Some(faults::draw(nodes, rng))
    }

    /// A fault in reaction to the output of a node, and the delay before it in ns.
    fn react(&self, _node: usize, _output: &Output<N>, _rng: &mut Rng) -> Option<(u64, Fault)> {
        None
    }

    /// The node crashes with this output in one of so many cases; `None` for never. A log line marks
    /// a critical moment.
    fn crash_odds(&self, _node: usize, output: &Output<N>) -> Option<u64> {
        Some(if output.lines.is_empty() && output.notices.is_empty() { 4_000 } else { 12 })
    }

    /// Called when the time for faults is over. Returns the requests that repair the cluster, each
    /// with its delay in ns.
    fn repair(&mut self) -> Vec<(u64, Fault)> {
        Vec::new()
    }

    /// Checks a node that has just produced this output.
    fn check_node(
        &mut self,
        _index: usize,
        _node: &mut N,
        _output: &Output<N>,
    ) -> Result<(), String> {
        Ok(())
    }

    /// Checks all running nodes together; called at regular intervals.
    fn check_cluster(&mut self, _nodes: &[&N]) -> Result<(), String> {
        Ok(())
    }

    /// Called when a node has crashed.
    fn crashed(&mut self, _node: usize) {}
}

/// The scenario with all defaults.
pub(super) struct RandomFaults;

impl<N: Node> Scenario<N> for RandomFaults {}
