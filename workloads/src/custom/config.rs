//! The keys of `[workload]`, as serde reads them. The comments of the fields are their descriptions
//! in the schema and in the reference.

use std::collections::BTreeMap;

use danso_config::{AnyValue, TimeSpan};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use super::values::Notation;

/// The default of `ops-per-key`.
pub(super) const OPS_PER_KEY: u32 = 100;

/// Your own operations, and the model that checks their results.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Workload", title = "`[workload]`", extend("required" = ["ops"]))]
pub(super) struct WorkloadConfig {
    /// The sequential specification of one object: the name of a built-in model (`danso list
    /// models`), a Python file, or a command as a list. Paths begin at the folder of the test file.
    /// `serial` compares pairs of operations with their serial orders. Without a model, the test needs a `[[check]]`, or the
    /// consistency `eventual` in `params`.
    #[serde(default)]
    #[schemars(example = &"seat.py", extend("anyOf" = [
        { "type": "string" },
        { "type": "array", "items": { "type": "string" } },
        { "type": "object" },
    ]))]
    pub(super) model: AnyValue,
    /// The parameters of a built-in model. Your own can have `consistency`: `eventual` or `last-write`.
    /// Without a model, `eventual` requires that the final reads are equal at all nodes.
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    #[schemars(example = json!({ "initial": 0 }))]
    pub(super) params: Option<BTreeMap<String, AnyValue>>,
    /// The number of independent objects in use at a time, or a list of keys that are never
    /// replaced. Without it there is one object, and operations have no key.
    #[schemars(example = 2)]
    pub(super) keys: Option<KeysConfig>,
    /// If `keys` is a number: `string` for k0, k1, …, or `integer` for 0, 1, ….
    #[schemars(example = &"integer", extend("default" = "string"))]
    pub(super) key_type: Option<KeyType>,
    /// If `keys` is a number: operations on an object before a new one replaces it; 0 for never.
    #[schemars(example = 50, extend("default" = OPS_PER_KEY))]
    pub(super) ops_per_key: Option<u32>,
    /// The pause between healing and the closing operations, at most 10s. Without it, the closing
    /// reads are repeated until `expect.deadline` if the model allows late effects. With the model
    /// `serial`, the pause before an object is read again; then the default is 1s.
    #[serde(default)]
    #[schemars(example = &"2s")]
    pub(super) settle: TimeSpan,
    /// Performs pairs of operations in place of the load and its faults, as the model `serial` always
    /// does. An empty table selects all pairs.
    #[schemars(example = json!({ "only": [["hold", "cancel"]], "times": 3 }))]
    pub(super) pairs: Option<PairsConfig>,
    /// With the model `serial`, or `eventual` without a model: fields that are not compared, by the paths that danso prints. `[]` is each element of a list.
    #[schemars(example = json!(["look.body.entries[].number"]))]
    pub(super) ignore: Option<Vec<String>>,
    /// With `eventual` without a model: the lists whose order is not compared, by such paths.
    #[schemars(example = json!(["read.tags"]))]
    pub(super) unordered: Option<Vec<String>>,
    /// The operations, by name.
    #[serde(default)]
    #[schemars(example = json!({ "look": { "reads": true } }))]
    pub(super) ops: BTreeMap<String, OperationConfig>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a number of keys, or a list of strings or integers")]
#[schemars(inline)]
pub(super) enum KeysConfig {
    Count(#[schemars(range(min = 1))] i64),
    List(Vec<Key>),
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub(super) enum Key {
    Text(String),
    Number(i64),
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum KeyType {
    String,
    Integer,
}

/// An entry of `[workload.ops]`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Operation", title = "Operation")]
pub(super) struct OperationConfig {
    /// How often the load calls it, relative to the others; 0 for never, unless the client chooses it.
    #[schemars(range(min = 0), example = 3, extend("default" = 1))]
    pub(super) weight: Option<i64>,
    /// Its argument: `{value}` in `[client.ops]`.
    #[serde(default)]
    #[schemars(with = "Notation", example = json!({ "int": [0, 2] }))]
    pub(super) value: AnyValue,
    /// Whether it has no effect. If its outcome is unknown, it is then recorded as failed.
    #[serde(default)]
    #[schemars(example = true)]
    pub(super) reads: bool,
    /// Whether it is called after healing, for each key at each node. Default: the value of `reads`.
    #[schemars(example = false)]
    pub(super) closing: Option<bool>,
    /// It creates an object, once for each key, and is called without a key. `true` if its result is
    /// the `{key}` of the other operations, or the field of the result that is.
    #[schemars(example = &"id", extend("default" = false))]
    pub(super) creates: Option<CreatesConfig>,
    /// With the model `serial`: an anomaly that its replies may have.
    #[schemars(example = &"impossible-reply")]
    pub(super) allow: Option<Allowance>,
    /// With `eventual` without a model: how often the final state must have the unique text of its
    /// value, which nothing may remove.
    #[schemars(example = &"once")]
    pub(super) occurs: Option<Occurs>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum Occurs {
    Once,
    AtLeastOnce,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum Allowance {
    ImpossibleReply,
}

/// The table `workload.pairs`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Pairs", title = "Pairs")]
pub(super) struct PairsConfig {
    /// The names of the two operations of each pair. Default: all pairs.
    #[schemars(example = json!([["hold", "cancel"]]))]
    pub(super) only: Option<Vec<Vec<String>>>,
    /// How often each trial is performed.
    #[schemars(range(min = 1, max = 1000), example = 3, extend("default" = 1))]
    pub(super) times: Option<u32>,
    /// No further pair begins after this time, and the verdict is then not `valid`.
    #[schemars(example = &"10m")]
    pub(super) time: Option<TimeSpan>,
    /// Holds every request and every reply to a read, and not only the writes and the most promising others.
    #[serde(default, rename = "all-holds")]
    #[schemars(example = true)]
    pub(super) all_holds: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected true, or the field of the result with the id, as in \"id\""
)]
#[schemars(inline)]
pub(super) enum CreatesConfig {
    Whole(bool),
    Field(String),
}
