//! [`Elements`]: the values of one key and the sets made of them, as small numbers.

use danso_checkers_common::index_types;
use danso_checkers_common::numbering::Values;
use danso_vocab::Value;
use danso_vocab::history::Interner;
use rustc_hash::FxHashMap;

index_types! {
/// A distinct value of a key.
pub(super) struct ElementIdx;
}

/// Numbers for values, dense from 0, and for sets of them.
#[derive(Default)]
pub(super) struct Elements {
    ints: FxHashMap<i64, ElementIdx>,
    others: FxHashMap<Value, ElementIdx>,
    sets: Interner<Box<[ElementIdx]>>,
    /// Numbers for the `seen` values that reads returned.
    pub(super) seen: Values,
    /// The parsed form of an answer, by its value id.
    pub(super) answers: FxHashMap<u32, (i64, Option<u32>)>,
}

impl Elements {
    /// The number of values that have a number.
    pub(super) fn len(&self) -> usize {
        self.ints.len() + self.others.len()
    }

    /// The number of a value; assigns a new one if it has none.
    pub(super) fn id(&mut self, value: &Value) -> ElementIdx {
        let next = ElementIdx::new(self.len());
        match value {
            Value::Int(int) => *self.ints.entry(*int).or_insert(next),
            other => match self.others.get(other) {
                Some(id) => *id,
                None => *self.others.entry(other.clone()).or_insert(next),
            },
        }
    }

    /// The number of a value that has one.
    pub(super) fn find(&self, value: &Value) -> Option<ElementIdx> {
        match value {
            Value::Int(int) => self.ints.get(int).copied(),
            other => self.others.get(other).copied(),
        }
    }

    /// The value with this number. Slow: for explanations.
    pub(super) fn value(&self, id: ElementIdx) -> Value {
        let int =
            self.ints.iter().find(|(_, known)| **known == id).map(|(int, _)| Value::Int(*int));
        let other = || self.others.iter().find(|(_, known)| **known == id).map(|(v, _)| v.clone());
        int.or_else(other).unwrap_or_default()
    }

    /// The number of the set of these elements, and whether the list has one of them twice.
    pub(super) fn set(&mut self, list: &[Value]) -> (i64, bool) {
        let mut set: Vec<ElementIdx> = list.iter().map(|value| self.id(value)).collect();
        set.sort_unstable();
        set.dedup();
        let doubled = set.len() < list.len();
        let known = self.sets.find(&set[..]).or_else(|| self.sets.intern(set.into()));
        (known.map_or(-1, i64::from), doubled)
    }

    /// The elements of the set with this number, in order of their numbers.
    pub(super) fn members(&self, set: i64) -> &[ElementIdx] {
        match u32::try_from(set) {
            Ok(set) if (set as usize) < self.sets.len() => self.sets.get(set),
            _ => &[],
        }
    }

    /// The number of sets that have a number.
    pub(super) fn sets(&self) -> usize {
        self.sets.len()
    }
}
