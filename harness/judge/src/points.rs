//! Faults that begin at a point, in words: where they began, or why they did not.

use std::collections::BTreeSet;

use danso_record::notes::{FirstStart, PointMiss};
use danso_record::timeline::{InjectedFault, MissedFault};
use danso_record::{Evidence, Finding, fault_kind, suspects};
use danso_vocab::fault::trigger::{Trigger, When};
use danso_vocab::point::{Point, PointTable};
use danso_vocab::results::FaultStatus;
use danso_vocab::words::times;
use danso_vocab::{History, NodeId, Plan};

use crate::case::Case;
use crate::plan::point_of;

/// The most recorded points that a message lists.
const MAX_LISTED: usize = 8;
/// The most faults that the explanation of an anomaly names.
const MAX_EXPLAINED: usize = 3;

/// Where a fault began, if that was at a point: "n2 killed before `rename
/// snapshot.new`, after `unlink log`".
pub(crate) fn began(fault: &InjectedFault<'_>) -> Option<String> {
    let hit = fault.what.hit()?;
    let point = hit.point;
    let source = hit.source?;
    let mut words = match (fault.what.kind, fault.nodes.contains(&source)) {
        _ if hit.has_client() => format!("at the {} of `{point}` on {source}", hit.message?.word()),
        _ if hit.callee.is_some() => {
            format!("at the {} of `{point}` from {source}", hit.message?.word())
        }
        (fault_kind::FAIL_CALL, _) if fault.what.args.get("short") == Some(&true.into()) => {
            format!("{source} got a short write from `{point}`")
        }
        (fault_kind::FAIL_CALL, _) => format!("{source} got an error from `{point}`"),
        (fault_kind::KILL | fault_kind::CRASH_LOOP | "kill-on-start" | "slow-start", true) => {
            format!("{source} killed before `{point}`")
        }
        (fault_kind::POWER_FAILURE, true) => format!("{source} lost power before `{point}`"),
        (fault_kind::PAUSE, true) => format!("{source} paused before `{point}`"),
        (fault_kind::STALL, _) => format!("{source} stalled before `{point}`"),
        _ => format!("injected while {source} was held before `{point}`"),
    };
    if fault.what.is_at_first_start() {
        words += " in its first start";
    }
    if let Some(after) = hit.after {
        words += &format!(", after `{after}`");
    }
    let nth = (hit.nth > 1).then(|| format!("occurrence {}", hit.nth));
    let hold = fault.what.text("hold").map(|hold| format!("held for {hold}"));
    let details: Vec<_> = nth.into_iter().chain(hold).collect();
    if !details.is_empty() {
        words += &format!(" ({})", details.join(", "));
    }
    Some(words)
}

/// Why an injection with this trigger and no note of its own never began; `None` if it waits only
/// for its time. `injected` has the labels of those that did.
pub(crate) fn never_began(
    trigger: &Trigger,
    injected: &BTreeSet<&str>,
) -> Option<(FaultStatus, String)> {
    Some(match (&trigger.after, &trigger.point) {
        (Some((_, When::Finished)), _) => {
            (FaultStatus::Skipped, "the load ended or a node crashed first".to_owned())
        }
        (Some((label, _)), _) if injected.contains(label.as_str()) => {
            (FaultStatus::Skipped, "it selects no node, or the load ended first".to_owned())
        }
        (Some((label, _)), _) => (FaultStatus::Skipped, format!("`{label}` did not happen")),
        (None, Some(at)) => {
            (FaultStatus::NotReached, format!("the load ended before `{}`", at.point))
        }
        (None, None) => return None,
    })
}

/// Why the point of a fault was missed, with the recorded points, the most similar first.
pub(crate) fn missed(
    fault: &MissedFault<'_>,
    trigger: &Trigger,
    table: Option<&PointTable>,
) -> String {
    let PointMiss { point: wanted, nth, count } = fault.what;
    let nodes: Vec<_> = fault.nodes.iter().map(NodeId::to_string).collect();
    let mut words = format!("`{wanted}`");
    let preceded_by = trigger.point.as_ref().and_then(|at| at.preceded_by.as_ref());
    words.extend(preceded_by.map(|point| format!(" after `{point}`")));

    if count > 0 {
        return format!("{words} occurred {} on one node, but nth = {nth}", times(count));
    }
    words += &format!(" did not occur on {} while it was armed", nodes.join(", "));
    let Some(table) = table else { return words };
    let point = wanted.parse::<Point>().ok();
    let is_wanted = |recorded: &Point| point.as_ref().is_some_and(|point| point.matches(recorded));
    let elsewhere = table.rows.iter().filter(|row| is_wanted(&row.point));
    let (total, starting) =
        elsewhere.fold((0, 0), |(all, start), row| (all + row.count, start + row.during_start));
    if total > 0 {
        words += &match total == starting {
            true => ", only while nodes started".to_owned(),
            false => format!(", but {} in the whole run", times(total)),
        };
    }
    let mut recorded = table.points();
    let is_request = point.as_ref().is_some_and(Point::is_request);
    recorded.retain(|recorded| recorded.is_request() == is_request);
    if recorded.is_empty() && is_request {
        return words + "; no call was recorded: do the nodes connect to each other by TCP?";
    }
    if recorded.is_empty() {
        return words + "; no point was recorded: do the nodes write to {data}?";
    }
    recorded.sort_by_cached_key(|recorded| {
        (!is_wanted(recorded), point.as_ref().map(|point| distance(point, recorded)))
    });
    let listed: Vec<_> = recorded.iter().take(MAX_LISTED).map(|it| format!("`{it}`")).collect();
    words += &format!("; recorded: {}", listed.join(", "));
    if recorded.len() > MAX_LISTED {
        words += &format!(" and {} more", recorded.len() - MAX_LISTED);
    }
    words
}

/// Why the point of a fault was missed in the first start of `process`, with those that occurred.
pub(crate) fn missed_at_first_start(
    fault: &MissedFault<'_>,
    trigger: &Trigger,
    process: &str,
    history: &History,
) -> String {
    let mut words = format!("in the first start of `{process}`, {}", missed(fault, trigger, None));
    let mut recorded = FirstStart::all(history);
    recorded.retain(|it| fault.nodes.contains(&it.node));
    let Some(FirstStart { node, process, .. }) = recorded.first().cloned() else {
        return words + "; no point of a serving process was recorded";
    };
    recorded.retain(|it| it.node == node);
    let listed = recorded.iter().take(MAX_LISTED).map(|it| format!("`{}`", it.point));
    let listed = listed.collect::<Vec<_>>().join(", ");
    words += &format!("; the serving process of {node} is `{process}`, and reached {listed}");
    if recorded.len() > MAX_LISTED {
        words += &format!(" and {} more", recorded.len() - MAX_LISTED);
    }
    words
}

/// The points that a test names, and at which none of its faults began. Its code may have changed.
pub(crate) fn never_reached(Case { history, faults, .. }: Case<'_>, plan: &Plan) -> Vec<String> {
    if !plan.requested.names_points {
        return Vec::new();
    }
    let faults = plan.schedule.injections.iter().zip(faults);
    let named: Vec<_> = faults.filter_map(|(it, fault)| Some((point_of(it)?, fault))).collect();
    let mut seen: BTreeSet<_> = named
        .iter()
        .filter(|(_, fault)| !super::effects::is_left_out(fault))
        .map(|(name, _)| name)
        .collect();
    let missed: Vec<_> = named.iter().filter(|(name, _)| seen.insert(name)).collect();
    let Some((name, fault)) = missed.first() else { return Vec::new() };
    let recorded = PointTable::from_history(history).unwrap_or_default();
    let closest = name.parse::<Point>().ok().and_then(|wanted| {
        let alike = recorded
            .rows
            .iter()
            .map(|row| &row.point)
            .filter(|it| it.is_request() == wanted.is_request());
        alike
            .min_by_key(|it| (!wanted.matches(it), distance(&wanted, it)))
            .filter(|it| !wanted.matches(it))
    });
    let others = match missed.len() {
        1 => String::new(),
        count => format!(" (nor {} more)", count - 1),
    };
    let fix = match closest {
        Some(closest) => format!("the closest name is `{closest}`"),
        None => format!("fault {} was {}", fault.id, fault.effect),
    };
    vec![format!(
        "the test never reached its point `{name}`{others}: {fix}; correct the test, or hunt again and delete it"
    )]
}

/// How different two points are: the edit distance of their names, without the directories that
/// `wanted` leaves out, and a little for another kind of call.
fn distance(wanted: &Point, recorded: &Point) -> usize {
    if wanted.is_request() {
        return strsim::damerau_levenshtein(wanted.name(), recorded.name());
    }
    let depth = wanted.name().split('/').count();
    let start = recorded.name().rmatch_indices('/').nth(depth - 1).map_or(0, |(at, _)| at + 1);
    let names = strsim::damerau_levenshtein(wanted.name(), &recorded.name()[start..]);
    2 * names + 3 * usize::from(wanted.call() != recorded.call())
}

/// The unsynced writes that survived a power failure and those that did not. None if nothing was lost.
pub(crate) fn writes(fault: &InjectedFault<'_>) -> Vec<Evidence> {
    let Some(state) = fault.what.loss() else { return Vec::new() };
    let survived = state.survived.iter().map(|line| format!("  survived: {line}"));
    let lost = state.lost.iter().map(|line| format!("  lost: {line}"));
    let mut lines: Vec<_> = survived.chain(lost).map(Evidence::Loss).collect();
    if state.needs_posix {
        lines.push(Evidence::Text("  only the disk model posix allows this state".to_owned()));
    }
    lines
}

/// Puts the nearest faults at system calls before the evidence of each anomaly. Those at calls between
/// services affect single operations, which their diagram shows.
pub(crate) fn add_evidence(case: Case<'_>, findings: &mut [Finding]) {
    for anomaly in findings.iter_mut().flat_map(|finding| &mut finding.anomalies) {
        let (nearest, later) =
            suspects::at_points(case.timeline, case.history, anomaly, MAX_EXPLAINED);
        let mut lines = Vec::new();
        for fault in &nearest {
            let Some(words) = began(fault) else { continue };
            lines.push(Evidence::Fault(format!("fault {} at {}: {words}", fault.id, fault.time)));
            lines.extend(writes(fault));
        }
        if later > 0 {
            lines.push(Evidence::Fault(format!("later faults at points: {later}")));
        }
        anomaly.evidence.splice(..0, lines);
    }
}
