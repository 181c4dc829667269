//! A brute-force judge of one saga of any table: tries every set of failed attempts that may have
//! taken effect, and every order that the timestamps allow.
//!
//! A state machine reads one effect at a time. It uses neither masks nor pairs of effects.

/// A step, as plain data.
#[derive(Clone, Debug)]
pub(super) struct PlainStep {
    pub(super) after: Vec<usize>,
    pub(super) has_undo: bool,
    pub(super) is_pivot: bool,
    pub(super) is_retriable: bool,
    pub(super) idempotent: bool,
    pub(super) optional: bool,
    pub(super) service: Option<u64>,
    /// Whether a row of its compensation is a real effect.
    pub(super) records_effects: bool,
}

/// An effect: its step, whether it is the compensation, and its timestamp.
pub(super) type Event = (usize, bool, i64);

pub(super) fn needs(steps: &[PlainStep], step: usize, other: usize) -> bool {
    steps[step].after.iter().any(|before| *before == other || needs(steps, *before, other))
}

pub(super) fn has(events: &[Event], step: usize, is_undo: bool) -> bool {
    events.iter().any(|event| (event.0, event.1) == (step, is_undo))
}

/// Whether a saga must complete once this step is done.
pub(super) fn is_irrevocable(steps: &[PlainStep], i: usize) -> bool {
    let is_last = (0..steps.len()).all(|j| steps[j].is_retriable || !needs(steps, j, i));
    steps[i].is_pivot || steps[i].is_retriable && !steps[i].has_undo && is_last
}

/// An effect, with the latest time at which it may have happened.
type Timed = (Event, i64);

/// Whether the saga is legal if some of its failed attempts took effect, at their timestamp or later.
/// `committed` is its outcome, if that is known. Timestamps that differ by more than `skew` order effects.
pub(super) fn may_be_legal(
    steps: &[PlainStep],
    [done, failed]: [&[Event]; 2],
    committed: Option<bool>,
    skew: i64,
) -> bool {
    (0..1_u32 << failed.len()).any(|chosen| {
        let failed = (0..).zip(failed).filter(|(at, _)| chosen & 1 << at != 0);
        let rows = done.iter().map(|it| (*it, it.2)).chain(failed.map(|(_, it)| (*it, i64::MAX)));
        let mut effects: Vec<Timed> = Vec::new();
        for (row, latest) in rows {
            // Only the first request of an idempotent step has an effect.
            match effects.iter_mut().find(|(it, _)| has(&[*it], row.0, row.1)) {
                Some((first, last)) if steps[row.0].idempotent => {
                    (first.2, *last) = (first.2.min(row.2), latest.min(*last));
                }
                _ => effects.push((row, latest)),
            }
        }
        let events: Vec<Event> = effects.iter().map(|it| it.0).collect();
        // A compensation of a step that never happens must have no effect.
        if done.iter().any(|it| steps[it.0].records_effects && !has(&events, it.0, false)) {
            return false;
        }
        effects.retain(|(it, _)| has(&events, it.0, false));
        ends_well(steps, &events, committed)
            && Machine { steps, effects: &effects, skew }.search(&mut Vec::new(), &effects)
    })
}

/// Whether these are all effects of a legal saga.
pub(super) fn is_legal(
    steps: &[PlainStep],
    events: &[Event],
    committed: Option<bool>,
    skew: i64,
) -> bool {
    may_be_legal(steps, [events, &[]], committed, skew)
}

fn ends_well(steps: &[PlainStep], events: &[Event], committed: Option<bool>) -> bool {
    let all = || steps.iter().enumerate();
    let is_complete =
        all().all(|(i, step)| step.optional || has(events, i, false) && !has(events, i, true));
    let is_compensated = all()
        .filter(|(i, _)| has(events, *i, false))
        .all(|(i, step)| !is_irrevocable(steps, i) && (!step.has_undo || has(events, i, true)));
    match committed {
        Some(true) => is_complete,
        Some(false) => is_compensated,
        None => is_complete || is_compensated,
    }
}

struct Machine<'a> {
    steps: &'a [PlainStep],
    effects: &'a [Timed],
    skew: i64,
}

impl Machine<'_> {
    fn search(&self, done: &mut Vec<Event>, rest: &[Timed]) -> bool {
        rest.is_empty()
            || (0..rest.len()).any(|at| {
                let mut others = rest.to_vec();
                let (next, _) = others.remove(at);
                let later: Vec<Event> = others.iter().map(|it| it.0).collect();
                if others.iter().any(|it| next.2 - it.1 > self.skew)
                    || !self.is_allowed(done, next, &later)
                {
                    return false;
                }
                done.push(next);
                let is_found = self.search(done, &others);
                done.pop();
                is_found
            })
    }

    fn is_allowed(&self, done: &[Event], (step, is_undo, time): Event, later: &[Event]) -> bool {
        let (steps, mut others) = (self.steps, 0..self.steps.len());
        if has(done, step, is_undo) {
            false
        } else if is_undo {
            let is_earlier =
                |j| self.effects.iter().any(|it| has(&[it.0], j, false) && time - it.1 > self.skew);
            // A saga may continue without an optional step, so only timestamps can show that it was
            // compensated too late, or in the wrong order.
            let prevents = |j: usize| match steps[step].optional {
                true => is_earlier(j) && (is_irrevocable(steps, j) || has(later, j, true)),
                false => has(done, j, false) && steps[j].has_undo && !has(done, j, true),
            };
            has(done, step, false) && !others.any(|j| needs(steps, j, step) && prevents(j))
        } else {
            others.filter(|i| needs(steps, step, *i)).all(|i| match has(done, i, false) {
                true => steps[i].optional || !has(done, i, true),
                false => steps[i].optional && !has(later, i, false),
            })
        }
    }
}
