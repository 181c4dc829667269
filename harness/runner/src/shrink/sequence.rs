//! Smaller variants of injections that wait for a point or for each other.

use std::ops::Range;
use std::time::Duration;

use danso_engine::nemesis::{self, Trigger, When};
use danso_judge::plan::point_of;
use danso_vocab::{Injection, Plan, Schedule};

/// Whether any injection has a time that is not known in advance.
pub(super) fn has_events(injections: &[Injection]) -> bool {
    injections.iter().any(|injection| !injection.fault.trigger.is_timed())
}

/// Whether any injection begins at a point.
pub(super) fn has_point(injections: &[Injection]) -> bool {
    injections.iter().any(|injection| injection.fault.trigger.point.is_some())
}

/// The injections without those in `removed`, and without their follow-ups. One that waited for a
/// removed sequence to finish takes its place, and the last sequence still ends the load.
pub(super) fn without(injections: &[Injection], removed: Range<usize>) -> Vec<Injection> {
    let mut triggers: Vec<_> = injections.iter().map(|i| i.fault.trigger.clone()).collect();
    for gone in removed.clone() {
        let Trigger { label, after, ends_load, .. } = triggers[gone].clone();
        let earlier = after.filter(|(_, when)| *when == When::Finished);
        let waits = label.map(|label| (label, When::Finished));
        let mut is_last = true;
        for next in triggers.iter_mut().filter(|it| it.after.is_some() && it.after == waits) {
            next.after.clone_from(&earlier);
            is_last = false;
        }
        let is_earlier = |it: &&mut Trigger| {
            earlier.as_ref().is_some_and(|(label, _)| it.label.as_ref() == Some(label))
        };
        if let Some(earlier) = triggers.iter_mut().find(is_earlier) {
            earlier.ends_load |= ends_load && is_last;
        }
    }
    let mut left = injections.to_vec();
    left.iter_mut().zip(triggers).for_each(|(it, trigger)| it.fault.set_trigger(trigger));
    left.drain(removed);
    nemesis::drop_orphans(&mut left);
    nemesis::drop_unused_labels(&mut left);
    left
}

/// The plan without the faults at these points, and without their follow-ups.
pub fn without_points(plan: Plan, is_removed: impl Fn(String) -> bool) -> Plan {
    without_faults(plan, |injection| point_of(injection).is_some_and(&is_removed))
}

/// The plan without these faults, and without their follow-ups.
pub fn without_faults(mut plan: Plan, is_removed: impl Fn(&Injection) -> bool) -> Plan {
    while let Some(i) = plan.schedule.injections.iter().rposition(&is_removed) {
        plan.schedule = Schedule::new(without(&plan.schedule.injections, i..i + 1));
    }
    plan
}

/// Changes that make a trigger simpler. A hold is removed or kept: the shortest one that suffices
/// here would be too short on a slower machine.
const SIMPLIFICATIONS: [fn(&mut Trigger); 5] = [
    |trigger| trigger.point.iter_mut().for_each(|at| at.nth = 1),
    |trigger| trigger.point.iter_mut().for_each(|at| at.nth = at.nth.min(2)),
    |trigger| trigger.point.iter_mut().for_each(|at| at.hold = Duration::ZERO),
    |trigger| trigger.point.iter_mut().for_each(|at| at.preceded_by = None),
    |trigger| trigger.delay = Duration::ZERO,
];

/// The number of ways in which [`simplified`] changes an injection.
pub(super) const WAYS: usize = SIMPLIFICATIONS.len();

/// The injection with a simpler trigger, or unchanged if this way does not apply to it.
pub(super) fn simplified(injection: &Injection, way: usize) -> Injection {
    let mut simpler = injection.clone();
    SIMPLIFICATIONS[way](&mut simpler.fault.trigger);
    simpler
}

/// The injections, of which the last sequence ends the load, so that the time of the load is only a
/// limit. `None` if one does already, or the last injection is not part of a sequence.
pub(super) fn ending_load(injections: &[Injection]) -> Option<Vec<Injection>> {
    let triggers: Vec<_> = injections.iter().map(|i| i.fault.trigger.clone()).collect();
    let is_first = |it: &Trigger| it.after.as_ref().is_none_or(|(_, when)| *when == When::Finished);
    let last = triggers.iter().rposition(is_first)?;
    if triggers.iter().any(|it| it.ends_load) || triggers[last].is_timed() {
        return None;
    }
    let mut ending = injections.to_vec();
    ending[last].fault.trigger.ends_load = true;
    Some(ending)
}

#[cfg(test)]
mod tests {
    use danso_vocab::{Fault, FaultId, Nodes, Start, Time, Value};

    use super::*;

    /// Injections with these labels, each after the given one.
    fn injections(all: &[(&str, Option<(&str, When)>)]) -> Vec<Injection> {
        let injection = |(label, after): &(&str, Option<(&str, When)>)| {
            let args = Value::from_entries([]);
            let mut fault = Fault::new((*label).to_owned(), Nodes::Speaker, args);
            let after = after.map(|(label, when)| (label.to_owned(), when));
            let (ends_load, label) = (*label == "c", Some((*label).to_owned()));
            fault.set_trigger(Trigger { label, after, ends_load, ..Trigger::default() });
            Injection { id: FaultId(0), fault, start: Start::At(Time::ZERO), lasts: Duration::ZERO }
        };
        all.iter().map(injection).collect()
    }

    #[test]
    fn follow_ups_go_with_their_fault_and_later_sequences_move_up() {
        let all = injections(&[
            ("a", None),
            ("b", Some(("a", When::Finished))),
            ("b2", Some(("b", When::Injected))),
            ("b3", Some(("b2", When::Ready))),
            ("c", Some(("b", When::Finished))),
        ]);
        let left = |removed| {
            let words = |injection: &Injection| {
                let Trigger { after, ends_load, .. } = injection.fault.trigger.clone();
                let after = after.map_or_else(String::new, |(label, _)| format!("<{label}"));
                format!("{}{after}{}", injection.fault.kind, if ends_load { "." } else { "" })
            };
            without(&all, removed).iter().map(words).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(left(1..2), "a c<a.");
        assert_eq!(left(0..2), "c.");
        assert_eq!(left(2..3), "a b<a c<b.");
        assert_eq!(left(4..5), "a b<a. b2<b b3<b2");
        assert_eq!(left(1..5), "a.");
    }
}
