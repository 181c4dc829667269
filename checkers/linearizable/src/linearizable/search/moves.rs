//! The moves from a configuration, the most promising first.

use super::super::object::stepper::StateIdx;
use super::super::object::{Access, ClassIdx, ValueIdx};
use super::mask::Mask;
use super::timeline::{ItemIdx, OpenOp, PoolIdx, Slot};
use super::{Configuration, MoveOrder, Search};

/// One move: linearize this item.
pub(super) struct Candidate {
    pub(super) item: ItemIdx,
    pub(super) state: StateIdx,
    pub(super) from: Source,
}

/// Where the item of a move comes from.
pub(super) enum Source {
    /// It may never take effect, and is the next one of this pool.
    Pool(PoolIdx),
    /// It is open, in this slot.
    Open(Slot),
}

/// Moves are tried in ascending order of this number: a group in the upper half, and in the lower half
/// the position of an open operation or, after those, of a pool.
pub(super) type Priority = u64;

/// The group of the moves that no heuristic prefers.
const DEFAULT_GROUP: u32 = 5;

fn priority(group: u32, position: u32) -> Priority {
    Priority::from(group) << 32 | Priority::from(position)
}

impl<M: Mask> Search<'_, '_, M> {
    /// The first candidate from this priority on, and the priority after it. The operation that
    /// must respond comes first, then those that leave the value it needs, then the others: open
    /// ones by deadline, and the pools. The pool `last` comes after all of them.
    pub(super) fn candidate(
        &mut self,
        config: &Configuration<M>,
        (preference, last): (MoveOrder, Option<PoolIdx>),
        mut from: Priority,
    ) -> Option<(Candidate, Priority)> {
        // Often it is the only one that is tried.
        if from == 0 && preference != MoveOrder::Pools {
            from = 1;
            if let Some(candidate) = self.open_candidate(config, 0) {
                return Some((candidate, from));
            }
        }
        let (line, open) = (self.line, self.cursor.open().len() as u32);
        let mut priorities = std::mem::take(&mut self.priorities);
        priorities.clear();
        if from < priority(DEFAULT_GROUP, open) {
            self.prioritize_moves(config, preference, &mut priorities);
        }
        // There may be thousands of pools, so the others are not listed.
        let others = from.max(priority(DEFAULT_GROUP, open))
            ..priority(DEFAULT_GROUP, open + line.pools.len() as u32);
        let wanted = self.wanted(preference);
        let mut moves =
            priorities.iter().copied().filter(|priority| *priority >= from).chain(others);
        let found = moves.find_map(|priority| {
            let candidate = match (priority as u32).checked_sub(open).map(PoolIdx::from_raw) {
                None => self.open_candidate(config, priority as u32 as usize),
                Some(pool) if Some(pool) == last => None,
                Some(pool)
                    if priority >> 32 == Priority::from(DEFAULT_GROUP)
                        && self.supplies(pool, wanted) =>
                {
                    None
                }
                Some(pool) => self.pool_candidate(config, pool),
            };
            Some((candidate?, priority + 1))
        });
        self.priorities = priorities;
        let end = priority(DEFAULT_GROUP + 1, 0);
        found.or_else(|| Some((self.pool_candidate(config, last.filter(|_| from < end)?)?, end)))
    }

    /// Lists the open operations that are worth trying, and the pools that leave the value needed.
    fn prioritize_moves(
        &self,
        config: &Configuration<M>,
        preference: MoveOrder,
        priorities: &mut Vec<Priority>,
    ) {
        let open = self.cursor.open();
        // Without a branch, since it could not be predicted. If an observer were possible here, it
        // would already be linearized.
        priorities.resize(open.len(), 0);
        let mut len = 0;
        for (position, it) in (0..).zip(open) {
            priorities[len] = priority(DEFAULT_GROUP, position);
            let idle = it.observer & self.reductions.eager_observers;
            len += usize::from(!(idle | config.key.mask.has(it.slot)));
        }
        priorities.truncate(len);
        let pools_first = preference == MoveOrder::Pools;
        if priorities.first() == Some(&priority(DEFAULT_GROUP, 0)) {
            priorities[0] = priority(pools_first.into(), 0);
        }
        let (Some(demand), Some(wanted)) = (&self.demand, self.wanted(preference)) else { return };
        let spares = preference == MoveOrder::Open && self.counted && self.many_unknown;
        let in_steps = spares || preference == MoveOrder::Swaps;
        let writes = |class| u32::from(in_steps && self.writes(class));
        let access = |priority: Priority| demand.access(open[priority as u32 as usize].class);
        // Whether an open compare-and-set leads from this value to the one needed.
        let leads = |old: ValueIdx, priorities: &[Priority]| {
            priorities
                .iter()
                .any(|priority| access(*priority) == Access::Swaps { old, new: wanted })
        };
        for at in 0..len {
            let position = priorities[at] as u32;
            let group = match access(priorities[at]).leaves() {
                _ if position == 0 => continue,
                Some(value) if value == wanted => {
                    writes(open[position as usize].class) + u32::from(pools_first)
                }
                Some(value) if spares && leads(value, priorities) => 2,
                _ => continue,
            };
            priorities[at] = priority(group, position);
        }
        for &pool in demand.pools_supplying(wanted) {
            let group = 3 * u32::from(in_steps) + writes(self.line.pools[pool].class);
            priorities.push(priority(group, open.len() as u32 + pool.raw()));
        }
        priorities.sort_unstable();
    }

    /// The value that the operation that must respond needs.
    fn wanted(&self, preference: MoveOrder) -> Option<ValueIdx> {
        let demand = self.demand.as_ref().filter(|_| preference != MoveOrder::Deadline)?;
        demand.access(self.cursor.open().first()?.class).needs()
    }

    fn supplies(&self, pool: PoolIdx, wanted: Option<ValueIdx>) -> bool {
        let Some(demand) = &self.demand else { return false };
        wanted.is_some() && demand.access(self.line.pools[pool].class).leaves() == wanted
    }

    fn writes(&self, class: ClassIdx) -> bool {
        let access = self.demand.as_ref().map(|demand| demand.access(class));
        matches!(access, Some(Access::Writes(_)))
    }

    /// The open operation at this position, which is not linearized.
    fn open_candidate(&mut self, config: &Configuration<M>, position: usize) -> Option<Candidate> {
        let open = self.cursor.open()[position];
        if self.reductions.eager_observers && open.observer {
            return None;
        }
        // Most compare-and-sets end here.
        let state = self.machine.step(config.key.state, open.class)?;
        let twin = |o: &OpenOp| o.class == open.class && !config.key.mask.has(o.slot);
        if self.reductions.twins && self.cursor.open()[..position].iter().any(twin) {
            return None;
        }
        if position > 0 && self.reductions.blind_writes && self.is_blind_write(config, open.class) {
            return None;
        }
        let candidate = Candidate { item: open.item, state, from: Source::Open(open.slot) };
        (!self.is_ruled_out(config, &candidate, open.class)).then_some(candidate)
    }

    fn pool_candidate(&mut self, config: &Configuration<M>, pool: PoolIdx) -> Option<Candidate> {
        let class = self.line.pools[pool].class;
        // It may not be invoked yet.
        self.line.pools[pool].next(0, config.key.event)?;
        self.steps += 1;
        let state = self.machine.step(config.key.state, class)?;
        let same = state == config.key.state;
        // An operation that changes nothing need not take effect, unless it hides other writes.
        if same && !(self.reductions.blind_writes && self.writes(class)) {
            return None;
        }
        let item = self.available(config, pool, config.key.event)?;
        if self.reductions.lazy_unknowns && self.is_pointless(config, class) {
            return None;
        }
        if same && self.absorbed(config, item).is_empty() {
            return None;
        }
        let candidate = Candidate { item, state, from: Source::Pool(pool) };
        (!self.is_ruled_out(config, &candidate, class)).then_some(candidate)
    }
}
