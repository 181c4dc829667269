//! The actions that a test allows at points.

use danso_engine::target::capabilities::{Capabilities, Need};
use danso_runner::plan::spec::{Exclusion, Faults, Spec};

use crate::experiment::site::PointAction;

/// Those that go with these kinds of faults, without `hunt.exclude`. A stall is a pause of one thread,
/// and a failed call is a disk error.
pub(crate) fn allowed(spec: &Spec, kinds: &[String]) -> Vec<PointAction> {
    let has = |names: &[&str]| kinds.iter().any(|kind| names.contains(&kind.as_str()));
    let may_fail =
        has(&["fail-call", "disk-error"]) || spec.faults == Faults::Auto && has(&["kill"]);
    let may_fail = may_fail && !spec.excludes(Exclusion::FailedCalls);
    let loses_power = has(&["power-failure"]);
    let allows = |action: &PointAction| match action {
        PointAction::Kill | PointAction::HoldThenKill => has(&["kill"]),
        PointAction::Stall => has(&["stall", "pause", "disk-slow"]),
        PointAction::PowerFailure => loses_power,
        PointAction::TornWrites => loses_power && !spec.excludes(Exclusion::TornWrites),
        PointAction::Posix => loses_power && !spec.excludes(Exclusion::Posix),
        PointAction::FailCall | PointAction::ShortWrite => may_fail,
        PointAction::FailedFsync => {
            may_fail && loses_power && !spec.excludes(Exclusion::FailedFsync)
        }
        _ => false,
    };
    PointAction::ALL.into_iter().filter(allows).collect()
}

/// Those for calls between services that go with these kinds of faults.
pub(crate) fn allowed_at_calls(spec: &Spec, kinds: &[String]) -> Vec<PointAction> {
    let has = |name: &str| kinds.iter().any(|kind| kind == name);
    // TCP turns a short partition into a delay.
    let may_hold = has("hold") || has("delay") || has("partition");
    let allows = |action: &PointAction| match action {
        _ if spec.excludes(Exclusion::Calls) => false,
        action if action.kind() == PointAction::Stall.kind() => may_hold,
        PointAction::HalfOpen => has("reset") && !spec.excludes(Exclusion::HalfOpen),
        PointAction::DeliverLate => may_hold && has("reset"),
        action if action.is_crash() => has("kill"),
        _ => has("reset"),
    };
    PointAction::AT_CALLS.into_iter().filter(allows).collect()
}

/// Whether this machine can perform an allowed action. A disk on a loop device can only lose power.
pub(crate) fn is_supported(action: PointAction, capabilities: &Capabilities) -> bool {
    !action.needs_disk()
        || action == PointAction::PowerFailure
        || capabilities.have(Need::Disk).is_ok()
}
