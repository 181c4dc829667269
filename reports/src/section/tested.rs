//! What was tested: how much the verdict means.

use danso_record::Record;
use maud::{Html, html};

use crate::layout::scroller;
use crate::tested;

pub(crate) fn render(record: &Record<'_>) -> Option<Html> {
    let missed = tested::not_reached(record);
    let left_out = record.plan.is_some_and(|plan| !plan.left_out.is_empty());
    let stats = record.judgement.findings.iter().flat_map(|finding| finding.stats.keys());
    let ignored: Vec<&str> =
        stats.filter_map(|name| name.strip_prefix(danso_record::stat::IGNORED)).collect();
    let table = html! {
        table { tbody {
            @for aspect in tested::aspects(record) {
                tr {
                    th scope="row" { (aspect.title) }
                    td .prose { (aspect.words.as_deref().unwrap_or(aspect.otherwise)) }
                }
            }
            @if !ignored.is_empty() { tr {
                th scope="row" { "ignored fields" }
                td .prose { details open[ignored.len() <= 12] {
                    summary { "They are times, or vary between serial runs. In a list, only the elements that vary are ignored." }
                    @for path in &ignored { div { code { (danso_record::inert::clip(path, 200)) } } }
                } }
            } }
            @if left_out || !missed.is_empty() { tr {
                th scope="row" { "not reached" }
                td .prose {
                    @for line in &missed { div { (line) } }
                    @if left_out { div { "the faults that " a href="#reproduce" { "the plan omits" } } }
                }
            } }
        } }
    };
    Some(scroller("What was tested", &table))
}
