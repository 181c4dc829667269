//! Writes a small test file that draws a given plan. It states every argument of its faults, so any
//! seed draws the same schedule.
//!
//! Nothing is taken on trust: whatever is written is drawn again, and compared with the plan.

mod base;
mod settings;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use danso_judge::plan::table_of;
use danso_programs::model_program;
use danso_vocab::plan::{Expect, IdleTime, InspectionRequest, Promise, Resilience, Rules};
use danso_vocab::{Fault, Injection, Nodes, Plan, Start, Value, Verdict};
use toml_edit::{DocumentMut, Item, Table};

use crate::common::{files, toml};
use crate::plan::planner;
use crate::plan::spec::Spec;

/// With how many other seeds a file must draw the same schedule.
const OTHER_SEEDS: u64 = 4;

/// The content of a test file, by table; faults one by one.
#[derive(Clone, Default)]
struct TestFile {
    /// The lines before the first table.
    top: Vec<(&'static str, Value)>,
    settings: Table,
    params: BTreeMap<String, Value>,
    /// The table that has the parameters, if they describe the workload.
    workload_table: Option<&'static str>,
    load: BTreeMap<String, Value>,
    target: BTreeMap<String, Value>,
    client: BTreeMap<String, Value>,
    actions: BTreeMap<String, Value>,
    faults: Vec<(String, BTreeMap<String, Value>)>,
    checks: Vec<Value>,
    expect: BTreeMap<String, Value>,
    /// Separate, since values have no fractions.
    ok_rate: Option<f64>,
}

/// The test file for a plan, to be stored at `path`; `heading` becomes its first lines. It extends the
/// file `base`, unless that has a setting which it cannot take back.
///
/// # Errors
/// If no test file draws it, with the reason: then the plan itself must be used.
pub fn write(
    plan: &Plan,
    base: Option<&Path>,
    path: &Path,
    heading: &[String],
) -> anyhow::Result<String> {
    let file = match base::Base::new(plan, base, path) {
        Some(base) => smallest(plan, Some(&base), path).or_else(|_| smallest(plan, None, path)),
        None => smallest(plan, None, path),
    }?;
    let comments = heading.iter().map(|line| format!("# {}\n", one_line(line)));
    Ok(comments.collect::<String>() + &text(&file))
}

fn smallest(plan: &Plan, base: Option<&base::Base>, path: &Path) -> anyhow::Result<TestFile> {
    let round_trip = RoundTrip { plan, path: path.to_owned() };
    let mut file = settings::with_settings(plan);
    if plan.rules.excludes_half_open {
        let exclude = Value::List(vec!["half-open".into()]);
        file.top.push(("hunt", Value::Map([("exclude".to_owned(), exclude)].into())));
    }
    if let Some(failover) = plan.rules.failover {
        file.top.push(("schedule", Value::from_entries([("failover", time(failover))])));
    }
    base.iter().for_each(|base| base.extend(&mut file, plan));
    if let (Some(model), Some(_)) = (file.params.get_mut("model"), file.workload_table) {
        let file = std::path::absolute(path)?;
        let own = file.parent().unwrap_or(&file).to_string_lossy().into_owned();
        *model =
            model_program::as_written(model, &base.and_then(|it| it.spec.dir()).unwrap_or(own));
    }
    for injection in &plan.schedule.injections {
        let candidates = candidate_args(injection);
        let kind = injection.fault.kind.to_string();
        let so_far = file.faults.len();
        let fits = |args: &BTreeMap<String, Value>| {
            let mut more = file.clone();
            more.faults.push((kind.clone(), args.clone()));
            let drawn =
                round_trip.drawn(&more, plan.seed).ok().map(|drawn| drawn.schedule.injections);
            drawn.is_some_and(|all| {
                all.len() == so_far + 1 && all.last().is_some_and(|last| same(last, injection))
            })
        };
        // A fault that refers to a later one cannot be tried yet.
        let exact =
            candidates.iter().find(|args| args.contains_key("links")).or(candidates.first());
        let args = candidates.iter().find(|args| fits(args)).or(exact);
        let args = args.cloned().unwrap_or_default();
        file.faults.push((kind, args));
    }
    round_trip.draws(&file)?;
    round_trip.draws_with_other_seeds(&file)?;
    if base.is_some() {
        round_trip.leave_out_inherited(&mut file);
    }
    round_trip.leave_out(&mut file, |file| &mut file.params);
    round_trip.leave_out(&mut file, |file| &mut file.load);
    round_trip.leave_out_entry(&mut file, &|file| &mut file.target, &["options".to_owned()], 1);
    Ok(file)
}

/// Draws plans from the text to write.
struct RoundTrip<'a> {
    plan: &'a Plan,
    /// The future file: paths in it are relative to its folder.
    path: PathBuf,
}

impl RoundTrip<'_> {
    fn drawn(&self, file: &TestFile, seed: u64) -> anyhow::Result<Plan> {
        let shown = || self.path.display().to_string();
        let trial = files::beside(&self.path, ".toml").with_context(shown)?;
        std::fs::write(&trial, text(file)).with_context(shown)?;
        planner::draw(&Spec::from_file(trial.path())?, seed)
    }

    /// Fails unless this draws the plan.
    fn draws(&self, file: &TestFile) -> anyhow::Result<()> {
        let (drawn, plan) = (self.drawn(file, self.plan.seed)?, self.plan);
        let differs = [
            ("the target", drawn.target != plan.target),
            ("the checks", drawn.inspection != plan.inspection),
            ("the rules", written_rules(drawn.rules) != written_rules(plan.rules)),
            ("the recording of points", drawn.records_points != plan.records_points),
            ("the workload", drawn.workload != plan.workload),
            ("the load", drawn.load != plan.load),
            ("the network", (drawn.network != plan.network) || drawn.ipv6 != plan.ipv6),
            ("the schedule", !same_schedule(&drawn, plan)),
            ("the expectation", drawn.expect != plan.expect),
        ];
        match differs.iter().find(|(_, differs)| *differs) {
            Some((what, _)) => anyhow::bail!("{what} cannot be written as a test file"),
            None => Ok(()),
        }
    }

    /// Fails if this leaves a part of a fault to the seed.
    fn draws_with_other_seeds(&self, file: &TestFile) -> anyhow::Result<()> {
        for step in 1..=OTHER_SEEDS {
            let drawn = self.drawn(file, self.plan.seed.wrapping_add(step))?;
            anyhow::ensure!(
                same_schedule(&drawn, self.plan),
                "the schedule of a test file would depend on its seed"
            );
        }
        Ok(())
    }

    /// Removes settings that equal the defaults.
    fn leave_out(
        &self,
        file: &mut TestFile,
        table: impl Fn(&mut TestFile) -> &mut BTreeMap<String, Value>,
    ) {
        let names: Vec<String> = table(file).keys().cloned().collect();
        for name in names {
            self.leave_out_entry(file, &table, &[name], 0);
        }
    }

    /// Removes the entry at a path if that changes nothing, or else such entries up to `depth` below it.
    fn leave_out_entry(
        &self,
        file: &mut TestFile,
        table: &dyn Fn(&mut TestFile) -> &mut BTreeMap<String, Value>,
        path: &[String],
        depth: usize,
    ) {
        let mut less = file.clone();
        let Some(removed) = remove(table(&mut less), path) else { return };
        if self.draws(&less).is_ok() {
            *file = less;
            return;
        }
        for (name, _) in removed.map().filter(|_| depth > 0).into_iter().flatten() {
            self.leave_out_entry(
                file,
                table,
                &[path, std::slice::from_ref(name)].concat(),
                depth - 1,
            );
        }
    }
}

fn remove(table: &mut BTreeMap<String, Value>, path: &[String]) -> Option<Value> {
    let (name, rest) = path.split_first()?;
    match table.get_mut(name)? {
        Value::Map(inner) if !rest.is_empty() => remove(inner, rest),
        _ => table.remove(name),
    }
}

/// The rules that a test file can state: one that sets the deadline also promises it.
fn written_rules(rules: Rules) -> Rules {
    let is_set = rules.promise == Promise::Test || rules.deadline != Rules::default().deadline;
    Rules { promise: if is_set { Promise::Test } else { Promise::None }, ..rules }
}

/// Everything but the faults.
fn without_faults(plan: &Plan) -> TestFile {
    let mut file = TestFile::default();
    file.top.push(("name", plan.name.as_str().into()));
    // TOML cannot represent one of more than 63 bits, so reading it back fails.
    file.top.push(("seed", Value::Int(plan.seed.cast_signed())));
    file.workload_table = table_of(&plan.workload.name);
    if file.workload_table.is_none() {
        file.top.push(("workload", plan.workload.name.as_str().into()));
    }
    if plan.network != "auto" {
        file.top.push(("network", plan.network.as_str().into()));
    }
    if plan.rules.idle_time != IdleTime::Avoided {
        file.top.push(("skip-idle", plan.rules.idle_time.value()));
    }
    if plan.ipv6 {
        file.top.push(("ip", "v6".into()));
    }
    let given = |map: &BTreeMap<String, Value>| -> BTreeMap<String, Value> {
        let some = map.iter().filter(|(_, value)| !value.is_nil());
        some.map(|(name, value)| (name.clone(), value.clone())).collect()
    };
    file.params = given(&plan.workload.params);
    let load = &plan.load;
    let mut put = |name: &str, value: Value| file.load.insert(name.to_owned(), value);
    put("processes", Value::Int(i64::from(load.workers())));
    put("time", time(load.time));
    put("timeout", time(load.timeout));
    if let Some(rate) = load.rate {
        put("rate", Value::Int(i64::from(rate)));
    }
    if load.resilience != Resilience::default() {
        put("client", resilience(&load.resilience));
    }
    let mut options = given(&plan.target.options);
    let InspectionRequest { checks, logs_lack, assertions, refusals, finding, .. } =
        plan.inspection.clone();
    file.expect.extend((!finding.is_empty()).then(|| ("finding".to_owned(), finding.into())));
    file.expect.extend(refusals.map(|refusals| ("refusals".to_owned(), refusals.into())));
    file.expect.extend(plan.inspection.written_waivers().map(|all| ("waive".to_owned(), all)));
    if written_rules(plan.rules).promise == Promise::Test {
        file.expect.insert("deadline".to_owned(), time(plan.rules.deadline));
    }
    file.checks = checks;
    file.expect.extend((!logs_lack.is_empty()).then(|| ("logs-lack".to_owned(), logs_lack.into())));
    file.expect.extend(assertions.then(|| ("assertions".to_owned(), true.into())));
    file.target.insert("kind".to_owned(), plan.target.name.as_str().into());
    file.target.insert("nodes".to_owned(), Value::Int(i64::from(plan.target.nodes())));
    options.remove("dir");
    if let Some(Value::Map(client)) = options.remove("client") {
        file.client = client;
    }
    if danso_adapters::find(&plan.target.name).is_some() {
        // Some kinds get the workload's name automatically.
        let called = options.remove("workload");
        if let Some(called) =
            called.filter(|_| !danso_adapters::workload_aliases(&plan.target.name).is_empty())
        {
            file.top
                .iter_mut()
                .filter(|(name, _)| *name == "workload")
                .for_each(|(_, v)| *v = called.clone());
        }

        if let Some(Value::Map(actions)) = options.remove(danso_adapters::ACTIONS) {
            file.actions = actions;
        }
        file.target.extend(options);
    } else {
        if let Some(bug) = options.remove("bug") {
            file.target.insert("bug".to_owned(), bug);
        }
        file.target.insert("options".to_owned(), Value::Map(options));
    }
    let expect = &plan.expect;
    file.expect.insert("verdict".to_owned(), expect.verdict.word().into());
    if expect.verdict == Verdict::Invalid && !expect.anomalies.is_empty() {
        let names = expect.anomalies.iter().map(|name| name.as_str().into());
        file.expect.insert("anomaly".to_owned(), Value::List(names.collect()));
    }
    file.ok_rate = Some(expect.ok_rate).filter(|rate| *rate != Expect::default().ok_rate);
    if expect.min_ops != 1 {
        file.expect.insert("min-ops".to_owned(), Value::Int(expect.min_ops.cast_signed()));
    }
    file
}

fn resilience(client: &Resilience) -> Value {
    let mut map: BTreeMap<_, _> = [
        ("retries".to_owned(), Value::Int(i64::from(client.retries))),
        ("backoff".to_owned(), time(client.backoff)),
        ("max".to_owned(), time(client.most)),
        ("breaker".to_owned(), Value::Int(i64::from(client.breaker))),
        ("open".to_owned(), time(client.open)),
        ("bulkhead".to_owned(), Value::Int(i64::from(client.bulkhead))),
    ]
    .into();
    if let Some(attempt) = client.attempt {
        map.insert("attempt".to_owned(), time(attempt));
    }
    Value::Map(map)
}

/// Arguments that may draw this injection without a random choice, the simplest first.
fn candidate_args(injection: &Injection) -> Vec<BTreeMap<String, Value>> {
    let mut timing: BTreeMap<_, _> = BTreeMap::from([("for".to_owned(), time(injection.lasts))]);
    let at = match &injection.start {
        Start::At(at) => at,
        Start::OnLog { from, text, delay } => {
            timing.insert("on".to_owned(), text.as_str().into());
            if !delay.is_zero() {
                timing.insert("delay".to_owned(), time(*delay));
            }
            from
        }
    };
    timing.insert("at".to_owned(), vec![time(at.since_start())].into());
    let trigger = &injection.fault.trigger;
    let nodes: Value = match &injection.fault.nodes {
        Nodes::These(nodes) => {
            Value::List(nodes.iter().map(|node| node.to_string().into()).collect())
        }
        role => role.word().unwrap_or_default().into(),
    };
    let mut drawn = written_args(&injection.fault);
    let cut = drawn.remove("cut");
    let with = |args: &BTreeMap<String, Value>, nodes: bool, own: Value| {
        let mut all = timing.clone();
        all.extend(args.clone());
        if nodes {
            all.insert("nodes".to_owned(), own);
        }
        trigger.add_to_request(&mut all);
        all
    };
    let Some(cut) = cut else {
        return vec![with(&drawn, true, nodes), with(&drawn, false, Value::Nil)];
    };
    let shaped = |shape: &str, more: Option<(&str, Value)>| {
        let mut args = drawn.clone();
        args.insert("shape".to_owned(), shape.into());
        args.extend(more.map(|(name, value)| (name.to_owned(), value)));
        args
    };
    // Most shapes of partitions draw their sides. A bridge between two nodes has no choice.
    let is_small_bridge = drawn.get("shape") == Some(&"bridge".into())
        && cut.list().is_some_and(|links| links.len() == 2);
    let around = [
        shaped(if is_small_bridge { "bridge" } else { "one" }, None),
        shaped("one-way", Some(("direction", "in".into()))),
        shaped("one-way", Some(("direction", "out".into()))),
    ];
    let around = around.iter().map(|args| with(args, true, nodes.clone()));
    around.chain([with(&shaped("links", Some(("links", cut))), false, Value::Nil)]).collect()
}

/// The arguments of a fault as a test file states them.
fn written_args(fault: &Fault) -> BTreeMap<String, Value> {
    let mut args = fault.args.map().cloned().unwrap_or_default();
    // Plans store these, but a test cannot choose them, and they decide nothing.
    let needless: &[&str] = match &*fault.kind {
        "disk-full" | "read-only" => &["seed", "op", "share"],
        "reset" => &["correlation"],
        _ => &[],
    };
    // Plans store these under the name of an argument of all faults.
    if let Some(uptimes) = args.remove("after") {
        args.insert("uptimes".to_owned(), uptimes);
    }
    args.retain(|name, _| !needless.contains(&name.as_str()));
    args.retain(|_, value| !value.is_nil());
    args
}

fn same_schedule(one: &Plan, other: &Plan) -> bool {
    let (one, other) = (&one.schedule.injections, &other.schedule.injections);
    one.len() == other.len() && one.iter().zip(other).all(|(one, other)| same(one, other))
}

/// Whether two injections do the same. How the links of a partition were chosen is information for
/// people; only the links it cuts count.
fn same(one: &Injection, other: &Injection) -> bool {
    let timing = one.start == other.start && one.lasts == other.lasts;
    let (one, other) = (&one.fault, &other.fault);
    if !timing || one.kind != other.kind || one.trigger != other.trigger {
        return false;
    }
    // By default, a point is watched on the nodes of its fault.
    if one.trigger.point.as_ref().is_some_and(|at| at.reached_by.is_none())
        && one.nodes != other.nodes
    {
        return false;
    }
    match (one.args.get("cut"), other.args.get("cut")) {
        (Some(Value::List(cut)), Some(Value::List(same))) => {
            let sorted = |links: &[Value]| {
                let mut links = links.to_vec();
                links.sort();
                links
            };
            let others = |fault| {
                let mut args = written_args(fault);
                args.retain(|name, _| !["cut", "shape", "spare"].contains(&name.as_str()));
                args
            };
            sorted(cut) == sorted(same) && others(one) == others(other)
        }
        _ => one.nodes == other.nodes && written_args(one) == written_args(other),
    }
}

/// A time in the notation of test files.
fn time(time: Duration) -> Value {
    Value::Str(if time.subsec_nanos() == 0 {
        format!("{}s", time.as_secs())
    } else if time.subsec_nanos().is_multiple_of(1_000_000) {
        format!("{}ms", time.as_millis())
    } else {
        format!("{}ns", time.as_nanos())
    })
}

fn text(file: &TestFile) -> String {
    let mut root = toml::table(file.top.iter().map(|(name, value)| (name, value)));
    for (name, table) in [("params", &file.params), ("load", &file.load)] {
        if !table.is_empty() && (name == "load" || file.workload_table.is_none()) {
            root[name] = toml::inline(&Value::Map(table.clone())).into();
        }
    }
    if !file.settings.is_empty() {
        root["settings"] = file.settings.clone().into();
    }
    if let Some(name) = file.workload_table {
        root[name] = section(&file.params).into();
    }
    root["target"] = section(&file.target).into();
    root["client"] = section(&file.client).into();
    let actions = file.actions.iter().filter_map(|(name, it)| Some((name, section(it.map()?))));
    let mut actions: Table = actions.collect();
    actions.set_implicit(true);
    root["actions"] = actions.into();
    let faults = file.faults.iter().cloned();
    root["fault"] = toml::fault_tables(faults.map(|(kind, args)| (kind, Value::Map(args))));
    let checks = file.checks.iter().filter_map(Value::map);
    root["check"] = Item::ArrayOfTables(checks.map(section).collect());
    root["expect"] = section(&file.expect).into();
    if let Some(rate) = file.ok_rate {
        root["expect"]["ok-rate"] = rate.into();
    }
    DocumentMut::from(root).to_string()
}

/// A table, with its most important setting first, and its operations as a table of their own.
fn section(entries: &BTreeMap<String, Value>) -> Table {
    let (first, rest): (Vec<_>, Vec<_>) =
        entries.iter().partition(|(name, _)| matches!(name.as_str(), "kind" | "verdict"));
    let mut table = toml::table(first.into_iter().chain(rest));
    if let Some(ops) = entries.get("ops").and_then(Value::map).filter(|ops| !ops.is_empty()) {
        table["ops"] = toml::table(ops).into();
    }
    table
}

/// A comment in one line: text from a target must not end it.
fn one_line(text: &str) -> String {
    let plain = |c: char| if c.is_control() || "\u{2028}\u{2029}".contains(c) { ' ' } else { c };
    danso_record::inert::line(text.chars().map(plain).take(400).collect::<String>())
}

#[cfg(test)]
mod tests;
