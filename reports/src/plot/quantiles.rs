//! Latencies by operation and outcome: quantiles over time, and as a table.

use danso_record::inert;
use danso_vocab::Status;
use danso_vocab::time::human;
use danso_vocab::words::number;
use maud::{Html, html};
use plotters::element::{Circle, PathElement};
use plotters::style::{Color, RGBColor};

use super::tally::{Latencies, Tally, quantile};
use super::{Backdrop, DrawResult, Plot, Q50, Q95, Q99, QMAX, logarithmic, render_svg};
use crate::layout::scroller;

const HEIGHT: u32 = 190;
/// The maximum number of panels, and how many of them are open.
const MAX_PANELS: usize = 6;
const EXPANDED_PANELS: usize = 2;
/// The minimum number of operations for a panel.
const MIN_PANEL_OPS: usize = 20;
/// The maximum number of rows of the table.
const MAX_ROWS: usize = 60;
/// The quantiles drawn as lines, in thousandths.
const LINES: [(usize, RGBColor, u32); 3] = [(500, Q50, 2), (950, Q95, 1), (990, Q99, 1)];

/// A panel for each of the most frequent pairs of operation and outcome.
pub(super) fn panels(tally: &Tally<'_>, backdrop: &Backdrop) -> Vec<Plot> {
    let worth = tally.latencies.iter().filter(|latencies| latencies.all.len() >= MIN_PANEL_OPS);
    let mut plots: Vec<Plot> = worth
        .clone()
        .take(MAX_PANELS)
        .filter_map(|latencies| panel(tally, latencies, backdrop))
        .collect();
    let left_out = worth.count().saturating_sub(MAX_PANELS);
    plots.iter_mut().skip(EXPANDED_PANELS).for_each(|plot| plot.folded = true);
    if let Some(last) = plots.iter_mut().take(EXPANDED_PANELS).next_back() {
        last.caption = format!(
            "Latency by completion time, in intervals of {} s. Thick line: median. Thin line: 95th \
             percentile. Dashed line: 99th percentile. Dots: maximum.",
            tally.slots.width
        );
        if left_out > 0 {
            last.caption.push_str(&format!(
                " {left_out} less frequent pairs of operation and outcome are only in the table."
            ));
        }
        last.more = Some(table(&tally.latencies));
    }
    plots
}

fn panel(tally: &Tally<'_>, latencies: &Latencies<'_>, backdrop: &Backdrop) -> Option<Plot> {
    let name = inert::brief(latencies.f, 40);
    let word = match latencies.status {
        Status::Ok => "ok",
        Status::Fail => "fail",
        Status::Info => "info",
    };
    let secs = |per_mille| quantile(&latencies.all, per_mille).map(|d| d.as_secs_f64().max(1e-9));
    let low =
        latencies.slots.iter().filter_map(|s| quantile(s, 500)).min()?.as_secs_f64().max(1e-9);
    let range = low..secs(1000)?;
    let svg = render_svg("Quantiles of latency over time", word, HEIGHT, |area| -> DrawResult {
        let mut chart = logarithmic(area, backdrop, HEIGHT, range, 5)?;
        for (per_mille, colour, width) in LINES {
            let lines = lines(tally, latencies, per_mille).into_iter();
            chart.draw_series(lines.map(|l| PathElement::new(l, colour.stroke_width(width))))?;
        }
        let slowest = lines(tally, latencies, 1000).into_iter().flatten();
        chart.draw_series(slowest.map(|p| Circle::new(p, 2, QMAX.filled())))?;
        Ok(())
    })?;
    Some(Plot::new(format!("Latency of {name}, {word}"), svg, String::new()))
}

/// A quantile over time, split at empty slots.
fn lines(tally: &Tally<'_>, latencies: &Latencies<'_>, per_mille: usize) -> Vec<Vec<(f64, f64)>> {
    let mut lines = vec![Vec::new()];
    for (i, slot) in latencies.slots.iter().enumerate() {
        match (quantile(slot, per_mille), lines.last_mut()) {
            (Some(took), Some(line)) => {
                line.push((tally.slots.middle(i), took.as_secs_f64().max(1e-9)));
            }
            (None, Some(line)) if !line.is_empty() => lines.push(Vec::new()),
            _ => {}
        }
    }
    lines.retain(|line| !line.is_empty());
    lines
}

fn table(latencies: &[Latencies<'_>]) -> Html {
    let mut rows: Vec<&Latencies<'_>> = latencies.iter().collect();
    rows.sort_by_key(|w| (w.f, w.status));
    let cell =
        |latencies: &Latencies<'_>, per_mille| quantile(&latencies.all, per_mille).map(human);
    let table = html! {
        table {
            thead { tr {
                th { "operation" } th { "outcome" } th .num { "answered" }
                th .num { "median" } th .num { "p95" } th .num { "p99" } th .num { "max" }
            } }
            tbody {
                @for latencies in rows.iter().take(MAX_ROWS) {
                    @let status = latencies.status.to_string();
                    tr {
                        th scope="row" { (inert::clip(latencies.f, 60)) }
                        td { span .key.(status) {} (status) }
                        td .num { (number(latencies.all.len() as u64)) }
                        @for per_mille in [500, 950, 990, 1000] {
                            td .num { (cell(latencies, per_mille).unwrap_or_default()) }
                        }
                    }
                }
            }
        }
        @if rows.len() > MAX_ROWS { p .none { "… and " (rows.len() - MAX_ROWS) " more." } }
    };
    html! {
        details {
            summary { "Latency as a table" }
            (scroller("Latency by operation and outcome", &table))
        }
    }
}
