//! [`PlanSearch`]: proposes the plans of runs. With guidance, schedules are drawn such that they
//! combine faults that were seldom combined. The more runs there were, the more schedules are
//! derived from one that showed new coverage: at first nearly every run does.
//! Every second run of a system that danso does not know well loses its leader for long.

use danso_vocab::{Injection, Plan, Rng};

use super::corpus::Corpus;
use super::coverage::Coverage;
use super::mutate::{MutationInput, mutate};
use super::novelty::Novelty;
use super::system::HuntedSystem;

/// How many schedules are drawn for one that is used.
const CANDIDATES: u32 = 8;
/// After this many runs two of three schedules are derived from earlier ones, before that fewer.
const WARM_UP_RUNS: u32 = 40;

/// The source of the plans of a hunt.
pub(super) struct PlanSearch {
    pub(super) system: HuntedSystem,
    pub(super) corpus: Corpus,
    novelty: Novelty,
    guided: bool,
    rng: Rng,
    /// The number of the next run, counted from the first one of the corpus.
    next: u32,
    proposed: usize,
}

/// The plan of a run.
pub(super) struct Proposal {
    pub(super) plan: Plan,
    /// Whether the history can be checked during the run.
    pub(super) live: bool,
}

impl PlanSearch {
    pub(super) fn new(system: HuntedSystem, corpus: Corpus, guided: bool, seed: u64) -> PlanSearch {
        let next = corpus.runs;
        let novelty = Novelty::new(corpus.kept.iter().map(|kept| &kept.plan));
        PlanSearch { system, corpus, novelty, guided, rng: Rng::new(seed), next, proposed: 0 }
    }

    /// The plan of the next run. It depends on the seed and the corpus only.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(super) fn propose(&mut self) -> anyhow::Result<Proposal> {
        // The label is that of the first release: another one would change the plans.
        let rng = self.rng.split(&format!("lifetime-{}", self.next));
        let modes = self.system.modes();
        let (mode, first) = (self.proposed % modes, self.proposed < modes);
        self.next += 1;
        self.proposed += 1;
        let mut fresh = self.system.draw(mode, first, &rng)?;
        if self.guided && !first {
            for i in 1..CANDIDATES {
                let other = self.system.draw(mode, first, &rng.split(&format!("draw-{i}")))?;
                if self.novelty.score(&other) > self.novelty.score(&fresh) {
                    fresh = other;
                }
            }
        }
        // The first round of all modes has been proposed.
        let round = (self.proposed - 1) / modes;
        let absent = match round % 2 {
            1 => {
                let mut rng = rng.split("absence");
                self.system.without_leader(mode, round / 2, &fresh, &mut rng)?
            }
            _ => None,
        };
        let plan = match absent {
            Some(plan) => plan,
            None => self.derived(mode, first, fresh, &rng)?,
        };
        self.novelty.add(&plan);
        Ok(Proposal { plan, live: self.system.live(mode) })
    }

    /// The plan with a schedule derived from earlier ones, or the same plan.
    fn derived(
        &mut self,
        mode: usize,
        first: bool,
        fresh: Plan,
        rng: &Rng,
    ) -> anyhow::Result<Plan> {
        let mut rng = rng.split("schedule");
        let known = u64::from(self.corpus.runs.min(WARM_UP_RUNS));
        let derived = self.guided && !first && rng.chance(2 * known, 3 * u64::from(WARM_UP_RUNS));
        let parent = derived.then(|| self.corpus.pick(&fresh, &mut rng)).flatten();
        let Some(parent) = parent else { return Ok(fresh) };
        let faults = self.derive(parent, &fresh, &mut rng);
        let mut plan = fresh;
        let load = &self.corpus.kept[parent].plan.load;
        if rng.chance(1, 2) && load.rate.is_some() {
            // The same clients as well: some coverage points need their number and rate.
            plan.load.rate = load.rate;
            let seed = |i: usize| rng.split(&format!("worker-{i}")).seed();
            plan.load.streams = (0..load.streams.len()).map(seed).collect();
        }
        self.system.with_faults(mode, plan, faults)
    }

    fn derive(&mut self, parent: usize, fresh: &Plan, rng: &mut Rng) -> Vec<Injection> {
        let other = self.corpus.pick(fresh, rng).unwrap_or(parent);
        self.corpus.kept[parent].used += 1;
        let kept = &self.corpus.kept;
        let input = MutationInput {
            parent: &kept[parent].plan.schedule.injections,
            other: &kept[other].plan.schedule.injections,
            fresh: &fresh.schedule.injections,
            moments: &kept[parent].moments,
            texts: &kept[parent].texts,
            load: fresh.load.time,
            nodes: fresh.target.nodes(),
        };
        mutate(&input, rng)
    }

    /// Adds what a run showed. Returns the number of new coverage points.
    pub(super) fn learn(&mut self, plan: &Plan, observed: Coverage) -> usize {
        if let Some(time) = observed.recovery {
            self.system.recovers_in(time);
        }
        self.corpus.learn(plan, observed)
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Nodes;

    use super::super::corpus::tests::observed;
    use super::*;
    use crate::plan::options::TestOptions;

    fn search(seed: u64, guided: bool) -> PlanSearch {
        let args = TestOptions {
            test: "raft-kv".to_owned(),
            // Available on every machine.
            faults: Some("kill,pause,stop".to_owned()),
            ..TestOptions::default()
        };
        PlanSearch::new(HuntedSystem::new(&args).unwrap(), Corpus::default(), guided, seed)
    }

    /// The plans of some runs, each of which shows something new.
    fn plans(search: &mut PlanSearch) -> Vec<Plan> {
        let one = |i: usize| {
            let plan = search.propose().unwrap().plan;
            search.learn(&plan, observed(&[&format!("event {i}")]));
            plan
        };
        (0..12).map(one).collect()
    }

    #[test]
    fn unknown_systems_lose_their_leader_for_long() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/kv.toml");
        let args = TestOptions { test: file.to_owned(), ..TestOptions::default() };
        let kinds = TestOptions { faults: Some("kill,pause".to_owned()), ..args };
        let mut search =
            PlanSearch::new(HuntedSystem::new(&kinds).unwrap(), Corpus::default(), true, 7);
        let plans: Vec<Plan> = (0..8).map(|_| search.propose().unwrap().plan).collect();
        let long = |plan: &Plan| {
            let least = (plan.load.time * 2 / 5).min(plan.load.timeout / 2);
            let faults = &plan.schedule.injections;
            let of_leader = |i: &Injection| i.fault.nodes == Nodes::Primaries && i.lasts >= least;
            !faults.is_empty() && faults.iter().all(of_leader)
        };
        let long = plans.iter().enumerate().filter(|(_, plan)| long(plan));
        let kinds = long.map(|(i, plan)| (i, &*plan.schedule.injections[0].fault.kind));
        let kinds: Vec<(usize, &str)> = kinds.collect();
        assert_eq!(kinds, [(1, "pause"), (3, "kill"), (5, "pause"), (7, "kill")]);
    }

    #[test]
    fn seed_and_corpus_decide_the_plans() {
        let (mut one, mut same) = (search(7, true), search(7, true));
        let first = plans(&mut one);
        assert_eq!(first, plans(&mut same));
        assert_ne!(first, plans(&mut search(8, true)));
        assert_ne!(first, plans(&mut search(7, false)));
        assert!(first.iter().all(|plan| !plan.schedule.injections.is_empty()));
        // A later hunt with the same corpus continues, and does not repeat the first one.
        let again = |corpus: &Corpus| {
            let mut search = search(7, true);
            search.next = corpus.runs;
            search.corpus = corpus.clone();
            search.propose().unwrap().plan
        };
        assert_eq!(again(&one.corpus), again(&same.corpus));
        assert!(!first.contains(&again(&one.corpus)));
    }
}
