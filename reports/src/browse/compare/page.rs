//! The page of two runs.

use danso_record::inert;
use danso_vocab::Time;
use maud::{Html, html};

use super::rows::{self, ComparisonRow};
use super::{Comparison, Side, settings};
use crate::browse::{address, page as whole};

/// The maximum number of entries of a long list that are shown.
const MAX_ROWS: usize = 200;
/// The maximum number of anomalies that are described for each run.
const MAX_ANOMALIES: usize = 10;

pub(super) fn page(about: &Comparison<'_>) -> String {
    let section = |id: &str, title: &str, content: Html| {
        html! { section aria-labelledby=(id) { h2 #(id) { (title) } (content) } }
    };
    let both = |of: &dyn Fn(&Side<'_>) -> Html| {
        html! { div .sides { @for side in &about.sides { div { (of(side)) } } } }
    };
    let differences = match settings::differences(about, settings::Injections::Listed) {
        Err(why) => html! { p .warning { (inert::clip(why, 300)) } },
        Ok(rows) if rows.is_empty() => html! { p .none { "The plans are identical." } },
        Ok(rows) => table("Differences between the plans", "Setting", &rows),
    };
    let availability = rows::availability(about).concat();
    let body = html! {
        h1 { "Two runs" }
        (section("verdicts", "Verdicts", both(&verdict)))
        (section("differences", "Differences between the plans", differences))
        (section("counts", "Operations", table("Operations", "Operation", &rows::counts(about))))
        (section("waits", "Latency", latency_table(about)))
        @if !availability.is_empty() {
            (section("availability", "Availability during faults", html! {
                p .none { "Each cell shows the share of answered operations, their median latency, the longest pause without any answer, and the age of the oldest value read." }
                (table("Availability by kind of fault", "Active fault, clients of nodes", &availability))
            }))
        }
        (section("faults", "Faults", both(&faults)))
        (section("anomalies", "Anomalies", both(&anomalies)))
    };
    whole("two runs", None, body)
}

fn verdict(side: &Side<'_>) -> Html {
    let run = side.run;
    html! {
        h3 { (run.state.badge()) " " a href=(address("/run/", &run.path)) { (inert::clip(&run.name, 80)) } }
        p .none { (run.began) " · seed " (run.seed.map_or_else(|| "–".to_owned(), |s| s.to_string())) " · " (run.lasted()) }
        p { (inert::clip(&run.reason, 600)) }
    }
}

/// A table with a column for each side.
fn table(label: &str, head: &str, rows: &[ComparisonRow]) -> Html {
    html! {
        div .scroller tabindex="0" role="group" aria-label=(label) {
            table {
                thead { tr { th { (head) } th { "First run" } th { "Second run" } } }
                tbody {
                    @for row in rows.iter().take(MAX_ROWS) {
                        tr {
                            td .value { (inert::clip(&row.name, 120)) }
                            @for cell in &row.cells {
                                td .value {
                                    @match cell {
                                        Some(cell) => (inert::clip(cell, 200)),
                                        None => span .none { "none" },
                                    }
                                }
                            }
                        }
                    }
                }
            }
        }
        @if rows.len() > MAX_ROWS { p .none { (rows.len() - MAX_ROWS) " more rows are omitted." } }
    }
}

fn latency_table(about: &Comparison<'_>) -> Html {
    let rows = rows::latencies(about);
    html! {
        @for (which, side) in ["first", "second"].iter().zip(&about.sides) {
            @if let Err(why) = &side.measured {
                p .warning { "Not available for the " (which) " run: " (inert::clip(why, 300)) }
            }
        }
        @if !rows.is_empty() { (table("Latency of successful operations", "Operation", &rows)) }
    }
}

fn faults(side: &Side<'_>) -> Html {
    let at = |time: Option<Time>| {
        time.map_or_else(|| "never".to_owned(), |t| format!("{:.2} s", t.secs()))
    };
    html! {
        h3 { (inert::clip(&side.run.name, 80)) small { " " (side.faults.len()) " injected" } }
        @if side.faults.is_empty() { p .none { "none" } }
        ol .story {
            @for fault in side.faults.iter().take(MAX_ROWS) {
                li {
                    time { (at(fault.start)) } strong { (inert::clip(&fault.kind, 40)) } " until " (at(fault.stop)) ": "
                    @if !fault.took_effect() { "no observed effect; " }
                    (inert::clip(&fault.effect, 160))
                }
            }
        }
    }
}

fn anomalies(side: &Side<'_>) -> Html {
    let count = side.run.anomaly_count.showing(MAX_ANOMALIES);
    html! {
        h3 { (inert::clip(&side.run.name, 80)) small { " " (count) @if !count.is_partial() { " found" } } }
        @if side.anomalies.is_empty() { p .none { "none" } }
        @for (name, because) in side.anomalies.iter().take(MAX_ANOMALIES) {
            article .card { h3 { span .name { (inert::clip(name, 80)) } } p .because { (inert::clip(because, 600)) } }
        }
    }
}
