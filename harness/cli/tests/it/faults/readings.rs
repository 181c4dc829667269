//! The effect of each fault on the readings that `probe` prints.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

/// The readings of node 1 before, during and after a fault.
pub(super) struct Seen<'a> {
    before: Vec<Value>,
    during: Vec<Value>,
    after: Vec<Value>,
    fault: &'a Value,
}

impl Seen<'_> {
    /// `due` is the planned start in seconds of the load, and `gap` the time between two faults.
    pub(super) fn new<'a>(run: &Path, fault: &'a Value, due: f64, gap: f64) -> Seen<'a> {
        let log = std::fs::read_to_string(run.join("danso.log")).unwrap();
        let base = log.lines().find_map(|l| l.split_once("monotonic_ns=")).unwrap().1;
        let base: u64 = base.split_whitespace().next().unwrap().parse().unwrap();
        let time = |name: &str| base + fault[name].as_u64().unwrap();
        let (start, stop) = (time("start_ns"), time("stop_ns"));
        // A start and a stop are recorded when they are complete. On a busy machine the node can see
        // them much earlier, but not before the fault was due, or before its healing began.
        let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
        let mut events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let load = events.find(|it| it["f"] == "phase" && it["value"] == "load").unwrap();
        let due = base + load["time"].as_u64().unwrap() + (due * 1e9) as u64;
        let healed = events.find(|it| it["f"] == "heal" && it["time"] == fault["stop_ns"]).unwrap();
        let healing = stop - healed["value"]["took"].as_u64().unwrap();
        let lines = std::fs::read_to_string(run.join("nodes/n1/stdout.log")).unwrap();
        let mut seen = Seen { before: vec![], during: vec![], after: vec![], fault };
        let gap = (gap * 1e9) as u64;
        // Readings within a moment of the fault's start or end prove nothing.
        let moment = 100_000_000;
        for line in lines.lines().filter_map(|l| serde_json::from_str::<Value>(l).ok()) {
            let at = line["monotonic"].as_u64().unwrap();
            if at + gap / 2 > due && at < due {
                seen.before.push(line);
            } else if at > start + moment && at + moment < stop && at < healing {
                seen.during.push(line);
            } else if at > stop + 4 * moment && at < stop + gap {
                seen.after.push(line);
            }
        }
        seen
    }
}

/// Echoes that returned, in ns, and those that did not.
fn echoes(lines: &[Value]) -> (Vec<u64>, Vec<String>) {
    let (mut back, mut lost) = (Vec::new(), Vec::new());
    for line in lines {
        for echo in line["echo"].as_object().unwrap().values() {
            match echo.as_u64() {
                Some(ns) => back.push(ns),
                None => lost.push(echo.as_str().unwrap().to_owned()),
            }
        }
    }
    back.sort_unstable();
    (back, lost)
}

/// Some echoes do not return during the fault.
pub(super) fn silence(seen: &Seen<'_>) -> Result<(), String> {
    let ((_, before), (_, during)) = (echoes(&seen.before), echoes(&seen.during));
    let (after, _) = echoes(&seen.after);
    if during.len() <= before.len() || after.is_empty() {
        return Err(format!("{} lost before, {} during", before.len(), during.len()));
    }
    Ok(())
}

/// An echo over TCP is lost, while those over UDP return from the same peer.
pub(super) fn one_connection(seen: &Seen<'_>) -> Result<(), String> {
    let is_alone = |echo: &Value, peer| {
        echo[format!("tcp {peer}")].is_string() && echo[format!("udp {peer}")].is_u64()
    };
    // Either peer may have the first connection.
    let mut echo = seen.during.iter().map(|line| &line["echo"]);
    let shows = echo.any(|echo| is_alone(echo, "n2") || is_alone(echo, "n3"));
    if shows { Ok(()) } else { Err(format!("{:?}", echoes(&seen.during))) }
}

/// Echoes take as long as the delay both ways.
pub(super) fn late(seen: &Seen<'_>) -> Result<(), String> {
    let ((before, _), (during, _)) = (echoes(&seen.before), echoes(&seen.during));
    let (after, _) = echoes(&seen.after);
    let middle = |echoes: &[u64]| echoes.get(echoes.len() / 2).copied().unwrap_or(0) / 1_000_000;
    let medians = [middle(&before), middle(&during), middle(&after)];
    // The last echo before the fault is shown until the next one has returned.
    if during.is_empty() || medians[1] < 70 || medians[2] > 60 {
        return Err(format!("medians of {medians:?} ms before, during, after"));
    }
    Ok(())
}

/// Connections break.
pub(super) fn resets(seen: &Seen<'_>) -> Result<(), String> {
    let (_, lost) = echoes(&seen.during);
    let reset = lost.iter().filter(|why| why.contains("reset")).count();
    if reset == 0 { Err(format!("{lost:?}")) } else { Ok(()) }
}

/// The node's clock is a day ahead during the fault.
pub(super) fn tomorrow(seen: &Seen<'_>) -> Result<(), String> {
    let offset = |line: &Value| {
        let ns = |name: &str| line[name].as_i64().unwrap();
        (ns("realtime") - ns("monotonic")) / 1_000_000_000
    };
    let offsets = |lines: &[Value]| lines.iter().map(offset).collect::<BTreeSet<_>>();
    let (before, during) = (offsets(&seen.before), offsets(&seen.during));
    let after = offsets(&seen.after);
    let true_offset = *before.first().ok_or("nothing before")?;
    let near = |all: &BTreeSet<i64>, by: i64| {
        !all.is_empty() && all.iter().all(|o| (o - true_offset - by).abs() <= 1)
    };
    if near(&before, 0) && near(&during, 86_400) && near(&after, 0) {
        Ok(())
    } else {
        Err(format!("{before:?} before, {during:?} during, {after:?} after"))
    }
}

/// The node is another process afterwards.
pub(super) fn restart(seen: &Seen<'_>) -> Result<(), String> {
    let pids = |lines: &[Value]| -> BTreeSet<u64> {
        lines.iter().map(|l| l["started"].as_u64().unwrap()).collect()
    };
    let (before, after) = (pids(&seen.before), pids(&seen.after));
    if before.is_disjoint(&after) && !after.is_empty() && seen.during.is_empty() {
        Ok(())
    } else {
        Err(format!("{before:?} before, {after:?} after, {} lines during", seen.during.len()))
    }
}

/// The node is another process afterwards, whatever happened in between.
pub(super) fn again(seen: &Seen<'_>) -> Result<(), String> {
    let started = |line: &Value| line["started"].as_u64();
    let (before, after) = (seen.before.first().map(started), seen.after.last().map(started));
    if before.is_some() && after.is_some() && before != after {
        Ok(())
    } else {
        Err(format!("{before:?} before, {after:?} after"))
    }
}

/// The node prints nothing during the fault and is the same process afterwards.
pub(super) fn gap(seen: &Seen<'_>) -> Result<(), String> {
    let same =
        seen.before.last().map(|l| &l["started"]) == seen.after.first().map(|l| &l["started"]);
    if seen.during.is_empty() && same {
        Ok(())
    } else {
        Err(format!("{} lines during {}", seen.during.len(), seen.fault))
    }
}

/// Nothing becomes durable during the fault, and more does afterwards.
pub(super) fn stalled(seen: &Seen<'_>) -> Result<(), String> {
    let durable = |lines: &[Value]| -> BTreeSet<u64> {
        lines.iter().map(|line| line["durable"].as_u64().unwrap()).collect()
    };
    let (before, during, after) =
        (durable(&seen.before), durable(&seen.during), durable(&seen.after));
    if during.len() <= 1 && after.last() > before.last() {
        Ok(())
    } else {
        Err(format!("{before:?} bytes before, {during:?} during, {after:?} after"))
    }
}
