//! [`Quiet`]: when the updates of a key are over; the final reads after that, and whether they
//! agree.

use std::time::Duration;

use danso_checkers_common::brief::joined;
use danso_vocab::event::note;
use danso_vocab::time::human;
use danso_vocab::{History, Op, OpId, Process, Time};
use rustc_hash::FxHashMap;

use super::key::{Key, Read, lives};
use super::replicas::{Replica, Replicas};
use super::report::Report;
use super::uncertain::Uncertain;
use super::words::Words;

/// When a key is quiet: all its updates are over and the closing phase, if there is one, began.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Quiet {
    /// Final reads begin after this event of the history.
    index: Option<u32>,
    /// They also begin after this event in the order that treats events with the same timestamp as
    /// concurrent.
    rank: Option<u32>,
    /// The time of that event.
    time: Time,
    /// An update that never ended.
    open: Option<OpId>,
}

impl Quiet {
    /// The beginning of the closing phase, if the history marks it; no key is quiet before.
    pub(super) fn closing(history: &History) -> Quiet {
        let closing = history
            .notes()
            .find(|(_, _, n)| n.f == note::PHASE && n.value.str() == Some("closing"));
        match closing {
            Some((index, time, _)) => Quiet { index: Some(index), time, ..Quiet::default() },
            None => Quiet::default(),
        }
    }

    /// Extends this to the end of these updates.
    pub(super) fn after(self, updates: &[Op<'_>]) -> Quiet {
        let mut quiet = self;
        for op in updates.iter().filter(|op| lives(**op)) {
            let Some(index) = op.res_index() else {
                quiet.open = Some(op.id());
                continue;
            };
            quiet.index = quiet.index.max(Some(index));
            quiet.time = quiet.time.max(op.res_time().unwrap_or_default());
            if op.is_ok() {
                quiet.rank = quiet.rank.max(Some(op.res_rank()));
            }
        }
        quiet
    }

    /// Whether this operation began when the key was quiet. One that is marked as final does not
    /// wait for updates that never end.
    fn before(self, op: Op<'_>) -> bool {
        (self.open.is_none() || op.is_final())
            && self.index.is_none_or(|index| op.id().0 > index)
            && self.rank.is_none_or(|rank| op.inv_rank() > rank)
    }
}

/// The final reads, by replica: the last one of each, and all that are marked as final.
pub(super) type Finals<'k, 'h> = Vec<(Replica, &'k Read<'h>)>;

/// The final reads of a key; missing ones are reported.
pub(super) fn finals<'k, 'h>(
    key: &'k Key<'h>,
    grace: Duration,
    report: &mut Report,
) -> Finals<'k, 'h> {
    let from = key.quiet.time + grace;
    let quiet = |read: &&Read<'_>| key.quiet.before(read.op) && read.op.inv_time() >= from;
    // Reads are sorted by invocation.
    let late = key.reads.iter().filter(quiet);
    let late = late.filter_map(|read| Some((key.replicas.who(read.op)?, read)));
    let (mut finals, mut others): (Finals<'k, 'h>, Finals<'k, 'h>) =
        late.partition(|(_, read)| read.op.is_final());
    // Other reads of their replicas count only if they began after the marked ones had ended.
    let mut ends = FxHashMap::<Replica, u32>::default();
    for (who, read) in &finals {
        for who in [*who, Replica::Any] {
            let end = ends.entry(who).or_default();
            *end = read.op.res_rank().max(*end);
        }
    }
    others.retain(|(who, read)| ends.get(who).is_none_or(|end| *end < read.op.inv_rank()));
    let mut last: FxHashMap<Replica, &Read<'h>> = others.iter().copied().collect();
    let mut there: Vec<Replica> = finals.iter().chain(&others).map(|(who, _)| *who).collect();
    there.sort_unstable();
    there.dedup();
    let is_marked = !finals.is_empty();
    report.marked += finals.len() as u64;
    report.reads += key.reads.len() as u64;
    report.updates += key.updates.iter().filter(|op| op.is_ok()).count() as u64;
    let name = || key.value.as_ref().map(|k| format!("{k}: ")).unwrap_or_default();
    // If two reads overlap, either may be the last.
    let mut unsure = false;
    for (who, read) in &others {
        let Some(other) = last.get(who).copied() else { continue };
        if read.state != other.state && other.op.inv_rank() < read.op.res_rank() {
            last.remove(who);
            unsure = true;
            report.gap(|| {
                let (a, b) = (read.op.id(), other.op.id());
                format!("{}the last reads of {who} overlap and differ ({a}, {b})", name())
            });
        }
    }
    finals.extend(last);
    finals.sort_by_key(|(who, read)| (*who, read.op.row()));
    if !key.updates.iter().any(|op| lives(*op)) {
        return finals;
    }
    let gap = match (key.replicas.missing(&there), key.replicas, &finals[..]) {
        (Some(missing), ..) => Some(no_final_read(key, &missing, grace)),
        (None, Replicas::Unnamed { marked, .. }, _) if is_marked => {
            let count = there.iter().filter(|who| **who != Replica::Any).count();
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
        Some(gap) => report.gap(|| name() + &gap),
        None => report.keys += u64::from(!unsure),
    }
    finals
}

fn no_final_read(key: &Key<'_>, missing: &str, grace: Duration) -> String {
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
pub(super) fn premature<'k, 'h>(key: &'k Key<'h>, grace: Duration) -> Finals<'k, 'h> {
    let is_it = |read: &&Read<'_>| read.op.is_final() && !key.quiet.before(read.op);
    let reads = key.reads.iter().filter(|_| grace.is_zero()).filter(is_it);
    reads.filter_map(|read| Some((key.replicas.who(read.op)?, read))).collect()
}

/// The number of different final states that are compared with each other.
const COMPARED: usize = 64;

/// Reports final reads that differ; if they agree, records how long convergence took.
pub(super) fn agreement(
    key: &Key<'_>,
    finals: &Finals<'_, '_>,
    words: &Words<'_>,
    uncertain: &Uncertain,
    report: &mut Report,
) {
    let mut groups: Vec<(&Read<'_>, Vec<Replica>)> = Vec::new();
    let mut places = FxHashMap::<i64, usize>::default();
    for (who, read) in finals {
        let place = *places.entry(read.state).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, members)) if members.last() == Some(who) => {}
            Some((_, members)) => members.push(*who),
            None => groups.push((read, vec![*who])),
        }
    }
    if let [(agreed, _)] = &groups[..] {
        let behind = |read: &&Read<'_>| read.state != agreed.state && key.quiet.before(read.op);
        let took = key.reads.iter().rev().find(behind).map(|r| r.op.inv_time() - key.quiet.time);
        report.convergence.push(Time::from(took.unwrap_or_default()).0);
    }
    // The mark promises acknowledged updates. Others may take effect during the final reads.
    let is_marked = finals.iter().any(|(_, read)| read.op.is_final());
    let firsts = groups.iter().enumerate().take(COMPARED);
    let mut pairs = firsts.flat_map(|(at, a)| groups[at + 1..].iter().map(move |b| (a, b)));
    let found = pairs.find(|(a, b)| !(is_marked && uncertain.explains(a.0, b.0, words.elements)));
    let Some(((one, ones), (other, others))) = found else {
        report.undecided += u64::from(groups.len() > 1);
        return;
    };
    report.anomaly("divergence", key, || {
        let waited = human(one.op.inv_time().max(other.op.inv_time()) - key.quiet.time);
        let because = format!(
            "{waited} after the last update{} was over, {} read {} ({}) but {} read {} ({}){}",
            super::report::of_key(key),
            joined(ones, "and"),
            words.state(one),
            one.op.id(),
            joined(others, "and"),
            words.state(other),
            other.op.id(),
            words.difference(one, other),
        );
        let says = |(read, members): &(&Read<'_>, Vec<Replica>)| {
            format!("{} ended with {} ({})", joined(members, "and"), words.state(read), read.op)
        };
        let ops = groups.iter().map(|(read, _)| read.op.id()).collect();
        (ops, because, groups.iter().map(says).collect())
    });
}

/// Reads of replicas that had received the same updates must show the same state (strong eventual
/// consistency: Shapiro et al. 2011, definition 2.3).
pub(super) fn same_updates(key: &Key<'_>, report: &mut Report) {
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
            (vec![first.op.id(), read.op.id()], because, Vec::new())
        });
    }
}
