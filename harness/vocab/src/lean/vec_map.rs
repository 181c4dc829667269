//! [`VecMap`]: a sorted list of pairs, with the methods of a `BTreeMap`.
//!
//! The code of a `BTreeMap` is compiled again for each type of pair; this takes a tenth of the time.
//! A new pair moves those after it, so use it only where the keys are few: nodes, faults, settings.

use std::borrow::Borrow;
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Index, RangeFull};
use std::slice;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A map for few keys, in their order.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct VecMap<K, V>(Vec<(K, V)>);

impl<K, V> VecMap<K, V> {
    pub const fn new() -> VecMap<K, V> {
        VecMap(Vec::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn iter(&self) -> Pairs<'_, K, V> {
        self.into_iter()
    }

    pub fn iter_mut(&mut self) -> PairsMut<'_, K, V> {
        self.into_iter()
    }

    pub fn keys(&self) -> Each<'_, K, V, &K> {
        self.0.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> Each<'_, K, V, &V> {
        self.0.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.0.into_iter().map(|(_, value)| value)
    }

    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.0.is_empty()).then(|| self.0.remove(0))
    }

    /// Removes the first pair if this is true.
    pub fn pop_first_if(&mut self, wanted: impl Fn(&K, &V) -> bool) -> Option<(K, V)> {
        self.first_key_value().filter(|(key, value)| wanted(key, value))?;
        self.pop_first()
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain_mut(|(key, value)| keep(key, value));
    }

    /// Removes the pairs for which this is true, as far as the iterator is used.
    pub fn extract_if(
        &mut self,
        range: RangeFull,
        mut wanted: impl FnMut(&K, &mut V) -> bool,
    ) -> impl Iterator<Item = (K, V)> {
        self.0.extract_if(range, move |(key, value)| wanted(key, value))
    }
}

impl<K: Ord, V> VecMap<K, V> {
    /// The place of a key, or the one where it belongs.
    fn place<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        self.0.binary_search_by(|(other, _)| other.borrow().cmp(key))
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.place(key).ok().map(|at| &self.0[at].1)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.place(key).ok().map(|at| &mut self.0[at].1)
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.place(key).is_ok()
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.place(key).ok().map(|at| self.0.remove(at).1)
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.place(&key) {
            Ok(at) => Some(std::mem::replace(&mut self.0[at].1, value)),
            Err(at) => {
                self.0.insert(at, (key, value));
                None
            }
        }
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { place: self.place(&key), key, map: self }
    }

    /// Removes and returns all pairs from this key on.
    pub fn split_off(&mut self, key: &K) -> VecMap<K, V> {
        let (Ok(at) | Err(at)) = self.place(key);
        VecMap(self.0.split_off(at))
    }
}

/// The place of a key that may not be there.
pub struct Entry<'m, K, V> {
    map: &'m mut VecMap<K, V>,
    key: K,
    place: Result<usize, usize>,
}

impl<'m, K, V> Entry<'m, K, V> {
    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'m mut V {
        let (Ok(at) | Err(at)) = self.place;
        if self.place.is_err() {
            self.map.0.insert(at, (self.key, value()));
        }
        &mut self.map.0[at].1
    }

    pub fn or_insert(self, value: V) -> &'m mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'m mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K, V> Default for VecMap<K, V> {
    fn default() -> VecMap<K, V> {
        VecMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for VecMap<K, V> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_map().entries(self).finish()
    }
}

impl<K: Borrow<Q> + Ord, Q: Ord + ?Sized, V> Index<&Q> for VecMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map has this key")
    }
}

/// Something of each pair. A type with a name, because it borrows the map no longer than it is used.
pub type Each<'m, K, V, T> = std::iter::Map<slice::Iter<'m, (K, V)>, fn(&'m (K, V)) -> T>;
pub type Pairs<'m, K, V> = Each<'m, K, V, (&'m K, &'m V)>;
pub type PairsMut<'m, K, V> =
    std::iter::Map<slice::IterMut<'m, (K, V)>, fn(&'m mut (K, V)) -> (&'m K, &'m mut V)>;

impl<'m, K, V> IntoIterator for &'m VecMap<K, V> {
    type Item = (&'m K, &'m V);
    type IntoIter = Pairs<'m, K, V>;

    fn into_iter(self) -> Pairs<'m, K, V> {
        self.0.iter().map(|(key, value)| (key, value))
    }
}

impl<'m, K, V> IntoIterator for &'m mut VecMap<K, V> {
    type Item = (&'m K, &'m mut V);
    type IntoIter = PairsMut<'m, K, V>;

    fn into_iter(self) -> PairsMut<'m, K, V> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }
}

impl<K, V> IntoIterator for VecMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<K: Ord, V> Extend<(K, V)> for VecMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, pairs: I) {
        for (key, value) in pairs {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for VecMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> VecMap<K, V> {
        let mut map = VecMap::new();
        map.extend(pairs);
        map
    }
}

impl<K: Serialize, V: Serialize> Serialize for VecMap<K, V> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self)
    }
}

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Deserialize<'de> for VecMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<VecMap<K, V>, D::Error> {
        struct Read<K, V>(PhantomData<(K, V)>);

        impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Visitor<'de> for Read<K, V> {
            type Value = VecMap<K, V>;

            fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("a map")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut pairs: A) -> Result<VecMap<K, V>, A::Error> {
                let mut map = VecMap::new();
                while let Some((key, value)) = pairs.next_entry()? {
                    map.insert(key, value);
                }
                Ok(map)
            }
        }

        from.deserialize_map(Read(PhantomData))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::Rng;

    #[test]
    fn it_is_a_btree_map() {
        let mut rng = Rng::new(1);
        let (mut map, mut same) = (VecMap::new(), BTreeMap::new());
        for step in 0..20_000_u32 {
            let key = rng.below(40) as u32;
            match rng.below(10) {
                0..4 => assert_eq!(map.insert(key, step), same.insert(key, step)),
                4 => assert_eq!(map.remove(&key), same.remove(&key)),
                5 => assert_eq!(map.entry(key).or_insert(step), same.entry(key).or_insert(step)),
                6 => {
                    let due = same.first_key_value().is_some_and(|(first, _)| *first <= key);
                    let gone = map.pop_first_if(|first, _| *first <= key);
                    assert_eq!(gone, due.then(|| same.pop_first()).flatten());
                }
                7 if key == 0 => {
                    let (rest, same) = (map.split_off(&20), same.split_off(&20));
                    assert!(rest.into_iter().eq(same));
                }
                8 if key == 1 => {
                    let few = |key: &u32, _: &mut u32| key.is_multiple_of(3);
                    let (gone, same) = (map.extract_if(.., few), same.extract_if(.., few));
                    assert!(gone.eq(same));
                }
                9 if key == 2 => {
                    map.retain(|_, value| *value % 2 == 0);
                    same.retain(|_, value| *value % 2 == 0);
                }
                _ => {}
            }
            assert_eq!((map.get(&key), map.len()), (same.get(&key), same.len()));
            assert!(map.iter().eq(&same) && map.first_key_value() == same.first_key_value());
        }
        let json = serde_json::to_string(&map).unwrap();
        assert_eq!(json, serde_json::to_string(&same).unwrap());
        assert_eq!(serde_json::from_str::<VecMap<u32, u32>>(&json).unwrap(), map);
        assert_eq!(format!("{map:?}"), format!("{same:?}"));
    }
}
