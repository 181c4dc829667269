//! The order of a saga's effects: the pairs whose timestamps contradict the required order.
//!
//! Required, for a step i that j needs: T_i before T_j, T_j before C_i, and C_j before C_i; and T_i
//! before C_i. Timestamps give an interval order, so a cycle of both orders can be shortened to one
//! pair of the transitive closure of the required order. O(e²) for e effects.

use super::case::Case;
use super::log::Effect;
use crate::saga::precedence::Edge;
use crate::saga::table::{Action, members};

/// Two effects in the wrong order.
pub(super) struct Reversal<'a> {
    /// The effect that must come first, and came second.
    pub(super) first: &'a Effect,
    pub(super) second: &'a Effect,
    pub(super) rule: Edge,
}

/// What timestamps say about one saga.
#[derive(Default)]
pub(super) struct Order<'a> {
    pub(super) reversals: Vec<Reversal<'a>>,
    /// Whether the order of some steps is unknown, and that of some compensations.
    pub(super) unknown: [bool; 2],
}

impl<'a> Case<'a> {
    /// The rule that requires `a` before `b`. A compensation without its step has no effect, and may
    /// come at any time.
    pub(super) fn required(&self, a: Action, b: Action) -> Option<Edge> {
        let needs = |j: Action, i: Action| self.table.steps[j.step()].needs & i.mask() != 0;
        match (a.is_undo, b.is_undo) {
            _ if self.applied & a.mask() == 0 || self.applied & b.mask() == 0 => None,
            (false, false) => needs(b, a).then_some(Edge::ProgramOrder),
            (false, true) if a.step == b.step => Some(Edge::Compensates),
            (false, true) => needs(a, b).then_some(Edge::NoLateStep),
            (true, true) => needs(a, b).then_some(Edge::ReverseOrder),
            (true, false) => None,
        }
    }

    /// Whether the step `a` must precede the compensation `b` because of a step between them.
    fn is_implied(&self, a: Action, b: Action) -> bool {
        let both = a.mask() | b.mask();
        let is_between = |k: usize| (self.table.steps[k].needs | 1 << k) & both == both;
        !a.is_undo
            && b.is_undo
            && self.applied & b.mask() != 0
            && members(self.applied).any(is_between)
    }

    pub(super) fn precedes(&self, a: &Effect, b: &Effect) -> bool {
        self.log.clock.precedes((a.action, a.time), (b.action, b.time))
    }

    pub(super) fn order(&self) -> Order<'a> {
        let (mut order, mut implied) = (Order::default(), None);
        for &first in &self.firsts {
            for &second in &self.firsts {
                let is_reversed = self.precedes(second, first);
                match self.required(first.action, second.action) {
                    Some(rule) if is_reversed => {
                        order.reversals.push(Reversal { first, second, rule })
                    }
                    Some(_) if self.precedes(first, second) => {}
                    Some(rule) => order.unknown[usize::from(rule != Edge::ProgramOrder)] = true,
                    None if is_reversed && self.is_implied(first.action, second.action) => {
                        implied = Some(Reversal { first, second, rule: Edge::NoLateStep });
                    }
                    None => {}
                }
            }
        }
        // One pair for each rule explains the mistake.
        order.reversals.sort_by_key(|reversal| reversal.rule);
        order.reversals.dedup_by_key(|reversal| reversal.rule);
        if order.reversals.is_empty() {
            order.reversals.extend(implied);
        }
        order
    }
}
