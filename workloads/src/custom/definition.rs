//! [`Definition`]: the table `[workload]`, parsed and validated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::suggest::no_such;
use danso_vocab::time::parse_duration;
use danso_vocab::{ParamError, Params, Value};

use super::PARAMS;
use super::earlier::{Reference, Source};
use super::error::TableError;
use super::keys::Keys;
use super::values::{NO_FIRST_VALUE, ValueSpec};

/// The most operations of a workload.
const MAX_OPS: usize = 200;
/// The greatest weight.
const MAX_WEIGHT: i64 = 1_000_000;
/// The longest pause before the closing operations: half of the time that a run allows for them.
const MAX_SETTLE: Duration = Duration::from_secs(10);
/// The keys of an operation.
const OP_KEYS: [&str; 4] = ["weight", "value", "reads", "closing"];

/// A workload that a test file describes.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The operations that are called, by name.
    pub(super) ops: Vec<Operation>,
    pub(super) keys: Keys,
    pub(super) settle: Duration,
    /// The calls to which some value refers. Others need not be kept.
    pub(super) sources: BTreeSet<Source>,
}

/// An entry of `[workload.ops]`.
#[derive(Clone, Debug)]
pub struct Operation {
    /// Its name.
    pub name: String,
    /// Whether it has no effect.
    pub reads: bool,
    pub(super) weight: u64,
    pub(crate) closing: bool,
    pub(super) value: ValueSpec,
}

impl Definition {
    /// Reads the table, except for its model. Missing keys have their defaults.
    ///
    /// # Errors
    /// The first mistake.
    pub fn parse(table: &BTreeMap<String, Value>) -> Result<Definition, TableError> {
        let params = Params::complete(PARAMS, table).map_err(|error| match &error {
            ParamError::NoSuch { name, .. } => {
                unknown_key(name, &PARAMS.iter().map(|param| param.name).collect::<Vec<_>>())
            }
            ParamError::Bad { .. } => error.into(),
        })?;
        let ops = operations(params.get("ops")).map_err(|error| error.at("ops"))?;
        let settle = params.get("settle").str().and_then(|text| parse_duration(text).ok());
        let settle = settle.filter(|settle| *settle <= MAX_SETTLE);
        let settle = settle
            .ok_or_else(|| params.bad("settle", "a duration of at most 10s, as in \"2s\""))?;
        let references = ops.iter().flat_map(|op| op.value.references());
        let sources = references.map(|reference| reference.source.clone()).collect();
        Ok(Definition { ops, keys: Keys::parse(&params)?, settle, sources })
    }

    /// The operations that are called, during the load or after it.
    pub fn operations(&self) -> &[Operation] {
        &self.ops
    }
}

impl Operation {
    /// Whether it belongs to every round of closing operations. A write could repair a loss.
    pub(crate) fn is_repeated(&self) -> bool {
        self.closing && (self.reads || self.name == "drain")
    }

    /// The earlier call without which it is never called, as in "it needs a result of hold"; empty
    /// if it needs none.
    pub fn precondition(&self) -> String {
        let needed = self.value.unavailable(&|_| false);
        needed.map(|needed| format!("it needs {}", needed.describe())).unwrap_or_default()
    }

    fn parse(name: &str, given: &Value, names: &[&str]) -> Result<Operation, TableError> {
        let is_name = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_alphanumeric() || "-_".contains(c));
        if !is_name {
            return Err(TableError::new(format!(
                "invalid name {name:?}: begin with a letter, and use letters, digits, - and _"
            )));
        }
        let table = given.map().ok_or_else(|| {
            TableError::new(format!(
                "{name} is {given}, but must be a table, as in {{ weight = 2 }}"
            ))
        })?;
        if let Some(key) = table.keys().find(|key| !OP_KEYS.contains(&key.as_str())) {
            return Err(unknown_key(key, &OP_KEYS));
        }
        let invalid = |key: &str, want: &str| {
            TableError::new(format!("{key} is {}, but must be {want}", table[key])).at(key)
        };
        let flag = |key: &str, default: bool| match table.get(key) {
            None => Ok(default),
            Some(given) => given.bool().ok_or_else(|| invalid(key, "true or false")),
        };
        let weight = table.get("weight").map_or(Some(1), Value::int);
        let weight = weight.filter(|weight| (0..=MAX_WEIGHT).contains(weight));
        let weight = weight
            .ok_or_else(|| invalid("weight", &format!("an integer from 0 to {MAX_WEIGHT}")))?;
        let value = ValueSpec::parse_among(table.get("value").unwrap_or(&Value::Nil), name, names);
        let reads = flag("reads", false)?;
        Ok(Operation {
            name: name.to_owned(),
            reads,
            weight: weight as u64,
            closing: flag("closing", reads)?,
            value: value.map_err(|error| error.at("value"))?,
        })
    }

    /// A mistake in a reference of its value.
    fn mistake(&self, reference: &Reference, why: String) -> TableError {
        TableError { at: reference.at.clone(), why }.at("value").at(&self.name)
    }
}

fn unknown_key(name: &str, known: &[&str]) -> TableError {
    TableError::new(no_such("key", name, known)).at(name)
}

/// The operations of `[workload.ops]` that are called.
fn operations(given: &Value) -> Result<Vec<Operation>, TableError> {
    let table = given.map().filter(|table| !table.is_empty()).ok_or_else(|| {
        TableError::new(
            "there are no operations: add the table [workload.ops], with entries such as \
             add = { weight = 2, value = { int = [1, 5] } }",
        )
    })?;
    if table.len() > MAX_OPS {
        let why =
            format!("there are {} operations, but at most {MAX_OPS} can be used", table.len());
        return Err(TableError::new(why));
    }
    let names: Vec<&str> = table.keys().map(String::as_str).collect();
    let parse = |(name, op): (&String, &Value)| {
        Operation::parse(name, op, &names).map_err(|error| error.at(name))
    };
    let mut ops = table.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    validate_arguments(&ops)?;
    ops.retain(|op| op.weight > 0 || op.closing);
    if ops.iter().all(|op| op.weight == 0) {
        return Err(TableError::new("all weights are 0, so there is no load: raise one"));
    }
    validate_reachable(&ops)?;
    Ok(ops)
}

/// Fails if `again` refers to a part of an argument that does not exist.
fn validate_arguments(ops: &[Operation]) -> Result<(), TableError> {
    for op in ops {
        for reference in op.value.references().iter().filter(|reference| !reference.is_result) {
            let source = ops.iter().find(|source| source.name == reference.source.op);
            if source.is_some_and(|source| !source.value.may_have(&reference.path)) {
                let why = format!(
                    "there is never {}: `again` repeats arguments, `from` takes results",
                    reference.describe()
                );
                return Err(op.mistake(reference, why));
            }
        }
    }
    Ok(())
}

/// Fails if an operation can never be called, because the calls that its value needs never happen.
fn validate_reachable(ops: &[Operation]) -> Result<(), TableError> {
    let mut called = BTreeSet::new();
    loop {
        let is_called = |name: &str| called.contains(name);
        let is_new = |op: &&Operation| {
            op.weight > 0 && !is_called(&op.name) && op.value.unavailable(&is_called).is_none()
        };
        let Some(op) = ops.iter().find(is_new) else { break };
        called.insert(op.name.as_str());
    }
    for op in ops {
        let Some(needed) = op.value.unavailable(&|name| called.contains(name)) else { continue };
        let source = &needed.source.op;
        let why = match *source == op.name && !needed.is_result {
            true => NO_FIRST_VALUE.to_owned(),
            false => format!(
                "{} needs {}, but the load never calls {source}: give {source} a weight, and a \
                 value that needs no earlier call, if only as a choice of a one-of",
                op.name,
                needed.describe()
            ),
        };
        return Err(op.mistake(needed, why));
    }
    Ok(())
}
