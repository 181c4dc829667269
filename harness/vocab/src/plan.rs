//! [`Plan`]: everything decided before a run, including every random choice.

mod inspection;
mod observation;
mod requested;
mod rules;
mod settings;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::inspection::InspectionRequest;
pub use self::observation::Observation;
pub use self::requested::RequestedFaults;
pub use self::rules::{IdleTime, Promise, Rules};
pub use self::settings::{ChosenSettings, SettingTemplate};
use crate::time::nanos;
use crate::{Fault, Schedule, Value, Verdict};

/// A complete plan. Stored as `plan.json` it suffices to repeat the run: the seed is kept for
/// people, next to the values that were drawn from it.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// The name of the run and of its folder.
    pub name: String,
    /// The seed everything was drawn from.
    pub seed: u64,
    /// The system under test.
    pub target: TargetPlan,
    /// What clients do.
    pub workload: WorkloadPlan,
    /// The number of clients, their rate, and the duration.
    pub load: LoadPlan,
    /// The requested network backend: `auto`, `switch`, `nft`, `proxy` or `none`.
    pub network: String,
    /// Whether nodes get IPv6 addresses instead of IPv4 ones.
    pub ipv6: bool,
    /// The faults to inject.
    pub schedule: Schedule,
    /// Requested kinds of faults that were left out, and why.
    pub left_out: Vec<String>,
    /// The expectations for a good run.
    pub expect: Expect,
    /// How long the run waits for the system, and what it may assume of it.
    pub rules: Rules,
    /// What its test asks of the faults.
    pub requested: RequestedFaults,
    /// Its checks, log patterns and assertions.
    pub inspection: InspectionRequest,
    /// The values of `[settings]`.
    pub settings: ChosenSettings,
    /// Whether points are recorded even if no fault begins at one.
    pub records_points: bool,
    /// What its run observes. In a run folder, that is what the danso that made the run has observed.
    pub observations: BTreeSet<Observation>,
}

impl Plan {
    /// One without faults, checks or settings, and with the default expectations.
    pub fn new(name: &str, target: TargetPlan, workload: WorkloadPlan, load: LoadPlan) -> Plan {
        Plan {
            name: name.to_owned(),
            seed: 0,
            target,
            workload,
            load,
            network: "auto".to_owned(),
            ipv6: false,
            schedule: Schedule::default(),
            left_out: Vec::new(),
            expect: Expect::default(),
            rules: Rules::default(),
            requested: RequestedFaults::default(),
            inspection: InspectionRequest::default(),
            settings: ChosenSettings::default(),
            records_points: false,
            observations: Observation::all(),
        }
    }

    /// The system under test as its user calls it. For a target that a test file describes, this is
    /// the program that all nodes run, or else the name of the test.
    pub fn system(&self) -> String {
        let options = &self.target.options;
        if !options.contains_key("dir") {
            return self.target.name.clone();
        }
        let common = options.get("command");
        let roles = options.get("role").and_then(Value::list).unwrap_or_default();
        let mut programs = roles.iter().map(|role| program(role.get("command").or(common)?));
        let first = programs.next().unwrap_or_else(|| program(common?));
        first.filter(|_| programs.all(|other| other == first)).unwrap_or(&self.name).to_owned()
    }
}

/// The file name of the program in a command, or of the script that an interpreter runs.
fn program(command: &Value) -> Option<&str> {
    const INTERPRETERS: [&str; 9] =
        ["sh", "bash", "dash", "env", "python", "node", "ruby", "perl", "java"];
    let is_interpreter = |name: &&str| {
        INTERPRETERS.contains(&name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'))
    };
    let words = command.list()?.iter().map_while(Value::str);
    let words = words.take_while(|word| !word.starts_with('-'));
    let name = words.filter_map(|word| word.rsplit('/').next()).find(|name| !is_interpreter(name));
    name.filter(|name| !name.is_empty() && !name.contains(['{', '=']))
}

impl Fault {
    /// Whether the user's own commands inject it.
    pub fn is_custom(&self) -> bool {
        self.kind == "custom"
    }

    /// Its name for users: the one they gave to a custom fault, or else its kind.
    pub fn label(&self) -> &str {
        let name = self.args.get("name").and_then(Value::str);
        name.filter(|_| self.is_custom()).unwrap_or(&self.kind)
    }

    /// Whether nothing observes its effect: a custom fault without `check`.
    pub fn is_unchecked(&self) -> bool {
        self.is_custom() && self.args.get("check").is_none()
    }
}

/// The system under test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetPlan {
    /// A registered target's name.
    pub name: String,
    /// Options of that target, complete.
    pub options: BTreeMap<String, Value>,
    /// A seed for each node, for its own random choices. As many as there are nodes.
    pub seeds: Vec<u64>,
}

impl TargetPlan {
    /// The number of nodes.
    pub fn nodes(&self) -> u16 {
        self.seeds.len() as u16
    }
}

/// What clients do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WorkloadPlan {
    /// A registered workload's name.
    pub name: String,
    /// Its parameters, complete.
    pub params: BTreeMap<String, Value>,
}

/// The load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadPlan {
    /// Operations per second, all workers together; `None` is full speed.
    pub rate: Option<u32>,
    /// How long the load lasts; healing and closing operations come after it.
    #[serde(rename = "time_ns", with = "nanos")]
    pub time: Duration,
    /// How long a client waits before it calls an operation `info`.
    #[serde(rename = "timeout_ns", with = "nanos")]
    pub timeout: Duration,
    /// A seed for each worker's stream of calls. As many as there are workers.
    pub streams: Vec<u64>,
    /// What clients do when a node does not respond.
    #[serde(default, skip_serializing_if = "Resilience::is_default")]
    pub resilience: Resilience,
}

/// What clients do when a node does not respond: the patterns of client libraries, which are under
/// test too. By default they do none of this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Resilience {
    /// The timeout of an attempt; `None` for that of the operation.
    #[serde(rename = "attempt_ns", with = "nanos::optional")]
    pub attempt: Option<Duration>,
    /// How often a call is retried after an unsuccessful attempt. The system receives a retry as
    /// another call: one that is not idempotent may take effect twice.
    pub retries: u32,
    /// The pause before the second attempt; it doubles with each further one, and the actual pause
    /// is drawn between half of it and all of it.
    #[serde(rename = "backoff_ns", with = "nanos")]
    pub backoff: Duration,
    /// The longest such pause.
    #[serde(rename = "max_ns", with = "nanos")]
    pub most: Duration,
    /// After this many unsuccessful calls in a row, no worker calls the node for a while; 0 for
    /// never.
    pub breaker: u32,
    /// The length of that while.
    #[serde(rename = "open_ns", with = "nanos")]
    pub open: Duration,
    /// The maximum of concurrent calls to one node, further ones are rejected; 0 for no limit.
    pub bulkhead: u32,
}

impl Default for Resilience {
    fn default() -> Self {
        Resilience {
            attempt: None,
            retries: 0,
            backoff: Duration::from_millis(50),
            most: Duration::from_secs(1),
            breaker: 0,
            open: Duration::from_secs(1),
            bulkhead: 0,
        }
    }
}

impl Resilience {
    fn is_default(&self) -> bool {
        *self == Resilience::default()
    }
}

impl LoadPlan {
    /// The number of workers.
    pub fn workers(&self) -> u32 {
        self.streams.len() as u32
    }
}

/// The expectations for a good run. A run that does not meet them is `unknown`, never `valid`.
#[derive(Clone, Debug, PartialEq)]
pub struct Expect {
    /// The expected verdict.
    pub verdict: Verdict,
    /// The expected anomalies, if the expected verdict is `invalid`: any of these.
    pub anomalies: Vec<String>,
    /// The least share of operations that must succeed after healing, 0 to 1.
    pub ok_rate: f64,
    /// The fewest operations that must have succeeded.
    pub min_ops: u64,
}

impl Default for Expect {
    fn default() -> Self {
        Expect { verdict: Verdict::Valid, anomalies: Vec::new(), ok_rate: 0.8, min_ops: 1 }
    }
}
