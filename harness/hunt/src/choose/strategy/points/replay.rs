//! Tries a point that no situation provokes, in the schedule that first reached it.

use std::time::Duration;

use danso_vocab::point::Point;
use danso_vocab::{Fault, Plan, Rng, Schedule};

use super::Enumeration;
use crate::experiment::observe::coverage_name;
use crate::experiment::purpose::Purpose;
use crate::experiment::sequence::{ChainContext, Sequencer};
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::experiment::{chain, conditions};
use crate::keep::corpus::Corpus;
use crate::keep::focus::PointSet;
use crate::system::HuntedSystem;

/// The maximum of points in one run, and of runs for one point.
const MAX_REPLAYED_POINTS: usize = 3;
const MAX_REPLAYS: usize = 4;

impl Enumeration {
    /// The schedule that first reached a point which no situation provokes, with faults at that
    /// point and at others of its kind.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn replay(
        &self,
        point_set: PointSet,
        system: &HuntedSystem,
        corpus: &mut Corpus,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let mut candidates = Vec::new();
        let replayed = Situation::Schedule.to_string();
        for (service, name, row) in corpus.crash_points.rows() {
            let Ok(point) = name.parse::<Point>() else { continue };
            let cells = row.cells.iter().filter(|cell| cell.situation == replayed);
            let tries = cells.map(|cell| (cell.tries() + cell.missed) as usize).sum::<usize>();
            let is_provoked = self.setups.iter().any(|setup| setup.provokes(service, &point));
            if is_provoked
                || corpus.crash_points.focus.set_of(&point, None) != point_set
                || tries >= MAX_REPLAYS
            {
                continue;
            }
            let name = coverage_name(service, name);
            let entry = corpus.kept.iter().position(|kept| kept.first.contains(&name));
            let entry = entry.filter(|i| {
                let plan = &corpus.kept[*i].plan;
                system.mode_of(plan).is_some()
                    && !plan.schedule.injections.iter().any(|it| is_excludable(&it.fault))
            });
            let (service, situation) = (service.to_owned(), Situation::Schedule);
            let site = Site { service, point, situation, role: Role::Any, opened_by: None };
            candidates.extend(entry.map(|entry| ((tries, row.runs, rng.bits()), entry, site)));
        }
        candidates.sort();
        let Some((_, entry, _)) = candidates.first().cloned() else { return Ok(None) };
        let (number, parent) = (corpus.kept[entry].number, &corpus.kept[entry].plan);
        let Some(mode) = system.mode_of(parent) else { return Ok(None) };
        let mut plan = system.draw_like(mode, parent, &rng.split("plan"))?;
        (plan.load.rate, plan.load.time) = (parent.load.rate, parent.load.time);
        let kinds = system.kinds_of(mode, plan.target.nodes());
        let sequencer = Sequencer::new(&plan, system.spec(mode), kinds)?;
        let mut actions = sequencer.actions.clone();
        actions.retain(|action| {
            action.is_crash() && !matches!(action, PointAction::TornWrites | PointAction::Posix)
        });
        // The schedule may be that of an earlier hunt, with other options.
        let is_allowed = |kind: &str| {
            kinds.iter().any(|known| known == kind)
                || kind == PointAction::Stall.kind()
                    && sequencer.actions.contains(&PointAction::Stall)
        };
        let mut injections = parent.schedule.injections.clone();
        let fits = plan.target.nodes() == parent.target.nodes()
            && injections.iter().all(|injection| is_allowed(&injection.fault.kind));
        if !fits || !sequencer.overlaps || actions.is_empty() {
            return Ok(None);
        }
        sequencer.spare(&mut injections);
        let mut experiments = Vec::new();
        let context =
            ChainContext { points: corpus.crash_points.points(), ..ChainContext::default() };
        candidates.retain(|(_, own, site)| {
            *own == entry && !sequencer.nodes_of(&site.service).is_empty()
        });
        for ((tries, ..), _, site) in candidates.into_iter().take(MAX_REPLAYED_POINTS) {
            let reach = Reach { count: 1, wait: plan.load.time, ..Reach::default() };
            let (action, nth) =
                (actions[tries % actions.len()], 1 + (tries / actions.len()) as u64);
            let experiment = Experiment { nth, ..Experiment::new(site, reach, action) };
            let sequence = sequencer.experiment(&experiment, &context, rng);
            let sequence = sequence.map_err(|why| anyhow::anyhow!("{experiment}: {why}"))?;
            let name = format!("r{number}.{}", experiments.len() + 1);
            injections.extend(chain::detach(sequence, &name, Duration::ZERO));
            corpus.crash_points.cell(&experiment, &plan).pending += 1;
            experiments.push((name, experiment));
        }
        let plan = Plan { schedule: Schedule::new(injections), left_out: Vec::new(), ..plan };
        let purpose = Purpose { experiments, ..Purpose::default() };
        Ok(Some((plan, purpose)).filter(|(_, purpose)| purpose.has_experiments()))
    }
}

/// Whether `hunt.exclude` could forbid a fault.
fn is_excludable(fault: &Fault) -> bool {
    conditions::of_fault(fault).is_some() || fault.args.get("subset").is_some()
}
