//! [`Violation`]: a rule that one saga breaks, and the events that show it.

use danso_checkers_common::brief::brief;

use super::case::{Case, Gap};
use crate::effects::log::Place;
use crate::judge::precedence::Event;
use crate::table::Action;

pub(crate) struct Violation {
    pub(crate) name: &'static str,
    pub(crate) because: String,
    pub(crate) mark: Mark,
}

impl Violation {
    /// `because` continues the sentence "saga s1".
    pub(crate) fn new(case: &Case<'_>, name: &'static str, because: &str, mark: Mark) -> Violation {
        Violation { name, because: format!("saga {}{because}", brief(&case.saga.id)), mark }
    }
}

/// The violation among the rows of a saga, and in its graph.
pub(crate) enum Mark {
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
