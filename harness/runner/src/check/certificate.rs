//! `check --certificate`: the verdict with its proof, as a file.

mod limits;

use std::collections::BTreeMap;
use std::path::Path;

use danso_checkers::find;
use danso_record::Judgement;
use danso_vocab::certificate::{Certifier, Fingerprint, TxnCertificate};
use danso_vocab::{Certificate, Checker, Finding, History, Limits, Value, Verdict, codec};

use crate::check::budget::Budget;
use crate::check::checkers::within;
use crate::check::created;
use crate::check::load::Loaded;
use crate::check::model::SelectedChecker;
use crate::common::error::usage;
use crate::common::files::write_whole;
use crate::plan::parts::stored_workload;

/// Why a verdict has no certificate.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// A proof needs the value of each update.
    #[error("some updates have unknown values")]
    UnknownValues,
    /// The reason that the checker gave.
    #[error("{0}")]
    Undecided(String),
    /// The time limit was reached.
    #[error("the proof was not complete within the time limit; raise --timeout")]
    Timeout,
    /// The memory limit was reached.
    #[error("the proof needs more memory than the limit; raise --memory")]
    OutOfMemory,
    /// The code that makes proofs panicked.
    #[error("making one failed; please report this")]
    Panicked,
}

/// The model that a run's verdict on linearizability or on isolation levels is about.
///
/// # Errors
/// If its checkers have no certificates.
pub fn model_of_run(loaded: &Loaded) -> anyhow::Result<SelectedChecker> {
    let Some(plan) = &loaded.plan else { return Err(unsupported()) };
    let (workload, params) = stored_workload(plan)?;
    match SelectedChecker::from_custom(&workload, &params)? {
        Some(selected) if selected.is_program() => return Err(not_for_programs()),
        Some(selected) => return Ok(selected),
        None => {}
    }
    let checkers = (workload.spec.checkers)(&params);
    if let Some(certifier) = checkers.iter().find_map(|checker| checker.txn_certifier()) {
        return selected(certifier.model(), certifier.params());
    }
    let mut certifiers = checkers.iter().filter_map(|checker| checker.certifier());
    selected(certifiers.next().map(Certifier::model).ok_or_else(unsupported)?, BTreeMap::new())
}

fn selected(model: &str, params: BTreeMap<String, Value>) -> anyhow::Result<SelectedChecker> {
    Ok(SelectedChecker::new(find(model).ok_or_else(unsupported)?, params)?)
}

/// The error for `--certificate` with a model that is a program.
pub fn not_for_programs() -> anyhow::Error {
    usage(
        "--certificate: a model that is a program has no certificates, since `danso verify` starts \
         no program; `danso shrink` writes the few operations that show an anomaly",
    )
}

fn unsupported() -> anyhow::Error {
    usage("--certificate: only linearizability and isolation levels have certificates")
}

/// Writes a certificate of the verdict, completely or not at all. Returns the verdict that it proves,
/// or why there is no proof.
///
/// # Errors
/// If the checker has no proofs, or the file cannot be written.
pub fn write(
    file: &Path,
    loaded: &Loaded,
    selected: &SelectedChecker,
    judgement: &Judgement,
    budget: &Budget,
) -> anyhow::Result<Result<Verdict, ProofError>> {
    let checker = selected.checker()?;
    if checker.certifier().is_none() && checker.txn_certifier().is_none() {
        return Err(unsupported());
    }
    if loaded.history.unrecorded().next().is_some() {
        return Ok(Err(ProofError::UnknownValues));
    }
    let found = judgement.findings.iter().find(|finding| finding.checker == checker.name());
    if let Some(finding) = found.filter(|finding| finding.verdict == Verdict::Unknown) {
        return Ok(Err(ProofError::Undecided(finding.reason.clone())));
    }
    let history = created::model_history(loaded)?.unwrap_or_else(|| loaded.history.clone());
    let (selected, finding) = (selected.clone(), found.cloned());
    let prove = move |limits: &Limits| {
        let checker = selected.checker().map_err(|error| error.to_string())?;
        prove(&*checker, &selected, &history, finding.as_ref(), limits)
    };
    let (verdict, bytes) = match within(budget, |limits| limits::enforce(limits, prove)) {
        Ok(proved) => proved,
        Err(error) => return Ok(Err(error)),
    };
    if let Some(finding) = found.filter(|finding| finding.verdict != verdict) {
        anyhow::bail!(
            "the verdict is {}, but there is a proof of {verdict}: this is a defect of danso, please report it",
            finding.verdict
        );
    }
    write_whole(file, &bytes).map_err(|e| usage(format!("--certificate: {e:#}")))?;
    Ok(Ok(verdict))
}

/// The verdict, and a certificate of it as a file.
fn prove(
    checker: &dyn Checker,
    selected: &SelectedChecker,
    history: &History,
    finding: Option<&Finding>,
    limits: &Limits,
) -> Result<(Verdict, Vec<u8>), String> {
    let model = selected.name();
    if let Some(certifier) = checker.txn_certifier() {
        let proof = match finding {
            Some(finding) => certifier.prove_finding(history, finding, limits)?,
            None => certifier.prove(history, limits)?,
        };
        let (verdict, params) = (proof.verdict(), certifier.params());
        let history = Fingerprint::new(history);
        let certificate = TxnCertificate { model, params, history, proof };
        return Ok((verdict, codec::certificate::txns::write(&certificate)));
    }
    let certifier = checker.certifier().ok_or("this checker has no certificates")?;
    let proof = certifier.prove(history, limits)?;
    let (verdict, initial) = (proof.verdict(), selected.initial());
    let certificate = Certificate { model, initial, history: Fingerprint::new(history), proof };
    Ok((verdict, codec::certificate::write(&certificate)))
}
