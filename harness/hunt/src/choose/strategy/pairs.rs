//! [`PairSearch`]: performs each pair of operations, those with the fewest runs first.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::hunt::{Hunt, PairRuns};
use danso_record::shard::Shard;
use danso_vocab::scenario::Pair;
use danso_vocab::{Plan, Rng};
use danso_workloads::custom::PairList;

use super::{EndedRun, Request, Strategy, plain};
use crate::choose::scheduler::Gain;
use crate::experiment::Purpose;
use crate::experiment::run_kind::RunKind;
use crate::keep::corpus::Corpus;
use crate::system::{Clients, FixedSettings, HuntedSystem};

/// When no further pair of a run begins, if the hunt has other strategies too.
const USUAL_TIME: Duration = Duration::from_secs(10);

struct Entry {
    runs: PairRuns,
    mode: usize,
    /// The number of runs that have reached it, whatever their verdict.
    attempts: u32,
    /// Whether it belongs to this shard.
    is_own: bool,
}

/// The source of runs of pairs.
pub(crate) struct PairSearch {
    entries: Vec<Entry>,
    /// Whether the tests perform only pairs.
    pub(crate) is_only_strategy: bool,
    /// What an untried pair gains. Without faults, the verdict depends on it.
    untried: Gain,
    running: u32,
}

impl PairSearch {
    pub(crate) fn new(system: &HuntedSystem, guided: bool) -> PairSearch {
        let is_only_strategy = system.spec(0).has_pairs();
        // A test with one client may rely on that.
        let modes = (0..system.modes())
            .filter(|mode| (guided || is_only_strategy) && system.spec(*mode).processes > 1);
        let entries = modes.flat_map(|mode| {
            let spec = system.spec(mode);
            let pairs =
                spec.filled().0.definition().map(|it| it.possible_pairs()).unwrap_or_default();
            pairs.into_iter().map(move |pair| Entry {
                runs: PairRuns { test: spec.name.clone(), pair, ..PairRuns::default() },
                mode,
                attempts: 0,
                is_own: true,
            })
        });
        let untried = if system.kinds.is_empty() { Gain::Required } else { Gain::Untried };
        PairSearch { entries: entries.collect(), is_only_strategy, untried, running: 0 }
    }

    /// Lets the pairs of a shard come first.
    pub(crate) fn divide(&mut self, shard: Shard) {
        self.entries.iter_mut().zip(0..).for_each(|(entry, i)| entry.is_own = shard.has(i));
    }

    /// Whether a pair of this shard has not been completed.
    pub(crate) fn has_incomplete(&self) -> bool {
        self.entries.iter().any(|it| it.is_own && it.runs.completed == 0)
    }

    /// Whether the hunt has only pairs, and each of them has an anomaly.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.is_only_strategy && self.open().is_empty()
    }

    /// The pairs without an anomaly, in the order in which they are due.
    fn open(&self) -> Vec<&Entry> {
        let mut open: Vec<_> = self.entries.iter().filter(|it| it.runs.anomaly.is_none()).collect();
        open.sort_by_key(|it| (it.attempts, !it.is_own));
        open
    }

    /// The next run, in which no pair begins after `left`.
    ///
    /// # Errors
    /// If no plan can be drawn.
    fn plan(
        &mut self,
        system: &HuntedSystem,
        left: Duration,
        rng: &Rng,
    ) -> anyhow::Result<Option<Plan>> {
        let open = self.open();
        let Some(mode) = open.first().map(|it| it.mode) else { return Ok(None) };
        let mut plan = system.draw_load(mode, FixedSettings::default(), Clients::Usual, rng)?;
        let pairs =
            open.iter().filter(|it| it.mode == mode).map(|it| it.runs.pair.clone()).collect();
        let (times, all_holds) = danso_judge::plan::pairs::list(&plan)
            .map_or((1, false), |list| (list.times, list.all_holds));
        let all_holds = all_holds || open[0].attempts > 0;
        let time = if self.is_only_strategy { left } else { left.min(system.extended(USUAL_TIME)) };
        PairList { pairs, times, time: Some(time), all_holds }.store(&mut plan.workload.params);
        self.running += 1;
        Ok(Some(plan))
    }

    fn entry(&mut self, test: &str, pair: &Pair) -> Option<&mut Entry> {
        self.entries.iter_mut().find(|it| it.runs.test == test && it.runs.pair == *pair)
    }

    /// All pairs, each with the name of its test.
    pub(crate) fn all(&self) -> BTreeSet<(String, Pair)> {
        let runs = self.entries.iter().map(|entry| &entry.runs);
        runs.map(|runs| (runs.test.clone(), runs.pair.clone())).collect()
    }

    /// Records the anomaly of a pair.
    pub(crate) fn add_anomaly(&mut self, test: &str, pair: &Pair, name: String) {
        if let Some(entry) = self.entry(test, pair) {
            entry.runs.completed += 1;
            entry.runs.anomaly = Some(name);
        }
    }
}

impl Strategy for PairSearch {
    fn gain(&self, kind: RunKind, runs: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        // A run beside a running one would begin with the same pairs.
        if kind != RunKind::Pairs || self.running > 0 && !self.is_only_strategy {
            return None;
        }
        let first = *self.open().first()?;
        Some(match first.attempts == 0 && first.is_own {
            true if runs == 0 && system.has_time_for_pass() => Gain::Required,
            true => self.untried,
            false => Gain::untried_if(first.runs.holds_left > 0),
        })
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        if request.kind != RunKind::Pairs {
            return Ok(None);
        }
        Ok(self.plan(request.system, request.time, &request.rng)?.map(plain))
    }

    /// Pairs count as completed only if all were judged.
    fn learn(
        &mut self,
        run: &EndedRun<'_>,
        _: &HuntedSystem,
        _: &mut Corpus,
    ) -> anyhow::Result<()> {
        self.running = self.running.saturating_sub(run.purpose.has_pairs().into());
        for report in run.pairs {
            let Some(entry) = self.entry(&run.plan.name, &report.pair) else { continue };
            entry.runs.holds_left = match entry.attempts {
                0 => report.holds_left,
                _ if report.problem.is_some() => entry.runs.holds_left,
                _ => report.holds_left.min(entry.runs.holds_left),
            };
            entry.attempts += 1;
            entry.runs.completed += u32::from(run.is_valid && report.problem.is_none());
        }
        Ok(())
    }

    fn report(&self, system: &HuntedSystem, _: &Corpus, hunt: &mut Hunt) {
        hunt.pairs = self.entries.iter().map(|it| it.runs.clone()).collect();
        let definitions =
            (0..system.modes()).filter_map(|mode| system.spec(mode).filled().0.definition());
        hunt.unpaired = Vec::from_iter(
            definitions.flat_map(|it| it.uncalled().to_vec()).collect::<BTreeSet<_>>(),
        );
    }
}
