//! Sequences: injections that refer to each other by their labels.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::suggest::no_such;
use danso_vocab::{Injection, Start};

use super::trigger::When;

/// Joins the injections of each request of a test. A follow-up is repeated for each injection of
/// the request that it follows; their labels are then numbered.
///
/// # Errors
/// The index of a request whose labels are unknown, ambiguous or circular, and why.
pub fn link(mut requests: Vec<Vec<Injection>>) -> Result<Vec<Injection>, (usize, String)> {
    let first = |all: &Vec<Injection>| all.first().map(|first| first.fault.trigger.clone());
    let triggers: Vec<_> = requests.iter().map(|all| first(all).unwrap_or_default()).collect();
    let mut labels = BTreeMap::new();
    for (i, label) in triggers.iter().enumerate().filter_map(|(i, t)| Some((i, t.label.as_ref()?)))
    {
        if labels.insert(label.as_str(), i).is_some() {
            return Err((i, format!("two faults have the label `{label}`: rename one")));
        }
    }
    let known: Vec<&str> = labels.keys().copied().collect();
    let find = |i: usize, stage: &Option<(String, When)>| {
        let Some((label, when)) = stage else { return Ok(None) };
        match labels.get(label.as_str()) {
            Some(other) if *when == When::Armed && triggers[*other].point.is_none() => {
                Err((i, format!("`{label}` has no point, so it is never armed: use \"injected\"")))
            }
            Some(other) => Ok(Some(*other)),
            None if known.is_empty() => Err((
                i,
                format!("no fault has the label `{label}`: add label = \"{label}\" to one"),
            )),
            None => Err((i, no_such("label", label, &known))),
        }
    };
    let (mut follows, mut untils) = (Vec::new(), Vec::new());
    for (i, trigger) in triggers.iter().enumerate() {
        follows.push(find(i, &trigger.after)?);
        untils.push(find(i, &trigger.until)?);
    }
    // A request, the one that it follows, and so on.
    let lineage = |i: usize| std::iter::successors(Some(i), |i| follows[*i]).take(follows.len());
    let mut order = Vec::new();
    for (i, until) in untils.iter().enumerate() {
        if lineage(i).any(|earlier| follows[earlier] == Some(i)) {
            return Err((i, "it follows itself: remove `after` from one of these faults".into()));
        }
        let needs_healing = |later: usize| {
            let when = triggers[later].after.as_ref().map(|(_, when)| *when);
            follows[later] == Some(i) && when >= Some(When::Healed)
        };
        if until.is_some_and(|until| until == i || lineage(until).any(needs_healing)) {
            let why = "`until` names a fault that waits for this one to heal: name another one";
            return Err((i, why.to_owned()));
        }
        order.push((lineage(i).count(), i));
    }
    order.sort();
    for (_, i) in order {
        let Some(earlier) = follows[i] else { continue };
        let own = requests[i][0].clone();
        let copy = |earlier: &Injection| {
            let start = Start::At(own.start.earliest().max(earlier.start.earliest()));
            Injection { start, ..own.clone() }
        };
        requests[i] = requests[earlier].iter().map(copy).collect();
    }
    let counts: Vec<_> = requests.iter().map(Vec::len).collect();
    for (i, injections) in requests.iter_mut().enumerate() {
        let waits_for = untils[i].map_or(1, |until| counts[until]);
        if waits_for != 1 && waits_for != counts[i] {
            let own = counts[i];
            return Err((
                i,
                format!(
                    "`until` names a fault with {waits_for} starts, and this one has {own}: give both the same number"
                ),
            ));
        }
        if counts[i] > 1 && !triggers[i].is_timed() {
            number(injections, waits_for > 1);
        }
    }
    Ok(requests.concat())
}

/// Adds the number of each injection to the labels that it has and refers to.
fn number(injections: &mut [Injection], numbers_until: bool) {
    let count = injections.len();
    for (number, injection) in (1..).zip(injections) {
        let trigger = &mut injection.fault.trigger;
        let after = trigger.after.as_mut().map(|(label, _)| label);
        let until = trigger.until.as_mut().filter(|_| numbers_until).map(|(label, _)| label);
        for label in [trigger.label.as_mut(), after, until].into_iter().flatten() {
            *label += &format!("#{number}");
        }
        trigger.ends_load &= number == count;
    }
}

/// Repairs sequences from which injections were removed. Their follow-ups are removed too, except
/// those that only waited for them to finish. No follow-up is left with an earlier start than the
/// injection that it follows.
pub fn drop_orphans(injections: &mut Vec<Injection>) {
    // Each round settles one more step of every sequence.
    for _ in 0..=injections.len() {
        let before = injections.clone();
        let labelled = |i: &Injection| Some((i.fault.trigger.label.clone()?, i.start.earliest()));
        let starts: BTreeMap<_, _> = injections.iter().filter_map(labelled).collect();
        injections.retain_mut(|injection| {
            let mut trigger = injection.fault.trigger.clone();
            if trigger.is_timed() {
                return true;
            }
            trigger.until.take_if(|(label, _)| !starts.contains_key(label));
            if let Some((label, when)) = &trigger.after {
                match starts.get(label) {
                    Some(start) => {
                        injection.start = Start::At(injection.start.earliest().max(*start));
                    }
                    None if *when == When::Finished => trigger.after = None,
                    None => return false,
                }
            }
            injection.fault.set_trigger(trigger);
            true
        });
        if *injections == before {
            return;
        }
    }
}

/// Removes the labels to which no injection refers.
pub fn drop_unused_labels(injections: &mut [Injection]) {
    let triggers = injections.iter().map(|injection| &injection.fault.trigger);
    let stages = triggers.flat_map(|trigger| [&trigger.after, &trigger.until]).flatten();
    let used: BTreeSet<_> = stages.map(|(label, _)| label.clone()).collect();
    for injection in injections {
        injection.fault.trigger.label.take_if(|label| !used.contains(label));
    }
}
