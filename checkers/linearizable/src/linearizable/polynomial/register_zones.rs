//! [`RegisterZones`]: registers on which every value is written once, in linear time.
//!
//! Gibbons and Korach (1997) decide a register of unique values by *zones*: all operations on one
//! value must take effect without another write between them, so each value occupies an interval of
//! time, and the question is whether the intervals fit beside each other. Here compare-and-sets
//! join values to *chains* that stay together in the same way, and operations of unknown outcome
//! are dropped if no operation can have seen them. `chains.rs` has the algorithm and the proof that
//! it is exact.

mod chains;
mod order;
#[cfg(test)]
mod tests;

use danso_vocab::Value;

use super::register_acts::{Alphabet, Reader};
use super::{Decision, How, NONE, NoOrder, Part, Polynomial, Refuted};
use crate::linearizable::object::parts::Forest;
use chains::{Chains, Conflict};

/// Decides a register (`read`, `write`, and with [`RegisterZones::cas_register`] also `cas` and
/// `delete`) where no value is written twice, and the initial one is not written again. A write of
/// unknown outcome counts as a write, a failed one does not.
///
/// O(n) if the operations are a large part of their history, O(n log n) otherwise; about 30 bytes
/// per operation. Every answer is exact. With compare-and-sets that were *refused*, the answer can
/// be [`NoOrder::Unfit`]: then it refutes only what is impossible in any order, and accepts only
/// what the one order it builds explains.
#[derive(Clone, Debug)]
pub struct RegisterZones {
    alphabet: Alphabet,
}

impl RegisterZones {
    /// For a register that holds `initial` before the first operation.
    pub fn register(initial: Value) -> Self {
        RegisterZones { alphabet: Alphabet { initial, swaps: false } }
    }

    /// For a register that also supports `cas` and `delete`.
    pub fn cas_register(initial: Value) -> Self {
        RegisterZones { alphabet: Alphabet { initial, swaps: true } }
    }
}

impl Polynomial for RegisterZones {
    fn name(&self) -> &'static str {
        "register-zones"
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        let of = &self.alphabet;
        let mut chains = Chains::gather(of, part, how)?;
        chains.fit(part).map_err(|conflict| in_conflict(of, part, &chains, &conflict))?;
        order::linearize(of, part, &chains, how)
    }
}

/// The operations on the values in conflict, and on all values that compare-and-sets join to them.
fn in_conflict(of: &Alphabet, part: &Part<'_>, chains: &Chains, conflict: &Conflict) -> NoOrder {
    let mut joined = Forest::default();

    for (value, slot) in (0..).zip(&chains.slots).filter(|(_, slot)| slot.old != NONE) {
        joined.join(value, slot.old);
    }
    let roots: Vec<u32> = conflict.values.iter().map(|value| joined.root(*value)).collect();
    let mut reader = Reader::new(of, part).expect("it has read these operations before");
    let mut rows = Vec::new();
    for &row in part.rows {
        let access = reader.access(part.op(row)).ok().flatten();
        let value = access.and_then(|access| access.leaves().or(access.needs()));
        if value.is_some_and(|value| roots.contains(&joined.root(value)))
            || conflict.refused == Some(row)
        {
            rows.push(row);
        }
    }
    Refuted(rows)
}
