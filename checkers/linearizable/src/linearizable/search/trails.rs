//! [`Trails`]: how each configuration of a frontier was reached.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use index_vec::IndexVec;

use super::timeline::ItemIdx;

/// Orders of items that share their prefixes: a tree with reference counts. Only prefixes of orders
/// still in use are kept, so that the memory is about one whole order plus the width of the frontier.
#[derive(Default)]
pub(super) struct Trails {
    steps: IndexVec<StepIdx, Step>,
    free: Vec<StepIdx>,
}

index_types! {
    /// A node of [`Trails`].
    pub(super) struct StepIdx;
}

/// An order of items, by its last step; none for the empty order.
pub(super) type Trail = OptionIdx<StepIdx>;

struct Step {
    item: ItemIdx,
    before: Trail,
    /// The number of steps right after it and of configurations that were reached with it.
    references: u32,
}

impl Trails {
    /// The order `trail` followed by these items, with one reference. It is kept until released.
    pub(super) fn extend(&mut self, mut trail: Trail, items: &[ItemIdx]) -> Trail {
        if let Some(last) = trail.get() {
            self.steps[last].references += 1;
        }
        for &item in items {
            let step = Step { item, before: trail, references: 1 };
            trail = Trail::from(match self.free.pop() {
                Some(free) => {
                    self.steps[free] = step;
                    free
                }
                None => self.steps.push(step),
            });
        }
        trail
    }

    /// Releases an order, except for prefixes shared with others.
    pub(super) fn release(&mut self, mut trail: Trail) {
        while let Some(last) = trail.get() {
            let step = &mut self.steps[last];
            step.references -= 1;
            if step.references > 0 {
                return;
            }
            self.free.push(last);
            trail = step.before;
        }
    }

    /// The items, in order.
    pub(super) fn items(&self, mut trail: Trail) -> Vec<ItemIdx> {
        let mut items = Vec::new();
        while let Some(last) = trail.get() {
            items.push(self.steps[last].item);
            trail = self.steps[last].before;
        }
        items.reverse();
        items
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        self.steps.raw.capacity() * size_of::<Step>() + self.free.capacity() * size_of::<StepIdx>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_has_no_owner_is_reused() {
        let mut trails = Trails::default();
        let [a, b, c, d, e, f] = [1, 2, 3, 4, 5, 6].map(ItemIdx::new);
        let stem = trails.extend(Trail::NONE, &[a, b]);
        let (left, right) = (trails.extend(stem, &[c]), trails.extend(stem, &[d, e]));
        trails.release(stem);
        assert_eq!(trails.items(left), [a, b, c]);
        trails.release(left);
        assert_eq!(trails.items(right), [a, b, d, e]);
        let size = trails.steps.len();
        let again = trails.extend(right, &[f]);
        assert_eq!((trails.steps.len(), trails.items(again)), (size, vec![a, b, d, e, f]));
        trails.release(right);
        trails.release(again);
        assert_eq!(trails.free.len(), size);
    }
}
