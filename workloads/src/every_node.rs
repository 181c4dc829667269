//! [`EveryNode`]: final reads on several nodes, each repeated until it succeeds.

use std::collections::VecDeque;

use danso_vocab::{Call, Generator, NodeId, Outcome, ParamError, Params, Rng, Step, WorkerInfo};

use crate::closing::RETRY_DELAY;
use crate::optional::FINAL_READS;

/// Whether the parameter `final-reads` asks for every node.
///
/// # Errors
/// If it is invalid.
pub(crate) fn is_requested(params: &Params) -> Result<bool, ParamError> {
    // Plans store it only if it is on.
    if params.get(FINAL_READS.name).is_nil() {
        return Ok(false);
    }
    params.word(FINAL_READS.name, &[("any-node", false), ("every-node", true)])
}

/// The nodes that this worker reads, so that each node is read by one worker.
pub(crate) fn share(info: WorkerInfo) -> impl Iterator<Item = NodeId> {
    let nodes = NodeId::all(info.nodes.max(1)).into_iter();
    nodes.skip(info.worker as usize).step_by(info.workers.max(1) as usize)
}

/// Runs a generator for each node, which sees only calls that succeed. A node that does not answer
/// is tried again after the others.
pub(crate) struct EveryNode {
    parts: VecDeque<Part>,
    must_pause: bool,
}

struct Part {
    node: NodeId,
    generator: Box<dyn Generator>,
    /// The call to repeat.
    failed: Option<Call>,
}

impl EveryNode {
    /// # Errors
    /// As `make`, which is called even if there is no node.
    pub(crate) fn new(
        nodes: Vec<NodeId>,
        make: &dyn Fn() -> Result<Box<dyn Generator>, ParamError>,
    ) -> Result<EveryNode, ParamError> {
        make()?;
        let part = |node| make().map(|generator| Part { node, generator, failed: None });
        let parts = nodes.into_iter().map(part).collect::<Result<_, _>>()?;
        Ok(EveryNode { parts, must_pause: false })
    }
}

impl Generator for EveryNode {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if std::mem::take(&mut self.must_pause) {
            return Step::Wait(RETRY_DELAY);
        }
        while let Some(part) = self.parts.front_mut() {
            match part.failed.take().map_or_else(|| part.generator.next(rng), Step::Invoke) {
                Step::Done => drop(self.parts.pop_front()),
                step => return step,
            }
        }
        Step::Done
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let Some(part) = self.parts.front_mut() else { return };
        if let Outcome::Ok(_) = outcome {
            return part.generator.observe(call, outcome);
        }
        part.failed = Some(call.clone());
        self.parts.rotate_left(1);
        self.must_pause = true;
    }

    fn node(&self) -> Option<NodeId> {
        self.parts.front().map(|part| part.node)
    }
}
