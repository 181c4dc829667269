//! What a hunt enumerates: a [`Site`] is a point with the circumstances in which it occurs, and an
//! [`Experiment`] is one action at a site.

use std::fmt;
use std::time::Duration;

use danso_vocab::point::Point;
use serde::{Deserialize, Serialize};

/// What provokes a point.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Situation {
    /// The load alone.
    Load,
    /// The administrative action with this name.
    Action(String),
    /// The leader is killed.
    Failover,
    /// A node starts after a short outage.
    Restart,
    /// A node starts after an outage during which all others restarted. They no longer have in
    /// memory what it missed, so it usually needs a copy of their state.
    CatchUp,
    /// A node starts after an outage, and is needed for the quorum because others have just been
    /// killed. If it crashes, it forms the next quorum with exactly those.
    QuorumChange,
    /// The faults of the run in which the point was first reached.
    Schedule,
}

impl fmt::Display for Situation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Situation::Load => "load",
            Situation::Action(name) => return write!(out, "action {name}"),
            Situation::Failover => "failover",
            Situation::Restart => "restart",
            Situation::CatchUp => "catch-up",
            Situation::QuorumChange => "quorum change",
            Situation::Schedule => "other faults",
        })
    }
}

/// What the node is that reaches a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Role {
    Leader,
    Follower,
    /// The node that starts.
    Starting,
    /// Another node than the one that was killed.
    Peer,
    /// No leader is known, or it does not matter.
    Any,
}

impl Role {
    pub(super) fn word(self) -> &'static str {
        ["leader", "follower", "starting", "peer", "any"][self as usize]
    }
}

/// What happens at a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum PointAction {
    Kill,
    /// The other threads continue for a moment, and may acknowledge what is not written yet.
    HoldThenKill,
    /// The call is held for longer than a failover, and then continues.
    Stall,
    PowerFailure,
    FailCall,
}

impl PointAction {
    pub(super) const ALL: [PointAction; 5] = [
        PointAction::Kill,
        PointAction::HoldThenKill,
        PointAction::Stall,
        PointAction::PowerFailure,
        PointAction::FailCall,
    ];

    /// Its word in reports.
    pub(super) fn word(self) -> &'static str {
        if self == PointAction::HoldThenKill { "hold-then-kill" } else { self.kind() }
    }

    /// The kind of its fault.
    pub(super) fn kind(self) -> &'static str {
        ["kill", "kill", "stall", "power-failure", "fail-call"][self as usize]
    }

    /// Whether it ends the node.
    pub(super) fn is_crash(self) -> bool {
        !matches!(self, PointAction::Stall | PointAction::FailCall)
    }
}

/// A point, and the circumstances in which it occurs. The same call on the same file can be harmless
/// in one situation and fatal in another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    /// The role of the nodes in the test file; empty if it has no roles.
    pub(super) service: String,
    pub(super) point: Point,
    pub(super) situation: Situation,
    pub(super) role: Role,
    /// Only the occurrences after this point count: those in a file that has just been created.
    pub(super) opened_by: Option<Point>,
}

/// How a site was reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Reach {
    /// The most occurrences on one node.
    pub(super) count: u64,
    /// How long it takes until the first one.
    pub(super) wait: Duration,
    /// Whether the load alone reaches the point several times per second.
    pub(super) is_frequent: bool,
    /// Whether the first occurrence directly follows a call that adds, replaces or removes a file
    /// that is not temporary. A crash then leaves a set of files that no earlier point leaves.
    pub(super) follows_change: bool,
}

/// One action at one occurrence of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Experiment {
    pub(super) site: Site,
    pub(super) reach: Reach,
    pub(super) action: PointAction,
    /// Which occurrence, from 1.
    pub(super) nth: u64,
}

impl fmt::Display for Experiment {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Site { service, point, situation, role, opened_by } = &self.site;
        write!(out, "{} at `{point}`", self.action.word())?;
        if let Some(opened_by) = opened_by {
            write!(out, " after `{opened_by}`")?;
        }
        if self.nth > 1 {
            write!(out, ", occurrence {}", self.nth)?;
        }
        if !service.is_empty() {
            write!(out, ", in {service}")?;
        }
        match role {
            Role::Any => write!(out, ", during {situation}"),
            role => write!(out, ", during {situation} ({})", role.word()),
        }
    }
}
