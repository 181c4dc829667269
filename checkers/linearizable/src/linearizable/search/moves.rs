//! The moves from a configuration, the most promising first.

use super::super::object::Access;
use super::mask::Mask;
use super::timeline::Open;
use super::{Config, Preference, Search};

/// One move: linearize this item.
pub(super) struct Candidate {
    pub(super) item: u32,
    pub(super) state: u32,
    /// Its pool, or else its slot.
    pub(super) from: Result<u32, u32>,
}

/// Moves are tried by ascending rank: a group in the upper half, and in the lower half the place of
/// an open operation or, after those, of a pool.
pub(super) type Rank = u64;

/// The group of the moves that nothing speaks for.
const OTHERS: u32 = 5;

fn rank(group: u32, place: u32) -> Rank {
    Rank::from(group) << 32 | Rank::from(place)
}

impl<M: Mask> Search<'_, '_, M> {
    /// The first candidate from this rank on, and the rank after it. The operation that must respond
    /// comes first, then those that leave the value it needs, then the others: open ones by deadline,
    /// and the pools. The pool `last` comes after all of them.
    pub(super) fn candidate(
        &mut self,
        config: &Config<M>,
        (preference, last): (Preference, Option<u32>),
        mut from: Rank,
    ) -> Option<(Candidate, Rank)> {
        // Often it is the only one that is tried.
        if from == 0 && preference != Preference::Pools {
            from = 1;
            if let Some(candidate) = self.open_candidate(config, 0) {
                return Some((candidate, from));
            }
        }
        let (line, open) = (self.line, self.cursor.open().len() as u32);
        let mut ranks = std::mem::take(&mut self.ranks);
        ranks.clear();
        if from < rank(OTHERS, open) {
            self.rank_moves(config, preference, &mut ranks);
        }
        // There may be thousands of pools, so the others are not listed.
        let others = from.max(rank(OTHERS, open))..rank(OTHERS, open + line.pools.len() as u32);
        let wanted = self.wanted(preference);
        let mut moves = ranks.iter().copied().filter(|rank| *rank >= from).chain(others);
        let found = moves.find_map(|rank| {
            let candidate = match (rank as u32).checked_sub(open) {
                None => self.open_candidate(config, rank as u32 as usize),
                Some(pool) if Some(pool) == last => None,
                Some(pool) if rank >> 32 == Rank::from(OTHERS) && self.supplies(pool, wanted) => {
                    None
                }
                Some(pool) => self.pool_candidate(config, pool),
            };
            Some((candidate?, rank + 1))
        });
        self.ranks = ranks;
        let end = rank(OTHERS + 1, 0);
        found.or_else(|| Some((self.pool_candidate(config, last.filter(|_| from < end)?)?, end)))
    }

    /// Lists the open operations that are worth trying, and the pools that leave the value needed.
    fn rank_moves(&self, config: &Config<M>, preference: Preference, ranks: &mut Vec<Rank>) {
        let open = self.cursor.open();
        // Without a branch, since it could not be predicted. If an observer were possible here, it
        // would already be linearized.
        ranks.resize(open.len(), 0);
        let mut len = 0;
        for (place, it) in (0..).zip(open) {
            ranks[len] = rank(OTHERS, place);
            let idle = it.observer & self.reductions.eager_observers;
            len += usize::from(!(idle | config.place.mask.has(it.slot)));
        }
        ranks.truncate(len);
        let pools_first = preference == Preference::Pools;
        if ranks.first() == Some(&rank(OTHERS, 0)) {
            ranks[0] = rank(pools_first.into(), 0);
        }
        let (Some(demand), Some(wanted)) = (&self.demand, self.wanted(preference)) else { return };
        let spares = preference == Preference::Open && self.counted && self.many_unknown;
        let in_steps = spares || preference == Preference::Swaps;
        let writes = |class| u32::from(in_steps && self.writes(class));
        let access = |rank: Rank| demand.touch(open[rank as u32 as usize].class);
        // Whether an open compare-and-set leads from this value to the one needed.
        let leads = |old: u32, ranks: &[Rank]| {
            ranks.iter().any(|rank| access(*rank) == Access::Swaps { old, new: wanted })
        };
        for at in 0..len {
            let place = ranks[at] as u32;
            let group = match access(ranks[at]).leaves() {
                _ if place == 0 => continue,
                Some(value) if value == wanted => {
                    writes(open[place as usize].class) + u32::from(pools_first)
                }
                Some(value) if spares && leads(value, ranks) => 2,
                _ => continue,
            };
            ranks[at] = rank(group, place);
        }
        for &pool in demand.pools_supplying(wanted) {
            let group = 3 * u32::from(in_steps) + writes(self.line.pools[pool as usize].class);
            ranks.push(rank(group, open.len() as u32 + pool));
        }
        ranks.sort_unstable();
    }

    /// The value that the operation that must respond needs.
    fn wanted(&self, preference: Preference) -> Option<u32> {
        let demand = self.demand.as_ref().filter(|_| preference != Preference::Deadline)?;
        demand.touch(self.cursor.open().first()?.class).needs()
    }

    fn supplies(&self, pool: u32, wanted: Option<u32>) -> bool {
        let Some(demand) = &self.demand else { return false };
        wanted.is_some() && demand.touch(self.line.pools[pool as usize].class).leaves() == wanted
    }

    fn writes(&self, class: u32) -> bool {
        let access = self.demand.as_ref().map(|demand| demand.touch(class));
        matches!(access, Some(Access::Writes(_)))
    }

    /// The open operation at this place, which is not linearized.
    fn open_candidate(&mut self, config: &Config<M>, place: usize) -> Option<Candidate> {
        let open = self.cursor.open()[place];
        if self.reductions.eager_observers && open.observer {
            return None;
        }
        // Most compare-and-sets end here.
        let state = self.machine.step(config.place.state, open.class)?;
        let twin = |o: &Open| o.class == open.class && !config.place.mask.has(o.slot);
        if self.reductions.twins && self.cursor.open()[..place].iter().any(twin) {
            return None;
        }
        if place > 0 && self.reductions.blind && self.is_blind_write(config, open.class) {
            return None;
        }
        let candidate = Candidate { item: open.item, state, from: Err(open.slot) };
        (!self.is_ruled_out(config, &candidate, open.class)).then_some(candidate)
    }

    fn pool_candidate(&mut self, config: &Config<M>, pool: u32) -> Option<Candidate> {
        let class = self.line.pools[pool as usize].class;
        let state = self.machine.step(config.place.state, class)?;
        let same = state == config.place.state;
        // An operation that changes nothing need not take effect, unless it hides other writes.
        if same && !(self.reductions.blind && self.writes(class)) {
            return None;
        }
        let item = self.available(config, pool, config.place.event)?;
        if self.reductions.purpose && self.is_pointless(config, class) {
            return None;
        }
        if same && self.absorbed(config, item).is_empty() {
            return None;
        }
        let candidate = Candidate { item, state, from: Ok(pool) };
        (!self.is_ruled_out(config, &candidate, class)).then_some(candidate)
    }
}
