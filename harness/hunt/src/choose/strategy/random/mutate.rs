//! Changes schedules at random: moves, repeats, redirects and prolongs faults, makes them begin with
//! an event, and joins two schedules. Every choice comes from the given stream.

#![allow(clippy::ptr_arg, reason = "all changes have the same signature")]

use std::time::Duration;

use danso_engine::nemesis;
use danso_vocab::{FaultId, Injection, NodeId, Nodes, Rng, Start, Time};

/// The maximum number of faults of a schedule.
const MAX_FAULTS: usize = 24;
/// The shortest fault.
const MIN_FAULT_DURATION: Duration = Duration::from_millis(20);
/// The longest time between two events that belong together.
const MAX_GAP_MS: u64 = 200;

/// What a new schedule is made of.
pub(super) struct MutationInput<'a> {
    /// The schedule to change.
    pub(super) parent: &'a [Injection],
    /// Another one that has proved itself.
    pub(super) other: &'a [Injection],
    /// Faults drawn for this purpose.
    pub(super) fresh: &'a [Injection],
    /// When something new happened during the parent's run.
    pub(super) moments: &'a [Duration],
    /// Texts in lines that the nodes printed during the parent's run.
    pub(super) texts: &'a [String],
    /// How long the load lasts.
    pub(super) load: Duration,
    /// The number of nodes.
    pub(super) nodes: u16,
}

type Mutation = fn(&mut Vec<Injection>, &MutationInput<'_>, &mut Rng);

/// The changes; those that are listed twice are chosen twice as often.
const MUTATIONS: [Mutation; 16] = [
    shift, align, align, stretch, repeat, repeat, redirect, redirect, aim, aim, add, remove,
    trigger, splice, strike, strike,
];

/// The parent's schedule with one to three changes, or a part of it again and again.
pub(super) fn mutate(input: &MutationInput<'_>, rng: &mut Rng) -> Vec<Injection> {
    let focused = if rng.chance(1, 2) { focus(input, rng) } else { None };
    let changes = if focused.is_some() { rng.below(2) } else { rng.between(1, 3) };
    let mut schedule = focused.unwrap_or_else(|| input.parent.to_vec());
    for _ in 0..changes {
        if schedule.is_empty() {
            add(&mut schedule, input, rng);
        } else if let Some(change) = rng.pick(&MUTATIONS) {
            change(&mut schedule, input, rng);
        }
    }
    for injection in &mut schedule {
        injection.lasts =
            injection.lasts.clamp(MIN_FAULT_DURATION, input.load.max(MIN_FAULT_DURATION));
        let last = input.load.saturating_sub(injection.lasts);
        let at = begin(injection).min(last);
        move_to(injection, at);
        if injection.fault.nodes == Nodes::Speaker && matches!(injection.start, Start::At(_)) {
            // It comes from a fault that waited for a line.
            nemesis::aim(&mut injection.fault, &Nodes::Primaries, node(input, rng));
        }
    }
    schedule.sort_by_key(|injection| injection.start.earliest());
    schedule.truncate(MAX_FAULTS);
    schedule
}

fn begin(injection: &Injection) -> Duration {
    injection.start.earliest().since_start()
}

fn move_to(injection: &mut Injection, at: Duration) {
    let (Start::At(time) | Start::OnLog { from: time, .. }) = &mut injection.start;
    *time = Time::from(at);
}

fn any(schedule: &[Injection], rng: &mut Rng) -> usize {
    rng.below(schedule.len() as u64) as usize
}

fn short_gap(rng: &mut Rng) -> Duration {
    Duration::from_millis(rng.between(0, MAX_GAP_MS))
}

fn node(input: &MutationInput<'_>, rng: &mut Rng) -> NodeId {
    NodeId(rng.between(1, u64::from(input.nodes)) as u16)
}

/// The faults around a moment at which something new happened, as often as they fit, each time with
/// slightly different times: whether an anomaly follows may depend on milliseconds. The end is that
/// of a new schedule.
fn focus(input: &MutationInput<'_>, rng: &mut Rng) -> Option<Vec<Injection>> {
    let moment = *rng.pick(input.moments)?;
    let from = moment.saturating_sub(Duration::from_millis(rng.between(300, 2_000)));
    let around = |i: &&Injection| begin(i) <= moment && begin(i) + i.lasts >= from;
    let part: Vec<&Injection> = input.parent.iter().filter(around).collect();
    let first = part.iter().map(|i| begin(i)).min()?;
    let length = part.iter().map(|i| begin(i) + i.lasts).max()?.saturating_sub(first);
    let last = |i: &&Injection| begin(i) + i.lasts + MIN_FAULT_DURATION >= input.load;
    let mut schedule: Vec<Injection> = input.fresh.iter().filter(last).cloned().collect();
    let end = schedule.iter().map(begin).min().unwrap_or(input.load);
    let (ending, mut at) = (schedule.len(), short_gap(rng) * 3);
    while at + length <= end && schedule.len() + part.len() <= MAX_FAULTS {
        for injection in &part {
            let mut again = (*injection).clone();
            move_to(&mut again, at + begin(injection) - first + short_gap(rng) / 4);
            again.lasts = again.lasts * (rng.between(70, 130) as u32) / 100;
            schedule.push(again);
        }
        at += length + short_gap(rng) * 2;
    }
    (schedule.len() > ending).then_some(schedule)
}

/// Another time.
fn shift(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    let load_ms = u64::try_from(input.load.as_millis()).unwrap_or(u64::MAX);
    move_to(&mut schedule[i], Duration::from_millis(rng.between(0, load_ms)));
}

/// Shortly after the start or the end of another fault, even if nodes are starting then.
fn align(schedule: &mut Vec<Injection>, _: &MutationInput<'_>, rng: &mut Rng) {
    let (i, other) = (any(schedule, rng), any(schedule, rng));
    let lasts = if rng.chance(1, 2) { schedule[other].lasts } else { Duration::ZERO };
    let at = begin(&schedule[other]) + lasts + short_gap(rng);
    move_to(&mut schedule[i], at);
    nemesis::set_after_ready(&mut schedule[i].fault, None);
}

/// Half or twice as long.
fn stretch(schedule: &mut Vec<Injection>, _: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    let lasts = &mut schedule[i].lasts;
    *lasts = if rng.chance(1, 2) { *lasts / 2 } else { *lasts * 2 };
}

/// Repeats a fault shortly after its end.
fn repeat(schedule: &mut Vec<Injection>, _: &MutationInput<'_>, rng: &mut Rng) {
    let mut again = schedule[any(schedule, rng)].clone();
    let at = begin(&again) + again.lasts + short_gap(rng) + short_gap(rng);
    move_to(&mut again, at);
    schedule.push(again);
}

/// Gives a fault other nodes and arguments, or replaces it by one of another kind.
fn redirect(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    let alike = |other: &&Injection| other.fault.kind == schedule[i].fault.kind;
    let alike: Vec<_> = input.fresh.iter().chain(input.other).filter(alike).collect();
    let fault = match rng.pick(&alike) {
        Some(other) => Some(other.fault.clone()),
        None => rng.pick(input.fresh).map(|other| other.fault.clone()),
    };
    if let Some(fault) = fault {
        schedule[i].fault = fault;
    }
}

/// The nodes that have a role when the fault begins.
fn aim(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    let roles = [Nodes::Primaries, Nodes::Primaries, Nodes::Winner, Nodes::Follower];
    let role = rng.pick(&roles).unwrap_or(&Nodes::Primaries);
    nemesis::aim(&mut schedule[i].fault, role, node(input, rng));
}

fn add(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    schedule.extend(rng.pick(input.fresh).cloned());
}

fn remove(schedule: &mut Vec<Injection>, _: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    schedule.remove(i);
}

/// When a node prints a certain line; half of these faults affect this node.
fn trigger(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let i = any(schedule, rng);
    if let Some(text) = rng.pick(input.texts) {
        let (from, text) = (schedule[i].start.earliest(), text.clone());
        // What follows a line may take milliseconds or longer.
        let delay = short_gap(rng) / if rng.chance(1, 2) { 10 } else { 1 };
        schedule[i].start = Start::OnLog { from, text, delay };
        if rng.chance(1, 2) {
            nemesis::aim(&mut schedule[i].fault, &Nodes::Speaker, node(input, rng));
        }
    }
}

/// A short fault of every node that prints a certain line, again and again.
fn strike(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let node = node(input, rng);
    let of_speaker = |injection: &Injection| {
        let mut fault = injection.fault.clone();
        nemesis::aim(&mut fault, &Nodes::Speaker, node).then_some(fault)
    };
    let faults: Vec<_> = schedule.iter().chain(input.fresh).filter_map(of_speaker).collect();
    let (Some(fault), Some(text)) = (rng.pick(&faults), rng.pick(input.texts)) else { return };
    let delay = short_gap(rng) / if rng.chance(1, 2) { 10 } else { 1 };
    let lasts = Duration::from_millis(rng.between(20, 600));
    let every = Duration::from_millis(rng.between(500, 2_000));
    let mut from = Duration::ZERO;
    while from < input.load && schedule.len() < MAX_FAULTS {
        let start = Start::OnLog { from: Time::from(from), text: text.clone(), delay };
        schedule.push(Injection { id: FaultId(0), fault: fault.clone(), start, lasts });
        from += every;
    }
}

/// The beginning of one schedule and the end of the other.
fn splice(schedule: &mut Vec<Injection>, input: &MutationInput<'_>, rng: &mut Rng) {
    let load_ms = u64::try_from(input.load.as_millis()).unwrap_or(u64::MAX);
    let cut = Duration::from_millis(rng.between(0, load_ms));
    schedule.retain(|injection| begin(injection) < cut);
    let end = input.other.iter().filter(|injection| begin(injection) >= cut);
    schedule.extend(end.cloned());
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use danso_vocab::{Fault, Value};

    use super::*;

    fn injection(kind: &'static str, at: u64, lasts: u64) -> Injection {
        let nodes = Nodes::These(vec![NodeId(1)]);
        Injection {
            id: FaultId(0),
            fault: Fault::new(kind, nodes, Value::from_entries([])),
            start: Start::At(Time::from(Duration::from_millis(at))),
            lasts: Duration::from_millis(lasts),
        }
    }

    #[test]
    fn every_schedule_fits_into_the_load_and_most_are_new() {
        let parent = [injection("kill", 500, 700), injection("pause", 4_000, 900)];
        let other = [injection("loss", 4_500, 9_000)];
        let fresh = [injection("kill", 2_000, 100), injection("clock", 5_000, 800)];
        let texts = ["became leader".to_owned()];
        let load = Duration::from_secs(6);
        let input = MutationInput {
            parent: &parent,
            other: &other,
            fresh: &fresh,
            moments: &[Duration::from_millis(900)],
            texts: &texts,
            load,
            nodes: 3,
        };
        let made = |seed| mutate(&input, &mut Rng::new(seed));
        let mut different = BTreeSet::new();
        for seed in 0..1_000 {
            let schedule = made(seed);
            assert_eq!(schedule, made(seed));
            assert!(schedule.len() <= MAX_FAULTS);
            for injection in &schedule {
                assert!(begin(injection) + injection.lasts <= load, "{schedule:?}");
                assert!(injection.lasts >= MIN_FAULT_DURATION);
                let waits = matches!(injection.start, Start::OnLog { .. });
                assert!(waits || injection.fault.nodes != Nodes::Speaker, "{schedule:?}");
            }
            different.insert(format!("{schedule:?}"));
        }
        assert!(different.len() > 600, "{}", different.len());
        let count =
            |text: &str| different.iter().filter(|schedule| schedule.contains(text)).count();
        assert!(count("loss") > 20 && count("clock") > 20 && count("OnLog") > 20);
    }

    #[test]
    fn without_faults_there_is_nothing_to_change() {
        let load = Duration::from_secs(1);
        let none = MutationInput {
            parent: &[],
            other: &[],
            fresh: &[],
            moments: &[],
            texts: &[],
            load,
            nodes: 3,
        };
        assert!((0..50).all(|seed| mutate(&none, &mut Rng::new(seed)).is_empty()));
    }
}
