//! The first stage: from a test file and options to a [`Plan`]. Nothing is started here.

pub(crate) mod closing;
#[cfg(test)]
mod duration_tests;
pub(crate) mod embedded;
pub(crate) mod folder;
pub(crate) mod inspection;
pub(crate) mod lookup;
pub(crate) mod model_program;
pub(crate) mod options;
pub(crate) mod pairs;
pub(crate) mod parts;
pub(crate) mod planner;
pub(crate) mod saga;
pub(crate) mod schema;
pub(crate) mod settings;
pub(crate) mod spec;
pub(crate) mod workload;

use danso_vocab::Plan;

use crate::common::text::count;

/// The plan as one line.
pub(crate) fn headline(plan: &Plan) -> String {
    let bug = match plan.target.options.get("bug").and_then(|b| b.str()) {
        Some(bug) => format!(" --bug {bug}"),
        None => String::new(),
    };
    let rate = plan.load.rate.map_or("full speed".to_owned(), |r| format!("{r} ops/s"));
    let settings = settings::described(plan).map_or_else(String::new, |it| format!("; {it}"));
    if let Some(list) = pairs::list(plan) {
        let (nodes, pairs) = (count(plan.target.nodes(), "node"), count(list.pairs.len(), "pair"));
        return format!(
            "seed {}: {nodes} of {}{bug}, {pairs} of operations, no faults{settings}",
            plan.seed,
            plan.system()
        );
    }
    format!(
        "seed {}: {} of {}{bug}, {} with the workload {} at {rate} for {:?}, {}{settings}",
        plan.seed,
        count(plan.target.nodes(), "node"),
        plan.system(),
        count(plan.load.workers() as usize, "client"),
        plan.workload.name,
        plan.load.time,
        count(plan.schedule.injections.len(), "fault"),
    )
}

/// The point that an injection waits for, as its test names it.
pub(crate) fn point_of(injection: &danso_vocab::Injection) -> Option<String> {
    Some(danso_engine::nemesis::Trigger::from_fault(&injection.fault).point?.point)
}
