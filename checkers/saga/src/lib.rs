//! Sagas: whether each of them commits or is compensated as a whole, in order, once.
//!
//! **The model.** A saga is a few steps, each a forward action T of one service with a compensation
//! C (Garcia-Molina and Salem, *Sagas*, SIGMOD 1987); the terms pivot and retriable are
//! Richardson's (*Microservices Patterns*, 2018, chapter 4). A finished saga is legal in two cases:
//! all steps were applied in order and none was compensated; or each applied step was compensated
//! once, after it was applied, in reverse order, and none was applied again. A compensation that
//! finds nothing to compensate is a *null compensation*, and must prevent a step that arrives late
//! from being applied. Savepoints are not supported: a step that is applied again after its
//! compensation is an anomaly.
//!
//! **One judge, three kinds of evidence.** A [`SagaTable`] defines a saga, and `effects.rs` judges it.
//! Applications show rows of effects, in a run or in files. The bundled system shows the journals of
//! its services and of its coordinator, which prove more; the rest of this page is about those.
//!
//! **Journals.** Three kinds of operations, all of them reads except the first:
//!
//! | operation | argument | result |
//! | --- | --- | --- |
//! | `order` (as the [`Definition`] calls it) | `{saga: "s17", …}`, with the fields that the [`AmountFields`] name | `{outcome: "committed"}` or `"aborted"` |
//! | `journal` | a service, or `{service: …, from: 120}` for a page | a list of entries, in the journal's order |
//! | `state` | a service | a map of what the service holds; `journal`: how many entries it includes |
//!
//! An entry of a service is `{saga, step, kind}` with kind `apply`, `compensate`,
//! `null-compensation`, or without effect `refuse`, `blocked`, `repeated`; and, where known, `key`
//! (the idempotency key), `after` (how many of the decider's records had been written when it was
//! requested), `at` (a timestamp) and the fields of the amounts. An entry of the decider is `{saga,
//! kind}` with kind `begin`, `decide` (with `outcome`: `commit` or `abort`), `done` (with `step`
//! and `action`: `apply` or `compensate`), `end` (with `outcome`: `committed` or `aborted`).
//!
//! **What is decided.** Missing effects are reported only for sagas whose end was known before the
//! journal was read to its end; a wrong order only if it is proven, by one journal, by the chain
//! of messages (`windows.rs`) or by timestamps (`timestamps.rs`); conservation within the bounds
//! that sagas in progress leave. So a valid system is not accused because of events that no client
//! read. A `fail`ed order is taken as the promise that no effect of it remains. A valid verdict
//! names the orders that are unknown and the fields that are missing.
//!
//! **Cost.** O(n log n) for n operations and entries, the logarithm for pages only; below 100 bytes
//! an entry in addition to the history.

mod checker;
mod effects;
mod excerpt;
mod explain;
mod exports;
mod journals;
mod judge;
mod review;
mod run;
mod table;
#[cfg(test)]
mod tests;

use danso_checkers_common::finding::anomaly;
use danso_checkers_common::index::Row;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::{Anomaly, Checker, Finding, History, Limits, Op, ParamSpec, UnknownCause};

pub use checker::TableChecker;
pub use effects::log::Attempt;
pub use excerpt::EXCERPT_FIELD;
pub use explain::picture::{JournalEvent, Picture};
pub use exports::recorded::RecordedEffects;
pub use exports::spans::{Span, SpanKind, TraceSpan};
pub use exports::workflows::{WorkflowEnd, WorkflowRun, WorkflowTask};
pub use journals::definition::{AmountFields, Definition, SagaStep, StepKind};
use journals::evidence::Evidence;
use journals::{Journals, isolation, keys};
pub use judge::precedence::{Edge, Event};
use judge::tally;
pub use table::{SagaOutcome, SagaTable, TableError};
#[allow(deprecated, reason = "programs written for the first release name them")]
pub use {explain::picture::Happening, journals::definition::Ledger, journals::definition::Step};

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
        Evidence::read(history, &self.definition).err()?.rejection()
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
        known.check(history, fit, || match Evidence::read(history, &self.definition) {
            Ok(evidence) => self.decide(history, &evidence, limits),
            Err(error) => Finding::unknown(self.name(), error),
        })
    }
}

impl Sagas {
    fn decide(&self, history: &History, evidence: &Evidence<'_>, limits: &Limits) -> Finding {
        let (name, sagas) = (self.name(), evidence.sagas.len());
        let mut stats = match Journals::new(history, &self.definition, evidence).judge(limits) {
            Ok(stats) => stats,
            Err(why) => return Finding::unknown(name, why),
        };
        let (mut tally, unchecked) = (std::mem::take(&mut stats.tally), &stats.unchecked);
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
            let none =
                if stats.compensations == 0 { ", so compensation was not tested" } else { "" };
            Finding::valid(
                name,
                format!(
                    "{} sagas committed and {} were compensated, with {} compensations{none}{unchecked}",
                    stats.committed, stats.aborted, stats.compensations
                ),
            )
        };
        for (name, value) in [
            ("sagas", sagas as u64),
            ("committed", stats.committed),
            ("aborted", stats.aborted),
            ("open", stats.open),
            ("unsettled", stats.unsettled),
            ("entries", (evidence.effects.saga.len() + evidence.decisions.saga.len()) as u64),
            ("compensations", stats.compensations),
            ("null-compensations", stats.null_compensations),
            ("unordered-steps", stats.unordered[0]),
            ("unordered-compensations", stats.unordered[1]),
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
}
