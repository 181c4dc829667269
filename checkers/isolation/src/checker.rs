//! [`Isolation`]: the checkers of transactions. They differ in their [`ObjectModel`].

use std::collections::BTreeMap;
use std::marker::PhantomData;

use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, check_memory};
use danso_checkers_common::spec::{Made, whole};
use danso_vocab::certificate::{Claim, Rejected, TxnCertifier, TxnProof};
use danso_vocab::{
    Checker, Finding, History, IsolationLevels, Limits, Op, Params, UnknownCause, Value,
};

use crate::assumptions::Assumptions;
use crate::initial::{self, InitialValues};
use crate::levels::{LevelStatuses, Requirement};
use crate::proof::{ProofSubject, verify};
use crate::prove::prove;
use crate::report::AnomalyCollector;
use crate::txns::{ObjectType, Txns};

/// Decides which isolation levels allow a history of transactions on objects of type `O`.
#[derive(Clone, Debug, Default)]
pub struct Isolation<O> {
    pub(super) requirement: Requirement,
    pub(super) assumptions: Assumptions,
    initial: InitialValues,
    objects: PhantomData<O>,
}

/// The type of the objects of an [`Isolation`] checker.
pub trait Transactional: Clone + Default + Send + Sync {
    /// What is particular to them.
    const MODEL: ObjectModel;
}

/// What is particular to a kind of objects.
pub struct ObjectModel {
    pub(super) name: &'static str,
    pub(super) decides: &'static str,
    pub(super) anomalies: &'static [&'static str],
    /// Maximum memory per transaction in bytes.
    pub(super) bytes: u64,
    pub(super) known: KnownOps<'static>,
    pub(super) fit: fn(Op<'_>) -> Fit,
    /// Finds the anomalies of a history and the levels that allow it, or says why there is no answer.
    pub(super) analyze: Analyze,
    /// The objects in proofs, if there are any, and the check by which a proof chooses writers.
    pub(super) proofs: Option<(ObjectType, AnalyzeDistinct)>,
}

type Analyze = fn(
    &History,
    Assumptions,
    &InitialValues,
    &Limits,
    &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError>;

/// The same for transactions in which each value has at most one writer.
type AnalyzeDistinct = fn(
    &Txns<'_>,
    Assumptions,
    &InitialValues,
    &Limits,
    &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError>;

const NO_PROOFS: &str = "there are no proofs about these objects";

impl<O: Transactional> Isolation<O> {
    /// Requires these isolation levels, and the absence of these anomalies. Without any, it requires
    /// strict serializability.
    ///
    /// # Errors
    /// The first unknown name.
    pub fn requiring(levels: &[String], anomalies: &[String]) -> Result<Isolation<O>, String> {
        Ok(Isolation { requirement: Requirement::new(levels, anomalies)?, ..Isolation::default() })
    }

    /// The checker with these parameters.
    pub(super) fn make(
        params: &Params,
        assumptions: Assumptions,
        initial: InitialValues,
    ) -> Made<dyn Checker>
    where
        O: 'static,
    {
        let requirement = Requirement::from_params(params)?;
        whole(Isolation::<O> { requirement, assumptions, initial, objects: PhantomData })
    }

    fn subject(&self) -> Result<ProofSubject<'_>, &'static str> {
        let (objects, _) = O::MODEL.proofs.ok_or(NO_PROOFS)?;
        let Isolation { requirement, assumptions, initial, .. } = self;
        Ok(ProofSubject { objects, requirement, assumptions: *assumptions, initial })
    }
}

impl ObjectModel {
    fn check_levels(
        &self,
        requirement: &Requirement,
        assumptions: Assumptions,
        initial: &InitialValues,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        self.known.check_levels(history, self.fit, || {
            if let Err(limit) = check_memory(history, self.bytes, limits) {
                return (Finding::unknown(self.name, limit.to_string()), None);
            }
            let mut report = AnomalyCollector::new(requirement);
            let statuses = (self.analyze)(history, assumptions, initial, limits, &mut report);
            report.finish(self.name, statuses)
        })
    }
}

impl<O: Transactional> Checker for Isolation<O> {
    fn name(&self) -> &'static str {
        O::MODEL.name
    }

    fn decides(&self) -> &'static str {
        O::MODEL.decides
    }

    fn anomalies(&self) -> &'static [&'static str] {
        O::MODEL.anomalies
    }

    fn rejects(&self, history: &History, _: Op<'_>) -> Option<UnknownCause> {
        let (limits, mut report) = (Limits::default(), AnomalyCollector::new(&self.requirement));
        let analyzed =
            (O::MODEL.analyze)(history, self.assumptions, &self.initial, &limits, &mut report);
        analyzed.err()?.rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.check_levels(history, limits).0
    }

    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        O::MODEL.check_levels(&self.requirement, self.assumptions, &self.initial, history, limits)
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        match O::MODEL.proofs {
            Some(_) => Ok(()),
            None => Err("what follows may explain what looks like a violation"),
        }
    }

    fn txn_certifier(&self) -> Option<&dyn TxnCertifier> {
        O::MODEL.proofs.map(|_| self as &dyn TxnCertifier)
    }
}

impl<O: Transactional> TxnCertifier for Isolation<O> {
    fn model(&self) -> &'static str {
        O::MODEL.name
    }

    fn params(&self) -> BTreeMap<String, Value> {
        let mut params = self.requirement.params();
        let set = self.assumptions.params().into_iter().filter(|(_, is_set)| *is_set);
        params.extend(set.map(|(name, _)| (name.to_owned(), true.into())));
        if !self.initial.is_nil() {
            params.insert(initial::PARAM.name.to_owned(), self.initial.0.clone());
        }
        params
    }

    fn prove(&self, history: &History, limits: &Limits) -> Result<TxnProof, String> {
        self.prove_finding(history, &self.check(history, limits), limits)
    }

    fn prove_finding(
        &self,
        history: &History,
        finding: &Finding,
        limits: &Limits,
    ) -> Result<TxnProof, String> {
        check_memory(history, O::MODEL.bytes, limits)?;
        let (_, analyze) = O::MODEL.proofs.ok_or(NO_PROOFS)?;
        let analysis = |txns: &Txns<'_>, report: &mut AnomalyCollector<'_>| {
            analyze(txns, self.assumptions, &self.initial, limits, report)
        };
        prove(self.subject()?, &analysis, finding, history, limits)
    }

    fn verify(&self, history: &History, proof: &TxnProof) -> Result<Claim, Rejected> {
        let subject = self.subject().map_err(|why| Rejected::TooLarge(why.to_owned()))?;
        verify(subject, history, proof)
    }
}
