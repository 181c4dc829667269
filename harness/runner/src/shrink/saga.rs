//! The smallest saga that shows an anomaly, as a separate file.

use danso_checkers::saga::TableChecker;
use danso_vocab::codec::json;
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, Value};

/// One saga and its file.
pub struct ShrunkSaga {
    /// An operation for each of its rows.
    pub history: History,
    /// The content of its file.
    pub file: String,
    /// The finding of the checker for the file, and the anomaly that it was chosen for.
    pub finding: Finding,
    /// The anomaly that it shows.
    pub anomaly: Anomaly,
}

/// Shrinks to a saga with the first kind of anomaly that any saga shows on its own.
pub fn small(history: &History, checker: &TableChecker, whole: &Finding) -> Option<ShrunkSaga> {
    let rank = |it: &Anomaly| whole.anomalies.iter().position(|first| first.name == it.name);
    let mut anomalies: Vec<&Anomaly> = whole.anomalies.iter().collect();
    anomalies.sort_by_key(|it| (rank(it), it.evidence.len()));
    anomalies.into_iter().find_map(|wanted| {
        let lines = checker.excerpt(history, wanted.key.as_ref().and_then(Value::str)?)?;
        let file = lines.iter().map(|line| json::to_string(line) + "\n").collect();
        let lines: Vec<_> = (1..).zip(lines).collect();
        let (history, small) = TableChecker::for_excerpt(checker.table().clone(), &lines).ok()?;
        let finding = small.check(&history, &Limits::default());
        let anomaly = finding.anomalies.iter().find(|it| it.name == wanted.name)?.clone();
        let has_no_others = finding.anomalies.iter().all(|it| rank(it).is_some());
        has_no_others.then_some(ShrunkSaga { history, file, finding, anomaly })
    })
}
