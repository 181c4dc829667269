//! Removes the lowest elements of a stack, one after another.

use danso_checkers_common::rows::Rows;

use super::super::container::Container;
use super::super::{How, NONE, NoOrder};
use super::Line;
use super::looks::Looks;
use super::trees::{Ends, Heights, Places};

/// The order in which elements were removed, and where their operations take effect.
pub(super) struct Peeled {
    /// By element: its turn; [`NONE`] if it was not removed.
    pub(super) turn: Vec<u32>,
    /// By element: the last place where it can be pushed.
    pub(super) put: Vec<u32>,
    /// By element: the first place where it can be popped; past the end if it is not.
    pub(super) taken: Vec<u32>,
    /// By peek: a place where it can take effect.
    pub(super) peeked: Vec<u32>,
}

impl Peeled {
    /// Whether the element was removed.
    pub(super) fn is_gone(&self, v: usize) -> bool {
        self.turn[v] != NONE
    }
}

/// An operation that waits for a place where it can take effect.
#[derive(Clone, Copy, Default)]
pub(super) struct Waiting {
    pub(super) element: u32,
    /// Its position in [`Container::peeks`]; [`NONE`] for a push or pop.
    pub(super) peek: u32,
    /// Its first and last place.
    pub(super) from: u32,
    pub(super) upto: u32,
}

/// Removes all elements that can be removed. O(n log n).
pub(super) fn peel(stack: &Container, line: &Line, how: &How) -> Result<Peeled, NoOrder> {
    let mut peeling = Peeling::new(stack, line, how.witness);
    for turn in 0.. {
        let mut polled = 0;
        while let Some(place) = peeling.heights.zero() {
            peeling.reach(place);
            polled += 1;
            how.poll(polled)?;
        }
        how.poll(turn)?;
        let Some(v) = peeling.ready.pop() else { break };
        peeling.take_away(v as usize, turn as u32);
    }
    Ok(peeling.peeled)
}

struct Peeling<'s> {
    stack: &'s Container,
    line: &'s Line,
    /// By place: the number of elements certainly inside. With peeks one less, until the place is
    /// reached with a single element inside.
    heights: Heights,
    /// By first place.
    waiting: Rows<Waiting>,
    /// By waiting operation: its last place, plus one.
    ends: Ends,
    /// By element: the number of its operations that wait.
    missing: Vec<u32>,
    /// Elements that can be removed.
    ready: Vec<u32>,
    looks: Option<Looks>,
    /// The places where no element is inside, if a witness is requested.
    open: Option<Places>,
    peeled: Peeled,
}

impl<'s> Peeling<'s> {
    fn new(stack: &'s Container, line: &'s Line, witness: bool) -> Peeling<'s> {
        let (waiting, missing) = wait(stack, line);
        let waiting = Rows::new(line.len(), waiting.iter().map(|w| (w.from, *w)));
        let mut heights = vec![0; line.len() + 1];
        for v in (0..stack.len()).filter(|v| stack.is_inside(*v)) {
            let inside = line.inside(stack, v);
            heights[inside.start] += 1;
            heights[inside.end] -= 1;
        }
        let mut height = 0;
        for step in &mut heights {
            height += *step;
            *step = height;
        }
        heights.truncate(line.len());
        let looks = (!stack.peeks.is_empty())
            .then(|| Looks::new(stack, line, waiting.items(), &mut heights));
        let ends: Vec<u32> = waiting.items().iter().map(|w| w.upto + 1).collect();
        let mut peeled = Peeled {
            turn: vec![NONE; stack.len()],
            put: Vec::new(),
            taken: Vec::new(),
            peeked: vec![NONE; stack.peeks.len()],
        };
        if witness {
            peeled.put = vec![0; stack.len()];
            peeled.taken = vec![line.len() as u32; stack.len()];
        }
        Peeling {
            stack,
            line,
            heights: Heights::new(&heights),
            waiting,
            ends: Ends::new(&ends),
            missing,
            ready: Vec::new(),
            looks,
            open: witness.then(|| Places::new(line.len())),
            peeled,
        }
    }

    /// Handles a place at which no element is inside any more, or only one.
    fn reach(&mut self, place: usize) {
        if let Some(looks) = &mut self.looks
            && let Some(v) = looks.alone(place)
        {
            self.heights.add(place, place + 1, 1);
            while let Some(i) = self.looks.as_ref().and_then(|looks| looks.of(v, place)) {
                self.happens(i, place);
            }
            return;
        }
        self.heights.lift(place);
        if let Some(open) = &mut self.open {
            open.insert(place);
        }
        let many = self.waiting.range(place as u32).end;
        while let Some(i) = self.ends.last(many, place as u32 + 1) {
            self.happens(i, place);
        }
    }

    /// Handles a waiting operation that can take effect here.
    fn happens(&mut self, i: usize, place: usize) {
        self.ends.clear(i);
        let Waiting { element, peek, .. } = self.waiting.items()[i];
        if let Some(peeked) = self.peeled.peeked.get_mut(peek as usize) {
            *peeked = place as u32;
        }
        if let Some(looks) = &mut self.looks {
            looks.clear(i);
        }
        let missing = &mut self.missing[element as usize];
        *missing -= 1;
        if *missing == 0 {
            self.ready.push(element);
        }
    }

    fn take_away(&mut self, v: usize, turn: u32) {
        let (stack, line) = (self.stack, self.line);
        self.peeled.turn[v] = turn;
        if let Some(open) = &self.open {
            // As close as possible to the interval in which it is certainly inside, so that no
            // place given to other elements before lies in between.
            let put = open.before(line.upto(stack.b[v]));
            self.peeled.put[v] = put.map_or(0, |place| place as u32);
            if stack.c[v] != NONE
                && let Some(place) = open.after(line.from(stack.c[v]))
            {
                self.peeled.taken[v] = place as u32;
            }
        }
        let inside = line.inside(stack, v);
        self.heights.add(inside.start, inside.end, -1);
        if let Some(looks) = &mut self.looks {
            looks.take_away(v, inside);
        }
    }
}

/// The operations of elements that are certainly inside at some time, and how many each element
/// has.
fn wait(stack: &Container, line: &Line) -> (Vec<Waiting>, Vec<u32>) {
    let mut waiting = Vec::with_capacity(2 * stack.len() + stack.peeks.len());
    let mut missing = vec![0; stack.len()];
    let mut wait = |v: usize, peek: u32, inv: u32, res: u32| {
        let (from, upto) = (line.from(inv) as u32, line.upto(res) as u32);
        waiting.push(Waiting { element: v as u32, peek, from, upto });
        missing[v] += 1;
    };
    for v in (0..stack.len()).filter(|v| stack.is_inside(*v)) {
        wait(v, NONE, stack.a[v], stack.b[v]);
        if stack.c[v] != NONE {
            wait(v, NONE, stack.c[v], stack.d[v]);
        }
    }
    for (i, peek) in stack.peeks.iter().enumerate() {
        let v = peek.element as usize;
        if stack.is_inside(v) {
            wait(v, i as u32, peek.inv.max(stack.a[v]), peek.res.min(stack.d[v]));
        }
    }
    (waiting, missing)
}
