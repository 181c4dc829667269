//! Stored runs whose objects the server created, for commands that use a model without its workload.

use danso_vocab::{Checker, History};
use danso_workloads::custom::{self, Creation};

use super::load::Loaded;
use crate::common::error::usage;
use crate::plan::parts::stored_workload;

/// The operation with `creates` of a run.
///
/// # Errors
/// If the plan is damaged.
pub fn creation(loaded: &Loaded) -> anyhow::Result<Option<Creation>> {
    match loaded.plan.as_ref().filter(|plan| plan.workload.name == custom::NAME) {
        Some(plan) => Ok(stored_workload(plan)?.0.creation().cloned()),
        None => Ok(None),
    }
}

/// The history that the model receives, unless that is the whole one.
///
/// # Errors
/// If the plan or the history is damaged.
pub fn model_history(loaded: &Loaded) -> anyhow::Result<Option<History>> {
    creation(loaded)?.map(|it| it.remove_from(&loaded.history).map_err(usage)).transpose()
}

/// The checkers of a history with this model.
///
/// # Errors
/// If the plan is damaged.
pub fn checkers(loaded: &Loaded, model: Box<dyn Checker>) -> anyhow::Result<Vec<Box<dyn Checker>>> {
    Ok(match creation(loaded)? {
        Some(creation) => creation.checkers(vec![model]),
        None => vec![model],
    })
}
