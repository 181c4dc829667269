//! [`LeaseLock`]: a leased lock, its fencing tokens, and the resource it guards.
//!
//! **Holding.** A client that acquired a lock certainly holds it from the end of its `acquire`
//! until it begins to release it, or until its lease expires. A lease cannot begin before it is
//! requested, so it lasts at least its duration from the beginning of the `acquire`; clocks that
//! run too fast or too slow by a thousandth are tolerated. It is a violation if two clients
//! certainly hold a lock at the same time; it is not a violation if they merely may.
//!
//! **Tokens** (Kleppmann, *How to do distributed locking*, 2016; Burrows, OSDI 2006 §2.4:
//! sequencers). A lock acquired after another acquisition had ended has a greater token, and no
//! token is issued twice. Tokens are optional: without them a release belongs to the last acquisition
//! of its `owner` or its process, and the verdict says that they were not checked.
//!
//! **The resource** accepts no write with a smaller token than one it has accepted: none that
//! begins after a write with a greater token was acknowledged or read. It is never empty again
//! once it has accepted a write.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{Object, describe, judge_each};
use danso_vocab::sort::SortByU32;
use danso_vocab::words::counted_as;
use danso_vocab::{
    Anomaly, Checker, Evidence, Finding, History, Limits, Op, Process, Status, Time, UnknownCause,
    Value,
};
use rustc_hash::FxHashMap;

use crate::running_max::RunningMax;

#[cfg(test)]
mod tests;

/// Tolerated clock drift: one part in this many.
const DRIFT_DIVISOR: u64 = 1_000;

/// Maximum number of concurrent holders that are stored: more than one is a violation already.
const MAX_HOLDERS: usize = 16;

/// `acquire -> {token}` (fails, or returns `false`, if held; may name its `owner`), `release
/// token`, and on the guarded resource `write {token, value}` and `read -> {token, value}`, where
/// values without a token, except nil, are not judged; the key is the lock. Anomalies:
/// `two-holders`, `token-regression`, `stale-holder-accepted`, `stale-read`. O(n log n), about 40
/// bytes an operation.
#[derive(Clone, Copy, Debug)]
pub struct LeaseLock {
    lease: u64,
}

impl LeaseLock {
    /// A checker for locks with a lease of this many ns; 0 means unlimited.
    pub fn new(lease: u64) -> LeaseLock {
        LeaseLock { lease }
    }
}

impl Checker for LeaseLock {
    fn name(&self) -> &'static str {
        "lock"
    }

    fn decides(&self) -> &'static str {
        "no two clients hold a lock at a time, tokens grow, and the resource refuses smaller ones"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["two-holders", "token-regression", "stale-holder-accepted", "stale-read"]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let mut locks = 0;
        let nothing = "there is no operation of a lock";
        let builder = judge_each(history, KNOWN.names, nothing, &mut |object, builder| {
            locks += 1;
            LockHolds { object, lease: self.lease }.judge(limits, builder)
        });
        let finding = builder.finish(self.name(), |builder| {
            let on = if locks > 1 { format!(" of {locks} locks") } else { String::new() };
            let [acquired, accepted] = ["acquired", "accepted"].map(|name| builder.stat(name));
            let mut reason = format!("{}{on} never had two holders", counted_as(acquired, "acquisition", "acquisitions"));
            if accepted > 0 {
                reason += &format!(
                    ", and the {} never had a smaller token than one before",
                    counted_as(accepted, "accepted write", "accepted writes")
                );
            }
            match builder.stat("without-token") {
                0 => {}
                n if n == acquired => reason += "; fencing tokens were not checked, since no acquire returned one",
                n => {
                    let some = counted_as(n, "acquisition", "acquisitions");
                    reason += &format!("; fencing tokens were not checked for {some} that returned none");
                }
            }
            if accepted == 0 {
                reason += "; the guarded resource was not checked, since it accepted no write with a token";
            }
            reason
        });
        KNOWN.check(history, fit, || finding)
    }
}

const KNOWN: KnownOps = KnownOps {
    names: &["acquire", "release", "write", "read"],
    certain: &["token-regression"],
    before: &["two-holders", "stale-holder-accepted", "stale-read"],
};

/// How an operation fits a lock and the resource it guards.
fn fit(op: Op<'_>) -> Fit {
    match (op.f(), op.ret().as_deref()) {
        ("acquire", Some(Value::Nil | Value::Bool(_) | Value::Int(_)) | None) => Fit::Known,
        ("acquire", Some(ret @ Value::Map(_))) if fenced(ret).is_some() => Fit::Known,
        // Something like `{acquired: false}` may be a refusal.
        ("acquire", Some(Value::Map(map)))
            if !map.contains_key("token") && map.values().all(|it| it.bool() != Some(false)) =>
        {
            Fit::Known
        }
        ("acquire", _) => Fit::Malformed(
            "expected {token} with a number, nil for a lock without tokens, or false if the lock is held",
        ),
        ("release" | "write" | "read", _) => Fit::Known,
        _ => Fit::Unknown,
    }
}

/// The result of an operation, unless it was refused.
fn granted(op: Op<'_>) -> Option<Cow<'_, Value>> {
    op.ret().filter(|ret| ret.bool() != Some(false))
}

/// One acquisition.
#[derive(Clone, Copy)]
struct Hold<'h> {
    acquire: Op<'h>,
    token: Option<i64>,
    /// The rank of its first release, or never.
    released: u32,
    /// The earliest time at which its lease may have expired.
    expiry: Time,
}

/// One lock and the resource it guards.
struct LockHolds<'b, 'h> {
    object: &'b Object<'h>,
    lease: u64,
}

/// The token of an acquisition or a release: `{token: 7, …}` or a bare 7.
fn token(value: &Value) -> Option<i64> {
    value.get("token").unwrap_or(value).int()
}

/// The token that came with a value of the guarded resource: `{token: 7, value: …}`.
fn fenced(value: &Value) -> Option<i64> {
    value.get("token")?.int()
}

impl<'h> LockHolds<'_, 'h> {
    /// Judges one lock.
    fn judge(&self, limits: &Limits, builder: &mut FindingBuilder) -> Result<(), CheckError> {
        let mut holds = self.holds(limits)?;
        builder.count("acquired", holds.len() as u64);
        let without = holds.iter().filter(|hold| hold.token.is_none()).count();
        if without > 0 {
            builder.count("without-token", without as u64);
        }
        if holds.is_empty() {
            let of = self.object.of_key();
            builder.undecided(|| format!("no acquire{of} ever succeeded"));
        }
        self.tokens(&holds, builder);
        holds.sort_by_u32(|hold| hold.acquire.res_rank());
        self.overlaps(&holds, builder);
        self.empty_reads(builder);
        self.resource(limits, builder)
    }

    /// The acquisitions, sorted by invocation, each with its release.
    fn holds(&self, limits: &Limits) -> Result<Vec<Hold<'h>>, CheckError> {
        let mut holds: Vec<Hold<'h>> = Vec::new();
        let mut by_token = FxHashMap::<i64, usize>::default();
        let mut by_process = FxHashMap::<Process, usize>::default();
        let mut by_owner = FxHashMap::<Value, usize>::default();
        for (i, op) in self.object.ops().enumerate() {
            poll_stop(i, limits)?;
            match (op.f(), granted(op)) {
                ("acquire", Some(ret)) => {
                    let (token, begun) = (token(&ret), op.inv_time());
                    let certain = self.lease - self.lease / DRIFT_DIVISOR;
                    let expiry =
                        if self.lease == 0 { u64::MAX } else { begun.0.saturating_add(certain) };
                    by_process.insert(op.process(), holds.len());
                    by_owner.extend(op.arg().get("owner").map(|it| (it.clone(), holds.len())));
                    if let Some(token) = token {
                        by_token.insert(token, holds.len());
                    }
                    let hold =
                        Hold { acquire: op, token, released: History::NEVER, expiry: Time(expiry) };
                    holds.push(hold);
                }
                // Whatever the outcome, the client no longer relied on the lock.
                ("release", _) => {
                    let token = token(&op.arg());
                    let named = op.arg().get("owner").and_then(|owner| by_owner.get(owner));
                    let own = named.or(by_process.get(&op.process())).copied().filter(|own| {
                        token.is_none() || holds[*own].token.is_none() || holds[*own].token == token
                    });
                    let other = token.and_then(|token| by_token.get(&token).copied());
                    if let Some(place) = own.or(other) {
                        let hold = &mut holds[place];
                        hold.released = hold.released.min(op.inv_rank());
                    }
                }
                _ => {}
            }
        }
        Ok(holds)
    }

    /// Checks the tokens of acquisitions, which must be sorted by invocation.
    fn tokens(&self, holds: &[Hold<'h>], builder: &mut FindingBuilder) {
        let mut given = FxHashMap::<i64, Op<'h>>::default();
        let tokens = holds.iter().filter_map(|hold| Some((hold.acquire, hold.token?)));
        let mut greatest = RunningMax::new(tokens.clone().collect());
        for (acquire, token) in tokens {
            let greater = greatest.before(acquire).filter(|(_, max)| *max >= token);
            let twice = given.insert(token, acquire).map(|first| (first, token));
            let Some((other, max)) = twice.or(greater) else { continue };
            builder.anomaly("token-regression", || {
                let (now, before) = (describe(acquire), describe(other));
                let because = match twice {
                    Some(_) => format!("token {token} was given twice, to {before} and to {now}"),
                    None => format!(
                        "{now} got token {token}, but {before} had got {max} before that began"
                    ),
                };
                marks::labelled(
                    self.anomaly(&[acquire, other], because),
                    format_args!("token {token} is not greater than all before"),
                )
            });
        }
    }

    fn anomaly(&self, ops: &[Op<'h>], because: String) -> Anomaly {
        let evidence = ops.iter().map(|op| Evidence::Reasoning(self.interval(*op))).collect();
        Anomaly { evidence, ..self.object.anomaly(ops.iter().copied(), because) }
    }

    /// The interval of an operation as text.
    fn interval(&self, op: Op<'h>) -> String {
        let end = op.res_time().map_or_else(|| "?".to_owned(), |end| end.to_string());
        format!("{} was from {} to {end}", op.id(), op.inv_time())
    }

    /// Reports two clients that hold the lock at the same time; the acquisitions must be sorted by
    /// completion.
    fn overlaps(&self, holds: &[Hold<'h>], builder: &mut FindingBuilder) {
        let mut holders: Vec<Hold<'h>> = Vec::new();
        for hold in holds {
            let (since, rank) =
                (hold.acquire.res_time().unwrap_or_default(), hold.acquire.res_rank());
            holders.retain(|other| rank < other.released && since < other.expiry);
            if since >= hold.expiry {
                continue;
            }
            let other = holders.iter().find(|other| !is_same_client(other.acquire, hold.acquire));
            if let Some(other) = other {
                builder.anomaly("two-holders", || {
                    let lease = match self.lease {
                        0 => String::new(),
                        _ => format!(", whose lease lasts until {} at least", other.expiry),
                    };
                    let lock = self.object.of_key();
                    let because = format!(
                        "{} acquired the lock{lock} at {since} while {} held it since {}{lease}",
                        describe(hold.acquire),
                        describe(other.acquire),
                        other.acquire.res_time().unwrap_or_default(),
                    );
                    let mut anomaly = self.anomaly(&[hold.acquire, other.acquire], because);
                    let earlier = other.acquire.res_time().unwrap_or_default();
                    anomaly
                        .evidence
                        .push(marks::related(other.acquire, format!("granted at {earlier}")));
                    marks::labelled(anomaly, format!("granted at {since}, while it is still held"))
                });
            }
            if holders.len() == MAX_HOLDERS {
                holders.remove(0);
            }
            holders.push(*hold);
        }
    }

    /// Reports the reads that find the guarded resource empty after it has accepted a write.
    fn empty_reads(&self, builder: &mut FindingBuilder) {
        let is_accepted =
            |op: &Op<'_>| op.f() == "write" && granted(*op).and(fenced(&op.arg())).is_some();
        let accepted = self.object.ops().filter(is_accepted);
        let Some(write) = accepted.min_by_key(|op| op.res_rank()) else { return };
        let is_empty = |op: &Op<'_>| op.f() == "read" && op.ret().is_some_and(|ret| ret.is_nil());
        let later = self.object.ops().filter(|op| write.res_rank() < op.inv_rank());
        for read in later.filter(is_empty) {
            builder.anomaly("stale-read", || {
                let (who, before) = (describe(read), describe(write));
                let because =
                    format!("{who} shows nothing, but {before} had been accepted before it began");
                marks::labelled(self.anomaly(&[read, write], because), "empty after a write")
            });
        }
    }

    /// Judges the writes that the guarded resource accepted, and its reads.
    fn resource(&self, limits: &Limits, builder: &mut FindingBuilder) -> Result<(), CheckError> {
        // Accepted writes and reads that show a token.
        let mut ended: Vec<(Op<'h>, i64)> = Vec::new();
        // For each written value, the latest end of a write of it that may have happened.
        let mut written = BTreeMap::<u32, u32>::new();
        for (i, op) in self.object.ops().enumerate() {
            poll_stop(i, limits)?;
            let seen = match (op.f(), granted(op)) {
                ("write", None) if op.is_ok() || op.status() == Status::Fail => {
                    builder.count("refused", 1);
                    None
                }
                ("write", ret) => {
                    let end = written.entry(op.arg_id()).or_default();
                    *end = (*end).max(op.res_rank());
                    let token = ret.and_then(|_| fenced(&op.arg()));
                    builder.count("accepted", u64::from(token.is_some()));
                    token
                }
                ("read", Some(ret)) => fenced(&ret),
                _ => None,
            };
            ended.extend(seen.map(|token| (op, token)));
        }
        let mut greatest = RunningMax::new(ended.clone());
        ended.sort_by_u32(|(op, _)| op.inv_rank());
        for (op, token) in ended {
            let Some((before, max)) = greatest.before(op).filter(|(_, max)| *max > token) else {
                continue;
            };
            let shown = if before.f() == "read" { "read" } else { "accepted" };

            // The value shown may be old, or may have been written since.
            let (name, why) = match op.ret_id().and_then(|id| written.get(&id)) {
                _ if op.f() == "write" => ("stale-holder-accepted", ""),
                Some(ended) if *ended < before.inv_rank() => {
                    ("stale-read", "its value was written before that")
                }
                Some(_) => ("stale-holder-accepted", "its value may have been written after that"),
                None => ("stale-holder-accepted", "no write of its value succeeded"),
            };
            builder.anomaly(name, || {
                let (who, id) = (describe(op), before.id());
                let but = format!("but token {max} had been {shown} ({id}) before it began");
                let because = match op.f() {
                    "write" => format!("{who} with token {token} was accepted, {but}"),
                    _ => format!("{who} shows token {token}, {but}: {why}"),
                };
                marks::labelled(
                    self.anomaly(&[op, before], because),
                    format_args!("token {token}, after token {max}"),
                )
            });
        }
        Ok(())
    }
}

/// Whether two acquisitions are of one client: of one `owner`, if both name one, else of one
/// process. A client continues as another process after an operation that ended as `info`.
fn is_same_client(a: Op<'_>, b: Op<'_>) -> bool {
    match (a.arg().get("owner"), b.arg().get("owner")) {
        (Some(a), Some(b)) => a == b,
        _ => a.process() == b.process(),
    }
}
