//! [`Parts`]: the code of a run: target, workload and clients by name, or supplied by a program
//! that uses danso as a library.

use std::sync::Arc;

use danso_engine::run::Generators;
use danso_engine::target::{Connect, Target};
use danso_vocab::{ParamError, Params, Plan, Workload};

use crate::check::Budget;
use crate::draw::{self, Overrides};
use crate::exit::usage;
use crate::model::{self, ModelArgs};
use crate::watch::Watch;

/// The workload and parameters that a plan's history is checked with. They do not depend on the
/// machine that recorded it.
///
/// # Errors
/// If its workload is unknown in this binary, because it belongs to a user's own program.
pub(crate) fn exam(plan: &Plan) -> anyhow::Result<(&'static Workload, Params)> {
    let workload = draw::workload(&plan.workload.name).map_err(|error| {
        usage(format!(
            "{error}; a workload of your own is known only to the program that defines it: check \
             its history with --model (danso list models)"
        ))
    })?;
    Ok((workload, Params::stored(plan.workload.params.clone())))
}

/// Changes parameters of a plan's workload, so that its history is checked with those in `args`.
///
/// # Errors
/// If the workload has no such parameter, or a value is invalid.
pub(crate) fn change_params(plan: &mut Plan, args: &ModelArgs) -> anyhow::Result<()> {
    let given = args.params()?;
    if given.is_empty() {
        return Ok(());
    }
    let (workload, _) = exam(plan)?;
    let wrong =
        |e: ParamError| usage(format!("{}: {}: {e}", args.flag(model::param(&e)), workload.name));
    Params::complete(workload.params, &given).map_err(wrong)?;
    plan.workload.params.extend(given);
    let params = Params::stored(plan.workload.params.clone());
    validate(workload, &params, plan).map_err(wrong)
}

/// Tries the parameters, which only generators validate.
fn validate(workload: &Workload, params: &Params, plan: &Plan) -> Result<(), ParamError> {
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
            None => draw::recipe(&plan.target).map_err(usage)?,
        };
        let (workload, params) = match own.workload {
            Some(workload) => (workload, Params::stored(plan.workload.params.clone())),
            None => exam(plan)?,
        };
        let sane = |e: ParamError| usage(format!("{}: {e}", workload.name));
        validate(workload, &params, plan).map_err(sane)?;
        Ok(Parts { target, workload, params, connect: own.connect.clone() })
    }

    /// Live checking with the workload's checkers.
    ///
    /// # Errors
    /// If none of them supports it.
    pub(crate) fn watch(&self, budget: &Budget) -> anyhow::Result<Watch> {
        Watch::new((self.workload.checkers)(&self.params), budget)
    }

    pub(crate) fn generators(&self, closing: bool) -> Generators {
        let make = if closing { self.workload.closing } else { self.workload.generator };
        let params = self.params.clone();
        Box::new(move |info| make(&params, info).expect("settings were tried when planning"))
    }
}
