//! [`Distinct`]: unique ids.

#[cfg(test)]
mod tests;

use danso_checkers_common::index::Row;
use danso_checkers_common::numbering::Numbering;

use super::{DecideOptions, Decision, Polynomial, Refuted, Subhistory, unsupported};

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

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let mut ids = Numbering::new(part.rows.len());
        let mut order = Vec::new();
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            let row = Row::from(op);
            if op.f() != "generate" {
                return Err(unsupported(op, "is not an operation of a source of ids"));
            }
            let Some(ret) = op.ret_id() else { continue };
            let known = ids.len();
            if (ids.id(part.history, ret) as usize) < known {
                let same = |row: &&Row| part.op(**row).ret_id() == Some(ret);
                let first = part.rows.iter().find(same).copied();
                return Err(Refuted(std::iter::once(row).chain(first).collect()));
            }
            order.extend(options.witness.then_some(row));
        }
        Ok(options.witness.then_some(order))
    }
}
