//! The effects of a history's operations on a register, with values as numbers.

use danso_checkers_common::numbering::{Numbering, is_small, stored};
use danso_vocab::{History, Op, Status, Value};

use super::{NoOrder, Part, Unfit, unfit};
use crate::linearizable::object::Access;
use crate::models::register::{plain, refused, swap, versioned};

/// The operations of a register.
#[derive(Clone, Debug)]
pub(super) struct Alphabet {
    /// The value before the first operation.
    pub(super) initial: Value,
    /// Whether it also supports `cas` and `delete`, in addition to `read` and `write`.
    pub(super) swaps: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    Write,
    Swap,
    Delete,
    Foreign,
}

/// The number of the initial value.
pub(super) const INITIAL: u32 = 0;

/// Interprets operations. Values are numbered in order of appearance, the initial one first; so a
/// second pass over the same rows gives the same numbers.
pub(super) struct Reader<'v> {
    history: &'v History,
    kinds: Vec<Kind>,
    pub(super) numbers: Numbering<'v>,
    /// The last result of a compare-and-set, and whether it means "refused".
    answer: (u32, bool),
}

impl<'v> Reader<'v> {
    pub(super) fn new(of: &'v Alphabet, part: &Part<'v>) -> Result<Reader<'v>, NoOrder> {
        if versioned(&of.initial).is_some() {
            return Err(Unfit("the initial value carries a version".to_owned()));
        }
        let kind = |f| match f {
            "read" => Kind::Read,
            "write" => Kind::Write,
            "cas" if of.swaps => Kind::Swap,
            "delete" if of.swaps => Kind::Delete,
            _ => Kind::Foreign,
        };
        let mut numbers = Numbering::new(part.rows.len());
        numbers.value(&of.initial);
        let (history, answer) = (part.history, (u32::MAX, false));
        Ok(Reader { history, kinds: history.fs().map(kind).collect(), numbers, answer })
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
            Kind::Read => return Ok(op.ret_id().map(|ret| Access::Reads(self.plain(ret)))),
            Kind::Write if held(op.arg_id()) => {
                Access::Writes(self.numbers.id(self.history, op.arg_id()))
            }
            Kind::Write => return Err(unfit(op, "writes a value that carries a version")),
            Kind::Delete => Access::Writes(self.numbers.value(&Value::Nil)),
            Kind::Swap => return self.swap(op),
            Kind::Foreign => return Err(unfit(op, "is not an operation of a register")),
        }))
    }

    fn plain(&mut self, ret: u32) -> u32 {
        if !is_small(ret)
            && let Some(value) = stored(self.history.value(ret))
            && value.map().is_some()
        {
            return self.numbers.value(plain(value));
        }
        self.numbers.id(self.history, ret)
    }

    fn swap(&mut self, op: Op<'v>) -> Result<Option<Access>, NoOrder> {
        let arg = stored(op.arg()).and_then(swap);
        let (old, new) = arg.ok_or_else(|| unfit(op, "does not have the argument [old new]"))?;
        let (same, old) = (old == new, self.numbers.value(old));
        if op.ret_id().is_some_and(|ret| self.refuses(ret)) {
            return Ok(Some(Access::Misses(old)));
        }
        Ok(match (same, op.is_ok()) {
            (true, true) => Some(Access::Reads(old)),
            (true, false) => None,
            (false, _) => Some(Access::Swaps { old, new: self.numbers.value(new) }),
        })
    }

    fn refuses(&mut self, ret: u32) -> bool {
        if self.answer.0 != ret {
            self.answer = (ret, refused(&self.history.value(ret)));
        }
        self.answer.1
    }
}
