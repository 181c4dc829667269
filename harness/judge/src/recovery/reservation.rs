//! [`Reservation`]: why a failure to meet an obligation is only a doubt.

use std::cmp::Reverse;
use std::fmt;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::excuse::{Damage, Excuse};
use danso_vocab::NodeId;
use danso_vocab::plan::Rules;

use crate::case::Begun;

/// See the [module](self). A fault is named as in `F0 (kill)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reservation {
    NotPromised(Rules),
    NoFault,
    NotHealed(String),
    NeedsOperator(String),
    ReachedLimit(Excuse),
    Crash,
    MayBeRefusal,
    OnlyRefused,
    WorksAtTimes,
    TooFewAttempts,
    NeverWorked,
    MayNeedLeader,
    ReportedOnce,
}

impl fmt::Display for Reservation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Reservation::NotPromised(rules) => return out.write_str(&super::advice(*rules, NO_RECOVERY)),
            Reservation::NotHealed(fault) => return write!(out, "fault {fault} was not healed"),
            Reservation::NeedsOperator(fault) => {
                return write!(out, "after fault {fault}, a correct system may need an operator");
            }
            Reservation::NoFault => {
                "no fault was injected before, so the cause is in the system or in the test; if an error \
                 is a normal answer, list it in expect.refusals"
            }
            Reservation::ReachedLimit(Excuse::Certain) => {
                "a node reached the limit of a fault, after which a correct system may need an operator"
            }
            Reservation::ReachedLimit(Excuse::Doubtful) => {
                "danso could not observe whether a node reached the limit of a fault, after which a \
                 correct system may need an operator"
            }
            Reservation::Crash => "a node that crashed or did not start may be the cause",
            Reservation::MayBeRefusal => {
                "an error may be a refusal: list the refusals of the system in expect.refusals, or write [] for none"
            }
            Reservation::OnlyRefused => {
                "if a working system may refuse it for good, as when it has sold out, list that error in \
                 expect.refusals"
            }
            Reservation::WorksAtTimes => {
                "look for a pool with broken connections, or a replica that no longer serves"
            }
            Reservation::TooFewAttempts => "too few operations ended after the deadline to tell",
            Reservation::NeverWorked => "it did not work before the faults either",
            Reservation::MayNeedLeader => {
                "not all nodes of its role had served it before the faults; if only a leader does, list \
                 the error of the others in expect.refusals"
            }
            Reservation::ReportedOnce => "the check has reported it only once",
        })
    }
}

/// Why a correct system may fail at all these nodes after these faults. Without nodes, it may be any.
pub(super) fn excuse(faults: &[Begun<'_>], nodes: &[NodeId]) -> Option<Reservation> {
    if faults.iter().all(|fault| fault.report.is_action) {
        return Some(Reservation::NoFault);
    }
    if let Some(fault) = faults.iter().find(|fault| fault.report.stop.is_none()) {
        return Some(Reservation::NotHealed(fault.name()));
    }
    let best_excuse = |node| {
        let excuses =
            faults.iter().filter_map(|fault| Some((fault.excuses_recovery(node)?, fault)));
        excuses.min_by_key(|(excuse, _)| Reverse(*excuse))
    };
    let of_nodes: Option<Vec<_>> = nodes.iter().map(|node| best_excuse(Some(*node))).collect();
    let weakest = of_nodes?.into_iter().min_by_key(|(excuse, _)| *excuse);
    let (excuse, fault) = weakest.or_else(|| best_excuse(None))?;
    Some(match fault.damage {
        Damage::Limit(_) => Reservation::ReachedLimit(excuse),
        Damage::At(_) | Damage::Anywhere => Reservation::NeedsOperator(fault.name()),
    })
}
