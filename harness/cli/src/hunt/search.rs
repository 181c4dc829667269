//! [`Search`]: proposes the plans of lifetimes. With guidance, schedules are drawn such that they
//! combine faults that were seldom combined. The more lifetimes there were, the more schedules are
//! derived from one that showed a new behaviour: at first nearly every lifetime does.
//! Every second lifetime of a system that danso does not know well loses its leader for long.

use danso_vocab::{Injection, Plan, Rng};

use super::behaviour::Observed;
use super::corpus::Corpus;
use super::mutate::{Material, mutate};
use super::subject::Subject;
use super::tried::Tried;

/// How many schedules are drawn for one that is used.
const CANDIDATES: u32 = 8;
/// After this many lifetimes two of three schedules are derived from earlier ones, before that fewer.
const SETTLED: u32 = 40;

/// See the [module](self).
pub(super) struct Search {
    pub(super) subject: Subject,
    pub(super) corpus: Corpus,
    tried: Tried,
    guided: bool,
    rng: Rng,
    /// The number of the next lifetime, counted from the first one of the corpus.
    next: u32,
    proposed: usize,
}

/// The plan of a lifetime.
pub(super) struct Proposal {
    pub(super) plan: Plan,
    /// Whether the history can be checked during the run.
    pub(super) live: bool,
}

impl Search {
    pub(super) fn new(subject: Subject, corpus: Corpus, guided: bool, seed: u64) -> Search {
        let next = corpus.lifetimes;
        let tried = Tried::new(corpus.kept.iter().map(|kept| &kept.plan));
        Search { subject, corpus, tried, guided, rng: Rng::new(seed), next, proposed: 0 }
    }

    /// The plan of the next lifetime. It depends on the seed and the corpus only.
    ///
    /// # Errors
    /// If none can be drawn.
    pub(super) fn propose(&mut self) -> anyhow::Result<Proposal> {
        let rng = self.rng.split(&format!("lifetime-{}", self.next));
        let modes = self.subject.modes();
        let (mode, first) = (self.proposed % modes, self.proposed < modes);
        self.next += 1;
        self.proposed += 1;
        let mut fresh = self.subject.draw(mode, first, &rng)?;
        if self.guided && !first {
            for i in 1..CANDIDATES {
                let other = self.subject.draw(mode, first, &rng.split(&format!("draw-{i}")))?;
                if self.tried.novelty(&other) > self.tried.novelty(&fresh) {
                    fresh = other;
                }
            }
        }
        // The first round of all modes has been proposed.
        let round = (self.proposed - 1) / modes;
        let absent = match round % 2 {
            1 => {
                let mut rng = rng.split("absence");
                self.subject.without_leader(mode, round / 2, &fresh, &mut rng)?
            }
            _ => None,
        };
        let plan = match absent {
            Some(plan) => plan,
            None => self.derived(mode, first, fresh, &rng)?,
        };
        self.tried.add(&plan);
        Ok(Proposal { plan, live: self.subject.live(mode) })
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
        let known = u64::from(self.corpus.lifetimes.min(SETTLED));
        let derived = self.guided && !first && rng.chance(2 * known, 3 * u64::from(SETTLED));
        let parent = derived.then(|| self.corpus.pick(&fresh, &mut rng)).flatten();
        let Some(parent) = parent else { return Ok(fresh) };
        let faults = self.derive(parent, &fresh, &mut rng);
        let mut plan = fresh;
        let load = &self.corpus.kept[parent].plan.load;
        if rng.chance(1, 2) && load.rate.is_some() {
            // The same clients as well: some behaviours need their number and rate.
            plan.load.rate = load.rate;
            let seed = |i: usize| rng.split(&format!("worker-{i}")).seed();
            plan.load.streams = (0..load.streams.len()).map(seed).collect();
        }
        self.subject.with_faults(mode, plan, faults)
    }

    fn derive(&mut self, parent: usize, fresh: &Plan, rng: &mut Rng) -> Vec<Injection> {
        let other = self.corpus.pick(fresh, rng).unwrap_or(parent);
        self.corpus.kept[parent].used += 1;
        let kept = &self.corpus.kept;
        let material = Material {
            parent: &kept[parent].plan.schedule.injections,
            other: &kept[other].plan.schedule.injections,
            fresh: &fresh.schedule.injections,
            moments: &kept[parent].moments,
            texts: &kept[parent].texts,
            load: fresh.load.time,
            nodes: fresh.target.nodes(),
        };
        mutate(&material, rng)
    }

    /// Adds what a lifetime showed. Returns the number of new behaviours.
    pub(super) fn learn(&mut self, plan: &Plan, observed: Observed) -> usize {
        if let Some(time) = observed.recovery {
            self.subject.recovers_in(time);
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

    fn search(seed: u64, guided: bool) -> Search {
        let args = TestOptions {
            test: "raft-kv".to_owned(),
            // Available on every machine.
            faults: Some("kill,pause,stop".to_owned()),
            ..TestOptions::default()
        };
        Search::new(Subject::new(&args).unwrap(), Corpus::default(), guided, seed)
    }

    /// The plans of some lifetimes, each of which shows something new.
    fn plans(search: &mut Search) -> Vec<Plan> {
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
        let mut search = Search::new(Subject::new(&kinds).unwrap(), Corpus::default(), true, 7);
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
            search.next = corpus.lifetimes;
            search.corpus = corpus.clone();
            search.propose().unwrap().plan
        };
        assert_eq!(again(&one.corpus), again(&same.corpus));
        assert!(!first.contains(&again(&one.corpus)));
    }
}
