//! [`Stacks`]: where the threads of a node were when it no longer answered.

use serde::{Deserialize, Serialize};

use super::recorded::Recorded;

/// The file in the folder of a node that has its complete stacks.
pub const STACKS_FILE: &str = "stacks.log";

/// The threads of the node of the note, just before it was ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stacks {
    /// The operations that got no answer from it; none if it did not become ready.
    pub operations: Vec<String>,
    /// Those that are most likely to show the cause come first.
    pub threads: Vec<ThreadGroup>,
}

/// Threads that are at the same place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadGroup {
    /// Their number.
    pub count: u64,
    /// What they do, as in `waiting for a lock`; empty if that is unknown.
    pub state: String,
    /// Their frames outside the standard library, the innermost first, as in `store.py:5 in compact`.
    pub frames: Vec<String>,
}

impl Recorded for Stacks {
    const NOTE: &str = "stacks";
}
