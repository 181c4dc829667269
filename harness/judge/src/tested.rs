//! What a run has tested, as statistics of the finding `coverage`, which reports present.

use std::collections::BTreeSet;

use danso_record::notes::Phase;
use danso_record::{Finding, NodeNames, Timeline, stat};
use danso_vocab::{History, NodeId, Plan, Verdict};

use super::case::Case;
use super::overlap::Overlap;
use super::{recovery, serving};

/// Adds the statistics, and remarks on what a valid run has hardly tested.
pub(crate) fn measure(mut finding: Finding, case: Case<'_>) -> Finding {
    let Case { history, plan, ops, faults, .. } = case;
    let overlap = Overlap::new(history, plan, ops);
    let name = if ops.is_empty() { stat::OVERLAPPED } else { stat::OVERLAPPED_WRITE };
    finding = finding.stat(name, overlap.overlapping).stat(stat::SUCCEEDED, overlap.succeeded);
    let Some(plan) = plan else { return finding };
    if finding.verdict == Verdict::Valid {
        for remark in
            [overlap.remark(plan, history.len() as u64), nodes_without_clients(history, plan)]
                .into_iter()
                .flatten()
        {
            finding.reason += &format!("; {remark}");
        }
    }
    if let Some(start) = case.timeline.phase(Phase::Load) {
        let end = case
            .timeline
            .phase(Phase::Heal)
            .or(case.timeline.phase(Phase::End))
            .unwrap_or(history.end());
        let served = serving::mean_time(history, case.timeline, plan, ops, (start, end));
        finding = finding.stat(stat::LOAD_MS, (end - start).as_millis() as u64);
        finding = finding.stat(stat::SERVED_MS, served.as_millis() as u64);
        let of_load = history.ops().take_while(|op| op.inv_time() < end);
        let stopped = of_load.map(|op| op.res_time().unwrap_or(end)).max().unwrap_or(end);
        match faults
            .iter()
            .filter(|it| it.start > Some(stopped.max(start + plan.load.time)))
            .count()
        {
            0 => {}
            count => finding = finding.stat(stat::AFTER_LOAD, count as u64),
        }
    }
    if let Some(changes) = leader_changes(case.timeline) {
        finding = finding.stat(stat::LEADER_CHANGES, changes);
    }
    if let Some(healed) = faults.iter().filter_map(|fault| fault.stop).max() {
        let recorded = history.ops().filter(|op| op.is_ok() && op.inv_time() > healed).count();
        finding = finding.stat(stat::AFTER_HEALING, recorded as u64);
    }
    if let Some(took) = recovery::measure::duration(case) {
        finding = finding.stat(stat::RECOVERY_MS, took.as_millis() as u64);
    }
    finding
}

/// Names the nodes that got no request, because their role has more nodes than there are clients.
fn nodes_without_clients(history: &History, plan: &Plan) -> Option<String> {
    let names = NodeNames::new(Some(plan));
    let asked: BTreeSet<_> = history.ops().filter_map(|op| op.node()).collect();
    let is_left_out = |node: &NodeId| {
        !asked.contains(node) && asked.iter().any(|other| names.role(*other) == names.role(*node))
    };
    let left_out: Vec<_> = (1..=plan.target.nodes()).map(NodeId).filter(is_left_out).collect();
    let needed = asked.len() + left_out.len();
    (!left_out.is_empty() && plan.load.streams.len() < needed).then(|| {
        format!(
            "no client used {}: that needs load.processes = {needed}",
            names.join(&left_out, ", ")
        )
    })
}

/// How often a node was seen to lead that was not among the previous leaders; `None` without leaders.
fn leader_changes(timeline: &Timeline<'_>) -> Option<u64> {
    let leaders: Vec<_> = timeline.known_leaders().into_iter().map(|(_, nodes)| nodes).collect();
    let changes = leaders.windows(2).filter(|two| two[1].iter().any(|it| !two[0].contains(it)));
    (!leaders.is_empty()).then(|| changes.count() as u64)
}
