//! [`PlainValues`]: identifies each distinct value by a `u32`, without storing small integers.

use std::borrow::Cow;

use indexmap::Equivalent;

use super::Interner;
use super::token::{Datum, Stored, Token, Tokens};
use crate::Value;

/// Ids from here on *are* integers: the id minus this.
pub(super) const INLINE: u32 = 1 << 31;

/// Interned values. Integers from 0 to 2³¹−2 need only their id, so that a history of unique
/// numbers needs no table.
#[derive(Clone, Debug, Default)]
pub(super) struct PlainValues {
    others: Interner<Stored>,
    /// The id of nil, which half of all events have.
    nil: Option<u32>,
}

impl PlainValues {
    /// Ids of values that are not small integers are less than this.
    pub(super) const END: u32 = 1 << 29;

    /// The id of a value; `None` once there are 2³⁰ that are not small integers.
    pub(super) fn intern(&mut self, datum: Datum<'_, '_>) -> Option<u32> {
        match datum {
            Datum::Lent(tokens) => self.lent(tokens),
            Datum::Given(value) => match value.int().and_then(inline) {
                Some(id) => Some(id),
                None => self.others.intern(Stored(value)).filter(|id| *id < Self::END),
            },
        }
    }

    #[inline(always)]
    pub(super) fn lent(&mut self, tokens: Tokens<'_, '_>) -> Option<u32> {
        match tokens.0 {
            [Token::Int(int)] => inline(*int).or_else(|| self.hashed(tokens)),
            [Token::Nil] => {
                self.nil = self.nil.or_else(|| self.hashed(tokens));
                self.nil
            }
            _ => self.hashed(tokens),
        }
    }

    fn hashed(&mut self, tokens: Tokens<'_, '_>) -> Option<u32> {
        match tokens.0 {
            [Token::Owned(value)] => self.intern(Datum::Given(value.clone())),
            _ => self
                .others
                .intern_with(&tokens, || Stored(tokens.value()))
                .filter(|id| *id < Self::END),
        }
    }

    /// The value with this `id`.
    ///
    /// # Panics
    /// If `id` does not come from this table.
    #[inline]
    pub(super) fn get(&self, id: u32) -> Cow<'_, Value> {
        match id.checked_sub(INLINE) {
            Some(int) => Cow::Owned(Value::Int(i64::from(int))),
            None => Cow::Borrowed(&self.others.get(id).0),
        }
    }

    /// The id of this value, if it is in the table.
    pub(super) fn find(&self, value: &Value) -> Option<u32> {
        let inline = value.int().and_then(inline);
        inline.or_else(|| self.others.find(&Stored(value.clone())))
    }

    /// Whether `id` is that of this value. An id that means "no value" matches no value.
    pub(super) fn is(&self, id: u32, datum: &Datum<'_, '_>) -> bool {
        match (datum, id.checked_sub(INLINE)) {
            (_, Some(_)) if id == u32::MAX => false,
            (Datum::Lent(tokens), Some(int)) => tokens.int() == Some(i64::from(int)),
            (Datum::Given(value), Some(int)) => value.int() == Some(i64::from(int)),
            (Datum::Lent(tokens), None) => tokens.equivalent(self.others.get(id)),
            (Datum::Given(value), None) => *value == self.others.get(id).0,
        }
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        self.others.shrink();
    }

    /// Bytes of memory, including the heap memory of the values.
    pub(super) fn bytes(&self) -> usize {
        self.others.bytes() + self.others.iter().map(|v| heap(&v.0)).sum::<usize>()
    }
}

/// Bytes of heap memory that a value owns.
pub(super) fn heap(value: &Value) -> usize {
    match value {
        Value::Nil | Value::Bool(_) | Value::Int(_) => 0,
        Value::Str(s) => s.capacity(),
        Value::List(l) => l.capacity() * size_of::<Value>() + l.iter().map(heap).sum::<usize>(),
        // A tree's nodes are at least half full.
        Value::Map(m) => {
            m.iter().map(|(k, v)| 2 * size_of::<(String, Value)>() + k.capacity() + heap(v)).sum()
        }
    }
}

/// The id of a small integer.
#[inline]
pub(super) fn inline(int: i64) -> Option<u32> {
    let int = u32::try_from(int).ok()?;
    // The greatest id means "no value" elsewhere.
    int.checked_add(INLINE).filter(|id| *id != u32::MAX)
}

/// Whether this is the id of a small integer, and of this one.
#[inline]
pub(super) fn is_inline(id: u32, int: i64) -> bool {
    int >= 0 && i64::from(id) - i64::from(INLINE) == int && id != u32::MAX
}
