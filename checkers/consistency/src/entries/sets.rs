//! The elements of growing sets. O(n + elements read); equal reads are sorted only once.

use std::borrow::Cow;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::numbering::Numbering;
use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Op, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::{Absent, Entries, EntriesError, Entry, EntryIdx, EntryOp, never_added};
use crate::execution::read_value;
use crate::ids::{DenseIds, KeyIdx, OpIdx, ValueIdx};

/// An operation of a growing set.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SetOp {
    Add,
    Contains,
    Read,
}

impl SetOp {
    fn from_name(f: &str) -> Option<SetOp> {
        match f {
            "add" | "insert" | "broadcast" => Some(SetOp::Add),
            "contains" | "member" => Some(SetOp::Contains),
            "read" => Some(SetOp::Read),
            _ => None,
        }
    }
}

/// The elements by set and value.
struct Elements<'h> {
    values: Numbering<'h>,
    entries: FxHashMap<(KeyIdx, ValueIdx), EntryIdx>,
}

impl<'h> Elements<'h> {
    fn entry(&mut self, set: KeyIdx, value: ValueIdx) -> EntryIdx {
        let next = EntryIdx::new(self.entries.len());
        *self.entries.entry((set, value)).or_insert(next)
    }

    /// The element for a member of a read.
    fn member(&mut self, set: KeyIdx, value: &'h Value) -> EntryIdx {
        let value = self.values.value(value).into();
        self.entry(set, value)
    }

    /// The element that is the argument of an operation.
    fn argument(&mut self, set: KeyIdx, history: &'h History, op: Op<'h>) -> EntryIdx {
        let value = self.values.id(history, op.arg_id()).into();
        self.entry(set, value)
    }
}

pub(super) fn entries(history: &History, guess: bool) -> Result<Entries, EntriesError> {
    let kinds: Vec<Option<SetOp>> = history.fs().map(SetOp::from_name).collect();
    let mut ids = DenseIds::new(history.len());
    let mut elements =
        Elements { values: Numbering::new(history.len()), entries: FxHashMap::default() };
    let (mut ops, mut shown) = (IndexVec::with_capacity(history.len()), Vec::new());
    // Equal reads of a set share one list: by set and value id.
    let mut lists = FxHashMap::<(KeyIdx, u32), (u32, u32)>::default();
    for op in history.ops().filter(|op| op.status() != Status::Fail) {
        let Some(kind) = kinds[usize::from(op.f_id())] else { continue };
        if kind != SetOp::Add && !op.is_ok() {
            continue;
        }
        let mut new = EntryOp::new(op, ids.assign(history, op));
        if kind == SetOp::Read {
            let id = op.ret_id().unwrap_or_default();
            new.lacks = Absent::Others;
            new.shown = match lists.get(&(new.key, id)) {
                Some(list) => *list,
                None => {
                    let members = members(history, op)?.iter();
                    let mut all: Vec<_> = members.map(|it| elements.member(new.key, it)).collect();
                    all.sort_unstable();
                    all.dedup();
                    let list = (shown.len() as u32, (shown.len() + all.len()) as u32);
                    shown.append(&mut all);
                    lists.insert((new.key, id), list);
                    list
                }
            };
        } else {
            let element = elements.argument(new.key, history, op);
            match (kind, op.ret().and_then(|ret| ret.bool())) {
                (SetOp::Add, _) => new.adds = element.into(),
                (_, Some(true)) => {
                    new.shown = (shown.len() as u32, shown.len() as u32 + 1);
                    shown.push(element);
                }
                (_, Some(false)) => new.lacks = Absent::One(element),
                _ => return Err(EntriesError::malformed(op, "true or false")),
            }
        }
        ops.push(new);
    }
    let (processes, keys) = ids.counts()?;
    let all = Entries {
        ops,
        entries: index_vec![Entry::default(); elements.entries.len()],
        shown,
        starts: IndexVec::new(),
        keys,
        processes,
        is_log: false,
        ambiguity: None,
    };
    find_writers(history, all, &mut elements, guess)
}

/// Finds the operation that added each element that was read.
fn find_writers<'h>(
    history: &'h History,
    mut all: Entries,
    elements: &mut Elements<'h>,
    guess: bool,
) -> Result<Entries, EntriesError> {
    let adds = all.iter().filter_map(|(at, op)| Some((op.adds.get()?, at)));
    let adds = Rows::new(all.entries.len(), adds);
    let op = |all: &Entries, at: OpIdx| all.ops[at].row.op(history);
    let mut is_shown: IndexVec<EntryIdx, _> = index_vec![false; all.entries.len()];
    for read in indices(all.ops.len()) {
        for element in all.shown(read).iter().copied() {
            is_shown[element] = true;
            if !adds.of(element).iter().any(|add| all.can_be_seen(*add, read)) {
                let (op, set) = (op(&all, read), all.ops[read].key);
                let list = if op.f() == "read" { members(history, op)? } else { &[] };
                let value = list.iter().find(|value| elements.member(set, value) == element);
                let value = value.cloned().unwrap_or_else(|| op.arg().into_owned());
                let is_add = |f: &str| SetOp::from_name(f) == Some(SetOp::Add);
                return Err(never_added(history, op, &value, is_add));
            }
        }
    }
    for element in indices::<EntryIdx>(all.entries.len()).filter(|element| is_shown[*element]) {
        all.entries[element].writer = match *adds.of(element) {
            [only] => only.into(),
            [first, ..] if guess => first.into(),
            [first, second, ..] => {
                let (first, second) = (op(&all, first), op(&all, second));
                all.ambiguity.get_or_insert_with(|| {
                    format!(
                        "{} was added twice ({} and {}), so reads do not show which of the two they saw",
                        first.arg(),
                        first.id(),
                        second.id()
                    )
                });
                OptionIdx::NONE
            }
            [] => OptionIdx::NONE,
        };
    }
    // Operations of unknown outcome that no read needs are left out.
    for at in indices::<OpIdx>(all.ops.len()) {
        let is_unneeded = all.ops[at].adds.get().is_some_and(|it| all.entries[it].writer != at);
        if is_unneeded && !op(&all, at).is_ok() {
            all.ops[at].adds = OptionIdx::NONE;
        }
    }
    Ok(all)
}

/// The elements that a read of a whole set returned.
fn members<'h>(history: &'h History, op: Op<'h>) -> Result<&'h [Value], EntriesError> {
    match op.ret_id().map(|id| history.value(id)) {
        Some(Cow::Borrowed(ret)) => match read_value(ret) {
            Value::Nil => Ok(&[]),
            Value::List(list) => Ok(list),
            _ => Err(EntriesError::malformed(op, "a list")),
        },
        Some(ret) if ret.is_nil() => Ok(&[]),
        _ => Err(EntriesError::malformed(op, "a list")),
    }
}
