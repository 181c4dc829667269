//! Recovers the evidence of an anomaly from its lines in `explain`.

use danso_record::anomaly::{CHECK_VIOLATED, CRASHED, NO_RECOVERY, NOT_RECOVERED};
use danso_vocab::Evidence;
use danso_vocab::evidence::Source;
use serde::Deserialize;

use super::rows;

/// How the lines about faults begin, and those about unsynced writes.
const FAULT_LINES: [&str; 2] = ["fault F", "later faults at points: "];
const LOSS_LINES: [&str; 2] = ["  lost: ", "  survived: "];

/// The stored kind of a line.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum LineKind {
    Saga,
    Call,
    Field,
    Mark,
    NodeOutput,
    CheckOutput,
    Fault,
    Loss,
    Reasoning,
    Advice,
    Text,
}

impl LineKind {
    /// `None` if the line cannot be of this kind.
    pub(super) fn parse(self, line: &str) -> Option<Evidence> {
        let of_check = |source: Source| {
            Some(Evidence::Output(source, line.strip_prefix(source.label())?.to_owned()))
        };
        Some(match self {
            LineKind::Saga => Evidence::Saga(rows::saga(line)?),
            LineKind::Call => Evidence::Call(rows::call(line)?),
            LineKind::Field => Evidence::Field(rows::field(line)?),
            LineKind::Mark => Evidence::Mark(rows::mark(line)?),
            LineKind::NodeOutput => Evidence::Output(Source::Node, line.to_owned()),
            LineKind::CheckOutput => {
                [Source::Stdout, Source::Stderr, Source::Row].into_iter().find_map(of_check)?
            }
            LineKind::Fault => Evidence::Fault(line.to_owned()),
            LineKind::Loss => Evidence::Loss(line.to_owned()),
            LineKind::Reasoning => Evidence::Reasoning(line.to_owned()),
            LineKind::Advice => Evidence::Advice(line.to_owned()),
            LineKind::Text => Evidence::Text(line.to_owned()),
        })
    }
}

/// The evidence in a line whose kind was not stored. It displays as that line again.
pub(super) fn recognize(line: &str, anomaly: &str, has_ops: bool) -> Evidence {
    let begins_with = |starts: [&str; 2]| starts.iter().any(|start| line.starts_with(start));
    let of_sentence = guess_kind(&without_quoted_values(line), has_ops);
    let kinds: &[LineKind] = match anomaly {
        _ if begins_with(LOSS_LINES) => &[LineKind::Loss],
        CRASHED | NOT_RECOVERED => &[LineKind::NodeOutput],
        CHECK_VIOLATED | NO_RECOVERY => &[LineKind::CheckOutput, LineKind::Call],
        _ if begins_with(FAULT_LINES) => &[LineKind::Fault],
        _ => &[LineKind::Saga, LineKind::Call, LineKind::Field, LineKind::Mark, of_sentence],
    };
    let mut readings = kinds.iter().filter_map(|kind| kind.parse(line));
    readings
        .find(|evidence| evidence.to_string() == line)
        .unwrap_or_else(|| Evidence::Text(line.to_owned()))
}

/// Advice names a flag. Reasoning names an operation, as in `#12`, or has the arrow of an edge.
fn guess_kind(sentence: &str, has_ops: bool) -> LineKind {
    let words = || sentence.split([' ', '(', '`']);
    let has_word = |prefix: &str, next: fn(char) -> bool| {
        words().filter_map(|word| word.strip_prefix(prefix)).any(|rest| rest.starts_with(next))
    };
    let is_about_operations =
        has_word("#", char::is_numeric) || words().any(|word| word == "→" || word == "->");
    if has_word("--", char::is_alphabetic) {
        LineKind::Advice
    } else if is_about_operations && has_ops {
        LineKind::Reasoning
    } else {
        LineKind::Text
    }
}

/// A line without the texts in double quotes. A value has them unless it is a plain word.
fn without_quoted_values(line: &str) -> String {
    let mut rest = String::new();
    let mut is_quoted = false;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => _ = chars.next(),
            _ if is_quoted => {}
            _ => rest.push(c),
        }
    }
    rest
}

#[cfg(test)]
mod tests {
    use danso_vocab::Value;

    use super::*;

    /// Texts that look like lines of danso.
    const MISLEADING: [&str; 10] = [
        "#f00",
        "#123",
        "a->b",
        "a → b",
        "say \" #1 --initial",
        "fault F1 at 2 s",
        "  lost: x",
        "stdout: x",
        "step: a | result: done",
        "call: a | kind: reply",
    ];

    #[test]
    fn every_line_is_kept() {
        for name in [CRASHED, CHECK_VIOLATED, "stale-read"] {
            for line in MISLEADING {
                assert_eq!(recognize(line, name, true).to_string(), line, "{name}");
            }
        }
    }

    #[test]
    fn no_value_changes_the_kind_of_a_line_of_a_checker() {
        for value in MISLEADING.map(Value::from) {
            for evidence in [
                Evidence::Advice(format!(
                    "if {value} was there before, check with `--initial '{value}'`"
                )),
                Evidence::Reasoning(format!("the state {value} does not allow #4")),
                Evidence::Text(format!(
                    "before the first listed operation, the state can be {value}"
                )),
            ] {
                assert_eq!(recognize(&evidence.to_string(), "stale-read", true), evidence);
            }
        }
    }
}
