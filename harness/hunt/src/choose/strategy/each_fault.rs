//! [`EachFault`]: gives every allowed kind of fault a short turn at each role, one after the other in
//! one cluster. A kind that the test names gets further and longer turns until it has taken effect.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_vocab::{Plan, Rng, Schedule};

use super::{EndedRun, Request, Strategy, plain};
use crate::choose::scheduler::Gain;
use crate::experiment::run_kind::RunKind;
use crate::experiment::sequence::Sequencer;
use crate::experiment::{Purpose, chain};
use crate::keep::corpus::Corpus;
use crate::system::HuntedSystem;

/// The bounds of the length of a fault in its first turn.
const LENGTH: (Duration, Duration) = (Duration::from_millis(300), Duration::from_secs(1));
/// The time that a turn may take besides its fault, in which nodes start again.
const RECOVERY: Duration = Duration::from_secs(5);
/// The most turns of a kind that has no effect.
const MAX_ATTEMPTS: u32 = 3;

struct Turn {
    kind: String,
    service: String,
    /// From 1.
    attempt: u32,
}

/// See the [module](self).
pub(crate) struct EachFault {
    /// The turns that have not begun in a run that has ended.
    turns: Vec<Turn>,
    is_running: bool,
    /// The named kinds that have not taken effect.
    lacking: BTreeSet<String>,
}

impl EachFault {
    /// Every kind comes once before any comes at a second role.
    pub(crate) fn new(system: &HuntedSystem, rng: &mut Rng) -> EachFault {
        let mut services = system.capabilities(0, system.usual_nodes(0)).roles.names();
        services.extend(services.is_empty().then_some(""));
        let mut kinds = system.usual_faults();
        rng.shuffle(&mut services);
        rng.shuffle(&mut kinds);
        kinds.sort_by_key(|kind| !system.named.contains(kind));
        let mut turns = Vec::new();
        for round in 0..services.len() {
            let places = kinds.iter().zip(services.iter().cycle().skip(round));
            turns.extend(places.map(|(kind, service)| Turn {
                kind: kind.clone(),
                service: (*service).to_owned(),
                attempt: 1,
            }));
        }
        EachFault { turns, is_running: false, lacking: system.named.clone() }
    }
}

impl Strategy for EachFault {
    fn gain(&self, kind: RunKind, _: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        // Faults of other machines take seconds each, and those of the user have their own lengths.
        let applies =
            system.has_time_for_pass() && !system.is_shared() && !system.has_custom_faults(0);
        (kind == RunKind::EachFault && applies && !self.is_running && !self.turns.is_empty())
            .then_some(Gain::Required)
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind: RunKind::EachFault, time, system, rng, .. } = request else {
            return Ok(None);
        };
        let mut plan = system.draw(0, true, rng)?;
        plan.load.rate = plan.load.rate.or(system.low_rate(0, rng));
        let sequencer = Sequencer::new(&plan, system.spec(0), system.usual_kinds(0))?;
        let length = (*time / 4 / self.turns.len().max(1) as u32).clamp(LENGTH.0, LENGTH.1);
        let (mut sequences, mut limit) = (Vec::new(), chain::WARM_UP);
        for turn in std::mem::take(&mut self.turns) {
            let lasts = length * turn.attempt.pow(2);
            let Some(sequence) = sequencer.single_fault(&turn.kind, &turn.service, lasts, rng)
            else {
                continue;
            };
            if system.keeps_quorum(&plan, &sequence)? {
                sequences.push(sequence);
                limit += lasts + RECOVERY.max(system.start());
                self.turns.push(turn);
            }
        }
        plan.load.time = Duration::from_secs(limit.min(*time).max(RECOVERY).as_secs());
        self.is_running = !sequences.is_empty();
        let schedule = Schedule::new(chain::link(sequences, chain::WARM_UP));
        Ok(self.is_running.then(|| plain(Plan { schedule, left_out: Vec::new(), ..plan })))
    }

    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        _: &HuntedSystem,
        _: &mut Corpus,
    ) -> anyhow::Result<()> {
        self.lacking.retain(|kind| !run.faults.contains(kind));
        if run.purpose.kind == RunKind::EachFault && !run.purpose.is_repetition {
            self.is_running = false;
            let has_begun = |at: &usize| run.observed.sequences.contains_key(&chain::name(*at));
            // If none has, another run would fare no better.
            let begun =
                (0..self.turns.len()).rfind(has_begun).map_or(self.turns.len(), |last| last + 1);
            let again: Vec<_> = self
                .turns
                .drain(..begun)
                .map(|turn| Turn { attempt: turn.attempt + 1, ..turn })
                .collect();
            self.turns.extend(again);
        }
        if !self.is_running {
            self.turns.retain(|turn| {
                turn.attempt == 1
                    || turn.attempt <= MAX_ATTEMPTS && self.lacking.contains(&turn.kind)
            });
        }
        Ok(())
    }
}
