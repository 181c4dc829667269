//! What a hunt enumerates: a [`Site`] is a point with the circumstances in which it occurs, and an
//! [`Experiment`] is one action at a site.

use std::fmt;
use std::time::Duration;

use danso_vocab::point::Point;
use serde::{Deserialize, Serialize};

/// What provokes a point.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Situation {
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
    /// A node starts after this crash under load, and has something to repair.
    Recovery(PointAction, Point),
    /// A node starts for the first time, with this serving process.
    FirstStart(String),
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
            Situation::Recovery(_, point) => return write!(out, "recovery from `{point}`"),
            Situation::FirstStart(_) => "the first start",
        })
    }
}

/// What the node is that reaches a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Role {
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
    pub(crate) fn word(self) -> &'static str {
        ["leader", "follower", "starting", "peer", "any"][self as usize]
    }
}

/// What happens at a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PointAction {
    Kill,
    /// The other threads continue for a moment, and may acknowledge what is not written yet.
    HoldThenKill,
    /// The call is held for longer than a failover, and then continues.
    Stall,
    /// All that is not synced is lost.
    PowerFailure,
    /// A power failure that a part of the unsynced writes survives.
    TornWrites,
    /// A power failure under the disk model `posix`.
    Posix,
    FailCall,
    ShortWrite,
    /// The sync fails, and no later one writes its pages.
    FailedFsync,
    /// Only stored corpora have it.
    CutOff,
    /// This and the following ones are for calls between services.
    HoldRequest,
    HoldReply,
    LoseRequest,
    /// The reply is lost, and the caller gets an RST or a FIN.
    ReplyReset,
    ReplyFin,
    /// Only stored corpora have it.
    ReplySilence,
    /// The caller gets nothing.
    HalfOpen,
    /// The replies to a call and to its next occurrences are lost.
    FailedRetries,
    CloseAfterReply,
    /// A message is held until its caller reacts.
    OutlastRequest,
    OutlastReply,
    /// A write is held until each periodic reader of its callee has called again.
    OutlastPoll,
    DeliverLate,
    /// An end is killed before the callee has the request, or after it has replied.
    KillCallerBefore,
    KillCallerAfter,
    KillCalleeBefore,
    KillCalleeAfter,
}

impl PointAction {
    /// Those for calls between services, in the order in which they are tried.
    pub(crate) const AT_CALLS: [PointAction; 16] = [
        PointAction::ReplyReset,
        PointAction::DeliverLate,
        PointAction::HoldRequest,
        PointAction::ReplyFin,
        PointAction::LoseRequest,
        PointAction::HoldReply,
        PointAction::CloseAfterReply,
        PointAction::OutlastReply,
        PointAction::OutlastRequest,
        PointAction::OutlastPoll,
        PointAction::FailedRetries,
        PointAction::HalfOpen,
        PointAction::KillCallerBefore,
        PointAction::KillCallerAfter,
        PointAction::KillCalleeAfter,
        PointAction::KillCalleeBefore,
    ];

    /// Those for system calls.
    pub(crate) const ALL: [PointAction; 9] = [
        PointAction::Kill,
        PointAction::HoldThenKill,
        PointAction::Stall,
        PointAction::PowerFailure,
        PointAction::TornWrites,
        PointAction::Posix,
        PointAction::FailCall,
        PointAction::ShortWrite,
        PointAction::FailedFsync,
    ];

    /// Its word in reports, and the kind of its fault.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            PointAction::Kill => ("kill", "kill"),
            PointAction::HoldThenKill => ("hold-then-kill", "kill"),
            PointAction::Stall => ("stall", "stall"),
            PointAction::PowerFailure => ("power-failure", "power-failure"),
            PointAction::TornWrites => ("torn-writes", "power-failure"),
            PointAction::Posix => ("posix", "power-failure"),
            PointAction::FailCall => ("fail-call", "fail-call"),
            PointAction::ShortWrite => ("short-write", "fail-call"),
            PointAction::FailedFsync => ("failed-fsync", "fail-call"),
            PointAction::CutOff => ("cut-off", "partition"),
            PointAction::HoldRequest => ("hold-request", "stall"),
            PointAction::HoldReply => ("hold-reply", "stall"),
            PointAction::LoseRequest => ("lose-request", "lose-request"),
            PointAction::ReplyReset => ("reply-reset", "lose-reply"),
            PointAction::ReplyFin => ("reply-fin", "lose-reply"),
            PointAction::ReplySilence => ("reply-silence", "lose-reply"),
            PointAction::HalfOpen => ("half-open", "lose-reply"),
            PointAction::FailedRetries => ("failed-retries", "lose-reply"),
            PointAction::CloseAfterReply => ("close-after-reply", "close-after-reply"),
            PointAction::OutlastRequest => ("outlast-request", "stall"),
            PointAction::OutlastReply => ("outlast-reply", "stall"),
            PointAction::OutlastPoll => ("outlast-poll", "stall"),
            PointAction::DeliverLate => ("deliver-late", "deliver-late"),
            PointAction::KillCallerBefore => ("kill-caller-before", "kill"),
            PointAction::KillCallerAfter => ("kill-caller-after", "kill"),
            PointAction::KillCalleeBefore => ("kill-callee-before", "kill"),
            PointAction::KillCalleeAfter => ("kill-callee-after", "kill"),
        }
    }

    pub(crate) fn word(self) -> &'static str {
        self.names().0
    }

    pub(crate) fn kind(self) -> &'static str {
        self.names().1
    }

    pub(crate) fn is_power_failure(self) -> bool {
        self.kind() == PointAction::PowerFailure.kind()
    }

    pub(crate) fn is_failed_call(self) -> bool {
        self.kind() == PointAction::FailCall.kind()
    }

    /// Whether it ends the node.
    pub(crate) fn is_crash(self) -> bool {
        self.kind() == PointAction::Kill.kind() || self.is_power_failure()
    }

    /// Whether it waits for the reply of a call between services.
    pub(crate) fn is_at_reply(self) -> bool {
        use PointAction::{
            CloseAfterReply, HoldReply, KillCalleeAfter, KillCallerAfter, OutlastReply, ReplyReset,
        };
        matches!(
            self,
            HoldReply | OutlastReply | CloseAfterReply | KillCallerAfter | KillCalleeAfter
        ) || self.kind() == ReplyReset.kind()
    }

    /// Whether it only delays a message.
    pub(crate) fn is_hold(self) -> bool {
        matches!(self, PointAction::HoldRequest | PointAction::HoldReply)
    }

    pub(crate) fn kills_callee(self) -> bool {
        matches!(self, PointAction::KillCalleeBefore | PointAction::KillCalleeAfter)
    }

    /// Whether the node needs a disk of its own.
    pub(crate) fn needs_disk(self) -> bool {
        self.is_power_failure()
            || matches!(self, PointAction::ShortWrite | PointAction::FailedFsync)
    }
}

/// A point, and the circumstances in which it occurs. The same call on the same file can be harmless
/// in one situation and fatal in another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Site {
    /// The role of the nodes in the test file; empty if it has no roles.
    pub(crate) service: String,
    pub(crate) point: Point,
    pub(crate) situation: Situation,
    pub(crate) role: Role,
    /// Only the occurrences after this point count: those in a file that has just been created.
    pub(crate) opened_by: Option<Point>,
}

/// How a site was reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reach {
    /// The most occurrences on one node.
    pub(crate) count: u64,
    /// How long it takes until the first one.
    pub(crate) wait: Duration,
    /// Whether the load alone reaches the point several times per second.
    pub(crate) is_frequent: bool,
    /// Whether the first occurrence directly follows a call that adds, replaces or removes a file
    /// that is not temporary. A crash then leaves a set of files that no earlier point leaves.
    pub(crate) follows_change: bool,
    /// For a call, the longest period at which its callee is polled.
    pub(crate) poll_period: Option<Duration>,
}

/// One action at one occurrence of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Experiment {
    pub(crate) site: Site,
    pub(crate) reach: Reach,
    pub(crate) action: PointAction,
    /// Which occurrence, from 1.
    pub(crate) nth: u64,
    /// How often the action was tried at the site before, which selects the writes that survive.
    /// For a brief one, how often its point was missed.
    pub(crate) turn: usize,
    /// Whether it has no follow-ups.
    pub(crate) is_brief: bool,
    /// The point of a power failure that followed it, and that may be the cause as well.
    pub(crate) followed_by: Option<Point>,
}

impl Experiment {
    /// The first one of this action at a site.
    pub(crate) fn new(site: Site, reach: Reach, action: PointAction) -> Experiment {
        Experiment { site, reach, action, nth: 1, turn: 0, is_brief: false, followed_by: None }
    }
}

impl fmt::Display for Experiment {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Site { service, point, situation, role, opened_by } = &self.site;
        let (word, kind) = self.action.names();
        match self.action {
            PointAction::TornWrites | PointAction::Posix => write!(out, "{kind} ({word})")?,
            _ if kind == PointAction::ReplyReset.kind() => write!(out, "{kind} ({word})")?,
            _ => out.write_str(word)?,
        }
        write!(out, " at `{point}`")?;
        if point.is_request() && *situation == Situation::Load {
            return Ok(());
        }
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
            Role::Any => write!(out, ", during {situation}")?,
            role => write!(out, ", during {situation} ({})", role.word())?,
        }
        self.followed_by
            .iter()
            .try_for_each(|point| write!(out, ", then power-failure at `{point}`"))
    }
}
