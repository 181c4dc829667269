//! [`AnomalyCount`]: how many anomalies the checkers found, and how many of them are shown.
//!
//! A checker stores only its first few anomalies. The statistics of its finding count all of them:
//! as `NAME` or `anomalies-NAME` for each name, or as `keys-violated` if there is one for each key.

use std::collections::BTreeMap;
use std::fmt;

use danso_vocab::Finding;
use danso_vocab::Verdict;
use danso_vocab::words::number;

use crate::judgement::Judgement;

/// A number of anomalies. Displays as `4`, or as `4 shown of 18` if some are not shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AnomalyCount {
    /// The anomalies that are described.
    pub shown: u64,
    /// The anomalies that the checkers counted; at least `shown`.
    pub total: u64,
}

impl AnomalyCount {
    /// The anomalies of all findings; the stored ones count as shown.
    pub fn from_judgement(judgement: &Judgement) -> AnomalyCount {
        let mut count = AnomalyCount::default();
        for finding in &judgement.findings {
            let total: u64 =
                by_name(finding).values().map(|count| count.total).fold(0, u64::saturating_add);
            count.shown += finding.anomalies.len() as u64;
            let total = total.max(statistic(finding, "keys-violated").unwrap_or(0));
            count.total = count.total.saturating_add(total);
        }
        count
    }

    /// The anomalies of each name. Violated keys beyond the stored ones have no name and are
    /// missing here.
    pub fn by_name(judgement: &Judgement) -> BTreeMap<&str, AnomalyCount> {
        let mut counts = BTreeMap::<&str, AnomalyCount>::new();
        for (name, count) in judgement.findings.iter().flat_map(by_name) {
            let sum = counts.entry(name).or_default();
            sum.shown += count.shown;
            sum.total = sum.total.saturating_add(count.total);
        }
        counts
    }

    /// What follows the total of a name: `in all`, or `or more` if some violated keys have no name.
    pub fn scope(judgement: &Judgement) -> &'static str {
        let is_cut = |finding: &Finding| {
            statistic(finding, "keys-violated") > Some(finding.anomalies.len() as u64)
        };
        if judgement.findings.iter().any(is_cut) { "or more" } else { "in all" }
    }

    /// The count for a view that describes at most `max` anomalies.
    pub fn showing(self, max: usize) -> AnomalyCount {
        AnomalyCount { shown: self.shown.min(max as u64), ..self }
    }

    /// Whether some anomalies are not shown.
    pub fn is_partial(self) -> bool {
        self.shown < self.total
    }

    /// The text after the number of shown anomalies; empty if all are shown.
    pub fn suffix(self) -> String {
        if self.is_partial() { format!(" shown of {}", number(self.total)) } else { String::new() }
    }
}

impl fmt::Display for AnomalyCount {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}{}", number(self.shown), self.suffix())
    }
}

/// The reason of a verdict for summaries that link to the report, such as junit.xml. If the report
/// shows only some of the anomalies, it says how many.
pub fn reason_with_count(judgement: &Judgement) -> String {
    match AnomalyCount::from_judgement(judgement) {
        count if count.is_partial() => {
            format!("{}; anomalies in the report: {count}", judgement.reason)
        }
        _ => judgement.reason.clone(),
    }
}

/// Only the names of stored anomalies count: the statistics also include anomalies that the required
/// level allows.
fn by_name(finding: &Finding) -> BTreeMap<&str, AnomalyCount> {
    let mut counts = BTreeMap::<&str, AnomalyCount>::new();
    for anomaly in &finding.anomalies {
        counts.entry(&anomaly.name).or_default().shown += 1;
    }
    for (name, count) in &mut counts {
        let total =
            statistic(finding, &format!("anomalies-{name}")).or_else(|| statistic(finding, name));
        count.total = total.unwrap_or(0).max(count.shown);
    }
    counts
}

/// A statistic of an invalid finding. The anomalies of other findings are only examples.
fn statistic(finding: &Finding, name: &str) -> Option<u64> {
    finding.stats.get(name).copied().filter(|_| finding.verdict == Verdict::Invalid)
}
