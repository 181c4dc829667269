//! Deciding without search: procedures for single kinds of objects, in polynomial time.
//!
//! The general problem is NP-complete, but many objects are easy where values are unique or the
//! order of changes is known. Each procedure here rejects histories it cannot decide; the search
//! takes those. Each is compared with an oracle on millions of small histories. It only decides: on
//! request it gives a linearization, which is then replayed, and a refutation is a list of
//! operations that conflict. `violation.rs` selects the fewest of them, names the anomaly and
//! describes it.

mod bag;
mod container;
mod counting;
mod distinct;

mod fifo_queue;
mod known_order;
mod lin_set;
pub(crate) mod lock;
mod offsets;
mod priority_queue;
mod ranks;
mod register_acts;
mod register_zones;
mod stack;
#[cfg(test)]
mod testing;
mod tickets;

pub use bag::Bag;
pub use counting::Counting;
pub use distinct::Distinct;
pub use fifo_queue::FifoQueue;
pub use known_order::KnownOrder;
pub use lin_set::LinSet;
pub use lock::Lock;
pub use offsets::Offsets;
pub use priority_queue::PriorityQueue;
pub use register_zones::RegisterZones;
pub use stack::Stack;
pub use tickets::Tickets;

pub use NoOrder::{Refuted, Stopped, Unfit};

use danso_checkers_common::numbering::NONE;
use danso_vocab::{History, Op, Status, Stop};

/// Decides whether one object is linearizable, without search.
pub trait Polynomial: Send + Sync {
    /// Its name in results, kebab-case.
    fn name(&self) -> &'static str;

    /// The anomalies that its objects can have, if they differ from those of registers.
    fn anomalies(&self) -> &'static [&'static str] {
        &[]
    }

    /// Decides the object made of the operations `part`.
    fn decide(&self, part: &Part<'_>, how: &How) -> Decision;
}

/// The operations of one object.
#[derive(Clone, Copy, Debug)]
pub struct Part<'h> {
    /// The history that contains them.
    pub history: &'h History,
    /// Their rows, by invocation. Failed operations are included: they did not take effect, but an
    /// operation that observed one is an anomaly with its own name.
    pub rows: &'h [u32],
}

impl<'h> Part<'h> {
    fn op(&self, row: u32) -> Op<'h> {
        self.history.row(row as usize)
    }

    /// The operations that did not fail.
    fn happened(self) -> impl Iterator<Item = Op<'h>> + Clone {
        self.rows.iter().map(move |row| self.op(*row)).filter(|op| op.status() != Status::Fail)
    }
}

/// The requirements on a decision.
#[derive(Clone, Debug, Default)]
pub struct How {
    /// Whether a linearization is requested, not only the answer that there is one.
    pub witness: bool,
    /// Give up when this is tripped; poll it at least every few milliseconds.
    pub stop: Stop,
}

impl How {
    /// For every step of a loop; reads the flag only once in a while.
    fn poll(&self, step: usize) -> Result<(), NoOrder> {
        if step & 0xfff == 0 && self.stop.is_tripped() { Err(Stopped) } else { Ok(()) }
    }
}

/// The result of a procedure. If the object is linearizable and that was requested, the rows of a
/// linearization in order: all operations that took effect and some of unknown outcome.
pub type Decision = Result<Option<Vec<u32>>, NoOrder>;

/// Why a procedure found no linearization.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoOrder {
    /// The object is not linearizable because of these operations, the one to blame first if that
    /// is known. They need not be few, and are not linearizable on their own either.
    Refuted(Vec<u32>),
    /// This procedure cannot decide such a history, for this reason: `value 3 is written twice`.
    Unfit(String),
    /// The procedure was stopped.
    Stopped,
}

fn unfit(op: Op<'_>, what: &str) -> NoOrder {
    Unfit(format!("{op} {what}"))
}
