//! [`Requirements`]: what the test and the options ask of a hunt.

use std::collections::BTreeSet;

use danso_record::Symptom;
use danso_vocab::plan::Rules;
use danso_vocab::scenario::Pair;
use danso_vocab::{Plan, Value};

use crate::keep::configuration::Configuration;
use crate::keep::recorded::BugCause;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Requirements {
    /// The names of its tests. One that has run must have had a valid run.
    pub(crate) modes: Vec<String>,
    /// The kinds of faults that may be injected.
    pub(crate) allowed_faults: BTreeSet<String>,
    /// Those that must take effect.
    pub(crate) named_faults: BTreeSet<String>,
    /// As in `kill of db`. The results list those that were not tried.
    pub(crate) faults_at_roles: BTreeSet<String>,
    /// The values of settings. The reason lists those that were not tried.
    pub(crate) settings: BTreeSet<(String, Value)>,
    /// The pairs of operations, each with the name of its test.
    pub(crate) pairs: BTreeSet<(String, Pair)>,
    pub(crate) has_only_pairs: bool,
    /// The rules of the test, if only the hunt assumes that the system recovers within the deadline.
    pub(crate) assumed_recovery: Option<Rules>,
    /// Why no run can have the outage that the test asks for.
    pub(crate) impossible_outage: Option<String>,
    /// Why the calls between roles cannot have faults, although they should.
    pub(crate) hidden_calls: Option<String>,
    /// The tests of the bugs to tolerate.
    pub(crate) known_tests: Vec<KnownTest>,
    pub(crate) goal: Goal,
}

/// The anomalies at which a hunt ends before its budget is spent.
#[derive(Clone, Default)]
pub(crate) struct Goal {
    pub(crate) is_any_anomaly: bool,
    pub(crate) names: Vec<String>,
}

/// The regression test of a known bug, for one configuration of the system.
#[derive(Clone)]
pub(crate) struct KnownTest {
    /// The position of its bug in [`Requirements::known_tests`].
    pub(crate) bug: usize,
    /// What messages and results call it.
    pub(crate) name: String,
    pub(crate) plan: Plan,
    pub(crate) configuration: Configuration,
    /// Its `expect.finding`.
    pub(crate) symptoms: BTreeSet<Symptom>,
    pub(crate) cause: BugCause,
}
