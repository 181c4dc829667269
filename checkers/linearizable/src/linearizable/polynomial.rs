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
mod drains;
mod fifo_queue;
mod known_order;
mod lin_set;
mod lock;
mod offsets;
mod priority_queue;
mod ranks;
mod register_ops;
mod register_zones;
mod stack;
#[cfg(test)]
mod testing;
mod tickets;

pub use bag::Bag;
pub use counting::Counting;
pub use distinct::Distinct;
pub use drains::Drains;
pub use fifo_queue::FifoQueue;
pub use known_order::KnownOrder;
pub use lin_set::LinSet;
pub use lock::Lock;
pub use offsets::Offsets;
pub use priority_queue::PriorityQueue;
pub use register_zones::RegisterZones;
pub use stack::Stack;
pub use tickets::Tickets;

pub use NoOrder::{Refuted, Unsupported};

use danso_checkers_common::index::Row;
use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::{History, Op, Status, Stop};

/// The number of steps between two reads of the stop flag.
const POLL_INTERVAL: usize = 1 << 12;

/// Decides whether one object is linearizable, without search.
pub trait Polynomial: Send + Sync {
    /// Its name in results, kebab-case.
    fn name(&self) -> &'static str;

    /// The anomalies that its objects can have, if they differ from those of registers.
    fn anomalies(&self) -> &'static [&'static str] {
        &[]
    }

    /// Decides the object made of the operations `part`.
    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision;
}

/// The operations of one object.
#[derive(Clone, Copy, Debug)]
pub struct Subhistory<'h> {
    /// The history that contains them.
    pub history: &'h History,
    /// Their rows, by invocation. Failed operations are included: they did not take effect, but an
    /// operation that observed one is an anomaly with its own name.
    pub rows: &'h [Row],
}

impl<'h> Subhistory<'h> {
    fn op(&self, row: Row) -> Op<'h> {
        row.op(self.history)
    }

    /// The operations that did not fail.
    fn happened(self) -> impl Iterator<Item = Op<'h>> + Clone {
        self.rows.iter().map(move |row| self.op(*row)).filter(|op| op.status() != Status::Fail)
    }
}

/// The requirements on a decision.
#[derive(Clone, Debug, Default)]
pub struct DecideOptions {
    /// Whether a linearization is requested, not only the answer that there is one.
    pub witness: bool,
    /// Give up when this is tripped; poll it at least every few milliseconds.
    pub stop: Stop,
}

impl DecideOptions {
    /// For every step of a loop; reads the flag only once in a while.
    fn poll(&self, step: usize) -> Result<(), LimitExceeded> {
        if step.is_multiple_of(POLL_INTERVAL) { check_time(&self.stop) } else { Ok(()) }
    }
}

/// The result of a procedure. If the object is linearizable and that was requested, the rows of a
/// linearization in order: all operations that took effect and some of unknown outcome.
pub type Decision = Result<Option<Vec<Row>>, NoOrder>;

/// Why a procedure found no linearization.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoOrder {
    /// The object is not linearizable because of these operations, the one to blame first if that
    /// is known. They need not be few, and are not linearizable on their own either.
    #[error("the object is not linearizable")]
    Refuted(Vec<Row>),
    /// This procedure cannot decide such a history, for this reason: `value 3 is written twice`.
    #[error("{0}")]
    Unsupported(String),
    /// The procedure reached a limit.
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
}

fn unsupported(op: Op<'_>, what: &str) -> NoOrder {
    Unsupported(format!("{op} {what}"))
}
