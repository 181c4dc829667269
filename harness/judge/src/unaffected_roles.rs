//! The roles that never had a kind of fault that the test names. A short load has no time for each role's
//! own outages. No run tries every fault, so that decides no verdict.

use std::collections::BTreeSet;

use danso_record::NodeNames;
use danso_record::fault::{RequiredEffect, is_action, is_generated};
use danso_vocab::{NodeId, Plan, Value};

use crate::case::Case;
use crate::status::JudgedFault;

/// The most roles that are named.
const MAX_ROLES: usize = 4;

/// What the reason of a valid run says about them: `db had no kill or pause`.
pub(crate) fn remark(case: Case<'_>, plan: &Plan) -> Option<String> {
    let names = NodeNames::new(Some(plan));
    let mut roles: Vec<&str> = names.roles().iter().map(String::as_str).collect();
    roles.dedup();
    if roles.len() < 2 {
        return None;
    }
    let named = plan.schedule.injections.iter().zip(case.faults).filter(|(injection, _)| {
        is_generated(injection)
            && !is_action(&injection.fault)
            && RequiredEffect::from_fault(&injection.fault) == RequiredEffect::Some
    });
    let kinds: BTreeSet<_> = named.map(|(_, fault)| &*fault.kind).collect();
    let has_had = |role: &str, kind: &str| {
        let of_kind = case.faults.iter().filter(|fault| fault.kind == kind && fault.took_effect());
        of_kind.flat_map(|fault| affected(case, fault)).any(|node| names.role(node) == Some(role))
    };
    let mut sentences = roles.into_iter().filter_map(|role| {
        let lacking: Vec<_> = kinds.iter().copied().filter(|kind| !has_had(role, kind)).collect();
        (!lacking.is_empty()).then(|| format!("{role} had no {}", lacking.join(" or ")))
    });
    let mut shown: Vec<_> = sentences.by_ref().take(MAX_ROLES).collect();
    match sentences.count() {
        0 => {}
        more => shown.push(format!("other roles that lack one: {more}")),
    }
    (!shown.is_empty()).then(|| shown.join(", "))
}

/// The nodes of a fault, and those at either end of a link that it has cut.
fn affected(case: Case<'_>, fault: &JudgedFault) -> Vec<NodeId> {
    let injected = case.timeline.faults.get(fault.id);
    let links = injected.and_then(|it| it.what.args.get("cut")?.list()).unwrap_or_default();
    let ends = links.iter().filter_map(Value::list).flatten();
    let ends = ends.filter_map(|end| end.str()?.parse().ok());
    fault.nodes.iter().copied().chain(ends).collect()
}
