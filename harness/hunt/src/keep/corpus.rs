//! [`Corpus`]: the coverage points seen so far, and the schedules that showed a new one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{Injection, Plan, Rng};

use crate::experiment::coverage::Coverage;
use crate::experiment::faults::Combination;
use crate::keep::tally::PointTally;

/// The maximum number of schedules.
const MAX_SCHEDULES: usize = 1_000;
/// The most coverage points that a hunt takes over from earlier ones.
const MAX_COVERAGE: usize = 50_000;

/// The maximum number of moments of a schedule.
const MAX_MOMENTS: usize = 20;
/// The weight of a coverage point that a single run showed.
const UNIQUE_WEIGHT: u64 = 1 << 20;

/// The coverage of all runs so far, and the schedules that added to it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Corpus {
    /// The number of runs in which each coverage point was seen.
    pub(crate) points: BTreeMap<String, u32>,
    /// The number of runs in which each kind of fault affected each role.
    pub(crate) combinations: BTreeMap<Combination, u32>,
    /// The points that nodes reached, and what was tried at them.
    pub(crate) crash_points: PointTally,
    /// The number of runs that have tried each single outage.
    pub(crate) outages: BTreeMap<String, u32>,
    /// The schedules.
    pub(crate) kept: Vec<CorpusEntry>,
    /// The number of all runs.
    pub(crate) runs: u32,
}

/// A schedule that showed new coverage.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CorpusEntry {
    /// The number of its run.
    pub(crate) number: u32,
    pub(crate) plan: Plan,
    /// That of [`hash`], which names its file.
    pub(crate) hash: u64,
    /// The coverage points that no earlier run had shown.
    pub(crate) first: Vec<String>,
    /// When some of them appeared, since the start of the load.
    pub(crate) moments: Vec<Duration>,
    /// Texts in lines that its nodes printed.
    pub(crate) texts: Vec<String>,
    /// How many schedules were derived from it.
    pub(crate) used: u32,
}

/// What identifies a schedule.
pub(crate) fn hash(plan: &Plan) -> u64 {
    crate::keep::focus::identity(&[&String::from_utf8_lossy(&danso_vocab::codec::plan::write(
        plan,
    ))])
}

/// Gives each key the larger of its counts.
fn merge_counts<K: Ord>(own: &mut BTreeMap<K, u32>, other: BTreeMap<K, u32>) {
    for (key, count) in other {
        let own = own.entry(key).or_default();
        *own = count.max(*own);
    }
}

impl Corpus {
    /// Adds another corpus. Both may include the same hunts, so counts are not summed.
    pub(crate) fn merge(&mut self, mut other: Corpus) {
        merge_counts(&mut self.points, other.points);
        merge_counts(&mut self.combinations, other.combinations);
        merge_counts(&mut self.outages, other.outages);
        self.crash_points.merge(other.crash_points);
        self.runs = self.runs.max(other.runs);
        let known: BTreeSet<u64> = self.kept.iter().map(|it| it.hash).collect();
        other.kept.retain(|it| !known.contains(&it.hash));
        self.kept.extend(other.kept);
    }

    /// Forgets the least useful schedules and the rarest coverage points, as far as they exceed the limits.
    pub(crate) fn prune(&mut self) {
        if self.kept.len() > MAX_SCHEDULES {
            let mut kept = std::mem::take(&mut self.kept);
            kept.sort_by_cached_key(|it| Reverse(self.weight(it)));
            kept.truncate(MAX_SCHEDULES);
            self.kept = kept;
        }
        if self.points.len() > MAX_COVERAGE {
            let mut points = Vec::from_iter(std::mem::take(&mut self.points));
            points.sort_by_key(|(_, runs)| Reverse(*runs));
            self.points.extend(points.into_iter().take(MAX_COVERAGE));
            self.kept
                .iter_mut()
                .for_each(|it| it.first.retain(|point| self.points.contains_key(point)));
        }
    }

    /// Adds a run. Returns the number of new coverage points.
    pub(crate) fn learn(&mut self, plan: &Plan, observed: Coverage) -> usize {
        let new = observed.points.iter().filter(|(b, _)| !self.points.contains_key(*b));
        let (first, moments): (Vec<_>, Vec<_>) = new.map(|(b, at)| (b.clone(), *at)).unzip();
        let mut moments: Vec<Duration> = moments.into_iter().flatten().collect();
        moments.truncate(MAX_MOMENTS);
        for point in observed.points.into_keys() {
            *self.points.entry(point).or_default() += 1;
        }
        for combination in observed.combinations {
            *self.combinations.entry(combination).or_default() += 1;
        }
        self.runs += 1;
        let count = first.len();
        if count > 0 {
            if self.kept.len() >= MAX_SCHEDULES
                && let Some(least) =
                    (0..self.kept.len()).min_by_key(|i| self.weight(&self.kept[*i]))
            {
                self.kept.remove(least);
            }
            let (number, plan, texts) = (self.runs, plan.clone(), observed.texts);
            self.kept.push(CorpusEntry {
                number,
                hash: hash(&plan),
                plan,
                first,
                moments,
                texts,
                used: 0,
            });
        }
        count
    }

    /// A schedule to derive others from, for plans with this name and number of nodes. Those are
    /// preferred that showed what few runs show, and were not used often.
    pub(crate) fn pick(&self, like: &Plan, rng: &mut Rng) -> Option<usize> {
        // Mutations change times, which faults that wait for events do not have.
        let is_timed = |injection: &Injection| injection.fault.trigger.is_timed();
        let fits = |kept: &CorpusEntry| {
            kept.plan.name == like.name
                && kept.plan.target.nodes() == like.target.nodes()
                && kept.plan.schedule.injections.iter().all(is_timed)
        };
        let weight = |kept: &CorpusEntry| if fits(kept) { self.weight(kept) } else { 0 };
        let weights: Vec<u64> = self.kept.iter().map(weight).collect();
        let mut at = rng.below(weights.iter().sum());
        weights.iter().position(|weight| {
            let here = at < *weight;
            at = at.saturating_sub(*weight);
            here
        })
    }

    fn weight(&self, kept: &CorpusEntry) -> u64 {
        let times = |point| self.points.get(point).copied().unwrap_or(1).max(1);
        let rarity: u64 = kept.first.iter().map(|b| UNIQUE_WEIGHT / u64::from(times(b))).sum();
        rarity / u64::from(kept.used + 1) + 1
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::time::Duration;

    use danso_vocab::plan::{LoadPlan, Resilience, TargetPlan, WorkloadPlan};

    use super::*;
    use crate::experiment::faults::FaultRole;

    pub(crate) fn plan(name: &str) -> Plan {
        let load = LoadPlan {
            rate: None,
            time: Duration::from_secs(6),
            timeout: Duration::from_secs(1),
            streams: vec![1, 2],
            resilience: Resilience::default(),
        };
        let target =
            TargetPlan { name: "noop".to_owned(), options: BTreeMap::new(), seeds: vec![1, 2, 3] };
        let workload = WorkloadPlan { name: "register".to_owned(), params: BTreeMap::new() };
        Plan { seed: 1, ..Plan::new(name, target, workload, load) }
    }

    /// When each coverage point appears.
    const MOMENT: Duration = Duration::from_secs(2);

    pub(crate) fn observed(points: &[&str]) -> Coverage {
        Coverage {
            points: points.iter().map(|b| ((*b).to_owned(), Some(MOMENT))).collect(),
            combinations: [("kill".to_owned(), FaultRole::Leader)].into_iter().collect(),
            texts: vec!["became leader".to_owned()],
            recovery: None,
        }
    }

    #[test]
    fn only_schedules_with_new_coverage_are_kept() {
        let mut corpus = Corpus::default();
        assert_eq!(corpus.learn(&plan("a"), observed(&["x", "y"])), 2);
        assert_eq!(corpus.learn(&plan("a"), observed(&["y", "x"])), 0);
        assert_eq!(corpus.learn(&plan("a"), observed(&["y", "z"])), 1);
        let kept: Vec<_> = corpus.kept.iter().map(|kept| (kept.number, kept.first.len())).collect();
        assert_eq!(kept, [(1, 2), (3, 1)]);
        assert_eq!(corpus.kept[1].moments, [MOMENT]);
        assert_eq!((corpus.points["y"], corpus.runs), (3, 3));
        assert_eq!(corpus.combinations[&("kill".to_owned(), FaultRole::Leader)], 3);
    }

    #[test]
    fn merged_corpora_stay_within_the_limits() {
        let mut all = Corpus::default();
        for i in 0..MAX_SCHEDULES + 10 {
            let names: Vec<_> = (0..51).map(|j| format!("{i}.{j}")).collect();
            let mut one = Corpus::default();
            one.learn(
                &plan(&i.to_string()),
                observed(&Vec::from_iter(names.iter().map(String::as_str))),
            );
            all.merge(one);
        }
        all.prune();
        assert_eq!((all.kept.len(), all.points.len()), (MAX_SCHEDULES, MAX_COVERAGE));
    }

    #[test]
    fn what_is_rare_and_unused_is_picked_most() {
        let mut corpus = Corpus::default();
        corpus.learn(&plan("a"), observed(&["usual"]));
        for _ in 0..20 {
            corpus.learn(&plan("a"), observed(&["usual"]));
        }
        corpus.learn(&plan("a"), observed(&["rare"]));
        corpus.learn(&plan("b"), observed(&["of another mode"]));
        let mut rng = Rng::new(1);
        let mut picked = [0; 3];
        (0..1_000).for_each(|_| picked[corpus.pick(&plan("a"), &mut rng).unwrap()] += 1);
        assert!(picked[1] > 5 * picked[0] && picked[0] > 10 && picked[2] == 0, "{picked:?}");
        assert_eq!(corpus.pick(&plan("c"), &mut rng), None);
        corpus.kept[1].used = 100;
        assert!(corpus.weight(&corpus.kept[1]) < corpus.weight(&corpus.kept[0]));
    }
}
