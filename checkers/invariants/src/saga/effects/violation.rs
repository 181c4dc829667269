//! [`Violation`]: a rule that one saga breaks, and the events that show it.

use danso_checkers_common::brief::brief;

use super::case::{Case, Gap};
use super::log::Place;
use crate::saga::precedence::Event;
use crate::saga::table::Action;

pub(super) struct Violation {
    pub(super) name: &'static str,
    pub(super) because: String,
    pub(super) mark: Mark,
}

impl Violation {
    /// `because` continues the sentence "saga s1".
    pub(super) fn new(case: &Case<'_>, name: &'static str, because: &str, mark: Mark) -> Violation {
        Violation { name, because: format!("saga {}{because}", brief(&case.saga.id)), mark }
    }
}

/// The violation among the rows of a saga, and in its graph.
pub(super) enum Mark {
    None,
    /// These rows have this problem.
    Rows(Vec<Place>, &'static str),
    /// The first event must come before the second, but came after it.
    Reversed(Event, Event),
    /// The shortest cycle of the required and the observed order.
    Cycle,
    /// The second event must not follow the first, but did.
    Late(Event, Event),
    /// After this event, the action took effect again at this place.
    Repeated(Event, Action, Place),
    /// The first event rules out the second.
    Forbidden(Event, Event),
    Missing(Gap),
}
