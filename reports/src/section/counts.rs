//! The outcomes and latencies of operations, and why some did not succeed.

use std::time::Duration;

use danso_record::{Record, inert};
use danso_vocab::time::human;
use danso_vocab::words::number;
use maud::{Html, html};

use crate::counts::{OpStats, QUANTILES, op_stats, reasons};
use crate::label::percent;
use crate::layout::scroller;
use crate::responses;

/// The maximum number of reasons; further ones are summarized.
const MAX_REASONS: usize = 12;
/// The maximum number of unexpected responses, and of the bytes of each.
const MAX_RESPONSES: usize = 40;
const MAX_BODY_BYTES: usize = 8192;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let (by_f, mut all) = op_stats(record);
    all.add_latencies(by_f.values());
    if all.counts.total() == 0 {
        return None;
    }
    let table = html! {
        table .figures {
            thead { tr {
                th { "operation" } th .num { "all" }
                th .num { span .key.ok {} "ok" } th .num { span .key.fail {} "fail" } th .num { span .key.info {} "info" }
                th { "outcomes" }
                th .num { "median" } th .num { "p95" } th .num { "p99" } th .num { "max" }
            } }
            tbody { @for (f, figures) in &by_f { (row(&inert::clip(f, 60), figures)) } }
            @if by_f.len() > 1 { tfoot { (row("all", &all)) } }
        }
    };
    Some(html! {
        (scroller("Operations by name and outcome", &table))
        p .none { "Latencies are those of successful operations." }
        (errors(record))
        (unexpected(record))
    })
}

fn row(name: &str, figures: &OpStats) -> Html {
    let counts = figures.counts;
    let total = counts.total();
    let time = |d: Option<Duration>| d.map_or("–".to_owned(), human);
    html! {
        tr {
            th scope="row" { (name) }
            td .num { (number(total)) }
            td .num { (number(counts.ok)) small { (percent(counts.ok, total)) } }
            td .num { (number(counts.fail)) small { (percent(counts.fail, total)) } }
            td .num { (number(counts.info)) small { (percent(counts.info, total)) } }
            td { (bar(figures)) }
            @for per_mille in QUANTILES {
                td .num { (time(figures.quantile(per_mille))) }
            }
        }
    }
}

/// The outcomes as parts of a bar; every existing part is wide enough to be visible.
fn bar(figures: &OpStats) -> Html {
    let counts = figures.counts;
    let total = counts.total().max(1) as f64;
    let parts = [("ok", counts.ok), ("fail", counts.fail), ("info", counts.info)];
    let wide = parts.map(|(_, n)| if n == 0 { 0.0 } else { (n as f64 / total).max(0.02) });
    let scale = 120.0 / wide.iter().sum::<f64>().max(1.0);
    let starts = [0.0, wide[0] * scale, (wide[0] + wide[1]) * scale];
    html! {
        svg .outcomes width="120" height="10" viewBox="0 0 120 10" aria-hidden="true" {
            @for (i, (name, n)) in parts.iter().enumerate() {
                @if *n > 0 {
                    rect .(name) x=(format!("{:.1}", starts[i])) y="0" width=(format!("{:.1}", wide[i] * scale)) height="10" {}
                }
            }
        }
    }
}

fn unexpected(record: &Record<'_>) -> Html {
    let responses = responses::unexpected(record.history);
    html! {
        @if !responses.is_empty() {
            h3 { "Unexpected responses" }
            p .none { "The first one of each operation and status." }
            @for response in responses.iter().take(MAX_RESPONSES) {
                details open[response.body.len() < 500] {
                    summary { (response.heading) }
                    @if response.body.is_empty() { p .none { "No body was received." } }
                    @else { pre { (inert::block(&response.body, MAX_BODY_BYTES)) } }
                }
            }
        }
    }
}

fn errors(record: &Record<'_>) -> Html {
    let reasons = reasons(record);
    if reasons.is_empty() {
        return html! {};
    }
    let rest: u64 = reasons.iter().skip(MAX_REASONS).map(|(_, _, n)| n).sum();
    let table = html! {
        table {
            thead { tr { th .num { "operations" } th { "outcome" } th { "error" } } }
            tbody {
                @for (status, reason, n) in reasons.iter().take(MAX_REASONS) {
                    @let status = status.to_string();
                    tr {
                        td .num { (number(*n)) }
                        td { span .key.(status) {} (status) }
                        td .prose { (inert::clip(reason, 240)) }
                    }
                }
            }
        }
        @if rest > 0 {
            p .none { (number(rest)) " more operations had " (reasons.len() - MAX_REASONS) " other errors." }
        }
    };
    html! { h3 { "Errors" } (scroller("Errors", &table)) }
}
