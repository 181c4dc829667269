//! Elements that are added and removed, each decided separately as one bit.
//!
//! The schedule is *earliest deadline first*, in O(*n* *c*) with *c* operations open at once on an
//! element. The bit is not flipped until a completing operation requires it; then the open
//! operation with the earliest completion flips it. Waiting loses nothing, since an open operation
//! remains available until its completion; and of two operations that could flip the bit now, the
//! one that completes first is never more useful later than the other. Operations of unknown
//! outcome complete last.
//!
//! This does not hold for operations that do not report whether they changed anything, unless the
//! element is only ever added: then the bit is flipped once, by an operation that reports the
//! change if there is one.

use danso_checkers_common::index::OptionIdx;
use index_vec::{IndexSlice, IndexVec, index_vec};

use super::super::container::ElementIdx;
use super::super::container::ranks::Rank;
use super::super::ranks::Endpoint;
use super::super::{DecideOptions, Decision, NoOrder, Refuted, Subhistory, unsupported};
use super::parse::{Effect, ElementOp, OpIdx, SetOps};

/// The state of one element.
#[derive(Clone, Copy, Default)]
struct Flag {
    is: bool,
    /// By state: the event at which the element last left this state, if it was ever in it.
    was: [OptionIdx<Rank>; 2],
    /// By state: the number of steps taken until then.
    step: [u32; 2],
    /// By state: the first of a list of open operations that can bring the element into it.
    open: [OptionIdx<OpIdx>; 2],
    /// By state: the first of a list of such operations of unknown outcome.
    unknown: [OptionIdx<OpIdx>; 2],
}

/// The step of an operation that does not take effect. Steps are counted from 1.
const NO_STEP: u32 = 0;

pub(super) fn decide(part: &Subhistory<'_>, set: &SetOps, options: &DecideOptions) -> Decision {
    let steps = Flags::new(set, options.witness).run(options)?;
    let is_mixed = |op: &&ElementOp| op.effect == Effect::Sets && set.mixed[op.element];
    if set.mixed.contains(&true) {
        let row = set.ops.iter().find(is_mixed).map_or(part.rows[0], |op| op.row);
        let why =
            "does not report whether it changed anything, and the element is added and removed";
        return Err(unsupported(part.op(row), why));
    }
    let steps = steps.into_iter_enumerated().filter(|(_, step)| *step != NO_STEP);
    let mut order: Vec<(u32, OpIdx)> = steps.map(|(i, step)| (step, i)).collect();
    order.sort_unstable();
    Ok(options.witness.then(|| order.iter().map(|(_, i)| set.ops[*i].row).collect()))
}

struct Flags<'p> {
    set: &'p SetOps,
    ops: &'p IndexSlice<OpIdx, [ElementOp]>,
    flags: IndexVec<ElementIdx, Flag>,
    /// The next operation in the same list.
    next: IndexVec<OpIdx, OptionIdx<OpIdx>>,
    /// Whether the operation has flipped the bit.
    flipped: IndexVec<OpIdx, bool>,
    /// The number of steps taken.
    step: u32,
    /// The step of each operation, if requested. Flips take even steps, so that others fit in between.
    steps: IndexVec<OpIdx, u32>,
}

impl<'p> Flags<'p> {
    fn new(set: &'p SetOps, witness: bool) -> Flags<'p> {
        let ops = set.ops.len();
        Flags {
            set,
            ops: &set.ops,
            flags: index_vec![Flag::default(); set.elements],
            next: index_vec![OptionIdx::NONE; ops],
            flipped: index_vec![false; ops],
            step: 1,
            steps: index_vec![NO_STEP; if witness { ops } else { 0 }],
        }
    }

    /// The step at which each operation takes effect, if requested.
    fn run(mut self, options: &DecideOptions) -> Result<IndexVec<OpIdx, u32>, NoOrder> {
        let mut at: IndexVec<Rank, OptionIdx<Endpoint>> =
            index_vec![OptionIdx::NONE; self.set.events];
        for (i, op) in self.ops.iter().enumerate() {
            if self.set.mixed[op.element] {
                continue;
            }
            at[op.inv] = Endpoint::start(i).into();
            if let Some(at) = at.get_mut(op.res) {
                *at = Endpoint::end(i).into();
            }
        }
        for (now, event) in at.iter_enumerated() {
            options.poll(now.index())?;
            let Some(event) = event.get() else { continue };
            let i = OpIdx::new(event.interval());
            if !event.is_end() {
                self.begins(i);
            } else if !self.ends(i, now) {
                let element = self.ops[i].element;
                let its = self.ops.iter().filter(|op| op.element == element);
                return Err(Refuted(its.map(|op| op.row).collect()));
            }
        }
        Ok(self.steps)
    }

    fn begins(&mut self, i: OpIdx) {
        let ElementOp { element, effect, to, .. } = self.ops[i];
        let flag = &mut self.flags[element];
        let list = match effect {
            Effect::Flips | Effect::Sets => &mut flag.open[usize::from(to)],
            Effect::MaySet => &mut flag.unknown[usize::from(to)],
            Effect::Sees => return,
        };
        self.next[i] = std::mem::replace(list, i.into());
    }

    /// An operation completes and must have taken effect; returns whether that is possible.
    fn ends(&mut self, i: OpIdx, now: Rank) -> bool {
        let ElementOp { element, effect, to, inv, .. } = self.ops[i];
        if self.flipped[i] {
            return true;
        }
        if effect == Effect::Flips {
            if self.flags[element].is == to && !self.force(element, !to, now) {
                return false;
            }
            self.unlink(element, to, i);
            self.flip(i, now);
            return true;
        }
        let flag = self.flags[element];
        if flag.is != to && flag.was[usize::from(to)].get().is_some_and(|was| was > inv) {
            self.takes_step(i, flag.step[usize::from(to)]);
        } else if flag.is == to || self.force(element, to, now) {
            if !self.flipped[i] {
                self.takes_step(i, self.step);
            }
        } else {
            return false;
        }
        if effect == Effect::Sets && !self.flipped[i] {
            self.unlink(element, to, i);
        }
        true
    }

    /// Flips the bit of an element to `to` by the best operation, if there is one.
    fn force(&mut self, element: ElementIdx, to: bool, now: Rank) -> bool {
        let flag = &mut self.flags[element];
        let first = flag.open[usize::from(to)].get();
        let open = std::iter::successors(first, |i| self.next[*i].get());
        // An operation that must flip the bit comes before one that may.
        let deadline = |i: &OpIdx| (self.ops[*i].effect != Effect::Flips, self.ops[*i].res);
        let best = match open.min_by_key(deadline) {
            Some(best) => {
                self.unlink(element, to, best);
                best
            }
            None => {
                let unknown = &mut flag.unknown[usize::from(to)];
                let Some(best) = unknown.get() else { return false };
                *unknown = self.next[best];
                best
            }
        };
        self.flip(best, now);
        true
    }

    fn flip(&mut self, i: OpIdx, now: Rank) {
        let ElementOp { element, to, .. } = self.ops[i];
        let flag = &mut self.flags[element];
        flag.is = to;
        flag.was[usize::from(!to)] = now.into();
        // Just before this flip.
        flag.step[usize::from(!to)] = self.step;
        self.flipped[i] = true;
        self.takes_step(i, self.step + 1);
        self.step += 2;
    }

    fn takes_step(&mut self, i: OpIdx, step: u32) {
        if let Some(mine) = self.steps.get_mut(i) {
            *mine = step;
        }
    }

    fn unlink(&mut self, element: ElementIdx, to: bool, i: OpIdx) {
        let head = &mut self.flags[element].open[usize::from(to)];
        if *head == i {
            *head = self.next[i];
            return;
        }
        let mut open = std::iter::successors(head.get(), |at| self.next[*at].get());
        if let Some(before) = open.find(|at| self.next[*at] == i) {
            self.next[before] = self.next[i];
        }
    }
}
