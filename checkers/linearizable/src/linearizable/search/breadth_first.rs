//! The breadth-first engine: all configurations at one event, then all at the next, as in the
//! just-in-time graph search of Lowe (2017). Its worst case is that of the depth-first engine.
//!
//! Configurations behind the frontier are dropped, so the memory holds the widest frontier and one
//! order of the items. In return, every configuration is compared with all others at its event
//! before it is expanded, and dominated ones are dropped ([`Layer`]), whereas the depth-first
//! search can only compare with configurations already proved dead. That pays off where many
//! operations of unknown outcome or observers lead to nearly the same configuration, and where a
//! history is refuted; it does not where the first guess is right.
//!
//! Moves and reductions are those of the depth-first search. Each keeps, for every configuration
//! that can be completed, a move to one that can be completed with fewer operations; replacing a
//! configuration by one that dominates it never increases that number. So if there is a
//! linearization, this search reaches the end of the timeline.

use std::collections::BTreeMap;

use super::layer::Layer;
use super::mask::Mask;
use super::timeline::EventIdx;
use super::trails::{Trail, Trails};
use super::{Budget, Configuration, MEMORY_CHECK_INTERVAL, MoveOrder, Search, SearchOutcome};

/// The configurations reached and not yet passed, by event.
type Layers<M> = BTreeMap<EventIdx, Layer<M>>;

impl<M: Mask> Search<'_, '_, M> {
    /// Searches until the end of the timeline is reached, or no configuration is left.
    pub(super) fn breadth_first(&mut self, budget: &Budget) -> SearchOutcome {
        let (mut layers, mut trails) = (Layers::new(), Trails::default());
        let mut first = Configuration::initial(self.line);
        self.trail.clear();
        if self.advance(&mut first) {
            return SearchOutcome::Linearizable(std::mem::take(&mut self.trail));
        }
        self.reach(&mut layers, &mut trails, first, Trail::NONE);
        let mut steps = 0;
        while let Some(mut first) = layers.first_entry() {
            let event = *first.key();
            let Some((config, trail)) = first.get_mut().take() else {
                first.remove();
                continue;
            };
            steps += 1;
            if steps % MEMORY_CHECK_INTERVAL == 1 {
                self.layers = layers.values().map(Layer::bytes).sum::<usize>() + trails.bytes();
            }
            if let Err(limit) = self.check_limits(steps, budget) {
                return SearchOutcome::Undecided(limit);
            }
            let mut from = 0;
            loop {
                self.cursor.seek(event);
                let order = (MoveOrder::Open, None);
                let Some((candidate, next)) = self.candidate(&config, order, from) else {
                    break;
                };
                from = next;
                let mut child = config.clone();
                self.trail.clear();
                self.apply(&mut child, &candidate);
                if self.advance(&mut child) {
                    let end = trails.extend(trail, &self.trail);
                    return SearchOutcome::Linearizable(trails.items(end));
                }
                self.reach(&mut layers, &mut trails, child, trail);
            }
            trails.release(trail);
        }
        SearchOutcome::Refuted
    }

    /// Adds a configuration at the cursor to its layer, unless the layer covers it. It was reached
    /// by the order `from` followed by the items of the trail.
    fn reach(
        &mut self,
        layers: &mut Layers<M>,
        trails: &mut Trails,
        config: Configuration<M>,
        from: Trail,
    ) {
        let layer =
            layers.entry(config.key.event).or_insert_with(|| Layer::new(self.open_observers()));
        let dominance = self.reductions.dominance;
        if layer.covers(&config, &self.used, dominance) {
            return;
        }
        self.visited += 1;
        let trail = trails.extend(from, &self.trail);
        for lost in layer.add(config, trail, &self.used, dominance) {
            trails.release(lost);
        }
    }

    /// The slots of the observers open at the cursor.
    fn open_observers(&self) -> M {
        let mut observers = M::empty(self.line.slots);
        for open in self.cursor.open().iter().filter(|open| open.observer) {
            observers.put(open.slot);
        }
        observers
    }
}
