//! The end of a run of a `[workload]`, which follows from its operations and its model.

use danso_vocab::Params;

use super::{Definition, builtin_model, program_level};
use crate::end_of_run::{Bound, Closing, EndOfRun, Repetition};
use crate::levels;
use crate::used_keys::KeyPlace;

const QUEUE: &str = "total-queue";
/// The models that judge by the last reads.
const LATE_MODELS: [&str; 9] = [
    "set",
    "set-full",
    QUEUE,
    "eventual-register",
    "last-write-register",
    "g-counter",
    "pn-counter",
    "g-set",
    "or-set",
];

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    let definition = Definition::parse(params.all()).ok();
    let definition = definition.as_ref();
    let has_closing = definition.is_none_or(|it| it.operations().iter().any(|op| op.closing));
    // An object that the server has created must exist, even if the load never used it.
    let creates = definition.is_some_and(|it| it.creation().is_some());
    let may_be_late = definition.is_some_and(|it| has_late_model(it, params));
    let model = params.get("model").str();
    let is_queue = model == Some(QUEUE);
    let repetition = if is_queue { Repetition::OF_CONSUMERS } else { Repetition::OF_REPLICAS };
    EndOfRun {
        bound: Some(Bound { in_rounds: "0s".into(), ..Bound::SETTLE }),
        repetition: may_be_late.then_some(repetition),
        closing: if has_closing { Closing::Insists } else { Closing::Absent },
        converges: may_be_late && builtin_model(params).is_some_and(|(it, _)| it.name != QUEUE),
        forbids_duplicates: model == Some("set-full"),
        keys: (has_closing && !creates).then_some(KeyPlace::Call),
        retries_keys: true,
        mixed_kind: None,
    }
}

/// Whether it has closing operations to repeat, and a model that accepts late effects.
fn has_late_model(definition: &Definition, params: &Params) -> bool {
    let repeats = definition.operations().iter().any(|op| op.is_repeated());
    let Some((model, given)) = builtin_model(params) else {
        return repeats && (program_level(params).is_some() || definition.compares_replicas());
    };
    let accepts = match given.get(levels::NAME) {
        Some(level) => levels::converging(level).is_some(),
        None => LATE_MODELS.contains(&model.name) && !given.contains_key("consistency-models"),
    };
    let is_bounded = given.contains_key("grace") || given.get("linearizable") == Some(&true.into());
    accepts && !is_bounded && repeats
}
