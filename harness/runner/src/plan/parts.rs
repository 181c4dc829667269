//! [`Parts`]: the code of a run: target, workload and clients by name, or supplied by a program
//! that uses danso as a library.

use std::sync::Arc;
use std::time::Duration;

use danso_engine::cluster::inspect::Inspection;
use danso_engine::record::progress::Monitor;
use danso_engine::run::{ClosingGenerators, Generators, WithKey};
use danso_engine::target::Connect;
use danso_engine::target::parts::TargetParts;
use danso_record::notes::late::Wait;
use danso_vocab::plan::WorkloadPlan;
use danso_vocab::workload::MakeGenerator;
use danso_vocab::{ParamError, Params, Plan};
use danso_workloads::Round;
use danso_workloads::custom::{self, Definition};
use danso_workloads::end_of_run::{EndOfRun, Repetition};
use danso_workloads::{UsedKeys, after_closings};

use crate::common::error::usage;
use crate::plan::lookup::{self, LookupError};
use crate::plan::planner::Overrides;
use crate::plan::workload::{RunWorkload, WorkloadSource};
use crate::plan::{closing, inspection, saga};

/// The workload and parameters that a plan's history is checked with. They do not depend on the
/// machine that recorded it.
///
/// # Errors
/// If its workload is unknown in this binary, because it belongs to a user's own program.
pub fn stored_workload(plan: &Plan) -> anyhow::Result<(RunWorkload, Params)> {
    let WorkloadPlan { name, params } = &plan.workload;
    let workload = lookup::workload_with(name, params).map_err(|error| match error {
        LookupError::Table(error) => usage(format!("the workload of the plan: {error}")),
        error => usage(format!(
            "{error}; a workload of your own is known only to the program that defines it: check \
             its history with --model (danso list models)"
        )),
    })?;
    Ok((workload, Params::stored(closing::params(plan))))
}

/// Tries the parameters, which only generators validate.
pub(crate) fn validate_params(
    workload: &RunWorkload,
    params: &Params,
    plan: &Plan,
) -> Result<(), ParamError> {
    let (workers, nodes) = (plan.load.workers(), plan.target.nodes());
    let info = danso_vocab::WorkerInfo { worker: 0, workers, nodes };
    (workload.spec.generator)(params, info)?;
    (workload.spec.closing)(params, info)?;
    Ok(())
}

/// The code that a plan's names refer to.
pub struct Parts {
    /// The system under test.
    pub target: Arc<TargetParts>,
    /// The workload.
    pub workload: RunWorkload,
    /// The parameters of the workload.
    pub params: Params,
    /// The checks, log patterns and assertions.
    pub inspection: Arc<Inspection>,
    /// The factory of clients, if it is not the target.
    pub connect: Option<Connect>,
    /// How the closing operations are repeated; `None` if they run once.
    pub repetition: Option<Repetition>,
    /// The rounds of the final reads, if they are repeated or confirmed.
    pub(crate) rounds: Option<Wait>,
    /// How long the run watches for duplicates, at least.
    pub(crate) watch_time: Duration,
    /// What the workload declares. That of a program declares nothing, whatever its name.
    end: EndOfRun,
}

/// The generators of one run.
pub(crate) struct RunGenerators {
    pub load: Generators,
    pub closing: ClosingGenerators,
    /// The later rounds of closing operations.
    pub again: Option<Generators>,
    /// The state of these generators, if pairs take the place of the load.
    pub pairs: Option<custom::Run>,
    pub with_key: Option<WithKey>,
}

impl Parts {
    /// Looks a plan's names up.
    ///
    /// # Errors
    /// If one is unknown in this binary, or its settings are invalid.
    pub fn new(plan: &Plan) -> anyhow::Result<Parts> {
        Parts::with(plan, &Overrides::default())
    }

    /// Looks up the names in a plan for which the user supplies no code.
    ///
    /// # Errors
    /// As [`Parts::new`].
    pub fn with(plan: &Plan, own: &Overrides) -> anyhow::Result<Parts> {
        let target = match &own.target {
            Some(target) => target.clone(),
            None => lookup::build_target(plan).map_err(usage)?,
        };
        let (workload, params) = match own.workload {
            Some(spec) => {
                let workload = RunWorkload::new(spec, WorkloadSource::Supplied);
                (workload, Params::stored(plan.workload.params.clone()))
            }
            None => stored_workload(plan)?,
        };
        let inspection = inspection::build(plan, &target);
        let inspection = Arc::new(inspection.map_err(|error| usage(error.to_string()))?);
        let invalid = |e: ParamError| usage(format!("{}: {e}", workload.spec.name));
        validate_params(&workload, &params, plan).map_err(invalid)?;
        let connect = own.connect.clone();
        let repetition =
            danso_judge::plan::closing::repetition(plan).filter(|_| own.workload.is_none());
        let end = own
            .workload
            .map_or_else(|| danso_judge::plan::end_of_run(plan), |_| EndOfRun::default());
        Ok(Parts {
            target,
            workload,
            params,
            inspection,
            connect,
            repetition,
            rounds: danso_judge::plan::closing::rounds(plan).filter(|_| own.workload.is_none()),
            watch_time: closing::watch_time(plan),
            end,
        })
    }

    /// The generators of one run.
    pub(crate) fn generators(&self, monitor: &Arc<Monitor>) -> RunGenerators {
        let used = self.end.keys.map(UsedKeys::new);
        let all = self.of_workload(monitor, used.clone());
        // Pairs do not use the generators of the load, which record the keys.
        let Some(used) = used.filter(|_| all.pairs.is_none()) else { return all };
        let (of_closing, of_again) = (used.clone(), used.clone());
        let closing: ClosingGenerators =
            Box::new(move |info, earlier| of_closing.restrict((all.closing)(info, earlier)));
        let again = all
            .again
            .map(|again| -> Generators { Box::new(move |info| of_again.restrict(again(info))) });
        RunGenerators {
            load: Box::new(move |info| used.record((all.load)(info))),
            closing,
            again,
            pairs: all.pairs,
            with_key: all.with_key,
        }
    }

    /// A bundled workload moves the call that it has drawn, so its value stays unique.
    fn with_key(&self) -> Option<WithKey> {
        if !self.end.retries_keys {
            return None;
        }
        Some(Arc::new(|call, key, _, _| Some(call.clone().on(key.clone()))))
    }

    fn of_workload(&self, monitor: &Arc<Monitor>, used: Option<UsedKeys>) -> RunGenerators {
        if let WorkloadSource::Saga = self.workload.source {
            let (load, closing) = saga::generators(&self.params, monitor.clone(), self.watch_time);
            let closing = Box::new(move |info, _| closing(info));
            return RunGenerators { load, closing, again: None, pairs: None, with_key: None };
        }
        if let WorkloadSource::Table(definition) = &self.workload.source {
            let run = custom::Run::new(Definition::clone(definition));
            let closing =
                |run: custom::Run| -> Generators { Box::new(move |info| run.closing(info)) };
            let (retried, closed) = (run.clone(), run.clone());
            return RunGenerators {
                with_key: Some(Arc::new(move |call, key, worker, rng| {
                    retried.call_on(&call.f, key, worker, rng)
                })),
                closing: Box::new(move |info, _| closed.closing(info)),
                again: self.repetition.map(|_| closing(run.for_later_rounds())),
                pairs: definition.pairs().map(|_| run.clone()),
                load: Box::new(move |info| run.load(info)),
            };
        }
        let of_round = |round: Round| self.repetition.map(|_| round.params(&self.params));
        let first = of_round(Round::First).unwrap_or_else(|| self.params.clone());
        let make = self.workload.spec.closing;
        let closing = move |info, earlier| {
            let params = after_closings(&first, earlier);
            let with_keys = used.as_ref().map(|used| used.add_to(&params));
            make(&with_keys.unwrap_or(params), info).expect("settings were tried when planning")
        };
        RunGenerators {
            with_key: self.with_key(),
            pairs: None,
            load: independent(self.workload.spec.generator, self.params.clone()),
            closing: Box::new(closing),
            again: of_round(Round::Later)
                .map(|params| independent(self.workload.spec.closing, params)),
        }
    }
}

/// Generators that share no state.
fn independent(make: MakeGenerator, params: Params) -> Generators {
    Box::new(move |info| make(&params, info).expect("settings were tried when planning"))
}
