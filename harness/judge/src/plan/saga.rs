//! Whether the timestamps of a `[saga]` can be compared, and how long its closing phase may take.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers::saga::SagaTable;
use danso_record::anomaly::OPEN_SAGA;
use danso_record::planned::CLOSING_TIMEOUT;
use danso_vocab::plan::Promise;
use danso_vocab::{Plan, Value};
use danso_workloads::saga::{DEADLINE, NAME, PROMISE, SHARED_CLOCK, SHARED_DATA};

/// The kinds of targets whose nodes all run on this machine.
const LOCAL_KINDS: [&str; 2] = ["process", "compose"];

/// The kinds of targets that run before the test, and keep their data.
pub const RUNNING_KINDS: [&str; 2] = ["external", "kubernetes"];

/// How many calls may time out in the last round of the closing phase.
const MAX_TIMEOUTS: u32 = 20;

/// The parameters of a plan's workload. Those of a saga say whether all its services read one
/// clock, apart from the faults in the history, and whether they have other data.
pub fn params(plan: &Plan) -> BTreeMap<String, Value> {
    let mut params = plan.workload.params.clone();
    if plan.workload.name == NAME {
        let is_shared = LOCAL_KINDS.contains(&&*plan.target.name);
        params.insert(SHARED_CLOCK.to_owned(), is_shared.into());
        let deadline = format!("{}ms", plan.rules.deadline.as_millis());
        params.insert(DEADLINE.to_owned(), deadline.into());
        params.insert(PROMISE.to_owned(), promise(plan).into());
        params.insert(SHARED_DATA.to_owned(), RUNNING_KINDS.contains(&&*plan.target.name).into());
    }
    params
}

/// Who says that sagas end by the deadline. A test that expects an open saga does.
fn promise(plan: &Plan) -> &'static str {
    let mut expected = plan.expect.anomalies.iter().chain(&plan.inspection.finding);
    let expects_open_saga = expected.any(|name| OPEN_SAGA.contains(&name.as_str()));
    match plan.rules.promise {
        _ if expects_open_saga => "test",
        Promise::Test => "test",
        Promise::Hunt => "hunt",
        Promise::None => "none",
    }
}

/// How much longer than for other workloads the closing phase of this plan may take.
pub(super) fn extra_closing_time(plan: &Plan) -> Duration {
    let table = (plan.workload.name == NAME).then(|| SagaTable::parse(&params(plan)).ok());
    table.flatten().map_or(Duration::ZERO, |table| {
        let last_round = plan.load.timeout.saturating_mul(MAX_TIMEOUTS);
        table.recovery().saturating_add(last_round).saturating_add(2 * CLOSING_TIMEOUT)
    })
}
