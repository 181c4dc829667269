//! [`Beam`]: a beam search that goes back and widens where it fails.
//!
//! It keeps only the most promising nodes of each layer, so it can find an order but never refutes.
//! With *n* layers and width *w* it expands *n*·*w* nodes. The width is large only around the layers
//! that need it.

use std::collections::VecDeque;
use std::rc::Rc;

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Stop;

const MAX_WIDTH: usize = 1 << 12;

/// The layers between two beams that are kept to go back to, and the number of these.
const CHECKPOINT_INTERVAL: usize = 8;
const MAX_CHECKPOINTS: usize = 512;

/// How a beam reacts to failures.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    /// After this many, it goes back twice as far.
    pub(super) failures_per_doubling: u32,
    /// How often its width is halved within [`Layers::horizon`] once it has passed them.
    pub(super) halvings_per_horizon: usize,
}

impl Pace {
    pub(super) const STEADY: Pace = Pace { failures_per_doubling: 2, halvings_per_horizon: 1 };
}

/// A problem whose solutions are paths through all of its layers.
pub(super) trait Layers {
    type Node: Clone;

    fn len(&self) -> usize;

    /// The number of layers after which a wrong choice usually shows.
    fn horizon(&self) -> usize;

    /// At most `width` successors of these nodes, the best first. Adds the number of nodes that it
    /// looked at to `visited`.
    fn advance(
        &mut self,
        layer: usize,
        nodes: Vec<Self::Node>,
        width: usize,
        visited: &mut u64,
    ) -> Vec<Self::Node>;

    fn pace(&self) -> Pace {
        Pace::STEADY
    }

    /// After a layer that no node passed: the layer of a wrong choice that would not be repeated.
    fn mistake(&mut self) -> Option<usize> {
        None
    }
}

/// See the [module](self).
pub(super) struct Beam<L: Layers> {
    pub(super) layers: L,
    layer: usize,
    nodes: Vec<L::Node>,
    width: usize,
    checkpoints: VecDeque<(usize, Vec<L::Node>)>,
    /// The furthest layer that no node passed, and the failures since it was reached.
    furthest: usize,
    failures: u32,
    pub(super) visited: u64,
    /// That number when a new layer was last passed.
    visited_at_progress: u64,
}

impl<L: Layers> Beam<L> {
    pub(super) fn new(layers: L, root: L::Node) -> Beam<L> {
        Beam {
            layers,
            layer: 0,
            checkpoints: VecDeque::from([(0, vec![root.clone()])]),
            nodes: vec![root],
            width: 1,
            furthest: 0,
            failures: 0,
            visited: 0,
            visited_at_progress: 0,
        }
    }

    /// A node after the last layer. `None` after `max_stalled` visits without progress or `max_visited`
    /// in all; it can then continue with higher limits.
    pub(super) fn run(
        &mut self,
        max_stalled: u64,
        max_visited: u64,
        stop: &Stop,
    ) -> Result<Option<L::Node>, LimitExceeded> {
        let horizon = self.layers.horizon();
        while self.layer < self.layers.len() {
            check_time(stop)?;
            let is_stalled = self.stalled() > max_stalled;
            if is_stalled || self.visited > max_visited || self.failures > MAX_WIDTH.ilog2() {
                return Ok(None);
            }
            let nodes = std::mem::take(&mut self.nodes);
            self.nodes = self.layers.advance(self.layer, nodes, self.width, &mut self.visited);
            if self.nodes.is_empty() {
                self.go_back(horizon);
                continue;
            }
            self.layer += 1;
            if self.layer > self.furthest {
                (self.failures, self.visited_at_progress) = (0, self.visited);
                let interval = horizon / self.layers.pace().halvings_per_horizon;
                if (self.layer - self.furthest).is_multiple_of(interval) {
                    self.width = self.width.div_ceil(2);
                }
            }
            if self.layer.is_multiple_of(CHECKPOINT_INTERVAL) {
                if self.checkpoints.len() == MAX_CHECKPOINTS {
                    self.checkpoints.pop_front();
                }
                self.checkpoints.push_back((self.layer, self.nodes.clone()));
            }
        }
        Ok(self.nodes.first().cloned())
    }

    /// The visits since it last passed a new layer.
    pub(super) fn stalled(&self) -> u64 {
        self.visited - self.visited_at_progress
    }

    fn go_back(&mut self, horizon: usize) {
        self.furthest = self.furthest.max(self.layer);
        let to = self.layers.mistake().unwrap_or_else(|| {
            self.failures += 1;
            self.width = MAX_WIDTH.min(2 * self.width);
            let doublings = (self.failures - 1) / self.layers.pace().failures_per_doubling;
            self.layer.saturating_sub(horizon << doublings)
        });
        let kept = self.checkpoints.partition_point(|(layer, _)| *layer <= to).max(1);
        self.checkpoints.truncate(kept);
        (self.layer, self.nodes) = self.checkpoints[kept - 1].clone();
    }
}

/// The choices that led to a node: a persistent list, whose beginning nodes share.
#[derive(Clone, Default)]
pub(super) struct Path<T>(Option<Rc<(T, Path<T>)>>);

impl<T: Copy> Path<T> {
    pub(super) fn push(&mut self, choice: T) {
        self.0 = Some(Rc::new((choice, Path(self.0.take()))));
    }

    /// The choices, the last one first.
    pub(super) fn backwards(&self) -> impl Iterator<Item = T> {
        std::iter::successors(self.0.as_deref(), |link| link.1.0.as_deref()).map(|link| link.0)
    }

    pub(super) fn to_vec(&self) -> Vec<T> {
        let mut all: Vec<T> = self.backwards().collect();
        all.reverse();
        all
    }
}

/// Without recursion, since a path is as long as the history.
impl<T> Drop for Path<T> {
    fn drop(&mut self) {
        while let Some((_, mut rest)) = self.0.take().and_then(Rc::into_inner) {
            self.0 = rest.0.take();
        }
    }
}
