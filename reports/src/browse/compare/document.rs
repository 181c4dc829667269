//! Two runs as JSON. Times are in ns.

use std::time::Duration;

use danso_vocab::Time;
use serde_json::{Value, json};

use super::{Comparison, QUANTILES, Side, rows, settings};
use crate::availability::{AccessStats, Availability, ClientGroup};

pub(super) fn document(about: &Comparison<'_>) -> Value {
    let differences = match settings::differences(about, settings::Injections::Listed) {
        Ok(rows) => object(rows.into_iter().map(|row| (row.name, json!(row.cells)))),
        // The reason is part of the run.
        Err(_) => Value::Null,
    };
    json!({ "runs": about.sides.each_ref().map(side), "differences": differences })
}

fn side(side: &Side<'_>) -> Value {
    let run = side.run;
    let counts = run.counts.iter().map(|(f, counts)| {
        let counts = json!({ "ok": counts.ok, "fail": counts.fail, "info": counts.info });
        (f.clone(), counts)
    });
    let injected = rows::injected(side).into_iter().map(|(kind, count)| {
        (kind, json!({ "injected": count.all, "effective": count.effective }))
    });
    let measured = side.measured.as_ref().ok();
    let latencies = measured.map(|measured| {
        let latencies = measured.latencies.iter().map(|(f, latencies)| {
            let names = QUANTILES.iter().map(|(name, _)| (*name).to_owned());
            (f.clone(), object(names.zip(latencies.iter().map(|wait| ns(*wait)))))
        });
        object(latencies)
    });
    let errors = [side.plan.as_ref().err(), side.measured.as_ref().err()];
    json!({
        "run": run.path,
        "name": run.name,
        "state": run.state.word(),
        "reason": run.reason,
        "seed": run.seed,
        "target": run.target,
        "workload": run.workload,
        "lasted_ns": run.lasted.map(ns),
        "counts": object(counts),
        "latency_ns": latencies,
        "faults": object(injected),
        "anomalies": run.anomalies,
        "availability": measured.and_then(|m| m.availability.as_ref()).map(availability),
        "errors": errors.into_iter().flatten().collect::<Vec<_>>(),
    })
}

fn object(entries: impl Iterator<Item = (String, Value)>) -> Value {
    Value::Object(entries.collect())
}

fn ns(duration: Duration) -> Value {
    Time::from(duration).0.into()
}

fn availability(measured: &Availability) -> Value {
    let kinds = measured.kinds.iter().map(|(name, kind)| {
        let about = json!({
            "faults": kind.faults,
            "affected_nodes": group(&kind.affected),
            "other_nodes": group(&kind.others),
        });
        (name.clone(), about)
    });
    let faults = measured.faults.iter().map(|fault| {
        let nodes = fault.nodes.iter().map(|(node, clients)| (node.to_string(), group(clients)));
        json!({
            "id": fault.window.id.0,
            "start_ns": fault.window.start.0,
            "stop_ns": fault.window.stop.0,
            "summary": fault.sentence,
            "nodes": object(nodes),
        })
    });
    json!({
        "no_fault": measured.fault_free.as_ref().map(group),
        "kinds": object(kinds),
        "faults": faults.collect::<Vec<_>>(),
    })
}

fn group(group: &ClientGroup) -> Value {
    let access = |access: &AccessStats| {
        json!({
            "answered": access.answered,
            "unanswered": access.unanswered,
            "median_ns": access.median.map(ns),
            "longest_pause_ns": ns(access.pause),
        })
    };
    let mut reads = access(&group.reads);
    if group.reads.dated > 0 {
        reads["stale"] = group.reads.stale.into();
        reads["oldest_ns"] = ns(group.reads.oldest);
    }
    json!({ "reads": reads, "writes": access(&group.writes) })
}
