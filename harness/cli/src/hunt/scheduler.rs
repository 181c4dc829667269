//! [`Scheduler`]: divides the time of a hunt among its strategies, by weighted fair queueing. It knows
//! only the table of shares, and what this hunt has spent.

use std::collections::BTreeMap;
use std::time::Duration;

/// The time with which a run counts until it has ended.
const USUAL_RUN: Duration = Duration::from_secs(15);

/// A source of runs. Of two that are equally due, the earlier one comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Strategy {
    /// The first run of several services, which finds their calls.
    NoFaults,
    Calls(CallFaults),
    CrashPoints,
    Rotation,
    SlowActions,
    #[default]
    Random,
}

/// The faults at calls that share a run. One kind would hide or repair the damage of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CallFaults {
    Messages,
    Timeouts,
    CallerKills,
    /// Kills at frequent calls keep the caller down for so long that rare calls hardly occur.
    RareKills,
    CalleeKills,
    Retries,
    HalfOpen,
}

/// Each strategy, its name, and its share while it has untried experiments and afterwards.
const TABLE: [(Strategy, &str, [f64; 2]); 12] = [
    (Strategy::NoFaults, "no faults", [0.0, 0.0]),
    (Strategy::Calls(CallFaults::Messages), "lost and late messages", [32.0, 8.0]),
    (Strategy::Calls(CallFaults::Timeouts), "timeouts", [20.0, 4.0]),
    (Strategy::Calls(CallFaults::CallerKills), "kills of callers", [20.0, 2.0]),
    (Strategy::Calls(CallFaults::RareKills), "kills at rare calls", [16.0, 1.0]),
    (Strategy::Calls(CallFaults::CalleeKills), "kills of callees", [16.0, 1.0]),
    (Strategy::Calls(CallFaults::Retries), "failed retries", [16.0, 1.0]),
    (Strategy::Calls(CallFaults::HalfOpen), "half-open connections", [16.0, 0.5]),
    (Strategy::CrashPoints, "crash points", [12.0, 3.0]),
    (Strategy::Rotation, "rotating majority", [12.0, 3.0]),
    (Strategy::SlowActions, "actions over slow links", [6.0, 1.0]),
    (Strategy::Random, "random schedules", [12.0, 4.0]),
];

/// What a strategy has to offer for this system now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer {
    pub(super) has_untried: bool,
    /// The factor of its share, which is 1 for most systems.
    pub(super) relevance: f64,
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
pub(super) struct Scheduler(BTreeMap<Strategy, Account>);

impl Scheduler {
    /// The strategies that make an offer; first the one that would be furthest behind its share
    /// after another run.
    pub(super) fn order(&self, offer: impl Fn(Strategy) -> Option<Offer>) -> Vec<Strategy> {
        let due = |(strategy, _, shares): (Strategy, &str, [f64; 2])| {
            let Offer { has_untried, relevance } = offer(strategy)?;
            let Account { time, running, .. } = self.account(strategy);
            let share = shares[usize::from(!has_untried)] * relevance;
            Some(((time + USUAL_RUN * (running + 1)).as_secs_f64() / share, strategy))
        };
        let mut all: Vec<_> = TABLE.into_iter().filter_map(due).collect();
        all.sort_by(|a, b| a.0.total_cmp(&b.0));
        all.into_iter().map(|(_, strategy)| strategy).collect()
    }

    fn account(&self, strategy: Strategy) -> Account {
        self.0.get(&strategy).copied().unwrap_or_default()
    }

    /// The number of its runs that have begun.
    pub(super) fn runs(&self, strategy: Strategy) -> usize {
        self.account(strategy).runs as usize
    }

    /// Whether no run has begun.
    pub(super) fn is_new(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn begin(&mut self, strategy: Strategy) {
        let account = self.0.entry(strategy).or_default();
        (account.runs, account.running) = (account.runs + 1, account.running + 1);
    }

    pub(super) fn end(&mut self, strategy: Strategy, took: Duration) {
        let account = self.0.entry(strategy).or_default();
        (account.time, account.running) = (account.time + took, account.running.saturating_sub(1));
    }

    /// The time of each strategy that has ended a run, by its name.
    pub(super) fn times(&self) -> BTreeMap<String, Duration> {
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
            let offer = |it| Offer { has_untried: scheduler.runs(it) < untried, relevance: 1.0 };
            let strategy = scheduler.order(|it| (it != Strategy::NoFaults).then(|| offer(it)))[0];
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
            let times = simulate(seed, jobs, 3_000, 2).times();
            let unit = times["random schedules"].as_secs_f64() / 4.0;
            for (_, name, [_, share]) in &TABLE[1..] {
                let ratio = times[*name].as_secs_f64() / unit / share;
                assert!((0.9..1.1).contains(&ratio), "{name} with seed {seed}: {ratio}");
            }
        }
    }

    #[test]
    fn a_short_hunt_tries_every_strategy() {
        for (seed, jobs) in (0..100).zip([1, 2, 6].into_iter().cycle()) {
            let scheduler = simulate(seed, jobs, TABLE.len() + 1, 1);
            assert!(TABLE[1..].iter().all(|(it, ..)| scheduler.runs(*it) > 0), "seed {seed}");
        }
    }
}
