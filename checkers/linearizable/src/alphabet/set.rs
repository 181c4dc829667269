//! The operations of sets.

/// An operation of a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetWord {
    /// Adds the element.
    Add,
    /// Removes it.
    Remove,
    /// Returns whether it is in the set.
    Contains,
    /// Returns all elements of the set.
    Read,
}

impl SetWord {
    /// The operation with this name.
    pub(crate) fn parse(f: &str) -> Option<SetWord> {
        match f {
            "add" | "insert" => Some(SetWord::Add),
            "remove" | "delete" => Some(SetWord::Remove),
            "contains" | "member" => Some(SetWord::Contains),
            "read" => Some(SetWord::Read),
            _ => None,
        }
    }
}
