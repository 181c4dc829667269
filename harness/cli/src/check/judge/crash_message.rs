//! The line of its output by which one crash of a node differs from another.

use danso_vocab::Anomaly;

use crate::common::template::template;

/// Words by which a line says why a program ends, in lower case.
const FATAL_WORDS: [&str; 7] =
    ["panic:", "fatal:", "\"fatal\"", "caused by:", "exception:", "error:", "assertion"];
/// Words by which the last line says so.
const FAILURE_WORDS: [&str; 7] =
    ["error", "corrupt", "damaged", "invalid", "cannot", "unable", "checksum"];
/// The reason that the node gave, without its values.
pub(crate) fn stated(anomaly: &Anomaly) -> Option<String> {
    let template = |line: &String| template(&without_data_directory(line));
    let place = anomaly.explain.iter().enumerate().find_map(|(i, line)| {
        let place = &line[line.find("panicked at ")?..];
        let message = anomaly.explain.get(i + 1).filter(|_| place.ends_with(':'));
        Some(message.map_or(place.to_owned(), |message| format!("{place} {}", template(message))))
    });
    // A stack trace may follow it, whose end is the same for all causes.
    let is_fatal = |line: &&String| {
        let text = line.to_lowercase();
        !line.starts_with(char::is_whitespace) && FATAL_WORDS.iter().any(|word| text.contains(word))
    };
    let says_why =
        |line: &String| FAILURE_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    place
        .or_else(|| anomaly.explain.iter().rfind(is_fatal).map(template))
        .or_else(|| Some(last_line(anomaly)).filter(says_why))
}

/// Its last line, without its values.
pub(crate) fn last_line(anomaly: &Anomaly) -> String {
    anomaly.explain.last().map(|line| template(&without_data_directory(line))).unwrap_or_default()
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
    fn paths_are_the_same_in_every_run() {
        assert_eq!(without_data_directory("no '/a/7/nodes/n1/data/b/c' in /a"), "no 'b/c' in /a");
    }
}
