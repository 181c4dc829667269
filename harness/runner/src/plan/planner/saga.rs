//! Completes a test with a `[saga]`, and verifies that its client fits it.

use danso_vocab::Value;
use danso_vocab::codec::json;
use danso_vocab::suggest::similar;
use danso_workloads::saga::{self, ASK_OUTCOME, OUTCOME};

use crate::plan::spec::{ErrorSubject, Spec};

/// The default of `client.max-response` for HTTP: one response has all effects of a service.
const MAX_RESPONSE: i64 = 1 << 26;

/// The request with the defaults that depend on its client.
///
/// # Errors
/// If `[saga]` has a mistake, or `[client.ops]` lacks something that it needs.
pub(super) fn complete(spec: &Spec) -> anyhow::Result<Spec> {
    let mut spec = spec.clone();
    let client = spec.options.get("client").cloned().unwrap_or_default();
    let kind = client.get("kind").and_then(Value::str);
    // Only a program knows its operations.
    let described = client.get("ops").filter(|_| !matches!(kind, Some("command" | "python")));
    let has_outcome = described.is_none_or(|ops| ops.get(OUTCOME.f).is_some());
    let asks = spec.params.entry(ASK_OUTCOME.to_owned()).or_insert(has_outcome.into()).bool();
    if let Some(Value::Map(client)) = spec.options.get_mut("client") {
        if kind == Some("http") {
            client.entry("max-response".to_owned()).or_insert(MAX_RESPONSE.into());
        }
        if let (Some(Value::Map(ops)), Some(false)) = (client.get_mut("ops"), asks) {
            ops.remove(OUTCOME.f);
        }
    }
    let workload = saga::workload(&spec.params).map_err(|error| spec.blame_params(error))?;
    let Some(ops) = described.and_then(Value::map) else { return Ok(spec) };
    let about = |within: &[&str], why: &str| {
        let path = ["client", "ops"].iter().chain(within).map(ToString::to_string);
        spec.blame(Some(ErrorSubject::Setting(path.collect())), why)
    };
    let known: Vec<&str> = workload.ops.iter().map(|op| op.f).chain([OUTCOME.f]).collect();
    if let Some(odd) = ops.keys().find(|name| !known.contains(&name.as_str())) {
        let fix = match similar(odd, &known) {
            _ if odd == "state" => ": only `free` and `held` of saga.conserved need it".to_owned(),
            Some(near) => format!("; did you mean `{near}`?"),
            None => ": its operations are start, outcome, effects and state".to_owned(),
        };
        return Err(about(&[odd], &format!("this saga has no operation `{odd}`{fix}")));
    }
    if let Some(op) = workload.ops.iter().find(|op| !ops.contains_key(op.f)) {
        let why = format!("[client.ops] has no `{}`: add it ({})", op.f, op.about);
        return Err(about(&[], &why));
    }
    let start = &ops[workload.ops[0].f];
    if has_server_ids(&spec) {
        let why = "`start` has no key, since saga.id takes it from the result: remove {key}";
        return if super::custom::uses_key(start) { Err(about(&["start"], why)) } else { Ok(spec) };
    }
    let is_template = ["send", "run", "steps"].iter().any(|key| start.get(key).is_some());
    let common = client.get("headers").map(json::to_string).unwrap_or_default();
    if is_template && !(json::to_string(start) + &common).contains("{key") {
        let why = "`start` does not send the id of the saga, by which danso finds its effects: \
                   add {key} to the request, or set saga.id if the server chooses it";
        return Err(about(&["start"], why));
    }
    Ok(spec)
}

/// Whether the server chooses the ids of the sagas.
pub(super) fn has_server_ids(spec: &Spec) -> bool {
    spec.params.get(saga::ID).is_some_and(|field| !field.is_nil())
}

/// Verifies that the services are roles, where the client needs that.
///
/// # Errors
/// If `effects` or `state` of a service would go to a role that does not exist.
pub(super) fn validate_roles(
    spec: &Spec,
    options: &danso_adapters::Settings,
) -> anyhow::Result<()> {
    for call in saga::service_reads(&spec.params).map_err(|error| spec.blame_params(error))? {
        let checked = danso_adapters::client::check_role(options, &call);
        checked.map_err(|error| spec.report(&error))?;
    }
    Ok(())
}
