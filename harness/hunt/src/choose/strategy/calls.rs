//! [`CallSearch`]: tries every action at every call between services.
//!
//! It needs no survey, because every run reports its calls.
//!
//! A hunt is not `valid` before a call that writes has had a fault, so up to four runs at such
//! calls come first. The action `failed-retries` loses the replies to two or three successive
//! occurrences of a call, under many clients. `outlast-poll` holds a write while later ones overtake it
//! and are read, so that a reader with a cursor skips it.

mod choice;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::hunt::{CrashPoint, CrashPoints, Hunt};
use danso_vocab::evidence::CallRow;
use danso_vocab::point::Point;
use danso_vocab::{Injection, Plan, Rng, Schedule};

use self::choice::{Call, Chain, FREQUENT, calls, choose, possible};
use super::{EndedRun, Request, Strategy};
use crate::choose::scheduler::Gain;
use crate::experiment::chain;
use crate::experiment::observe::Observation;
use crate::experiment::purpose::Purpose;
use crate::experiment::run_kind::{CallFaults, RunKind};
use crate::experiment::sequence::Sequencer;
use crate::experiment::site::{PointAction, Situation};
use crate::keep::corpus::Corpus;
use crate::keep::focus::PointSet;
use crate::keep::tally::{self, PointTally};
use crate::system::{Clients, FixedSettings, HuntedSystem};

/// The bounds of the load of a run, and the load before its first experiment.
const LOAD: (Duration, Duration) = (Duration::from_secs(3), Duration::from_secs(14));
const WARM_UP: Duration = Duration::from_millis(200);
/// After this many runs of a test, every second one has another load.
const PLAIN_RUNS: usize = 3;
/// The restarts of a run whose calls need them.
const RESTARTS: usize = 4;

/// In the first pass, the faults share a cluster if the budget is shorter than this many of its starts.
const FEW_STARTS: u32 = 40;

/// The source of experiments at calls.
pub(crate) struct CallSearch {
    /// Why calls are not seen here, if they are not.
    pub(crate) unavailable: Option<String>,
    is_enabled: bool,
    /// Whether a role has called another one during a load.
    pub(crate) are_between_roles: bool,
    /// The cluster of each test that has made calls, by its name.
    sequencers: BTreeMap<String, Sequencer>,
}

impl CallSearch {
    /// Without `guided`, calls are only recorded.
    pub(crate) fn new(system: &HuntedSystem, guided: bool) -> CallSearch {
        CallSearch {
            unavailable: system.calls_unavailable(),
            is_enabled: guided,
            are_between_roles: false,
            sequencers: BTreeMap::new(),
        }
    }

    /// Adds the calls that a run has made.
    ///
    /// # Errors
    /// If its plan is invalid.
    fn add_calls(
        &mut self,
        system: &HuntedSystem,
        tally: &mut PointTally,
        plan: &Plan,
        observed: &Observation,
    ) -> anyhow::Result<()> {
        let calls = observed.calls();
        let Some(mode) = system.mode_of(plan).filter(|_| self.is_enabled && !calls.is_empty())
        else {
            return Ok(());
        };
        if !self.sequencers.contains_key(&plan.name) {
            let kinds = system.kinds_of(mode, plan.target.nodes());
            self.sequencers
                .insert(plan.name.clone(), Sequencer::new(plan, system.spec(mode), kinds)?);
        }
        tally.age_rates(&plan.name);
        for ((service, point), (in_load, during_start)) in calls {
            let Some(facts) = tally.add_call(service, point, in_load > 0) else { continue };
            facts.has_effect |= observed.effects.writes.contains(point);
            if facts.has_effect {
                facts.poll_period = facts.poll_period.max(observed.poll_period(point));
            }
            facts.is_answered |= observed.effects.answered.contains(point);
            facts.during_start |= during_start;
            self.are_between_roles |= in_load > 0 && observed.is_between_roles(point);
            let rate = in_load * 60 / observed.load_time().as_secs().max(1);
            *facts.rates.entry(plan.name.clone()).or_insert(rate / 2) += rate / 2;
        }
        Ok(())
    }

    /// The calls of all tests at which these faults are due.
    fn due(&self, faults: CallFaults, tally: &PointTally) -> Vec<Call> {
        let of_test = |(test, sequencer): (&String, _)| {
            calls(sequencer, tally, test, faults, PointSet::WithoutBugs)
        };
        self.sequencers.iter().flat_map(of_test).collect()
    }

    /// Whether runs of this kind can have a fault at a call that writes.
    pub(crate) fn hits_writing_calls(&self, kind: RunKind, tally: &PointTally) -> bool {
        matches!(kind, RunKind::Calls(faults) if self.due(faults, tally).iter().any(|call| call.has_effect))
    }

    /// Whether the load of a run has made a call that writes, and at which a fault is allowed.
    pub(crate) fn can_hit_writing_call(&self, tally: &PointTally, observed: &Observation) -> bool {
        tally.calls().any(|(_, name, row)| {
            name.parse::<Point>().is_ok_and(|point| {
                row.during_load
                    && observed.effects.writes.contains(&point)
                    && self.sequencers.values().any(|it| !possible(it, &point, row).is_empty())
            })
        })
    }

    /// The table of the calls at which a fault is allowed.
    fn table(&self, tally: &PointTally) -> CrashPoints {
        let words = |actions: &dyn Fn(&PointAction) -> bool| {
            let all = PointAction::AT_CALLS.into_iter().filter(actions);
            all.map(|action| action.word().to_owned()).collect::<Vec<_>>()
        };
        let mut points = Vec::new();
        for (service, name, row) in tally.calls() {
            let Ok(point) = name.parse::<Point>() else { continue };
            let all: Vec<_> =
                self.sequencers.values().flat_map(|it| possible(it, &point, row)).collect();
            let possible = words(&|action| all.contains(action));
            if !possible.is_empty() {
                points.push(CrashPoint { possible, ..tally::reported((service, name, row)) });
            }
        }
        let actions = words(&|action| {
            points.iter().any(|it| it.possible.iter().any(|it| it == action.word()))
        });
        CrashPoints { unavailable: self.unavailable.clone(), actions, points }
    }

    /// The run with these faults and this number, whose load lasts at most `left`;
    /// `None` if there is nothing to try.
    ///
    /// # Errors
    /// If no plan can be drawn.
    fn plan(
        &self,
        (faults, number): (CallFaults, usize),
        points: PointSet,
        system: &HuntedSystem,
        tally: &mut PointTally,
        left: Duration,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let has_calls = |mode: &usize| {
            let test = &system.spec(*mode).name;
            self.sequencers
                .get(test)
                .is_some_and(|it| !calls(it, tally, test, faults, points).is_empty())
        };
        let modes: Vec<usize> = (0..system.modes()).filter(has_calls).collect();
        let Some(round) = number.checked_div(modes.len()) else { return Ok(None) };
        let (mode, is_busy) = (modes[number % modes.len()], faults == CallFaults::Retries);
        let mut plan = match is_busy || round < PLAIN_RUNS || round % 2 == 0 {
            true => system.draw_load(
                mode,
                FixedSettings::default(),
                if is_busy { Clients::Busy } else { Clients::Usual },
                &rng.split("plan"),
            )?,
            false => system.draw(mode, false, &rng.split("plan"))?,
        };
        plan.load.rate = plan.load.rate.or(system.experiment_rate(mode, rng));
        // A longer load at a raised rate would leave a backlog that the test does not expect.
        let longest = if is_busy { LOAD.0 } else { system.extended(LOAD.1) };
        plan.load.time = Duration::from_secs(left.as_secs()).clamp(LOAD.0, longest);
        let sequencer =
            Sequencer::new(&plan, system.spec(mode), system.kinds_of(mode, plan.target.nodes()))?;
        let scale = plan.load.time.div_duration_f64(LOAD.1).ceil() as usize;
        let due = |faults| calls(&sequencer, tally, &plan.name, faults, points);
        let chains = choose(due, faults, scale, rng);
        let restarts = restarts(&sequencer, &due(faults), rng)?;
        let (plan, purpose) = planned(&sequencer, plan, (faults, chains), restarts, rng)?;
        for (_, experiment) in &purpose.experiments {
            tally.cell(experiment, &plan).pending += 1;
        }
        Ok(Some((plan, purpose)).filter(|(_, purpose)| purpose.has_experiments()))
    }

    /// Runs like `plan` that may show its anomaly with one fault at a call, the most likely one first.
    /// They try the calls of its diagram, and the rare ones, which a crash may have kept out of it.
    ///
    /// # Errors
    /// If the plan is invalid.
    pub(crate) fn narrow(
        &self,
        system: &HuntedSystem,
        tally: &PointTally,
        plan: &Plan,
        diagram: &[CallRow],
    ) -> anyhow::Result<Vec<(Plan, Purpose)>> {
        let Some(mode) = system.mode_of(plan).filter(|_| self.is_enabled && !diagram.is_empty())
        else {
            return Ok(Vec::new());
        };
        let sequencer =
            Sequencer::new(plan, system.spec(mode), system.kinds_of(mode, plan.target.nodes()))?;
        let is_suspect = |call: &Call| {
            call.site.point.as_request().is_some_and(|(caller, callee, name)| {
                let is_drawn = diagram.iter().any(|row| row.text.starts_with(name));
                caller != callee && (is_drawn || call.per_minute < FREQUENT)
            })
        };
        let mut faults =
            diagram.iter().filter_map(|row| plan.schedule.injections.get(row.fault?.0 as usize));
        let mut groups = [
            CallFaults::Messages,
            CallFaults::CallerKills,
            CallFaults::RareKills,
            CallFaults::CalleeKills,
        ];
        groups.rotate_left(faults.any(|it| it.fault.kind == PointAction::Kill.kind()).into());
        let (mut plan, mut rng) = (plan.clone(), Rng::new(plan.seed).split("narrow"));
        plan.load.time = LOAD.1;
        let mut runs = Vec::new();
        let suspects = |faults| {
            let due = calls(&sequencer, tally, &plan.name, faults, PointSet::WithoutBugs);
            due.into_iter().filter(is_suspect).collect()
        };
        for group in groups {
            let chains = choose(suspects, group, 1, &mut rng);
            runs.push(planned(&sequencer, plan.clone(), (group, chains), Vec::new(), &mut rng)?);
        }
        runs.retain(|(_, purpose)| purpose.has_experiments());
        Ok(runs)
    }
}

/// The sequences without which some of these calls may not occur.
fn restarts(
    sequencer: &Sequencer,
    calls: &[Call],
    rng: &mut Rng,
) -> anyhow::Result<Vec<Vec<Injection>>> {
    let mut all = sequencer.situations();
    all.retain(|(situation, service)| {
        sequencer.overlaps
            && *situation == Situation::Restart
            && calls.iter().any(|call| call.needs_restart() && call.site.service == *service)
    });
    let restart = |(situation, service): &(Situation, String)| {
        sequencer
            .provoke(situation, service, rng)
            .map_err(|why| anyhow::anyhow!("a restart cannot be planned: {why}"))
    };
    all.iter().cycle().take(RESTARTS).map(restart).collect()
}

/// `plan` with these chains, and one of `restarts`, in place of its schedule.
fn planned(
    sequencer: &Sequencer,
    plan: Plan,
    (faults, chosen): (CallFaults, Vec<Chain>),
    restarts: Vec<Vec<Injection>>,
    rng: &mut Rng,
) -> anyhow::Result<(Plan, Purpose)> {
    let (mut chains, mut experiments) = (Vec::new(), Vec::new());
    for chain in chosen {
        let mut sequences = Vec::new();
        for (experiment, once_per_op) in chain {
            let sequence = sequencer.at_call(&experiment, once_per_op, &plan, rng);
            sequences.push(
                sequence.map_err(|why| anyhow::anyhow!("{experiment} cannot be planned: {why}"))?,
            );
            experiments.push((chain::name(experiments.len()), experiment));
        }
        chains.push(sequences);
    }
    chains.push(restarts);
    let schedule = Schedule::new(chain::in_parallel(chains, WARM_UP));
    let purpose = Purpose { experiments, kind: RunKind::Calls(faults), ..Purpose::default() };
    Ok((Plan { schedule, left_out: Vec::new(), ..plan }, purpose))
}

impl Strategy for CallSearch {
    fn gain(
        &self,
        kind: RunKind,
        runs: usize,
        system: &HuntedSystem,
        corpus: &Corpus,
    ) -> Option<Gain> {
        let RunKind::Calls(faults) = kind else { return None };
        let due = self.due(faults, &corpus.crash_points);
        let shares_cluster =
            system.start().max(Duration::from_secs(1)) * FEW_STARTS > system.budget;
        let is_in_pass = match faults {
            CallFaults::Messages | CallFaults::AtKnownBugs => true,
            // Among replicas, the faults of whole nodes say more.
            _ => self.are_between_roles && shares_cluster == (faults == CallFaults::Mixed),
        };
        match faults {
            _ if due.is_empty() => None,
            _ if is_in_pass && runs == 0 => Some(Gain::Required),
            CallFaults::Mixed | CallFaults::AtKnownBugs => None,
            _ => Some(Gain::untried_if(due.iter().any(Call::has_untried))),
        }
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind: RunKind::Calls(faults), runs, time, points, system, corpus, rng } =
            request
        else {
            return Ok(None);
        };
        self.plan((*faults, *runs), *points, system, &mut corpus.crash_points, *time, rng)
    }

    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        system: &HuntedSystem,
        corpus: &mut Corpus,
    ) -> anyhow::Result<()> {
        if run.has_new_load() {
            self.add_calls(system, &mut corpus.crash_points, run.plan, run.observed)?;
        }
        Ok(())
    }

    fn report(&self, system: &HuntedSystem, corpus: &Corpus, hunt: &mut Hunt) {
        if system.may_have_calls() {
            hunt.calls = self.table(&corpus.crash_points);
        }
    }
}
