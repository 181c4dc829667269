//! The operation names of locks and semaphores, shared by the models and the procedure.

use danso_vocab::{Ret, Value};

/// What an operation requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockOp {
    /// Acquire, exclusively.
    Acquire,
    /// Release what was acquired exclusively.
    Release,
    /// Acquire, shared with other readers.
    AcquireShared,
    /// Release what was acquired as a reader.
    ReleaseShared,
}

/// The operations of a lock.
pub(crate) fn parse_lock(f: &str) -> Option<LockOp> {
    match f {
        "acquire" | "lock" | "try-acquire" | "try-lock" | "try_acquire" | "try_lock"
        | "tryAcquire" | "tryLock" => Some(LockOp::Acquire),
        "release" | "unlock" => Some(LockOp::Release),
        _ => None,
    }
}

/// The operations of a read-write lock.
pub(crate) fn parse_rw_lock(f: &str) -> Option<LockOp> {
    match f {
        "acquire-write" | "write-lock" | "try-acquire-write" | "try-write-lock"
        | "acquire_write" | "write_lock" | "acquireWrite" | "writeLock" => Some(LockOp::Acquire),
        "release-write" | "write-unlock" | "release_write" | "write_unlock" | "releaseWrite"
        | "writeUnlock" => Some(LockOp::Release),
        "acquire-read" | "read-lock" | "try-acquire-read" | "try-read-lock" | "acquire_read"
        | "read_lock" | "acquireRead" | "readLock" => Some(LockOp::AcquireShared),
        "release-read" | "read-unlock" | "release_read" | "read_unlock" | "releaseRead"
        | "readUnlock" => Some(LockOp::ReleaseShared),
        _ => None,
    }
}

/// The operations of a semaphore.
pub(crate) fn parse_semaphore(f: &str) -> Option<LockOp> {
    match f {
        "acquire" | "try-acquire" | "try_acquire" | "tryAcquire" | "down" | "wait" => {
            Some(LockOp::Acquire)
        }
        "release" | "up" | "signal" => Some(LockOp::Release),
        _ => None,
    }
}

/// The number of permits of a semaphore operation: its argument, or one.
pub(crate) fn permits(arg: &Value) -> Option<u32> {
    match arg {
        Value::Nil => Some(1),
        Value::Int(n) => u32::try_from(*n).ok(),
        _ => None,
    }
}

/// The fencing token in an acquire's result, if there is one: `7` or `{token: 7}`.
pub(crate) fn token(ret: &Value) -> Option<i64> {
    ret.int().or_else(|| ret.get("token")?.int())
}

/// Whether an operation succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockResult {
    /// It took effect.
    Done,
    /// It did not take effect, and could not have: the result was `false`.
    Refused,
    /// The outcome is unknown.
    Unknown,
}

impl LockResult {
    /// The meaning of this result. Any result except `false` means success.
    pub(crate) fn from_ret(ret: Ret<'_>) -> LockResult {
        match ret {
            Ret::Saw(Value::Bool(false)) => LockResult::Refused,
            Ret::Saw(_) => LockResult::Done,
            Ret::Unknown => LockResult::Unknown,
        }
    }

    /// The state after an operation that leads from `state` to `next`, or is impossible if that is
    /// `None`. An impossible operation of unknown outcome was refused.
    pub(crate) fn applied<S: Clone>(self, state: &S, next: Option<S>) -> Option<S> {
        match self {
            LockResult::Done => next,
            LockResult::Refused => next.is_none().then(|| state.clone()),
            LockResult::Unknown => Some(next.unwrap_or_else(|| state.clone())),
        }
    }
}
