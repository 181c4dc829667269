//! [`Priorities`]: which experiment comes next. There are far more than a hunt has time for, so each
//! gets a value: a weight for how often such experiments find bugs, which falls with every similar one
//! that was made. The cost of a choice is linear in the sites of all setups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_sandbox::points::can_fail;
use danso_vocab::point::{CallKind, Point};
use danso_vocab::{Plan, Rng};

use super::weight;
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::keep::tally::{Cell, PointTally, identity_at, situation_name};

/// The latest occurrence that is tried.
const MAX_NTH: u64 = 12;
/// On a single node, a wait of this length for a point takes as long as the rest of an experiment.
const SINGLE_NODE_WAIT: Duration = Duration::from_millis(300);
/// The factor for an action or a role that was never tried on a service, and for a failed call that
/// was never tried at a point.
const UNTRIED: f64 = 10.0;
/// The factor for the experiments of other shards. The untried ones of this shard have [`UNTRIED`].
const OTHER_SHARD: f64 = 0.01;

/// The number of power failures with different surviving writes that count as one try.
const SUBSETS_PER_TRY: u32 = 3;
/// After this many misses, a point is left to the experiments with follow-ups.
const MAX_BRIEF_MISSES: u32 = 2;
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
    /// One brief experiment at every point, the quickest first.
    NewPoint,
}

/// The values of the experiments on one service of a cluster.
pub(super) struct Priorities<'a> {
    tally: &'a PointTally,
    plan: &'a Plan,
    sites: BTreeMap<&'a Site, Reach>,
    changes_quorum: bool,
    writes_files: bool,
    /// The situations that reach a point that no other one reaches.
    special: BTreeSet<&'a Situation>,
    /// The number of situations that reach each point.
    spread: BTreeMap<&'a Point, usize>,
    /// The files that are removed again, and neither synced nor renamed: no start will read them.
    scratch: BTreeSet<&'a str>,
    /// The actions and the roles for which any experiment was planned.
    attempted: (BTreeSet<PointAction>, BTreeSet<Role>),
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
        service: &str,
    ) -> Priorities<'a> {
        let own = sites.iter().filter(|(site, _)| site.service == service);
        let sites: BTreeMap<_, _> = own.map(|(site, reach)| (site, *reach)).collect();
        let rows = || tally.rows().filter(|(own, ..)| *own == service);
        let usual = sites.keys().filter(|site| !matches!(site.situation, Situation::FirstStart(_)));
        let reached: BTreeSet<_> = usual.map(|s| (&s.point, &s.situation)).collect();
        let mut spread = BTreeMap::new();
        reached.iter().for_each(|(point, _)| *spread.entry(*point).or_default() += 1);
        let special = reached.iter().filter(|(point, _)| spread[point] == 1).map(|(_, s)| *s);
        let special: BTreeSet<_> = special.collect();
        let mut in_test = BTreeMap::new();
        let load = Situation::Load.to_string();
        let mut attempted = (BTreeSet::new(), BTreeSet::new());
        for cell in rows().flat_map(|(_, _, row)| &row.cells).filter(|cell| !cell.brief) {
            if cell.tries() + cell.missed > 0 {
                attempted.0.insert(cell.action);
                attempted.1.insert(cell.role);
            }
            let has_size = cell.single_node == (plan.target.nodes() == 1);
            if cell.situation == load && cell.test == plan.name && has_size {
                *in_test.entry((cell.action, cell.role)).or_default() += cell.tries();
            }
        }
        let files = |calls: &[CallKind]| -> BTreeSet<&str> {
            let points = sites.keys().map(|site| &site.point);
            points.filter(|point| calls.contains(&point.call())).map(Point::name).collect()
        };
        let kept = files(&[CallKind::Fsync, CallKind::Rename, CallKind::Link]);
        let scratch = &(&files(&[CallKind::Create]) & &files(&[CallKind::Unlink])) - &kept;
        // A system that never syncs relies on the page cache for all its files.
        let scratch = if files(&[CallKind::Fsync]).is_empty() { BTreeSet::new() } else { scratch };
        Priorities {
            changes_quorum: sites.keys().any(|site| site.situation == Situation::QuorumChange),
            writes_files: sites.keys().any(|site| site.point.call() != CallKind::Send),
            tally,
            plan,
            sites,
            special,
            spread,
            scratch,

            attempted,
            in_test,
        }
    }

    fn is_single(&self) -> bool {
        self.plan.target.nodes() == 1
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
        let loses_power = actions.contains(&PointAction::PowerFailure);
        for (&site, reach) in self.sites.iter().filter(|(site, _)| factor(site) > 0.0) {
            let row = self.tally.row(site);
            let cells = row.map_or(&[][..], |row| &row.cells);
            let here = self.cells_at(site);
            // An anomaly that is known need not be found again, and would end the run early.
            // But the same bug may break another promise in another test.
            let counts = |cell: &Cell| aim == Aim::EverySite || cell.test == self.plan.name;
            let has_anomaly =
                |cell: &Cell| cell.anomalies.len() + cell.suspected.len() > 0 && counts(cell);
            let known = match here.iter().any(|cell| has_anomaly(cell)) {
                true => 0.15,
                false if cells.iter().any(has_anomaly) => 0.6,
                false => 1.0,
            };
            for action in actions.iter().filter(|action| self.is_useful(site, **action, actions)) {
                let value = match (aim, &site.situation) {
                    (_, Situation::FirstStart(_)) => {
                        self.of_first_start(site, *reach, *action, &here)
                    }
                    (Aim::NewPoint, _) => of_new_point(site, *reach, cells),
                    (Aim::EverySite, _) => {
                        self.of_site(site, *reach, *action, cells, &here)
                            * self.of_state(site, *reach, *action, &here, loses_power)
                            * self.urgency(site, *reach, *action)
                    }
                    (Aim::EveryTest, _) => {
                        self.of_test(site, *reach, *action, &here)
                            * self.urgency(site, *reach, *action)
                    }
                };
                // The same code handles a failed call in every situation.
                let is_new = action.is_failed_call()
                    && cells.iter().all(|it| it.action != *action || it.tries() == 0);
                let value = if is_new { value * UNTRIED } else { value };
                let value = value
                    * (0.3 + 0.7 * decay(row.map_or(0, |it| it.earlier_passes(site, *action))));
                let is_own = self.tally.focus.is_own(|| identity_at(site, *action));
                let value = match is_own {
                    true if self.tally.focus.shard.is_some() && tries(&here, *action) == 0 => {
                        value * UNTRIED
                    }
                    true => value,
                    false => value * OTHER_SHARD,
                };
                let value = value * known * factor(site) * rng.between(80, 120) as f64 / 100.0;
                if value > best.0 {
                    best = (value, Some((site, *reach, *action, tries(&here, *action))));
                }
            }
        }
        let (site, reach, action, tries) = best.1?;
        let mut count = reach.count.clamp(1, MAX_NTH);
        if self.is_single() && site.situation == Situation::Load {
            count = count.min((SINGLE_NODE_WAIT.div_duration_f64(reach.wait) as u64).max(2));
        }
        let nth = match u64::from(tries) + 1 {
            next if next <= count.min(2) => next,
            // With other surviving writes, the first occurrences are worth another try.
            _ if action.is_power_failure() => rng.between(1, count),
            _ => rng.between(count.min(3), count),
        };
        let is_brief = aim == Aim::NewPoint;
        let cells = self.tally.row(site).into_iter().flat_map(|row| &row.cells);
        let turn = if is_brief { cells.map(|cell| cell.missed).sum() } else { tries } as usize;
        let first = Experiment::new(site.clone(), reach, action);
        Some((best.0, Experiment { nth, turn, is_brief, ..first }))
    }

    /// Whether an experiment belongs to this shard, which has not tried it in this test.
    pub(super) fn is_due(&self, Experiment { site, action, .. }: &Experiment) -> bool {
        let mut here = self.cells_at(site);
        here.retain(|cell| cell.test == self.plan.name);
        tries(&here, *action) == 0 && self.tally.focus.is_own(|| identity_at(site, *action))
    }

    /// The experiments with follow-ups at a site, with this size of cluster.
    fn cells_at(&self, site: &Site) -> Vec<&'a Cell> {
        let (situation, is_single) = (situation_name(site), self.is_single());
        let is_here = |cell: &&Cell| {
            (cell.role, cell.single_node, cell.brief) == (site.role, is_single, false)
                && cell.situation == situation
        };
        self.tally.row(site).into_iter().flat_map(|row| &row.cells).filter(is_here).collect()
    }

    /// Whether an action adds anything to the other `actions` at a site.
    fn is_useful(&self, site: &Site, action: PointAction, actions: &[PointAction]) -> bool {
        match site.situation {
            _ if action.is_failed_call() => can_fail(&site.point),
            _ if !action.is_power_failure() => true,
            // The follow-up of a kill is the power failure for this case.
            Situation::Recovery(PointAction::Kill, _) => false,
            _ => self.writes_files || !actions.contains(&PointAction::Kill),
        }
    }

    /// A factor that puts untried actions and roles first, and on a single node quick experiments.
    fn urgency(&self, site: &Site, reach: Reach, action: PointAction) -> f64 {
        if !self.attempted.0.contains(&action) || !self.attempted.1.contains(&site.role) {
            return UNTRIED;
        }
        let wait = reach.wait.div_duration_f64(SINGLE_NODE_WAIT).min(3.0);
        let restarts = match site.situation {
            Situation::Load => 1.0,
            // Mostly this is the load again, after a needless restart.
            _ if reach.is_frequent => 10.0,
            _ => 2.0,
        };
        if self.is_single() { weight::on_single_node(action) / (restarts + wait) } else { 1.0 }
    }

    /// The files that only the first start writes come first. Before one is created, there is nothing
    /// of it to recover.
    fn of_first_start(
        &self,
        site: &Site,
        reach: Reach,
        action: PointAction,
        here: &[&Cell],
    ) -> f64 {
        let misses: u32 = here.iter().map(|cell| cell.missed).sum();
        let tries = effective_tries(here, action) + f64::from(misses);
        if tries >= reach.count.min(MAX_NTH) as f64 {
            return 0.0;
        }
        let rarity = if self.spread.contains_key(&site.point) { 0.3 } else { 1.0 };
        let weight = match (action, site.point.call()) {
            (PointAction::Kill, CallKind::Create | CallKind::Mkdir | CallKind::Fsync) => 0.35,
            (action, call) => weight::at_site(action, call),
        };
        weight * rarity / (1.0 + tries)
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
        let situation = match (&site.situation, site.role) {
            (Situation::Load, _) if reach.is_frequent => 0.3,
            (Situation::Action(_) | Situation::Failover, _) if reach.is_frequent => 0.25,
            (Situation::QuorumChange, _) if TRANSIENT.contains(&&*self.plan.workload.name) => 0.3,
            (Situation::QuorumChange, _) => 1.6,
            (Situation::CatchUp, Role::Starting) if self.special.contains(&site.situation) => 1.5,
            (Situation::Restart | Situation::CatchUp, _) if self.changes_quorum => 0.4,
            (Situation::Failover | Situation::Schedule, _) => 0.6,
            _ => 1.0,
        };
        let breadth = match site.situation {
            // No other situation lets a node that has crashed outvote one with more data.
            Situation::QuorumChange => 0.5 + decay(here.iter().map(|cell| cell.tries()).sum()),
            // The same calls have other callers when a node receives the state of another one.
            Situation::CatchUp
                if site.role == Role::Starting && self.special.contains(&site.situation) =>
            {
                0.5 + decay(here.iter().map(|cell| cell.tries()).sum())
            }
            _ => 0.5 + decay(full_tries(cells)),
        };
        let breadth =
            if self.scratch.contains(site.point.name()) { breadth * 0.25 } else { breadth };
        // A point that occurs once has no later occurrences to try.
        let repeated =
            (1.0 + effective_tries(here, action)).powi(if reach.count > 1 { -1 } else { -2 });
        weight::at_site(action, site.point.call()) * situation * breadth * repeated
    }

    /// A factor for the files that a crash leaves. With `loses_power`, a power failure follows a kill.
    fn of_state(
        &self,
        site: &Site,
        reach: Reach,
        action: PointAction,
        here: &[&Cell],
        loses_power: bool,
    ) -> f64 {
        let is_temporary = || {
            matches!(site.point.call(), CallKind::Write | CallKind::Fsync)
                && self.spread.contains_key(&Point::file(CallKind::Rename, site.point.name()))
        };
        // The next start reads what was never synced.
        let leaves_unsynced =
            loses_power && self.is_single() && site.point.call() == CallKind::Fsync;
        match action {
            PointAction::Kill if leaves_unsynced && tries(here, action) == 0 => 3.0,
            PointAction::Kill if reach.follows_change && tries(here, action) == 0 => 2.0,
            // Crashes while a temporary file is written differ only in that file.
            _ if action.is_crash() && is_temporary() => 0.3,
            _ => 1.0,
        }
    }

    fn of_test(&self, site: &Site, reach: Reach, action: PointAction, here: &[&Cell]) -> f64 {
        if site.situation != Situation::Load || !reach.is_frequent {
            return 0.0;
        }
        let name = site.point.name().to_lowercase();
        let file = if LOG_WORDS.iter().any(|word| name.contains(word)) { 1.0 } else { 0.6 };
        let role = match (site.role, action) {
            (Role::Follower, _) => 0.35,
            // The followers usually have what a leader loses.
            (Role::Leader, action) if action.is_crash() => 0.7,
            _ => 1.0,
        };
        let in_test = self.in_test.get(&(action, site.role)).copied().unwrap_or_default();
        let of_test: Vec<&Cell> =
            here.iter().copied().filter(|cell| cell.test == self.plan.name).collect();
        let repeated = 1.0 + effective_tries(&of_test, action);
        weight::in_test(action, site.point.call()) * file * role * decay(in_test).sqrt() / repeated
    }
}

/// The value of a brief experiment at a site, whose point has these cells: the inverse of its time.
fn of_new_point(site: &Site, reach: Reach, cells: &[Cell]) -> f64 {
    let misses: u32 = cells.iter().map(|cell| cell.missed).sum();
    if cells.iter().any(|cell| cell.tries() > 0) || misses >= MAX_BRIEF_MISSES {
        return 0.0;
    }
    let seconds = match (&site.situation, site.role) {
        (Situation::Load, Role::Follower) | (Situation::Restart, Role::Starting) => 1.0,
        (Situation::Load | Situation::Restart | Situation::Action(_), _) => 3.0,
        (Situation::Failover, _) => 8.0,
        _ => 12.0,
    };
    decay(misses) / (seconds + reach.wait.as_secs_f64())
}

/// How often an action was tried in these cells.
fn tries(cells: &[&Cell], action: PointAction) -> u32 {
    cells.iter().filter(|cell| cell.action == action).map(|cell| cell.tries()).sum()
}

/// The same, where a power failure with other surviving writes counts as a part of a try.
fn effective_tries(cells: &[&Cell], action: PointAction) -> f64 {
    let has_subsets = matches!(action, PointAction::TornWrites | PointAction::Posix);
    f64::from(tries(cells, action)) / f64::from(if has_subsets { SUBSETS_PER_TRY } else { 1 })
}

/// The tries of any action with its follow-ups.
fn full_tries(cells: &[Cell]) -> u32 {
    cells.iter().filter(|cell| !cell.brief).map(Cell::tries).sum()
}
