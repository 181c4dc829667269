//! The registry of checkers: everything that can judge a recorded history by name.
//!
//! The command line, the documentation and programs select checkers here. To add one, write its
//! [`CheckerSpec`] beside it, and a line in [`CHECKERS`].

use std::collections::BTreeMap;
use std::ops::Deref;

use danso_checkers_common::spec::{self, Spec};
use danso_consistency::{self as consistency, Requirement};
use danso_eventual as eventual;
use danso_invariants::{accounting, delivery, hash_chain, kafka, lease, locks, watch};
use danso_linearizable::linearizable::{Algorithm, Linearizability};
use danso_linearizable::models;
use danso_saga as saga;
use danso_vocab::{Checker, ParamError, ParamSpec, Params, Value};

/// A checker that can be selected by name.
pub struct CheckerSpec {
    /// The name: the kind of object that the history belongs to.
    pub name: &'static str,
    /// Its operations and, unless the object must be linearizable, what must hold, in one line.
    pub about: &'static str,
    /// Its parameters.
    pub params: &'static [ParamSpec],
    /// The usual names of its operations, without those of its base.
    operations: &'static [&'static str],
    /// The checker whose operations it also has.
    base: Option<&'static str>,
    make: Make,
}

/// Creates a checker from complete parameters; rejects invalid values.
enum Make {
    Object(fn(&Params) -> spec::Made<dyn Linearizability>),
    Whole(fn(&Params) -> spec::Made<dyn Checker>),
}

/// A checker, or the parameter that is invalid.
pub type Made = Result<AnyChecker, ParamError>;

/// A checker from the registry, with the abilities that only some have.
pub enum AnyChecker {
    /// Decides whether single objects are linearizable. Its verdicts have certificates, its
    /// counterexamples can be shrunk, and its algorithm can be selected.
    Object(Box<dyn Linearizability>),
    /// Judges a history as a whole.
    Whole(Box<dyn Checker>),
}

/// All checkers.
// A constant would have its models compiled again in each crate that names it.
pub static CHECKERS: &[CheckerSpec] = &[
    object(models::register::REGISTER, &["read", "write", "cas", "delete"]),
    object(models::register::CAS_REGISTER, &["read", "write", "cas", "delete"]),
    object(models::mutex::MUTEX, &["acquire", "release", "lock", "unlock", "try-acquire"]),
    object(models::mutex::FENCED_MUTEX, &[]).extending("mutex"),
    object(models::mutex::OWNER_AWARE_MUTEX, &[]).extending("mutex"),
    object(models::mutex::REENTRANT_MUTEX, &[]).extending("mutex"),
    object(
        models::rw_lock::RW_LOCK,
        &["acquire-read", "release-read", "acquire-write", "release-write"],
    ),
    object(models::semaphore::SEMAPHORE, &["acquire", "release"]),
    object(crate::serial::MULTI_REGISTER, &["txn", "read", "write"]),
    object(models::kv::KV, &["get", "put", "append", "delete", "cas"]),
    object(models::kv::KV_MAP, &["get", "put", "append", "delete", "cas"]),
    object(models::bank::LIN_BANK, &["transfer", "read"]),
    object(models::counter::COUNTER, &["read", "add", "inc", "dec"]),
    object(
        models::fetch_and_increment::FETCH_AND_INCREMENT,
        &["fetch-and-increment", "fai", "inc", "next", "generate"],
    ),
    object(models::fifo_queue::FIFO_QUEUE, &["enqueue", "dequeue", "peek"]),
    object(models::fifo_queue::DRAINED_QUEUE, &["drain"]).extending("fifo-queue"),
    object(models::stack::STACK, &["push", "pop", "peek"]),
    object(models::priority_queue::PRIORITY_QUEUE, &["insert", "poll", "peek"]),
    object(models::priority_queue::MAX_PRIORITY_QUEUE, &[]).extending("priority-queue"),
    object(models::lin_set::LIN_SET, &["add", "remove", "contains", "read"]),
    object(models::bag::BAG, &["add", "remove"]),
    object(models::append_log::APPEND_LOG, &["append", "read"]),
    object(models::unique_ids::UNIQUE_IDS, &["generate"]),
    whole(accounting::SET, &["add", "read"]),
    whole(accounting::SET_FULL, &[]).extending("set"),
    whole(delivery::TOTAL_QUEUE, &["enqueue", "dequeue", "drain"]),
    whole(kafka::KAFKA, &["send", "poll", "commit-offsets", "list-committed-offsets"]),
    whole(accounting::BANK, &["transfer", "read"]),
    whole(accounting::BANK_NEGATIVE_BALANCES, &[]).extending("bank"),
    whole(accounting::LONG_FORK, &["write", "read", "w", "r"]),
    whole(danso_isolation::LIST_APPEND, &["txn", "append", "r"]),
    whole(danso_isolation::RW_REGISTER, &["txn", "w", "r"]),
    whole(danso_isolation::CLOSED_PREDICATE, &["txn", "insert", "rp"]),
    whole(saga::SAGA_ORDERS, &["order", "journal", "state"]),
    whole(eventual::specs::EVENTUAL_REGISTER, &["read", "write", "cas"]),
    whole(eventual::specs::LAST_WRITE_REGISTER, &[]).extending("eventual-register"),
    whole(eventual::specs::G_COUNTER, &["add", "read"]),
    whole(eventual::specs::PN_COUNTER, &["add", "read"]),
    whole(eventual::specs::G_SET, &["add", "read"]),
    whole(eventual::specs::OR_SET, &["add", "remove", "read"]),
    whole(locks::LOCK, &["acquire", "release", "write", "read"]),
    whole(locks::LEADER, &["campaign", "leader"]),
    whole(hash_chain::HASH_CHAIN, &["spend", "read"]),
    whole(watch::WATCH, &["put", "delete", "batch", "read", "compact", "watch", "poll"]),
    whole(lease::LEASE, &["grant", "attach", "renew", "revoke", "read"]),
];

/// Other names that users of Jepsen, Knossos and Porcupine may expect, and their names here.
const ALIASES: &[(&str, &str)] = &[("queue", "fifo-queue")];

/// The checkers whose `initial` value is a parameter with a name of its own.
const INITIALS: &[(&str, &str)] = &[("lock", "lease"), ("semaphore", "permits")];

/// The checker of an object that must be linearizable.
const fn object(
    spec: Spec<dyn Linearizability>,
    operations: &'static [&'static str],
) -> CheckerSpec {
    let Spec { name, about, params, make } = spec;
    CheckerSpec { name, about, params, operations, base: None, make: Make::Object(make) }
}

/// Any other checker.
const fn whole(spec: Spec<dyn Checker>, operations: &'static [&'static str]) -> CheckerSpec {
    let Spec { name, about, params, make } = spec;
    CheckerSpec { name, about, params, operations, base: None, make: Make::Whole(make) }
}

/// The checker with this name.
pub fn find(name: &str) -> Option<&'static CheckerSpec> {
    let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, name)| name);
    CHECKERS.iter().find(|spec| spec.name == name)
}

impl CheckerSpec {
    const fn extending(self, base: &'static str) -> CheckerSpec {
        CheckerSpec { base: Some(base), ..self }
    }

    /// The checker whose operations this one also has, and to which its description refers.
    pub fn base(&self) -> Option<&'static CheckerSpec> {
        find(self.base?)
    }

    /// Whether `f` is the usual name of one of its operations. The checker may accept further names.
    pub fn has_operation(&self, f: &str) -> bool {
        self.operations.contains(&f) || self.base().is_some_and(|base| base.has_operation(f))
    }

    /// The checker with these parameters. Those that are missing or nil have their defaults. The
    /// checkers of objects also have the parameter `consistency`: the levels that must hold.
    ///
    /// # Errors
    /// If a name is unknown or a value is invalid.
    pub fn checker(&self, given: &BTreeMap<String, Value>) -> Made {
        let is_default = |name: &str, value: &Value| value.is_nil() && self.has_param(name);
        let given = given.iter().filter(|(name, value)| !is_default(name, value));
        let given: BTreeMap<_, _> =
            given.map(|(name, value)| (name.clone(), value.clone())).collect();
        if given.keys().any(|name| consistency::selects_levels(name) && !self.has_param(name)) {
            return self.checker_of_levels(&given);
        }
        let params = Params::complete(self.params, &given)?;
        Ok(match self.make {
            Make::Object(make) => AnyChecker::Object(make(&params)?),
            Make::Whole(make) => AnyChecker::Whole(make(&params)?),
        })
    }

    fn has_param(&self, name: &str) -> bool {
        self.params.iter().any(|param| param.name == name)
    }

    /// The checker of the consistency levels in `given`, which also has this checker's own parameters.
    fn checker_of_levels(&self, given: &BTreeMap<String, Value>) -> Made {
        let mut own = given.clone();
        own.retain(|name, _| !consistency::is_level_param(name));
        let made = self.checker(&own)?;
        let Some(requirement) = Requirement::parse(self.name, made.object().is_some(), given)?
        else {
            // Reports that there is no such parameter.
            Params::complete(self.params, given)?;
            return Ok(made);
        };
        if requirement.is_linearizability() && made.object().is_some() {
            return Ok(made);
        }
        let params = Params::complete(self.params, &own)?;
        let model = match find(requirement.model()).filter(|other| other.name != self.name) {
            Some(other) => other.starting(params.get("initial").clone())?,
            None => made,
        };
        let AnyChecker::Object(model) = model else {
            unreachable!("a test creates the checker of the levels of each object")
        };
        Ok(AnyChecker::Whole(Box::new(requirement.checker(model, self.params, &params)?)))
    }

    /// The checker of objects with this initial value. It has no effect on checkers without one.
    ///
    /// # Errors
    /// If it is not a value of such an object.
    pub fn starting(&self, initial: Value) -> Made {
        let name = self.initial().map(|param| param.name.to_owned());
        self.checker(&name.map(|name| (name, initial)).into_iter().collect())
    }

    /// The parameter for the object's initial value, which `--initial` sets.
    pub fn initial(&self) -> Option<&'static ParamSpec> {
        let own = INITIALS.iter().find(|(checker, _)| *checker == self.name);
        let name = own.map_or("initial", |(_, name)| name);
        self.params.iter().find(|param| param.name == name)
    }
}

impl AnyChecker {
    /// The checker of linearizability, if it is one.
    pub fn object(&self) -> Option<&dyn Linearizability> {
        match self {
            AnyChecker::Object(checker) => Some(&**checker),
            AnyChecker::Whole(_) => None,
        }
    }

    /// Selects the algorithm that decides linearizability. Other checkers have only one.
    pub fn decide_by(&mut self, algorithm: Algorithm) {
        if let AnyChecker::Object(checker) = self {
            checker.decide_by(algorithm);
        }
    }

    /// The checker without its further abilities.
    pub fn into_checker(self) -> Box<dyn Checker> {
        match self {
            AnyChecker::Object(checker) => checker,
            AnyChecker::Whole(checker) => checker,
        }
    }
}

impl Deref for AnyChecker {
    type Target = dyn Checker;

    fn deref(&self) -> &Self::Target {
        match self {
            AnyChecker::Object(checker) => &**checker,
            AnyChecker::Whole(checker) => &**checker,
        }
    }
}

/// The checkers that tests create, with the defaults of their parameters.
#[cfg(test)]
pub(crate) mod testing {
    use super::*;

    pub(crate) fn checker(name: &str) -> AnyChecker {
        let spec = find(name).unwrap_or_else(|| panic!("there is no checker {name}"));
        spec.starting(Value::Nil).unwrap_or_else(|e| panic!("{name}: {e}"))
    }

    /// All checkers that judge a history as a whole.
    pub(crate) fn wholes() -> impl Iterator<Item = (&'static str, Box<dyn Checker>)> {
        let all = CHECKERS.iter().map(|spec| (spec.name, checker(spec.name)));
        let wholes = all.filter(|(_, checker)| checker.object().is_none());
        wholes.map(|(name, checker)| (name, checker.into_checker()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kebab(name: &str) -> bool {
        let words = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        !name.is_empty()
            && name.chars().all(words)
            && !name.starts_with('-')
            && !name.ends_with('-')
    }

    #[test]
    fn every_checker_is_complete() {
        for (i, spec) in CHECKERS.iter().enumerate() {
            let name = spec.name;
            assert!(kebab(name), "{name}");
            assert!(CHECKERS[..i].iter().all(|other| other.name != name), "{name} is there twice");
            assert!(!spec.about.is_empty(), "{name}");
            assert_eq!(find(name).map(|spec| spec.about), Some(spec.about));
            for (i, param) in spec.params.iter().enumerate() {
                assert!(kebab(param.name) && !param.about.is_empty(), "{name}: {}", param.name);
                let twice = spec.params[..i].iter().any(|other| other.name == param.name);
                assert!(!twice, "{name}: {} is there twice", param.name);
            }
            let checker = spec.checker(&BTreeMap::new()).unwrap_or_else(|e| panic!("{name}: {e}"));
            assert!(!checker.decides().is_empty() && !checker.anomalies().is_empty(), "{name}");
            assert_eq!(checker.object().is_some(), checker.name() == "linearizable", "{name}");
        }
        for (alias, name) in ALIASES {
            assert!(CHECKERS.iter().all(|spec| spec.name != *alias), "{alias}");
            assert_eq!(find(alias).map(|spec| spec.name), Some(*name));
        }
        for (name, param) in INITIALS {
            assert_eq!(find(name).and_then(CheckerSpec::initial).map(|p| p.name), Some(*param));
        }
        assert!(find("registre").is_none());
    }

    #[test]
    fn every_object_with_levels_has_a_model() {
        let given = [("consistency".to_owned(), "all".into())].into();
        let made = CHECKERS.iter().filter_map(|spec| spec.checker(&given).ok());
        let names: Vec<_> = made.map(|checker| checker.name()).collect();
        assert!(names.iter().filter(|name| **name == "consistency").count() > 30, "{names:?}");
    }

    #[test]
    fn parameters_are_validated() {
        let with = |checker: &str, name: &str, value: Value| {
            let given = [(name.to_owned(), value)].into();
            find(checker).unwrap().checker(&given).err().map(|error| error.to_string())
        };
        assert_eq!(with("lock", "lease", "10ms".into()), None);
        assert_eq!(with("lock", "lease", Value::Nil), None);
        assert!(with("lock", "lease", "soon".into()).unwrap().contains("but must be a duration"));
        assert!(with("lock", "laese", 5.into()).unwrap().contains("did you mean `lease`?"));
        assert!(with("mutex", "initial", 5.into()).unwrap().contains("there are none"));
        for (name, bad) in [
            ("counter", "x".into()),
            ("semaphore", (-1).into()),
            ("lin-bank", 5.into()),
            ("bank", ["a"].into()),
            ("g-counter", "x".into()),
        ] {
            assert!(find(name).unwrap().starting(bad).is_err(), "{name}");
        }
    }
}
