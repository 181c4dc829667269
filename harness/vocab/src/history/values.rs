//! [`Values`]: identifies the values of a history by a `u32`.
//!
//! | ids | values |
//! | --- | --- |
//! | less than 2²⁹ | interned values |
//! | less than 2³⁰ | only while a file is read: `[key value]` pairs; equal ones have different ids |
//! | less than 2³¹ | transactions, stored in columns; equal ones can have different ids |
//! | the others | the integers from 0 to 2³¹−2, which need no memory |

use std::borrow::Cow;

use super::plain::{INLINE, PlainValues};
use super::rebuilt::Rebuilt;
use super::token::{Datum, Token, Tokens, flatten};
use super::transactions::{self, MicroOps, Transactions};
use crate::Value;

/// The values of a history; see the [module](self).
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Values {
    plain: PlainValues,
    transactions: Transactions,
    /// Most pairs are split when the file has been read, so only their elements are interned.
    pairs: Vec<[u32; 2]>,
    rebuilt_pairs: Rebuilt,
    /// Whether all arguments so far were such pairs.
    pub(super) expects_pairs: bool,
}

/// Ids of pairs begin here.
const PAIRS: u32 = PlainValues::END;

/// Ids of transactions begin here.
const TRANSACTIONS: u32 = 1 << 30;

/// The number of a transaction, if the id belongs to one.
#[inline]
fn number(id: u32) -> Option<u32> {
    let number = id.wrapping_sub(TRANSACTIONS);
    (number < INLINE - TRANSACTIONS).then_some(number)
}

impl Values {
    /// The id of a value; `None` if there are too many. Equal values have the same
    /// [`Values::unique`] id.
    #[inline(always)]
    pub fn intern(&mut self, datum: Datum<'_, '_>) -> Option<u32> {
        match datum {
            Datum::Lent(tokens) => match tokens.0 {
                [Token::List { .. } | Token::Owned(_), ..] => self.long(tokens),
                _ => self.plain.lent(tokens),
            },
            Datum::Given(value) => {
                self.transaction(&value).or_else(|| self.plain.intern(Datum::Given(value)))
            }
        }
    }

    fn long(&mut self, tokens: Tokens<'_, '_>) -> Option<u32> {
        match tokens.0 {
            [Token::List { .. }, Token::List { .. } | Token::Owned(Value::List(_)), ..] => {
                self.nested(tokens)
            }
            [Token::List { len: 2, .. }, Token::Int(_) | Token::Str(_), ..]
                if self.expects_pairs =>
            {
                let (key, value) = tokens.0[1..].split_at(1);
                self.rebuilt_pairs.add(self.pairs.len() as u32);
                self.pairs.push([self.plain.lent(Tokens(key))?, self.plain.lent(Tokens(value))?]);
                Some(PAIRS + self.pairs.len() as u32 - 1).filter(|id| *id < TRANSACTIONS)
            }
            [Token::Owned(value)] => self.transaction(value).or_else(|| self.plain.lent(tokens)),
            _ => self.plain.lent(tokens),
        }
    }

    /// A list that begins with a list: a transaction if its elements are micro-operations.
    fn nested(&mut self, tokens: Tokens<'_, '_>) -> Option<u32> {
        if let Some(number) = self.transactions.add(tokens.0, &mut self.plain) {
            return TRANSACTIONS.checked_add(number).filter(|id| *id < INLINE);
        }
        // A part that could not be borrowed means the same as one that could.
        let owned = |token: &Token<'_>| {
            matches!(token, Token::Owned(Value::List(_) | Value::Str(_) | Value::Int(_)))
        };
        if tokens.0.iter().any(owned) {
            return self.intern(Datum::Given(tokens.value()));
        }
        self.plain.lent(tokens)
    }

    fn transaction(&mut self, value: &Value) -> Option<u32> {
        if !transactions::is_likely(value) {
            return None;
        }
        let mut tokens = Vec::new();
        flatten(value, &mut tokens);
        let number = self.transactions.add(&tokens, &mut self.plain)?;
        TRANSACTIONS.checked_add(number).filter(|id| *id < INLINE)
    }

    /// The value with this `id`.
    ///
    /// # Panics
    /// If `id` does not come from this table.
    #[inline]
    pub fn get(&self, id: u32) -> Cow<'_, Value> {
        match id {
            ..PAIRS | INLINE.. => self.plain.get(id),
            // If only integers are owned, callers need no code that drops the result.
            _ => Cow::Borrowed(self.rebuilt(id)),
        }
    }

    /// A transaction or a pair as a value, which is kept.
    #[cold]
    fn rebuilt(&self, id: u32) -> &Value {
        match number(id) {
            Some(number) => self.transactions.get(number, &self.plain),
            None => self.rebuilt_pairs.get(id - PAIRS, || self.copy(id)),
        }
    }

    /// The ids of the key and the value, if this is the id of a pair that is not interned.
    #[inline]
    pub(super) fn pair(&self, id: u32) -> Option<[u32; 2]> {
        self.pairs.get(id.wrapping_sub(PAIRS) as usize).copied()
    }

    /// Interns all pairs, and replaces their ids among these.
    pub(super) fn intern_pairs<'i>(&mut self, ids: impl Iterator<Item = &'i mut u32>) {
        self.expects_pairs = false;
        if !self.pairs.is_empty() {
            for id in ids.filter(|id| (PAIRS..TRANSACTIONS).contains(id)) {
                let pair = Datum::Given(self.copy(*id));
                *id = self.plain.intern(pair).expect("no memory holds 2²⁹ values");
            }
            (self.pairs, self.rebuilt_pairs) = Default::default();
        }
    }

    /// A copy of the value with this `id`. Of a transaction, it is the only one.
    pub fn copy(&self, id: u32) -> Value {
        match (number(id), self.pair(id)) {
            (Some(number), _) => self.transactions.value(number, &self.plain),
            (_, Some(pair)) => Value::List(pair.map(|id| self.copy(id)).into()),
            _ => self.plain.get(id).into_owned(),
        }
    }

    /// Whether this is the id of a transaction.
    pub fn is_transaction(&self, id: u32) -> bool {
        number(id).is_some()
    }

    /// The id that equal values have in common.
    #[inline]
    pub(super) fn unique(&self, id: u32) -> u32 {
        match number(id) {
            Some(number) => TRANSACTIONS + self.transactions.first_equal(number),
            None => id,
        }
    }

    /// The micro-operations of a transaction. An empty list is a transaction without any.
    #[inline]
    pub(super) fn micro_ops(&self, id: u32) -> Option<MicroOps<'_>> {
        match number(id) {
            Some(number) => Some(self.transactions.micro_ops(number)),
            None if id >= PAIRS => None,
            None => match &*self.plain.get(id) {
                Value::List(list) if list.is_empty() => Some(self.transactions.none()),
                _ => None,
            },
        }
    }

    pub(super) fn transactions(&self) -> &Transactions {
        &self.transactions
    }

    /// Whether this is the id of a small integer.
    pub(super) fn is_small(&self, id: u32) -> bool {
        id >= INLINE
    }

    /// The unique id of this value, if it is in the table.
    pub(super) fn find(&self, value: &Value) -> Option<u32> {
        let transaction = self.transactions.find(value, &self.plain);
        transaction.map(|number| TRANSACTIONS + number).or_else(|| self.plain.find(value))
    }

    /// Whether `id` is that of this value. An id that means "no value" matches no value.
    #[inline]
    pub(super) fn is(&self, id: u32, datum: &Datum<'_, '_>) -> bool {
        match id {
            PAIRS..INLINE => self.copy(id) == datum.value(),
            _ => self.plain.is(id, datum),
        }
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        self.plain.shrink();
        self.transactions.shrink();
    }

    /// Bytes of memory, including the heap memory of the values.
    pub(super) fn bytes(&self) -> usize {
        self.plain.bytes() + self.transactions.bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_equal_exactly_if_values_are() {
        let mut values = Values::default();
        let small = i64::from(u32::MAX - INLINE);
        let things: Vec<Value> = [0, 1, small - 1, small, small + 1, -1, i64::MIN, i64::MAX]
            .into_iter()
            .map(Value::Int)
            .chain([Value::Nil, true.into(), "1".into(), [1, 2].into()])
            .collect();
        let mut id = |v: &Value| values.intern(Datum::Given(v.clone())).unwrap();
        let ids: Vec<u32> = things.iter().map(&mut id).collect();
        for (i, thing) in things.iter().enumerate() {
            assert_eq!(values.get(ids[i]).as_ref(), thing);
            assert_eq!(values.intern(Datum::Given(thing.clone())), Some(ids[i]));
            assert_eq!(values.find(thing), Some(ids[i]));
            assert!(values.is(ids[i], &Datum::Given(thing.clone())), "{thing}");
            assert!(!values.is(u32::MAX, &Datum::Given(thing.clone())), "{thing}");
            assert!(things[..i].iter().all(|t| !values.is(ids[i], &Datum::Given(t.clone()))));
            assert!(ids[..i].iter().all(|id| *id != ids[i] && *id != u32::MAX), "{thing}");
        }
        let lent = [Token::List { len: 2, span: 2 }, Token::Int(1), Token::Int(2)];
        assert_eq!(values.intern(Datum::Lent(Tokens(&lent))), ids.last().copied());
        assert_eq!(values.intern(Datum::Lent(Tokens(&[Token::Int(-1)]))), Some(ids[5]));
        assert_eq!(values.intern(Datum::Lent(Tokens(&[Token::Int(1)]))), Some(ids[1]));
    }
}
