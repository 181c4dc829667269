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

impl<M: Mask> Search<'_, '_, M> {
    /// The first candidate from position `from` on, and the position after it. The operation that
    /// must respond comes first, then those that leave the value it needs, then the others: open
    /// ones by deadline, and the pools. The pool `last` comes after all of them.
    pub(super) fn candidate(
        &mut self,
        config: &Config<M>,
        (preference, last): (Preference, Option<u32>),
        from: u32,
    ) -> Option<(Candidate, u32)> {
        let open = self.cursor.open.len() as u32;
        let all = open + self.line.pools.len() as u32;
        let wanted = self.wanted(preference);
        let shift = if preference == Preference::Pools { open } else { 0 };
        let spares = preference == Preference::Open && self.counted && self.many_unknown;
        let in_steps = spares || preference == Preference::Swaps;
        let rounds = if in_steps && wanted.is_some() { 6 } else { 2 };
        // No division for each place: most of them are skipped.
        let (mut round, mut next) = (from / all.max(1), from % all.max(1));
        while round < rounds + u32::from(last.is_some()) && all > 0 {
            let (this, place) = (round, next);
            next += 1;
            if next == all {
                (round, next) = (round + 1, 0);
            }
            let shifted = if this == 0 { place + shift } else { place };
            let at = if shifted < all { shifted } else { shifted - all };
            let class = match at.checked_sub(open) {
                None => {
                    let open = &self.cursor.open[at as usize];
                    if config.place.mask.has(open.slot) {
                        continue;
                    }
                    open.class
                }
                Some(pool) => self.line.pools[pool as usize].class,
            };
            let turn = match preference {
                _ if at == 0 => 0,
                _ if last.is_some() && at.checked_sub(open) == last => rounds,
                _ if !self.supplies(class, wanted) => {
                    let is_asked = spares && at < open && (this == 2 || this == rounds - 1);
                    if is_asked && self.leads(config, class, wanted) { 2 } else { rounds - 1 }
                }
                _ if in_steps => 3 * u32::from(at >= open) + u32::from(!self.swaps(class)),
                _ => 0,
            };
            if this != turn {
                continue;
            }
            let found = match at.checked_sub(open) {
                None => self.open_candidate(config, at as usize),
                Some(pool) => self.pool_candidate(config, pool),
            };
            if let Some(candidate) = found {
                return Some((candidate, round * all + next));
            }
        }
        None
    }

    /// The value that the operation that must respond needs.
    fn wanted(&self, preference: Preference) -> Option<u32> {
        let demand = self.demand.as_ref().filter(|_| preference != Preference::Deadline)?;
        demand.touch(self.cursor.open.front()?.class).needs()
    }

    fn supplies(&self, class: u32, wanted: Option<u32>) -> bool {
        let Some(demand) = &self.demand else { return false };
        wanted.is_some() && demand.touch(class).leaves() == wanted
    }

    /// Whether operations of this class leave a value from which an open compare-and-set leads to the
    /// one needed.
    fn leads(&self, config: &Config<M>, class: u32, wanted: Option<u32>) -> bool {
        let (Some(demand), Some(new)) = (&self.demand, wanted) else { return false };
        demand.touch(class).leaves().is_some_and(|old| {
            let swap = Access::Swaps { old, new };
            self.waiting(config).any(|open| demand.touch(open.class) == swap)
        })
    }

    fn writes(&self, class: u32) -> bool {
        let access = self.demand.as_ref().map(|demand| demand.touch(class));
        matches!(access, Some(Access::Writes(_)))
    }

    fn swaps(&self, class: u32) -> bool {
        let access = self.demand.as_ref().map(|demand| demand.touch(class));
        matches!(access, Some(Access::Swaps { .. }))
    }

    /// The open operation at this place, which is not linearized.
    fn open_candidate(&mut self, config: &Config<M>, place: usize) -> Option<Candidate> {
        let open = self.cursor.open[place];
        if self.reductions.eager_observers && self.classes[open.class as usize].observer {
            // If it were possible here, it would already be linearized.
            return None;
        }
        // Most compare-and-sets end here.
        let state = self.machine.step(config.place.state, open.class)?;
        let twin = |o: &Open| o.class == open.class && !config.place.mask.has(o.slot);
        if self.reductions.twins && self.cursor.open.range(..place).any(twin) {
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
        let item = self.available(config, pool)?;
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
