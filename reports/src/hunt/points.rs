//! [`CrashPoints`]: the points that the nodes of a hunt reached, and the faults injected at them.

use std::collections::BTreeSet;

use danso_record::inert;
use danso_vocab::compact::{CompactCollect, CompactSort};
use danso_vocab::point::{CallKind, Point};
use maud::{Markup, html};
use serde::Serialize;

/// The actions that cut the power.
const POWER_FAILURES: [&str; 3] = ["power-failure", "torn-writes", "posix"];

/// The table of all points.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CrashPoints {
    /// Why points are not recorded, if they are not.
    pub unavailable: Option<String>,
    /// The actions that the test allows at a point.
    pub actions: Vec<String>,
    /// The points, by service and name.
    pub points: Vec<CrashPoint>,
}

/// A point of one service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CrashPoint {
    /// The role of the nodes in the test file; empty if it has no roles.
    pub service: String,
    /// The kind of call and the file, as in `fsync wal/#.wal`.
    pub point: String,
    /// The number of runs that reached it.
    pub runs: u32,
    /// Whether it was reached during a load, when a fault can begin at it.
    pub during_load: bool,
    /// Whether a fault can begin at it in the first start of a node.
    pub first_start: bool,
    /// What was tried at it.
    pub trials: Vec<PointExperiments>,
    /// For a call between services, the actions that apply to it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub possible: Vec<String>,
}

/// The experiments with one action at a point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct PointExperiments {
    /// Identifies this action, role and situation at the point in every hunt.
    pub id: String,
    /// One of [`CrashPoints::actions`].
    pub action: String,
    /// What the node was, as in `leader`.
    pub role: String,
    /// What provoked the point, as in `restart`.
    pub situation: String,
    /// How often the fault was injected.
    pub injected: u32,
    /// How often the point was not reached again.
    pub missed: u32,
    /// The anomalies that it caused.
    pub anomalies: Vec<String>,
    /// Anomalies of unknown cause to which it was closest in time.
    pub suspected: BTreeSet<String>,
}

impl CrashPoint {
    /// The point, with its service if it has one.
    pub fn name(&self) -> String {
        match self.service.as_str() {
            // The name of a call has its service.
            service if service.is_empty() || !self.possible.is_empty() => self.point.clone(),
            service => format!("{service}: {}", self.point),
        }
    }

    /// How often this action was injected at it.
    pub fn injected(&self, action: &str) -> u32 {
        self.trials.iter().filter(|trials| trials.action == action).map(|t| t.injected).sum()
    }

    /// Whether any fault was injected at it.
    pub fn is_tried(&self) -> bool {
        self.trials.iter().any(|trials| trials.injected > 0)
    }

    fn is_missed(&self) -> bool {
        !self.is_tried() && self.trials.iter().any(|trials| trials.missed > 0)
    }

    /// Whether a hunt can inject a fault there.
    pub fn is_reachable(&self) -> bool {
        self.during_load || self.first_start || self.is_tried() || !self.possible.is_empty()
    }

    fn has_anomaly(&self) -> bool {
        self.trials.iter().any(|trials| trials.anomalies.len() + trials.suspected.len() > 0)
    }

    /// What happened, in a few words. `actions` are the allowed ones.
    pub fn result(&self, actions: &[String]) -> String {
        let suspected: BTreeSet<&str> =
            self.trials.iter().flat_map(|t| &t.suspected).map(String::as_str).collect_set();
        let lacks_power_failure = actions.iter().any(|action| POWER_FAILURES.contains(&&**action))
            && !self.point.parse::<Point>().is_ok_and(|point| point.call() == CallKind::Send)
            && POWER_FAILURES.iter().all(|action| self.injected(action) == 0);
        let failed = self.trials.iter().filter(|trials| !trials.anomalies.is_empty());
        let failed: BTreeSet<String> =
            failed.map(|t| format!("{} after {}", t.anomalies.join(", "), t.action)).collect_set();
        match () {
            () if !failed.is_empty() => Vec::from_iter(failed).join("; "),
            () if !suspected.is_empty() => {
                format!("suspected of {}", Vec::from_iter(suspected).join(", "))
            }
            () if self.is_tried() && lacks_power_failure => {
                "no anomaly, but no power failure yet".to_owned()
            }
            () if self.is_tried() => "no anomaly".to_owned(),
            () if self.is_missed() => "not reached again".to_owned(),
            () if self.is_reachable() => "not tried yet".to_owned(),
            () => "only before or after the load".to_owned(),
        }
    }

    /// The roles and situations in which faults were injected at it.
    fn circumstances(&self) -> String {
        let tried = self.trials.iter().filter(|trials| trials.injected > 0);
        let each: BTreeSet<String> = tried
            .map(|trials| match trials.role.as_str() {
                "any" => trials.situation.clone(),
                role => format!("{} ({role})", trials.situation),
            })
            .collect_set();
        Vec::from_iter(each).join("; ")
    }
}

impl CrashPoints {
    /// The number of points at which a fault was injected.
    pub fn tried(&self) -> usize {
        self.points.iter().filter(|point| point.is_tried()).count()
    }

    /// The allowed actions that were injected at no point.
    pub fn untried_actions(&self) -> Vec<&str> {
        let is_untried = |action: &&str| self.points.iter().all(|it| it.injected(action) == 0);
        self.actions.iter().map(String::as_str).filter(is_untried).collect()
    }

    /// The number of points at which a longer hunt would inject its first fault.
    pub fn pending(&self) -> usize {
        let is_pending = |it: &&CrashPoint| it.is_reachable() && !it.is_tried() && !it.is_missed();
        if self.actions.is_empty() { 0 } else { self.points.iter().filter(is_pending).count() }
    }

    fn by_service(&self) -> impl Iterator<Item = &[CrashPoint]> {
        self.points.chunk_by(|a, b| a.service == b.service)
    }

    /// A line for each service, if the test has roles.
    pub fn service_summaries(&self) -> Vec<String> {
        let line = |points: &[CrashPoint]| {
            let tried = points.iter().filter(|point| point.is_tried()).count();
            let faults: u32 = points.iter().flat_map(|it| &it.trials).map(|it| it.injected).sum();
            let (service, plural) = (&points[0].service, if faults == 1 { "" } else { "s" });
            format!("{service}: {tried} of {} tried, with {faults} fault{plural}", points.len())
        };
        self.by_service().filter(|points| !points[0].service.is_empty()).map(line).collect()
    }

    /// At most this many points, in order: equally many of each service, those with results first.
    pub fn excerpt(&self, count: usize) -> Vec<&CrashPoint> {
        let mut ranked = Vec::new();
        for points in self.by_service() {
            let mut own: Vec<_> = (ranked.len()..).zip(points).collect();
            own.compact_sort_by_key(|(_, it)| {
                (!it.has_anomaly(), !it.is_tried(), !it.is_reachable())
            });
            ranked.extend(own.into_iter().enumerate());
        }
        ranked.compact_sort_by_key(|(rank, _)| *rank);
        ranked.truncate(count);
        ranked.compact_sort_by_key(|(_, (position, _))| *position);
        ranked.into_iter().map(|(_, (_, point))| point).collect()
    }

    /// How thorough the hunt was, as in `29 of 33 crash points tried, 4 not reached again`.
    pub fn summary(&self) -> String {
        if let Some(why) = &self.unavailable {
            return format!("no crash points were recorded: {why}");
        }
        if self.points.is_empty() {
            return "no crash points: no node changed its data directory or wrote to a peer".into();
        }
        let mut words = format!("{} of {} crash points tried", self.tried(), self.points.len());
        let missed = self.points.iter().filter(|point| point.is_missed()).count();
        if missed > 0 {
            words += &format!(", {missed} not reached again");
        }
        let outside = self.points.iter().filter(|point| !point.is_reachable()).count();
        if outside > 0 {
            words += &format!(", {outside} only before or after the load");
        }
        if self.actions.is_empty() {
            words += "; the options of this hunt allow no fault at a point";
        }
        words
    }
}

/// The section of the page.
pub(super) fn section(table: &CrashPoints) -> Markup {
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
pub(super) fn rows(table: &CrashPoints, title: &str) -> Markup {
    let mut points: Vec<&CrashPoint> = table.points.iter().collect();
    points.compact_sort_by_key(|point| (!point.has_anomaly(), !point.is_reachable()));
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
