//! Plans that perform pairs of operations in place of a load.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::scenario::Pair;
use danso_vocab::{Plan, Value};
use danso_workloads::custom::{self, Definition, PairList};

/// The time of a pair after which its run is taken to hang.
const MAX_TIME: Duration = Duration::from_secs(600);
/// How often a regression test performs each trial.
pub const REGRESSION_TIMES: u32 = 3;

/// The table `[workload]`, if these are its name and parameters. The planner reports its mistakes.
pub fn definition(workload: &str, params: &BTreeMap<String, Value>) -> Option<Definition> {
    (workload == custom::NAME).then(|| Definition::parse(params).ok())?
}

/// The pairs of a plan, if it has any.
pub fn list(plan: &Plan) -> Option<PairList> {
    definition(&plan.workload.name, &plan.workload.params)?.pairs().cloned()
}

/// Whether its model is `serial`.
pub fn is_serial(plan: &Plan) -> bool {
    definition(&plan.workload.name, &plan.workload.params).is_some_and(|it| it.is_serial())
}

/// The same plan with only these pairs, and without a time limit.
pub fn only(plan: &Plan, pairs: &[Pair], times: u32) -> Plan {
    let mut plan = plan.clone();
    let all_holds = list(&plan).is_some_and(|it| it.all_holds);
    PairList { pairs: pairs.to_vec(), times, time: None, all_holds }
        .store(&mut plan.workload.params);
    plan
}

/// How long the pairs of a plan may take.
pub fn max_time(plan: &Plan) -> Option<Duration> {
    let PairList { pairs, times, time, .. } = list(plan)?;
    Some(time.unwrap_or(MAX_TIME * times * pairs.len() as u32).saturating_add(MAX_TIME))
}
