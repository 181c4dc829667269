//! A brute-force judge of one saga of any table: tries every order that the timestamps allow.
//!
//! A state machine reads one effect at a time. It uses neither masks nor pairs of effects.

/// A step, as plain data.
#[derive(Clone, Debug)]
pub(super) struct PlainStep {
    pub(super) after: Vec<usize>,
    pub(super) has_undo: bool,
    pub(super) is_pivot: bool,
    pub(super) optional: bool,
    pub(super) service: Option<u64>,
}

/// An effect: its step, whether it is the compensation, and its timestamp.
pub(super) type Event = (usize, bool, i64);

pub(super) fn needs(steps: &[PlainStep], step: usize, other: usize) -> bool {
    steps[step].after.iter().any(|before| *before == other || needs(steps, *before, other))
}

pub(super) fn has(events: &[Event], step: usize, is_undo: bool) -> bool {
    events.iter().any(|event| (event.0, event.1) == (step, is_undo))
}

/// Whether these are all effects of a legal saga. `committed` is its outcome, if that is known.
/// Timestamps that differ by more than `skew` order effects.
pub(super) fn is_legal(
    steps: &[PlainStep],
    events: &[Event],
    committed: Option<bool>,
    skew: i64,
) -> bool {
    let all = || steps.iter().enumerate();
    let is_complete = all().all(|(i, step)| match has(events, i, false) {
        true => !has(events, i, true),
        false => step.optional,
    });
    let is_compensated = all()
        .filter(|(i, _)| has(events, *i, false))
        .all(|(i, step)| !step.is_pivot && (!step.has_undo || has(events, i, true)));
    let ends_well = match committed {
        Some(true) => is_complete,
        Some(false) => is_compensated,
        None => is_complete || is_compensated,
    };
    // A compensation of a step that never happens has no effect.
    let effects: Vec<Event> =
        events.iter().copied().filter(|it| has(events, it.0, false)).collect();
    ends_well && search(steps, &mut Vec::new(), &effects, skew)
}

fn search(steps: &[PlainStep], done: &mut Vec<Event>, rest: &[Event], skew: i64) -> bool {
    rest.is_empty()
        || (0..rest.len()).any(|at| {
            let mut others = rest.to_vec();
            let next = others.remove(at);
            if others.iter().any(|it| next.2 - it.2 > skew)
                || !is_allowed(steps, done, next, &others)
            {
                return false;
            }
            done.push(next);
            let is_found = search(steps, done, &others, skew);
            done.pop();
            is_found
        })
}

fn is_allowed(
    steps: &[PlainStep],
    done: &[Event],
    (step, is_undo, _): Event,
    later: &[Event],
) -> bool {
    let mut others = 0..steps.len();
    if has(done, step, is_undo) {
        false
    } else if is_undo {
        let is_in_force =
            |j: usize| has(done, j, false) && steps[j].has_undo && !has(done, j, true);
        has(done, step, false) && !others.any(|j| needs(steps, j, step) && is_in_force(j))
    } else {
        others.filter(|i| needs(steps, step, *i)).all(|i| match has(done, i, false) {
            true => !has(done, i, true),
            false => steps[i].optional && !has(later, i, false),
        })
    }
}
