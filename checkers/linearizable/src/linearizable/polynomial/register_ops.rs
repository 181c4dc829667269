//! The effects of a history's operations on a register, with values as numbers.

use danso_checkers_common::numbering::{Numbering, is_small, stored};
use danso_vocab::{History, Op, Status, Value};

use super::{NoOrder, Subhistory, Unsupported, unsupported};
use crate::alphabet::register::{plain, refused, swap, versioned};
use crate::linearizable::object::{Access, ValueIdx};

/// The operations of a register.
#[derive(Clone, Debug)]
pub(super) struct RegisterAlphabet {
    /// The value before the first operation.
    pub(super) initial: Value,
    /// Whether it also supports `cas` and `delete`, in addition to `read` and `write`.
    pub(super) swaps: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum OpKind {
    Read,
    Write,
    Swap,
    Delete,
    Foreign,
}

/// The number of the initial value.
pub(super) const INITIAL: ValueIdx = ValueIdx::from_raw_unchecked(0);

/// Interprets operations. Values are numbered in order of appearance, the initial one first; so a
/// second pass over the same rows gives the same numbers.
pub(super) struct RegisterParser<'v> {
    history: &'v History,
    kinds: Vec<OpKind>,
    pub(super) numbers: Numbering<'v>,
    /// The last result of a compare-and-set, and whether it means "refused".
    answer: (u32, bool),
}

impl<'v> RegisterParser<'v> {
    pub(super) fn new(
        alphabet: &'v RegisterAlphabet,
        part: &Subhistory<'v>,
    ) -> Result<RegisterParser<'v>, NoOrder> {
        if versioned(&alphabet.initial).is_some() {
            return Err(Unsupported("the initial value carries a version".to_owned()));
        }
        let kind = |f| match f {
            "read" => OpKind::Read,
            "write" => OpKind::Write,
            "cas" if alphabet.swaps => OpKind::Swap,
            "delete" if alphabet.swaps => OpKind::Delete,
            _ => OpKind::Foreign,
        };
        let mut numbers = Numbering::new(part.rows.len());
        numbers.value(&alphabet.initial);
        let (history, answer) = (part.history, (u32::MAX, false));
        Ok(RegisterParser { history, kinds: history.fs().map(kind).collect(), numbers, answer })
    }

    /// What `op` does; `None` if that is not observable: it failed, or is a read of unknown result.
    ///
    /// # Errors
    /// If the operation is not supported.
    pub(super) fn access(&mut self, op: Op<'v>) -> Result<Option<Access>, NoOrder> {
        if op.status() == Status::Fail {
            return Ok(None);
        }
        let held = |id| is_small(id) || versioned(&self.history.value(id)).is_none();
        Ok(Some(match self.kinds[usize::from(op.f_id())] {
            OpKind::Read => return Ok(op.ret_id().map(|ret| Access::Reads(self.plain(ret)))),
            OpKind::Write if held(op.arg_id()) => Access::Writes(self.number_of_id(op.arg_id())),
            OpKind::Write => return Err(unsupported(op, "writes a value that carries a version")),
            OpKind::Delete => Access::Writes(self.number(&Value::Nil)),
            OpKind::Swap => return self.swap(op),
            OpKind::Foreign => return Err(unsupported(op, "is not an operation of a register")),
        }))
    }

    fn number(&mut self, value: &'v Value) -> ValueIdx {
        ValueIdx::from_raw(self.numbers.value(value))
    }

    fn number_of_id(&mut self, id: u32) -> ValueIdx {
        ValueIdx::from_raw(self.numbers.id(self.history, id))
    }

    /// The number of the value that a read returned, without its version.
    fn plain(&mut self, ret: u32) -> ValueIdx {
        if !is_small(ret)
            && let Some(value) = stored(self.history.value(ret))
            && value.map().is_some()
        {
            return self.number(plain(value));
        }
        self.number_of_id(ret)
    }

    fn swap(&mut self, op: Op<'v>) -> Result<Option<Access>, NoOrder> {
        let arg = stored(op.arg()).and_then(swap);
        let (old, new) =
            arg.ok_or_else(|| unsupported(op, "does not have the argument [old new]"))?;
        let (same, old) = (old == new, self.number(old));
        if op.ret_id().is_some_and(|ret| self.refuses(ret)) {
            return Ok(Some(Access::Misses(old)));
        }
        Ok(match (same, op.is_ok()) {
            (true, true) => Some(Access::Reads(old)),
            (true, false) => None,
            (false, _) => Some(Access::Swaps { old, new: self.number(new) }),
        })
    }

    fn refuses(&mut self, ret: u32) -> bool {
        if self.answer.0 != ret {
            self.answer = (ret, refused(&self.history.value(ret)));
        }
        self.answer.1
    }
}
