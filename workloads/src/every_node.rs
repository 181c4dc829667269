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

/// The closing generator of a worker for its home node, followed by one for each node of its [`share`]
/// that is the home of no worker. `make` gets the worker that would be there, and whether it is the own.
pub(crate) fn at_every_home(
    info: WorkerInfo,
    make: &dyn Fn(WorkerInfo, bool) -> Box<dyn Generator>,
) -> Box<dyn Generator> {
    let other = |node: NodeId| {
        (Some(node), make(WorkerInfo { worker: node.index() as u32, ..info }, false))
    };
    let others = share(info).skip(1).map(other);
    Box::new(InTurn([(None, make(info, true))].into_iter().chain(others).collect()))
}

/// Runs generators one after the other, each at its node.
struct InTurn(VecDeque<(Option<NodeId>, Box<dyn Generator>)>);

impl Generator for InTurn {
    fn next(&mut self, rng: &mut Rng) -> Step {
        while let Some((_, generator)) = self.0.front_mut() {
            match generator.next(rng) {
                Step::Done => drop(self.0.pop_front()),
                step => return step,
            }
        }
        Step::Done
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Some((_, generator)) = self.0.front_mut() {
            generator.observe(call, outcome);
        }
    }

    fn node(&self) -> Option<NodeId> {
        self.0.front()?.0
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn fewer_workers_than_replicas_read_them_all() {
        for name in ["set", "broadcast"] {
            let workload = crate::find(name).unwrap();
            let params = Params::complete(workload.params, &Default::default()).unwrap();
            let mut read = BTreeSet::new();
            for worker in 0..2 {
                let info = WorkerInfo { worker, workers: 2, nodes: 5 };
                let mut closing = (workload.closing)(&params, info).unwrap();
                for _ in 0..100 {
                    if let Step::Invoke(call) = closing.next(&mut Rng::new(0)) {
                        read.insert(closing.node().unwrap_or(info.home()));
                        closing.observe(&call, &Outcome::Ok(().into()));
                    }
                }
            }
            assert_eq!(Vec::from_iter(read), NodeId::all(5), "{name}");
        }
    }
}
