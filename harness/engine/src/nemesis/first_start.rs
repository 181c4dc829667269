//! The argument `first-start`, with which a fault crashes a node before it has ever served.
//!
//! What other processes wrote before the first point of the named one is made durable. The disk of
//! the crashed node is not synced before the load, so that a later power failure shows whether its
//! new files are durable. Follow-ups begin with the load. If the node does not start again, the
//! run has no load.

use std::collections::BTreeMap;

use danso_record::fault_kind;
pub use danso_record::notes::FIRST_START;
use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Fault, Nodes, Value};

use super::select::ONE_PRIMARY;
use super::trigger::{AFTER, POINT, REACHED_BY, Relative, UNTIL};

/// The faults that take it.
const KINDS: [&str; 2] = [fault_kind::KILL, fault_kind::POWER_FAILURE];
/// The arguments that need a load, or another fault.
const EXCLUDED: [&str; 5] = ["every", AFTER, UNTIL, "ok-rate", "failover"];

/// Sets or removes [`first_start`](super::first_start()).
pub fn set_first_start(fault: &mut Fault, process: Option<&str>) {
    if let Value::Map(args) = &mut fault.args {
        args.remove(FIRST_START);
        args.extend(process.map(|process| (FIRST_START.to_owned(), process.into())));
    }
}

/// Reads the argument of a request.
///
/// # Errors
/// If it is invalid, or contradicts another one.
pub(super) fn read<'a>(
    kind: &str,
    args: &'a BTreeMap<String, Value>,
) -> Result<Option<&'a str>, String> {
    let Some(value) = args.get(FIRST_START) else { return Ok(None) };
    let process = value.str().filter(|process| !process.trim().is_empty());
    let point = args.get(POINT).and_then(|point| point.str()?.parse::<Point>().ok());
    let needs_leader = |name: &&str| {
        let word = args.get(*name).and_then(|it| it.str()?.rsplit(':').next());
        word == Some(ONE_PRIMARY)
            || word.and_then(Nodes::from_word).is_some_and(|nodes| nodes != Nodes::Speaker)
    };
    let why = if process.is_none() {
        format!("= {value} is not a command line: write \"python3 store.py *\"")
    } else if !KINDS.contains(&kind) {
        format!("works only with {}", KINDS.join(" and "))
    } else if point.is_none_or(|point| matches!(point.call(), CallKind::Send | CallKind::Request)) {
        "needs a point on a file: add point = \"write FILE\"".to_owned()
    } else if let Some(name) = EXCLUDED.iter().find(|name| args.contains_key(**name)) {
        format!("happens once, before the load: remove {name}")
    } else if args.get("at").and_then(Value::list).is_some_and(|starts| starts.len() > 1) {
        "happens once, before the load: remove at".to_owned()
    } else if args.get("restart") == Some(&false.into()) {
        "starts the node again: remove restart".to_owned()
    } else if super::Trigger::default()
        .relative_in(args.get("nodes"))
        .is_some_and(|it| it != Relative::Source)
    {
        "affects only the node that reaches the point: remove nodes".to_owned()
    } else if let Some(name) = ["nodes", REACHED_BY].into_iter().find(needs_leader) {
        format!("happens before there is a leader: name nodes or a role in {name}")
    } else {
        return Ok(process);
    };
    Err(format!("{FIRST_START} {why}"))
}
