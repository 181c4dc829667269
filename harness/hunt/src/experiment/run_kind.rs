//! [`RunKind`]: the kinds of runs, each of which has its own share of the time.

use crate::experiment::chain_kind::ChainKind;

/// A strategy proposes runs of one or several of these.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RunKind {
    /// The first run, which finds calls and points.
    NoFaults,
    /// A short turn for each kind of fault at each role.
    EachFault,
    Pairs,
    Calls(CallFaults),
    Survey,
    Points(ChainKind),
    Replay,
    Rotation,
    /// Restarts of nodes that are cut off, and an outage that outlasts the failover.
    Outages,
    SlowActions,
    /// One outage of one role, and no other fault.
    SingleOutage,
    /// A restart with a slow disk.
    SlowRestart,
    /// A fault of a service while its caller recovers from a kill.
    DependencyFault,
    #[default]
    Random,
}

/// The faults at calls that share a run. One kind would hide or repair the damage of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CallFaults {
    Messages,
    Timeouts,
    CallerKills,
    /// Kills at frequent calls keep the caller down for so long that rare calls hardly occur.
    RareKills,
    CalleeKills,
    Retries,
    HalfOpen,
    /// All others but `Messages`, one after the other, in the first pass of a cluster that starts slowly.
    Mixed,
    /// Writes that are held until their callee has been polled.
    Polls,
    /// All faults at the calls of known bugs, in the first pass. Another check may fail there.
    AtKnownBugs,
}
