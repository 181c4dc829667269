//! The test file that corresponds to the flags of `maelstrom test`.

use std::collections::BTreeMap;

use danso_record::fault_kind;
use danso_runner::common::toml::{fault_tables, table};
use danso_vocab::Value;
use toml_edit::DocumentMut;

use super::flags::MaelstromArgs;

/// A key and its value.
type Entry = (&'static str, Value);

/// A test file, and notes for the user about flags that were not taken literally.
#[derive(Debug)]
pub(super) struct TestFile {
    pub(super) text: String,
    pub(super) notes: Vec<String>,
}

/// Writes it.
///
/// # Errors
/// If a flag is invalid: one line.
pub(super) fn write(args: &MaelstromArgs) -> Result<TestFile, String> {
    known(&args.workload)?;
    let bin = std::path::absolute(&args.bin).map_err(|e| format!("--bin: {e}"))?;
    if !bin.is_file() {
        return Err(format!("--bin {}: there is no such file", args.bin.display()));
    }
    let mut notes = args.ignored.notices();
    let words = [bin.to_string_lossy().into_owned()].into_iter().chain(args.args.iter().cloned());
    let (count, naming) = nodes(args)?;
    let time = Value::from(format!("{}s", args.time_limit));
    let params = params(args, &mut notes);
    let load = Value::from_entries([
        ("processes", i64::from(processes(&args.concurrency, count)?).into()),
        ("rate", i64::from(rate(args.rate, &mut notes)).into()),
        ("time", time.clone()),
        ("timeout", "5s".into()),
    ]);
    let mut target = vec![("kind", "maelstrom".into()), ("nodes", i64::from(count).into())];
    target.extend(naming);
    target.push(("command", words.collect::<Vec<_>>().into()));
    if args.workload == "broadcast" {
        target.push(("topology", args.topology.as_str().into()));
    }
    if let Some(share) = &args.availability {
        danso_adapters::availability(&share.as_str().into())
            .map_err(|why| format!("--availability: {why}"))?;
        target.push(("availability", share.as_str().into()));
    }
    let mut faults = Vec::new();
    if args.latency > 0 && count > 1 {
        let late = args.latency;
        // The closest available approximation of an exponential distribution has a longer tail.
        let (jitter, shape) = match args.latency_dist.as_str() {
            "constant" => (0, "uniform"),
            "uniform" => (late, "uniform"),
            _ => (late, "pareto"),
        };
        let args = Value::from_entries([
            ("nodes", "all".into()),
            ("with", "peers".into()),
            ("by", format!("{late}ms").into()),
            ("jitter", format!("{jitter}ms").into()),
            ("distribution", shape.into()),
            ("at", ["0s"].into()),
            ("for", time),
        ]);
        faults.push((fault_kind::DELAY.to_owned(), args));
    }
    faults.extend(nemesis(args, count, &mut notes));
    let workload = args.workload.as_str().into();
    let mut root = table([("workload", &workload), ("params", &params), ("load", &load)]);
    root["target"] = table(target.iter().map(|(key, value)| (key, value))).into();
    root["fault"] = fault_tables(faults);
    let text = format!("# Written by danso maelstrom test.\n{}", DocumentMut::from(root));
    Ok(TestFile { text, notes })
}

/// Fails if danso has no such workload.
fn known(workload: &str) -> Result<(), String> {
    let known: Vec<_> =
        danso_adapters::workload_aliases("maelstrom").iter().map(|s| s.name).collect();
    if known.contains(&workload) {
        return Ok(());
    }
    let known = known.join(", ");
    Err(format!("--workload {workload}: there is no such workload; expected one of {known}"))
}

/// How many nodes there are, and the setting that names them.
fn nodes(args: &MaelstromArgs) -> Result<(u16, Option<Entry>), String> {
    if let Some(count) = args.node_count {
        return Ok((count, Some(("first-id", 0.into()))));
    }
    let mut names = Vec::new();
    if let Some(file) = &args.nodes_file {
        let wrong = |why: String| format!("--nodes-file {}: {why}", file.display());
        let bytes = std::fs::read(file).map_err(|e| wrong(e.to_string()))?;
        let text = danso_import::text::decode(&bytes).map_err(|e| wrong(e.to_string()))?;
        names.extend(text.lines().map(str::to_owned));
    }
    names.extend(args.nodes.iter().flat_map(|names| names.split(',')).map(str::to_owned));
    names.extend(args.node.iter().cloned());
    let names: Vec<_> = names.iter().map(|n| n.trim()).filter(|name| !name.is_empty()).collect();
    if names.is_empty() {
        let given = args.nodes_file.is_some() || args.nodes.is_some();
        return if given { Err("--nodes names no node".to_owned()) } else { Ok((5, None)) };
    }
    let count = u16::try_from(names.len()).map_err(|_| "there are too many nodes".to_owned())?;
    let numbered =
        |first: usize| names.iter().enumerate().all(|(i, name)| *name == format!("n{}", i + first));
    let naming = match (numbered(1), numbered(0)) {
        (true, _) => None,
        (_, true) => Some(("first-id", 0.into())),
        _ => Some(("names", names.into())),
    };
    Ok((count, naming))
}

/// The workload's parameters, or nil if none is given.
fn params(args: &MaelstromArgs, notes: &mut Vec<String>) -> Value {
    let number = |number: Option<u32>| number.map(|number| Value::Int(number.into()));
    let transactions = &["txn-list-append", "txn-rw-register"][..];
    let keys = &["txn-list-append", "txn-rw-register", "kafka"][..];
    let levels = args.consistency_models.as_deref().map(Value::from);
    let flags = [
        ("--key-count", number(args.key_count), "keys", keys),
        ("--max-txn-length", number(args.max_txn_length), "length", transactions),
        ("--max-writes-per-key", number(args.max_writes_per_key), "writes-per-key", transactions),
        ("--consistency-models", levels, "consistency", transactions),
    ];
    let mut params = BTreeMap::new();
    for (flag, value, param, workloads) in flags {
        let Some(value) = value else { continue };
        if workloads.contains(&args.workload.as_str()) {
            params.insert(param.to_owned(), value);
        } else {
            notes.push(format!("{flag} has no effect on the workload {}", args.workload));
        }
    }
    if params.is_empty() { Value::Nil } else { Value::Map(params) }
}

/// A whole number of operations per second, at least one.
fn rate(rate: f64, notes: &mut Vec<String>) -> u32 {
    let whole = rate.round().clamp(1.0, f64::from(u32::MAX));
    if whole != rate {
        let why = if rate == 0.0 {
            "without operations there is nothing to check"
        } else {
            "whole numbers only"
        };
        notes.push(format!("--rate {rate}: danso runs {whole} operations per second ({why})"));
    }
    whole as u32
}

/// The faults of `--nemesis`.
fn nemesis(args: &MaelstromArgs, count: u16, notes: &mut Vec<String>) -> Vec<(String, Value)> {
    let mut faults = Vec::new();
    let kinds = args.nemesis.iter().flat_map(|kinds| kinds.split(','));
    for kind in kinds.map(str::trim).filter(|kind| !kind.is_empty()) {
        if kind == fault_kind::PARTITION && count == 1 {
            notes.push("--nemesis partition has no effect on a cluster of one node".to_owned());
            continue;
        }
        let limit = f64::from(args.time_limit);
        let wanted = args.nemesis_interval.filter(|interval| *interval > 0.0);
        let wanted = wanted.unwrap_or((limit / 4.0).clamp(1.0, 10.0).floor());
        let lasts = wanted.min(limit / 2.0);
        if lasts < wanted && args.nemesis_interval.is_some() {
            notes.push(format!(
                "--nemesis-interval {wanted}: shortened to {lasts}, half of the time limit, so that \
                 a fault begins and ends"
            ));
        }
        let time = |seconds: f64| match seconds.fract() == 0.0 {
            true => format!("{seconds}s"),
            false => format!("{}ms", (seconds * 1e3).round().max(1.0)),
        };
        let timing = [("every", time(2.0 * lasts).into()), ("for", time(lasts).into())];
        faults.push((kind.to_owned(), Value::from_entries(timing)));
    }
    faults
}

/// `10`, or `2n`: two for each node.
fn processes(text: &str, nodes: u16) -> Result<u32, String> {
    let (number, each) = match text.strip_suffix('n') {
        Some(number) => (number, u32::from(nodes)),
        None => (text, 1),
    };
    let count = number.parse::<u32>().ok().and_then(|n| n.checked_mul(each));
    count
        .filter(|count| *count > 0)
        .ok_or_else(|| format!("invalid --concurrency {text}: expected 10, or 2n for two per node"))
}

#[cfg(test)]
mod tests;
