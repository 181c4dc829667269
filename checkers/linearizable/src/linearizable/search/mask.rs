//! [`Mask`]: which open operations are linearized, one bit per slot.

use std::hash::Hash;

use super::timeline::Slot;

/// A set of slots. Machine words for the common widths, a boxed slice beyond.
pub(super) trait Mask: Clone + Eq + Hash + Send {
    /// The empty set of `slots` possible slots.
    fn empty(slots: usize) -> Self;
    /// Whether `slot` is in it.
    fn has(&self, slot: Slot) -> bool;
    /// Puts `slot` in.
    fn put(&mut self, slot: Slot);
    /// Takes `slot` out.
    fn take(&mut self, slot: Slot);
    /// The slots of it that are not in `other`.
    fn without(&self, other: &Self) -> Self;
    /// Whether all slots of `other` are in it.
    fn covers(&self, other: &Self) -> bool;
    /// Heap bytes it holds in addition to its own size.
    fn heap(&self) -> usize {
        0
    }
}

macro_rules! words {
    ($($word:ty),*) => {$(
        impl Mask for $word {
            fn empty(slots: usize) -> Self {
                debug_assert!(slots <= Self::BITS as usize);
                0
            }

            fn has(&self, slot: Slot) -> bool {
                self >> slot.raw() & 1 == 1
            }

            fn put(&mut self, slot: Slot) {
                *self |= 1 << slot.raw();
            }

            fn take(&mut self, slot: Slot) {
                *self &= !(1 << slot.raw());
            }

            fn without(&self, other: &Self) -> Self {
                self & !other
            }

            fn covers(&self, other: &Self) -> bool {
                other & !self == 0
            }
        }
    )*};
}
words!(u64, u128);

/// Any number of slots.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct WideMask(Box<[u64]>);

impl Mask for WideMask {
    fn empty(slots: usize) -> Self {
        WideMask(vec![0; slots.div_ceil(64)].into())
    }

    fn has(&self, slot: Slot) -> bool {
        self.0[slot.index() / 64] >> (slot.index() % 64) & 1 == 1
    }

    fn put(&mut self, slot: Slot) {
        self.0[slot.index() / 64] |= 1 << (slot.index() % 64);
    }

    fn take(&mut self, slot: Slot) {
        self.0[slot.index() / 64] &= !(1 << (slot.index() % 64));
    }

    fn without(&self, other: &Self) -> Self {
        WideMask(self.0.iter().zip(&*other.0).map(|(mine, other)| mine & !other).collect())
    }

    fn covers(&self, other: &Self) -> bool {
        self.0.iter().zip(&*other.0).all(|(mine, other)| other & !mine == 0)
    }

    fn heap(&self) -> usize {
        size_of_val(&*self.0)
    }
}

#[cfg(test)]
mod tests {
    use danso_checkers_common::index::indices;

    use super::*;

    fn behaves<M: Mask>(slots: usize) {
        let mut mask = M::empty(slots);
        for slot in indices::<Slot>(slots) {
            assert!(!mask.has(slot));
            mask.put(slot);
            assert!(mask.has(slot));
        }
        for slot in indices(slots).step_by(2) {
            mask.take(slot);
        }
        for slot in indices::<Slot>(slots) {
            assert_eq!(mask.has(slot), slot.index() % 2 == 1, "{slot:?}");
        }
    }

    #[test]
    fn sets_of_slots() {
        behaves::<u64>(64);
        behaves::<u128>(128);
        behaves::<WideMask>(300);
    }
}
