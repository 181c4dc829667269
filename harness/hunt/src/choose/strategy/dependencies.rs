//! [`DependencyFaults`]: kills a caller in the middle of its work, and lets a service that it calls
//! fail while it recovers. A recovery often runs only once, and drops the work that meets an error.
//!
//! A *recovery call* is one that a role has made soon after a restart, and never before one. Any run
//! with a kill can show one, and the first few belong to the first pass. The dependency also fails when
//! the caller is ready, and while it starts. Each run has one experiment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::point::Point;
use danso_vocab::{Plan, Schedule};

use super::{EndedRun, Request, Strategy};
use crate::choose::scheduler::Gain;
use crate::experiment::run_kind::RunKind;
use crate::experiment::sequence::{DependencyFault, RecoveryMoment, Sequencer};
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::experiment::{Purpose, chain};
use crate::keep::corpus::Corpus;
use crate::keep::focus::identity;
use crate::system::{Clients, FixedSettings, HuntedSystem};

/// How much longer than the start of a cluster a recovery may take.
const RECOVERY: Duration = Duration::from_secs(5);
/// The kill must happen within this load, and then extends it.
const LOAD: Duration = Duration::from_secs(12);
/// The most runs at recovery calls in the first pass.
const FIRST_PASS_CALLS: usize = 2;
/// What a kill of the dependency at a recovery call counts as.
const KILL: PointAction = PointAction::KillCalleeBefore;

/// A caller, its dependency, and when that fails.
type Case = (String, String, RecoveryMoment);

/// See the [module](self).
#[derive(Default)]
pub(crate) struct DependencyFaults {
    /// The cluster of the first test, once it has made calls.
    sequencer: Option<Sequencer>,
    /// The calls that were made before any restart of their caller.
    ordinary: BTreeSet<Point>,
    /// The others, each with its shortest time since a restart.
    recovery_calls: BTreeMap<Point, Duration>,
    /// The calls that write, and those that a load has made and that have replies, with their numbers.
    writes: BTreeSet<Point>,
    of_load: BTreeMap<Point, u64>,
    attempts: BTreeMap<Case, usize>,
}

fn roles(call: &Point) -> Option<(&str, &str)> {
    call.as_request().map(|(caller, callee, _)| (caller, callee)).filter(|(a, b)| a != b)
}

fn is_at_call((.., moment): &Case) -> bool {
    matches!(moment, RecoveryMoment::Call(_))
}

/// The experiment by which a finding names the recovery call, and so differs from those at other calls.
fn kill_at_call((caller, _, moment): &Case) -> Option<Experiment> {
    let RecoveryMoment::Call(call) = moment else { return None };
    let site = Site {
        service: caller.clone(),
        point: call.clone(),
        situation: Situation::Restart,
        role: Role::Starting,
        opened_by: None,
    };
    Some(Experiment::new(site, Reach::default(), KILL))
}

impl DependencyFaults {
    /// All that the test allows, the most promising first: recovery calls that write, and early ones.
    fn cases(&self) -> Vec<Case> {
        let Some(sequencer) = &self.sequencer else { return Vec::new() };
        let mut calls = Vec::from_iter(&self.recovery_calls);
        calls.sort_by_key(|(call, delay)| (!self.writes.contains(call), **delay));
        let at_calls = calls
            .into_iter()
            .filter_map(|(call, _)| Some((roles(call)?, RecoveryMoment::Call(call.clone()))));
        let pairs: BTreeSet<_> = self.ordinary.iter().filter_map(roles).collect();
        let others = [RecoveryMoment::Ready, RecoveryMoment::Start]
            .into_iter()
            .flat_map(|moment| pairs.iter().map(move |pair| (*pair, moment.clone())));
        at_calls
            .chain(others)
            .filter(|(pair, moment)| sequencer.allows_dependency_fault(*pair, moment))
            .map(|((caller, callee), moment)| (caller.to_owned(), callee.to_owned(), moment))
            .collect()
    }

    fn attempts(&self, case: &Case) -> usize {
        self.attempts.get(case).copied().unwrap_or_default()
    }

    /// The call after which the caller is killed in this turn. Work is most likely unfinished at a
    /// frequent write to another role than the one that records it.
    fn interrupted_call(&self, (caller, callee, _): &Case, turn: usize) -> Option<&Point> {
        let mut calls = Vec::from_iter(&self.of_load);
        calls.retain(|(call, _)| {
            roles(call).is_some_and(|(own, _)| own == caller) && self.writes.contains(call)
        });
        calls.sort_by_key(|(call, count)| {
            (roles(call).is_some_and(|(_, own)| own == callee), std::cmp::Reverse(**count))
        });
        calls.get(turn.checked_rem(calls.len())?).map(|(call, _)| *call)
    }
}

impl Strategy for DependencyFaults {
    fn gain(&self, kind: RunKind, runs: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        if kind != RunKind::DependencyFault || !system.has_time_for_pass() {
            return None;
        }
        let mut cases = self.cases();
        if cases.is_empty() {
            return None;
        }
        cases.retain(|case| self.attempts(case) == 0);
        let tried_calls = self.attempts.keys().filter(|case| is_at_call(case)).count();
        let has_new_call = tried_calls < FIRST_PASS_CALLS && cases.iter().any(is_at_call);
        Some(if runs == 0 || has_new_call {
            Gain::Required
        } else {
            Gain::untried_if(!cases.is_empty())
        })
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind: RunKind::DependencyFault, system, corpus, rng, .. } = request else {
            return Ok(None);
        };
        let is_foreign = |(caller, callee, moment): &Case| {
            let own = || identity(&[caller, callee, &moment.to_string()]);
            !corpus.crash_points.focus.is_own(own)
        };
        let next = self.cases().into_iter().min_by_key(|it| (self.attempts(it), is_foreign(it)));
        let Some((case, sequencer)) = next.zip(self.sequencer.as_ref()) else { return Ok(None) };
        let turn = self.attempts(&case);
        let experiment = DependencyFault {
            caller: &case.0,
            callee: &case.1,
            interrupted: self.interrupted_call(&case, turn),
            moment: &case.2,
            window: Duration::from_secs((system.start() + RECOVERY).as_secs()),
            turn,
        };
        let sequence = sequencer
            .dependency_fault(&experiment, rng)
            .map_err(|why| anyhow::anyhow!("a fault of {} cannot be planned: {why}", case.1))?;
        let settings = FixedSettings { size: Some(0), values: (turn == 0).then_some(0) };
        let mut plan = system.draw_load(0, settings, Clients::Usual, rng)?;
        plan.load.rate = plan.load.rate.or(system.low_rate(0, rng));
        plan.load.time = LOAD;
        let kills = sequence.last().is_some_and(|it| it.fault.kind == KILL.kind());
        let at_call = if kills { kill_at_call(&case) } else { None };
        let experiments = Vec::from_iter(at_call.map(|experiment| (chain::name(0), experiment)));
        plan.schedule = Schedule::new(chain::link(vec![sequence], chain::WARM_UP));
        self.attempts.insert(case, turn + 1);
        Ok(Some((plan, Purpose { experiments, ..Purpose::default() })))
    }

    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        system: &HuntedSystem,
        _: &mut Corpus,
    ) -> anyhow::Result<()> {
        let (plan, observed) = (run.plan, run.observed);
        let is_usual =
            system.mode_of(plan) == Some(0) && plan.target.nodes() == system.usual_nodes(0);
        if !is_usual || !run.has_new_load() || observed.calls().is_empty() {
            return Ok(());
        }
        if self.sequencer.is_none() {
            self.sequencer = Some(Sequencer::new(plan, system.spec(0), system.usual_kinds(0))?);
        }
        self.writes.extend(observed.effects.writes.iter().cloned());
        for ((_, call), (count, _)) in observed.calls() {
            if count > 0 && observed.effects.answered.contains(call) {
                *self.of_load.entry(call.clone()).or_default() += count;
            }
        }
        for (call, since_restart) in observed.first_calls() {
            match since_restart {
                None => {
                    self.ordinary.insert(call.clone());
                }
                Some(delay) if delay <= system.start() + RECOVERY => {
                    let shortest = self.recovery_calls.entry(call.clone()).or_insert(delay);
                    *shortest = delay.min(*shortest);
                }
                Some(_) => {}
            }
        }
        self.recovery_calls.retain(|call, _| !self.ordinary.contains(call));
        self.of_load.retain(|call, _| self.ordinary.contains(call));
        Ok(())
    }
}
