//! [`Window`]: a fault as explanations and plots show it.

mod nemesis;

use std::time::Duration;

use danso_vocab::results::FaultReport;
use danso_vocab::{FaultId, NodeId, Time};

pub(crate) use self::nemesis::from_nemesis;
use crate::node_names::NodeNames;
use crate::timeline::{InjectedFault, Period};
use crate::{fault_kind, inert};

/// The faults after which a correct node starts with its own data.
pub const CRASHES: [&str; 8] = [
    fault_kind::KILL,
    fault_kind::STOP,
    fault_kind::POWER_FAILURE,
    fault_kind::CRASH_LOOP,
    "kill-on-start",
    "restart-rolling",
    "slow-start",
    fault_kind::UPGRADE,
];

/// The period in which a fault was active.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The fault.
    pub id: FaultId,
    /// Its kind, as reports name it.
    pub kind: String,
    /// The nodes that it affected.
    pub nodes: Vec<NodeId>,
    /// The names of the nodes of its run.
    pub names: NodeNames,
    /// When it was injected.
    pub start: Time,
    /// When it had healed, or else the end of the run.
    pub stop: Time,
    /// Whether it healed.
    pub healed: bool,
    /// Whether the judge has found that it healed without an effect.
    pub had_no_effect: bool,
    /// What the nemesis of another tool says about it.
    pub remark: String,
}

impl Window {
    /// That of a fault of a run that ended at `end`; `None` if it never began.
    pub(crate) fn from_report(fault: &FaultReport, names: &NodeNames, end: Time) -> Option<Window> {
        let start = fault.start?;
        Some(Window {
            id: fault.id,
            kind: fault.kind.to_string(),
            nodes: fault.nodes.clone(),
            names: names.clone(),
            start,
            stop: fault.stop.unwrap_or(end).max(start),
            healed: fault.stop.is_some(),
            had_no_effect: fault.stop.is_some() && !fault.took_effect(),
            remark: String::new(),
        })
    }

    /// That of a fault that was not judged, as in a history without a plan.
    pub(crate) fn from_timeline(fault: &InjectedFault<'_>, names: &NodeNames, end: Time) -> Window {
        Window {
            id: fault.id,
            kind: fault.what.kind.to_owned(),
            nodes: fault.nodes.to_vec(),
            names: names.clone(),
            start: fault.time,
            stop: fault.healed().unwrap_or(end).max(fault.time),
            healed: fault.healing.is_some(),
            had_no_effect: fault.healing.is_some() && !fault.took_effect(),
            remark: String::new(),
        }
    }

    /// Whether it was active at some time of this period.
    pub fn overlaps(&self, (from, to): Period) -> bool {
        self.start <= to && self.stop >= from
    }

    /// How long before or after a period it was active.
    pub fn distance(&self, (from, to): Period) -> Duration {
        (self.start - to).max(from - self.stop)
    }

    /// `F0 partition n1 n2`.
    pub fn label(&self) -> String {
        format!("{} {}", self.short(), self.names.join(&self.nodes, " ")).trim_end().to_owned()
    }

    /// `F0 partition`.
    pub fn short(&self) -> String {
        format!("{} {}", self.id, inert::brief(&self.kind, 24))
    }
}
