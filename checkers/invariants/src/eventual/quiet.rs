//! [`Quiet`]: when the updates of a key are over; the final reads after that, and whether they
//! agree.

use std::time::Duration;

use danso_vocab::event::note;
use danso_vocab::lean::SortOn;
use danso_vocab::time::human;
use danso_vocab::{History, Op, OpId, Process, Time};
use rustc_hash::FxHashMap;

use super::key::{Key, Read, lives};
use super::replicas::{Replica, Replicas};
use super::report::Report;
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

    /// Whether this operation began when the key was quiet.
    fn before(self, op: Op<'_>) -> bool {
        self.open.is_none()
            && self.index.is_none_or(|index| op.id().0 > index)
            && self.rank.is_none_or(|rank| op.inv_rank() > rank)
    }
}

/// The last read of each replica, by replica.
pub(super) type Finals<'k, 'h> = Vec<(Replica, &'k Read<'h>)>;

/// The final reads of a key; missing ones are reported.
pub(super) fn finals<'k, 'h>(
    key: &'k Key<'h>,

    grace: Duration,
    report: &mut Report,
) -> Finals<'k, 'h> {
    let from = key.quiet.time + grace;
    let late = || {
        let quiet = |read: &&Read<'_>| key.quiet.before(read.op) && read.op.inv_time() >= from;
        key.reads.iter().filter(quiet)
    };
    // Reads are sorted by invocation.
    let mut last = FxHashMap::<Replica, &Read<'h>>::default();
    for read in late() {
        if let Some(who) = key.replicas.who(read.op) {
            last.insert(who, read);
        }
    }
    let mut there: Vec<Replica> = last.keys().copied().collect();
    there.sort_unstable();
    report.reads += key.reads.len() as u64;
    report.updates += key.updates.iter().filter(|op| op.is_ok()).count() as u64;
    let name = || key.value.as_ref().map(|k| format!("{k}: ")).unwrap_or_default();
    // If two reads overlap, either may be the last.
    let mut unsure = false;
    for read in late() {
        let Some(who) = key.replicas.who(read.op) else { continue };
        let Some(other) = last.get(&who).copied() else { continue };
        if read.state != other.state && other.op.inv_rank() < read.op.res_rank() {
            last.remove(&who);
            unsure = true;
            report.gap(|| {
                let (of, a, b) = (key.replicas.name(who), read.op.id(), other.op.id());
                format!("{}the last reads of {of} overlap and differ ({a}, {b})", name())
            });
        }
    }
    let mut finals: Finals<'k, 'h> = last.into_iter().collect();
    finals.sort_on(|(who, _)| *who);
    if !key.updates.iter().any(|op| lives(*op)) {
        return finals;
    }
    if let Some(missing) = key.replicas.missing(&there) {
        report.gap(|| match key.quiet.open {
            Some(open) => format!("{}an update ({open}) is still open at the end", name()),
            None => {
                let after = match grace.is_zero() {
                    true => String::new(),
                    false => format!("{} ", human(grace)),
                };
                format!(
                    "{}no read of {missing} succeeded that began {after}after the last update was \
                     over ({})",
                    name(),
                    key.quiet.time
                )
            }
        });
    } else if let (Replicas::Unnamed(least), [(_, last)]) = (key.replicas, &finals[..]) {
        let mut clients = FxHashMap::<Process, i64>::default();
        clients.extend(late().map(|read| (read.op.process(), read.state)));
        let agree = clients.values().filter(|state| **state == last.state).count();
        if agree < *least {
            report.gap(|| {
                format!(
                    "{}no operation names its node, and only {agree} of {least} clients agree \
                     with the last read ({})",
                    name(),
                    last.op.id()
                )
            });
        } else {
            report.keys += 1;
        }
    } else if !unsure {
        report.keys += 1;
    }
    finals
}

/// Reports final reads that differ; if they agree, records how long convergence took.
pub(super) fn agreement(
    key: &Key<'_>,
    finals: &Finals<'_, '_>,

    words: &Words<'_>,
    report: &mut Report,
) {
    let mut groups: Vec<(&Read<'_>, Vec<Replica>)> = Vec::new();
    let mut places = FxHashMap::<i64, usize>::default();
    for (who, read) in finals {
        let place = *places.entry(read.state).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, members)) => members.push(*who),
            None => groups.push((read, vec![*who])),
        }
    }
    match &groups[..] {
        [] => {}
        [(agreed, _)] => {
            let behind = |read: &&Read<'_>| read.state != agreed.state && key.quiet.before(read.op);
            let took =
                key.reads.iter().rev().find(behind).map(|r| r.op.inv_time() - key.quiet.time);
            report.convergence.push(Time::from(took.unwrap_or_default()).0);
        }
        [(one, ones), (other, others), ..] => report.anomaly("divergence", key, || {
            let waited = human(one.op.inv_time().max(other.op.inv_time()) - key.quiet.time);
            let because = format!(
                "{waited} after the last update{} was over, {} read {} ({}) but {} read {} ({}){}",
                super::report::of_key(key),
                key.replicas.names(ones),
                words.state(one),
                one.op.id(),
                key.replicas.names(others),
                words.state(other),
                other.op.id(),
                words.difference(one, other),
            );
            let says = |(read, members): &(&Read<'_>, Vec<Replica>)| {
                let (names, state) = (key.replicas.names(members), words.state(read));
                format!("{names} ended with {state} ({})", read.op)
            };
            let ops = groups.iter().map(|(read, _)| read.op.id()).collect();
            (ops, because, groups.iter().map(says).collect())
        }),
    }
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
