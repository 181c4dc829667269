//! Locks that one client holds at a time.

use danso_checkers_common::spec::Spec;
use danso_vocab::{Model, Ret, Unit, Value};

use super::with;
use crate::alphabet::lock::{LockOp, LockResult, parse_lock, token};
use crate::linearizable::Linearizability;
use crate::linearizable::polynomial::Lock;

/// The checker `mutex`.
pub const MUTEX: Spec<dyn Linearizability> = Spec {
    name: "mutex",
    about: "acquire, release (lock, unlock, try-acquire -> false if held); other operations are ignored",
    params: &[],
    make: |_| Ok(with(Mutex, Lock::mutex())),
};

/// The checker `fenced-mutex`.
pub const FENCED_MUTEX: Spec<dyn Linearizability> = Spec {
    name: "fenced-mutex",
    about: "a mutex whose acquire -> token, greater than all before",
    params: &[],
    make: |_| Ok(with(FencedMutex, Lock::fenced())),
};

/// The checker `owner-aware-mutex`.
pub const OWNER_AWARE_MUTEX: Spec<dyn Linearizability> = Spec {
    name: "owner-aware-mutex",
    about: "a mutex that only its owner can release",
    params: &[],
    make: |_| Ok(with(OwnedMutex, Lock::owned())),
};

/// The checker `reentrant-mutex`.
pub const REENTRANT_MUTEX: Spec<dyn Linearizability> = Spec {
    name: "reentrant-mutex",
    about: "a mutex that its owner may acquire again",
    params: &[],
    make: |_| Ok(with(ReentrantMutex, Lock::reentrant())),
};

/// A lock: `acquire` (also `lock`, `try-acquire`, `try-lock`) takes it if it is free, `release`
/// (also `unlock`) releases it if it is held. As in Knossos, any process may release it. The result
/// `false` means that the lock was held (or, for a release, free); any other means success. All
/// other operations are ignored.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mutex;

impl Model for Mutex {
    /// Whether it is held.
    type State = bool;

    fn name(&self) -> &'static str {
        "mutex"
    }

    fn init(&self) -> bool {
        false
    }

    fn step(&self, held: &bool, f: &str, _: &Value, ret: Ret<'_>) -> Option<bool> {
        let takes = parse_lock(f)? == LockOp::Acquire;
        LockResult::from_ret(ret).applied(held, (*held != takes).then_some(takes))
    }

    fn unit<'a>(&self, _: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        refusal(ret)
    }

    fn ignores(&self, f: &str) -> bool {
        parse_lock(f).is_none()
    }

    fn describe(&self, held: &bool) -> String {
        if *held { "held" } else { "free" }.to_owned()
    }
}

/// An operation that was refused changed nothing.
pub(super) fn refusal(ret: Ret<'_>) -> Unit<'static> {
    match LockResult::from_ret(ret) {
        LockResult::Refused => Unit::Observer,
        _ => Unit::Fixed,
    }
}

/// A [`Mutex`] whose `acquire` returns a fencing token, `7` or `{token: 7}`, greater than all
/// before it. That distinguishes a holder that was presumed dead from its successor. A result
/// without a token does not constrain tokens.
#[derive(Clone, Copy, Debug, Default)]
pub struct FencedMutex;

impl Model for FencedMutex {
    /// Whether it is held, and the last token that was returned.
    type State = (bool, Option<i64>);

    fn name(&self) -> &'static str {
        "fenced-mutex"
    }

    fn init(&self) -> Self::State {
        (false, None)
    }

    fn step(&self, state: &Self::State, f: &str, _: &Value, ret: Ret<'_>) -> Option<Self::State> {
        let (held, last) = *state;
        let takes = parse_lock(f)? == LockOp::Acquire;
        let answer = LockResult::from_ret(ret);
        let next = (held != takes).then_some((takes, last));
        match ret {
            Ret::Saw(ret) if takes && answer == LockResult::Done => match token(ret) {
                Some(token) if last.is_some_and(|last| last >= token) => None,
                Some(token) => next.map(|(held, _)| (held, Some(token))),
                None => next,
            },
            _ => answer.applied(state, next),
        }
    }

    fn unit<'a>(&self, _: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        refusal(ret)
    }

    fn ignores(&self, f: &str) -> bool {
        parse_lock(f).is_none()
    }

    fn describe(&self, (held, last): &Self::State) -> String {
        let held = Mutex.describe(held);
        last.map_or(held.clone(), |last| format!("{held}, last token {last}"))
    }
}

/// A [`Mutex`] that only its owner can release, and that its owner cannot acquire again.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnedMutex;

impl Model for OwnedMutex {
    /// The owner.
    type State = Option<i64>;

    fn name(&self) -> &'static str {
        "owner-aware-mutex"
    }

    fn init(&self) -> Option<i64> {
        None
    }

    fn step(&self, state: &Option<i64>, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Option<i64>> {
        let (caller, _) = caller(arg)?;
        let next = match parse_lock(f)? {
            LockOp::Acquire => state.is_none().then_some(Some(caller)),
            _ => (*state == Some(caller)).then_some(None),
        };
        LockResult::from_ret(ret).applied(state, next)
    }

    fn unit<'a>(&self, _: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        refusal(ret)
    }

    fn ignores(&self, f: &str) -> bool {
        parse_lock(f).is_none()
    }

    fn by_process(&self) -> bool {
        true
    }

    fn describe(&self, state: &Option<i64>) -> String {
        state.map_or("free".to_owned(), |owner| format!("held by p{owner}"))
    }
}

/// A [`Mutex`] that its owner may acquire again, and must release as often. Only the owner can
/// release it; its owner is never refused a nested acquire.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReentrantMutex;

impl Model for ReentrantMutex {
    /// The owner and how many times it holds the lock.
    type State = Option<(i64, u32)>;

    fn name(&self) -> &'static str {
        "reentrant-mutex"
    }

    fn init(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Self::State> {
        let (caller, _) = caller(arg)?;
        let next = match (parse_lock(f)?, state) {
            (LockOp::Acquire, None) => Some(Some((caller, 1))),
            (_, Some((owner, _))) if *owner != caller => None,
            (LockOp::Acquire, Some((_, times))) => Some(Some((caller, times.saturating_add(1)))),
            (_, Some((_, times))) => Some((*times > 1).then(|| (caller, times - 1))),
            (_, None) => None,
        };
        LockResult::from_ret(ret).applied(state, next)
    }

    fn unit<'a>(&self, _: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        refusal(ret)
    }

    fn ignores(&self, f: &str) -> bool {
        parse_lock(f).is_none()
    }

    fn by_process(&self) -> bool {
        true
    }

    fn describe(&self, state: &Self::State) -> String {
        match state {
            None => "free".to_owned(),
            Some((owner, 1)) => format!("held by p{owner}"),
            Some((owner, times)) => format!("held by p{owner} {times} times"),
        }
    }
}

/// The calling process and the actual argument in `[process arg]`.
pub(super) fn caller(arg: &Value) -> Option<(i64, &Value)> {
    let (process, arg) = arg.pair()?;
    Some((process.int()?, arg))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NIL: &Value = &Value::Nil;
    const NO: Ret<'_> = Ret::Saw(&Value::Bool(false));
    const DONE: Ret<'_> = Ret::Saw(NIL);

    #[test]
    fn a_lock_alternates() {
        let step = |held, f, ret| Mutex.step(&held, f, NIL, ret);
        for f in ["acquire", "lock", "try-acquire", "try-lock"] {
            assert_eq!(step(false, f, DONE), Some(true));
            assert_eq!(step(false, f, Ret::Saw(&Value::Bool(true))), Some(true));
            assert_eq!(step(true, f, DONE), None);
            assert_eq!(step(true, f, NO), Some(true));
            assert_eq!(step(false, f, NO), None);
            assert_eq!(step(false, f, Ret::Unknown), Some(true));
            assert_eq!(step(true, f, Ret::Unknown), Some(true));
        }
        for f in ["release", "unlock"] {
            assert_eq!(step(true, f, DONE), Some(false));
            assert_eq!(step(false, f, DONE), None);
            assert_eq!(step(false, f, NO), Some(false));
            assert_eq!(step(true, f, NO), None);
            assert_eq!(step(false, f, Ret::Unknown), Some(false));
        }
        assert_eq!(step(false, "add", DONE), None);
        assert!(Mutex.ignores("add") && !Mutex.ignores("unlock"));
    }

    #[test]
    fn tokens_grow() {
        let step = |state, ret: &Value| FencedMutex.step(&state, "acquire", NIL, Ret::Saw(ret));
        assert_eq!(step((false, None), &0.into()), Some((true, Some(0))));
        assert_eq!(
            step((false, Some(3)), &Value::from_entries([("token", 4.into())])),
            Some((true, Some(4)))
        );
        assert_eq!(step((false, Some(3)), &3.into()), None);
        assert_eq!(step((true, Some(3)), &4.into()), None);
        assert_eq!(step((false, Some(3)), NIL), Some((true, Some(3))));
        assert_eq!(step((true, Some(3)), &false.into()), Some((true, Some(3))));
        let unknown = |state| FencedMutex.step(&state, "acquire", NIL, Ret::Unknown);
        assert_eq!(unknown((false, Some(3))), Some((true, Some(3))));
        let release = FencedMutex.step(&(true, Some(3)), "release", NIL, DONE);
        assert_eq!(release, Some((false, Some(3))));
    }

    #[test]
    fn only_the_owner_releases() {
        let step = |state, f, p: i64, ret| {
            OwnedMutex.step(&state, f, &Value::List(vec![p.into(), Value::Nil]), ret)
        };
        assert_eq!(step(None, "acquire", 1, DONE), Some(Some(1)));
        assert_eq!(step(Some(1), "acquire", 1, DONE), None);
        assert_eq!(step(Some(1), "acquire", 1, NO), Some(Some(1)));
        assert_eq!(step(Some(1), "release", 2, DONE), None);
        assert_eq!(step(Some(1), "release", 2, Ret::Unknown), Some(Some(1)));
        assert_eq!(step(Some(1), "release", 1, DONE), Some(None));
    }

    #[test]
    fn an_owner_comes_in_again() {
        let step = |state, f, p: i64, ret| {
            ReentrantMutex.step(&state, f, &Value::List(vec![p.into(), Value::Nil]), ret)
        };
        assert_eq!(step(None, "acquire", 1, DONE), Some(Some((1, 1))));
        assert_eq!(step(Some((1, 1)), "acquire", 1, DONE), Some(Some((1, 2))));
        assert_eq!(step(Some((1, 1)), "acquire", 2, DONE), None);
        assert_eq!(step(Some((1, 1)), "acquire", 2, NO), Some(Some((1, 1))));
        assert_eq!(step(Some((1, 1)), "acquire", 1, NO), None);
        assert_eq!(step(Some((1, 2)), "release", 1, DONE), Some(Some((1, 1))));
        assert_eq!(step(Some((1, 1)), "release", 1, DONE), Some(None));
        assert_eq!(step(Some((1, 1)), "release", 2, DONE), None);
        assert_eq!(step(None, "release", 2, DONE), None);
        assert_eq!(step(None, "release", 2, Ret::Unknown), Some(None));
        assert_eq!(ReentrantMutex.step(&None, "acquire", NIL, DONE), None);
    }
}
