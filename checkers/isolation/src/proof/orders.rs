//! A short history is not serializable if each order of its transactions has a wrong read. This
//! proof needs no writers, so it also serves if equal elements are appended.

use std::collections::BTreeMap;

use danso_vocab::certificate::Rejected;
use danso_vocab::{Op, Status};
use rustc_hash::FxHashSet;

use super::ensure;
use super::facts::{HistoryFacts, KeyAccess};
use crate::ids::KeyId;
use crate::levels::Requirement;

/// The name of this proof in a certificate.
pub(crate) const NO_SERIAL_ORDER: &str = "no-serial-order";

/// The number of states beyond which the verifier gives up.
const MAX_STATES: usize = 1 << 16;

/// Checks that no order of the transactions on lists satisfies the requirement.
pub(super) fn refute(facts: &HistoryFacts<'_>, requirement: &Requirement) -> Result<(), Rejected> {
    ensure(facts.has_lists() && requirement.implies("serializable"), || {
        "what is required needs no serial order of transactions on lists".to_owned()
    })?;
    let [by_process, by_time] =
        ["strong-session-serializable", "strict-serializable"].map(|it| requirement.implies(it));
    let precedes = |a: Op<'_>, b: Op<'_>| {
        by_time && a.res_rank() < b.inv_rank()
            || by_process && a.process() == b.process() && a.inv_rank() < b.inv_rank()
    };
    let ops: Vec<Op<'_>> = facts.history.ops().filter(|op| op.status() != Status::Fail).collect();
    let mut open = vec![(0_u128, BTreeMap::<KeyId, Vec<u32>>::new())];
    let mut seen = FxHashSet::default();
    while let Some((done, lists)) = open.pop() {
        if ops.len() > u128::BITS as usize || seen.len() > MAX_STATES {
            return Err(Rejected::TooLarge("its transactions have too many orders".to_owned()));
        }
        let left = || ops.iter().copied().enumerate().filter(|(at, _)| done >> at & 1 == 0);
        ensure(left().any(|(_, op)| op.is_ok()), || "the history has a serial order".to_owned())?;
        for (at, op) in
            left().filter(|(_, op)| !left().any(|(_, it)| it.is_ok() && precedes(it, *op)))
        {
            let mut next = (done | 1 << at, lists.clone());
            let is_right = facts.steps(op).into_iter().all(|(key, step)| {
                let list = next.1.entry(key).or_default();
                if let KeyAccess::Write(value) = step {
                    list.push(value);
                }
                step.seen().is_none_or(|seen| seen == list)
            });
            if is_right && seen.insert(next.clone()) {
                open.push(next);
            }
        }
    }
    Ok(())
}
