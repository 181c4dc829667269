//! The page of two runs.

use danso_vocab::Time;
use maud::{Markup, html};

use super::rows::{self, Row};
use super::{Comparison, Side, settings};
use crate::browse::{address, page as whole};
use crate::inert;

/// The maximum number of entries of a long list that are shown.
const SHOWN: usize = 200;

pub(super) fn page(about: &Comparison<'_>) -> String {
    let section = |id: &str, title: &str, content: Markup| {
        html! { section aria-labelledby=(id) { h2 #(id) { (title) } (content) } }
    };
    let both = |of: &dyn Fn(&Side<'_>) -> Markup| {
        html! { div .sides { @for side in &about.sides { div { (of(side)) } } } }
    };
    let differences = match settings::differences(about) {
        Err(why) => html! { p .warning { (inert::clip(why, 300)) } },
        Ok(rows) if rows.is_empty() => html! { p .none { "Nothing: the plans are the same." } },
        Ok(rows) => table("Differences between the plans", "Setting", &rows),
    };
    let availability = rows::availability(about);
    let body = html! {
        h1 { "Two runs" }
        (section("verdicts", "Verdicts", both(&verdict)))
        (section("differences", "What was planned differently", differences))
        (section("counts", "Operations", table("Operations", "Operation", &rows::counts(about))))
        (section("waits", "How long they took", latencies(about)))
        @if !availability.is_empty() {
            (section("availability", "Availability during faults", html! {
                p .none { "The share of operations that were answered, half of them within the first time; the longest time in which clients waited and none got an answer; and the age of the oldest value that was read." }
                (table("Availability by kind of fault", "Active fault, clients of nodes", &availability))
            }))
        }
        (section("faults", "Faults", both(&faults)))
        (section("anomalies", "Anomalies", both(&anomalies)))
    };
    whole("two runs", None, body)
}

fn verdict(side: &Side<'_>) -> Markup {
    let run = side.run;
    html! {
        h3 { (run.state.badge()) " " a href=(address("/run/", &run.path)) { (inert::clip(&run.name, 80)) } }
        p .none { (run.began) " · seed " (run.seed.map_or_else(|| "–".to_owned(), |s| s.to_string())) " · " (run.lasted()) }
        p { (inert::clip(&run.reason, 600)) }
    }
}

/// A table with a column for each side.
fn table(label: &str, head: &str, rows: &[Row]) -> Markup {
    html! {
        div .scroller tabindex="0" role="region" aria-label=(label) {
            table {
                thead { tr { th { (head) } th { "One" } th { "Other" } } }
                tbody {
                    @for row in rows.iter().take(SHOWN) {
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
        @if rows.len() > SHOWN { p .none { (rows.len() - SHOWN) " more are left out." } }
    }
}

fn latencies(about: &Comparison<'_>) -> Markup {
    let rows = rows::waits(about);
    html! {
        @for (which, side) in ["one", "other"].iter().zip(&about.sides) {
            @if let Err(why) = &side.measured {
                p .warning { "Not known of the " (which) ": " (inert::clip(why, 300)) }
            }
        }
        @if !rows.is_empty() { (table("Waiting times of operations that succeeded", "Operation", &rows)) }
    }
}

fn faults(side: &Side<'_>) -> Markup {
    let at = |time: Option<Time>| {
        time.map_or_else(|| "never".to_owned(), |t| format!("{:.2} s", t.secs()))
    };
    html! {
        h3 { (inert::clip(&side.run.name, 80)) small { " " (side.faults.len()) " injected" } }
        @if side.faults.is_empty() { p .none { "none" } }
        ol .story {
            @for fault in side.faults.iter().take(SHOWN) {
                li {
                    time { (at(fault.start)) } strong { (inert::clip(&fault.kind, 40)) } " until " (at(fault.stop)) ": "
                    @if !fault.took_effect() { "no observed effect; " }
                    (inert::clip(&fault.effect, 160))
                }
            }
        }
    }
}

fn anomalies(side: &Side<'_>) -> Markup {
    html! {
        h3 { (inert::clip(&side.run.name, 80)) small { " " (side.anomalies.len()) " found" } }
        @if side.anomalies.is_empty() { p .none { "none" } }
        @for (name, because) in side.anomalies.iter().take(10) {
            article .card { h3 { span .name { (inert::clip(name, 80)) } } p .because { (inert::clip(because, 600)) } }
        }
    }
}
