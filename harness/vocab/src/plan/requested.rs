//! [`RequestedFaults`]: what a test asks of its faults, as far as its schedule does not show it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::nanos;

/// A run is judged against its request, of which the schedule may have only a part.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RequestedFaults {
    /// What the schedule lacks, each with the reason and the remedy.
    pub unmet: Vec<String>,
    /// `schedule.failover`, if an outage must outlast it.
    #[serde(rename = "failover_ns", with = "nanos::optional")]
    pub failover: Option<Duration>,
    /// Why no fault can reach the connections of clients that are programs, if one should.
    pub unreached_clients: Option<String>,
    /// Whether the test names the points of the schedule, so that the run must reach them. It need
    /// not reach those that a hunt has chosen.
    pub names_points: bool,
}
