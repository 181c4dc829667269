//! Missing evidence is a doubt. Most rules take the silence of a history for success, which is right
//! only if the run has looked. So each run lists its [`Observation`]s, and is not `valid` without
//! those that apply to it.

use danso_record::errors::is_refusal;
use danso_record::notes::Phase;
use danso_record::planned::CLOSING_TIMEOUT;
use danso_record::{Finding, Judgement};
use danso_vocab::plan::Observation;
use danso_vocab::scenario::Scenario;
use danso_vocab::words::joined;
use danso_vocab::{Name, Op, Plan, Verdict};

use crate::case::Case;
use crate::plan::closing;
use crate::reason::reason;
use crate::recovery;

/// The name of the rule.
pub(crate) const RULE: &str = "missing evidence";

/// What a rule needs of a run.
struct Need {
    rule: &'static str,
    observation: Observation,
    /// The subject of the observation, in words.
    subject: &'static str,
    applies: fn(Case<'_>, &Plan) -> bool,
}

const NEEDS: [Need; 4] = [
    Need {
        rule: "late effects",
        observation: Observation::LateEffects,
        subject: "late effects",
        applies: |_, plan| closing::rounds(plan).is_some(),
    },
    Need {
        rule: "pairs",
        observation: Observation::ScenarioClocks,
        subject: "the clocks of its scenarios",
        applies: has_undated_scenarios,
    },
    Need {
        rule: "closing operations",
        observation: Observation::ClosingLimit,
        subject: "the end of its closing operations",
        applies: may_have_been_stopped,
    },
    Need {
        rule: recovery::NAME,
        observation: Observation::Obligations,
        subject: "recovery and the classes of its errors",
        applies: |case, plan| {
            let has_errors =
                || case.history.ops().filter_map(Op::reason).any(|error| !is_refusal(error));
            crate::plan::pairs::list(plan).is_none() && (!case.begun().is_empty() || has_errors())
        },
    },
];

fn has_undated_scenarios(case: Case<'_>, _: &Plan) -> bool {
    // The rule "pairs" reports damaged notes.
    let scenarios = Scenario::from_history(case.history).unwrap_or_default();
    scenarios.iter().any(|scenario| scenario.clock.is_none())
}

/// Whether the closing phase took nearly as long as the shortest limit that it can have had.
fn may_have_been_stopped(case: Case<'_>, plan: &Plan) -> bool {
    let period = case.timeline.phase(Phase::Closing).zip(case.timeline.phase(Phase::End));
    let limit = CLOSING_TIMEOUT.saturating_add(closing::extra_round_time(plan));
    period.is_some_and(|(from, to)| to - from >= limit.mul_f64(0.95))
}

impl Need {
    fn is_unmet(&self, case: Case<'_>, plan: &Plan) -> bool {
        !plan.observations.contains(&self.observation) && (self.applies)(case, plan)
    }
}

/// What applies to a run, and was not observed.
pub(crate) fn missing(case: Case<'_>, plan: &Plan) -> Vec<String> {
    let unmet = NEEDS.iter().filter(|need| need.is_unmet(case, plan));
    let subjects: Vec<_> = unmet.map(|need| need.subject).collect();
    if subjects.is_empty() {
        return Vec::new();
    }
    vec![format!(
        "the run did not record {} as today's rules require: repeat it with `danso replay`",
        joined(&subjects, "and")
    )]
}

/// Whether the run lacks what this rule relies on.
pub(crate) fn is_blind(case: Case<'_>, rule: &str) -> bool {
    let Some(plan) = case.plan else { return false };
    NEEDS.iter().any(|need| need.rule == rule && need.is_unmet(case, plan))
}

/// Restores the `stored` anomalies of a run that the rules can no longer confirm because evidence is
/// missing. Checkers that are `undecided` on their own, or that now find the history valid, stay so.
pub fn keep_anomalies(judgement: &mut Judgement, stored: &Judgement, undecided: &[Name]) {
    if judgement.doubts.iter().all(|doubt| doubt.rule != RULE) {
        return;
    }
    let is_retracted = |finding: &&mut Finding| {
        finding.verdict == Verdict::Unknown && !undecided.contains(&finding.checker)
    };
    for finding in judgement.findings.iter_mut().filter(is_retracted) {
        let mut invalid = stored.findings.iter().filter(|it| it.verdict == Verdict::Invalid);
        if let Some(stored) = invalid.find(|it| it.checker == finding.checker) {
            finding.clone_from(stored);
            judgement.verdict = Verdict::Invalid;
        }
    }
    // Its evidence was in notes that no rule reads any more.
    let of_recovery = |finding: &&Finding| {
        finding.checker == recovery::NAME && finding.verdict == Verdict::Invalid
    };
    if let Some(stored) = stored.findings.iter().find(of_recovery)
        && !judgement.findings.iter().any(|finding| of_recovery(&finding))
    {
        judgement.findings.push(stored.clone());
        judgement.verdict = Verdict::Invalid;
    }
    judgement.reason = reason(judgement.verdict, &judgement.findings);
}

#[cfg(test)]
mod tests {
    use danso_record::Anomaly;
    use danso_record::judgement::Cause;
    use danso_vocab::event::note;
    use danso_vocab::{Event, FaultId, NodeId, Note, Start, Time, Value};

    use super::*;
    use crate::tests::{good, judged, plan};

    /// A run in which a fault has taken effect, and which has observed this.
    fn after_fault(observations: impl IntoIterator<Item = Observation>) -> Judgement {
        let mut plan = plan(vec![Start::At(Time::ZERO)]);
        plan.observations = observations.into_iter().collect();
        let heal = Note::new(note::HEAL, Value::from_entries([("bit", true.into())]));
        let notes = [Note::new("kill", ()), heal];
        let mut events = good();
        events.splice(1..1, notes.map(|it| Event::Note(it.nodes([NodeId(1)]).fault(FaultId(0)))));
        judged(events, &plan)
    }

    #[test]
    fn only_an_observation_that_applies_is_needed() {
        assert_eq!(after_fault([Observation::Obligations]).verdict, Verdict::Valid);
        let blind = after_fault([Observation::LateEffects]);
        assert_eq!(blind.verdict, Verdict::Unknown);
        let doubts = blind.doubts.iter().map(|doubt| (&*doubt.rule, doubt.cause));
        assert_eq!(Vec::from_iter(doubts), [(RULE, Cause::Evidence)]);

        let calm = Plan { observations: [].into(), ..plan(Vec::new()) };
        assert_eq!(judged(good(), &calm).verdict, Verdict::Valid);
    }

    #[test]
    fn every_observation_is_needed_by_a_rule() {
        assert_eq!(Observation::all(), NEEDS.iter().map(|need| need.observation).collect());
    }

    #[test]
    fn a_stored_anomaly_is_kept_only_if_a_rule_retracts_it_for_missing_evidence() {
        let anomaly = Anomaly::new("lost-write", "7 is lost");
        let findings = vec![Finding::invalid("linearizable", vec![anomaly])];
        let stored = Judgement { verdict: Verdict::Invalid, findings, ..Judgement::default() };
        let verdict = |mut today: Judgement, is_retracted: bool, undecided: &[Name]| {
            if is_retracted {
                today.findings[0].retract("it may only be late".to_owned());
                today.verdict = Verdict::Unknown;
            }
            keep_anomalies(&mut today, &stored, undecided);
            today.verdict
        };
        assert_eq!(verdict(after_fault([]), true, &[]), Verdict::Invalid);
        assert_eq!(verdict(after_fault([]), false, &[]), Verdict::Unknown);
        assert_eq!(verdict(after_fault([]), true, &["linearizable".into()]), Verdict::Unknown);
        assert_eq!(verdict(after_fault(Observation::all()), true, &[]), Verdict::Unknown);
    }
}
