//! Whether a run is valid for what it did, although its plan asked for more. A test asks for certain
//! faults and pairs; a hunt asks for any, and leaves the others to later runs.

use danso_record::Finding;
use danso_record::fault::is_action;
use danso_vocab::results::FaultStatus;
use danso_vocab::scenario::PairReport;
use danso_vocab::{Injection, Plan, Verdict};

use crate::case::Case;
use crate::plan::pairs;
use crate::{faults, rules};

/// Whether no rule objects to the run if its plan has only what it performed.
pub(crate) fn is_valid(case: Case<'_>, of_checkers: Vec<Finding>) -> bool {
    let Some(plan) = reduced(case) else { return false };
    let faults = &faults::reports(case.history, case.timeline, &plan);
    rules::apply(Case { plan: Some(&plan), faults, ..case }, of_checkers).verdict()
        == Verdict::Valid
}

/// The plan with only the pairs that were reached, or the faults that took effect. `None` if that is
/// all of them, or too few.
fn reduced(case: Case<'_>) -> Option<Plan> {
    let plan = case.plan?;
    if pairs::list(plan).is_some() {
        // The rule "pairs" reports damaged notes.
        let reports = PairReport::from_history(case.history).ok()?;
        let reached: Vec<_> = reports.into_iter().map(|report| report.pair).collect();
        return (!reached.is_empty()).then(|| pairs::only(plan, &reached, 1));
    }
    let planned = &plan.schedule.injections;
    // One that was never healed may have had any effect.
    let effective = planned
        .iter()
        .zip(case.faults)
        .filter(|(_, fault)| fault.took_effect() || fault.status == FaultStatus::NeverHealed);
    let effective: Vec<_> = effective.map(|(injection, _)| injection.clone()).collect();
    // Of faults that wait for events, none is required anyway.
    let is_timed = planned.iter().all(|injection| injection.fault.trigger.is_timed());
    if !is_timed || effective.len() == planned.len() || !has_effective_faults(planned, &effective) {
        return None;
    }
    let mut reduced = plan.clone();
    reduced.schedule.injections = effective;
    Some(reduced)
}

/// Whether enough of the planned injections were effective. Actions are harmless, so they do not
/// stand in for faults.
fn has_effective_faults(planned: &[Injection], effective: &[Injection]) -> bool {
    let has_fault = |all: &[Injection]| all.iter().any(|injection| !is_action(&injection.fault));
    match has_fault(planned) {
        true => has_fault(effective),
        false => planned.is_empty() || !effective.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use danso_record::judgement::Cause;
    use danso_record::notes::{Healed, RunNote};
    use danso_vocab::{Event, Fault, FaultId, Nodes, Note, Start, Time, Value};

    use super::*;
    use crate::tests::{good, judged, plan};

    fn injections(kinds: &[&'static str]) -> Vec<Injection> {
        let injection = |kind: &'static str| {
            let args = Value::from_entries([]);
            let fault = Fault::new(kind, Nodes::Primaries, args);
            Injection { id: FaultId(0), fault, start: Start::At(Time::ZERO), lasts: Duration::ZERO }
        };
        kinds.iter().copied().map(injection).collect()
    }

    #[test]
    fn actions_do_not_stand_in_for_faults_without_effect() {
        let both = injections(&["kill", "action"]);
        let (kill, action) = both.split_at(1);
        assert!(!has_effective_faults(&both, action));
        assert!(has_effective_faults(&both, kill));
        assert!(has_effective_faults(action, action));
        assert!(!has_effective_faults(action, &[]));
        assert!(has_effective_faults(&[], &[]));
    }

    #[test]
    fn a_fault_that_never_began_is_excused_but_no_other_doubt() {
        let healed =
            Healed { took_effect: true, is_checked: true, effect: "", took: Duration::ZERO };
        let notes = [Note::new("kill", ()), RunNote::Healed(healed).note()];
        let mut events = good();
        events.splice(1..1, notes.map(|note| Event::Note(note.fault(FaultId(0)))));
        let mut plan = plan(vec![Start::At(Time::ZERO); 2]);
        let outcome = |events, plan: &Plan| {
            let judgement = judged(events, plan);
            assert_eq!(judgement.verdict, Verdict::Unknown);
            let causes: Vec<_> = judgement.doubts.iter().map(|doubt| doubt.cause).collect();
            (judgement.is_valid_as_performed, causes)
        };
        assert_eq!(outcome(events.clone(), &plan), (true, vec![Cause::Missed]));
        assert_eq!(outcome(good(), &plan), (false, vec![Cause::Missed]));
        plan.expect.min_ops = 100;
        assert_eq!(outcome(events, &plan), (false, vec![Cause::Test, Cause::Missed]));
    }
}
