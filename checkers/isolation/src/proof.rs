//! Verifies a [`TxnProof`]: short, slow, and without any code of the searches that find proofs. It
//! needs the history, and the table of levels and of the anomalies that they prohibit.
//!
//! **Valid.** The order is replayed on a store (`replay`). It must contain all transactions that
//! committed, and which of them follow each other in time decides the level that it proves.
//!
//! **Invalid.** Either a read is compared with the definition of its anomaly (`reads`), or each
//! dependency of a cycle is derived again from what was read and written (`cycles`). Some need an
//! order of two versions that no read shows. Then every such order must have one of the cycles, each
//! of which the same level must prohibit; orders are tried, but only of the pairs in the proof. Levels
//! below snapshot isolation prohibit only some cycles with one rw dependency (`views`). If a
//! value has several writers, all this must hold for each of them (`writers`). For a short history
//! of lists, all orders can be tried instead (`orders`).

pub(super) mod cycles;
pub(super) mod facts;
pub(super) mod orders;
mod reads;
mod replay;
mod views;
mod writers;

use danso_vocab::certificate::{Claim, Rejected, TxnProof};
use danso_vocab::{History, OpId, Value, Verdict};

use crate::assumptions::Assumptions;
use crate::initial::InitialValues;
use crate::levels::Requirement;
use crate::txns::ObjectType;
use facts::HistoryFacts;

/// What is proved or refuted.
#[derive(Clone, Copy)]
pub(super) struct ProofSubject<'r> {
    pub(super) objects: ObjectType,
    pub(super) requirement: &'r Requirement,
    pub(super) assumptions: Assumptions,
    pub(super) initial: &'r InitialValues,
}

/// The levels that an order of whole transactions can prove, and those that an order of their starts
/// and commits can: first without regard to time, then if it keeps the order of each process, then if
/// it also keeps real-time order.
pub(super) const PROVABLE_LEVELS: [[&str; 3]; 2] = [
    ["serializable", "strong-session-serializable", "strict-serializable"],
    ["snapshot-isolation", "strong-session-snapshot-isolation", "strong-snapshot-isolation"],
];

impl ProofSubject<'_> {
    /// Whether an order that proves one of [`PROVABLE_LEVELS`] proves what is required.
    pub(super) fn follows_from(&self, snapshots: bool, time: usize) -> bool {
        let assumed = self.assumptions;
        (!assumed.linearizable_keys || time == 2)
            && (!assumed.sequential_keys || time > 0)
            && self.requirement.follows_from(PROVABLE_LEVELS[usize::from(snapshots)][time])
    }
}

/// Checks that a proof holds for this history.
///
/// # Errors
/// If it does not hold, or if checking it is too much work.
pub(super) fn verify(
    subject: ProofSubject<'_>,
    history: &History,
    proof: &TxnProof,
) -> Result<Claim, Rejected> {
    let mut facts = HistoryFacts::new(history, subject)?;
    let replayed = |events: &[OpId], snapshots: bool| {
        let time = replay::replay(&facts, events)?;
        let level = PROVABLE_LEVELS[usize::from(snapshots)][time];
        ensure(subject.follows_from(snapshots, time), || {
            format!("its order proves {level}, which is not enough")
        })?;
        let ops = history.ops().filter(|op| op.is_ok()).count();
        Ok(Claim { verdict: Verdict::Valid, ops, objects: history.txn_keys() })
    };
    match proof {
        TxnProof::Serial(order) => {
            let events: Vec<OpId> = order.iter().flat_map(|op| [*op, *op]).collect();
            return replayed(&events, false);
        }
        TxnProof::Snapshots(events) => return replayed(events, true),
        TxnProof::Cycles(cycles) => facts.refute_for_all_writers(cycles, subject.requirement)?,
        TxnProof::Anomaly { name, .. } if name == orders::NO_SERIAL_ORDER => {
            orders::refute(&facts, subject.requirement)?
        }
        TxnProof::Anomaly { name, key, ops } => {
            let ops = ops.iter().map(|id| facts.find(*id)).collect::<Result<Vec<_>, _>>()?;
            ensure(reads::shows(&facts, name, key, &ops), || {
                format!("the history does not have this {name}{}", on_key(Some(key)))
            })?;
            ensure(subject.requirement.prohibits(name), || {
                format!("{name} is allowed by what is required")
            })?;
        }
        _ => return Err(Rejected::TooLarge("it is of a kind that is not known here".to_owned())),
    }
    Ok(Claim { verdict: Verdict::Invalid, ops: proof.contradiction().len(), objects: 1 })
}

fn ensure(condition: bool, why_not: impl FnOnce() -> String) -> Result<(), Rejected> {
    if condition { Ok(()) } else { Err(Rejected::Wrong(why_not())) }
}

/// ` on key x`; empty if a proof names no key.
fn on_key(key: Option<&Value>) -> String {
    key.filter(|key| !key.is_nil()).map_or_else(String::new, |key| format!(" on key {key}"))
}
