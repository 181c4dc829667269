//! [`Leases`]: what grants, renewals and revocations show of the life of each lease.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::known::Fit;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{describe, of_key};
use danso_vocab::time::human;
use danso_vocab::{Anomaly, Evidence, History, Limits, NodeId, Op, Status, Time, Value};
use rustc_hash::FxHashMap;

use super::parse::{fit, is_renewed, ttl};

/// Tolerated clock drift: one part in this many.
const DRIFT_DIVISOR: u32 = 1_000;

/// One lease.
pub(super) struct Life<'h> {
    pub(super) grant: Op<'h>,
    pub(super) ttl: Duration,
    /// The part of the TTL that is certain.
    certain: Duration,
    /// The acknowledged renewals, by invocation.
    renewals: Vec<Op<'h>>,
    /// The last renewal that may have happened, or the grant.
    pub(super) last_attempt: Op<'h>,
    /// The rank of the invocation of the first revocation that may have happened.
    revoking: u32,
    /// The acknowledged renewals and attaches, by invocation.
    pub(super) uses: Vec<Op<'h>>,
    /// Of the operations that show that it has ended, the one that completed first: a revocation, a
    /// refused renewal, a read that found no key, or another grant of its id.
    pub(super) ended: Option<Op<'h>>,
    /// The same for each node.
    ended_at: BTreeMap<Option<NodeId>, Op<'h>>,
    /// The renewals that are not among `uses`, since their node may not have applied a revocation that
    /// had begun. etcd 3.7 renews a lease without waiting for that.
    lagging: Vec<Op<'h>>,
}

/// The end of a sentence about an operation that began after `by` had shown the end of its lease.
pub(super) fn had_ended(by: Op<'_>) -> String {
    let did = match by.f() {
        "revoke" => "ended its lease".to_owned(),
        "renew" => "found that its lease had ended".to_owned(),
        "grant" => "given the id of its lease to a new one".to_owned(),
        _ => format!(
            "found that key {} of the same lease was gone",
            brief(by.key().unwrap_or_default())
        ),
    };
    format!("{} had {did} before it began", describe(by))
}

fn on(op: Op<'_>) -> String {
    op.node().map_or_else(String::new, |node| format!(" on {node}"))
}

impl<'h> Life<'h> {
    fn new(grant: Op<'h>, ttl: Duration, tolerance: Duration) -> Life<'h> {
        Life {
            grant,
            ttl,
            certain: (ttl - ttl / DRIFT_DIVISOR).saturating_sub(tolerance),
            renewals: Vec::new(),
            last_attempt: grant,
            revoking: History::NEVER,
            uses: Vec::new(),
            ended: None,
            ended_at: BTreeMap::new(),
            lagging: Vec::new(),
        }
    }

    /// Records that it had ended when `op` completed.
    pub(super) fn end_by(&mut self, op: Op<'h>) {
        self.ended = self.ended.filter(|first| first.res_rank() < op.res_rank()).or(Some(op));
        let first = self.ended_at.entry(op.node()).or_insert(op);
        *first = std::cmp::min_by_key(*first, op, |it| it.res_rank());
    }

    /// How long it certainly lives.
    pub(super) fn promise(&self) -> Promise {
        let last = self.renewals.last().unwrap_or(&self.grant);
        Promise { time: last.inv_time() + self.certain, rank: self.revoking }
    }

    /// The grant or renewal that promises the lease to `op`: the last one before the end of `op` if
    /// that suffices, or else the next one.
    pub(super) fn renewal_for(&self, op: Op<'_>) -> Op<'h> {
        let (earlier, later) = self
            .renewals
            .split_at(self.renewals.partition_point(|it| it.inv_rank() < op.res_rank()));
        let last = earlier.last().unwrap_or(&self.grant);
        let suffices = op.res_time() < Some(last.inv_time() + self.certain);
        *later.first().filter(|_| !suffices).unwrap_or(last)
    }

    /// The anomaly of `op`, which shows that the lease had ended. `more` belong to it as well.
    pub(super) fn ended_early(&self, op: Op<'h>, what: &str, more: Vec<Op<'h>>) -> Anomaly {
        let (renewed, key) = (self.renewal_for(op), op.key().map(|key| key.into_owned()));
        let because = format!(
            "{}{} {what} at {}, but the lease{} had to live until {}: its TTL is {}, and {}{} \
             began at {} and succeeded",
            describe(op),
            on(op),
            op.res_time().unwrap_or_default(),
            of_key(key.as_ref()),
            renewed.inv_time() + self.ttl,
            human(self.ttl),
            describe(renewed),
            on(renewed),
            renewed.inv_time(),
        );
        let mut ops: Vec<_> = [renewed, self.grant].into_iter().chain(more).collect();
        ops.sort_by_key(|op| Reverse(op.row()));
        ops.dedup_by_key(|op| op.row());
        let mut facts = vec![
            "no client had asked to revoke the lease".to_owned(),
            "this assumes that no node's clock ran fast or jumped forward".to_owned(),
        ];
        if renewed.inv_rank() > op.res_rank() {
            facts.insert(0, "a lease that has ended cannot be renewed".to_owned());
        }
        let evidence = facts.into_iter().map(Evidence::Text).collect();
        Anomaly { evidence, ..anomaly(key, [op].into_iter().chain(ops), because) }
    }
}

/// All leases that were granted.
#[derive(Default)]
pub(super) struct Leases<'h> {
    pub(super) lives: Vec<Life<'h>>,
    /// The lease of each attach, by its row.
    attached: FxHashMap<usize, usize>,
    /// The renewals that did not find their lease.
    refusals: Vec<(Op<'h>, usize)>,
    /// The leases with each id, by the invocations of their grants.
    by_id: BTreeMap<Value, Vec<usize>>,
}

impl<'h> Leases<'h> {
    /// Collects the leases.
    ///
    /// # Errors
    /// If time is up.
    pub(super) fn collect(
        history: &'h History,
        tolerance: Duration,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<Leases<'h>, CheckError> {
        let mut leases = Leases::default();
        let known =
            || history.ops().filter(|op| op.status() != Status::Fail && fit(*op) == Fit::Known);
        for op in known().filter(|op| op.f() == "grant") {
            let Some((id, ttl)) = op.ret().zip(ttl(&op.arg())) else { continue };
            leases.by_id.entry(id.into_owned()).or_default().push(leases.lives.len());
            leases.lives.push(Life::new(op, ttl, tolerance));
        }
        let nodes: BTreeSet<_> = history.ops().filter_map(Op::node).collect();
        let (eras, mut refusals) = (leases.eras(), Vec::new());
        for (nth, op) in known().filter(|op| !matches!(op.f(), "grant" | "read")).enumerate() {
            poll_stop(nth, limits)?;
            let arg = op.arg();
            let id = arg.get("lease").unwrap_or(&Value::Nil);
            let all = leases.by_id.get(id).map_or(&[][..], Vec::as_slice);
            let begun = &all[..all.partition_point(|it| eras[*it].start < op.res_rank())];
            let meant = &begun[begun.partition_point(|it| eras[*it].end < op.inv_rank())..];
            for lease in meant.iter().filter(|_| op.f() == "revoke") {
                let life = &mut leases.lives[*lease];
                life.revoking = life.revoking.min(op.inv_rank());
            }
            let &[lease] = meant else {
                if meant.is_empty() {
                    let (who, id) = (describe(op), brief(id));
                    builder.undecided(|| {
                        format!("{who} names the lease {id}, which no grant returned")
                    });
                } else {
                    builder.count("ambiguous", 1);
                }
                continue;
            };
            let life = &mut leases.lives[lease];
            // Timestamps that are equal leave open whether the lease existed yet.
            let follows_grant = life.grant.res_rank() < op.inv_rank();
            match (op.f(), op.ret().and_then(|ret| is_renewed(&ret))) {
                ("renew", Some(true)) => {
                    builder.count("renewals", 1);
                    life.renewals.push(op);
                    let may_lag = nodes.len() > 1 && life.revoking < op.inv_rank();
                    let list = if may_lag { &mut life.lagging } else { &mut life.uses };
                    list.push(op);
                    life.last_attempt = op;
                }
                ("renew", Some(false)) => refusals.extend(follows_grant.then_some((op, lease))),
                ("renew", None) => life.last_attempt = op,
                ("revoke", _) if op.is_ok() => life.end_by(op),
                ("revoke", _) => {}
                _ => {
                    life.uses.extend(op.is_ok().then_some(op));
                    leases.attached.insert(op.row(), lease);
                }
            }
        }
        builder.count("leases", leases.lives.len() as u64);
        Ok(Leases { refusals, ..leases })
    }

    /// For each lease, the ranks between which its id may mean it: until a later grant has returned
    /// that id. Both bounds ascend among the leases of an id.
    fn eras(&self) -> Vec<Range<u32>> {
        let mut eras = vec![0..0; self.lives.len()];
        let grant = |lease: &usize| self.lives[*lease].grant;
        for all in self.by_id.values() {
            let mut end = 0;
            for lease in all {
                let next = all.partition_point(|it| grant(it).inv_rank() < grant(lease).res_rank());
                end = end.max(all.get(next).map_or(History::NEVER, |it| grant(it).res_rank()));
                eras[*lease] = grant(lease).inv_rank()..end;
            }
        }
        eras
    }

    /// Reports grants and renewals that did not find a lease that had to be alive. The others show
    /// that it has ended.
    pub(super) fn judge_endings(&mut self, builder: &mut FindingBuilder) {
        for &(renew, lease) in &self.refusals {
            let life = &mut self.lives[lease];
            if life.promise().covers(renew) {
                builder.anomaly("renewal-refused", || {
                    life.ended_early(renew, "found no lease", Vec::new())
                });
            } else {
                life.end_by(renew);
            }
        }
        for (id, all) in &self.by_id {
            for pair in all.windows(2) {
                let (old, new) = (&self.lives[pair[0]], &self.lives[pair[1]]);
                let grant = new.grant;
                if grant.inv_rank() < old.grant.res_rank() && !new.promise().covers(old.grant) {
                    builder.count("ambiguous", 1);
                } else if old.promise().covers(grant) {
                    builder.anomaly("duplicate-id", || {
                        let because = format!(
                            "{} returned the id {}, but the lease of {} has that id and had to be alive",
                            describe(grant),
                            brief(id),
                            describe(old.grant)
                        );
                        let renewal = Some(old.renewal_for(grant)).filter(|op| op.f() == "renew");
                        anomaly(None, [grant, old.grant].into_iter().chain(renewal), because)
                    });
                } else {
                    self.lives[pair[0]].end_by(grant);
                }
            }
        }
    }

    /// Reports renewals and attaches that succeeded after their lease had ended. A node that has not
    /// shown the end may renew a revoked lease for one TTL.
    pub(super) fn judge_uses(&self, builder: &mut FindingBuilder) {
        for life in &self.lives {
            let Some(by) = life.ended else { continue };
            let follows = |(op, by): &(Op<'h>, Op<'h>)| by.res_rank() < op.inv_rank();
            let mut wrong = life.uses.iter().map(|op| (*op, by)).find(follows);
            for op in life.lagging.iter().copied().filter(|op| follows(&(*op, by))) {
                builder.count("renewed-after-revoke", 1);
                let is_late = by.res_time().is_some_and(|end| end + life.ttl < op.inv_time());
                let by = if is_late { Some(&by) } else { life.ended_at.get(&op.node()) };
                wrong = wrong.or(by.map(|by| (op, *by)).filter(follows));
            }
            if let Some((op, by)) = wrong {
                builder.anomaly("ended-lease-accepted", || {
                    let because =
                        format!("{}{} succeeded, but {}", describe(op), on(op), had_ended(by));
                    anomaly(op.key().map(|key| key.into_owned()), [op, by, life.grant], because)
                });
            }
        }
    }

    /// The lease that an attach names, if that is known.
    pub(super) fn of_attach(&self, attach: Op<'_>) -> Option<usize> {
        self.attached.get(&attach.row()).copied()
    }
}

/// A lease is alive before this time and before the event of this rank.
#[derive(Clone, Copy)]
pub(super) struct Promise {
    pub(super) time: Time,
    pub(super) rank: u32,
}

impl Promise {
    pub(super) const NONE: Promise = Promise { time: Time::ZERO, rank: 0 };

    /// What both promise.
    pub(super) fn min(self, other: Promise) -> Promise {
        Promise { time: self.time.min(other.time), rank: self.rank.min(other.rank) }
    }

    /// Whether it holds until an operation has ended.
    pub(super) fn covers(self, op: Op<'_>) -> bool {
        op.res_time().is_some_and(|end| end < self.time) && op.res_rank() < self.rank
    }
}
