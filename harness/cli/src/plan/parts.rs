//! [`Parts`]: the code of a run: target, workload and clients by name, or supplied by a program
//! that uses danso as a library.

use std::sync::Arc;

use danso_engine::run::Generators;
use danso_engine::target::{Connect, Target};
use danso_vocab::{ParamError, Params, Plan, Workload};

use crate::common::error::usage;
use crate::plan::lookup;
use crate::plan::planner::Overrides;

/// The workload and parameters that a plan's history is checked with. They do not depend on the
/// machine that recorded it.
///
/// # Errors
/// If its workload is unknown in this binary, because it belongs to a user's own program.
pub(crate) fn stored_workload(plan: &Plan) -> anyhow::Result<(&'static Workload, Params)> {
    let workload = lookup::workload(&plan.workload.name).map_err(|error| {
        usage(format!(
            "{error}; a workload of your own is known only to the program that defines it: check \
             its history with --model (danso list models)"
        ))
    })?;
    Ok((workload, Params::stored(plan.workload.params.clone())))
}

/// Tries the parameters, which only generators validate.
pub(crate) fn validate_params(
    workload: &Workload,
    params: &Params,
    plan: &Plan,
) -> Result<(), ParamError> {
    let (workers, nodes) = (plan.load.workers(), plan.target.nodes());
    let info = danso_vocab::WorkerInfo { worker: 0, workers, nodes };
    (workload.generator)(params, info)?;
    (workload.closing)(params, info)?;
    Ok(())
}

/// The code that a plan's names refer to.
pub(crate) struct Parts {
    pub(crate) target: Arc<dyn Target>,
    pub(crate) workload: &'static Workload,
    pub(crate) params: Params,
    /// The factory of clients, if it is not the target.
    pub(crate) connect: Option<Connect>,
}

impl Parts {
    /// Looks a plan's names up.
    ///
    /// # Errors
    /// If one is unknown in this binary, or its settings are invalid.
    pub(crate) fn new(plan: &Plan) -> anyhow::Result<Parts> {
        Parts::with(plan, &Overrides::default())
    }

    /// Looks up the names in a plan for which the user supplies no code.
    ///
    /// # Errors
    /// As [`Parts::new`].
    pub(crate) fn with(plan: &Plan, own: &Overrides) -> anyhow::Result<Parts> {
        let target = match &own.target {
            Some(target) => target.clone(),
            None => lookup::build_target(&plan.target).map_err(usage)?,
        };
        let (workload, params) = match own.workload {
            Some(workload) => (workload, Params::stored(plan.workload.params.clone())),
            None => stored_workload(plan)?,
        };
        let invalid = |e: ParamError| usage(format!("{}: {e}", workload.name));
        validate_params(workload, &params, plan).map_err(invalid)?;
        Ok(Parts { target, workload, params, connect: own.connect.clone() })
    }

    pub(crate) fn generators(&self, closing: bool) -> Generators {
        let make = if closing { self.workload.closing } else { self.workload.generator };
        let params = self.params.clone();
        Box::new(move |info| make(&params, info).expect("settings were tried when planning"))
    }
}
