//! The tables that `--verbose` prints before the summary.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use danso_record::{Record, catalog, inert};
use danso_vocab::Time;
use danso_vocab::time::human;
use danso_vocab::words::counted;

use crate::counts::op_stats;
use crate::responses;
use crate::section::levels::sentences;
use crate::summary::Summary;
use crate::tested::{self, never_held};
use crate::windows::nodes;

/// The maximum numbers of lines of each kind; the page has more.
const MAX_FAULTS: usize = 40;
const MAX_ASSERTIONS: usize = 20;
const MAX_RESPONSES: usize = 5;

/// The details and the summary, without colours. Nothing in it can affect a terminal.
pub fn text(record: &Record<'_>) -> String {
    let summary = Summary::from_record(record, true).lines(false);
    summary.iter().fold(details(record), |all, line| all + &line.text + "\n")
}

/// The levels, the counts of operations, and the faults.
pub fn details(record: &Record<'_>) -> String {
    let judgement = record.judgement;
    let mut out = Lines(String::new());
    out.field("record", inert::clip(record.title, 200));
    if let Some(plan) = record.plan {
        let (system, workload) =
            (inert::clip(plan.system(), 80), inert::clip(&plan.workload.name, 80));
        let nodes = counted(plan.target.nodes(), "node");
        out.field("run", format!("{workload} on {system}, {nodes}"));
    }
    if let Some(seed) = judgement.seed {
        out.field("seed", seed);
    }

    definitions(record, &mut out);
    for (checker, levels) in &record.judgement.levels {
        let name = if checker == "consistency" { "consistency" } else { "isolation" };
        for (i, sentence) in sentences(levels).into_iter().enumerate() {
            out.field(if i == 0 { name } else { "" }, sentence);
        }
    }
    counts(record, &mut out);
    unexpected(record, &mut out);
    faults(record, &mut out);
    let never_held = never_held(record.history);
    for (i, message) in never_held.iter().take(MAX_ASSERTIONS).enumerate() {
        out.field(if i == 0 { "never held" } else { "" }, inert::clip(message, 240));
    }
    if never_held.len() > MAX_ASSERTIONS {
        out.continuation(format!("… and {} more", never_held.len() - MAX_ASSERTIONS));
    }
    if let Some(line) = tested::line(record) {
        out.field("tested", line);
    }
    out.0
}

struct Lines(String);

impl Lines {
    fn field(&mut self, name: &str, words: impl std::fmt::Display) {
        let _ = writeln!(self.0, "{name:<12}{words}");
    }

    fn continuation(&mut self, words: impl std::fmt::Display) {
        self.field("", words);
    }
}

/// The commands that define the anomalies.
fn definitions(record: &Record<'_>, out: &mut Lines) {
    let findings = record.judgement.findings.iter();
    let names: BTreeSet<_> = findings
        .flat_map(|f| f.anomalies.iter().map(|anomaly| (&anomaly.name, &f.checker)))
        .flat_map(|(name, checker)| catalog::meanings(name, Some(checker)))
        .map(|entry| entry.name)
        .collect();
    for (i, name) in names.iter().enumerate() {
        out.field(if i == 0 { "definition" } else { "" }, format!("danso help {name}"));
    }
}

fn counts(record: &Record<'_>, out: &mut Lines) {
    let (by_f, all) = op_stats(record);
    let (total, end) = (all.counts.total(), record.history.end());
    out.field("operations", format!("{total} in {:.1} s", end.secs()));
    let width = by_f.keys().map(|f| f.chars().count()).max().unwrap_or(0).clamp(10, 40);
    for (f, figures) in &by_f {
        let counts = figures.counts;
        let mut line = format!(
            "{:<width$} {:>8} ok {:>7} fail {:>7} info",
            inert::brief(f, 40),
            counts.ok,
            counts.fail,
            counts.info
        );
        if let (Some(median), Some(high)) = (figures.quantile(500), figures.quantile(990))
            && !high.is_zero()
        {
            let _ = write!(line, "   median {}, p99 {}", human(median), human(high));
        }
        out.continuation(line);
    }
}

fn unexpected(record: &Record<'_>, out: &mut Lines) {
    let responses = responses::unexpected(record.history);
    for (i, response) in responses.iter().take(MAX_RESPONSES).enumerate() {
        out.field(if i == 0 { "unexpected" } else { "" }, &response.heading);
        let body = response.body.split_whitespace().collect::<Vec<_>>().join(" ");
        if !body.is_empty() {
            out.continuation(format!("  {}", inert::brief(body, 240)));
        }
    }
    if responses.len() > MAX_RESPONSES {
        out.continuation(format!("… and {} more", responses.len() - MAX_RESPONSES));
    }
}

fn faults(record: &Record<'_>, out: &mut Lines) {
    let mut faults = Vec::from_iter(&record.judgement.faults);
    if faults.len() > MAX_FAULTS {
        faults.sort_by_key(|fault| (fault.start.is_none(), fault.start));
    }
    let time = |t: Option<Time>, none: &str| t.map_or(none.to_owned(), |t| t.to_string());
    for (i, fault) in faults.iter().take(MAX_FAULTS).enumerate() {
        let kind = inert::clip(&fault.kind, 60);
        let mut line =
            format!("{} {kind} {}", fault.id, nodes(record, &fault.nodes)).trim_end().to_owned();
        match fault.start {
            None => line.push_str(", never injected"),
            Some(start) => {
                let _ = write!(line, ", {start} to {}", time(fault.stop, "the end, not healed"));
            }
        }
        if !fault.took_effect() && fault.start.is_some() {
            line.push_str(", no observed effect");
        }
        if !fault.effect.is_empty() {
            let _ = write!(line, ": {}", inert::clip(&fault.effect, 480));
        }
        out.field(if i == 0 { "faults" } else { "" }, line);
    }
    if faults.len() > MAX_FAULTS {
        out.continuation(format!("… and {} more", faults.len() - MAX_FAULTS));
    }
}
