//! The table of the crash points of a hunt.

use danso_record::hunt::{CrashPoint, CrashPoints};
use danso_record::inert;
use maud::{Html, html};

/// The section of the page.
pub(super) fn section(table: &CrashPoints) -> Html {
    html! {
        p { strong { (inert::clip(table.summary(), 600)) } }
        @for line in table.service_summaries() { p { (inert::clip(line, 200)) } }
        @if !table.points.is_empty() {
            p {
                "A crash point is a kind of call and its file or peer. A fault begins there before \
                 the call takes effect. The columns count the runs that reached it, and the \
                 injections of each action."
            }
            (rows(table, "points-title"))
        }
    }
}

/// The table, which the element with the id `title` names.
pub(super) fn rows(table: &CrashPoints, title: &str) -> Html {
    let mut points: Vec<&CrashPoint> = table.points.iter().collect();
    points.sort_by_key(|point| (!point.has_anomaly(), !point.is_reachable()));
    html! {
        div .scroller tabindex="0" role="group" aria-labelledby=(title) {
            table {
                thead { tr {
                    th scope="col" { "Point" }
                    th scope="col" { "Result" }
                    th .num scope="col" { "Runs" }
                    @for action in &table.actions {
                        th .num scope="col" { (inert::clip(action, 40)) }
                    }
                } }
                tbody {
                    @for point in points {
                        @let result = inert::clip(point.result(&table.actions), 300);
                        tr {
                            th scope="row" { code { (inert::clip(point.name(), 200)) } }
                            td .how {
                                @if point.has_anomaly() { strong { (result) } }
                                @else if point.is_tried() { (result) }
                                @else { small { (result) } }
                                @if point.is_tried() {
                                    @let tried = inert::clip(point.circumstances(), 400);
                                    br; small { "tried during " (tried) }
                                }
                            }
                            td .num { (point.runs) }
                            @for action in &table.actions {
                                @let count = point.injected(action);
                                td .num { @if count == 0 { small { "–" } } @else { (count) } }
                            }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::hunt::PointExperiments;

    use super::*;

    #[test]
    fn every_point_says_what_happened() {
        let point = |name: &str, during_load, injected, missed, anomalies: &[&str]| CrashPoint {
            point: name.to_owned(),
            during_load,
            trials: vec![PointExperiments {
                action: "kill".to_owned(),
                injected,
                missed,
                anomalies: anomalies.iter().map(ToString::to_string).collect(),
                ..PointExperiments::default()
            }],
            ..CrashPoint::default()
        };
        let points = vec![
            point("write <img>", true, 2, 1, &[]),
            point("rename a", true, 1, 0, &["lost-element"]),
            point("unlink a", true, 0, 2, &[]),
            point("fsync a", true, 0, 0, &[]),
            point("mkdir a", false, 0, 0, &[]),
        ];
        let table = CrashPoints { unavailable: None, actions: vec!["kill".to_owned()], points };
        let results: Vec<String> =
            table.points.iter().map(|it| it.result(&table.actions)).collect();
        let outside = "only before or after the load";
        let failed = "lost-element after kill";
        assert_eq!(results, ["no anomaly", failed, "not reached again", "not tried yet", outside]);
        let summary = format!("2 of 5 crash points tried, 1 not reached again, 1 {outside}");
        assert_eq!(table.summary(), summary);
        let page = section(&table).into_string();
        assert!(page.find("rename a") < page.find("write &lt;img") && !page.contains("<img"));
        assert!(table.points[0].result(&["posix".to_owned()]).ends_with("no power failure yet"));
        let mut roles = table.clone();
        roles.points[3].service = "web".to_owned();
        roles.points.pop();
        let names: Vec<String> = roles.excerpt(2).into_iter().map(CrashPoint::name).collect();
        assert_eq!(names, ["rename a", "web: fsync a"]);
        assert_eq!(roles.service_summaries(), ["web: 0 of 1 tried, with 0 faults"]);
        let unavailable = CrashPoints { unavailable: Some("no seccomp".to_owned()), ..table };
        assert!(unavailable.summary().ends_with("recorded: no seccomp"));
    }
}
