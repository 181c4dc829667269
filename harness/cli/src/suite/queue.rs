//! [`TestQueue`]: selects the next test.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use danso_reports::suite::{Suite, Try, without_seed};
use std::collections::BTreeMap;

use super::cases::{TestCase, drawn_seed};
use super::policy::{Arm, Policy};

/// The time of a run besides its load: starting, healing, closing operations, checking.
const ESTIMATED_OVERHEAD: Duration = Duration::from_secs(8);

/// The tests of a suite, and the order they are run in.
pub(super) struct TestQueue {
    cases: Vec<TestCase>,
    order: QueueOrder,
}

enum QueueOrder {
    /// The order of the file, each once.
    SuiteToml(VecDeque<usize>),
    /// The most informative test next, until the time is spent.
    BudgetedOrder(BudgetedOrder),
}

struct BudgetedOrder {
    policy: Policy,
    arms: Vec<Seeds>,
    /// The suite's.
    seed: u64,
}

/// The seeds of a combination.
struct Seeds {
    /// Its number in the suite.
    arm: usize,
    /// Cases of the file that were not run yet.
    waiting: VecDeque<usize>,
    used: BTreeSet<u64>,
    /// How many were drawn beyond those of the file.
    drawn: u32,
}

impl TestQueue {
    /// Runs each case of the file once.
    pub(super) fn in_order(cases: Vec<TestCase>) -> TestQueue {
        let runnable = (0..cases.len()).filter(|i| cases[*i].skipped.is_none()).collect();
        TestQueue { cases, order: QueueOrder::SuiteToml(runnable) }
    }

    /// Uses a limited time best, with the results of an earlier suite.
    pub(super) fn by_budget(
        cases: Vec<TestCase>,
        seed: u64,
        previous: Option<&Suite>,
    ) -> TestQueue {
        let mut arms = Vec::<Arm>::new();
        let mut seeds = Vec::<Seeds>::new();
        let mut of_arm = BTreeMap::<usize, usize>::new();
        for (i, case) in cases.iter().enumerate().filter(|(_, case)| case.skipped.is_none()) {
            let at = *of_arm.entry(case.arm).or_insert_with(|| {
                arms.push(arm(case, previous));
                seeds.push(Seeds {
                    arm: case.arm,
                    waiting: VecDeque::new(),
                    used: BTreeSet::new(),
                    drawn: 0,
                });
                arms.len() - 1
            });
            seeds[at].waiting.push_back(i);
            seeds[at].used.insert(case.seed);
        }
        let budget = BudgetedOrder { policy: Policy::new(arms), arms: seeds, seed };
        TestQueue { cases, order: QueueOrder::BudgetedOrder(budget) }
    }

    pub(super) fn case(&self, i: usize) -> &TestCase {
        &self.cases[i]
    }

    /// The number of the next test, which may be a new one, and the reason for the choice.
    pub(super) fn next(&mut self, left: Duration) -> Option<(usize, Option<String>)> {
        let budget = match &mut self.order {
            QueueOrder::SuiteToml(waiting) => return waiting.pop_front().map(|i| (i, None)),
            QueueOrder::BudgetedOrder(budget) => budget,
        };
        let (arm, why) = budget.policy.next(left)?;
        let seeds = &mut budget.arms[arm];
        let i = match seeds.waiting.pop_front() {
            Some(i) => i,
            None => {
                let seed = loop {
                    let seed = drawn_seed(budget.seed, seeds.drawn);
                    seeds.drawn += 1;
                    if seeds.used.insert(seed) {
                        break seed;
                    }
                };
                let of = self.cases.iter().find(|case| case.arm == seeds.arm)?;
                let fresh = of.with_seed(seed);
                self.cases.push(fresh);
                self.cases.len() - 1
            }
        };
        Some((i, Some(why)))
    }

    /// Adds the result of a run.
    pub(super) fn learn(&mut self, i: usize, tried: &Try) {
        let arm = self.cases[i].arm;
        if let QueueOrder::BudgetedOrder(budget) = &mut self.order
            && let Some(at) = budget.arms.iter().position(|seeds| seeds.arm == arm)
        {
            budget.policy.learn(at, tried);
        }
    }
}

fn arm(case: &TestCase, previous: Option<&Suite>) -> Arm {
    let of_it = |test: &&danso_reports::suite::Test| {
        without_seed(&test.name, test.seed) == without_seed(&case.name, case.seed)
    };
    let earlier = previous.into_iter().flat_map(|suite| &suite.tests).filter(of_it);
    let tries: Vec<_> = earlier.flat_map(|test| &test.tries).collect();
    let took: Duration = tries.iter().map(|t| t.took).sum();
    let estimate = match u32::try_from(tries.len()) {
        Ok(n @ 1..) => took / n,
        _ => case.load + ESTIMATED_OVERHEAD,
    };
    Arm::new(&case.target, &case.kinds, estimate, !tries.is_empty())
}
