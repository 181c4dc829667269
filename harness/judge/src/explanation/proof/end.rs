//! The last step of an anomaly that no single operation shows: a check that fails, or a hang.

use std::collections::BTreeMap;

use danso_record::anomaly::{CHECK_VIOLATED, NO_RECOVERY};
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::planned::check_name;
use danso_record::{Anomaly, Record, inert};
use danso_vocab::{Op, Time};

use super::{Proof, period};
use crate::onset::Onset;

impl Proof {
    /// The operations are examples, and do not say where the anomaly is.
    pub(super) fn add_end(&mut self, record: &Record<'_>, anomaly: &Anomaly, ops: &[Op<'_>]) {
        self.steps.iter_mut().for_each(|step| step.wrong = false);
        self.occurrence.places.clear();
        let failed = ops.first().filter(|op| !op.is_ok() && anomaly.output().is_empty());
        let end = Some(record.history.end());
        let (time, text) = match (&*anomaly.name, failed) {
            (CHECK_VIOLATED, _) => match onset(record, anomaly) {
                Some(onset) => (
                    Some(onset.first_violated),
                    format!("the check fails; {}", onset.earlier_result()),
                ),
                None => (end, "the check fails".to_owned()),
            },
            (NO_RECOVERY, Some(failed)) => {
                self.occurrence.places = failing_nodes(record, anomaly, *failed);
                (end, format!("still no recovery: clients wait for one {} to succeed", failed.f()))
            }
            (NO_RECOVERY, None) => (end, "still no recovery".to_owned()),
            _ => (None, anomaly.because.clone()),
        };
        let (from, to): (Vec<_>, Vec<_>) = ops.iter().copied().map(period).unzip();
        self.occurrence.focus = from.into_iter().min().zip(to.into_iter().max());
        self.occurrence.previous = Some(self.occurrence.focus.map_or(Time::ZERO, |(from, _)| from));
        self.occurrence.wrong = time.map(|time| (time, time));
        self.steps.push(ExplanationStep {
            kind: StepKind::Effect,
            time_ns: time.map(|time| time.0),
            text: inert::brief(text, 200),
            wrong: true,
            ..ExplanationStep::default()
        });
    }
}

/// That of the check which this anomaly is about.
fn onset(record: &Record<'_>, anomaly: &Anomaly) -> Option<Onset> {
    let (plan, name) = (record.plan?, anomaly.subject.as_ref()?);
    let mut checks = plan.inspection.checks.iter().enumerate();
    let position = checks.position(|(position, table)| check_name(table, position) == *name)?;
    Onset::of_check(record.history, position)
}

/// The nodes at which operations like this one still failed at the deadline.
fn failing_nodes(record: &Record<'_>, anomaly: &Anomaly, failed: Op<'_>) -> Vec<String> {
    let is_alike = |op: &Op<'_>| {
        op.f() == failed.f() && (anomaly.key.is_none() || op.key_id() == failed.key_id())
    };
    let later = record.history.ops().skip(failed.row()).filter(is_alike);
    let last: BTreeMap<_, _> = later.filter_map(|op| Some((op.node()?, op))).collect();
    let failing = last.into_iter().filter(|(_, op)| !op.is_ok());
    failing.map(|(node, _)| record.names().name(node)).collect()
}
