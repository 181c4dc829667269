//! [`Numbering`]: dense numbers for the values of one object, including values nested in others.

use std::borrow::Cow;

use danso_vocab::history::Interner;
use danso_vocab::{History, Value};
use rustc_hash::FxHashMap;

/// Value ids from here on stand for integers: the id minus this.
pub const INTEGERS: u32 = 1 << 31;

/// No number.
pub const NONE: u32 = u32::MAX;

/// Whether this is the id of a small integer.
pub fn is_small(id: u32) -> bool {
    id >= INTEGERS
}

/// The id of a small integer.
pub fn small_id(value: &Value) -> Option<u32> {
    let int = u32::try_from(value.int()?).ok()?;
    (int < INTEGERS - 1).then_some(INTEGERS | int)
}

/// A value that its history stores: any but a small integer.
pub fn stored(value: Cow<'_, Value>) -> Option<&Value> {
    if let Cow::Borrowed(value) = value { Some(value) } else { None }
}

/// The integer with this value id, if it is one.
pub fn integer(history: &History, id: u32) -> Option<i64> {
    match id.checked_sub(INTEGERS) {
        Some(int) => Some(i64::from(int)),
        None => history.value(id).int(),
    }
}

/// Numbers values from 0 in order of first occurrence. Small integers, and the first values of a
/// history, cost an array access; all others a hash of four bytes.
pub struct Numbering<'v> {
    ids: Ids,
    /// Values other than small integers, because they can also occur inside another value.
    values: FxHashMap<&'v Value, u32>,
    len: u32,
}

#[expect(clippy::len_without_is_empty, reason = "nothing asks for it")]
impl<'v> Numbering<'v> {
    /// A numbering for about this many operations.
    pub fn new(ops: usize) -> Numbering<'v> {
        Numbering { ids: Ids::new(ops), values: FxHashMap::default(), len: 0 }
    }

    /// The number of values that have a number.
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// The number of the value with this id.
    #[inline]
    pub fn id(&mut self, history: &'v History, id: u32) -> u32 {
        if let Some(int) = id.checked_sub(INTEGERS) {
            return self.integer(int);
        }
        let known = *self.ids.others.at(id);
        if known != NONE {
            return known;
        }
        let number = match stored(history.value(id)) {
            Some(value) => self.value(value),
            None => self.fresh(),
        };
        *self.ids.others.at(id) = number;
        number
    }

    /// The number of a value that may be part of another.
    pub fn value(&mut self, value: &'v Value) -> u32 {
        if let Some(id) = small_id(value) {
            return self.integer(id - INTEGERS);
        }
        match self.values.get(value) {
            Some(number) => *number,
            None => {
                let number = self.fresh();
                self.values.insert(value, number);
                number
            }
        }
    }

    #[inline]
    fn integer(&mut self, int: u32) -> u32 {
        let next = self.len;
        let slot = self.ids.integers.at(int);
        if *slot == NONE {
            *slot = next;
            self.len += 1;
            return next;
        }
        *slot
    }

    fn fresh(&mut self) -> u32 {
        self.len += 1;
        self.len - 1
    }
}

/// Numbers copies of values from 0 in order of first occurrence.
#[derive(Default)]
pub struct Values(Interner<Value>);

impl Values {
    /// The number of a value.
    pub fn id(&mut self, value: &Value) -> u32 {
        self.0.intern_ref(value).expect("a history has fewer than 2³² values")
    }
}

impl std::ops::Deref for Values {
    type Target = Interner<Value>;

    fn deref(&self) -> &Interner<Value> {
        &self.0
    }
}

/// A number for each value id, at first [`NONE`].
pub struct Ids {
    integers: Sparse<u32>,
    others: Sparse<u32>,
}

impl Ids {
    /// For about this many operations.
    pub fn new(ops: usize) -> Ids {
        Ids { integers: Sparse::new(ops, NONE), others: Sparse::new(ops, NONE) }
    }

    #[inline]
    /// The entry of an identifier.
    pub fn at(&mut self, id: u32) -> &mut u32 {
        match id.checked_sub(INTEGERS) {
            Some(int) => self.integers.at(int),
            None => self.others.at(id),
        }
    }
}

/// A map from integers, with an array for the small ones.
pub struct Sparse<T> {
    near: Vec<T>,
    limit: usize,
    far: FxHashMap<u32, T>,
    blank: T,
}

impl<T: Copy> Sparse<T> {
    /// For about this many operations. All entries are `blank` at first.
    pub fn new(ops: usize, blank: T) -> Sparse<T> {
        let limit = ops.saturating_mul(2).saturating_add(64);
        Sparse { near: Vec::new(), limit, far: FxHashMap::default(), blank }
    }

    /// The entry of a key.
    #[inline(always)]
    pub fn at(&mut self, key: u32) -> &mut T {
        if (key as usize) < self.near.len() {
            &mut self.near[key as usize]
        } else {
            self.beyond(key)
        }
    }

    fn beyond(&mut self, key: u32) -> &mut T {
        let place = key as usize;
        if place >= self.limit {
            return self.far.entry(key).or_insert(self.blank);
        }
        let len = (place + 1).max(self.near.len() * 2).min(self.limit);
        self.near.resize(len, self.blank);
        &mut self.near[place]
    }
}

/// The item with this number; `blank` ones are added until there is one.
pub fn entry<T: Clone>(items: &mut Vec<T>, number: u32, blank: T) -> &mut T {
    if number as usize >= items.len() {
        items.resize(number as usize + 1, blank);
    }
    &mut items[number as usize]
}

#[cfg(test)]
mod tests {
    use super::*;
    use danso_vocab::{Call, Event, Outcome, Process, Time};

    #[test]
    fn a_value_has_one_number_wherever_it_is() {
        let things: Vec<Value> = vec![
            7.into(),
            70_000.into(),
            i64::from(INTEGERS - 1).into(),
            (-1).into(),
            Value::Nil,
            "a".into(),
            [1, 2].into(),
        ];
        let nested = Value::List(things.clone());
        let events = things.iter().chain([&nested]).flat_map(|value| {
            let call = Call::new("write", value.clone());
            let end = Event::Complete { process: Process(0), outcome: Outcome::Ok(Value::Nil) };
            [Event::Invoke { process: Process(0), node: None, call }, end]
        });
        let history = History::from_events((1..).map(Time).zip(events)).unwrap();
        let mut numbering = Numbering::new(3);
        for (i, op) in history.ops().take(things.len()).enumerate() {
            assert_eq!(numbering.id(&history, op.arg_id()), i as u32);
            assert_eq!(numbering.id(&history, op.arg_id()), i as u32);
        }
        for (i, value) in nested.list().unwrap().iter().enumerate() {
            assert_eq!(numbering.value(value), i as u32);
        }
        assert_eq!(numbering.len(), things.len());
    }
}
