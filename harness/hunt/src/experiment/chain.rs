//! Chains: sequences of injections that run one after the other, each when the cluster has
//! recovered from the previous one.
//!
//! The injections of a sequence have labels `NAME-PART` with the same name. The first one is its
//! root, and the others follow it directly or indirectly.

use std::time::Duration;

use danso_engine::nemesis::{Trigger, When, after_ops, is_at_first_start};
use danso_vocab::{Fault, Injection, Plan, Schedule, Start, Time};

/// The load before the first sequence, so that there is data to lose.
pub(crate) const WARM_UP: Duration = Duration::from_secs(1);
/// The load before a sequence that does not wait for operations.
const GAP: Duration = Duration::from_millis(700);

/// The name of the sequence of a fault, if it belongs to one.
pub(crate) fn sequence_of(fault: &Fault) -> Option<String> {
    Some(fault.trigger.label.clone()?.split_once('-')?.0.to_owned())
}

/// The name of the sequence with this index in a chain.
pub(crate) fn name(index: usize) -> String {
    (index + 1).to_string()
}

/// The time between the previous sequence and the one with this root.
fn gap(root: &Injection) -> Duration {
    if after_ops(&root.fault).is_some() { Duration::ZERO } else { GAP }
}

/// Whether the faults of a plan can come several times in one run.
fn is_repeatable(plan: &Plan) -> bool {
    !plan.schedule.injections.iter().any(|injection| is_at_first_start(&injection.fault))
}

/// Changes the trigger of an injection.
fn edit(injection: &mut Injection, change: impl FnOnce(&mut Trigger)) {
    let mut trigger = injection.fault.trigger.clone();
    change(&mut trigger);
    injection.fault.set_trigger(trigger);
}

/// Changes all labels that an injection has or refers to.
fn relabel(injection: &mut Injection, change: &dyn Fn(&str) -> String) {
    edit(injection, |trigger| {
        let stages = [&mut trigger.after, &mut trigger.until].into_iter().flatten();
        for label in stages.map(|(label, _)| label).chain(&mut trigger.label) {
            *label = change(label);
        }
    });
}

/// Gives a sequence this name, and a start that depends on nothing but the time.
pub(crate) fn detach(mut sequence: Vec<Injection>, name: &str, start: Duration) -> Vec<Injection> {
    if let Some(root) = sequence.first_mut() {
        edit(root, |trigger| (trigger.after, trigger.ends_load) = (None, false));
    }
    let part = |label: &str| label.split_once('-').map_or(label, |(_, part)| part).to_owned();
    for injection in &mut sequence {
        let start = if is_at_first_start(&injection.fault) { Duration::ZERO } else { start };
        injection.start = Start::At(Time::from(start));
        relabel(injection, &|label| format!("{name}-{}", part(label)));
    }
    sequence
}

/// The chain of these sequences, from `start` on. The load ends with the last one.
pub(crate) fn link(sequences: Vec<Vec<Injection>>, start: Duration) -> Vec<Injection> {
    let count = sequences.len();
    let (mut chain, mut previous) = (Vec::new(), None);
    for (i, sequence) in sequences.into_iter().enumerate() {
        let mut sequence = detach(sequence, &name(i), start);
        let Some(root) = sequence.first_mut() else { continue };
        let gap = gap(root);
        edit(root, |trigger| {
            let previous = std::mem::replace(&mut previous, trigger.label.clone());
            trigger.after = previous.map(|label| (label, When::Finished));
            (trigger.delay, trigger.ends_load) = (gap, i + 1 == count);
        });
        chain.extend(sequence);
    }
    chain
}

/// Several chains that run at the same time, from `start` on. Their sequences are numbered through,
/// and none ends the load.
pub(crate) fn in_parallel(chains: Vec<Vec<Vec<Injection>>>, start: Duration) -> Vec<Injection> {
    let is_first = chains.iter().flat_map(|chain| (0..chain.len()).map(|i| i == 0));
    let first: Vec<String> = is_first.zip(0..).filter(|it| it.0).map(|(_, i)| name(i)).collect();
    let mut injections = link(chains.concat(), start);
    for injection in &mut injections {
        let is_first = sequence_of(&injection.fault).is_some_and(|name| first.contains(&name));
        edit(injection, |trigger| {
            trigger.after.take_if(|(_, when)| is_first && *when == When::Finished);
            trigger.ends_load = false;
        });
    }
    injections
}

/// One round with only the injection of `round` whose label ends with `part`.
pub(crate) fn only_part(round: &Plan, part: &str) -> Option<Plan> {
    let has_part = |injection: &&Injection| {
        injection.fault.trigger.label.as_ref().is_some_and(|label| label.ends_with(part))
    };
    let alone = vec![round.schedule.injections.iter().find(has_part)?.clone()];
    Some(Plan { schedule: Schedule::new(link(vec![alone], WARM_UP)), ..round.clone() })
}

/// The plan with only the sequences with these names, and at most this much time for them.
pub(crate) fn select(plan: &Plan, names: &[&str], time: Duration) -> Plan {
    let all = &plan.schedule.injections;
    let sequences = all.chunk_by(|a, b| sequence_of(&a.fault) == sequence_of(&b.fault));
    let is_named = |sequence: &&[Injection]| {
        sequence_of(&sequence[0].fault).is_some_and(|name| names.contains(&&*name))
    };
    let injections = link(sequences.filter(is_named).map(<[_]>::to_vec).collect(), WARM_UP);
    let mut plan = Plan { schedule: Schedule::new(injections), ..plan.clone() };
    plan.load.time = time;
    plan
}

/// The chain of a plan with the sequence of this name some more times before it, each within `time`.
pub(crate) fn prefix(plan: &Plan, name: &str, times: u32, time: Duration) -> Plan {
    let times = if is_repeatable(plan) { times } else { 0 };
    let all = &plan.schedule.injections;
    let sequences = all.chunk_by(|a, b| sequence_of(&a.fault) == sequence_of(&b.fault));
    let first = vec![select(plan, &[name], time).schedule.injections; times as usize];
    let injections = link(first.into_iter().chain(sequences.map(<[_]>::to_vec)).collect(), WARM_UP);
    let mut plan = Plan { schedule: Schedule::new(injections), ..plan.clone() };
    plan.load.time += time * times;
    plan
}

/// The plan with its faults this many times, one round after the other, in a load that is as many
/// times as long. An anomaly that one round shows by chance is then likely.
pub(crate) fn repeat(plan: &Plan, times: u32) -> Plan {
    let times = if is_repeatable(plan) { times } else { 1 };
    let mut all = plan.schedule.injections.clone();
    // Shrinking removes a label to which nothing refers, but the next round has to.
    for injection in all.iter_mut().filter(|it| it.fault.trigger.ends_load) {
        edit(injection, |trigger| {
            trigger.label.get_or_insert_with(|| "1-last".to_owned());
        });
    }
    let mut triggers = all.iter().map(|injection| injection.fault.trigger.clone());
    let last = triggers.find(|trigger| trigger.ends_load).and_then(|trigger| trigger.label);
    let numbered = |label: &str, round: u32| match round {
        0 => label.to_owned(),
        round => format!("{label}.{}", round + 1),
    };
    let mut injections = Vec::new();
    for round in 0..times {
        for mut injection in all.iter().cloned() {
            let is_timed = injection.fault.trigger.is_timed();
            if is_timed || last.is_none() {
                let (Start::At(at) | Start::OnLog { from: at, .. }) = &mut injection.start;
                *at = *at + plan.load.time * round;
            }
            if !is_timed {
                relabel(&mut injection, &|label| numbered(label, round));
                let gap = gap(&injection);
                edit(&mut injection, |trigger| {
                    trigger.ends_load &= round + 1 == times;
                    if let (Some(last), None, 1..) = (&last, &trigger.after, round) {
                        trigger.after = Some((numbered(last, round - 1), When::Finished));
                        trigger.delay = gap;
                    }
                });
            }
            injections.push(injection);
        }
    }
    let mut plan = Plan { schedule: Schedule::new(injections), ..plan.clone() };
    plan.load.time *= times;
    plan
}

#[cfg(test)]
mod tests {
    use danso_vocab::{FaultId, Nodes, Value};

    use super::*;
    use crate::keep::corpus::tests::plan;

    fn injection(label: Option<&str>, after: Option<&str>) -> Injection {
        let args = Value::from_entries([]);
        let mut fault = Fault::new("kill", Nodes::Primaries, args);
        let after = after.map(|label| (label.to_owned(), When::Ready));
        fault.set_trigger(Trigger { label: label.map(str::to_owned), after, ..Trigger::default() });
        Injection { id: FaultId(0), fault, start: Start::At(Time::from(WARM_UP * 2)), lasts: GAP }
    }

    /// For each injection: its start in seconds, its label, and the one that it follows.
    fn described(plan: &Plan) -> Vec<String> {
        let words = |injection: &Injection| {
            let Trigger { label, after, ends_load, .. } = injection.fault.trigger.clone();
            let after = after.map(|(label, _)| format!(" after {label}")).unwrap_or_default();
            let at = injection.start.earliest().since_start().as_secs();
            format!("{at} {}{after}{}", label.unwrap_or_default(), if ends_load { "!" } else { "" })
        };
        plan.schedule.injections.iter().map(words).collect()
    }

    #[test]
    fn a_sequence_is_taken_from_its_chain_and_repeated() {
        let sequence = |root| vec![injection(Some(root), None), injection(Some("b"), Some(root))];
        let mut injections = link(vec![sequence("a"), sequence("x")], WARM_UP);
        injections.push(injection(None, None));
        let whole = Plan { schedule: Schedule::new(injections), ..plan("a") };
        let chain = ["1 1-a", "1 1-b after 1-a", "1 2-x after 1-a!", "1 2-b after 2-x", "2 "];
        assert_eq!(described(&whole), chain);
        let longer = prefix(&whole, "2", 1, GAP);
        assert_eq!(described(&longer)[..3], ["1 1-x", "1 1-b after 1-x", "1 2-a after 1-x"]);
        let mut part = select(&whole, &["2"], Duration::from_secs(5));
        assert_eq!(described(&part), ["1 1-x!", "1 1-b after 1-x"]);
        part.schedule.injections.push(injection(None, None));
        let twice = repeat(&part, 2);
        let rounds = ["1 1-x", "1 1-b after 1-x", "1 1-x.2 after 1-x!", "1 1-b.2 after 1-x.2"];
        assert_eq!(described(&twice), [&rounds[..], &["2 ", "7 "]].concat());
        assert_eq!(twice.load.time, Duration::from_secs(10));
        assert_eq!(described(&only_part(&whole, "b").unwrap()), ["1 1-b!"]);
    }

    #[test]
    fn rounds_follow_each_other_also_without_a_label() {
        let mut alone = injection(None, None);
        edit(&mut alone, |trigger| trigger.ends_load = true);
        let round = Plan { schedule: Schedule::new(vec![alone]), ..plan("a") };
        assert_eq!(described(&repeat(&round, 2)), ["2 1-last", "2 1-last.2 after 1-last!"]);
    }
}
