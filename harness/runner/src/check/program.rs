//! The checkers of a workload whose model may be a program, see [`danso_programs`].

use danso_programs::model_program::ModelProgram;
use danso_programs::{Convergence, ProgramChecker};
use danso_vocab::{Checker, Name, Params, Rng, Step, WorkerInfo};
use danso_workloads::custom;

use crate::common::error::usage;
use crate::plan::workload::{RunWorkload, WorkloadSource};

pub use danso_programs::Trust;

/// The number of generated operations in which [`rehearse`] looks for one of each kind.
const REHEARSED_CALLS: usize = 200;

/// The checker of a workload whose model is a program.
///
/// # Errors
/// If the plan is damaged.
pub(crate) fn checker(
    workload: &RunWorkload,
    params: &Params,
    trust: Trust,
) -> anyhow::Result<Option<ProgramChecker>> {
    // A workload in Rust may have a parameter of the same name.
    if !workload.is_custom() {
        return Ok(None);
    }
    let program = ModelProgram::from_stored(params.get("model"));
    let program = program.map_err(|why| usage(format!("the model of the plan: {why}")))?;
    let checker = program.map(|program| ProgramChecker::new(program, trust));
    Ok(checker.inspect(|checker| checker.declare_reads(workload.reads().cloned().collect())))
}

/// The checkers of a workload. Where its model is a program, the workload only has a stand-in.
pub fn checkers(workload: &RunWorkload, params: &Params, trust: Trust) -> Vec<Box<dyn Checker>> {
    with_program(workload, params, trust, false)
}

/// The checkers that find out what a round of final reads lacks.
pub(crate) fn measuring_checkers(workload: &RunWorkload, params: &Params) -> Vec<Box<dyn Checker>> {
    with_program(workload, &danso_workloads::measuring(params), Trust::Granted, true)
}

fn with_program(
    workload: &RunWorkload,
    params: &Params,
    trust: Trust,
    is_measuring: bool,
) -> Vec<Box<dyn Checker>> {
    // A damaged plan keeps the stand-in, whose verdict is unknown.
    let Ok(Some(model)) = checker(workload, params, trust) else {
        return (workload.spec.checkers)(params);
    };
    let checker: Box<dyn Checker> = match custom::program_level(params) {
        Some(level) => {
            Box::new(Convergence { model, has_real_time: level == "last-write", is_measuring })
        }
        None => Box::new(model),
    };
    match workload.creation() {
        Some(creation) => creation.checkers(vec![checker]),
        None => vec![checker],
    }
}

/// Tries the program of a workload before a run: it must know all operations, and answer one of each
/// kind in the initial state. Returns warnings.
///
/// # Errors
/// If it does not, is not pure, or contradicts a `reads = true`.
pub(crate) fn rehearse(workload: &RunWorkload, params: &Params) -> anyhow::Result<Vec<String>> {
    let checker = checker(workload, params, Trust::Granted)?;
    let (Some(checker), WorkloadSource::Table(table)) = (checker, &workload.source) else {
        return Ok(Vec::new());
    };
    let workload = RunWorkload::from_table(table.without_creation());
    let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
    let (mut generator, mut rng) =
        (custom::Run::new(table.without_creation()).load(info), Rng::new(0));
    let calls = (0..REHEARSED_CALLS).filter_map(|_| match generator.next(&mut rng) {
        Step::Invoke(call) => Some(call),
        _ => None,
    });
    let calls: Vec<_> = calls.collect();
    let names: Vec<&str> = workload.names().collect();
    let reads: Vec<Name> = workload.reads().cloned().collect();
    checker.rehearse(&names, &reads, &calls).map_err(usage)
}
