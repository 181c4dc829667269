//! [`RequestedFaults`]: what a test asks of its faults, as far as its schedule does not show it.

use std::time::Duration;

use crate::Value;

const UNMET: &str = "unmet-requests";
const FAILOVER: &str = "failover-ms";
const UNREACHED_CLIENTS: &str = "unreached-clients";

/// A run is judged against its request, of which the schedule may have only a part.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequestedFaults {
    /// What the schedule lacks, each with the reason and the remedy.
    pub unmet: Vec<String>,
    /// `schedule.failover`, if an outage must outlast it.
    pub failover: Option<Duration>,
    /// Why no fault can reach the connections of clients that are programs, if one should.
    pub unreached_clients: Option<String>,
}

impl RequestedFaults {
    /// Reads it from the stored rules.
    pub(super) fn from_stored(rules: &Value) -> RequestedFaults {
        let unmet = rules.get(UNMET).and_then(Value::list).unwrap_or_default();
        let ms = rules.get(FAILOVER).and_then(Value::int);
        RequestedFaults {
            unmet: unmet.iter().filter_map(Value::str).map(str::to_owned).collect(),
            failover: ms.map(|ms| Duration::from_millis(ms.unsigned_abs())),
            unreached_clients: rules.get(UNREACHED_CLIENTS).and_then(Value::str).map(str::to_owned),
        }
    }

    /// Adds it to the stored rules.
    pub(super) fn add_to(self, mut rules: Value) -> Value {
        let Value::Map(entries) = &mut rules else { return rules };
        if !self.unmet.is_empty() {
            entries.insert(UNMET.to_owned(), self.unmet.into());
        }
        if let Some(failover) = self.failover {
            let ms = i64::try_from(failover.as_millis()).unwrap_or(i64::MAX);
            entries.insert(FAILOVER.to_owned(), ms.into());
        }
        entries
            .extend(self.unreached_clients.map(|why| (UNREACHED_CLIENTS.to_owned(), why.into())));
        rules
    }
}
