//! A run in progress.

use std::time::Duration;

use danso_record::inert;
use danso_vocab::history::Counts;
use danso_vocab::words::{number, stopwatch};
use maud::{Html, html};

use super::{Run, address, page, run, share};

/// A run in progress.
#[derive(Clone, Debug)]
pub struct Live<'a> {
    /// The run, with its data so far.
    pub run: &'a Run,
    /// The current phase: `load`, `heal`, `closing`, `end`; empty before the first.
    pub phase: &'a str,
    /// The time since its start, by its own clock.
    pub now: Duration,
    /// The planned duration of the load.
    pub planned: Duration,
    /// The completed operations of each second.
    pub seconds: &'a [Counts],
    /// The faults that are active now, as text.
    pub active: Vec<String>,
    /// The nodes, and the state of each.
    pub nodes: Vec<(String, String)>,
    /// The latest events other than operations, newest first.
    pub moments: &'a [Moment],
    /// The share of the history that has been read, if not all of it.
    pub behind: Option<f64>,
}

/// An event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moment {
    /// Its time, by the run's clock.
    pub at: Duration,
    /// Its description.
    pub what: String,
}

/// The interval at which the page reloads, in seconds.
const REFRESH_SECS: u32 = 2;
/// The maximum number of columns of the chart, and its dimensions.
const MAX_COLUMNS: usize = 120;
const WIDTH: usize = 960;
const HEIGHT: usize = 120;

/// The page of a run in progress.
pub fn live(about: &Live<'_>) -> String {
    let run = about.run;
    let total = run.total();
    // An incomplete second would look like a drop.
    let whole = about.seconds.len().saturating_sub(1);
    let rate = about.seconds[whole.saturating_sub(3)..whole].iter().map(|c| c.total()).sum::<u64>();
    let rate = rate / whole.clamp(1, 3) as u64;
    let phase = match about.phase {
        "" => "starting",
        "load" => "load",
        "heal" => "healing",
        "closing" => "closing reads",
        "end" => "checking",
        other => other,
    };
    let facts = html! {
        p .note { strong { (inert::clip(phase, 60)) } ", " (stopwatch(about.now)) " elapsed; the load lasts " (stopwatch(about.planned)) }
        progress max=(about.planned.as_millis().max(1)) value=(about.now.min(about.planned).as_millis()) aria-label="Progress of the load" {}
        @if let Some(behind) = about.behind { p .note { "Read so far: " (format!("{:.0} %", behind * 100.0)) " of the history" } }
    };
    let body = html! {
        (run::banner(run, Some(facts)))
        section aria-labelledby="now" {
            h2 #now { "Now" }
            dl .pairs {
                div { dt { "Operations" } dd { (share(total)) } }
                div { dt { "Throughput" } dd { (number(rate)) " operations/s" } }
                div { dt { "Active faults" } dd { @if about.active.is_empty() { "none" } @else { (inert::clip(about.active.join("; "), 400)) } } }
                @for (node, how) in &about.nodes { div { dt { (inert::clip(node, 20)) } dd { (inert::clip(how, 80)) } } }
            }
            (chart(about.seconds))
            div .scroller tabindex="0" role="group" aria-label="Operations by name" {
                table {
                    thead { tr { th { "Operation" } th .num { "ok" } th .num { "fail" } th .num { "info" } } }
                    tbody {
                        @for (f, counts) in &run.counts {
                            tr { th { (inert::clip(f, 60)) } td .num { (number(counts.ok)) } td .num { (number(counts.fail)) } td .num { (number(counts.info)) } }
                        }
                    }
                }
            }
        }
        section aria-labelledby="events" {
            h2 #events { "Last events" }
            @if about.moments.is_empty() { p .none { "No events yet." } }
            ol .story {
                @for moment in about.moments { li { time { (stopwatch(moment.at)) } (inert::clip(&moment.what, 300)) } }
            }
            p { a href=(address("/files/", &run.path)) { "Files so far" } " · " a href={ (address("/log/", &run.path)) "/danso.log" } { "danso.log" } }
        }
    };
    page(&format!("running · {}", run.name), Some(REFRESH_SECS), body)
}

/// Operations per second: successful ones below, the others on top.
fn chart(seconds: &[Counts]) -> Html {
    let each = seconds.len().div_ceil(MAX_COLUMNS).max(1);
    let columns: Vec<Counts> = seconds.chunks(each).map(sum).collect();
    let peak = columns.iter().map(|c| c.total()).max().unwrap_or(0).max(1);
    html! {
        figure {
            svg .plot.small viewBox={ "0 0 " (WIDTH) " " (HEIGHT + 2) } role="img" aria-label={ "Operations per second, at most " (peak / each as u64) } preserveAspectRatio="none" {
                @for BarSegment { class, x, y, width, height } in segments(&columns, peak) {
                    rect .(class) x=(f(x)) y=(f(y)) width=(f(width)) height=(f(height)) {}
                }
            }
            figcaption .legend {
                span { span .key {} "ok" } span { span .key.fail {} "fail" } span { span .key.info {} "info" }
                span { "peak: " (number(peak / each as u64)) " operations/s" @if each > 1 { ", " (each) " s per column" } }
            }
        }
    }
}

/// A rectangle of the chart.
struct BarSegment {
    class: &'static str,
    x: f64,
    y: f64,
    width: f64,
    height: f64,
}

fn segments(columns: &[Counts], peak: u64) -> Vec<BarSegment> {
    let wide = WIDTH as f64 / columns.len().clamp(30, MAX_COLUMNS) as f64;
    let mut parts = Vec::new();
    for (i, column) in columns.iter().enumerate() {
        let mut y = HEIGHT as f64;
        let kinds = [("f-ok", column.ok), ("f-fail", column.fail), ("f-info", column.info)];
        for (class, n) in kinds.into_iter().filter(|(_, n)| *n > 0) {
            let height = n as f64 / peak as f64 * HEIGHT as f64;
            y -= height;
            parts.push(BarSegment { class, x: i as f64 * wide, y, width: wide * 0.86, height });
        }
    }
    parts
}

fn f(number: f64) -> String {
    format!("{number:.1}")
}

fn sum(chunk: &[Counts]) -> Counts {
    let mut sum = Counts::default();
    for counts in chunk {
        sum.ok += counts.ok;
        sum.fail += counts.fail;
        sum.info += counts.info;
    }
    sum
}
