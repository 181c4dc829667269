//! Which known anomalies each kind of object can have.

use super::super::object::erased::ErasedModel;
use super::super::object::{Item, Object};
use super::case::PatternCase;
use super::pattern::Pattern;
use super::{RecordedObject, containers, counters, locks, numbers, register, sets};

type FindPattern = fn(&PatternCase<'_, '_>) -> Option<Pattern>;

/// The patterns of each model, for objects other than registers.
const PATTERNS: &[(&[&str], FindPattern)] = &[
    (&["fifo-queue", "drained-queue", "stack", "priority-queue", "bag"], containers::container),
    (&["lin-set"], sets::set),
    (&["counter"], counters::counter),
    (&["fetch-and-increment"], numbers::ticket),
    (&["unique-ids"], numbers::id),
    (&["append-log"], numbers::log),
    (&["mutex", "fenced-mutex", "owner-aware-mutex", "reentrant-mutex"], locks::lock),
    (&["rw-lock", "semaphore"], locks::lock),
];

/// Whether a model has patterns of its own.
pub(super) fn has_patterns(model: &ErasedModel) -> bool {
    PATTERNS.iter().any(|(models, _)| models.contains(&model.name()))
}

/// The pattern that the operation `x` completes, if any.
pub(super) fn find(
    whole: &RecordedObject<'_, '_>,
    object: &Object<'_>,
    x: &Item,
) -> Option<Pattern> {
    if object.register {
        return register::find(whole, object, x);
    }
    by_model(&PatternCase { whole, object, items: &object.items, x, minimal: false })
}

/// The pattern that `x` completes in `core`, which is known to be refuted and minimal.
pub(super) fn find_in(
    whole: &RecordedObject<'_, '_>,
    object: &Object<'_>,
    core: &[Item],
    x: &Item,
) -> Option<Pattern> {
    if object.register {
        return register::find_in(whole, object, core, x);
    }
    by_model(&PatternCase { whole, object, items: core, x, minimal: true })
}

fn by_model(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let name = case.whole.model.name();
    let (_, find) = PATTERNS.iter().find(|(models, _)| models.contains(&name))?;
    find(case)
}
