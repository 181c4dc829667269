//! The table of the calls between services that a hunt has seen.

use danso_record::hunt::CrashPoints;
use danso_record::inert;
use maud::{Html, html};

use super::points;

/// The section of the page; nothing if there are no calls, and no reason for that.
pub(super) fn section(table: &CrashPoints) -> Html {
    let lines = table.pair_summaries();
    html! {
        @if !lines.is_empty() {
            section #calls aria-labelledby="calls-title" {
                h2 #calls-title { "Calls between services" }
                @for line in lines { p { strong { (inert::clip(line, 400)) } } }
                @if !table.points.is_empty() { (points::rows(table, "calls-title")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::hunt::{CrashPoint, PointExperiments};

    use super::*;

    #[test]
    fn each_pair_of_services_has_a_line() {
        let call = |point: &str, injected| CrashPoint {
            point: point.to_owned(),
            during_load: true,
            possible: vec!["a".to_owned(), "b".to_owned()],
            trials: vec![PointExperiments {
                action: "a".to_owned(),
                injected,
                ..PointExperiments::default()
            }],
            ..CrashPoint::default()
        };
        let points =
            vec![call("app -> db GET <img>", 3), call("app -> db PUT", 0), call("app -> x PUT", 1)];
        let table = CrashPoints { points, ..CrashPoints::default() };
        let first = "app -> db: 1 of 2 calls tried, with 1 of their 4 actions; faults: 3";
        assert_eq!((&*table.pair_summaries()[0], table.untried_pairs()), (first, 3));
        assert!(table.pair_summaries()[2].starts_with("left out: lost messages"));
        assert!(section(&table).into_string().contains("GET &lt;img"));
    }
}
