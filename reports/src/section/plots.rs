//! The context of the anomalies: latencies, rates and outcomes over time, with faults in the
//! background.

use std::time::Duration;

use danso_record::Record;
use danso_record::notes::roughly;
use maud::{Html, html};

use crate::layout::scroller;
use crate::plot::{self, Backdrop, Plot};

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    if record.history.is_empty() {
        return None;
    }
    let Some(backdrop) = Backdrop::new(record) else {
        return Some(html! { p .none { "The history has no timestamps, so there are no plots." } });
    };
    let plots = plot::all(record, &backdrop);
    let folded = plots.iter().filter(|plot| plot.folded).count();
    Some(html! {
        @if backdrop.end() < record.history.end().secs() {
            p { "The plots show the first " (roughly(Duration::from_secs_f64(backdrop.end()))) ", with the load. "
                "The run then waited, and ended after " (roughly(record.history.end().since_start())) "." }
        }
        p .legend {
            span { span .key.ok {} "ok" }
            span { span .key.info {} "info: unknown" }
            span { span .key.fail {} "fail: had no effect" }
            @if backdrop.has_windows() { span .swatch.window { "active fault" } }
            @if backdrop.has_crashes() { span .swatch.crash { "a node crashed" } }
        }
        @for plot in plots.iter().filter(|plot| !plot.folded) { (figure(plot)) }
        @if folded > 0 {
            details {
                summary { (folded) " more latency plots" }
                @for plot in plots.iter().filter(|plot| plot.folded) { (figure(plot)) }
            }
        }
    })
}

fn figure(plot: &Plot) -> Html {
    html! {
        figure {
            h3 { (plot.title) }
            @if let Some(legend) = &plot.legend { (legend) }
            @if !plot.svg.is_empty() {
                // The library escapes text; everything else in it comes from danso.
                (scroller(&plot.title, &Html::from_already_escaped(plot.svg.clone())))
            }
            @if !plot.caption.is_empty() { figcaption { (plot.caption) } }
            @if let Some(more) = &plot.more { (more) }
        }
    }
}
