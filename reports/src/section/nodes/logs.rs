//! The output of a node: around faults and anomalies, and at the end.

use std::time::Duration;

use danso_record::{NodeLog, Record, Stamped, inert};
use danso_vocab::Time;
use maud::{Markup, html};

use crate::link;

/// The maximum size of a log tail in the page, in bytes.
const MAX_TAIL_BYTES: usize = 64 << 10;
/// The maximum number of lines of one log around faults and anomalies, and the maximum length of a
/// line.
const MAX_LINES: usize = 700;
const MAX_LINE_CHARS: usize = 400;

pub(super) fn render(record: &Record<'_>) -> Markup {
    if record.logs.is_empty() {
        return html! {};
    }
    html! {
        h3 { "Node logs" }
        @for log in &record.logs { (render_log(record, log)) }
        @if is_unaligned(record) {
            p .none { "For logs without timestamps that match the run, only the last lines are shown." }
        }
    }
}

fn render_log(record: &Record<'_>, log: &NodeLog) -> Markup {
    let name = format!("{} of {}", inert::clip(&log.name, 60), record.names().name(log.node));
    html! {
        @if let Some(lines) = &log.around { (around(record, &name, lines, log.own_clock)) }
        details {
            summary { (name) ", last lines" }
            @if log.tail.trim().is_empty() { p .none { "The log is empty." } }
            @else { pre .tail tabindex="0" { (inert::block(&log.tail, MAX_TAIL_BYTES)) } }
        }
    }
}

/// Whether there are periods to search for in logs, and logs without usable times.
fn is_unaligned(record: &Record<'_>) -> bool {
    let anomalies = record.judgement.findings.iter().any(|f| !f.anomalies.is_empty());
    let has_periods = anomalies || !record.judgement.faults.is_empty();
    has_periods && record.logs.iter().any(|log| log.around.is_none() && !log.tail.trim().is_empty())
}

fn around(record: &Record<'_>, name: &str, lines: &[Stamped], own_clock: bool) -> Markup {
    if lines.is_empty() {
        return html! { p .none { (name) " has no lines around anomalies, faults and crashes." } };
    }
    html! {
        details {
            summary { (name) " around anomalies, faults and crashes (" (lines.len().min(MAX_LINES)) @if lines.len() == 1 { " line)" } @else { " lines)" } }
            @if own_clock {
                p .none { "Selected by the timestamps in the log, which come from the node's own clock." }
            }
            ol .stamped { @for line in lines.iter().take(MAX_LINES) { (stamped(record, None, line)) } }
        }
    }
}

/// An item of a list of lines, with the name of its node if the list has several.
pub(crate) fn stamped(record: &Record<'_>, node: Option<&str>, line: &Stamped) -> Markup {
    let time = line.time;
    html! {
        li {
            time { (link::span(record, before(time), time + LINK_MARGIN, time.to_string())) } " "
            @if let Some(node) = node { b { (node) } " " }
            (inert::clip(&line.line, MAX_LINE_CHARS))
        }
    }
}

const LINK_MARGIN: Duration = Duration::from_millis(250);

fn before(time: Time) -> Time {
    Time(time.0.saturating_sub(Time::from(LINK_MARGIN).0))
}
