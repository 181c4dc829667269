//! Elements that are added and removed, each decided separately as one bit.
//!
//! The bit is not flipped until a completing operation requires it; then the open operation with
//! the earliest completion flips it. Waiting loses nothing, since an open operation remains
//! available until its completion; and of two operations that could flip the bit now, the one that
//! completes first is never more useful later than the other. Operations of unknown outcome
//! complete last.
//!
//! This does not hold for operations that do not report whether they changed anything, unless the
//! element is only ever added: then the bit is flipped once, by an operation that reports the
//! change if there is one.

use super::super::{Decision, How, NONE, NoOrder, Part, Refuted, unfit};
use super::parse::{Does, Parsed, Touch};

/// The state of one element.
#[derive(Clone, Copy)]
struct Flag {
    is: bool,
    /// By state: the event at which the element last left this state; [`NONE`] if it was never in
    /// it.
    was: [u32; 2],
    /// By state: the number of steps taken until then.
    step: [u32; 2],
    /// By state: the first of a list of open operations that can bring the element into it.
    open: [u32; 2],
    /// The same for operations of unknown outcome.
    unknown: [u32; 2],
}

pub(super) fn decide(part: &Part<'_>, parsed: &Parsed, how: &How) -> Decision {
    let steps = Flags::new(parsed, how.witness).run(how)?;
    let is_mixed =
        |touch: &&Touch| touch.does == Does::Sets && parsed.mixed[touch.element as usize];
    if parsed.mixed.contains(&true) {
        let row = parsed.touches.iter().find(is_mixed).map_or(part.rows[0], |touch| touch.row);
        let why =
            "does not report whether it changed anything, and the element is added and removed";
        return Err(unfit(part.op(row), why));
    }
    let mut order: Vec<(u32, u32)> =
        steps.into_iter().zip(0..).filter(|(step, _)| *step != NONE).collect();
    order.sort_unstable();
    Ok(how.witness.then(|| order.iter().map(|(_, i)| parsed.touches[*i as usize].row).collect()))
}

struct Flags<'p> {
    parsed: &'p Parsed,
    touches: &'p [Touch],
    flags: Vec<Flag>,
    /// By operation: the next one in its list.
    next: Vec<u32>,
    /// By operation: whether it has flipped the bit.
    flipped: Vec<bool>,
    /// The number of steps taken.
    step: u32,
    /// By operation: its step, if requested. Flips take odd steps, so that others fit in between.
    steps: Vec<u32>,
}

impl<'p> Flags<'p> {
    fn new(parsed: &'p Parsed, witness: bool) -> Flags<'p> {
        let (none, never) = ([NONE; 2], [NONE; 2]);
        let flag = Flag { is: false, was: never, step: [0; 2], open: none, unknown: none };
        Flags {
            parsed,
            touches: &parsed.touches,
            flags: vec![flag; parsed.elements],
            next: vec![NONE; parsed.touches.len()],
            flipped: vec![false; parsed.touches.len()],
            step: 1,
            steps: if witness { vec![NONE; parsed.touches.len()] } else { Vec::new() },
        }
    }

    /// By operation: the step at which it takes effect, if requested.
    fn run(mut self, how: &How) -> Result<Vec<u32>, NoOrder> {
        let mut at = vec![NONE; self.parsed.events as usize];
        for (i, touch) in self.touches.iter().enumerate() {
            if self.parsed.mixed[touch.element as usize] {
                continue;
            }
            at[touch.inv as usize] = (i as u32) << 1;
            if let Some(at) = at.get_mut(touch.res as usize) {
                *at = (i as u32) << 1 | 1;
            }
        }
        for (now, event) in at.iter().enumerate() {
            how.poll(now)?;
            let i = event >> 1;
            match event & 1 {
                _ if *event == NONE => {}
                0 => self.begins(i),
                _ if self.ends(i, now as u32) => {}
                _ => {
                    let element = self.touches[i as usize].element;
                    let its = self.touches.iter().filter(|touch| touch.element == element);
                    return Err(Refuted(its.map(|touch| touch.row).collect()));
                }
            }
        }
        Ok(self.steps)
    }

    fn begins(&mut self, i: u32) {
        let Touch { element, does, to, .. } = self.touches[i as usize];
        let flag = &mut self.flags[element as usize];
        let list = match does {
            Does::Flips | Does::Sets => &mut flag.open[usize::from(to)],
            Does::MaySet => &mut flag.unknown[usize::from(to)],
            Does::Sees => return,
        };
        self.next[i as usize] = std::mem::replace(list, i);
    }

    /// An operation completes and must have taken effect; returns whether that is possible.
    fn ends(&mut self, i: u32, now: u32) -> bool {
        let Touch { element, does, to, inv, .. } = self.touches[i as usize];
        if self.flipped[i as usize] {
            return true;
        }
        if does == Does::Flips {
            if self.flags[element as usize].is == to && !self.force(element, !to, now) {
                return false;
            }
            self.unlink(element, to, i);
            self.flip(i, now);
            return true;
        }
        let flag = self.flags[element as usize];
        let was = flag.was[usize::from(to)];
        if flag.is != to && was != NONE && was > inv {
            self.takes_step(i, flag.step[usize::from(to)]);
        } else if flag.is == to || self.force(element, to, now) {
            if !self.flipped[i as usize] {
                self.takes_step(i, self.step);
            }
        } else {
            return false;
        }
        if does == Does::Sets && !self.flipped[i as usize] {
            self.unlink(element, to, i);
        }
        true
    }

    /// Flips the bit of an element to `to` by the best operation, if there is one.
    fn force(&mut self, element: u32, to: bool, now: u32) -> bool {
        let flag = &mut self.flags[element as usize];
        let mut best = NONE;
        // An operation that must flip the bit comes before one that may.
        let end = |i: u32| match self.touches.get(i as usize) {
            Some(touch) => (touch.does != Does::Flips, touch.res),
            None => (true, NONE),
        };
        let mut i = flag.open[usize::from(to)];
        while i != NONE {
            if end(i) < end(best) {
                best = i;
            }
            i = self.next[i as usize];
        }
        if best == NONE {
            let unknown = &mut flag.unknown[usize::from(to)];
            let Some(next) = self.next.get(*unknown as usize) else { return false };
            best = std::mem::replace(unknown, *next);
        } else {
            self.unlink(element, to, best);
        }
        self.flip(best, now);
        true
    }

    fn flip(&mut self, i: u32, now: u32) {
        let Touch { element, to, .. } = self.touches[i as usize];
        let flag = &mut self.flags[element as usize];
        flag.is = to;
        flag.was[usize::from(!to)] = now;
        // Just before this flip.
        flag.step[usize::from(!to)] = self.step;
        self.flipped[i as usize] = true;
        self.takes_step(i, self.step + 1);
        self.step += 2;
    }

    fn takes_step(&mut self, i: u32, step: u32) {
        if let Some(mine) = self.steps.get_mut(i as usize) {
            *mine = step;
        }
    }

    fn unlink(&mut self, element: u32, to: bool, i: u32) {
        let next = self.next[i as usize];
        let head = &mut self.flags[element as usize].open[usize::from(to)];
        if *head == i {
            *head = next;
            return;
        }
        let mut at = *head;
        while at != NONE && self.next[at as usize] != i {
            at = self.next[at as usize];
        }
        if let Some(before) = self.next.get_mut(at as usize) {
            *before = next;
        }
    }
}
