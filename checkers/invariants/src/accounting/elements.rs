//! [`Elements`]: the elements of a set, with the time of their adds and the reads that show them.

use danso_checkers_common::index::{OptionIdx, Row, indices};
use danso_checkers_common::numbering::{Numbering, entry, stored};
use danso_checkers_common::objects::{Object, retyped};
use danso_checkers_common::{index_types, marks};
use danso_vocab::{Evidence, History, Op, Status, Value};
use index_vec::IndexVec;

index_types! {
/// An element of a set, by first appearance.
pub(super) struct ElementIdx;
}

/// One element: 20 bytes.
#[derive(Clone, Copy)]
pub(super) struct Element {
    /// The row of the add to show: the first to be acknowledged, else the first that may have
    /// happened, else the first; none if there is none.
    row: OptionIdx<Row>,
    /// The rank from which on it may be in the set: the first invocation of an add that may have
    /// happened. [`History::NEVER`] if there is none.
    pub(super) begun: u32,
    /// The rank from which on it must be in the set: the first end of an acknowledged add, or
    /// never.
    pub(super) acknowledged: u32,
    /// The first end of a read that shows it, or never.
    pub(super) seen: u32,
    /// It was already reported as an element that a read should not show.
    reported: bool,
}

impl Element {
    const BLANK: Element = Element {
        row: OptionIdx::NONE,
        begun: History::NEVER,
        acknowledged: History::NEVER,
        seen: History::NEVER,
        reported: false,
    };

    /// Whether some add of it was acknowledged.
    pub(super) fn is_acknowledged(self) -> bool {
        self.acknowledged != History::NEVER
    }

    /// Whether an add of it may have happened, but none was acknowledged.
    pub(super) fn is_unknown(self) -> bool {
        self.begun != History::NEVER && !self.is_acknowledged()
    }

    /// The rank from which on it is known to be present: acknowledged or read, whichever was first.
    pub(super) fn known(self) -> u32 {
        self.acknowledged.min(self.seen)
    }
}

/// Why a read should not show an element.
pub(super) enum BadElement {
    /// No operation of the history adds it.
    Unexpected,
    /// It was added only later: the row of the add.
    Early(Row),
    /// Every add of it failed: the row of one of them.
    Aborted(Row),
}

/// The elements of one object, by number.
pub(super) struct Elements<'h> {
    history: &'h History,
    numbers: Numbering<'h>,
    all: IndexVec<ElementIdx, Element>,
    /// The last end of an acknowledged add.
    pub(super) last: Option<u32>,
    /// Number of acknowledged elements.
    pub(super) acknowledged: usize,
    /// Number of elements that may have been added.
    pub(super) attempted: usize,
}

impl<'h> Elements<'h> {
    /// Collects the adds of an object.
    pub(super) fn new(object: &Object<'h>) -> Elements<'h> {
        let mut elements = Elements {
            history: object.history,
            numbers: Numbering::new(object.rows.len()),
            all: IndexVec::new(),
            last: None,
            acknowledged: 0,
            attempted: 0,
        };
        object.ops().filter(|op| op.f() != "read").for_each(|op| elements.add(op));
        elements
    }

    fn add(&mut self, op: Op<'h>) {
        let number = self.added(op);
        let element = self.at(number);
        let fresh = element.begun == History::NEVER;
        let happened = op.status() != Status::Fail;
        let first = op.is_ok() && op.res_rank() < element.acknowledged;
        if element.row.is_none() || happened && fresh || first {
            element.row = Row::from(op).into();
        }
        if happened {
            element.begun = element.begun.min(op.inv_rank());
            self.attempted += usize::from(fresh);
        }
        if op.is_ok() {
            let element = self.at(number);
            let fresh = !element.is_acknowledged();
            element.acknowledged = element.acknowledged.min(op.res_rank());
            self.acknowledged += usize::from(fresh);
            self.last = self.last.max(Some(op.res_rank()));
        }
    }

    fn at(&mut self, number: ElementIdx) -> &mut Element {
        entry(&mut self.all.raw, number.raw(), Element::BLANK)
    }

    /// The number of the element that an operation adds.
    pub(super) fn added(&mut self, add: Op<'h>) -> ElementIdx {
        self.numbers.id(self.history, add.arg_id()).into()
    }

    /// The number of a value that a read shows.
    pub(super) fn number(&mut self, value: &'h Value) -> ElementIdx {
        self.numbers.value(value).into()
    }

    /// Every element, by number.
    pub(super) fn iter(&self) -> impl Iterator<Item = (ElementIdx, Element)> {
        indices(self.all.len()).zip(self.all.iter().copied())
    }

    /// The element with this number.
    pub(super) fn get(&self, number: ElementIdx) -> Element {
        self.all[number]
    }

    /// The add to show for an element that was added.
    pub(super) fn shown(&self, element: Element) -> Option<Op<'h>> {
        Some(element.row.get()?.op(self.history))
    }

    /// The value that was added instead of a value that no operation adds: the same number as text,
    /// or the same text as a number.
    pub(super) fn retyped(&mut self, value: &Value) -> Option<Value> {
        let retyped = retyped(value)?;
        let number = self.numbers.id(self.history, self.history.value_id(&retyped)?);
        self.at(number.into()).row.is_some().then_some(retyped)
    }

    /// The number of a value that `read` shows, and the reason if it should not be there; reported
    /// once per element.
    pub(super) fn see(
        &mut self,
        read: Op<'_>,
        value: &'h Value,
    ) -> (ElementIdx, Option<BadElement>) {
        let number = self.number(value);
        let element = self.at(number);
        element.seen = element.seen.min(read.res_rank());
        // A read that ends while an add of the element is open may show it.
        if element.begun < read.res_rank() || element.reported {
            return (number, None);
        }
        element.reported = true;
        let bad = match (element.row.get(), element.begun) {
            (None, _) => BadElement::Unexpected,
            (Some(row), History::NEVER) => BadElement::Aborted(row),
            (Some(row), _) => BadElement::Early(row),
        };
        (number, Some(bad))
    }
}

/// The elements that a read shows; `None` if its result is not a list.
pub(super) fn shown<'h>(read: Op<'h>) -> Option<&'h [Value]> {
    stored(read.ret()?)?.list()
}

/// A set of elements: one bit each.
#[derive(Default)]
pub(super) struct ElementSet(Vec<u64>);

impl ElementSet {
    /// Adds an element; returns whether it is new.
    pub(super) fn insert(&mut self, number: ElementIdx) -> bool {
        let number = number.raw();
        let (word, bit) = (entry(&mut self.0, number / 64, 0), 1 << (number % 64));
        std::mem::replace(word, *word | bit) & bit == 0
    }

    pub(super) fn has(&self, number: ElementIdx) -> bool {
        self.0.get(number.index() / 64).is_some_and(|word| word >> (number.raw() % 64) & 1 == 1)
    }
}

/// The marks of the element of this `add`, which the read `last` lacks.
pub(super) fn loss_marks<'h>(object: &Object<'h>, add: Op<'h>, last: Op<'h>) -> Vec<Evidence> {
    let element = add.arg();
    let reads = object.ops().filter(|op| op.f() == "read" && op.res_rank() > add.inv_rank());
    let mut reads = reads.filter_map(|read| Some((read, shown(read)?.contains(&element))));
    marks::missing_effect(
        add,
        last,
        &mut reads,
        [&format!("has {element}"), &format!("lacks {element}")],
    )
}
