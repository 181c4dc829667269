//! The plans of the reruns that confirm the cause of an anomaly.

use danso_runner::shrink::sequence::{without_faults, without_points};
use danso_vocab::point::Point;
use danso_vocab::{NodeId, Plan};

use crate::assess::attribution::Rerun;
use crate::assess::requirements::KnownTest;
use crate::experiment::site::PointAction;
use crate::keep::recorded::BugCause;

/// The plan of a rerun, and how it differs.
pub(super) fn planned(rerun: &Rerun, bugs: &[&KnownTest], run: &Plan) -> (Plan, String) {
    match rerun {
        Rerun::AtCall(bug, call) => {
            (aimed_at(bugs[*bug], call), format!("with faults at `{call}`"))
        }
        Rerun::WithoutKinds(kinds) => (
            without_faults(run.clone(), |injection| kinds.contains(&*injection.fault.kind)),
            format!("without {}", Vec::from_iter(kinds.iter().cloned()).join(" and ")),
        ),
        Rerun::WithoutPoints(points) => {
            let is_known = |name: String| {
                name.parse().is_ok_and(|own: Point| points.iter().any(|it| own.matches(it)))
            };
            (without_points(run.clone(), is_known), "without the known points".to_owned())
        }
    }
}

/// The test of a bug, with another call in place of its point.
fn aimed_at(bug: &KnownTest, call: &Point) -> Plan {
    let mut plan = bug.plan.clone();
    let nodes: Vec<_> = NodeId::all(plan.target.nodes()).iter().map(ToString::to_string).collect();
    for injection in &mut plan.schedule.injections {
        let Some(at) = &mut injection.fault.trigger.point else { continue };
        if at.point.parse().is_ok_and(|point| BugCause::Point(point) == bug.cause) {
            at.point = call.to_string();
            at.reached_by = Some(nodes.clone().into());
        }
        // A kill would also interrupt the known call of other clients.
        if injection.fault.kind == PointAction::Kill.kind() {
            plan.load.streams.truncate(1);
        }
    }
    plan
}
