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
use index_vec::IndexVec;
use petgraph::unionfind::UnionFind;

use super::register_ops::{RegisterAlphabet, RegisterParser};
use super::{DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory};
use crate::linearizable::object::ValueIdx;

use chains::{Chains, Conflict};

/// Decides a register (`read`, `write`, and with [`RegisterZones::cas_register`] also `cas` and
/// `delete`) where no value is written twice, and the initial one is not written again. A write of
/// unknown outcome counts as a write, a failed one does not.
///
/// O(n) if the operations are a large part of their history, O(n log n) otherwise; about 30 bytes
/// per operation. Every answer is exact. With compare-and-sets that were *refused*, the answer can
/// be [`NoOrder::Unsupported`]: then it refutes only what is impossible in any order, and accepts only
/// what the one order it builds explains.
#[derive(Clone, Debug)]
pub struct RegisterZones {
    alphabet: RegisterAlphabet,
}

impl RegisterZones {
    /// For a register that holds `initial` before the first operation.
    pub fn register(initial: Value) -> Self {
        RegisterZones { alphabet: RegisterAlphabet { initial, swaps: false } }
    }

    /// For a register that also supports `cas` and `delete`.
    pub fn cas_register(initial: Value) -> Self {
        RegisterZones { alphabet: RegisterAlphabet { initial, swaps: true } }
    }
}

impl Polynomial for RegisterZones {
    fn name(&self) -> &'static str {
        "register-zones"
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let alphabet = &self.alphabet;
        let mut chains = Chains::gather(alphabet, part, options)?;
        chains.fit(part).map_err(|conflict| in_conflict(alphabet, part, &chains, &conflict))?;
        order::linearize(alphabet, part, &chains, options)
    }
}

/// The operations on the values in conflict, and on all values that compare-and-sets join to them.
fn in_conflict(
    alphabet: &RegisterAlphabet,
    part: &Subhistory<'_>,
    chains: &Chains,
    conflict: &Conflict,
) -> NoOrder {
    let mut joined = UnionFind::new(chains.slots.len());
    for (value, slot) in chains.slots.iter_enumerated() {
        if let Some(old) = slot.old.get() {
            joined.union(value.raw(), old.raw());
        }
    }
    let component = IndexVec::<ValueIdx, u32>::from_vec(joined.into_labeling());
    let roots: Vec<u32> = conflict.values.iter().map(|value| component[*value]).collect();
    let mut reader =
        RegisterParser::new(alphabet, part).expect("it has read these operations before");
    let mut rows = Vec::new();
    for &row in part.rows {
        let access = reader.access(part.op(row)).ok().flatten();
        let value = access.and_then(|access| access.leaves().or(access.needs()));
        if value.is_some_and(|value| roots.contains(&component[value]))
            || conflict.refused == Some(row)
        {
            rows.push(row);
        }
    }
    Refuted(rows)
}
