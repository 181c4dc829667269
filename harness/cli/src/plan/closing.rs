//! The time that the closing phase of a plan may take.

use std::time::Duration;

use danso_engine::run::CLOSING_TIMEOUT;
use danso_vocab::{Plan, Value};

use super::saga;

/// The longest `settle` that is part of the usual closing phase. Stored runs are judged by the
/// limit that they had, so it must not change.
const INCLUDED_SETTLE: Duration = Duration::from_secs(15);

/// How much longer than usual the closing phase of this plan may take.
pub(crate) fn extra_time(plan: &Plan) -> Duration {
    let settle = plan.workload.params.get("settle").and_then(Value::int);
    let settle = settle.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis);
    let settle = settle.filter(|settle| *settle > INCLUDED_SETTLE).unwrap_or_default();
    settle.saturating_add(saga::extra_closing_time(plan))
}

/// How long the closing phase of this plan may take.
pub(crate) fn timeout(plan: &Plan) -> Duration {
    CLOSING_TIMEOUT.saturating_add(extra_time(plan))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::options::TestOptions;
    use crate::plan::planner;
    use crate::plan::spec::Spec;

    #[test]
    fn a_long_time_to_settle_is_added() {
        let seconds = |settle: u32| {
            let options = TestOptions {
                test: "couchdb".to_owned(),
                faults: Some("none".to_owned()),
                set: vec![format!("params.settle={settle}")],
                ..Default::default()
            };
            timeout(&planner::draw(&Spec::from_options(&options).unwrap(), 1).unwrap()).as_secs()
        };
        assert_eq!([0, 15_000, 16_000, 120_000].map(seconds), [20, 20, 36, 140]);
    }
}
