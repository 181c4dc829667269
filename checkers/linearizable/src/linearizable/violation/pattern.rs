//! [`Pattern`]: a known anomaly, with the operations that show it.

use danso_checkers_common::index::Row;
use danso_vocab::Evidence;
use danso_vocab::Figure;

/// A known anomaly, found in a history.
pub(super) struct Pattern {
    pub(super) name: &'static str,
    /// The rows of the operations that show it, *x* first.
    pub(super) rows: Vec<Row>,
    /// The sentence; `None` for the general one.
    pub(super) because: Option<String>,
    pub(super) evidence: Vec<Evidence>,
    /// What is wrong with the result of *x*, in a few words.
    pub(super) label: Option<String>,
    /// What to try if an assumption about the history may be wrong, such as the initial value.
    pub(super) hint: Option<String>,
    /// The dependency graph of these operations, if they form a cycle.
    pub(super) figure: Option<Figure>,
    /// Whether the operations begin in another state than the initial one.
    pub(super) begins_later: bool,
}

impl Pattern {
    pub(super) fn new(name: &'static str, rows: Vec<Row>, because: Option<String>) -> Pattern {
        Pattern {
            name,
            rows,
            because,
            evidence: Vec::new(),
            label: None,
            hint: None,
            figure: None,
            begins_later: false,
        }
    }
}
