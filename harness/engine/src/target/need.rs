//! [`Need`]: what a fault needs of machine, network and target.

use std::fmt;

use danso_sandbox::network::{Ability, Backend};

/// What a fault needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Need {
    /// Nodes whose processes danso starts.
    Processes,
    /// Nodes that run on this machine.
    Here,
    /// A network that can apply this to its links.
    Link(Ability),
    /// A separate clock for every node.
    Clock,
    /// Nodes whose system calls can be stopped at points.
    Points,
    /// Disks that fail on command while nodes run.
    Disk,
    /// Disks that can lose what was not synced.
    PowerLoss,
    /// Disks on loop devices, which lose what was not synced.
    Loop,
    /// Control groups that limit processor time.
    Cpu,
    /// Control groups that limit memory.
    Memory,
    /// A target with this hook to change its own membership or configuration.
    Hook(&'static str),
    /// A test that declares administrative actions.
    Actions,
    /// A target with more than one version.
    Versions,
    /// If nodes run on other machines, this support of those machines for changing packets.
    There(Packets),
}

/// Changes of packets that not every machine supports, but danso's own network does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Packets {
    /// Loss in bursts.
    InBursts,
    /// Duplication, reordering or corruption in bursts.
    ChangedInBursts,
    /// Other faults than cuts and losses on the links from clients.
    FromClients,
    /// Corruption that checksums do not reveal.
    FixedChecksum,
}

impl fmt::Display for Need {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Need::Processes => out.write_str("node processes of danso's own"),
            Need::Here => out.write_str("nodes on this machine"),
            Need::Link(ability) => {
                write!(out, "links: {ability} (--network {})", Backend::supporting(*ability))
            }
            Need::Clock => out.write_str("clocks of their own for nodes"),
            Need::Points => out.write_str("nodes whose system calls danso can intercept"),
            Need::Disk => out.write_str("disks of their own for nodes"),
            Need::PowerLoss => out.write_str("disks of nodes that can lose power"),
            Need::Loop => out.write_str("disks of nodes on loop devices"),
            Need::Cpu => out.write_str("control groups for processor time"),
            Need::Memory => out.write_str("control groups for memory"),
            Need::Hook(hook) => write!(out, "a target with `{hook}`"),
            Need::Actions => out.write_str("a test with [actions]"),
            Need::Versions => out.write_str("a target with [[target.upgrade]]"),
            Need::There(Packets::InBursts | Packets::ChangedInBursts) => {
                out.write_str("links: faults in bursts")
            }
            Need::There(Packets::FromClients) => out.write_str("links from clients"),
            Need::There(Packets::FixedChecksum) => {
                out.write_str("links: corruption with valid checksums")
            }
        }
    }
}
