//! The search for a linearization: the algorithm of Wing and Gong (1993), with the just-in-time
//! linearization and the memoization of Lowe (2017). The reductions (`reduce.rs`) are our own.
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
//! **Invariant.** Every operation that responded before the event is linearized, and none that is
//! invoked after it. The future depends on nothing else, so *dead* configurations, which cannot be
//! completed to a linearization, are stored exactly by these four.
//!
//! **Cost.** With *n* operations, at most *c* open at once and *s* states for each set of linearized
//! operations: at most *n*·2^*c*·*s* configurations, each in O(*c*²), times the ways to use the pools.

mod breadth_first;
mod dead;
mod demand;
mod depth_first;
pub(super) mod effort;
pub(super) mod frontier;
pub(super) mod guided;
mod hints;
mod layer;
pub(super) mod machine;
mod mask;
mod moves;
mod pending;
pub(super) mod portfolio;
mod prune;
pub(super) mod reduce;
mod restarts;
pub(super) mod sweep;
pub(super) mod timeline;
mod trails;
mod used;

use std::cell::Cell;

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::{Limits, Progress, Stop};
use index_vec::{IndexVec, index_vec};

use super::object::stepper::StateIdx;
use super::object::{Object, ValueIdx};
use super::share::Share;
use dead::DeadSet;
use demand::ValueDemand;
use depth_first::Frame;
use machine::StateMachine;
use mask::{Mask, WideMask};
use moves::{Candidate, Priority, Source};
use pending::PendingFailures;
use reduce::Reductions;
use restarts::Restarts;
use timeline::{Cursor, EventIdx, ItemIdx, OpenOp, Timeline, TimelineEvent};
use used::{UsedIdx, UsedSets};

/// The number of configurations that fail before the search first restarts with another move order;
/// more for a longer timeline. Each order is very slow on some histories; trying all in turn, with
/// growing limits, costs little more than the best one.
const RESTART_AFTER: u64 = 4_000;

/// [`RESTART_AFTER`] while operations of unknown outcome can be used any number of times: then there
/// are more orders to choose from, and a bad one is noticed sooner.
const RESTART_AFTER_WITH_POOLS: u64 = 1_000;

/// The number of steps between two checks of the memory limit.
const MEMORY_CHECK_INTERVAL: u64 = 1024;

/// A search that takes no more steps for each event makes good progress.
const STEPS_PER_EVENT: u64 = 4;

/// The limits of one search.
#[derive(Clone, Debug)]
pub(super) struct Budget {
    pub(super) states: u64,
    /// The steps beyond [`STEPS_PER_EVENT`] for each event that was passed.
    pub(super) excess: u64,
    pub(super) memory: u64,
    pub(super) stop: Stop,
    pub(super) progress: Progress,
    pub(super) share: Share,
}

impl Budget {
    /// All that these limits allow.
    pub(super) fn new(limits: &Limits) -> Budget {
        let Limits { states, memory, stop, progress, .. } = limits.clone();
        Budget { states, excess: u64::MAX, memory, stop, progress, share: Share::default() }
    }

    /// The error of a search that needs more states than it may visit.
    pub(super) const OUT_OF_STATES: LimitExceeded = LimitExceeded::States("operations");

    /// The error of a search that needs more memory than it may use.
    pub(super) const OUT_OF_MEMORY: LimitExceeded =
        LimitExceeded::Memory("the search needs more memory than the limit; raise --memory");
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchOutcome {
    /// There is a linearization: these items in this order.
    Linearizable(Vec<ItemIdx>),
    /// There is none.
    Refuted,
    /// The search reached a limit without a decision.
    Undecided(LimitExceeded),
}

/// The result and statistics of a search.
#[derive(Clone, Debug)]
pub(super) struct SearchResult {
    pub(super) outcome: SearchOutcome,
    /// The furthest event that any configuration reached; the number of events stands for the end.
    /// If there is no linearization, this is usually the first event that no configuration passes;
    /// but some configurations are given up earlier, because of later operations.
    pub(super) furthest: EventIdx,
    /// Configurations visited.
    pub(super) visited: u64,
    /// Bytes held at the end: no memory is released before.
    pub(super) bytes: u64,
    /// After a refutation, if it is known: an order that reaches the first event that none passes.
    pub(super) longest: Option<Vec<ItemIdx>>,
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
    pub(super) fn search(
        self,
        by: Engine,
        machine: &mut StateMachine<'_>,
        budget: &Budget,
    ) -> SearchResult {
        match self.line.slots {
            0..=64 => Search::<u64>::new(self, machine).run(by, budget),
            65..=128 => Search::<u128>::new(self, machine).run(by, budget),
            _ => Search::<WideMask>::new(self, machine).run(by, budget),
        }
    }
}

/// What is tried first, after the operation that must respond and before deadlines count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MoveOrder {
    /// Open operations that leave the value it needs, then those of unknown outcome that do;
    /// compare-and-sets first, since they are possible in fewer states than writes.
    Swaps,
    /// As [`MoveOrder::Swaps`] where many operations have an unknown outcome, but before one of them,
    /// which may be needed later, an open one from which an open compare-and-set leads to the value.
    /// Elsewhere open ones by deadline.
    Open,
    /// Operations of unknown outcome that leave the value, then open ones.
    Pools,
    /// No preference: open operations by deadline.
    Deadline,
}

/// A configuration without the used operations.
#[derive(Clone, PartialEq, Eq, Hash)]
struct ConfigKey<M> {
    event: EventIdx,
    state: StateIdx,
    mask: M,
}

/// A configuration; see the [module](self).
#[derive(Clone)]
struct Configuration<M> {
    key: ConfigKey<M>,
    /// The operations of unknown outcome used so far, as a multiset of [`UsedSets`].
    used: UsedIdx,
}

impl<M: Mask> Configuration<M> {
    /// The configuration before the first event.
    fn initial(line: &Timeline) -> Configuration<M> {
        let mask = M::empty(line.slots);
        let key = ConfigKey { event: EventIdx::FIRST, state: StateIdx::INITIAL, mask };
        Configuration { key, used: UsedSets::EMPTY }
    }
}

struct Search<'s, 'a, M> {
    line: &'s Timeline,
    machine: &'s mut StateMachine<'a>,
    reductions: Reductions,
    /// The demand for a register's values; `None` if the object is not a register.
    demand: Option<ValueDemand>,
    /// By state: the value of the register in that state, if known.
    held: IndexVec<StateIdx, Option<ValueIdx>>,
    cursor: Cursor<'s>,
    used: UsedSets,
    stack: Vec<Frame<M>>,
    dead: DeadSet<M>,
    /// Used while uses are not counted.
    pending: PendingFailures<M>,
    /// The items linearized so far, in order.
    trail: Vec<ItemIdx>,
    /// The furthest event reached.
    furthest: EventIdx,
    /// The furthest event reached since operations of unknown outcome became single-use: before
    /// that, the end may have been reached too easily.
    reached: EventIdx,
    visited: u64,
    /// The moves that were tried.
    steps: u64,
    /// Those of them that the share of the budget has counted.
    charged: u64,
    /// The order of candidates in new configurations.
    preference: MoveOrder,
    /// Whether so many operations have an unknown outcome that it is worth the time to look for
    /// others before one of them is used, and to reconsider its use.
    many_unknown: bool,
    /// Whether each operation of unknown outcome can be used only once.
    counted: bool,
    /// The number of configurations that failed.
    failed: u64,
    /// [`Frame::exhausted`] of the configuration on top.
    exhausted: Cell<u64>,
    /// A buffer that [`Search::candidate`] reuses.
    priorities: Vec<Priority>,
    /// Bytes held by the breadth-first engine.
    layers: usize,
}

impl<'s, 'a, M: Mask> Search<'s, 'a, M> {
    fn new(problem: Problem<'s>, machine: &'s mut StateMachine<'a>) -> Self {
        let Problem { object, line, reductions } = problem;
        let prunes =
            reductions.needed_values || reductions.blind_writes || reductions.lazy_unknowns;
        let unknown: usize = line.pools.iter().map(|pool| pool.items.len()).sum();
        Search {
            line,
            machine,
            reductions,
            demand: if prunes { ValueDemand::new(object, line) } else { None },
            held: index_vec![object.initial],
            cursor: Cursor::new(line),
            used: UsedSets::new(),
            stack: Vec::new(),
            dead: DeadSet::new(),
            pending: PendingFailures::new(),
            trail: Vec::new(),
            furthest: EventIdx::FIRST,
            reached: EventIdx::FIRST,
            visited: 0,
            steps: 0,
            charged: 0,
            preference: MoveOrder::Open,
            // More than one in a hundred; the others have two events each.
            many_unknown: 200 * unknown > line.len(),
            counted: true,
            failed: 0,
            exhausted: Cell::new(0),
            priorities: Vec::new(),
            layers: 0,
        }
    }

    /// Decides, first with unlimited use of the operations of unknown outcome if that may help: a
    /// history without a linearization even then has none at all. If a linearization is found that
    /// uses some of them too often, uses are counted from then on.
    fn run(mut self, engine: Engine, budget: &Budget) -> SearchResult {
        let pools = !self.line.pools.is_empty();
        self.counted = !(self.reductions.unlimited_uses && self.demand.is_some() && pools);
        let (least, share) =
            if pools { (RESTART_AFTER_WITH_POOLS, 16) } else { (RESTART_AFTER, 2) };
        let mut restart_after = least.max(self.line.len() as u64 / share);
        let mut restarts = Restarts::new();
        loop {
            // Dead configurations are remembered, so none is explored again.
            let steps_back = pools && self.counted;
            let allowed = if steps_back { restarts.max_failures() } else { restart_after };
            let outcome = match engine {
                Engine::DepthFirst => self.depth_first(budget, self.failed + allowed),
                Engine::BreadthFirst => Some(self.breadth_first(budget)),
            };
            match outcome {
                None if steps_back => {
                    self.preference = restarts.next();
                    self.step_back(&restarts);
                    continue;
                }
                None => {
                    self.preference = match self.preference {
                        MoveOrder::Open if pools => MoveOrder::Pools,
                        MoveOrder::Open | MoveOrder::Pools => MoveOrder::Deadline,
                        MoveOrder::Deadline | MoveOrder::Swaps => MoveOrder::Open,
                    };
                    restart_after *= 2;
                }
                Some(SearchOutcome::Linearizable(order)) if !self.counted => {
                    if let Some(order) = self.line.each_once(&order) {
                        return self.report(SearchOutcome::Linearizable(order));
                    }
                    (self.counted, self.preference) = (true, Restarts::FIRST);
                    self.reached = EventIdx::FIRST;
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
        self.cursor.seek(EventIdx::FIRST);
    }

    /// Linearizes a candidate, and with it every open observer that becomes possible by its effect.
    fn apply(&mut self, config: &mut Configuration<M>, candidate: &Candidate) {
        if self.reductions.blind_writes {
            for open in self.absorbed(config, candidate.item) {
                self.trail.push(open.item);
                config.key.mask.put(open.slot);
            }
        }
        self.trail.push(candidate.item);
        match candidate.from {
            Source::Pool(_) if !self.counted => {}
            Source::Pool(pool) => config.used = self.used.one_more(config.used, pool),
            Source::Open(slot) => config.key.mask.put(slot),
        }
        let changed = config.key.state != candidate.state;
        config.key.state = candidate.state;
        if self.reductions.eager_observers && changed {
            for open in self.cursor.open() {
                if open.observer & !config.key.mask.has(open.slot)
                    && self.machine.step(config.key.state, open.class).is_some()
                {
                    config.key.mask.put(open.slot);
                    self.trail.push(open.item);
                }
            }
        }
    }

    /// Advances to the next response whose operation is not linearized. True at the end.
    fn advance(&mut self, config: &mut Configuration<M>) -> bool {
        while self.cursor.at < self.line.end() {
            match self.line.event(self.cursor.at) {
                TimelineEvent::Invocation(item) => {
                    let OpenOp { class, observer, slot, .. } = self.line.entry(item);
                    if self.reductions.eager_observers
                        && observer
                        && self.machine.step(config.key.state, class).is_some()
                    {
                        config.key.mask.put(slot);
                        self.trail.push(item);
                    }
                }
                TimelineEvent::Response(item) => {
                    let slot = self.line.entry(item).slot;
                    if !config.key.mask.has(slot) {
                        break;
                    }
                    config.key.mask.take(slot);
                }
            }
            self.cursor.forward();
        }
        config.key.event = self.cursor.at;
        self.furthest = self.furthest.max(config.key.event);
        self.reached = self.reached.max(config.key.event);
        config.key.event == self.line.end()
    }

    fn check_limits(&mut self, steps: u64, budget: &Budget) -> Result<(), LimitExceeded> {
        if self.visited > budget.states {
            return Err(Budget::OUT_OF_STATES);
        }
        // Checked at every step, since a step takes longer the more operations are open.
        check_time(&budget.stop)?;
        self.steps += 1;
        if self.machine.cost >= MEMORY_CHECK_INTERVAL {
            budget.share.spend(std::mem::take(&mut self.machine.cost));
        }
        let usual = STEPS_PER_EVENT * self.furthest.index() as u64;
        if self.steps.saturating_sub(usual) > budget.excess {
            return Err(Budget::OUT_OF_STATES);
        }
        if steps % MEMORY_CHECK_INTERVAL != 1 {
            return Ok(());
        }
        budget.progress.visited(if steps == 1 { 0 } else { MEMORY_CHECK_INTERVAL });
        budget.share.spend(self.steps - std::mem::replace(&mut self.charged, self.steps));
        if self.bytes() > budget.memory { Err(Budget::OUT_OF_MEMORY) } else { Ok(()) }
    }

    fn bytes(&self) -> u64 {
        let heap = M::empty(self.line.slots).heap();
        let stack = self.stack.capacity() * (size_of::<Frame<M>>() + heap);
        let demand =
            self.demand.as_ref().map_or(0, ValueDemand::bytes) + self.held.raw.capacity() * 8;
        let rest = self.trail.capacity() * 4 + self.used.bytes() + self.machine.bytes() + demand;
        (self.dead.bytes(heap) + self.pending.bytes(heap) + stack + rest + self.layers) as u64
    }

    fn report(self, outcome: SearchOutcome) -> SearchResult {
        let bytes = self.bytes();
        let furthest = match outcome {
            SearchOutcome::Undecided(_) => self.reached,
            _ => self.furthest,
        };
        SearchResult { outcome, furthest, visited: self.visited, bytes, longest: None }
    }
}
