//! [`Numbering`]: dense numbers for the values of one object, including values nested in others.

use std::borrow::Cow;

use danso_vocab::history::Interner;
use danso_vocab::{History, Value};
use index_vec::Idx;
use rustc_hash::FxHashMap;

use crate::index::OptionIdx;
use crate::index_types;

/// Value ids from here on stand for integers: the id minus this.
pub const INTEGERS: u32 = 1 << 31;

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

index_types! {
    /// The number of a value. Callers convert it to an index type of their own.
    struct Number;
}

/// Numbers values from 0 in order of first occurrence. Small integers, and the first values of a
/// history, cost an array access; all others a hash of four bytes.
pub struct Numbering<'v> {
    ids: IndexByValue<Number>,
    /// Values other than small integers, because they can also occur inside another value.
    values: FxHashMap<&'v Value, u32>,
    len: u32,
}

#[expect(clippy::len_without_is_empty, reason = "no caller needs it")]
impl<'v> Numbering<'v> {
    /// A numbering for about this many operations.
    pub fn new(ops: usize) -> Numbering<'v> {
        Numbering { ids: IndexByValue::new(ops), values: FxHashMap::default(), len: 0 }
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
        if let Some(known) = self.ids.others.at(id).get() {
            return known.raw();
        }
        let number = match stored(history.value(id)) {
            Some(value) => self.value(value),
            None => self.fresh(),
        };
        *self.ids.others.at(id) = Number::from_raw(number).into();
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
        let next = || {
            self.len += 1;
            Number::from_raw(self.len - 1)
        };
        self.ids.integers.at(int).get_or_insert_with(next).raw()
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

/// An optional index for each value id of a history.
pub struct IndexByValue<I> {
    integers: Sparse<OptionIdx<I>>,
    others: Sparse<OptionIdx<I>>,
}

impl<I: Idx> IndexByValue<I> {
    /// For about this many operations. No value has an index at first.
    pub fn new(ops: usize) -> IndexByValue<I> {
        let empty = || Sparse::new(ops, OptionIdx::NONE);
        IndexByValue { integers: empty(), others: empty() }
    }

    /// The entry of a value id.
    #[inline]
    pub fn at(&mut self, id: u32) -> &mut OptionIdx<I> {
        match id.checked_sub(INTEGERS) {
            Some(int) => self.integers.at(int),
            None => self.others.at(id),
        }
    }
}

/// A map from integers, with an array for the small ones.
pub struct Sparse<T> {
    dense: Vec<T>,
    limit: usize,
    sparse: FxHashMap<u32, T>,
    default: T,
}

impl<T: Copy> Sparse<T> {
    /// For about this many operations. All entries are `default` at first.
    pub fn new(ops: usize, default: T) -> Sparse<T> {
        let limit = ops.saturating_mul(2).saturating_add(64);
        Sparse { dense: Vec::new(), limit, sparse: FxHashMap::default(), default }
    }

    /// The entry of a key.
    #[inline(always)]
    pub fn at(&mut self, key: u32) -> &mut T {
        if (key as usize) < self.dense.len() {
            &mut self.dense[key as usize]
        } else {
            self.grow(key)
        }
    }

    fn grow(&mut self, key: u32) -> &mut T {
        let position = key as usize;
        if position >= self.limit {
            return self.sparse.entry(key).or_insert(self.default);
        }
        let len = (position + 1).max(self.dense.len() * 2).min(self.limit);
        self.dense.resize(len, self.default);
        &mut self.dense[position]
    }
}

/// The item with this number; `default` ones are added until there is one.
pub fn entry<T: Clone>(items: &mut Vec<T>, number: u32, default: T) -> &mut T {
    if number as usize >= items.len() {
        items.resize(number as usize + 1, default);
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
