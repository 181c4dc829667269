//! Completes a workload that `[workload]` describes, and verifies that its model and its client fit it.

use std::collections::BTreeMap;

use danso_config::ConfigError;
use danso_programs::model_program;
use danso_vocab::codec::json;
use danso_vocab::suggest::similar;
use danso_vocab::{Params, Value};
use danso_workloads::custom::{self, Creation, Definition};

use crate::plan::spec::Faults;
use crate::plan::spec::{ErrorSubject, Spec};
use crate::plan::workload::RunWorkload;

/// The parameters as a plan stores them.
///
/// # Errors
/// If the model does not exist, or does not have the operations.
pub(super) fn resolve_model(
    spec: &Spec,
    mut params: BTreeMap<String, Value>,
) -> anyhow::Result<BTreeMap<String, Value>> {
    if let Some(model) = params.get_mut("model").filter(|model| !model.is_nil()) {
        let program = model_program::resolve(model, &spec.dir().unwrap_or_default());
        let program =
            program.map_err(|why| spec.blame_params(ConfigError::new(why).at("model")))?;
        *model = program.unwrap_or_else(|| model.clone());
    }
    let stored = Params::stored(params.clone());
    let valid = Definition::parse(&params).and_then(|it| custom::validate_model(&it, &stored));
    valid.map_err(|error| spec.blame_params(error))?;
    Ok(params)
}

/// The number of clients.
///
/// # Errors
/// If the test has pairs, and faults or a single client.
pub(super) fn clients(spec: &Spec) -> anyhow::Result<u32> {
    let Some(definition) = spec.definition().filter(|it| it.pairs().is_some()) else {
        return Ok(spec.processes);
    };
    let why = match definition.is_serial() {
        true => {
            "the model serial judges no faults, since a correct application may leave an interrupted request half done: remove the faults, or use a model or a [[check]] of your own"
        }
        false => "pairs run without faults: set faults = \"none\", or remove workload.pairs",
    };
    match &spec.faults {
        Faults::Requests(all) if !all.is_empty() => {
            Err(spec.blame(Some(ErrorSubject::Fault(0)), why))
        }
        Faults::Kinds(all) if !all.is_empty() => Err(spec.blame_kinds(why)),
        Faults::Auto => Err(spec.blame_kinds(why)),
        _ if spec.processes < 2 => {
            let about = ErrorSubject::Setting(["load", "processes"].map(str::to_owned).into());
            Err(spec.blame(Some(about), "pairs need two clients: set processes = 2"))
        }
        // The closing operations of other models need a client at each node.
        _ => Ok(if definition.is_serial() { 2 } else { spec.processes }),
    }
}

/// Whether a template in these settings has `{key}`.
pub(super) fn uses_key(settings: &Value) -> bool {
    let text = json::to_string(settings);
    text.contains("{key}") || text.contains("{key|")
}

/// Verifies a client that has these operations.
///
/// # Errors
/// If it lacks one, describes one that the workload lacks, or disagrees about keys.
pub(super) fn validate_client(
    spec: &Spec,
    workload: &RunWorkload,
    supported: &[String],
) -> anyhow::Result<()> {
    let client = spec.options.get("client").unwrap_or(&Value::Nil);
    let described = client.get("ops").and_then(Value::map).into_iter().flat_map(BTreeMap::keys);
    let described: Vec<&str> = described.map(String::as_str).collect();
    let about_client = |within: &[&str], why: &str| {
        let path = ["client", "ops"].iter().chain(within).map(ToString::to_string);
        spec.blame(Some(ErrorSubject::Setting(path.collect())), why)
    };
    let ops: Vec<&str> = workload.names().collect();
    let is_declared = |name: &str| spec.params.get("ops").and_then(|it| it.get(name)).is_some();
    if let Some(odd) = described.iter().find(|name| !is_declared(name)) {
        let fix = match similar(odd, &ops).filter(|near| !described.contains(near)) {
            Some(near) => format!("; did you mean `{near}`?"),
            None => ": add it there, with weight = 0 if it is not to be called".to_owned(),
        };
        return Err(about_client(&[odd], &format!("[workload.ops] has no `{odd}`{fix}")));
    }
    if let Some(op) = ops.iter().find(|op| !supported.iter().any(|name| name == *op)) {
        let why = match described.is_empty() {
            true if !supported.is_empty() => {
                format!("the client has no `{op}`; it has: {}", supported.join(", "))
            }
            _ => {
                let near = similar(op, &described).map(|near| format!("; did you mean `{near}`?"));
                let near = near.unwrap_or_default();
                format!("[client.ops] has no `{op}`: add it there, or set weight = 0{near}")
            }
        };
        return Err(spec.blame_params(ConfigError::new(why).at(op).at("ops")));
    }
    // Operations that a protocol has built in, or that another client performs, may use their key
    // without a template.
    let sends_key = uses_key(client);
    let entry = |op: &str| client.get("ops").and_then(|ops| ops.get(op));
    if let Some(op) = workload.creation().map(Creation::operation)
        && entry(op).is_some_and(uses_key)
    {
        let why = format!("`{op}` has no key, since its result is the key: remove {{key}}");
        return Err(about_client(&[op], &why));
    }
    let is_all_described =
        ops.iter().all(|op| entry(op).is_some_and(|it| it.get("client").is_none()));
    let why = match spec.params.contains_key("keys") || spec.has_pairs() {
        true if !sends_key && is_all_described => {
            "no entry of [client.ops] uses {key}, so all keys would be the same object: add {key} \
             to the requests, or remove keys"
        }
        false if sends_key => {
            "[client.ops] uses {key}, but the operations have no key: add keys = 2 to [workload]"
        }
        _ => return Ok(()),
    };
    Err(spec.blame_params(ConfigError::new(why).at("keys")))
}
