//! [`Scheduler`]: divides the time of a hunt among its strategies, by weighted fair queueing. It knows
//! only the table of shares, and what this hunt has spent and gained.

use danso_vocab::compact::{CompactCollect, CompactSort};

use super::chain_kind::ChainKind;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time with which a run counts until it has ended.
const USUAL_RUN: Duration = Duration::from_secs(15);

/// After this many runs at calls, they get only their share: a call may need another fault to occur.
const MAX_REQUIRED_CALLS: u32 = 4;

/// A source of runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Strategy {
    /// The first run, which finds calls and points.
    NoFaults,
    Pairs,
    Calls(CallFaults),
    Survey,
    Points(ChainKind),
    Replay,
    Rotation,
    SlowActions,
    #[default]
    Random,
}

/// The faults at calls that share a run. One kind would hide or repair the damage of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CallFaults {
    Messages,
    Timeouts,
    CallerKills,
    /// Kills at frequent calls keep the caller down for so long that rare calls hardly occur.
    RareKills,
    CalleeKills,
    Retries,
    HalfOpen,
}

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
const TABLE: [(Strategy, &str, [u32; 3]); 20] = [
    (Strategy::NoFaults, "no faults", [1, 1, 1]),
    (Strategy::Calls(CallFaults::Messages), "lost and late messages", [1, 1, 32]),
    (Strategy::Pairs, "pairs of operations", [24, 24, 24]),
    (Strategy::Calls(CallFaults::Timeouts), "timeouts", [1, 1, 20]),
    (Strategy::Calls(CallFaults::CallerKills), "kills of callers", [1, 1, 20]),
    (Strategy::Calls(CallFaults::RareKills), "kills at rare calls", [1, 1, 16]),
    (Strategy::Calls(CallFaults::CalleeKills), "kills of callees", [1, 1, 16]),
    (Strategy::Calls(CallFaults::Retries), "failed retries", [1, 1, 16]),
    (Strategy::Calls(CallFaults::HalfOpen), "half-open connections", [1, 1, 16]),
    (Strategy::Random, "random schedules", [16, 32, 12]),
    (Strategy::Survey, "surveys of crash points", [16, 32, 10]),
    (Strategy::Points(ChainKind::Crashes), "crash points", [48, 96, 12]),
    (Strategy::Points(ChainKind::NewPoints), "untried crash points", [1, 8, 8]),
    (Strategy::Points(ChainKind::Posix), "posix power failures", [28, 4, 2]),
    (Strategy::Points(ChainKind::FailedWrites), "failed writes", [24, 2, 1]),
    (Strategy::Points(ChainKind::FirstStart), "crashes of the first start", [20, 2, 1]),
    (Strategy::Points(ChainKind::FailedCalls), "failed system calls", [16, 2, 1]),
    (Strategy::Replay, "crash points in earlier schedules", [4, 4, 1]),
    (Strategy::Rotation, "rotating majority", [1, 24, 12]),
    (Strategy::SlowActions, "actions over slow links", [1, 16, 6]),
];

/// What the next run of a strategy would gain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gain {
    /// The hunt cannot do without it, so it comes first.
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
            Gain::Required => f64::INFINITY,
            Gain::Untried => 1.0,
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
pub(crate) struct Scheduler(BTreeMap<Strategy, Account>);

impl Scheduler {
    /// The strategies that have a gain; first the one that would be furthest behind its share
    /// after another run.
    pub(crate) fn order(
        &self,
        topology: Topology,
        gain: impl Fn(Strategy) -> Option<Gain>,
    ) -> Vec<Strategy> {
        let due = |(strategy, _, shares): (Strategy, &str, [u32; 3])| {
            let Account { time, running, .. } = self.account(strategy);
            let share = f64::from(shares[topology as usize]) * gain(strategy)?.factor();
            Some(((time + USUAL_RUN * (running + 1)).as_secs_f64() / share, strategy))
        };
        let mut all: Vec<_> = TABLE.into_iter().filter_map(due).collect();
        all.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
        all.into_iter().map(|(_, strategy)| strategy).collect()
    }

    fn account(&self, strategy: Strategy) -> Account {
        self.0.get(&strategy).copied().unwrap_or_default()
    }

    /// The number of its runs that have begun.
    pub(crate) fn runs(&self, strategy: Strategy) -> usize {
        self.account(strategy).runs as usize
    }

    /// Whether few runs at calls have begun, and all of them have ended.
    pub(crate) fn may_require_calls(&self) -> bool {
        let at_calls = || self.0.iter().filter(|(it, _)| matches!(it, Strategy::Calls(_)));
        at_calls().all(|(_, it)| it.running == 0)
            && at_calls().map(|(_, it)| it.runs).sum::<u32>() < MAX_REQUIRED_CALLS
    }

    /// Whether no run has begun.
    pub(crate) fn is_new(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn begin(&mut self, strategy: Strategy) {
        let account = self.0.entry(strategy).or_default();
        (account.runs, account.running) = (account.runs + 1, account.running + 1);
    }

    pub(crate) fn end(&mut self, strategy: Strategy, took: Duration) {
        let account = self.0.entry(strategy).or_default();
        (account.time, account.running) = (account.time + took, account.running.saturating_sub(1));
    }

    /// The time of each strategy that has ended a run, by its name.
    pub(crate) fn times(&self) -> BTreeMap<String, Duration> {
        let all = TABLE.into_iter().map(|(it, name, _)| (name.to_owned(), self.account(it).time));
        all.filter(|(_, time)| !time.is_zero()).collect_map()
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
    fn a_short_hunt_of_services_tries_every_kind_of_fault_at_calls() {
        for (seed, jobs) in (0..100).zip([1, 2, 6].into_iter().cycle()) {
            let scheduler = simulate(seed, jobs, 10, 1);
            assert!(TABLE[1..=8].iter().all(|(it, ..)| scheduler.runs(*it) > 0), "seed {seed}");
        }
    }

    #[test]
    fn runs_at_calls_are_required_one_at_a_time_and_not_forever() {
        let (mut scheduler, calls) = (Scheduler::default(), Strategy::Calls(CallFaults::RareKills));
        scheduler.begin(Strategy::Random);
        for _ in 0..MAX_REQUIRED_CALLS {
            assert!(scheduler.may_require_calls());
            scheduler.begin(calls);
            assert!(!scheduler.may_require_calls());
            scheduler.end(calls, USUAL_RUN);
        }
        assert!(!scheduler.may_require_calls());
    }
}
