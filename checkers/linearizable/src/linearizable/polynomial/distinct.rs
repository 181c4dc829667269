//! [`Distinct`]: unique ids.

#[cfg(test)]
mod tests;

use danso_checkers_common::numbering::Numbering;

use super::{Decision, How, Part, Polynomial, Refuted, unfit};

/// Decides a [`UniqueIds`](crate::models::UniqueIds), always exactly: it is linearizable exactly if
/// no id was returned twice, in any order. O(n), eight bytes per operation.
#[derive(Clone, Debug, Default)]
pub struct Distinct;

impl Polynomial for Distinct {
    fn name(&self) -> &'static str {
        "distinct"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["duplicate-id"]
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        let mut ids = Numbering::new(part.rows.len());
        let mut order = Vec::new();
        for (i, op) in part.happened().enumerate() {
            how.poll(i)?;
            let row = op.row() as u32;
            if op.f() != "generate" {
                return Err(unfit(op, "is not an operation of a source of ids"));
            }
            let Some(ret) = op.ret_id() else { continue };
            let known = ids.len();
            if (ids.id(part.history, ret) as usize) < known {
                let same = |row: &&u32| part.history.row(**row as usize).ret_id() == Some(ret);
                let first = part.rows.iter().find(same).copied();
                return Err(Refuted(std::iter::once(row).chain(first).collect()));
            }
            order.extend(how.witness.then_some(row));
        }
        Ok(how.witness.then_some(order))
    }
}
