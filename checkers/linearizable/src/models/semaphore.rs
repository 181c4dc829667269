//! Permits that clients acquire and release.

use danso_checkers_common::spec::Spec;
use danso_vocab::{Model, ParamSpec, Ret, Unit, Value};

use super::mutex::refusal;
use crate::alphabet::lock::{LockOp, LockResult, parse_semaphore, permits};
use crate::linearizable::Linearizability;
use crate::linearizable::polynomial::Lock;

/// The checker `semaphore`.
pub const SEMAPHORE: Spec<dyn Linearizability> = Spec {
    name: "semaphore",
    about: "acquire n, release n; other operations are ignored",
    params: &[ParamSpec {
        name: "permits",
        about: "the permits before the first operation",
        default: || 1.into(),
    }],
    make: |params| {
        let permits = params.int("permits", 0..=u32::MAX.into())? as u32;
        Ok(super::with(Semaphore::new(permits), Lock::semaphore(permits)))
    },
};

/// A counting semaphore: `acquire` (also `down`, `wait`, `try-acquire`) takes one permit, or the
/// number in its argument, if that many are available; `release` (also `up`, `signal`) returns
/// them, never more than there were initially. Any process may release. The result `false` means
/// that there were too few permits. All other operations are ignored.
#[derive(Clone, Copy, Debug)]
pub struct Semaphore {
    permits: u32,
}

impl Semaphore {
    /// A semaphore with this number of permits.
    pub fn new(permits: u32) -> Self {
        Semaphore { permits }
    }

    /// The total number of permits.
    pub fn permits(&self) -> u32 {
        self.permits
    }

    /// A semaphore with the number of permits in the value; one if there is none.
    pub fn with_initial(initial: &Value) -> Self {
        Semaphore::new(permits(initial).unwrap_or(1))
    }
}

impl Model for Semaphore {
    /// The permits left.
    type State = u32;

    fn name(&self) -> &'static str {
        "semaphore"
    }

    fn init(&self) -> u32 {
        self.permits
    }

    fn step(&self, left: &u32, f: &str, arg: &Value, ret: Ret<'_>) -> Option<u32> {
        let (word, n) = (parse_semaphore(f)?, permits(arg)?);
        let next = match word {
            LockOp::Acquire => left.checked_sub(n),
            _ => left.checked_add(n).filter(|left| *left <= self.permits),
        };
        LockResult::from_ret(ret).applied(left, next)
    }

    fn unit<'a>(&self, _: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        refusal(ret)
    }

    fn ignores(&self, f: &str) -> bool {
        parse_semaphore(f).is_none()
    }

    fn describe(&self, left: &u32) -> String {
        format!("{left} of {} permits left", self.permits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permits_come_and_go() {
        let model = Semaphore::new(3);
        let step = |left, f, arg: Value, ret: &Value| model.step(&left, f, &arg, Ret::Saw(ret));
        let (done, no) = (Value::Nil, Value::Bool(false));
        assert_eq!(step(3, "acquire", 2.into(), &done), Some(1));
        assert_eq!(step(1, "down", 2.into(), &done), None);
        assert_eq!(step(1, "wait", 2.into(), &no), Some(1));
        assert_eq!(step(2, "acquire", 2.into(), &no), None);
        assert_eq!(step(1, "release", ().into(), &done), Some(2));
        assert_eq!(step(3, "up", ().into(), &done), None);
        assert_eq!(step(3, "acquire", (-1).into(), &done), None);
        assert_eq!(model.step(&0, "acquire", &Value::Nil, Ret::Unknown), Some(0));
        assert_eq!(Semaphore::with_initial(&5.into()).init(), 5);
        assert_eq!(Semaphore::with_initial(&Value::Nil).init(), 1);
    }
}
