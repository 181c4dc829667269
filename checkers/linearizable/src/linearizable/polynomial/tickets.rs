//! [`Tickets`]: fetch-and-increment, in linear time. The procedure is our own.
//!
//! The results *are* the order. An operation comes after all those with smaller results, so it must
//! not have completed before one of these began. A number below the greatest that no operation
//! returned was taken by an operation of unknown outcome: the first missing number by the one that
//! began first, and so on, since the first missing number has the earliest deadline.

#[cfg(test)]
mod tests;

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::numbering::entry;
use danso_vocab::Op;

use super::{
    DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory, Unsupported, unsupported,
};
use crate::alphabet::numbers::fetches;

/// Decides a [`FetchAndIncrement`](crate::models::FetchAndIncrement), always exactly. O(n), four
/// bytes per operation.
#[derive(Clone, Debug)]
pub struct Tickets {
    initial: i64,
}

impl Tickets {
    /// For an object whose first result is `initial`.
    pub fn new(initial: i64) -> Self {
        Tickets { initial }
    }
}

/// Which operation returned which number.
struct Taken {
    /// Rows by number, the initial one first; none for those of unknown outcome.
    rows: Vec<OptionIdx<Row>>,
    /// Rows of operations of unknown outcome.
    unknown: Vec<Row>,
}

impl Polynomial for Tickets {
    fn name(&self) -> &'static str {
        "tickets"
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let taken = self.taken(part, options)?;
        // The operation that began last among those with smaller numbers.
        let (mut latest, mut unknown) = (None::<Op<'_>>, taken.unknown.iter());
        for number in 0..taken.rows.len() {
            options.poll(number)?;
            let row = taken.rows[number].get().or_else(|| unknown.next().copied());
            let op = part.op(row.ok_or_else(|| missing(part, &taken, number))?);
            if let Some(latest) = latest.filter(|latest| op.res_rank() < latest.inv_rank()) {
                return Err(if latest.is_ok() {
                    conflict([latest, op])
                } else {
                    missing(part, &taken, number)
                });
            }
            latest = latest.filter(|latest| latest.inv_rank() > op.inv_rank()).or(Some(op));
        }
        let mut unknown = taken.unknown.into_iter();
        let rows = taken.rows.into_iter().filter_map(|row| row.get().or_else(|| unknown.next()));
        Ok(options.witness.then(|| rows.collect()))
    }
}

impl Tickets {
    fn taken(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Result<Taken, NoOrder> {
        if self.initial.checked_add_unsigned(part.rows.len() as u64).is_none() {
            return Err(Unsupported("numbers that large wrap around".to_owned()));
        }
        let mut taken = Taken { rows: Vec::new(), unknown: Vec::new() };
        let knows: Vec<bool> = part.history.fs().map(fetches).collect();
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            let row = Row::from(op);
            if !knows[usize::from(op.f_id())] || !op.arg().is_nil() {
                return Err(unsupported(op, "is not an operation of a ticket counter"));
            }
            let Some(ret) = op.ret() else {
                taken.unknown.push(row);
                continue;
            };
            let value = ret.int().ok_or_else(|| unsupported(op, "is not a number"))?;
            let number = i128::from(value) - i128::from(self.initial);
            let number = usize::try_from(number).ok().filter(|number| *number < part.rows.len());
            let number = number.ok_or_else(|| conflict([op]))?;
            if let Some(first) = entry(&mut taken.rows, number as u32, OptionIdx::NONE).replace(row)
            {
                return Err(conflict([op, part.op(first)]));
            }
        }
        Ok(taken)
    }
}

/// Up to `number`, more numbers are missing than there are operations of unknown outcome that began
/// before an operation with a greater one completed.
fn missing(part: &Subhistory<'_>, taken: &Taken, number: usize) -> NoOrder {
    let op = |row: &Row| part.op(*row);
    let greater = taken.rows[number..].iter().filter_map(|row| Some(part.op(row.get()?)));
    // There is one, since an operation returned the last number.
    let Some(first) = greater.min_by_key(|op| op.res_rank()) else {
        return Unsupported("it has no end".to_owned());
    };
    let began = |op: &Op<'_>| op.inv_rank() < first.res_rank();
    conflict(std::iter::once(first).chain(taken.unknown.iter().map(op).filter(began)))
}

fn conflict<'h>(ops: impl IntoIterator<Item = Op<'h>>) -> NoOrder {
    Refuted(ops.into_iter().map(Row::from).collect())
}
