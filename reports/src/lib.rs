//! Generates reports for people: one self-contained page and a few lines of text.
//!
//! A [`Record`] is the data of a run or a check. This crate judges nothing: the verdict, its reason
//! and the anomalies come unchanged from the [`Results`], and the page only arranges them. A page
//! answers, in this order: is it correct, what exactly happened, how can it be reproduced, and what
//! else happened at that time.
//!
//! ```
//! use danso_reports::{Record, html, text};
//! use danso_vocab::{History, Results};
//!
//! let (history, results) = (History::default(), Results::default());
//! let record = Record { title: "nothing", plan: None, history: &history, results: &results, logs: &[] };
//! assert!(html(&record).starts_with("<!DOCTYPE html>"));
//! assert!(text(&record).contains("verdict     valid"));
//! ```
//!
//! All data from a target (values, keys, reasons, log lines) is treated as hostile. The page's
//! template language escapes it, and characters that could affect a terminal or change the text
//! direction are made visible (`inert`). The page contains one script, allowed by its hash, and
//! forbids any other.

mod anomaly_count;
mod availability;
pub mod browse;
pub mod calls;
pub mod catalog;
mod counts;
pub mod explanation;
mod explorer;
mod fault_count;
mod figure;
pub mod github;
pub mod hunt;
mod index;
mod inert;
mod junit;
mod label;
mod layout;
mod link;
pub mod log_lines;
mod node_names;
mod notes;
mod page;
mod plot;
mod responses;
mod saga;
mod section;
pub mod shard;
mod staleness;
pub mod suite;
mod summary;
pub mod tested;
mod text;
mod timeline;
pub mod trigger;
mod windows;

use danso_vocab::results::FaultReport;
use danso_vocab::{History, NodeId, Plan, Results, Time};

pub use anomaly_count::{AnomalyCount, reason_with_count};
pub use index::index;
pub use junit::junit;
pub use node_names::NodeNames;
pub use page::html;
pub use summary::Summary;
pub use text::{details, reasoning, text};

/// The data of a run or a check.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    /// Its title: the run's name, or the file of a history.
    pub title: &'a str,
    /// The plan of the run; `None` for a history from another source.
    pub plan: Option<&'a Plan>,
    /// The recorded history.
    pub history: &'a History,
    /// The results of the checkers.
    pub results: &'a Results,
    /// The output of the nodes, in the order to show it.
    pub logs: &'a [NodeLog],
}

/// The note of a node that exited on its own and is restarted, as the engine writes it.
const NODE_EXITED: &str = "node-exited";

/// The node that answered an operation, or else the one that it was sent to.
fn serving_node(op: danso_vocab::Op<'_>) -> Option<NodeId> {
    op.answered_by().or(op.node())
}

impl Record<'_> {
    /// The names of its nodes.
    fn names(&self) -> NodeNames {
        NodeNames::new(self.plan)
    }

    /// Whether a fault was injected although nothing could observe its effect.
    fn is_unchecked(&self, fault: &FaultReport) -> bool {
        let planned = self.plan.and_then(|plan| plan.schedule.injections.get(fault.id.0 as usize));
        fault.took_effect() && planned.is_some_and(|injection| injection.fault.is_unchecked())
    }
}

/// The output of one stream of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeLog {
    /// The node.
    pub node: NodeId,
    /// The stream: `stderr` or `stdout`.
    pub name: String,
    /// Its last lines.
    pub tail: String,
    /// Its lines around anomalies, faults and crashes; `None` if their times are unknown.
    pub around: Option<Vec<Stamped>>,
    /// Whether these times are those written in the lines, not those at which danso read them.
    pub own_clock: bool,
}

/// A line of a log whose time is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamped {
    /// When it was printed.
    pub time: Time,
    /// Its text.
    pub line: String,
}

/// Text from an untrusted source in one line of at most `max` characters, without anything that
/// affects a terminal.
pub fn inert_line(text: &str, max: usize) -> String {
    inert::clip(text, max)
}
