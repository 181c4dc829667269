//! The finding on `expect.logs-lack`, and on the reports of sanitizers and race detectors.

use danso_record::anomaly::{LOG_MATCHED, SANITIZER_REPORT};
use danso_record::notes::inspection::{LogExcerpt, LogsSearched};
use danso_record::notes::{DamagedNote, Noted, Recorded};
use danso_record::{Anomaly, Evidence};
use danso_vocab::words::counted;
use danso_vocab::{History, NodeId, Time};

use super::listed;
use crate::examined::Examined;

pub(crate) const NAME: &str = "logs";

/// `None` if the test has no patterns, and no defect was reported.
pub(super) fn judge(
    history: &History,
    patterns: &[String],
) -> Option<Result<Examined, DamagedNote>> {
    let mut excerpts = match LogExcerpt::all(history) {
        Ok(excerpts) => excerpts,
        Err(damaged) => return Some(Err(damaged)),
    };
    excerpts.sort_by_key(|(.., excerpt)| excerpt.at.unwrap_or(u64::MAX));
    let mut defects: Vec<Anomaly> = Vec::new();
    for defect in excerpts.iter().filter_map(defect) {
        if defects.iter().all(|earlier| earlier.subject != defect.subject) {
            defects.push(defect);
        }
    }
    if patterns.is_empty() {
        return (!defects.is_empty()).then(|| Ok(Examined::new(NAME, defects, Vec::new(), &[])));
    }
    Some(with_patterns(history, patterns, &excerpts, defects))
}

/// Who wrote the line of an excerpt, where and when.
fn written(node: Option<NodeId>, LogExcerpt { log, at, line, .. }: &LogExcerpt) -> String {
    let node = node.map_or("a node".to_owned(), |node| node.to_string());
    let at = at.map(|at| format!(" at {}", Time(at))).unwrap_or_default();
    format!("{node} wrote `{line}` to {log}{at}")
}

/// An anomaly that quotes an excerpt.
fn anomaly(name: &'static str, subject: &str, because: String, excerpt: &LogExcerpt) -> Anomaly {
    let context = |line: &String| format!("| {line}");
    let lines = excerpt.before.iter().map(context).chain([format!("> {}", excerpt.line)]);
    let evidence = lines.chain(excerpt.after.iter().map(context)).map(Evidence::Text);
    Anomaly { subject: Some(subject.to_owned()), ..Anomaly::new(name, because).with_all(evidence) }
}

fn defect((_, node, excerpt): &Noted<LogExcerpt>) -> Option<Anomaly> {
    if !excerpt.is_defect {
        return None;
    }
    let what = excerpt.report.as_deref()?;
    let because = format!("{}, which is {what}", written(*node, excerpt));
    Some(anomaly(SANITIZER_REPORT, what, because, excerpt))
}

fn with_patterns(
    history: &History,
    patterns: &[String],
    excerpts: &[Noted<LogExcerpt>],
    defects: Vec<Anomaly>,
) -> Result<Examined, DamagedNote> {
    let searched = LogsSearched::all(history)?.pop().map(|(.., searched)| searched);
    let matched = |(_, node, excerpt): &Noted<LogExcerpt>| {
        let position = excerpt.pattern?;
        let pattern = patterns.get(position).map_or("a pattern", String::as_str);
        let lines = searched.as_ref().and_then(|searched| searched.matches.get(position));
        let more = lines.filter(|lines| **lines > 1);
        let more = more.map(|lines| format!(" ({lines} lines of all nodes match)"));
        let because = format!(
            "expect.logs-lack has `{pattern}`, but {}{}",
            written(*node, excerpt),
            more.unwrap_or_default()
        );
        Some(anomaly(LOG_MATCHED, pattern, because, excerpt))
    };
    let anomalies: Vec<_> = excerpts.iter().filter_map(matched).chain(defects).collect();
    let Some(LogsSearched { lines, files, matches, gaps, remarks }) = searched else {
        let gap = "the run ended before its logs were searched to their end".to_owned();
        return Ok(Examined::new(NAME, anomalies, vec![gap], &[]));
    };
    let mut gaps: Vec<_> =
        gaps.iter().map(|gap| format!("a log was not searched: {gap}")).collect();
    if anomalies.is_empty() && matches.iter().any(|lines| *lines > 0) {
        gaps.push("lines match expect.logs-lack, but the history lacks them".to_owned());
    }
    let sources = match files {
        0 => "output".to_owned(),
        _ => {
            format!("output and {} (as at the end of the run)", counted(files as usize, "log file"))
        }
    };
    let lines_of = counted(lines as usize, "line");
    let fact = format!("nothing in {lines_of} of {sources} matches {}", listed(patterns));
    let facts: Vec<_> = [fact].into_iter().chain(remarks).collect();
    Ok(Examined::new(NAME, anomalies, gaps, &facts).stat("lines", lines).stat("files", files))
}
