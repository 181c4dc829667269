//! The few lines of the nodes' output that an explanation shows.

use std::collections::{BTreeMap, BTreeSet};

use danso_import::history::words;
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::notes::NodeNote;
use danso_record::timeline::NodeEvent;
use danso_record::{Record, Stamped, inert};
use danso_vocab::{NodeId, Time};

use super::proof::Proof;

const MAX_LINES: usize = 3;
/// A line that occurs more often than this, apart from its numbers, is taken for an access log.
const MAX_REPEATS: usize = 12;

/// The most unusual lines between the last right and the first wrong observation.
pub(super) fn steps(record: &Record<'_>, proof: &Proof) -> Vec<ExplanationStep> {
    let (Some(from), Some((_, to))) =
        (proof.occurrence.previous, proof.occurrence.focus.or(proof.occurrence.wrong))
    else {
        return Vec::new();
    };
    let template = |line: &str| line.replace(|c: char| c.is_ascii_digit(), "");
    let log = record.log();
    let all = || log.iter().copied();
    let mut counts = BTreeMap::<String, usize>::new();
    all().for_each(|(_, it)| *counts.entry(template(&it.line)).or_default() += 1);
    let count = |line: &str| counts[&template(line)];
    let mut lines: Vec<_> = all()
        .filter(|(_, it)| {
            from <= it.time
                && it.time <= to
                && !it.line.starts_with(char::is_whitespace)
                && it.line.contains(char::is_alphabetic)
                && !it.line.ends_with(':')
        })
        .collect();

    // The first line after a restart often says what the node has recovered.
    let starts = record
        .timeline
        .nodes
        .events
        .iter()
        .filter(|event| event.what == NodeNote::Up && (from..=to).contains(&event.time));
    let first_line = |start: &NodeEvent<'_>| {
        let node = *start.nodes.first()?;
        let (since, _) = record.timeline.nodes.output_period(node, start.time);
        all().find(|(own, it)| *own == node && it.time >= since).filter(|_| since > Time::ZERO)
    };
    let firsts: Vec<_> = starts.take(MAX_REPEATS).filter_map(first_line).collect();
    let is_first = |node: NodeId, line: &Stamped| firsts.contains(&(node, line));
    lines.retain(|(node, it)| count(&it.line) <= MAX_REPEATS || is_first(*node, it));
    lines.sort_by_cached_key(|(node, it)| {
        let is_telling = words::mentions_failure(&it.line) || it.line.contains("leader");
        (!is_first(*node, it), !is_telling, count(&it.line), it.time)
    });
    let mut shown = BTreeSet::new();
    lines.retain(|(_, it)| shown.insert(template(&it.line)));
    lines.truncate(MAX_LINES);
    let steps = all().filter(|line| lines.contains(line)).take(MAX_LINES).map(|(node, it)| {
        ExplanationStep {
            kind: StepKind::Log,
            time_ns: Some(it.time.0),
            node: Some(record.names().name(node)),
            text: format!("log: {}", inert::brief(it.without_time(), 160)),
            ..ExplanationStep::default()
        }
    });
    steps.collect()
}
