//! What the system itself knows: the user's checks, the logs of nodes, and their assertions.
//!
//! The engine records the results as notes of the history, so that a run can be judged again
//! without its system.
//!
//! | module | content |
//! | --- | --- |
//! | `check` | a command or query, and whether its result is a violation |
//! | `command` | runs the command of a check |
//! | `pattern` | the lines to look for: the user's patterns, panics, reports of sanitizers |
//! | `logs`, `log_files` | the search in the output of nodes, and in the files that they write |
//! | `assertions` | reads what the Antithesis SDK writes |
//! | `notes` | shortens the lines that the history stores |
//! | `request` | what a plan asks for |

pub(crate) mod assertions;
pub(crate) mod check;
pub(crate) mod command;
pub(crate) mod log_files;
pub(crate) mod logs;
mod notes;
mod pattern;

pub use self::assertions::remote_sdk_output;
pub use self::check::{Check, CheckAction, CommandText, ParsedCommand, Query};
pub use self::pattern::LogPattern;

/// What a run inspects in addition to its operations.
#[derive(Default)]
pub struct Inspection {
    /// The checks that run after the closing operations, in this order.
    pub checks: Vec<Check>,
    /// What no line of a log may match.
    pub logs_lack: Vec<LogPattern>,
    /// Whether the nodes report assertions.
    pub assertions: bool,
}
