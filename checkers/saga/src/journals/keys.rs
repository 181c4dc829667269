//! Idempotency keys that were used for more than one effect.

use danso_checkers_common::finding::anomaly;
use danso_checkers_common::marks;
use danso_vocab::{History, Value};
use rustc_hash::FxHashMap;

use super::evidence::{EffectIdx, EffectKind, SagaEvidence};
use crate::judge::tally::AnomalyTally;

/// Reports keys that two different effects share, so that a service may have mistaken one of them
/// for a repetition of the other. O(n) expected, 24 bytes an effect.
pub(super) fn reused_keys(
    history: &History,
    evidence: &SagaEvidence<'_>,
    tally: &mut AnomalyTally,
) {
    let effects = &evidence.effects;
    let mut seen: FxHashMap<&Value, EffectIdx> = FxHashMap::default();
    let identity = |at: EffectIdx| (effects.saga[at], effects.step[at], effects.act[at]);
    for (at, key) in effects.key.iter_enumerated() {
        let Some(key) = *key else { continue };
        if effects.act[at] == EffectKind::Idle {
            continue;
        }
        let first = *seen.entry(key).or_insert(at);
        if identity(first) == identity(at) {
            continue;
        }
        // A compensation that found nothing to compensate has the key of the regular compensation.
        let same = (identity(first).0, identity(first).1) == (identity(at).0, identity(at).1);
        let compensates =
            |at: EffectIdx| matches!(effects.act[at], EffectKind::Compensate | EffectKind::Null);
        if same && compensates(first) && compensates(at) {
            continue;
        }
        let saga = |at: EffectIdx| evidence.sagas[effects.saga[at]];
        tally.add("idempotency-key-reused", || {
            let because = format!(
                "the idempotency key {key} was used for two different effects, of sagas {} and {}",
                saga(first),
                saga(at)
            );
            let ops = [first, at].map(|at| effects.row[at].op(history));
            let mut anomaly = anomaly(Some(key.clone()), ops, because);
            anomaly
                .evidence
                .push(marks::wrong(ops[1], "has a second effect of the idempotency key"));
            anomaly
        });
    }
}
