//! The line of its output by which one crash of a node differs from another.

use crate::template::template;

/// Words by which a line says why a program ends, in lower case.
const FATAL_WORDS: [&str; 7] =
    ["panic:", "fatal:", "\"fatal\"", "caused by:", "exception:", "error:", "assertion"];
/// Words by which the last line says so.
const FAILURE_WORDS: [&str; 7] =
    ["error", "corrupt", "damaged", "invalid", "cannot", "unable", "checksum"];
/// So many frames reach beyond the handler of a signal, but seldom to callers that vary.
const FRAMES: usize = 5;

/// The reason that the node gave, without its values.
pub(super) fn stated(output: &[&str]) -> Option<String> {
    let place = output.iter().enumerate().find_map(|(i, line)| {
        let place = &line[line.find("panicked at ")?..];
        let message = output.get(i + 1).filter(|_| place.ends_with(':'));
        Some(
            message
                .map_or(place.to_owned(), |message| format!("{place} {}", without_values(message))),
        )
    });
    // A stack trace may follow it, whose end is the same for all causes.
    let is_fatal = |line: &&&str| {
        let text = line.to_lowercase();
        !line.starts_with(char::is_whitespace) && FATAL_WORDS.iter().any(|word| text.contains(word))
    };
    let says_why =
        |line: &String| FAILURE_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    place
        .or_else(|| output.iter().rfind(is_fatal).map(|line| without_values(line)))
        .or_else(|| Some(last_line(output)).filter(says_why))
}

/// The same, if the node announced its end in the line `fatal`. Earlier errors did not end it, and later
/// ones may be the details.
pub(super) fn with_fatal_line(output: &[&str], fatal: Option<&str>) -> Option<String> {
    let Some(fatal) = fatal else { return stated(output) };

    let is_it =
        |line: &&str| !line.is_empty() && (fatal.starts_with(*line) || line.ends_with(fatal));
    let since = output.iter().position(is_it).map_or(&[][..], |position| &output[position..]);
    stated(since).or_else(|| Some(without_values(fatal) + &stack(output)))
}

/// The innermost functions of the last backtrace in the format of GDB, as words to append. The name of a
/// signal alone is the same for all causes.
fn stack(output: &[&str]) -> String {
    let innermost = output.iter().rposition(|line| line.trim_start().starts_with("#0 "));
    let frames = output[innermost.unwrap_or(output.len())..].iter().map_while(|line| {
        let (_, function) = line.trim_start().strip_prefix('#')?.split_once(" in ")?;
        function.split(['+', ' ', '(']).next()
    });
    let functions = Vec::from_iter(frames.take(FRAMES)).join(", ");
    if functions.is_empty() { functions } else { format!(" (stack: {functions})") }
}

/// Its last line, without its values.
pub(super) fn last_line(output: &[&str]) -> String {
    output.last().map(|line| without_values(line)).unwrap_or_default()
}

fn without_values(line: &str) -> String {
    template(&without_data_directory(&without_repetitions(line)))
}

/// One copy of the message that a line consists of, with 0 for each number. Threads that fail at
/// once may each write the message before any of them writes its newline.
fn without_repetitions(line: &str) -> String {
    let mut chars: Vec<_> =
        line.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }).collect();
    chars.dedup_by(|next, previous| (*previous, *next) == ('0', '0'));
    let repeats =
        |len: &usize| chars.len().is_multiple_of(*len) && chars.starts_with(&chars[*len..]);
    let len = (1..chars.len()).find(repeats).unwrap_or(chars.len());
    chars[..len].iter().collect()
}

/// A line whose paths are relative to the data directory of their node.
fn without_data_directory(line: &str) -> String {
    let shorten = |word: &str| {
        let (run, node) = word.rsplit_once("/nodes/")?;
        Some([&run[..run.find('/')?], node.split_once("/data/")?.1].concat())
    };
    let words = line.split(' ').map(|word| shorten(word).unwrap_or_else(|| word.to_owned()));
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_of_several_threads_counts_once() {
        for (line, wanted) in [
            ("fatal: page 7 is lost", "fatal: page # is lost"),
            ("fatal: page 7 is lostfatal: page 12 is lost", "fatal: page # is lost"),
            ("error: clé 9error: clé 10error: clé 11", "error: clé #"),
            ("", ""),
        ] {
            assert_eq!(without_values(line), wanted);
        }
    }

    #[test]
    fn a_message_does_not_hide_another_on_its_line() {
        for line in ["fatal: lostfatal: torn", "fatal: lostfatal: lostfatal: torn", "error: error"]
        {
            assert_eq!(without_values(line), line);
        }
    }

    #[test]
    fn crashes_by_the_same_signal_differ_by_their_innermost_functions() {
        let crash = |innermost: &str, outermost: &str| {
            let functions = ["report", "on_signal", "kill", innermost, "insert", outermost];
            let frames = (0..).zip(functions).map(|(at, it)| format!("#{at}  0x5{at} in {it}+c7"));
            let frames = Vec::from_iter(frames);
            with_fatal_line(&Vec::from_iter(frames.iter().map(String::as_str)), Some("SIGSEGV"))
        };
        let expected = "SIGSEGV (stack: report, on_signal, kill, allocate, insert)";
        assert_eq!(crash("allocate", "put").unwrap(), expected);
        assert_eq!(crash("allocate", "put"), crash("allocate", "replace"));
        assert_ne!(crash("allocate", "put"), crash("wake", "put"));
    }

    #[test]
    fn paths_are_the_same_in_every_run() {
        assert_eq!(without_data_directory("no '/a/7/nodes/n1/data/b/c' in /a"), "no 'b/c' in /a");
    }
}
