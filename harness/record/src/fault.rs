//! What the kind and the arguments of a planned fault say about it. The engine injects faults by
//! these facts, and the judge evaluates a run by them.

mod after_ready;
mod required;

use danso_vocab::fault::args::{self, Args};
use danso_vocab::{Fault, Injection, Schedule, Start, Value};

pub use self::after_ready::{AFTER_READY, after_ready, set_after_ready};
pub use self::required::{EFFECT, FAILOVER, RequiredEffect, expects_failover};
use crate::fault_kind;
use crate::notes::FIRST_START;
use crate::window::CRASHES;

/// The argument for the share of operations that must succeed during a fault.
pub const OK_RATE: &str = "ok-rate";

/// Whether this is an administrative action, which must be harmless.
pub fn is_action(fault: &Fault) -> bool {
    fault.kind == fault_kind::ACTION
}

/// The name of a fault for users: as [`Fault::label`], but `action compact` for an action.
pub fn label(fault: &Fault) -> String {
    match fault.args.get("name").and_then(Value::str) {
        Some(name) if is_action(fault) => format!("{} {name}", fault.kind),
        _ => fault.label().to_owned(),
    }
}

/// Whether this fault asks nodes to stop. It is recorded when they have, but in force from the request.
pub fn is_shutdown(fault: &Fault) -> bool {
    fault.kind == fault_kind::STOP
}

/// Whether a fault of this kind and with these arguments resets the connections of clients.
pub fn resets_clients(kind: &str, args: &Value) -> bool {
    kind == fault_kind::RESET
        && matches!(args.get("with").and_then(Value::str), Some("clients" | "all"))
}

/// Whether the cluster may have other members after this fault, or members without their data.
pub fn changes_members(fault: &Fault) -> bool {
    [fault_kind::MEMBERSHIP, fault_kind::BYZANTINE, fault_kind::CUSTOM].contains(&&*fault.kind)
        || fault.args.get("wipe") == Some(&true.into())
}

/// The share of the operations begun during `fault` that must succeed during it, if any is
/// required.
pub fn ok_rate(fault: &Fault) -> Option<f64> {
    Args(fault.args.map()?).share(OK_RATE).ok()?
}

/// Requires that this share of the operations begun during `fault` succeed during it, unless it
/// requires a share already or precedes the load.
pub fn require(fault: &mut Fault, share: f64) {
    if !is_at_first_start(fault)
        && let Value::Map(args) = &mut fault.args
    {
        let percent = args::percent((share * 10_000.0).round() as u64);
        args.entry(OK_RATE.to_owned()).or_insert(percent);
    }
}

/// The process at whose first start this fault begins, if it does.
pub fn first_start(fault: &Fault) -> Option<&str> {
    fault.args.get(FIRST_START)?.str()
}

/// Whether this fault begins during the first start of a node, before the load.
pub fn is_at_first_start(fault: &Fault) -> bool {
    first_start(fault).is_some()
}

/// Whether any fault of this schedule waits for restarted nodes. Only then are these probed.
pub fn awaits_nodes(schedule: &Schedule) -> bool {
    schedule.injections.iter().any(|it| is_timed(it) && after_ready(&it.fault).is_some())
}

/// Whether danso has drawn the time of an injection, so that it may begin later.
pub fn is_generated(injection: &Injection) -> bool {
    let fault = &injection.fault;
    is_timed(injection)
        && (after_ready(fault).is_some()
            || RequiredEffect::from_fault(fault) != RequiredEffect::Each)
}

/// Whether this is the first fault of a generated scenario. If the scenario restarts a node, it waits
/// until operations work again.
pub fn begins_scenario(injection: &Injection) -> bool {
    is_timed(injection)
        && after_ready(&injection.fault).is_some()
        && RequiredEffect::from_fault(&injection.fault) != RequiredEffect::Each
}

/// Whether a node may start again because of this fault, and so lose the damage of an earlier one.
pub fn may_restart_nodes(fault: &Fault) -> bool {
    CRASHES.contains(&&*fault.kind)
        || fault_kind::may_crash_nodes(&fault.kind)
        || changes_members(fault)
}

fn is_timed(injection: &Injection) -> bool {
    matches!(injection.start, Start::At(_)) && injection.fault.trigger.is_timed()
}
