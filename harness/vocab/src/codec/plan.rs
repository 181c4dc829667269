//! `plan.json`: a [`Plan`], complete and in a fixed order, so that equal plans are equal bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ReadError;
use crate::fault::trigger::Trigger;
use crate::plan::{
    ChosenSettings, Expect, InspectionRequest, LoadPlan, Observation, RequestedFaults, Rules,
    TargetPlan, WorkloadPlan,
};
use crate::time::nanos;
use crate::{
    Fault, FaultId, Injection, NodeId, Nodes, Plan, Schedule, Start, Time, Value, Verdict,
};

/// The version of the format.
pub const FORMAT: u32 = 2;

/// The content of the file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    format: u32,
    name: String,
    seed: u64,
    target: StoredTarget,
    node_seeds: Vec<u64>,
    workload: WorkloadPlan,
    load: LoadPlan,
    network: String,
    #[serde(default, skip_serializing_if = "is_default")]
    ipv6: bool,
    schedule: Vec<StoredInjection>,
    left_out: Vec<String>,
    expect: StoredExpect,
    rules: Rules,
    #[serde(default, skip_serializing_if = "is_default")]
    requested: RequestedFaults,
    #[serde(default, skip_serializing_if = "is_default")]
    inspection: InspectionRequest,
    #[serde(default, skip_serializing_if = "is_default")]
    settings: ChosenSettings,
    #[serde(default, skip_serializing_if = "is_default")]
    records_points: bool,
    observations: BTreeSet<Observation>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredTarget {
    name: String,
    params: BTreeMap<String, Value>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredInjection {
    id: u32,
    kind: String,
    nodes: StoredNodes,
    args: Value,
    #[serde(default, skip_serializing_if = "is_default")]
    trigger: BTreeMap<String, Value>,
    start_ns: u64,
    #[serde(skip_serializing_if = "Option::is_none", default)]
    on_log: Option<StoredLogLine>,
    #[serde(rename = "lasts_ns", with = "nanos")]
    lasts: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredLogLine {
    text: String,
    #[serde(rename = "delay_ns", with = "nanos")]
    delay: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum StoredNodes {
    Role(String),
    These(Vec<String>),
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredExpect {
    verdict: String,
    #[serde(default)]
    anomalies: Vec<String>,
    ok_rate: f64,
    min_ops: u64,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The bytes of `plan.json`.
pub fn write(plan: &Plan) -> Vec<u8> {
    let plan = plan.clone();
    let stored = Stored {
        format: FORMAT,
        name: plan.name,
        seed: plan.seed,
        target: StoredTarget { name: plan.target.name, params: plan.target.options },
        node_seeds: plan.target.seeds,
        workload: plan.workload,
        load: plan.load,
        network: plan.network,
        ipv6: plan.ipv6,
        schedule: plan.schedule.injections.into_iter().map(store_injection).collect(),
        left_out: plan.left_out,
        expect: StoredExpect {
            verdict: plan.expect.verdict.word().to_owned(),
            anomalies: plan.expect.anomalies,
            ok_rate: plan.expect.ok_rate,
            min_ops: plan.expect.min_ops,
        },
        rules: plan.rules,
        requested: plan.requested,
        inspection: plan.inspection,
        settings: plan.settings,
        records_points: plan.records_points,
        observations: plan.observations,
    };
    let mut bytes = serde_json::to_vec_pretty(&stored).unwrap_or_default();
    bytes.push(b'\n');
    bytes
}

fn store_injection(Injection { id, fault, start, lasts }: Injection) -> StoredInjection {
    let (start, on_log) = match start {
        Start::At(time) => (time, None),
        Start::OnLog { from, text, delay } => (from, Some(StoredLogLine { text, delay })),
    };
    StoredInjection {
        id: id.0,
        kind: fault.kind.into_owned(),
        nodes: match &fault.nodes {
            Nodes::These(nodes) => {
                StoredNodes::These(nodes.iter().map(NodeId::to_string).collect())
            }
            role => StoredNodes::Role(role.word().unwrap_or_default().to_owned()),
        },
        args: fault.args,
        trigger: fault.trigger.to_args(),
        start_ns: start.0,
        on_log,
        lasts,
    }
}

/// Reads a `plan.json` of this format. `danso_migrate::plan` reads those of all releases.
///
/// # Errors
/// If it is not such a plan.
pub fn read(bytes: &[u8]) -> Result<Plan, ReadError> {
    let stored: Stored = serde_json::from_slice(bytes).map_err(|e| ReadError::json(&e))?;
    if stored.format != FORMAT {
        return Err(ReadError::whole(format!("format {} is not {FORMAT}", stored.format)));
    }
    let deadline = stored.rules.deadline.min(Rules::MAX_DEADLINE);
    let mut injections = Vec::with_capacity(stored.schedule.len());
    for injection in stored.schedule {
        injections.push(load_injection(injection)?);
    }
    let verdict = Verdict::from_word(&stored.expect.verdict).ok_or_else(|| {
        let got = &stored.expect.verdict;
        ReadError::whole(format!(
            "expect.verdict is `{got}`, but must be valid, unknown or invalid"
        ))
    })?;
    Ok(Plan {
        name: stored.name,
        seed: stored.seed,
        target: TargetPlan {
            name: stored.target.name,
            options: stored.target.params,
            seeds: stored.node_seeds,
        },
        workload: stored.workload,
        load: stored.load,
        network: stored.network,
        ipv6: stored.ipv6,
        schedule: Schedule { injections },
        left_out: stored.left_out,
        expect: Expect {
            verdict,
            anomalies: stored.expect.anomalies,
            ok_rate: stored.expect.ok_rate,
            min_ops: stored.expect.min_ops,
        },
        rules: Rules { deadline, ..stored.rules },
        requested: stored.requested,
        inspection: stored.inspection,
        settings: stored.settings,
        records_points: stored.records_points,
        observations: stored.observations,
    })
}

fn load_injection(stored: StoredInjection) -> Result<Injection, ReadError> {
    let nodes = match stored.nodes {
        StoredNodes::Role(role) => Nodes::from_word(&role).ok_or_else(|| {
            let known: Vec<_> = Nodes::words().collect();
            ReadError::whole(format!(
                "injection {}: nodes are `{role}`, but must be a list or one of {}",
                stored.id,
                known.join(", ")
            ))
        })?,
        StoredNodes::These(names) => Nodes::These(
            names
                .iter()
                .map(|n| n.parse())
                .collect::<Result<_, String>>()
                .map_err(ReadError::whole)?,
        ),
    };
    let trigger = Trigger::from_args(&stored.trigger)
        .map_err(|why| ReadError::whole(format!("injection {}: {why}", stored.id)))?;
    let from = Time(stored.start_ns);
    Ok(Injection {
        id: FaultId(stored.id),
        fault: Fault { kind: stored.kind.into(), nodes, args: stored.args, trigger },
        start: match stored.on_log {
            None => Start::At(from),
            Some(StoredLogLine { text, delay }) => Start::OnLog { from, text, delay },
        },
        lasts: stored.lasts,
    })
}

/// The value of a fault's `cut`: directed links between nodes.
pub fn links(cut: &[(NodeId, NodeId)]) -> Value {
    Value::List(
        cut.iter()
            .map(|(a, b)| Value::from([Value::from(a.to_string()), b.to_string().into()]))
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Resilience;
    use crate::plan::{IdleTime, Promise, SettingTemplate};

    fn plan() -> Plan {
        let fault = Fault::new(
            "partition",
            Nodes::These(NodeId::all(3)),
            Value::from_entries([("cut", links(&[(NodeId(1), NodeId(2))]))]),
        );
        let mut kill = Fault::new("kill", Nodes::Speaker, Value::from_entries([]));
        let at_point = [("point", "fsync log"), ("relative", "others"), ("label", "crash")];
        let at_point = at_point.map(|(name, value)| (name.to_owned(), value.into()));
        kill.set_trigger(Trigger::from_args(&at_point.into()).unwrap());
        let on = Start::OnLog {
            from: Time(7),
            text: "became leader".to_owned(),
            delay: Duration::from_millis(3),
        };
        let injection = |fault, start| Injection {
            id: FaultId(9),
            fault,
            start,
            lasts: Duration::from_millis(5),
        };
        Plan {
            name: "x".to_owned(),
            seed: u64::MAX,
            target: TargetPlan {
                name: "raft-kv".to_owned(),
                options: [("bug".to_owned(), Value::Nil)].into(),
                seeds: vec![1, 2, u64::MAX],
            },
            workload: WorkloadPlan {
                name: "register".to_owned(),
                params: [("keys".to_owned(), Value::from(8))].into(),
            },
            load: LoadPlan {
                rate: None,
                time: Duration::from_secs(20),
                timeout: Duration::from_secs(1),
                streams: vec![3, 4],
                resilience: Resilience { retries: 2, ..Resilience::default() },
            },
            network: "auto".to_owned(),
            ipv6: true,
            schedule: Schedule::new(vec![
                injection(kill, on),
                injection(fault, Start::At(Time(3))),
            ]),
            left_out: vec!["clock: not here".to_owned()],
            expect: Expect::default(),
            rules: Rules {
                failover: Some(Duration::from_secs(3)),
                deadline: Duration::from_millis(1500),
                promise: Promise::Test,
                excludes_half_open: true,
                idle_time: IdleTime::Skipped,
            },
            requested: RequestedFaults {
                failover: Some(Duration::from_secs(3)),
                names_points: true,
                ..RequestedFaults::default()
            },
            inspection: InspectionRequest {
                checks: vec![Value::from_entries([("run", "true".into())])],
                refusals: Some(Vec::new()),
                waivers: vec!["outside-data: *.log".parse().unwrap()],
                ..InspectionRequest::default()
            },
            settings: ChosenSettings {
                choice: [("hz".to_owned(), 7.into())].into(),
                templates: vec![SettingTemplate { path: vec!["hz".into()], text: "{hz}".into() }],
                ..ChosenSettings::default()
            },
            records_points: true,
            observations: Observation::all(),
        }
    }

    #[test]
    fn a_plan_reads_as_it_was_written() {
        let plan = plan();
        assert_eq!(plan.schedule.injections[0].id, FaultId(0));
        let bytes = write(&plan);
        assert!(bytes.starts_with(b"{\n  \"format\": 2,"));
        let back = read(&bytes).unwrap();
        assert_eq!(back, plan);
        assert_eq!(write(&back), bytes);
    }

    #[test]
    fn mutated_plans_are_read_without_panic() {
        crate::fuzz::mutate(&[&write(&plan())], 3_000, crate::fuzz::plan);
    }

    #[test]
    fn strange_plans_are_refused() {
        let text = String::from_utf8(write(&plan())).unwrap();
        let refused = |from: &str, to: &str| {
            read(text.replacen(from, to, 1).as_bytes()).unwrap_err().to_string()
        };
        assert!(refused("\"seed\"", "\"sede\"").contains("unknown field `sede`"));
        assert!(refused("\"format\": 2", "\"format\": 3").contains("format 3"));
        assert!(refused("fsync log", "sing log").contains("injection 1: point"));
        assert!(refused("\"log-source\"", "\"whoever\"").contains("whoever"));
        assert!(refused("\"n1\"", "\"one\"").contains("invalid node `one`"));
    }
}
