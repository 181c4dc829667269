//! The parameter `consistency`: the levels that must hold of the objects of a workload, and the
//! final reads that show them.
//!
//! | levels | final reads |
//! | --- | --- |
//! | `linearizable` | every object, at any node |
//! | `eventual`, `last-write`, `all` | every object at every node, in rounds (`end_of_run.rs`), or several times during `settle` and once after it |
//! | the others, such as `causal` | every object by every client, at once: each session continues where its last operation ended |
//!
//! A workload that checks a level in its own way names it as its usual one. All other levels are
//! decided by the checker of the object, which also rejects those that the object does not have.

use std::collections::BTreeMap;

use danso_checkers::CheckerSpec;
use danso_vocab::{Call, Checker, Generator, ParamError, ParamSpec, Params, Value, WorkerInfo};

use crate::closing::FinalReads;
use crate::end_of_run::{Bound, EndOfRun, Repetition};
use crate::every_node;
use crate::mix::bad;
use crate::replicas::{self, SETTLE};
use crate::rounds;

/// The name of the parameter.
pub(crate) const NAME: &str = "consistency";

/// The parameter of objects that must be linearizable by default.
pub(crate) const LINEARIZABLE: ParamSpec = ParamSpec {
    name: NAME,
    about: "the level that must hold: `linearizable`, `sequential`, `causal`, `eventual`, … \
            (danso help consistency); `all` finds out which do",
    default: || "linearizable".into(),
};

/// The parameter of objects whose replicas must converge by default.
pub(crate) const EVENTUAL: ParamSpec = ParamSpec {
    name: NAME,
    about: "the level that must hold: `eventual`, `sequential`, `linearizable`, … (danso help \
            consistency); `all` finds out which do",
    default: || "eventual".into(),
};

/// The parameter of objects that have the level `bounded-staleness`.
pub(crate) const STALENESS: ParamSpec = ParamSpec {
    name: "staleness",
    about: "with consistency = bounded-staleness: the greatest age of a state that is read, as in 500ms",
    default: || Value::Nil,
};

/// The parameter of checkers for the time that replicas have to converge.
const GRACE: &str = "grace";

/// The strongest of these levels that concerns the final states of all replicas, if one does.
pub(crate) fn converging(given: &Value) -> Option<&'static str> {
    let names = given.list().map_or(std::slice::from_ref(given), |list| list);
    let names = names.iter().filter_map(Value::str).collect::<Vec<_>>().join(",");
    let names = names.to_lowercase().replace('_', "-");
    let names = || names.split(|c: char| !(c.is_alphanumeric() || c == '-' || c == '+'));
    let levels = [("last-write", "last-write"), ("eventual", "eventual"), ("all", "eventual")];
    levels.into_iter().find(|(name, _)| names().any(|it| it == *name)).map(|(_, level)| level)
}

/// That of a workload whose level says whether effects may be late.
pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    let converges = converging(params.get(NAME)).is_some();
    EndOfRun {
        bound: Some(Bound::SETTLE),
        repetition: converges.then_some(Repetition::OF_REPLICAS),
        converges,
        ..EndOfRun::default()
    }
}

/// The parameters of the checkers that find out what a round lacks: without the levels that waiting
/// cannot repair, which may take long to decide.
pub fn measuring(params: &Params) -> Params {
    fn narrow(params: &mut BTreeMap<String, Value>) {
        if let Some(level) = params.get(NAME).and_then(converging) {
            params.insert(NAME.to_owned(), level.into());
            params.remove(STALENESS.name);
        }
    }
    let mut all = params.all().clone();
    narrow(&mut all);
    if let Some(Value::Map(of_model)) = all.get_mut("params") {
        narrow(of_model);
    }
    Params::stored(all)
}

/// How the levels of the objects of a workload are decided.
pub(crate) struct Levels {
    /// The level that the workload checks in its own way.
    pub(crate) usual: &'static str,
    /// The checker of the objects, which decides the others.
    pub(crate) checker: &'static str,
}

/// What must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequiredLevels {
    /// The usual level.
    Usual,
    /// Other levels, some of which concern the final states of all replicas.
    Converging,
    /// Other levels.
    Sessions,
}

impl Levels {
    /// What the parameter requires.
    ///
    /// # Errors
    /// If the objects do not have such a level.
    pub(crate) fn required(&self, params: &Params) -> Result<RequiredLevels, ParamError> {
        let given = params.get(NAME);
        if given.is_nil() || given.str() == Some(self.usual) {
            return match params.get(STALENESS.name).is_nil() {
                true => Ok(RequiredLevels::Usual),
                false => Err(bad(params, STALENESS.name, "given with bounded-staleness only")),
            };
        }
        self.checker(params)?;
        Ok(converging(given).map_or(RequiredLevels::Sessions, |_| RequiredLevels::Converging))
    }

    /// The checker of the required levels; `usual` creates that of the usual level.
    pub(crate) fn checkers(
        &self,
        params: &Params,
        usual: impl FnOnce() -> Box<dyn Checker>,
    ) -> Vec<Box<dyn Checker>> {
        match self.required(params) {
            Ok(RequiredLevels::Converging | RequiredLevels::Sessions) => {
                self.checker(params).into_iter().collect()
            }
            _ => vec![usual()],
        }
    }

    fn checker(&self, params: &Params) -> Result<Box<dyn Checker>, ParamError> {
        let spec = spec(self.checker)?;
        let mut given = BTreeMap::from([(NAME.to_owned(), params.get(NAME).clone())]);
        let staleness = params.get(STALENESS.name);
        if !staleness.is_nil() {
            given.insert(STALENESS.name.to_owned(), staleness.clone());
        }
        // Earlier reads of replicas that must converge are not final.
        if spec.params.iter().any(|param| param.name == GRACE) && !params.get(SETTLE.name).is_nil()
        {
            let grace = format!("{}ms", replicas::settle(params)?.as_millis());
            given.insert(GRACE.to_owned(), grace.into());
        }
        Ok(spec.checker(&given)?.into_checker())
    }

    /// The final reads of objects whose keys are used in rounds.
    ///
    /// # Errors
    /// If a parameter is invalid.
    pub(crate) fn read_keys(
        &self,
        params: &Params,
        info: WorkerInfo,
    ) -> Result<Box<dyn Generator>, ParamError> {
        Ok(match self.required(params)? {
            RequiredLevels::Usual | RequiredLevels::Sessions => rounds::final_reads(params, info)?,
            RequiredLevels::Converging => {
                // These are on every node anyway.
                every_node::is_requested(params)?;
                let reads = (0..rounds::keys(params)?).map(rounds::read).collect();
                replicas::closing(reads, params, info)?
            }
        })
    }

    /// Final reads with these calls, of replicas that must converge by default.
    ///
    /// # Errors
    /// If a parameter is invalid.
    pub(crate) fn read_replicas(
        &self,
        params: &Params,
        info: WorkerInfo,
        reads: Vec<Call>,
    ) -> Result<Box<dyn Generator>, ParamError> {
        Ok(match self.required(params)? {
            RequiredLevels::Sessions => Box::new(FinalReads::by_all(reads)),
            RequiredLevels::Usual | RequiredLevels::Converging => {
                replicas::closing(reads, params, info)?
            }
        })
    }
}

/// The entry of a checker in the registry.
///
/// # Errors
/// If there is none.
pub(crate) fn spec(name: &str) -> Result<&'static CheckerSpec, ParamError> {
    danso_checkers::find(name).ok_or_else(|| ParamError::Bad {
        name: "checker".to_owned(),
        got: name.into(),
        want: "the name of a checker".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use danso_vocab::{Outcome, Rng, Step, Workload};

    use super::*;
    use crate::WORKLOADS;

    fn with(workload: &Workload, given: &[(&str, Value)]) -> Result<Params, ParamError> {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        Params::complete(workload.params, &given.collect())
    }

    /// The workloads whose objects have levels: those of transactions have isolation levels.
    fn all() -> impl Iterator<Item = &'static Workload> {
        let has_levels = |w: &&&Workload| w.params.iter().any(|param| param.name == NAME);
        let of_transactions = |w: &&&Workload| w.ops.iter().any(|op| op.f == "txn");
        WORKLOADS.iter().filter(has_levels).filter(move |w| !of_transactions(w)).copied()
    }

    #[test]
    fn final_reads_depend_on_the_level() {
        // Not the first worker of its node.
        let info = WorkerInfo { worker: 4, workers: 6, nodes: 3 };
        let reads = |workload: &Workload, level: &str| {
            let params = with(workload, &[(NAME, level.into())]).unwrap();
            let mut closing = (workload.closing)(&params, info).unwrap();
            (workload.generator)(&params, info).unwrap();
            assert_eq!((workload.checkers)(&params).len(), 1, "{}: {level}", workload.name);
            let (mut rng, mut keys) = (Rng::new(1), BTreeSet::new());
            while let Step::Invoke(call) = closing.next(&mut rng) {
                closing.observe(&call, &Outcome::Ok(Value::Nil));
                keys.insert(call.key);
            }
            keys.len()
        };
        let names: Vec<_> = all().map(|workload| workload.name).collect();
        assert!(names.len() >= 8, "{names:?}");
        for workload in all() {
            assert_eq!(
                reads(workload, "eventual"),
                0,
                "{}: one client of each node",
                workload.name
            );
            assert!(reads(workload, "sequential") > 0, "{}: every client", workload.name);
        }
    }

    #[test]
    fn invalid_levels_are_refused() {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        for workload in all() {
            let refused = |given: &[(&str, Value)]| {
                let params = with(workload, given).unwrap();
                (workload.generator)(&params, info).err().map(|error| error.to_string())
            };
            let error = refused(&[(NAME, "sequentail".into())]).unwrap_or_default();
            assert!(error.contains("did you mean `sequential`?"), "{}: {error}", workload.name);
            assert!(refused(&[(NAME, "snapshot-isolation".into())]).is_some(), "{}", workload.name);
            if workload.params.iter().any(|param| param.name == STALENESS.name) {
                assert!(refused(&[(STALENESS.name, "1s".into())]).is_some(), "{}", workload.name);
            }
        }
    }
}
