//! Workload `lock`: clients acquire lease locks, write to the resources they guard, and release
//! them.
//!
//! **Holders.** A worker that acquired a lock writes with its token a few times and releases it;
//! one in ten holders never releases. Of 100 holders, `linger` wait until their lease has certainly
//! expired and then write, as a client does after a long pause: only the resource can reject that
//! write.
//!
//! **When a holder stops.** With `held-until = "lease"` a holder takes into account that its lease
//! may expire, and no longer counts as a holder after that. With `"release"` it relies on its lock
//! until it releases it, as most programs do, and it always releases it: so a holder that lingers
//! and the client that acquired the lock in the meantime are two holders.
//!
//! **Simpler locks.** `mix` may leave out `write`, `read` and, if leases expire, `release`. If
//! `acquire` returns no token, the argument of `release` is `{owner}`.
//!
//! **Values.** Worker *w* of *n* writes *w*, *w* + *n*, *w* + 2*n*…, each to the resource with the
//! same name as its lock.

use std::time::Duration;

use danso_checkers::locks::LeaseLock;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::closing::FinalReads;
use crate::end_of_run::EndOfRun;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "lock",
    about: "two holders of a lock, decreasing fencing tokens, accepted writes with an old token",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(LockGenerator::new(params, info)?)),
    closing: |params, info| {
        let load = LockGenerator::new(params, info)?;
        let calls = match load.reads {
            // The others may still be held.
            0 => vec![load.acquire(lock(load.locks))],
            _ => (0..load.locks).map(|n| Call::new("read", ()).on(lock(n))).collect(),
        };
        Ok(Box::new(FinalReads::new(info, calls)))
    },
    checkers: |params| {
        let lease = match may_skip_release(params) {
            Ok(true) => lease(params).unwrap_or_default().as_nanos(),
            // 0: held until it is released.
            _ => 0,
        };
        vec![Box::new(LeaseLock::new(u64::try_from(lease).unwrap_or(u64::MAX)))]
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

const OPS: &[OpSpec] = &[
    OpSpec {
        f: "acquire",
        about: "{owner ttl-ms}: take the lock: its fencing token, true without one, false if it is busy",
        reads: false,
    },
    OpSpec {
        f: "release",
        about: "release the lock with this token; {owner} if there is none",
        reads: false,
    },
    OpSpec {
        f: "write",
        about: "{token value}: write to the resource that the lock protects",
        reads: false,
    },
    OpSpec { f: "read", about: "{token value} of the protected resource", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "locks", about: "locks in use", default: || 4.into() },
    ParamSpec {
        name: "lease-ms",
        about: "the lease: how long a lock is held if it is not released",
        default: || 1_000.into(),
    },
    ParamSpec {
        name: "linger",
        about: "percentage of holders that write after their lease has expired",
        default: || 20.into(),
    },
    ParamSpec {
        name: "held-until",
        about: "when clients stop using a lock: when its `lease` expires, or only at its `release`",
        default: || "lease".into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to acquire and to read, relative to each other; holders write and release unless that is 0",
        default: default_mix,
    },
];

fn default_mix() -> Value {
    let weights = [("acquire", 2), ("release", 1), ("write", 1), ("read", 1)];
    Value::from_entries(weights.map(|(f, weight)| (f, Value::Int(weight))))
}

/// How long a holder that does not write keeps its lock, at most.
const MAX_HOLD_TIME: Duration = Duration::from_millis(50);

fn lock(number: u64) -> Value {
    Value::Str(format!("l{number}"))
}

fn locks(params: &Params) -> Result<u64, ParamError> {
    params.int("locks", 1..=10_000).map(|locks| locks as u64)
}

fn lease(params: &Params) -> Result<Duration, ParamError> {
    params.millis("lease-ms", 1..=600_000)
}

/// Whether holders may skip the release, so that the lock is freed only when the lease expires.
fn may_skip_release(params: &Params) -> Result<bool, ParamError> {
    match params.get("held-until").str() {
        Some("lease") => Ok(true),
        Some("release") => Ok(false),
        _ => Err(mix::bad(params, "held-until", "`lease` or `release`")),
    }
}

/// The next action of a holder.
#[derive(Clone, Copy, Debug)]
enum HolderAction {
    /// Wait until the lease has expired.
    Linger,
    /// Keep the lock for a moment.
    Hold,
    /// Write this many times.
    Write(u64),
    /// Release the lock.
    Release,
}

/// A lock that this worker acquired.
struct HeldLock {
    lock: Value,
    token: Option<i64>,
    plan: HolderAction,
}

struct LockGenerator {
    locks: u64,
    lease: Duration,
    linger: u64,
    may_skip_release: bool,
    /// The weights of `acquire` and `read`.
    acquires: u64,
    reads: u64,
    releases: bool,
    writes: bool,
    owner: Value,
    value: i64,
    step: i64,
    held: Option<HeldLock>,
    /// The lock that was just acquired, and its token.
    got: Option<(Value, Option<i64>)>,
    /// The same for the last one, until its release has been invoked.
    unreleased: Option<(Value, Option<i64>)>,
}

impl LockGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<LockGenerator, ParamError> {
        let weights = mix::weights(params, OPS)?;
        let [acquires, releases, writes, reads] = std::array::from_fn(|op| weights[op]);
        if acquires == 0 {
            return Err(mix::bad(params, "mix", "a map in which `acquire` is not 0"));
        }
        if releases == 0 && !may_skip_release(params)? {
            let want = "a map in which `release` is not 0, since held-until is `release`";
            return Err(mix::bad(params, "mix", want));
        }
        Ok(LockGenerator {
            acquires,
            reads,
            releases: releases > 0,
            writes: writes > 0,
            locks: locks(params)?,
            lease: lease(params)?,
            linger: params.int("linger", 0..=100)? as u64,
            may_skip_release: may_skip_release(params)?,
            owner: format!("w{}", info.worker).into(),
            value: info.worker.into(),
            step: info.workers.max(1).into(),
            held: None,
            got: None,
            unreleased: None,
        })
    }

    fn acquire(&self, lock: Value) -> Call {
        let ttl = i64::try_from(self.lease.as_millis()).unwrap_or(i64::MAX);
        let arg = Value::from_entries([("owner", self.owner.clone()), ("ttl-ms", ttl.into())]);
        Call::new("acquire", arg).on(lock)
    }

    fn release(&self, lock: Value, token: Option<i64>) -> Call {
        let owner = || Value::from_entries([("owner", self.owner.clone())]);
        Call::new("release", token.map_or_else(owner, Value::Int)).on(lock)
    }

    /// What a holder does when it has finished. One whose lock has no token may not expire, so it
    /// always releases it.
    fn finish(&self, token: Option<i64>, rng: &mut Rng) -> Option<HolderAction> {
        let releases =
            self.releases && (!self.may_skip_release || token.is_none() || rng.chance(9, 10));
        releases.then_some(HolderAction::Release)
    }

    fn write(&mut self, lock: Value, token: Option<i64>) -> Step {
        self.value += self.step;
        let token = token.map_or(Value::Nil, Value::Int);
        let arg = Value::from_entries([("token", token), ("value", self.value.into())]);
        Step::Invoke(Call::new("write", arg).on(lock))
    }
}

impl Generator for LockGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some((lock, token)) = self.got.take() {
            let lingers = rng.chance(self.linger, 100);
            let plan = match (lingers, self.writes) {
                (true, _) => HolderAction::Linger,
                (false, true) => HolderAction::Write(rng.between(1, 3)),
                (false, false) => HolderAction::Hold,
            };
            self.held = Some(HeldLock { lock, token, plan });
        }
        let Some(HeldLock { lock, token, plan }) = self.held.take() else {
            let lock = lock(rng.shared_in_burst(|rng| rng.below(self.locks)));
            if rng.chance(self.reads, self.reads + self.acquires) {
                return Step::Invoke(Call::new("read", ()).on(lock));
            }
            return Step::Invoke(self.acquire(lock));
        };
        match plan {
            HolderAction::Linger => {
                let next = if self.writes {
                    Some(HolderAction::Write(1))
                } else {
                    self.finish(token, rng)
                };
                self.held = next.map(|plan| HeldLock { lock, token, plan });
                Step::Wait(self.lease + self.lease / 4)
            }
            HolderAction::Hold => {
                self.held = self.finish(token, rng).map(|plan| HeldLock { lock, token, plan });
                Step::Wait(MAX_HOLD_TIME.min(self.lease / 4) * rng.between(1, 10) as u32 / 10)
            }
            HolderAction::Write(times) => {
                let next = match times {
                    2.. => Some(HolderAction::Write(times - 1)),
                    _ => self.finish(token, rng),
                };
                self.held = next.map(|plan| HeldLock { lock: lock.clone(), token, plan });
                self.write(lock, token)
            }
            HolderAction::Release => Step::Invoke(self.release(lock, token)),
        }
    }

    // One that relies on its lock until it releases it must not keep it while its lease may expire.
    fn wind_down(&mut self) -> Option<Call> {
        let (lock, token) = self.unreleased.take().filter(|_| !self.may_skip_release)?;
        (self.got, self.held) = (None, None);
        Some(self.release(lock, token))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        match (&*call.f, outcome) {
            ("acquire", Outcome::Ok(ret)) if ret.bool() != Some(false) => {
                let token = ret.get("token").unwrap_or(ret).int();
                self.got = call.key.clone().map(|lock| (lock, token));
                self.unreleased.clone_from(&self.got);
            }
            ("release", _) => self.unreleased = None,
            // After a write that failed or has an unknown outcome the worker does not write again.
            // With `held-until = "release"`, or without a token, it still releases the lock.
            ("write", Outcome::Fail(_) | Outcome::Info(_)) => {
                let expires = |held: &HeldLock| self.may_skip_release && held.token.is_some();
                self.held = self.held.take().filter(|held| self.releases && !expires(held));
                self.held.iter_mut().for_each(|held| held.plan = HolderAction::Release);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn holders_write_by_their_token_and_some_when_it_is_too_late() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 1, workers: 4, nodes: 3 };
        let mut load = (WORKLOAD.generator)(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let (mut token, mut lingered, mut released, mut acquired) = (0, 0, 0, 0);
        for _ in 0..2_000 {
            let call = match load.next(&mut rng) {
                Step::Invoke(call) => call,
                Step::Wait(time) => {
                    assert!(time > Duration::from_secs(1));
                    lingered += 1;
                    continue;
                }
                Step::Done => panic!("the load never ends"),
            };
            let outcome = match &*call.f {
                "acquire" => {
                    (token, acquired) = (token + 7, acquired + 1);
                    Outcome::Ok(Value::from_entries([("token", token.into())]))
                }
                "write" => {
                    assert_eq!(call.arg.get("token"), Some(&Value::Int(token)));
                    assert_eq!(call.arg.get("value").and_then(Value::int).unwrap() % 4, 1);
                    Outcome::Ok(Value::Nil)
                }
                "release" => {
                    assert_eq!(call.arg, Value::Int(token));
                    released += 1;
                    Outcome::Ok(Value::Nil)
                }
                _ => Outcome::Ok(Value::Nil),
            };
            load.observe(&call, &outcome);
        }
        assert!(acquired > 300 && released > acquired * 8 / 10, "{released} of {acquired}");
        assert!((acquired / 10..acquired / 3).contains(&lingered), "{lingered} of {acquired}");
    }

    #[test]
    fn a_lock_without_tokens_and_resource_is_acquired_and_released() {
        let mix = Value::from_entries([("acquire", 1.into()), ("release", 1.into())]);
        let params = Params::complete(PARAMS, &[("mix".to_owned(), mix)].into()).unwrap();
        let info = WorkerInfo { worker: 0, workers: 2, nodes: 3 };
        let mut load = (WORKLOAD.generator)(&params, info).unwrap();
        let (mut rng, mut held, mut released) = (Rng::new(7), None, 0);
        for made in 0..1_000 {
            let Step::Invoke(call) = load.next(&mut rng) else { continue };
            let ret = [Value::Nil, true.into(), false.into()][made % 5 % 3].clone();
            if call.f == "release" {
                assert_eq!((&call.key, call.arg.get("owner")), (&held.take(), Some(&"w0".into())));
                released += 1;
            } else {
                assert_eq!((&*call.f, &held), ("acquire", &None));
                held = call.key.clone().filter(|_| ret != false.into());
            }
            load.observe(&call, &Outcome::Ok(ret));
        }
        assert!(released > 100, "{released}");
        let closing = (WORKLOAD.closing)(&params, info).unwrap().next(&mut rng);
        assert!(matches!(closing, Step::Invoke(call) if call.f == "acquire"));
    }

    #[test]
    fn clients_that_believe_until_the_release_always_release() {
        let given = [("held-until".to_owned(), "release".into())].into();
        let params = Params::complete(PARAMS, &given).unwrap();
        let info = WorkerInfo { worker: 0, workers: 2, nodes: 3 };
        let mut load = (WORKLOAD.generator)(&params, info).unwrap();
        let (mut rng, mut held) = (Rng::new(7), None);
        let (mut token, mut released) = (0, 0);
        for made in 0..2_000 {
            let Step::Invoke(call) = load.next(&mut rng) else { continue };
            let outcome = match &*call.f {
                "acquire" => {
                    assert_eq!(held, None, "it asks for a lock and has one");
                    token += 1;
                    held = Some(token);
                    Outcome::Ok(token.into())
                }
                // Any outcome of a write.
                "write" => match made % 3 {
                    0 => Outcome::Info("timeout".into()),
                    1 => Outcome::Fail("mismatch".into()),
                    _ => Outcome::Ok(Value::Nil),
                },
                "release" => {
                    assert_eq!(call.arg.int(), held.take());
                    released += 1;
                    Outcome::Info("timeout".into())
                }
                _ => Outcome::Ok(Value::Nil),
            };
            load.observe(&call, &outcome);
        }
        assert!(released > 200 && released >= token - 1, "{released} of {token}");
        let wrong = [("held-until".to_owned(), "ever".into())].into();
        let wrong = Params::complete(PARAMS, &wrong).unwrap();
        assert!((WORKLOAD.generator)(&wrong, info).is_err());
    }

    #[test]
    fn a_holder_that_relies_on_its_lock_releases_it_when_the_load_ends() {
        for (until, releases) in [("release", true), ("lease", false)] {
            let given = [("held-until".to_owned(), until.into())].into();
            let params = Params::complete(WORKLOAD.params, &given).unwrap();
            let mut holder =
                LockGenerator::new(&params, WorkerInfo { worker: 0, workers: 1, nodes: 1 })
                    .unwrap();
            assert_eq!(holder.wind_down(), None);
            holder.observe(&holder.acquire("a".into()), &Outcome::Ok(7.into()));
            assert_eq!(holder.wind_down(), releases.then(|| Call::new("release", 7).on("a")));
            assert_eq!(holder.wind_down(), None);
        }
    }
}
