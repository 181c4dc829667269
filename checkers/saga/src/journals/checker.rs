//! The checker of the bundled saga, which reads journals.

use danso_checkers_common::finding::anomaly;
use danso_checkers_common::index::Row;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::marks;
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{
    Anomaly, Checker, Finding, History, Limits, Op, ParamSpec, Property, UnknownCause,
};

use super::definition::Definition;
use super::evidence::SagaEvidence;
use super::{Journals, isolation, keys};
use crate::judge::tally;

/// The checker `saga-orders`.
pub const SAGA_ORDERS: Spec<dyn Checker> = Spec {
    name: "saga-orders",
    about: "order, journal, state: every order is completed or compensated as a whole",
    params: &[ParamSpec {
        name: "recovery",
        about: "how long a saga may stay open after the reads of the final journals began",
        default: || "5s".into(),
    }],
    make: |params| whole(Sagas { definition: Definition::orders(params.duration("recovery")?) }),
};

/// Decides whether every saga of this kind was completed or compensated as a whole.
pub fn sagas(definition: Definition) -> Box<dyn Checker> {
    Box::new(Sagas { definition })
}

struct Sagas {
    definition: Definition,
}

impl Checker for Sagas {
    fn name(&self) -> &'static str {
        "saga"
    }

    fn decides(&self) -> &'static str {
        "every saga is completed or compensated as a whole, each step once and in order"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        tally::NAMES
    }

    fn rejects(&self, history: &History, _: Op<'_>) -> Option<UnknownCause> {
        SagaEvidence::read(history, &self.definition).err()?.rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if let Some(defect) = self.definition.defect() {
            return Finding::unknown(
                self.name(),
                format!("the definition of the saga is invalid: {defect}"),
            );
        }
        let names = [&*self.definition.begin, "journal", "state"];
        let known = KnownOps { names: &names, certain: &["journal-rewritten"], before: &[] };
        // An operation of another form ends the check with its own reason.
        let fit = |op: Op<'_>| if names.contains(&op.f()) { Fit::Known } else { Fit::other(op) };
        known.check(history, fit, || match SagaEvidence::read(history, &self.definition) {
            Ok(evidence) => self.decide(history, &evidence, limits),
            Err(error) => Finding::unknown(self.name(), error),
        })
    }
}

impl Sagas {
    fn decide(&self, history: &History, evidence: &SagaEvidence<'_>, limits: &Limits) -> Finding {
        let (name, sagas) = (self.name(), evidence.sagas.len());
        let mut stats = match Journals::new(history, &self.definition, evidence).judge(limits) {
            Ok(stats) => stats,
            Err(why) => return Finding::unknown(name, why),
        };
        let mut tally = std::mem::take(&mut stats.tally);
        for rewritten in &evidence.rewritten {
            tally.add("journal-rewritten", || journal_rewritten(history, rewritten));
        }
        keys::reused_keys(history, evidence, &mut tally);
        let dirty = isolation::dirty_reads(history, &self.definition, evidence, &mut tally);

        let mut missing = evidence.missing.clone();
        if !evidence.decisions.asked {
            // Without that journal the decisions are unknown; the answers to clients must suffice.
            missing.retain(|m| !m.ends_with(&*self.definition.decider));
        }
        let counts: Vec<(&str, u64)> = tally.counts().collect();
        let found: u64 = counts.iter().map(|(_, n)| n).sum();
        let shown = tally.shown();
        let mut finding = if found > 0 {
            let all: Vec<String> = counts.iter().map(|(name, n)| format!("{n} {name}")).collect();
            let mut finding = Finding::invalid(name, shown);
            finding.reason += &format!(" (in all {})", all.join(", "));
            finding
        } else if !missing.is_empty() {
            Finding::unknown(name, missing.join("; "))
        } else if stats.settled == 0 {
            Finding::unknown(name, "no saga is known to have ended, so nothing could be judged")
        } else {
            Finding::valid(
                name,
                format!(
                    "{} sagas committed and {} were compensated, with {} compensations",
                    stats.committed, stats.aborted, stats.compensations
                ),
            )
        };
        finding.unchecked = stats.unchecked.properties();
        if stats.compensations == 0 && stats.settled > 0 {
            let why = "no saga compensated a step: run for longer, so that some orders fail";
            finding.unchecked.push(Property::Compensation.unchecked(why));
        }
        for (name, value) in [
            ("sagas", sagas as u64),
            ("committed", stats.committed),
            ("aborted", stats.aborted),
            ("open", stats.open),
            ("unsettled", stats.unsettled),
            ("entries", (evidence.effects.saga.len() + evidence.decisions.saga.len()) as u64),
            ("compensations", stats.compensations),
            ("null-compensations", stats.null_compensations),
            ("unordered-steps", stats.orders.unknown[0]),
            ("unordered-compensations", stats.orders.unknown[1]),
            ("dirty-reads", dirty),
            ("states", evidence.states.len() as u64),
        ] {
            finding.stats.insert(name.into(), value);
        }
        for (name, count) in counts {
            finding.stats.insert(format!("anomalies-{name}").into(), count);
        }
        finding
    }
}

fn journal_rewritten(history: &History, found: &(String, usize, Row, Row)) -> Anomaly {
    let (service, at, one, other) = found;
    let ops = [one, other].map(|row| row.op(history));
    let [one, other] = ops.map(|op| op.id());
    let because = format!(
        "the journal of {service} must only grow, but {one} and {other} disagree about position {at}"
    );
    anomaly(Some(service.as_str().into()), ops, because)
        .with(marks::wrong(ops[1], "differs from the other read of the journal"))
}
