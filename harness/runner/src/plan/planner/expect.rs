//! Verifies that the anomalies which a test expects can be reported.

use std::collections::BTreeMap;

use danso_checkers::linearizable::{ANOMALIES, OTHER_ANOMALIES};
use danso_checkers::{CHECKERS, isolation};
use danso_programs::WRONG_FINAL_STATE;
use danso_record::anomaly::{CRASHED, NO_RECOVERY, NOT_RECOVERED, UNAVAILABLE};
use danso_vocab::plan::Expect;
use danso_vocab::{Checker, Params, Verdict, Workload};

use crate::plan::inspection;
use crate::plan::spec::no_such;

/// Replaces other names of the expected anomalies by those in results.
///
/// # Errors
/// The index of an anomaly that no checker can report, and why. One that only checkers of other
/// workloads can report is accepted beside others, because a suite has one list for all of its
/// workloads.
pub(super) fn resolve(
    mut expect: Expect,
    workload: &Workload,
    params: &Params,
) -> Result<Expect, (usize, String)> {
    let checkers = (workload.checkers)(params);
    let of_runs = [CRASHED, NOT_RECOVERED, NO_RECOVERY, UNAVAILABLE];
    let usual = checkers.iter().flat_map(|checker| checker.anomalies()).copied();
    let usual =
        usual.chain(danso_workloads::custom::program_level(params).map(|_| WRONG_FINAL_STATE));
    let usual: Vec<&str> = usual.chain(of_runs).chain(inspection::ANOMALIES).collect();
    let is_possible = |name: &str| {
        usual.contains(&name) || checkers.iter().any(|checker| can_report(&**checker, name))
    };
    let is_known = |name: &str| {
        let all = CHECKERS.iter().filter_map(|spec| spec.checker(&BTreeMap::new()).ok());
        all.into_iter().any(|checker| can_report(&*checker, name))
    };
    for (i, name) in expect.anomalies.iter_mut().enumerate() {
        match isolation::anomaly(name).filter(|name| is_possible(name)) {
            _ if is_possible(name) => {}
            Some(known) => known.clone_into(name),
            None if is_known(name) => {}
            None => return Err((i, no_such("anomaly", name, &usual))),
        }
    }
    let first = expect.anomalies.first().filter(|_| expect.verdict == Verdict::Invalid);
    if let Some(first) = first
        && !expect.anomalies.iter().any(|name| is_possible(name))
    {
        let (name, usual) = (workload.name, usual.join(", "));
        return Err((0, format!("no checker of {name} reports `{first}`; they report {usual}")));
    }
    Ok(expect)
}

/// The name by which results of this workload have an anomaly.
///
/// # Errors
/// If no checker of it can report that anomaly: why.
pub fn reported_name(name: &str, workload: &Workload, params: &Params) -> Result<String, String> {
    let anomalies = vec![name.to_owned()];
    let expect = Expect { verdict: Verdict::Invalid, anomalies, ..Expect::default() };
    resolve(expect, workload, params)
        .map(|expect| expect.anomalies.concat())
        .map_err(|(_, why)| why)
}

/// Whether a checker can report this anomaly.
fn can_report(checker: &dyn Checker, name: &str) -> bool {
    // The search reports anomalies of registers for other objects, too.
    let is_linearizable = checker.name() == "linearizable";
    let others = || [ANOMALIES, OTHER_ANOMALIES].concat();
    checker.anomalies().contains(&name) || is_linearizable && others().contains(&name)
}
