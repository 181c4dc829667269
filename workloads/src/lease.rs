//! Workload `lease`: each worker attaches a key to a lease, renews the lease, and reads the key.
//!
//! **Holders.** Workers with even numbers renew a lease until they lose it, so that it spans
//! faults. The others renew it a few times. Then they revoke it, let it expire, or move the key to
//! a new lease and revoke the old one. Each key is used once, and no value is attached twice.
//!
//! **The end of a lease.** A lease that is left to expire gets a second key, which must be gone with
//! the first. After a revocation, the holder tries a renewal and an attach through any node.
//!
//! **Nodes.** A holder renews through its home until that does not answer, then through the next
//! node, and now and then returns home. It reads through any node, and likewise moves on. So the
//! renewals stay with a node that acknowledges them, whether or not it can serve reads. A call that
//! times out delays the next renewal: `load.timeout` should be at most a quarter of the TTL.
//!
//! **Closing.** One worker of each node holds a lease briefly and revokes it. The first worker lets
//! one expire as well, unless the TTL is too long for the closing phase.

use std::time::Duration;

use danso_checkers::lease::{Lease, MAX_EXPIRY_DELAY, is_renewed};
use danso_vocab::{
    Call, Checker, Generator, NodeId, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step,
    Value, WorkerInfo, Workload,
};

use crate::closing::RETRY_DELAY;
use crate::closing_round::first_value;
use crate::end_of_run::EndOfRun;
use crate::nodes;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "lease",
    about: "keys that expire although their lease is renewed, or remain after it is revoked",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(Holder::new(params, info)?)),
    closing: |params, info| Ok(Box::new(Holder::new(params, info)?.closing(first_value(params)))),
    checkers: |params| {
        let checker = tolerance(params).map(|it| Box::new(Lease::new(it)) as Box<dyn Checker>);
        checker.into_iter().collect()
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

const OPS: &[OpSpec] = &[
    OpSpec {
        f: "grant",
        about: "{ttl-ms, ttl}: create a lease, whose TTL is given in ms and in seconds; the result \
                is its id",
        reads: false,
    },
    OpSpec {
        f: "attach",
        about: "{lease, value}: write the key, which ends with this lease",
        reads: false,
    },
    OpSpec {
        f: "renew",
        about: "{lease}: restart its TTL; true or the TTL, or false or 0 if there is no such lease",
        reads: false,
    },
    OpSpec { f: "read", about: "the value; nil if there is none", reads: true },
    OpSpec { f: "revoke", about: "{lease}: end the lease and delete its keys", reads: false },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "ttl-ms", about: "the TTL of a lease", default: || 2_000.into() },
    ParamSpec {
        name: "reattach",
        about: "whether keys move from one lease to another",
        default: || true.into(),
    },
    ParamSpec {
        name: "tolerance",
        about: "how much too early a lease may expire, as in \"100ms\"",
        default: || "0ms".into(),
    },
];

fn tolerance(params: &Params) -> Result<Duration, ParamError> {
    params.duration("tolerance")
}

/// The pause between two renewals is the TTL divided by this.
const RENEWALS_PER_TTL: u32 = 8;

/// The greatest number of renewals of a lease that is not kept.
const MAX_RENEWALS: u64 = 10;

/// One renewal in this many returns to the home node.
const RETURN_EVERY: u64 = 50;

/// One renewal in this many is not followed by a read.
const SKIP_READ_EVERY: u64 = 4;

/// The longest TTL whose expiry the closing phase waits for.
const MAX_AWAITED_TTL: Duration = Duration::from_secs(5);

/// What a holder does with a lease after its last renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    Revoke,
    Expire,
    Move,
}

/// The next call of a holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Chooses the next key, and what to do with it.
    Begin,
    Grant,
    Attach,
    /// Revokes the lease from which the key has moved.
    RevokeOld,
    Renew,
    /// Reads between two renewals.
    Read,
    Revoke,
    /// Uses the lease that it has revoked.
    RenewRevoked,
    AttachRevoked,
    /// Attaches a second key before the lease expires, and reads that when the first is gone.
    AttachSecond,
    ReadSecond,
    /// Reads until the key is gone, at most this many times.
    AwaitExpiry(u32),
    /// Renews a lease whose key is gone. That must not succeed; if it does, the lease is revoked.
    RenewExpired,
    /// Reads a key whose lease has ended.
    LastRead,
}

struct Holder {
    info: WorkerInfo,
    ttl: Duration,
    reattach: bool,
    /// In the closing phase, the endings of the leases that are left.
    remaining: Option<Vec<Ending>>,
    stage: Stage,
    pause: Option<Duration>,
    /// The numbers of the current key and of the last value.
    key: u64,
    value: i64,
    lease: Value,
    old_lease: Option<Value>,
    renewals_left: u64,
    ending: Ending,
    /// The node for reads, and that for all other calls.
    read_node: NodeId,
    node: NodeId,
}

impl Holder {
    fn new(params: &Params, info: WorkerInfo) -> Result<Holder, ParamError> {
        let ttl = params.millis("ttl-ms", 10..=600_000)?;
        if tolerance(params)? >= ttl {
            return Err(params.bad("tolerance", "less than the TTL"));
        }
        Ok(Holder {
            info,
            ttl,
            reattach: params.flag("reattach")?,
            remaining: None,
            stage: Stage::Begin,
            pause: None,
            key: 0,
            value: 0,
            lease: Value::Nil,
            old_lease: None,
            renewals_left: 0,
            ending: Ending::Revoke,
            read_node: info.home(),
            node: info.home(),
        })
    }

    fn closing(self, first: i64) -> Holder {
        let expire = (first == 0 && self.info.worker == 0 && self.ttl <= MAX_AWAITED_TTL)
            .then_some(Ending::Expire);
        let revoke = self.info.is_first_at_home().then_some(Ending::Revoke);
        let remaining = Some(expire.into_iter().chain(revoke).collect());
        Holder { remaining, key: first.unsigned_abs(), ..self }
    }

    /// Decides how long the next lease is renewed, and how it ends; false if there is none.
    fn plan(&mut self, rng: &mut Rng) -> bool {
        let endings = [Ending::Revoke, Ending::Expire, Ending::Move];
        let ending = endings[rng.below(2 + u64::from(self.reattach)) as usize];
        (self.renewals_left, self.ending) = match &mut self.remaining {
            Some(remaining) => match remaining.pop() {
                Some(ending) => (1, ending),
                None => return false,
            },
            None if self.info.worker.is_multiple_of(2) => (u64::MAX, ending),
            None => (rng.between(1, MAX_RENEWALS), ending),
        };
        true
    }

    fn interval(&self) -> Duration {
        self.ttl / RENEWALS_PER_TTL
    }

    fn uses_read_node(&self) -> bool {
        matches!(
            self.stage,
            Stage::Read
                | Stage::AwaitExpiry(_)
                | Stage::ReadSecond
                | Stage::LastRead
                | Stage::RenewRevoked
                | Stage::AttachRevoked
        )
    }

    fn await_expiry(&self) -> Stage {
        let reads = (self.ttl + MAX_EXPIRY_DELAY).div_duration_f64(self.interval());
        Stage::AwaitExpiry(reads as u32 + 2)
    }

    /// The stage after a renewal and the read that follows it.
    fn after_round(&mut self) -> Stage {
        if self.renewals_left > 0 {
            self.pause = Some(self.interval());
            return Stage::Renew;
        }
        match self.ending {
            Ending::Revoke => Stage::Revoke,
            Ending::Expire => Stage::AttachSecond,
            Ending::Move => {
                self.old_lease = Some(self.lease.clone());
                Stage::Grant
            }
        }
    }

    /// The stage after a call that succeeded.
    fn after_success(&mut self, result: &Value) -> Stage {
        match self.stage {
            Stage::Grant => {
                self.lease = result.clone();
                Stage::Attach
            }
            Stage::Attach if self.old_lease.is_some() => Stage::RevokeOld,
            Stage::Attach | Stage::RevokeOld => Stage::Renew,
            Stage::Renew if is_renewed(result) == Some(false) => Stage::LastRead,
            Stage::Renew => {
                self.renewals_left = self.renewals_left.saturating_sub(1);
                Stage::Read
            }
            Stage::AttachSecond => self.await_expiry(),
            Stage::AwaitExpiry(_) if result.is_nil() => Stage::ReadSecond,
            Stage::ReadSecond => Stage::RenewExpired,
            Stage::Read if result.is_nil() => Stage::RenewExpired,
            Stage::Read => self.after_round(),
            Stage::RenewExpired if is_renewed(result) != Some(false) => Stage::Revoke,
            // Every call of the closing phase is meant to succeed.
            Stage::Revoke if self.remaining.is_none() => Stage::RenewRevoked,
            Stage::RenewRevoked => Stage::AttachRevoked,
            Stage::Revoke | Stage::AttachRevoked => Stage::LastRead,
            Stage::AwaitExpiry(left) if left > 0 => {
                self.pause = Some(self.interval());
                Stage::AwaitExpiry(left - 1)
            }
            Stage::AwaitExpiry(_) | Stage::RenewExpired | Stage::LastRead | Stage::Begin => {
                Stage::Begin
            }
        }
    }

    /// The stage after a call that did not succeed.
    fn after_failure(&mut self) -> Stage {
        match self.stage {
            // A read must not delay the next renewal any further.
            Stage::Read if self.renewals_left > 0 => Stage::Renew,
            Stage::RevokeOld => Stage::Renew,
            // The lease may have ended, and then every repetition would fail.
            Stage::Attach | Stage::Revoke | Stage::RenewRevoked | Stage::AttachRevoked => {
                Stage::LastRead
            }
            Stage::AttachSecond => self.await_expiry(),
            Stage::RenewExpired => Stage::Begin,
            stage => {
                self.pause = Some(RETRY_DELAY.min(self.interval()) / 2);
                stage
            }
        }
    }
}

impl Generator for Holder {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if self.stage == Stage::Read && self.renewals_left > 0 && rng.chance(1, SKIP_READ_EVERY) {
            self.stage = self.after_round();
        }
        if let Some(pause) = self.pause.take() {
            return Step::Wait(pause);
        }
        let is_closing = self.remaining.is_some();
        if self.stage == Stage::Begin {
            if !self.plan(rng) {
                return Step::Done;
            }
            (self.key, self.stage, self.old_lease) = (self.key + 1, Stage::Grant, None);
            self.node = self.info.home();
            self.read_node = if is_closing { self.node } else { nodes::random(self.info, rng) };
        }
        let on_lease = |f, lease: Value| Call::new(f, Value::from_entries([("lease", lease)]));
        let call = match self.stage {
            Stage::Begin | Stage::Grant => {
                let ms = self.ttl.as_millis() as u64;
                let [ms, seconds] = [ms, ms.div_ceil(1_000)].map(|ttl| Value::Int(ttl as i64));
                Call::new("grant", Value::from_entries([("ttl-ms", ms), ("ttl", seconds)]))
            }
            Stage::Attach | Stage::AttachRevoked | Stage::AttachSecond => {
                self.value += 1;
                let arg = [("lease", self.lease.clone()), ("value", self.value.into())];
                Call::new("attach", Value::from_entries(arg))
            }
            Stage::RevokeOld => {
                self.plan(rng);
                on_lease("revoke", self.old_lease.take().unwrap_or_default())
            }
            Stage::Renew | Stage::RenewExpired | Stage::RenewRevoked => {
                if rng.chance(1, RETURN_EVERY) {
                    (self.node, self.read_node) = (self.info.home(), nodes::random(self.info, rng));
                }
                on_lease("renew", self.lease.clone())
            }
            Stage::Revoke => on_lease("revoke", self.lease.clone()),
            Stage::Read | Stage::AwaitExpiry(_) | Stage::ReadSecond | Stage::LastRead => {
                Call::new("read", ())
            }
        };
        let prefix = if is_closing { "final" } else { "l" };
        let suffix =
            if matches!(self.stage, Stage::AttachSecond | Stage::ReadSecond) { "b" } else { "" };
        Step::Invoke(call.on(format!("{prefix}{}-{}{suffix}", self.info.worker, self.key)))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        if let Outcome::Ok(result) = outcome {
            self.stage = self.after_success(result);
            return;
        }
        let node = if self.uses_read_node() { &mut self.read_node } else { &mut self.node };
        *node = nodes::next(*node, self.info);
        self.stage = self.after_failure();
    }

    fn node(&self) -> Option<NodeId> {
        Some(if self.uses_read_node() { self.read_node } else { self.node })
    }
}

#[cfg(test)]
mod tests;
