//! Workload `register`: read, write and compare-and-set registers, judged for linearizability, or
//! for the state to which their replicas converge.
//!
//! **Keys.** There are `keys` registers at a time. A worker that has made its share of
//! `ops-per-key` calls on each moves on to the next `keys` of them, so that no object's history
//! grows without bound. By default a few of them are hot: stale reads show there. On the many cold
//! ones a lost write is read before another one replaces it.
//!
//! **Values.** With `values = "unique"` no value is ever written twice: worker *w* of *n* writes
//! *w*, *w* + *n*, *w* + 2*n*… That makes violations obvious and checking fast. With a number,
//! values are drawn from `0..values`: harder to check, and the only way to detect a target that
//! confuses equal values.
//!
//! **Consistency.** With `consistency = "eventual"` registers need only converge: `settle` ms after
//! everything has healed, one worker of each node reads every register there, and all nodes must
//! return the same value, one that was written. `"last-write"` also requires that it is the value
//! written last in real time. Any other level, such as `"causal"`, is decided for the whole history;
//! `"all"` finds out which levels hold. In all these cases the same `keys` stay in use for the whole
//! run. Valid only if the target's client sends its requests to the node it was assigned and to no
//! other. `levels.rs` describes the final reads.
//!
//! **Compare-and-set.** It expects the value that this worker saw last, on the register it used
//! last, so that about half of them succeed. A worker that has not seen a value reads instead.
//!
//! **On request,** `mix` adds deletions, `final-reads` reads every node at the end, and `write-once`
//! replaces the keys and values by those of `write_once.rs`.

use danso_checkers::eventual::{Object, eventual};
use danso_checkers::models::cas_register;
use danso_vocab::{
    Call, Checker, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value,
    WorkerInfo, Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::levels::{self, Levels, RequiredLevels};
use crate::mix;
use crate::optional::{DELETE, FINAL_READS, WRITE_ONCE};
use crate::replicas::{self, SETTLE};
use crate::rounds::{KEY_DIST, Rounds};
use crate::write_once::{self, WriteOnce};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "register",
    about: "stale reads, lost writes, split brain: single registers that must be linearizable, \
            or whose replicas must converge",
    ops: OPS,
    params: PARAMS,
    generator,
    closing: |params, info| match write_once::is_requested(params)? {
        true => Ok(Box::new(write_once::closing(params, info)?)),
        false => LEVELS.read_keys(params, info),
    },
    checkers,
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    let retries_keys = !write_once::is_requested(params).is_ok_and(|it| it);
    EndOfRun { retries_keys, ..levels::end_of_run(params).with_replaced_keys() }
}

const LEVELS: Levels = Levels { usual: "linearizable", checker: "eventual-register" };

fn generator(params: &Params, info: WorkerInfo) -> Result<Box<dyn Generator>, ParamError> {
    let generator = RegisterGenerator::new(params, info)?;
    if !write_once::is_requested(params)? {
        return Ok(Box::new(generator));
    }
    if LEVELS.required(params)? == RequiredLevels::Converging {
        return Err(params.bad(WRITE_ONCE.name, "false if replicas only have to converge"));
    }
    let weights = std::array::from_fn(|op| generator.weights[op]);
    Ok(Box::new(WriteOnce::new(params, info, weights)?))
}

fn checkers(params: &Params) -> Vec<Box<dyn Checker>> {
    let object = match params.get(levels::NAME).str() {
        Some("eventual") => Some(Object::Register),
        Some("last-write") => Some(Object::LastWriteRegister),
        _ => None,
    };
    match (object, replicas::settle(params)) {
        (Some(object), Ok(settle)) => vec![Box::new(eventual(object, Value::Nil).grace(settle))],
        _ => LEVELS.checkers(params, || cas_register(Value::Nil)),
    }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "read", about: "the value; nil if there is none", reads: true },
    OpSpec { f: "write", about: "replace the value", reads: false },
    OpSpec {
        f: "cas",
        about: "[old new]: replace the value if it is old; old is nil (null) for \"if there is none\"",
        reads: false,
    },
    DELETE,
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "registers in use at a time", default: || 24.into() },
    KEY_DIST,
    ParamSpec {
        name: "ops-per-key",
        about: "operations on a register before a new one replaces it; 0 for never, as with any \
                consistency except linearizable",
        default: || 5_000.into(),
    },
    ParamSpec {
        name: "values",
        about: "`unique`, or how many different values to write",
        default: || "unique".into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to read, write, cas and delete, relative to each other",
        default: || {
            Value::from_entries([("read", 2.into()), ("write", 1.into()), ("cas", 1.into())])
        },
    },
    levels::LINEARIZABLE,
    levels::STALENESS,
    SETTLE,
    FINAL_READS,
    WRITE_ONCE,
];

enum Values {
    /// The next value, and the difference to the one after it.
    Unique(i64, i64),
    Below(u64),
}

impl Values {
    fn new(params: &Params, info: WorkerInfo) -> Result<Values, ParamError> {
        if params.get("values").str() == Some("unique") {
            return Ok(Values::Unique(info.worker.into(), info.workers.max(1).into()));
        }
        match params.int("values", 1..=i64::MAX) {
            Ok(count) => Ok(Values::Below(count as u64)),
            Err(_) => Err(mix::bad(params, "values", "`unique` or an integer from 1")),
        }
    }

    fn next(&mut self, rng: &mut Rng) -> Value {
        match self {
            Values::Unique(next, step) => {
                let value = *next;
                *next += *step;
                Value::Int(value)
            }
            Values::Below(count) => Value::Int(rng.below(*count) as i64),
        }
    }
}

/// The calls of a worker during the load.
struct RegisterGenerator {
    rounds: Rounds,
    values: Values,
    weights: Vec<u64>,
    /// The register used last and the value it held then, unless that is unknown.
    seen: Option<(Value, Value)>,
}

impl RegisterGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<RegisterGenerator, ParamError> {
        let mut rounds = Rounds::new(params, info)?;
        if LEVELS.required(params)? != RequiredLevels::Usual {
            rounds = rounds.endless();
        }
        let (values, weights) = (Values::new(params, info)?, mix::weights(params, OPS)?);
        Ok(RegisterGenerator { rounds, values, weights, seen: None })
    }
}

impl Generator for RegisterGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let key = self.rounds.next(rng);
        let op = weighted(&self.weights, rng).map_or("read", |op| OPS[op].f);
        Step::Invoke(match (op, self.seen.take()) {
            ("write", _) => Call::new("write", self.values.next(rng)).on(key),
            ("delete", _) => Call::new("delete", ()).on(key),
            ("cas", Some((key, old))) => {
                Call::new("cas", Value::List(vec![old, self.values.next(rng)])).on(key)
            }
            _ => Call::new("read", ()).on(key),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let Outcome::Ok(ret) = outcome else { return };
        let value = match &*call.f {
            "read" => Some(ret),
            "write" | "delete" => Some(&call.arg),
            // A refusal may be recorded as `ok` with a result that says so: it shows no value.
            "cas" if ret.str() != Some("mismatch") && *ret != Value::Bool(false) => {
                call.arg.pair().map(|(_, new)| new)
            }
            _ => None,
        };
        self.seen = call.key.clone().zip(value.cloned());
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::rounds::key;

    const WORKER: WorkerInfo = WorkerInfo { worker: 1, workers: 4, nodes: 3 };

    fn params(given: &[(&str, Value)]) -> Params {
        let given = given.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
        Params::complete(PARAMS, &given).unwrap()
    }

    /// The calls of a single worker on registers that work.
    fn run(params: &Params, calls: usize) -> Vec<Call> {
        let mut load = (WORKLOAD.generator)(params, WORKER).unwrap();
        let (mut rng, mut store) = (Rng::new(11), BTreeMap::<Value, Value>::new());
        let mut made = Vec::new();
        for _ in 0..calls {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            let now = store.entry(call.key.clone().unwrap()).or_default();
            let outcome = match &*call.f {
                "read" => Outcome::Ok(now.clone()),
                "write" => {
                    *now = call.arg.clone();
                    Outcome::Ok(Value::Nil)
                }
                _ => {
                    let (old, new) = call.arg.pair().unwrap();
                    assert_eq!(now, old, "alone, every compare-and-set must fit");
                    *now = new.clone();
                    Outcome::Ok(Value::Nil)
                }
            };
            load.observe(&call, &outcome);
            made.push(call);
        }
        made
    }

    #[test]
    fn unique_values_are_unique_and_tell_the_worker() {
        let calls = run(&params(&[]), 4_000);
        let mut written: Vec<i64> = calls
            .iter()
            .filter_map(|call| match &*call.f {
                "write" => call.arg.int(),
                "cas" => call.arg.pair().and_then(|(_, new)| new.int()),
                _ => None,
            })
            .collect();
        assert!(written.iter().all(|value| value % 4 == 1));
        let all = written.len();
        written.dedup();
        assert_eq!(written.len(), all);
        let cas = calls.iter().filter(|call| call.f == "cas").count();
        assert!(cas > 900, "{cas} of 4000 although a quarter was asked for");
    }

    #[test]
    fn keys_rotate() {
        let numbers = |calls: &[Call]| {
            let number = |c: &Call| c.key.as_ref()?.str()?.strip_prefix('k')?.parse::<u64>().ok();
            calls.iter().map(|c| number(c).unwrap()).collect::<Vec<_>>()
        };
        let rotating = params(&[("keys", 2.into()), ("ops-per-key", 100.into())]);
        let calls = numbers(&run(&rotating, 200));
        // 100 calls on each of 2 keys by 4 workers: 50 calls each, then one compare-and-set may
        // still follow up on what was seen.
        assert!(calls[..50].iter().all(|k| *k < 2));
        assert!(calls[51..100].iter().all(|k| (2..4).contains(k)));
        assert!(calls[151..].iter().all(|k| (6..8).contains(k)));
        let skewed = numbers(&run(&params(&[("keys", 16.into())]), 4_000));
        let hot = skewed.iter().filter(|key| **key < 2).count();
        assert!((1_800..2_300).contains(&hot), "{hot} of 4000 on the two hot ones");
        let fixed = params(&[("keys", 2.into()), ("ops-per-key", 0.into())]);
        assert!(numbers(&run(&fixed, 5_000)).iter().all(|k| *k < 2));
    }

    #[test]
    fn the_closing_reads_every_register_that_holds_something() {
        let params = params(&[("keys", 3.into())]);
        let mut closing = (WORKLOAD.closing)(&params, WORKER).unwrap();
        let mut rng = Rng::new(0);
        for number in 0..6 {
            let Step::Invoke(call) = closing.next(&mut rng) else { panic!("stopped at {number}") };
            assert_eq!(call, Call::new("read", ()).on(key(number)));
            // The registers of the first round hold something, those of the second do not.
            let value = if number == 1 { Value::Int(7) } else { Value::Nil };
            closing.observe(&call, &Outcome::Ok(value));
        }
        assert_eq!(closing.next(&mut rng), Step::Done);
    }

    #[test]
    fn replicas_that_must_converge_are_all_read_in_the_end() {
        let params = params(&[
            ("keys", 2.into()),
            ("ops-per-key", 100.into()),
            ("consistency", "eventual".into()),
        ]);
        let calls = run(&params, 1_000);
        assert!(calls.iter().all(|c| [key(0), key(1)].contains(c.key.as_ref().unwrap())));
        let mut closing = (WORKLOAD.closing)(&params, WORKER).unwrap();
        let mut rng = Rng::new(0);
        assert_eq!(closing.next(&mut rng), Step::Invoke(Call::new("read", ()).on(key(0))));
        let idle = WorkerInfo { worker: 3, workers: 4, nodes: 3 };
        assert_eq!((WORKLOAD.closing)(&params, idle).unwrap().next(&mut rng), Step::Done);
        assert_eq!((WORKLOAD.checkers)(&params)[0].name(), "eventual-register");
        for (levels, is_read_by_all) in [
            (Value::from("causal"), true),
            ("pram, monotonic_reads".into(), true),
            ("all".into(), false),
            (["causal", "last_write"].into(), false),
        ] {
            let params = self::params(&[("consistency", levels.clone())]);
            assert_eq!((WORKLOAD.checkers)(&params)[0].name(), "consistency");
            // Every session continues, unless it matters what the replicas return.
            let first = (WORKLOAD.closing)(&params, idle).unwrap().next(&mut rng);
            assert_eq!(matches!(first, Step::Invoke(_)), is_read_by_all, "{levels}");
        }
    }

    #[test]
    fn nonsense_is_refused() {
        let map = |f: &str, w: i64| Value::from_entries([(f, w.into())]);
        for (name, value) in [
            ("keys", Value::Int(0)),
            ("key-dist", "flat".into()),
            ("ops-per-key", Value::Int(-1)),
            ("values", Value::Int(0)),
            ("values", "few".into()),
            ("mix", Value::Nil),
            ("mix", map("read", -1)),
            ("mix", map("read", 0)),
            ("mix", map("raed", 1)),
            ("consistency", "strong".into()),
            ("consistency", "snapshot-isolation".into()),
        ] {
            let refused = (WORKLOAD.generator)(&params(&[(name, value.clone())]), WORKER);
            assert!(refused.is_err(), "{name} = {value}");
        }
        assert!((WORKLOAD.generator)(&params(&[("values", 5.into())]), WORKER).is_ok());
    }
}
