//! Invented plans, and invented results of their runs.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use danso_judge::plan::point_of;
use danso_record::anomaly::{CHECK_VIOLATED, CRASHED};
use danso_record::explanation::Explanation;
use danso_record::judgement::{Cause, Doubt};
use danso_record::{Anomaly, Finding, Judgement, Symptom};
use danso_vocab::evidence::Source;
use danso_vocab::fault::trigger::Trigger;
use danso_vocab::point::{LoggedCall, Point};
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::scenario::Pair;
use danso_vocab::{
    Fault, FaultId, History, Injection, Nodes, Plan, Schedule, Start, Time, Value, Verdict,
};

use crate::assess::{FailedRun, FinishedRun, JudgedRun, KnownTest, RunId, RunLabel};
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::{Experiment, PointAction, Reach, Role, Site, Situation};
use crate::experiment::{Observation, Purpose, chain};
use crate::keep::configuration::Configuration;
use crate::keep::recorded::BugCause;
use crate::run::sometimes::Sometimes;

/// The name of the hunted test.
pub(super) const TEST: &str = "shop";
/// The number of its clients.
pub(super) const CLIENTS: usize = 2;
/// The only call that writes.
pub(super) const WRITING_CALL: &str = "shop -> bank POST /charges";
/// The parameter that marks a plan of pairs.
const PAIRS: &str = "pairs";

/// A plan with faults such as `kill`, or `kill at fsync log`.
pub(super) fn plan(faults: &[&str]) -> Plan {
    let injection = |text: &&str| {
        let (kind, point) = text.split_once(" at ").unzip();
        let args = point.map(|point| ("point".to_owned(), Value::from(point)));
        let kind = kind.unwrap_or(text).to_owned();
        let mut fault = Fault::new(kind, Nodes::Primaries, Value::from_entries([]));
        fault.set_trigger(Trigger::from_args(&args.into_iter().collect()).unwrap());
        Injection {
            id: FaultId(0),
            fault,
            start: Start::At(Time(1)),
            lasts: Duration::from_secs(1),
        }
    };
    let schedule = Schedule::new(faults.iter().map(injection).collect());
    Plan { schedule, ..crate::keep::corpus::tests::plan(TEST) }
}

pub(super) fn plan_of_pairs() -> Plan {
    let mut plan = plan(&[]);
    plan.workload.params.insert(PAIRS.to_owned(), true.into());
    plan
}

pub(super) fn has_pairs(plan: &Plan) -> bool {
    plan.workload.params.contains_key(PAIRS)
}

pub(super) fn pair(operation: &str) -> Pair {
    [operation; 2].map(str::to_owned)
}

pub(super) fn points(plan: &Plan) -> Vec<Point> {
    plan.schedule.injections.iter().filter_map(point_of).map(|name| name.parse().unwrap()).collect()
}

pub(super) fn kinds(plan: &Plan) -> BTreeSet<String> {
    plan.schedule.injections.iter().map(|injection| injection.fault.kind.to_string()).collect()
}

pub(super) fn experiment(point: Point) -> Experiment {
    let service = String::new();
    let site =
        Site { service, point, situation: Situation::Load, role: Role::Any, opened_by: None };
    Experiment::new(site, Reach::default(), PointAction::Kill)
}

/// What the search would make this plan for.
pub(super) fn purpose(plan: &Plan) -> Purpose {
    let experiments = points(plan).into_iter().map(experiment).enumerate();
    let experiments =
        Vec::from_iter(experiments.map(|(i, experiment)| (chain::name(i), experiment)));
    let kind = if has_pairs(plan) { RunKind::Pairs } else { RunKind::Random };
    let setup = (!experiments.is_empty()).then_some(0);
    Purpose { kind, setup, experiments, ..Purpose::default() }
}

pub(super) fn anomaly(name: &'static str) -> Anomaly {
    Anomaly::new(name, format!("there is a {name}"))
}

pub(super) fn violated_check(name: &str) -> Anomaly {
    Anomaly { subject: Some(name.to_owned()), ..anomaly(CHECK_VIOLATED) }
}

pub(super) fn crash(last_line: &str) -> Anomaly {
    Anomaly { evidence: Source::Node.lines(&[last_line]), ..anomaly(CRASHED) }
}

pub(super) fn doubt(rule: &'static str, cause: Cause) -> Doubt {
    Doubt::new(rule, cause, format!("a doubt of the rule {rule}"))
}

/// The test of the known bug at this position, which expects `anomaly` from `plan`.
pub(super) fn known_test(bug: usize, plan: Plan, anomaly: &Anomaly) -> KnownTest {
    let cause = match &anomaly.pair {
        Some(pair) if has_pairs(&plan) => BugCause::Pair(pair.clone()),
        _ => BugCause::of(&plan),
    };
    KnownTest {
        bug,
        name: format!("known-{bug}.toml"),
        configuration: Configuration::from_plan(&plan),
        plan,
        symptoms: [Symptom::new(anomaly)].into(),
        cause,
    }
}

/// What becomes of a plan. By default its faults take effect, and it is valid.
#[derive(Clone, Debug, Default)]
pub(super) struct Outcome {
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) doubts: Vec<Doubt>,
    pub(super) has_no_history: bool,
    pub(super) has_no_effect: bool,
    /// Whether the history connects its anomalies with its first fault at a point.
    pub(super) has_evidence: bool,
    pub(super) has_writing_call: bool,
    /// Whether the only `sometimes` assertion has held, if the run has reported it.
    pub(super) assertion: Option<bool>,
    pub(super) calls: Vec<LoggedCall>,
}

impl Outcome {
    pub(super) fn valid() -> Outcome {
        Outcome::default()
    }

    pub(super) fn invalid(anomalies: &[&Anomaly]) -> Outcome {
        Outcome { anomalies: anomalies.iter().copied().cloned().collect(), ..Outcome::default() }
    }

    pub(super) fn unknown(doubt: Doubt) -> Outcome {
        Outcome { doubts: vec![doubt], ..Outcome::default() }
    }

    pub(super) fn verdict(&self) -> Verdict {
        if !self.anomalies.is_empty() {
            Verdict::Invalid
        } else if self.doubts.is_empty() {
            Verdict::Valid
        } else {
            Verdict::Unknown
        }
    }

    pub(super) fn judgement(&self, plan: &Plan) -> Judgement {
        let report = |injection: &Injection| FaultReport {
            id: injection.id,
            kind: injection.fault.kind.clone(),
            nodes: Vec::new(),
            start: (!self.has_no_effect).then_some(Time(1)),
            stop: (!self.has_no_effect).then_some(Time(9)),
            status: if self.has_no_effect {
                FaultStatus::NoEffect
            } else {
                FaultStatus::TookEffect
            },
            effect: String::new(),
        };
        let explanation = |(position, anomaly): (usize, &Anomaly)| Explanation {
            name: anomaly.name.to_string(),
            anomaly: position,
            because: anomaly.because.clone(),
            pair: anomaly.pair.clone(),
            ..Explanation::default()
        };
        let finding = match (self.anomalies.is_empty(), self.doubts.first()) {
            (false, _) => Finding::invalid("checker", self.anomalies.clone()),
            (true, Some(doubt)) => Finding::unknown("checker", &doubt.reason),
            (true, None) => Finding::valid("checker", "all is well"),
        };
        Judgement {
            verdict: self.verdict(),
            reason: finding.reason.clone(),
            findings: vec![finding],
            doubts: self.doubts.clone(),
            explanations: self.anomalies.iter().enumerate().map(explanation).collect(),
            faults: plan.schedule.injections.iter().map(report).collect(),
            ..Judgement::default()
        }
    }

    fn observation(&self, purpose: &Purpose) -> Observation {
        let injected = if self.has_no_effect { 0 } else { purpose.experiments.len() };
        let mut observed = Observation::simulated(Vec::new(), injected, Duration::from_secs(1));
        observed.effects.writes.insert(WRITING_CALL.parse().unwrap());
        if self.has_evidence && injected > 0 {
            for anomaly in &self.anomalies {
                observed.connect_with_first_sequence(&anomaly.name);
            }
        }
        observed
    }
}

/// A run, as the tests remember it.
#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) id: RunId,
    pub(super) plan: Plan,
    pub(super) purpose: Purpose,
    pub(super) outcome: Outcome,
}

impl Run {
    /// The kinds of its faults that took effect.
    pub(super) fn effective_kinds(&self) -> BTreeSet<String> {
        if self.outcome.has_no_effect { BTreeSet::new() } else { kinds(&self.plan) }
    }

    /// The same run as the runner reports it.
    pub(super) fn finished(&self, known_tests: &[KnownTest]) -> FinishedRun {
        let Run { id, plan, purpose, outcome } = self.clone();
        if outcome.has_no_history {
            let output = "a node did not start".to_owned();
            return FinishedRun::Failed(FailedRun {
                id,
                mode: plan.name,
                output,
                is_usage_error: false,
            });
        }
        let mut own = plan.clone();
        own.load.streams.truncate(CLIENTS);
        let assertion = outcome.assertion.map(|has_held| ("a refund".to_owned(), has_held));
        FinishedRun::Judged(Rc::new(JudgedRun {
            id,
            label: label(id),
            ended_after: Duration::ZERO,
            with_own_clients: (own != plan).then_some(own),
            configuration: Configuration::from_plan(&plan),
            is_live: false,
            judgement: outcome.judgement(&plan),
            observed: outcome.observation(&purpose),
            sometimes: Sometimes(assertion.into_iter().collect()),
            effective_faults: Vec::from_iter(self.effective_kinds()),
            faults_at_roles: BTreeSet::new(),
            has_writing_call: outcome.has_writing_call,
            known_tests: known_tests.to_vec(),
            history: History::default(),
            calls: outcome.calls,
            purpose,
            plan,
        }))
    }
}

pub(super) fn label(id: RunId) -> RunLabel {
    RunLabel { name: format!("{id:?}"), replay: format!("replay {id:?}") }
}
