//! The kinds of faults: the names that several crates use, and what a correct system may do under
//! each kind. A test of the engine compares [`all`] with its nemeses.

/// An administrative action of the test file.
pub const ACTION: &str = "action";
/// A node violates its protocol.
pub const BYZANTINE: &str = "byzantine";
/// Clocks jump, drift or freeze.
pub const CLOCK: &str = "clock";
/// Nodes are killed again and again.
pub const CRASH_LOOP: &str = "crash-loop";
/// The user's own commands.
pub const CUSTOM: &str = "custom";
/// Packets are delayed.
pub const DELAY: &str = "delay";
/// A system call fails.
pub const FAIL_CALL: &str = "fail-call";
/// Disks acknowledge syncs that they have not done; then the power fails.
pub const FSYNC_LIE: &str = "fsync-lie";
/// Traffic is held and then released.
pub const HOLD: &str = "hold";
/// Nodes are killed and started again.
pub const KILL: &str = "kill";
/// A node leaves the cluster and joins it again.
pub const MEMBERSHIP: &str = "membership";
/// Links between nodes are cut.
pub const PARTITION: &str = "partition";
/// Nodes are suspended.
pub const PAUSE: &str = "pause";
/// Nodes are killed and lose the writes that were not synced.
pub const POWER_FAILURE: &str = "power-failure";
/// Connections are reset.
pub const RESET: &str = "reset";
/// A call is held at its point.
pub const STALL: &str = "stall";
/// Nodes are asked to stop, and are started again.
pub const STOP: &str = "stop";
/// Nodes restart with another version.
pub const UPGRADE: &str = "upgrade";

/// The kinds under which the affected nodes may terminate on their own without this being a finding.
const MAY_CRASH_NODES: &[&str] = &[
    "bit-flip",
    CUSTOM,
    "disk-corruption",
    "disk-error",
    "disk-full",
    FAIL_CALL,
    FSYNC_LIE,
    "limit-file-size",
    "limit-files",
    "memory",
    "read-only",
    "snapshot-restore",
    "truncate",
];

/// The kinds under which a correct node never terminates on its own.
const MUST_NOT_CRASH_NODES: &[&str] = &[
    ACTION,
    "bandwidth",
    "blackhole",
    BYZANTINE,
    CLOCK,
    "close-after-reply",
    "corrupt",
    "cpu",
    CRASH_LOOP,
    DELAY,
    "deliver-late",
    "disk-slow",
    "duplicate",
    "flap",
    HOLD,
    "http",
    KILL,
    "kill-on-start",
    "lose-reply",
    "lose-request",
    "loss",
    MEMBERSHIP,
    PARTITION,
    PAUSE,
    POWER_FAILURE,
    "reorder",
    RESET,
    "restart-rolling",
    "slow-close",
    "slow-start",
    STALL,
    STOP,
    UPGRADE,
];

/// Every kind that danso injects.
pub fn all() -> impl Iterator<Item = &'static str> {
    MAY_CRASH_NODES.iter().chain(MUST_NOT_CRASH_NODES).copied()
}

/// Whether danso injects faults of this kind.
pub fn is_known(kind: &str) -> bool {
    all().any(|known| known == kind)
}

/// Whether the affected nodes may terminate on their own without this being a finding. An unknown
/// kind excuses no crash.
pub fn may_crash_nodes(kind: &str) -> bool {
    MAY_CRASH_NODES.contains(&kind)
}

/// Whether a fault of this kind limits a resource, and so does nothing to a node that needs no more.
pub fn is_limit(kind: &str) -> bool {
    matches!(kind, "disk-full" | "limit-file-size" | "limit-files" | "memory")
}

/// Whether a fault of this kind separates its nodes from the others for as long as it lasts.
pub fn is_outage(kind: &str) -> bool {
    matches!(kind, PARTITION | KILL | PAUSE | POWER_FAILURE | STOP | HOLD)
}

/// The rank of a kind where only a few can be named, from 0: first those that most systems promise to
/// survive, then all others.
pub fn rank(kind: &str) -> usize {
    let first = [PARTITION, KILL, CLOCK, POWER_FAILURE, PAUSE, MEMBERSHIP, UPGRADE];
    first.iter().position(|other| *other == kind).unwrap_or(first.len())
}
