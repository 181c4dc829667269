//! The rows of a saga in one lane for each service, with the faults behind them.

use danso_record::inert;
use danso_vocab::Timestamp;
use danso_vocab::codec::saga_row::{RowResult, SagaRow};
use maud::{Markup, html};

use super::{Entry, Event, SagaView, class};

/// Sizes, in pixels.
const LANE: usize = 30;
const BAR: usize = 20;
const BAND_ROW: usize = 18;
const AXIS: usize = 26;
const GAP: usize = 8;
const MAX_LABEL_CHARS: usize = 32;
const MAX_LANE_CHARS: usize = 14;

struct Bar<'v> {
    row: &'v SagaRow,
    label: String,
    tick: String,
    x: usize,
    lane: usize,
}

/// Where a fault begins and ends.
#[derive(Clone, Default)]
struct Band {
    label: String,
    start: usize,
    end: Option<usize>,
}

#[derive(Default)]
struct Layout<'v> {
    lanes: Vec<&'v str>,
    bars: Vec<Bar<'v>>,
    bands: Vec<Band>,
    width: usize,
}

fn text_width(text: &str) -> usize {
    text.chars().count() * 15 / 2 + 12
}

/// The time of an entry, without the day.
fn tick(entry: &Entry) -> String {
    let when = entry.when();
    let date = when.parse::<Timestamp>().ok().map(|date| format!("{date:.3}"));
    date.and_then(|date| Some(date.split_once('T')?.1.trim_end_matches('Z').to_owned()))
        .unwrap_or(when)
}

fn layout(view: &SagaView) -> Layout<'_> {
    let mut layout = Layout { width: GAP, ..Layout::default() };
    layout.bands.resize(if view.is_timed { view.faults.len() } else { 0 }, Band::default());
    for entry in &view.entries {
        let x = layout.width;
        match entry.event {
            Event::Begins(_) | Event::Heals(_) if !view.is_timed => continue,
            Event::Begins(at) => {
                let label = inert::brief(view.faults[at].label(), MAX_LABEL_CHARS);
                layout.bands[at] = Band { label, start: x, end: None };
            }
            Event::Heals(at) => {
                let band = &mut layout.bands[at];
                layout.width = x.max(band.start + text_width(&band.label));
                band.end = Some(layout.width);
            }
            Event::Row(ref row) if row.result == RowResult::Confirmed => continue,
            Event::Row(ref row) => {
                let known = layout.lanes.iter().position(|lane| *lane == row.service);
                let lane = known.unwrap_or(layout.lanes.len());
                layout.lanes.extend(known.is_none().then_some(&*row.service));
                let label = inert::brief(&row.step, MAX_LABEL_CHARS)
                    + match row.result {
                        RowResult::Failed => " ?",
                        RowResult::Refused | RowResult::NoEffect => " ✗",
                        RowResult::Missing => ": never",
                        _ => "",
                    };
                let tick = tick(entry);
                layout.width += text_width(&label).max(text_width(&tick) - GAP);
                layout.bars.push(Bar { row, label, tick, x, lane });
            }
        }
        layout.width += GAP;
    }
    let ends = layout.bands.iter().map(|band| band.start + text_width(&band.label));
    layout.width = ends.fold(layout.width, usize::max);
    layout
}

pub(super) fn render(view: &SagaView, number: usize) -> Markup {
    let Layout { lanes, bars, bands, width } = layout(view);
    let names: Vec<String> = lanes.iter().map(|name| inert::brief(name, MAX_LANE_CHARS)).collect();
    let left = names.iter().map(|name| text_width(name)).max().unwrap_or(0) + GAP;
    let top = BAND_ROW * bands.len() + GAP;
    let bottom = top + LANE * lanes.len();
    let (height, middle) = (bottom + AXIS, |lane: usize| top + LANE * lane + LANE / 2);
    let caption = "The rows in the order of the table. The time axis is not to scale.";
    html! {
        figure .timeline.saga aria-labelledby={ "rows-" (number) } {
            div .pane {
                svg .lanes width=(left) height=(height) viewBox={ "0 0 " (left) " " (height) } aria-hidden="true" {
                    @for (lane, name) in names.iter().enumerate() {
                        text x=(left - GAP) y=(middle(lane) + 4) text-anchor="end" { (name) }
                    }
                }
                div .scroller tabindex="0" role="group" aria-label="Rows by service, scrolls sideways" {
                    svg width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(caption) {
                        @for (row, band) in bands.iter().enumerate() {
                            @let length = band.end.unwrap_or(width) - band.start;
                            g .band {
                                rect .wash x=(band.start) y="0" width=(length) height=(bottom) {}
                                rect .cap x=(band.start) y=(BAND_ROW * row) width=(length) height=(BAND_ROW - 4) rx="2" {}
                                text x=(band.start + 5) y=(BAND_ROW * row + 11) { (band.label) }
                            }
                        }
                        @for (lane, name) in names.iter().enumerate() {
                            text .inlaid x="-8" y=(middle(lane) + 4) text-anchor="end" { (name) }
                            line .lane x1="0" x2=(width) y1=(middle(lane)) y2=(middle(lane)) {}
                        }
                        @for own in &bars { (bar(own, middle(own.lane), bottom)) }
                    }
                    @if let Some(marked) = bars.iter().find(|bar| !bar.row.problem.is_empty()) {
                        span .aim style={ "left:" (marked.x) "px" } {}
                    }
                }
            }
            figcaption id={ "rows-" (number) } { span { (caption) } }
        }
    }
}

fn bar(bar: &Bar<'_>, middle: usize, bottom: usize) -> Markup {
    let Bar { row, label, tick, x, .. } = bar;
    html! {
        @if !tick.is_empty() {
            line .tick x1=(x) x2=(x) y1=(middle) y2=(bottom + 5) {}
            text .time x=(x) y=(bottom + 19) { (tick) }
        }
        g .op.(class(row.result).unwrap_or("plain")).anomaly[!row.problem.is_empty()].never[row.result == RowResult::Missing] {
            title { (inert::clip(row, 400)) }
            rect x=(x) y=(middle - BAR / 2) width=(text_width(label)) height=(BAR) rx="4" {}
            text x=(x + 6) y=(middle + 4) { (label) }
        }
    }
}
