//! The state machine: a log of orders, and a read model that is derived from it.
//!
//! The read model applies every event of the log once, in order, but only some time after it was
//! written. Each order has a token, its position in the log: a client that passes the token of its
//! last order gets an answer only once the read model includes that order. A list has a token too,
//! since the read model of a new leader may be behind that of the former one.
//!
//! From time to time the read model is rebuilt: a second one applies the log from the beginning, while
//! the first one continues to serve. When both have applied the same events, the second one takes over.

use serde::{Deserialize, Serialize};

use super::settings::Bug;
use crate::raft::{LogTime, Machine};

/// How far the read model lags behind the log, in ns.
const READ_MODEL_LAG: u64 = 100_000_000;
/// The number of orders between two rebuilds.
const REBUILD_INTERVAL: usize = 100;
/// How many events a rebuild applies for each new one.
const REBUILD_SPEEDUP: usize = 8;

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Shop {
    log: Vec<Event>,
    view: View,
    rebuild: Option<Rebuild>,
}

/// An order, and when it was written, by the log's time in ns.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Event {
    order: i64,
    time: u64,
}

/// A read model: the orders, and how many events it has applied.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct View {
    orders: Vec<i64>,
    position: usize,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Rebuild {
    /// The position of the current read model when the rebuild began.
    began: usize,
    view: View,
}

/// A command: writes an order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Place(pub(crate) i64);

/// A query: all orders, including that with this token.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct List {
    pub(crate) token: u64,
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    /// The order was written, and has this token.
    Placed(u64),
    /// The orders in the read model, and the token of the last one.
    Orders(Vec<i64>, u64),
    /// The read model does not include the order with the given token yet.
    Behind,
}

impl View {
    fn apply(&mut self, event: Event) {
        self.orders.push(event.order);
        self.position += 1;
    }
}

impl Shop {
    /// The events that the read model has yet to apply at this time.
    fn due(&self, time: u64) -> impl Iterator<Item = Event> + '_ {
        let rest = self.log[self.view.position..].iter();
        rest.take_while(move |event| event.time + READ_MODEL_LAG <= time).copied()
    }

    /// Continues the rebuild, if there is one.
    fn rebuild(&mut self, bug: Option<Bug>) {
        let current = self.view.position;
        let Some(Rebuild { began, view }) = &mut self.rebuild else { return };
        // The bug: it counts as complete although new events have been applied since it began.
        let complete = if bug == Some(Bug::RebuildSkips) { *began } else { current };
        for event in self.log[view.position..complete].iter().take(REBUILD_SPEEDUP) {
            view.apply(*event);
        }
        if view.position == complete {
            let position = match bug {
                // The bug: the new read model continues where the rebuild began.
                Some(Bug::RebuildRepeats) => *began,
                _ => current,
            };
            self.view = View { position, orders: std::mem::take(&mut view.orders) };
            self.rebuild = None;
        }
    }
}

impl Machine for Shop {
    type Rules = Option<Bug>;
    type Command = Place;
    type Query = List;
    type Reply = Reply;

    fn apply(&mut self, bug: &Option<Bug>, at: LogTime, Place(order): &Place) -> Reply {
        self.log.push(Event { order: *order, time: at.time });
        let due: Vec<Event> = self.due(at.time).collect();
        due.into_iter().for_each(|event| self.view.apply(event));
        self.rebuild(*bug);
        if self.log.len().is_multiple_of(REBUILD_INTERVAL) && self.rebuild.is_none() {
            self.rebuild = Some(Rebuild { began: self.view.position, view: View::default() });
        }
        Reply::Placed(self.log.len() as u64)
    }

    fn query(&self, bug: &Option<Bug>, time: u64, List { token }: &List) -> Reply {
        let due = self.due(time).map(|event| event.order);
        let orders: Vec<i64> = self.view.orders.iter().copied().chain(due).collect();
        let position = self.view.position + self.due(time).count();
        if (position as u64) < *token && *bug != Some(Bug::IgnoreToken) {
            return Reply::Behind;
        }
        Reply::Orders(orders, position as u64)
    }
}
