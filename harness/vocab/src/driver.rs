//! [`Driver`]: performs operations exactly when its caller asks for them. A workload uses it in place
//! of generators to decide how two operations overlap.

use std::time::Duration;

use crate::point::{Message, Point};
use crate::scenario::HeldCall;
use crate::{Call, Note, Outcome, Time};

/// Two clients, 0 and 1, which use different nodes if there are several. Each method blocks until its
/// operations are complete and recorded.
pub trait Driver {
    /// Performs one operation. Also returns the calls that nodes sent to each other meanwhile.
    fn invoke(&mut self, client: usize, call: &Call) -> (Performed, Vec<TracedCall>);

    /// Lets the client `first` begin the first operation, and the other client the second one.
    fn overlap(&mut self, first: usize, calls: [&Call; 2], start: &SecondStart) -> Overlap;

    /// Adds a note to the history.
    fn note(&mut self, note: Note);

    /// Tells the user how far the work is.
    fn progress(&mut self, text: String);

    /// The time of the history.
    fn now(&self) -> Time;

    /// When the history began, since 1970.
    fn origin(&self) -> Duration;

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

/// Two operations that have overlapped.
#[derive(Clone, Debug)]
pub struct Overlap {
    /// The first and the second one.
    pub performed: [Performed; 2],
    /// The call that was held.
    pub held: Option<HeldCall>,
    /// The calls of both.
    pub calls: Vec<TracedCall>,
}

/// A call between services during an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TracedCall {
    /// Its point.
    pub point: Point,
    /// Its number among the calls with that point since its operation began, from 1.
    pub nth: u64,
    /// Whether it is a `COMMIT`, or seems to be a write outside a transaction.
    pub has_effect: bool,
}

/// When the second of two operations begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecondStart {
    /// This long after the first one.
    After(Duration),
    /// When the first one is held at a call, or has ended without it.
    AtCall {
        /// The call. It continues when the second operation ends, or seems to wait for it.
        call: TracedCall,
        /// Which of its messages is held.
        message: Message,
        /// How long the second operation takes alone.
        usual: Duration,
    },
}
