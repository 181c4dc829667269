//! One key, and the leases to which it is attached.
//!
//! An attach has taken effect when it is acknowledged, or when a read that shows its value ends.

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{Object, describe, retyped, type_mismatch};
use danso_vocab::sort::SortByU32;
use danso_vocab::time::human;
use danso_vocab::{Anomaly, History, Limits, Op, Status, Value};
use rustc_hash::FxHashMap;

use super::MAX_EXPIRY_DELAY;
use super::lives::{Leases, Promise, had_ended};

/// An attach that may have happened.
pub(super) struct Attach<'h> {
    pub(super) op: Op<'h>,
    /// The first read to end that shows its effect, if that ends before it; otherwise `op`.
    witness: Op<'h>,
    pub(super) lease: Option<usize>,
}

impl<'h> Attach<'h> {
    fn span(&self) -> Span<'h> {
        Span { op: self.op, witness: self.witness }
    }
}

/// An operation that takes effect between its invocation and the completion of `witness`.
#[derive(Clone, Copy)]
struct Span<'h> {
    op: Op<'h>,
    witness: Op<'h>,
}

impl<'h> Span<'h> {
    /// [`History::NEVER`] if it is not known to have taken effect.
    fn end(self) -> u32 {
        self.witness.res_rank()
    }

    /// The operation, and the witness if that is another one.
    fn ops(self) -> Vec<Op<'h>> {
        if self.witness.id() == self.op.id() { vec![self.op] } else { vec![self.op, self.witness] }
    }
}

/// The attaches and the successful reads of a key, by invocation.
pub(super) struct Key<'b, 'h> {
    object: &'b Object<'h>,
    pub(super) attaches: Vec<Attach<'h>>,
    pub(super) reads: Vec<Op<'h>>,
    by_value: FxHashMap<Value, Vec<usize>>,
}

impl<'b, 'h> Key<'b, 'h> {
    /// # Errors
    /// If time is up.
    pub(super) fn new(
        object: &'b Object<'h>,
        leases: &Leases<'h>,
        limits: &Limits,
    ) -> Result<Key<'b, 'h>, CheckError> {
        let mut key =
            Key { object, attaches: Vec::new(), reads: Vec::new(), by_value: FxHashMap::default() };
        for op in object.ops() {
            poll_stop(op.row(), limits)?;
            if op.f() == "read" {
                key.reads.extend(op.is_ok().then_some(op));
            } else if op.status() != Status::Fail {
                if let Some(value) = op.arg().get("value").filter(|value| !value.is_nil()) {
                    key.by_value.entry(value.clone()).or_default().push(key.attaches.len());
                }
                key.attaches.push(Attach { op, witness: op, lease: leases.of_attach(op) });
            }
        }
        for read in &key.reads {
            if let &[only] = key.sources(*read)
                && read.res_rank() < key.attaches[only].witness.res_rank()
            {
                key.attaches[only].witness = *read;
            }
        }
        Ok(key)
    }

    /// The attaches of the value of a read that began before it ended.
    pub(super) fn sources(&self, read: Op<'_>) -> &[usize] {
        let all =
            self.by_value.get(&*read.ret().unwrap_or_default()).map_or(&[][..], Vec::as_slice);
        &all[..all.partition_point(|it| self.attaches[*it].op.inv_rank() < read.res_rank())]
    }

    /// The attaches that are known to have taken effect.
    fn effective(&self) -> Vec<Span<'h>> {
        self.attaches.iter().map(|it| it.span()).filter(|it| it.witness.is_ok()).collect()
    }

    /// Reports a key that was gone too early. If it was gone later, its lease has ended.
    pub(super) fn judge_lifetimes(&self, leases: &mut Leases<'h>, builder: &mut FindingBuilder) {
        let replacements = FirstToEnd::new(self.effective());
        let first = replacements.after(None);
        // An attach may be the last one for a read if it began before the read ended, and was not
        // certainly replaced before the read began. The sweep goes backwards in time.
        let replaced = |attach: &Attach<'h>| {
            replacements.after(Some(attach.span())).map_or(History::NEVER, Span::end)
        };
        let mut waiting: Vec<_> = self.attaches.iter().map(replaced).zip(0_usize..).collect();
        waiting.sort_unstable();
        let mut promises = PrefixMin::new(self.attaches.len());
        let (mut early, mut has_expired) = (Vec::new(), false);
        for read in self.reads.iter().rev().copied() {
            while let Some((_, i)) = waiting.pop_if(|(replaced, _)| *replaced >= read.inv_rank()) {
                let lease = self.attaches[i].lease;
                promises.lower(
                    i,
                    (lease.map_or(Promise::NONE, |it| leases.lives[it].promise()), lease),
                );
            }
            if first.is_none_or(|first| first.end() >= read.inv_rank()) {
                continue;
            }
            let begun = self.attaches.partition_point(|it| it.op.inv_rank() < read.res_rank());
            let Some((promise, lease)) = promises.of_first(begun) else { continue };
            match (promise.covers(read), is_absent(read)) {
                (true, true) => early.push(read),
                (true, false) => builder.count("promised", 1),
                (false, true) => {
                    has_expired |= read.res_rank() < promise.rank;
                    if let Some(lease) = lease {
                        leases.lives[lease].end_by(read);
                    }
                }
                (false, false) => {}
            }
        }
        builder.count("expired", has_expired.into());
        // Later reads of the key show the same loss again.
        if let Some(read) = early.pop() {
            builder.anomaly("early-expiry", || self.early_expiry(read, leases, &replaced));
        }
    }

    fn early_expiry(
        &self,
        read: Op<'h>,
        leases: &Leases<'h>,
        replaced: &dyn Fn(&Attach<'h>) -> u32,
    ) -> Anomaly {
        let begun = self.attaches.iter().filter(|it| it.op.inv_rank() < read.res_rank());
        let possible = begun.filter(|it| replaced(it) >= read.inv_rank());
        let mut possible: Vec<_> =
            possible.filter_map(|it| Some((it.span(), &leases.lives[it.lease?]))).collect();
        possible.sort_by_key(|(_, life)| life.promise().time);
        let others = possible
            .iter()
            .flat_map(|(it, life)| [it.op, it.witness, life.renewal_for(read), life.grant]);
        possible[0].1.ended_early(read, "found no key", others.collect())
    }

    /// Reports reads that show a value that the key cannot have.
    ///
    /// # Errors
    /// If values are recorded in two forms.
    pub(super) fn judge_values(
        &self,
        leases: &Leases<'h>,
        builder: &mut FindingBuilder,
    ) -> Result<(), CheckError> {
        let absent = self.reads.iter().copied().filter(|read| is_absent(*read));
        let absent = absent.map(|op| Span { op, witness: op });
        let endings = FirstToEnd::new(self.effective().into_iter().chain(absent).collect());
        for read in self.reads.iter().copied().filter(|read| !is_absent(*read)) {
            let value = read.ret().unwrap_or_default();
            let shows = || format!("{} shows {}", self.object.describe(read), brief(&value));
            let attach = match self.sources(read) {
                [only] => &self.attaches[*only],
                [] => {
                    if let Some(written) =
                        retyped(&value).filter(|it| self.by_value.contains_key(it))
                    {
                        return Err(CheckError::Input(type_mismatch(read, &value, &written)));
                    }
                    builder.anomaly("unexpected-value", || {
                        let because = format!("{}, which no client had attached", shows());
                        self.object.anomaly([read], because)
                    });
                    continue;
                }
                _ => {
                    builder.undecided(|| {
                        format!("{}, which was attached twice: use each value once", shows())
                    });
                    continue;
                }
            };
            let life = attach.lease.map(|it| &leases.lives[it]);
            let precedes = |op: &Op<'h>| op.res_rank() < read.inv_rank();
            let ending = endings.after(Some(attach.span())).filter(|it| precedes(&it.witness));
            let ended = life.and_then(|it| it.ended).filter(precedes);
            if let Some((life, by)) =
                life.zip(ended.filter(|by| by.f() != "read" || ending.is_none()))
            {
                builder.anomaly("key-outlived-lease", || {
                    let because = format!("{}, but {}", shows(), had_ended(by));
                    self.object.anomaly([read, by, attach.op, life.grant], because)
                });
            } else if let Some(ending) = ending {
                builder.anomaly("stale-read", || {
                    let did = if ending.op.f() == "read" { "found no key" } else { "replaced it" };
                    let (shows, by) = (shows(), describe(ending.op));
                    let because = format!("{shows}, but {by} had {did} before it began");
                    self.object
                        .anomaly([vec![read], ending.ops(), attach.span().ops()].concat(), because)
                });
            } else if let Some(life) = life
                && self.reads.last().is_some_and(|last| last.id() == read.id())
            {
                let since = life.last_attempt.res_time().unwrap_or(read.inv_time());
                if since + life.ttl + MAX_EXPIRY_DELAY < read.inv_time() {
                    builder.undecided(|| {
                        format!(
                            "{} at {}, although its lease of {} was last renewed at {since}: it \
                             may never expire",
                            shows(),
                            read.inv_time(),
                            human(life.ttl)
                        )
                    });
                }
            }
        }
        Ok(())
    }
}

/// Whether a read found no key.
pub(super) fn is_absent(read: Op<'_>) -> bool {
    read.ret().is_some_and(|value| value.is_nil())
}

/// The weakest promise of some attaches, and their lease if all have the same one.
type Weakest = (Promise, Option<usize>);

fn weaker(one: Weakest, other: Weakest) -> Weakest {
    (one.0.min(other.0), one.1.filter(|_| one.1 == other.1))
}

/// A Fenwick tree of the weakest promise in each prefix.
struct PrefixMin(Vec<Option<Weakest>>);

impl PrefixMin {
    fn new(len: usize) -> PrefixMin {
        PrefixMin(vec![None; len])
    }

    fn lower(&mut self, mut position: usize, new: Weakest) {
        while let Some(node) = self.0.get_mut(position) {
            *node = Some(node.map_or(new, |old| weaker(old, new)));
            position |= position + 1;
        }
    }

    fn of_first(&self, count: usize) -> Option<Weakest> {
        let counts = std::iter::successors(Some(count), |it| Some(it & it.checked_sub(1)?));
        counts.filter_map(|count| self.0[count.checked_sub(1)?]).reduce(weaker)
    }
}

/// Finds the span that ends first among those that begin after another one has ended.
struct FirstToEnd<'h>(Vec<(u32, Span<'h>)>);

impl<'h> FirstToEnd<'h> {
    fn new(mut spans: Vec<Span<'h>>) -> FirstToEnd<'h> {
        spans.sort_by_u32(|it| it.op.inv_rank());
        let mut suffixes: Vec<_> = spans.into_iter().map(|it| (it.op.inv_rank(), it)).collect();
        for i in (1..suffixes.len()).rev() {
            if suffixes[i].1.end() < suffixes[i - 1].1.end() {
                suffixes[i - 1].1 = suffixes[i].1;
            }
        }
        FirstToEnd(suffixes)
    }

    /// With `None`, the first of all. Nothing begins after a span that never ends.
    fn after(&self, span: Option<Span<'_>>) -> Option<Span<'h>> {
        let begun = self.0.partition_point(|(rank, _)| span.is_some_and(|it| *rank <= it.end()));
        self.0.get(begun).map(|(_, it)| *it)
    }
}
