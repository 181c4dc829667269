//! `danso plan`: what a run would do.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::time::Duration;

use clap::Args;
use danso_judge::plan::table_of;
use danso_record::trigger;
use danso_runner::common::error::usage;
use danso_runner::common::toml::as_toml;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::spec::Spec;
use danso_runner::plan::{headline, lookup, planner};
use danso_runner::plan::{is_plan_file, read_plan};
use danso_vocab::plan::{IdleTime, InspectionRequest};
use danso_vocab::{Fault, NodeId, Nodes, Plan, Start, Value, codec};

use crate::commands::args::TestArgs;
use crate::commands::exit::Exit;
use crate::terminal::{say, say_on_stderr};

#[derive(Args)]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    test: TestArgs,
    /// Print the stored form, plan.json.
    #[arg(long)]
    json: bool,
}

/// Prints a plan.
pub(crate) fn plan(args: &PlanArgs) -> anyhow::Result<Exit> {
    let (plan, _) = requested(&args.test.options())?;
    if args.json {
        std::io::stdout().write_all(&codec::plan::write(&plan))?;
    } else {
        say!("{}", headline(&plan));
        for line in workload(&plan).into_iter().chain(described(&plan)) {
            say!("  {line}");
        }
        for line in inspection(&plan).into_iter().chain(schedule(&plan)) {
            say!("  {line}");
        }
        for reason in &plan.left_out {
            say!("  left out: {reason}");
        }
    }
    // The plan has only the path of a Compose file, so it does not show how that is translated.
    if plan.target.name == danso_adapters::compose::KIND.name {
        for warning in &lookup::build_target(&plan)?.warnings {
            say_on_stderr!("warning: {warning}");
        }
    }
    Ok(Exit::Valid)
}

/// The requested plan: drawn, or read from a plan.json. Also the places of its operations.
pub(crate) fn requested(args: &TestOptions) -> anyhow::Result<(Plan, Vec<(String, String)>)> {
    if is_plan_file(&args.test) {
        let only_file = TestOptions { test: args.test.clone(), ..TestOptions::default() };
        let waits =
            *args == TestOptions { set: vec!["skip-idle=wait".to_owned()], ..only_file.clone() };
        if *args != only_file && !waits {
            return Err(usage("a plan.json is complete: it takes no further settings"));
        }
        let mut plan = read_plan(&args.test)?;
        if waits {
            plan.rules.idle_time = IdleTime::Awaited;
        }
        return Ok((plan, Vec::new()));
    }
    let spec = Spec::from_options(args)?;
    let seed = planner::seed_or_random(spec.seed)?;
    let plan = planner::draw(&spec, seed)?;
    let places = spec.places_of_operations(&plan);
    Ok((plan, places))
}

/// The table that describes the workload, if one does, with a line for each operation.
fn workload(plan: &Plan) -> Vec<String> {
    let Some(table) = table_of(&plan.workload.name) else { return Vec::new() };
    let line = |name: &str, value: &Value| format!("{table}.{name} = {}", as_toml(value));
    let params = &plan.workload.params;
    let keys = params.iter().filter(|(name, value)| *name != "ops" && !value.is_nil());
    let ops = params.get("ops").and_then(Value::map).into_iter().flatten();
    let ops = ops.map(|(name, op)| line(&format!("ops.{name}"), op));
    keys.map(|(name, value)| line(name, value)).chain(ops).collect()
}

/// The settings of a target that a test file describes, and of its clients' requests.
fn described(plan: &Plan) -> Vec<String> {
    if danso_adapters::find(&plan.target.name).is_none() {
        return Vec::new();
    }
    let mut lines = Vec::new();
    let settings = |map: &BTreeMap<String, Value>, without: &[&str]| -> Vec<String> {
        let shown = map.iter().filter(|(name, _)| !without.contains(&name.as_str()));
        shown.map(|(name, value)| format!("{name} = {}", as_toml(value))).collect()
    };
    lines.extend(settings(&plan.target.options, &["client", "dir", "actions"]));
    if !plan.settings.choice.is_empty() {
        lines.push(format!("settings = {}", as_toml(&Value::Map(plan.settings.choice.clone()))));
    }
    let client = plan.target.options.get("client").and_then(Value::map).cloned();
    let client = client.unwrap_or_default();
    lines.extend(settings(&client, &["ops"]).into_iter().map(|line| format!("client.{line}")));
    let asked = danso_judge::plan::asked_for(plan);
    for (op, how) in client.get("ops").and_then(Value::map).into_iter().flatten() {
        let unused = asked.as_ref().is_some_and(|asked| !asked.contains(op.as_str()));
        let unused = if unused { " (not asked for)" } else { "" };
        match how.map() {
            Some(how) => {
                lines.push(format!("{op}{unused}"));
                lines.extend(settings(how, &[]).into_iter().map(|line| format!("  {line}")));
            }
            None => lines.push(format!("{op}{unused} = {}", as_toml(how))),
        }
    }
    lines
}

/// The checks, and what the test looks for in logs and assertions.
fn inspection(plan: &Plan) -> Vec<String> {
    let InspectionRequest { checks, logs_lack, assertions, .. } = plan.inspection.clone();
    let checks = checks.iter().map(|check| format!("check = {}", as_toml(check)));
    let logs = Some(logs_lack).filter(|patterns| !patterns.is_empty());
    let logs = logs.map(|patterns| format!("expect.logs-lack = {}", as_toml(&patterns.into())));
    checks.chain(logs).chain(assertions.then(|| "expect.assertions = true".to_owned())).collect()
}

/// The nodes at the other ends of a fault's links, unless these are all the others.
fn far_ends(fault: &Fault, members: u16) -> Vec<NodeId> {
    let list = |name| fault.args.get(name).and_then(Value::list).unwrap_or_default();
    let node = |name: &Value| name.str()?.parse::<NodeId>().ok();
    let Nodes::These(near) = &fault.nodes else {
        return list("with").iter().filter_map(node).collect();
    };
    let ends = list("cut").iter().filter_map(Value::list).flatten().chain(list("with"));
    let far: BTreeSet<_> = ends.filter_map(node).filter(|end| !near.contains(end)).collect();
    if far.len() + near.len() < usize::from(members) { Vec::from_iter(far) } else { Vec::new() }
}

/// Drops the fraction of a millisecond that a random duration has, unless that is all of it.
fn whole_millis(time: Duration) -> Duration {
    let whole = Duration::new(time.as_secs(), time.subsec_millis() * 1_000_000);
    if whole.is_zero() { time } else { whole }
}

fn schedule(plan: &Plan) -> Vec<String> {
    let names = danso_record::NodeNames::new(Some(plan));
    let line = |i: &danso_vocab::Injection| {
        let start = match &i.start {
            Start::At(time) => match trigger::awaited(&i.fault) {
                Some(event) if trigger::precedes_load(&i.fault) => format!("{event},"),
                Some(event) => format!("from {time}, {event},"),
                None => format!("at {time}"),
            },
            Start::OnLog { from, text, delay } => {
                format!("after {from}, {delay:?} behind \"{text}\"")
            }
        };
        let shape = i.fault.args.get("shape").map_or_else(String::new, |s| format!(" {s}"));
        let mut nodes = format!(" {}", names.selected(&i.fault, ","));
        nodes.truncate(nodes.trim_end().len());
        if let far @ [_, ..] = &far_ends(&i.fault, plan.target.nodes())[..] {
            nodes += &format!(" with {}", names.join(far, ","));
        }
        let (kind, ending) = (danso_engine::nemesis::label(&i.fault), trigger::ending(&i.fault));
        let lasts = whole_millis(i.lasts);
        let fallback = match danso_engine::nemesis::without_leader(&i.fault) {
            Some(node) => format!("; {} if there is no leader", names.join(&[node], ",")),
            None => String::new(),
        };
        format!("{} {kind}{shape}{nodes} {start} for {lasts:?}{ending}{fallback}", i.id)
    };
    plan.schedule.injections.iter().map(line).collect()
}
