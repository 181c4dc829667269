//! [`PointTally`]: all points that were reached, and what was tried at them. The corpus stores it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::hunt::{CrashPoint, PointExperiments};
use danso_vocab::Plan;
use danso_vocab::point::Point;
use serde::{Deserialize, Serialize};

use crate::experiment::site::{Experiment, PointAction, Role, Site};
use crate::keep::focus::{Focus, identity};

/// The maximum number of points of a service; more are ignored.
const MAX_POINTS: usize = 2_000;

/// A corpus forgets a point that this many hunts in a row have not reached.
pub(crate) const MAX_IDLE_HUNTS: u32 = 30;

/// The rows, by service and point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct PointTally {
    services: BTreeMap<String, BTreeMap<String, Row>>,
    #[serde(skip)]
    pub(crate) focus: Focus,
}

/// What is known about a point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Row {
    /// The number of runs that reached it.
    pub(crate) runs: u32,
    /// Whether one of them did during its load.
    pub(crate) during_load: bool,
    pub(crate) cells: Vec<Cell>,
    /// Only for a call between services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) call: Option<CallFacts>,
    /// The number of hunts since the last one that reached it.
    #[serde(default)]
    idle_hunts: u32,
    /// What earlier hunts know about it. It only orders the work.
    #[serde(skip)]
    earlier: Option<Box<Row>>,
}

/// What is known about a call between services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct CallFacts {
    pub(crate) has_effect: bool,
    pub(crate) is_answered: bool,
    /// Whether a node makes it while it starts.
    pub(crate) during_start: bool,
    /// By the name of a test, how often the recent loads made it per minute.
    pub(crate) rates: BTreeMap<String, u64>,
    /// If it writes, the longest period at which this hunt has seen its callee polled.
    #[serde(skip)]
    pub(crate) poll_period: Option<Duration>,
}

impl Row {
    /// Whether an earlier hunt found an anomaly after this action.
    pub(crate) fn has_failed_before(&self, action: PointAction) -> bool {
        let mut cells = self.earlier.iter().flat_map(|row| &row.cells);
        cells.any(|cell| cell.action == action && !cell.anomalies.is_empty())
    }

    /// How often earlier hunts tried this action at a site without an anomaly.
    pub(crate) fn earlier_passes(&self, site: &Site, action: PointAction) -> u32 {
        let cells = self.earlier.iter().flat_map(|row| &row.cells);
        let alike = cells
            .filter(|it| (it.action, it.role) == (action, site.role) && it.anomalies.is_empty());
        alike.filter(|cell| cell.situation == situation_name(site)).map(Cell::tries).sum()
    }

    fn add_earlier(&mut self) {
        let Some(earlier) = self.earlier.take() else { return };
        if self.runs == 0 {
            (self.call, self.idle_hunts) =
                (earlier.call.clone(), earlier.idle_hunts.saturating_add(1));
        }
        self.combine(*earlier, u32::saturating_add);
    }

    fn combine(&mut self, other: Row, count: fn(u32, u32) -> u32) {
        self.runs = count(self.runs, other.runs);
        self.during_load |= other.during_load;
        for old in other.cells {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.is_like(&old)) else {
                self.cells.push(old);
                continue;
            };
            cell.injected = count(cell.injected, old.injected);
            cell.missed = count(cell.missed, old.missed);
            cell.anomalies.extend(old.anomalies);
            cell.suspected.extend(old.suspected);
        }
    }

    /// How often this action was tried, will be, or has waited for the point in vain.
    pub(crate) fn attempts(&self, action: PointAction) -> u32 {
        let cells = self.cells.iter().filter(|cell| cell.action == action);
        cells.map(|cell| cell.tries() + cell.missed).sum()
    }
}

/// The experiments at a point that differ only in their occurrence and their settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Cell {
    pub(crate) action: PointAction,
    pub(crate) role: Role,
    pub(crate) situation: String,
    /// The name of the test.
    pub(crate) test: String,
    /// Whether the cluster had one node. Such a node may not wait for others where it should.
    pub(crate) single_node: bool,
    /// Whether they had no follow-ups.
    #[serde(default)]
    pub(crate) brief: bool,
    pub(crate) injected: u32,
    pub(crate) missed: u32,
    /// The anomalies that they caused, and those for which they are only the best guess.
    pub(crate) anomalies: BTreeSet<String>,
    #[serde(default)]
    pub(crate) suspected: BTreeSet<String>,
    /// Those in runs that have not ended yet.
    #[serde(skip)]
    pub(crate) pending: u32,
}

impl Cell {
    /// Whether both count the same experiments.
    fn is_like(&self, other: &Cell) -> bool {
        (self.action, self.role, self.single_node) == (other.action, other.role, other.single_node)
            && (&self.situation, &self.test, self.brief)
                == (&other.situation, &other.test, other.brief)
    }

    /// The experiments that have happened or will happen soon.
    pub(crate) fn tries(&self) -> u32 {
        self.injected + self.pending
    }
}

/// The situation of a site as cells name it.
pub(crate) fn situation_name(site: &Site) -> String {
    match &site.opened_by {
        Some(_) => format!("{}, in a new file", site.situation),
        None => site.situation.to_string(),
    }
}

impl PointTally {
    pub(crate) fn is_empty(&self) -> bool {
        self.rows().next().is_none()
    }

    /// Lets the counts begin at zero, since the system may have changed.
    pub(crate) fn begin_hunt(&mut self) {
        let rows = self.services.values_mut().flat_map(BTreeMap::values_mut);
        for row in rows {
            let earlier = std::mem::take(row);
            row.call = earlier.call.as_ref().map(|_| CallFacts::default());
            row.earlier = Some(Box::new(earlier));
        }
    }

    /// The sums of this hunt and the earlier ones, which a corpus stores.
    pub(crate) fn with_earlier(&self) -> PointTally {
        let mut all = self.clone();
        all.services.values_mut().flat_map(BTreeMap::values_mut).for_each(Row::add_earlier);
        all.services.retain(|_, rows| {
            rows.retain(|_, row| row.idle_hunts < MAX_IDLE_HUNTS);
            !rows.is_empty()
        });
        all
    }

    /// Adds the table of another corpus, which may include the same hunts.
    pub(crate) fn merge(&mut self, other: PointTally) {
        for (service, rows) in other.services {
            let own = self.services.entry(service).or_default();
            for (point, row) in rows {
                let own = own.entry(point).or_insert_with(|| row.clone());
                own.idle_hunts = own.idle_hunts.min(row.idle_hunts);
                own.combine(row, u32::max);
            }
        }
    }

    /// Counts a run that reached a point.
    pub(crate) fn add_reached(&mut self, service: &str, point: String, during_load: bool) {
        self.reach(service, point, during_load);
    }

    /// The same for a call between services. Returns its facts, unless there are too many points.
    pub(crate) fn add_call(
        &mut self,
        service: &str,
        point: &Point,
        during_load: bool,
    ) -> Option<&mut CallFacts> {
        Some(self.reach(service, point.to_string(), during_load)?.call.get_or_insert_default())
    }

    fn reach(&mut self, service: &str, point: String, during_load: bool) -> Option<&mut Row> {
        let rows = self.services.entry(service.to_owned()).or_default();
        let is_full = || rows.values().filter(|row| row.runs > 0).count() >= MAX_POINTS;
        if rows.len() >= MAX_POINTS && !rows.contains_key(&point) && is_full() {
            return None;
        }
        let row = rows.entry(point).or_default();
        row.runs += 1;
        row.during_load |= during_load;
        Some(row)
    }

    /// Halves the rates of all calls in a test, before those of its latest run are added.
    pub(crate) fn age_rates(&mut self, test: &str) {
        let calls = self.services.values_mut().flat_map(BTreeMap::values_mut);
        calls.filter_map(|row| row.call.as_mut()?.rates.get_mut(test)).for_each(|rate| *rate /= 2);
    }

    /// The rows of system calls, with their service and point.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (&str, &str, &Row)> {
        self.all_rows().filter(|(.., row)| row.call.is_none())
    }

    /// Those of calls between services.
    pub(crate) fn calls(&self) -> impl Iterator<Item = (&str, &str, &Row)> {
        self.all_rows().filter(|(.., row)| row.call.is_some())
    }

    fn all_rows(&self) -> impl Iterator<Item = (&str, &str, &Row)> {
        self.services.iter().flat_map(|(service, rows)| {
            rows.iter().map(move |(point, row)| (service.as_str(), point.as_str(), row))
        })
    }

    /// All points that were reached.
    pub(crate) fn points(&self) -> Vec<Point> {
        self.rows().filter_map(|(_, point, _)| point.parse().ok()).collect()
    }

    /// The number of experiments on a service, whether or not they reached their points.
    pub(crate) fn attempts(&self, service: &str) -> u32 {
        let rows = self.services.get(service).into_iter().flat_map(BTreeMap::values);
        let rows = rows.filter(|row| row.call.is_none());
        rows.flat_map(|row| &row.cells).map(|cell| cell.tries() + cell.missed).sum()
    }

    /// Records the cause of these anomalies, which replaces all guesses.
    pub(crate) fn confirm(&mut self, cause: &Experiment, plan: &Plan, names: &BTreeSet<String>) {
        for row in self.services.values_mut().flat_map(BTreeMap::values_mut) {
            row.cells.iter_mut().for_each(|cell| cell.suspected.retain(|it| !names.contains(it)));
        }
        self.cell(cause, plan).anomalies.extend(names.iter().cloned());
    }

    /// The row of the point of a site.
    pub(crate) fn row(&self, site: &Site) -> Option<&Row> {
        self.services.get(&site.service)?.get(&site.point.to_string())
    }

    /// The cell of an experiment in a run of `plan`.
    pub(crate) fn cell(&mut self, experiment: &Experiment, plan: &Plan) -> &mut Cell {
        let Experiment { site, action, .. } = experiment;
        let new = Cell {
            action: *action,
            role: site.role,
            situation: situation_name(site),
            test: plan.name.clone(),
            single_node: plan.target.nodes() == 1,
            brief: experiment.is_brief,
            injected: 0,
            missed: 0,
            anomalies: BTreeSet::new(),
            suspected: BTreeSet::new(),
            pending: 0,
        };
        let rows = self.services.entry(site.service.clone()).or_default();
        let cells = &mut rows.entry(site.point.to_string()).or_default().cells;
        let i = cells.iter().position(|cell| cell.is_like(&new)).unwrap_or(cells.len());
        if i == cells.len() {
            cells.push(new);
        }
        &mut cells[i]
    }

    /// The table as reports show it.
    pub(crate) fn report(&self) -> Vec<CrashPoint> {
        let mut points: Vec<CrashPoint> =
            self.rows().filter(|(.., row)| row.runs > 0).map(reported).collect();
        // The calls on one file belong together.
        let file = |point: &str| point.split_once(' ').map(|(_, file)| file.to_owned());
        points.sort_by_cached_key(|row| (row.service.clone(), file(&row.point)));
        points
    }
}

/// A row as reports show it.
pub(crate) fn reported((service, point, row): (&str, &str, &Row)) -> CrashPoint {
    CrashPoint {
        service: service.to_owned(),
        point: point.to_owned(),
        runs: row.runs,
        during_load: row.during_load,
        trials: experiments(service, point, &row.cells),
        ..CrashPoint::default()
    }
}

/// The identity of the experiments with an action at a site, as reports have it.
pub(crate) fn identity_at(site: &Site, action: PointAction) -> u64 {
    identity(&[
        &site.service,
        &site.point.to_string(),
        &situation_name(site),
        site.role.word(),
        action.word(),
    ])
}

/// The sums of these cells over all tests and sizes of clusters.
fn experiments(service: &str, point: &str, cells: &[Cell]) -> Vec<PointExperiments> {
    let mut sums = BTreeMap::new();
    for cell in cells.iter().filter(|cell| cell.injected + cell.missed > 0) {
        let key = (cell.action, &cell.situation, cell.role);
        let sum = sums.entry(key).or_insert_with(|| PointExperiments {
            id: format!(
                "{:016x}",
                identity(&[service, point, &cell.situation, cell.role.word(), cell.action.word()])
            ),
            action: cell.action.word().to_owned(),
            role: cell.role.word().to_owned(),
            situation: cell.situation.clone(),
            ..PointExperiments::default()
        });
        sum.injected += cell.injected;
        sum.missed += cell.missed;
        sum.anomalies.extend(cell.anomalies.iter().cloned());
        sum.anomalies.sort();
        sum.anomalies.dedup();
        sum.suspected.extend(cell.suspected.iter().cloned());
    }
    sums.into_values().collect()
}
