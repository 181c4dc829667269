//! [`Chains`]: values joined by compare-and-sets, and whether their time intervals fit.
//!
//! **Retained.** An operation of unknown outcome whose value no operation saw is dropped: if a
//! linearization contains it, it can be left out, since the operations that follow need other
//! values (an operation that needed this one would have seen it). All others certainly took effect.
//!
//! **Chains.** Between the operation that leaves a value and any operation that needs it nothing
//! else may be written. So a value, all values made from it by compare-and-set, and all their
//! readers take effect without interruption. Each chain has a greedy schedule with every operation
//! as early as possible; if that fails, every schedule fails.
//!
//! **Zones.** Let *f* be the first completion and *s* the last invocation of a chain's operations.
//! If *f* < *s* the chain certainly occupies \[*f*, *s*\] (a *forward* zone), otherwise it can take
//! effect at any one instant of \[*s*, *f*\] (a *backward* zone). Clamping the greedy schedule to
//! the zone keeps order and legality, since every operation ends at or after *f* and begins at or
//! before *s*. Hence there is a linearization exactly if forward zones are disjoint and no backward
//! zone lies inside one: then forward chains take effect in their zones and backward chains at an
//! instant outside of them (Gibbons and Korach 1997, extended by compare-and-sets). The chain of
//! the initial value begins before everything: *f* = 0.

use danso_checkers_common::index::{OptionIdx, Row, indices};
use danso_checkers_common::index_types;
use danso_vocab::History;
use index_vec::{IndexVec, index_vec};

use super::super::ranks::{begins, by_rank, ends};
use super::super::register_ops::{INITIAL, RegisterAlphabet, RegisterParser};
use super::super::{DecideOptions, NoOrder, Subhistory, Unsupported};
use crate::linearizable::object::{Access, ValueIdx};

pub(super) const NEVER: u32 = History::NEVER;

index_types! {
    /// A position in [`Chains::zones`].
    struct ZoneIdx;
}

/// One value: the operation that leaves it, and the operations that saw it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ValueUse {
    /// The row that leaves it; none for the initial value and for one that no operation leaves.
    pub(super) row: OptionIdx<Row>,
    pub(super) begins: u32,
    pub(super) ends: u32,
    /// The value it is made from, if by compare-and-set.
    pub(super) old: OptionIdx<ValueIdx>,
    /// The value made from it.
    pub(super) next: OptionIdx<ValueIdx>,
    /// The first completion of a read of it.
    pub(super) first: u32,
    /// The last invocation of a read of it.
    pub(super) last: u32,
    /// Whether a compare-and-set that certainly took effect needed it.
    pub(super) taken: bool,
    /// Whether an operation leaves it, or it is the initial value.
    pub(super) exists: bool,
}

impl ValueUse {
    const EMPTY: ValueUse = ValueUse {
        row: OptionIdx::NONE,
        begins: 0,
        ends: 0,
        old: OptionIdx::NONE,
        next: OptionIdx::NONE,
        first: NEVER,
        last: 0,
        taken: false,
        exists: false,
    };

    /// Whether an operation certainly saw it.
    fn seen(&self) -> bool {
        self.first != NEVER || self.taken
    }

    /// Whether it certainly was the value at some time.
    pub(super) fn retained(&self) -> bool {
        self.exists && (self.ends != NEVER || self.seen())
    }
}

/// The time interval of a chain: its first completion, its last invocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Zone {
    pub(super) first_end: u32,
    pub(super) last_begin: u32,
    /// The value the chain begins with.
    pub(super) root: ValueIdx,
}

impl Zone {
    pub(super) fn forward(&self) -> bool {
        self.first_end < self.last_begin
    }

    /// The start of the interval.
    pub(super) fn start(&self) -> u32 {
        self.first_end.min(self.last_begin)
    }
}

/// Why there is no linearization.
#[derive(Clone, Debug)]
pub(super) struct Conflict {
    /// Values that cannot have been there as they were seen.
    pub(super) values: Vec<ValueIdx>,
    /// The row of a compare-and-set that was refused while its value was certainly there.
    pub(super) refused: Option<Row>,
}

impl Conflict {
    fn between(values: &[ValueIdx]) -> Conflict {
        Conflict { values: values.to_vec(), refused: None }
    }
}

/// The values of one register.
#[derive(Debug, Default)]
pub(super) struct Chains {
    pub(super) slots: IndexVec<ValueIdx, ValueUse>,
    /// By start.
    pub(super) zones: Vec<Zone>,
    /// Refused compare-and-sets: row and the value that was not there, by invocation.
    pub(super) misses: Vec<(Row, ValueIdx)>,
    /// For each operation the value that it reads, if any; only if a linearization is requested.
    pub(super) reads: Vec<OptionIdx<ValueIdx>>,
}

impl Chains {
    /// Links the values to chains, and finds their intervals. The error says why these do not fit.
    pub(super) fn fit(&mut self, part: &Subhistory<'_>) -> Result<(), Conflict> {
        self.link()?;
        self.schedule()?;
        // Starts are events of the chain, so they are distinct.
        let order =
            by_rank(self.zones.iter().map(Zone::start).zip(indices::<ZoneIdx>(self.zones.len())));
        self.zones = order.iter().map(|i| self.zones[i.index()]).collect();
        self.place()?;
        self.refusals(part)
    }

    /// The values of these operations, not yet linked.
    pub(super) fn gather(
        alphabet: &RegisterAlphabet,
        part: &Subhistory<'_>,
        options: &DecideOptions,
    ) -> Result<Chains, NoOrder> {
        let (mut reader, mut chains) = (RegisterParser::new(alphabet, part)?, Chains::default());
        chains.slots.reserve(part.rows.len() / 2);
        chains.slots.push(ValueUse { exists: true, ..ValueUse::EMPTY });
        chains.reads.reserve(if options.witness { part.rows.len() } else { 0 });
        for (i, op) in part.history.ops_in(part.rows).enumerate() {
            options.poll(i)?;
            if options.witness {
                chains.reads.push(OptionIdx::NONE);
            }
            let row = Row::from(op);
            let access = reader.access(op)?;
            if reader.numbers.len() > chains.slots.len() {
                chains.slots.resize(reader.numbers.len(), ValueUse::EMPTY);
            }
            let (value, old) = match access {
                None => continue,
                Some(Access::Misses(value)) => {
                    chains.misses.push((row, value));
                    continue;
                }
                Some(Access::Reads(value)) => {
                    let slot = &mut chains.slots[value];
                    slot.first = slot.first.min(ends(op));
                    slot.last = slot.last.max(begins(op));
                    chains.reads.last_mut().into_iter().for_each(|read| *read = value.into());
                    continue;
                }
                Some(Access::Writes(value)) => (value, OptionIdx::NONE),
                Some(Access::Swaps { old, new: value }) => {
                    chains.slots[old].taken |= op.is_ok();
                    (value, old.into())
                }
            };
            let slot = &mut chains.slots[value];
            if slot.exists {
                let again = if value == INITIAL { "the initial value is" } else { "a value is" };
                return Err(Unsupported(format!("{again} written again by {op}")));
            }
            let (begins, ends) = (begins(op), ends(op));
            *slot = ValueUse { row: row.into(), begins, ends, old, exists: true, ..*slot };
        }
        Ok(chains)
    }

    /// Determines which operations certainly took effect, and which value is made from which.
    fn link(&mut self) -> Result<(), Conflict> {
        for value in self.slots.indices() {
            let mut at = value;
            // A compare-and-set of unknown outcome whose value was seen took effect, and so needed
            // its old value.
            while self.slots[at].ends == NEVER && self.slots[at].seen() {
                let old = self.slots[at].old.get();
                let Some(old) = old.filter(|old| !self.slots[*old].taken) else { break };
                self.slots[old].taken = true;
                at = old;
            }
        }
        for value in self.slots.indices() {
            let slot = self.slots[value];
            if slot.seen() && !slot.exists {
                return Err(Conflict::between(&[value]));
            }
            let Some(old) = slot.old.get().filter(|_| slot.retained()) else { continue };
            if let Some(other) = self.slots[old].next.replace(value) {
                return Err(Conflict::between(&[other, value]));
            }
        }
        Ok(())
    }

    /// Schedules each chain on its own.
    fn schedule(&mut self) -> Result<(), Conflict> {
        let (mut retained, mut chained) = (0_usize, 0_usize);
        for root in self.slots.indices() {
            let slot = &self.slots[root];
            retained += usize::from(slot.retained());
            if slot.retained() && slot.old.is_none() {
                let zone = self.chain(root, &mut chained)?;
                // The initial value without a chain takes no time.
                if zone.last_begin > 0 {
                    self.zones.push(zone);
                }
            }
        }
        if chained == retained {
            return Ok(());
        }
        // Values on no chain cannot be reached from the initial value or one of an unconditional
        // write.
        let mut reached = index_vec![false; self.slots.len()];
        for (root, slot) in self.slots.iter_enumerated() {
            if slot.retained() && slot.old.is_none() {
                self.walk(root).for_each(|value| reached[value] = true);
            }
        }
        let lost = self.slots.indices().find(|v| self.slots[*v].retained() && !reached[*v]);
        Err(Conflict::between(&[lost.unwrap_or_default()]))
    }

    /// The zone of one chain.
    fn chain(&self, root: ValueIdx, chained: &mut usize) -> Result<Zone, Conflict> {
        let (mut now, mut zone) = (0, Zone { first_end: NEVER, last_begin: 0, root });
        for value in self.walk(root) {
            let slot = &self.slots[value];
            *chained += 1;
            now = now.max(slot.begins);
            if slot.ends.min(slot.first) < now {
                return Err(Conflict::between(&[root]));
            }
            now = now.max(slot.last);
            zone.first_end = zone.first_end.min(slot.ends).min(slot.first);
        }
        // The greedy schedule ends at the last invocation of the chain's operations.
        zone.last_begin = now;
        Ok(zone)
    }

    /// The values made from `root`, in order, with itself.
    pub(super) fn walk(&self, root: ValueIdx) -> impl Iterator<Item = ValueIdx> {
        std::iter::successors(Some(root), |value| self.slots[*value].next.get())
    }

    /// Whether the zones fit beside each other.
    fn place(&self) -> Result<(), Conflict> {
        let mut ahead: Option<Zone> = None;
        for zone in &self.zones {
            // It starts later, so it overlaps if forward, and lies inside if backward.
            if let Some(outer) = ahead.filter(|outer| zone.first_end < outer.last_begin) {
                return Err(Conflict::between(&[outer.root, zone.root]));
            }
            if zone.forward() {
                ahead = Some(*zone);
            }
        }
        Ok(())
    }

    /// Whether a compare-and-set was refused while its value was certainly there, between
    /// operations that saw it.
    fn refusals(&self, part: &Subhistory<'_>) -> Result<(), Conflict> {
        if self.misses.is_empty() {
            return Ok(());
        }
        let held = self.held();
        for &(row, value) in &self.misses {
            let (from, to) = held[value];
            let op = part.op(row);
            if from < begins(op) && ends(op) < to {
                return Err(Conflict { values: vec![value], refused: Some(row) });
            }
        }
        Ok(())
    }

    /// The interval in which each value was certainly there: it had been left by the first
    /// completion of an operation that needs it or comes after it in its chain, and was not
    /// replaced before the last invocation of an operation that comes before it, or before its
    /// successor.
    pub(super) fn held(&self) -> IndexVec<ValueIdx, (u32, u32)> {
        let mut held = index_vec![(NEVER, 0); self.slots.len()];
        let mut chain = Vec::new();
        for (root, slot) in self.slots.iter_enumerated() {
            if !slot.retained() || slot.old.is_some() {
                continue;
            }
            chain.clear();
            chain.extend(self.walk(root));
            let mut from = NEVER;
            for &value in chain.iter().rev() {
                let slot = &self.slots[value];
                from = from.min(slot.ends).min(slot.first);
                held[value].0 = from;
            }
            let mut to = 0;
            for &value in &chain {
                let slot = &self.slots[value];
                to = to.max(slot.begins).max(slot.last);
                let next = slot.next.get().map(|next| &self.slots[next]);
                held[value].1 = next.map_or(to, |next| to.max(next.begins));
            }
        }
        held
    }
}
