//! Events of operations with short words and plain values, which most are. They are added without
//! hashing text or copying values.

use std::num::NonZeroU64;

use super::super::open_ops::ProcessState;
use super::super::plain::inline;
use super::super::row::{Events, Row};
use super::super::token::{Datum, Token, Tokens};
use super::super::{NONE, Status};
use super::HistoryBuilder;
use crate::Time;

/// Text of one to eight ASCII characters, padded with zeros.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortWord(pub NonZeroU64);

impl ShortWord {
    /// The result of `work` on the text.
    pub fn read<T>(self, work: impl FnOnce(&str) -> T) -> T {
        let bytes = self.0.get().to_le_bytes();
        let len = 8 - self.0.leading_zeros() as usize / 8;
        work(std::str::from_utf8(&bytes[..len]).unwrap_or_default())
    }
}

/// An invocation, or the completion of an operation that happened.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShortEvent {
    pub time: i64,
    pub f: ShortWord,
    pub key: Option<ShortWord>,
    /// The argument or the result; `None` is nil.
    pub value: Option<u32>,
    pub index: u32,
    pub process: u32,
    /// 0 if it is not known.
    pub node: u16,
    pub completes: bool,
}

/// The ids of recent words, and of nil.
#[derive(Debug, Default)]
pub(super) struct ShortIds {
    fs: Recent,
    keys: Recent,
    nil: Option<u32>,
}

/// Recent words with their ids, each at a place that depends on the word.
#[derive(Debug, Default)]
struct Recent {
    /// Their number is a power of two.
    places: Vec<Option<(ShortWord, u32)>>,
    /// How many words were replaced by another since there are so many places.
    replaced: usize,
}

impl Recent {
    /// The least and the greatest number of places.
    const PLACES: (usize, usize) = (64, 1 << 14);

    #[inline]
    fn place(&self, word: ShortWord) -> usize {
        let hash = word.0.get().wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        hash as usize & self.places.len().wrapping_sub(1)
    }

    /// The id of a word; `find` determines it if the word is not recent.
    #[inline]
    fn id(&mut self, word: ShortWord, find: impl FnOnce(&str) -> Option<u32>) -> Option<u32> {
        match self.places.get(self.place(word)) {
            Some(Some((known, id))) if *known == word => return Some(*id),
            _ => {}
        }
        let id = word.read(find)?;
        self.add(word, id);
        Some(id)
    }

    fn add(&mut self, word: ShortWord, id: u32) {
        let (least, most) = Recent::PLACES;
        if self.replaced >= self.places.len() && self.places.len() < most {
            let more = (2 * self.places.len()).max(least);
            *self = Recent { places: vec![None; more], replaced: 0 };
        }
        let place = self.place(word);
        self.replaced += usize::from(self.places[place].is_some());
        self.places[place] = Some((word, id));
    }

    /// Whether a recent word has this id. If not, another word may still have it.
    #[inline]
    fn is(&self, word: ShortWord, id: u32) -> bool {
        self.places.get(self.place(word)) == Some(&Some((word, id)))
    }
}

impl HistoryBuilder {
    /// Adds an event that follows from the ones before it. Returns false for any other, which
    /// changes nothing: [`HistoryBuilder::begin`] and [`HistoryBuilder::end`] give the reason.
    #[doc(hidden)]
    #[inline]
    pub fn add_short(&mut self, time: Time, event: &ShortEvent) -> bool {
        let follows = self.last_index.is_none_or(|last| last < event.index) && event.index != NONE;
        if !follows || self.scattered.is_some() {
            return false;
        }
        match self.open_ops.get(event.process) {
            ProcessState::Free if !event.completes => self.begin_short(time, event).is_some(),
            ProcessState::Open(row) if event.completes => {
                self.end_short(time, row, event).is_some()
            }
            _ => false,
        }
    }

    #[inline]
    fn begin_short(&mut self, time: Time, event: &ShortEvent) -> Option<()> {
        let row = u32::try_from(self.history.len()).ok().filter(|row| *row < NONE / 2)?;
        let h = &mut self.history;
        let f = self.short.fs.id(event.f, |f| h.fs.intern_ref(f))?;
        let f = u16::try_from(f).ok()?;
        let key = match event.key {
            Some(key) => self
                .short
                .keys
                .id(key, |key| h.values.intern(Datum::Lent(Tokens(&[Token::Str(key)]))))?,
            None => NONE,
        };
        let arg = self.short_value(event.value)?;
        let ShortEvent { process, node, index, .. } = *event;
        self.push_row(Row::open(process, node, f, key, arg), Events::open(index, time.0));
        self.open(time, row, process);
        Some(())
    }

    #[inline]
    fn end_short(&mut self, time: Time, row: u32, event: &ShortEvent) -> Option<()> {
        let h = &self.history;
        let (f, key) = (u32::from(h.rows[row as usize].f), h.rows[row as usize].key);
        let is_key = |word: ShortWord| {
            let is = |text: &str| h.values.is(key, &Datum::Lent(Tokens(&[Token::Str(text)])));
            self.short.keys.is(word, key) || word.read(is)
        };
        let same = (self.short.fs.is(event.f, f) || event.f.read(|text| h.fs.get(f) == text))
            && event.key.is_none_or(is_key);
        let names_node = event.node != 0 && h.rows[row as usize].node != event.node;
        if !same || names_node {
            return None;
        }
        let ret = self.short_value(event.value)?;
        self.set_result(time, row, event.index, Status::Ok, ret);
        self.open_ops.set(event.process, ProcessState::Free);
        Some(())
    }

    #[inline]
    fn short_value(&mut self, value: Option<u32>) -> Option<u32> {
        if let Some(int) = value {
            return inline(i64::from(int));
        }
        if self.short.nil.is_none() {
            self.short.nil = self.history.values.intern(Datum::Lent(Tokens::NIL));
        }
        self.short.nil
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_keep_their_ids_however_many_there_are() {
        let mut recent = Recent::default();
        for count in [3, 200, 40_000, 3] {
            for id in 0..count {
                let digits = format!("{id:08}").into_bytes().try_into().unwrap();
                let word = ShortWord(NonZeroU64::new(u64::from_le_bytes(digits)).unwrap());
                let found = recent.id(word, |text| text.parse().ok());
                assert_eq!((found, recent.is(word, id)), (Some(id), true));
                assert!(!recent.is(word, id + 1));
            }
        }
        assert_eq!(recent.places.len(), Recent::PLACES.1);
    }
}
