//! The anomalies under `--verbose`: the sentence of each, its explanation if it has one, and the
//! evidence for which that has no room.

use danso_record::{Anomaly, AnomalyCount, Judgement, inert};

use super::{NAME_WIDTH, VERBOSE_ROWS};
use crate::calls;
use crate::explanation::text::{self, Line, Tone};

/// The number of anomalies that are named even if another one of their kind has the explanation.
const FIRST_ANOMALIES: usize = 5;
/// The most lines of evidence from the beginning, and from the end.
const EDGE_LINES: usize = 12;

pub(super) fn lines(judgement: &Judgement) -> Vec<Line> {
    let (of_rehearsal, of_anomalies): (Vec<_>, Vec<_>) =
        judgement.explanations.iter().partition(|explanation| explanation.name.is_empty());
    let mut lines = Vec::new();
    let mut shown = 0;
    for (position, anomaly) in judgement.anomalies().enumerate() {
        let explanation =
            of_anomalies.iter().copied().find(|explanation| explanation.anomaly == position);
        if explanation.is_none() && position >= FIRST_ANOMALIES {
            continue;
        }
        shown += 1;
        let key = anomaly.key.as_ref().map(|key| format!(" on key {}", inert::clip(key, 80)));
        lines.push(named("anomaly", &(inert::clip(&anomaly.name, 60) + &key.unwrap_or_default())));
        lines.push(named("", &inert::clip(&anomaly.because, 600)));
        let explained = explanation
            .map(|explanation| text::lines(explanation, VERBOSE_ROWS))
            .unwrap_or_default();
        for line in further_evidence(anomaly, &explained) {
            lines.push(named("", &format!("  {line}")));
        }
        lines.extend(explained);
    }
    let count = AnomalyCount::from_judgement(judgement).showing(shown);
    if count.is_partial() {
        lines.push(named("anomalies", &count.to_string()));
    }
    for explanation in of_rehearsal {
        lines.extend(text::lines(explanation, VERBOSE_ROWS));
    }
    lines
}

fn named(name: &str, text: &str) -> Line {
    Line { tone: Tone::Plain, text: format!("{name:<NAME_WIDTH$}{text}") }
}

/// The lines that the explanation does not show as they are, and the sequence diagram.
fn further_evidence(anomaly: &Anomaly, explained: &[Line]) -> Vec<String> {
    let mut lines: Vec<_> = anomaly.prose().map(|line| inert::clip(line, 400)).collect();
    lines.retain(|line| explained.iter().all(|shown| shown.text.trim() != line.trim()));
    let omitted = lines.len().saturating_sub(2 * EDGE_LINES);
    if omitted > 0 {
        lines.splice(EDGE_LINES..EDGE_LINES + omitted, [format!("… and {omitted} more lines")]);
    }
    lines.extend(calls::lines(&anomaly.call_rows()));
    lines
}
