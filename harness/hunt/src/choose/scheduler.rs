//! [`Scheduler`]: divides the time of a hunt among its strategies, by weighted fair queueing. It knows
//! only the table of shares, and what this hunt has spent and gained.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::experiment::chain_kind::ChainKind;
use crate::experiment::run_kind::{CallFaults, RunKind};

/// The time with which a run counts until it has ended.
const USUAL_RUN: Duration = Duration::from_secs(15);

/// The columns of the table of shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topology {
    /// No replica repairs its disk, so most of what can go wrong depends on a crash point.
    SingleNode,
    Replicas,
    /// Different roles call each other.
    Services,
}

/// Each strategy, its name, and its share in each [`Topology`]. Of two that are equally due, the
/// earlier one comes first.
const TABLE: [(RunKind, &str, [u32; 3]); 28] = [
    (RunKind::NoFaults, "no faults", [1, 1, 1]),
    (RunKind::Calls(CallFaults::Messages), "lost and late messages", [1, 1, 32]),
    (RunKind::Pairs, "pairs of operations", [24, 24, 24]),
    (RunKind::Calls(CallFaults::Timeouts), "timeouts", [1, 1, 20]),
    (RunKind::Calls(CallFaults::CallerKills), "kills of callers", [1, 1, 20]),
    (RunKind::Calls(CallFaults::RareKills), "kills at rare calls", [1, 1, 16]),
    (RunKind::Calls(CallFaults::CalleeKills), "kills of callees", [1, 1, 16]),
    (RunKind::Calls(CallFaults::Retries), "failed retries", [1, 1, 16]),
    (RunKind::Calls(CallFaults::HalfOpen), "half-open connections", [1, 1, 16]),
    (RunKind::Calls(CallFaults::Polls), "writes held during a poll", [1, 1, 8]),
    (RunKind::Random, "random schedules", [16, 32, 12]),
    (RunKind::Survey, "surveys of crash points", [16, 32, 10]),
    (RunKind::Points(ChainKind::Crashes), "crash points", [48, 96, 12]),
    (RunKind::Points(ChainKind::NewPoints), "untried crash points", [1, 8, 8]),
    (RunKind::Points(ChainKind::Posix), "posix power failures", [28, 4, 2]),
    (RunKind::Points(ChainKind::FailedWrites), "failed writes", [24, 2, 1]),
    (RunKind::Points(ChainKind::FirstStart), "crashes of the first start", [20, 2, 1]),
    (RunKind::Points(ChainKind::FailedCalls), "failed system calls", [16, 2, 1]),
    (RunKind::Replay, "crash points in earlier schedules", [4, 4, 1]),
    (RunKind::Rotation, "rotating majority", [1, 24, 12]),
    (RunKind::Outages, "restarts while cut off", [1, 4, 2]),
    (RunKind::SlowActions, "actions over slow links", [1, 16, 6]),
    (RunKind::SlowRestart, "restarts with a slow disk", [3, 6, 2]),
    (RunKind::DependencyFault, "faults of dependencies in a recovery", [1, 2, 8]),
    // They run beside the others, and so never have a gain here.
    (RunKind::SingleOutage, "single outages", [1, 1, 1]),
    (RunKind::Calls(CallFaults::AtKnownBugs), "calls of known bugs", [1, 1, 1]),
    (RunKind::Calls(CallFaults::Mixed), "other faults at calls", [1, 1, 1]),
    (RunKind::EachFault, "each fault once", [1, 1, 1]),
];

/// All kinds of runs with their names, in the order of the table.
pub(crate) fn kinds() -> impl Iterator<Item = (RunKind, &'static str)> {
    TABLE.into_iter().map(|(kind, name, _)| (kind, name))
}

/// What the next run of a strategy would gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gain {
    /// It belongs to the first pass.
    Required,
    Untried,
    /// Another try of what has been tried, which gets a quarter of the share.
    Repetition,
}

impl Gain {
    pub(crate) fn untried_if(has_untried: bool) -> Gain {
        if has_untried { Gain::Untried } else { Gain::Repetition }
    }

    fn factor(self) -> f64 {
        match self {
            Gain::Required | Gain::Untried => 1.0,
            Gain::Repetition => 0.25,
        }
    }
}

/// The runs of a strategy that have begun, the time of those that have ended, and the others.
#[derive(Clone, Copy, Default)]
struct Account {
    runs: u32,
    time: Duration,
    running: u32,
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct Scheduler(BTreeMap<RunKind, Account>);

impl Scheduler {
    /// The strategies that have a gain; first the one that would be furthest behind its share
    /// after another run.
    pub(crate) fn order(
        &self,
        topology: Topology,
        gain: impl Fn(RunKind) -> Option<Gain>,
    ) -> Vec<RunKind> {
        let due = |(strategy, _, shares): (RunKind, &str, [u32; 3])| {
            let Account { time, running, .. } = self.account(strategy);
            let share = f64::from(shares[topology as usize]) * gain(strategy)?.factor();
            Some(((time + USUAL_RUN * (running + 1)).as_secs_f64() / share, strategy))
        };
        let mut all: Vec<_> = TABLE.into_iter().filter_map(due).collect();
        all.sort_by(|a, b| a.0.total_cmp(&b.0));
        all.into_iter().map(|(_, strategy)| strategy).collect()
    }

    /// The time in which the strategies that are counted get so much `work` done, beside the others.
    pub(crate) fn time_for(
        work: Duration,
        topology: Topology,
        gain: impl Fn(RunKind) -> Option<Gain>,
        is_counted: impl Fn(RunKind) -> bool,
    ) -> Duration {
        let (mut own, mut all) = (0.0, 0.0);
        for (kind, _, shares) in TABLE {
            let share = f64::from(shares[topology as usize]) * gain(kind).map_or(0.0, Gain::factor);
            all += share;
            own += if is_counted(kind) { share } else { 0.0 };
        }
        if own > 0.0 { work.mul_f64(all / own) } else { work }
    }

    fn account(&self, strategy: RunKind) -> Account {
        self.0.get(&strategy).copied().unwrap_or_default()
    }

    /// The number of its runs that have begun.
    pub(crate) fn runs(&self, strategy: RunKind) -> usize {
        self.account(strategy).runs as usize
    }

    /// The kinds of the runs that have not ended.
    pub(crate) fn running(&self) -> impl Iterator<Item = RunKind> {
        self.0.iter().filter(|(_, account)| account.running > 0).map(|(kind, _)| *kind)
    }

    /// The time of the runs of these kinds that have ended.
    pub(crate) fn time(&self, is_counted: impl Fn(RunKind) -> bool) -> Duration {
        self.0.iter().filter(|(kind, _)| is_counted(**kind)).map(|(_, account)| account.time).sum()
    }

    /// Whether the runs of these kinds have had less than this share of the time. Single outages do
    /// not count, since they take none from the others.
    pub(crate) fn has_had_less(&self, share: f64, is_counted: impl Fn(RunKind) -> bool) -> bool {
        let (mut own, mut all) = (Duration::ZERO, Duration::ZERO);
        for (kind, account) in self.0.iter().filter(|(kind, _)| **kind != RunKind::SingleOutage) {
            let time = account.time + USUAL_RUN * account.running;
            all += time;
            own += if is_counted(*kind) { time } else { Duration::ZERO };
        }
        own < all.mul_f64(share)
    }

    pub(crate) fn begin(&mut self, strategy: RunKind) {
        let account = self.0.entry(strategy).or_default();
        (account.runs, account.running) = (account.runs + 1, account.running + 1);
    }

    pub(crate) fn end(&mut self, strategy: RunKind, took: Duration) {
        let account = self.0.entry(strategy).or_default();
        (account.time, account.running) = (account.time + took, account.running.saturating_sub(1));
    }

    /// The time of each strategy that has ended a run, by its name.
    pub(crate) fn times(&self) -> BTreeMap<String, Duration> {
        let all = TABLE.into_iter().map(|(it, name, _)| (name.to_owned(), self.account(it).time));
        all.filter(|(_, time)| !time.is_zero()).collect()
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;

    use super::*;

    /// A hunt in simulated time, with runs of 2 to 60 s. Each strategy has `untried` runs to offer.
    fn simulate(seed: u64, jobs: usize, runs: usize, untried: usize) -> Scheduler {
        let (mut scheduler, mut rng) = (Scheduler::default(), Rng::new(seed));
        let (mut now, mut running) = (0, std::collections::BTreeSet::new());
        for number in 0..runs {
            let gain = |it| Some(Gain::untried_if(scheduler.runs(it) < untried));
            let strategy = scheduler.order(Topology::Services, gain)[0];
            scheduler.begin(strategy);
            let seconds = rng.between(2, 60);
            running.insert((now + seconds, number, strategy, seconds));
            if running.len() == jobs {
                let (end, _, strategy, seconds) = running.pop_first().unwrap();
                scheduler.end(strategy, Duration::from_secs(seconds));
                now = end;
            }
        }
        scheduler
    }

    #[test]
    fn a_long_hunt_gives_each_strategy_its_share_of_the_time() {
        for (seed, jobs) in (0..20).zip([1, 2, 6].into_iter().cycle()) {
            let times = simulate(seed, jobs, 6_000, 2).times();
            let unit = times["random schedules"].as_secs_f64() / 12.0;
            for (_, name, [.., share]) in &TABLE {
                let ratio = times[*name].as_secs_f64() / unit / f64::from(*share);
                assert!((0.9..1.1).contains(&ratio), "{name} with seed {seed}: {ratio}");
            }
        }
    }

    #[test]
    fn the_time_for_some_work_includes_the_shares_of_the_others() {
        let is_counted = |kind| kind == RunKind::Survey;
        let scheduler = simulate(1, 1, 6_000, usize::MAX);
        let (work, whole) = (scheduler.time(is_counted), scheduler.time(|_| true));
        let time =
            Scheduler::time_for(work, Topology::Services, |_| Some(Gain::Untried), is_counted);
        assert!((0.9..1.1).contains(&time.div_duration_f64(whole)), "{time:?} for {whole:?}");
    }

    #[test]
    fn a_short_hunt_of_services_tries_every_kind_of_fault_at_calls() {
        for (seed, jobs) in (0..100).zip([1, 2, 6].into_iter().cycle()) {
            let scheduler = simulate(seed, jobs, 10, 1);
            assert!(TABLE[1..=8].iter().all(|(it, ..)| scheduler.runs(*it) > 0), "seed {seed}");
        }
    }
}
