//! The picture of a whole run without an anomaly: its throughput, its faults, and the state of each node.
//! It fits any width, and needs no script.

use std::fmt::Write as _;

use danso_record::{Record, inert};
use danso_vocab::words::number;
use danso_vocab::{Status, Time, Verdict};
use maud::{Html, html};

use crate::explorer::lanes::lanes;
use crate::windows;

/// The number of intervals of the throughput, and its height in the units of its drawing.
const SLOTS: usize = 120;
const HEIGHT: u64 = 100;
const FAULT_ROWS: usize = 3;
/// The most nodes, and the most bars of the faults or of one node.
const MAX_NODES: usize = 9;
const MAX_BARS: usize = 400;

/// The time from the first event to the last.
#[derive(Clone, Copy)]
struct Span {
    start: Time,
    end: Time,
}

impl Span {
    /// The part of it that has passed at this time, from 0 to 1.
    fn part(self, time: Time) -> f64 {
        let passed = time.0.saturating_sub(self.start.0);
        (passed as f64 / (self.end.0 - self.start.0) as f64).min(1.0)
    }

    fn style(self, from: Time, to: Time) -> String {
        let [left, right] = [from, to].map(|time| 100.0 * self.part(time));
        format!("left:{left:.2}%;width:{:.2}%", right - left)
    }
}

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let first = record.history.ops().next()?.inv_time();
    let start = if record.plan.is_some() { Time::ZERO } else { first };
    let span = Span { start, end: record.history.end() };
    let is_timed = span.end.0.saturating_sub(start.0) >= crate::explanation::text::LEAST_TIME_NS;
    if record.judgement.verdict == Verdict::Invalid || !is_timed {
        return None;
    }
    let lanes = lanes(record);
    let (peak, throughput) = throughput(record, span);
    let is_cut = lanes.len() > MAX_NODES
        || record.windows.len() > MAX_BARS
        || lanes.values().any(|lane| lane.periods().len() > MAX_BARS);
    Some(html! {
        div .whole-run role="img" aria-label="Throughput, faults and the states of nodes over time" {
            b { "operations " small { "up to " (number(peak)) "/s" } }
            (throughput)
            @if !record.windows.is_empty() { b { "faults" } (faults(record, span)) }
            @for (node, lane) in lanes.iter().take(MAX_NODES) {
                b { (record.names().name(*node)) }
                div {
                    @for (from, to, state) in lane.periods().into_iter().take(MAX_BARS) {
                        span class={ "is-" (state) } style=(span.style(from, to))
                            title={ (state) " from " (from) " to " (to) } { span { (state) } }
                    }
                }
            }
            small { span { (format!("{:.1} s", span.start.secs())) } span { (format!("{:.1} s", span.end.secs())) } }
        }
        p .legend {
            span { span .key.ok {} "ok" }
            span { span .key.fail {} "fail" }
            span { span .key.info {} "info" }
            @for state in ["leader", "up", "paused", "down", "crashed"] {
                @if lanes.values().any(|lane| lane.periods().iter().any(|(.., own)| *own == state)) {
                    span class={ "swatch is-" (state) } { (state) }
                }
            }
            a href=(crate::link::TIMELINE) {
                @if is_cut { "The timeline has the nodes and faults that do not fit here" } @else { "Zoom in" }
            }
        }
    })
}

/// The highest number of operations per second, and their outcomes as stacked areas.
fn throughput(record: &Record<'_>, span: Span) -> (u64, Html) {
    // Each count includes those that are drawn below it.
    let mut counts = [[0_u64; 3]; SLOTS];
    for op in record.history.ops() {
        let slot = (span.part(op.res_time().unwrap_or(op.inv_time())) * SLOTS as f64) as usize;
        let layer = match op.status() {
            Status::Ok => 0,
            Status::Fail => 1,
            Status::Info => 2,
        };
        for count in &mut counts[slot.min(SLOTS - 1)][layer..] {
            *count += 1;
        }
    }
    let most = counts.iter().map(|[.., all]| *all).max().unwrap_or(0).max(1);
    let area = |layer: usize| {
        let mut path = format!("M0 {HEIGHT}");
        for count in counts.iter().map(|counts| counts[layer]) {
            // Writing to a string cannot fail.
            let _ = write!(path, "V{}h1", HEIGHT - (count * HEIGHT).div_ceil(most));
        }
        path + &format!("V{HEIGHT}z")
    };
    let seconds = (span.end - span.start).as_secs_f64() / SLOTS as f64;
    let picture = html! {
        svg .outcomes viewBox={ "0 0 " (SLOTS) " " (HEIGHT) } preserveAspectRatio="none" aria-hidden="true" {
            @for (layer, class) in ["ok", "fail", "info"].into_iter().enumerate().rev() {
                path class=(class) d=(area(layer)) {}
            }
        }
    };
    ((most as f64 / seconds).ceil() as u64, picture)
}

fn faults(record: &Record<'_>, span: Span) -> Html {
    let faults = &record.windows[..record.windows.len().min(MAX_BARS)];
    let rows = windows::rows(faults, FAULT_ROWS);
    html! {
        div style={ "--rows:" (rows.iter().max().unwrap_or(&0) + 1) } {
            @for (fault, row) in faults.iter().zip(&rows) {
                span .is-fault style={ (span.style(fault.start, fault.stop)) ";--row:" (row) }
                    title=(inert::brief(fault.label(), 120)) {
                    span { (inert::brief(&fault.kind, 24)) }
                }
            }
        }
    }
}
