//! The few lines of the nodes' output that an explanation shows.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::{Record, inert};
use danso_vocab::codec::history::words;

use super::proof::Proof;

const MAX_LINES: usize = 3;
/// A line that occurs more often than this, apart from its numbers, is taken for an access log.
const MAX_REPEATS: usize = 12;

/// The most unusual lines between the first and the last event of a proof.
pub(super) fn steps(record: &Record<'_>, proof: &Proof) -> Vec<ExplanationStep> {
    let (Some(from), Some((_, to))) =
        (proof.steps.iter().find_map(|it| it.time_ns), proof.occurrence.wrong)
    else {
        return Vec::new();
    };
    let template = |line: &str| line.replace(|c: char| c.is_ascii_digit(), "");
    let all = || {
        record.logs.iter().flat_map(|log| log.around.iter().flatten().map(|line| (log.node, line)))
    };
    let mut counts = BTreeMap::<String, usize>::new();
    all().for_each(|(_, it)| *counts.entry(template(&it.line)).or_default() += 1);
    let count = |line: &str| counts[&template(line)];
    let mut lines: Vec<_> = all()
        .filter(|(_, it)| {
            from <= it.time.0
                && it.time <= to
                && !it.line.starts_with(char::is_whitespace)
                && it.line.contains(char::is_alphabetic)
                && !it.line.ends_with(':')
        })
        .collect();
    lines.retain(|(_, it)| count(&it.line) <= MAX_REPEATS);
    let focus = proof.occurrence.previous.unwrap_or(to);
    lines.sort_by_cached_key(|(_, it)| {
        let is_telling = words::mentions_failure(&it.line) || it.line.contains("leader");
        (!is_telling, count(&it.line), it.time.0.abs_diff(focus.0))
    });
    let mut shown = BTreeSet::new();
    lines.retain(|(_, it)| shown.insert(template(&it.line)));
    let steps = lines.into_iter().take(MAX_LINES).map(|(node, it)| ExplanationStep {
        kind: StepKind::Log,
        time_ns: Some(it.time.0),
        node: Some(record.names().name(node)),
        text: format!("log: {}", inert::brief(it.without_time(), 160)),
        ..ExplanationStep::default()
    });
    steps.collect()
}
