//! [`DrawError`]: why faults cannot be planned.

use danso_sandbox::Unavailable;
use danso_vocab::suggest::no_such;

/// Why faults cannot be planned. Each message is one line, with the fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DrawError {
    /// No nemesis has this name.
    #[error("{}", no_such("fault", kind, known))]
    UnknownKind {
        /// The given name.
        kind: String,
        /// The names of all nemeses.
        known: Vec<&'static str>,
    },
    /// The fault has no argument of this name.
    #[error("{kind} has no argument `{name}`; it has: {}", known.join(", "))]
    UnknownArg {
        /// The fault.
        kind: &'static str,
        /// The given name.
        name: String,
        /// The names of its arguments.
        known: Vec<&'static str>,
    },
    /// An argument has an invalid value, contradicts another one, or is given twice.
    #[error("{kind}: {message}")]
    InvalidArg {
        /// The fault.
        kind: &'static str,
        /// What is wrong.
        message: String,
    },
    /// The fault affects links, and the cluster has a single node.
    #[error("{kind} needs at least 2 nodes")]
    TooFewNodes {
        /// The fault.
        kind: &'static str,
    },
    /// The machine, the network or the target does not support the fault.
    #[error("{kind}: {cause}")]
    Unavailable {
        /// The fault.
        kind: &'static str,
        /// What is missing.
        cause: Unavailable,
    },
    /// A setting of the schedule is invalid, or no schedule can be drawn with these faults.
    #[error("{0}")]
    Schedule(String),
}

impl From<DrawError> for String {
    fn from(error: DrawError) -> String {
        error.to_string()
    }
}
