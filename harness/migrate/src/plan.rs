//! Plans of any release. Format 1 had versions 1 to 5 of the rules of a run. It kept them, the checks
//! and the settings under reserved names among the options of the target, and the trigger of a fault
//! among its arguments.

use danso_vocab::codec::{self, ReadError};
use danso_vocab::plan::Rules;
use danso_vocab::{ParamSpec, Params, Plan};
use danso_workloads::{custom, end_of_run};
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};

use crate::names;

/// The last version of the rules. Only its runs have observed what format 2 began with.
const LAST_RULES: u64 = 5;

/// The arguments of a fault that belong to its trigger. `delay` does so only beside `follows`.
const TRIGGER_ARGS: [&str; 15] = [
    "point",
    "nth",
    "hold",
    "preceded-by",
    "reached-by",
    "armed-for",
    "message",
    "once-per-op",
    "label",
    "follows",
    "when",
    "until",
    "until-when",
    "ends-load",
    "relative",
];

#[derive(Deserialize)]
#[serde(expecting = "a plan")]
struct Header {
    format: u32,
}

/// The option `run rules`. Version 1 lacks it.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct RunRules {
    version: Json,
    deadline_ms: Option<u64>,
    promised_by: Option<String>,
    requires_points: bool,
    excludes_half_open: bool,
    skip_idle: Json,
    unmet_requests: Vec<String>,
    failover_ms: Option<u64>,
    unreached_clients: Option<String>,
}

/// Reads a `plan.json`.
///
/// # Errors
/// If it is not a plan, or that of a later release.
pub fn plan(bytes: &[u8]) -> Result<Plan, ReadError> {
    let malformed = |error| ReadError::json(&error);
    match serde_json::from_slice::<Header>(bytes).map_err(malformed)?.format {
        1 => from_format_1(serde_json::from_slice(bytes).map_err(malformed)?),
        codec::plan::FORMAT => codec::plan::read(bytes),
        format => Err(ReadError::whole(format!(
            "the plan has format {format}, which danso {} does not know: upgrade danso",
            env!("CARGO_PKG_VERSION")
        ))),
    }
}

fn from_format_1(mut stored: Json) -> Result<Plan, ReadError> {
    names::rename_in_plan(&mut stored);
    let Some(Json::Object(options)) = stored.pointer_mut("/target/params") else {
        return Err(ReadError::whole("missing field `target.params`".to_owned()));
    };
    let (version, rules) = take_rules(options).map_err(ReadError::whole)?;
    let fields = [
        ("format", codec::plan::FORMAT.into()),
        ("rules", rules.rules()),
        ("requested", rules.requested()),
        ("inspection", take_inspection(options)),
        ("settings", take_settings(options)),
        ("records_points", (options.remove("record-points") == Some(true.into())).into()),
        ("observations", observations(version)),
    ];
    for (name, value) in fields.into_iter().filter(|(_, value)| !value.is_null()) {
        stored[name] = value;
    }
    if let Some(Json::Object(client)) = stored.pointer_mut("/load/resilience") {
        rename(client, "most_ns", "max_ns");
    }
    if let Some(Json::Array(schedule)) = stored.get_mut("schedule") {
        schedule.iter_mut().for_each(|injection| migrate_injection(injection, version));
    }
    // A position would be one in the migrated text.
    let plan = codec::plan::read(stored.to_string().as_bytes());
    let mut plan = plan.map_err(|error| ReadError::whole(error.message))?;
    if version < 3 {
        plan.requested.names_points = names_points(&plan);
    }
    complete_params(&mut plan, version);
    Ok(plan)
}

/// The version of the rules, and their settings.
fn take_rules(options: &mut Map<String, Json>) -> Result<(u64, RunRules), String> {
    const FIX: &str = "restore the file, or make a new plan with `danso plan`";
    let Some(rules) = options.remove("run rules") else { return Ok((1, RunRules::default())) };
    let rules = RunRules::deserialize(rules).map_err(|why| format!("`run rules`: {why}; {FIX}"))?;
    match rules.version.as_u64() {
        Some(version @ 2..=LAST_RULES) => Ok((version, rules)),
        Some(version @ 2..) => {
            Err(format!("version {version} of the run rules is not known: upgrade danso"))
        }
        _ => Err(format!("the plan's `run rules` have no valid `version`: {FIX}")),
    }
}

impl RunRules {
    fn rules(&self) -> Json {
        let usual = Rules::default().deadline.as_nanos() as u64;
        let idle_time = match &self.skip_idle {
            Json::Bool(true) => "skipped",
            word if word == "wait" => "awaited",
            _ => "avoided",
        };
        json!({
            "deadline_ns": self.deadline_ms.map_or(usual, nanos),
            "promise": self.promised_by.as_deref().unwrap_or("none"),
            "failover_ns": self.failover_ms.map(nanos),
            "excludes_half_open": self.excludes_half_open,
            "idle_time": idle_time,
        })
    }

    fn requested(&self) -> Json {
        json!({
            "unmet": self.unmet_requests,
            "failover_ns": self.failover_ms.map(nanos),
            "unreached_clients": self.unreached_clients,
            "names_points": self.requires_points,
        })
    }
}

fn nanos(millis: u64) -> u64 {
    millis.saturating_mul(1_000_000)
}

/// These names are spelled out, since what later releases observe must not be added to them.
fn observations(version: u64) -> Json {
    if version == LAST_RULES {
        json!(["late-effects", "closing-limit", "scenario-clocks"])
    } else {
        json!([])
    }
}

fn take_inspection(options: &mut Map<String, Json>) -> Json {
    let mut inspection = options.remove("system checks").unwrap_or_default();
    if let Json::Object(fields) = &mut inspection {
        rename(fields, "check", "checks");
        rename(fields, "logs-lack", "logs_lack");
    }
    inspection
}

fn take_settings(options: &mut Map<String, Json>) -> Json {
    // Without their source, `settings` is an option of the target.
    let Some(Json::Object(mut settings)) = options.remove("settings source") else {
        return Json::Null;
    };
    settings.insert("choice".to_owned(), options.remove("settings").unwrap_or_default());
    if let Some(Json::Array(templates)) = settings.get_mut("templates") {
        for template in templates {
            if let Some(Json::Array(path)) = template.get_mut("path")
                && path.starts_with(&["options".into(), "system checks".into()])
            {
                path.drain(..2);
            }
        }
    }
    Json::Object(settings)
}

fn rename(fields: &mut Map<String, Json>, former: &str, name: &str) {
    if let Some(value) = fields.remove(former) {
        fields.insert(name.to_owned(), value);
    }
}

fn migrate_injection(injection: &mut Json, version: u64) {
    let is_stop = injection["kind"] == "stop";
    let Some(Json::Object(args)) = injection.get_mut("args") else { return };
    // The default was stored. Today it would override the grace period of the target.
    if version == 1 && is_stop && args.get("grace").is_some_and(|grace| grace == "5s") {
        args.remove("grace");
    }
    let delay = args.contains_key("follows").then_some("delay");
    let names = TRIGGER_ARGS.into_iter().chain(delay);
    let trigger: Map<_, _> = names.filter_map(|name| args.remove_entry(name)).collect();
    injection["trigger"] = trigger.into();
}

/// Whether a plan has points that no hunt has chosen. Hunts number the labels of their experiments.
fn names_points(plan: &Plan) -> bool {
    let triggers = plan.schedule.injections.iter().map(|injection| &injection.fault.trigger);
    let is_numbered = |label: &String| label.starts_with(|c: char| c.is_ascii_digit());
    triggers.filter(|it| it.point.is_some()).any(|it| !it.label.as_ref().is_some_and(is_numbered))
}

/// Adds the parameters that the workload has gained, with their defaults.
fn complete_params(plan: &mut Plan, version: u64) {
    let of_test_file = (plan.workload.name == custom::NAME).then_some(&custom::WORKLOAD);
    let Some(workload) = danso_workloads::find(&plan.workload.name).or(of_test_file) else {
        return;
    };
    let stored = &plan.workload.params;
    let mut params = stored.clone();
    for param in workload.params {
        params.entry(param.name.to_owned()).or_insert_with(param.default);
    }
    let mut params = danso_workloads::stored_params(workload, &Params::stored(params));
    params.extend(stored.clone());
    // A plan has the bound on late effects only if its test does. Version 1 also stored the default.
    let completed = Params::stored(params.clone());
    if let Some((bound, _)) = end_of_run(workload.name, &completed).given_bound(&completed) {
        let is_default = |it: &ParamSpec| it.name == bound && (it.default)() == params[bound];
        if !stored.contains_key(bound) || version == 1 && workload.params.iter().any(is_default) {
            params.remove(bound);
        }
    }
    plan.workload.params = params;
}
