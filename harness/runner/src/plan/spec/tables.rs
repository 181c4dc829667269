//! The tables of a test file, as serde reads them. The comments of the fields are their descriptions
//! in the schema and in the reference.

use std::collections::BTreeMap;

use danso_config::TimeSpan;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

/// A table whose keys the schema adds from a registry.
pub(super) type AnyTable = serde_json::Map<String, serde_json::Value>;

/// A test of danso: a target, a workload, faults and the expected result.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(title = "danso test file")]
pub struct TestFile {
    /// The name of the test, and of the folder of its runs. Default: the name of the file.
    #[schemars(example = &"etcd-partitions")]
    pub(super) name: Option<String>,
    /// The test whose tables this one takes over: a path from the folder of this file, or the name of
    /// a bundled test. Tables are merged key by key; lists, operations and actions are replaced.
    #[schemars(example = &"etcd.toml")]
    pub(super) extends: Option<String>,
    /// With `extends`: the keys that are not taken over.
    #[serde(default)]
    #[schemars(example = json!(["settings.nodes", "target.primary"]))]
    pub(super) without: Vec<String>,
    /// A list of values for each setting. `{NAME}` stands for the first one in `danso run`, and for a
    /// random one in each run of a hunt. `nodes` is the number of nodes.
    #[serde(default)]
    #[schemars(example = json!({ "nodes": [3, 1, 5], "snapshot-count": [100000, 10] }))]
    pub(super) settings: AnyTable,
    /// What `danso hunt` does differently from `danso run`.
    #[serde(default)]
    #[schemars(example = json!({ "faults": "kill,pause" }))]
    pub(super) hunt: HuntTable,
    /// The seed of all random choices. Default: a random one, which is printed.
    #[schemars(example = 7)]
    pub(super) seed: Option<u64>,
    /// The network backend, which injects network faults. `auto` selects the best one that works here.
    #[schemars(example = &"proxy", extend("default" = "auto"))]
    #[schemars(extend("enum" = ["auto", "switch", "nft", "proxy", "none", "hosts"]))]
    pub(super) network: Option<String>,
    /// The address family of the nodes.
    #[schemars(example = &"v6", extend("default" = "v4"))]
    pub(super) ip: Option<IpFamily>,
    /// Whether all clocks advance to the next deadline whenever the run is idle. The whole `expect.deadline`
    /// then passes before the last reads and checks. `wait` makes the same run in true time.
    #[schemars(with = "serde_json::Value", default, example = true)]
    #[schemars(extend("enum" = [false, true, "wait"], "default" = false))]
    pub(super) skip_idle: Option<serde_json::Value>,
    /// The operations of the clients, and their checkers: the name of a bundled workload, or a table
    /// with your own. Maelstrom's names need a target of that kind. Default: the first workload that
    /// the target supports.
    #[schemars(with = "Option<serde_json::Value>", example = &"set")]
    pub(super) workload: Option<ChosenWorkload>,
    /// The parameters of the workload.
    #[serde(default)]
    #[schemars(example = json!({ "keys": 4 }))]
    pub(super) params: AnyTable,
    /// A saga of your own, in place of `workload`.
    #[schemars(with = "Option<serde_json::Value>")]
    #[schemars(example = json!({ "steps": [{ "do": "book", "undo": "cancel" }] }))]
    pub(super) saga: Option<AnyTable>,
    /// How many operations the clients perform, and for how long.
    #[serde(default)]
    #[schemars(example = json!({ "time": "1m", "rate": 200 }))]
    pub(super) load: LoadTable,
    /// The system to test. Its `kind` is that of a system that you describe, or the name of a bundled
    /// target.
    #[schemars(with = "Option<AnyTable>", example = json!({ "kind": "raft-kv" }))]
    pub(super) target: Option<TargetTable>,
    /// How to perform the operations on a system that you describe. Bundled targets have their own
    /// client.
    #[schemars(example = json!({ "kind": "command", "command": ["./client"] }))]
    pub(super) client: Option<AnyTable>,
    /// Faults with arguments. Each is a table `[[fault]]` with the `kind` of the fault and its `args`.
    #[schemars(with = "Option<Vec<AnyTable>>")]
    #[schemars(example = json!([{ "kind": "kill", "args": { "every": "5s" } }]))]
    pub(super) fault: Option<Vec<FaultTable>>,
    /// How the faults are arranged.
    #[serde(default)]
    #[schemars(example = json!({ "keep-quorum": true }))]
    pub(super) schedule: AnyTable,
    /// Kinds of faults, separated by commas, whose times and arguments danso chooses: `auto` is all
    /// that a correct system must tolerate, without clock faults, actions and upgrades, and
    /// `swarm` a random half of them. Or tables `[faults.NAME]` with the
    /// arguments of a `custom` fault. Without `faults` and `[[fault]]`, no fault is injected.
    #[schemars(with = "serde_json::Value", default, example = &"partition,kill")]
    #[schemars(extend("default" = "none"))]
    pub(super) faults: Option<ChosenFaults>,
    /// Administrative actions of a system that you describe, for the fault `action` and for hunts.
    /// Each is a table `[actions.NAME]`.
    #[schemars(with = "Option<BTreeMap<String, danso_adapters::actions::ActionConfig>>")]
    #[schemars(example = json!({ "compact": { "run": "POST http://{addr}/compact" } }))]
    pub(super) actions: Option<AnyTable>,
    /// Commands and SQL queries that run after healing. Each is a table `[[check]]`.
    #[schemars(with = "Option<Vec<danso_adapters::check::CheckConfig>>")]
    #[schemars(example = json!([{ "name": "no orphans", "run": "./orphans.sh", "want": "" }]))]
    pub(super) check: Option<Vec<AnyTable>>,
    /// The same as `expect.assertions`.
    #[schemars(example = true)]
    pub(super) assertions: Option<bool>,
    /// The expected result, and what a run must achieve to be `valid`.
    #[serde(default)]
    #[schemars(example = json!({ "verdict": "invalid" }))]
    pub(super) expect: ExpectTable,
}

/// The tests and faults of a hunt. `danso run` ignores this table.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Hunt", title = "`[hunt]`")]
pub(super) struct HuntTable {
    /// Further tests of the system, named as in `extends`. The runs of a hunt take turns among them.
    /// Each must expect the verdict `valid`.
    #[schemars(example = json!(["etcd-watch.toml"]))]
    pub(super) also: Option<Vec<String>>,
    /// The kinds of faults under which this test must be `valid`, separated by commas. A hunt uses
    /// those that the machine supports. Default: the kinds in `faults`, or else `auto`.
    #[schemars(example = &"kill,pause,power-failure")]
    pub(super) faults: Option<String>,
    /// Values that replace those of `[settings]` in a hunt, for a test that tolerates these faults
    /// only with other values than its default.
    #[serde(default)]
    #[schemars(example = json!({ "failover": [false] }))]
    pub(super) settings: AnyTable,
    /// What the system does not promise to tolerate, so that a hunt leaves it out: `torn-writes`,
    /// `posix`, `failed-calls` (or only `failed-fsync`), `first-start`, `calls` (faults at calls), `clients`
    /// (faults at the connections of client programs) and `half-open`. The last two apply to the
    /// generated faults of runs too. Default: nothing; for a bundled target, `torn-writes` and `failed-fsync`.
    #[schemars(example = json!(["posix", "first-start"]))]
    pub(super) exclude: Option<Vec<Exclusion>>,
}

/// A value of `hunt.exclude`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
#[expect(missing_docs, reason = "comments would change the schema; the key describes the values")]
pub enum Exclusion {
    TornWrites,
    Posix,
    FailedCalls,
    FailedFsync,
    FirstStart,
    HalfOpen,
    Calls,
    Clients,
}

/// The clients and their pace.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Load", title = "`[load]`")]
pub(super) struct LoadTable {
    /// The number of concurrent clients.
    #[schemars(example = 5, extend("default" = 10))]
    pub(super) processes: Option<u32>,
    /// Operations per second of all clients together. Default: unlimited.
    #[schemars(example = 200)]
    pub(super) rate: Option<u32>,
    /// The duration of the load. Healing and the final reads follow it.
    #[schemars(example = &"2m", extend("default" = "30s"))]
    pub(super) time: Option<TimeSpan>,
    /// How long a client waits for an operation before its outcome is `info`.
    #[schemars(example = &"500ms", extend("default" = "1s"))]
    pub(super) timeout: Option<TimeSpan>,
    /// What clients do when a node does not respond.
    #[schemars(example = json!({ "retries": 3 }))]
    #[serde(default)]
    pub(super) client: ResilienceTable,
}

/// Retries, circuit breakers and bulkheads, as client libraries have them. By default there are none.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Resilience", title = "`[load.client]`")]
pub(super) struct ResilienceTable {
    /// The timeout of one attempt. Default: that of the operation.
    #[schemars(example = &"200ms")]
    pub(super) attempt: Option<TimeSpan>,
    /// How often an operation is retried. One that is not idempotent may then take effect twice.
    #[schemars(example = 3, extend("default" = 0))]
    pub(super) retries: Option<u32>,
    /// The delay before the first retry. It doubles with each further one, and the actual delay is
    /// random between half of it and all of it.
    #[schemars(example = &"10ms", extend("default" = "50ms"))]
    pub(super) backoff: Option<TimeSpan>,
    /// The longest delay before a retry.
    #[schemars(example = &"200ms", extend("default" = "1s"))]
    pub(super) max: Option<TimeSpan>,
    /// After this many consecutive failures the circuit breaker of a node opens; 0 for never.
    #[schemars(example = 5, extend("default" = 0))]
    pub(super) breaker: Option<u32>,
    /// How long clients avoid a node whose circuit breaker has opened.
    #[schemars(example = &"2s", extend("default" = "1s"))]
    pub(super) open: Option<TimeSpan>,
    /// The greatest number of concurrent operations on one node; further ones fail. 0 for no limit.
    #[schemars(example = 8, extend("default" = 0))]
    pub(super) bulkhead: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum IpFamily {
    V4,
    V6,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum ExpectedVerdict {
    Valid,
    Unknown,
    Invalid,
}

/// `[target]`.
#[derive(Deserialize)]
pub(super) struct TargetTable {
    pub(super) kind: Option<String>,
    pub(super) nodes: Option<u16>,
    /// The keys that depend on the kind.
    #[serde(flatten)]
    pub(super) others: AnyTable,
}

/// `[target]` of a bundled target. It has the keys of [`TargetTable`] so that errors suggest them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct BundledTarget {
    #[serde(rename = "kind")]
    _kind: (),
    #[serde(rename = "nodes")]
    _nodes: (),
    pub(super) bug: Option<String>,
    pub(super) options: AnyTable,
}

/// `workload = "set"`, or the table `[workload]`.
#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a string or a table")]
pub(super) enum ChosenWorkload {
    Bundled(String),
    Custom(AnyTable),
}

/// `faults = "kill,pause"`, or `[faults.NAME]` with the user's own commands.
#[derive(Deserialize)]
#[serde(untagged, expecting = "faults needs kinds, as in \"kill,pause\", or [faults.NAME] tables")]
pub(super) enum ChosenFaults {
    Kinds(String),
    Custom(BTreeMap<String, AnyTable>),
}

/// One `[[fault]]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct FaultTable {
    pub(super) kind: String,
    #[serde(default)]
    pub(super) args: AnyTable,
}

/// `verdict`, `anomaly` and `finding` decide whether the test passes in a suite. `logs-lack` and `assertions`
/// find anomalies. A run that does not meet the other keys is `unknown`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Expect", title = "`[expect]`")]
pub(super) struct ExpectTable {
    /// The expected verdict.
    #[schemars(example = &"invalid", extend("default" = "valid"))]
    pub(super) verdict: Option<ExpectedVerdict>,
    /// With `verdict = "invalid"`: the expected anomaly, or several of which one must be found.
    /// Default: any.
    #[schemars(example = &"stale-read")]
    pub(super) anomaly: Option<OneOrMore>,
    /// In a regression test: the anomalies of its bug, each with the name of its check if it has one.
    /// With `verdict = "invalid"`, the test fails for any other, and a hunt can tolerate the bug.
    #[schemars(example = &"check-violated: no order is paid twice")]
    pub(super) finding: Option<OneOrMore>,
    /// The least share of operations that must succeed after healing.
    #[schemars(range(min = 0, max = 1), example = 0.5, extend("default" = 0.8))]
    pub(super) ok_rate: Option<f64>,
    /// The least share of the operations begun during a fault that must succeed before it heals.
    #[schemars(range(min = 0, max = 1), example = 0.5)]
    pub(super) ok_rate_during_faults: Option<f64>,
    /// The least number of operations that must succeed.
    #[schemars(example = 100, extend("default" = 1))]
    pub(super) min_ops: Option<u64>,
    /// How long a run waits after healing for effects that may be late, and for each kind of operation
    /// to succeed again. At most a week. If you set it, a system that has not recovered by then has the
    /// anomaly `no-recovery`. Otherwise a run waits 30 s.
    #[schemars(example = &"2m")]
    pub(super) deadline: Option<TimeSpan>,
    /// Texts in the errors with which the working system declines an operation. With this list, even
    /// an empty one, every error except a refusal can show `no-recovery`.
    #[schemars(example = json!(["SoldOut", "http-402"]))]
    pub(super) refusals: Option<OneOrMore>,
    /// The properties that may remain unchecked, each optionally with a colon and its file, field or
    /// operation. The result lists them as waived. A violation still counts.
    #[schemars(example = json!(["saga-order", "outside-data: *.log"]))]
    pub(super) waive: Option<OneOrMore>,
    /// Regular expressions. A line in the output or the log files of a node that matches one is the
    /// anomaly `log-matched`.
    #[schemars(example = json!(["panicked", "corrupt"]))]
    pub(super) logs_lack: Option<OneOrMore>,
    /// Whether to read the assertions that nodes report through the Antithesis SDK. A false `always`
    /// is the anomaly `assertion-violated`.
    #[schemars(example = true, extend("default" = false))]
    pub(super) assertions: Option<bool>,
}

/// A string, or a list of them.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
#[schemars(inline)]
pub(super) enum OneOrMore {
    One(String),
    More(Vec<String>),
}

impl OneOrMore {
    pub(super) fn to_vec(&self) -> Vec<String> {
        match self {
            OneOrMore::One(one) => vec![one.clone()],
            OneOrMore::More(more) => more.clone(),
        }
    }
}
