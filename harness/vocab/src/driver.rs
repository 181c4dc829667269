//! [`Driver`]: performs operations exactly when its caller asks for them. A workload uses it in place
//! of generators to decide how two operations overlap.

use std::time::Duration;

use crate::point::Point;
use crate::scenario::HeldCall;
use crate::{Call, Note, Outcome, Time};

/// Two clients, 0 and 1, which use different nodes if there are several. Each method blocks until its
/// operations are complete and recorded.
pub trait Driver {
    /// Performs one operation. Also returns the writes that nodes sent to each other meanwhile.
    fn invoke(&mut self, client: usize, call: &Call) -> (Performed, Vec<Write>);

    /// Lets the client `first` begin the first operation, and the other client the second one.
    fn overlap(
        &mut self,
        first: usize,
        calls: [&Call; 2],
        start: &SecondStart,
    ) -> ([Performed; 2], Option<HeldCall>);

    /// Adds a note to the history.
    fn note(&mut self, note: Note);

    /// Tells the user how far the work is.
    fn progress(&mut self, text: String);

    /// The time of the history.
    fn now(&self) -> Time;

    /// Sleeps until then.
    fn wait_until(&mut self, time: Time);

    /// Whether the run is to end at once.
    fn is_stopped(&self) -> bool;
}

/// A recorded operation.
#[derive(Clone, Debug)]
pub struct Performed {
    /// When it was invoked.
    pub invoked: Time,
    /// Its outcome in the history.
    pub outcome: Outcome,
}

/// A `COMMIT`, or a write outside a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// Its point.
    pub point: Point,
    /// Its number among the calls with that point since its operation began, from 1.
    pub nth: u64,
}

/// When the second of two operations begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecondStart {
    /// This long after the first one.
    After(Duration),
    /// When the first one is held before a write, or has ended without it.
    AtWrite {
        /// The write. It continues when the second operation ends, or seems to wait for it.
        write: Write,
        /// How long the second operation takes alone.
        usual: Duration,
    },
}
