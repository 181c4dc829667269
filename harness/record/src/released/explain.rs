//! The only parser of the lines in `explain`.

use danso_vocab::codec::call_row::CallRow;
use danso_vocab::codec::mark::Mark;
use danso_vocab::codec::remark::RemarkKind;
use danso_vocab::codec::saga_row::SagaRow;
use danso_vocab::stored::FieldRow;
use serde::{Deserialize, Serialize};

use crate::anomaly::{CHECK_VIOLATED, CRASHED, NO_RECOVERY, NOT_RECOVERED};
use crate::evidence::{Evidence, Source};

/// How the lines begin that earlier releases added about faults, and about unsynced writes.
const FAULT_LINES: [&str; 2] = ["fault F", "later faults at points: "];
const LOSS_LINES: [&str; 2] = ["  lost: ", "  survived: "];

/// The stored kind of a line.
#[derive(Clone, Copy, Serialize, Deserialize)]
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
    /// Also a kind that a later release has added.
    #[serde(other)]
    Text,
}

impl LineKind {
    pub(super) fn from_evidence(evidence: &Evidence) -> LineKind {
        match evidence {
            Evidence::Saga(_) => LineKind::Saga,
            Evidence::Call(_) => LineKind::Call,
            Evidence::Field(_) => LineKind::Field,
            Evidence::Mark(_) => LineKind::Mark,
            Evidence::Output(Source::Node, _) => LineKind::NodeOutput,
            Evidence::Output(..) => LineKind::CheckOutput,
            Evidence::Fault(_) => LineKind::Fault,
            Evidence::Loss(_) => LineKind::Loss,
            Evidence::Reasoning(_) => LineKind::Reasoning,
            Evidence::Advice(_) => LineKind::Advice,
            Evidence::Text(_) => LineKind::Text,
        }
    }

    /// `None` if the line cannot be of this kind.
    pub(super) fn parse(self, line: &str) -> Option<Evidence> {
        let of_check = |source: Source| {
            Some(Evidence::Output(source, line.strip_prefix(source.label())?.to_owned()))
        };
        Some(match self {
            LineKind::Saga => Evidence::Saga(SagaRow::from_line(line)?),
            LineKind::Call => Evidence::Call(CallRow::from_line(line)?),
            LineKind::Field => Evidence::Field(FieldRow::from_line(line)?),
            LineKind::Mark => Evidence::Mark(Mark::from_line(line)?),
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

/// The evidence in lines whose kinds were not stored. Each displays as its line again.
///
/// The kind of a sentence is guessed unless its checker states it, as the built-in ones do.
pub(super) fn recognize(anomaly: &danso_vocab::Anomaly) -> Vec<Evidence> {
    let evidence = |(line, stated): (&str, Option<RemarkKind>)| {
        let begins_with = |starts: [&str; 2]| starts.iter().any(|start| line.starts_with(start));
        let of_sentence = match stated {
            Some(RemarkKind::Reasoning) => LineKind::Reasoning,
            Some(RemarkKind::Advice) => LineKind::Advice,
            Some(_) => LineKind::Text,
            None => guess_kind(&without_quoted_values(line), anomaly),
        };
        let of_checker =
            [LineKind::Saga, LineKind::Call, LineKind::Field, LineKind::Mark, of_sentence];
        let kinds: &[LineKind] = match &*anomaly.name {
            _ if stated.is_some() => &of_checker,
            _ if begins_with(LOSS_LINES) => &[LineKind::Loss],
            CRASHED | NOT_RECOVERED => &[LineKind::NodeOutput],
            CHECK_VIOLATED | NO_RECOVERY => &[LineKind::CheckOutput, LineKind::Call],
            _ if begins_with(FAULT_LINES) => &[LineKind::Fault],
            _ => &of_checker,
        };
        let mut readings = kinds.iter().filter_map(|kind| kind.parse(line));
        readings
            .find(|evidence| evidence.to_string() == line)
            .unwrap_or_else(|| Evidence::Text(line.to_owned()))
    };
    RemarkKind::read(&anomaly.explain).into_iter().map(evidence).collect()
}

/// Advice names a flag. Reasoning names an operation, as in `#12`, or has the arrow of an edge.
fn guess_kind(sentence: &str, anomaly: &danso_vocab::Anomaly) -> LineKind {
    let words = || sentence.split([' ', '(', '`']);
    let has_word = |prefix: &str, next: fn(char) -> bool| {
        words().filter_map(|word| word.strip_prefix(prefix)).any(|rest| rest.starts_with(next))
    };
    let is_about_operations =
        has_word("#", char::is_numeric) || words().any(|word| word == "→" || word == "->");
    if has_word("--", char::is_alphabetic) {
        LineKind::Advice
    } else if is_about_operations && !anomaly.ops.is_empty() {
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
