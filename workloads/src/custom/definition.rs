//! [`Definition`]: the table `[workload]`, parsed and validated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers::eventual::documents::Documents;
use danso_checkers::pairs::{self, Serial};
use danso_config::ConfigError;
use danso_vocab::scenario::Pair;
use danso_vocab::{History, Params, Value};

use super::config::{CreatesConfig, KeysConfig, OperationConfig, WorkloadConfig};
use super::creation::Creation;
use super::documents;
use super::earlier::{Reference, Source};
use super::keys::Keys;
use super::pair_list::PairList;
use super::values::{NO_FIRST_VALUE, ValueSpec};

/// The most operations of a workload.
const MAX_OPS: usize = 200;
/// The greatest weight.
const MAX_WEIGHT: i64 = 1_000_000;
/// The longest pause before the closing operations: half of the time that a run allows for them.
const MAX_SETTLE: Duration = Duration::from_secs(10);

/// A workload that a test file describes.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The operations that are called, by name.
    pub(super) ops: Vec<Operation>,
    /// The names of the others, which only a client can choose.
    pub(super) uncalled: Vec<String>,
    pub(super) keys: Keys,
    pub(super) creation: Option<Creation>,
    pub(super) settle: Duration,
    /// The calls to which some value refers. Others need not be kept.
    pub(super) sources: BTreeSet<Source>,
    /// The checker of the model `serial`, if that is the model.
    pub(super) serial: Option<Serial>,
    /// The checker of eventual consistency, if that is required without a model.
    pub(super) documents: Option<Documents>,
    pairs: Option<PairList>,
}

/// An entry of `[workload.ops]`.
#[derive(Clone, Debug)]
pub struct Operation {
    /// Its name.
    pub name: String,
    /// Whether it has no effect.
    pub reads: bool,
    /// How often the load calls it, relative to the others.
    pub weight: u64,
    /// Whether it is called on each key after the load.
    pub closing: bool,
    pub(super) value: ValueSpec,
    /// If it creates objects: the path of the key in its result.
    pub(super) creates: Option<Vec<String>>,
}

impl Definition {
    /// Reads the table, except for its model. Missing keys have their defaults.
    ///
    /// # Errors
    /// The first mistake.
    pub fn parse(table: &BTreeMap<String, Value>) -> Result<Definition, ConfigError> {
        let mut config: WorkloadConfig = danso_config::parse(&Value::Map(table.clone()))?;
        let params = Params::stored(table.clone());
        let ops = operations(&config.ops).map_err(|error| error.at("ops"))?;
        let settle = config.settle.0;
        if settle > MAX_SETTLE {
            return Err(params.bad("settle", "a duration of at most 10s, as in \"2s\"").into());
        }
        let references = ops.iter().flat_map(|op| op.value.references());
        let sources: BTreeSet<_> = references.map(|reference| reference.source.clone()).collect();
        let serial = serial(&config, &ops)?;
        let edits = ops.iter().filter(|op| !op.reads && op.creates.is_none());
        let values: BTreeMap<_, _> = edits.map(|op| (op.name.as_str(), &op.value)).collect();
        let documents = documents::checker(&config, &values)?;
        if serial.is_some() {
            config.keys.get_or_insert(KeysConfig::Count(1));
            config.pairs.get_or_insert_default();
        }
        let keys = Keys::new(&config, &params)?;
        let pairs = config.pairs.as_ref().map(|given| match keys {
            Keys::None => Err(ConfigError::new(
                "pairs need objects: set model = \"serial\" or keys = 2 in [workload]",
            )),
            _ => PairList::new(given, all_pairs(&ops)),
        });
        let pairs = pairs.transpose().map_err(|error| error.at("pairs"))?;
        let creation = creation(&ops, &keys).map_err(|error| error.at("ops"))?;
        let uncalled = config.ops.keys().filter(|name| ops.iter().all(|op| op.name != **name));
        Ok(Definition {
            uncalled: uncalled.cloned().collect(),
            ops,
            keys,
            creation,
            settle,
            sources,
            serial,
            documents,
            pairs,
        })
    }

    /// The pairs that a run performs in place of a load, if it does.
    #[doc(hidden)]
    pub fn pairs(&self) -> Option<&PairList> {
        self.pairs.as_ref()
    }

    /// The pairs that it could perform.
    #[doc(hidden)]
    pub fn possible_pairs(&self) -> Vec<Pair> {
        match (&self.pairs, &self.keys) {
            (Some(list), _) => list.pairs.clone(),
            (None, Keys::None) => Vec::new(),
            (None, _) => all_pairs(&self.ops),
        }
    }

    /// The operations that only a client can choose. Pairs leave them out.
    #[doc(hidden)]
    pub fn uncalled(&self) -> &[String] {
        &self.uncalled
    }

    /// Whether its model is `serial`.
    #[doc(hidden)]
    pub fn is_serial(&self) -> bool {
        self.serial.is_some()
    }

    /// Whether it requires eventual consistency without a model.
    #[doc(hidden)]
    pub fn compares_replicas(&self) -> bool {
        self.documents.is_some()
    }

    /// A warning for each constant that looks as if it should be drawn.
    #[doc(hidden)]
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.ops.iter().flat_map(|op| {
            op.value.warnings.iter().map(|it| format!("the value of {} {it}", op.name))
        })
    }

    /// A warning for each operation that nothing has called in a run.
    #[doc(hidden)]
    pub fn warnings_of_run(&self, history: &History) -> impl Iterator<Item = String> {
        self.uncalled.iter().filter(|name| history.ops().all(|op| op.f() != *name)).map(|name| {
            format!(
                "nothing calls {name}: give it a weight, or let the client choose it; a read needs only reads = true"
            )
        })
    }

    /// The operation that creates objects, if the server chooses their keys.
    #[doc(hidden)]
    pub fn creation(&self) -> Option<&Creation> {
        self.creation.as_ref()
    }

    /// The same workload with only the operations that its model receives.
    #[doc(hidden)]
    #[must_use]
    pub fn without_creation(&self) -> Definition {
        let ops = self.ops.iter().filter(|op| op.creates.is_none()).cloned().collect();
        Definition { ops, creation: None, ..self.clone() }
    }

    /// The operations that are called, during the load or after it.
    pub fn operations(&self) -> &[Operation] {
        &self.ops
    }

    /// Whether calls of `f` have a key, and a value of their form, unless that depends on results.
    #[doc(hidden)]
    pub fn example_arguments(&self, f: &str) -> Option<(bool, Value)> {
        let op = self.ops.iter().find(|op| op.name == f)?;
        Some((!matches!(self.keys, Keys::None), op.value.example()?))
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

    fn new(name: &str, given: &OperationConfig, names: &[&str]) -> Result<Operation, ConfigError> {
        let is_name = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_alphanumeric() || "-_".contains(c));
        if !is_name {
            return Err(ConfigError::new(format!(
                "invalid name {name:?}: begin with a letter, and use letters, digits, - and _"
            )));
        }
        let creates = key_path(given)?;
        let weight = given.weight.unwrap_or(creates.is_none().into());
        if !(0..=MAX_WEIGHT).contains(&weight) {
            let why = format!("weight is {weight}, but must be an integer from 0 to {MAX_WEIGHT}");
            return Err(ConfigError::new(why).at("weight"));
        }
        let value = ValueSpec::parse_among(&given.value.0, name, names);
        Ok(Operation {
            name: name.to_owned(),
            reads: given.reads,
            weight: weight as u64,
            closing: given.closing.unwrap_or(given.reads),
            value: value.map_err(|error| error.at("value"))?,
            creates,
        })
    }

    /// A mistake in a reference of its value.
    fn mistake(&self, reference: &Reference, why: String) -> ConfigError {
        ConfigError::new(why).within(&reference.at).at("value").at(&self.name)
    }
}

/// Each operation of the load that writes: first with itself, which shows most races, then with each other one.
fn all_pairs(ops: &[Operation]) -> Vec<Pair> {
    let ops: Vec<&Operation> = ops.iter().filter(|op| op.weight > 0).collect();
    let all = ops
        .iter()
        .enumerate()
        .flat_map(|(at, first)| ops[at..].iter().map(move |second| [*first, *second]));
    let mut all: Vec<_> = all.filter(|pair| pair.iter().any(|op| !op.reads)).collect();
    all.sort_by_key(|[first, second]| (first.reads || second.reads, first.name != second.name));
    all.into_iter().map(|pair| pair.map(|op| op.name.clone())).collect()
}

/// The checker of the model `serial`, if that is the model and the table suits it.
fn serial(config: &WorkloadConfig, ops: &[Operation]) -> Result<Option<Serial>, ConfigError> {
    let allowed: BTreeSet<String> = config
        .ops
        .iter()
        .filter(|(_, op)| op.allow.is_some())
        .map(|(name, _)| name.clone())
        .collect();
    let mistake = |at: &[&str], why: &str| Err(ConfigError::new(why).within(at));
    if config.model.0.str() != Some(pairs::NAME) {
        if config.ignore.is_some() && !documents::is_required(config) {
            let why = "`ignore` needs model = \"serial\", or the consistency `eventual` without a model: remove it";
            return mistake(&["ignore"], why);
        }
        return allowed.first().map_or(Ok(None), |op| {
            mistake(&["ops", op, "allow"], "`allow` needs model = \"serial\": remove it")
        });
    }
    if config.params.is_some() {
        return mistake(&["params"], "the model serial has no parameters: remove them");
    }
    if matches!(config.keys, Some(KeysConfig::List(_))) || config.ops_per_key == Some(0) {
        return mistake(
            &["keys"],
            "the model serial needs a new object for each trial: remove keys and ops-per-key",
        );
    }
    let is_creation = |name: &str| ops.iter().any(|op| op.name == name && op.creates.is_some());
    let closing = || ops.iter().filter(|op| op.closing);
    if let Some(op) = closing().find(|op| !op.reads || op.value.unavailable(&is_creation).is_some())
    {
        return mistake(
            &["ops", &op.name],
            "with the model serial, a closing operation must be a read that works on a new object: set closing = false",
        );
    }
    if closing().next().is_none() {
        return mistake(
            &["ops"],
            "the model serial needs an operation that returns the whole object, as in look = { reads = true }",
        );
    }
    let names: BTreeSet<_> = ops.iter().map(|op| op.name.clone()).collect();
    let ignored = documents::paths(&config.ignore, &names).map_err(|error| error.at("ignore"))?;
    let writes: BTreeSet<_> = ops.iter().filter(|op| !op.reads).map(|op| op.name.clone()).collect();
    Ok(Some(Serial {
        closing_reads: closing().map(|op| op.name.clone()).collect(),
        writes,
        allowed,
        ignored,
    }))
}

/// The path that `creates` names.
fn key_path(given: &OperationConfig) -> Result<Option<Vec<String>>, ConfigError> {
    let path: Vec<String> = match &given.creates {
        None | Some(CreatesConfig::Whole(false)) => return Ok(None),
        Some(CreatesConfig::Whole(true)) => Vec::new(),
        Some(CreatesConfig::Field(field)) => field.split('.').map(str::to_owned).collect(),
    };
    if path.iter().any(|name| name.is_empty() || name.starts_with('/')) {
        let why =
            "invalid field: write it as in \"id\" or \"data.id\", or true for the whole result";
        return Err(ConfigError::new(why).at("creates"));
    }
    let others = [
        ("weight", given.weight.is_some()),
        ("reads", given.reads),
        ("closing", given.closing == Some(true)),
    ];
    if let Some((key, _)) = others.into_iter().find(|(_, is_given)| *is_given) {
        let why = format!("an operation with `creates` runs once for each key: remove {key}");
        return Err(ConfigError::new(why).at(key));
    }
    Ok(Some(path))
}

/// The operation with `creates`.
fn creation(ops: &[Operation], keys: &Keys) -> Result<Option<Creation>, ConfigError> {
    let mut creating = ops.iter().filter_map(|op| Some((op, op.creates.clone()?)));
    let Some((op, path)) = creating.next() else { return Ok(None) };
    let name = op.name.clone();
    if let Some((other, _)) = creating.next() {
        let why = format!("{name} also has `creates`: keep it on the operation that names the key");
        return Err(ConfigError::new(why).at("creates").at(&other.name));
    }
    if !matches!(keys, Keys::Rounds { .. }) {
        let why = "`creates` needs a number of objects: set keys = 2 in [workload]";
        return Err(ConfigError::new(why).at("creates").at(&name));
    }
    if let Some(reference) = op.value.references().first() {
        let why = format!("{name} is the first call on its object: remove `again` and `from`");
        return Err(op.mistake(reference, why));
    }
    let has_closing = ops.iter().any(|op| op.closing);
    Ok(Some(Creation { op: name, path, value: op.value.clone(), has_closing }))
}

/// The operations of `[workload.ops]` that are called.
fn operations(table: &BTreeMap<String, OperationConfig>) -> Result<Vec<Operation>, ConfigError> {
    if table.is_empty() {
        return Err(ConfigError::new(
            "there are no operations: add the table [workload.ops], with entries such as \
             add = { weight = 2, value = { int = [1, 5] } }",
        ));
    }
    if table.len() > MAX_OPS {
        let why =
            format!("there are {} operations, but at most {MAX_OPS} can be used", table.len());
        return Err(ConfigError::new(why));
    }
    let names: Vec<&str> = table.keys().map(String::as_str).collect();
    let parse = |(name, op): (&String, &OperationConfig)| {
        Operation::new(name, op, &names).map_err(|error| error.at(name))
    };
    let mut ops = table.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    validate_arguments(&ops)?;
    ops.retain(|op| op.weight > 0 || op.closing || op.creates.is_some());
    if ops.iter().all(|op| op.weight == 0) {
        return Err(ConfigError::new("all weights are 0, so there is no load: raise one"));
    }
    validate_reachable(&ops)?;
    Ok(ops)
}

/// Fails if `again` refers to a part of an argument that does not exist.
fn validate_arguments(ops: &[Operation]) -> Result<(), ConfigError> {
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
fn validate_reachable(ops: &[Operation]) -> Result<(), ConfigError> {
    let creating = ops.iter().filter(|op| op.creates.is_some());
    let mut called: BTreeSet<&str> = creating.map(|op| op.name.as_str()).collect();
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
