//! The stacks that Python prints when a signal ends it, among the lines of its output.

/// Whether Python begins its report with this line. Its other fatal errors name a function.
pub(super) fn begins(line: &str) -> bool {
    line.strip_prefix("Fatal Python error: ").is_some_and(|signal| !signal.contains(':'))
}

/// Whether this can be a further line of that report.
pub(super) fn continues(line: &str) -> bool {
    let starts = ["  ", "Thread 0x", "Current thread", "Stack (", "Extension modules:", "..."];
    line.is_empty() || starts.iter().any(|start| line.starts_with(start))
}
