//! The parameter `mix`: how often each operation of a workload is called.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{OpSpec, Outcome, ParamError, Params, Rng, Step, Value, WorkerInfo, Workload};

/// The weights of `ops`, in that order, from the parameter `mix`; an operation that it does not
/// name has weight 0.
///
/// # Errors
/// If it is not a map from names of these operations to integers, or all weights are 0.
pub(crate) fn weights(params: &Params, ops: &[OpSpec]) -> Result<Vec<u64>, ParamError> {
    let names: Vec<&str> = ops.iter().map(|op| op.f).collect();
    let bad = || {
        let want =
            format!("a map from {} to integers from 0, not all of them 0", names.join(" and "));
        bad(params, "mix", &want)
    };
    let given: &BTreeMap<String, Value> = params.get("mix").map().ok_or_else(bad)?;
    let weight = |name: &&str| match given.get(*name) {
        None => Some(0),
        Some(value) => value.int().and_then(|w| u32::try_from(w).ok()).map(u64::from),
    };
    let weights: Option<Vec<u64>> = names.iter().map(weight).collect();
    let known = given.keys().all(|f| names.contains(&f.as_str()));
    weights.filter(|w| known && w.iter().any(|w| *w > 0)).ok_or_else(bad)
}

/// Whether the parameter `mix` includes an operation.
pub(crate) fn has(params: &Params, f: &str) -> bool {
    params.get("mix").get(f).is_some_and(|weight| weight.int() != Some(0))
}

/// The `mix` with which a workload still changes something, but calls none of the operations
/// `missing`, neither in its load nor in its closing phase; `None` if it needs one of them. `given`
/// are the parameters of the test.
pub fn mix_without(
    workload: &Workload,
    given: &BTreeMap<String, Value>,
    missing: &[&str],
) -> Option<Value> {
    let mut mix = Params::complete(workload.params, given).ok()?.get("mix").map()?.clone();
    mix.retain(|f, weight| !missing.contains(&f.as_str()) && weight.int() != Some(0));
    let changes = workload.ops.iter().any(|op| !op.reads && mix.contains_key(op.f));
    let mut given = given.clone();
    given.insert("mix".to_owned(), Value::Map(mix));
    let called = called(workload, &Params::complete(workload.params, &given).ok()?)?;
    given.remove("mix").filter(|_| changes && !missing.iter().any(|f| called.contains(*f)))
}

/// The operations that the generators of a workload call if their calls succeed; `None` if they
/// reject the parameters.
fn called(workload: &Workload, params: &Params) -> Option<BTreeSet<String>> {
    const WORKERS: u32 = 4;
    let (mut called, mut rng) = (BTreeSet::new(), Rng::new(0));
    for worker in 0..WORKERS {
        for make in [workload.generator, workload.closing] {
            let mut generator =
                make(params, WorkerInfo { worker, workers: WORKERS, nodes: 1 }).ok()?;
            for step in 0..500 {
                match generator.next(&mut rng) {
                    Step::Invoke(call) => {
                        generator.observe(&call, &Outcome::Ok(answer(step)));
                        called.insert(call.f.into_owned());
                    }
                    Step::Wait(_) => {}
                    Step::Done => break,
                }
            }
        }
    }
    Some(called)
}

/// In turn the kinds of results on which generators depend: a message as a broker delivers it, the
/// messages of a log, a number, and nothing.
fn answer(step: i64) -> Value {
    match step % 5 {
        0 => Value::from_entries([("value", step.into()), ("delivery", step.into())]),
        1 => Value::from_entries([("log-0", [[step, step]].into())]),
        2 | 3 => step.into(),
        _ => Value::Nil,
    }
}

/// The error for an invalid value of parameter `name`.
pub(crate) fn bad(params: &Params, name: &str, want: &str) -> ParamError {
    ParamError::Bad { name: name.to_owned(), got: params.get(name).clone(), want: want.to_owned() }
}
