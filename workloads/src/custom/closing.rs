//! The closing phase: each closing operation, on each key that the load used, at each node.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, Rng, Step, Value, WorkerInfo};

use super::definition::{Definition, Operation};
use super::earlier::EarlierCalls;
use super::values::Unique;
use crate::closing::RETRY_DELAY;

/// An operation whose value comes from earlier calls is called for the latest of them: for about
/// this many on all keys together, and for at least one on each key.
const MAX_EARLIER: usize = 2_000;

/// The objects that were used, by key.
pub(super) type Objects = BTreeMap<Option<Value>, EarlierCalls>;

/// The closing calls of a worker. The workers of a node divide the keys among them.
pub(super) fn calls(
    definition: &Definition,
    objects: &Objects,
    info: WorkerInfo,
    unique: &mut Unique,
    rng: &mut Rng,
) -> Vec<Call> {
    let nodes = u32::from(info.nodes.max(1));
    let at_home = info.workers.saturating_sub(info.worker % nodes).div_ceil(nodes).max(1);
    let own = objects.iter().skip((info.worker / nodes) as usize).step_by(at_home as usize);
    let per_key = (MAX_EARLIER / objects.len().max(1)).max(1);
    let mut calls = Vec::new();
    for (key, earlier) in own {
        for op in definition.ops.iter().filter(|op| op.closing) {
            let args = arguments(op, earlier, per_key, unique, rng).into_iter().enumerate();
            let call = |arg| Call { f: op.name.clone().into(), key: key.clone(), arg };
            calls.extend(args.map(|(age, arg)| (age, !op.reads, call(arg))));
        }
    }
    // If time runs out, every key has been read. Reads precede operations that may remove data.
    calls.sort_by_key(|(age, writes, _)| (*age, *writes));
    calls.into_iter().map(|(_, _, call)| call).collect()
}

/// The arguments of a closing operation on one object: one, or if it refers to earlier calls, a
/// distinct one for each of the latest `limit` of them.
fn arguments(
    op: &Operation,
    earlier: &EarlierCalls,
    limit: usize,
    unique: &mut Unique,
    rng: &mut Rng,
) -> Vec<Value> {
    let Some(needed) = op.value.unavailable(&|_| false) else {
        return op.value.draw(rng, unique, earlier, None).into_iter().collect();
    };
    let source = &needed.source;
    let drawn = earlier
        .latest(source)
        .filter_map(|call| op.value.draw(rng, unique, earlier, Some((source, call))));
    let mut seen = BTreeSet::new();
    drawn.filter(|arg| seen.insert(arg.clone())).take(limit).collect()
}

/// Waits, and then makes calls until each has succeeded. One that does not succeed is repeated
/// after the others, so that it cannot keep them from being made.
pub(super) struct Closing<F> {
    pause: Option<Duration>,
    /// Creates the calls when the first one is needed.
    create: Option<F>,
    remaining: VecDeque<Call>,
}

impl<F: FnOnce(&mut Rng) -> Vec<Call> + Send> Closing<F> {
    /// The first step is a pause even if `settle` is zero. A first read without a key would be sent
    /// to an external system before the load, and its result be taken for a set or a counter.
    pub(super) fn new(settle: Duration, create: F) -> Closing<F> {
        Closing { pause: Some(settle), create: Some(create), remaining: VecDeque::new() }
    }
}

impl<F: FnOnce(&mut Rng) -> Vec<Call> + Send> Generator for Closing<F> {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(pause) = self.pause.take() {
            return Step::Wait(pause);
        }
        if let Some(create) = self.create.take() {
            self.remaining = create(rng).into();
        }
        self.remaining.pop_front().map_or(Step::Done, Step::Invoke)
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if !matches!(outcome, Outcome::Ok(_)) {
            self.remaining.push_back(call.clone());
            self.pause = Some(RETRY_DELAY);
        }
    }
}
