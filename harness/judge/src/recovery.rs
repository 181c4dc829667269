//! The verdict on the obligations of a run, which `danso_liveness` has found met or not.
//!
//! Each failure makes the run `unknown` at least. It is the anomaly `no-recovery` if the deadline is
//! promised and there is no [`Reservation`]: a correct system may have long timers, or need an operator.
//! It counts even if the system works later, since the next restart may be what has repaired it.
//!
//! | module | what it does |
//! | --- | --- |
//! | `operations` | describes the failures of operations, with their evidence |
//! | `client`, `backlog` | the same for a client that had to be reopened, and for pending work |
//! | `reservation` | why a failure proves nothing, and which faults excuse it |
//! | `measure` | how long recovery took, and the remarks of a valid run |

mod backlog;
mod client;
pub(crate) mod measure;
mod operations;
mod reservation;
#[cfg(test)]
mod tests;

use danso_record::anomaly::NO_RECOVERY;
use danso_record::{Anomaly, Evidence, Finding};
use danso_vocab::Verdict;
use danso_vocab::plan::{Promise, Rules};

use self::reservation::Reservation;
use crate::case::Case;
use crate::crashes;

/// The name of the finding, and of its rule.
pub(crate) const NAME: &str = "recovery";

/// A failure in words.
struct Accusation {
    anomaly: Anomaly,
    reservation: Option<Reservation>,
}

impl Accusation {
    /// The same, with this reservation in place of its own if there is one.
    fn unless(self, reservation: Option<Reservation>) -> Accusation {
        Accusation { reservation: reservation.or(self.reservation), ..self }
    }
}

/// `None` if everything works. `others` are the findings so far.
pub(crate) fn judge(case: Case<'_>, others: &[Finding]) -> Option<Finding> {
    let plan = case.plan.filter(|_| case.interrupted.is_none())?;
    let faults = case.begun();
    let has_crashed =
        others.iter().any(|it| it.checker == crashes::NAME && it.verdict != Verdict::Valid);
    let client = match client::accusation(case, plan.rules) {
        Ok(client) => client,
        Err(damaged) => return Some(Finding::unknown(NAME, damaged.to_string())),
    };
    let excuse = reservation::excuse(&faults, &[]).or(has_crashed.then_some(Reservation::Crash));
    let at_end = client.into_iter().chain(backlog::accusations(case, plan));
    let mut groups = vec![Vec::from_iter(at_end.map(|it| it.unless(excuse.clone())))];
    if let Some(liveness) = case.liveness {
        groups.extend(operations::accusations(case, liveness, &faults, plan.rules, has_crashed));
    }
    let findings = groups.into_iter().filter_map(|group| conclude(group, plan.rules, others));
    // The first among the worst.
    findings.rev().max_by_key(|finding| finding.verdict)
}

/// The finding of the failures of one period; `None` without any.
fn conclude(mut all: Vec<Accusation>, rules: Rules, others: &[Finding]) -> Option<Finding> {
    let is_invalid = others.iter().any(|finding| finding.verdict == Verdict::Invalid);
    let first = all.first()?.reservation.clone();
    let reservation = match rules.promise {
        _ if all.iter().all(|it| it.reservation.is_some()) => first,
        Promise::Test => None,
        Promise::Hunt if !is_invalid => None,
        Promise::Hunt | Promise::None => Some(Reservation::NotPromised(rules)),
    };
    if let Some(reservation) = reservation {
        let facts: Vec<_> = all.into_iter().map(|it| it.anomaly.because).collect();
        return Some(Finding::unknown(NAME, format!("{}; {reservation}", facts.join("; "))));
    }
    let doubtful = Vec::from_iter(all.extract_if(.., |it| it.reservation.is_some()));
    let also = doubtful.into_iter().map(|it| format!("also, {}", it.anomaly.because));
    all[0].anomaly.evidence.extend(also.map(Evidence::Text));
    Some(Finding::invalid(NAME, all.into_iter().map(|it| it.anomaly).collect()))
}

/// How a test without a deadline of its own gets a verdict.
pub fn advice(rules: Rules, anomaly: &str) -> String {
    format!(
        "if the system must recover in that time, set expect.deadline = \"{:?}\" to make this the \
         anomaly {anomaly}; if it needs longer, set a longer one",
        rules.deadline
    )
}

fn anomaly(because: String) -> Anomaly {
    Anomaly::new(NO_RECOVERY, because)
}
