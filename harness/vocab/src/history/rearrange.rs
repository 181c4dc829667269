//! Changes to a whole [`History`] that keep it well formed.

use super::token::Datum;
use super::values::Values;
use super::{History, Marks, NONE, Op, Status};
use crate::Value;
use rustc_hash::FxHashMap;

/// What differs between two notations of an operation; see [`History::reworded`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wording {
    /// Its name.
    pub f: Option<&'static str>,
    /// Its key.
    pub key: Option<Value>,
    /// Its argument.
    pub arg: Option<Value>,
    /// Its result, if it happened.
    pub ret: Option<Value>,
}

impl History {
    /// Puts the rows in this order, which names each of them once.
    pub(super) fn reorder(&mut self, rows: &[u32]) {
        self.rows = rows.iter().map(|row| self.rows[*row as usize]).collect();
        self.events = rows.iter().map(|row| self.events[*row as usize]).collect();
        self.by_id = (0..self.len() as u32).collect();
        self.by_id.sort_unstable_by_key(|row| self.events[*row as usize].inv_index);
    }

    /// Treats failed operations called `f` whose reason is `observed` as operations that happened
    /// and returned `answer`: a compare-and-set that failed has observed another value. Only
    /// correct where the target guarantees it. Returns their number.
    pub fn failed_as_observed(
        &mut self,
        f: &str,
        answer: &str,
        observed: impl Fn(&str) -> bool,
    ) -> usize {
        let Some(f) = self.fs().position(|name| name == f) else { return 0 };
        let failed = |row: &usize| {
            usize::from(self.rows[*row].f) == f && self.rows[*row].status == super::Status::Fail
        };
        let rows: Vec<usize> = (0..self.len())
            .filter(failed)
            .filter(|row| observed(self.row(*row).reason().unwrap_or_default()))
            .collect();
        let answer = crate::Value::from(answer);
        let Some(answer) = self.values.intern(Datum::Given(answer)) else { return 0 };
        for row in &rows {
            (self.rows[*row].status, self.rows[*row].ret) = (super::Status::Ok, answer);
        }
        rows.len()
    }

    /// This history in another notation, for a checker that expects one. `word` returns what
    /// changes for an operation.
    #[must_use]
    pub fn reworded(&self, word: impl Fn(Op<'_>) -> Wording) -> History {
        let mut new = self.clone();
        for op in self.ops() {
            let (row, Wording { f, key, arg, ret }) = (op.row(), word(op));
            let f = f.and_then(|f| new.fs.intern_ref(f)).and_then(|f| u16::try_from(f).ok());
            new.rows[row].f = f.unwrap_or(new.rows[row].f);
            let mut set = |cell: &mut u32, value: Option<Value>| {
                let id = value.and_then(|value| new.values.intern(Datum::Given(value)));
                *cell = id.unwrap_or(*cell);
            };
            set(&mut new.rows[row].key, key);
            set(&mut new.rows[row].arg, arg);
            set(&mut new.rows[row].ret, ret.filter(|_| op.status() == Status::Ok));
        }
        new
    }

    /// This history, in which each operation has the flags that `marks` returns for it.
    #[must_use]
    pub fn with_marks(mut self, marks: impl Fn(Op<'_>) -> Marks) -> History {
        for row in 0..self.len() {
            self.rows[row].marks = marks(self.row(row));
        }
        self
    }

    /// The events of a run before this index, at which no operation may be pending.
    #[must_use]
    pub fn until(&self, index: u32) -> History {
        let mut earlier = self.clone();
        let rows = self.events.partition_point(|event| event.inv_index < index);
        earlier.rows.truncate(rows);
        earlier.events.truncate(rows);
        earlier.by_id.retain(|row| (*row as usize) < rows);
        earlier.notes.retain(|(at, ..)| *at < index);
        earlier
    }

    /// Changes all timestamps. Their order must stay the same.
    #[doc(hidden)]
    pub fn retime(&mut self, to: impl Fn(u64) -> u64) {
        for event in &mut self.events {
            event.inv_time = to(event.inv_time);
            if event.res_time != u64::MAX {
                event.res_time = to(event.res_time);
            }
        }
        self.notes.iter_mut().for_each(|(_, time, _)| time.0 = to(time.0));
    }

    /// Releases unused capacity.
    pub(super) fn shrink(&mut self) {
        self.rows.shrink_to_fit();
        self.events.shrink_to_fit();
        self.notes.shrink_to_fit();
        self.values.shrink();
        self.reasons.shrink();
        self.fs.shrink();
    }

    /// The ids of the key and the value, if this is a pair of a file that is being read.
    #[doc(hidden)]
    pub fn pair(&self, id: u32) -> Option<[u32; 2]> {
        self.values.pair(id)
    }

    /// Makes the pairs of a file values like any other.
    #[doc(hidden)]
    pub fn intern_pairs(&mut self) {
        self.values.intern_pairs(self.rows.iter_mut().flat_map(|row| {
            let ret = (row.status == Status::Ok).then_some(&mut row.ret);
            [&mut row.key, &mut row.arg].into_iter().chain(ret)
        }));
    }

    /// Splits every argument and result `[key value]` into a key and a value. An operation whose
    /// argument is not a pair is unchanged, and so is such a result.
    #[doc(hidden)]
    pub fn split_keys(&mut self) {
        let mut values = Values::default();
        let (mut split, mut moved) = (FxHashMap::default(), FxHashMap::default());
        let old = &self.values;
        // There are fewer values than before, so the ids suffice.
        let mut intern = |value| values.intern(Datum::Given(value)).unwrap_or(NONE - 1);
        let mut of = |id: u32| match old.pair(id) {
            Some(pair) => {
                let mut new = |id| match old.is_small(id) {
                    true => id,
                    false => *moved.entry(id).or_insert_with(|| intern(old.copy(id))),
                };
                (new(pair[0]), new(pair[1]))
            }
            None => *split.entry(id).or_insert_with(|| {
                let value = old.get(id);
                match value.pair() {
                    Some((key, inner)) => (intern(key.clone()), intern(inner.clone())),
                    None => (NONE, intern(value.into_owned())),
                }
            }),
        };
        for row in 0..self.rows.len() {
            let (key, arg) = of(self.rows[row].arg);
            (self.rows[row].key, self.rows[row].arg) = (key, arg);
            if self.rows[row].status == super::Status::Ok {
                self.rows[row].ret = of(self.rows[row].ret).1;
            }
        }
        self.values = values;
        self.values.shrink();
    }
}
