//! `check --certificate`: the verdict with its proof, as a file.

mod limits;

use std::collections::BTreeMap;
use std::path::Path;

use danso_checkers::find;
use danso_vocab::certificate::{Certifier, Fingerprint, TxnCertificate};
use danso_vocab::{Certificate, Checker, Finding, History, Limits, Results, Value, Verdict, codec};

use crate::check::{Budget, within};
use crate::exit::{Exit, usage};
use crate::load::{self, Loaded};
use crate::model::Selected;
use crate::parts::exam;
use crate::terminal::say_on_stderr;

/// The model that a run's verdict on linearizability or on isolation levels is about.
///
/// # Errors
/// If its checkers have no certificates.
pub(crate) fn of_run(loaded: &Loaded) -> anyhow::Result<Selected> {
    let Some(plan) = &loaded.plan else { return Err(none()) };
    let (workload, params) = exam(plan)?;
    let checkers = (workload.checkers)(&params);
    if let Some(certifier) = checkers.iter().find_map(|checker| checker.txn_certifier()) {
        return selected(certifier.model(), certifier.params());
    }
    let mut certifiers = checkers.iter().filter_map(|checker| checker.certifier());
    selected(certifiers.next().map(Certifier::model).ok_or_else(none)?, BTreeMap::new())
}

fn selected(model: &str, params: BTreeMap<String, Value>) -> anyhow::Result<Selected> {
    Ok(Selected::new(find(model).ok_or_else(none)?, params)?)
}

fn none() -> anyhow::Error {
    usage("--certificate: only linearizability and isolation levels have certificates")
}

/// Writes a certificate of the verdict, completely or not at all. If it cannot
/// be created, prints the reason to standard error and returns unknown: a verdict that requires a
/// proof must not pass without one.
///
/// # Errors
/// If the checker has no proofs, or the file cannot be written.
pub(crate) fn write(
    file: &Path,
    loaded: &Loaded,
    selected: &Selected,
    results: &Results,
    budget: &Budget,
) -> anyhow::Result<Exit> {
    let checker = selected.checker()?;
    if checker.certifier().is_none() && checker.txn_certifier().is_none() {
        return Err(none());
    }
    if loaded.history.unrecorded().next().is_some() {
        say_on_stderr!("note: no certificate was written: some updates have unknown values");
        return Ok(Exit::Unknown);
    }
    let found = results.findings.iter().find(|finding| finding.checker == checker.name());
    if let Some(finding) = found.filter(|finding| finding.verdict == Verdict::Unknown) {
        say_on_stderr!("note: no certificate was written: {}", finding.reason);
        return Ok(Exit::Unknown);
    }
    let (selected, history, finding) = (selected.clone(), loaded.history.clone(), found.cloned());
    let prove = move |limits: &Limits| {
        let checker = selected.checker().map_err(|error| error.to_string())?;
        prove(&*checker, &selected, &history, finding.as_ref(), limits)
    };
    let (verdict, bytes) = match within(budget, |limits| limits::enforce(limits, prove)) {
        Ok(proved) => proved,
        Err(why) => {
            say_on_stderr!("note: no certificate was written: {why}");
            return Ok(Exit::Unknown);
        }
    };
    if let Some(finding) = found.filter(|finding| finding.verdict != verdict) {
        anyhow::bail!(
            "the verdict is {}, but there is a proof of {verdict}: this is a defect of danso, please report it",
            finding.verdict
        );
    }
    load::write_whole(file, &bytes).map_err(|e| usage(format!("--certificate: {e:#}")))?;
    say_on_stderr!("certificate: {} ({verdict})", file.display());
    Ok(Exit::Valid)
}

/// The verdict, and a certificate of it as a file.
fn prove(
    checker: &dyn Checker,
    selected: &Selected,
    history: &History,
    finding: Option<&Finding>,
    limits: &Limits,
) -> Result<(Verdict, Vec<u8>), String> {
    let model = selected.spec.name.to_owned();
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
