//! Registers that are written once, so that a lost write stays visible until the end.
//!
//! Worker *w* of *n* writes the keys *w*, *w* + *n*, *w* + 2*n*…, each with its number. It repeats
//! a write until that succeeds, so its acknowledged keys have no gaps. In the closing phase it reads
//! them in the same order, up to the first one that is absent: either that is the end, or a write is
//! lost.

use danso_checkers::models::register::plain;
use danso_vocab::{
    Call, Generator, NodeId, Outcome, ParamError, Params, Rng, Step, Value, WorkerInfo,
};

use crate::every_node::{self, EveryNode};
use crate::generators::weighted;
use crate::mix;
use crate::optional::WRITE_ONCE;
use crate::rounds::{key, read};

/// Half of the reads are of the last keys of each worker, this many.
const RECENT: u64 = 4;

/// Whether the parameter `write-once` is on.
///
/// # Errors
/// If it is invalid.
pub(crate) fn is_requested(params: &Params) -> Result<bool, ParamError> {
    // Plans store it only if it is on.
    if params.get(WRITE_ONCE.name).is_nil() { Ok(false) } else { params.flag(WRITE_ONCE.name) }
}

/// The keys of one worker.
#[derive(Clone, Copy)]
struct Keys {
    next: u64,
    step: u64,
}

impl Keys {
    fn new(info: WorkerInfo) -> Keys {
        Keys { next: info.worker.into(), step: info.workers.max(1).into() }
    }
}

/// The calls of a worker during the load.
pub(crate) struct WriteOnce {
    keys: Keys,
    /// Those of reads, of writes, and of compare-and-sets.
    weights: [u64; 3],
}

impl WriteOnce {
    /// `weights` are those of `read`, `write` and `cas`. A compare-and-set creates its key.
    ///
    /// # Errors
    /// If the parameter `mix` has deletions, or no writes.
    pub(crate) fn new(
        params: &Params,
        info: WorkerInfo,
        weights: [u64; 3],
    ) -> Result<WriteOnce, ParamError> {
        if mix::has(params, "delete") || !mix::has(params, "write") {
            return Err(params.bad("mix", "a map with write and without delete for `write-once`"));
        }
        Ok(WriteOnce { keys: Keys::new(info), weights })
    }
}

impl Generator for WriteOnce {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let Keys { next, step } = self.keys;
        let value = next as i64;
        Step::Invoke(match weighted(&self.weights, rng) {
            Some(0) if rng.chance(1, 2) => read(rng.below(next + step)),
            Some(0) => read(rng.between(next.saturating_sub(RECENT * step), next + step)),
            Some(2) => Call::new("cas", vec![Value::Nil, value.into()]).on(key(next)),
            _ => Call::new("write", value).on(key(next)),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        // A refused compare-and-set that is recorded as `ok` shows that the key exists, too.
        if call.f != "read" && matches!(outcome, Outcome::Ok(_)) {
            self.keys.next += self.keys.step;
        }
    }
}

/// The closing phase of a worker: reads its keys on its home, or on every node.
///
/// # Errors
/// If the parameter `final-reads` is invalid.
pub(crate) fn closing(params: &Params, info: WorkerInfo) -> Result<EveryNode, ParamError> {
    let mut nodes = NodeId::all(info.nodes.max(1));
    nodes.rotate_left(info.home().index());
    if !every_node::is_requested(params)? {
        nodes.truncate(1);
    }
    EveryNode::new(nodes, &|| Ok(Box::new(ReadUntilAbsent(Some(Keys::new(info))))))
}

/// Reads the keys of a worker, until one is absent.
struct ReadUntilAbsent(Option<Keys>);

impl Generator for ReadUntilAbsent {
    fn next(&mut self, _: &mut Rng) -> Step {
        self.0.map_or(Step::Done, |keys| Step::Invoke(read(keys.next)))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let exists = |keys: &Keys| matches!(outcome, Outcome::Ok(value) if plain(value).int() == Some(keys.next as i64));
        self.0 = self.0.filter(exists).map(|keys| Keys { next: keys.next + keys.step, ..keys });
    }
}
