//! The search for a linearization: depth first over configurations in normal form.
//!
//! A linearization can be built lazily: before each response, append just enough operations to
//! include the one that responds. Order and real time are preserved, so no linearization is missed,
//! and at every response event a *configuration* is fully described by
//!
//! - the event: the first response whose operation is not linearized yet,
//! - which of the operations *open there* are linearized: one bit per slot,
//! - the state of the object, as an interned number,
//! - how many operations of each pool (of those that may not have taken effect) were used.
//!
//! Everything before the event is linearized, everything invoked after it is not. The future
//! depends on nothing else, so dead configurations are stored exactly by these four.

mod dead;
mod demand;
mod frontier;
mod layer;
pub(super) mod machine;
mod mask;
mod moves;
mod pending;
pub(super) mod portfolio;
mod prune;
pub(super) mod reduce;
pub(super) mod timeline;
mod trails;
mod turns;
mod used;

use std::cell::Cell;

use danso_vocab::{Progress, Stop};

use super::object::Object;
use dead::Dead;
use demand::Demand;
use machine::Machine;
use mask::{Mask, Wide};
use moves::{Candidate, Rank};
use pending::Pending;
use reduce::Reductions;
use timeline::{Cursor, End, Open, Timeline};
use turns::Turns;
use used::Used;

/// The number of configurations that fail before the candidates are first tried in another order;
/// more for a longer timeline. Each order is very slow on some histories; trying all in turn, with
/// growing limits, costs little more than the best one.
const PATIENCE: u64 = 4_000;
/// The same while operations of unknown outcome can be used any number of times: then there are more
/// orders to choose from, and a bad one is noticed sooner.
const RELAXED: u64 = 1_000;

/// The number of steps between two checks of the memory.
const LOOK: u64 = 1024;

/// The limits of one search.
#[derive(Clone, Debug)]
pub(super) struct Budget {
    pub(super) states: u64,
    pub(super) memory: u64,
    pub(super) stop: Stop,
    pub(super) progress: Progress,
}

/// The bound that ended a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bound {
    States,
    Memory,
    Stop,
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// There is a linearization: these items in this order.
    Linearizable(Vec<u32>),
    /// There is none.
    Refuted,
    /// The search ended at a bound without a decision.
    OutOf(Bound),
}

/// The result and statistics of a search.
#[derive(Clone, Debug)]
pub(super) struct Searched {
    pub(super) outcome: Outcome,
    /// The furthest event that any configuration reached; the number of events stands for the end.
    /// If there is no linearization, this is usually the first event that no configuration passes;
    /// but some configurations are given up earlier, because of later operations.
    pub(super) furthest: u32,
    /// Configurations visited.
    pub(super) visited: u64,
    /// Bytes held at the end: no memory is released before.
    pub(super) bytes: u64,
}

/// What a search decides: whether `line` has a linearization.
#[derive(Clone, Copy)]
pub(super) struct Problem<'p> {
    pub(super) object: &'p Object<'p>,
    pub(super) line: &'p Timeline,
    pub(super) reductions: Reductions,
}

/// The order in which configurations are visited.
#[derive(Clone, Copy)]
pub(super) enum Engine {
    DepthFirst,
    BreadthFirst,
}

impl Problem<'_> {
    /// Looks for a linearization.
    pub(super) fn search(self, by: Engine, machine: &mut Machine<'_>, budget: &Budget) -> Searched {
        match self.line.slots {
            0..=64 => Search::<u64>::new(self, machine).run(by, budget),
            65..=128 => Search::<u128>::new(self, machine).run(by, budget),
            _ => Search::<Wide>::new(self, machine).run(by, budget),
        }
    }
}

/// What is tried first, after the operation that must respond and before deadlines count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Preference {
    /// Open operations that leave the value it needs, then those of unknown outcome that do;
    /// compare-and-sets first, since they are possible in fewer states than writes.
    Swaps,
    /// The same where many operations have an unknown outcome, but before one of them, which may be
    /// needed later, an open one from which an open compare-and-set leads to the value. Elsewhere
    /// open ones by deadline.
    Open,
    /// Operations of unknown outcome that leave the value, then open ones.
    Pools,
    /// Nothing.
    Deadline,
}

/// A configuration without the used operations.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Place<M> {
    pub(super) event: u32,
    pub(super) state: u32,
    pub(super) mask: M,
}

/// A configuration; see the [module](self).
#[derive(Clone)]
pub(super) struct Config<M> {
    pub(super) place: Place<M>,
    /// The operations of unknown outcome used so far, as a multiset of [`Used`].
    pub(super) used: u32,
}

/// A configuration being explored.
struct Frame<M> {
    config: Config<M>,
    /// The order of its candidates, and the one to try next.
    preference: Preference,
    next: Rank,
    /// The pool that is tried last.
    last: Option<u32>,
    /// The length of the linearization here.
    trail: u32,
    /// The lowest depth that its failure depends on so far, and how many configurations had failed
    /// when it began; see [`Pending`].
    low: u32,
    since: u32,
    /// Whether a path may return to it.
    pending: bool,
    /// The pools, as in [`Used::bits`], whose exhaustion its failure may depend on: it fails
    /// however often the others were used.
    lacked: u64,
}

struct Search<'s, 'a, M> {
    line: &'s Timeline,
    machine: &'s mut Machine<'a>,
    reductions: Reductions,
    /// The demand for a register's values; `None` if the object is not a register.
    demand: Option<Demand>,
    /// By state: the value of the register in that state, if known.
    held: Vec<Option<u32>>,
    cursor: Cursor<'s>,
    used: Used,
    stack: Vec<Frame<M>>,
    dead: Dead<M>,
    /// Used while uses are not counted.
    pending: Pending<M>,
    /// The items linearized so far, in order.
    trail: Vec<u32>,
    furthest: u32,
    /// The same since uses are counted: before that, the end may have been reached too easily.
    reached: u32,
    visited: u64,
    /// The order of candidates in new configurations.
    preference: Preference,
    /// Whether so many operations have an unknown outcome that it is worth the time to look for
    /// others before one of them is used, and to reconsider its use.
    many_unknown: bool,
    /// Whether each operation of unknown outcome can be used only once.
    counted: bool,
    /// The number of configurations that failed.
    failed: u64,
    /// [`Frame::lacked`] of the configuration on top.
    lacked: Cell<u64>,
    /// Memory that [`Search::candidate`] uses again.
    ranks: Vec<Rank>,
    /// Bytes held by the breadth-first engine.
    layers: usize,
}

impl<'s, 'a, M: Mask> Search<'s, 'a, M> {
    fn new(problem: Problem<'s>, machine: &'s mut Machine<'a>) -> Self {
        let Problem { object, line, reductions } = problem;
        let prunes = reductions.suppliers || reductions.blind || reductions.purpose;
        let unknown: usize = line.pools.iter().map(|pool| pool.items.len()).sum();
        Search {
            line,
            machine,
            reductions,
            demand: if prunes { Demand::new(object, line) } else { None },
            held: vec![object.initial],
            cursor: Cursor::new(line),
            used: Used::new(),
            stack: Vec::new(),
            dead: Dead::new(),
            pending: Pending::new(),
            trail: Vec::new(),
            furthest: 0,
            reached: 0,
            visited: 0,
            preference: Preference::Open,
            // More than one in a hundred; the others have two events each.
            many_unknown: 200 * unknown > line.len() as usize,
            counted: true,
            failed: 0,
            lacked: Cell::new(0),
            ranks: Vec::new(),
            layers: 0,
        }
    }

    /// Decides, first with unlimited use of the operations of unknown outcome if that may help: a
    /// history without a linearization even then has none at all. If a linearization is found that
    /// uses some of them too often, uses are counted from then on.
    fn run(mut self, engine: Engine, budget: &Budget) -> Searched {
        let pools = !self.line.pools.is_empty();
        self.counted = !(self.reductions.relax && self.demand.is_some() && pools);
        let (least, share) = if pools { (RELAXED, 16) } else { (PATIENCE, 2) };
        let mut patience = least.max(u64::from(self.line.len() / share));
        let mut turns = Turns::new();
        loop {
            // Only if dead configurations are remembered, none is explored again.
            let steps_back = pools && self.counted && self.reductions.memo;
            let failed = self.failed + if steps_back { turns.patience() } else { patience };
            let outcome = match engine {
                Engine::DepthFirst => self.dive(budget, failed),
                Engine::BreadthFirst => Some(self.sweep(budget)),
            };
            match outcome {
                None if steps_back => {
                    self.preference = turns.next();
                    self.step_back(&turns);
                    continue;
                }
                None => {
                    self.preference = match self.preference {
                        Preference::Open if pools => Preference::Pools,
                        Preference::Open | Preference::Pools => Preference::Deadline,
                        Preference::Deadline | Preference::Swaps => Preference::Open,
                    };
                    patience *= 2;
                }
                Some(Outcome::Linearizable(order)) if !self.counted => {
                    if let Some(order) = self.line.each_once(&order) {
                        return self.report(Outcome::Linearizable(order));
                    }
                    (self.counted, self.preference) = (true, Turns::FIRST);
                    self.reached = 0;
                }
                Some(outcome) => return self.report(outcome),
            }
            self.restart();
        }
    }

    fn restart(&mut self) {
        // Dead configurations stay dead once uses are counted: then fewer operations are available.
        self.pending.clear();
        self.stack.clear();
        self.trail.clear();
        self.cursor.seek(0);
    }

    /// Discards the decisions of the last events, or since an operation of unknown outcome was used
    /// that is missing now, so that they are made again in another order.
    fn step_back(&mut self, turns: &Turns) {
        let Some(top) = self.stack.last() else { return };
        let to = top.config.place.event.saturating_sub(turns.events());
        let mut kept = self.stack.partition_point(|frame| frame.config.place.event <= to).max(1);
        let mut last = None;
        if let Some(uses) = turns.uses().filter(|_| self.many_unknown) {
            let lacked = self.stack[kept - 1..].iter().fold(0, |bits, frame| bits | frame.lacked);
            let used = (1..self.stack.len()).rev().filter_map(|at| {
                let [before, after] = [at - 1, at].map(|at| self.stack[at].config.used);
                let more = |pool: &u32| self.used.of(after, *pool) > self.used.of(before, *pool);
                let mut pools = (0..self.line.pools.len() as u32).filter(|_| before != after);
                Some((at, pools.find(|pool| lacked >> (pool % 64) & 1 == 1 && more(pool))?))
            });
            if let Some((at, pool)) = used.take(uses).last() {
                (kept, last) = (at, Some(pool));
            }
        }
        self.stack.truncate(kept);
        if let Some(top) = self.stack.last_mut() {
            (top.preference, top.next, top.last) = (self.preference, 0, last);
        }
    }

    /// Depth first, until this number of configurations have failed; `None` if that decided nothing.
    fn dive(&mut self, budget: &Budget, failed: u64) -> Option<Outcome> {
        if self.stack.is_empty() {
            let place = Place { event: 0, state: Machine::INIT, mask: M::empty(self.line.slots) };
            let mut config = Config { place, used: Used::NONE };
            if self.settle(&mut config) {
                return Some(Outcome::Linearizable(std::mem::take(&mut self.trail)));
            }
            self.push(config);
        }
        let relaxed = !self.counted;
        for steps in 1_u64.. {
            if let Some(bound) = self.exceeded(steps, budget) {
                return Some(Outcome::OutOf(bound));
            }
            if self.failed >= failed {
                return None;
            }
            let Some(frame) = self.stack.last() else { break };
            let (config, from) = (frame.config.clone(), frame.next);
            let order = (frame.preference, frame.last);
            self.cursor.seek(config.place.event);
            self.trail.truncate(frame.trail as usize);
            self.lacked.set(frame.lacked);
            let Some((candidate, next)) = self.candidate(&config, order, from) else {
                self.fail();
                continue;
            };
            let returns = relaxed && candidate.from.is_ok();
            let depth = self.stack.len() as u32 - 1;
            let frame = self.stack.last_mut().expect("the frame is still there");
            frame.next = next;
            if returns && !std::mem::replace(&mut frame.pending, true) {
                self.pending.enter(&config, depth);
            }
            let mut config = config;
            self.apply(&mut config, &candidate);
            if self.settle(&mut config) {
                return Some(Outcome::Linearizable(std::mem::take(&mut self.trail)));
            }
            let dead = self.dead.has(&config, &self.used, self.reductions.dominance);
            let bits = self.lacked.get() | dead.map_or(0, |used| self.used.bits(used));
            self.stack.last_mut().expect("the frame is still there").lacked = bits;
            if dead.is_some() {
                continue;
            }
            match self.pending.rests_on(&config).filter(|_| returns) {
                Some(low) => self.rest_on(low),
                None => self.push(config),
            }
        }
        Some(Outcome::Refuted)
    }

    /// Linearizes a candidate, and with it every open observer that becomes possible by its effect.
    fn apply(&mut self, config: &mut Config<M>, candidate: &Candidate) {
        if self.reductions.blind {
            for open in self.absorbed(config, candidate.item) {
                self.trail.push(open.item);
                config.place.mask.put(open.slot);
            }
        }
        self.trail.push(candidate.item);
        match candidate.from {
            Ok(_) if !self.counted => {}
            Ok(pool) => config.used = self.used.one_more(config.used, pool),
            Err(slot) => config.place.mask.put(slot),
        }
        let changed = config.place.state != candidate.state;
        config.place.state = candidate.state;
        if self.reductions.eager_observers && changed {
            for open in self.cursor.open() {
                if open.observer & !config.place.mask.has(open.slot)
                    && self.machine.step(config.place.state, open.class).is_some()
                {
                    config.place.mask.put(open.slot);
                    self.trail.push(open.item);
                }
            }
        }
    }

    /// Advances to the next response whose operation is not linearized. True at the end.
    fn settle(&mut self, config: &mut Config<M>) -> bool {
        while self.cursor.at < self.line.len() {
            match self.line.event(self.cursor.at) {
                End::Invocation(item) => {
                    let Open { class, observer, slot, .. } = self.line.entry(item);
                    if self.reductions.eager_observers
                        && observer
                        && self.machine.step(config.place.state, class).is_some()
                    {
                        config.place.mask.put(slot);
                        self.trail.push(item);
                    }
                }
                End::Response(item) => {
                    let slot = self.line.entry(item).slot;
                    if !config.place.mask.has(slot) {
                        break;
                    }
                    config.place.mask.take(slot);
                }
            }
            self.cursor.forward();
        }
        config.place.event = self.cursor.at;
        self.furthest = self.furthest.max(config.place.event);
        self.reached = self.reached.max(config.place.event);
        config.place.event == self.line.len()
    }

    fn push(&mut self, config: Config<M>) {
        self.visited += 1;
        let (low, trail) = (self.stack.len() as u32, self.trail.len() as u32);
        let (since, preference) = (self.pending.failed(), self.preference);
        let (pending, lacked) = (false, 0);
        let (next, last) = (0, None);
        let frame = Frame { config, preference, next, last, trail, low, since, pending, lacked };
        self.stack.push(frame);
    }

    /// Handles the failure of the configuration on top.
    fn fail(&mut self) {
        let Some(Frame { mut config, low, since, pending, .. }) = self.stack.pop() else { return };
        self.failed += 1;
        let (memo, dominance) = (self.reductions.memo, self.reductions.dominance);
        if pending {
            let depth = self.stack.len() as u32;
            for config in self.pending.fail(config, depth, low, since).filter(|_| memo) {
                self.dead.add(config, &self.used, dominance);
            }
            self.rest_on(low);
            return;
        }
        let lacked = self.lacked.get();
        if let Some(top) = self.stack.last_mut() {
            top.lacked |= lacked;
        }
        if memo {
            if dominance {
                config.used = self.used.only(config.used, lacked);
            }
            self.dead.add(config, &self.used, dominance);
        }
    }

    /// Records that the failure of the configuration on top, if it fails, also depends on this
    /// depth.
    fn rest_on(&mut self, low: u32) {
        if let Some(top) = self.stack.last_mut() {
            top.low = top.low.min(low);
        }
    }

    fn exceeded(&self, steps: u64, budget: &Budget) -> Option<Bound> {
        if self.visited > budget.states {
            return Some(Bound::States);
        }
        // Checked at every step, since a step takes longer the more operations are open.
        if budget.stop.is_tripped() {
            return Some(Bound::Stop);
        }
        if steps % LOOK != 1 {
            return None;
        }
        budget.progress.visited(if steps == 1 { 0 } else { LOOK });
        (self.bytes() > budget.memory).then_some(Bound::Memory)
    }

    fn bytes(&self) -> u64 {
        let heap = M::empty(self.line.slots).heap();
        let stack = self.stack.capacity() * (size_of::<Frame<M>>() + heap);
        let demand = self.demand.as_ref().map_or(0, Demand::bytes) + self.held.capacity() * 8;
        let rest = self.trail.capacity() * 4 + self.used.bytes() + self.machine.bytes() + demand;
        (self.dead.bytes(heap) + self.pending.bytes(heap) + stack + rest + self.layers) as u64
    }

    fn report(self, outcome: Outcome) -> Searched {
        let bytes = self.bytes();
        let furthest = match outcome {
            Outcome::OutOf(_) => self.reached,
            _ => self.furthest,
        };
        Searched { outcome, furthest, visited: self.visited, bytes }
    }
}
