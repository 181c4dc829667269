//! Escapes text that may come from a file or from the system under test. Terminals execute escape
//! sequences, and CI runners execute commands that they find in the output of a job.

use std::fmt::Display;

use danso_sandbox::redact;

/// The commands that the runners of GitHub, Azure Pipelines and TeamCity accept anywhere in a
/// line, without their final `[`.
const RUNNER_COMMANDS: [&str; 3] = ["##", "##vso", "##teamcity"];

/// The text as one line without secrets, in which nothing affects a terminal or a runner.
pub(crate) fn line(text: impl Display) -> String {
    let mut line = danso_reports::inert_line(&redact::text(&text.to_string()), usize::MAX);
    for command in RUNNER_COMMANDS {
        line = line.replace(&format!("{command}["), &format!("{command}\\["));
    }
    // GitHub's other syntax; its runner ignores the indentation.
    let indentation = line.len() - line.trim_start().len();
    if line[indentation..].starts_with("::") {
        line.insert(indentation, '\\');
    }
    line
}

/// Applies [`line`] to each line of a text.
pub(crate) fn lines(text: &str) -> String {
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Escapes a message, and indents its further lines so that they cannot pass for other output.
pub(crate) fn message(text: &str) -> String {
    let indented = text.trim_end().lines().enumerate().map(|(number, text)| {
        let indentation = if number == 0 || text.starts_with("  ") { "" } else { "  " };
        line(format_args!("{indentation}{}", text.replace('\t', "    ")))
    });
    indented.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_affects_a_terminal_or_a_runner() {
        assert_eq!(line("a\u{1b}[7m\n::error::b"), "a␛[7m␊::error::b");
        assert_eq!(line(" \u{a0}::error::a ##[error]b"), " \u{a0}\\::error::a ##\\[error]b");
        assert_eq!(line("##vso[task.complete]"), "##vso\\[task.complete]");
        assert_eq!(message("a\r\n::error::b\rc\n  d\n"), "a\n  \\::error::b␍c\n  d");
        assert_eq!(line("[::1]:80 ## [x]"), "[::1]:80 ## [x]");
    }
}
