//! [`PointTally`]: all points that were reached, and what was tried at them. The corpus stores it.

use std::collections::{BTreeMap, BTreeSet};

use danso_reports::hunt::{CrashPoint, PointTrials};
use danso_vocab::Plan;
use serde::{Deserialize, Serialize};

use super::site::{Experiment, PointAction, Role, Site};

/// The maximum number of points of a service; more are ignored.
const MAX_POINTS: usize = 2_000;

/// The rows, by service and point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PointTally(BTreeMap<String, BTreeMap<String, Row>>);

/// What is known about a point.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Row {
    /// The number of runs that reached it.
    pub(super) runs: u32,
    /// Whether one of them did during its load.
    pub(super) during_load: bool,
    pub(super) cells: Vec<Cell>,
}

/// The experiments at a point that differ only in their occurrence and their settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Cell {
    pub(super) action: PointAction,
    pub(super) role: Role,
    pub(super) situation: String,
    /// The name of the test.
    pub(super) test: String,
    /// Whether the cluster had one node. Such a node may not wait for others where it should.
    pub(super) single_node: bool,
    pub(super) injected: u32,
    pub(super) missed: u32,
    /// The anomalies that followed.
    pub(super) anomalies: BTreeSet<String>,
    /// Those in runs that have not ended yet.
    #[serde(skip)]
    pub(super) pending: u32,
}

impl Cell {
    /// The experiments that have happened or will happen soon.
    pub(super) fn tries(&self) -> u32 {
        self.injected + self.pending
    }
}

/// The situation of a site as cells name it.
pub(super) fn situation_name(site: &Site) -> String {
    match &site.opened_by {
        Some(_) => format!("{}, in a new file", site.situation),
        None => site.situation.to_string(),
    }
}

impl PointTally {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Counts a run that reached a point.
    pub(super) fn add_reached(&mut self, service: &str, point: String, during_load: bool) {
        let rows = self.0.entry(service.to_owned()).or_default();
        if rows.len() < MAX_POINTS || rows.contains_key(&point) {
            let row = rows.entry(point).or_default();
            row.runs += 1;
            row.during_load |= during_load;
        }
    }

    /// All rows, with their service and point.
    pub(super) fn rows(&self) -> impl Iterator<Item = (&str, &str, &Row)> {
        self.0.iter().flat_map(|(service, rows)| {
            rows.iter().map(move |(point, row)| (service.as_str(), point.as_str(), row))
        })
    }

    /// The row of the point of a site.
    pub(super) fn row(&self, site: &Site) -> Option<&Row> {
        self.0.get(&site.service)?.get(&site.point.to_string())
    }

    /// The cell of an experiment in a run of `plan`.
    pub(super) fn cell(&mut self, experiment: &Experiment, plan: &Plan) -> &mut Cell {
        let Experiment { site, action, .. } = experiment;
        let new = Cell {
            action: *action,
            role: site.role,
            situation: situation_name(site),
            test: plan.name.clone(),
            single_node: plan.target.nodes() == 1,
            injected: 0,
            missed: 0,
            anomalies: BTreeSet::new(),
            pending: 0,
        };
        let rows = self.0.entry(site.service.clone()).or_default();
        let cells = &mut rows.entry(site.point.to_string()).or_default().cells;
        let same = |cell: &Cell| {
            (cell.action, cell.role, cell.single_node) == (new.action, new.role, new.single_node)
                && (&cell.situation, &cell.test) == (&new.situation, &new.test)
        };
        let i = cells.iter().position(same).unwrap_or(cells.len());
        if i == cells.len() {
            cells.push(new);
        }
        &mut cells[i]
    }

    /// The table as reports show it.
    pub(super) fn report(&self) -> Vec<CrashPoint> {
        let point = |(service, point, row): (&str, &str, &Row)| CrashPoint {
            service: service.to_owned(),
            point: point.to_owned(),
            runs: row.runs,
            during_load: row.during_load,
            trials: trials(&row.cells),
        };
        let mut points: Vec<CrashPoint> = self.rows().map(point).collect();
        // The calls on one file belong together.
        let file = |point: &str| point.split_once(' ').map(|(_, file)| file.to_owned());
        points.sort_by_cached_key(|row| (row.service.clone(), file(&row.point)));
        points
    }
}

/// The sums of these cells over all tests and sizes of clusters.
fn trials(cells: &[Cell]) -> Vec<PointTrials> {
    let mut sums = BTreeMap::new();
    for cell in cells.iter().filter(|cell| cell.injected + cell.missed > 0) {
        let key = (cell.action, &cell.situation, cell.role);
        let sum = sums.entry(key).or_insert_with(|| PointTrials {
            action: cell.action.word().to_owned(),
            role: cell.role.word().to_owned(),
            situation: cell.situation.clone(),
            ..PointTrials::default()
        });
        sum.injected += cell.injected;
        sum.missed += cell.missed;
        sum.anomalies.extend(cell.anomalies.iter().cloned());
        sum.anomalies.sort();
        sum.anomalies.dedup();
    }
    sums.into_values().collect()
}
