//! The first stage: from a test file and options to a [`Plan`]. Nothing is started here.

pub mod closing;
#[cfg(test)]
mod duration_tests;
pub mod embedded;
pub mod folder;
pub mod inspection;
pub mod lookup;
pub mod options;
pub mod parts;
pub mod planner;
pub mod saga;
pub mod schema;
pub mod settings;
pub mod spec;
pub mod workload;

use std::path::Path;

use danso_judge::plan::{pairs, table_of};
use danso_vocab::Plan;
use danso_vocab::words::counted;

use crate::common::error::usage;

/// Whether this is the name of a stored plan, with its extension in upper or lower case.
pub fn is_plan_file(name: &str) -> bool {
    Path::new(name).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json"))
}

/// Reads a stored plan of any release.
///
/// # Errors
/// If the file cannot be read, or is not a plan.
pub fn read_plan(file: &str) -> anyhow::Result<Plan> {
    let bytes = std::fs::read(file).map_err(|error| usage(format!("{file}: {error}")))?;
    danso_migrate::plan(&bytes).map_err(|error| usage(format!("{file}: {error}")))
}

/// The plan as one line.
pub fn headline(plan: &Plan) -> String {
    let bug = match plan.target.options.get("bug").and_then(|b| b.str()) {
        Some(bug) => format!(" --bug {bug}"),
        None => String::new(),
    };
    let rate = plan.load.rate.map_or("full speed".to_owned(), |r| format!("{r} ops/s"));
    let settings = settings::described(plan).map_or_else(String::new, |it| format!("; {it}"));
    if let Some(list) = pairs::list(plan) {
        let (nodes, pairs) =
            (counted(plan.target.nodes(), "node"), counted(list.pairs.len(), "pair"));
        return format!(
            "seed {}: {nodes} of {}{bug}, {pairs} of operations, no faults{settings}",
            plan.seed,
            plan.system()
        );
    }
    // The user has not chosen the name of a workload that the test file describes.
    let workload = match table_of(&plan.workload.name) {
        Some(_) => String::new(),
        None => format!(" with the workload {}", plan.workload.name),
    };
    format!(
        "seed {}: {} of {}{bug}, {}{workload} at {rate} for {:?}, {}{settings}",
        plan.seed,
        counted(plan.target.nodes(), "node"),
        plan.system(),
        counted(plan.load.workers() as usize, "client"),
        plan.load.time,
        counted(plan.schedule.injections.len(), "fault"),
    )
}
