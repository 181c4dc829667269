//! [`CrashPoints`]: the points that the nodes of a hunt reached, and the faults injected at them.

use std::collections::BTreeSet;

use danso_vocab::point::{CallKind, Point};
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

    /// Whether a fault at it has caused an anomaly, or is suspected of one.
    pub fn has_anomaly(&self) -> bool {
        self.trials.iter().any(|trials| trials.anomalies.len() + trials.suspected.len() > 0)
    }

    /// What happened, in a few words. `actions` are the allowed ones.
    pub fn result(&self, actions: &[String]) -> String {
        let suspected: BTreeSet<&str> =
            self.trials.iter().flat_map(|t| &t.suspected).map(String::as_str).collect();
        let lacks_power_failure = actions.iter().any(|action| POWER_FAILURES.contains(&&**action))
            && !self.point.parse::<Point>().is_ok_and(|point| point.call() == CallKind::Send)
            && POWER_FAILURES.iter().all(|action| self.injected(action) == 0);
        let failed = self.trials.iter().filter(|trials| !trials.anomalies.is_empty());
        let failed: BTreeSet<String> =
            failed.map(|t| format!("{} after {}", t.anomalies.join(", "), t.action)).collect();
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
    pub fn circumstances(&self) -> String {
        let tried = self.trials.iter().filter(|trials| trials.injected > 0);
        let each: BTreeSet<String> = tried
            .map(|trials| match trials.role.as_str() {
                "any" => trials.situation.clone(),
                role => format!("{} ({role})", trials.situation),
            })
            .collect();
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
            own.sort_by_key(|(_, it)| (!it.has_anomaly(), !it.is_tried(), !it.is_reachable()));
            ranked.extend(own.into_iter().enumerate());
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.truncate(count);
        ranked.sort_by_key(|(_, (position, _))| *position);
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
