//! Whether the faults of a run took effect often enough for it to have tested them.
//!
//! Of the faults with `failover = true` whose `effect` is `some` or `optional`, one failover in the
//! run is enough.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::fault::{RequiredEffect, expects_failover, is_action};
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{Injection, Plan, Start};

use super::status::JudgedFault;

/// With this many kinds of faults in effect, a run has tested the system even if one more kind had
/// no chance to take effect.
const MANY_KINDS: usize = 4;
/// How long after a fault its nodes may still have nothing to do: they start, or wait for a leader.
const RECOVERY: Duration = Duration::from_millis(500);
/// The maximum number of faults without effect that the reason of a valid run names.
const MAX_LISTED: usize = 8;
/// The maximum number of points that a reason names as not reached.
const MAX_NOT_REACHED: usize = 2;

/// Whether an injection was left out because its point was not reached. The run may still count,
/// since it cannot be known in advance how often a node makes a call.
pub(crate) fn is_left_out(fault: &JudgedFault) -> bool {
    matches!(fault.status, FaultStatus::NotReached | FaultStatus::Skipped)
}

/// Each planned injection that was not left out, with its result.
fn planned<'a>(
    plan: &'a Plan,
    faults: &'a [JudgedFault],
) -> impl Iterator<Item = (&'a Injection, &'a JudgedFault)> + Clone {
    plan.schedule.injections.iter().zip(faults).filter(|(_, fault)| !is_left_out(fault))
}

/// The faults that began and were never healed, even if danso drew them.
pub(crate) fn never_healed(faults: &[JudgedFault]) -> Vec<String> {
    described(faults.iter().filter(|fault| fault.status == FaultStatus::NeverHealed))
}

/// Why the faults have not tested the system; empty if they have.
pub(crate) fn missing(plan: &Plan, faults: &[JudgedFault]) -> Vec<String> {
    let mut missing = described(required_without_effect(plan, faults));
    // An action is expected to fail while a fault affects its node. The rule "properties" has those
    // that never succeeded otherwise.
    let actions = || planned(plan, faults).filter(|(injection, _)| is_action(&injection.fault));
    let is_required = |(injection, _): (&Injection, _)| {
        RequiredEffect::from_fault(&injection.fault) == RequiredEffect::Some
    };
    let only_actions = !faults.is_empty() && actions().count() == faults.len();
    if missing.is_empty()
        && (actions().any(is_required) || only_actions)
        && actions().all(|(_, fault)| !fault.took_effect())
    {
        missing.push("no action succeeded".to_owned());
        missing.extend(described(actions().map(|(_, fault)| fault)));
    }
    let failovers = || planned(plan, faults).filter(|(it, _)| expects_failover(&it.fault));
    if missing.is_empty() && failovers().all(|(_, fault)| !fault.took_effect()) {
        missing.extend(described(failovers().map(|(_, fault)| fault)));
    }
    let mut harmful = planned(plan, faults).filter(|(injection, _)| !is_action(&injection.fault));
    if faults.iter().any(is_left_out) && !harmful.any(|(_, fault)| fault.took_effect()) {
        missing.push("no fault took effect".to_owned());
        missing.extend(not_reached(faults));
    }
    let drawn = planned(plan, faults)
        .filter(|(it, _)| !is_action(&it.fault) && !expects_failover(&it.fault))
        .map(|(injection, fault)| (RequiredEffect::from_fault(&injection.fault), fault))
        .filter(|(required, _)| *required != RequiredEffect::Each);
    let without = || drawn.clone().map(|(_, fault)| fault).filter(|fault| !fault.took_effect());
    let total = drawn.clone().count();
    let effective = total - without().count();
    if effective * 2 < total {
        missing.push(format!("only {effective} of {total} drawn faults took effect"));
        missing.extend(described(without()));
        return missing;
    }
    let mut named = BTreeMap::<&str, Vec<&JudgedFault>>::new();
    for (_, fault) in drawn.filter(|(required, _)| *required == RequiredEffect::Some) {
        named.entry(&fault.kind).or_default().push(fault);
    }
    for (kind, of_kind) in named {
        if !faults.iter().any(|fault| fault.took_effect() && fault.kind == kind) {
            missing.push(format!("no {kind} took effect"));
            missing.extend(described(of_kind));
        }
    }
    missing
}

/// The effects of the faults of a valid run, as part of its reason.
pub(crate) fn summary(plan: &Plan, faults: &[JudgedFault]) -> String {
    let without = planned(plan, faults).map(|(_, fault)| fault);
    let without: Vec<_> = without.filter(|fault| !fault.took_effect()).collect();
    let left_out = faults.iter().filter(|fault| is_left_out(fault)).count();
    let unchecked =
        planned(plan, faults).filter(|(i, fault)| fault.took_effect() && i.fault.is_unchecked());
    let (total, unchecked) = (faults.len(), unchecked.count());
    let applied = faults.iter().filter(|fault| fault.status == FaultStatus::Applied).count();
    let effective = total - unchecked - applied - without.len() - left_out;
    let mut summary = format!("{effective} of {total} faults took effect");
    let injected = "injected without a check of their effect";
    for (count, how) in [(unchecked, injected), (applied, FaultReport::NOT_OBSERVED)] {
        match count {
            0 => {}
            _ if count == total => summary = format!("all faults were {how}"),
            _ => summary += &format!(", {count} more {how}"),
        }
    }
    if !without.is_empty() {
        let named = without.iter().take(MAX_LISTED).map(|f| format!("{} {}", f.id, f.kind));
        let mut named: Vec<_> = named.collect();
        if without.len() > MAX_LISTED {
            named.push(format!("{} more", without.len() - MAX_LISTED));
        }
        summary += &format!(" (no observed effect: {})", named.join(", "));
    }
    summary.extend(not_reached(faults).into_iter().map(|words| format!("; {words}")));
    summary
}

/// A sentence for each of the first points that were not reached.
fn not_reached(faults: &[JudgedFault]) -> Vec<String> {
    let missed = faults.iter().filter(|it| it.status == FaultStatus::NotReached);
    let mut seen = BTreeSet::new();
    let missed: Vec<_> = missed.filter(|fault| seen.insert(&fault.effect)).collect();
    let named = missed.iter().take(MAX_NOT_REACHED);
    let named =
        named.map(|it| format!("the point of fault {} ({}) was {}", it.id, it.kind, it.effect));
    let more = missed.len().checked_sub(MAX_NOT_REACHED).filter(|more| *more > 0);
    named.chain(more.map(|more| format!("{more} more were not reached"))).collect()
}

/// Scheduled faults without an observed effect, except those that another fault explains. Of faults
/// that wait for the same log line one is enough: how often a node prints it cannot be known.
fn required_without_effect<'a>(plan: &'a Plan, faults: &'a [JudgedFault]) -> Vec<&'a JudgedFault> {
    let trigger = |(injection, fault): (&'a Injection, &'a JudgedFault)| match &injection.start {
        Start::At(_) => None,
        Start::OnLog { text, .. } => Some((&fault.kind, text)),
    };
    let effective = planned(plan, faults).filter(|(_, fault)| fault.took_effect());
    let triggered: BTreeSet<_> = effective.filter_map(trigger).collect();
    let without = planned(plan, faults).filter(|&(injection, fault)| {
        let open = fault.status == FaultStatus::NeverHealed;
        let excused = || {
            RequiredEffect::from_fault(&injection.fault) != RequiredEffect::Each
                || trigger((injection, fault)).is_some_and(|it| triggered.contains(&it))
                || !expects_failover(&injection.fault) && masked(fault, faults)
        };
        !fault.took_effect() && !open && !excused()
    });
    without.map(|(_, fault)| fault).collect()
}

/// Whether another fault explains why this one had no effect, as a paused node sends no packets that
/// a partition could drop: one that took effect on the same node at the same time or just before. A
/// fault of the same kind must have taken effect at another time, so that the run has tested this
/// kind, unless it has tested many.
pub(crate) fn masked(fault: &FaultReport, faults: &[JudgedFault]) -> bool {
    let Some((start, stop)) = fault.start.zip(fault.stop) else { return false };
    let masks = |other: &&JudgedFault| {
        other.nodes.iter().any(|node| fault.nodes.contains(node))
            && other.start.is_some_and(|began| began <= stop)
            && other.stop.is_some_and(|ended| ended + RECOVERY >= start)
    };
    let effective = || faults.iter().filter(|other| other.took_effect() && !other.is_action);
    let kinds: BTreeSet<_> = effective().map(|other| &other.kind).collect();
    (kinds.contains(&fault.kind) || kinds.len() >= MANY_KINDS) && effective().any(|f| masks(&f))
}

/// A sentence for each of these faults without effect. Faults of one kind that failed in the same
/// way are reported as one: an interrupted run has many.
fn described<'a>(faults: impl IntoIterator<Item = &'a JudgedFault>) -> Vec<String> {
    let mut alike = Vec::<(&JudgedFault, usize)>::new();
    for fault in faults {
        let same = |f: &JudgedFault| f.kind == fault.kind && f.effect == fault.effect;
        match alike.iter_mut().find(|(first, _)| same(first)) {
            Some((_, more)) => *more += 1,
            None => alike.push((fault, 0)),
        }
    }
    let words = alike.into_iter().map(|(first, more)| {
        let FaultReport { id, kind, effect, .. } = &first.report;
        match more {
            0 => format!("fault {id} ({kind}) had no observed effect: {effect}"),
            n => format!("fault {id} ({kind}) and {n} more had no observed effect: {effect}"),
        }
    });
    words.collect()
}
