//! Sequential specifications, and the checkers of linearizability for them.

pub mod append_log;
pub mod bag;
pub mod bank;
pub mod counter;
pub mod fetch_and_increment;
pub mod fifo_queue;
pub mod kv;
pub mod lin_set;
pub mod multi_register;
pub mod mutex;
pub mod priority_queue;
pub mod register;
pub mod rw_lock;
pub mod semaphore;
pub mod stack;
#[cfg(test)]
pub(crate) mod testing;
mod trie;
pub mod unique_ids;
pub mod words;

pub use append_log::{AppendLog, Log, append_log};
pub use bag::Bag;
#[cfg(test)]
pub(crate) use bag::DeferredBag;
pub use bank::Bank;
pub use counter::{Counter, counter};
pub use fetch_and_increment::FetchAndIncrement;
pub use fifo_queue::{DrainedQueue, FifoQueue};
pub use kv::{Kv, KvMap};
pub use lin_set::LinSet;
pub use multi_register::MultiRegister;
pub use mutex::{FencedMutex, Mutex, OwnedMutex, ReentrantMutex};
pub use priority_queue::PriorityQueue;
pub use register::{CasRegister, Register};
pub use rw_lock::RwLock;
pub use semaphore::Semaphore;
pub use stack::Stack;
pub use unique_ids::{Given, UniqueIds, unique_ids};

use danso_vocab::{Model, Value};

use crate::linearizable::polynomial::{KnownOrder, Polynomial, RegisterZones};
use crate::linearizable::{Linearizability, Linearizable};

/// A checker that runs `procedure` before it searches.
pub(crate) fn with<M: Model + 'static>(
    model: M,
    procedure: impl Polynomial + 'static,
) -> Box<dyn Linearizability> {
    Box::new(Linearizable::new(model).procedure(procedure))
}

/// A checker of registers with the initial value `initial`.
pub fn register(initial: Value) -> Box<dyn Linearizability> {
    let zones = RegisterZones::register(initial.clone());
    let known = KnownOrder::register(initial.clone());
    Box::new(Linearizable::new(Register::new(initial)).procedure(zones).procedure(known))
}

/// A checker of registers with compare-and-set and the initial value `initial`.
pub fn cas_register(initial: Value) -> Box<dyn Linearizability> {
    let zones = RegisterZones::cas_register(initial.clone());
    let known = KnownOrder::cas_register(initial.clone());
    Box::new(Linearizable::new(CasRegister::new(initial)).procedure(zones).procedure(known))
}
