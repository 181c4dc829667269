//! The finding on `expect.logs-lack`.

use danso_record::anomaly::LOG_MATCHED;
use danso_record::notes::inspection::{LogExcerpt, LogsSearched};
use danso_record::notes::{DamagedNote, Recorded};
use danso_record::{Anomaly, Evidence};
use danso_vocab::words::counted;
use danso_vocab::{History, Time};

use super::listed;
use crate::examined::Examined;

pub(crate) const NAME: &str = "logs";

pub(super) fn judge(history: &History, patterns: &[String]) -> Result<Examined, DamagedNote> {
    let searched = LogsSearched::all(history)?.pop().map(|(.., searched)| searched);
    let mut excerpts = LogExcerpt::all(history)?;
    excerpts.sort_by_key(|(.., excerpt)| excerpt.at.unwrap_or(u64::MAX));
    let anomaly = |(_, node, excerpt): &(Time, Option<_>, LogExcerpt)| {
        let LogExcerpt { pattern, log, at, before, line, after, .. } = excerpt;
        let position = (*pattern)?;
        let pattern = patterns.get(position).map_or("a pattern", String::as_str);
        let node = node.as_ref().map_or("a node".to_owned(), danso_vocab::NodeId::to_string);
        let at = at.map(|at| format!(" at {}", Time(at))).unwrap_or_default();
        let lines = searched.as_ref().and_then(|searched| searched.matches.get(position));
        let more = lines.filter(|lines| **lines > 1);
        let more = more.map(|lines| format!(" ({lines} lines of all nodes match)"));
        let because = format!(
            "expect.logs-lack has `{pattern}`, but {node} wrote `{line}` to {log}{at}{}",
            more.unwrap_or_default()
        );
        let context = |line: &String| format!("| {line}");
        let excerpt = before.iter().map(context).chain([format!("> {line}")]);
        let evidence = excerpt.chain(after.iter().map(context)).map(Evidence::Text);
        Some(Anomaly {
            subject: Some(pattern.to_owned()),
            ..Anomaly::new(LOG_MATCHED, because).with_all(evidence)
        })
    };
    let anomalies: Vec<_> = excerpts.iter().filter_map(anomaly).collect();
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
