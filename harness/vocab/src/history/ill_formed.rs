//! [`IllFormed`]: why events do not make a history.

use super::OpId;
use crate::{Process, Value, words};

/// Why events do not make a history. Codecs add file, line and column.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IllFormed {
    /// A process that has an open operation invoked another.
    #[error(
        "{process} invokes `{f}` while its operation {open} is still open: a process does one thing at a time, so complete {open} first or give the new operation a process of its own"
    )]
    StillOpen {
        /// The process.
        process: Process,
        /// The operation it invoked.
        f: String,
        /// Its open operation.
        open: OpId,
    },
    /// A completion without an invocation.
    #[error(
        "{process} completes `{f}` without having invoked it: add the invocation or drop this line"
    )]
    NotOpen {
        /// The process.
        process: Process,
        /// What it completed.
        f: String,
    },
    /// A completion of another operation than the open one.
    #[error(
        "{process} completes `{f}` but its open operation {open} is `{invoked}`: a completion repeats the invocation's f and key"
    )]
    OtherCall {
        /// The process.
        process: Process,
        /// What it completed.
        f: String,
        /// The open operation.
        open: OpId,
        /// The name of the open operation.
        invoked: String,
    },
    /// A completion of the open operation, but on another object.
    #[error(
        "{process} completes `{f}` on {key} but its open operation {open} is on {invoked}: a completion repeats the invocation's f and key",
        key = brief(.key),
        invoked = brief(.invoked)
    )]
    OtherKey {
        /// The process.
        process: Process,
        /// What it completed.
        f: String,
        /// The object of the completion.
        key: Value,
        /// The open operation.
        open: OpId,
        /// Its object.
        invoked: Value,
    },
    /// A process continued after an `info`.
    #[error(
        "{process} goes on after its operation {crashed} ended as `info`: that operation may still take effect, so continue under a new process id"
    )]
    Retired {
        /// The process.
        process: Process,
        /// Its operation of unknown outcome.
        crashed: OpId,
    },
    /// Indices do not increase.
    #[error("index {index} follows index {last}: indices must grow, so sort the events by index")]
    Index {
        /// The offending index.
        index: u32,
        /// The one before.
        last: u32,
    },
    /// More items than fit.
    #[error("too many {0}: danso counts them in 32 bits; split the history by key")]
    TooMany(&'static str),
}

/// A value, shortened to fit into a sentence.
#[doc(hidden)]
pub fn brief(value: &Value) -> String {
    const MAX_CHARS: usize = 60;
    match value.str() {
        Some(text) => words::brief(text, MAX_CHARS),
        None => words::brief(value, MAX_CHARS),
    }
}
