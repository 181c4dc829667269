//! [`Sweep`]: decides an object with [`Frontier`]s, a limited amount of work at a time.
//!
//! This is for models that say nothing about their operations. The other exact engines try such a
//! model's reads in every order, whereas a frontier notices that they change nothing.
//!
//! Where states are few and orders many, a coarse frontier passes most of the history, and only a
//! window before the response at which the other engines fail is treated exactly. Every frontier
//! covers all orders, so one that becomes empty refutes the object.

use super::super::object::stepper::StateIdx;
use super::super::object::{Item, NEVER};
use super::effort::{Effort, Exhausted};
use super::frontier::{Events, Frontier};
use super::timeline::ItemIdx;

/// The work between two looks at the share.
const SLICE: u64 = 20_000;

/// The number of states at once up to which windows are tried.
const FEW_STATES: usize = 512;

/// The lengths of the windows, in events.
const WINDOWS: [usize; 8] = [0, 4, 8, 16, 32, 64, 128, 256];

/// What a frontier has shown.
pub(in crate::linearizable) enum Swept {
    Ordered(Vec<ItemIdx>),
    /// No order passes the response of this item. One that reaches it may be known.
    Refuted(ItemIdx, Option<Vec<ItemIdx>>),
}

/// See the [module](self).
pub(in crate::linearizable) struct Sweep<'i> {
    events: Events<'i>,
    /// `None` once it can decide nothing.
    exact: Option<Frontier>,
    has_few_states: bool,
}

impl<'i> Sweep<'i> {
    pub(in crate::linearizable) fn new(items: &'i [Item]) -> Self {
        let exact = Some(Frontier::deciding(StateIdx::INITIAL));
        Sweep { events: Events::new(items), exact, has_few_states: true }
    }

    /// Whether [`Sweep::resume`] may still decide.
    pub(super) fn is_open(&self) -> bool {
        self.exact.is_some()
    }

    /// Continues from the beginning of the history, for this much of the share.
    pub(in crate::linearizable) fn resume(
        &mut self,
        work: u64,
        effort: &mut Effort<'_, '_>,
    ) -> Option<Swept> {
        let (mut frontier, until) = (self.exact.take()?, effort.spent().saturating_add(work));
        let passed = self.advance(&mut frontier, NEVER, until, effort);
        self.has_few_states &= frontier.widest <= FEW_STATES;
        if passed.is_err() {
            self.exact = Some(frontier).filter(|it| !it.is_stuck() && !effort.is_over_limits());
            return None;
        }
        match frontier.refuted_by(&self.events) {
            Some(item) => Some(Swept::Refuted(item, frontier.order())),
            None => frontier.order().map(Swept::Ordered),
        }
    }

    /// An item whose response no order passes, if a window that ends with the stamp `end` shows it.
    pub(in crate::linearizable) fn windows(
        &mut self,
        end: u64,
        work: u64,
        effort: &mut Effort<'_, '_>,
    ) -> Option<ItemIdx> {
        if !self.has_few_states {
            return None;
        }
        let until = effort.spent().saturating_add(work);
        let (mut coarse, mut starts) = (Frontier::deciding(StateIdx::INITIAL), Vec::new());
        (coarse.is_coarse, coarse.max_states) = (true, FEW_STATES);
        for length in WINDOWS.into_iter().rev() {
            let cut = self.events.stamp_before(end + 1, length);
            let passed = self.advance(&mut coarse, cut, until, effort);
            self.has_few_states = !coarse.is_stuck();
            passed.ok()?;
            starts.push(coarse.clone());
        }
        starts.into_iter().rev().find_map(|mut frontier| {
            frontier.is_coarse = false;
            self.advance(&mut frontier, end + 1, until, effort).ok()?;
            frontier.refuted_by(&self.events)
        })
    }

    /// Passes the events before the stamp `end`, unless the work of the share reaches `until`.
    fn advance(
        &self,
        frontier: &mut Frontier,
        end: u64,
        until: u64,
        effort: &mut Effort<'_, '_>,
    ) -> Result<(), Exhausted> {
        while effort.spent() < until && !frontier.is_stuck() && !effort.is_over_limits() {
            effort.allow(SLICE.min(until - effort.spent()));
            if frontier.advance(&self.events, end, &|_| true, effort).is_ok() {
                return Ok(());
            }
        }
        Err(Exhausted)
    }
}
