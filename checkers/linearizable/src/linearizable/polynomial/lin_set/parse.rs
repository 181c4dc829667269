//! Parses the operations of a set.

use danso_checkers_common::index::Row;
use danso_checkers_common::index_types;
use danso_checkers_common::numbering::{small_id, stored};
use danso_vocab::{Op, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::super::container::ElementIdx;
use super::super::container::ranks::{ElementNumbers, Rank, Ranks};

use super::super::{NoOrder, Subhistory, unsupported};
use crate::alphabet::set::SetWord;

/// What an operation does to its element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// It changed whether the element is in the set.
    Flips,
    /// It set the state of the element, whatever the state was before.
    Sets,
    /// It may have set the state, at any time.
    MaySet,
    /// The element was in this state.
    Sees,
}

index_types! {
    /// A position in [`SetOps::ops`].
    pub(super) struct OpIdx;
}

/// A read of all elements.
#[derive(Clone, Copy, Debug)]
pub(super) struct FullRead {
    pub(super) row: Row,
    /// The value id of its result.
    pub(super) result: u32,
    pub(super) inv: Rank,
    pub(super) res: Rank,
}

/// An operation on one element.
#[derive(Clone, Copy, Debug)]
pub(super) struct ElementOp {
    pub(super) row: Row,
    pub(super) element: ElementIdx,
    pub(super) effect: Effect,
    /// Whether the state is "in the set".
    pub(super) to: bool,
    pub(super) inv: Rank,
    pub(super) res: Rank,
}

/// The operations of a set.
pub(super) struct SetOps {
    /// By invocation.
    pub(super) ops: IndexVec<OpIdx, ElementOp>,
    /// Reads of all elements, by invocation.
    pub(super) reads: Vec<FullRead>,
    pub(super) elements: usize,
    numbers: ElementNumbers,
    /// Elements that are not small integers.
    others: FxHashMap<Value, ElementIdx>,
    /// By element: it is added and removed, and some operation on it does not report whether it
    /// changed anything.
    pub(super) mixed: IndexVec<ElementIdx, bool>,
    /// All ranks are below this.
    pub(super) events: usize,
}

impl SetOps {
    /// The number of an element, if any operation names it.
    pub(super) fn element(&self, value: &Value) -> Option<ElementIdx> {
        small_id(value).map_or_else(|| self.others.get(value).copied(), |id| self.numbers.get(id))
    }
}

/// Parses the operations of a set.
///
/// # Errors
/// Returns the decision if parsing already settles it.
pub(super) fn parse(part: &Subhistory<'_>) -> Result<SetOps, NoOrder> {
    let words: Vec<Option<SetWord>> = part.history.fs().map(SetWord::parse).collect();
    let word = |op: Op<'_>| words[usize::from(op.f_id())];
    let touching = || part.happened().filter(|op| word(*op) != Some(SetWord::Read)).map(Op::arg_id);
    let ranks = Ranks::new(part.history, part.rows);
    let mut set = SetOps {
        ops: IndexVec::new(),
        reads: Vec::new(),
        elements: 0,
        numbers: ElementNumbers::new(touching()),
        others: FxHashMap::default(),
        mixed: IndexVec::new(),
        events: ranks.end(),
    };
    set.ops.raw.reserve_exact(touching().count());
    for op in part.happened() {
        let unsupported = |what| unsupported(op, what);
        let word = word(op).ok_or_else(|| unsupported("is not an operation of a set"))?;
        if word == SetWord::Read {
            let Some(result) = op.ret_id() else { continue };
            if !op.arg().is_nil() || op.ret().is_none_or(|r| !r.is_nil() && r.list().is_none()) {
                return Err(unsupported("is not a read of all elements"));
            }
            let (inv, res) = (ranks.of(op.inv_rank()), ranks.of(op.res_rank()));
            set.reads.push(FullRead { row: Row::from(op), result, inv, res });
            continue;
        }
        if op.arg().is_nil() {
            return Err(unsupported("names no element"));
        }
        let saw = op.ret().as_deref().and_then(Value::bool);
        let (effect, to) = match (word, saw) {
            (SetWord::Read | SetWord::Contains, _) if !op.is_ok() => continue,
            (SetWord::Read | SetWord::Contains, None) => {
                return Err(unsupported("does not return true or false"));
            }
            (SetWord::Read | SetWord::Contains, Some(is)) => (Effect::Sees, is),
            (word, Some(false)) => (Effect::Sees, word == SetWord::Add),
            (word, Some(true)) => (Effect::Flips, word == SetWord::Add),
            (word, None) if op.is_ok() => (Effect::Sets, word == SetWord::Add),
            (word, None) => (Effect::MaySet, word == SetWord::Add),
        };
        let (element, new) = set.numbers.number(op.arg_id());
        set.elements += usize::from(new);
        let (inv, res) = (ranks.of(op.inv_rank()), ranks.of(op.res_rank()));
        let touch = ElementOp { row: Row::from(op), element, effect, to, inv, res };
        debug_assert_eq!(effect == Effect::MaySet, res == Rank::NEVER);
        set.ops.push(touch);
    }
    if !set.reads.is_empty() {
        for touch in &set.ops {
            if let Some(element) = stored(part.op(touch.row).arg()) {
                set.others.entry(element.clone()).or_insert(touch.element);
            }
        }
    }
    // Whether an operation may add the element, remove it, or does either without reporting a
    // change.
    let mut kinds = index_vec![[false; 3]; set.elements];
    for touch in set.ops.iter().filter(|touch| touch.effect != Effect::Sees) {
        let kinds = &mut kinds[touch.element];
        kinds[usize::from(touch.to)] = true;
        kinds[2] |= touch.effect == Effect::Sets;
    }
    set.mixed = kinds.into_iter().map(|kinds| kinds == [true; 3]).collect();
    Ok(set)
}
