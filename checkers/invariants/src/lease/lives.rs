//! [`Leases`]: what grants, renewals and revocations show of the life of each lease.

use std::cmp::Reverse;
use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::known::Fit;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::objects::{describe, of_key};
use danso_vocab::time::human;
use danso_vocab::{Anomaly, History, Limits, Op, Status, Time, Value};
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
    /// The acknowledged revocation that ended first.
    pub(super) revoked: Option<Op<'h>>,
}

impl<'h> Life<'h> {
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
        let on = |op: Op<'_>| op.node().map_or_else(String::new, |node| format!(" on {node}"));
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
        let mut explain = vec![
            "no client had asked to revoke the lease".to_owned(),
            "this assumes that no node's clock ran fast or jumped forward".to_owned(),
        ];
        if renewed.inv_rank() > op.res_rank() {
            explain.insert(0, "a lease that has ended cannot be renewed".to_owned());
        }
        Anomaly { explain, ..anomaly(key, [op].into_iter().chain(ops), because) }
    }
}

/// All leases that were granted.
#[derive(Default)]
pub(super) struct Leases<'h> {
    lives: Vec<Life<'h>>,
    /// The lease of each attach, by its row.
    attached: FxHashMap<usize, usize>,
    /// The renewals that did not find their lease.
    refusals: Vec<(Op<'h>, usize)>,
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
        let mut by_id = FxHashMap::<Value, usize>::default();
        for op in history.ops() {
            poll_stop(op.row(), limits)?;
            if op.status() == Status::Fail || op.f() == "read" || fit(op) != Fit::Known {
                continue;
            }
            let arg = op.arg();
            if op.f() == "grant" {
                let Some((id, ttl)) = op.ret().zip(ttl(&arg)) else { continue };
                by_id.insert(id.into_owned(), leases.lives.len());
                leases.lives.push(Life {
                    grant: op,
                    ttl,
                    certain: (ttl - ttl / DRIFT_DIVISOR).saturating_sub(tolerance),
                    renewals: Vec::new(),
                    last_attempt: op,
                    revoking: History::NEVER,
                    revoked: None,
                });
                continue;
            }
            let id = arg.get("lease").unwrap_or(&Value::Nil);
            let Some(&lease) = by_id.get(id) else {
                builder.undecided(|| {
                    format!(
                        "{} names the lease {}, which no grant returned",
                        describe(op),
                        brief(id)
                    )
                });
                continue;
            };
            let life = &mut leases.lives[lease];
            match (op.f(), op.ret().and_then(|ret| is_renewed(&ret))) {
                ("renew", Some(true)) => {
                    builder.count("renewals", 1);
                    life.renewals.push(op);
                    life.last_attempt = op;
                }
                ("renew", Some(false)) => leases.refusals.push((op, lease)),
                ("renew", None) => life.last_attempt = op,
                ("revoke", _) => {
                    life.revoking = life.revoking.min(op.inv_rank());
                    let acknowledged = life.revoked.into_iter().chain(op.is_ok().then_some(op));
                    life.revoked = acknowledged.min_by_key(|op| op.res_rank());
                }
                _ => drop(leases.attached.insert(op.row(), lease)),
            }
        }
        builder.count("leases", leases.lives.len() as u64);
        Ok(leases)
    }

    /// Reports renewals that did not find a lease that had to be alive.
    pub(super) fn judge_refusals(&self, builder: &mut FindingBuilder) {
        for &(renew, lease) in &self.refusals {
            let life = &self.lives[lease];
            if life.grant.res_rank() < renew.inv_rank() && life.promise().covers(renew) {
                builder.anomaly("renewal-refused", || {
                    life.ended_early(renew, "found no lease", Vec::new())
                });
            }
        }
    }

    /// The lease that an attach names, if its grant is in the history.
    pub(super) fn of_attach(&self, attach: Op<'_>) -> Option<&Life<'h>> {
        self.attached.get(&attach.row()).map(|lease| &self.lives[*lease])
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
    pub(super) const UNLIMITED: Promise = Promise { time: Time(u64::MAX), rank: History::NEVER };

    /// What both promise.
    pub(super) fn min(self, other: Promise) -> Promise {
        Promise { time: self.time.min(other.time), rank: self.rank.min(other.rank) }
    }

    /// Whether it holds until an operation has ended.
    pub(super) fn covers(self, op: Op<'_>) -> bool {
        op.res_time().is_some_and(|end| end < self.time) && op.res_rank() < self.rank
    }
}
