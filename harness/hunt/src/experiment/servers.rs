//! The roles with `use`. A hunt tests the application, so it leaves the files of these servers alone.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis::{self, Nemesis};
use danso_vocab::{Injection, NodeId, Value};

/// The arguments with which a power failure leaves more than the synced data.
const PARTIAL_LOSS: [&str; 4] = ["keep", "torn", "model", "subset"];

/// The names of these roles, given the settings of a target.
pub(crate) fn roles(target: &BTreeMap<String, Value>) -> BTreeSet<String> {
    let roles = target.get("role").and_then(Value::list).unwrap_or_default().iter();
    let servers = roles.filter(|role| role.get("use").is_some());
    servers.filter_map(|role| Some(role.get("name")?.str()?.to_owned())).collect()
}

/// Makes the power failures of a random schedule plain, and keeps the faults that a server need not
/// survive away from these nodes.
pub(crate) fn protect(faults: Vec<Injection>, servers: &[NodeId]) -> Vec<Injection> {
    let restrict = |mut injection: Injection| {
        let fault = &mut injection.fault;
        if let (Value::Map(args), "power-failure") = (&mut fault.args, &*fault.kind) {
            args.retain(|name, _| !PARTIAL_LOSS.contains(&name.as_str()));
        }
        let is_harmful = nemesis::find(&fault.kind).is_some_and(Nemesis::may_crash_nodes);
        let mut kept = vec![injection];
        nemesis::spare(&mut kept, if is_harmful { servers } else { &[] });
        kept
    };
    faults.into_iter().flat_map(restrict).collect()
}
