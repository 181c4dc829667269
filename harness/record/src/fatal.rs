//! The line in the output of a node that says why it ended.

use std::collections::BTreeMap;

use crate::template::template;

/// How runtimes and logging libraries announce the end of a program, in lower case.
const ANNOUNCEMENTS: [&str; 10] = [
    "fatal",
    "panic",
    "panicked",
    "segmentation fault",
    "sigsegv",
    "sigabrt",
    "assertion",
    "uncaught",
    "exception in thread",
    "terminate called",
];
/// A program has survived a message that it printed more often than this.
const MAX_REPEATS: usize = 2;
/// The beginning of a line in which its level is, in words, and in which an announcement is, in characters.
const LEVEL_WORDS: usize = 12;
const SEARCHED_CHARS: usize = 300;

/// Whether a line announces the end of its program. The lines of stack traces are indented.
fn is_fatal(line: &str) -> bool {
    let line = &line[..line.floor_char_boundary(SEARCHED_CHARS)];
    let in_word = |c: char| c.is_alphanumeric() || "_-/".contains(c);
    // As in `F>`, `"F"` and `F0131`.
    let is_level = |word: &str| {
        word.strip_prefix('F')
            .is_some_and(|date| date.is_empty() || date.len() == 4 && date.parse::<u16>().is_ok())
    };
    let text = line.to_lowercase();
    let has = |phrase: &&str| {
        text.match_indices(phrase).any(|(at, _)| {
            !text[..at].ends_with(in_word) && !text[at + phrase.len()..].starts_with(in_word)
        })
    };
    let words = line.split(|c| !in_word(c)).filter(|word| !word.is_empty());
    // Python reports a signal only because danso asked for stacks, and the exit status names it too.
    let is_signal_report =
        line.strip_prefix("Fatal Python error: ").is_some_and(|rest| !rest.contains(':'));
    !is_signal_report
        && !line.starts_with('\t')
        && !line.starts_with("  ")
        && (ANNOUNCEMENTS.iter().any(has) || words.take(LEVEL_WORDS).any(is_level))
}

/// The position and the text of the first line that announces the end, in the output of one start. If it
/// ends in a colon, the text includes the next line.
pub fn first(output: &[&str]) -> Option<(usize, String)> {
    let mut found = BTreeMap::<String, (usize, usize)>::new();
    for (position, line) in output.iter().enumerate().filter(|(_, line)| is_fatal(line)) {
        found.entry(template(line)).or_insert((position, 0)).1 += 1;
    }
    let (position, _) = found.into_values().filter(|(_, count)| *count <= MAX_REPEATS).min()?;
    let line = output[position].trim_end();
    Some(match output.get(position + 1).filter(|_| line.ends_with(':')) {
        Some(next) => (position, format!("{line} {}", next.trim())),
        None => (position, line.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_announcement_is_found_among_errors() {
        for line in [
            "2027-01-02 10:00:01.123 [7] main/103/node F> can't recover",
            " ** FATAL ** cannot read the schema",
            "F0102 10:00:01.123 7 wal.cc:9] bad record",
            r#"{"level":"panic","msg":"no snapshot"}"#,
            "Segmentation fault",
        ] {
            let output = [
                "error: connection refused",
                "non-fatal: retrying",
                "  at fatal(x.c)",
                line,
                "panic: again",
            ];
            assert_eq!(first(&output), Some((3, line.to_owned())));
        }
    }

    #[test]
    fn a_message_that_the_program_survives_is_not_fatal() {
        let mut output = vec!["FATAL: the system is starting up"; 3];
        assert_eq!(first(&output), None);
        output.extend(["thread 'main' panicked at a.rs:1:5:", "no log"]);
        assert_eq!(first(&output).unwrap().1, "thread 'main' panicked at a.rs:1:5: no log");
    }
}
