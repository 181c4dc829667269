//! The tables and the checkers' own reasoning, which `--verbose` prints before the summary.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use danso_vocab::Time;
use danso_vocab::codec::call_row::CallRow;
use danso_vocab::codec::saga_row::SagaRow;
use danso_vocab::time::human;

use crate::anomaly_count::AnomalyCount;
use crate::counts::op_stats;
use crate::explanation::explain;
use crate::notes::never_held;
use crate::saga::{self, SagaView};
use crate::section::levels::sentences;
use crate::summary::Summary;
use crate::windows::nodes;
use crate::{Record, calls, catalog, inert, responses, tested};

/// The maximum numbers of anomalies, explanations and operations; the page has more.
const MAX_ANOMALIES: usize = 5;
const MAX_LINES: usize = 12;
const MAX_OPS: usize = 12;
const MAX_FAULTS: usize = 40;
const MAX_ASSERTIONS: usize = 20;
const MAX_RESPONSES: usize = 5;

/// The details and the summary, without colours. Nothing in it can affect a terminal.
pub fn text(record: &Record<'_>) -> String {
    let summary = Summary::from_record(record, &explain(record), true).lines(false);
    summary.iter().fold(details(record), |all, line| all + &line.text + "\n")
}

/// The first anomalies as their checkers describe them, the counts of operations, and the faults.
pub fn details(record: &Record<'_>) -> String {
    let results = record.results;
    let mut out = Lines(String::new());
    out.field("record", inert::clip(record.title, 200));
    if let Some(plan) = record.plan {
        let (system, workload) =
            (inert::clip(plan.system(), 80), inert::clip(&plan.workload.name, 80));
        let nodes = plan.target.nodes();
        let plural = if nodes == 1 { "" } else { "s" };
        out.field("run", format!("{workload} on {system}, {nodes} node{plural}"));
    }
    if let Some(seed) = results.seed {
        out.field("seed", seed);
    }
    anomalies(record, &mut out);
    definitions(record, &mut out);
    for (checker, levels) in &record.results.levels {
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

/// Only the anomalies of the details.
pub fn reasoning(record: &Record<'_>) -> String {
    let mut out = Lines(String::new());
    anomalies(record, &mut out);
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

/// The explanation of an anomaly for a terminal, if it has the rows of a saga.
fn saga_lines(record: &Record<'_>, anomaly: &danso_vocab::Anomaly) -> Option<Vec<String>> {
    let rows = SagaView::new(record, anomaly)?.lines();
    let first_row = anomaly.explain.iter().position(|line| SagaRow::from_line(line).is_some());
    let others = saga::other_lines(anomaly);
    let (before, after) = others.split_at(first_row.unwrap_or(0).min(others.len()));
    let after = if after.len() > saga::MAX_REMARKS { &[] } else { after };
    let lines = before.iter().copied().take(MAX_LINES).chain(&rows).chain(after.iter().copied());
    Some(lines.cloned().collect())
}

fn anomalies(record: &Record<'_>, out: &mut Lines) {
    let found: Vec<_> = record.results.findings.iter().flat_map(|f| &f.anomalies).collect();
    for anomaly in found.iter().take(MAX_ANOMALIES) {
        let name = inert::clip(&anomaly.name, 60);
        match &anomaly.key {
            Some(key) => out.field("anomaly", format!("{name} on key {}", inert::clip(key, 80))),
            None => out.field("anomaly", name),
        }
        out.continuation(inert::clip(&anomaly.because, 600));
        if let Some(lines) = saga_lines(record, anomaly) {
            for line in &lines {
                out.continuation(format!("  {}", inert::clip(line, 400)));
            }
            diagram(anomaly, out);
            continue;
        }
        let ops = anomaly.ops.iter().filter_map(|id| record.history.op(*id));
        let ops: Vec<String> = ops.take(MAX_OPS).map(|op| op.to_string()).collect();
        for op in &ops {
            out.continuation(format!("  {}", inert::clip(op, 200)));
        }
        if anomaly.ops.len() > MAX_OPS {
            out.continuation(format!("  … and {} more operations", anomaly.ops.len() - MAX_OPS));
        }
        // These have the output of a node, whose last lines often say why it ended.
        let is_output = ["node-crashed", "not-recovered"].contains(&&*anomaly.name);
        // Some explanations begin with the same operations.
        let lines: Vec<String> = saga::other_lines(anomaly).into_iter().cloned().collect();
        let lines = lines.strip_prefix(&ops[..]).unwrap_or(&lines);
        let (first, rest) = lines.split_at(lines.len().min(MAX_LINES));
        let last = if is_output { rest.len().min(MAX_LINES) } else { 0 };
        let (omitted, last) = rest.split_at(rest.len() - last);
        let omitted = (!omitted.is_empty()).then(|| format!("… and {} more lines", omitted.len()));
        for line in first.iter().chain(&omitted).chain(last) {
            out.continuation(format!("  {}", inert::clip(line, 240)));
        }
        diagram(anomaly, out);
    }
    let count = AnomalyCount::from_results(record.results).showing(MAX_ANOMALIES);
    if count.is_partial() {
        out.field("anomalies", count);
    }
}

/// The calls behind an anomaly, if they were recorded.
fn diagram(anomaly: &danso_vocab::Anomaly, out: &mut Lines) {
    for line in calls::lines(&CallRow::from_anomaly(anomaly)) {
        out.continuation(format!("  {line}"));
    }
}

/// The commands that define the anomalies shown.
fn definitions(record: &Record<'_>, out: &mut Lines) {
    let findings = record.results.findings.iter();
    let names: BTreeSet<_> = findings
        .flat_map(|f| f.anomalies.iter().map(|anomaly| (&anomaly.name, &f.checker)))
        .take(MAX_ANOMALIES)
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
    let mut faults = Vec::from_iter(&record.results.faults);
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
