//! [`Transactions`]: values of the form `[[append x 1] [r y [1 2]] [w z 3]]`, in columns.
//!
//! A micro-operation takes eight bytes. Most lists that were read are the beginning of a longer one
//! of the same key, so of those only the length is stored ([`Lists`]).

mod identity;
mod lists;
mod micro_op;

#[cfg(test)]
mod tests;

use std::sync::OnceLock;

use super::rebuilt::Rebuilt;
use identity::Identity;
use lists::Lists;
pub use lists::ReadList;
pub use micro_op::{MicroOp, MicroOpKind, MicroOps};

use super::Interner;
use super::plain::PlainValues;
use super::token::{Token, Tokens};
use crate::Value;

/// What the value of a micro-operation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// The id of an element.
    Append,
    /// The id of a value.
    Write,
    /// Nil: the read has no result.
    Unread,
    /// Not even nil: `[r key]`.
    Bare,
    /// The id of a value that is not a list.
    Read,
    /// The length of a list that is the beginning of the longest one of its key.
    Prefix,
    /// The number of another list.
    Other,
}

/// The combinations of words and forms. The position is the code in [`Packed`]; the forms of a read
/// follow each other.
const CODES: [(&str, Form); 13] = [
    ("append", Form::Append),
    ("w", Form::Write),
    ("write", Form::Write),
    ("r", Form::Unread),
    ("r", Form::Read),
    ("r", Form::Prefix),
    ("r", Form::Other),
    ("read", Form::Unread),
    ("read", Form::Read),
    ("read", Form::Prefix),
    ("read", Form::Other),
    ("r", Form::Bare),
    ("read", Form::Bare),
];

/// The code of a read without an element for its result, given the first code of its word.
fn bare(code: u32) -> Option<u32> {
    match code {
        3 => Some(11),
        7 => Some(12),
        _ => None,
    }
}

/// The first code of a word.
#[inline]
fn code(word: &str) -> Option<u32> {
    match word {
        "append" => Some(0),
        "w" => Some(1),
        "write" => Some(2),
        "r" => Some(3),
        "read" => Some(7),
        _ => None,
    }
}

/// What to add to the code of a read that returned a list, and its value.
fn form(list: ReadList) -> (u32, u32) {
    match list {
        ReadList::Prefix(length) => (2, length),
        ReadList::Other(number) => (3, number),
    }
}

/// Whether a value begins like a transaction.
pub(super) fn is_likely(value: &Value) -> bool {
    let first = value.list().and_then(|list| list.first()?.list()?.first()?.str());
    first.is_some_and(|word| code(word).is_some())
}

/// A micro-operation: the number of its key and its code, and its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Packed {
    head: u32,
    value: u32,
}

impl Packed {
    /// There are fewer keys than this.
    const MAX_KEYS: u32 = 1 << 28;

    fn key(self) -> u32 {
        self.head >> 4
    }

    fn code(self) -> (&'static str, Form) {
        CODES[(self.head & 15) as usize]
    }
}

/// The transactions of a history; see the [module](self).
#[derive(Clone, Debug, Default)]
pub(super) struct Transactions {
    /// The end of each transaction in `mops`.
    ends: Vec<u32>,
    mops: Vec<Packed>,
    /// The versions of micro-operations, up to the last one that has one.
    versions: Vec<i64>,
    /// The value ids of keys.
    keys: Interner<u32>,
    lists: Lists,
    rebuilt: Rebuilt,
    /// Which transactions are equal, determined when first needed.
    identity: OnceLock<Identity>,
}

/// No version.
const NO_VERSION: i64 = i64::MIN;

/// A micro-operation as written: `[f key value]`, `[f key value version]` or `[r key]`.
struct Written<'t, 'a> {
    code: u32,
    key: &'t [Token<'a>],
    value: &'t [Token<'a>],
    version: i64,
}

impl<'t, 'a> Written<'t, 'a> {
    /// Reads the micro-operation at the start of these tokens. Also returns what follows it.
    #[inline]
    fn read(tokens: &'t [Token<'a>]) -> Option<(Self, &'t [Token<'a>])> {
        let [Token::List { len: len @ 2..=4, .. }, Token::Str(word), rest @ ..] = tokens else {
            return None;
        };
        let code = code(word)?;
        let (key, rest) = rest.split_at(Tokens(rest).first());
        if *len == 2 {
            let code = bare(code)?;
            return Some((Written { code, key, value: &[], version: NO_VERSION }, rest));
        }
        let (value, rest) = rest.split_at(Tokens(rest).first());
        // Read as a list, not as another value; see `Values::nested`.
        if matches!(value, [Token::Owned(Value::List(_))]) {
            return None;
        }
        let (version, rest) = match (len, rest) {
            (3, _) => (NO_VERSION, rest),
            (_, [Token::Int(version), rest @ ..]) if *version != NO_VERSION => (*version, rest),
            _ => return None,
        };
        Some((Written { code, key, value, version }, rest))
    }
}

impl Transactions {
    /// Stores a value if it is a transaction. Returns its number.
    pub(super) fn add(&mut self, tokens: &[Token<'_>], plain: &mut PlainValues) -> Option<u32> {
        let [Token::List { len: 1.., .. }, parts @ ..] = tokens else { return None };
        let mut rest = parts;
        while !rest.is_empty() {
            (_, rest) = Written::read(rest)?;
        }
        let (number, start) = (u32::try_from(self.ends.len()).ok()?, self.mops.len());
        let mut rest = parts;
        while let Some((written, next)) = Written::read(rest) {
            let Some(mop) = self.pack(&written, plain) else {
                self.mops.truncate(start);
                self.versions.truncate(start);
                return None;
            };
            if written.version != NO_VERSION {
                self.versions.resize(self.mops.len(), NO_VERSION);
                self.versions.push(written.version);
            }
            self.mops.push(mop);
            rest = next;
        }
        self.ends.push(u32::try_from(self.mops.len()).ok()?);
        self.rebuilt.add(number);
        self.identity.take();
        Some(number)
    }

    /// `None` if there are too many values.
    #[inline]
    fn pack(&mut self, written: &Written<'_, '_>, plain: &mut PlainValues) -> Option<Packed> {
        let key = self.keys.intern(plain.lent(Tokens(written.key))?)?;
        let (form, value) = match (CODES[written.code as usize].1, written.value) {
            (Form::Bare, _) => (0, 0),
            (Form::Unread, value) if Tokens(value).is_nil() => (0, 0),
            (Form::Unread, [Token::List { .. }, list @ ..]) => {
                form(self.lists.add(key, list, plain)?)
            }
            (Form::Unread, [Token::Ints { text, len }]) => {
                form(self.lists.add_text(key, text, *len, plain)?)
            }
            (Form::Unread, value) => (1, plain.lent(Tokens(value))?),
            (_, value) => (0, plain.lent(Tokens(value))?),
        };
        let head = key << 4 | (written.code + form);
        (key < Packed::MAX_KEYS).then_some(Packed { head, value })
    }

    fn span(&self, number: u32) -> std::ops::Range<usize> {
        let at = number as usize;
        let start = at.checked_sub(1).map_or(0, |before| self.ends[before]);
        start as usize..self.ends[at] as usize
    }

    fn version(&self, mop: usize) -> Option<i64> {
        self.versions.get(mop).copied().filter(|version| *version != NO_VERSION)
    }

    /// The micro-operations of a transaction.
    #[inline]
    pub(super) fn micro_ops(&self, number: u32) -> MicroOps<'_> {
        MicroOps::new(self, self.span(number))
    }

    /// No micro-operations.
    pub(super) fn none(&self) -> MicroOps<'_> {
        MicroOps::new(self, 0..0)
    }

    /// A transaction as a value, which is kept.
    pub(super) fn get(&self, number: u32, plain: &PlainValues) -> &Value {
        self.rebuilt.get(number, || self.value(number, plain))
    }

    /// A transaction as a value.
    pub(super) fn value(&self, number: u32, plain: &PlainValues) -> Value {
        let part = |at: usize| {
            let mop = self.mops[at];
            let (word, form) = mop.code();
            let value = |id: u32| plain.get(id).into_owned();
            let list = |list| self.list(mop.key(), list).iter().map(|id| value(*id)).collect();
            let read = match form {
                Form::Unread | Form::Bare => Value::Nil,
                Form::Prefix => Value::List(list(ReadList::Prefix(mop.value))),
                Form::Other => Value::List(list(ReadList::Other(mop.value))),
                Form::Append | Form::Write | Form::Read => value(mop.value),
            };
            let version = self.version(at).map(Value::Int);
            let parts = [Value::from(word), value(self.key(mop.key())), read];
            let written = if form == Form::Bare { 2 } else { 3 };
            Value::List(parts.into_iter().take(written).chain(version).collect())
        };
        Value::List(self.span(number).map(part).collect())
    }

    /// The number of keys.
    pub(super) fn keys(&self) -> usize {
        self.keys.len()
    }

    /// The value id of a key.
    pub(super) fn key(&self, number: u32) -> u32 {
        *self.keys.get(number)
    }

    /// The value ids of the elements of a list.
    pub(super) fn list(&self, key: u32, list: ReadList) -> &[u32] {
        self.lists.get(key, list)
    }

    /// The value ids of the longest list that was read of a key.
    pub(super) fn longest(&self, key: u32) -> &[u32] {
        self.lists.longest(key)
    }

    /// The first transaction that equals this one.
    pub(super) fn first_equal(&self, number: u32) -> u32 {
        self.identity.get_or_init(|| Identity::new(self)).first_equal(number)
    }

    /// The first transaction that equals a value.
    pub(super) fn find(&self, value: &Value, plain: &PlainValues) -> Option<u32> {
        if self.ends.is_empty() || !is_likely(value) {
            return None;
        }
        let (mut mops, mut versions) = (Vec::new(), Vec::new());
        for part in value.list()? {
            let (part, version) = match part.list()? {
                [part @ .., Value::Int(version)] if part.len() == 3 => (part, Some(*version)),
                part => (part, None),
            };
            let [word, key, value @ ..] = part else { return None };
            let code = code(word.str()?)?;
            let key = self.keys.find(&plain.find(key)?)?;
            let value = match value {
                [value] => value,
                [] => {
                    mops.push(Packed { head: key << 4 | bare(code)?, value: 0 });
                    versions.push(None);
                    continue;
                }
                _ => return None,
            };
            let (form, value) = match (CODES[code as usize].1, value) {
                (Form::Unread, Value::Nil) => (0, 0),
                (Form::Unread, Value::List(list)) => {
                    let ids = list.iter().map(|element| plain.find(element));
                    form(self.lists.find(key, &ids.collect::<Option<Vec<u32>>>()?)?)
                }
                (Form::Unread, value) => (1, plain.find(value)?),
                (_, value) => (0, plain.find(value)?),
            };
            mops.push(Packed { head: key << 4 | (code + form), value });
            versions.push(version);
        }
        self.identity.get_or_init(|| Identity::new(self)).find(self, &mops, &versions)
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        self.ends.shrink_to_fit();
        self.mops.shrink_to_fit();
        self.versions.shrink_to_fit();
        self.keys.shrink();
        self.lists.shrink();
    }

    /// Bytes of memory.
    pub(super) fn bytes(&self) -> usize {
        self.ends.capacity() * 4
            + self.mops.capacity() * size_of::<Packed>()
            + self.versions.capacity() * 8
            + self.keys.bytes()
            + self.lists.bytes()
            + self.rebuilt.bytes()
            + self.identity.get().map_or(0, Identity::bytes)
    }
}
