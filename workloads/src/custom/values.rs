//! [`ValueSpec`]: how the argument of an operation is drawn.
//!
//! While a reference has nothing to take, a `one-of` uses another of its choices, or else the worker
//! calls another operation. `again` includes calls that failed, timed out or are still running.

mod choices;
mod example;
mod parse;
mod schema;

use std::collections::BTreeMap;

use danso_config::ConfigError;
use danso_vocab::{Rng, Value, WorkerInfo};

pub(super) use self::schema::Notation;
use super::earlier::{EarlierCall, EarlierCalls, Reference, Source};

/// The denominator of probabilities.
const MILLION: u64 = 1_000_000;

/// How a value is drawn: the `value` of an operation in a test file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValueSpec {
    root: Node,
    /// All references in it.
    references: Vec<Reference>,
    /// About its tables that look like a mistyped word of the notation.
    pub(super) warnings: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Node {
    Const(Value),
    /// Both bounds are included.
    Int(i64, i64),
    OneOf(Vec<Node>),
    /// An integer, or text with this prefix.
    Unique(Option<String>),
    /// The position of a reference in [`ValueSpec::references`].
    Earlier(usize),
    /// An earlier value with a probability of `millionths`, if there is one; otherwise `fresh`.
    Repeat {
        millionths: u64,
        earlier: usize,
        fresh: Box<Node>,
    },
    List(Vec<Node>),
    Table(BTreeMap<String, Node>),
}

impl ValueSpec {
    /// The value of the operation `op`, for a [`ValueGenerator`]: it can repeat its own earlier
    /// values, and refer to nothing else.
    ///
    /// # Errors
    /// The first mistake, with its path in `given`.
    pub fn parse(given: &Value, op: &str) -> Result<ValueSpec, ConfigError> {
        let spec = parse::value(given, op, &[op])?;
        let at = |reference: &Reference, why: &str| ConfigError::new(why).within(&reference.at);
        if let Some(from) = spec.references.iter().find(|reference| reference.is_result) {
            return Err(at(from, "`from` works only in [workload.ops]: remove it"));
        }
        match spec.unavailable(&|_| false) {
            Some(again) => Err(at(again, NO_FIRST_VALUE)),
            None => Ok(spec),
        }
    }

    /// The value of the operation `op` of a workload with the operations `ops`.
    pub(super) fn parse_among(
        given: &Value,
        op: &str,
        ops: &[&str],
    ) -> Result<ValueSpec, ConfigError> {
        parse::value(given, op, ops)
    }

    pub(super) fn references(&self) -> &[Reference] {
        &self.references
    }

    /// A reference without which no value can be drawn while only the operations that `is_called`
    /// have earlier calls.
    pub(super) fn unavailable(&self, is_called: &dyn Fn(&str) -> bool) -> Option<&Reference> {
        self.unavailable_in(&self.root, is_called)
    }

    fn unavailable_in(&self, node: &Node, is_called: &dyn Fn(&str) -> bool) -> Option<&Reference> {
        let within = |node: &Node| self.unavailable_in(node, is_called);
        match node {
            Node::Const(_) | Node::Int(..) | Node::Unique(_) => None,
            Node::OneOf(choices) => {
                choices.iter().map(within).collect::<Option<Vec<_>>>()?.first().copied()
            }
            Node::Earlier(i) => Some(&self.references[*i]).filter(|it| !is_called(&it.source.op)),
            Node::Repeat { fresh, .. } => within(fresh),
            Node::List(items) => items.iter().find_map(within),
            Node::Table(fields) => fields.values().find_map(within),
        }
    }

    /// Whether it has a unique part. One that `again` may repeat counts only if `repeatable`.
    pub(super) fn has_unique(&self, repeatable: bool) -> bool {
        self.root.has_unique(repeatable)
    }

    /// The path and the prefix of each unique part that all its values have.
    pub(super) fn unique_parts(&self) -> Vec<(Vec<String>, &str)> {
        self.root.unique_parts(Vec::new())
    }

    /// Whether some of its values may have a part at this path.
    pub(super) fn may_have(&self, path: &[String]) -> bool {
        self.root.may_have(path)
    }

    /// A value; `None` if it needs an earlier call that does not exist. All references to one
    /// operation use the same call, which is `given` if that is of their source.
    pub(super) fn draw<'a>(
        &'a self,
        rng: &mut Rng,
        unique: &mut Unique,
        earlier: &'a EarlierCalls,
        given: Option<(&'a Source, &'a EarlierCall)>,
    ) -> Option<Value> {
        let mut picked: BTreeMap<&Source, &EarlierCall> = given.into_iter().collect();
        self.root.draw(rng, unique, &mut |i, rng| {
            let reference = &self.references[i];
            let source = &reference.source;
            let fits_all = |call: &EarlierCall| {
                let mut same = self.references.iter().filter(|other| other.source == *source);
                same.all(|other| other.value(call).is_some())
            };
            let call = picked.get(source).copied();
            let call = call.or_else(|| earlier.pick(source, rng, fits_all));
            let call =
                call.or_else(|| earlier.pick(source, rng, |call| reference.value(call).is_some()))?;
            picked.insert(source, call);
            reference.value(call).cloned()
        })
    }

    /// A value in which `earlier` stands for whatever is taken from earlier calls.
    pub(super) fn sample(&self, rng: &mut Rng, earlier: Option<&Value>) -> Option<Value> {
        let mut unique = Unique::new(WorkerInfo { worker: 0, workers: 1, nodes: 1 });
        self.root.draw(rng, &mut unique, &mut |_, _| earlier.cloned())
    }
}

/// The error for a value that can only repeat itself.
pub(super) const NO_FIRST_VALUE: &str =
    "there is never a first value to repeat: write { unique = true, again = 0.3 }";

impl Node {
    fn draw(
        &self,
        rng: &mut Rng,
        unique: &mut Unique,
        earlier: &mut dyn FnMut(usize, &mut Rng) -> Option<Value>,
    ) -> Option<Value> {
        Some(match self {
            Node::Const(value) => value.clone(),
            Node::Int(low, high) => {
                Value::Int(low.wrapping_add_unsigned(rng.between(0, high.abs_diff(*low))))
            }
            Node::OneOf(choices) => {
                let (before, after) = choices.split_at(rng.below(choices.len() as u64) as usize);
                after.iter().chain(before).find_map(|node| node.draw(rng, unique, earlier))?
            }
            Node::Unique(None) => Value::Int(unique.take()),
            Node::Unique(Some(prefix)) => Value::Str(format!("{prefix}{}", unique.take())),
            Node::Earlier(i) => earlier(*i, rng)?,
            Node::Repeat { millionths, earlier: i, fresh } => {
                let repeated = rng.chance(*millionths, MILLION).then(|| earlier(*i, rng));
                repeated.flatten().or_else(|| fresh.draw(rng, unique, earlier))?
            }
            Node::List(items) => {
                let items = items.iter().map(|node| node.draw(rng, unique, earlier));
                Value::List(items.collect::<Option<_>>()?)
            }
            Node::Table(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, node)| Some((name.clone(), node.draw(rng, unique, earlier)?)));
                Value::Map(fields.collect::<Option<_>>()?)
            }
        })
    }

    fn has_unique(&self, repeatable: bool) -> bool {
        match self {
            Node::Unique(_) => true,
            Node::Const(_) | Node::Int(..) | Node::Earlier(_) => false,
            Node::Repeat { fresh, .. } => repeatable && fresh.has_unique(true),
            Node::OneOf(nodes) | Node::List(nodes) => {
                nodes.iter().any(|it| it.has_unique(repeatable))
            }
            Node::Table(fields) => fields.values().any(|it| it.has_unique(repeatable)),
        }
    }

    fn unique_parts(&self, path: Vec<String>) -> Vec<(Vec<String>, &str)> {
        let inner = |name: String| [path.clone(), vec![name]].concat();
        match self {
            Node::Unique(prefix) => vec![(path, prefix.as_deref().unwrap_or_default())],
            Node::Repeat { fresh, .. } => fresh.unique_parts(path),
            Node::List(items) => {
                let items = items.iter().enumerate();
                items.flat_map(|(at, it)| it.unique_parts(inner(at.to_string()))).collect()
            }
            Node::Table(fields) => {
                fields.iter().flat_map(|(name, it)| it.unique_parts(inner(name.clone()))).collect()
            }
            Node::Const(_) | Node::Int(..) | Node::OneOf(_) | Node::Earlier(_) => Vec::new(),
        }
    }

    fn may_have(&self, path: &[String]) -> bool {
        let Some((name, rest)) = path.split_first() else {
            return *self != Node::Const(Value::Nil);
        };
        match self {
            Node::Const(value) => value.list().is_some() || value.get(name).is_some(),
            Node::Int(..) | Node::Unique(_) => false,
            Node::OneOf(choices) => choices.iter().any(|node| node.may_have(path)),
            Node::Earlier(_) => true,
            Node::Repeat { fresh, .. } => fresh.may_have(path),
            Node::List(items) => {
                let item = name.parse().ok().and_then(|i: usize| items.get(i));
                item.is_some_and(|node| node.may_have(rest))
            }
            Node::Table(fields) => fields.get(name).is_some_and(|node| node.may_have(rest)),
        }
    }
}

/// The unique numbers of a worker: worker *w* of *n* has *w* + 1, *w* + 1 + *n*, … None is 0, which
/// many languages treat as missing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unique {
    next: i64,
    step: i64,
}

impl Unique {
    pub(super) fn new(info: WorkerInfo) -> Unique {
        Unique { next: i64::from(info.worker) + 1, step: info.workers.max(1).into() }
    }

    /// All numbers from this one on.
    pub(super) fn starting(next: i64) -> Unique {
        Unique { next, step: 1 }
    }

    pub(super) fn peek(self) -> i64 {
        self.next
    }

    pub(super) fn take(&mut self) -> i64 {
        self.next += self.step;
        self.next - self.step
    }
}

/// Draws the values of one worker. `again` repeats values of that worker.
#[derive(Debug)]
pub struct ValueGenerator {
    spec: ValueSpec,
    unique: Unique,
    earlier: EarlierCalls,
}

impl ValueGenerator {
    /// The generator of this worker, for a specification from [`ValueSpec::parse`].
    pub fn new(spec: ValueSpec, info: WorkerInfo) -> ValueGenerator {
        ValueGenerator { spec, unique: Unique::new(info), earlier: EarlierCalls::default() }
    }

    /// The next value.
    pub fn draw(&mut self, rng: &mut Rng) -> Value {
        let drawn = self.spec.draw(rng, &mut self.unique, &self.earlier, None);
        let value = drawn.expect("a value that needs an earlier one is rejected when it is parsed");
        if let Some(reference) = self.spec.references.first() {
            let call = EarlierCall { arg: value.clone(), result: Value::Nil };
            self.earlier.push(reference.source.clone(), call);
        }
        value
    }
}
