//! The rows of the registry for replicated objects.

use danso_checkers_common::spec::{INITIAL, INITIAL_NUMBER, Made, Spec, whole};
use danso_vocab::{Checker, ParamError, ParamSpec, Params, Value};

use super::{Object, eventual};

const REPLICAS: ParamSpec = ParamSpec {
    name: "replicas",
    about: "how many replicas must have a final read; 0 for those that operations name",
    default: || 0.into(),
};

const GRACE: ParamSpec = ParamSpec {
    name: "grace",
    about: "how long after the last update replicas may take to converge",
    default: || "0s".into(),
};

fn checker(object: Object, initial: Value, params: &Params) -> Made<dyn Checker> {
    let checker = eventual(object, initial).grace(params.duration("grace")?);
    whole(match params.int("replicas", 0..=u16::MAX.into())? {
        0 => checker,
        count => checker.replicas(count as u16),
    })
}

fn number(params: &Params) -> Result<Value, ParamError> {
    params.int("initial", i64::MIN..=i64::MAX).map(Value::Int)
}

/// The checker `eventual-register`.
pub const EVENTUAL_REGISTER: Spec<dyn Checker> = Spec {
    name: "eventual-register",
    about: "read, write, cas at several replicas, which must eventually agree on a written value",
    params: &[INITIAL, REPLICAS, GRACE],
    make: |params| checker(Object::Register, params.get("initial").clone(), params),
};

/// The checker `last-write-register`.
pub const LAST_WRITE_REGISTER: Spec<dyn Checker> = Spec {
    name: "last-write-register",
    about: "as eventual-register, where replicas must agree on the last acknowledged write in real time",
    params: &[INITIAL, REPLICAS, GRACE],
    make: |params| checker(Object::LastWriteRegister, params.get("initial").clone(), params),
};

/// The checker `g-counter`.
pub const G_COUNTER: Spec<dyn Checker> = Spec {
    name: "g-counter",
    about: "add, read at several replicas, which must eventually agree on the sum; only growing",
    params: &[INITIAL_NUMBER, REPLICAS, GRACE],
    make: |params| checker(Object::GCounter, number(params)?, params),
};

/// The checker `pn-counter`.
pub const PN_COUNTER: Spec<dyn Checker> = Spec {
    name: "pn-counter",
    about: "add, read at several replicas, which must eventually agree on the sum; up and down",
    params: &[INITIAL_NUMBER, REPLICAS, GRACE],
    make: |params| checker(Object::PnCounter, number(params)?, params),
};

/// The checker `g-set`.
pub const G_SET: Spec<dyn Checker> = Spec {
    name: "g-set",
    about: "add, read at several replicas, which must eventually agree on all that was added",
    params: &[REPLICAS, GRACE],
    make: |params| checker(Object::GSet, Value::Nil, params),
};

/// The checker `or-set`.
pub const OR_SET: Spec<dyn Checker> = Spec {
    name: "or-set",
    about: "add, remove, read at several replicas, which must eventually agree; additions win",
    params: &[REPLICAS, GRACE],
    make: |params| checker(Object::OrSet, Value::Nil, params),
};
