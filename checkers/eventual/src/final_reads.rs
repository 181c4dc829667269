//! The final reads of a key, which began when it was quiet, and whether they agree.

use std::time::Duration;

use danso_checkers_common::marks;
use danso_linearizable::models::lin_set::{LinSet, SetWord};
use danso_vocab::time::human;
use danso_vocab::words::joined;
use danso_vocab::{Evidence, Process, Time};
use rustc_hash::{FxHashMap, FxHashSet};

use super::format::StateFormatter;
use super::key::{KeyHistory, Read, may_have_happened};
use super::replicas::{Replica, Replicas};
use super::report::Findings;
use super::uncertain::UncertainUpdates;

/// The final reads, by replica: the last one of each, and all that are marked as final.
pub(super) type FinalReads<'k, 'h> = Vec<(Replica, &'k Read<'h>)>;

/// The final reads of a key; missing ones are reported.
pub(super) fn select<'k, 'h>(
    key: &'k KeyHistory<'h>,
    grace: Duration,
    report: &mut Findings,
) -> FinalReads<'k, 'h> {
    let from = key.quiet.time + grace;
    let quiet = |read: &&Read<'_>| key.quiet.before(read.op) && read.op.inv_time() >= from;
    // Reads are sorted by invocation.
    let late = key.reads.iter().filter(quiet);
    let late = late.filter_map(|read| Some((key.replicas.replica_of(read.op)?, read)));
    let (mut finals, mut others): (FinalReads<'k, 'h>, FinalReads<'k, 'h>) =
        late.partition(|(_, read)| read.op.is_final());
    let states = others.iter().map(|(replica, read)| (*replica, read.state));
    report.states += states.collect::<FxHashSet<_>>().len() as u64;
    // Other reads of their replicas count only if they began after the marked ones had ended.
    let mut ends = FxHashMap::<Replica, u32>::default();
    for (replica, read) in &finals {
        for replica in [*replica, Replica::Any] {
            let end = ends.entry(replica).or_default();
            *end = read.op.res_rank().max(*end);
        }
    }
    others.retain(|(replica, read)| ends.get(replica).is_none_or(|end| *end < read.op.inv_rank()));
    let mut last: FxHashMap<Replica, &Read<'h>> = others.iter().copied().collect();
    let mut there: Vec<Replica> =
        finals.iter().chain(&others).map(|(replica, _)| *replica).collect();
    there.sort();
    there.dedup();
    let is_marked = !finals.is_empty();
    report.marked += finals.len() as u64;
    report.reads += key.reads.len() as u64;
    report.updates += key.updates.iter().filter(|op| op.is_ok()).count() as u64;
    let name = || key.value.as_ref().map(|k| format!("{k}: ")).unwrap_or_default();
    // If two reads overlap, either may be the last.
    let mut is_ambiguous = false;
    for (replica, read) in &others {
        let Some(other) = last.get(replica).copied() else { continue };
        if read.state != other.state && other.op.inv_rank() < read.op.res_rank() {
            last.remove(replica);
            is_ambiguous = true;
            report.disputed();
            report.undecided(|| {
                let (a, b) = (read.op.id(), other.op.id());
                format!("{}the last reads of {replica} overlap and differ ({a}, {b})", name())
            });
        }
    }
    finals.extend(last);
    finals.sort_by_key(|(replica, read)| (*replica, read.op.row()));
    if !key.updates.iter().any(|op| may_have_happened(*op)) {
        return finals;
    }
    let gap = match (key.replicas.missing(&there), key.replicas, &finals[..]) {
        (Some(missing), ..) => Some(no_final_read(key, &missing, grace)),
        (None, Replicas::Unnamed { marked, .. }, _) if is_marked => {
            let count = there.iter().filter(|replica| **replica != Replica::Any).count();
            (count < *marked).then(|| {
                format!(
                    "there are {marked} replicas, but the final reads of only {count} succeeded"
                )
            })
        }
        (None, Replicas::Unnamed { agreeing, .. }, [(_, last)]) => {
            let clients: FxHashMap<Process, i64> =
                others.iter().map(|(_, read)| (read.op.process(), read.state)).collect();
            let agree = clients.values().filter(|state| **state == last.state).count();
            if agree < clients.len().min(*agreeing) {
                report.disputed();
            }
            (agree < *agreeing).then(|| {
                format!(
                    "no operation names its node, so {agreeing} clients must agree with the last \
                     read ({}), but only {agree} did; if there is one replica, pass --param replicas=1",
                    last.op.id()
                )
            })
        }
        _ => None,
    };
    match gap {
        Some(gap) => report.undecided(|| name() + &gap),
        None => report.keys += u64::from(!is_ambiguous),
    }
    finals
}

fn no_final_read(key: &KeyHistory<'_>, missing: &str, grace: Duration) -> String {
    if let Some(open) = key.quiet.open {
        return format!("an update ({open}) is still open at the end");
    }
    let after = if grace.is_zero() { String::new() } else { format!("{} ", human(grace)) };
    let time = key.quiet.time;
    format!(
        "no read of {missing} succeeded that began {after}after the last update was over ({time})"
    )
}

/// The reads that are marked as final although the key was not quiet. They need not agree with
/// others, but must show the updates that had been acknowledged when they began.
pub(super) fn premature<'k, 'h>(key: &'k KeyHistory<'h>, grace: Duration) -> FinalReads<'k, 'h> {
    let is_it = |read: &&Read<'_>| read.op.is_final() && !key.quiet.before(read.op);
    let reads = key.reads.iter().filter(|_| grace.is_zero()).filter(is_it);
    reads.filter_map(|read| Some((key.replicas.replica_of(read.op)?, read))).collect()
}

/// The number of different final states that are compared with each other.
const MAX_COMPARED_STATES: usize = 64;

/// Reports final reads that differ; if they agree, records how long convergence took.
pub(super) fn agreement(
    key: &KeyHistory<'_>,
    finals: &FinalReads<'_, '_>,
    formatter: &StateFormatter<'_>,
    uncertain: &UncertainUpdates,
    report: &mut Findings,
) {
    let mut groups: Vec<(&Read<'_>, Vec<Replica>)> = Vec::new();
    let mut places = FxHashMap::<i64, usize>::default();
    for (replica, read) in finals {
        let place = *places.entry(read.state).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, members)) if members.last() == Some(replica) => {}
            Some((_, members)) => members.push(*replica),
            None => groups.push((read, vec![*replica])),
        }
    }
    if let [(agreed, _)] = &groups[..] {
        let behind = |read: &&Read<'_>| read.state != agreed.state && key.quiet.before(read.op);
        // They are known to agree only once that replica has been read again.
        let took = key.reads.iter().rposition(|read| behind(&read)).map(|last| {
            let replica = |read: &Read<'_>| key.replicas.replica_of(read.op);
            let next = key.reads[last + 1..]
                .iter()
                .find(|read| replica(read) == replica(&key.reads[last]));
            next.unwrap_or(&key.reads[last]).op.inv_time() - key.quiet.time
        });
        report.convergence.push(Time::from(took.unwrap_or_default()).0);
    }
    // The mark promises acknowledged updates. Others may take effect during the final reads.
    let is_marked = finals.iter().any(|(_, read)| read.op.is_final());
    let firsts = groups.iter().enumerate().take(MAX_COMPARED_STATES);
    let mut pairs = firsts.flat_map(|(at, a)| groups[at + 1..].iter().map(move |b| (a, b)));
    let found =
        pairs.find(|(a, b)| !(is_marked && uncertain.explains(a.0, b.0, formatter.elements)));
    let Some(((one, ones), (other, others))) = found else {
        report.undecided += u64::from(groups.len() > 1);
        return;
    };
    report.may_be_late(1);
    report.anomaly("divergence", key, || {
        let waited = human(one.op.inv_time().max(other.op.inv_time()) - key.quiet.time);
        let because = format!(
            "{waited} after the last update{} was over, {} read {} ({}) but {} read {} ({}){}",
            super::report::of_key(key),
            joined(ones, "and"),
            formatter.state(one),
            one.op.id(),
            joined(others, "and"),
            formatter.state(other),
            other.op.id(),
            formatter.difference(one, other),
        );
        let says = |(read, members): &(&Read<'_>, Vec<Replica>)| {
            format!("{} ended with {} ({})", joined(members, "and"), formatter.state(read), read.op)
        };
        let mut ops: Vec<_> = groups.iter().map(|(read, _)| read.op.id()).collect();
        // The first operation is shown as the wrong one.
        ops.swap(0, (0..groups.len()).min_by_key(|at| groups[*at].1.len()).unwrap_or(0));
        let mut evidence = Vec::from_iter(groups.iter().map(says).map(Evidence::Reasoning));
        evidence.extend(first_difference(key, [one, other], formatter).unwrap_or_default());
        // Without a largest group, no replica is more right than another.
        let largest = groups.iter().map(|(_, members)| members.len()).max();
        let is_tie =
            groups.iter().filter(|(_, members)| Some(members.len()) == largest).count() > 1;
        for (at, (read, members)) in groups.iter().enumerate().take(MAX_COMPARED_STATES) {
            if is_tie || Some(members.len()) < largest {
                let others = joined(&groups[usize::from(at == 0)].1, "and");
                evidence.push(marks::wrong(read.op, format_args!("differs from {others}")));
            }
        }
        (ops, because, evidence)
    });
}

/// For sets, the marks of the earliest update of which one of two final reads lacks the effect.
fn first_difference<'h>(
    key: &KeyHistory<'h>,
    [a, b]: [&Read<'h>; 2],
    formatter: &StateFormatter<'_>,
) -> Option<Vec<Evidence>> {
    let elements = formatter.is_set().then_some(formatter.elements)?;
    let has =
        |read: &Read<'_>, element| elements.members(read.state).binary_search(&element).is_ok();
    let mut updated = FxHashSet::default();
    let updates = key.updates.iter().rev().filter(|op| may_have_happened(**op));
    let (update, element) = updates
        .filter_map(|op| Some((*op, elements.find(&op.arg())?)))
        .filter(|(_, element)| updated.insert(*element) && has(a, *element) != has(b, *element))
        .min_by_key(|(op, _)| op.inv_rank())?;
    let is_added = LinSet::word(update.f()) != Some(SetWord::Remove);
    let shows = |read: &Read<'_>| has(read, element) == is_added;
    let verbs = if is_added { ["has", "lacks"] } else { ["lacks", "still has"] };
    let [shown, missing] = verbs.map(|verb| format!("{verb} {}", update.arg()));
    Some(key.marks(update, if shows(a) { b.op } else { a.op }, &shows, [&shown, &missing]))
}

/// Reads of replicas that had received the same updates must show the same state (strong eventual
/// consistency: Shapiro et al. 2011, definition 2.3).
pub(super) fn same_updates(key: &KeyHistory<'_>, report: &mut Findings) {
    let mut known = FxHashMap::<u32, &Read<'_>>::default();
    for read in &key.reads {
        let Some(seen) = read.seen else { continue };
        let first = *known.entry(seen).or_insert(read);
        if first.state == read.state {
            continue;
        }
        report.anomaly("same-updates-different-state", key, || {
            let because = format!(
                "{} and {} had received the same updates ({}) but show different states",
                first.op,
                read.op,
                read.op.ret().and_then(|ret| ret.get("seen").cloned()).unwrap_or_default()
            );
            let mark = marks::wrong(read.op, "differs after the same updates");
            (vec![first.op.id(), read.op.id()], because, vec![mark])
        });
    }
}
