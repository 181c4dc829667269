//! Which known anomalies each kind of object can have.

use danso_vocab::{Parts, Unit};

use super::super::object::erased::ErasedModel;
use super::super::object::{Item, Object, OpClass};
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

/// Whether a model says nothing about these operations that allows removing a change.
pub(in crate::linearizable) fn is_opaque(model: &ErasedModel, object: &Object<'_>) -> bool {
    let opaque = |class: &OpClass<'_>| {
        let (f, arg, ret) = (class.f, &class.arg, class.ret());
        !matches!(model.unit(f, arg, ret), Unit::Of(_))
            && model.parts(f, arg, ret) == Parts::All
            && model.data_flow(f, arg, ret).is_none()
    };
    !object.register && !has_patterns(model) && object.classes.iter().all(opaque)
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
