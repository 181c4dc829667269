//! [`Priorities`]: which experiment comes next. There are far more than a hunt has time for, so each
//! gets a value: a weight for how often such experiments find bugs, which falls with every similar one
//! that was made. The cost of a choice is linear in the sites of all setups.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Plan, Rng};

use crate::hunt::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::hunt::tally::{Cell, PointTally, situation_name};

/// The latest occurrence that is tried.
const MAX_NTH: u64 = 12;
/// Words in the names of the files that a system must write before it acknowledges an operation.
const LOG_WORDS: [&str; 4] = ["wal", "log", "journal", "aof"];
/// Workloads whose data expires or is replaced within seconds, so that they seldom show lost writes.
const TRANSIENT: [&str; 3] = ["lease", "lock", "leader"];

/// What a choice is to achieve. Each aim would leave no time for the other, so they take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aim {
    /// Every site, rare points first. Such bugs damage files, whatever the workload is.
    EverySite,
    /// The points that every operation passes, with every action and role in every test. Such bugs
    /// break the promise of one kind of operation.
    EveryTest,
}

/// The values of the experiments in one cluster.
pub(super) struct Priorities<'a> {
    tally: &'a PointTally,
    plan: &'a Plan,
    sites: &'a BTreeMap<Site, Reach>,
    /// The situations that reach a point that no other one reaches.
    special: BTreeSet<&'a Situation>,
    /// The number of situations that reach each point.
    spread: BTreeMap<&'a Point, usize>,
    /// The files that are removed again, and neither synced nor renamed: no start will read them.
    scratch: BTreeSet<&'a str>,
    /// The tries at files with each name, in any folder.
    by_file: BTreeMap<&'a str, u32>,
    /// The tries of each action anywhere.
    by_action: BTreeMap<PointAction, u32>,
    /// The tries of each action and role during the load of this test, with this size of cluster.
    in_test: BTreeMap<(PointAction, Role), u32>,
}

/// `1 / (1 + count)`.
fn decay(count: u32) -> f64 {
    1.0 / f64::from(count + 1)
}

impl<'a> Priorities<'a> {
    pub(super) fn new(
        tally: &'a PointTally,
        plan: &'a Plan,
        sites: &'a BTreeMap<Site, Reach>,
    ) -> Priorities<'a> {
        let reached: BTreeSet<_> = sites.keys().map(|s| (&s.point, &s.situation)).collect();
        let mut spread = BTreeMap::new();
        reached.iter().for_each(|(point, _)| *spread.entry(*point).or_default() += 1);
        let special = reached.iter().filter(|(point, _)| spread[point] == 1).map(|(_, s)| *s);
        let special = special.collect();
        let (mut by_action, mut in_test) = (BTreeMap::new(), BTreeMap::new());
        let load = Situation::Load.to_string();
        for cell in tally.rows().flat_map(|(_, _, row)| &row.cells) {
            *by_action.entry(cell.action).or_default() += cell.tries();
            let has_size = cell.single_node == (plan.target.nodes() == 1);
            if cell.situation == load && cell.test == plan.name && has_size {
                *in_test.entry((cell.action, cell.role)).or_default() += cell.tries();
            }
        }
        let mut by_file = BTreeMap::new();
        for (_, point, row) in tally.rows() {
            *by_file.entry(base_name(point)).or_default() +=
                row.cells.iter().map(Cell::tries).sum::<u32>();
        }
        let files = |calls: &[CallKind]| -> BTreeSet<&str> {
            let points = sites.keys().map(|site| &site.point);
            points.filter(|point| calls.contains(&point.call())).map(Point::name).collect()
        };
        let kept = files(&[CallKind::Fsync, CallKind::Rename, CallKind::Link]);
        let scratch = &(&files(&[CallKind::Create]) & &files(&[CallKind::Unlink])) - &kept;
        // A system that never syncs relies on the page cache for all its files.
        let scratch = if files(&[CallKind::Fsync]).is_empty() { BTreeSet::new() } else { scratch };
        Priorities { tally, plan, sites, special, spread, scratch, by_file, by_action, in_test }
    }

    /// The most valuable experiment with one of these actions, and its value. `factor` scales the
    /// values of a site.
    pub(super) fn best(
        &self,
        aim: Aim,
        actions: &[PointAction],
        factor: &dyn Fn(&Site) -> f64,
        rng: &mut Rng,
    ) -> Option<(f64, Experiment)> {
        let mut best = (0.0, None);
        for (site, reach) in self.sites {
            let cells = self.tally.row(site).map_or(&[][..], |row| &row.cells);
            let (situation, is_single) = (situation_name(site), self.plan.target.nodes() == 1);
            let is_here = |cell: &&Cell| {
                (cell.role, cell.single_node) == (site.role, is_single)
                    && cell.situation == situation
            };
            let here: Vec<&Cell> = cells.iter().filter(is_here).collect();
            // An anomaly that is known need not be found again, and would end the run early.
            // But the same bug may break another promise in another test.
            let counts = |cell: &Cell| aim == Aim::EverySite || cell.test == self.plan.name;
            let has_anomaly = |cell: &Cell| !cell.anomalies.is_empty() && counts(cell);
            let known = match here.iter().any(|cell| has_anomaly(cell)) {
                true => 0.15,
                false if cells.iter().any(has_anomaly) => 0.6,
                false => 1.0,
            };
            for action in actions {
                let value = match aim {
                    Aim::EverySite => self.of_site(site, *reach, *action, cells, &here),
                    Aim::EveryTest => self.of_test(site, *reach, *action, &here),
                };
                let value = value * known * factor(site) * rng.between(80, 120) as f64 / 100.0;
                if value > best.0 {
                    best = (value, Some((site, *reach, *action, tries(&here, *action))));
                }
            }
        }
        let (site, reach, action, tries) = best.1?;
        let nth = match u64::from(tries) + 1 {
            next if next <= reach.count.min(2) => next,
            _ => rng.between(reach.count.min(3), reach.count.min(MAX_NTH)),
        };
        Some((best.0, Experiment { site: site.clone(), reach, action, nth }))
    }

    /// `cells` are those of the point, and `here` those of the site.
    fn of_site(
        &self,
        site: &Site,
        reach: Reach,
        action: PointAction,
        cells: &[Cell],
        here: &[&Cell],
    ) -> f64 {
        let changes_quorum = || self.sites.keys().any(|s| s.situation == Situation::QuorumChange);
        let situation = match (&site.situation, site.role) {
            (Situation::Load, _) if reach.is_frequent => 0.3,
            (Situation::Action(_) | Situation::Failover, _) if reach.is_frequent => 0.25,
            (Situation::QuorumChange, _) if TRANSIENT.contains(&&*self.plan.workload.name) => 0.3,
            (Situation::QuorumChange, _) => 1.6,
            (Situation::CatchUp, Role::Starting) if self.special.contains(&site.situation) => 1.5,
            (Situation::Restart | Situation::CatchUp, _) if changes_quorum() => 0.4,
            (Situation::Failover | Situation::Schedule, _) => 0.6,
            _ => 1.0,
        };
        let rarity = if self.spread.get(&site.point) == Some(&1) { 1.3 } else { 1.0 };
        let at_point: u32 = cells.iter().map(Cell::tries).sum();
        let at_file = self.by_file.get(base_name(site.point.name())).copied().unwrap_or_default();
        let breadth = match site.situation {
            // No other situation lets a node that has crashed outvote one with more data.
            Situation::QuorumChange => 0.5 + decay(here.iter().map(|cell| cell.tries()).sum()),
            // The same calls have other callers when a node receives the state of another one.
            Situation::CatchUp
                if site.role == Role::Starting && self.special.contains(&site.situation) =>
            {
                0.5 + decay(here.iter().map(|cell| cell.tries()).sum())
            }
            _ => (0.5 + decay(at_point)) * (0.7 + 0.3 * decay(at_file)),
        };
        let breadth =
            if self.scratch.contains(site.point.name()) { breadth * 0.25 } else { breadth };
        let variety = 1.0 + 2.0 * decay(self.by_action.get(&action).copied().unwrap_or_default());
        // A point that occurs once has no later occurrences to try.
        let repeated = decay(tries(here, action)).powi(if reach.count > 1 { 1 } else { 2 });
        let weight = site_weight(action, site.point.call());
        let is_temporary = || {
            matches!(site.point.call(), CallKind::Write | CallKind::Fsync)
                && self.spread.contains_key(&Point::file(CallKind::Rename, site.point.name()))
        };
        // Crashes while a temporary file is written differ only in that file.
        let state = match action {
            PointAction::Kill if reach.follows_change && tries(here, action) == 0 => 2.0,
            _ if action.is_crash() && is_temporary() => 0.3,
            _ => 1.0,
        };
        weight * state * situation * rarity * breadth * variety * repeated
    }

    fn of_test(&self, site: &Site, reach: Reach, action: PointAction, here: &[&Cell]) -> f64 {
        if site.situation != Situation::Load || !reach.is_frequent {
            return 0.0;
        }
        let name = site.point.name().to_lowercase();
        let file = if LOG_WORDS.iter().any(|word| name.contains(word)) { 1.0 } else { 0.6 };
        let role = match (site.role, action) {
            (Role::Follower, _) => 0.35,
            // There is no other node that could take over.
            (_, PointAction::Stall) if self.plan.target.nodes() == 1 => 0.2,
            // The followers usually have what a leader loses.
            (Role::Leader, action) if action.is_crash() => 0.7,
            _ => 1.0,
        };
        let in_test = self.in_test.get(&(action, site.role)).copied().unwrap_or_default();
        let of_test = |cell: &&&Cell| cell.action == action && cell.test == self.plan.name;
        let same: u32 = here.iter().filter(of_test).map(|cell| cell.tries()).sum();
        test_weight(action, site.point.call()) * file * role * decay(in_test).sqrt() * decay(same)
    }
}

/// The name of the file of a point, without the call and the folders.
fn base_name(point: &str) -> &str {
    point.rsplit(['/', ' ']).next().unwrap_or(point)
}

/// How often an action was tried in these cells.
fn tries(cells: &[&Cell], action: PointAction) -> u32 {
    cells.iter().filter(|cell| cell.action == action).map(|cell| cell.tries()).sum()
}

/// The weight of an action at any site. A kill before a sync leaves the same files as one before the
/// next change, but a power failure does not.
fn site_weight(action: PointAction, call: CallKind) -> f64 {
    match (action, call) {
        (PointAction::FailCall, CallKind::Send) => 0.0,
        (PointAction::Kill, CallKind::Fsync | CallKind::Send) => 0.5,
        (PointAction::Kill, CallKind::Rename) => 1.2,
        (PointAction::Kill, CallKind::Fallocate | CallKind::Mkdir) => 0.6,
        (PointAction::Kill, _) => 1.0,
        (PointAction::PowerFailure, CallKind::Fsync | CallKind::Rename | CallKind::Unlink) => 0.5,
        (PointAction::HoldThenKill, CallKind::Write | CallKind::Create) => 0.35,
        (PointAction::FailCall, CallKind::Write | CallKind::Fsync) => 0.25,
        (PointAction::HoldThenKill | PointAction::PowerFailure, _) => 0.2,
        (PointAction::Stall | PointAction::FailCall, _) => 0.15,
    }
}

/// The weight of an action at a point that every operation passes.
fn test_weight(action: PointAction, call: CallKind) -> f64 {
    match (action, call) {
        (PointAction::FailCall, CallKind::Send) => 0.0,
        (PointAction::HoldThenKill, CallKind::Write) | (PointAction::Stall, CallKind::Fsync) => 1.0,
        (PointAction::PowerFailure, CallKind::Fsync) => 0.7,
        (PointAction::Stall, _) | (PointAction::HoldThenKill, CallKind::Send) => 0.5,
        (PointAction::FailCall, _) => 0.4,
        (PointAction::HoldThenKill | PointAction::PowerFailure, _) => 0.3,
        (PointAction::Kill, _) => 0.2,
    }
}
