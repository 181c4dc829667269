//! The log of a node.

use std::io::Write;

/// Writes one line to stderr, unbuffered and in one piece. Faults may be waiting for it.
pub(super) fn log_line(line: &str) {
    let _ = std::io::stderr().write_all(format!("{line}\n").as_bytes());
}
