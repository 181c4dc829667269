//! Dirty reads: a saga used data that another saga had changed and later compensated.
//!
//! Sagas do not promise isolation (Garcia-Molina and Salem 1987, section 3), so this is a
//! statistic, and an anomaly only if the definition declares a countermeasure.

use danso_checkers_common::finding::anomaly;
use danso_vocab::{History, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashSet;

use super::definition::Definition;
use super::evidence::{EffectIdx, EffectKind, ObjectIdx, SagaEvidence, SagaIdx};
use crate::judge::tally::AnomalyTally;

/// Counts dirty reads in all journals: one scan of each. O(n·c) for n effects, c of them in effect
/// on one object at the same time and compensated later.
pub(super) fn dirty_reads(
    history: &History,
    definition: &Definition,
    evidence: &SagaEvidence<'_>,
    tally: &mut AnomalyTally,
) -> u64 {
    let effects = &evidence.effects;
    let mut count = 0;
    for journal in &evidence.journals {
        let compensated = |at: &EffectIdx| effects.act[*at] == EffectKind::Compensate;
        let identity = |at: EffectIdx| (effects.saga[at], effects.step[at]);
        let compensated_later: FxHashSet<(SagaIdx, u8)> =
            journal.effects().filter(compensated).map(identity).collect();
        // By object: effects in force that are compensated later.
        let mut open: IndexVec<ObjectIdx, Vec<EffectIdx>> =
            index_vec![Vec::new(); evidence.objects.len()];
        for at in journal.effects() {
            let step = &definition.steps[usize::from(effects.step[at])];
            if step.ledger.as_ref().is_none_or(|l| l.object.is_none()) {
                continue;
            }
            // The entry may not name its object.
            let Some(object) = effects.object[at].get() else { continue };
            let open = &mut open[object];
            match effects.act[at] {
                EffectKind::Compensate => open.retain(|other| identity(*other) != identity(at)),
                EffectKind::Null => {}
                EffectKind::Apply | EffectKind::Idle => {
                    let saga = effects.saga[at];
                    let dirty = open.iter().find(|o| effects.saga[**o] != saga);
                    if let Some(dirty) = dirty {
                        count += 1;
                        if definition.isolated {
                            report(history, evidence, &step.name, object, [at, *dirty], tally);
                        }
                    }
                    if effects.act[at] == EffectKind::Apply
                        && compensated_later.contains(&identity(at))
                    {
                        open.push(at);
                    }
                }
            }
        }
    }
    count
}

fn report(
    history: &History,
    evidence: &SagaEvidence<'_>,
    step: &str,
    object: ObjectIdx,
    [reader, writer]: [EffectIdx; 2],
    tally: &mut AnomalyTally,
) {
    let effects = &evidence.effects;
    let saga = |at: EffectIdx| evidence.sagas[effects.saga[at]];
    let object = evidence.objects[object];
    tally.add("dirty-read", || {
        let orders = [reader, writer].map(|at| evidence.orders[effects.saga[at]].row);
        let reads = [reader, writer].map(|at| effects.row[at]);
        let mut rows: Vec<_> =
            orders.into_iter().filter_map(|row| row.get()).chain(reads).collect();
        rows.dedup();
        let because = format!(
            "{step} of saga {} used {object} while saga {} had changed it, and that change was \
             compensated later",
            saga(reader),
            saga(writer)
        );
        let ops = rows.into_iter().map(|row| row.op(history));
        anomaly(Some(Value::from(object)), ops, because)
    });
}
